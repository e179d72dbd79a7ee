//! `read_json`, and errors in long documents.

use std::assert_matches;
use std::error::Error as _;
use std::io::{self, Cursor, Read};

use itertools::Itertools;
use meta0::parts::JsonError;
use meta0::{Base, Digits, PrefixMapping};

/// An input that gives at most 7 bytes at a time.
struct SlowInput<'a> {
    text: Cursor<&'a str>,
    /// Reading fails from this offset on.
    fails_at: u64,
}

impl Read for SlowInput<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.text.position() >= self.fails_at {
            return Err(io::Error::other("the disk is gone"));
        }
        let length = buffer.len().min(7);
        self.text.read(&mut buffer[..length])
    }
}

/// A document with all 65,536 prefixes, a few of which have a long address. `last_value` is the
/// text after the last key.
fn long_document(last_value: &str) -> String {
    let long_address = "x".repeat(200);
    let addresses = |base: Base| match base.index() % 1_000 {
        7 => format!("\"a\",\"{long_address}\""),
        number => format!("\"{number}\", \"é\""),
    };
    let all_but_last = Digits::MAX.bases().take(65_535);
    let entries = all_but_last.map(|base| format!("\"{base}\":[{}],\n", addresses(base))).join("");
    format!("\u{FEFF}{{{entries}\"FFFF\":{last_value}}}\n")
}

#[test]
fn offsets_count_from_the_initial_position_of_the_input() {
    let mut input = Cursor::new("skipped {\"0000\":7}");
    input.set_position(8);
    let error = PrefixMapping::read_json(&mut input, Digits::MAX).unwrap_err();
    assert_eq!(
        error.to_string(),
        "key \"0000\" has a number at byte 8: expected an array of addresses"
    );
}

#[test]
fn a_failing_input_gives_an_io_error() {
    let text = long_document("[]");
    for offset in [0, 100_000] {
        let input = SlowInput { text: Cursor::new(&text), fails_at: offset };
        let error = PrefixMapping::read_json(input, Digits::MAX).unwrap_err();
        assert_matches!(error, JsonError::Io { .. });
        assert_eq!(error.to_string(), "the mapping can't be read");
        assert_eq!(error.source().unwrap().to_string(), "the disk is gone");
    }
}

#[test]
fn invalid_utf8_is_reported_before_any_other_error() {
    for (bytes, offset) in [(&b"{7\xFF"[..], 2), (b"\xEF\xBB", 0), (b"{\"0000\":[\"\xC3\"]}", 10)] {
        let message = format!("the mapping is not UTF-8 at byte {offset}");
        assert_eq!(PrefixMapping::read_json(bytes, Digits::MAX).unwrap_err().to_string(), message);
        assert_eq!(PrefixMapping::from_json(bytes, Digits::MAX).unwrap_err().to_string(), message);
    }
}

#[test]
fn a_repeated_key_at_the_end_names_its_first_occurrence_near_the_start() {
    let text = long_document("[\"a\"],\n\"00aF\":[]");
    let error = PrefixMapping::read_json(text.as_bytes(), Digits::MAX).unwrap_err();
    let JsonError::RepeatedKey { offset, key, first_offset, first } = error else {
        panic!("expected a repeated key: {error}");
    };
    assert_eq!(&*key, "00aF");
    assert_eq!(&*first, "00AF");
    assert!(first_offset < 10_000, "{first_offset}");
    assert!(offset > 1_000_000, "{offset}");
}

#[test]
fn a_syntax_error_at_the_end_has_its_offset_and_its_key() {
    let text = long_document("[\"a\"");
    let error = PrefixMapping::read_json(text.as_bytes(), Digits::MAX).unwrap_err();
    assert_eq!(error.source().unwrap().to_string(), "expected `,` or `]`");
    assert_eq!(error.offset(), Some(text.len() - 2));
    assert_eq!(error.key(), Some("FFFF"));
}
