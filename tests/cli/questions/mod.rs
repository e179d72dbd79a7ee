//! The commands that answer questions.

mod assumptions;
mod compare_outlive;
mod explain;
mod lose;
mod manual;
mod purchases;
mod room;
mod scenario;
