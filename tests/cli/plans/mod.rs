//! Plan files, and the commands that read them.

mod commands;
mod diff;
mod file;
mod ids;
mod rest_undo;
