//! Reads and decodes the text of a file, up to the maximum size of its kind.

use std::io::{self, Chain, Cursor, Read, Take};

use crate::input::kind::{Kind, Mistake};
use crate::input::not_json::Extent;

/// The number of bytes from which a file is recognized.
const START: usize = 64 << 10;

/// A text whose start has been read.
pub(crate) struct Text {
    kind: Kind,
    /// The bytes that were read, in UTF-8 without a byte order mark.
    start: Vec<u8>,
    /// The other bytes. The limit is one byte above the maximum size, so that larger files are
    /// noticed.
    rest: Take<Box<dyn Read>>,
}

/// The start of a text and the rest.
pub(crate) type Pieces = Chain<Cursor<Vec<u8>>, Take<Box<dyn Read>>>;

/// Why a text can't be read.
#[derive(Debug)]
pub(crate) enum Unread {
    Io(io::Error),
    Mistake(Mistake),
}

impl Text {
    /// Reads the start of an input. If that can't be the start of JSON, the text ends there, and
    /// the rest is not read. `size` is the size of the file, or 0 if it is unknown.
    pub(crate) fn open(input: Box<dyn Read>, size: u64, kind: Kind) -> Result<Self, Unread> {
        let limit = kind.megabytes * 1_000_000;
        let mut text = Self { kind, start: Vec::new(), rest: input.take(limit + 1) };
        let start = text.rest.by_ref().take(START as u64).read_to_end(&mut text.start);
        start.map_err(Unread::Io)?;
        if let Some(mistake) = no_text(&text.start) {
            return Err(Unread::Mistake(mistake));
        }
        let unit = utf16(&text.start);
        if unit.is_none() && !is_start_of_json(&text.start) {
            text.rest = (Box::new(io::empty()) as Box<dyn Read>).take(1);
        } else if size > limit {
            return Err(text.too_long());
        }
        if let Some(unit) = unit {
            text.read_rest()?;
            text.start = decode_utf16(&text.start, unit).map_err(Unread::Mistake)?.into_bytes();
        }
        if text.start.starts_with(BYTE_ORDER_MARK.as_bytes()) {
            text.start.drain(..BYTE_ORDER_MARK.len());
        }
        Ok(text)
    }

    /// Reads the whole text.
    pub(crate) fn whole(mut self) -> Result<String, Unread> {
        self.read_rest()?;
        String::from_utf8(self.start).map_err(|error| {
            let place = error.utf8_error().valid_up_to();
            Unread::Mistake(not_utf8(&error.into_bytes(), place))
        })
    }

    /// Reads the text in pieces. This doesn't check the maximum size, so the size has to be known.
    pub(crate) fn pieces(self) -> Pieces {
        Cursor::new(self.start).chain(self.rest)
    }

    fn read_rest(&mut self) -> Result<(), Unread> {
        self.rest.read_to_end(&mut self.start).map_err(Unread::Io)?;
        if self.rest.limit() == 0 { Err(self.too_long()) } else { Ok(()) }
    }

    fn too_long(&self) -> Unread {
        let what = format!("is larger than the limit of {} MB", self.kind.megabytes);
        let start = &self.start[..self.start.len().min(1000)];
        Unread::Mistake(Mistake::new(what, &String::from_utf8_lossy(start)))
    }
}

/// Whether these bytes can be the start of an object or an array.
fn is_start_of_json(start: &[u8]) -> bool {
    let text = match str::from_utf8(start) {
        Ok(text) => text,
        Err(error) if error.error_len().is_some() => return false,
        // The last character is incomplete.
        Err(error) => str::from_utf8(&start[..error.valid_up_to()]).unwrap_or_default(),
    };
    let text = text.trim_start_matches(BYTE_ORDER_MARK).trim_ascii_start();
    (text.is_empty() || text.starts_with(['{', '[']))
        && matches!(Extent::of(text), Extent::Whole | Extent::Truncated)
}

const BYTE_ORDER_MARK: &str = "\u{FEFF}";

/// Converts two bytes to a unit of UTF-16, by their byte order.
type Unit = fn([u8; 2]) -> u16;

/// The byte order of a text in UTF-16. `None` for any other text.
///
/// JSON begins with an ASCII character, so this works without a byte order mark too.
fn utf16(start: &[u8]) -> Option<Unit> {
    match start {
        [0xFF, 0xFE, ..] | [b'\t'..=b'~', 0, ..] => Some(u16::from_le_bytes),
        [0xFE, 0xFF, ..] | [0, b'\t'..=b'~', ..] => Some(u16::from_be_bytes),
        _ => None,
    }
}

