//! Lists of containers, one on each line. They can be too long for memory.

use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Cursor, Read, Seek, Write};
use std::iter::{self, Peekable};
use std::sync::{Arc, OnceLock};

use meta0::meta2::Container;

use super::Input;
use super::not_json::shortened;
use super::text::{BYTE_ORDER_MARK, ByteOrder, detect_non_text, utf16};
use crate::failure::{Failure, Kind};
use crate::text::words::{escaped, grouped};

/// The maximum number of bytes in a line. The names of OpenIO are much shorter.
const LINE: usize = 4096;

/// The number of bytes of a list that stay in memory.
const IN_MEMORY: usize = 1 << 20;

const ONE_ON_EACH_LINE: &str =
    "write one container on each line, and begin a title or a comment with #";

/// The hints for a list of all containers, one on each line.
pub(crate) const ALL_CONTAINERS: &str = "\
    `openio account list --full --sharding-accounts -c Name > accounts.txt && \
    xargs -a accounts.txt -d '\\n' -I{} openio container list --full --region REGION -c CID \
    --oio-account={} > listed.txt && test -s listed.txt && mv listed.txt all.txt` \
    lists the containers that the account service knows\n\
    up to OpenIO 7, which lacks some of these options, use `openio account list -f value > \
    accounts.txt && xargs -a accounts.txt -d '\\n' -I{} openio container list --full -c CID \
    --oio-account={} > listed.txt && test -s listed.txt && mv listed.txt all.txt`\n\
    OpenIO 4 has no CID: write lines of ACCOUNT/NAME\n\
    after the loss of a host, also list the volumes, as in \"A host is dead\" of docs/daily.md";

/// The bytes of a text, in UTF-8.
type Bytes = Box<dyn Iterator<Item = io::Result<u8>>>;

/// Containers that were counted, and are read again one by one.
pub(crate) struct Containers {
    items: Box<dyn Iterator<Item = io::Result<Container>> + Send>,
    left: usize,
    /// The error that has ended the reading early.
    pub(crate) error: Arc<OnceLock<String>>,
}

impl Containers {
    pub(super) fn new(
        count: usize,
        items: impl Iterator<Item = io::Result<Container>> + Send + 'static,
    ) -> Self {
        Self { items: Box::new(items), left: count, error: Arc::default() }
    }

    /// The containers of the arguments, and then those of a file. All are checked here, and wait in
    /// a temporary file, since a pipe can be read only once.
    pub(crate) fn read(
        named: &[String],
        list: Option<&Input>,
        namespace: &str,
    ) -> Result<Self, Failure> {
        let mut arguments = Vec::new();
        for text in named {
            let container = parse(text, namespace).map_err(|cause| {
                Failure::new(format!("invalid container {text:?}: {cause}")).of_kind(Kind::Usage)
            })?;
            arguments.push(container);
        }

        let cant_spool =
            |error: io::Error| Failure::because("can't write a temporary file", &error);
        let mut count = arguments.len();
        let mut writer = BufWriter::new(tempfile::spooled_tempfile(IN_MEMORY));
        if let Some(list) = list {
            for_each_container(list, namespace, |container| {
                count += 1;
                writeln!(writer, "{container}").map_err(cant_spool)
            })?;
        }
        let mut spool = writer.into_inner().map_err(|error| cant_spool(error.into_error()))?;
        spool.rewind().map_err(cant_spool)?;

        let listed =
            BufReader::new(spool).lines().map(|line| line?.parse().map_err(io::Error::other));
        Ok(Self::new(count, arguments.into_iter().map(Ok).chain(listed)))
    }
}

impl Iterator for Containers {
    type Item = Container;

    fn next(&mut self) -> Option<Container> {
        self.left = self.left.saturating_sub(1);
        match self.items.next()? {
            Ok(container) => Some(container),
            Err(error) => {
                self.error.get_or_init(|| error.to_string());
                None
            }
        }
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left, None)
    }
}

/// Calls `take` with each container of a list. Fails at the first invalid line.
fn for_each_container(
    list: &Input,
    namespace: &str,
    mut take: impl FnMut(Container) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let mut bytes = open(list)?.peekable();
    let mut line = Vec::new();
    let mut number = 0_u64;
    while bytes.peek().is_some() {
        number += 1;
        let invalid = |fact: &str| {
            Failure::new(format!("{list}, line {}{fact}", grouped(number))).of_kind(Kind::Input)
        };
        read_line(&mut bytes, &mut line).map_err(|error| match error {
            LineError::Io(error) => invalid(&format!(": {error}")),
            LineError::TooLong => invalid(&format!(" is longer than {} bytes", grouped(LINE))),
        })?;
        let text = str::from_utf8(&line).map_err(|_| {
            invalid(" is not UTF-8: it may be Windows-1252 or Latin-1").hint("save it in UTF-8")
        })?;
        let container = parse_line(text, namespace).map_err(|cause| {
            let hints = iter::once(ONE_ON_EACH_LINE).chain(ALL_CONTAINERS.lines());
            invalid(&format!(" is {:?}: {cause}", shortened(text))).hints(hints)
        })?;
        if let Some(container) = container {
            take(container)?;
        }
    }
    Ok(())
}

