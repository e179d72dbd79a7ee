//! Notes about weights that a list lacks, or that it could give.

use std::num::NonZeroU64;

use meta0::{Service, Topology};

use super::Cluster;
use crate::text::note::Note;
use crate::text::words::{agree, first_n, quoted_option};

/// The services whose blank weight counts as 1. A review decides whether this needs a warning.
pub(crate) fn blank_weight_note(cluster: &Topology) -> Option<Note> {
    let blank = cluster.services().iter().filter(|service| service.has_blank_weight());
    let names: Vec<_> = blank.map(Service::address).collect();
    if names.is_empty() || !cluster.has_weights() {
        return None;
    }
    let services = agree(names.len(), "service has", "services have");
    let text =
        format!("{services} a blank weight, which counts as 1: {}", first_n(3, names.iter()));
    Some(Note::with_hint("blank_weight", text, "write a weight for each service"))
}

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
    Some(Note { implies: Some("unequal"), ..note })
}
