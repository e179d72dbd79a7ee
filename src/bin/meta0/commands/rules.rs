//! `meta0 rules`: a rules file.

use std::collections::HashSet;

use clap::{Args, ValueHint};
use meta0::files::RulesFile;
use meta0::input::ListOptions;
use serde_json::{Value, json};

use crate::args::{RuleArgs, longer_name_note, name, order, removed_note};
use crate::failure::Failure;
use crate::input::{ANY_LOCATIONS, Input};
use crate::live::Proxy;
use crate::output::{Output, Staged, is_quiet, print_text, reject_overwrites};
use crate::report::Verdict;
use crate::system::terminal::wrap;
use crate::text::note::{Note, Role, to_text};
use crate::text::words::quoted_option;

const EVERYDAY: &str = "rules namespace proxy services digits replicas min-dist level degradation at-most \
                        weight weight-from max-load spread tolerance drain hold hold-base remove output";

const HELP: &str = "\
Example: keep the rules of a namespace with a drained rack, then use them:
  meta0 rules --drain par1.r01 -o rules.json
  meta0 rebalance --services services.json --mapping mapping.json --rules rules.json

Example: store the sizes of the disks, which the namespace's own list lacks:
  meta0 rules --services services.csv -o sizes.json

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

    /// List of services with sizes, which replace the stored ones; - is standard input
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    services: Option<Input>,

    /// Take a service, location or base out of the file of --rules, with its drain, hold, weight
    /// and limits. Can be repeated
    #[arg(long, value_name = "NAME", value_parser = name())]
    remove: Vec<String>,

    /// Write the file instead of printing it. It can be the same file as --rules
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath, default_value = "-")]
    #[arg(hide_default_value = true)]
    output: Output,
}

pub(crate) fn run(mut args: RulesArgs) -> Result<Verdict, Failure> {
    reject_overwrites(
        &[("--services", args.services.as_ref())],
        &[("--output", Some(&args.output))],
    )?;
    args.rules.read_file_without(&args.remove)?;
    if !args.remove.is_empty() && args.rules.file.is_none() {
        return Err(Failure::new("--remove needs a rules file").hint("add --rules FILE"));
    }
    // Reports invalid rules and bases now, not when the file is used.
    args.rules.validate()?;
    args.rules.merged.bases(args.rules.digits()).map_err(|error| args.rules.traced(error))?;
    let mut notes = args.store_sizes()?;
    if args.rules.live.timeout.is_some() {
        let text = "a rules file can't store --timeout";
        notes.push(Note::with_hint("no_effect", text, "give --timeout to each command"));
    }
    if let Some(loaded) = &args.rules.loaded {
        notes.extend(removed_note(&loaded.removed, &args.remove));
        notes.extend(longer_name_note(&loaded.stored, &args.remove));
    }

    // The note about dropped values reads the old file, so it comes before the new file.
    notes.extend(args.dropped_note());
    let mut file = Staged::default();
    file.add("rules", Some(&args.output), |out| out.write_all(args.rules.to_text().as_bytes()))?;
    file.commit()?;
    if !is_quiet() {
        print_text(&wrap(to_text(&notes), true), true)?;
    }
    Ok(Verdict::DONE)
}

impl RulesArgs {
    /// Takes the sizes of --services, and returns the notes about this list.
    fn store_sizes(&mut self) -> Result<Vec<Note>, Failure> {
        let Some(list) = &self.services else { return Ok(Vec::new()) };
        let weight_from = self.rules.merged.weight_from.as_deref();
        let cluster = list.read_cluster(ListOptions { weight_from, ..ANY_LOCATIONS }, None)?;
        let stored = self.rules.merged.store_sizes(&cluster.topology);
        stored
            .map_err(|error| Failure::from(self.rules.traced(error)).prefixed(&list.to_string()))?;

        // The locations don't matter here, but a skipped line or an ignored column may.
        let mut notes = cluster.notes;
        notes.retain(|note| note.role == Role::Finding);
        if cluster.topology.sizes().is_empty() {
            let hints = cluster.size_columns.iter().map(|column| {
                format!(
                    "{} takes the sizes from this column",
                    quoted_option("--weight-from", column)
                )
            });
            let note = Note::new("no_effect", format!("{list} has no sizes to store")).hints(hints);
            notes.push(note.hint("name the column with the sizes of the disks size").warning());
        }
        if cluster.topology.services().iter().any(|service| service.max_load().is_some()) {
            let text = format!("the maximum loads of {list} are not stored");
            notes.push(Note::with_hint("no_effect", text, "store them with --max-load").warning());
        }
        Ok(notes)
    }

    /// A note about the values that the new file lacks, although --remove doesn't name them.
    fn dropped_note(&self) -> Option<Note> {
        if let Some(loaded) = &self.rules.loaded {
            let mut old = RulesFile::default();
            old.proxies.clone_from(&loaded.stored.proxies);
            old.size.clone_from(&loaded.stored.size);
            let hint = "an option replaces the whole list. To keep these values, name them too: \
                        proxies as in A,B, and sizes in the file of --services";
            return self.dropped_from(old, hint);
        }

        let Output::File(path) = &self.output else { return None };
        if !path.is_file() {
            return None;
        }
        let overwritten = RuleArgs::read(&Input::File(path.clone())).ok()?;
        let hint = "-o replaces a file. To change a file, name it with --rules too";
        self.dropped_from(overwritten.to_file(), hint)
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
