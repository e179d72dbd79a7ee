//! Lists of services as a table or as CSV: they mean what their JSON means, or are rejected.

use std::fs;

use itertools::Itertools;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use crate::NO_CAPS;
use crate::depth;
use crate::program::{answer, complaint, folder_with, meta0};

#[derive(Debug, Clone)]
struct Server {
    ip: String,
    /// Its site, rack, host and volume.
    parts: [String; 4],
    score: u8,
    weight: u8,
}

impl Server {
    fn address(&self) -> String {
        format!("{}:6110", self.ip)
    }

    fn location(&self) -> String {
        self.parts.join(".")
    }

    fn json(&self) -> Value {
        let Self { score, weight, .. } = self;
        json!({"address": self.address(), "location": self.location(), "score": score, "weight": weight})
    }

    fn cell(&self, column: &str) -> String {
        match column {
            "Type" => "meta1".to_owned(),
            "Addr" | "address" => self.address(),
            "ip" => self.ip.clone(),
            "port" => "6110".to_owned(),
            "Location" => self.location(),
            "site" => self.parts[0].clone(),
            "rack" => self.parts[1].clone(),
            "host" => self.parts[2].clone(),
            "disk" => self.parts[3].clone(),
            "Volume" => "/srv/meta1.d".to_owned(),
            "Service Id" => "n/a".to_owned(),
            "Slots" => "meta1,meta1-ssd".to_owned(),
            "Up" => "True".to_owned(),
            "Score" => self.score.to_string(),
            "Scores" => format!("put={0} get={0}", self.score),
            "weight" => self.weight.to_string(),
            "note" => "a \"new\" one; 東 3,5".to_owned(),
            _ => unreachable!("{column}"),
        }
    }
}

/// The first three servers are available.
fn servers() -> impl Strategy<Value = Vec<Server>> {
    let drawn = (select(&["par", "Zürich"][..]), 0..3_u8, select(&[0, 50, 90][..]), 1..4_u8);
    vec(drawn, 3..9).prop_map(|drawn| {
        let server = |(number, (site, rack, score, weight)): (usize, (&str, u8, u8, u8))| Server {
            ip: format!("10.0.0.{number}"),
            parts: [site.to_owned(), format!("r{rack}"), format!("h{number}"), "d1".to_owned()],
            score: if number < 3 { 70 } else { score },
            weight,
        };
        drawn.into_iter().enumerate().map(server).collect()
    })
}

#[derive(Debug, Clone, Copy)]
enum Layout {
    Table,
    Separated { separator: char, quotes_all: bool },
}

/// One way to write a list.
#[derive(Debug, Clone)]
struct Form {
    columns: Vec<&'static str>,
    layout: Layout,
    is_upper_case: bool,
    above: &'static str,
    line_end: &'static str,
    encoding: &'static str,
}

fn forms() -> impl Strategy<Value = Form> {
    let columns = select(vec![
        "Type,Addr,Service Id,Volume,Location,Slots,Up,Score,Scores,weight",
        "address,Location,Score,weight,note",
        "ip,port,site,rack,host,disk,Score,weight,note",
        "address,ip,Location,rack,host,Volume,Score,weight",
    ]);
    let columns =
        columns.prop_flat_map(|names| Just(names.split(',').collect_vec()).prop_shuffle());
    let separated = (select(&[',', ';', '\t'][..]), any::<bool>())
        .prop_map(|(separator, quotes_all)| Layout::Separated { separator, quotes_all });
    let layout = prop_oneof![1 => Just(Layout::Table), 3 => separated];
    let above = select(&["", "Servers, by site\n\n", "[root@node ~]# openio cluster list\n"][..]);
    let line_end = select(&["\n", "\r\n", "\r", "\n\n"][..]);
    let encoding = select(&["UTF-8", "UTF-8 with a mark", "UTF-16"][..]);
    (columns, layout, any::<bool>(), above, line_end, encoding).prop_map(
        |(columns, layout, is_upper_case, above, line_end, encoding)| Form {
            columns,
            layout,
            is_upper_case,
            above,
            line_end,
            encoding,
        },
    )
}

impl Form {
    fn write(&self, servers: &[Server]) -> Vec<u8> {
        let name =
            |name: &&str| if self.is_upper_case { name.to_uppercase() } else { (*name).to_owned() };
        let mut rows = vec![self.columns.iter().map(name).collect_vec()];
        for server in servers {
            rows.push(self.columns.iter().map(|column| server.cell(column)).collect());
        }
        let body = match self.layout {
            Layout::Table => table(&rows),
            Layout::Separated { separator, quotes_all } => separated(&rows, separator, quotes_all),
        };

        let text = format!("{}{body}", self.above).replace('\n', self.line_end);
        let marked = format!("\u{FEFF}{text}");
        match self.encoding {
            "UTF-8" => text.into_bytes(),
            "UTF-16" => marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            _ => marked.into_bytes(),
        }
    }
}

