//! The goal of a plan, and the certificate that no plan reaches it with fewer moves.

mod certificate;
mod goal;

pub use certificate::{Budget, Certificate, CertificateError};
pub use goal::{DecommissionOptions, Goal, RebalanceOptions, Strategy};

pub(crate) use certificate::{
    Counts, DOMAIN_WEIGHT, Numbers, Role, SERVICE_WEIGHT, Terms, WrongResult,
};
