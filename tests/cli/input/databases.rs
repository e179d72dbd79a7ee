//! The names that `OpenIO` gives to databases.

use serde_json::Value;

use crate::notation::filled;
use crate::program::{answer, assert_refused, cluster_files, meta0};

#[test]
fn the_name_of_a_database_is_explained_as_its_base() {
    let services = "a:1=h1.v b:1=h2.v c:1=cafe.meta1";
    let (folder, input) = cluster_files(services, &filled(1, &["a:1", "b:1", "c:1"], ""));
    let command = |name: &str| meta0(&format!("explain {name} {input} --format json"));
    let explain = |name: &str| -> Value {
        serde_json::from_str(&answer(command(name).current_dir(&folder), 0)).unwrap()
    };
    let id = "5D".repeat(32);
    let base = explain("5");
    for name in [&format!("{id}.1"), &format!("{id}.1.meta2"), "5000.meta1"] {
        assert_eq!(explain(name), base, "{name}");
    }
    assert_eq!(explain("cafe.meta1")["load"], 16);
    assert_refused(
        command("5000.1").current_dir(&folder),
        2,
        "no base, service or location is named",
    );
}
