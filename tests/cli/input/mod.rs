//! How files, names and values are read.

mod braces;
mod databases;
mod edited_rows;
mod encodings;
mod entrances;
mod file_values;
mod host_names;
mod inventories;
mod limits;
mod lost_cells;
mod names;
mod planned;
mod rows;
mod short_forms;
