//! The scenes that all properties share, so that each scene is reviewed only once.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::panic::{self, AssertUnwindSafe};
use std::sync::{LazyLock, OnceLock};

use meta0::review::{Advice, Review};

use super::draw;
use super::scene::{Outcome, Scene};
use crate::instance::{rare_seeds, seeds};
use crate::{depth, figures};

/// A scene, and its outcome as soon as a test has needed it.
struct Entry {
    scene: Scene,
    outcome: OnceLock<Outcome>,
}

static SAMPLE: LazyLock<Vec<Entry>> = LazyLock::new(|| {
    // Each rare scene is the only one of the quick sample for some property.
    let seeds = seeds(depth::pick(120, 6000)).chain(rare_seeds(&[213, 218, 231, 275, 516]));
    seeds.map(|seed| Entry { scene: draw::scene(seed), outcome: OnceLock::new() }).collect()
});

/// Runs a test on all scenes, and fails with the smallest scene that fails.
#[track_caller]
pub(super) fn for_all_outcomes(mut test: impl FnMut(&Scene, &Outcome)) {
    let mut failed = Vec::new();
    for Entry { scene, outcome } in SAMPLE.iter() {
        let run = AssertUnwindSafe(|| test(scene, outcome.get_or_init(|| scene.review())));
        if panic::catch_unwind(run).is_err() {
            failed.push(scene);
        }
    }

    if let Some(smallest) = failed.iter().min_by_key(|scene| size(scene)) {
        let seeds: Vec<_> = failed.iter().map(|scene| scene.seed).collect();
        let sample = depth::seed();
        panic!(
            "the scenes {seeds:?} of the sample {sample} have failed, in this order. The smallest one:\n{smallest}"
        );
    }
}

/// Orders scenes by their number of bases, and then by their number of services.
fn size(scene: &Scene) -> impl Ord + use<> {
    (scene.mapping.num_bases(), scene.topology.services().len())
}

/// Runs a test on the scenes that have a plan.
#[track_caller]
pub(super) fn for_all_reviews(mut test: impl FnMut(&Scene, &Review)) {
    for_all_outcomes(|scene, outcome| {
        if let Ok(review) = outcome {
            test(scene, review);
        }
    });
}

/// The advice of a review, or the remedies of a refusal.
pub(super) fn advice_of(outcome: &Outcome) -> Vec<&Advice> {
    match outcome {
        Ok(review) => review.advice.iter().collect(),
        Err(refusal) => refusal.remedies(),
    }
}

/// The review of an outcome, if it has one, and the reviews of its advice.
pub(super) fn reviews_of(outcome: &Outcome) -> Vec<&Review> {
    let advised = advice_of(outcome).into_iter().map(|advice| &advice.review);
    outcome.iter().chain(advised).collect()
}

/// How often each kind of case has occurred.
#[derive(Debug)]
pub(super) struct Tally<K> {
    /// Tells its figures from those of another tally in the same test.
    prefix: &'static str,
    counts: BTreeMap<K, usize>,
}

impl<K: Ord + Debug> Tally<K> {
    pub(super) const fn new() -> Self {
        Self::with_prefix("")
    }

    pub(super) const fn with_prefix(prefix: &'static str) -> Self {
        Self { prefix, counts: BTreeMap::new() }
    }

    pub(super) fn add(&mut self, kind: K) {
        *self.counts.entry(kind).or_default() += 1;
    }

    /// Asserts that the sample has each of these kinds.
    #[track_caller]
    pub(super) fn assert_has(&self, kinds: impl IntoIterator<Item = K>) {
        for kind in kinds {
            figures::coverage(
                &format!("{}{kind:?}", self.prefix),
                self.counts.get(&kind).copied().unwrap_or(0),
            );
        }
    }
}
