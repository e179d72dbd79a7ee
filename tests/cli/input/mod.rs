//! How files, names and values are read.

mod encodings;
mod file_values;
mod names;
mod short_forms;
