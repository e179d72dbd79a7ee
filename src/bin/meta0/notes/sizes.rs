//! The note about sizes in a list that are not its weights.

use std::num::NonZeroU64;

use meta0::Service;
use meta0::review::Concern;

use crate::args::Cluster;
use crate::text::note::Note;
use crate::text::words::quoted_option;

/// A column with different sizes, unless the rules give all services weights in its place.
pub(crate) fn size_column_note(cluster: &Cluster) -> Option<Note> {
    let has_weights = cluster.topology.has_weights();
    let has_default =
        |service: &Service| service.unscaled_weight().whole() == Some(NonZeroU64::MIN);
    let is_weighed = has_weights && !cluster.topology.services().iter().any(has_default);
    if is_weighed
        || cluster.size_key.is_some()
        || cluster.unit.is_some()
        || cluster.size_columns.is_empty()
    {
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
