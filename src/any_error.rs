//! One error for programs that use many operations.

use std::error::Error;
use std::{fmt, io};

use crate::cluster::{
    DecimalWeightError, InputError, LocationError, PrefixError, RatioError, RulesError,
    ServiceListError, ToleranceError, TopologyError,
};
use crate::mapping::{AssignError, JsonError};
use crate::operations::{
    BootstrapError, DecommissionError, ReaddressError, ReplaceError, RulesFileError,
};
use crate::placement::Unsatisfiable;
use crate::plan::{ApplyError, DiffError, PlanFileError, RestError, VerifyError};
use crate::planner::RebalanceError;
use crate::proof::CertificateError;
use crate::questions::ScenarioError;
use crate::run::RunError;
use crate::util::WordError;

/// Any error of this library.
///
/// All other errors convert into it, so a function that returns it can use `?` on all operations.
///
/// Prints as the error that it contains.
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
/// assert_eq!(moves(r#"{"0000": ["b"]}"#)?, 1);
/// assert!(matches!(moves("[]"), Err(AnyError::Json(_))));
/// # Ok::<(), AnyError>(())
/// ```
#[derive(Debug)]
#[non_exhaustive]
pub enum AnyError {
    /// Reading or writing failed.
    Io(io::Error),
    /// An [`ApplyError`].
    Apply(ApplyError),
    /// An [`AssignError`].
    Assign(AssignError),
    /// A [`BootstrapError`].
    Bootstrap(BootstrapError),
    /// A [`CertificateError`].
    Certificate(CertificateError),
    /// A [`DecommissionError`].
    Decommission(DecommissionError),
    /// A [`DiffError`].
    Diff(DiffError),
    /// An [`InputError`].
    Input(InputError),
    /// A [`JsonError`].
    Json(JsonError),
    /// A [`LocationError`].
    Location(LocationError),
    /// A [`PlanFileError`].
    PlanFile(PlanFileError),
    /// A [`PrefixError`].
    Prefix(PrefixError),
    /// A [`RatioError`].
    Ratio(RatioError),
    /// A [`ReaddressError`].
    Readdress(ReaddressError),
    /// A [`RebalanceError`].
    Rebalance(RebalanceError),
    /// A [`ReplaceError`].
    Replace(ReplaceError),
    /// A [`RestError`].
    Rest(RestError),
    /// A [`RulesError`].
    Rules(RulesError),
    /// A [`RulesFileError`].
    RulesFile(RulesFileError),
    /// A [`RunError`].
    Run(RunError),
    /// A [`ScenarioError`].
    Scenario(ScenarioError),
    /// A [`ServiceListError`].
    ServiceList(ServiceListError),
    /// A [`DecimalWeightError`].
    DecimalWeight(DecimalWeightError),
    /// A [`ToleranceError`].
    Tolerance(ToleranceError),
    /// A [`TopologyError`].
    Topology(TopologyError),
    /// An [`Unsatisfiable`].
    Unsatisfiable(Unsatisfiable),
    /// A [`VerifyError`].
    Verify(VerifyError),
    /// A [`WordError`].
    Word(WordError),
}

macro_rules! errors {
    ($($variant:ident($error:ty),)*) => {
        impl fmt::Display for AnyError {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                match self {
                    $(Self::$variant(error) => error.fmt(f),)*
                }
            }
        }

        impl Error for AnyError {
            fn source(&self) -> Option<&(dyn Error + 'static)> {
                match self {
                    $(Self::$variant(error) => error.source(),)*
                }
            }
        }

        $(impl From<$error> for AnyError {
            fn from(error: $error) -> Self {
                Self::$variant(error)
            }
        })*
    };
}

errors! {
    Io(io::Error),
    Apply(ApplyError),
    Assign(AssignError),
    Bootstrap(BootstrapError),
    Certificate(CertificateError),
    Decommission(DecommissionError),
    Diff(DiffError),
    Input(InputError),
    Json(JsonError),
    Location(LocationError),
    PlanFile(PlanFileError),
    Prefix(PrefixError),
    Ratio(RatioError),
    Readdress(ReaddressError),
    Rebalance(RebalanceError),
    Replace(ReplaceError),
    Rest(RestError),
    Rules(RulesError),
    RulesFile(RulesFileError),
    Run(RunError),
    Scenario(ScenarioError),
    ServiceList(ServiceListError),
    DecimalWeight(DecimalWeightError),
    Tolerance(ToleranceError),
    Topology(TopologyError),
    Unsatisfiable(Unsatisfiable),
    Verify(VerifyError),
    Word(WordError),
}
