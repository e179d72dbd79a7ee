//! The number of replicas that each base has in each unit, and the number that it can spare.
//!
//! A *unit* is a group of services that are lost together: a domain of a level, or the services of
//! a host that restart. A base is hurt if a loss takes more of its replicas than it can *spare*. So
//! these numbers determine the effect of every loss. They are listed by base, and also by unit if
//! needed, without gaps. This takes 8 bytes for each replica.

use std::cell::OnceCell;
use std::mem;
use std::ops::AddAssign;

use super::Harm;
use crate::cluster::{ServiceIndex, Topology};
use crate::mapping::{PrefixMapping, with_rows};
use crate::util::{Lists, Name, Place, Unit};

/// The number of replicas of a base in a unit.
#[derive(Debug, Clone, Copy)]
pub(super) struct Part {
    pub(super) unit: Unit,
    pub(super) replicas: u16,
}

/// The same number, in the list of a unit.
#[derive(Debug, Clone, Copy)]
pub(super) struct Held {
    base: u16,
    pub(super) replicas: u16,
}

impl Held {
    /// The number of the base among the exposed bases.
    pub(super) const fn base(self) -> usize {
        self.base as usize
    }
}

/// The bases that a loss of units can hurt.
///
/// Bases that are hurt already are left out, and so are bases without replicas in any unit. The
/// others are numbered in ascending order.
pub(super) struct Exposure {
    parts: Lists<Part>,
    pub(super) units: usize,
    /// The parts by unit, computed when they are first needed.
    held: OnceCell<Lists<Held>>,
    spare: Vec<u16>,
    /// The number of bases that are hurt before any loss.
    pub(super) hurt_already: u32,
}

/// Counts the replicas of one base after another by unit.
struct Counter {
    harm: Harm,
    /// For each name, the index of its counter, and whether its service is up.
    of_names: Vec<(usize, bool)>,
    /// A counter for each unit, and a last one for services that are down or in no unit.
    replicas: Vec<u16>,
    /// The number of bases that are hurt before any loss.
    hurt_already: u32,
}

impl Counter {
    /// `places` has the place of each name. `unit_of` returns the unit of a service, or `Unit::NONE`.
    fn new(
        places: &[Place],
        topology: &Topology,
        harm: Harm,
        units: usize,
        unit_of: &dyn Fn(ServiceIndex) -> Unit,
    ) -> Self {
        let of_name = |&place: &Place| {
            let service = topology.index_at(place).filter(|&service| topology.at(service).is_up());
            (
                service.map_or(units, |service| unit_of(service).index().min(units)),
                service.is_some(),
            )
        };
        Self {
            harm,
            of_names: places.iter().map(of_name).collect(),
            replicas: vec![0; units + 1],
            hurt_already: 0,
        }
    }

    /// Returns the number of replicas that a base can spare, or `None` if it is missing or hurt already.
    /// For each of its names, `show` gets the index of the counter, its value, and this result. A counter
    /// that was shown before has the value 0.
    #[inline]
    fn count(
        &mut self,
        row: &[Name],
        mut show: impl FnMut(usize, u16, Option<u16>),
    ) -> Option<u16> {
        let (of_names, replicas) = (&self.of_names[..], &mut self.replicas[..]);
        let (mut all, mut up, mut last) = (0, 0, Name::NONE);
        for &name in row {
            if let Some(&(unit, is_up)) = of_names.get(name.index())
                && mem::replace(&mut last, name) != name
            {
                replicas[unit] += 1;
                all += 1;
                up += u16::from(is_up);
            }
        }
        let spare = up.checked_sub(self.harm.needed(all));
        self.hurt_already += u32::from(all > 0 && spare.is_none());
        for &(unit, _) in row.iter().filter_map(|name| of_names.get(name.index())) {
            show(unit, mem::take(&mut replicas[unit]), spare);
        }
        spare
    }

    fn add_hurt_alone<'a>(&mut self, rows: impl Iterator<Item = &'a [Name]>, hurt: &mut [u32]) {
        for row in rows {
            self.count(row, |unit, replicas, spare| {
                if replicas > spare.unwrap_or(u16::MAX) {
                    hurt[unit] += 1;
                }
            });
        }
    }
}

