//! What the rules allow on a topology: the room of one base, and the fair share of each service.

mod addition;
mod band;
mod caps;
mod default_caps;
mod filling;
mod hardware;
mod held;
mod remedy;
mod room;
mod share;
mod shortage;
mod traffic;

pub use addition::Addition;
pub use band::Band;
pub use remedy::Remedy;
pub use room::{FullDomain, Unsatisfiable};
pub use share::Shares;

pub(crate) use caps::{DomainCaps, RuleCaps, Tile};
pub(crate) use default_caps::Fixed;
pub(crate) use held::Held;
pub(crate) use room::Room;
pub(crate) use share::ShareKind;
pub(crate) use traffic::{Gains, crosses_sites};
