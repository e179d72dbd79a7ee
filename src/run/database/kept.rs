//! How a database or its directory names kept copies, with their reason.

use crate::plan::course::Peers;

/// Follows the name of a service whose copy is kept after [restarts](super::restarts).
const AFTER_RESTARTS: &str = "=restarts";

/// The services whose old copies may have writes that the master lacks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(in crate::run) struct KeptCopies {
    pub(in crate::run) services: Peers,
    /// Those of them that are kept since the peers may differ under one version.
    pub(in crate::run) after_restarts: Peers,
}

impl KeptCopies {
    pub(in crate::run) fn read(entries: impl IntoIterator<Item = String>) -> Self {
        let mut kept = Self::default();
        for entry in entries {
            let with_reason = entry.strip_suffix(AFTER_RESTARTS);
            kept.after_restarts.extend(with_reason.map(str::to_owned));
            kept.services.insert(with_reason.unwrap_or(&entry).to_owned());
        }
        kept
    }

    /// The entries that name the kept copies of `services`.
    pub(in crate::run) fn entries(services: &Peers, after_restarts: &Peers) -> Peers {
        let entry = |service: &String| {
            let reason = if after_restarts.contains(service) { AFTER_RESTARTS } else { "" };
            format!("{service}{reason}")
        };
        services.iter().map(entry).collect()
    }
}

#[test]
fn each_stored_entry_is_read() {
    let entries = Peers::from(["a:1".to_owned(), "b:1=restarts".to_owned()]);
    let KeptCopies { services, after_restarts } = KeptCopies::read(entries.clone());
    assert_eq!(Vec::from_iter(&services), ["a:1", "b:1"]);
    assert_eq!(Vec::from_iter(&after_restarts), ["b:1"]);
    assert_eq!(KeptCopies::entries(&services, &after_restarts), entries);
}
