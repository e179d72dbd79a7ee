//! Lists of containers, one on each line. They can be too long for memory.

use std::io::{self, BufRead, BufReader, BufWriter, Read, Seek, Write};
use std::iter::{self, Peekable};
use std::sync::{Arc, OnceLock};

use meta0::meta2::Container;

use super::{DAMAGED, Input, SAVE_AS_UTF8, shortened};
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

/// Containers that were counted, and are read again one by one.
pub(crate) struct Containers {
    items: Box<dyn Iterator<Item = io::Result<Container>> + Send>,
    left: usize,
    /// The error that has ended the reading early.
    pub(crate) error: Arc<OnceLock<String>>,
}

impl Containers {
    pub(crate) fn new(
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
    let (reader, _) = list.open().map_err(|error| list.unreadable(&error, ""))?;
    let mut bytes = BufReader::new(reader).bytes().peekable();
    let mut line = Vec::new();
    let mut number = 0_u64;
    while bytes.peek().is_some() {
        number += 1;
        let invalid = |fact: &str| {
            Failure::new(format!("{list}, line {}{fact}", grouped(number))).of_kind(Kind::Input)
        };
        read_line(&mut bytes, &mut line).map_err(|error| invalid(&format!(": {error}")))?;
        let text = &*String::from_utf8_lossy(&line);
        let container = parse_line(text, namespace).map_err(|cause| {
            let hints = iter::once(ONE_ON_EACH_LINE).chain(ALL_CONTAINERS.lines());
            invalid(&format!(" is {:?}: {cause}", shortened(text))).hints(hints)
        })?;
        if let Some(container) = container {
            // Only an ID can have a comment.
            if text.contains(DAMAGED)
                && text.split('#').next().is_some_and(|name| name.contains('/'))
            {
                return Err(invalid(" has a name that is not UTF-8").hint(SAVE_AS_UTF8));
            }
            take(container)?;
        }
    }
    Ok(())
}

/// Replaces `line` by the next line, without its end: LF, CR LF, or CR.
fn read_line(bytes: &mut Peekable<io::Bytes<impl BufRead>>, line: &mut Vec<u8>) -> io::Result<()> {
    line.clear();
    while let Some(byte) = bytes.next() {
        match byte? {
            b'\r' if matches!(bytes.peek(), Some(Ok(b'\n'))) => {}
            b'\r' | b'\n' => break,
            _ if line.len() == LINE => {
                return Err(io::Error::other(format!(
                    "it is past the limit of {} bytes",
                    grouped(LINE)
                )));
            }
            byte => line.push(byte),
        }
    }
    Ok(())
}

/// `None` for a comment or an empty line. A name can contain `#`, so only an ID can have a comment.
fn parse_line(line: &str, namespace: &str) -> Result<Option<Container>, String> {
    // Joined files have byte order marks in their middle.
    let line = line.trim_start_matches('\u{FEFF}');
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
