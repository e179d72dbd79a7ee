//! Each command names the files that are kept after restarts.

use serde_json::json;

use super::Lab;
use crate::notation::{base, digits};

#[test]
fn an_audit_and_its_monitors_name_the_bases_and_the_reason_and_lead_to_the_comparison() {
    let lab = Lab::new();
    let about = format!("type=meta1&cid={}", base(digits(1), "A").cid());
    lab.send("POST", &format!("admin/copy?{about}"), r#"{"from":"a:1","to":"d:1"}"#);
    let property = r#"{"system":{"sys.meta0.kept":"d:1=restarts"}}"#;
    lab.send("POST", &format!("admin/set_properties?{about}"), property);

    assert_eq!(lab.json("audit", 1)["kept_after_restarts"], json!({"d:1": ["A000"]}));
    let nagios = lab.stdout("audit --format nagios", 1);
    assert!(nagios.contains("A000") && nagios.contains("kept_after_restarts=1;"), "{nagios}");
    let metrics = lab.stdout("audit --format prometheus", 0);
    assert!(metrics.contains(r#"kind="kept_after_restarts"} 1"#), "{metrics}");
    let text = lab.stdout("audit --cron", 1);
    let comparison = text.find("Compare the files").expect(&text);
    assert!(text.contains("A000") && text.find("--remove-kept") > Some(comparison), "{text}");
}
