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
use crate::util::{Lists, MappingIndex, Place, Unit};

/// The number of replicas that a base has in a unit.
#[derive(Debug, Clone, Copy)]
pub(super) struct UnitReplicas {
    pub(super) unit: Unit,
    pub(super) replicas: u16,
}

/// The number of replicas that a unit has of a base.
#[derive(Debug, Clone, Copy)]
pub(super) struct BaseReplicas {
    base: u16,
    pub(super) replicas: u16,
}

impl BaseReplicas {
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
    by_base: Lists<UnitReplicas>,
    pub(super) units: usize,
    /// The same numbers by unit, computed when they are first needed.
    by_unit: OnceCell<Lists<BaseReplicas>>,
    spare: Vec<u16>,
    /// The number of bases that are hurt before any loss.
    pub(super) hurt_already: u32,
}

/// The division of the services into units.
#[derive(Clone, Copy)]
pub(super) struct Units<'a> {
    pub(super) count: usize,
    /// The unit of a service, or `Unit::NONE`.
    pub(super) of: &'a dyn Fn(ServiceIndex) -> Unit,
}

/// Counts the replicas of one base after another by unit.
struct Counter {
    harm: Harm,
    /// For each name, the index of its counter, and whether its service is up.
    names: Vec<(usize, bool)>,
    /// A counter for each unit, and a last one for services that are down or in no unit.
    replicas: Vec<u16>,
    /// The number of bases that are hurt before any loss.
    hurt_already: u32,
}

impl Counter {
    /// `places` has the place of each name of the mapping.
    fn new(places: &[Place], topology: &Topology, harm: Harm, units: Units<'_>) -> Self {
        let counter_of = |&place: &Place| {
            let service = topology.index_at(place).filter(|&service| topology.at(service).is_up());
            let unit = service.map_or(Unit::NONE, units.of);
            (unit.index().min(units.count), service.is_some())
        };
        Self {
            harm,
            names: places.iter().map(counter_of).collect(),
            replicas: vec![0; units.count + 1],
            hurt_already: 0,
        }
    }

    /// Returns the number of replicas that a base can spare, or `None` if it is missing or already
    /// hurt. Calls `visit` for each name of the row, with its unit, the number of replicas in this
    /// unit, and the return value. If a unit occurs again, its number is 0.
    #[inline]
    fn count(
        &mut self,
        row: &[MappingIndex],
        mut visit: impl FnMut(usize, u16, Option<u16>),
    ) -> Option<u16> {
        let (names, replicas) = (&self.names[..], &mut self.replicas[..]);
        let (mut all, mut up, mut last) = (0, 0, MappingIndex::NONE);
        for &name in row {
            if let Some(&(unit, is_up)) = names.get(name.index())
                && mem::replace(&mut last, name) != name
            {
                replicas[unit] += 1;
                all += 1;
                up += u16::from(is_up);
            }
        }
        let spare = up.checked_sub(self.harm.needed(all));
        self.hurt_already += u32::from(all > 0 && spare.is_none());
        for &(unit, _) in row.iter().filter_map(|name| names.get(name.index())) {
            visit(unit, mem::take(&mut replicas[unit]), spare);
        }
        spare
    }

    fn add_hurt_alone<'a>(
        &mut self,
        rows: impl Iterator<Item = &'a [MappingIndex]>,
        hurt: &mut [u32],
    ) {
        // A bit for the unit of each name that is up. Units can share a bit.
        let bits: Vec<_> =
            self.names.iter().map(|&(unit, is_up)| u64::from(is_up) << (unit % 64)).collect();
        for row in rows {
            let mut taken = 0;
            let is_alone = |name: &MappingIndex| {
                let before = taken;
                taken |= bits.get(name.index()).copied().unwrap_or(0);
                taken != before
            };
            // The usual base has three or more replicas in different units, and can spare any one.
            if row.len() > 2 && row.iter().all(is_alone) {
                continue;
            }
            self.count(row, |unit, replicas, spare| {
                if replicas > spare.unwrap_or(u16::MAX) {
                    hurt[unit] += 1;
                }
            });
        }
    }
}

