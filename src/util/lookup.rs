//! An index that is built when it is first asked.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::sync::{Arc, OnceLock};

use super::distinct_sorted;

/// Items by the hashes of their keys. It stores no key, so the caller checks each item that it finds.
/// Clones share the items.
#[derive(Debug, Clone)]
pub(crate) struct Lookup<T>(OnceLock<Arc<Vec<(u64, T)>>>);

impl<T: Copy + Ord> Lookup<T> {
    pub(crate) const fn new() -> Self {
        Self(OnceLock::new())
    }

    /// The items that may have a key, ascending and each once. `fill` adds all items with their keys,
    /// and has to do the same in each call.
    pub(crate) fn find<K: Hash + ?Sized, F: FnOnce(&mut dyn FnMut(&K, T))>(
        &self,
        key: &K,
        fill: F,
    ) -> impl Iterator<Item = T> + use<'_, T, K, F> {
        let hash = |key: &K| BuildHasherDefault::<DefaultHasher>::new().hash_one(key);
        let all = self.0.get_or_init(|| {
            let mut entries = Vec::new();
            fill(&mut |key, item| entries.push((hash(key), item)));
            Arc::new(distinct_sorted(entries))
        });
        let wanted = hash(key);
        let from_first = &all[all.partition_point(|&(other, _)| other < wanted)..];
        from_first.iter().take_while(move |&&(other, _)| other == wanted).map(|&(_, item)| item)
    }
}
