//! Groups the containers by their problems, and gives each group its hint.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::path::Path;

use itertools::Itertools;
use meta0::meta2::{ContainerOutcome as Outcome, Handled, IndexFault};
use meta0::run::Retention;

use crate::commands::meta2::volume::Volume;
use crate::live::{
    COMPARE_KEPT, FIND_RENAMED, GET_DATA_BACK, Namespace, RELEASE_KEPT, RENAMED, SAVE_KEPT, Stuck,
    WHY_KEPT, WHY_KEPT_AFTER_RESTARTS, newer_text, stuck_hints,
};
use crate::text::note::Note;
use crate::text::words::{grouped, if_any, plural, quoted, quoted_option, quoted_path};

/// The maximum number of different problems in a report.
const PROBLEMS: usize = 10;

/// The maximum number of containers in the text of a problem, and in the command of a hint.
const IN_TEXT: usize = 3;
const IN_COMMAND: usize = 50;

/// The containers with the same problem.
#[derive(Default)]
struct Group {
    count: usize,
    /// The names or IDs of the first containers.
    first: Vec<String>,
    /// The services to start or to restart.
    restart: BTreeSet<String>,
}

impl Group {
    fn add(&mut self, handled: &Handled) {
        self.count += 1;
        self.restart.extend(handled.restart.iter().cloned());
        if self.count <= IN_COMMAND {
            // A command would read a name with a leading dash as an option.
            let name = handled.name.as_ref().filter(|name| !name.starts_with('-'));
            self.first.push(name.unwrap_or(&handled.container).clone());
        }
    }

    /// A note that names the containers, and says a fact about them.
    fn note(&self, about: &'static str, fact: impl Display) -> Note {
        let named = &self.first[..self.count.min(IN_TEXT)];
        let more = if_any(self.count - named.len(), |more| format!(" and {} more", grouped(more)));
        let text = format!("{} ({}{more})", plural(self.count, "container"), named.join(", "));
        Note::new(about, text).because(fact.to_string())
    }

    /// The hint for containers that the directory lacks. It names only the mistakes that fit a
    /// name.
    fn unknown_hints(&self) -> Vec<String> {
        let mut hints = vec!["if they were deleted, leave them out".to_owned()];
        let mut guess = |mistake: &str, fits: fn(&str) -> bool| {
            // A name has a slash, and an ID has none.
            if self.first.iter().any(|name| name.contains('/') && fits(name)) {
                hints.push(format!("otherwise check the names: {mistake}"));
            }
        };
        guess("spaces before and after a name count", |name| name != name.trim());
        guess("the letter case counts", |name| name.to_lowercase() != name.to_uppercase());
        guess("another namespace is read as an account", |name| name.matches('/').count() > 1);
        guess("a comment or a further column becomes a part of a name", |name| {
            name.trim().contains(['#', ' ', '\t', ',', ';', '|'])
        });
        hints
    }

    /// The first containers, as the arguments of a command.
    fn arguments(&self) -> String {
        self.first.iter().map(quoted).join(" ")
    }
}

/// What the containers of a group have in common. The report lists the greatest problem first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Problem {
    /// Stands for all problems that the report has no room for.
    Other,
    Stray {
        volume: String,
        service: String,
    },
    Outcome(Outcome),
}

/// A service that may still have old files, and why.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct OldCopy {
    service: String,
    reason: Retention,
    /// Whether the containers are deleted.
    is_deleted: bool,
}

impl OldCopy {
    fn hints(&self) -> Vec<&'static str> {
        if self.is_deleted {
            vec![
                "these containers are deleted. If a name is used again on this service, the \
                 deleted objects return",
                "so delete the files: `meta0 meta2 index VOLUME` prints their paths",
            ]
        } else if self.reason == Retention::Kept {
            vec![
                SAVE_KEPT,
                COMPARE_KEPT,
                "when you need none of their data, `meta0 meta2 index VOLUME` prints the command that removes \
                 them. Add --remove-kept to it",
            ]
        } else {
            vec![
                "a disk that is gone needs nothing more",
                "otherwise run `meta0 meta2 index VOLUME` when all services are up: it prints \
                 the command that removes the files",
            ]
        }
    }
}

/// All groups of a report. A container can be in several of them.
#[derive(Default)]
pub(super) struct Groups {
    /// The options with which a command of a hint reaches the namespace.
    target: String,
    problems: BTreeMap<Problem, Group>,
    half_changed: Group,
    /// The containers for which an index was not corrected.
    unindexed: Group,
    /// The reason for the first of these containers.
    index_failure: Option<String>,
    old_copies: BTreeMap<OldCopy, Group>,
    /// The containers with an old copy that is newer than the master.
    newer: Group,
    /// The service and the versions of the first of these copies.
    first_newer: Option<String>,
    /// The containers with an old copy of an earlier container, by the service of that copy.
    earlier: BTreeMap<String, Group>,
    /// The containers with an old copy that is kept after restarts.
    restarted: Group,
    pub(super) index_faults: BTreeSet<IndexFault>,
    /// The meta1 services that did not answer.
    pub(super) down_meta1: BTreeSet<String>,
    /// The proxies that the conscience lists as down, and that were not flushed.
    pub(super) down_proxies: BTreeSet<String>,
    /// The containers with a damaged file, by the service that has renamed the file.
    renamed: BTreeMap<String, Group>,
}

