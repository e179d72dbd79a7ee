//! The content of reports, as text, JSON and pages.

mod browser;
mod decisions;
mod disks;
mod expected;
mod first_lines;
mod formats;
mod json_errors;
mod page;
mod traffic;
mod two_sites;
