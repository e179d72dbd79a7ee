//! The width of the labels in a picture. The reader's font is unknown, so each estimate is for a wide
//! one, such as `DejaVu Sans`.

use std::borrow::Cow;

use unicode_width::UnicodeWidthChar;

use crate::text::words::escaped;

/// The space between a text and the left or right edge of its block, or another text.
pub(super) const MARGIN: u32 = 6;

#[derive(Debug, Clone, Copy)]
pub(super) enum Font {
    Plain,
    /// The larger and bold font of the outermost blocks.
    Heading,
}

impl Font {
    /// The CSS class.
    pub(super) const fn class(self) -> &'static str {
        match self {
            Self::Plain => "",
            Self::Heading => "name",
        }
    }

    /// The width of a text, in pixels.
    pub(super) fn width(self, text: &str) -> u32 {
        let tenths_of_letter = |letter: char| match letter {
            ' ' | '.' | ',' | ':' | '-' | 'i' | 'j' | 'l' => 45,
            'a'..='z' | '0'..='9' if !"mw".contains(letter) => 71,
            'A'..='Z' if !"MW".contains(letter) => 88,
            _ => {
                55 * (1 + u32::from(letter.width() > Some(0)) + u32::from(letter.width() > Some(1)))
            }
        };
        let tenths: u32 = text.chars().map(tenths_of_letter).sum();
        match self {
            Self::Plain => tenths.div_ceil(10),
            Self::Heading => (tenths * 4).div_ceil(30),
        }
    }

    /// The lines of a text in a block of this width.
    pub(super) fn wrapped(self, text: &str, block_width: u32) -> Vec<String> {
        let text = escaped(text);
        let fits = |line: &Cow<'_, str>| self.width(line) + 2 * MARGIN <= block_width;
        // No letter is narrower than 4 pixels.
        let mut versions =
            (1..=block_width as usize / 4).rev().map(|letters| textwrap::wrap(&text, letters));
        let lines = versions.find(|lines| lines.iter().all(fits)).unwrap_or_default();
        lines.into_iter().map(Cow::into_owned).collect()
    }

    /// A name, shortened until it fits into a block of this width.
    pub(super) fn fitted(self, name: &str, block_width: u32) -> String {
        const MAX_LETTERS: usize = 80;
        let mut versions = (2..=MAX_LETTERS).rev().map(|letters| clipped(name, letters));
        versions.find(|text| self.width(text) + 2 * MARGIN <= block_width).unwrap_or_default()
    }
}

/// Shortens a name in the middle, since its end distinguishes it from others.
pub(super) fn clipped(name: &str, max_letters: usize) -> String {
    let letters: Vec<_> = escaped(name).chars().collect();
    if letters.len() <= max_letters {
        return letters.into_iter().collect();
    }
    let end_length = max_letters / 2;
    let start_length = max_letters - end_length - 1;
    let start = &letters[..start_length];
    let end = &letters[letters.len() - end_length..];
    start.iter().chain(&['…']).chain(end).collect()
}
