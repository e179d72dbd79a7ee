//! What one run tells later runs about the damaged files of a database.

use serde::{Deserialize, Serialize};

use super::hindrance::Hindrance;

/// What the directory records of a database, with the service of the file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(in crate::run) enum Damage {
    /// A single replica that stores its peers is about to be checked. Its run may be killed.
    Checking(String),
    Suspected(String),
    Emptied(String),
}

impl Damage {
    pub(in crate::run) fn of(hindrance: &Hindrance) -> Option<Self> {
        match hindrance {
            Hindrance::MayBeDamaged { service } => Some(Self::Suspected(service.clone())),
            Hindrance::Damaged { service } => Some(Self::Emptied(service.clone())),
            _ => None,
        }
    }

    /// The reason to stop the database, until the operator has repaired it.
    pub(in crate::run) fn hindrance(self) -> Option<Hindrance> {
        match self {
            Self::Checking(_) => None,
            Self::Suspected(service) => Some(Hindrance::MayBeDamaged { service }),
            Self::Emptied(service) => Some(Hindrance::Damaged { service }),
        }
    }
}
