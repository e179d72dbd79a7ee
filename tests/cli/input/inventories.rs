//! Inventories and pastes: what is read of them, and what the report says about the rest.

use std::fs;

use itertools::Itertools;
use serde_json::Value;

use super::edited_rows::skipped_lines;
use super::rows::{assert_rejected, mapping_of};
use crate::notation::short_json;
use crate::program::{answer, circle, complaint, folder_with, meta0, services};

#[track_caller]
fn report_of(list: &str, options: &str) -> Value {
    let rules = "--digits 1 --replicas 1 --level cluster --format json";
    let mut command = meta0(&format!("bootstrap --services - {rules} {options}"));
    serde_json::from_str(&answer(command.write_stdin(list), 0)).unwrap()
}

/// The severities of the notes that have these words.
fn severities<'a>(report: &'a Value, words: &str) -> Vec<&'a str> {
    let notes = report["notes"].as_array().into_iter().flatten();
    let found = notes.filter(|note| note["text"].as_str().unwrap().contains(words));
    found.map(|note| note["severity"].as_str().unwrap()).collect()
}

const TABLE: &str = "+--+--+\n| address | host |\n+--+--+\n| a:1 | a |\n| b:1 | b |\n+--+--+\n";

const CSV: &str = "host,address\na,a:1\nb,b:1\n";

#[test]
fn a_paste_gives_its_services_and_names_its_other_lines() {
    let other = "+--+--+\n| Name | Size |\n+--+--+\n| c:1 | 12 |\n+--+--+\n";
    let pastes: [(String, &[usize]); 12] = [
        (format!("$ openio cluster list | tee list\n{TABLE}$ cat list | wc\n"), &[1, 8]),
        (TABLE.replace('|', "│").replace('-', "─").replace('+', "┼"), &[]),
        (TABLE.replace("|\n| b", "|\n+--+--+\n| b"), &[]),
        (TABLE.replace("| b:1 | b |\n", "") + &TABLE.replace("| a:1 | a |\n", ""), &[]),
        (format!("{other}{TABLE}"), &[2, 4]),
        (format!("{TABLE}{other}"), &[8, 10]),
        (format!("from 10.0.0.9\n{CSV}#c,c:1\nrack 2,\n,\nTotal,2\n"), &[1, 5, 6, 8]),
        (format!("sep=;\n\n{}", CSV.replace(',', ";")), &[1]),
        ("# host,address\na,a:1\n\u{FEFF}HOST,ADDRESS\nb,b:1".into(), &[]),
        ("|**host**|address|\n|:-|--:|\n|a|`a:1`|\n|b|`b:1`|\nThat is all.".into(), &[5]),
        (
            "db=# select\n host | address\n---+---\n a | a:1\n b | b:1\n(2 rows)\n\ndb=#".into(),
            &[1, 6, 8],
        ),
        ("note,host,address\n\"new,\nfast\",a,a:1\n,b,b:1\n".into(), &[]),
    ];
    let wanted = report_of(CSV, "");
    for (paste, skipped) in pastes {
        let report = report_of(&paste, "");
        assert_eq!(report["after"], wanted["after"], "{paste}");
        assert_eq!(Vec::from_iter(skipped_lines(&report)), skipped, "{paste}");
    }
}

#[test]
fn a_skipped_line_is_a_warning_if_it_may_stand_for_services() {
    for (list, line, severity) in [
        (format!("c,c:1\n{CSV}"), "line 1", "warning"),
        (format!("Servers, by site\n{CSV}"), "line 1", "note"),
        (format!("{CSV}c:1,"), "line 4", "warning"),
        (format!("{CSV}#12,c:1"), "line 4", "warning"),
        (format!("{CSV}#c,c:1"), "line 4", "note"),
        (format!("{CSV}Total,2"), "line 4", "note"),
        (format!("{TABLE}+--+\n| c:1 | c |"), "line 8", "warning"),
        ("ip,port,host\n,6110,a\nb,6110,b".to_owned(), "line 2", "warning"),
        // Two marks for "as above" enclose a row.
        ("ip,port,host,model\na,6110,a,\"\nb,6110,b,\"".to_owned(), "line 3", "warning"),
    ] {
        assert_eq!(severities(&report_of(&list, ""), line), [severity], "{list}");
    }
}

