//! What a person sees on a terminal, and nobody in a file.

use std::io::Write;
use std::process::Stdio;

use crate::program::{THREE, folder_with, program};
use crate::terminal::{read_until, terminal};

/// The services come through a pipe, and late.
#[test]
fn a_long_run_says_that_it_goes_on() {
    let (folder, _) = folder_with("m.json", r#"{"0000": ["a:1", "b:1", "lost:1"]}"#);
    let (mut person, screen) = terminal();
    let mut run = program()
        .args(
            "check --services - --mapping m.json --digits 0 --min-dist 2 --unknown evacuate"
                .split(' '),
        )
        .env("NO_COLOR", "1")
        .env("TERM", "xterm")
        .current_dir(&folder)
        .stdin(Stdio::piped())
        .stdout(screen.try_clone().unwrap())
        .stderr(screen)
        .spawn()
        .unwrap();
    assert_eq!(read_until(&mut person, "so far"), "\rworking, 1 s so far");
    run.stdin.take().unwrap().write_all(THREE.as_bytes()).unwrap();
    let seen = read_until(&mut person, "\0");
    assert_eq!(run.wait().unwrap().code(), Some(1));

    // The line goes before the report comes, and that is broken between its words.
    let (_, report) = seen.split_once("\r\u{1b}[K").expect("the line is taken away");
    assert!(report.starts_with("NOT OK: "), "{report}");
    assert!(report.lines().all(|line| line.chars().count() <= 80), "{report}");
    assert!(report.contains(" allows 1 in each\r\n    of 2 hosts "), "{report}");
}
