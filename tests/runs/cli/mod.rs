//! The commands that contact a namespace.

mod help_examples;
#[cfg(all(feature = "tls", target_os = "linux"))]
mod https;
#[cfg(unix)]
mod meta2;
#[cfg(unix)]
mod run;
#[cfg(unix)]
mod together;

/// Adds `--yes` to a command that changes a namespace, since the tests have no terminal.
fn confirmed(arguments: &str) -> String {
    let changes =
        ["plan run ", "--repair", "--upload", "meta2 "].iter().any(|part| arguments.contains(part));
    if changes && !arguments.contains("--yes") {
        format!("{arguments} --yes")
    } else {
        arguments.to_owned()
    }
}
