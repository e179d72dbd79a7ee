//! Counts the bases of each name, and finds the bases of a few names.
//!
//! If a service leaves a cluster, few bases are affected, and of all other services only the loads
//! matter. One pass over the table finds both.

use super::PrefixMapping;
use super::rows::with_rows;
use crate::util::Name;

/// The result of one pass over a table.
pub(crate) struct Tally {
    /// The number of bases of each name. If a base has a name twice, it counts once.
    pub(crate) loads: Vec<u32>,
    /// The bases that have a marked name, ascending.
    pub(crate) marked: Vec<usize>,
}

impl PrefixMapping {
    /// Counts the bases of each name. `marks` says for each name whether it is marked.
    pub(crate) fn tally(&self, marks: impl Iterator<Item = bool>) -> Tally {
        // The last load is for empty cells.
        let loads = marks.map(u32::from).chain([0]).collect();
        let mut tally = Tally { loads, marked: Vec::new() };
        with_rows!(self, rows => tally.count_all(rows));
        tally.loads.pop();
        for load in &mut tally.loads {
            *load /= Tally::ONE;
        }
        tally
    }
}

impl Tally {
    /// The value of one base in a load while counting. The lowest bit of the load says whether the
    /// name is marked, so one lookup gives both.
    const ONE: u32 = 2;

    #[inline]
    fn count_all<'a>(&mut self, rows: impl Iterator<Item = &'a [Name]>) {
        let Some((hole, loads)) = self.loads.split_last_mut() else { return };
        for (base, row) in rows.enumerate() {
            let (mut last, mut seen) = (Name::NONE, 0);
            for &name in row {
                let load = loads.get_mut(name.index()).unwrap_or(hole);
                seen |= *load;
                *load += u32::from(name != last) * Self::ONE;
                last = name;
            }
            if seen % Self::ONE == 1 {
                self.marked.push(base);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::cluster::Digits;

    proptest! {
        #[test]
        fn each_base_counts_once_for_each_of_its_names(
            rows in prop::collection::vec(prop::collection::vec(0..12_usize, 0..11), 16),
            marks in prop::collection::vec(prop::bool::weighted(0.2), 12),
        ) {
            // Rows can have a name twice, as after `resolve`.
            let width = rows.iter().map(Vec::len).max().unwrap();
            let cells = |row: &Vec<usize>| {
                let names = row.iter().map(|&name| Name::new(name));
                names.chain(std::iter::repeat(Name::NONE)).take(width).collect::<Vec<_>>()
            };
            let names = (b'a'..=b'l').map(|name| char::from(name).to_string().into()).collect();
            let table = rows.iter().flat_map(cells).collect();
            let mapping = PrefixMapping::from_table(Digits::new(1).unwrap(), names, width, table);
            let tally = mapping.tally(marks.iter().copied());
            let held = |name: &usize| rows.iter().filter(|row| row.contains(name)).count();
            prop_assert!(tally.loads.iter().map(|&load| load as usize).eq((0..12).map(|name| held(&name))));
            let is_marked = |base: &usize| rows[*base].iter().any(|&name| marks[name]);
            prop_assert_eq!(tally.marked, (0..16).filter(is_marked).collect::<Vec<_>>());
        }
    }
}
