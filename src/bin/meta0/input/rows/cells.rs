//! Lines and their cells, and what a cell looks like.

use std::net::{IpAddr, Ipv6Addr};

use itertools::Itertools;
use meta0::input::Placeholder;

pub(super) const SEPARATORS: [u8; 4] = *b",;\t|";

/// A line without its end. In CSV, a cell in quotes can add further lines.
#[derive(Clone, Copy)]
pub(super) struct Line<'a> {
    /// From 1.
    pub(super) number: usize,
    pub(super) text: &'a str,
}

/// The cells of a line, without regard to quotes.
pub(super) fn split(line: &str, separator: u8) -> impl Iterator<Item = &str> + Clone {
    line.split(char::from(separator)).map(cleaned)
}

/// A cell without the blanks, quotes and emphasis around it.
pub(super) fn cleaned(cell: &str) -> &str {
    const PAIRS: [(&str, &str); 5] =
        [("**", "**"), ("`", "`"), ("\"", "\""), ("'", "'"), ("“", "”")];
    let cell = cell.trim_matches(is_blank);
    let inside = |(open, close)| cell.strip_prefix(open)?.strip_suffix(close);
    PAIRS.into_iter().find_map(inside).unwrap_or(cell).trim()
}

/// White space, also of no width. Joined files have byte order marks in their middle.
pub(super) fn is_blank(letter: char) -> bool {
    letter.is_whitespace() || matches!(letter, '\u{FEFF}' | '\u{200B}')
}

/// Whether a cell means the same as a blank one.
pub(super) fn is_nothing(cell: &str) -> bool {
    Placeholder::of(cell) == Some(Placeholder::Nothing)
}

pub(super) fn is_failed_formula(cell: &str) -> bool {
    cell.starts_with(['#', 'E', 'e']) && Placeholder::of(cell) == Some(Placeholder::FailedFormula)
}

/// Whether the first cell of a line makes it a comment.
pub(super) fn is_comment(cell: &str) -> bool {
    ["#", "//", "-- ", ";"].iter().any(|mark| cell.starts_with(mark)) && !is_failed_formula(cell)
}

/// A text without the marks of a comment at its start.
pub(super) fn uncommented(text: &str) -> &str {
    text.trim_start_matches(['#', '/', '-', ';', ' '])
}

/// Whether a line is a border, a code fence, or a row without any text.
pub(super) fn is_drawing(line: &str) -> bool {
    line.chars()
        .all(|letter| is_blank(letter) || is_box_drawing(letter) || "+-=|:,;_~`".contains(letter))
}

/// Whether a drawing is a border with a corner.
pub(super) fn has_corner(drawing: &str) -> bool {
    drawing.starts_with(|letter| letter == '+' || is_box_drawing(letter))
}

fn is_box_drawing(letter: char) -> bool {
    ('\u{2500}'..='\u{257F}').contains(&letter)
}

/// Whether a line has a cell with an address, or several cells of which one can be a service's port.
pub(super) fn may_be_service(line: &str) -> bool {
    let is_port = |cell: &str| cell != line && cell.parse().is_ok_and(|port: u16| port >= 1024);
    SEPARATORS
        .into_iter()
        .flat_map(|separator| split(line, separator))
        .any(|cell| is_address(cell) || is_port(cell))
}

/// Whether a word can only be an address: an IP address, or a host with a port.
pub(super) fn is_address(word: &str) -> bool {
    let (host, port) = host_and_port(word);
    // The time `2024-05-01T10:30` begins with a digit.
    let is_name = || host.starts_with(char::is_alphabetic) && is_host(host);
    is_ip(host) || (port.is_some_and(|port| port.parse::<u16>().is_ok()) && is_name())
}

/// The host of an address, and its port if it has one. An IP address loses its `/24`.
pub(super) fn host_and_port(address: &str) -> (&str, Option<&str>) {
    let (host, port) = match (address.split_once('/'), address.rsplit_once(':')) {
        (Some((ip, length)), _) if is_ip(ip) && length.parse::<u8>().is_ok() => (ip, None),
        (_, Some((host, port))) if !address.ends_with(']') && !is_ip(address) => (host, Some(port)),
        _ => (address, None),
    };
    (host.trim_start_matches('[').trim_end_matches(']'), port)
}

fn is_ip(text: &str) -> bool {
    // Unlike the parser of the standard library, this accepts leading zeros.
    let is_v4 =
        text.split('.').all(|part| part.parse::<u8>().is_ok()) && text.split('.').count() == 4;
    is_v4 || text.split('%').next().is_some_and(|ip| ip.parse::<Ipv6Addr>().is_ok())
}

/// Whether a text is the IP address or the name of a host. `10.0.0.x` is neither.
pub(super) fn is_host(text: &str) -> bool {
    if is_ip(text) {
        return !text.parse::<IpAddr>().is_ok_and(|ip| ip.is_unspecified());
    }
    let is_label = |label: &str| {
        label.starts_with(char::is_alphanumeric)
            && label.chars().all(|letter| letter.is_alphanumeric() || "-_".contains(letter))
    };
    let labels = text.trim_suffix('.').split('.').collect_vec();
    let numbers = labels.iter().filter(|label| label.parse::<u64>().is_ok()).count();
    let is_damaged_ip = numbers == labels.len() || (numbers > 1 && labels.len() <= 4);
    labels.into_iter().all(is_label) && !is_damaged_ip && Placeholder::of(text).is_none()
}
