//! Tells addresses from other text.

use std::net::{IpAddr, Ipv6Addr};
use std::ops::Range;

use super::lines::{BARS, TOTALS, is_one_of};

/// The words that stand for an unknown value.
const PLACEHOLDERS: [&str; 19] = [
    "null",
    "none",
    "nil",
    "nan",
    "na",
    "n.a",
    "n/a",
    "#n/a",
    "unknown",
    "undefined",
    "unassigned",
    "tbd",
    "t.b.d",
    "tba",
    "tbc",
    "todo",
    "pending",
    "planned",
    "dhcp",
];

/// The ports that the services of `OpenIO` usually have.
pub(super) const USUAL_PORTS: Range<u16> = 6000..7000;

/// The first four digits of any port that a service may have.
pub(super) const ANY_PORTS: Range<u16> = 1000..10_000;

/// Whether a cell stands for an unknown value, such as `?`, `NULL` or `x.x.x.x`.
pub(super) fn is_placeholder(cell: &str) -> bool {
    let is_crossed_out = cell.len() > 2 && cell.chars().all(|letter| "xX.".contains(letter));
    is_crossed_out
        || !cell.contains(char::is_alphanumeric)
        || is_one_of(cell.trim_end_matches('.'), &PLACEHOLDERS)
}

/// The host of an address, and its port if it has one. An IP address loses its `/24`.
pub(super) fn split(address: &str) -> (&str, Option<&str>) {
    if let Some((ip, length)) = address.split_once('/')
        && is_ip(ip)
        && length.parse::<u8>().is_ok()
    {
        return (ip, None);
    }
    let is_bare = address.ends_with(']') || is_ip(address);
    let (host, port) = match address.rsplit_once(':') {
        Some((host, port)) if !is_bare => (host, Some(port)),
        _ => (address, None),
    };
    let unbracketed = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
    (unbracketed.unwrap_or(host), port)
}

pub(super) fn join(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// Reads a port. A spreadsheet can write it as `6110.0`.
pub(super) fn port(cell: &str) -> Option<u16> {
    cell.strip_suffix(".0").unwrap_or(cell).parse().ok()
}

fn is_ip(text: &str) -> bool {
    let without_zone = text.split('%').next().unwrap_or(text);
    // Unlike the parser of the standard library, this accepts leading zeros.
    let is_byte = |part: &str| is_digits(part) && part.parse::<u8>().is_ok();
    let is_v4 = text.split('.').all(is_byte) && text.split('.').count() == 4;
    is_v4 || without_zone.parse::<Ipv6Addr>().is_ok()
}

pub(super) fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Whether a text is the IP address or the name of a host.
pub(super) fn is_host(text: &str) -> bool {
    if is_ip(text) {
        return !text.parse::<IpAddr>().is_ok_and(|ip| ip.is_unspecified());
    }
    let is_label = |label: &str| {
        label.starts_with(char::is_alphanumeric)
            && label.chars().all(|letter| letter.is_alphanumeric() || "-_".contains(letter))
    };
    let labels: Vec<_> = text.strip_suffix('.').unwrap_or(text).split('.').collect();
    // `10.0.0.x` and `old10.0.0.1` are damaged IP addresses.
    let numbers = labels.iter().filter(|label| is_digits(label)).count();
    let is_damaged_ip = numbers > 1 && numbers * 2 >= labels.len() && !has_domain(&labels);
    labels.iter().copied().all(is_label)
        && text.contains(char::is_alphabetic)
        && !is_damaged_ip
        && !is_placeholder(text)
        && !is_one_of(text, &TOTALS)
}

/// Whether the labels of a name are more than those of an IP address, and end with a word.
fn has_domain(labels: &[&str]) -> bool {
    matches!(labels, [_, _, _, _, .., last] if !is_digits(last))
}

/// Whether a word can only be an address: an IP address, or a host with a port.
pub(super) fn is_address(word: &str) -> bool {
    let (host, port) = split(word);
    // The time `2024-05-01T10:30` begins with a digit.
    let is_name = || host.starts_with(char::is_alphabetic) && is_host(host);
    (is_ip(host) && host != "::") || (port.is_some_and(is_digits) && is_name())
}

/// Whether a text has something like an address, also directly beside other text.
pub(super) fn has_address(text: &str) -> bool {
    let mut numbers = text.split(|letter: char| !letter.is_ascii_digit() && letter != '.');
    let mut words =
        text.split(|letter: char| !letter.is_alphanumeric() && !".:-_".contains(letter));
    numbers.any(|number| number.split('.').filter(|part| !part.is_empty()).count() >= 4)
        || text.split(':').skip(1).any(starts_with_port)
        || words.any(|word| word.contains(':') && is_address(word.trim_matches(['.', '-'])))
}

/// Whether a line has an address, or a cell with a port. The name of a host can be any word.
pub(super) fn may_be_service(text: &str) -> bool {
    let mut cells = text.split([',', ';', '\t', '"']).flat_map(|piece| piece.split(BARS));
    has_address(text) || cells.any(|cell| starts_with_port(cell.trim()))
}

/// Whether a text has a usual port, or any port after a host.
pub(super) fn has_port(text: &str) -> bool {
    text.split(|letter: char| !letter.is_ascii_digit()).any(starts_with_port)
        || text.split([' ', ',', ';', '\t']).any(|word| is_address(word) && split(word).1.is_some())
}

/// Whether a cell may have a row with other separators. A sentence about a service is none.
pub(super) fn has_row(cell: &str, ports: &Range<u16>) -> bool {
    let starts_with_port = |text: &str| starts_with_one_of(text, ports);
    let pauses = cell.matches(", ").count() + cell.matches("; ").count();
    let separators = cell.matches(BARS).count() + cell.matches([',', ';', '\t']).count() - pauses;
    let is_sentence = cell.contains(' ') && separators < 3;
    let mut pieces = cell.split([',', ';', '\t', '|', ':']).map(str::trim);
    // A row that begins with its port adds these digits to the cell before it.
    let ends_with_port =
        |piece: &str| piece.get(piece.len().saturating_sub(4)..).is_some_and(starts_with_port);
    let has_joined_port = pieces.clone().rev().skip(2).any(ends_with_port);
    !is_sentence
        && cell.contains(|letter: char| letter.is_alphabetic() || letter == ':')
        && pieces.clone().count() > 1
        && (has_joined_port || pieces.any(starts_with_port))
}

/// After a lost line break, the next line follows a port directly.
fn starts_with_port(text: &str) -> bool {
    starts_with_one_of(text, &USUAL_PORTS)
}

fn starts_with_one_of(text: &str, ports: &Range<u16>) -> bool {
    let Some((digits, rest)) = text.split_at_checked(4) else { return false };
    let is_longer =
        rest.starts_with(|letter: char| letter.is_ascii_digit()) && *ports == USUAL_PORTS;
    !is_longer && !rest.starts_with(' ') && port(digits).is_some_and(|port| ports.contains(&port))
}
