//! What is wrong with a mapping and its namespace, the worst first.

use meta0::reports::{BreachKind, ServiceLoad};
use meta0::{CheckReport, Rules};

use crate::report::cluster::Snapshot;
use crate::report::sentences::{ReducedBases, have, stopped_phrases, uneven_loads};
use crate::text::note::{Hint, Note};
use crate::text::words::{agree, escaped, plural};

/// The subject of the notes about bases and loads.
const MAPPING: &str = "mapping";

/// The problems by group. Each group is one line for a monitor.
#[derive(Debug)]
pub(crate) struct Problems {
    /// Bases without a quorum, or with too few replicas up.
    running: Vec<Note>,
    /// Other invalid bases.
    invalid: Vec<Note>,
    loads: Vec<Note>,
    proxies: Vec<Note>,
    meta0: Vec<Note>,
    has_quorum: bool,
    is_valid: bool,
}

impl Problems {
    /// `is_planned` says that the mapping is the result of a plan.
    pub(super) fn new(subject: Snapshot<'_>, rules: Rules, is_planned: bool) -> Self {
        let state = subject.check;
        let note = |text| Note::new(MAPPING, text);
        let stopped = stopped_phrases(state);
        let has_quorum = stopped.is_empty();
        let reduced = ReducedBases::new(subject.placement, rules.replicas(), state);
        let running: Vec<_> = stopped.into_iter().chain(reduced.phrases()).map(note).collect();
        let mut invalid: Vec<_> = invalid_phrases(state, rules).into_iter().map(note).collect();
        if running.is_empty() && invalid.is_empty() && state.breaches() > 0 {
            invalid.push(note(match state.count(BreachKind::Unavailable) {
                0 => plural(state.breaches(), "problem"),
                replicas => {
                    agree(replicas, "replica stays", "replicas stay") + " on services that are down"
                }
            }));
        }
        let loads = match state.unsatisfiable() {
            Some(proof) => {
                let meanwhile = if is_planned { " while services are away" } else { "" };
                let text = format!("the rules can't be satisfied{meanwhile}");
                Some(note(text).because(proof.to_string()))
            }
            None => uneven_loads(state).map(note),
        };
        Self {
            running,
            invalid,
            loads: Vec::from_iter(loads),
            proxies: Vec::new(),
            meta0: Vec::new(),
            has_quorum,
            is_valid: state.is_valid(),
        }
    }

    /// Adds the proxies that fail, and the meta0 services that are out of date or down.
    pub(super) fn with_namespace(self, proxies: Vec<Note>, meta0: Vec<Note>) -> Self {
        Self { proxies, meta0, ..self }
    }

    /// The groups that have a problem, the worst first.
    fn groups(&self) -> Vec<&[Note]> {
        let mut groups: Vec<_> = self.proxies.chunks(1).collect();
        // Replicas that are down are more urgent than a meta0 service that is down, which can be gone
        // for long. But if a meta0 service is out of date, the mapping itself may be wrong.
        let is_stale = self.meta0.iter().any(|note| note.about == "stale_meta0");
        let mut mapping = vec![&self.running[..], &self.invalid, &self.loads];
        if !is_stale {
            groups.push(mapping.remove(0));
        }
        groups.extend(self.meta0.chunks(1).chain(mapping));
        groups.retain(|group| !group.is_empty());
        groups
    }

    pub(super) fn worst(&self) -> Option<&str> {
        Some(&self.groups().first()?.first()?.text)
    }

    pub(super) fn is_worst_about_bases(&self) -> bool {
        self.groups().first().is_some_and(|group| group[0].about == MAPPING)
    }

    /// What is right although there are problems.
    pub(super) fn comfort(&self) -> Option<&'static str> {
        let comfort = if self.is_valid { "every base is valid" } else { "every base has a quorum" };
        (self.has_quorum && self.worst().is_some()).then_some(comfort)
    }

    /// A line for each group, and at least one.
    pub(super) fn lines(&self) -> Vec<String> {
        let line = |group: &[Note]| {
            escaped(&group.iter().map(Note::sentence).collect::<Vec<_>>().join(", "))
        };
        let mut lines: Vec<_> = self.groups().into_iter().map(line).collect();
        if lines.is_empty() {
            lines.push("0 problems; every base is valid".to_owned());
        }
        lines[0].extend(self.comfort().map(|comfort| format!("; {comfort}")));
        lines
    }

    /// A note for each problem. The `causes` come before the problems of the mapping, and the first
    /// of all these gets the hints.
    pub(super) fn into_notes(self, causes: Vec<String>, hints: Vec<Hint>) -> Vec<Note> {
        let mut notes = self.groups().concat();
        if let Some(first) = notes.iter().position(|note| note.about == MAPPING) {
            notes.splice(first..first, causes.into_iter().map(|cause| Note::new("outage", cause)));
            notes[first].hints = hints;
        }
        notes.into_iter().map(Note::problem).collect()
    }
}

/// The problems of bases that have enough replicas.
fn invalid_phrases(state: &CheckReport, rules: Rules) -> Vec<String> {
    let lost = plural(rules.get_degradation(), rules.get_level());
    let kinds = [
        (BreachKind::Excess, "too many replicas".to_owned()),
        (BreachKind::Duplicate, "a service twice".to_owned()),
        (BreachKind::TooClose, "replicas too close together".to_owned()),
        (BreachKind::Crowded, "too many replicas in one domain".to_owned()),
        (BreachKind::Degradation, format!("no quorum after some loss of {lost}")),
    ];
    let kinds = kinds.into_iter().filter(|(kind, _)| state.count(*kind) > 0);
    let mut phrases: Vec<_> =
        kinds.map(|(kind, what)| format!("{} {what}", have(state.count(kind)))).collect();
    // Replicas on services that are down are counted as missing.
    let is_emptied = |load: &&ServiceLoad| load.is_up() && !load.is_available();
    let emptied: u64 = state.loads().iter().filter(is_emptied).map(ServiceLoad::load).sum();
    if emptied > 0 {
        let are = agree(emptied, "replica is", "replicas are");
        phrases.push(are + " on services that are up, but unavailable");
    }
    phrases
}
