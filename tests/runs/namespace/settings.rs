//! What differs between namespaces: the release, the times, and how often things go wrong.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The releases of OpenIO SDS, oldest first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Release {
    V4_2,
    V4_7,
    V4_8,
    V5_2_2,
    V5_2_3,
    V6,
    V7,
    #[default]
    Master,
}

impl Release {
    pub(crate) const SUPPORTED: [Self; 5] =
        [Self::Master, Self::V7, Self::V6, Self::V5_2_3, Self::V4_8];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::V4_2 => "4.2.8",
            Self::V4_7 => "4.7.0",
            Self::V4_8 => "4.8.0",
            Self::V5_2_2 => "5.2.2",
            Self::V5_2_3 => "5.2.3",
            Self::V6 => "6.0.0",
            Self::V7 => "7.0.1",
            Self::Master => "master/7.2",
        }
    }

    /// Whether `meta0_list` has the key `CDAB` for the prefix `ABCD`.
    pub(super) fn swaps_keys(self) -> bool {
        matches!(self, Self::V4_2 | Self::V4_7 | Self::V5_2_2)
    }

    /// Whether a fetch can ask for the full check. The first fetch of a service then has no check.
    pub(crate) fn has_check_types(self) -> bool {
        self == Self::Master
    }

    /// Whether a member of an election sends its peers to the services that it invites.
    pub(super) fn passes_peers(self) -> bool {
        self >= Self::V5_2_2
    }
}

#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "each varies by itself")]
pub(crate) struct Settings {
    pub(crate) seed: u64,
    pub(crate) release: Release,
    /// The release that the services report, if it is not `release`.
    pub(crate) reported_release: Option<Release>,
    pub(crate) has_replication: bool,
    /// Whether the databases are containers.
    pub(crate) has_containers: bool,
    /// Whether `meta0_list` has all prefixes, or only the first one of each base.
    pub(crate) lists_all_prefixes: bool,
    /// Whether a link has only the first prefix of each base, which saves time.
    pub(crate) has_short_links: bool,
    /// The maximum time of a link. It takes at least two sevenths of this.
    pub(crate) link_time: Duration,
    /// The maximum time of a copy that is not slow.
    pub(crate) copy_time: Duration,
    /// The time after which the proxy gives up a copy.
    pub(crate) copy_timeout: Duration,
    /// The time that a request waits for an election.
    pub(crate) election_timeout: Duration,
    pub(crate) faults: Faults,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            seed: 0,
            release: Release::Master,
            reported_release: None,
            has_replication: true,
            has_containers: false,
            lists_all_prefixes: false,
            has_short_links: false,
            link_time: Duration::from_millis(3500),
            copy_time: Duration::from_millis(500),
            copy_timeout: Duration::from_secs(30),
            election_timeout: Duration::from_secs(20),
            faults: Faults::default(),
        }
    }
}

/// How often things go wrong, in percent. By default, nothing does.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Faults {
    /// The messages of an election arrive in an unusual order, or an invitation gets lost.
    pub(crate) races: u8,
    /// A slave that is behind doesn't get the file of its master.
    pub(crate) failed_fetches: u8,
    /// A copy runs into the time-out of the proxy.
    pub(crate) slow_copies: u8,
    /// Such a copy still arrives, within a second time-out.
    pub(crate) late_copies: u8,
    /// A link arrives late, and maybe several times.
    pub(crate) late_links: u8,
    /// A service that freezes leaves a node in an election.
    pub(crate) orphans: u8,
    /// A slave keeps following a master that has frozen.
    pub(crate) split_slaves: u8,
    /// A client writes while the proxy goes from one peer to the next.
    pub(crate) writes_between_peers: u8,
    /// The maximum seconds until the conscience and the proxies know of a stop or a start.
    pub(crate) lag: u8,
}

/// Random numbers from a seed, by the algorithm `SplitMix64`.
#[derive(Debug, Clone)]
pub(crate) struct Dice(u64);

impl Dice {
    pub(crate) fn new(seed: u64) -> Self {
        Self(seed)
    }

    fn next(&mut self) -> u32 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        (mixed >> 32) as u32
    }

    /// A number below `end`, or 0.
    pub(crate) fn below(&mut self, end: usize) -> usize {
        self.next() as usize % end.max(1)
    }

    pub(crate) fn chance(&mut self, percent: u8) -> bool {
        percent > 0 && self.below(100) < usize::from(percent)
    }

    pub(crate) fn seconds_up_to(&mut self, most: u8) -> Duration {
        self.time_up_to(Duration::from_secs(most.into()))
    }

    pub(crate) fn time_up_to(&mut self, most: Duration) -> Duration {
        most / 1000 * (self.next() % 1001)
    }
}
