//! What the system properties of a file say about its container.

use std::collections::BTreeMap;

use super::event::ContainerOutcome as Outcome;
use crate::proxy::CREATED_KEY;
use crate::run::times::SHARDING_TIME;

pub(super) type System = BTreeMap<String, String>;

/// False for the empty file that an election gives a peer without a file.
pub(super) fn is_initialized(system: &System) -> bool {
    system.get("sys.m2.init").is_some_and(|value| value != "0")
}

/// The time at which the container was created. It tells containers with the same name apart.
pub(super) fn creation_time(system: &System) -> Option<String> {
    system.get(CREATED_KEY).cloned()
}

/// The outcome for a container whose sharding has not ended: a new master would abort the sharding.
/// `time` is in seconds since 1970.
pub(super) fn sharding(system: &System, time: u64) -> Option<Outcome> {
    // Never sharded, sharded, aborted, and a shard that is cleaned up.
    let at_rest = ["0", "3", "4", "130"];
    let state = system.get("sys.m2.sharding.state")?;
    if at_rest.contains(&state.as_str()) {
        return None;
    }
    match sharding_age(system, time) {
        Some(age) if age > SHARDING_TIME.as_secs() => Some(Outcome::ShardingStalled),
        _ => Some(Outcome::Sharded),
    }
}

/// The seconds from the timestamp of a sharding until `time`.
fn sharding_age(system: &System, time: u64) -> Option<u64> {
    let micros: u64 = system.get("sys.m2.sharding.timestamp")?.parse().ok()?;
    Some(time.saturating_sub(micros / 1_000_000))
}
