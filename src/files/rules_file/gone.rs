//! The names in a rules file whose services have left the cluster.

use std::collections::BTreeSet;

use super::limits::ALL_SERVICES;
use super::{Naming, RulesFile};

impl RulesFile {
    /// The names in the file that the cluster no longer has, in ascending order. They have no
    /// effect, so that a removed host doesn't block the repair of its bases.
    ///
    /// An unknown name in `drained` always counts: a host is drained before it leaves, and its name
    /// often resembles those of its neighbors. Another unknown name counts if it overlaps with such
    /// a name. Outside `at_most`, it also counts if it [doesn't look misspelled](Naming::is_gone).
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
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn gone(&self, naming: Naming<'_>) -> Vec<String> {
        let is_unknown = |name: &str| naming.find(name).is_ok_and(|found| found.is_empty());
        let retired: Vec<_> = self.drained.iter().filter(|name| is_unknown(name)).collect();
        let overlaps_retired = |name: &str| retired.iter().any(|other| overlap(name, other));
        let mut gone: BTreeSet<_> = retired.iter().copied().collect();

        let weighted = self.weight.keys().chain(self.decimal_weight.keys());
        let limited = self.max_load.keys().filter(|name| *name != ALL_SERVICES);
        for name in self.held.iter().chain(weighted).chain(limited) {
            if is_unknown(name) && (overlaps_retired(name) || naming.is_gone(name)) {
                gone.insert(name);
            }
        }

        // Any other name in `at_most` may be a misspelled level, whose cap must not be dropped.
        for name in self.at_most_in.keys() {
            if overlaps_retired(name) && is_unknown(name) {
                gone.insert(name);
            }
        }
        gone.into_iter().cloned().collect()
    }

    /// Removes names from `drained`, `held`, `weight`, `at_most` and `max_load`. They have to be
    /// spelled as in the file.
    pub fn remove_names(&mut self, names: &[String]) {
        self.drained.retain(|name| !names.contains(name));
        self.held.retain(|name| !names.contains(name));
        self.weight.retain(|name, _| !names.contains(name));
        self.decimal_weight.retain(|name, _| !names.contains(name));
        self.at_most_in.retain(|name, _| !names.contains(name));
        self.max_load.retain(|name, _| !names.contains(name));
    }
}

/// Whether one name has all parts of the other, as `r1.h1.d1` has those of `h1`.
fn overlap(name: &str, other_name: &str) -> bool {
    // With dots around them, only whole parts match: `h1` is not in `r1.h10`.
    let parts = format!(".{name}.");
    let other_parts = format!(".{other_name}.");
    parts.contains(&other_parts) || other_parts.contains(&parts)
}
