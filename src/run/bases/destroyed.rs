//! Tells a base that was never used from one whose files are all gone.
//!
//! Container IDs are hashes. If bases have had `n` containers each, the chance that one has had none
//! is `e^-n`. The version of a base rises with each container, so a sample of them gives `n`.

use super::state::{EmptyBases, Handle};
use crate::cluster::Base;
use crate::plan::course::has_quorum;
use crate::proxy::{DatabaseId, version_in};
use crate::run::database::Fact;
use crate::run::job::{Files, Replicas};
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

/// A plan has not seen all bases, so the sample also tells how many are empty.
async fn judge_empty(handle: &Handle) -> Result<EmptyBases, Hindrance> {
    let all: Vec<_> = handle.with(|state| state.own.mapping.digits().bases().collect());
    let Sample { versions, empty } = Sample::read(handle, &all).await?;
    let bases = if empty == 0 { all.len() } else { empty + versions.len() };
    let are_destroyed = exceeds_chance(empty.max(1), bases, versions);
    Ok(if are_destroyed { EmptyBases::Destroyed } else { EmptyBases::Unused })
}

/// Whether `empty` bases without a file are too many to be merely unused. `whole` are the bases
/// with all their files. Unknown if too many requests fail.
pub(super) async fn are_destroyed(handle: &Handle, empty: usize, whole: &[Base]) -> Fact<bool> {
    if empty == 0 || whole.len() < MIN_SAMPLE {
        return Fact::Known(false);
    }
    match Sample::read(handle, whole).await {
        Ok(sample) => Fact::Known(exceeds_chance(empty, empty + whole.len(), sample.versions)),
        Err(_) => Fact::Unknown,
    }
}

/// What evenly spaced bases have shown.
#[derive(Default)]
struct Sample {
    /// Those of the bases in use.
    versions: Vec<u64>,
    /// The number of bases without a file.
    empty: usize,
}

impl Sample {
    /// Fails if it has too few versions, and failed requests can be the reason.
    async fn read(handle: &Handle, bases: &[Base]) -> Result<Self, Hindrance> {
        let mut sample = Self::default();
        let mut failures = Vec::new();
        for &base in bases.iter().step_by(bases.len().div_ceil(MAX_SAMPLE)) {
            failures.extend(sample.add(handle, base).await.err());
        }
        let lacking = MIN_SAMPLE.saturating_sub(sample.versions.len());
        if (1..=failures.len()).contains(&lacking) {
            return Err(failures.swap_remove(0));
        }
        Ok(sample)
    }

    /// Reads the version of a base only if most of its services have a file. A read of any other base
    /// could create files, or wait for an election in vain.
    async fn add(&mut self, handle: &Handle, base: Base) -> Result<(), Hindrance> {
        let replicas = Replicas { handle: handle.copy(), id: DatabaseId::Base(base) };
        let row = handle.with(|state| state.row(base));
        let Files { up, held } = replicas.files(&row).await?;
        match held.first() {
            Some(service) if has_quorum(&row, |peer| held.contains(peer)) => {
                let system = replicas.system(service).await?;
                self.versions.extend(system.get(VERSION_KEY).and_then(|text| version_in(text)));
            }
            None if has_quorum(&row, |peer| up.contains(peer)) => self.empty += 1,
            _ => {}
        }
        Ok(())
    }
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
