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
use crate::util::index::Unit;
use crate::util::{Lists, MappingIndex, Place};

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

/// A base that has replicas in both of two units.
#[derive(Clone, Copy)]
pub(super) struct SharedBase {
    /// The number of the base among the exposed bases.
    pub(super) base: usize,
    /// The number of its replicas in the unit that was asked for.
    pub(super) ours: u32,
    /// The number of its replicas in the other unit.
    pub(super) theirs: u32,
}

/// The bases that a loss of units can hurt.
///
/// Bases that are hurt already are left out, and so are bases without replicas in any unit. The
/// others are numbered in ascending order.
pub(super) struct Exposure {
    /// The number of units.
    pub(super) units: usize,
    by_base: Lists<UnitReplicas>,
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
    pub(super) unit_of: &'a dyn Fn(ServiceIndex) -> Unit,
}

/// What the counter knows about a name of the mapping.
#[derive(Clone, Copy)]
struct Name {
    /// The index of its count in [`Counter::replicas`].
    unit: usize,
    is_up: bool,
}

/// Counts the replicas of one base after another by unit.
///
/// Its loops run for each replica, so they add booleans instead of branching.
struct Counter {
    harm: Harm,
    names: Vec<Name>,
    /// A count for each unit, and a last one for services that are down or in no unit. All are 0
    /// between two bases.
    replicas: Vec<u16>,
    /// The number of bases that are hurt before any loss.
    hurt_already: u32,
}

impl Counter {
    /// `places` has the place of each name of the mapping.
    fn new(places: &[Place], topology: &Topology, harm: Harm, units: Units<'_>) -> Self {
        let name_at = |&place: &Place| match topology.index_at(place) {
            Some(service) if topology.at(service).is_up() => {
                // `Unit::NONE` is beyond all units, so it gets the last count.
                let unit = (units.unit_of)(service).index().min(units.count);
                Name { unit, is_up: true }
            }
            _ => Name { unit: units.count, is_up: false },
        };
        Self {
            harm,
            names: places.iter().map(name_at).collect(),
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
        let names = self.names.as_slice();
        let replicas = self.replicas.as_mut_slice();

        let mut services = 0;
        let mut up = 0;
        let mut previous = MappingIndex::NONE;
        for &cell in row {
            // An empty cell is beyond the end of the names.
            let Some(&Name { unit, is_up }) = names.get(cell.index()) else { continue };
            // A row ascends, so a repeated name follows itself. It counts once.
            if cell != previous {
                replicas[unit] += 1;
                services += 1;
                up += u16::from(is_up);
            }
            previous = cell;
        }
        let spare = up.checked_sub(self.harm.needed(services));
        self.hurt_already += u32::from(services > 0 && spare.is_none());

        for &Name { unit, .. } in row.iter().filter_map(|cell| names.get(cell.index())) {
            visit(unit, mem::take(&mut replicas[unit]), spare);
        }
        spare
    }

    /// Adds each base to the count in `hurt` of each unit whose loss alone hurts it.
    fn add_hurt_alone<'a>(
        &mut self,
        rows: impl Iterator<Item = &'a [MappingIndex]>,
        hurt: &mut [u32],
    ) {
        // A bit for the unit of each name that is up. Units can share a bit: their bases then miss
        // the shortcut, and are counted in full.
        let bit_of = |name: &Name| u64::from(name.is_up) << (name.unit % 64);
        let bits: Vec<_> = self.names.iter().map(bit_of).collect();

        for row in rows {
            let mut seen_units = 0;
            let is_in_new_unit = |cell: &MappingIndex| {
                let seen_before = seen_units;
                seen_units |= bits.get(cell.index()).copied().unwrap_or(0);
                seen_units != seen_before
            };
            // The usual base has three or more replicas in different units, and can spare any one.
            if row.len() > 2 && row.iter().all(is_in_new_unit) {
                continue;
            }
            self.count(row, |unit, replicas, spare| {
                // A base that is hurt already can't be hurt again.
                if replicas > spare.unwrap_or(u16::MAX) {
                    hurt[unit] += 1;
                }
            });
        }
    }
}

/// The effects of the loss of each single unit. They are faster to compute than an [`Exposure`].
pub(super) struct SingleLosses {
    /// The same as [`Exposure::hurt_alone`].
    pub(super) hurt_alone: Vec<u32>,
    /// The number of bases that are hurt before any loss.
    pub(super) hurt_already: u32,
}

impl SingleLosses {
    pub(super) fn new(
        mapping: &PrefixMapping,
        topology: &Topology,
        harm: Harm,
        units: Units<'_>,
    ) -> Self {
        let (mapping, places) = mapping.located(topology);
        let mut counter = Counter::new(&places, topology, harm, units);
        let mut hurt_alone = vec![0; units.count + 1];
        with_rows!(mapping, rows => counter.add_hurt_alone(rows, &mut hurt_alone));
        // The last count is for the services that are down or in no unit.
        hurt_alone.pop();
        Self { hurt_alone, hurt_already: counter.hurt_already }
    }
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
        let unit_count = units.count;

        let mut by_base = Lists::from_starts(vec![0], Vec::with_capacity(mapping.table().len()));
        let mut spare = Vec::with_capacity(mapping.num_bases());
        let mut holdings = Vec::new();
        for row in mapping.rows() {
            holdings.clear();
            let can_spare = counter.count(row, |unit, replicas, _| {
                if unit < unit_count && replicas > 0 {
                    holdings.push(UnitReplicas { unit: Unit::new(unit), replicas });
                }
            });
            if let Some(can_spare) = can_spare
                && !holdings.is_empty()
            {
                holdings.sort_unstable_by_key(|holding| holding.unit);
                by_base.push(holdings.iter().copied());
                spare.push(can_spare);
            }
        }

        Self {
            units: unit_count,
            by_base,
            by_unit: OnceCell::new(),
            spare,
            hurt_already: counter.hurt_already,
        }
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

    /// For each other unit, the sum of `term` over the bases that it shares with this one.
    pub(super) fn sum_over_shared<T: Copy + Default + AddAssign>(
        &self,
        unit: Unit,
        term: impl Fn(SharedBase) -> T,
    ) -> Vec<T> {
        let mut sums = vec![T::default(); self.units];
        for held in self.bases_of(unit) {
            let base = held.base();
            let ours = u32::from(held.replicas);
            // Most units have one replica of the base, so their term is computed once.
            let usual_term = term(SharedBase { base, ours, theirs: 1 });
            for holding in self.units_of(base) {
                sums[holding.unit.index()] += if holding.replicas == 1 {
                    usual_term
                } else {
                    term(SharedBase { base, ours, theirs: holding.replicas.into() })
                };
            }
        }
        // The loop has also paired the unit with itself.
        sums[unit.index()] = T::default();
        sums
    }
}

/// Turns the lists by base into lists by unit.
fn transpose(by_base: &Lists<UnitReplicas>, units: usize) -> Lists<BaseReplicas> {
    let entries = (0..by_base.len()).flat_map(|base| {
        let number = u16::try_from(base).expect("at most 65,536 bases");
        by_base.get(base).iter().map(move |holding| {
            (holding.unit.index(), BaseReplicas { base: number, replicas: holding.replicas })
        })
    });
    Lists::sorted(units, entries, BaseReplicas { base: 0, replicas: 0 })
}
