//! Reports as pages and pictures: what is written when, and that no dump gets markup into them. What
//! a browser makes of them is judged by `browser.rs`.

use std::fs;

use crate::notation::filled;
use crate::program::{THREE, answer, cluster_files, complaint, folder_with, meta0, names_in};

const CHECK: &str = "check --services - --digits 0 --replicas 2 --mapping m.json";

#[test]
fn a_mapping_at_fault_has_a_page_and_a_picture() {
    let (folder, _) = folder_with("m.json", r#"{"0000":["a:1","gone:1"]}"#);
    let mut command = meta0(&format!("{CHECK} --html page.html --svg picture.svg"));
    let report = answer(command.write_stdin(THREE).current_dir(&folder), 1);
    assert!(report.contains("\npage written to page.html\npicture written to picture.svg\n"));
    for (name, start) in [("page.html", "<!doctype html>"), ("picture.svg", "<svg xmlns=")] {
        let drawn = fs::read_to_string(folder.path().join(name)).unwrap();
        assert!(drawn.starts_with(start) && drawn.contains("NOT OK"), "{drawn}");
        assert!(drawn.contains("a:1 at r1.h1.d1 holds 1 base") && drawn.contains("gone:1"));
    }
}

#[test]
fn a_picture_explains_the_colours_that_it_has_and_no_others() {
    let (folder, files) = cluster_files("a=a.d b=b.d c=c.d!down", &filled(1, &["a"], ""));
    for option in ["--html", "--svg"] {
        let mut command = meta0(&format!("check {files} --replicas 1 {option} -"));
        let drawn =
            String::from_utf8(command.current_dir(&folder).output().unwrap().stdout).unwrap();
        let used = ["33% too many", "33% too few", "down or unknown", "its loss stops bases"];
        for words in used.into_iter().chain([">16 (8 too many)<", ">0 (8 too few)<"]) {
            assert!(drawn.contains(words), "{words}: {drawn}");
        }
        assert!(!drawn.contains("slightly") && !drawn.contains(">in its band"), "{drawn}");
    }
}

#[test]
fn a_page_takes_the_place_of_no_input() {
    let (folder, path) = folder_with("m.json", r#"{"0000":["a:1","c:1"]}"#);
    for option in ["--html", "--svg"] {
        let mut command = meta0(&format!("{CHECK} {option} m.json"));
        let text = complaint(command.write_stdin(THREE).current_dir(&folder), 2);
        assert!(text.contains("is the same file as --mapping"), "{text}");
    }
    assert_eq!(names_in(folder.path()), ["m.json"]);
    assert!(fs::read_to_string(path).unwrap().contains("c:1"));
}

#[test]
fn a_page_on_standard_output_is_alone_there() {
    let (folder, _) = folder_with("m.json", r#"{"0000":["a:1","c:1"]}"#);
    let mut command = meta0(&format!("{CHECK} --html -"));
    let output = command.write_stdin(THREE).current_dir(&folder).output().unwrap();
    assert!(output.stdout.starts_with(b"<!doctype html>") && output.stdout.ends_with(b"</html>\n"));
    assert!(output.stderr.starts_with(b"NOT OK") || output.stderr.starts_with(b"OK"));
}

#[test]
fn what_a_dump_says_is_text() {
    let evil = r#"</title></script><script>alert(1)</script><img src=x onerror='\"a\"'>\u0000\u0007\u202e&amp;]]>"#;
    let services = format!(
        r#"[{{"address": "{evil}", "location": "r1.{evil}.d1", "score": 9}},
            {{"address": "b", "location": "{evil}.h1.d1", "score": 9}}]"#
    );
    let mapping = format!(r#"{{"0000":["{evil}","{evil}2"]}}"#);
    let (folder, _) = folder_with("m.json", &mapping);
    let rebalance = "rebalance --services - --digits 0 --replicas 2 --unknown evacuate";
    let files = "--mapping m.json --html page.html --svg picture.svg";
    let mut command = meta0(&format!("{rebalance} {files}"));
    command.write_stdin(services).current_dir(&folder).assert().code(0);
    for name in ["page.html", "picture.svg"] {
        let drawn = fs::read_to_string(folder.path().join(name)).unwrap();
        assert!(drawn.contains("alert(1)") && !drawn.contains("<img"), "{drawn}");
        assert!(drawn.matches("<script").count() <= 1 && drawn.matches("</script").count() <= 1);
        let acts = |letter: char| letter.is_control() && letter != '\n' || letter == '\u{202e}';
        assert!(!drawn.contains(acts), "{drawn}");
    }
}

#[test]
fn a_picture_names_planned_hosts_and_explains_the_colour_of_survivors() {
    let services = "a=lyon.r1.h1.v b=lyon.r1.h2.v c=lyon.r1.h3.v";
    let (folder, files) = cluster_files(services, &filled(1, &["a", "b", "c"], ""));
    let picture = |command: &str| {
        meta0(&format!("{command} {files} --svg p.svg")).current_dir(&folder).output().unwrap();
        fs::read_to_string(folder.path().join("p.svg")).unwrap()
    };
    let grown = picture("rebalance --add lyon.r1.storage-10.nvme0");
    assert!(grown.contains(">+storage-10.nvme0<"), "{grown}");
    let lost = picture("lose h1");
    assert!(lost.contains("class=\"unjudged stops") && lost.contains("without a band"), "{lost}");
}