enum LineError {
    Io(io::Error),
    TooLong,
}

/// Replaces `line` by the next line, without its end: LF, CR LF, or CR.
fn read_line(bytes: &mut Peekable<Bytes>, line: &mut Vec<u8>) -> Result<(), LineError> {
    line.clear();
    while let Some(byte) = bytes.next() {
        match byte.map_err(LineError::Io)? {
            b'\r' if matches!(bytes.peek(), Some(Ok(b'\n'))) => {}
            b'\r' | b'\n' => break,
            _ if line.len() == LINE => return Err(LineError::TooLong),
            byte => line.push(byte),
        }
    }
    Ok(())
}

/// Opens a list in UTF-8 or UTF-16.
fn open(list: &Input) -> Result<Bytes, Failure> {
    let unreadable = |error: io::Error| {
        Failure::because(format!("can't read {list}"), &error).of_kind(Kind::Input)
    };
    let mut input: Box<dyn Read> = match list {
        Input::Stdin => Box::new(io::stdin()),
        Input::File(path) => Box::new(File::open(path).map_err(unreadable)?),
        Input::Text { text, .. } => Box::new(Cursor::new(text.clone())),
    };

    // The first bytes tell the encoding.
    let mut start = Vec::new();
    input.by_ref().take(8).read_to_end(&mut start).map_err(unreadable)?;
    if let Some(wrong) = detect_non_text(&start) {
        let failure = Failure::new(format!("{list} {wrong}")).of_kind(Kind::Input);
        return Err(failure.hints(wrong.advice));
    }
    let byte_order = utf16(&start);

    let bytes = BufReader::new(Cursor::new(start).chain(input)).bytes();
    Ok(match byte_order {
        Some(byte_order) => Box::new(utf16_to_utf8(bytes, byte_order)),
        None => Box::new(bytes),
    })
}

fn utf16_to_utf8(
    mut bytes: impl Iterator<Item = io::Result<u8>>,
    byte_order: ByteOrder,
) -> impl Iterator<Item = io::Result<u8>> {
    // An error or an odd byte becomes half of a pair, which doesn't decode.
    const LONE_SURROGATE: u16 = 0xDC00;
    let units = iter::from_fn(move || match (bytes.next()?, bytes.next()) {
        (Ok(first), Some(Ok(second))) => Some(byte_order([first, second])),
        _ => Some(LONE_SURROGATE),
    });
    char::decode_utf16(units).flat_map(|letter| match letter {
        Ok(letter) => letter.to_string().into_bytes().into_iter().map(Ok).collect(),
        Err(_) => vec![Err(io::Error::other("damaged UTF-16 text"))],
    })
}

/// `None` for a comment or an empty line. A name can contain `#`, so only an ID can have a comment.
fn parse_line(line: &str, namespace: &str) -> Result<Option<Container>, String> {
    let line = line.trim_start_matches(BYTE_ORDER_MARK);
    let before_comment = line.split_once('#').map_or(line, |(before, _)| before);
    match before_comment.trim() {
        "" => Ok(None),
        // These lines would parse as the names of containers that don't exist.
        text if text.starts_with(['"', '\'', '“', '‘']) => Err("remove the quotes".to_owned()),
        text if text.starts_with("| ") || text.starts_with("+--") => {
            Err("this is a table, so add `-f value` to the command that printed it".to_owned())
        }
        // Without its spaces, a name is that of another container.
        text if text.contains('/') => parse(line, namespace).map(Some),
        text => parse(text, namespace).map(Some),
    }
}

/// Parses a container, which can also be `NAMESPACE|ID`. Fails with the cause.
fn parse(text: &str, namespace: &str) -> Result<Container, String> {
    let text = match text.split_once('|') {
        // With a slash, the text is a name, and the bar is a part of it.
        Some((stated, id)) if !text.contains('/') && is_id(id) => {
            if stated != namespace {
                return Err(format!("its namespace is {stated}, not {namespace}"));
            }
            id
        }
        _ => text,
    };
    text.parse().map_err(|error| {
        if text.split([' ', '\t', ',', ';', '|']).any(is_id) {
            "expected only the ID, without other columns".to_owned()
        } else {
            format!("{error}")
        }
    })
}

/// Whether a word is the ID of a container, and not its name.
fn is_id(word: &str) -> bool {
    !word.contains('/') && word.parse::<Container>().is_ok()
}

/// A line from which a list reads this container, with a comment if the container is an ID. A name
/// that no list can hold becomes a comment itself.
pub(crate) fn to_line(container: &str, comment: &str) -> String {
    let reads_back = |line: &str| parse_line(line, "") == Ok(container.parse().ok());
    let commented = escaped(&format!("{container} # {comment}"));
    if reads_back(&commented) {
        return commented + "\n";
    }
    let bare = escaped(container);
    if reads_back(&bare) {
        return bare + "\n";
    }
    format!("# {commented}\n")
}
