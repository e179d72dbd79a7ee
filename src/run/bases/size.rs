//! Measures the size of a base on a fixed sample.

use std::collections::BTreeMap;

use super::state::Handle;
use crate::cluster::{Base, Bytes, Topology};
use crate::mapping::PrefixMapping;
use crate::proxy::status::{NO_BASE, OK};
use crate::proxy::{Answer, Request};

/// The maximum number of bases in the sample.
const SAMPLE: usize = 16;

/// A base of the sample.
pub(super) struct Sampled {
    base: Base,
    /// The services of its row that are listed as up.
    services: Vec<String>,
    /// The number of services of its row.
    replicas: usize,
}

/// What `has` shows of a base.
enum Seen {
    Empty,
    /// It has data, and this request reads it safely, if any does.
    Used(Option<Request>),
}

/// Evenly spaced bases, without those that have no service up.
pub(super) fn sample(mapping: &PrefixMapping, topology: &Topology) -> Vec<Sampled> {
    let is_up = |name: &&str| topology.find(name).is_some_and(|index| topology.at(index).is_up());
    let sampled = |base| Sampled {
        base,
        services: mapping.services_of(base).filter(is_up).map(str::to_owned).collect(),
        replicas: mapping.services_of(base).len(),
    };
    let bases = mapping.digits().bases().step_by(mapping.num_bases().div_ceil(SAMPLE));
    bases.map(sampled).filter(|sampled| !sampled.services.is_empty()).collect()
}

impl Sampled {
    /// `None` if too few services have answered.
    fn seen_in(&self, answer: &Answer) -> Option<Seen> {
        let Answer::Peers(peers) = answer else { return None };
        let with = |status| {
            let has_status =
                move |name: &&String| peers.get(*name).is_some_and(|peer| peer.status == status);
            self.services.iter().filter(has_status)
        };
        let Some(holder) = with(OK).next() else {
            return (2 * with(NO_BASE).count() > self.replicas).then_some(Seen::Empty);
        };
        // A read opens the file, and OpenIO renames a damaged one. It can also start an election, which needs a quorum.
        let files = with(OK).count();
        let is_safe = files >= 2 && 2 * files > self.replicas;
        Some(Seen::Used(
            is_safe.then(|| Request::Properties { base: self.base, service: holder.clone() }),
        ))
    }
}

/// The mean size of the sample. `None` if no base in use can be read, or OpenIO doesn't show its size.
pub(super) async fn measure(handle: &Handle, sample: Vec<Sampled>) -> Option<Bytes> {
    let has =
        |sampled: &Sampled| Request::Has { base: sampled.base, services: sampled.services.clone() };
    let answers = handle.send_all(sample.iter().map(has).collect()).await;
    let seen: Vec<_> =
        sample.iter().zip(&answers).filter_map(|(base, answer)| base.seen_in(answer)).collect();
    let bases = seen.len() as u128;
    let mut used = 0;
    let mut reads = Vec::new();
    for seen in seen {
        if let Seen::Used(read) = seen {
            used += 1;
            reads.extend(read);
        }
    }
    if used == 0 {
        return (bases > 0).then_some(Bytes(0));
    }

    // If the first answer has no size, this version of OpenIO has none, and further reads would only start elections.
    let first = handle.send(reads.pop()?).await;
    if first.properties().is_some_and(|system| !system.is_empty() && size_in(system).is_none()) {
        return None;
    }
    let answers = handle.send_all(reads).await;
    let sizes: Vec<_> =
        answers.iter().chain([&first]).filter_map(|answer| size_in(answer.properties()?)).collect();
    let mean = (sizes.iter().sum::<u128>() * used).checked_div(sizes.len() as u128 * bases)?;
    mean.try_into().ok().map(Bytes)
}

/// The size of the file that has these properties.
fn size_in(system: &BTreeMap<String, String>) -> Option<u128> {
    let number = |key| system.get(key)?.parse::<u32>().ok().map(u128::from);
    Some(number("stats.page_count")? * number("stats.page_size")?)
}
