//! The questions in the README and in the manual: each command answers as they say.

use std::path::Path;
use std::{fs, iter};

use itertools::Itertools;
use serde_json::Value;

use crate::program::{answer, copy_folder, fixture, folder_with, meta0};

const CLUSTER: &str = "--services @services-1000-some-ids.conscience.json \
    --mapping @mapping-1000-too-close.digits3.json ";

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
            let status = shown.starts_with("NOT OK").into();
            let printed = answer(meta0("").args(words).current_dir(folder), status);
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
    let [what_ifs @ .., warned] = &commands[..] else { panic!("{commands:?}") };

    assert_eq!(what_ifs, blocks("README.md", "bash")[0].lines().skip(2).collect_vec());
    let check = "check --services services.csv --mapping mapping.json";
    for line in what_ifs.iter().chain([&format!("{warned} --at-most rack=auto"), &check.to_owned()])
    {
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
    for row in [table("| option | key"), table("rules:\n\n| option | key")].concat() {
        let [option, key, _, _, example, ..] = &row[..] else { panic!("{row:?}") };
        let file = answer(&mut meta0(&format!("rules {option} {example}")), 0);
        let file: Value = serde_json::from_str(&file).unwrap();
        assert_eq!(file.as_object().unwrap().keys().collect_vec(), [key]);
    }
}

#[test]
fn the_two_cases_for_a_stated_cap_have_their_effect() {
    let [backup, small_rack] = &table("| case | option")[..] else { panic!("two cases") };
    let run = |racks: &[(&str, usize)], option: &str, question: &str, status| {
        let hosts = racks.iter().flat_map(|&(rack, hosts)| iter::repeat_n(rack, hosts));
        let rows =
            hosts.enumerate().map(|(host, rack)| format!("10.0.0.{host}:1,{rack}.h{host}.d,1"));
        let (folder, _) =
            folder_with("s.csv", &format!("address,location,size_tb\n{}", rows.format("\n")));
        let input = format!("--services s.csv --digits 1 {option}");
        answer(meta0(&format!("bootstrap {input} -o m.json")).current_dir(&folder), 0);
        answer(meta0(&format!("{question} {input} --mapping m.json")).current_dir(&folder), status)
    };

    let sites = [("main.r1", 2), ("main.r2", 2), ("backup.r1", 2), ("backup.r2", 2)];
    run(&sites, "", "lose backup", 1);
    run(&sites, &backup[1], "lose backup", 0);

    let racks = [("a", 4), ("b", 4), ("c", 1)];
    assert!(run(&racks, "", "check", 0).contains(" room for 1 TB of data"));
    assert!(run(&racks, &small_rack[1], "check", 0).contains(" room for 2.67 TB of data"));
    run(&racks, &small_rack[1], "lose a", 1);
}
