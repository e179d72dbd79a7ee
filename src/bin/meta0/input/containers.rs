//! Lists of containers, one on each line. They can be too long for memory.

use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Cursor, Read, Seek, Write};
use std::sync::{Arc, OnceLock};

use meta0::meta2::Container;

use super::Input;
use super::not_json::shortened;
use super::text::{BYTE_ORDER_MARK, detect_non_text, utf16};
use crate::failure::{Failure, Kind};
use crate::text::words::{escaped, grouped};

/// The maximum number of bytes in a line. The names of OpenIO are much shorter.
const LINE: usize = 4096;

/// The number of bytes of a list that stay in memory.
const IN_MEMORY: usize = 1 << 20;

const ONE_ON_EACH_LINE: &str =
    "write one container on each line, and begin a title or a comment with #";

/// The hints for a list of all containers, one on each line.
pub(crate) const ALL_CONTAINERS: &str = "`openio account list --full --sharding-accounts -c Name > accounts.txt && \
    xargs -a accounts.txt -d '\\n' -I{} openio container list --full --region REGION -c CID --oio-account {} \
    > listed.txt && test -s listed.txt && mv listed.txt all.txt` lists all containers\n\
    up to OpenIO 7, begin with `openio account list -f value`, and leave --region out\n\
    OpenIO 4 has no CID: write lines of ACCOUNT/NAME";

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

    /// The containers of the arguments, and then those of a file. All are checked here, and wait in a
    /// temporary file, since a pipe can be read only once.
    pub(crate) fn read(
        named: &[String],
        list: Option<&Input>,
        namespace: &str,
    ) -> Result<Self, Failure> {
        let argument = |text: &String| {
            parse(text, namespace).map_err(|cause| {
                Failure::new(format!("invalid container {text:?}: {cause}")).of_kind(Kind::Usage)
            })
        };
        let named = named.iter().map(argument).collect::<Result<Vec<_>, _>>()?;
        let no_room = |error: io::Error| Failure::because("can't write a temporary file", &error);
        let (mut spool, mut count) =
            (BufWriter::new(tempfile::spooled_tempfile(IN_MEMORY)), named.len());
        if let Some(list) = list {
            for_each_line(list, namespace, |container| {
                count += 1;
                writeln!(spool, "{container}").map_err(no_room)
            })?;
        }
        let mut spool = spool.into_inner().map_err(|error| no_room(error.into_error()))?;
        spool.rewind().map_err(no_room)?;
        let listed =
            BufReader::new(spool).lines().map(|line| line?.parse().map_err(io::Error::other));
        Ok(Self::new(count, named.into_iter().map(Ok).chain(listed)))
    }
}

impl Iterator for Containers {
    type Item = Container;

    fn next(&mut self) -> Option<Container> {
        self.left = self.left.saturating_sub(1);
        self.items.next()?.map_err(|error| self.error.set(error.to_string())).ok()
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left, None)
    }
}

fn for_each_line(
    list: &Input,
    namespace: &str,
    mut take: impl FnMut(Container) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let invalid = |text: String| Failure::new(text).of_kind(Kind::Input);
    let mut bytes = open(list)?.peekable();
    let (mut line, mut number) = (Vec::new(), 0_u64);
    while bytes.peek().is_some() {
        number += 1;
        let at = || format!("{list}, line {}", grouped(number));
        while let Some(byte) =
            bytes.next().transpose().map_err(|it| invalid(format!("{}: {it}", at())))?
        {
            match byte {
                b'\r' if matches!(bytes.peek(), Some(Ok(b'\n'))) => {}
                b'\r' | b'\n' => break,
                _ if line.len() == LINE => {
                    return Err(invalid(format!(
                        "{} is longer than {} bytes",
                        at(),
                        grouped(LINE)
                    )));
                }
                _ => line.push(byte),
            }
        }
        let text = str::from_utf8(&line).map_err(|_| {
            invalid(format!("{} is not UTF-8: it may be Windows-1252 or Latin-1", at()))
                .hint("save it in UTF-8")
        })?;
        let container = parse_line(text, namespace).map_err(|error| {
            invalid(format!("{} is {:?}: {error}", at(), shortened(text)))
                .hints([ONE_ON_EACH_LINE].into_iter().chain(ALL_CONTAINERS.lines()))
        })?;
        container.map_or(Ok(()), &mut take)?;
        line.clear();
    }
    Ok(())
}

/// The bytes of a text, in UTF-8.
fn open(list: &Input) -> Result<Box<dyn Iterator<Item = io::Result<u8>>>, Failure> {
    let unreadable = |error: io::Error| {
        Failure::because(format!("can't read {list}"), &error).of_kind(Kind::Input)
    };
    let mut input: Box<dyn Read> = match list {
        Input::Stdin => Box::new(io::stdin()),
        Input::File(path) => Box::new(File::open(path).map_err(unreadable)?),
        Input::Text { text, .. } => Box::new(Cursor::new(text.clone())),
    };
    let mut start = Vec::new();
    input.by_ref().take(8).read_to_end(&mut start).map_err(unreadable)?;
    if let Some(wrong) = detect_non_text(&start) {
        let failure = Failure::new(format!("{list} {wrong}")).of_kind(Kind::Input);
        return Err(wrong.advice.into_iter().fold(failure, Failure::hint));
    }
    let (unit, mut bytes) =
        (utf16(&start), BufReader::new(Cursor::new(start).chain(input)).bytes());
    let Some(unit) = unit else { return Ok(Box::new(bytes)) };
    // An error or an odd byte becomes half of a pair, which doesn't decode.
    let units = std::iter::from_fn(move || match (bytes.next()?, bytes.next()) {
        (Ok(first), Some(Ok(second))) => Some(unit([first, second])),
        _ => Some(0xDC00),
    });
    Ok(Box::new(char::decode_utf16(units).flat_map(|letter| match letter {
        Ok(letter) => letter.to_string().into_bytes().into_iter().map(Ok).collect(),
        Err(_) => vec![Err(io::Error::other("damaged UTF-16 text"))],
    })))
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

/// Also reads `NAMESPACE|ID`. Fails with the cause.
fn parse(text: &str, namespace: &str) -> Result<Container, String> {
    let is_id = |word: &str| !word.contains('/') && word.parse::<Container>().is_ok();
    let text = match text.split_once('|').filter(|(_, id)| !text.contains('/') && is_id(id)) {
        Some((own, id)) if own == namespace => id,
        Some((other, _)) => return Err(format!("its namespace is {other}, not {namespace}")),
        None => text,
    };
    text.parse().map_err(|error| {
        if text.split([' ', '\t', ',', ';', '|']).any(is_id) {
            "expected only the ID, without other columns".to_owned()
        } else {
            format!("{error}")
        }
    })
}

/// A line from which a list reads this container, with a comment if the container is an ID. A name that
/// no list can hold becomes a comment itself.
pub(crate) fn to_line(container: &str, comment: &str) -> String {
    let commented = escaped(&format!("{container} # {comment}"));
    let reads_back = |line: &String| parse_line(line, "") == Ok(container.parse().ok());
    let line = [commented.clone(), escaped(container)].into_iter().find(reads_back);
    line.unwrap_or_else(|| format!("# {commented}")) + "\n"
}
