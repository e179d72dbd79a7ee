//! The replicas that every base of a bootstrap has in a domain: its *floor*, which is its share
//! divided by the number of bases, rounded down.
//!
//! Even caps alone allow too much. If three sites have the shares 1.01, 1.01 and 0.98, two of them have
//! the cap 2. A bootstrap uses this for 2 % of the bases, and random moves would use it for many more.
//! So direct moves prefer to keep the floors. This is no guarantee.

use super::caps::{Around, Tier};
use crate::cluster::{Level, Topology};
use crate::placement::{Shares, Tile};
use crate::util::Place;

/// The floors of the domains of one level.
#[derive(Debug)]
pub(crate) struct Floors {
    /// The domains, with their floors in place of caps.
    pub(crate) domains: Tier,
    /// Those with a floor above 0. There are at most as many as replicas.
    pub(crate) large: Vec<Around>,
}

impl Floors {
    /// The floors of the levels at which they don't follow from the even caps.
    pub(super) fn all(
        topology: &Topology,
        shares: &Shares,
        bases: usize,
        replicas: u16,
    ) -> Vec<Self> {
        let of_level = |level| {
            let (shares, bases) = (shares.domains(level), bases as u64);
            // If no domain has a floor, no finer one has.
            let floors: Vec<u64> = shares.iter().map(|share| share.floor() / bases).collect();
            floors.iter().any(|&floor| floor > 0).then_some((level, shares, floors))
        };
        let levels = [Level::Site, Level::Rack, Level::Host].into_iter().map_while(of_level);
        let needed = levels.filter_map(|(level, shares, floors)| {
            let caps = || shares.iter().map(|share| share.ceil().div_ceil(bases as u64));
            let room = caps().sum::<u64>() - u64::from(replicas);
            let can_fall =
                caps().zip(&floors).any(|(cap, &floor)| floor > cap.saturating_sub(room));
            let domains = topology.domains(level).iter().zip(&floors);
            let tiles = domains.map(|(domain, &floor)| Tile {
                places: domain.members(),
                most: u16::try_from(floor).unwrap_or(replicas),
            });
            let domains = can_fall.then(|| Tier::new(tiles, topology.services().len()))?;
            Some(Self { large: domains.all().filter(|domain| domain.cap > 0).collect(), domains })
        });
        let mut all: Vec<_> = needed.collect();
        all.dedup_by(|a, b| a.domains == b.domains);
        all
    }

    /// A domain in which a row is below the floor, of the finest level with one.
    #[inline]
    pub(crate) fn lacking(levels: &[Self], row: &[Place]) -> Option<Around> {
        let mut large = levels.iter().rev().flat_map(|level| &level.large);
        large.find(|domain| domain.count_in(row) < domain.cap.into()).copied()
    }
}
