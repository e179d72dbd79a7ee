//! Where replicas belong: fair shares, and the rules that all operations obey.

mod bare_caps;
mod free_space;
mod full_disks;
mod max_load;
mod prices;
mod put_locked;
mod remedy;
mod repairs;
pub(crate) mod share;
mod sites;
mod spread;
mod tolerance;
mod weights;

use meta0::Strategy;

const STRATEGIES: [Strategy; 3] =
    [Strategy::Optimal, Strategy::FewestBases, Strategy::MostAvailability];
