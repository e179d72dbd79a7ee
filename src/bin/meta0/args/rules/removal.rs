//! `--remove`: takes names out of a rules file. There is no list of services to look them up in.

use std::collections::{BTreeSet, HashMap};
use std::slice;

use itertools::Itertools;
use meta0::files::RulesFile;
use meta0::input::{Naming, RuleKey};
use meta0::{Level, Topology};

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
    if typed_names.is_empty() {
        return Ok(Vec::new());
    }
    let stored = service_names(rules);
    let exact: BTreeSet<_> = listed_names(rules).chain(&stored).chain(&rules.held_bases).collect();
    let spellings = stored.iter().flat_map(|name| spellings(name).map(move |short| (short, name)));
    let by_spelling = spellings.into_group_map();
    // Only `remove_names` looks into a pattern of thousands of names.
    let mut large = RulesFile::default();
    large.drained = stored.iter().filter(|name| name.contains('{')).cloned().collect();

    let mut removed = Vec::new();
    for typed in typed_names {
        if exact.contains(typed) || has_any_name(&large, slice::from_ref(typed)) {
            removed.push(typed.clone());
            continue;
        }
        for name in expanded(typed) {
            removed.extend(stored_as(&name, &stored, &by_spelling, file)?);
        }
    }
    rules.remove_names(&removed);
    let bases = BTreeSet::from_iter(&removed);
    rules.held_bases.retain(|base| !bases.contains(base));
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
    let removed = BTreeSet::from_iter(removed);
    let ends: BTreeSet<_> = removed.iter().flat_map(|name| as_listed(name)).collect();
    let mut left = if removed.is_empty() { BTreeSet::new() } else { service_names(rules) };
    left.retain(|location| {
        let is_longer = !is_address(location) && spellings(location).any(|end| ends.contains(end));
        is_longer && !removed.contains(location)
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
    without != *rules
        || !BTreeSet::from_iter(names).is_disjoint(&BTreeSet::from_iter(&rules.held_bases))
}

/// The names of a file that a name stands for. A hint stores exact names, such as `dc.r3.h6` for
/// `h6`, and the addresses of all services for an IP address.
fn stored_as(
    name: &str,
    stored: &BTreeSet<String>,
    by_spelling: &HashMap<&str, Vec<&String>>,
    file: &Input,
) -> Result<Vec<String>, Failure> {
    if stored.contains(name) {
        return Ok(vec![name.to_owned()]);
    }
    let spelled = |text: &str| by_spelling.get(text).into_iter().flatten().copied().cloned();
    let mut found: Vec<_> = spelled(name).filter(|other| is_address(other)).collect();
    let end = name.strip_prefix("*.");
    let locations = as_listed(end.unwrap_or(name)).into_iter().flat_map(|end| spelled(&end));
    let locations: BTreeSet<_> = locations.filter(|other| !is_address(other)).collect();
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
    Err(failure.hint(format!("spell the name as in the file, which has {}", first_names(stored))))
}

/// All names of services and locations in a file, without patterns.
fn service_names(rules: &RulesFile) -> BTreeSet<String> {
    listed_names(rules).flat_map(|name| expanded(name)).collect()
}

/// The names of services, locations or bases under a key.
pub(super) fn names_under(rules: &RulesFile, key: RuleKey) -> Vec<String> {
    match key {
        RuleKey::AtMost => {
            rules.at_most.iter().flat_map(|caps| caps.domains.keys()).cloned().collect()
        }
        RuleKey::Drained => rules.drained.clone(),
        RuleKey::Held => rules.held.clone(),
        RuleKey::HeldBases => rules.held_bases.clone(),
        RuleKey::MaxLoad => rules.max_load.keys().filter(|&name| name != "*").cloned().collect(),
        RuleKey::Weight => rules.weight.keys().cloned().collect(),
        RuleKey::WeightFrom => Vec::from_iter(rules.weight_from.clone()),
    }
}

fn listed_names(rules: &RulesFile) -> impl Iterator<Item = &String> {
    let listed = rules.drained.iter().chain(&rules.held);
    let capped = rules.at_most.iter().flat_map(|caps| caps.domains.keys());
    listed.chain(rules.weight.keys()).chain(rules.max_load.keys()).chain(capped)
}

/// The names of a pattern with braces, or else the name itself.
fn expanded(name: &str) -> Vec<String> {
    let cluster = &Topology::new([]).expect("no services have no conflict");
    Naming { cluster, mapping: None }.expand(name)
}

fn is_address(name: &str) -> bool {
    name.contains(':')
}

/// The short names for a stored name: the IP address of an address, or each end of a location.
fn spellings(name: &str) -> impl Iterator<Item = &str> {
    let ip = name.rsplit_once(':').map(|(host, _)| host.trim_matches(['[', ']']));
    let ends = name.rmatch_indices('.').take(Level::ALL.len()).map(|(dot, _)| &name[dot + 1..]);
    ends.chain([name]).filter(move |_| ip.is_none()).chain(ip)
}

/// A name as it is typed, and as a list has it, with dashes for the dots of a host.
fn as_listed(name: &str) -> [String; 2] {
    [name.to_owned(), name.replace('.', "-")]
}
