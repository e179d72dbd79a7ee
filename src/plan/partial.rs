//! The JSON objects that bring a plan to meta0.
//!
//! meta0 merges an object into its table, prefix by prefix. So the object of a plan has only the
//! bases that the plan changes. Concurrent changes of other bases are kept, and an empty plan
//! writes nothing.

use crate::cluster::Base;
use crate::mapping::PrefixMapping;
use crate::plan::rows::{Object, Rows, quoted};
use crate::plan::{ApplyError, Plan};

/// A JSON object for meta0 to merge, and the bases that no object can express.
///
/// meta0 keeps the services of a base that gets an empty list. So an object can't remove the last
/// replica of a base. [`unsaid`](Partial::unsaid) lists these bases. [`Plan::partial`] has an
/// example.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Partial {
    json: Option<String>,
    unsaid: Vec<Base>,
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
}

/// The objects that write one wave to meta0 and undo it. [`Plan::partial`] has an example.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct WavePartial {
    /// The bases of the wave, with their services after it.
    pub forward: Partial,
    /// The same bases, with their services before the wave. All earlier waves are done.
    pub rollback: Partial,
}

impl Plan {
    /// Returns the object that writes the plan to meta0: the changed bases with their new services.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let old = PrefixMapping::from_json(r#"{"0000": ["a", "b"]}"#, Digits::MAX)?;
    /// let new = PrefixMapping::from_json(r#"{"0000": ["c", "d"], "0001": ["a", "b"]}"#, Digits::MAX)?;
    /// let plan = old.diff(&new)?;
    /// let partial = plan.partial(&old)?;
    /// assert_eq!(partial.json(), Some(r#"{"0000":["c","d"],"0001":["a","b"]}"#));
    /// assert!(partial.unsaid().is_empty());
    /// assert_eq!(plan.partial_json(&old)?, partial.into_json());
    /// assert_eq!(old.diff(&old)?.partial_json(&old)?, None);
    ///
    /// // The second base was missing, which no object can express.
    /// let rollback = plan.rollback(&old)?;
    /// assert_eq!(rollback.json(), Some(r#"{"0000":["a","b"]}"#));
    /// assert_eq!(rollback.unsaid(), [new.digits().base(1).ok_or("no such base")?]);
    ///
    /// let waves: Vec<_> = plan.wave_partials(&old)?.collect();
    /// assert_eq!(waves[0].forward.json(), Some(r#"{"0000":["b","c"],"0001":["a"]}"#));
    /// assert_eq!((&waves[1].forward, &waves[1].rollback), (&plan.partial(&old)?, &waves[0].forward));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn partial(&self, mapping: &PrefixMapping) -> Result<Partial, ApplyError> {
        Ok(partial(&mapping.apply(self)?, self.changed_bases()))
    }

    /// Returns the object that undoes [`Plan::partial`]: the same bases with their services before
    /// the plan. [`Plan::partial`] has an example.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
    pub fn rollback(&self, mapping: &PrefixMapping) -> Result<Partial, ApplyError> {
        Ok(partial(&*self.accept(mapping)?, self.changed_bases()))
    }

    /// Returns the objects that write each wave to meta0 and undo it, in the order of the waves.
    ///
    /// For all waves together, takes as long as one [`PrefixMapping::apply`], and writes the base
    /// of each change twice. [`Plan::partial`] has an example.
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
        let mut writer = Writer::new(self, &*self.accept(mapping)?);
        Ok((0..self.ends.len()).map(move |wave| writer.pass(self, wave)))
    }

    /// Returns the object of [`Plan::partial`], without the bases that no object can express.
    ///
    /// Besides the text, allocates at most 4 bytes per replica, 100 per service, and 4 KiB.
    /// [`Plan::partial`] has an example.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
    pub fn partial_json(&self, mapping: &PrefixMapping) -> Result<Option<String>, ApplyError> {
        self.partial(mapping).map(Partial::into_json)
    }

    /// Returns the object of [`Plan::rollback`], without the bases that no object can express.
    /// [`Plan::partial`] has an example.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
    pub fn rollback_json(&self, mapping: &PrefixMapping) -> Result<Option<String>, ApplyError> {
        self.rollback(mapping).map(Partial::into_json)
    }

    /// Returns the object of one wave, counted from 0: its bases with their services after the
    /// wave. All earlier waves are done.
    ///
    /// `None` if there is nothing to write, or no such wave. For several waves, use
    /// [`Plan::wave_partials`], which takes less time than two calls of this method.
    /// [`Plan::partial`] has an example.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping. `mapping` is the one before the
    /// first wave.
    pub fn wave_json(
        &self,
        mapping: &PrefixMapping,
        wave: usize,
    ) -> Result<Option<String>, ApplyError> {
        let after = mapping.apply_waves(self, wave.saturating_add(1))?;
        Ok(partial(&after, self.bases_of_wave(wave)).json)
    }

    /// Returns the object that undoes [`Plan::wave_json`]: the bases of the wave with their
    /// services before it. All earlier waves are done. [`Plan::partial`] has an example.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping. `mapping` is the one before the
    /// first wave.
    pub fn wave_rollback_json(
        &self,
        mapping: &PrefixMapping,
        wave: usize,
    ) -> Result<Option<String>, ApplyError> {
        let before = mapping.apply_waves(self, wave)?;
        Ok(partial(&before, self.bases_of_wave(wave)).json)
    }

    fn bases_of_wave(&self, wave: usize) -> impl Iterator<Item = Base> {
        let changes = self.wave(wave).into_iter().flat_map(|wave| wave.changes());
        changes.map(|change| change.base)
    }
}

/// The object of some bases of a mapping, beside the bases that have no services.
fn partial(mapping: &PrefixMapping, bases: impl Iterator<Item = Base>) -> Partial {
    let (held, unsaid): (Vec<_>, _) = bases.partition(|&base| mapping.services_of(base).len() > 0);
    let json = (!held.is_empty()).then(|| mapping.to_json_of(held));
    Partial { json, unsaid }
}

/// Writes the objects of one wave after the other.
struct Writer {
    rows: Rows,
    quoted: Vec<String>,
}

impl Writer {
    fn new(plan: &Plan, mapping: &PrefixMapping) -> Self {
        let rows = Rows::new(plan, mapping);
        Self { quoted: quoted(&rows.names), rows }
    }

    /// Returns the objects of the next wave, and applies it.
    fn pass(&mut self, plan: &Plan, wave: usize) -> WavePartial {
        let mut partials = WavePartial::default();
        let (mut before, mut after) = (Object::default(), Object::default());
        for &change in &plan.changes[plan.end_of(wave)..plan.end_of(wave + 1)] {
            let (at, base) = (self.rows.position(change.base), plan.base(change.base));
            self.push(at, base, &mut before, &mut partials.rollback.unsaid);
            self.rows.change(at, change);
            self.push(at, base, &mut after, &mut partials.forward.unsaid);
        }
        partials.rollback.json = before.close();
        partials.forward.json = after.close();
        partials
    }

    fn push(&self, at: usize, base: Base, object: &mut Object, unsaid: &mut Vec<Base>) {
        match self.rows.row(at) {
            [] => unsaid.push(base),
            row => object.push(base, row, &self.quoted),
        }
    }
}
