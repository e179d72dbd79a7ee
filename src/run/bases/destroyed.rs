//! Tells a base that was never used from one whose files are all gone.
//!
//! Container IDs are hashes. If bases have had `n` containers each, the chance that one has had none
//! is `e^-n`. The version of a base rises with each container, so a sample of them gives `n`.

use super::state::{EmptyBases, Handle};
use crate::cluster::Base;
use crate::plan::course::has_quorum;
use crate::proxy::{Answer, DatabaseId, Request, version_in};
use crate::run::database::Fact;
use crate::run::job::Replicas;
use crate::run::report::Hindrance;
use crate::run::times::RETRY_PAUSES;

/// The version of the table that has the containers. It begins at 1.
const VERSION_KEY: &str = "version:main.users";

/// The maximum number of bases in the sample.
const MAX_SAMPLE: usize = 32;

/// The minimum number of bases in the sample.
const MIN_SAMPLE: usize = 5;

/// Empty bases count as destroyed if the probability that they are all unused is below 1 in this
/// number.
const ODDS: u64 = 1000;

/// If most bases are empty, they count as destroyed only if the sampled bases have had this many
/// containers each. A few containers that are created and deleted again raise the versions of their
/// bases too.
const MANY: u64 = 100;

/// Fails if even one base without a file can't be merely unused. A move would give it empty files, and
/// no audit would report it again. The first job that meets such a base reads a sample for all.
pub(super) async fn refuse_destroyed(handle: &Handle) -> Result<(), Hindrance> {
    loop {
        match handle.with(|state| state.own.without_files) {
            EmptyBases::Unused => return Ok(()),
            EmptyBases::Destroyed => return Err(Hindrance::Destroyed),
            EmptyBases::Pending => handle.sleep(RETRY_PAUSES[0]).await,
            EmptyBases::Unjudged => {
                handle.with(|state| state.own.without_files = EmptyBases::Pending);
                let result = judge_empty(handle).await;
                handle.with(|state| state.own.without_files = result.clone().unwrap_or_default());
                result?;
            }
        }
    }
}

/// Reads evenly spaced bases, until they show that all bases are in use, or that some need not be.
async fn judge_empty(handle: &Handle) -> Result<EmptyBases, Hindrance> {
    let digits = handle.with(|state| state.own.mapping.digits());
    let mut full = 0;
    let mut empty = 0;
    let mut result = Ok(EmptyBases::Unused);
    for base in digits.bases().step_by(digits.count().div_ceil(MAX_SAMPLE)) {
        match version_in_use(handle, base).await {
            Ok(Some(version)) if is_implausible(1, digits.count(), version) => full += 1,
            Ok(Some(_)) => return Ok(EmptyBases::Unused),
            Ok(None) => empty += 1,
            Err(failure) => result = Err(failure),
        }
        if full == MIN_SAMPLE {
            return Ok(EmptyBases::Destroyed);
        }
        if empty == MIN_SAMPLE {
            return Ok(EmptyBases::Unused);
        }
    }
    result
}

/// The version of a base, if most of its services have a file. A read of any other base could create
/// files, or wait for an election in vain.
async fn version_in_use(handle: &Handle, base: Base) -> Result<Option<u64>, Hindrance> {
    let replicas = Replicas { handle: handle.copy(), id: DatabaseId::Base(base) };
    let row = handle.with(|state| state.row(base));
    let held = replicas.files(&row).await?.held;
    match held.first() {
        Some(service) if has_quorum(&row, |peer| held.contains(peer)) => {
            Ok(replicas.system(service).await?.get(VERSION_KEY).and_then(|text| version_in(text)))
        }
        _ => Ok(None),
    }
}

/// Whether `empty` bases without a file are too many to be merely unused. `whole` are the bases
/// with all their files. Unknown if too many requests fail.
pub(super) async fn are_destroyed(handle: &Handle, empty: usize, whole: &[Base]) -> Fact<bool> {
    if empty == 0 || whole.len() < MIN_SAMPLE {
        return Fact::Known(false);
    }
    let answers = handle.send_all(sample_requests(handle, whole)).await;
    let versions: Vec<u64> = answers.iter().filter_map(version_of).collect();
    if versions.len() < MIN_SAMPLE && answers.iter().any(is_failure) {
        return Fact::Unknown;
    }
    Fact::Known(exceeds_chance(empty, empty + whole.len(), versions))
}

/// The requests for the versions of evenly spaced bases.
fn sample_requests(handle: &Handle, bases: &[Base]) -> Vec<Request> {
    let spacing = bases.len().div_ceil(MAX_SAMPLE);
    let mut requests = Vec::new();
    for &base in bases.iter().step_by(spacing) {
        let mut row = handle.with(|state| state.row(base));
        if let Some(service) = row.pop_first() {
            requests.push(Request::Properties { base, service });
        }
    }
    requests
}

fn version_of(answer: &Answer) -> Option<u64> {
    let Answer::Properties(system) = answer else { return None };
    version_in(system.get(VERSION_KEY)?)
}

fn is_failure(answer: &Answer) -> bool {
    !answer.is_from_proxy() || answer.error().is_some_and(|status| status >= 500)
}

/// Whether chance can't explain that `empty` of all `bases` have never had a container.
fn exceeds_chance(empty: usize, bases: usize, mut versions: Vec<u64>) -> bool {
    if versions.len() < MIN_SAMPLE {
        return false;
    }
    // Other writes raise a version too, so the lower quartile stands for the mean.
    versions.sort_unstable();
    is_implausible(empty, bases, versions[versions.len() / 4])
}

/// The same, if the bases in use have this version.
fn is_implausible(empty: usize, bases: usize, version: u64) -> bool {
    let containers = version.saturating_sub(1);
    let is_mostly_empty = 2 * empty >= bases;
    if is_mostly_empty && containers < MANY {
        return false;
    }
    // By Markov's inequality, the probability is at most `bases / (empty * e^containers)`. A power
    // of two stands for that of e, with 2^(10/7) < e.
    let exponent = containers.min(30) * 10 / 7;
    (empty as u64) << exponent >= ODDS * bases as u64
}

#[cfg(test)]
mod tests {
    use super::exceeds_chance;

    #[test]
    fn an_empty_base_is_destroyed_only_if_the_others_have_many_containers() {
        let is_destroyed = |empty, bases, containers: u64| {
            let is_found = exceeds_chance(empty, bases, vec![containers + 1; 8]);
            #[expect(clippy::cast_precision_loss, reason = "all are small")]
            let chance = bases as f64 * (-(containers as f64)).exp() / empty as f64;
            assert!(!is_found || chance <= 0.001, "{empty} of {bases} at {containers}");
            is_found
        };
        for (empty, bases, least) in [(1, 16, 10), (10, 16, 100), (1, 65_536, 19), (500, 4096, 10)]
        {
            let first = (0..200).find(|&containers| is_destroyed(empty, bases, containers));
            assert_eq!(first, Some(least));
        }
        assert!(exceeds_chance(1, 65_536, vec![u64::MAX; 8]));
        assert!(!exceeds_chance(1, 16, vec![1000; 4]));
        assert!(!exceeds_chance(1, 16, vec![2, 2, 3, 3, 1000, 1000, 1000, 1000]));
    }
}
