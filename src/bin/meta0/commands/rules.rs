//! `meta0 rules`: a rules file.

use std::collections::HashSet;

use clap::{Args, ValueHint};
use meta0::files::RulesFile;
use meta0::input::ListOptions;
use serde_json::{Value, json};

use crate::args::{RuleArgs, default_rules_file, longer_name_note, name, order, removed_note};
use crate::failure::Failure;
use crate::input::{ANY_LOCATIONS, FileKind, Input, READING};
use crate::live::Proxy;
use crate::notes::stored::{change_notes, ended_note};
use crate::output::{Output, Staged, is_quiet, print_text, reject_overwrites};
use crate::report::Verdict;
use crate::system::terminal::wrap;
use crate::text::note::{About, Note, Role, to_text};
use crate::text::words::quoted_option;

const EVERYDAY: &str = "rules namespace proxy services digits replicas min-dist level degradation at-most \
                        weight weight-from max-load base-size spread tolerance drain hold hold-base remove output";

const HELP: &str = "\
Example: keep the rules of a namespace with a drained rack, then use them:
  meta0 rules --drain par1.r01 -o rules.json
  meta0 rebalance --services services.json --mapping mapping.json --rules rules.json

Example: store the sizes and locations that the namespace's own list lacks:
  meta0 rules --rules rules.json --services services.csv -o rules.json

Example: add a drained host to that file:
  meta0 rules --rules rules.json --drain par1.r02.h01 -o rules.json

Example: remove the host from the file, after it has left the namespace:
  meta0 rules --rules rules.json --remove par1.r02.h01 -o rules.json";

/// Print a rules file, which other commands read with --rules.
///
/// With such a file, no plan forgets a cap or fills a drained service again. --proxy
/// replaces the whole list of the file.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, EVERYDAY)))]
pub(crate) struct RulesArgs {
    #[command(flatten)]
    rules: RuleArgs,

    /// List of services whose sizes and locations replace the stored ones; - is standard input
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    services: Option<Input>,

    /// Take a service, location or base out of the file of --rules, with its drain, hold, weight
    /// and limits. Can be repeated
    #[arg(long, value_name = "NAME", value_parser = name())]
    remove: Vec<String>,

    /// Write the file instead of printing it. It can be the same file as --rules, which then need not exist yet
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath, default_value = "-")]
    #[arg(hide_default_value = true)]
    output: Output,
}

pub(crate) fn run(mut args: RulesArgs) -> Result<Verdict, Failure> {
    reject_overwrites(
        &[("--services", args.services.as_ref())],
        &[("--output", Some(&args.output))],
    )?;
    // So one command both starts a file and adds to it. If another file is in use, the folder is likely wrong.
    let is_new = matches!((&args.rules.file, &args.output), (Some(Input::File(old)), Output::File(new))
        if old == new && !new.exists() && default_rules_file().is_none());
    if is_new && args.remove.is_empty() {
        args.rules.typed.check_limits()?;
    } else {
        args.rules.read_file_without(&args.remove)?;
    }
    if !args.remove.is_empty() && args.rules.file.is_none() {
        return Err(Failure::new("--remove needs a rules file").hint("add --rules FILE"));
    }
    // Reports invalid rules and bases now, not when the file is used.
    args.rules.validate()?;
    args.rules.merged.bases(args.rules.digits()).map_err(|error| args.rules.traced(error))?;
    let mut notes = args.store_list()?;
    notes.extend(is_new.then(|| Note::new("created", "the file of --rules is new")));
    if args.rules.live.timeout.is_some() {
        let text = "a rules file can't store --timeout";
        notes.push(Note::with_hint("no_effect", text, "give --timeout to each command"));
    }
    if let Some(loaded) = &args.rules.loaded {
        notes.extend(removed_note(&loaded.removed, &args.remove));
        notes.extend(longer_name_note(&loaded.stored, &args.remove));
    }

    // The note about dropped values reads the old file, so it comes before the new file.
    notes.extend(args.changes());
    let mut file = Staged::default();
    file.add("rules", Some(&args.output), |out| out.write_all(args.rules.to_text().as_bytes()))?;
    file.commit()?;
    if !is_quiet() {
        print_text(&wrap(to_text(&notes), true), true)?;
    }
    Ok(Verdict::DONE)
}

