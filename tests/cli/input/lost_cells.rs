//! No row or column of a list is lost under a plain `OK`.

use std::fs;

use itertools::Itertools;
use serde_json::Value;

use crate::program::{answer, complaint, folder_with, meta0, services};

/// Twelve hosts in six racks. `edit` changes each line, by its number from 0.
fn list(header: &str, edit: impl Fn(usize, String) -> String) -> String {
    let rows = (1..=12).map(|host| format!(",10.0.0.{host},6110,r{},h{host}", (host + 1) / 2));
    let lines = [header.to_owned()].into_iter().chain(rows).enumerate();
    lines.map(|(number, line)| edit(number, line) + "\n").collect()
}

const HEADER: &str = "Ticket,IP,Port,Rack,Host";

fn with_header(header: &str) -> String {
    list(header, |_, line| line)
}

/// The list with a text replaced in the row of `h4`.
fn edited(old: &str, new: &str) -> String {
    list(HEADER, |number, line| if number == 4 { line.replacen(old, new, 1) } else { line })
}

fn bootstrap(list: &str) -> assert_cmd::Command {
    let mut command = meta0("bootstrap --services - --digits 1 --format json");
    command.write_stdin(list);
    command
}

#[track_caller]
fn report(list: &str) -> Value {
    serde_json::from_str(&answer(&mut bootstrap(list), 0)).unwrap()
}

#[track_caller]
fn assert_is_clean_list(list: &str) {
    let found = report(list);
    assert_eq!(found["finding"], "ok", "{list}{}", found["notes"]);
    assert_eq!(found["after"], report(&with_header(HEADER))["after"], "{list}");
}

#[track_caller]
fn refusal(list: &str) -> String {
    complaint(meta0("bootstrap --services - --digits 1").write_stdin(list), 2)
}

#[test]
fn fillers_and_punctuation_in_a_name_do_not_count() {
    for name in [
        "Rack No.",
        "Rack #",
        "RackNumber",
        "Rack:",
        "Rack*",
        "Rack (name)",
        "\"Rack\nname\"",
        "Cabinet ID",
    ] {
        assert_is_clean_list(&with_header(&HEADER.replace("Rack", name)));
    }
    assert_is_clean_list(&with_header(&HEADER.replace("Ticket", "\"Ticket\nNo.\"")));
}

#[test]
fn a_name_comes_before_a_number_with_the_same_meaning() {
    let numbered =
        |number: usize, line: String| if number > 0 { format!("{number}{line}") } else { line };
    assert_is_clean_list(&list("Server No.,IP,Port,Rack,Hostname", numbered));
}

#[test]
fn another_column_that_names_a_missing_level_is_a_warning() {
    for name in [
        "Rack Location",
        "device.rack",
        "Enclosure",
        "Facility",
        "Rack and unit",
        "Main data center",
        "Racks",
        "Data centers",
        "ZONEID",
        "RACKLOCATION",
        "Rack type",
        "Server rack position",
        "tag.loc",
    ] {
        let found = report(&with_header(&HEADER.replace("Rack", name)));
        assert_eq!(found["finding"], "ok_but", "{name}");
    }
    let with_units = |number: usize, line: String| {
        if number > 0 { format!("{}{line}", number % 2) } else { line }
    };
    assert_is_clean_list(&list(&HEADER.replace("Ticket", "Rack unit"), with_units));
}

#[test]
fn a_mark_of_a_comment_in_an_ignored_column_is_ambiguous() {
    for ticket in ["#4711 new disk", "-- new --", "#12", "##ERROR!"] {
        assert!(refusal(&edited("", ticket)).contains("line 5 may be a comment"), "{ticket}");
    }
    for formula in ["#ERROR!", "#NV", "#num!"] {
        assert_is_clean_list(&edited("", formula));
    }
}

#[test]
fn a_row_whose_address_has_no_port_is_no_plain_comment() {
    let rows = (1..=12).map(|host| format!("node{host},r{host},h{host},\n")).join("");
    let list = format!("Address,Rack,Host,Ticket\n{rows}");
    let (folder, path) = folder_with("s", &list);
    answer(meta0("bootstrap --services s --digits 1 -o m").current_dir(&folder), 0);
    fs::write(&path, list.replace("node4,", "#node4,")).unwrap();
    let error = complaint(meta0("rebalance --services s --mapping m").current_dir(&folder), 2);
    assert!(error.contains("(node4)"), "{error}");

    let with_ticket = "Ticket,Address,Host\n,node1,h1\n#4711 new disk,node2,h2";
    assert!(refusal(with_ticket).contains("line 3 may be a comment"));
}

#[test]
fn a_stray_quote_hides_no_row_and_no_cell() {
    for list in [
        "model;address\n\";a:1\n\";b:1X200;c:1\nX200;d:1",
        "host,address,model\n#a,a:1,\"\nb,b:1,\"\nc,c:1,X200",
        "address,location\neast,\",6110,10.0.0.1",
    ] {
        assert!(refusal(list).contains("line 2 opens a quote"), "{list}");
    }
}

