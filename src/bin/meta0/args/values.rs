//! Parsers for the values of arguments.

use std::collections::BTreeMap;

use clap::builder::{PossibleValue, PossibleValuesParser, StringValueParser, TypedValueParser};
use meta0::{DecimalWeight, Level};

/// Parses a name, without white space around it.
pub(crate) fn name() -> impl TypedValueParser<Value = String> {
    StringValueParser::new().map(|name| name.trim().to_owned())
}

/// Parses a level in singular or plural: `site`, `sites`.
pub(crate) fn level() -> impl TypedValueParser<Value = Level> {
    PossibleValuesParser::new(levels()).try_map(|text| text.trim_end_matches('s').parse::<Level>())
}

fn levels() -> [PossibleValue; 4] {
    let names = [("site", "sites"), ("rack", "racks"), ("host", "hosts"), ("volume", "volumes")];
    names.map(|(one, several)| PossibleValue::new(one).alias(several))
}

/// The value of `--level`: the domains that get equal loads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LoadLevel {
    /// None: weights count in the whole cluster.
    Cluster,
    Domains(Level),
}

impl LoadLevel {
    pub(crate) const fn domains(self) -> Option<Level> {
        match self {
            Self::Cluster => None,
            Self::Domains(level) => Some(level),
        }
    }
}

/// Parses a level or `cluster`.
pub(crate) fn load_level() -> impl TypedValueParser<Value = LoadLevel> {
    PossibleValuesParser::new([PossibleValue::new("cluster")].into_iter().chain(levels())).map(
        |text| text.trim_end_matches('s').parse().map_or(LoadLevel::Cluster, LoadLevel::Domains),
    )
}

/// Parses a whole number, at least `least`.
pub(crate) fn at_least(
    least: u32,
) -> impl Fn(&str) -> Result<usize, String> + Clone + Send + Sync + 'static {
    move |text| {
        let number = text.parse().ok().filter(|number: &u32| *number >= least);
        let number = number.and_then(|number| usize::try_from(number).ok());
        number.ok_or_else(|| format!("expected a whole number, {least} to {}", u32::MAX))
    }
}

/// Parses the name of services and their weight. With --weight-from, the weight is in the unit of
/// the list, and can be larger than the maximum.
pub(crate) fn weight(text: &str) -> Result<(String, DecimalWeight), String> {
    let parts = text.rsplit_once('=').map(|(name, number)| (name.trim(), number.trim()));
    match parts.map(|(name, number)| (name, number.parse())) {
        Some((name, Ok(number))) if !name.is_empty() => Ok((name.to_owned(), number)),
        _ => Err("expected a service or location and its weight above 0, like 10.0.0.1:6001=2 or host1=3.64".to_owned()),
    }
}

const EXPECTED: &str =
    "expected a maximum for some levels, like site=2,host=1, or for all four, like 2.2.1.1";

/// The maximum number of replicas of a base in a domain, by level.
type Caps = BTreeMap<Level, u16>;

pub(crate) fn at_most(text: &str) -> Result<Caps, String> {
    let mut parts: Vec<_> = text.split(',').map(str::to_owned).collect();
    // 2.2.1.1 stands for site=2,rack=2,host=1,volume=1.
    let numbers: Vec<_> = text.split('.').collect();
    if numbers.len() == Level::ALL.len() && !text.contains('=') {
        let levels = Level::ALL.iter().zip(numbers);
        parts = levels.map(|(level, number)| format!("{level}={number}")).collect();
    }
    let mut caps = Caps::new();
    for part in &parts {
        let (level, cap) = part.split_once('=').ok_or(EXPECTED)?;
        let level: Level =
            level.parse().map_err(|error: meta0::LocationError| error.to_string())?;
        let cap = cap.parse().ok().filter(|&cap| cap > 0);
        let cap =
            cap.ok_or_else(|| format!("{part}: expected a whole number, 1 to {}", u16::MAX))?;
        if caps.insert(level, cap).is_some() {
            return Err(format!("{level} has two numbers: expected one for each level"));
        }
    }
    Ok(caps)
}
