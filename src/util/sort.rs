//! Sorting that takes little time to compile.
//!
//! The sorts of the standard library are compiled anew for each closure, and `collect` into a
//! `BTreeMap` has a sort for each type of iterator. Their speed is worth this only on the hot path.

use std::cmp::Ordering;
use std::collections::BTreeMap;

/// A stable sort whose code all callers share. It allocates unless the items are sorted.
pub(crate) fn sort_by_key<T, K: Ord>(items: &mut [T], key: impl Fn(&T) -> K) {
    let compare = |a: usize, b: usize| key(&items[a]).cmp(&key(&items[b]));
    for (place, other) in swaps(items.len(), &compare).into_iter().enumerate() {
        items.swap(place, other);
    }
}

/// For each place in turn, the place with which it has to be swapped to sort a list.
fn swaps(length: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    if (1..length).all(|place| compare(place - 1, place).is_le()) {
        return Vec::new();
    }
    let mut sources: Vec<_> = (0..length).collect();
    sources.sort_by(|&a, &b| compare(a, b));
    for place in 0..length {
        // Earlier swaps have moved the items of earlier places.
        while sources[place] < place {
            sources[place] = sources[sources[place]];
        }
    }
    sources
}

/// Collects a map without a sort. Of equal keys, the last one gives the value.
pub(crate) fn map_of<K: Ord, V>(entries: impl IntoIterator<Item = (K, V)>) -> BTreeMap<K, V> {
    let mut map = BTreeMap::new();
    map.extend(entries);
    map
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(crate::util::depth::seeded())]

        #[test]
        fn the_order_is_that_of_a_stable_sort(mut items: Vec<u8>) {
            let mut expected = items.clone();
            expected.sort_by_key(|item| item % 16);
            sort_by_key(&mut items, |item| item % 16);
            prop_assert_eq!(items, expected);
        }
    }
}
