//! `meta0 meta2 index` on volumes, which not every file system can hold.

use std::fs;
use std::os::unix::fs::symlink;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;

use super::{Lab, base};
use crate::namespace::{Damage, Fate, RDIRS};
use crate::program::complaint;

impl Lab {
    /// A volume with the files of some containers.
    fn volume(
        &self,
        name: &str,
        attributes: [&str; 3],
        containers: impl IntoIterator<Item = usize>,
    ) {
        self.write(&format!("{name}/tmp/restore.sqlite3.x"), "");
        for (key, value) in ["ns", "type", "id"].into_iter().zip(attributes) {
            xattr::set(
                self.folder.path().join(name),
                format!("user.server.{key}"),
                value.as_bytes(),
            )
            .unwrap();
        }
        for id in containers.into_iter().map(|index| base(index).cid()) {
            self.write(&format!("{name}/{}/{id}.1.meta2", &id[..3]), "data");
        }
    }
}

#[test]
#[ignore = "needs extended attributes in target/tmp"]
fn an_index_is_rebuilt_from_its_volume_and_other_files_are_named() {
    let lab = Lab::new();
    lab.volume("a", ["NS", "meta2", "a:1"], 0..16);
    lab.volume("d", ["NS", "meta2", "d:1"], [3]);
    let other = lab.write("a/000/notes.txt", "mine");
    lab.server.namespace().rdirs.iter_mut().for_each(|rdir| _ = rdir.indexes.remove("a:1"));
    lab.json("index a --dry-run", 0);
    assert_eq!(lab.server.requests("/v1/rdir/meta2/push"), 0);
    let report = lab.json("index a d", 1);
    assert_eq!(report["outcomes"], json!({"indexed": 16, "stray": 1}));
    assert_eq!(report["containers"][0]["volume"], "d");
    assert_eq!(
        report["volumes"][0]["other_files"],
        json!({"count": 1, "first": ["a/000/notes.txt"]})
    );
    assert_eq!((lab.count_on("a:1"), lab.server.requests("/v1/rdir/meta2/delete")), (16, 0));
    assert_eq!(fs::read_to_string(other).unwrap(), "mine");
}

#[test]
#[ignore = "needs extended attributes in target/tmp"]
fn a_folder_that_is_no_volume_of_the_namespace_is_refused() {
    let lab = Lab::new();
    lab.volume("rawx", ["NS", "rawx", "a:1"], []);
    lab.volume("other", ["OTHER", "meta2", "a:1"], []);
    for (folder, wanted) in
        [(".", "user.server.type"), ("rawx", "of rawx"), ("other", "OTHER"), ("none", "can't read")]
    {
        let error = complaint(&mut lab.meta2(&format!("index {folder}")), 2);
        assert!(error.contains(wanted), "{error}");
    }
}

#[test]
#[ignore = "needs extended attributes in target/tmp"]
fn a_daemon_repeats_until_a_signal() {
    let lab = Lab::new();
    lab.volume("a", ["NS", "meta2", "a:1"], [1]);
    let mut run = lab.process("index a --interval 10ms --yes").spawn().unwrap();
    lab.wait_for("/v1/rdir/meta2/push", 3 * RDIRS);
    kill_process(Pid::from_child(&run), Signal::TERM).unwrap();
    assert_eq!(run.wait().unwrap().code(), Some(0));
}

#[test]
#[ignore = "needs extended attributes in target/tmp"]
fn a_volume_is_empty_only_if_its_service_finds_no_container() {
    let (lab, id) = (Lab::new(), base(3).cid());
    lab.volume("d", ["NS", "meta2", "d:1"], []);
    lab.write(&format!("d/orphans/{id}.1.meta2"), "");
    let report = lab.stdout("index d", 0);
    assert!(report.contains(" 0 containers") && report.contains("d/orphans/"), "{report}");
    symlink("../disk", lab.folder.path().join("d/300")).unwrap();
    symlink(".", lab.folder.path().join("d/loop")).unwrap();
    assert_eq!(lab.json("index d", 1)["volumes"][0]["broken_links"]["first"], json!(["d/300"]));
    lab.write(&format!("disk/{id}.1.meta2"), "");
    let path = format!("d/300/{id}.1.meta2");
    assert_eq!(lab.json("index d", 1)["containers"][0]["path"], path);
    assert!(lab.stdout("index d", 1).ends_with(&format!("\nstray: {path}\n")));
}

#[test]
#[ignore = "needs extended attributes in target/tmp"]
fn a_renamed_file_is_named_and_counts_while_its_container_names_the_service() {
    let lab = Lab::new();
    lab.volume("a", ["NS", "meta2", "a:1"], [1]);
    for id in [1, 2].map(|index| base(index).cid()) {
        lab.write(&format!("a/{}/{id}.1.meta2.corrupted", &id[..3]), "data");
    }
    let report = lab.json("index a", 0);
    assert_eq!(
        (&report["done"], &report["volumes"][0]["renamed"]["count"]),
        (&json!(2), &json!(2))
    );
    let service = lab.server.namespace().id("a:1");
    lab.server.namespace().damage_file(base(2), service, Damage::Visible);
    let report = lab.json(&format!("move --from a:1 {}", base(2).cid()), 0);
    assert_eq!(report["containers"][0]["renamed"], json!(["a:1"]));
    let report = lab.json("index a", 0);
    assert_eq!((&report["done"], &report["left"]), (&json!(1), &json!(0)));
}

#[test]
#[ignore = "needs extended attributes in target/tmp"]
fn a_container_that_no_index_takes_is_not_counted_as_indexed() {
    let lab = Lab::new();
    lab.volume("a", ["NS", "meta2", "a:1"], 0..2);
    lab.server.namespace().rdirs.iter_mut().for_each(|rdir| rdir.is_down = true);
    let report = lab.json("index a", 1);
    assert_eq!((&report["outcomes"], &report["left"]), (&json!({"unindexed": 2}), &json!(2)));
}

#[test]
#[ignore = "needs extended attributes in target/tmp"]
fn an_error_in_a_volume_is_no_missing_file() {
    let lab = Lab::new();
    lab.volume("a", ["NS", "meta2", "a:1"], [1]);
    let volume = lab.folder.path().join("a");
    // Unlike a permission, this error stops the superuser too.
    symlink("x".repeat(300), volume.join("300")).unwrap();
    let error = complaint(&mut lab.meta2("index a"), 2);
    assert!(error.contains("can't read") && error.contains("a/300"), "{error}");
    fs::remove_file(volume.join("300")).unwrap();
    lab.server.before_request(move |_, _| {
        _ = fs::remove_dir_all(&volume);
        Fate::Served
    });
    assert!(lab.json("index a", 1)["failure"].is_string());
}
