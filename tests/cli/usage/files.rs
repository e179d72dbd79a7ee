//! Files and streams: whole or untouched.

use std::fs;
use std::process::Stdio;

use serde_json::json;

use crate::notation::{filled, topology};
use crate::program::{
    THREE, answer, assert_refused, complaint, fixture, folder_with, meta0, names_in, program,
};

const BOOTSTRAP: &str = "bootstrap --services - --digits 1 --replicas 2 --min-dist 3";

#[test]
fn without_an_output_nothing_is_written() {
    let folder = tempfile::tempdir().unwrap();
    answer(meta0(BOOTSTRAP).write_stdin(THREE).current_dir(&folder), 0);
    assert_eq!(names_in(folder.path()), [""; 0]);
}

#[test]
fn a_file_and_standard_output_get_the_same_mapping() {
    let (folder, path) = folder_with("mapping.json", "old");
    let to_file = answer(
        meta0(&format!("{BOOTSTRAP} -o mapping.json")).write_stdin(THREE).current_dir(&folder),
        0,
    );
    assert!(to_file.contains("\nmapping written to mapping.json\n"), "{to_file}");
    assert_eq!(names_in(folder.path()), ["mapping.json"]);

    let to_stdout = meta0(&format!("{BOOTSTRAP} -o -")).write_stdin(THREE).output().unwrap();
    assert_eq!(to_stdout.stdout, fs::read(path).unwrap());
    let report = String::from_utf8(to_stdout.stderr).unwrap();
    let moved = to_file.replace("written to mapping.json", "written to standard output");
    assert_eq!(report, moved, "the report goes to standard error");
}

#[test]
fn a_seed_makes_the_mapping_and_nothing_else() {
    let bootstrap = |seed: u8| {
        let common = "bootstrap --services @services-96-with-ids.openio.json --digits 2 -o -";
        meta0(&format!("{common} --seed {seed}")).output().unwrap()
    };
    let (zero, one) = (bootstrap(0), bootstrap(1));
    assert_eq!(bootstrap(1).stdout, one.stdout);
    assert_ne!(zero.stdout, one.stdout);
    assert_eq!(zero.stderr, one.stderr);
}

#[test]
fn a_run_that_fails_leaves_the_file() {
    let (folder, path) = folder_with("mapping.json", "old");
    for (arguments, status, cause) in [
        ("bootstrap --services - --digits 1 --min-dist 4 -o mapping.json", 1, "can't be satisfied"),
        ("bootstrap --services nowhere.json -o mapping.json", 2, "can't read nowhere.json"),
        ("bootstrap --services - --digits 7 -o mapping.json", 2, "not a number of digits"),
    ] {
        assert_refused(meta0(arguments).write_stdin(THREE).current_dir(&folder), status, cause);
        assert_eq!(fs::read_to_string(&path).unwrap(), "old", "{arguments}");
        assert_eq!(names_in(folder.path()), ["mapping.json"], "{arguments}");
    }
}

#[test]
fn an_output_that_cant_be_written_is_named() {
    let (folder, _) = folder_with("file", "");
    let is_folder = fs::File::options().write(true).open(&folder).unwrap_err();
    for (path, wanted) in [
        ("nowhere/m.json", "error: can't write nowhere/m.json: there is no folder nowhere\n"),
        (".", &format!("error: can't write .: {is_folder}\n")),
    ] {
        let mut command = meta0(&format!("{BOOTSTRAP} -o {path}"));
        let text = complaint(command.write_stdin(THREE).current_dir(&folder), 2);
        assert_eq!(text, wanted);
    }
    assert_eq!(names_in(folder.path()), ["file"]);
}

#[test]
fn the_mapping_may_come_by_standard_input() {
    let mapping = fs::read(fixture("mapping-12-slices.digits2.json")).unwrap();
    let services = "--services @services-12.conscience.json --digits 2";
    let report = answer(meta0(&format!("check {services} --mapping -")).write_stdin(mapping), 1);
    assert!(report.starts_with("NOT OK: 256 bases have too many "), "{report}");
}

#[test]
fn a_reader_that_leaves_is_no_failure() {
    let services = fixture("services-12.conscience.json");
    for arguments in ["bootstrap -o - --services", "bootstrap --services"] {
        let mut child = program()
            .args(arguments.split(' '))
            .arg(&services)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        drop(child.stdout.take());
        let output = child.wait_with_output().unwrap();
        let stderr = String::from_utf8(output.stderr).unwrap();
        assert!(output.status.success() && !stderr.contains("error"), "{arguments}: {stderr}");
    }
}

