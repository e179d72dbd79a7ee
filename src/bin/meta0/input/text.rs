//! The kinds of input files, and the decoding of their text up to a maximum size.

use std::collections::BTreeMap;
use std::io::{self, Chain, Cursor, Read, Take};

use meta0::Prefix;
use meta0::files::RulesFile;
use serde_json::Value;
use serde_json::value::RawValue;

use crate::input::not_json::{JsonState, START, WrongContent};
use crate::input::rows;

type Keys<'a> = BTreeMap<String, &'a RawValue>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FileKind {
    pub(crate) name: &'static str,
    /// The maximum size of a file, in MB. `meta0 --help` lists these numbers.
    ///
    /// It is twice the size of the largest file in UTF-8, since UTF-16 takes twice the space.
    megabytes: u64,
    /// A hint that says where to get such a file.
    pub(crate) source: &'static str,
    /// A hint that says which option or command takes such a file.
    usage: &'static str,
}

impl FileKind {
    pub(crate) const SERVICES: Self = Self {
        name: "a list of services",
        // 65,535 services of 750 bytes.
        megabytes: 100,
        source: concat!(
            "`openio cluster list meta1 -f json` prints such a list\n",
            "or save a spreadsheet as CSV, with the header address,location\n",
            r#"or write it by hand: [{"address": "10.0.0.1:6111", "location": "dc.r1.h1.d1"}]"#
        ),
        usage: "use it with --services",
    };
    pub(crate) const MAPPING: Self = Self {
        name: "a mapping",
        // 65,536 prefixes of 30 addresses, or of 15 long ones on a line each.
        megabytes: 200,
        source: "`openio directory dump` prints such a mapping",
        usage: "use it with --mapping",
    };
    pub(crate) const RULES: Self = Self {
        name: "a rules file",
        // The names of all services and bases.
        megabytes: 10,
        source: "`meta0 rules` prints such a file",
        usage: "use it with --rules",
    };
    pub(crate) const SCENARIO: Self = Self {
        name: "a scenario",
        // Services and a mapping.
        megabytes: 300,
        source: "`meta0 scenario --help` has the keys and an example",
        usage: "use it with `meta0 scenario`",
    };
    pub(crate) const PLAN: Self = Self {
        name: "a plan",
        // Five replicas of each base move, with 1.6 KB of steps each.
        megabytes: 1000,
        source: "`meta0 rebalance --plan FILE` writes such a plan",
        usage: "use it with `meta0 plan`",
    };

    pub(super) const fn max_bytes(self) -> u64 {
        self.megabytes * 1_000_000
    }

    /// Whether a file of this kind can begin with these bytes.
    fn may_begin(self, start: &[u8]) -> bool {
        is_start_of_json(start)
            || (self == Self::SERVICES
                && rows::has_header(
                    String::from_utf8_lossy(start).trim_start_matches(BYTE_ORDER_MARK),
                ))
    }

    /// Recognizes a JSON document that is not of this kind.
    pub(crate) fn mistaken_for(self, text: &str) -> Option<WrongContent> {
        // An array has no keys.
        let keys: Keys<'_> = serde_json::from_str(text).unwrap_or_default();
        let has = |names: [&str; 2]| names.iter().all(|name| keys.contains_key(*name));
        if has(["command", "ok"]) {
            return Some(WrongContent::new("is a report of meta0", text));
        }
        if has(["ok", "error"]) {
            return Some(WrongContent::new("is an error message of meta0", text));
        }
        if has(["status", "message"]) {
            return Some(WrongContent::new("is an error message of a server", text));
        }
        let found = Self::detect(text, &keys)?;
        if found == self {
            return None;
        }
        Some(WrongContent::new(format!("is {}", found.name), text).advice(found.usage))
    }

    /// Guesses the kind of a document. `keys` are its entries, if it is an object.
    fn detect(text: &str, keys: &Keys<'_>) -> Option<Self> {
        if let Some(entries) = text.trim_start().strip_prefix('[') {
            // The other entries may not fit into memory.
            let first = serde_json::Deserializer::from_str(entries).into_iter().next()?.ok()?;
            is_service(&first).then_some(Self::SERVICES)
        } else if keys.contains_key("digest") {
            Some(Self::PLAN)
        } else if keys.contains_key("rounds") {
            Some(Self::SCENARIO)
        } else if keys.keys().any(|key| key.parse::<Prefix>().is_ok()) {
            Some(Self::MAPPING)
        } else if keys.iter().any(|(key, value)| is_rule(key, value)) {
            Some(Self::RULES)
        } else {
            None
        }
    }
}

