//! How files, names and values are read.

mod databases;
mod encodings;
mod file_values;
mod names;
mod short_forms;
