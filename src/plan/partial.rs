//! The JSON objects that bring a plan to meta0.
//!
//! meta0 merges an object into its table, prefix by prefix. So the object of a plan has only the
//! bases that the plan changes. Concurrent changes of other bases are kept, and an empty plan
//! writes nothing.

use std::fmt::{self, Write};

use serde_json::Value;

use crate::cluster::Base;
use crate::mapping::PrefixMapping;
use crate::plan::{ApplyError, Plan};
use crate::util::{Brief, BriefText, PlanIndex, debug_struct, distinct_sorted};

/// A JSON object for meta0 to merge, and the bases that no object can express.
///
/// meta0 keeps the services of a base that gets an empty list. So an object can't remove the last
/// replica of a base. [`unsaid`](Partial::unsaid) lists these bases.
///
/// **An upload copies no data.** A service that it adds to a base starts without the file of this base,
/// and writes can be lost. To change a namespace that is in use, carry the plan out with [`run`](crate::run).
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Partial {
    json: Option<String>,
    unsaid: Vec<Base>,
}

impl fmt::Debug for Partial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => Partial {
            json: json.as_deref().map(BriefText), unsaid: Brief(unsaid),
        }}
    }
}

impl Partial {
    /// The object; `None` if there is nothing to write.
    #[must_use]
    pub fn json(&self) -> Option<&str> {
        self.json.as_deref()
    }

    /// Returns the object; `None` if there is nothing to write.
    #[must_use]
    pub fn into_json(self) -> Option<String> {
        self.json
    }

    /// The bases that should have no replica; ascending. After the merge they still have their old
    /// ones.
    #[must_use]
    pub fn unsaid(&self) -> &[Base] {
        &self.unsaid
    }

    /// Appends a base to an object that still lacks its closing brace. `row` has indices into the
    /// JSON strings `names`. The object has only one line, since meta0 rejects newlines.
    fn push(&mut self, base: Base, row: &[usize], names: &[String]) {
        if row.is_empty() {
            self.unsaid.push(base);
            return;
        }
        let json = self.json.get_or_insert_default();
        for prefix in base.prefixes() {
            let before_key = if json.is_empty() { '{' } else { ',' };
            write!(json, "{before_key}\"{prefix}\":").expect("writing to a string can't fail");
            let mut before_name = '[';
            // A row can have a service twice, but the object names it once.
            for repeats in row.chunk_by(|a, b| a == b) {
                json.push(before_name);
                json.push_str(&names[repeats[0]]);
                before_name = ',';
            }
            json.push(']');
        }
    }

    /// Ends the object after the last [`push`](Self::push).
    fn close(&mut self) {
        if let Some(json) = &mut self.json {
            json.push('}');
        }
    }
}

/// The objects that write one wave to meta0 and undo it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct WavePartial {
    /// The bases of the wave, with their services after it.
    pub forward: Partial,
    /// The same bases, with their services before the wave. All earlier waves are done.
    pub rollback: Partial,
}