/// Whether an object has an address, under its key in any of the formats of a list.
fn is_service(entry: &Keys<'_>) -> bool {
    ["addr", "Addr", "Id", "address"].iter().any(|key| entry.contains_key(*key))
}

/// Whether a rules file could have only this entry.
fn is_rule(key: &str, value: &RawValue) -> bool {
    let object = format!("{{{}:{value}}}", Value::from(key));
    serde_json::from_str::<RulesFile>(&object).is_ok()
}

/// A text whose start has been read.
pub(crate) struct Decoder {
    kind: FileKind,
    /// The bytes that were read, in UTF-8 without a byte order mark.
    start: Vec<u8>,
    /// The other bytes. The limit is one byte above the maximum size, so that larger files are
    /// noticed.
    rest: Take<Box<dyn Read>>,
}

/// The start of a text and the rest.
pub(crate) type Pieces = Chain<Cursor<Vec<u8>>, Take<Box<dyn Read>>>;

/// Why a text can't be read.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub(crate) enum ReadError {
    Io(#[from] io::Error),
    WrongContent(#[from] WrongContent),
}

impl Decoder {
    /// Reads the start of an input. If no such file can begin like this, the text ends there, and
    /// the rest is not read. `size` is the size of the file, or 0 if it is unknown.
    pub(crate) fn open(input: Box<dyn Read>, size: u64, kind: FileKind) -> Result<Self, ReadError> {
        let limit = kind.max_bytes();
        let mut decoder = Self { kind, start: Vec::new(), rest: input.take(limit + 1) };
        decoder.rest.by_ref().take(START as u64).read_to_end(&mut decoder.start)?;
        if let Some(mistake) = detect_non_text(&decoder.start) {
            return Err(ReadError::WrongContent(mistake));
        }

        let byte_order = utf16(&decoder.start);
        if byte_order.is_none() && !kind.may_begin(&decoder.start) {
            // The limit stays above 0, which would mean that the text is too long.
            let nothing: Box<dyn Read> = Box::new(io::empty());
            decoder.rest = nothing.take(1);
        } else if size > limit {
            return Err(decoder.too_long());
        }

        if let Some(byte_order) = byte_order {
            decoder.read_rest()?;
            decoder.start = decode_utf16(&decoder.start, byte_order)?.into_bytes();
        }
        if decoder.start.starts_with(BYTE_ORDER_MARK.as_bytes()) {
            decoder.start.drain(..BYTE_ORDER_MARK.len());
        }
        Ok(decoder)
    }

    /// Reads the whole text.
    pub(crate) fn read_all(mut self) -> Result<String, ReadError> {
        self.read_rest()?;
        String::from_utf8(self.start).map_err(|error| {
            let place = error.utf8_error().valid_up_to();
            ReadError::WrongContent(not_utf8(&error.into_bytes(), place))
        })
    }

    /// A reader of the text. It doesn't check the maximum size, so use it only if [`Self::open`]
    /// got the size.
    pub(crate) fn pieces(self) -> Pieces {
        Cursor::new(self.start).chain(self.rest)
    }

    fn read_rest(&mut self) -> Result<(), ReadError> {
        self.rest.read_to_end(&mut self.start)?;
        if self.rest.limit() == 0 { Err(self.too_long()) } else { Ok(()) }
    }

    fn too_long(&self) -> ReadError {
        let what = format!("is larger than the limit of {} MB", self.kind.megabytes);
        let start = &self.start[..self.start.len().min(1000)];
        ReadError::WrongContent(WrongContent::new(what, &String::from_utf8_lossy(start)))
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
        && matches!(JsonState::new(text), JsonState::Complete | JsonState::Truncated)
}

pub(super) const BYTE_ORDER_MARK: &str = "\u{FEFF}";

/// Converts two bytes to a unit of UTF-16, by their byte order.
pub(super) type ByteOrder = fn([u8; 2]) -> u16;

/// The byte order of a text in UTF-16. `None` for any other text.
///
/// JSON begins with an ASCII character, so this works without a byte order mark too.
pub(super) fn utf16(start: &[u8]) -> Option<ByteOrder> {
    match start {
        [0xFF, 0xFE, ..] | [b'\t'..=b'~', 0, ..] => Some(u16::from_le_bytes),
        [0xFE, 0xFF, ..] | [0, b'\t'..=b'~', ..] => Some(u16::from_be_bytes),
        _ => None,
    }
}

/// Recognizes files that are not text in UTF-8 or UTF-16.
pub(super) fn detect_non_text(start: &[u8]) -> Option<WrongContent> {
    let compressed = |name, advice| {
        Some(WrongContent::new(format!("is compressed with {name}"), "").advice(advice))
    };
    match start {
        [0x1F, 0x8B, ..] => compressed("gzip", "`gzip -dc` prints its content"),
        [0x28, 0xB5, 0x2F, 0xFD, ..] => compressed("zstd", "`zstd -dc` prints its content"),
        [0xFD, b'7', b'z', b'X', b'Z', ..] => compressed("xz", "`xz -dc` prints its content"),
        [b'B', b'Z', b'h', b'1'..=b'9', ..] => {
            compressed("bzip2", "`bzip2 -dc` prints its content")
        }
        [0x04, 0x22, 0x4D, 0x18, ..] => compressed("lz4", "`lz4 -dc` prints its content"),
        [b'P', b'K', 3, 4, ..] => Some(WrongContent::new("is a ZIP archive or a spreadsheet", "")),
        [0xFF, 0xFE, 0, 0, ..]
        | [0, 0, 0xFE, 0xFF, ..]
        | [b'\t'..=b'~', 0, 0, 0, ..]
        | [0, 0, 0, b'\t'..=b'~', ..] => {
            Some(WrongContent::new("is text in UTF-32", "").advice("save it in UTF-8"))
        }
        _ => None,
    }
}

fn decode_utf16(bytes: &[u8], byte_order: ByteOrder) -> Result<String, WrongContent> {
    let (pairs, odd_byte) = bytes.as_chunks();
    let units = pairs.iter().copied().map(byte_order);
    match char::decode_utf16(units).collect() {
        Ok(text) if odd_byte.is_empty() => Ok(text),
        _ => Err(WrongContent::new("is damaged UTF-16 text", "")),
    }
}

fn not_utf8(bytes: &[u8], place: usize) -> WrongContent {
    if bytes.contains(&0) {
        return WrongContent::new("is binary, not text", "");
    }
    let what = format!("is not UTF-8 at byte {place}: it may be Windows-1252 or Latin-1");
    WrongContent::new(what, &String::from_utf8_lossy(bytes)).advice("save it in UTF-8")
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::rc::Rc;

    use super::*;

    /// Repeats a text without an end, and counts what was read.
    struct Endless {
        text: &'static [u8],
        count: Rc<Cell<usize>>,
    }

    impl Read for Endless {
        fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
            let mut endless = self.text.iter().cycle().skip(self.count.get() % self.text.len());
            out.fill_with(|| *endless.next().unwrap());
            self.count.set(self.count.get() + out.len());
            Ok(out.len())
        }
    }

    /// The error for an endless input, and the number of bytes that were read.
    fn endless(text: &'static [u8], size: u64) -> (Option<String>, usize) {
        let count = Rc::new(Cell::new(0));
        let input = Box::new(Endless { text, count: Rc::clone(&count) });
        let read = Decoder::open(input, size, FileKind::RULES).and_then(Decoder::read_all);
        let mistake = match read {
            Err(ReadError::WrongContent(mistake)) => Some(mistake.what),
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
            let read =
                Decoder::open(Box::new(bytes), 0, FileKind::RULES).and_then(Decoder::read_all);
            let Err(ReadError::WrongContent(found)) = read else { panic!("{wanted}") };
            assert!(found.what.contains(wanted), "{}", found.what);
        }
    }

    #[test]
    fn answers_that_are_no_file_are_named() {
        for (text, what) in [
            (r#"{"status": 503, "message": "no meta0"}"#, "is an error message of a server"),
            (r#"{"ok": false, "error": {}}"#, "is an error message of meta0"),
            (r#"{"command": "check", "ok": true}"#, "is a report of meta0"),
        ] {
            let found = FileKind::MAPPING.mistaken_for(text).unwrap();
            assert_eq!(found.what, what);
        }
        assert!(FileKind::MAPPING.mistaken_for(r#"[{"status": 200}]"#).is_none());
    }
}
