//! The arguments that several commands share.
//!
//! Doc comments of arguments are the texts of the help. Options that OpenIO has too have the same
//! names.

mod fetch;
mod given;
mod help;
mod imagined;
mod namespace;
mod output;
mod rules;
mod values;
mod weights;

pub(crate) use self::given::{
    AnswerArgs, ClusterArgs, Coarser, Dead, GivenArgs, ListArgs, LocationArgs, Missing,
    ServicesArgs, Unknown,
};
pub(crate) use self::help::{Hidden, hide, order};
pub(crate) use self::imagined::Locations;
pub(crate) use self::namespace::{NamespaceArgs, not_given};
pub(crate) use self::output::{
    DEFAULT_NAMESPACE, FormatArgs, PageArgs, PlanArgs, ReportArgs, WaveArgs,
};
pub(crate) use self::rules::{Kept, RuleArgs, file, refuse_both};
pub(crate) use self::values::{at_least, level, name};
