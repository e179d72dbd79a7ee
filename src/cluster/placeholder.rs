//! The texts that lists have in place of a value.

/// What exports write for a blank cell.
const NOTHING: [&str; 7] = ["", "n/a", "null", "none", "nan", "(blank)", "(null)"];

/// The errors of spreadsheets that don't end like `#REF!` or `#NAME?`.
const NOT_FOUND: [&str; 6] = ["#n/a", "#na", "#nv", "#n/d", "#n/b", "#n/v"];

/// What people and other tools call a domain that they don't know, without punctuation.
const NAMES: &str = "default defaultrack dhcp missing na nil norack spare tba tbc tbd todo \
                     unassigned undefined unknown unknownrack unset unspecified";

/// A text in place of a value, in any letter case.
///
/// # Examples
///
/// ```
/// use meta0::input::Placeholder;
///
/// assert_eq!(Placeholder::of("N/A"), Some(Placeholder::Nothing));
/// assert_eq!(Placeholder::of("#REF!"), Some(Placeholder::FailedFormula));
/// assert_eq!(Placeholder::of("default-rack"), Some(Placeholder::Name));
/// assert_eq!(Placeholder::of("r1"), None);
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Placeholder {
    /// It means the same as a blank: `n/a`, `NULL`, `None`.
    Nothing,
    /// The error of a spreadsheet: `#N/A`, `#REF!`. There is a value, but it is unknown.
    FailedFormula,
    /// It can be a real name, but rarely is: `?`, `tbd`, `default`.
    Name,
}

impl Placeholder {
    /// The kind of a text without white space around it. `None` for a real value.
    #[must_use]
    pub fn of(text: &str) -> Option<Self> {
        let letters = || text.chars().filter(|letter| letter.is_alphanumeric());
        let is_name =
            |name: &str| letters().map(|letter| letter.to_ascii_lowercase()).eq(name.chars());
        if Self::is_nothing(text) {
            Some(Self::Nothing)
        } else if is_failed_formula(text) {
            Some(Self::FailedFormula)
        } else if letters().next().is_none()
            || (letters().all(char::is_alphabetic) && NAMES.split(' ').any(is_name))
        {
            Some(Self::Name)
        } else {
            None
        }
    }

    pub(super) fn is_nothing(text: &str) -> bool {
        NOTHING.iter().any(|word| text.eq_ignore_ascii_case(word))
    }
}

fn is_failed_formula(text: &str) -> bool {
    if let Some(code) = text.strip_prefix("Err:") {
        return code.parse::<u16>().is_ok();
    }
    // A second mark makes a comment of a row that begins with such an error.
    let has_one_mark = text.starts_with('#') && !text.starts_with("##");
    let is_one_word = has_one_mark && !text.contains(char::is_whitespace);
    is_one_word
        && (text.ends_with(['!', '?'])
            || NOT_FOUND.iter().any(|word| text.eq_ignore_ascii_case(word)))
}