#[cfg(target_os = "linux")]
mod linux {
    use std::fs::{self, File};
    use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt, chown, symlink};
    use std::path::Path;

    use super::BOOTSTRAP;
    use crate::program::{THREE, answer, fixture, folder_with, isolated, meta0, names_in};

    #[test]
    fn the_mapping_may_come_by_a_pipe_that_is_a_file() {
        let output = isolated("bash")
            .args(["-c", r#""$0" check --services "$1" --digits 2 --mapping <(cat "$2")"#])
            .arg(env!("CARGO_BIN_EXE_meta0"))
            .args(["services-12.conscience.json", "mapping-12-slices.digits2.json"].map(fixture))
            .output()
            .unwrap();
        let report = String::from_utf8(output.stdout).unwrap();
        assert!(report.starts_with("NOT OK: 256 bases have too many "), "{report}");
    }

    fn bootstrap_to(path: &Path) {
        answer(meta0(&format!("{BOOTSTRAP} -o")).arg(path).write_stdin(THREE), 0);
    }

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn a_new_file_has_the_permissions_of_any_other() {
        let (folder, ordinary) = folder_with("ordinary", "");
        let path = folder.path().join("mapping.json");
        bootstrap_to(&path);
        assert_eq!(mode(&path), mode(&ordinary));
    }

    #[test]
    fn an_old_file_keeps_its_permissions() {
        let (_folder, path) = folder_with("mapping.json", "");
        fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).unwrap();
        bootstrap_to(&path);
        assert_eq!(mode(&path), 0o640);
        assert!(fs::read_to_string(&path).unwrap().starts_with(r#"{"0000":["#));
    }

    /// The owner, the group and the mode.
    fn access(path: &Path) -> [u32; 3] {
        let metadata = fs::metadata(path).unwrap();
        [metadata.uid(), metadata.gid(), metadata.mode()]
    }

    /// Sets an unusual mode. As root, also sets another owner.
    fn restrict(path: &Path) -> [u32; 3] {
        _ = chown(path, Some(1234), Some(5678));
        fs::set_permissions(path, fs::Permissions::from_mode(0o2750)).unwrap();
        access(path)
    }

    #[test]
    fn an_old_file_keeps_its_owner() {
        let (_folder, path) = folder_with("mapping.json", "");
        let before = restrict(&path);
        bootstrap_to(&path);
        assert_eq!(access(&path)[..2], before[..2]);
    }

    #[test]
    fn an_empty_folder_is_filled_and_keeps_its_owner_and_mode() {
        let (folder, _) = folder_with("s.json", THREE);
        let run = |arguments: &str| answer(meta0(arguments).current_dir(&folder), 0);
        let scenario = r#"{"services": "s.json", "rules": {"digits": 1, "replicas": 1},
            "rounds": [{"drain": ["a:1"], "rebalance": true}]}"#;
        fs::write(folder.path().join("story.json"), scenario).unwrap();
        symlink("linked", folder.path().join("link")).unwrap();
        for (name, given) in [("plain", "plain"), ("dot", "dot/."), ("linked", "link")] {
            let path = folder.path().join(name);
            fs::create_dir(&path).unwrap();
            let before = restrict(&path);
            run(&format!("scenario story.json --plans {given}"));
            assert_eq!(access(&path), before);
            assert_eq!(names_in(&path).len(), 1);
        }
    }

    #[test]
    fn a_link_stays_a_link() {
        let (folder, path) = folder_with("mapping.json", "old");
        let link = folder.path().join("link");
        symlink("mapping.json", &link).unwrap();
        bootstrap_to(&link);
        assert!(link.is_symlink());
        assert_ne!(fs::read_to_string(path).unwrap(), "old");
    }

    #[test]
    fn a_device_stays_a_device() {
        bootstrap_to(Path::new("/dev/null"));
        assert!(fs::metadata("/dev/null").unwrap().file_type().is_char_device());
    }

    #[test]
    fn a_plugin_that_cant_write_its_output_is_unknown() {
        for options in ["--digits=2", "--unheard"] {
            let mut command = super::program();
            command.args(["check", "--format", "nagios", options, "--services"]);
            command.arg(fixture("services-12.conscience.json")).arg("--mapping");
            command.arg(fixture("mapping-12-slices.digits2.json"));
            let output = command.stdout(File::create("/dev/full").unwrap()).output().unwrap();
            assert_eq!(output.status.code(), Some(3), "{options}");
        }
    }

    #[test]
    fn a_report_that_cant_be_written_fails_the_run() {
        let (folder, path) = folder_with("mapping.json", "old");
        let output = super::program()
            .args(["bootstrap", "--services"])
            .arg(fixture("services-12.conscience.json"))
            .arg("-o")
            .arg(&path)
            .stdout(File::options().write(true).open("/dev/full").unwrap())
            .output()
            .unwrap();
        assert_eq!(output.status.code(), Some(2));
        assert_eq!(
            String::from_utf8(output.stderr).unwrap(),
            "error: can't write standard output: No space left on device (os error 28)\n"
        );
        // The report says "written", so it comes after the file.
        assert!(fs::read_to_string(path).unwrap().starts_with(r#"{"0000":"#));
        assert_eq!(names_in(folder.path()), ["mapping.json"]);
    }
}

/// Whoever finds a file after a run takes it for its answer.
#[test]
fn no_plan_of_yesterday_is_left_when_nothing_is_to_do() {
    let mapping = filled(1, &["a", "b", "c"], "").to_json();
    let (folder, path) = folder_with("m.json", &mapping);
    let services = json!(topology("a=h1.v b=h2.v c=h3.v").services()).to_string();
    fs::write(path.with_file_name("s.json"), services).unwrap();
    fs::write(path.with_file_name("p.json"), "yesterday").unwrap();
    let rebalance = "rebalance --services s.json --mapping m.json --digits 1 --plan p.json";
    meta0(rebalance).current_dir(&folder).assert().code(0);
    let plan = fs::read_to_string(path.with_file_name("p.json")).unwrap();
    assert!(plan.contains("\"moves\":0"), "{plan}");
}
