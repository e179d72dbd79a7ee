//! The number of replicas that each base has in each unit, and the number that it can spare.
//!
//! A *unit* is a group of services that are lost together: a domain of a level, or the services of
//! a host that restart. A base is hurt if a loss takes more of its replicas than it can *spare*. So
//! these numbers determine the effect of every loss. They are listed by base, and also by unit if
//! needed, without gaps. This takes 8 bytes for each replica.

use std::cell::OnceCell;
use std::ops::AddAssign;

use super::Harm;
use crate::mapping::{PrefixMapping, distinct};
use crate::nouns::{ServiceIndex, Topology};
use crate::util::{Lists, Unit};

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

/// Visits the bases that a loss can hurt, ascending. Each comes with its replicas in each unit,
/// ascending by unit, and the number of replicas that it can spare. Returns the number of bases that
/// are hurt before any loss.
///
/// `unit_of` returns the unit of a service, or `Unit::NONE`.
pub(super) fn visit_exposed(
    mapping: &PrefixMapping,
    topology: &Topology,
    harm: Harm,
    unit_of: impl Fn(ServiceIndex) -> Unit,
    mut visit: impl FnMut(&[Part], u16),
) -> u32 {
    let (mapping, places) = mapping.located(topology);
    let unit_if_up = |place| {
        let service = topology.index_at(place).filter(|&service| topology.at(service).is_up());
        service.map(&unit_of)
    };
    let units_of_names: Vec<_> = places.into_iter().map(unit_if_up).collect();
    let (mut parts, mut hurt_already) = (Vec::<Part>::new(), 0);
    for row in mapping.rows().filter(|row| !row.is_empty()) {
        parts.clear();
        let (mut replicas, mut up) = (0, 0);
        for name in distinct(row) {
            replicas += 1;
            let Some(unit) = units_of_names[name.index()] else { continue };
            up += 1;
            let at = parts.iter().position(|part| part.unit >= unit).unwrap_or(parts.len());
            match parts.get_mut(at) {
                _ if unit.is_none() => {}
                Some(part) if part.unit == unit => part.replicas += 1,
                _ => parts.insert(at, Part { unit, replicas: 1 }),
            }
        }
        let Some(spare) = u16::checked_sub(up, harm.needed(replicas)) else {
            hurt_already += 1;
            continue;
        };
        if !parts.is_empty() {
            visit(&parts, spare);
        }
    }
    hurt_already
}

/// Adds a base to the number of bases that each unit hurts if it is lost alone.
pub(super) fn add_hurt_alone(hurt: &mut [u32], parts: &[Part], spare: u16) {
    for part in parts {
        hurt[part.unit.index()] += u32::from(part.replicas > spare);
    }
}

impl Exposure {
    /// `units` is the number of units. For the rest, see [`visit_exposed`].
    pub(super) fn new(
        mapping: &PrefixMapping,
        topology: &Topology,
        harm: Harm,
        units: usize,
        unit_of: impl Fn(ServiceIndex) -> Unit,
    ) -> Self {
        let mut parts = Lists::with_capacity(mapping.num_bases(), mapping.table().len());
        let mut spare = Vec::with_capacity(mapping.num_bases());
        let hurt_already = visit_exposed(mapping, topology, harm, unit_of, |of_base, more| {
            parts.push(of_base.iter().copied());
            spare.push(more);
        });
        Self { parts, units, held: OnceCell::new(), spare, hurt_already }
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
            add_hurt_alone(&mut hurt, self.parts(base), spare);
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
            for part in self.parts(held.base()).iter().filter(|part| part.unit != unit) {
                let replicas = [held.replicas.into(), part.replicas.into()];
                sums[part.unit.index()] += term(held.base(), replicas);
            }
        }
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