/// Recognizes files that are not text in UTF-8 or UTF-16.
fn no_text(start: &[u8]) -> Option<Mistake> {
    let compressed =
        |name, advice| Some(Mistake::new(format!("is compressed with {name}"), "").advice(advice));
    match start {
        [0x1F, 0x8B, ..] => compressed("gzip", "`gzip -dc` prints its content"),
        [0x28, 0xB5, 0x2F, 0xFD, ..] => compressed("zstd", "`zstd -dc` prints its content"),
        [0xFD, b'7', b'z', b'X', b'Z', ..] => compressed("xz", "`xz -dc` prints its content"),
        [b'B', b'Z', b'h', b'1'..=b'9', ..] => {
            compressed("bzip2", "`bzip2 -dc` prints its content")
        }
        [0x04, 0x22, 0x4D, 0x18, ..] => compressed("lz4", "`lz4 -dc` prints its content"),
        [b'P', b'K', 3, 4, ..] => Some(Mistake::new("is a ZIP archive or a spreadsheet", "")),
        [0xFF, 0xFE, 0, 0, ..]
        | [0, 0, 0xFE, 0xFF, ..]
        | [b'\t'..=b'~', 0, 0, 0, ..]
        | [0, 0, 0, b'\t'..=b'~', ..] => {
            Some(Mistake::new("is text in UTF-32", "").advice("save it in UTF-8"))
        }
        _ => None,
    }
}

fn decode_utf16(bytes: &[u8], unit: Unit) -> Result<String, Mistake> {
    let (pairs, odd) = bytes.as_chunks();
    let text: Result<String, _> = char::decode_utf16(pairs.iter().copied().map(unit)).collect();
    let text = text.ok().filter(|_| odd.is_empty());
    text.ok_or_else(|| Mistake::new("is damaged UTF-16 text", ""))
}

fn not_utf8(bytes: &[u8], place: usize) -> Mistake {
    if bytes.contains(&0) {
        return Mistake::new("is binary, not text", "");
    }
    let what = format!("is not UTF-8 at byte {place}: it may be Windows-1252 or Latin-1");
    Mistake::new(what, &String::from_utf8_lossy(bytes)).advice("save it in UTF-8")
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::rc::Rc;

    use super::*;

    /// Repeats a text without an end, and counts what was read.
    struct Endless(&'static [u8], Rc<Cell<usize>>);

    impl Read for Endless {
        fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
            let mut endless = self.0.iter().cycle().skip(self.1.get() % self.0.len());
            out.fill_with(|| *endless.next().unwrap());
            self.1.set(self.1.get() + out.len());
            Ok(out.len())
        }
    }

    /// What is said of an endless input, and how much of it was read.
    fn endless(text: &'static [u8], size: u64) -> (Option<String>, usize) {
        let count = Rc::new(Cell::new(0));
        let input = Box::new(Endless(text, Rc::clone(&count)));
        let read = Text::open(input, size, Kind::RULES).and_then(Text::whole);
        let mistake = match read {
            Err(Unread::Mistake(mistake)) => Some(mistake.what),
            _ => None,
        };
        (mistake, count.get())
    }

    #[test]
    fn no_more_is_read_than_a_kind_may_have() {
        let too_long = Some("is larger than the limit of 10 MB".to_owned());
        for text in [&b"[ "[..], b" ", b"{\0\n\0"] {
            let (mistake, count) = endless(text, 0);
            assert_eq!(mistake, too_long);
            assert!((10_000_000..=10_000_001).contains(&count), "{count}");
        }
        let (mistake, count) = endless(b"[ ", 10_000_001);
        assert_eq!((mistake, count), (too_long, START));
    }

    #[test]
    fn what_cannot_become_json_is_read_no_further() {
        for text in [&b"y\n"[..], b"\0", b"{\"\xE9", b"{\n", b"{} ", b"\"a\",\"b\"\n"] {
            let (mistake, count) = endless(text, u64::MAX);
            let is_too_long = mistake.is_some_and(|mistake| mistake.contains("larger"));
            assert!(!is_too_long && count <= START, "{count}");
        }
    }

    #[test]
    fn what_is_no_text_is_named() {
        for (bytes, wanted) in [
            (&b"\x1F\x8B\x08\0"[..], "gzip"),
            (b"BZh91AY", "bzip2"),
            (b"PK\x03\x04", "spreadsheet"),
            (b"\xFF\xFE\0\0{\0\0\0", "UTF-32"),
            (b"\0\0\0{\0\0\0}", "UTF-32"),
            (b"{\0}", "UTF-16"),
            (b"{\0\0\xD8", "UTF-16"),
            (b"[\"caf\xE9\"]", "byte 5"),
            (b"\x7FELF\0\xFF", "binary"),
        ] {
            let read = Text::open(Box::new(bytes), 0, Kind::RULES).and_then(Text::whole);
            let Err(Unread::Mistake(found)) = read else { panic!("{wanted}") };
            assert!(found.what.contains(wanted), "{}", found.what);
        }
    }
}
