//! How many domains can fail while every base keeps its quorum.

use crate::cluster::{Base, Level, Topology};
use crate::mapping::{PrefixMapping, distinct};
use crate::util::Place;

impl PrefixMapping {
    /// The bases that can lose their quorum if `losses` domains of a level fail, ascending.
    ///
    /// Only services that are up count for a quorum. Bases that have none already are included, and
    /// so are missing bases. With `losses` 0, there are no others. If `losses` is at most
    /// [`CheckReport::tolerated`](crate::CheckReport::tolerated), there is no such base.
    ///
    /// # Examples
    ///
    /// A base with two of its three replicas in `rack1` survives the loss of a host, but not of a
    /// rack:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["s1", "s2", "s3"]}"#, Digits::try_from(0)?)?;
    /// assert_eq!(mapping.bases_at_risk(&cluster, Level::Host, 1).count(), 0);
    /// assert_eq!(mapping.bases_at_risk(&cluster, Level::Rack, 1).count(), 1);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn bases_at_risk<'a>(
        &'a self,
        topology: &'a Topology,
        level: Level,
        losses: u32,
    ) -> impl Iterator<Item = Base> + 'a {
        // A service that a base names both by address and by ID counts once.
        let (mapping, places) = self.located(topology);
        let domain_if_up = |&place: &Place| {
            let service = topology.index_at(place)?;
            topology.at(service).is_up().then(|| topology.domain_at(level, service))
        };
        let domain_of_names: Vec<_> = places.iter().map(domain_if_up).collect();

        // All bases reuse these buffers.
        let mut domains = Vec::new();
        let mut sizes = Vec::new();
        self.digits().bases().filter(move |base| {
            let names = distinct(mapping.row(base.index()));
            domains.clear();
            domains.extend(names.clone().filter_map(|name| domain_of_names[name.index()]));
            domains.sort_unstable();
            sizes.clear();
            sizes.extend(domains.chunk_by(usize::eq).map(<[_]>::len));

            let quorum = names.count() / 2 + 1;
            withstands(&mut sizes, quorum).is_none_or(|tolerated| tolerated < losses)
        })
    }
}

/// For each level, how many domains can fail while every base so far keeps its quorum. `None` if a
/// base has no quorum already.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Tolerated(pub(super) [Option<u32>; 4]);

impl Tolerated {
    /// The value before the first base.
    pub(super) const NO_BASE: Self = Self([Some(u32::MAX); 4]);

    /// Lowers the number for a level to that of a base. `sizes` has the number of its replicas on
    /// services that are up, by domain, in any order.
    pub(super) fn lower(&mut self, level: Level, sizes: &mut [usize], quorum: usize) {
        let of_base = withstands(sizes, quorum);
        let tolerated = &mut self.0[level.index()];
        // `None` is less than any number, so one base without a quorum decides for all.
        *tolerated = of_base.min(*tolerated);
    }

    /// Lowers the numbers of all levels to at most `losses`.
    pub(super) fn lower_all(&mut self, losses: u32) {
        for tolerated in self.0.iter_mut().flatten() {
            *tolerated = losses.min(*tolerated);
        }
    }
}

/// The number of domains that a base can lose and keep its quorum, if the fullest fail first.
/// `None` if it has no quorum already.
pub(crate) fn withstands(sizes: &mut [usize], quorum: usize) -> Option<u32> {
    let mut spare = sizes.iter().sum::<usize>().checked_sub(quorum)?;
    sizes.sort_unstable();
    sizes.reverse();
    let mut losses = 0;
    for &mut size in sizes {
        if size > spare {
            break;
        }
        spare -= size;
        losses += 1;
    }
    Some(losses)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fullest_domains_go_first() {
        assert_eq!(withstands(&mut [1, 1, 1], 2), Some(1));
        assert_eq!(withstands(&mut [1, 2], 2), Some(0));
        assert_eq!(withstands(&mut [1, 1, 3, 2], 4), Some(1));
        assert_eq!(withstands(&mut [1, 1], 2), Some(0));
        assert_eq!(withstands(&mut [1], 2), None);
        assert_eq!(withstands(&mut [], 1), None);
    }
}
