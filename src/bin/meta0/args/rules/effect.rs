//! What the rules do to the weights of a list, and which of them do nothing.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::Topology;
use meta0::files::RulesFile;
use meta0::input::Naming;

use crate::args::cluster::Cluster;
use crate::text::note::{About, Note};
use crate::text::words::first_names;

/// The sources of the weights that count, if sizes are among those of the list or the rules. `weighed` has these
/// weights. The two `rules` are those in force, and those of the options.
pub(super) fn weight_credit(
    listed: &Cluster,
    weighed: &Topology,
    rules: [&RulesFile; 2],
) -> Option<String> {
    let naming = Naming { cluster: weighed, mapping: None };
    let [named, typed] = rules.map(|file| -> BTreeSet<_> {
        let names = file.weight.keys().flat_map(|name| naming.expand(name));
        names.flat_map(|name| naming.services(&[name]).unwrap_or_default()).collect()
    });
    let sources = weighed.by_location().iter().filter_map(|index| {
        let [listed_service, service] =
            [&listed.topology, weighed].map(|all| &all.services()[index.index()]);
        match (listed_service.size(), service.size()) {
            _ if typed.contains(index) => Some((3, "--weight")),
            _ if named.contains(index) => Some((2, "the stored weights")),
            (Some(_), _) => Some((0, listed.weight_source.as_deref()?)),
            (None, Some(_)) if listed_service.weight().get() > 1 => Some((0, "weight")),
            (None, size) => size.map(|_| (1, "the stored sizes")),
        }
    });
    let sources: BTreeSet<_> = sources.collect();
    let has_sizes = listed.weight_source.is_some() || sources.contains(&(1, "the stored sizes"));
    (has_sizes && !sources.is_empty())
        .then(|| sources.into_iter().map(|(_, source)| source).join(" and "))
}

/// The subject of the note about rules without effect.
pub(super) const UNUSED: About = About::Other("unused");

/// Names the entries of the rules that have no effect. It is a warning if weights of the list turn the sizes off.
pub(super) fn unused_note(rules: &RulesFile, listed: &Topology) -> Option<Note> {
    let entries = rules.without_effect(listed);
    let (first_key, _) = entries.first()?;
    let names = first_names(entries.iter().map(|(key, name)| format!("the {key} of {name}")));
    let note = Note::new(UNUSED, format!("these rules have no effect: {names}"));
    let has_sizes = listed.services().iter().any(|service| service.size().is_some());
    Some(match *first_key {
        "size" if listed.has_weights() && !has_sizes => {
            note.hint("the list has weights, which count instead: remove them, or the sizes").warning()
        }
        "size" | "location" => note.hint("store the list again. Its own sizes count first, and only addresses and IDs can have any"),
        _ => note.hint("more specific names have other values for all their services"),
    })
}
