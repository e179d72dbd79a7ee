//! The maximum loads that are too low, and the options that raise them.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::slice;

use meta0::{Naming, ServiceIndex, Topology};

use crate::text::words::{first_names, grouped, quoted_option};

/// The values of `--max-load` and of the rules file. The last value of a name counts.
pub(crate) type MaxLoads = [(String, NonZeroU32)];

/// The name that stands for all services.
const ALL: &str = "*";

pub(crate) struct TooLow {
    /// The end of a sentence that names the maximums. Empty if all services have the same.
    pub(crate) text: String,
    pub(crate) options: String,
}

/// Finds the maximum loads of available services that are below `needed`. A specific name overrides
/// a general one, so each option has the name that has set the maximum.
pub(crate) fn too_low(given: &MaxLoads, cluster: &Topology, needed: u64) -> TooLow {
    let service = |index: &ServiceIndex| &cluster.services()[index.index()];
    let low = |index: &ServiceIndex| {
        let most = service(index).max_load().filter(|most| u64::from(most.get()) < needed);
        most.filter(|_| service(index).is_available())
    };
    let mut names: BTreeMap<_, _> = given.iter().map(|(name, most)| (&**name, *most)).collect();
    let (naming, mut covered) = (Naming { cluster, mapping: None }, BTreeSet::new());
    names.retain(|&name, most| {
        let mut services = match name {
            ALL => cluster.by_location().to_vec(),
            _ => naming.services("", slice::from_ref(&name.to_owned())).unwrap_or_default(),
        };
        services.retain(|index| low(index) == Some(*most));
        covered.extend(services.iter().copied());
        !services.is_empty()
    });
    // The other maximums are in the list of services.
    let listed = cluster.by_location().iter().filter(|index| !covered.contains(index));
    names.extend(listed.filter_map(|index| Some((service(index).address(), low(index)?))));
    let option = |&name: &&str| match name {
        ALL => format!("--max-load {needed}"),
        _ => format!("{}={needed}", quoted_option("--max-load", name)),
    };
    let options = names.keys().map(option).collect::<Vec<_>>().join(" ");
    names.remove(ALL);
    let each = names.iter().map(|(name, most)| format!("{name} has {}", grouped(most.get())));
    let text =
        if names.is_empty() { String::new() } else { format!(", but {}", first_names(each)) };
    TooLow { text, options }
}
