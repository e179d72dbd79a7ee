//! A hint that guesses a cause appears only if the guess fits.

use std::fs;

use crate::notation::filled;
use crate::program::{cluster_files, complaint, meta0};

#[test]
fn a_guess_appears_only_where_it_fits() {
    let services = "a=dc1.r1.node-a.v b=dc1.r1.h12.v c=paris.r2.h3.v";
    let (folder, input) = cluster_files(services, &filled(1, &["a", "b", "c"], ""));
    for (guess, fitting, other) in [
        ("did you mean dc1?", "rebalance --drain DC1", "rebalance --drain dc2"),
        ("did you mean paris.r2?", "rebalance --drain R2", "rebalance --drain R3"),
        ("did you mean", "rebalance --drain dc1.r1.nod-a", "rebalance --drain dc1.r1.node-b"),
        ("did you mean", "explain pariss", "explain dc1.r11.h2"),
        ("--digits 2", "explain 0A", "explain nowhere"),
        ("--hold-base", "rebalance --hold F", "rebalance --hold FFF"),
        ("is missing", "rebalance --at-most --spread", "rebalance --at-most site"),
        ("empties a service", "drain a", "rebalance --unheard --hold drain"),
        ("output files", "bootstrap --force", "bootstrap --upload --force"),
        ("--timeout limits", "bootstrap --meta0-timeout 5", "bootstrap --upload --no-rdir"),
        ("ranges or lists", "rebalance --drain h[1-3]", "rebalance --drain [::1]:6001"),
        ("needs braces", "rebalance --add n[9-12].v", "rebalance --add n{9-12}.v"),
        ("in quotes", "rebalance --add n8.v n9.v", "rebalance --add n8.v --unheard"),
        ("needs braces", "grow n9.v,n10.v", "grow n9..v"),
    ] {
        let texts = [fitting, other]
            .map(|it| complaint(meta0(&format!("{it} {input}")).current_dir(&folder), 2));
        assert_eq!(texts.each_ref().map(|it| it.contains(guess)), [true, false], "{texts:?}");
    }
}

#[test]
fn the_digits_of_a_hint_read_the_mapping() {
    let (folder, input) = cluster_files("a=h1.v b=h2.v", &filled(2, &["a"], "01: b"));
    let text = complaint(meta0(&format!("check {input}")).current_dir(&folder), 2);
    assert!(text.contains("hint: --digits 2 "), "{text}");
}

#[test]
fn a_tag_that_some_services_lack_is_not_taken_for_misspelled() {
    let (folder, input) = cluster_files("a=h1.v b=h2.v", &filled(1, &["a", "b"], ""));
    let list = r#"[{"addr": "a", "score": 9, "tags": {"tag.loc": "h1.v", "tag.size": 1}},
        {"addr": "b", "score": 9, "tags": {"tag.loc": "h2.v"}}]"#;
    fs::write(folder.path().join("s.json"), list).unwrap();
    for (tag, hint) in [("tag.size", "--weight \"b=N\""), ("tag.sise", "numbers: tag.size")] {
        let command = format!("rebalance {input} --replicas 2 --weight-from {tag}");
        let text = complaint(meta0(&command).current_dir(&folder), 2);
        assert!(text.contains(hint), "{text}");
    }
}

#[test]
fn a_list_without_the_column_of_a_weight_is_listed_again() {
    let (folder, input) = cluster_files("a=h1.v", &filled(1, &["a"], ""));
    let list = r#"[{"Addr": "a", "Score": 9, "Location": "h1.v", "Tags": "tag.size=1"}]"#;
    let without_tags = list.replace("Tags", "Volume");
    for (list, tag, options) in [
        (&*without_tags, "tag.size", [true, false]),
        (list, "stat.space", [false, true]),
        (list, "tag.sise", [false, false]),
    ] {
        fs::write(folder.path().join("s.json"), list).unwrap();
        let mut command = meta0(&format!("check {input} --weight-from {tag}"));
        let text = complaint(command.current_dir(&folder), 2);
        assert_eq!(["--tags", "--stats"].map(|option| text.contains(option)), options, "{text}");
        // OpenIO 6 lacks the first option.
        assert_eq!(text.contains("/conscience/list?type=meta1"), options[0], "{text}");
    }
}

#[test]
fn other_words_for_a_decommission_lead_to_it() {
    for command in ["drain h1", "retire h1", "help retire", "rebalance --retire h1"] {
        let text = complaint(&mut meta0(command), 2);
        assert!(text.contains("`meta0 decommission SERVICE`"), "{text}");
    }
}