#[test]
fn usual_names_of_columns_make_the_address_and_the_location() {
    for (list, options, address, location) in [
        (
            "Data Center,rack,Hostname,IP Address,port\ns,r,h,10.0.0.1/24,1",
            "",
            "10.0.0.1:1",
            "s.r.h.1",
        ),
        ("dc,host,port\ns,h.example.org,1", "", "h.example.org:1", "s.all.h-example-org.1"),
        ("address,location,site,host\na:1,,,h", "", "a:1", "h.1"),
        ("address,location\nnode1,h.d", "", "node1", "h.d"),
        ("#\u{FEFF}ip,port,host\nnode1,1,h", "", "node1:1", "h.1"),
        ("site,rack,ip,port\ns,r,10.0.0.1,1", "", "10.0.0.1:1", "s.r.10-0-0-1.1"),
        ("dc,rack,address\ns,r,a:1", "--location-from-address", "a:1", "s.r.a.1"),
        ("ip,port,host\n10.0.0.1,1,a\nzeus,1,b", "", "zeus:1", "b.1"),
        ("tag,address,host\nX1,a:1,a\n#N/A,b:1,b", "", "b:1", "b.1"),
        ("address,host,note\na:1,a,\"moved\nwas 10.0.0.8, 10.0.0.9\"\nb:1,b,", "", "b:1", "b.1"),
        // Synonyms replace nothing.
        ("address,ipv4,location,dc,server\na:1,10.0.0.1,h.d,s,i", "", "a:1", "h.d"),
        ("address,site,dc,rack,host\na:1,s,t,r,h", "", "a:1", "s.r.h.1"),
        ("address,hostname\na:1,h", "--location-from-address", "a:1", "a.1"),
    ] {
        let report = report_of(list, options);
        assert_eq!(services(&report["after"])[address]["location"], location, "{list}");
    }
}

#[test]
fn an_ignored_column_is_a_warning_if_it_may_matter() {
    let services = ["a:1,east.r.a.d", "b:1,east.r.b.d", "c:1,west.r.c.d", "d:1,west.r.d.d"];
    for (name, values, severity) in [
        ("Zone", "z1 z2 z1 z2", "warning"),
        ("Zone", "z1 z1 z1 z2", "warning"),
        ("Zone", "z1 z1 z1 z1", "note"),
        ("City", "Metz Metz Brest Brest", "note"),
        ("Chassis Serial", "k l m n", "note"),
        ("Rack Slot", "1 2 1 2", "note"),
        ("status", "active active active offline", "warning"),
        ("status", "active active Active Active", "note"),
        ("Available", "1 1 0 1", "warning"),
        ("Available GB", "1 20 0 300", "note"),
        ("rack", "r1 r2 r1 r2", "warning"),
        ("Retired", "- - - 2020-01-01", "warning"),
        ("role", "meta1 meta1 meta1 rawx", "warning"),
        ("model", "x y x y", "note"),
    ] {
        let mut rows =
            services.iter().zip(values.split(' ')).map(|(row, value)| format!("{row},{value}"));
        let list = format!("address,location,{name}\n{}", rows.join("\n"));
        assert_eq!(severities(&report_of(&list, ""), name), [severity], "{list}");
    }
    let own = "Addr,Volume,Location,Score,Locked,tb\na:1,/srv,h.d,9,False,4";
    assert!(severities(&report_of(own, "--weight-from tb"), "column").is_empty());
}

#[test]
fn a_column_location_that_hides_the_hosts_is_a_warning() {
    let report = report_of("address,Location,Host\na:1,Metz,a\nb:1,Metz,b\nc:1,Brest,c", "");
    assert_eq!(severities(&report, "Host"), ["warning"], "{report}");
}

#[test]
fn the_whole_column_decides_what_a_number_means() {
    let list =
        |sizes: [&str; 2]| format!("address;host;gb\na:1;a;{}\nb:1;b;{}", sizes[0], sizes[1]);
    let mapping = |sizes| mapping_of(list(sizes), "--replicas 1 --weight-from gb");
    let wanted = mapping(["1", "2"]);
    for sizes in [
        ["9.6E+11", "1.92E+12"],
        ["9,6E+11", "1,92E+12"],
        ["960,0", "1.920"],
        ["960.0", "1,920"],
        ["960", "1 920"],
        ["960.000", "1.920.000"],
        ["0.96", "1.920"],
        ["1.500", "3.0"],
        ["1.8190", "3.638"],
        ["960 GB", "1.92 TB"],
        ["960", "1.92 TB"],
        ["960Go", "1,92 To"],
        ["512 GiB", "1 TiB"],
    ] {
        assert!(mapping(sizes) == wanted, "{sizes:?}");
    }
    assert_rejected(list(["960", "1.920"]), "--weight-from gb", "1.92 or 1920");
    assert_rejected(list(["1.500", "3"]), "--weight-from gb", "1.5 or 1500");
    assert_rejected(list(["7.680", "15,360"]), "--weight-from gb", "7.68 or 7680");
    assert_rejected("address;host;max_load\na:1;a;5.000", "", "5 or 5000");
    // Nothing reads the column.
    report_of(&list(["960", "1.920"]), "");
}

