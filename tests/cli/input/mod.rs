//! How files, names and values are read.

mod databases;
mod encodings;
mod file_values;
mod host_names;
mod names;
mod planned;
mod rows;
mod short_forms;
