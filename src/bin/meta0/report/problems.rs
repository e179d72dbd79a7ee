//! What is wrong with a mapping and its namespace, the worst first.

use meta0::reports::BreachKind;
use meta0::{CheckReport, Plan, Rules};

use crate::report::cluster::Snapshot;
use crate::report::sentences::{ReducedBases, bases_have, stopped_phrases, uneven_loads};
use crate::text::note::{About, Hint, Note};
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
    /// Proxies that fail, and stray prefixes.
    input: Vec<Note>,
    meta0: Vec<Note>,
    /// Whether every base has a quorum.
    has_quorum: bool,
    /// Whether every base is valid.
    is_valid: bool,
}

impl Problems {
    /// `plan` is the plan that leads to the mapping, if there is one. `new_cap` says what has tightened a cap.
    pub(super) fn new(
        subject: Snapshot<'_>,
        rules: Rules,
        plan: Option<&Plan>,
        new_cap: Option<&str>,
    ) -> Self {
        let state = subject.check;
        let stopped = stopped_phrases(state);
        let has_quorum = stopped.is_empty();
        let reduced = ReducedBases::new(subject.placement, rules.replicas(), state);
        let running: Vec<_> =
            stopped.into_iter().chain(reduced.phrases()).map(mapping_note).collect();

        let mut invalid: Vec<_> =
            invalid_phrases(state, rules, new_cap).into_iter().map(mapping_note).collect();
        // A mapping with breaches has at least one problem, even if no phrase above covers them.
        if running.is_empty() && invalid.is_empty() && state.breaches() > 0 {
            invalid.push(mapping_note(other_breaches_phrase(state)));
        }

        Self {
            running,
            invalid,
            loads: loads_note(state, plan).into_iter().collect(),
            input: Vec::new(),
            meta0: Vec::new(),
            has_quorum,
            is_valid: state.is_valid(),
        }
    }

    /// Adds the problems of the input, and the meta0 services that are out of date or down.
    pub(super) fn with_namespace(self, input: Vec<Note>, meta0: Vec<Note>) -> Self {
        Self { input, meta0, ..self }
    }

    /// The groups that have a problem, the worst first.
    fn groups(&self) -> Vec<&[Note]> {
        // Each note about the input or about meta0 services is a group of its own.
        let mut groups: Vec<_> = self.input.chunks(1).collect();

        // Replicas that are down are more urgent than a meta0 service that is down, which can be
        // gone for long. But if a meta0 service is out of date, the mapping itself may be wrong.
        let is_stale = self.meta0.iter().any(|note| note.about == About::Other("stale_meta0"));
        if is_stale {
            groups.extend(self.meta0.chunks(1));
            groups.push(&self.running);
        } else {
            groups.push(&self.running);
            groups.extend(self.meta0.chunks(1));
        }
        groups.push(&self.invalid);
        groups.push(&self.loads);

        groups.retain(|group| !group.is_empty());
        groups
    }

    pub(super) fn worst(&self) -> Option<&str> {
        Some(&self.groups().first()?.first()?.text)
    }

    pub(super) fn is_worst_about_mapping(&self) -> bool {
        self.groups().first().is_some_and(|group| group[0].about == About::Other(MAPPING))
    }

    /// What is right although there are problems.
    pub(super) fn reassurance(&self) -> Option<&'static str> {
        if !self.has_quorum || self.worst().is_none() {
            return None;
        }
        Some(if self.is_valid { "every base is valid" } else { "every base has a quorum" })
    }

    /// A line for each group, and at least one.
    pub(super) fn lines(&self) -> Vec<String> {
        let mut lines: Vec<_> = self.groups().into_iter().map(group_line).collect();
        if lines.is_empty() {
            lines.push("0 problems; every base is valid".to_owned());
        }
        if let Some(reassurance) = self.reassurance() {
            lines[0] = format!("{}; {reassurance}", lines[0]);
        }
        lines
    }

    /// A note for each problem. The `causes` come before the problems of the mapping, and the first
    /// of all these gets the hints. A short report has the `best` of them.
    pub(super) fn into_notes(self, causes: Vec<Note>, hints: Vec<Hint>, best: usize) -> Vec<Note> {
        let mut notes = self.groups().concat();
        if let Some(first) = notes.iter().position(|note| note.about == About::Other(MAPPING)) {
            notes.splice(first..first, causes);
            notes[first] = notes[first].clone().hints(hints).with_best_hints(best);
        }
        notes.into_iter().map(Note::problem).collect()
    }
}

