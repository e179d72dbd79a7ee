//! Reads a document piece by piece, so that it is never in memory as a whole.
//!
//! The quick reader takes the whole entries of a piece. If the piece ends within an entry, this
//! entry moves to the front of the next piece. If an entry is longer than a piece, the piece grows.
//! So each byte is read once, except for those of such entries, which are read a few times.
//!
//! If the quick reader declines something, or a piece would grow too long, the thorough reader
//! continues from there, with the rest of the input as a whole. So nothing is read from the input
//! twice, and it need not be seekable.

use std::io::{self, Read};

use super::quick::QuickReader;
use super::seen_keys::SeenKeys;
use super::{Document, JsonError, thorough};

/// The factor by which a piece can grow.
const MAX_GROWTH: usize = 16;

/// Reads a document from an input, in pieces of `piece_size` bytes.
pub(super) fn read(mut input: impl Read, piece_size: usize) -> Result<Document, JsonError> {
    let mut reader = QuickReader::new(SeenKeys::new());
    let mut buffer = vec![0; piece_size];
    // The number of bytes at the start of the buffer that the reader has yet to accept.
    let mut pending = 0;
    loop {
        pending += fill(&mut input, &mut buffer[pending..])?;
        let is_last_piece = pending < buffer.len();
        let accepted = reader.feed(&buffer[..pending]);
        if is_last_piece && accepted == pending && reader.is_done() {
            return Ok(reader.document);
        }
        buffer.copy_within(accepted..pending, 0);
        pending -= accepted;

        // The quick reader stops alike at an incomplete entry and at an unusual one. If no more
        // text can follow, or the piece has its maximum size, the thorough reader decides.
        let is_stuck = accepted == 0;
        if is_last_piece || (is_stuck && pending >= MAX_GROWTH * piece_size) {
            buffer.truncate(pending);
            input.read_to_end(&mut buffer)?;
            return read_rest_thoroughly(reader, buffer);
        }
        if is_stuck {
            // The entry may be longer than the piece.
            buffer.resize(2 * pending, 0);
        }
    }
}

/// Reads the bytes of a document that the quick reader has not accepted.
fn read_rest_thoroughly(quick: QuickReader, rest: Vec<u8>) -> Result<Document, JsonError> {
    match String::from_utf8(rest) {
        Ok(text) => thorough::resume(quick, &text),
        Err(error) => {
            let offset = quick.offset + error.utf8_error().valid_up_to();
            Err(JsonError::Encoding { offset })
        }
    }
}

/// Reads until a piece is full or the input ends. `Read::read_to_end` would begin with small reads.
fn fill(input: &mut impl Read, piece: &mut [u8]) -> io::Result<usize> {
    let mut filled = 0;
    while filled < piece.len() {
        match input.read(&mut piece[filled..]) {
            Ok(0) => break,
            Ok(count) => filled += count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(filled)
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use proptest::prelude::*;

    use super::*;
    use crate::cluster::Digits;
    use crate::mapping::PrefixMapping;
    use crate::util::depth;

    /// An input that returns only a few bytes at a time.
    struct SlowInput<'a> {
        bytes: Cursor<&'a [u8]>,
        bytes_per_read: usize,
    }

    impl Read for SlowInput<'_> {
        fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
            let length = out.len().min(self.bytes_per_read);
            self.bytes.read(&mut out[..length])
        }
    }

    /// The mapping as JSON, or the error.
    fn outcome(read: Result<PrefixMapping, JsonError>) -> String {
        read.map_or_else(|error| format!("{error:?}"), |mapping| mapping.to_json())
    }

    fn read_whole(bytes: &[u8], digits: Digits) -> String {
        outcome(PrefixMapping::from_json(bytes, digits))
    }

    /// Entries with names of each kind, and tokens that are often next to them.
    const PARTS: [&str; 17] = [
        "\u{FEFF}",
        "{",
        "}",
        "[",
        "]",
        ",",
        "\"",
        ":",
        " ",
        "\n\t\r",
        "\"10.0.0.1:6001\"",
        "\"0000\":[\"a\"]",
        "\"00Ff\" : [ \"b\" , \"a\" ]",
        "\"00FF\":[\"a\"]",
        "\"8000\":[\"[2001:db8::1]:6001 long\"]",
        "\"0001\":[\"\\u0061\"]",
        "\"FFFF\":[\"é\"]",
    ];

    /// The text between entries.
    const COMMAS: [&str; 4] = [",", ",\n", " ,\r\n  ", "\n,"];

    fn document() -> impl Strategy<Value = Vec<u8>> {
        let part = prop_oneof![3 => 10..17_usize, 1 => 0..17_usize];
        let entries = prop::collection::vec(part, 0..9);
        let marked = |mark| if mark { "\u{FEFF}" } else { "" };
        let comma = prop::sample::select(&COMMAS);
        (any::<bool>(), comma, entries).prop_map(move |(mark, comma, entries)| {
            let entries: Vec<_> = entries.into_iter().map(|part| PARTS[part]).collect();
            format!("{}\n{{{}}}\n", marked(mark), entries.join(comma)).into()
        })
    }

    /// A piece that ends with the document says nothing about the end of the input.
    #[test]
    fn text_after_the_document_is_found_wherever_a_piece_ends() {
        let bytes = br#"{"0000":["a"]}   x"#;
        let digits = Digits::try_from(0).unwrap();
        for piece_size in 1..=bytes.len() {
            let document = read(&bytes[..], piece_size);
            let error = document.and_then(|document| document.into_mapping(digits));
            assert!(matches!(error, Err(JsonError::Trailing { offset: 17 })), "{piece_size}");
        }
    }

    proptest! {
        #![proptest_config(depth::core_config(4000))]

        #[test]
        fn a_piece_of_any_size_makes_no_difference(
            mut bytes in document(),
            edit in prop::option::of((any::<prop::sample::Index>(), any::<u8>())),
            piece_size in 1..80_usize,
            bytes_per_read in 1..20_usize,
            digits in 0..=4_u8,
        ) {
            if let Some((place, byte)) = edit {
                let place = place.index(bytes.len());
                bytes[place] = byte;
            }
            let digits = Digits::try_from(digits).unwrap();
            let input = SlowInput { bytes: Cursor::new(&bytes), bytes_per_read };
            let document = read(input, piece_size);
            let mapping = document.and_then(|document| document.into_mapping(digits));
            prop_assert_eq!(outcome(mapping), read_whole(&bytes, digits));
        }
    }
}
