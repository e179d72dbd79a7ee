//! Shows whether two versions of the library send the same requests at the same times.
//!
//! If `META0_REQUEST_LOG` names a file, each player appends a hash of its requests and reports.

use std::env;
use std::ffi::OsString;
use std::fs::OpenOptions;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Write;
use std::sync::LazyLock;
use std::thread;

static FILE: LazyLock<Option<OsString>> = LazyLock::new(|| env::var_os("META0_REQUEST_LOG"));

#[derive(Default)]
pub(super) struct RequestLog(DefaultHasher);

impl RequestLog {
    pub(super) fn add<T: Hash>(&mut self, entry: impl FnOnce() -> T) {
        if FILE.is_some() {
            entry().hash(&mut self.0);
        }
    }
}

impl Drop for RequestLog {
    fn drop(&mut self) {
        let Some(path) = &*FILE else { return };
        let test = thread::current().name().unwrap_or_default().to_owned();
        let line = format!("{test} {:016x}\n", self.0.finish());
        let mut file = OpenOptions::new().create(true).append(true).open(path).unwrap();
        file.write_all(line.as_bytes()).unwrap();
    }
}
