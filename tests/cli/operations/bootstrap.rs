//! `meta0 bootstrap`, and what it does otherwise than a bootstrap by `OpenIO`.

use serde_json::{Value, json};

use crate::notation::topology;
use crate::program::{answer, meta0};

#[test]
fn a_mapping_that_survives_less_than_by_default_is_told() {
    let notes = |options: &str| {
        let services = topology("a=s1.r.h1.v b=s1.r.h2.v c=s2.r.h1.v d=s2.r.h2.v");
        let arguments = "bootstrap --services - --digits 1 --min-dist 2 --format json";
        let mut command = meta0(&format!("{arguments} {options}"));
        let report = answer(command.write_stdin(json!(services.services()).to_string()), 0);
        let report: Value = serde_json::from_str(&report).unwrap();
        let notes = report["notes"].as_array().cloned().unwrap_or_default();
        notes.iter().filter(|note| note["about"] == "degradation").count()
    };
    assert_eq!(notes("--level site"), 1);
    assert_eq!(notes("--level site --degradation 0"), 1);
    for fine in ["", "--degradation auto"] {
        assert_eq!(notes(fine), 0, "{fine}");
    }
}

/// With three replicas on two sites, one of the sites has two of each base.
#[test]
fn no_option_is_suggested_that_the_cluster_cannot_satisfy() {
    let services = topology("a=s1.r.h1.v b=s1.r.h2.v c=s2.r.h1.v d=s2.r.h2.v");
    let mut command = meta0("bootstrap --services - --digits 1 --level site --format json");
    let report = answer(command.write_stdin(json!(services.services()).to_string()), 0);
    let report: Value = serde_json::from_str(&report).unwrap();
    let notes = report["notes"].as_array().unwrap();
    let note = notes.iter().find(|note| note["about"] == "degradation").unwrap();
    assert_eq!(
        (&note["text"], &note["hint"]),
        (&json!("the loss of one site would stop 8 bases"), &Value::Null)
    );
}
