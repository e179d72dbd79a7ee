//! What the system properties of a file say about its container.

use std::collections::BTreeMap;

pub(super) type System = BTreeMap<String, String>;

/// False for the empty file that an election gives a peer without a file.
pub(super) fn is_initialized(system: &System) -> bool {
    system.get("sys.m2.init").is_some_and(|value| value != "0")
}

/// Whether a sharding is in progress, which a new master would abort.
pub(super) fn is_sharding(system: &System) -> bool {
    // Never sharded, sharded, aborted, and a shard that is cleaned up.
    let at_rest = ["0", "3", "4", "130"];
    system.get("sys.m2.sharding.state").is_some_and(|state| !at_rest.contains(&state.as_str()))
}

/// Whether the file takes writes. A deletion begins by freezing the container.
pub(super) fn is_live(system: &System) -> bool {
    is_initialized(system) && system.get("sys.status").is_none_or(|status| status == "0")
}
