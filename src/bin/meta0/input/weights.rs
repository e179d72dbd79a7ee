//! Notes about weights that a list lacks, or that it could give.

use std::num::NonZeroU64;

use meta0::{Service, Topology};

use super::Cluster;
use crate::text::note::Note;
use crate::text::words::{agree, first_n, quoted_option};

/// Beside weights above this one, nobody leaves a weight blank to mean 1.
const SMALL_WEIGHT: u16 = 10;

/// The services whose blank weight counts as 1, beside others with a weight. This is a warning, unless
/// the list only marks a few larger services.
pub(crate) fn blank_weight_note(blank: &[String], cluster: &Topology) -> Option<Note> {
    let has_default =
        |service: &Service| service.unscaled_weight().whole() == Some(NonZeroU64::MIN);
    let services = blank.iter().filter_map(|address| cluster.service(cluster.find(address)?));
    let names: Vec<_> =
        services.filter(|service| has_default(service)).map(Service::address).collect();
    let others = cluster.services().iter().filter(|service| !has_default(service));
    let smallest = others.map(|service| service.weight().get()).min()?;
    if names.is_empty() {
        return None;
    }

    let services = agree(names.len(), "service has", "services have");
    let text =
        format!("{services} a blank weight, which counts as 1: {}", first_n(3, names.iter()));
    let note = Note::with_hint("blank_weight", text, "write a weight for each service");
    let is_gap = 2 * names.len() <= cluster.services().len() || smallest > SMALL_WEIGHT;
    Some(if is_gap { note.warning() } else { note })
}

/// A column with different sizes, if the services have no weights.
pub(crate) fn size_column_note(cluster: &Cluster) -> Option<Note> {
    if cluster.topology.has_weights() || cluster.unit.is_some() || cluster.size_columns.is_empty() {
        return None;
    }
    let hint = |column: &String| {
        format!("{} gives larger disks more bases", quoted_option("--weight-from", column))
    };
    let text = "the list has different sizes, but the loads ignore them";
    let note = Note::new("sizes", text).hints(cluster.size_columns.iter().map(hint));
    // Which service is the fullest depends on these sizes.
    Some(Note { implies: Some("unequal"), ..note })
}
