//! The commands that contact a namespace.

mod help_examples;
#[cfg(all(feature = "tls", target_os = "linux"))]
mod https;
#[cfg(unix)]
mod meta2;
#[cfg(unix)]
mod run;
#[cfg(unix)]
mod together;
