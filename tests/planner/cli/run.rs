//! Writes the input of the program into a folder, and runs the program there.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use crate::instance::Instance;
use crate::notation::short_json;
use crate::program::meta0;

/// The JSON report of a command.
pub(super) fn report(folder: &Path, command: &str) -> Value {
    let output = meta0(&format!("{command} --format json")).current_dir(folder).output().unwrap();
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{command}: {output:?}"))
}

/// The text report of a command, or its error.
pub(super) fn text(folder: &Path, command: &str) -> String {
    let output = meta0(command).current_dir(folder).output().unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

/// The notes of a JSON report. Empty if the report has no such key.
pub(super) fn notes(report: &Value) -> &[Value] {
    report["notes"].as_array().map_or(&[], Vec::as_slice)
}

/// Writes the services of an instance to `s.json`, and its mapping to `m.json`.
pub(super) fn write_cluster(folder: &Path, instance: &Instance) {
    let services = json!(instance.topology.services());
    fs::write(folder.join("s.json"), services.to_string()).unwrap();
    fs::write(folder.join("m.json"), short_json(&instance.mapping)).unwrap();
}

/// The content of a rules file with the rules of an instance, and the caps of its named domains.
pub(super) fn rules_file(instance: &Instance) -> Value {
    let mut file = json!(instance.rules);
    for (domain, cap) in instance.topology.at_most() {
        // A rules file has no name for the domain of services without a level.
        if domain != "-" {
            file["at_most"][domain] = json!(cap);
        }
    }
    file
}

/// Whether a report has no problem and no warning.
pub(super) fn deserves_ok(report: &Value) -> bool {
    notes(report).iter().all(|note| note["severity"] == "note")
}