fn table(rows: &[Vec<String>]) -> String {
    let width = |cell: &String| cell.chars().count() + cell.matches('東').count();
    let column_width = |column: usize| rows.iter().map(|row| width(&row[column])).max().unwrap();
    let widths = (0..rows[0].len()).map(column_width).collect_vec();

    let border = format!("+{}+\n", widths.iter().map(|width| "-".repeat(width + 2)).join("+"));
    let line = |row: &Vec<String>| {
        let pad =
            |(cell, wanted): (&String, &usize)| cell.clone() + &" ".repeat(wanted - width(cell));
        format!("| {} |\n", row.iter().zip(&widths).map(pad).join(" | "))
    };
    format!("{border}{}{border}{}{border}", line(&rows[0]), rows[1..].iter().map(line).join(""))
}

fn separated(rows: &[Vec<String>], separator: char, quotes_all: bool) -> String {
    let written = |cell: &String| {
        if quotes_all || cell.contains([separator, '"']) {
            format!("\"{}\"", cell.replace('"', "\"\""))
        } else {
            format!(" {cell} ")
        }
    };
    let separator = separator.to_string();
    rows.iter().map(|row| row.iter().map(written).join(&separator) + "\n").collect()
}

/// The first mapping for a list on standard input.
#[track_caller]
pub(super) fn mapping_of(list: impl Into<Vec<u8>>, options: &str) -> String {
    let mut command =
        meta0(&format!("bootstrap --services - --digits 2 {NO_CAPS} -q -o - {options}"));
    answer(command.write_stdin(list), 0)
}

proptest! {
    #![proptest_config(depth::config(2_000))]

    #[test]
    fn each_form_gives_the_mapping_of_its_json(servers in servers(), form in forms()) {
        let json = servers.iter().map(Server::json).collect::<Value>().to_string();
        prop_assert_eq!(mapping_of(form.write(&servers), ""), mapping_of(json, ""));
    }
}

const THREE: &str = r#"[{"address": "a:1", "location": "r.a.1", "size": 1.5},
    {"address": "b:1", "location": "r.b.1", "size": 3}, {"address": "[::1]:2", "location": "r.c.2", "size": 3}]"#;

#[test]
fn an_inventory_needs_no_scores_and_no_volumes_and_can_have_decimal_commas() {
    let options = "--replicas 1 --weight-from";
    let inventory = "IP;Port;Rack;Host;Size TB;;\na;1;r;a;1,5\n;;;;\nb;1;r;b;3;;\n::1;2;r;c;3,0\n";
    assert_eq!(
        mapping_of(inventory, &format!("{options} size_tb")),
        mapping_of(THREE, &format!("{options} size"))
    );
}

#[test]
fn the_id_of_an_old_list_is_its_address() {
    let list = "Id,Location,Score\na:1,r.a.1,9\nb:1,r.b.1,9\n[::1]:2,r.c.2,9\n";
    assert_eq!(mapping_of(list, ""), mapping_of(THREE, ""));
}

#[test]
fn the_inventory_of_the_fixtures_is_the_cluster_of_their_json() {
    let bootstrap = |list| answer(&mut meta0(&format!("bootstrap --services {list} -q -o -")), 0);
    assert_eq!(bootstrap("@services-12.csv"), bootstrap("@services-12.conscience.json"));
}

#[test]
fn a_scenario_can_name_a_csv_file() {
    let scenario = r#"{"services": "s.csv", "rules": {"digits": 1, "replicas": 1,
        "level": "cluster", "weight_from": "tb"},
        "rounds": [{"drain": ["a:1"], "rebalance": true, "expect": {"moves": 4}}]}"#;
    let (folder, path) = folder_with("scenario.json", scenario);
    fs::write(folder.path().join("s.csv"), "address,location,tb\na:1,h.a,1\nb:1,h.b,3").unwrap();
    answer(meta0("scenario").arg(path), 0);
}

#[test]
fn a_list_is_read_beyond_its_start() {
    let rows = (0..4_000).map(|number| format!("10.0.0.1:{number},rack.host{number}.disk\n"));
    let list = "address,location\n".to_owned() + &rows.collect::<String>();
    let report = answer(meta0("bootstrap --services - --digits 0").write_stdin(list), 0);
    assert!(report.contains("4,000 services"), "{report}");
}

/// Asserts that a list is rejected with these words, and that no file is written.
#[track_caller]
pub(super) fn assert_rejected(list: impl AsRef<[u8]>, options: &str, words: &str) {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("f"), list).unwrap();
    let mut command = meta0(&format!("bootstrap --services f --replicas 1 -o m {options}"));
    let text = complaint(command.current_dir(&folder), 2);
    assert!(text.contains(words), "{text}");
    assert!(!folder.path().join("m").exists());
}

