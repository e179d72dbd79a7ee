//! The value of `--at-most`.

use std::num::NonZeroU16;

use meta0::Level;
use meta0::files::Caps;

use super::{parse_level, whole};

const EXPECTED: &str = "expected a maximum for some levels or locations, like site=2,host=1 or \
                        main=2,backup=1, or for all four levels, like 2.2.1.1";

/// Parses `site=2,backup=1` or `2.2.1.1`. A name that is no level is that of a domain.
pub(crate) fn at_most(text: &str) -> Result<Caps, String> {
    let parts = expand_dotted(text).unwrap_or_else(|| split_caps(text));
    let mut caps = Caps::default();
    for part in &parts {
        let (name, number) = part.rsplit_once('=').ok_or(EXPECTED)?;
        if name.is_empty() {
            return Err(EXPECTED.to_owned());
        }
        let name = name.trim();
        let invalid = |_| format!("{part}: expected a whole number, 1 to {}, or auto", u16::MAX);
        let is_default = number.trim().eq_ignore_ascii_case("auto");
        let cap =
            if is_default { None } else { Some(whole::<NonZeroU16>(number).map_err(invalid)?) };

        let is_repeated = match parse_level(name) {
            Ok(level) => caps.levels.insert(level, cap.map(NonZeroU16::get)).is_some(),
            Err(_) => caps.domains.insert(name.to_owned(), cap).is_some(),
        };
        if is_repeated {
            return Err(format!("{name} has two numbers: expected one"));
        }
    }
    Ok(caps)
}

/// Expands `2.2.1.1` to `site=2`, `rack=2`, `host=1` and `volume=1`. `None` for another form.
fn expand_dotted(text: &str) -> Option<Vec<String>> {
    let numbers: Vec<_> = text.split('.').collect();
    if numbers.len() != Level::ALL.len() || text.contains('=') {
        return None;
    }
    Some(
        Level::ALL.iter().zip(numbers).map(|(level, number)| format!("{level}={number}")).collect(),
    )
}

/// Splits caps at their commas. A comma that follows no number is in the name of a domain, unless
/// it follows a level whose number is missing.
fn split_caps(text: &str) -> Vec<String> {
    let mut parts = Vec::<String>::new();
    for piece in text.split(',') {
        match parts.last_mut() {
            Some(part) if is_start_of_domain_name(part) => {
                part.push(',');
                part.push_str(piece);
            }
            _ => parts.push(piece.to_owned()),
        }
    }
    parts
}

fn is_start_of_domain_name(part: &str) -> bool {
    !part.is_empty() && !part.contains('=') && parse_level(part.trim()).is_err()
}
