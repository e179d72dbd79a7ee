//! Makes text from documents safe for messages.

use std::fmt::{self, Write};

/// Prints a text with harmless escapes in place of control characters and of invisible marks that
/// change the direction of writing, such as `\n` and `\u{202e}`.
///
/// Addresses come from dumps. An address with a line break could forge a line of a report. Text
/// that is already escaped stays as it is.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Shown<'a>(pub(crate) &'a str);

impl fmt::Display for Shown<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.chars().try_for_each(|letter| match letter {
            '"' | '\'' | '\\' => f.write_char(letter),
            _ => letter.escape_debug().fmt(f),
        })
    }
}