#[test]
fn a_table_that_may_lack_a_part_is_rejected() {
    let border = "+------+----------+-------+\n";
    let head = format!("{border}| Addr | Location | Score |\n{border}");
    let row = "| a:1  | r.h      |    90 |\n";
    for (table, words) in [
        (
            format!("{head}{row}|      | 1.v0     |       |\n{border}"),
            "line 5 continues the line above",
        ),
        (
            format!("{border}| Addr | Locat | Score |\n| | ion | |\n{border}{row}{border}"),
            "line 3 continues",
        ),
        (format!("+------+---\n-------+-------+\n{row}"), "no line names a column address"),
        (format!("{head}{row}"), "line 4 ends a table without its bottom border"),
        (format!("{row}{border}"), "no line names a column address"),
        (
            format!("{head}| a:1  | r.h      |\n{border}"),
            "line 4 has 3 separators, but the header has 4",
        ),
        (format!("{head}| a:1  | r|h      |    90 |\n{border}"), "line 4 has 5 separators"),
        (format!("{head}{row}...\n{row}{border}"), "line 5 ends a table"),
        (format!("{head}{row}{border}{row}"), "line 6 ends a table without its bottom border"),
        (format!("{head}{border}"), "has no services"),
    ] {
        assert_rejected(table, "", words);
    }
}

#[test]
fn rows_that_are_in_doubt_are_rejected() {
    for (list, words) in [
        ("address,location\n\n\na:1\n", "line 4 has 0 separators, but the header has 1"),
        ("address,location,tb\na:1,h.d,3,5\n", "line 2 has 3 separators"),
        ("title\naddress,location,ADDR\n", r#"line 2 has the column "ADDR" twice"#),
        (
            "address,host\na:1,h\nhost,address\ni,b:1",
            "line 3 is a header that differs from the one in line 1",
        ),
        ("address,host\na:1,h\nip;port\nb;1", "line 3 is a header that differs"),
        ("address,host\na:1,h\nTotal,1\nb:1,i", "line 3 is a total, but not the last row"),
        ("address,host\na:1,h\nRegards, Ann", r#"line 3 has no port in "Regards""#),
        ("address,host\r\n\r\na:1,h\r\n10.0.0.x:1,i", "line 4 has"),
        ("address,port,location\na:1,2,h.d\n", "which contradicts its port"),
        ("address,rack,host\na:1,r.1,h\n", "line 2 has a dot in the rack"),
        ("address,rack,host\na:1,r,h\nb:1,,i\n", "line 3 has no rack"),
        ("ip,location\n10.0.0.1,h.d\n", r#"line 2 has "10.0.0.1" without a port"#),
        ("ip,port,location\na,61100000,h.d\n", "without a port from 1 to 65535"),
        ("address,location\n,h.d\n", "no services: line 2 of the list is skipped"),
        ("address,location\na:1,\"h\n1.d\"\n", "line 2 has a line break"),
        ("address,location\n#a:1,h.d\n", "no services: line 2 of the list is skipped"),
        ("address,location,note\na:1,h.d,\"new\nb:1,h.e,old\n", "line 2 opens a quote"),
        ("address,location,note\na:1,h.d,\"new\nb:1,h.e\n", "line 2 opens a quote"),
        ("address;location;max_load\na:1;h.d;5,000\n", "without a comma"),
        ("Addr,Location\na:1,h.d\n", "no service in the list has a score"),
        ("host,rack\nh,r\n", "--add"),
        ("a:1,h.d\nb:1,h.e\n", "with the header address,location"),
    ] {
        assert_rejected(list, "", words);
    }
    assert_rejected(
        "address;location;tb\na:1;h.d;1,000\nb:1;h.e;2\n",
        "--weight-from tb",
        "without a comma",
    );
    assert_rejected(
        b"address,location\na:1,Z\xFCrich.r.h.d\n",
        "",
        "line 2 has bytes that are not UTF-8",
    );
}

#[test]
fn bytes_that_are_no_text_count_only_in_a_value_that_is_used() {
    let clean = mapping_of(THREE, "--replicas 1 --weight-from size");
    let csv = b"Gr\xF6\xDFen\naddress;location;size;Pr\xFCfer\na:1;r.a.1;1,5;J\xF6rg\nb:1;r.b.1;3;\n[::1]:2;r.c.2;3;";
    assert_eq!(mapping_of(csv, "--replicas 1"), clean);

    let json_with = |old: &str, new: &[u8]| {
        let (before, after) = THREE.split_once(old).unwrap();
        [before.as_bytes(), new, after.as_bytes()].concat()
    };
    assert_eq!(mapping_of(json_with("1.5", b"1.5, \"owner\": \"J\xF6rg\""), "--replicas 1"), clean);
    assert_rejected(json_with("r.b", b"r\xE9.b"), "", r#"not UTF-8, in the service "b:1""#);
}

#[test]
fn a_second_set_of_rules_can_name_another_column() {
    let (folder, _) = folder_with("s", "address,host,old,new\na:1,a,1,3\nb:1,b,3,1\n");
    fs::write(folder.path().join("r"), r#"{"digits": 1, "replicas": 1, "weight_from": "old"}"#)
        .unwrap();
    answer(meta0("bootstrap --services s --rules r -o m").current_dir(&folder), 0);
    let mut compare = meta0(
        "compare --services s --mapping m --from-rules r --replicas 1 --weight-from new --format json",
    );
    let report: Value = serde_json::from_str(&answer(compare.current_dir(&folder), 0)).unwrap();
    assert_eq!(report["to"]["moves"], 8, "{report}");
}
