//! The first things that a user tries, judged by what this user would notice.

mod controller;
mod danger;
mod digits;
#[expect(unreachable_pub, reason = "the guide shows it as part of a library")]
#[path = "../../../src/guide/controller.rs"]
mod guide;
mod holds;
mod loads;
mod regular;
mod repairs;
mod space;

pub(crate) use loads::decommission_without_domain_bands;

use rand::SeedableRng;
use rand::rngs::StdRng;

use crate::depth;
use crate::instance::seeds;

/// A seed and its generator for each case. `deep` is the number of cases in a deep run.
fn cases(deep: u32) -> impl Iterator<Item = (u64, StdRng)> {
    seeds(depth::cases(deep)).map(|seed| (seed, StdRng::seed_from_u64(seed)))
}
