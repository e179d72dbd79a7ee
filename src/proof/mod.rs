//! The goal of a plan, and the certificate that no plan reaches it with fewer moves.
//!
//! [`Plan::verify`](crate::Plan::verify) checks a plan against both. To do this yourself, see the
//! guide (`guide::proof`).

mod certificate;
mod goal;
mod in_force;

pub use certificate::{Certificate, CertificateError};
pub use goal::Goal;

pub(crate) use certificate::{
    CountedBands, Counts, DOMAIN_WEIGHT, EXCESS_WEIGHT, Potentials, Role, SERVICE_WEIGHT, Terms,
    WrongResult,
};
