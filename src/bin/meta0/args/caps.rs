//! The value of `--at-most`.

use std::collections::BTreeMap;
use std::num::NonZeroU16;

use meta0::Level;

use super::{parse_level, whole};

const EXPECTED: &str = "expected a maximum for some levels or locations, like site=2,host=1 or \
                        main=2,backup=1, or for all four levels, like 2.2.1.1";

/// The maximum number of replicas of a base in a domain.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Caps {
    pub(crate) levels: BTreeMap<Level, u16>,
    pub(crate) domains: BTreeMap<String, NonZeroU16>,
}

pub(crate) fn at_most(text: &str) -> Result<Caps, String> {
    let mut parts = split_caps(text);
    // 2.2.1.1 stands for site=2,rack=2,host=1,volume=1.
    let numbers: Vec<_> = text.split('.').collect();
    if numbers.len() == Level::ALL.len() && !text.contains('=') {
        let levels = Level::ALL.iter().zip(numbers);
        parts = levels.map(|(level, number)| format!("{level}={number}")).collect();
    }
    let mut caps = Caps::default();
    for part in &parts {
        let (name, cap) = part.rsplit_once('=').filter(|it| !it.0.is_empty()).ok_or(EXPECTED)?;
        let (name, cap) = (name.trim(), whole::<NonZeroU16>(cap));
        let cap = cap.map_err(|_| format!("{part}: expected a whole number, 1 to {}", u16::MAX))?;
        let is_repeated = match parse_level(name) {
            Ok(level) => caps.levels.insert(level, cap.get()).is_some(),
            Err(_) => caps.domains.insert(name.to_owned(), cap).is_some(),
        };
        if is_repeated {
            return Err(format!("{name} has two numbers: expected one"));
        }
    }
    Ok(caps)
}

/// Splits caps at their commas. A comma that follows no number is in the name of a domain, unless
/// it follows a level whose number is missing.
fn split_caps(text: &str) -> Vec<String> {
    let is_unfinished =
        |part: &str| !part.is_empty() && !part.contains('=') && parse_level(part.trim()).is_err();
    let mut parts = Vec::<String>::new();
    for piece in text.split(',') {
        match parts.last_mut().filter(|part| is_unfinished(part)) {
            Some(part) => part.extend([",", piece]),
            None => parts.push(piece.to_owned()),
        }
    }
    parts
}
