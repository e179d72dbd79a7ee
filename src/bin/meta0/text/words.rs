//! Numbers and names in sentences and in commands.

use std::ffi::OsStr;
use std::fmt::Display;
use std::num::NonZeroU16;
use std::path::{MAIN_SEPARATOR, Path};

use itertools::Itertools;
pub(crate) use meta0::reports::service_label;

// The messages of the library count in the same way.
#[path = "../../../util/counts.rs"]
mod counts;

pub(crate) use self::counts::{grouped, plural};
use meta0::{Base, Level, Rules};

/// The number of characters that the first line of a report should have at most.
const MAX_HEADLINE_LENGTH: usize = 105;

/// Returns `long` if it fits into the first line of a report after the verdict, and else `short`.
pub(crate) fn fitting(long: String, short: impl Into<String>) -> String {
    let room = MAX_HEADLINE_LENGTH - "PLANNED: ".len();
    if long.chars().count() <= room { long } else { short.into() }
}

/// Escapes control characters and invisible marks, such as `\n` and `\u{202e}`. Otherwise a name in
/// an input file could forge a line of a report. Escaping a text twice doesn't change it again.
pub(crate) fn escaped(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            // These stay as they are, so that a second pass doesn't escape an escape.
            '"' | '\'' | '\\' => safe.push(letter),
            _ => safe.extend(letter.escape_debug()),
        }
    }
    safe
}

/// A number with the words that agree with it: `1 base is`, `10,923 bases are`.
pub(crate) fn agree(count: impl TryInto<u64>, singular: &str, plural: &str) -> String {
    let count = count.try_into().unwrap_or(u64::MAX);
    let words = if count == 1 { singular } else { plural };
    format!("{} {words}", grouped(count))
}

/// The text for a number, or nothing for 0.
pub(crate) fn if_any<N: Copy + Default + PartialEq>(
    count: N,
    text: impl FnOnce(N) -> String,
) -> String {
    if count == N::default() { String::new() } else { text(count) }
}

/// The prefixes of the first bases of a list.
pub(crate) fn first_bases(bases: &[Base]) -> String {
    first_names(bases.iter().map(|base| base.first_prefix()))
}

/// The number of some bases with the words that agree with it, and the first bases: `2 bases are
/// dead (0A00, 0B00)`. `None` if there is no base.
pub(crate) fn some_bases(bases: &[Base], singular: &str, plural: &str) -> Option<String> {
    if bases.is_empty() {
        return None;
    }
    Some(format!("{} ({})", agree(bases.len(), singular, plural), first_bases(bases)))
}

/// The first names of a list: `a, b, c, d and 4 more`.
pub(crate) fn first_names(
    names: impl IntoIterator<Item: Display, IntoIter: ExactSizeIterator>,
) -> String {
    first_n(4, names.into_iter())
}

/// Up to `limit` names of a list, and the number of the others. Control characters are escaped.
pub(crate) fn first_n(limit: usize, names: impl ExactSizeIterator<Item: Display>) -> String {
    let omitted = names.len().saturating_sub(limit);
    let shown: Vec<_> = names.take(limit).map(|name| escaped(&name.to_string())).collect();
    let list = shown.join(", ");
    if omitted == 0 { list } else { format!("{list} and {} more", grouped(omitted)) }
}

/// The value of `--at-most` for the caps of some rules and of named domains: `site=2,backup=1`.
pub(crate) fn caps_text<'a>(
    rules: Rules,
    named: impl IntoIterator<Item = (&'a str, NonZeroU16)>,
) -> String {
    let levels =
        Level::ALL.into_iter().filter_map(|level| Some((level, Some(rules.get_at_most(level)?))));
    joined_caps(levels, named)
}

/// The value of `--at-most` for pairs of a level or a domain and its cap, quoted for a shell.
pub(crate) fn joined_caps(
    levels: impl IntoIterator<Item = (Level, Option<u16>)>,
    named: impl IntoIterator<Item = (impl Display, impl Display)>,
) -> String {
    let levels = levels.into_iter().map(|(level, cap)| match cap {
        Some(cap) => format!("{level}={cap}"),
        None => format!("{level}=auto"),
    });
    let named = named.into_iter().map(|(name, cap)| format!("{name}={cap}"));
    let caps: Vec<_> = levels.chain(named).collect();
    let text = caps.join(",");

    let is_plain =
        text.chars().all(|letter| letter.is_ascii_alphanumeric() || "=,.-_".contains(letter));
    if is_plain { text } else { quoted(text) }
}

