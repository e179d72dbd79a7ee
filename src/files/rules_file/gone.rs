//! The names in a rules file whose services have left the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use super::limits::ALL_SERVICES;
use super::{Naming, RulesFile};
use crate::cluster::names_of;

impl RulesFile {
    /// The names in the file that the cluster no longer has, in ascending order. They have no
    /// effect, so that a removed host doesn't block the repair of its bases.
    ///
    /// An unknown name in `drained` always counts: a host is drained before it leaves, and its name
    /// often resembles those of its neighbors. Another unknown name counts if it overlaps with such
    /// a name. Outside `at_most`, it also counts if it [doesn't look misspelled](Naming::is_gone).
    /// Each name of a pattern counts by itself.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::files::RulesFile;
    /// use meta0::parts::Naming;
    /// use meta0::{Service, Topology};
    ///
    /// let cluster = &Topology::new([Service::new("10.0.0.2:6001", "r1.stor-b.d1".parse()?)])?;
    /// let mut file: RulesFile = serde_json::from_str(r#"{"drained": ["r1.stor-a", "r1.stor-b"]}"#)?;
    /// let gone = file.gone(Naming { cluster, mapping: None });
    /// assert_eq!(gone, ["r1.stor-a"]);
    ///
    /// file.remove_names(&gone);
    /// assert_eq!(file.drained, ["r1.stor-b"]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn gone(&self, naming: Naming<'_>) -> Vec<String> {
        let file = self.expanded(naming);
        let is_unknown = |name: &str| naming.find(name).is_ok_and(|found| found.is_empty());
        let retired: Vec<_> = file.drained.iter().filter(|name| is_unknown(name)).collect();
        let overlaps_retired = |name: &str| retired.iter().any(|other| overlap(name, other));
        let mut gone: BTreeSet<_> = retired.iter().copied().collect();

        let weighted = file.weight.keys().chain(file.decimal_weight.keys());
        let limited = file.max_load.keys().filter(|name| *name != ALL_SERVICES);
        for name in file.held.iter().chain(weighted).chain(limited) {
            if is_unknown(name) && (overlaps_retired(name) || naming.is_gone(name)) {
                gone.insert(name);
            }
        }

        // Any other name in `at_most` may be a misspelled level, whose cap must not be dropped.
        for name in file.at_most_in.keys() {
            if overlaps_retired(name) && is_unknown(name) {
                gone.insert(name);
            }
        }
        gone.into_iter().cloned().collect()
    }

    /// Removes names from `drained`, `held`, `weight`, `at_most` and `max_load`. They have to be
    /// spelled as in the file. A pattern that has one of the names is replaced by its other names.
    pub fn remove_names(&mut self, names: &[String]) {
        let removed: BTreeSet<_> = names.iter().collect();
        self.replace_names(|name| {
            if removed.contains(name) {
                return Vec::new();
            }
            let parts = names_of(name).unwrap_or_default().into_iter();
            let (hits, others): (Vec<_>, Vec<_>) = parts.partition(|part| removed.contains(part));
            if hits.is_empty() { vec![name.clone()] } else { others }
        });
    }

    /// The same rules, with the names of each pattern in its place.
    pub(super) fn expanded(&self, naming: Naming<'_>) -> Self {
        let mut file = self.clone();
        file.replace_names(|name| naming.expand(name));
        file
    }

    /// Replaces each name by any number of names. A number that the file gives to a name itself
    /// overrides that of a pattern. Among caps, the smallest counts.
    fn replace_names(&mut self, replace: impl Fn(&String) -> Vec<String>) {
        self.drained = self.drained.iter().flat_map(&replace).collect();
        self.held = self.held.iter().flat_map(&replace).collect();

        let weights = self.weight.keys().chain(self.decimal_weight.keys()).cloned().collect();
        replace_keys(&mut self.weight, &weights, &replace);
        replace_keys(&mut self.decimal_weight, &weights, &replace);
        let max_loads = self.max_load.keys().cloned().collect();
        replace_keys(&mut self.max_load, &max_loads, &replace);

        for (old_name, cap) in mem::take(&mut self.at_most_in) {
            for name in replace(&old_name) {
                let smallest_cap = self.at_most_in.entry(name).or_insert(cap);
                *smallest_cap = cap.min(*smallest_cap);
            }
        }
    }
}

/// Replaces the names of some numbers. The names in `stated` get no number of another name.
fn replace_keys<T: Copy>(
    numbers: &mut BTreeMap<String, T>,
    stated: &BTreeSet<String>,
    replace: impl Fn(&String) -> Vec<String>,
) {
    for (old_name, number) in mem::take(numbers) {
        for name in replace(&old_name) {
            if name == old_name || !stated.contains(&name) {
                numbers.insert(name, number);
            }
        }
    }
}

/// Whether one name has all parts of the other, as `r1.h1.d1` has those of `h1`.
fn overlap(name: &str, other_name: &str) -> bool {
    // With dots around them, only whole parts match: `h1` is not in `r1.h10`.
    let parts = format!(".{name}.");
    let other_parts = format!(".{other_name}.");
    parts.contains(&other_parts) || other_parts.contains(&parts)
}
