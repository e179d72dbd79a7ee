//! Writes plans to files, and runs the Python verifier on them.
//!
//! The files stay in Cargo's folder for temporary files of tests, so that you can look at a case
//! on which the two verifiers disagree.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use itertools::Itertools;
use meta0::{Plan, PrefixMapping, Topology};

use crate::notation::short_json;

/// Verifies many cases in one process. It reads their names, and prints a line for each, which
/// begins with 0 for an accepted plan, 1 for a refused or malformed plan, and 2 after a crash.
const DRIVER: &str = "
import gc, sys, verify
gc.disable()
for name in sys.stdin.read().split():
    files = [f'{name}.{part}.json' for part in ('services', 'mapping', 'plan')]
    try: print(0, *verify.verify(*files), sep=' | ')
    except (SystemExit, ValueError) as refusal: print(1, refusal)
    except Exception as error: print(2, repr(error))
";

fn script() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/certificate/verify.py")
}

fn python() -> Command {
    let mut python = Command::new("python3");
    python.arg("-B").env("PYTHONPATH", script().parent().unwrap());
    python
}

/// The name of a case, and the result of the crate's verifier.
#[derive(Debug)]
pub(super) struct Case {
    pub(super) name: String,
    pub(super) result: Result<(), String>,
}

/// A folder with three files for each case: the services, the mapping and the plan.
pub(crate) struct Cases {
    folder: PathBuf,
    pub(super) all: Vec<Case>,
}

impl Cases {
    /// Starts with an empty folder of this name.
    pub(crate) fn new(name: &str) -> Self {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("certificate").join(name);
        _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).unwrap();
        Self { folder, all: Vec::new() }
    }

    fn path(&self, name: &str, part: &str) -> PathBuf {
        self.folder.join(format!("{name}.{part}.json"))
    }

    /// Writes the files of a case, and runs the crate's verifier on it.
    pub(crate) fn add(
        &mut self,
        name: String,
        topology: &Topology,
        mapping: &PrefixMapping,
        plan: &str,
    ) {
        let services_json = serde_json::to_string(topology.services()).unwrap();
        let mapping_json = short_json(mapping);
        fs::write(self.path(&name, "services"), services_json).unwrap();
        fs::write(self.path(&name, "mapping"), &mapping_json).unwrap();
        fs::write(self.path(&name, "plan"), plan).unwrap();

        // Both verifiers get the mapping of the file.
        let mapping = PrefixMapping::from_json(mapping_json, mapping.digits()).unwrap();
        let result = read_and_verify(plan, &mapping, topology);
        self.all.push(Case { name, result });
    }

    /// Panics unless both verifiers accept the same plans. Returns the number of these plans.
    #[track_caller]
    pub(crate) fn assert_verifiers_agree(&self) -> usize {
        let output = self.run_driver();
        assert_eq!(output.lines().count(), self.all.len());

        let mut disagreements = Vec::new();
        for (Case { name, result }, line) in self.all.iter().zip(output.lines()) {
            // A crash of the Python verifier is no refusal.
            let expected_status = if result.is_ok() { '0' } else { '1' };
            if !line.starts_with(expected_status) {
                disagreements.push(format!("{name}: Rust: {result:?}, Python: {line}"));
            }
        }
        assert!(
            disagreements.is_empty(),
            "the verifiers disagree on {} cases in {}:\n{}",
            disagreements.len(),
            self.folder.display(),
            disagreements.join("\n")
        );
        self.all.iter().filter(|case| case.result.is_ok()).count()
    }

    fn run_driver(&self) -> String {
        let mut child = python()
            .args(["-c", DRIVER])
            .current_dir(&self.folder)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let names = self.all.iter().map(|case| &case.name).join("\n");
        child.stdin.take().unwrap().write_all(names.as_bytes()).unwrap();
        String::from_utf8(child.wait_with_output().unwrap().stdout).unwrap()
    }

    /// Runs the Python verifier on one case, as a user does.
    pub(super) fn run_script(&self, name: &str) -> Output {
        let files = ["services", "mapping", "plan"].map(|part| self.path(name, part));
        python().arg(script()).args(files).output().unwrap()
    }
}

fn read_and_verify(plan: &str, mapping: &PrefixMapping, topology: &Topology) -> Result<(), String> {
    let plan = Plan::from_json(plan).map_err(|error| error.to_string())?;
    plan.verify(mapping, topology).map_err(|error| error.to_string())?;
    Ok(())
}