#[test]
fn a_rejection_names_its_cause() {
    for (list, words) in [
        ("host,ip,port\na,10.0.0.1,1\nb,spare,1", r#"line 3 has "spare" in place of an address"#),
        ("address,model,host\na:1,\",a\nb:1,X,b", "line 2 opens a quote"),
        ("ip,port,host\nSum,4,\n10.0.0.1,1,a", "line 2 is a total"),
        ("rack,model,address\nr1,\",a:1\nr2,\",b:1", "line 2 opens a quote"),
        ("address,note\na:1,xb:1,y", "line 2 has 2 separators"),
        ("host,address\na,a:1\nb,a:1", r#"line 3 repeats the address "a:1" of line 2"#),
        (TABLE.split_once("| b |").unwrap().0, "separate the cells as in the header"),
        ("address,tcp,host\n10.0.0.1,1,a\n10.0.0.1,2,a", "its own port"),
        ("host,port,mgmt\na,1,10.0.0.1", r#"line 2 has an address in the ignored column "mgmt""#),
        (
            "Primary IP,Service IP,port\n10.0.0.1,10.0.1.1,1",
            "line 1 has no single column with the addresses",
        ),
        ("host,Type,address\na,X200,a:1", "such as a model, rename it"),
        ("host,address,up\na,a:1,true\nb,b:1,maybe\nc,c:1,true", r#"line 3, column "up": "#),
        ("HOST  ADDRESS\na     a:1", "line 1 has only spaces"),
    ] {
        assert_rejected(list, "", words);
    }
}

#[test]
fn every_command_shows_the_findings_of_its_list() {
    let list = "host,address,zone,model\na,a:1,x,m\nb,b:1,y,m\nc,c:1,y,m\nd,d:1,y,m\n";
    let (folder, _) = folder_with("s", list);
    let scenario = r#"{"services": "s", "rules": "r", "rounds": [{"rebalance": true}]}"#;
    fs::write(folder.path().join("story"), scenario).unwrap();
    fs::write(folder.path().join("r"), r#"{"digits": 1}"#).unwrap();
    fs::write(folder.path().join("m"), short_json(&circle(1, "a b c d", 3))).unwrap();
    for command in [
        "bootstrap --services s --rules r",
        "diff m m --services s --rules r",
        "scenario story",
        "check %",
        "rebalance --plan p %",
        "rebalance --curve %",
        "decommission a:1 %",
        "explain a:1 %",
        "explain 0000 %",
        "lose a:1 %",
        "lose --any 1 %",
        "lose --temporary %",
        "outlive 1 host %",
        "compare --from-rules r %",
        "grow e.1 %",
        "plan verify p %",
        "plan rest p %",
        "plan undo p %",
    ] {
        let arguments = command.replace('%', "--services s --mapping m --rules r");
        let output = meta0(&format!("{arguments} --format json")).current_dir(&folder).output();
        let report = serde_json::from_slice(&output.unwrap().stdout).unwrap();
        assert_eq!(severities(&report, "zone"), ["warning"], "{command}: {report}");
        assert_eq!(severities(&report, "model"), ["note"], "{command}");
    }
}

#[test]
fn a_refusal_names_the_ignored_column_that_may_be_its_cause() {
    let list = "address,host,zone\n10.0.0.1:6111,h1,a\n10.0.0.2:6111,h2,b\n10.0.0.3:6111,h3,b\n";
    let mut command = meta0("bootstrap --services - --digits 0 --at-most site=1");
    let error = complaint(command.write_stdin(list), 1);
    assert!(error.contains("warning: the column \"zone\" is ignored"), "{error}");
}

#[test]
fn the_summary_names_the_columns_and_the_unit() {
    let list = "address,host,size,model\na:1,a,500 GB,x\nb:1,b,2 TB,y\n";
    let mut command =
        meta0("bootstrap --services - --digits 1 --replicas 1 --level cluster --weight-from size");
    let text = answer(command.write_stdin(list), 0);
    let line = |title| text.lines().find(|line| line.starts_with(title)).unwrap_or_default();
    assert!(line("weights").contains("0.5 to 2") && line("weights").ends_with("TB"), "{text}");
    assert!(line("columns").contains("model") && text.matches("model").count() == 1, "{text}");
}

#[test]
fn an_address_that_is_no_service_is_only_a_note() {
    let pasted = format!(
        "$ ssh 10.0.0.9 openio cluster list meta1\n{TABLE}Connection to 10.0.0.9 closed.\n"
    );
    assert_eq!(severities(&report_of(&pasted, ""), "skipped"), ["note", "note"]);
}

#[test]
fn a_row_below_the_header_of_another_list_is_read_by_that_header() {
    let report = report_of("port,ip,host\n1,a.example.org,a1\n1,b1,b.example.org", "");
    assert!(services(&report["after"]).contains_key("b1:1"));
}
