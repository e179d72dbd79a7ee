//! Tells a base that was never used from one whose files are all gone.
//!
//! Container IDs are hashes. If bases have had `n` containers each, the chance that one has had none
//! is `e^-n`. The version of a base rises with each container, so a sample of them gives `n`.

use crate::cluster::Base;
use crate::proxy::{Answer, Request, version_in};
use crate::run::bases::state::Handle;
use crate::run::database::Fact;

/// The version of the table that has the containers. It begins at 1.
const VERSION_KEY: &str = "version:main.users";

/// The maximum and the minimum number of bases in the sample.
const SAMPLE: usize = 32;
const LEAST: usize = 5;

/// Empty bases count as destroyed if the probability that they are all unused is below 1 in this
/// number.
const ODDS: u64 = 1000;

/// If most bases are empty, they count as destroyed only if the sampled bases have had this many
/// containers each. A few containers that are created and deleted again raise the versions of their
/// bases too.
const MANY: u64 = 100;

/// Whether `empty` bases without a file are too many to be merely unused. `whole` are the bases
/// with all their files. Unknown if too many requests fail.
pub(super) async fn are_destroyed(handle: &Handle, empty: usize, whole: &[Base]) -> Fact<bool> {
    if empty == 0 || whole.len() < LEAST {
        return Fact::Known(false);
    }
    let sample = whole.iter().step_by(whole.len().div_ceil(SAMPLE)).filter_map(|&base| {
        let service = handle.with(|state| state.row(base)).pop_first()?;
        Some((None, Request::Properties { base, service }))
    });
    let answers = handle.send_all(sample.collect()).await;
    let version = |answer| match answer {
        Answer::Properties(system) => version_in(system.get(VERSION_KEY)?),
        _ => None,
    };
    let has_failed = answers.iter().any(|it| !it.is_from_proxy() || it.error() >= Some(500));
    let versions: Vec<_> = answers.into_iter().filter_map(version).collect();
    if has_failed && versions.len() < LEAST {
        return Fact::Unknown;
    }
    Fact::Known(exceeds_chance(empty, empty + whole.len(), versions))
}

fn exceeds_chance(empty: usize, bases: usize, mut versions: Vec<u64>) -> bool {
    // Other writes raise a version too, so the lower quartile stands for the mean.
    versions.sort_unstable();
    let version = versions.get(versions.len() / 4).filter(|_| versions.len() >= LEAST);
    let containers = version.map_or(0, |version| version.saturating_sub(1));
    // Markov's inequality, with 2^(10/7) < e.
    (empty as u64) << (containers.min(30) * 10 / 7) >= ODDS * bases as u64
        && (2 * empty < bases || containers >= MANY)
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
            assert_eq!((0..200).find(|&it| is_destroyed(empty, bases, it)), Some(least));
        }
        assert!(exceeds_chance(1, 65_536, vec![u64::MAX; 8]));
        assert!(!exceeds_chance(1, 16, vec![1000; 4]));
        assert!(!exceeds_chance(1, 16, vec![2, 2, 3, 3, 1000, 1000, 1000, 1000]));
    }
}
