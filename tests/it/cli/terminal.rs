//! What a person sees on a terminal, and nobody in a file.

use std::fs::File;
use std::io::{Read, Write};
use std::process::{Command, Stdio};

use rustix::fs::{Mode, OFlags, open};
use rustix::io::{FdFlags, fcntl_setfd};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use rustix::termios::{Winsize, tcsetwinsize};

use super::{THREE, folder_with};

/// A terminal of 80 columns: the side of its person, and that of a program.
pub(super) fn terminal() -> (File, File) {
    let person = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap();
    // A program that inherits this side would keep the terminal open.
    fcntl_setfd(&person, FdFlags::CLOEXEC).unwrap();
    grantpt(&person).unwrap();
    unlockpt(&person).unwrap();
    let size = Winsize { ws_row: 24, ws_col: 80, ws_xpixel: 0, ws_ypixel: 0 };
    tcsetwinsize(&person, size).unwrap();
    let name = ptsname(&person, Vec::new()).unwrap();
    let program = open(name, OFlags::RDWR | OFlags::NOCTTY, Mode::empty()).unwrap();
    (person.into(), program.into())
}

/// Reads until something is there, or until nobody can write any more.
pub(super) fn read_until(person: &mut File, wanted: &str) -> String {
    let (mut seen, mut byte) = (Vec::new(), [0]);
    while !seen.ends_with(wanted.as_bytes()) && person.read(&mut byte).is_ok_and(|read| read > 0) {
        seen.extend(byte);
    }
    String::from_utf8(seen).unwrap()
}

/// The services come through a pipe, and late.
#[test]
fn a_long_run_says_that_it_goes_on() {
    let (folder, _) = folder_with("m.json", r#"{"0000": ["a:1", "b:1", "lost:1"]}"#);
    let (mut person, program) = terminal();
    let mut run = Command::new(env!("CARGO_BIN_EXE_meta0"))
        .args(
            "check --services - --mapping m.json --digits 0 --min-dist 2 --unknown evacuate"
                .split(' '),
        )
        .env("NO_COLOR", "1")
        .env("TERM", "xterm")
        .current_dir(&folder)
        .stdin(Stdio::piped())
        .stdout(program.try_clone().unwrap())
        .stderr(program)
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
    assert!(report.contains(" not 3:\r\n  min_dist 2 allows "), "{report}");
}
