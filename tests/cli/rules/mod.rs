//! Rules, as options and in a file.

mod at_most;
mod defaults;
mod file;
mod options;
mod retired;
mod sites;
mod sizes;
mod spread;
mod spreadsheet;
mod weights;
