//! The kinds of input files.

use meta0::files::RulesFile;
use meta0::questions::ScenarioFile;
use meta0::{Digits, MissingLocation, Plan, PrefixMapping, read_services};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FileKind {
    pub(super) name: &'static str,
    /// The maximum size of a file. The manual lists these numbers.
    pub(super) megabytes: u64,
    /// The hints that say where to get such a file, one on each line.
    pub(crate) source: &'static str,
    /// A hint that says which option or command takes such a file.
    pub(super) usage: &'static str,
}

impl FileKind {
    pub(crate) const SERVICES: Self = Self {
        name: "a list of services",
        // 40,000 services with their statistics.
        megabytes: 30,
        source: concat!(
            "`openio cluster list meta1 -f json` prints such a list\n",
            "or save a spreadsheet as CSV, with the header address,location\n",
            r#"or write it by hand: [{"address": "10.0.0.1:6111", "location": "dc.r1.h1.d1"}]"#
        ),
        usage: "use it with --services",
    };
    pub(crate) const MAPPING: Self = Self {
        name: "a mapping",
        // 65,536 prefixes of 32 addresses, on a line each.
        megabytes: 80,
        source: "`openio directory dump` prints such a mapping",
        usage: "use it with --mapping",
    };
    pub(crate) const RULES: Self = Self {
        name: "a rules file",
        // The names of all services and bases.
        megabytes: 10,
        source: "`meta0 rules` prints such a file",
        usage: "use it with --rules",
    };
    pub(crate) const SCENARIO: Self = Self {
        name: "a scenario",
        // Services and a mapping.
        megabytes: 25,
        source: "`meta0 scenario --help` has the keys and an example",
        usage: "use it with `meta0 scenario`",
    };
    pub(crate) const PLAN: Self = Self {
        name: "a plan",
        // Five replicas of each base move, and stored plans have 1.6 KB of steps for each move.
        megabytes: 600,
        source: "`meta0 rebalance --plan FILE` writes such a plan",
        usage: "use it with `meta0 plan`",
    };

    /// The kind whose reader accepts a text. `None` also for `{}` and `[]`, which say nothing.
    pub(super) fn of(text: &str) -> Option<Self> {
        let fits = |kind: Self| text.contains('"') && text.len() as u64 <= kind.max_bytes();
        if fits(Self::SERVICES) && read_services(text, MissingLocation::UseHost).is_ok() {
            Some(Self::SERVICES)
        } else if !text.trim_ascii_start().starts_with('{') {
            None
        } else if fits(Self::MAPPING) && PrefixMapping::from_json(text, Digits::MAX).is_ok() {
            Some(Self::MAPPING)
        } else if fits(Self::RULES) && serde_json::from_str::<RulesFile>(text).is_ok() {
            Some(Self::RULES)
        } else if fits(Self::SCENARIO) && serde_json::from_str::<ScenarioFile>(text).is_ok() {
            Some(Self::SCENARIO)
        } else {
            Plan::from_json(text).is_ok().then_some(Self::PLAN)
        }
    }

    pub(super) const fn max_bytes(self) -> u64 {
        self.megabytes * 1_000_000
    }
}
