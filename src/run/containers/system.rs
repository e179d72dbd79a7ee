//! What the system properties of a file say about its container.

use std::collections::BTreeMap;

use super::event::ContainerOutcome as Outcome;
use crate::run::times::SHARDING_TIME;

pub(super) type System = BTreeMap<String, String>;

/// False for the empty file that an election gives a peer without a file.
pub(super) fn is_initialized(system: &System) -> bool {
    system.get("sys.m2.init").is_some_and(|value| value != "0")
}

/// The outcome for a container whose sharding has not ended: a new master would abort the sharding.
/// `time` is in seconds since 1970.
pub(super) fn sharding(system: &System, time: u64) -> Option<Outcome> {
    // Never sharded, sharded, aborted, and a shard that is cleaned up.
    let at_rest = ["0", "3", "4", "130"];
    system.get("sys.m2.sharding.state").filter(|state| !at_rest.contains(&state.as_str()))?;
    let micros = system.get("sys.m2.sharding.timestamp").and_then(|it| it.parse::<u64>().ok());
    let is_stalled =
        micros.is_some_and(|it| time.saturating_sub(it / 1_000_000) > SHARDING_TIME.as_secs());
    Some(if is_stalled { Outcome::ShardingStalled } else { Outcome::Sharded })
}