#[test]
fn a_row_with_another_separator_between_stray_quotes_is_a_warning() {
    let list = edited("", "\"\n| 10.0.0.99 | 6110 |\n\"");
    assert_eq!(report(&list)["finding"], "ok_but");
}

#[test]
fn with_a_skipped_row_any_missing_service_is_a_mistake() {
    let (folder, path) = folder_with("s", &with_header(HEADER));
    answer(meta0("bootstrap --services s --digits 1 -o m").current_dir(&folder), 0);
    let rebalance = |list: &str, options: &str| {
        fs::write(&path, list).unwrap();
        let mut command = meta0(&format!("rebalance --services s --mapping m {options}"));
        command.current_dir(&folder).output().unwrap().status.code()
    };
    let row = ",10.0.0.4,6110,r2,h4";
    let commented = edited(",", "#").replace("\n,", "\n").replace("Ticket,", "");
    for list in [edited("10.0.0.4", ""), edited("10.0.0.4", "NULL"), commented] {
        for options in ["", "--down h1", "--add r9.h99.6110"] {
            assert_eq!(rebalance(&list, options), Some(2), "{options}: {list}");
        }
        assert_eq!(rebalance(&list, "--unknown evacuate"), Some(0), "{list}");
    }
    for other_line in ["", "# h4 is gone"] {
        assert_eq!(rebalance(&edited(row, other_line), ""), Some(0), "{other_line}");
    }
}

#[test]
fn no_value_that_stands_for_nothing_is_a_rack() {
    for cell in ["N/A", "n/a", "Null", "(blank)", "#REF!", "#NV", "#value!", "Err:502", "err:502"] {
        assert!(refusal(&edited("r2", cell)).contains("line 5 "), "{cell}");
    }
    let names = ["default", "Default-Rack", "rack_unknown", "NA", "TBA", "?", "not set"];
    for cell in names.into_iter().chain(["<none>", "[NULL]", "\\N", "#YOK", "#Н/Д"]) {
        assert_eq!(report(&edited("r2", cell))["finding"], "ok_but", "{cell}");
    }
    for cell in ["rack", "no", "N", "#A", "#12", "default2", "dc-na"] {
        assert_eq!(report(&edited("r2", cell))["finding"], "ok", "{cell}");
    }
    let everywhere =
        list(HEADER, |_, line| line.replace(",r", ",default,")).replace("Rack", "Site,Rack");
    assert_eq!(report(&everywhere)["finding"], "ok");
}

#[test]
fn a_placeholder_in_a_location_of_json_is_a_warning() {
    let services = ["r1", "r2", "r3", "None"]
        .map(|rack| format!(r#"{{"address": "{rack}:1", "location": "{rack}.h.d"}}"#));
    assert_eq!(report(&format!("[{}]", services.join(",")))["finding"], "ok_but");
}

#[test]
fn a_failed_formula_is_no_blank_where_a_blank_has_a_default() {
    for column in ["up", "max_load", "weight", "score", "type"] {
        let list = edited("", "#REF!").replace("Ticket", column);
        assert!(refusal(&list).contains("line 5 has the error of a formula"), "{column}");
    }
}

#[test]
fn a_header_needs_a_row_below_it() {
    for above in [
        "# columns: host, ip, rack",
        "db=> select rack, ip, port from s;",
        "servers: rack, IP, size\n\nas of May",
        "#Old,IP,Port,Zone,Host",
    ] {
        assert_is_clean_list(&format!("{above}\n{}", with_header(HEADER)));
    }
    assert_is_clean_list(&with_header(&format!("{HEADER}\n# ip, port are from the CMDB")));
    let two_headers = with_header(&format!("{HEADER}\nTicket,IP,Port,Model,Host"));
    assert!(refusal(&two_headers).contains("line 2 is a header that differs"));
}

#[test]
fn a_table_that_opens_with_a_border_has_to_end_with_one() {
    let (border, header) = ("+---+---+\n", "| address | location |\n");
    let rows = ["| a:1 | a.d |\n", "| b:1 | b.d |\n", "| c:1 | c.d |\n"];
    for top in [
        [border, header, border, rows[0]],
        [border, header, rows[0], ""],
        [border, header, rows[0], header],
    ] {
        let table = format!("{}{}{}", top.concat(), rows[1], rows[2]);
        assert_eq!(services(&report(&format!("{table}{border}"))["after"]).len(), 3);
        for end in ["", "|", "| "] {
            assert!(refusal(&format!("{table}{end}")).contains("bottom border"), "{table}{end}");
        }
    }
}

#[test]
fn a_row_with_two_lines_in_a_cell_is_not_called_skipped() {
    let list = edited("", "\"new disk\nsince May\"");
    assert_is_clean_list(&list);
    let notes = report(&list)["notes"]
        .as_array()
        .unwrap()
        .iter()
        .map(|note| note["about"].to_string())
        .join(" ");
    assert!(!notes.contains("lines"), "{notes}");
}
