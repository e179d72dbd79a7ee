//! Plan files, and the commands that read them.

mod commands;
mod diff;
mod file;
mod ids;
mod released;
mod rest_undo;
