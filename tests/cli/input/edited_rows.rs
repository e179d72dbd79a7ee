//! Lists that were joined, sorted, cut and edited lose no service in silence, and gain none.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use serde_json::Value;

use crate::program::{meta0, services};
use crate::{depth, figures};

/// One of the lists in a file.
#[derive(Debug, Clone)]
struct List {
    columns: Vec<&'static str>,
    /// A bar makes a table with borders.
    separator: &'static str,
    /// `%` stands for the number of a row.
    host: &'static str,
    is_upper_case: bool,
    rows: usize,
}

#[derive(Debug, Clone, Default)]
struct Line {
    text: String,
    /// The addresses of the intact rows in the line.
    intact: Vec<String>,
    /// Whether the line is the start of a row, which can look like a whole one.
    is_truncated_row: bool,
    /// The list of a header or a row.
    list: Option<List>,
    is_header: bool,
    end: End,
}

#[derive(Debug, Clone, Copy, Default, PartialEq)]
enum End {
    #[default]
    Intact,
    /// The next line follows without a break.
    Joined,
    Cut,
}

impl Line {
    fn other(text: impl Into<String>) -> Self {
        Self { text: text.into(), ..Self::default() }
    }
}

#[derive(Debug, Clone)]
enum Edit {
    Sort,
    Repeat(Index),
    Move(Index),
    Remove,
    CutAbove,
    CutWithin(Index),
    LoseLineBreak,
    Insert(&'static str),
    CommentOut,
    /// Replaces the model in this line and in the next one.
    Ditto,
    /// Replaces the host of the address.
    Placeholder(&'static str),
}

fn lists() -> impl Strategy<Value = List> {
    let columns = select(vec![
        "address,location",
        "address,model",
        "address,note",
        "ip,port,host,model",
        "IP Address,port,dc,rack,hostname,model,note",
    ]);
    let columns =
        columns.prop_flat_map(|names| Just(names.split(',').collect_vec()).prop_shuffle());
    let separator = select(vec![",", ";", "\t", " | "]);
    let host = select(vec!["10.0.0.%", "fd00::%", "node%", "n%.example.org"]);
    (columns, separator, host, any::<bool>(), 2..5_usize).prop_map(
        |(columns, separator, host, is_upper_case, rows)| List {
            columns,
            separator,
            host,
            is_upper_case,
            rows,
        },
    )
}

fn edits() -> impl Strategy<Value = Edit> {
    let texts = vec!["Total,12", "Sum;;4;", "Second site", "# new, or old", "...", "```", "$ exit"];
    prop_oneof![
        Just(Edit::Sort),
        any::<Index>().prop_map(Edit::Repeat),
        any::<Index>().prop_map(Edit::Move),
        Just(Edit::Remove),
        Just(Edit::CutAbove),
        any::<Index>().prop_map(Edit::CutWithin),
        Just(Edit::LoseLineBreak),
        select(texts).prop_map(Edit::Insert),
        Just(Edit::CommentOut),
        Just(Edit::Ditto),
        select(vec!["?", "NULL", "tbd", "-", "10.0.0.x", "0.0.0.0"]).prop_map(Edit::Placeholder),
    ]
}

impl List {
    fn row(&self, number: usize) -> Line {
        let host = self.host.replace('%', &number.to_string());
        let address =
            if host.contains(':') { format!("[{host}]:6110") } else { format!("{host}:6110") };
        let cell = |column: &&str| match *column {
            "address" => address.clone(),
            "ip" | "IP Address" => host.clone(),
            "port" => "6110".to_owned(),
            "location" => format!("east.r1.h{number}.d1"),
            "host" | "hostname" => format!("h{number}"),
            "dc" => "east".to_owned(),
            "rack" => "r1".to_owned(),
            "model" => "X200".to_owned(),
            _ => String::new(),
        };
        let text = self.columns.iter().map(cell).join(self.separator);
        Line { text, intact: vec![address], list: Some(self.clone()), ..Line::default() }
    }

    fn lines(&self, first_number: usize) -> Vec<Line> {
        let header = self.columns.join(self.separator);
        let header =
            if self.is_upper_case { format!("\u{FEFF}{}", header.to_uppercase()) } else { header };
        let mut lines =
            vec![Line { list: Some(self.clone()), is_header: true, ..Line::other(header) }];
        lines.extend((first_number..).take(self.rows).map(|number| self.row(number)));
        if self.separator == " | " {
            for line in &mut lines {
                line.text = format!("| {} |", line.text);
            }
            let border = Line::other("+---".repeat(self.columns.len()) + "+");
            for place in [lines.len(), 1, 0] {
                lines.insert(place, border.clone());
            }
        }
        lines
    }
}

/// Whether an edit of this line can leave a file that has to be rejected.
fn may_damage(edit: &Edit, line: &Line) -> bool {
    let is_row = !line.intact.is_empty();
    match edit {
        Edit::Insert(_) => false,
        Edit::Remove | Edit::CommentOut => !is_row,
        Edit::Placeholder(_) => is_row,
        _ => true,
    }
}

fn apply(edit: &Edit, lines: &mut Vec<Line>, place: usize) {
    let line = lines[place].clone();
    match edit {
        Edit::Sort => lines.sort_by_key(|line| line.text.clone()),
        Edit::Repeat(target) => lines.insert(target.index(lines.len()), line),
        Edit::Move(target) => {
            lines.remove(place);
            lines.insert(target.index(lines.len() + 1), line);
        }
        Edit::Remove => lines[place] = Line::default(),
        Edit::CutAbove => *lines = lines.split_off(place),
        Edit::CutWithin(end) => {
            let text = line.text.chars().take(end.index(line.text.len() + 1)).collect();
            let is_truncated_row = line.is_truncated_row || !line.intact.is_empty();
            lines.truncate(place);
            lines.push(Line { text, is_truncated_row, end: End::Cut, ..Line::default() });
        }
        Edit::LoseLineBreak if place > 0 => {
            lines.remove(place);
            let above = &mut lines[place - 1];
            above.text += &line.text;
            above.end = if line.end == End::Cut { End::Cut } else { End::Joined };
            above.is_header |= line.is_header;
            above.intact.extend(line.intact);
            above.is_truncated_row |= line.is_truncated_row;
        }
        Edit::LoseLineBreak => {}
        Edit::Insert(text) => lines.insert(place, Line::other(*text)),
        // People also write headers as comments.
        Edit::CommentOut if line.is_header && line.end == End::Intact => {
            lines[place].text.insert(0, '#');
        }
        Edit::CommentOut => lines[place] = Line::other(format!("#{}", line.text)),
        Edit::Ditto => {
            for line in lines.iter_mut().skip(place).take(2) {
                line.text = line.text.replace("X200", "\"");
            }
        }
        Edit::Placeholder(word) => {
            if let Some(address) = lines[place].intact.pop() {
                let host = address.trim_end_matches(":6110").trim_matches(['[', ']']);
                lines[place].text = line.text.replace(host, word);
            }
        }
    }
}

/// Damage that leaves a valid line with another meaning, which no reader can notice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Ambiguity {
    /// `node1` and the start `6` of the next line make the host `node16`.
    LongerLastCell,
    /// A header with a row is as wide as two rows.
    DoubleTable,
    /// Below a header with another order of columns, any word can be the name of a host.
    OtherHeader,
    /// If other text has joined the name of the column of IPs, the hosts are the addresses.
    LostIpColumn,
    /// The start of a row can look like a whole one. So can that of another line, if no row shows that
    /// the addresses have ports.
    Truncated,
}

/// How damage can have given a line another meaning, in a list with this number of services.
fn ambiguity(lines: &[Line], place: usize, lists: &[List], services: usize) -> Option<Ambiguity> {
    let line = &lines[place];
    let has_longer_last_cell = line.end == End::Cut && !line.intact.is_empty();

    let joined = lines.iter().filter(|line| line.end == End::Joined).collect_vec();
    let is_in_double_table =
        line.end == End::Joined && joined.len() > 1 && joined.iter().any(|line| line.is_header);

    let header = lines[..place].iter().rfind(|above| above.is_header && above.end == End::Intact);
    let is_below_other_header = line.list.as_ref().is_some_and(|own| {
        let fits = |other: &List| {
            other.separator == own.separator && other.columns.len() == own.columns.len()
        };
        let has_own_header = header
            .and_then(|header| header.list.as_ref())
            .is_some_and(|list| fits(list) && list.columns == own.columns);
        !line.is_header
            && !has_own_header
            && lists.iter().any(|other| fits(other) && other.columns != own.columns)
    });

    let nearest = lines[..place].iter().rfind(|above| above.is_header);
    let has_ip_at_an_end = |list: &List| {
        [list.columns.first(), list.columns.last()]
            .iter()
            .any(|&name| matches!(name, Some(&("ip" | "IP Address"))))
    };
    let has_lost_its_ip = nearest.is_some_and(|header| header.end != End::Intact)
        && line.list.as_ref().is_some_and(has_ip_at_an_end);

    let is_truncated = line.is_truncated_row || (line.end == End::Cut && services == 1);
    let conditions = [
        (Ambiguity::LongerLastCell, has_longer_last_cell),
        (Ambiguity::DoubleTable, is_in_double_table),
        (Ambiguity::OtherHeader, is_below_other_header),
        (Ambiguity::LostIpColumn, has_lost_its_ip),
        (Ambiguity::Truncated, is_truncated),
    ];
    conditions.into_iter().find_map(|(ambiguity, holds)| holds.then_some(ambiguity))
}

/// The numbers of the lines that a report names as skipped: whole `lines`, or their `cells`.
pub(super) fn skipped_lines(report: &Value, about: &str) -> BTreeSet<usize> {
    let notes = report["notes"].as_array().into_iter().flatten();
    let mut numbers = BTreeSet::new();
    for note in notes.filter(|note| note["about"] == about) {
        let (named, _) = note["text"].as_str().unwrap().split_once(" of the list").unwrap();
        for range in named.split_once(' ').unwrap().1.split(", ") {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            numbers.extend(first.parse::<usize>().unwrap()..=last.parse().unwrap());
        }
    }
    numbers
}

/// The report of a bootstrap with this list, and whether the list is rejected.
fn read(text: &str) -> (Value, bool) {
    let options = "--digits 0 --replicas 1 --location-from-address --format json";
    let mut command = meta0(&format!("bootstrap --services - {options}"));
    let output = command.write_stdin(text).output().unwrap();
    (serde_json::from_slice(&output.stdout).unwrap(), output.status.code() == Some(2))
}

/// Compares the services of a report with the rows. Returns the ambiguities that excuse a difference.
fn assert_has_rows(report: &Value, lines: &[Line], lists: &[List]) -> BTreeSet<Ambiguity> {
    let text = lines.iter().map(|line| &line.text).join("\n");
    let found = services(&report["after"]);
    let mut others = found.clone();
    let skipped = skipped_lines(report, "lines");
    let partly_skipped = skipped_lines(report, "cells");
    let mut possible = Vec::new();
    let mut needed = BTreeSet::new();
    for (number, line) in (1..).zip(lines).filter(|(number, _)| !skipped.contains(number)) {
        let ambiguity = ambiguity(lines, number - 1, lists, found.len());
        possible.extend(ambiguity);
        for address in &line.intact {
            others.remove(address.as_str());
            if !found.contains_key(address.as_str()) && !partly_skipped.contains(&number) {
                let excuse = ambiguity.filter(|&kind| kind != Ambiguity::Truncated);
                needed.insert(excuse.unwrap_or_else(|| panic!("{address} is lost:\n{text}")));
            }
        }
    }
    assert!(others.len() <= possible.len(), "{:?} are no rows:\n{text}", others.keys());
    if !others.is_empty() {
        needed.extend(possible);
    }
    needed
}

#[test]
fn each_row_is_a_service_or_is_named_and_no_other_line_is_a_service() {
    let accepted = RefCell::new(Vec::new());
    let cases = (vec(lists(), 1..4), vec((edits(), any::<Index>()), 0..4));
    proptest!(depth::config(10_000), |((lists, edits) in cases)| {
        let mut lines = Vec::new();
        for list in &lists {
            lines.extend(list.lines(10 + lines.len()));
        }
        let mut is_damaged = false;
        for (edit, place) in &edits {
            let place = place.index(lines.len());
            is_damaged |= may_damage(edit, &lines[place]);
            apply(edit, &mut lines, place);
        }

        let text = lines.iter().map(|line| &line.text).join("\n");
        let (report, is_rejected) = read(&text);
        if is_rejected {
            let has_rows = lines.iter().any(|line| !line.intact.is_empty());
            prop_assert!(is_damaged || !has_rows, "{report}\n{text}");
        } else {
            let excuses = assert_has_rows(&report, &lines, &lists);
            accepted.borrow_mut().push(excuses);
        }
    });
    let accepted = accepted.into_inner();
    figures::coverage("accepted files", accepted.len());
    figures::quality("excused", BTreeMap::from_iter(accepted.iter().flatten().counts()));
}

#[test]
fn damage_that_leaves_valid_rows_goes_unnoticed() {
    for (ambiguity, text, expected) in [
        (Ambiguity::LongerLastCell, "port,ip\n6110,node16", "node16:6110"),
        (
            Ambiguity::DoubleTable,
            "port,ip,model6110,node1,X200\n6110,node2,X2006110,node3,X200",
            "node2:6110",
        ),
        (Ambiguity::OtherHeader, "ip,port,host\nh2,6110,node2", "h2:6110"),
        (Ambiguity::OtherHeader, "#ip,port,host\nh2,6110,node2", "h2:6110"),
        (Ambiguity::LostIpColumn, "port,host,ipSecond site\n6110,h1,node1", "h1:6110"),
        (Ambiguity::Truncated, "note,address\n,node1:61", "node1:61"),
        (Ambiguity::Truncated, "note,address\nnote,addres", "addres"),
    ] {
        let (report, _) = read(text);
        assert_eq!(services(&report["after"]).keys().join(" "), expected, "{ambiguity:?}");
    }
}

#[test]
fn a_row_that_has_joined_a_title_or_a_border_is_named() {
    let skipped = |above: &str| {
        let (report, is_rejected) =
            read(&format!("{above}\n| address | model |\n| node2:6110 | X200 |"));
        assert!(!is_rejected, "{report}");
        Vec::from_iter(skipped_lines(&report, "lines"))
    };
    assert_eq!(skipped("+---+---+6110,node1,h1,X200"), [1]);
    assert_eq!(skipped("Second site6110;node1;h1;X200"), [1]);
    assert!(skipped("Servers R6515,,,").is_empty());
}

#[test]
fn a_second_list_can_have_lost_all_its_rows() {
    let with = |second: &str| read(&format!("address,location\nnode1:6110,h1.d1\n{second}\n"));
    for (second, skipped) in [("address,model", 3), ("port,ip\n#6110,node2", 4)] {
        let (report, is_rejected) = with(second);
        assert!(!is_rejected, "{report}");
        assert_eq!(services(&report["after"]).keys().join(" "), "node1:6110");
        assert_eq!(skipped_lines(&report, "lines"), [skipped].into());
    }
    // This row would get the columns of the first list.
    let (report, is_rejected) =
        read("address;location\nnode1:6110;h1.d1\naddress;model\nnode2;X200");
    assert!(is_rejected, "{report}");
    assert!(report["error"]["message"].as_str().unwrap().contains("line 3 "), "{report}");
}

#[test]
fn a_row_before_the_first_bar_of_a_header_is_named() {
    let (report, _) = read("node1:6110,h1.d1| address | location |\n| node2:6110 | h2.d1 |");
    assert_eq!(skipped_lines(&report, "lines"), [1].into(), "{report}");
}

/// The row has a host name, a port outside 6000 to 6999, and other separators than the header.
#[test]
fn known_gap_an_unusual_row_above_the_first_header_passes_for_a_title() {
    let (report, _) = read("7110,node1,h1,X200\n| address | model |\n| node2:6110 | X200 |");
    assert_eq!(services(&report["after"]).keys().join(" "), "node2:6110");
    assert!(skipped_lines(&report, "lines").is_empty(), "{report}");
}
