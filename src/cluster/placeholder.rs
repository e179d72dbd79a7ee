//! The texts that lists have in place of a value.

/// What exports write for a blank cell.
const NOTHING: [&str; 7] = ["", "n/a", "null", "none", "nan", "(blank)", "(null)"];

/// The errors of spreadsheets that don't end like `#REF!` or `#NAME?`.
const NOT_FOUND: [&str; 6] = ["#n/a", "#na", "#nv", "#n/d", "#n/b", "#n/v"];

/// What people and other tools call a domain that they don't know, in lower case and without punctuation.
const NAMES: &str = "blank default dhcp empty missing na nan nil none norack notapplicable \
                     notassigned notavailable notfound notset novalue null spare tba tbc tbd todo \
                     unassigned undefined unknown unset unspecified";

/// The words that can stand before or after `default` and `unknown`, as in `default-rack`.
const KINDS: [&str; 6] = ["site", "dc", "datacenter", "zone", "rack", "host"];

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
    /// It can be a real name, but rarely is: `?`, `tbd`, `<none>`, `default-rack`.
    Name,
}

impl Placeholder {
    /// The kind of a text without white space around it. `None` for a real value.
    #[must_use]
    pub fn of(text: &str) -> Option<Self> {
        if Self::is_nothing(text) {
            Some(Self::Nothing)
        } else if is_failed_formula(text) {
            Some(Self::FailedFormula)
        } else if is_name(text) {
            Some(Self::Name)
        } else {
            None
        }
    }

    pub(super) fn is_nothing(text: &str) -> bool {
        NOTHING.iter().any(|word| text.eq_ignore_ascii_case(word))
    }
}

fn is_name(text: &str) -> bool {
    if text.contains(char::is_numeric) {
        return false;
    }
    let letters = text.to_lowercase().replace(|letter: char| !letter.is_alphabetic(), "");
    let without_kind = |kind| letters.strip_suffix(kind).or_else(|| letters.strip_prefix(kind));
    let mut adjectives = KINDS.into_iter().filter_map(without_kind);
    let is_listed = NAMES.split(' ').any(|name| name == letters)
        || adjectives.any(|adjective| matches!(adjective, "default" | "unknown"));
    // Spreadsheets translate `#N/A`, as to `#YOK`. Databases export a null as `\N`.
    let is_code = (text.starts_with('#') && letters.chars().count() > 1) || text == "\\N";
    letters.is_empty() || is_listed || is_code
}

fn is_failed_formula(text: &str) -> bool {
    if let Some((word, code)) = text.split_once(':')
        && word.eq_ignore_ascii_case("err")
    {
        return code.parse::<u16>().is_ok();
    }
    // A second mark makes a comment of a row that begins with such an error.
    let has_one_mark = text.starts_with('#') && !text.starts_with("##");
    let is_one_word = has_one_mark && !text.contains(char::is_whitespace);
    is_one_word
        && (text.ends_with(['!', '?'])
            || NOT_FOUND.iter().any(|word| text.eq_ignore_ascii_case(word)))
}
