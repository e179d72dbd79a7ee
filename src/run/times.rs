//! All fixed times of a run, each with its reason.
//!
//! The first group follows from OpenIO, and must not be shortened. The others weigh the speed of a run
//! against the load on the namespace, and against giving up too early.

use std::time::Duration;

// The time-outs of OpenIO.

/// The time after which a request has ended, unless its proxy or its service hangs. A proxy gives up
/// after 60 s, and a link then takes a few more. No option changes this time.
pub(super) const LATE_TIME: Duration = Duration::from_secs(65);

/// The time after which a proxy gives up waiting for a meta0, and sends a link to the next one too.
pub(super) const RESEND_TIME: Duration = Duration::from_secs(10);

/// The time in which a service that works answers for one file. `Info` times out after 5 s.
pub(super) const PROBE_TIME: Duration = Duration::from_secs(6);

/// The highest time-out that OpenIO allows for a sharding. An older sharding has died.
pub(super) const SHARDING_TIME: Duration = Duration::from_secs(3600);

// How long things usually take.

/// The time after which a link without an answer has usually ended. Links that overlap lose
/// updates, so wait this long before you send `meta0_force` again.
pub const LINK_TIME: Duration = Duration::from_secs(5);

/// The time in which a client usually finishes a deletion or a creation. Until then, the row and the
/// files of its container disagree.
pub(super) const CLIENT_TIME: Duration = Duration::from_secs(1);

/// The time after which a request that failed has probably waited for a service. Only then does the
/// run search for a service that hangs.
pub(super) const SLOW_FAILURE: Duration = Duration::from_secs(10);

// When a run gives up.

/// The default of [`RunOptions::patience`](crate::run::RunOptions::patience). It outlasts the restart of a
/// service.
pub(super) const DEFAULT_PATIENCE: Duration = Duration::from_secs(60);

/// The minimum patience. An election needs some attempts even if nothing fails.
pub(super) const MIN_PATIENCE: Duration = Duration::from_secs(3);

/// The patience for a request on which little depends, or for which a person waits.
pub(super) const BRIEF_PATIENCE: Duration = Duration::from_millis(300);

/// The time that a database has to make progress, in addition to the patience. It is enough for a
/// request that times out, and for the wait until that request can't take effect.
pub(super) const ALLOWANCE: Duration = Duration::from_secs(150);

/// The further time for taking a change back. The 4 minutes of
/// [`RunOptions::patience`](crate::run::RunOptions::patience) are the sum of this time, [`ALLOWANCE`], and
/// 20 s for the end of the run.
pub(super) const RESERVE: Duration = Duration::from_secs(70);

/// The longest wait after a stop, or after the run has given up. An operator waits for the end then.
pub(super) const GRACE: Duration = Duration::from_secs(10);

// How long an answer is used.

/// The age from which the mapping is read again. Another tool may have changed it, but one listing has
/// megabytes.
pub(super) const MAPPING_AGE: Duration = Duration::from_secs(30);

/// The age from which the row of a container is read again. A move without faults takes less.
pub(super) const ROW_AGE: Duration = Duration::from_secs(5);

/// How long the comparison of a base stays valid for its other containers. Their rows count as read
/// at the start of the comparison, so this has to be well below [`ROW_AGE`].
pub(super) const COMPARISON_AGE: Duration = Duration::from_secs(2);

/// The age from which the rdir services of an index are read again, as OpenIO does.
pub(super) const ASSIGNMENT_AGE: Duration = Duration::from_secs(60);

/// The time for which the mark of a run holds. A link can delay a renewal, and clocks differ.
pub(super) const MARK_LIFETIME: Duration = Duration::from_mins(5);

/// The time after which a run renews its mark. Several renewals can fail before the mark expires.
pub(super) const MARK_RENEWAL: Duration = Duration::from_secs(60);

// The pace.

/// The pause between two attempts doubles from the first of these to the second. An election ends
/// within the first few pauses, and a lasting fault causes few requests.
pub(super) const RETRY_PAUSES: [Duration; 2] = [Duration::from_millis(125), Duration::from_secs(2)];

/// The pause of a task that waits for another task or for a service. These waits take seconds anyway.
pub(super) const POLL: Duration = Duration::from_millis(500);

/// The longest wait that a run asks of its caller, who shows progress and notices signals in between.
pub(super) const CALLER_WAIT: Duration = Duration::from_secs(1);

/// The time without progress after which a link is sent without the bases that are late. Another link
/// for them takes about as long.
pub(super) const BATCH_LULL: Duration = Duration::from_secs(2);

/// The longest wait of a base for the other bases of its link. It is half changed meanwhile.
pub(super) const BATCH_WAIT: Duration = Duration::from_secs(30);

/// The least time between two flushes. A flush costs a proxy the services of all containers.
pub(super) const FLUSH_PAUSE: Duration = Duration::from_secs(2);

/// The longest delay that a run with a rate makes up for. After a stall, more would be a burst.
pub(super) const RATE_SLACK: Duration = Duration::from_millis(100);

/// The least time for which a silent rdir service isn't asked. Otherwise each container would wait
/// for that service.
pub(super) const RDIR_REST: Duration = Duration::from_secs(10);

/// The minimum time between two readings of the free space. Each makes the conscience list all statistics.
pub(super) const SPACE_INTERVAL: Duration = Duration::from_secs(60);
