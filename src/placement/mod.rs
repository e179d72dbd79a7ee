//! What the rules allow on a topology: the room of one base, and the fair share of each service.

pub(crate) mod addition;
mod band;
mod bounds;
mod caps;
mod closed;
mod default_caps;
mod excess;
mod filling;
mod floors;
mod free_space;
mod held;
mod in_force;
mod preferred_caps;
mod remedy;
pub(crate) mod room;
mod share;
mod short;
mod tile;
mod traffic;

pub use addition::Addition;
pub use band::Band;
pub use in_force::RulesInForce;
pub use remedy::Remedy;
pub use room::{FullDomain, Unsatisfiable};
pub use share::Shares;

pub(crate) use bounds::Bounds;
pub(crate) use caps::{DomainCaps, RuleCaps};
pub(crate) use default_caps::Fixed;
pub(crate) use excess::Excess;
pub(crate) use floors::Floors;
pub(crate) use held::Held;
pub(crate) use in_force::ExcessRule;
pub(crate) use share::ShareKind;
pub(crate) use short::ShortBases;
pub(crate) use tile::Tile;
pub(crate) use traffic::{Gains, crosses_sites};