impl Groups {
    pub(super) fn new(namespace: &Namespace) -> Self {
        let mut options = vec![quoted_option("--namespace", &namespace.name)];
        // The next command finds the proxies of `sds.conf` by itself.
        if !namespace.is_from_conf {
            for proxy in &namespace.proxies {
                options.push(quoted_option("--proxy", &proxy.to_string()));
            }
        }
        Self { target: options.join(" "), ..Self::default() }
    }

    pub(super) fn add(&mut self, handled: &Handled, volume: Option<&Volume>) {
        let mut outcome = handled.outcome.clone();
        if let Outcome::Stuck { half_changed, .. } = &mut outcome
            && *half_changed
        {
            self.half_changed.add(handled);
            // Containers that are stuck for the same reason are one group, half changed or not.
            *half_changed = false;
        }
        // The failures of indexes have a group of their own.
        if outcome.is_problem() && outcome != Outcome::Unindexed {
            self.problem_group(outcome, volume).add(handled);
        }
        if let Some(failure) = &handled.index_failure {
            self.index_failure.get_or_insert_with(|| failure.clone());
            self.unindexed.add(handled);
        }
        if let Some((service, table)) = handled.newer_copies.first_key_value() {
            let name = handled.name.as_ref().unwrap_or(&handled.container);
            self.first_newer
                .get_or_insert_with(|| format!("on {service}, {}", newer_text(name, table)));
            self.newer.add(handled);
        }
        if !handled.kept_after_restarts.is_empty() {
            self.restarted.add(handled);
        }
        for service in &handled.renamed {
            self.renamed.entry(service.clone()).or_default().add(handled);
        }
        for service in &handled.earlier_copies {
            self.earlier.entry(service.clone()).or_default().add(handled);
        }
        for (service, reason) in &handled.old_copies {
            if handled.earlier_copies.contains(service) {
                continue;
            }
            let is_deleted = handled.outcome == Outcome::Deleted;
            let old_copy = OldCopy { service: service.clone(), reason: *reason, is_deleted };
            self.old_copies.entry(old_copy).or_default().add(handled);
        }
    }

    /// The group for an outcome that is a problem.
    fn problem_group(&mut self, outcome: Outcome, volume: Option<&Volume>) -> &mut Group {
        let problem = match (outcome, volume) {
            (Outcome::Stray, Some(volume)) => {
                Problem::Stray { volume: volume.name.clone(), service: volume.service.clone() }
            }
            (outcome, _) => Problem::Outcome(outcome),
        };
        let has_room = self.problems.len() < PROBLEMS || self.problems.contains_key(&problem);
        let key = if has_room { problem } else { Problem::Other };
        self.problems.entry(key).or_default()
    }

    pub(super) fn problem_notes(&self) -> Vec<Note> {
        let mut notes = Vec::new();
        for (problem, group) in self.problems.iter().rev() {
            notes.push(match problem {
                Problem::Other => {
                    group.note("containers", "other problems").hint("--format json lists all")
                }
                Problem::Stray { volume, service } => group
                    .note("containers", Outcome::Stray)
                    .hints(self.stray_hints(volume, service, group)),
                Problem::Outcome(outcome) => {
                    group.note("containers", outcome).hints(self.hints(outcome, group))
                }
            });
        }
        if self.half_changed.count > 0 {
            let note = self.half_changed.note("half_changed", "may be half changed");
            notes.push(note.hint("the same command finishes them"));
        }
        if let Some(failure) = &self.index_failure {
            let note =
                self.unindexed.note("index", format!("an index was not corrected: {failure}"));
            notes.push(note.hints(index_hints(&self.index_faults)));
        }
        notes
    }

    /// The number of containers with an old copy that is newer than the master.
    pub(super) const fn newer_count(&self) -> usize {
        self.newer.count
    }

    pub(super) fn newer_note(&self) -> Option<Note> {
        let fact = format!("an old file is newer, and is kept: {}", self.first_newer.as_ref()?);
        Some(self.newer.note("newer_copies", fact).hints(GET_DATA_BACK))
    }

    pub(super) fn earlier_notes(&self) -> impl Iterator<Item = Note> {
        self.earlier.iter().map(|(service, group)| {
            let fact = format!(
                "{service} keeps the file of an earlier container with this name, which was \
                 deleted or has lost all its other files"
            );
            let hints = [
                "only if that container was deleted on purpose, repeat the command with \
                 --remove-kept, which destroys the kept copies of all containers of the run",
                "otherwise save this file: it may be the only one with the data",
            ];
            group.note("earlier_copies", fact).hints(hints).hints(GET_DATA_BACK)
        })
    }

