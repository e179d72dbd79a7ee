//! One error for programs that use many operations.

use std::error::Error as _;
use std::{fmt, io, iter};

use thiserror::Error;

use crate::cluster::DecimalWeightError;
use crate::cluster::{
    InputError, LocationError, PrefixError, RatioError, RulesError, ServiceListError,
    ToleranceError, TopologyError,
};
#[cfg(feature = "review")]
use crate::files::DegradationError;
use crate::mapping::{AssignError, JsonError};
use crate::operations::{BootstrapError, DecommissionError, ReaddressError, ReplaceError};
use crate::placement::Unsatisfiable;
use crate::plan::{ApplyError, DiffError, PlanFileError, RestError, VerifyError};
use crate::planner::RebalanceError;
use crate::proof::CertificateError;
#[cfg(feature = "run")]
use crate::proxy::AnswerError;
#[cfg(feature = "review")]
use crate::questions::ScenarioError;
#[cfg(feature = "review")]
use crate::review::{Objection, Refusal, ReviewError};
#[cfg(feature = "run")]
use crate::run::RunError;
#[cfg(feature = "run")]
use crate::run::containers::ContainerError;
use crate::util::WordError;

/// Any error of this library.
///
/// All other errors convert into it, so a function that returns it can use `?` on all operations.
/// A function that also calls other crates needs `Box<dyn Error>` instead.
///
/// Prints as the error that it contains. `Debug` adds its sources on the same line, so that a `main`
/// that returns this type ends with the whole message.
///
/// # Examples
///
/// ```
/// use meta0::{AnyError, Digits, PrefixMapping, RebalanceOptions, Rules, Service, Topology};
///
/// fn moves(mapping: &str) -> Result<usize, AnyError> {
///     let topology = Topology::new([Service::new("a", "rack1.host1.disk1".parse()?)])?;
///     let mapping = PrefixMapping::from_json(mapping, Digits::try_from(0)?)?;
///     Ok(mapping.rebalance(&topology, &RebalanceOptions::new(Rules::new(1)?))?.moves())
/// }
///
/// assert_eq!(moves(r#"{"0000": ["a"]}"#)?, 0);
/// assert!(matches!(moves(r#"{"0000": ["b"]}"#), Err(AnyError::Rebalance(_))));
/// assert!(matches!(moves("[]"), Err(AnyError::Json(_))));
/// # Ok::<(), AnyError>(())
/// ```
#[derive(Error)]
#[error(transparent)]
#[non_exhaustive]
pub enum AnyError {
    /// Reading or writing failed.
    Io(#[from] io::Error),
    /// An [`AnswerError`].
    #[cfg(feature = "run")]
    Answer(#[from] AnswerError),
    /// An [`ApplyError`].
    Apply(#[from] ApplyError),
    /// An [`AssignError`].
    Assign(#[from] AssignError),
    /// A [`BootstrapError`].
    Bootstrap(#[from] BootstrapError),
    /// A [`CertificateError`].
    Certificate(#[from] CertificateError),
    /// A [`ContainerError`].
    #[cfg(feature = "run")]
    Container(#[from] ContainerError),
    /// A [`DecommissionError`].
    Decommission(#[from] DecommissionError),
    /// A [`DiffError`].
    Diff(#[from] DiffError),
    /// An [`InputError`].
    Input(#[from] InputError),
    /// A [`JsonError`].
    Json(#[from] JsonError),
    /// A [`LocationError`].
    Location(#[from] LocationError),
    /// An [`Objection`].
    #[cfg(feature = "review")]
    Objection(#[from] Objection),
    /// A [`PlanFileError`].
    PlanFile(#[from] PlanFileError),
    /// A [`PrefixError`].
    Prefix(#[from] PrefixError),
    /// A [`RatioError`].
    Ratio(#[from] RatioError),
    /// A [`ReaddressError`].
    Readdress(#[from] ReaddressError),
    /// A [`RebalanceError`].
    Rebalance(#[from] RebalanceError),
    /// A [`Refusal`].
    #[cfg(feature = "review")]
    Refusal(#[from] Box<Refusal>),
    /// A [`ReplaceError`].
    Replace(#[from] ReplaceError),
    /// A [`RestError`].
    Rest(#[from] RestError),
    /// A [`ReviewError`].
    #[cfg(feature = "review")]
    Review(#[from] ReviewError),
    /// A [`RulesError`].
    Rules(#[from] RulesError),
    /// A [`DegradationError`].
    #[cfg(feature = "review")]
    Degradation(#[from] DegradationError),
    /// A [`RunError`].
    #[cfg(feature = "run")]
    Run(#[from] RunError),
    /// A [`ScenarioError`].
    #[cfg(feature = "review")]
    Scenario(#[from] ScenarioError),
    /// A [`ServiceListError`].
    ServiceList(#[from] ServiceListError),
    /// A [`DecimalWeightError`].
    DecimalWeight(#[from] DecimalWeightError),
    /// A [`ToleranceError`].
    Tolerance(#[from] ToleranceError),
    /// A [`TopologyError`].
    Topology(#[from] TopologyError),
    /// An [`Unsatisfiable`].
    Unsatisfiable(#[from] Unsatisfiable),
    /// A [`VerifyError`].
    Verify(#[from] VerifyError),
    /// A [`WordError`].
    Word(#[from] WordError),
    /// `serde_json` failed to read or write a value, such as a rules file.
    Serde(#[from] serde_json::Error),
}

impl fmt::Debug for AnyError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")?;
        let mut sources = iter::successors(self.source(), |&error| error.source());
        sources.try_for_each(|source| write!(f, ": {source}"))
    }
}