/// # Objects for `meta0_force`
impl Plan {
    /// Returns the object that writes the plan to meta0: the changed bases with their new services.
    ///
    /// **An upload copies no data.** A service that it adds to a base starts without the file of this base,
    /// and writes can be lost. To change a namespace that is in use, carry the plan out with [`run`](crate::run).
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
    ///
    /// # Examples
    ///
    /// The object leaves out the base that stays as it is:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let old = PrefixMapping::from_json(r#"{"0000": ["a"], "0001": ["b"]}"#, Digits::MAX)?;
    /// let new = PrefixMapping::from_json(r#"{"0000": ["a"], "0001": ["c"]}"#, Digits::MAX)?;
    /// assert_eq!(old.diff(&new)?.partial(&old)?.json(), Some(r#"{"0001":["c"]}"#));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn partial(&self, mapping: &PrefixMapping) -> Result<Partial, ApplyError> {
        let after = mapping.apply(self)?;
        Ok(partial(&after, self.changed_bases()))
    }

    /// Returns the object that undoes [`Plan::partial`]: the same bases with their services before
    /// the plan. It [copies no data](Partial) back.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
    ///
    /// # Examples
    ///
    /// The second base was missing before the plan, which no object can express:
    ///
    /// ```
    /// use meta0::{Base, Digits, PrefixMapping};
    ///
    /// let old = PrefixMapping::from_json(r#"{"0000": ["a"]}"#, Digits::MAX)?;
    /// let new = PrefixMapping::from_json(r#"{"0000": ["b"], "0001": ["b"]}"#, Digits::MAX)?;
    /// let rollback = old.diff(&new)?.rollback(&old)?;
    /// assert_eq!(rollback.json(), Some(r#"{"0000":["a"]}"#));
    /// assert_eq!(rollback.unsaid(), [Base::parse("0001", Digits::MAX)?]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn rollback(&self, mapping: &PrefixMapping) -> Result<Partial, ApplyError> {
        let before = self.accept(mapping)?;
        Ok(partial(&before, self.changed_bases()))
    }

    /// Returns the objects that write each wave to meta0 and undo it, in the order of the waves.
    /// They [copy no data](Partial).
    ///
    /// For all waves together, takes as long as one [`PrefixMapping::apply`], and writes the base
    /// of each change twice.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
    pub fn wave_partials<'a>(
        &'a self,
        mapping: &PrefixMapping,
    ) -> Result<impl ExactSizeIterator<Item = WavePartial> + use<'a>, ApplyError> {
        // Rejects a plan with contradictory changes before anything is written.
        drop(mapping.apply(self)?);
        let before = self.accept(mapping)?;
        let mut writer = WaveWriter::new(self, &before);
        Ok((0..self.ends.len()).map(move |wave| writer.next_wave(self, wave)))
    }

    /// The object for the bases of a wave, as they are in a mapping. `None` if the plan has no such
    /// wave.
    pub(crate) fn object_of_wave(&self, mapping: &PrefixMapping, number: usize) -> Option<String> {
        let bases = self.wave(number)?.changes().map(|change| change.base);
        partial(mapping, bases).json
    }
}

/// The object for some bases of a mapping. Bases without services are listed separately.
fn partial(mapping: &PrefixMapping, bases: impl Iterator<Item = Base>) -> Partial {
    let has_services = |&base: &Base| mapping.services_of(base).len() > 0;
    let (written, unsaid): (Vec<_>, _) = bases.partition(has_services);
    let json = if written.is_empty() { None } else { Some(mapping.to_json_of(written)) };
    Partial { json, unsaid }
}

/// Writes the objects of one wave after the other. It keeps only the rows of the changed bases, so
/// a wave takes no pass over the whole mapping.
struct WaveWriter {
    /// The names of the mapping and of the plan as JSON strings, ascending by name.
    names: Vec<String>,
    /// The index in `names` of each name of the plan.
    plan_places: Vec<usize>,
    /// The rows of the changed bases, ascending by base.
    rows: Vec<Row>,
}

/// The services of a base after the waves that are written so far.
struct Row {
    base: u16,
    /// Ascending indices into [`WaveWriter::names`]. A service is here twice if the mapping names
    /// it twice.
    services: Vec<usize>,
}

impl WaveWriter {
    fn new(plan: &Plan, mapping: &PrefixMapping) -> Self {
        let names = distinct_sorted(mapping.names().chain(plan.names.iter().map(|name| &**name)));
        let place = |name: &str| names.partition_point(|other| *other < name);
        let mapping_places: Vec<_> = mapping.names().map(place).collect();
        let row = |base: Base| {
            let cells = mapping.row(base.index()).iter();
            let services = cells.map(|name| mapping_places[name.index()]).collect();
            Row { base: base.number(), services }
        };
        Self {
            plan_places: plan.names.iter().map(|name| place(name)).collect(),
            rows: plan.changed_bases().map(row).collect(),
            names: names.into_iter().map(|name| Value::from(name).to_string()).collect(),
        }
    }

    /// Applies a wave to the rows, and returns its objects. All earlier waves must be applied.
    fn next_wave(&mut self, plan: &Plan, wave: usize) -> WavePartial {
        let mut partials = WavePartial::default();
        let place = |name: PlanIndex| self.plan_places.get(name.index());
        for change in &plan.changes[plan.wave_range(wave)] {
            let base = plan.base(change.base);
            let row_index = self.rows.partition_point(|row| row.base < change.base);
            let services = &mut self.rows[row_index].services;

            partials.rollback.push(base, services, &self.names);
            if let Some(leaver) = place(change.from)
                && let Ok(cell) = services.binary_search(leaver)
            {
                services.remove(cell);
            }
            if let Some(receiver) = place(change.to) {
                let cell = services.partition_point(|service| service < receiver);
                services.insert(cell, *receiver);
            }
            partials.forward.push(base, services, &self.names);
        }
        partials.forward.close();
        partials.rollback.close();
        partials
    }
}