/// Returns [`Exposure::hurt_alone`] and the number of bases that are hurt already, without a list of
/// all replicas.
pub(super) fn single_losses(
    mapping: &PrefixMapping,
    topology: &Topology,
    harm: Harm,
    units: usize,
    unit_of: impl Fn(ServiceIndex) -> Unit,
) -> (Vec<u32>, u32) {
    let (mapping, places) = mapping.located(topology);
    let mut counter = Counter::new(&places, topology, harm, units, &unit_of);
    let mut hurt = vec![0; units + 1];
    with_rows!(mapping, rows => counter.add_hurt_alone(rows, &mut hurt));
    hurt.pop();
    (hurt, counter.hurt_already)
}

impl Exposure {
    /// `units` is the number of units. `unit_of` returns the unit of a service, or `Unit::NONE`.
    pub(super) fn new(
        mapping: &PrefixMapping,
        topology: &Topology,
        harm: Harm,
        units: usize,
        unit_of: impl Fn(ServiceIndex) -> Unit,
    ) -> Self {
        let (mapping, places) = mapping.located(topology);
        let mut counter = Counter::new(&places, topology, harm, units, &unit_of);
        let mut parts = Lists::with_capacity(mapping.num_bases(), mapping.table().len());
        let (mut spare, mut of_base) = (Vec::with_capacity(mapping.num_bases()), Vec::new());
        for row in mapping.rows() {
            of_base.clear();
            let more = counter.count(row, |unit, replicas, _| {
                if unit < units && replicas > 0 {
                    of_base.push(Part { unit: Unit::new(unit), replicas });
                }
            });
            if let Some(more) = more.filter(|_| !of_base.is_empty()) {
                of_base.sort_unstable_by_key(|part| part.unit);
                parts.push(of_base.iter().copied());
                spare.push(more);
            }
        }
        Self { parts, units, held: OnceCell::new(), spare, hurt_already: counter.hurt_already }
    }

    /// The number of bases that a loss can hurt.
    pub(super) const fn bases(&self) -> usize {
        self.spare.len()
    }

    /// The number of replicas that a base can lose without being hurt.
    #[inline]
    pub(super) fn spare(&self, base: usize) -> u16 {
        self.spare[base]
    }

    /// The units that hold replicas of a base, ascending.
    #[inline]
    pub(super) fn parts(&self, base: usize) -> &[Part] {
        self.parts.get(base)
    }

    /// The bases of which a unit holds replicas, ascending.
    #[inline]
    pub(super) fn held(&self, unit: Unit) -> &[Held] {
        self.held.get_or_init(|| by_unit(&self.parts, self.units)).get(unit.index())
    }

    /// For each unit, the number of bases that are hurt if it is lost alone.
    pub(super) fn hurt_alone(&self) -> Vec<u32> {
        let mut hurt = vec![0; self.units];
        for (base, &spare) in self.spare.iter().enumerate() {
            for part in self.parts(base) {
                hurt[part.unit.index()] += u32::from(part.replicas > spare);
            }
        }
        hurt
    }

    /// For each other unit, the sum of a term for each base that both units hold. `term` gets the
    /// number of the base, and the number of its replicas in each of the two units.
    pub(super) fn shared<T: Copy + Default + AddAssign>(
        &self,
        unit: Unit,
        term: impl Fn(usize, [u32; 2]) -> T,
    ) -> Vec<T> {
        let mut sums = vec![T::default(); self.units];
        for held in self.held(unit) {
            let term = |theirs: u16| term(held.base(), [held.replicas.into(), theirs.into()]);
            // Most units have one replica of the base.
            let usual = term(1);
            for part in self.parts(held.base()) {
                sums[part.unit.index()] +=
                    if part.replicas == 1 { usual } else { term(part.replicas) };
            }
        }
        sums[unit.index()] = T::default();
        sums
    }
}

/// The same parts, by unit.
fn by_unit(parts: &Lists<Part>, units: usize) -> Lists<Held> {
    let held = (0..parts.len()).flat_map(|base| {
        let number = u16::try_from(base).expect("at most 65,536 bases");
        let held =
            move |part: &Part| (part.unit.index(), Held { base: number, replicas: part.replicas });
        parts.get(base).iter().map(held)
    });
    Lists::sorted(units, held, Held { base: 0, replicas: 0 })
}