fn mapping_note(text: String) -> Note {
    Note::new(MAPPING, text)
}

fn group_line(group: &[Note]) -> String {
    let sentences: Vec<_> = group.iter().map(Note::sentence).collect();
    escaped(&sentences.join(", "))
}

/// Says that the rules can't be satisfied, or else that the loads are uneven, if they are.
fn loads_note(state: &CheckReport, plan: Option<&Plan>) -> Option<Note> {
    let Some(proof) = state.unsatisfiable() else {
        let note = mapping_note(uneven_loads(state)?);
        // Loads can't be even while replicas are on services that should have none.
        let has_cause = state.count(BreachKind::Unavailable) > 0;
        return Some(if has_cause { note.minor() } else { note });
    };
    let meanwhile = if plan.is_some() { " while services are away" } else { "" };
    let text = format!("the rules can't be satisfied{meanwhile}");
    let note = mapping_note(text).because(proof.to_string());
    // The warning of such a repair has the same cause.
    let lacks_room =
        plan.and_then(Plan::shortfall).is_some_and(|left| left.unsatisfiable.is_some());
    Some(if lacks_room { note.minor() } else { note })
}

/// The phrase for breaches that no other phrase covers.
fn other_breaches_phrase(state: &CheckReport) -> String {
    match (state.count(BreachKind::Unavailable), state.count(BreachKind::Short)) {
        (0, 0) => plural(state.breaches(), "problem"),
        (0, bases) => format!("{} too few replicas", bases_have(bases)),
        (replicas, _) => {
            agree(replicas, "replica stays", "replicas stay") + " on services that are down"
        }
    }
}

/// The problems of bases that have enough replicas.
fn invalid_phrases(state: &CheckReport, rules: Rules, new_cap: Option<&str>) -> Vec<String> {
    let lost = plural(rules.get_degradation(), rules.get_level());
    let kinds = [
        (BreachKind::Excess, "too many replicas".to_owned()),
        (BreachKind::Duplicate, "a service twice".to_owned()),
        (BreachKind::TooClose, "replicas too close together".to_owned()),
        (BreachKind::Crowded, "too many replicas in one failure domain".to_owned()),
        (BreachKind::Degradation, format!("no quorum after some loss of {lost}")),
    ];
    let mut phrases = Vec::new();
    for (kind, flaw) in kinds {
        let bases = state.count(kind);
        if bases == 0 {
            continue;
        }
        let phrase = format!("{} {flaw}", bases_have(bases));
        match new_cap {
            Some(cause) if kind == BreachKind::Crowded => {
                phrases.insert(0, format!("{cause}: {phrase}"));
            }
            _ => phrases.push(phrase),
        }
    }

    // Replicas on services that are down are counted as missing.
    let unavailable = state.loads().iter().filter(|load| load.up && !load.is_available());
    let (drained, locked): (Vec<_>, Vec<_>) = unavailable.partition(|load| load.drained);
    for (loads, services) in
        [(drained, "drained services"), (locked, "services that are up, but unavailable")]
    {
        let replicas: u64 = loads.into_iter().map(|load| load.load).sum();
        if replicas > 0 {
            phrases
                .push(format!("{} on {services}", agree(replicas, "replica is", "replicas are")));
        }
    }
    phrases
}
