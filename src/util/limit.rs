//! The limits on the size of input.

use super::{LIMIT, grouped};

/// A limit on the size of input. As an error, it says that the input is past this limit.
///
/// # Examples
///
/// ```
/// use meta0::input::Limit;
///
/// assert_eq!(Limit::Replicas.check(32), Ok(()));
/// assert_eq!(Limit::Replicas.check(33), Err(Limit::Replicas));
/// assert_eq!(Limit::Replicas.to_string(), "the limit of 32 replicas is exceeded");
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the limit of {} {} is exceeded", grouped(self.max()), self.unit())]
#[non_exhaustive]
pub enum Limit {
    /// The services of a cluster and its mapping.
    Services,
    /// The replicas of a base.
    Replicas,
    /// The rounds of a scenario.
    Rounds,
    /// The bytes of an address, a service ID or a location in a file.
    Name,
    /// The bytes of a pattern with braces.
    Pattern,
    /// The names in one file of rules, with all names of its patterns.
    Names,
}

impl Limit {
    /// The largest number that is accepted.
    #[must_use]
    pub const fn max(self) -> usize {
        match self {
            Self::Services => LIMIT,
            Self::Replicas => 32,
            Self::Rounds => 1_000,
            Self::Name => 255,
            Self::Pattern => 1_024,
            Self::Names => 200_000,
        }
    }

    /// Accepts a number up to the limit.
    ///
    /// # Errors
    ///
    /// This limit, if the number is larger.
    pub const fn check(self, number: usize) -> Result<(), Self> {
        if number > self.max() { Err(self) } else { Ok(()) }
    }

    const fn unit(self) -> &'static str {
        match self {
            Self::Services => "services",
            Self::Replicas => "replicas",
            Self::Rounds => "rounds",
            Self::Name => "bytes for a name",
            Self::Pattern => "bytes for a pattern",
            Self::Names => "names",
        }
    }
}
