//! Lists that were joined, sorted, cut and edited lose no service in silence, and gain none.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use serde_json::Value;

use crate::program::{answer, meta0, services};
use crate::{depth, figures};

/// Lines that name columns. Above a list without its header, they are one.
const PROMPTS: [&str; 2] =
    ["# columns: host, address, location", "db=> select host, ip, port from s;"];

/// One of the lists in a file.
#[derive(Debug, Clone)]
struct List {
    columns: Vec<&'static str>,
    /// A bar makes a table with borders.
    separator: &'static str,
    /// `%` stands for the number of a row.
    host: &'static str,
    port: u16,
    /// The text of the column `note`.
    note: &'static str,
    is_upper_case: bool,
    rows: usize,
}

#[derive(Debug, Clone, Default)]
struct Line {
    text: String,
    /// The address, if the line is an intact row.
    intact: Option<String>,
    /// Whether the line has lost its end.
    is_cut: bool,
    /// The list of a header or a row.
    list: Option<List>,
    is_header: bool,
    /// The address of a row that has been joined to this one.
    joined: Option<String>,
    /// Whether the row has a placeholder as its rack.
    lacks_rack: bool,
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
    Insert(&'static str),
    CommentOut,
    /// Replaces the model in this line and in the next one.
    Ditto,
    /// Replaces the host of the address.
    Placeholder(&'static str),
    /// Joins two rows.
    LoseLineBreak,
    /// Writes a text that begins like a comment in place of the model.
    Ticket(&'static str),
    /// Replaces the rack.
    NoRack(&'static str),
    /// Writes the names of the headers in another way: `%` stands for a name.
    Rename(&'static str),
    /// Puts a line that names columns above the list.
    Prompt(&'static str),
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
    let port = prop_oneof![6000..7000_u16, 1024_u16..];
    let note = select(vec!["", "", "─", "+--"]);
    (columns, separator, host, port, note, any::<bool>(), 2..5_usize).prop_map(
        |(columns, separator, host, port, note, is_upper_case, rows)| List {
            columns,
            separator,
            host,
            port,
            note,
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
        select(texts).prop_map(Edit::Insert),
        Just(Edit::CommentOut),
        Just(Edit::Ditto),
        select(vec!["?", "NULL", "tbd", "-", "10.0.0.x", "0.0.0.0", "N/A", "#REF!"])
            .prop_map(Edit::Placeholder),
        Just(Edit::LoseLineBreak),
        select(vec!["#4711 new disk", "#ERROR!", "-- new --", "//nas/a"]).prop_map(Edit::Ticket),
        select(vec!["N/A", "#NV", "#REF!", "None", "(blank)", "TBA", "default", "<none>"])
            .prop_map(Edit::NoRack),
        select(vec!["% No.", "% #", "%:", "%*", "% (name)", "%ID", "%_number", "%s"])
            .prop_map(Edit::Rename),
        select(&PROMPTS).prop_map(Edit::Prompt),
    ]
}

impl List {
    fn row(&self, number: usize) -> Line {
        let host = self.host.replace('%', &number.to_string());
        let port = self.port;
        let address =
            if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
        let cell = |column: &&str| match *column {
            "address" => address.clone(),
            "ip" | "IP Address" => host.clone(),
            "port" => port.to_string(),
            "location" => format!("east.r1.h{number}.d1"),
            "host" | "hostname" => format!("h{number}"),
            "dc" => "east".to_owned(),
            "rack" => "r1".to_owned(),
            "model" => "X200".to_owned(),
            _ => self.note.to_owned(),
        };
        let text = self.columns.iter().map(cell).join(self.separator);
        Line { text, intact: Some(address), list: Some(self.clone()), ..Line::default() }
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

fn host_of(address: &str) -> &str {
    address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']'])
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
            lines.truncate(place);
            lines.push(Line { text, is_cut: true, is_header: line.is_header, ..Line::default() });
        }
        Edit::Insert(text) => lines.insert(place, Line::other(*text)),
        // People also write headers as comments.
        Edit::CommentOut if line.is_header => {
            lines[place].text.insert(0, '#');
        }
        Edit::CommentOut => lines[place] = Line::other(format!("#{}", line.text)),
        Edit::Ditto => {
            for line in lines.iter_mut().skip(place).take(2) {
                line.text = line.text.replace("X200", "\"");
            }
        }
        Edit::Placeholder(word) => {
            if let Some(address) = lines[place].intact.take() {
                let host = host_of(&address);
                lines[place].text = line.text.replace(host, word);
            }
        }
        Edit::LoseLineBreak => {
            let is_single_row = |line: &Line| line.intact.is_some() && line.joined.is_none();
            if place > 0 && is_single_row(&line) && is_single_row(&lines[place - 1]) {
                lines.remove(place);
                lines[place - 1].text += &line.text;
                lines[place - 1].joined = line.intact;
            }
        }
        Edit::Ticket(text) => lines[place].text = line.text.replace("X200", text),
        Edit::NoRack(word) => {
            lines[place].text = line.text.replace("r1", word);
            lines[place].lacks_rack |= lines[place].text != line.text;
        }
        Edit::Rename(form) => {
            for header in lines.iter_mut().filter(|line| line.is_header) {
                for name in ["rack", "RACK", "port", "PORT", "dc", "DC"] {
                    header.text = header.text.replace(name, &form.replace('%', name));
                }
            }
        }
        Edit::Prompt(text) => lines.insert(0, Line::other(*text)),
    }
}

/// Damage that leaves a valid line with another meaning, which no reader can notice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Ambiguity {
    /// Below a header with another order of columns, any word can be the name of a host.
    OtherHeader,
    /// The start of a line can look like a whole row.
    Truncated,
    /// Two stray quotes in a line without its break make a row the text of a cell.
    Quoted,
}

/// How damage can have given a line another meaning.
fn ambiguity(lines: &[Line], skipped: &BTreeSet<usize>, place: usize) -> Option<Ambiguity> {
    let line = &lines[place];
    let mut read = (1..).zip(&lines[..place]).filter(|(number, _)| !skipped.contains(number));
    let is_below_prompt = read.clone().any(|(_, above)| PROMPTS.contains(&above.text.as_str()));
    let header = read.find_map(|(_, above)| above.list.as_ref().filter(|_| above.is_header));
    let is_below_other_header = header.zip(line.list.as_ref()).is_some_and(|(other, own)| {
        other.separator == own.separator && other.columns != own.columns
    });
    if line.is_cut {
        Some(Ambiguity::Truncated)
    } else if line.joined.is_some() && line.text.matches('"').count() == 2 {
        Some(Ambiguity::Quoted)
    } else {
        (is_below_other_header || is_below_prompt).then_some(Ambiguity::OtherHeader)
    }
}

/// The numbers of the lines that a report names as skipped.
pub(super) fn skipped_lines(report: &Value) -> BTreeSet<usize> {
    let notes = report["notes"].as_array().into_iter().flatten();
    let mut numbers = BTreeSet::new();
    for note in notes.filter(|note| note["about"] == "lines") {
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
fn assert_has_rows(report: &Value, lines: &[Line]) -> BTreeSet<Ambiguity> {
    let text = lines.iter().map(|line| &line.text).join("\n");
    let found = services(&report["after"]);
    let mut others = found.clone();
    let skipped = skipped_lines(report);
    let mut possible = Vec::new();
    let mut needed = BTreeSet::new();
    for (number, line) in (1..).zip(lines).filter(|(number, _)| !skipped.contains(number)) {
        let ambiguity = ambiguity(lines, &skipped, number - 1);
        possible.extend(ambiguity.map(|ambiguity| (ambiguity, &line.text)));
        for address in line.intact.iter().chain(&line.joined) {
            others.remove(address.as_str());
            if !found.contains_key(address.as_str()) {
                let excuse = ambiguity.filter(|&kind| kind != Ambiguity::Truncated);
                needed.insert(excuse.unwrap_or_else(|| panic!("{address} is lost:\n{text}")));
            }
        }
    }
    // Each further service needs an ambiguous line of its own, which has its host.
    for address in others.keys() {
        let source = possible.iter().position(|(_, line)| line.contains(host_of(address)));
        let source = source.unwrap_or_else(|| panic!("{address} is no row:\n{text}"));
        needed.insert(possible.remove(source).0);
    }
    needed
}

/// Whether the header that was read has lost its end. The start of a name is the name of another column.
fn has_cut_header(lines: &[Line], skipped: &BTreeSet<usize>) -> bool {
    let mut read = (1..).zip(lines).filter(|(number, _)| !skipped.contains(number));
    read.find(|(_, line)| line.is_header).is_some_and(|(_, header)| header.is_cut)
}

/// How far the racks of a report could be compared with its rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Racks {
    Compared,
    /// No unambiguous row has a rack.
    None,
    Warning,
    CutHeader,
}

/// Asserts that a report without a warning has each service in the rack of its row.
fn assert_has_racks(report: &Value, lines: &[Line]) -> Racks {
    let mut notes = report["notes"].as_array().unwrap().iter();
    if notes.any(|note| note["severity"] == "warning") {
        return Racks::Warning;
    }
    let text = lines.iter().map(|line| &line.text).join("\n");
    let found = services(&report["after"]);
    let skipped = skipped_lines(report);
    if has_cut_header(lines, &skipped) {
        return Racks::CutHeader;
    }
    let mut racks = BTreeSet::new();
    for (place, line) in lines.iter().enumerate() {
        let service = line.intact.as_ref().and_then(|address| found.get(address.as_str()));
        let has_rack = line.lacks_rack || line.text.contains("r1");
        if let Some(service) =
            service.filter(|_| has_rack && ambiguity(lines, &skipped, place).is_none())
        {
            let location = service["location"].as_str().unwrap();
            assert!(line.lacks_rack || location.starts_with("east.r1."), "{location}:\n{text}");
            racks.insert(location.split('.').nth(1));
        }
    }
    assert!(racks.len() <= 1, "{racks:?}:\n{text}");
    if racks.is_empty() { Racks::None } else { Racks::Compared }
}

#[test]
fn each_row_is_a_service_or_is_named_and_no_other_line_is_a_service() {
    let accepted = RefCell::new(Vec::new());
    let racks = RefCell::new(Vec::new());
    let cases = (
        lists(),
        1..3_usize,
        prop::option::weighted(0.2, lists()),
        vec((edits(), any::<Index>()), 0..4),
    );
    proptest!(depth::config(10_000), |((list, copies, other, edits) in cases)| {
        let mut lines = Vec::new();
        for list in itertools::repeat_n(&list, copies).chain(&other) {
            lines.extend(list.lines(10 + lines.len()));
        }
        for (edit, place) in &edits {
            let place = place.index(lines.len());
            apply(edit, &mut lines, place);
        }

        let text = lines.iter().map(|line| &line.text).join("\n");
        let (report, is_rejected) = read(&text);
        if is_rejected {
            prop_assert!(!edits.is_empty() || other.is_some(), "{report}\n{text}");
        } else {
            let excuses = assert_has_rows(&report, &lines);
            racks.borrow_mut().push(assert_has_racks(&report, &lines));
            accepted.borrow_mut().push(excuses);
        }
    });
    let accepted = accepted.into_inner();
    figures::coverage("accepted files", accepted.len());
    figures::quality("excused", BTreeMap::from_iter(accepted.iter().flatten().counts()));
    let mut racks = BTreeMap::from_iter(racks.into_inner().into_iter().counts());
    figures::coverage(
        "files whose racks are compared",
        racks.remove(&Racks::Compared).unwrap_or(0),
    );
    figures::quality("files whose racks are not compared", racks);
}

#[test]
fn damage_that_leaves_valid_rows_goes_unnoticed() {
    for (ambiguity, text, expected) in [
        (Ambiguity::OtherHeader, "ip,port,host\nh2,6110,node2", "h2:6110"),
        (Ambiguity::OtherHeader, "#ip,port,host\nh2,6110,node2", "h2:6110"),
        (
            Ambiguity::OtherHeader,
            "# columns: host, address, location\na:1,h1.d1b:1,h2.d1",
            "h1.d1b:1",
        ),
        (Ambiguity::Truncated, "note,address\n,node1:61", "node1:61"),
        (Ambiguity::Quoted, "address,model\na:1,\"b:1,\"", "a:1"),
        (Ambiguity::Truncated, "note,address\nnote,addres", "addres"),
    ] {
        let (report, _) = read(text);
        assert_eq!(services(&report["after"]).keys().join(" "), expected, "{ambiguity:?}");
    }
}

#[test]
fn a_column_whose_name_is_cut_off_is_only_named_as_ignored() {
    let (report, _) = read("address,\nnode1:6110,east.r1.h1.d1");
    assert_eq!(services(&report["after"])["node1:6110"]["location"], "node1.6110");
    assert!(report["notes"].to_string().contains("ignored: number 2"), "{report}");
}

#[test]
fn a_title_is_named_in_the_summary_and_is_no_finding() {
    let list = "Servers R6515,,,\naddress,location\nnode1:6110,h1.d1\n";
    let mut command = meta0("bootstrap --services - --digits 0 --replicas 1");
    let report = answer(command.write_stdin(list), 0);
    assert!(report.starts_with("OK: ") && !report.contains("note:"), "{report}");
    assert!(report.contains("\nlines     line 1 of the list is skipped: \"Servers"), "{report}");
}

#[test]
fn a_row_with_a_drawing_in_its_last_cell_is_no_border() {
    let (report, _) = read("ip,port,note\nnode1,7110,x\nnode2,7110,─\nnode3,7110,+--");
    assert_eq!(services(&report["after"]).len(), 3, "{report}");
}
