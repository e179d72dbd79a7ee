//! The notes about sizes in a list that are not its weights, or that the rules lack.

use std::num::NonZeroU64;

use meta0::review::Concern;
use meta0::{Service, Topology};

use crate::args::{Cluster, RuleArgs};
use crate::input::Input;
use crate::text::note::Note;
use crate::text::words::{quoted_option, quoted_path};

/// A column with different sizes, unless all services have weights in its place. `weighed` has these.
pub(crate) fn size_column_note(cluster: &Cluster, weighed: &Topology) -> Option<Note> {
    let has_weights = weighed.has_weights();
    let has_default =
        |service: &Service| service.unscaled_weight().whole() == Some(NonZeroU64::MIN);
    let is_weighed = has_weights && !weighed.services().iter().any(has_default);
    if is_weighed || cluster.weight_source.is_some() || cluster.size_columns.is_empty() {
        return None;
    }
    // A weight that stays would be read in the unit of the column.
    let in_place = if has_weights { " in place of your weights" } else { "" };
    let hint = |column: &String| {
        let option = quoted_option("--weight-from", column);
        format!("{option}{in_place} gives larger disks more bases")
    };
    let text = "the list has different sizes, but the loads ignore them";
    let note = Note::new("sizes", text).hints(cluster.size_columns.iter().map(hint));
    // Which service is the fullest depends on these sizes.
    Some(Note { implies: Some(Concern::Load.name()), ..note })
}

/// For a command that writes a plan or a mapping: a note if its sizes are only in the file `list`.
pub(crate) fn unstored_sizes_note(
    cluster: &Cluster,
    list: &Input,
    rules: &RuleArgs,
) -> Option<Note> {
    let weight_from = rules.merged.weight_from.as_deref();
    // The namespace lists tags and statistics itself.
    let is_tag = weight_from.is_some_and(|key| key.starts_with("tag.") || key.starts_with("stat."));
    let are_stored = || {
        cluster
            .topology
            .sizes()
            .iter()
            .all(|(name, size)| rules.merged.size.get(name) == Some(size))
    };
    if rules.live.has_given_services || is_tag || are_stored() {
        return None;
    }

    let file = if let Input::File(path) = list { quoted_path(path) } else { "FILE".to_owned() };
    let column = rules.typed.weight_from.iter().map(|key| quoted_option("--weight-from", key));
    let options = column.fold(file, |options, column| format!("{options} {column}"));
    let note = Note::new(
        "sizes",
        format!("store the sizes of {list}, or later plans treat all disks as equal"),
    );
    Some(note.hint(rules.storing_hint(&format!("--services {options}"), "the sizes")))
}
