//! The commands that answer questions.

mod compare_outlive;
mod explain;
mod lose;
mod manual;
mod scenario;