/// Returns [`Exposure::hurt_alone`] and the number of bases that are already hurt. This is faster
/// than to build an [`Exposure`].
pub(super) fn single_losses(
    mapping: &PrefixMapping,
    topology: &Topology,
    harm: Harm,
    units: Units<'_>,
) -> (Vec<u32>, u32) {
    let (mapping, places) = mapping.located(topology);
    let mut counter = Counter::new(&places, topology, harm, units);
    let mut hurt = vec![0; units.count + 1];
    with_rows!(mapping, rows => counter.add_hurt_alone(rows, &mut hurt));
    hurt.pop();
    (hurt, counter.hurt_already)
}

impl Exposure {
    pub(super) fn new(
        mapping: &PrefixMapping,
        topology: &Topology,
        harm: Harm,
        units: Units<'_>,
    ) -> Self {
        let (mapping, places) = mapping.located(topology);
        let mut counter = Counter::new(&places, topology, harm, units);
        let units = units.count;
        let mut by_base = Lists::with_capacity(mapping.num_bases(), mapping.table().len());
        let (mut spare, mut holdings) = (Vec::with_capacity(mapping.num_bases()), Vec::new());
        for row in mapping.rows() {
            holdings.clear();
            let can_spare = counter.count(row, |unit, replicas, _| {
                if unit < units && replicas > 0 {
                    holdings.push(UnitReplicas { unit: Unit::new(unit), replicas });
                }
            });
            if let Some(can_spare) = can_spare.filter(|_| !holdings.is_empty()) {
                holdings.sort_unstable_by_key(|holding| holding.unit);
                by_base.push(holdings.iter().copied());
                spare.push(can_spare);
            }
        }
        Self { by_base, units, by_unit: OnceCell::new(), spare, hurt_already: counter.hurt_already }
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
    pub(super) fn units_of(&self, base: usize) -> &[UnitReplicas] {
        self.by_base.get(base)
    }

    /// The bases of which a unit holds replicas, ascending.
    #[inline]
    pub(super) fn bases_of(&self, unit: Unit) -> &[BaseReplicas] {
        self.by_unit.get_or_init(|| transpose(&self.by_base, self.units)).get(unit.index())
    }

    /// For each unit, the number of bases that are hurt if it is lost alone.
    pub(super) fn hurt_alone(&self) -> Vec<u32> {
        let mut hurt = vec![0; self.units];
        for (base, &spare) in self.spare.iter().enumerate() {
            for holding in self.units_of(base) {
                hurt[holding.unit.index()] += u32::from(holding.replicas > spare);
            }
        }
        hurt
    }

    /// For each other unit, the sum of `term` over the bases that it shares with this one. `term`
    /// gets the number of the base, and its replicas in each of the two units.
    pub(super) fn shared<T: Copy + Default + AddAssign>(
        &self,
        unit: Unit,
        term: impl Fn(usize, [u32; 2]) -> T,
    ) -> Vec<T> {
        let mut sums = vec![T::default(); self.units];
        for held in self.bases_of(unit) {
            let term = |theirs: u16| term(held.base(), [held.replicas.into(), theirs.into()]);
            // Most units have one replica of the base.
            let usual = term(1);
            for holding in self.units_of(held.base()) {
                sums[holding.unit.index()] +=
                    if holding.replicas == 1 { usual } else { term(holding.replicas) };
            }
        }
        sums[unit.index()] = T::default();
        sums
    }
}

/// Turns the lists by base into lists by unit.
fn transpose(by_base: &Lists<UnitReplicas>, units: usize) -> Lists<BaseReplicas> {
    let held = (0..by_base.len()).flat_map(|base| {
        let number = u16::try_from(base).expect("at most 65,536 bases");
        let held = move |holding: &UnitReplicas| {
            (holding.unit.index(), BaseReplicas { base: number, replicas: holding.replicas })
        };
        by_base.get(base).iter().map(held)
    });
    Lists::sorted(units, held, BaseReplicas { base: 0, replicas: 0 })
}
