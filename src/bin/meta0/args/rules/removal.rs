//! `--remove`: takes names out of a rules file. There is no list of services to look them up in.

use std::collections::BTreeSet;
use std::slice;

use meta0::Topology;
use meta0::files::RulesFile;
use meta0::parts::Naming;

use crate::failure::Failure;
use crate::input::Input;
use crate::text::note::Note;
use crate::text::words::{first_names, repeated_option};

/// Takes some services, locations and bases out of the rules of a file, and returns their stored
/// names. Fails if the file lacks one of them.
pub(super) fn remove(
    rules: &mut RulesFile,
    file: &Input,
    typed_names: &[String],
) -> Result<Vec<String>, Failure> {
    let mut removed = Vec::new();
    for typed in typed_names {
        if has_any_name(rules, slice::from_ref(typed)) {
            removed.push(typed.clone());
            continue;
        }
        for name in expanded(typed) {
            removed.extend(stored_as(&name, rules, file)?);
        }
    }
    rules.remove_names(&removed);
    rules.held_bases.retain(|base| !removed.contains(base));
    Ok(removed)
}

/// A note with the `removed` names of a file, unless the user has typed them so.
pub(crate) fn removed_note(removed: &[String], typed: &[String]) -> Option<Note> {
    let text = format!("removed from the rules: {}", first_names(removed));
    (removed != typed).then(|| Note::new("removed", text))
}

/// A note if the new rules still have a location that ends with a removed name. The old rules had
/// the name itself too, and the two need not mean the same.
pub(crate) fn longer_name_note(rules: &RulesFile, removed: &[String]) -> Option<Note> {
    let mut left = service_names(rules);
    left.retain(|location| {
        !removed.contains(location) && removed.iter().any(|name| ends_with(location, name))
    });
    if left.is_empty() {
        return None;
    }
    let text = format!("the rules still name {}", first_names(&left));
    let hint = format!("{} takes this out too", repeated_option("--remove", &left));
    Some(Note::with_hint("no_effect", text, hint))
}

/// Whether a file has one of these names of services, locations or bases.
pub(super) fn has_any_name(rules: &RulesFile, names: &[String]) -> bool {
    let mut without = rules.clone();
    without.remove_names(names);
    without != *rules || rules.held_bases.iter().any(|base| names.contains(base))
}

/// The names of a file that a name stands for. A hint stores exact names, such as `dc.r3.h6` for
/// `h6`, and the addresses of all services for an IP address.
fn stored_as(name: &str, rules: &RulesFile, file: &Input) -> Result<Vec<String>, Failure> {
    let stored = service_names(rules);
    if stored.contains(name) {
        return Ok(vec![name.to_owned()]);
    }
    let (mut found, others): (Vec<_>, Vec<_>) =
        stored.iter().cloned().partition(|address| has_ip(address, name));
    let end = name.strip_prefix("*.");
    let locations = others.into_iter().filter(|location| ends_with(location, end.unwrap_or(name)));
    let locations: Vec<_> = locations.collect();
    if locations.len() > 1 && end.is_none() {
        let text = format!("--remove: {name:?} is the end of {}", first_names(&locations));
        return Err(Failure::new(text).hint("name one of them by all of its parts"));
    }
    found.extend(locations);
    if !found.is_empty() {
        return Ok(found);
    }

    let failure = Failure::new(format!("--remove: {file} doesn't name {name:?}"));
    if stored.is_empty() {
        return Err(failure.hint("spell the name as in the file"));
    }
    Err(failure.hint(format!("spell the name as in the file, which has {}", first_names(&stored))))
}

/// All names of services and locations in a file, without patterns.
fn service_names(rules: &RulesFile) -> BTreeSet<String> {
    let listed = rules.drained.iter().chain(&rules.held);
    let weighted = rules.weight.keys().chain(rules.decimal_weight.keys());
    let limited = rules.max_load.keys().chain(rules.at_most_in.keys());
    listed.chain(weighted).chain(limited).flat_map(|name| expanded(name)).collect()
}

/// The names of a pattern with braces, or else the name itself.
fn expanded(name: &str) -> Vec<String> {
    let cluster = &Topology::new([]).expect("no services have no conflict");
    Naming { cluster, mapping: None }.expand(name)
}

fn has_ip(address: &str, ip: &str) -> bool {
    address.rsplit_once(':').is_some_and(|(host, _)| host.trim_matches(['[', ']']) == ip)
}

/// Whether a location ends with these parts. A list turns the dots of a host into dashes.
fn ends_with(location: &str, parts: &str) -> bool {
    // The parts of an address are no domains.
    if location.contains(':') {
        return false;
    }
    let location = format!(".{location}");
    [parts, &parts.replace('.', "-")].iter().any(|end| location.ends_with(&format!(".{end}")))
}
