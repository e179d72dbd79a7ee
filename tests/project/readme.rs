//! The commands and examples of the README work, in the repository and in the package.

use itertools::Itertools;
use std::fs;
use std::path::Path;

fn read(path: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).unwrap()
}

/// The blocks of a language in a Markdown text.
fn blocks<'a>(text: &'a str, language: &str) -> Vec<&'a str> {
    let fence = format!("\n```{language}\n");
    text.split(&fence).skip(1).map(|rest| rest.split("```").next().unwrap()).collect()
}

/// The commands of a shell script, one a line.
#[cfg(feature = "cli")]
fn commands(script: &str) -> Vec<String> {
    let script = script.replace("\\\n", " ");
    let words = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
    script.lines().map(words).filter(|line| !line.is_empty()).collect()
}

/// The two commands of the README: the main job, and the tests.
#[cfg(feature = "cli")]
fn readme_commands() -> [String; 2] {
    let readme = read("README.md");
    let commands: Vec<_> = blocks(&readme, "sh").into_iter().flat_map(commands).collect();
    commands.try_into().expect("two commands do it all")
}

#[test]
fn the_example_of_the_readme_is_that_of_the_crate() {
    let readme = read("README.md");
    let [example] = blocks(&readme, "rust")[..] else { panic!("one example") };
    let docs = read("src/lib.rs")
        .lines()
        .filter_map(|line| line.strip_prefix("//!"))
        .map(|line| line.trim_prefix(' '))
        .join("\n");
    assert!(docs.contains(&format!("```\n{example}```\n")));
}

#[test]
fn the_package_has_what_its_examples_read() {
    let chapters = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("src/guide")).unwrap();
    let chapters = chapters.map(|chapter| fs::read_to_string(chapter.unwrap().path()).unwrap());
    let pages = ["README.md", "src/lib.rs", "src/questions/scenario/file/mod.rs"];
    let texts = pages.map(read).into_iter().chain(chapters).join("\n");
    let files = texts
        .split("fixtures/")
        .skip(1)
        .map(|rest| rest.split(['"', ' ', ')', '\n']).next().unwrap());
    let files: Vec<_> = files.sorted().dedup().collect();
    assert!(files.len() > 2, "{files:?}");
    let manifest = read("Cargo.toml");
    for file in files {
        assert!(manifest.contains(&format!("\n  \"/fixtures/{file}\",\n")), "{file}");
    }
}

#[cfg(feature = "cli")]
#[test]
fn the_readme_shows_what_its_commands_print() {
    let (readme, folder) = (read("README.md"), crate::program::folder_with_fixtures());
    let [command, _] = readme_commands();
    let command = command.split(" -- ").nth(1).unwrap();
    let [shown] = blocks(&readme, "text")[..] else { panic!("one output") };
    let printed = print_of(folder.path(), command);
    assert!(printed.starts_with(shown), "README.md is to show the first lines of:\n{printed}");
}

#[cfg(feature = "cli")]
#[test]
fn the_picture_of_the_readme_is_what_the_program_draws() {
    let folder = crate::program::folder_with_fixtures();
    let healthy = folder.path().join("fixtures/healthy");
    let script = blocks(&read("README.md"), "bash")[0].replace('"', "");
    let growth = script.lines().filter_map(|line| line.strip_prefix("meta0 ")).nth(1).unwrap();
    print_of(&healthy, &format!("{growth} --svg growth.svg"));
    let drawn = fs::read_to_string(healthy.join("growth.svg")).unwrap();
    if std::env::var_os("UPDATE_REPORTS").is_some() {
        fs::write(Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/growth.svg"), &drawn).unwrap();
    }
    assert!(drawn == read("docs/growth.svg"), "run this test with UPDATE_REPORTS=1");
}

/// Runs the program in a folder, and returns all that it prints: its report, or why
/// there is none.
#[cfg(feature = "cli")]
fn print_of(folder: &Path, arguments: &str) -> String {
    let output = crate::program::program()
        .current_dir(folder)
        .args(arguments.split_whitespace())
        .output()
        .unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}
