//! A run and the proxies that the conscience lists.

use super::Lab;
use crate::namespace::{Fate, Reply};
use crate::program::{answer, complaint};

/// A plan, and a conscience that lists both proxies. The first is up.
fn listing(is_second_up: bool) -> (Lab, [String; 2]) {
    let lab = Lab::with_plan_to_finish();
    let proxies = [0, 1].map(|proxy| lab.server.address(proxy));
    lab.server.namespace().listed_proxies =
        proxies.iter().cloned().zip([true, is_second_up]).collect();
    (lab, proxies)
}

#[test]
fn a_run_does_not_start_with_an_unnamed_proxy_and_its_hint_works() {
    let (lab, [first, second]) = listing(true);

    let error = complaint(&mut lab.meta0(&format!("plan run plan.json --yes --proxy {first}")), 2);

    assert!(error.contains(&format!("would not flush: {second}")), "{error}");
    lab.assert_no_changing_request();
    let hinted = error.split_whitespace().skip_while(|&word| word != "--proxy").nth(1).unwrap();
    lab.meta0(&format!("plan run plan.json --yes --proxy {hinted}")).assert().code(0);
    lab.assert_at(&lab.planned());
}

#[test]
fn a_proxy_that_is_down_needs_no_name_and_a_host_name_counts_for_its_address() {
    let (lab, [first, _]) = listing(false);
    let by_name = first.replace("127.0.0.1", "localhost");
    answer(&mut lab.meta0(&format!("plan run plan.json --dry-run --proxy {by_name}")), 0);
}

#[test]
fn the_first_hint_for_a_dead_proxy_works() {
    let (lab, [first, second]) = listing(true);
    let command = format!("plan run plan.json --yes --proxy {first}");

    let error = complaint(&mut lab.meta0(&command), 2);

    let hint = error.lines().find(|line| line.contains("hint")).unwrap();
    let through = format!("--oio-proxyd-url http://{first}");
    assert!(
        hint.contains(&format!("`openio cluster deregister oioproxy {second} {through}`")),
        "{error}"
    );
    lab.server.namespace().listed_proxies.pop();
    assert!(!lab.meta0(&command).assert().code(0).to_string().contains(&second));
}

#[test]
fn the_report_names_a_proxy_that_is_listed_as_down_and_not_flushed() {
    let (lab, [first, second]) = listing(false);

    let output = lab.meta0(&format!("plan run plan.json --yes --proxy {first}")).unwrap();

    let report = String::from_utf8(output.stdout).unwrap();
    assert!(report.contains(&format!("not flushed: {second}")), "{report}");
    assert!(report.contains("warning: 1 proxy") && report.contains("restart it"), "{report}");
}

#[test]
fn a_failed_list_of_proxies_does_not_show_that_all_are_named() {
    let (lab, _) = listing(true);
    lab.server.before_request(|_, request| match request.parameter("type").as_deref() {
        Some("oioproxy") => Fate::Answered(Reply::error(503, 503, "busy")),
        _ => Fate::Served,
    });
    assert!(complaint(&mut lab.run("--yes"), 2).contains("busy"));
    lab.assert_no_changing_request();
}
