//! A pseudo-terminal for the program.

use std::fs::File;
use std::io::Read;

use rustix::fs::{Mode, OFlags, open};
use rustix::io::{FdFlags, fcntl_setfd};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use rustix::termios::{Winsize, tcsetwinsize};

/// Opens a terminal of 80 columns. Returns the user's side and the program's side.
pub(crate) fn terminal() -> (File, File) {
    let user = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap();
    // A program that inherits this side would keep the terminal open.
    fcntl_setfd(&user, FdFlags::CLOEXEC).unwrap();
    grantpt(&user).unwrap();
    unlockpt(&user).unwrap();
    let name = ptsname(&user, Vec::new()).unwrap();
    let program =
        open(name, OFlags::RDWR | OFlags::NOCTTY | OFlags::CLOEXEC, Mode::empty()).unwrap();
    // On macOS, a terminal has a size only while the program's side is open.
    let size = Winsize { ws_row: 24, ws_col: 80, ws_xpixel: 0, ws_ypixel: 0 };
    tcsetwinsize(&program, size).unwrap();
    (user.into(), program.into())
}

/// Reads until the text ends with `wanted`, or until the program has closed the terminal. On macOS,
/// closing can wait until all output is read.
pub(crate) fn read_until(user: &mut File, wanted: &str) -> String {
    let mut seen = Vec::new();
    let mut byte = [0];
    while !seen.ends_with(wanted.as_bytes()) && user.read(&mut byte).is_ok_and(|read| read > 0) {
        seen.extend(byte);
    }
    String::from_utf8(seen).unwrap()
}
