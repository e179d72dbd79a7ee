//! The remedies of notes about locations work, and options without effect get a note.

use serde_json::{Value, json};

use crate::notation::{filled, topology};
use crate::program::{answer, cluster_files, complaint, meta0};

/// The list of services for `MACHINE:PORT=LOCATION …`.
fn list(services: &str) -> String {
    let services = services.split_whitespace().map(|it| format!("10.0.0.{it} "));
    json!(topology(&services.collect::<String>()).services()).to_string()
}

/// The notes of a bootstrap with this subject.
fn notes(about: &str, services: &str, options: &str) -> Vec<Value> {
    let mut command = meta0(&format!("bootstrap --services - --digits 1 --format json {options}"));
    let report: Value =
        serde_json::from_str(&answer(command.write_stdin(list(services)), 0)).unwrap();
    let notes = report["notes"].as_array().into_iter().flatten();
    notes.filter(|note| note["about"] == about).cloned().collect()
}

fn location_notes(services: &str, options: &str) -> Vec<Value> {
    ["location", "single_domain"].map(|about| notes(about, services, options)).concat()
}

const HOSTS: &str = "1:1=h1.v 2:1=h2.v 3:1=h3.v 4:1=h4.v";
const NAMES: &str = "1:1=n1 1:2=n1 2:1=n2 3:1=n3";
const VOLUMES: &str = "1:1=d1 1:2=d2 2:1=d3";

#[test]
fn each_note_about_locations_has_a_remedy_that_ends_it() {
    let lyon = "1:1=lyon.r.h1.v 2:1=lyon.r.h2.v 3:1=lyon.r.h3.v";
    let (misspelled, spelled) =
        (format!("{lyon} 4:1=lion.r.h4.v"), format!("{lyon} 4:1=lyon.r.h4.v"));
    for (wrong, options, remedy, corrected) in [
        ("1:1=h1.v 1:2=h9.w 2:1=h2.v", "", "the same host", "1:1=h1.v 1:2=h1.w 2:1=h2.v"),
        ("1:1=h1.v 2:1=h1.v 3:1=h3.v 4:1=h4.v", "", "its own host", HOSTS),
        ("1:1=r1.a 2:1=r1.b 3:1=r2.c", "", "r1.a.0", "1:1=r1.a.0 2:1=r1.b.0 3:1=r2.c.0"),
        ("1:1=r.a.v 2:1=b.v 3:1=c.v", "", "rack.host.volume", "1:1=r.a.v 2:1=r.b.v 3:1=r.c.v"),
        (&misspelled, "", "lion by lyon", &spelled),
        (VOLUMES, "", "host.volume", "1:1=h1.d1 1:2=h1.d2 2:1=h2.d3"),
        ("1:1=h.a 1:2=h.b 1:3=h.c", "", "other hosts", "1:1=h.a 1:2=h.b 1:3=h.c 2:1=i.a"),
        (HOSTS, "--level rack", "rack.host.volume", "1:1=r.a.v 2:1=r.b.v 3:1=s.c.v"),
    ] {
        let found = location_notes(wrong, options);
        let has_remedy = |note: &Value| note["hint"].as_str().unwrap().contains(remedy);
        assert!(found.len() == 1 && has_remedy(&found[0]), "{wrong}: {found:?}");
        assert_eq!(location_notes(corrected, options), Vec::<Value>::new(), "{corrected}");
    }
}

#[test]
fn the_option_for_host_names_is_suggested_only_where_it_works() {
    const OPTION: &str = "--location-from-address";
    for (services, works) in [(NAMES, true), (VOLUMES, false)] {
        let hint = notes("single_domain", services, "")[0]["hint"].to_string();
        let mut command = meta0("bootstrap --services - --digits 1 --min-dist 2");
        let error = complaint(command.write_stdin(list(services)), 1);
        assert_eq!([hint, error].map(|text| text.contains(OPTION)), [works; 2]);
        assert_eq!(notes("single_domain", services, OPTION).is_empty(), works);
        assert_eq!(notes("no_effect", services, OPTION).is_empty(), works);
    }
}

#[test]
fn a_rule_for_a_missing_level_names_a_looser_one_that_works() {
    let error = complaint(
        meta0("bootstrap --services - --digits 1 --min-dist 3 --all").write_stdin(list(HOSTS)),
        1,
    );
    let mut hints = error.lines().filter_map(|line| line.strip_prefix("  hint: "));
    let option = hints.find_map(|hint| hint.strip_suffix(" gives a plan")).expect(&error);
    assert!(notes("location", HOSTS, option).is_empty());
}

#[test]
fn a_rule_without_effect_has_a_note() {
    for (options, count) in [
        ("--at-most h1=3", 1),
        ("--at-most host=3", 0),
        ("--degradation 1 --min-dist 2", 1),
        ("--location-from-address", 1),
        ("--at-most 3.3.2.1", 0),
        ("--degradation 1 --level host", 0),
        ("", 0),
    ] {
        assert_eq!(notes("no_effect", HOSTS, options).len(), count, "{options}");
    }
}

#[test]
fn a_lost_site_has_a_hint_to_buy_and_a_hint_to_repair_at_once() {
    let services = "a=x.r.h1.v b=y.r.h2.v c=z.r.h3.v d=x.q.h4.v e=y.q.h5.v";
    let (folder, files) = cluster_files(services, &filled(1, &["a", "b", "c"], ""));
    let mut lose = meta0(&format!("lose z {files} --at-most site=1"));
    let text = String::from_utf8(lose.current_dir(&folder).output().unwrap().stdout).unwrap();
    assert!(text.contains("hint: add 1 site") && text.contains("hint: --at-most site=2"), "{text}");
}