    pub(super) fn restarted_note(&self) -> Option<Note> {
        (self.restarted.count > 0).then(|| {
            let fact = "the old file is kept after restarts".to_owned();
            let note = self.restarted.note("kept_after_restarts", fact);
            note.because(WHY_KEPT_AFTER_RESTARTS).hints([COMPARE_KEPT, RELEASE_KEPT]).warning()
        })
    }

    pub(super) fn renamed_notes(&self) -> impl Iterator<Item = Note> {
        self.renamed.iter().map(|(service, group)| {
            let fact = format!("{service} has renamed a damaged file to *.corrupted");
            group.note("renamed", fact).hint(RENAMED)
        })
    }

    pub(super) fn old_copy_notes(&self) -> impl Iterator<Item = Note> {
        self.old_copies.iter().take(PROBLEMS).map(|(old_copy, group)| {
            let fact = format!("{} may still have an old file", old_copy.service);
            let note = group.note("old_copies", fact).hints(old_copy.hints());
            let is_kept = old_copy.reason == Retention::Kept && !old_copy.is_deleted;
            if is_kept { note.because(WHY_KEPT) } else { note }
        })
    }

    fn move_command(&self, from: &str, containers: &str) -> String {
        format!("meta0 meta2 move {} {} {containers}", self.target, quoted_option("--from", from))
    }

    fn stray_hints(&self, volume: &str, service: &str, group: &Group) -> [String; 2] {
        let command = if group.count <= IN_COMMAND {
            self.move_command(service, &group.arguments())
        } else {
            // The group lacks the further names, so a dry run has to list them.
            let volume = quoted_path(Path::new(volume));
            let moving = self.move_command(service, "--list - --yes");
            format!("meta0 meta2 index {} --dry-run {volume} | {moving}", self.target)
        };
        [
            format!(
                "unless they are moving there, `{command}` removes the files. It keeps newer ones \
                 and those of earlier containers, until you add --remove-kept"
            ),
            "if it says \"not on the service\", the service doesn't read their paths: save or \
             delete them yourself"
                .to_owned(),
        ]
    }

    fn hints(&self, outcome: &Outcome, group: &Group) -> Vec<String> {
        let hints: &[&str] = match outcome {
            Outcome::Unknown => return group.unknown_hints(),
            Outcome::Orphan => &[
                "the files may be the only data. `meta0 meta2 index VOLUME` prints their paths",
                "if the containers were deleted, a new container with such a name can get the \
                 deleted objects",
                "in that case, delete the files, or move them to the folder orphans of \
                 their volume",
            ],
            Outcome::Lost => &[
                FIND_RENAMED,
                "otherwise restore the files from a backup. --format json lists the IDs",
            ],
            Outcome::Sharded => &["repeat the command later, when the sharding has ended"],
            Outcome::ShardingStalled => &[
                "for each, run `openio container-sharding abort --oio-account ACCOUNT NAME`",
                "if it asks for `clean`, run that with the same arguments. In the state \
                 129, `clean` needs --force",
                "then repeat the command. --format json lists all names",
            ],
            Outcome::OtherSequence => &["use the tools of OpenIO for these"],
            Outcome::Uninitialized => &[
                "repeat the command. If the result is the same, the container is empty, or \
                 has lost its files",
                FIND_RENAMED,
            ],
            Outcome::OnReceiver | Outcome::SharedHost { .. } => {
                &["repeat the command with a --to on another host, or without --to"]
            }
            Outcome::LinkTooLong => &[
                "a move links the old and the new service together. Name a receiver with a shorter \
                 ID with --to, or use the mover of OpenIO",
            ],
            Outcome::NoReceiver { .. } => &["add or unlock a meta2 service, or name one with --to"],
            Outcome::Busy { from } => {
                let command = self.move_command(from, &group.arguments());
                return vec![format!(
                    "if that move is not running, finish it with `{command}`. Then \
                     repeat the command"
                )];
            }
            Outcome::Stuck { reason, .. } => {
                return stuck_hints(Stuck::Containers, reason, &group.restart, &self.down_meta1);
            }
            _ => &["repeat the command"],
        };
        hints.iter().map(|&hint| hint.to_owned()).collect()
    }
}

/// The remedies for the faults of indexes that a run has met, and then the command itself.
pub(super) fn index_hints(faults: &BTreeSet<IndexFault>) -> Vec<&'static str> {
    let remedies = faults.iter().filter_map(|fault| match fault {
        IndexFault::Failing => Some(
            "start or repair the rdir service, or replace it as in \"A host is dead\" of \
             docs/daily.md",
        ),
        IndexFault::Unassigned => Some(
            "`openio rdir bootstrap meta2` assigns rdir services to every meta2 service that lacks \
             them. Then fill the index with `meta0 meta2 index VOLUME`",
        ),
        IndexFault::Lost => Some("create the lost index with `meta0 meta2 index VOLUME`"),
        _ => None,
    });
    let mut hints: Vec<_> = remedies.collect();
    let repeat = if hints.is_empty() { "repeat the command" } else { "then repeat the command" };
    hints.push(repeat);
    hints
}
