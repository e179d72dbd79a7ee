//! Lists without repeats, and lists of different lengths in two allocations.

use std::ops::Range;

/// The distinct items, ascending.
pub(crate) fn distinct_sorted<T: Ord>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut items: Vec<_> = items.into_iter().collect();
    items.sort_unstable();
    items.dedup();
    items
}

/// Lists, one after another, with fewer than 2^32 items in total.
#[derive(Debug)]
pub(crate) struct Lists<T> {
    /// The start of each list, and the end of the last one.
    starts: Vec<u32>,
    items: Vec<T>,
}

impl<T> Default for Lists<T> {
    fn default() -> Self {
        Self { starts: vec![0], items: Vec::new() }
    }
}

impl<T> Lists<T> {
    /// Divides `items` into lists. `starts` has the start of each list, then the end of the last.
    pub(crate) const fn from_starts(starts: Vec<u32>, items: Vec<T>) -> Self {
        Self { starts, items }
    }

    /// All items, one list after another, and the end of each list.
    pub(crate) fn into_parts(self) -> (Vec<T>, Vec<usize>) {
        let ends = self.starts[1..].iter().map(|&end| end as usize).collect();
        (self.items, ends)
    }

    pub(crate) const fn len(&self) -> usize {
        self.starts.len() - 1
    }

    fn range(&self, list: usize) -> Range<usize> {
        self.starts[list] as usize..self.starts[list + 1] as usize
    }

    #[inline]
    pub(crate) fn get(&self, list: usize) -> &[T] {
        &self.items[self.range(list)]
    }

    pub(crate) fn push(&mut self, list: impl Iterator<Item = T>) {
        self.items.extend(list);
        self.starts.push(u32::try_from(self.items.len()).expect("fewer than 2^32 items"));
    }

    /// Sorts items into lists by counting. Each item comes with the index of its list, and the
    /// items of a list keep their order. `blank` can be any item, since all its copies are
    /// overwritten.
    pub(crate) fn sorted(
        lists: usize,
        items: impl Iterator<Item = (usize, T)> + Clone,
        blank: T,
    ) -> Self
    where
        T: Clone,
    {
        // Each length is counted in the entry after its list, so the running sums are the starts.
        let mut starts = vec![0; lists + 1];
        // For nested iterators, `for_each` is much faster than a loop.
        items.clone().for_each(|(list, _)| starts[list + 1] += 1);
        for list in 0..lists {
            starts[list + 1] += starts[list];
        }

        let mut next_free = starts.clone();
        let mut sorted = vec![blank; starts[lists] as usize];
        items.for_each(|(list, item)| {
            sorted[next_free[list] as usize] = item;
            next_free[list] += 1;
        });
        Self { starts, items: sorted }
    }
}
