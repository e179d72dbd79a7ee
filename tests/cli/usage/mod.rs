//! The program as a process: help, exit statuses, files and terminals.

mod files;
mod help;
mod repeated;
mod statuses;
#[cfg(unix)]
mod terminal;
