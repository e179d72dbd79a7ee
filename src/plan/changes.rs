//! The changes of a plan, and their numbers.

use super::{Change, Plan};
use crate::cluster::Base;
use crate::mapping::RawChange;
use crate::util::{PlanIndex, distinct_sorted};

/// # Changes and waves
impl Plan {
    /// All changes, wave by wave. Within a wave they ascend by base.
    ///
    /// # Examples
    ///
    /// A change has its base, the service that loses it, and the service that gets it:
    ///
    /// ```
    #[doc = crate::util::example!(hosts)]
    ///
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["s1", "s2", "s3"]}"#, Digits::try_from(0)?)?;
    /// let plan = mapping.decommission(&cluster, ["s2"], &DecommissionOptions::new(Rules::new(3)?))?;
    /// let changes: Vec<_> = plan.changes().map(|change| (change.from, change.to)).collect();
    /// assert_eq!(changes, [(Some("s2"), Some("s4"))]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn changes(
        &self,
    ) -> impl DoubleEndedIterator<Item = Change<'_>> + ExactSizeIterator + Clone {
        self.changes.iter().map(|change| self.named(*change))
    }

    /// Whether the plan changes nothing. An empty plan has no waves.
    ///
    /// # Examples
    ///
    /// A balanced mapping needs no change until a host joins:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let options = RebalanceOptions::new(rules);
    /// assert!(mapping.rebalance(&cluster, &options)?.is_empty());
    /// assert!(!mapping.rebalance(&cluster.with(host(5))?, &options)?.is_empty());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.changes.is_empty()
    }

    /// The number of moves: changes in which a service receives a replica. `O(changes)`.
    ///
    /// # Examples
    ///
    /// A fourth replica of each base is a move, although no service loses anything:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let plan = mapping.rebalance(&cluster, &RebalanceOptions::new(Rules::new(4)?))?;
    /// assert_eq!(plan.moves(), 16);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn moves(&self) -> usize {
        self.changes.iter().filter(|change| change.to.is_some()).count()
    }

    /// The number of removals: changes that only remove an extra replica. `O(changes)`.
    ///
    /// # Examples
    ///
    /// From 3 replicas to 2, each base loses one, and nothing is copied:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let plan = mapping.rebalance(&cluster, &RebalanceOptions::new(Rules::new(2)?))?;
    /// assert_eq!((plan.removals(), plan.moves()), (16, 0));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn removals(&self) -> usize {
        self.changes.len() - self.moves()
    }

    /// The number of moves of each base that has any, ascending by base.
    pub(super) fn moves_by_base(&self) -> impl Iterator<Item = usize> {
        let mut counts = vec![0_u16; self.digits.count()];
        for change in self.changes.iter().filter(|change| change.to.is_some()) {
            let count = &mut counts[usize::from(change.base)];
            *count = count.saturating_add(1);
        }
        counts.into_iter().filter(|&moves| moves > 0).map(usize::from)
    }

    /// The number of bases with a move. `O(changes + bases)`.
    #[must_use]
    pub fn moved_bases(&self) -> usize {
        self.moves_by_base().count()
    }

    /// The number of bases with more than one move. `O(changes + bases)`.
    #[must_use]
    pub fn multi_move_bases(&self) -> usize {
        self.moves_by_base().filter(|&moves| moves > 1).count()
    }

    /// The bases that the plan changes; ascending. `O(changes * log(changes))`.
    ///
    /// # Examples
    ///
    /// A decommission changes exactly the bases of its service:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let plan = mapping.decommission(&cluster, ["s4"], &DecommissionOptions::new(rules))?;
    /// assert!(plan.changed_bases().eq(mapping.managed_bases("s4")));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn changed_bases(
        &self,
    ) -> impl DoubleEndedIterator<Item = Base> + ExactSizeIterator + Clone {
        self.changed_numbers().into_iter().map(|base| self.base(base))
    }

    /// Counts the changes between classes of services, such as racks.
    ///
    /// Returns `(from, to, number of changes)` for each pair of classes with changes, ascending.
    /// `None` in place of a class means no service: the replica is added or removed. `class` is
    /// called once for each service of the plan, with its name.
    ///
    /// # Examples
    ///
    /// Each name begins with its rack. Two replicas move from `r1` to `r2`, and a third is new:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let old = PrefixMapping::from_json(r#"{"0000": ["r1.a", "r1.b"]}"#, Digits::MAX)?;
    /// let new = PrefixMapping::from_json(r#"{"0000": ["r2.a", "r2.b", "r2.c"]}"#, Digits::MAX)?;
    /// let plan = old.diff(&new, None)?;
    /// let racks = plan.count_changes_between(|name| &name[..2]);
    /// assert_eq!(racks, [(None, Some("r2"), 1), (Some("r1"), Some("r2"), 2)]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn count_changes_between<'a, C: Ord + Copy>(
        &'a self,
        class: impl FnMut(&'a str) -> C,
    ) -> Vec<(Option<C>, Option<C>, usize)> {
        // The last entry stands for "no service".
        let mut class_of: Vec<_> =
            self.names.iter().map(AsRef::as_ref).map(class).map(Some).collect();
        class_of.push(None);

        let classes = distinct_sorted(class_of.iter().copied());
        let rank_of_class = |class| classes.partition_point(|other| other < class);
        let ranks: Vec<_> = class_of.iter().map(rank_of_class).collect();
        // `PlanIndex::NONE` is beyond all names, so it gets the last entry.
        let rank = |name: PlanIndex| ranks[name.index().min(self.names.len())];

        // A pair of ranks becomes one number, which is faster to sort than two classes.
        let pair_of =
            |change: &RawChange<PlanIndex>| rank(change.from) * classes.len() + rank(change.to);
        let mut pairs: Vec<_> = self.changes.iter().map(pair_of).collect();
        pairs.sort_unstable();

        let mut counts = Vec::new();
        for equal_pairs in pairs.chunk_by(usize::eq) {
            let from = classes[equal_pairs[0] / classes.len()];
            let to = classes[equal_pairs[0] % classes.len()];
            counts.push((from, to, equal_pairs.len()));
        }
        counts
    }

    /// Whether bases are copied to their new services. False for a plan that only gives services
    /// [new addresses](crate::PrefixMapping::readdress).
    #[must_use]
    pub const fn has_copies(&self) -> bool {
        self.has_copies
    }
}
