//! Explains why a base is on its services, and why a service or domain has its load.
//!
//! # The problem
//!
//! An operator looks at a base or a service and asks why things are not otherwise. Why is this base
//! not on the new host? Why does this host have twice the load of that one? The planner can only
//! answer that the whole mapping is the best possible, which does not help.
//!
//! # The method
//!
//! - **A base** ([`base`](base), [`alternative`](alternative)). For each service that it is not on,
//!   the reason can be this service alone: it gets no new replicas, or a domain around it has as
//!   many replicas of the base as the rules allow. Otherwise, the reason is loads. So every
//!   exchange of one of the base's services for this one is tried, with the loads and bands of the
//!   check.
//! - **A load** ([`load`](load), [`share`](share)). Its share is computed by water filling
//!   (`src/placement/filling.rs`), and the shares of its neighbours show how: a service that gets less than
//!   another is in a full domain.
//!
//! Nothing here makes plans. The planner's task says which services are held or drained, so that
//! names mean the same here as in a plan.
//!
//! # Why "one move" and "at least two moves" are exact
//!
//! Let the mapping be valid and balanced. Suppose that a plan of one move leads to another valid
//! and balanced mapping, in which the base is on the service. All other bases keep their services.
//! The base loses one service, since it has as many as before. So the plan is one of the exchanges
//! that are tried. An exchange is accepted if no cap is exceeded and every load stays in its band.
//! This is the case exactly when the mapping after it is valid and balanced. So the plan exists if
//! and only if some exchange is accepted. If none is accepted, the answer is only a lower bound: at
//! least two moves.
//!
//! If the mapping is not valid and balanced, an exchange is accepted if it moves no load further
//! from its band.

mod alternative;
mod base;
mod ground;
mod load;
mod replica;
mod share;
mod state;

pub use alternative::{Alternative, Cost, Obstacle};
pub use base::ExplainedBase;
pub use load::{ExplainedLoad, Partner};
pub use replica::Replica;
pub use share::Portion;
pub use state::ServiceState;
