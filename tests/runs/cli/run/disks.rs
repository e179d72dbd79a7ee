//! The size of a base and the free space, as a namespace shows them.

use serde_json::json;

use super::Lab;
use crate::namespace::{Fate, Reply};
use crate::program::answer;

impl Lab {
    /// Gives each base 2 MB.
    fn with_sized_bases() -> Self {
        let lab = Self::new();
        lab.server.before_request(|_, request| {
            if request.route() != "admin/get_properties"
                || request.parameter("type").as_deref() != Some("meta1")
            {
                return Fate::Served;
            }
            let system = json!({"stats.page_count": "500", "stats.page_size": "4000"});
            Fate::Answered(Reply::new(200, json!({"properties": {}, "system": system}).to_string()))
        });
        lab
    }
}

#[test]
fn the_option_wins_over_the_measured_size_and_that_over_the_stored_one() {
    let lab = Lab::with_sized_bases();
    lab.write(
        "stored.json",
        &json!({"base_size": "7 MB", "namespace": "NS", "proxies": [lab.server.address(0)]})
            .to_string(),
    );
    let report = |options: &str| lab.stdout(&format!("rebalance --rules stored.json {options}"), 0);
    assert!(report("").contains("2 MB each, as measured on the namespace"));
    assert!(report("--base-size 4MB").contains("4 MB each, by --base-size"));
    assert!(report("--mapping mapping.json").contains("7 MB each, by the rules file"));

    lab.live("dump saved").assert().code(0);
    assert!(lab.read("saved/rules.json").contains(r#""base_size": "2 MB""#));
    lab.assert_no_changing_request();
}

#[test]
fn a_monitor_reads_no_base_while_no_disk_could_limit_a_share() {
    let lab = Lab::with_sized_bases();
    lab.live("check --format prometheus").assert().code(0);
    assert_eq!(lab.server.requests("admin/has"), 0);
    lab.live("check").assert().code(1);
    assert_eq!(lab.server.requests("admin/has"), 16);
}

#[test]
fn a_dry_run_names_a_full_receiver_and_copies_nothing_to_it() {
    let lab = Lab::growing();
    lab.server.namespace().set_free_space("e:1", 2);
    assert_eq!(lab.report("--dry-run", 0)["full_receivers"], json!(["e:1"]));
    let text = answer(&mut lab.run("--dry-run"), 0);
    assert!(text.contains(r#""to":"d:1""#) && !text.contains(r#""to":"e:1""#), "{text}");
    assert!(text.contains("make a new plan"), "{text}");
}
