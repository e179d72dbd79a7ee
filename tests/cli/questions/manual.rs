//! The questions in the README and in the manual: each command answers as they say.

use std::fs;
use std::path::Path;

use itertools::{Itertools, iproduct};
use serde_json::Value;

use crate::program::{answer, copy_folder, fixture, folder_with, meta0};

const CLUSTER: &str = "--services @services-1000-some-ids.conscience.json \
    --mapping @mapping-1000-too-close.digits3.json --rules @rules-1000.json";

/// A text with one blank where it has several, or a line's end.
fn joined(text: &str) -> String {
    text.split_whitespace().join(" ")
}

#[test]
fn each_question_of_the_manual_is_answered_as_it_says() {
    let folder = tempfile::tempdir().unwrap();
    let text = read("docs/usage.md");
    let (_, table) = text.split_once("| question | `meta0 …` | answer |\n|---|---|---|\n").unwrap();
    let rows: Vec<_> = table.lines().take_while(|line| line.starts_with('|')).collect();
    assert!(!rows.is_empty());
    for row in rows {
        let (_, _, command, wanted, _) = row.split('|').map(str::trim).collect_tuple().unwrap();
        let command = command.trim_matches('`').replace("fixtures/", "@");
        let mut command = meta0(&format!("{command} {CLUSTER}"));
        let output = command.current_dir(&folder).output().unwrap();
        let text = joined(&String::from_utf8(output.stdout).unwrap());
        assert!(text.contains(wanted), "{command:?}: {text}");
    }
}

fn read(page: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(page)).unwrap()
}

/// The blocks of a language in a page.
fn blocks(page: &str, language: &str) -> Vec<String> {
    let text = read(page);
    let fence = format!("\n```{language}\n");
    text.split(&fence).skip(1).map(|rest| rest.split("```").next().unwrap().to_owned()).collect()
}

/// Runs the `console` blocks of a page, whose `csv` blocks add rows to `disks.csv`. Each command has
/// to print the lines below it first; `…` stands for any lines. Returns the commands.
fn follow(page: &str, folder: &Path) -> Vec<String> {
    let mut rows = String::new();
    let mut commands = Vec::new();
    for block in read(page).split("```").skip(1).step_by(2) {
        if let Some(more_rows) = block.strip_prefix("csv\n") {
            rows += more_rows;
            fs::write(folder.join("disks.csv"), &rows).unwrap();
        }
        for step in block.split("$ meta0 ").skip(1) {
            let (command, shown) = step.split_once('\n').unwrap();
            let words = shlex::split(command).unwrap();
            let printed = answer(meta0("").args(words).current_dir(folder), 0);
            let (start, later) = shown.split_once("…\n").unwrap_or((shown, ""));
            assert!(printed.starts_with(start) && printed.contains(later), "{command}:\n{printed}");
            commands.push(format!("meta0 {command}"));
        }
    }
    commands
}

#[test]
fn the_first_steps_show_what_the_commands_of_the_readme_print() {
    let folder = tempfile::tempdir().unwrap();
    copy_folder(&fixture("healthy"), folder.path());
    let run = |line: &str| answer(meta0(&line.replacen("meta0 ", "", 1)).current_dir(&folder), 0);
    assert!(read("fixtures/healthy/services.csv").starts_with(&blocks("README.md", "csv")[0]));

    let commands = follow("docs/first-steps.md", folder.path());
    let [rules, what_ifs @ .., warned] = &commands[..] else { panic!("{commands:?}") };
    assert_eq!(run(rules), read("fixtures/healthy/rules.json"));
    assert_eq!(what_ifs, blocks("README.md", "bash")[0].lines().skip(2).collect_vec());
    let check = "check --services services.csv --mapping mapping.json --rules rules.json";
    for line in what_ifs.iter().chain([&format!("{warned} --at-most rack=1"), &check.to_owned()]) {
        assert!(run(line).starts_with("OK: "), "{line}");
    }
}

#[test]
fn the_recipes_work_in_their_order() {
    let folder = tempfile::tempdir().unwrap();
    assert!(!follow("docs/recipes.md", folder.path()).is_empty());
}

/// The cells of the table of `usage.md` with this start of its header, without their code marks.
fn table(header: &str) -> Vec<Vec<String>> {
    let text = read("docs/usage.md").replace('`', "");
    let (_, rest) = text.split_once(header).unwrap();
    let rows = rest.lines().skip(2).take_while(|line| line.starts_with('|'));
    rows.map(|row| row.split('|').skip(1).map(|cell| cell.trim().to_owned()).collect()).collect()
}

#[test]
fn each_example_of_a_rule_is_stored_under_its_key() {
    for row in table("| option | key") {
        let [option, key, _, _, example, ..] = &row[..] else { panic!("{row:?}") };
        let file = answer(&mut meta0(&format!("rules {option} {example}")), 0);
        let file: Value = serde_json::from_str(&file).unwrap();
        assert_eq!(file.as_object().unwrap().keys().collect_vec(), [key]);
    }
}

#[test]
fn the_recommended_rules_survive_their_loss() {
    let sites = ["main", "backup", "third"];
    // The number of sites, the rack of each host of a site, and the loss. Without rules, the first
    // rack would get a quorum of some bases.
    let clusters = [
        (1, [1, 1, 1, 1, 1], "--any 1"),
        (1, [1, 1, 1, 2, 2], "--any 1 --level rack --harm dead"),
        (1, [1, 1, 1, 2, 3], "--any 1 --level rack"),
        (2, [1, 1, 1, 2, 3], "backup"),
        (3, [1, 1, 1, 2, 3], "--any 1 --level site"),
    ];
    for (row, (num_sites, racks, loss)) in table("| cluster | rules").iter().zip_eq(clusters) {
        let hosts = iproduct!(&sites[..num_sites], racks).enumerate();
        let rows = hosts.map(|(host, (site, rack))| {
            let weight = if *site == "backup" { 3 } else { 1 };
            format!("10.0.0.{host}:1,{site}.r{rack}.h{host}.d,{weight}\n")
        });
        let list = "address,location,weight\n".to_owned() + &rows.collect::<String>();
        let (folder, _) = folder_with("s.csv", &list);
        for command in ["bootstrap -o m.json", &format!("lose {loss} --mapping m.json")] {
            let command = format!("{command} --services s.csv --digits 1 {}", row[1]);
            answer(meta0(&command).current_dir(&folder), 0);
        }
    }
}