impl RulesArgs {
    /// Takes the sizes and the locations of --services, and returns the notes about this list.
    fn store_list(&mut self) -> Result<Vec<Note>, Failure> {
        let Some(list) = &self.services else { return Ok(Vec::new()) };
        let old = self.rules.merged.clone();
        let text = list.buffered(FileKind::SERVICES)?;
        // A list of sizes needs no locations.
        let any_locations =
            ListOptions { weight_from: old.weight_from.as_deref(), ..ANY_LOCATIONS };
        let cluster = text
            .read_cluster(old.list_options(), None)
            .or_else(|_| text.read_cluster(any_locations, None))?;

        let rules = &mut self.rules;
        rules.merged.store_locations(&cluster.topology);
        let stored = rules.merged.store_sizes(&rules.merged.located(&cluster.topology));
        stored.map_err(|error| Failure::from(rules.traced(error)).prefixed(&list.to_string()))?;
        rules.merged.weight.extend(rules.typed.weight.clone());

        let mut notes = cluster.notes;
        for note in notes.iter_mut().filter(|note| note.about == About::Other(READING)) {
            note.role = Role::Finding;
        }
        notes.retain(|note| note.role == Role::Finding);
        notes.extend(ended_note(&old, &rules.merged));
        let has_unit = |file: &RulesFile| file.size.values().any(|size| size.unit.is_some());
        let replaces_sizes =
            !cluster.ignored_size_keys.is_empty() || (has_unit(&old) && !has_unit(&rules.merged));
        if replaces_sizes && cluster.weight_source.is_none() && cluster.topology.has_weights() {
            let text = format!("the weights of {list} are stored in place of sizes");
            notes.push(
                Note::with_hint(
                    "sizes",
                    text,
                    "if they mean something else, rename their column, and repeat this",
                )
                .warning(),
            );
        }
        if cluster.topology.sizes().is_empty() {
            let hints = cluster.size_columns.iter().map(|column| {
                format!(
                    "{} takes the sizes from this column",
                    quoted_option("--weight-from", column)
                )
            });
            let note = Note::new("no_effect", format!("{list} has no sizes to store")).hints(hints);
            let note = note.hint("name the column with the sizes of the disks size");
            let is_useless = rules.merged.location.is_empty()
                || !cluster.size_columns.is_empty()
                || !old.size.is_empty();
            notes.push(if is_useless { note.warning() } else { note });
        }
        if cluster.topology.services().iter().any(|service| service.max_load().is_some()) {
            let text = format!("the maximum loads of {list} are not stored");
            notes.push(Note::with_hint("no_effect", text, "store them with --max-load").warning());
        }
        Ok(notes)
    }

    /// The notes about the services that change, and about the values that the new file lacks, although --remove
    /// doesn't name them.
    fn changes(&self) -> Vec<Note> {
        let (mut old, hint) = match (&self.rules.loaded, &self.output) {
            (Some(loaded), _) => {
                let mut old = RulesFile::default();
                old.proxies.clone_from(&loaded.stored.proxies);
                old.size.clone_from(&loaded.stored.size);
                old.location.clone_from(&loaded.stored.location);
                (
                    old,
                    "--proxy replaces the whole list. To keep these proxies, name them too, as in A,B",
                )
            }
            (None, output) => {
                let file = if let Output::File(path) = output
                    && path.is_file()
                {
                    Some(Input::File(path.clone()))
                } else {
                    None
                };
                let old = file
                    .and_then(|file| RuleArgs::read(&file).ok())
                    .map_or_default(|old| old.to_file());
                (old, "-o replaces a file. To change a file, name it with --rules too")
            }
        };
        let mut notes = change_notes(&old, &self.rules.merged);
        old.size.clear();
        old.location.clear();
        notes.extend(self.dropped_from(old, hint));
        notes
    }

    /// A note about the values of the `old` file that the new file lacks.
    fn dropped_from(&self, old: RulesFile, hint: &str) -> Option<Note> {
        let dropped = dropped_values(old, &self.rules.to_file());
        if dropped.is_empty() {
            return None;
        }
        let text = format!("dropped from the rules: {}", dropped.join("; "));
        Some(Note::with_hint("dropped", text, hint))
    }
}

/// The keys, and the entries of lists, that only the old file has.
fn dropped_values(mut old: RulesFile, new: &RulesFile) -> Vec<String> {
    // A proxy has several spellings.
    let is_kept = |proxy: Proxy| new.proxies.contains(&proxy.to_string());
    old.proxies.retain(|spelling| !spelling.parse().is_ok_and(is_kept));

    let Value::Object(old_values) = json!(old) else { return Vec::new() };
    let new_values = json!(new);
    let mut dropped = Vec::new();
    for (key, mut value) in old_values {
        match (&mut value, &new_values[&key]) {
            (Value::Array(entries), Value::Array(kept)) => {
                let kept: HashSet<_> = kept.iter().collect();
                entries.retain(|entry| !kept.contains(entry));
            }
            (Value::Object(entries), Value::Object(kept)) => {
                entries.retain(|name, _| !kept.contains_key(name));
            }
            // The new file lacks the key, so the whole value is dropped.
            (_, Value::Null) => {}
            // A value that is replaced doesn't count as dropped.
            _ => continue,
        }
        if value != json!([]) && value != json!({}) {
            dropped.push(format!("{key} {value}"));
        }
    }
    dropped
}
