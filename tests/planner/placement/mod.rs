//! Where replicas belong: fair shares, and the rules that all operations obey.

mod max_load;
mod put_locked;
mod remedy;
pub(crate) mod share;
mod sites;
mod spread;
mod tolerance;
mod weights;

use meta0::{DecommissionOptions, Rules, Strategy};

use crate::instance::Leavers;

const STRATEGIES: [Strategy; 3] =
    [Strategy::Optimal, Strategy::FewestBases, Strategy::MostAvailability];

/// Options that select the bases of these leavers.
fn decommission_options(rules: Rules, leavers: &Leavers) -> DecommissionOptions {
    let options = DecommissionOptions::new(rules);
    match &leavers.bases {
        Some(bases) => options.bases(bases.clone()),
        None => options,
    }
}