/// A key that sorts names as people do: `h9` before `h10`, and the parts of a location in turn.
pub(crate) fn natural_key(name: &str) -> Vec<u8> {
    let mut key = Vec::with_capacity(name.len() + 8);
    // Each chunk is a whole number, or one other byte.
    for chunk in name.as_bytes().chunk_by(|a, b| a.is_ascii_digit() && b.is_ascii_digit()) {
        match chunk {
            // The end of a part sorts before any continuation: `r1.h1` before `r1-b.h1`.
            [b'.'] => key.push(0),
            [b'0'..=b'9', ..] => {
                let leading_zeros = chunk.iter().take_while(|&&digit| digit == b'0').count();
                let digits = &chunk[leading_zeros..];
                // Against other characters, a number sorts like a digit. Among numbers, the
                // length decides first, and then the digits.
                key.push(b'0');
                key.push(u8::try_from(digits.len()).unwrap_or(u8::MAX));
                key.extend(digits);
            }
            _ => key.extend(chunk),
        }
    }
    key
}

/// Names in the order of [`natural_key`].
pub(crate) fn sorted_names<T: AsRef<str>>(names: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut names = Vec::from_iter(names);
    names.sort_by_cached_key(|name| natural_key(name.as_ref()));
    names
}

/// A text that a shell reads as one word, unchanged.
pub(crate) fn quoted(word: impl AsRef<OsStr>) -> String {
    let word = word.as_ref();
    if let Some(text) = word.to_str()
        && escaped(text) == text
        && let Ok(quoted) = shlex::try_quote(text)
    {
        // cmd.exe knows only double quotes. Within them, a Unix shell still reads these characters.
        let is_literal = !text.contains(['"', '$', '`', '\\', '!']);
        return if quoted != text && is_literal {
            format!("\"{text}\"")
        } else {
            quoted.into_owned()
        };
    }
    // Reports escape control characters, and a shell reads escapes only in this kind of quotes.
    format!("$'{}'", word.as_encoded_bytes().escape_ascii())
}

/// Quotes a path for a shell. A leading dash gets `./`, so that it doesn't look like an option.
pub(crate) fn quoted_path(path: &Path) -> String {
    let is_like_option = path.as_os_str().as_encoded_bytes().starts_with(b"-");
    let path = if is_like_option { &Path::new(".").join(path) } else { path };
    // Windows accepts slashes too, and shells disagree on how to quote a backslash.
    match path.to_str() {
        Some(text) => quoted(text.replace(MAIN_SEPARATOR, "/")),
        None => quoted(path),
    }
}

/// Quotes the name of a service or location as an argument. A leading dash gets a blank, so that it
/// doesn't look like an option. Names are trimmed, and unlike `--`, this lets options follow.
pub(crate) fn quoted_name(name: &str) -> String {
    if name.starts_with('-') { quoted(format!(" {name}")) } else { quoted(name) }
}

/// An option with its value, for a shell: `--drain "rack 1"`.
pub(crate) fn quoted_option(option: &str, value: &str) -> String {
    let separator = if value.starts_with('-') { '=' } else { ' ' };
    format!("{option}{separator}{}", quoted(value))
}

/// An option once for each value, quoted for a shell.
pub(crate) fn repeated_option(option: &str, values: impl IntoIterator<Item: AsRef<str>>) -> String {
    values.into_iter().map(|value| quoted_option(option, value.as_ref())).join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digits_are_grouped_by_three() {
        let numbers = [0, 999, 1_000, 10_023, 1_234_567];
        assert_eq!(numbers.map(grouped), ["0", "999", "1,000", "10,023", "1,234,567"]);
    }

    #[test]
    fn numbers_in_names_sort_by_value() {
        let sorted = ["r1.h2", "r1.h09", "r1.h10", "r1.ha", "r1-b.h1", "r2.h1", "r10.h1"];
        assert!(sorted.is_sorted_by_key(|name| natural_key(name)));
    }

    #[test]
    fn only_words_that_a_shell_would_change_are_quoted() {
        assert_eq!(quoted("10.0.0.1:6111"), "10.0.0.1:6111");
        assert_eq!(quoted("h{1,2}"), r#""h{1,2}""#);
        assert_eq!(quoted("a $b"), "'a $b'");
        assert_eq!(quoted("a\n'b"), r"$'a\n\'b'");
        assert_eq!(quoted_option("--drain", "-a"), "--drain=-a");
        assert_eq!(quoted_path(Path::new("-a")), "./-a");
        assert_eq!(quoted_path(&Path::new("a b").join("c")), r#""a b/c""#);
    }
}
