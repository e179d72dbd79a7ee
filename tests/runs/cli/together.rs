//! Commands that change nothing can wait for seconds to see whether a fault lasts. A test with several
//! of them lets them wait at the same time.

use std::thread;

use assert_cmd::Command;

/// Runs each command with its expected status, and returns the standard outputs.
pub(super) fn together<const N: usize>(commands: [(Command, i32); N]) -> [String; N] {
    let stdout = |(mut command, status): (Command, i32)| {
        String::from_utf8(command.assert().code(status).get_output().stdout.clone()).unwrap()
    };
    thread::scope(|scope| {
        let threads = commands.map(|command| scope.spawn(move || stdout(command)));
        threads.map(|thread| thread.join().unwrap())
    })
}
