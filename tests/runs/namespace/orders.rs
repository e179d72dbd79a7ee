//! Orders of requests that were tried on a running namespace. The model has to agree with it on
//! those that lose writes or fail, and on those that work.

use std::time::Duration;

use itertools::Itertools;
use meta0::Base;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::{Faults, Namespace, Release, Reply, Request, Settings};
use crate::depth;
use crate::notation::{base, digits, filled, mapping};

/// A namespace whose base 00 is on `a`, `b` and `c`, and has three writes. Each letter of a text
/// is a service.
struct Lab {
    namespace: Namespace,
    base: Base,
}

fn names(services: &str) -> Vec<String> {
    services.chars().map(String::from).collect()
}

impl Lab {
    fn new(settings: Settings) -> Self {
        let namespace = Namespace::new(names("def"), &filled(2, &["a", "b", "c"], ""), settings);
        let mut lab = Self { namespace, base: base(digits(2), "00") };
        assert_eq!(lab.write(3), 3);
        lab
    }

    /// Returns how many of the writes were acknowledged.
    fn write(&mut self, count: usize) -> usize {
        (0..count).filter(|turn| self.namespace.write(turn % 2, self.base).is_ok()).count()
    }

    fn stop(&mut self, services: &str) {
        for service in names(services) {
            self.namespace.stop(&service);
        }
    }

    fn start(&mut self, services: &str) {
        for service in names(services) {
            self.namespace.start(&service);
        }
    }

    fn send(&mut self, proxy: usize, method: &str, path: &str, body: &str) -> Reply {
        self.namespace.request(Request { proxy, method, path, body })
    }

    fn admin(&mut self, route: &str, services: &str, body: &str) -> Reply {
        let mut path = format!("/v3.0/NS/admin/{route}?type=meta1&cid={}", self.base.cid());
        if !services.is_empty() {
            path = format!("{path}&service_id={}", names(services).join("%2C"));
        }
        self.send(0, "POST", &path, body)
    }

    /// The status of each service, ascending.
    fn ask(&mut self, route: &str, services: &str) -> Vec<u64> {
        let answer: Value = serde_json::from_str(&self.admin(route, services, "").body).unwrap();
        let peers = answer.as_object().unwrap().values();
        peers.map(|peer| peer["status"]["status"].as_u64().unwrap()).sorted().collect()
    }

    fn set_peers(&mut self, peers: &str) -> bool {
        let body = json!({"system": {"sys.peers": names(peers).join(",")}});
        self.admin("set_properties", "", &body.to_string()).http < 300
    }

    fn copy(&mut self, from: &str, to: &str) -> u16 {
        self.admin("copy", "", &json!({"from": from, "to": to}).to_string()).http
    }

    fn link(&mut self, services: &str) {
        let body = link_body(&format!("00: {}", names(services).join(" ")));
        assert_eq!(self.send(0, "POST", "/v3.0/NS/admin/meta0_force", &body).http, 204);
        for proxy in 0..2 {
            self.send(proxy, "POST", "/v3.0/cache/flush/high", "");
        }
    }

    fn load(&mut self, services: &str) {
        for service in names(services) {
            let cid = self.base.cid();
            let path = format!("/v3.0/NS/reference/show?cid={cid}&service_id={service}");
            self.send(0, "GET", &path, "");
        }
    }

    /// Repeats `leave` on some services until `status` of others gives `good`.
    #[track_caller]
    fn leave_until(&mut self, leavers: &str, asked: &str, good: &[u64]) {
        let is_reached = (0..30).any(|_| {
            self.ask("leave", leavers);
            self.ask("status", asked) == good
        });
        assert!(is_reached, "{}", self.namespace.describe(self.base));
    }

    /// `c` misses some writes. Then it is back, and `b` is down.
    fn restart_c_then_stop_b(&mut self) {
        self.stop("c");
        self.write(4);
        self.stop("b");
        self.start("c");
    }

    /// After a minute, the base takes writes, and each of its services has all of them.
    #[track_caller]
    fn assert_works(&mut self) {
        self.namespace.pass(Duration::from_secs(61));
        self.write(2);
        assert_eq!(self.write(2), 2, "{}", self.namespace.describe(self.base));
        let Self { namespace, base } = self;
        for service in (namespace.row(*base) & namespace.up()).iter() {
            let lacks =
                namespace.acknowledged(*base) - &namespace.file(*base, service).unwrap().writes;
            assert!(lacks.is_empty(), "{}", namespace.describe(*base));
        }
    }

    /// Restores the base from `a` to `a`, `b` and `d`, while `b` and `c` are down.
    fn restore(&mut self) {
        assert_eq!(self.copy("a", "d"), 204);
        self.link("abd");
        self.ask("leave", "d");
        self.write(2);
        self.leave_until("abc", "d", &[200]);
        assert!(self.set_peers("abd"));
        self.ask("leave", "abd");
        assert_eq!(self.ask("status", ""), [2, 200, 303]);
    }

    /// Starts the base empty on `d`, `e` and `f`, while its services are down.
    fn start_empty(&mut self) {
        self.stop("abc");
        self.link("def");
        self.load("def");
        assert_eq!(self.ask("status", ""), [200, 303, 303]);
        assert!(self.set_peers("def"));
    }
}

fn link_body(rows: &str) -> String {
    let mapping = mapping(2, rows);
    let bases = mapping.digits().bases().filter(|base| mapping.services_of(*base).len() > 0);
    mapping.to_json_of(bases).replace('\n', "")
}

/// Namespaces of each supported release, in which messages arrive in any order.
fn settings() -> impl Strategy<Value = Settings> {
    let releases = prop::sample::select(&Release::SUPPORTED[..]);
    (any::<u64>(), releases).prop_map(|(seed, release)| {
        let faults = Faults { races: 20, ..Faults::default() };
        Settings { seed, release, faults, ..Settings::default() }
    })
}

/// Namespaces like the one on which the orders were tried, without races.
fn calm() -> impl Strategy<Value = Settings> {
    any::<u64>().prop_map(|seed| Settings { seed, ..Settings::default() })
}

proptest! {
    #![proptest_config(depth::config(64))]

    #[test]
    fn replacing_a_peer_in_one_step_loses_writes(settings in calm()) {
        let mut lab = Lab::new(settings);
        lab.leave_until("bc", "a", &[200]);
        assert!(lab.set_peers("bcd"));
        assert_eq!(lab.copy("a", "d"), 204);
        lab.stop("c");
        assert_eq!(lab.write(4), 4);
        lab.link("bcd");
        lab.ask("leave", "abcd");
        lab.stop("b");
        lab.start("c");
        lab.load("d");
        lab.ask("remove", "a");
        assert_eq!(lab.ask("status", ""), [2, 200, 303]);
        assert_eq!(lab.write(6), 6);
        lab.start("b");
        lab.write(2);
        assert_eq!(lab.namespace.lost(lab.base), 4);
    }

    #[test]
    fn the_same_restarts_lose_nothing_without_a_plan(settings in settings()) {
        let mut lab = Lab::new(settings);
        lab.restart_c_then_stop_b();
        lab.write(6);
        lab.start("b");
        lab.assert_works();
    }

    #[test]
    fn add_then_drop_loses_nothing(settings in settings(), moment in 0..3) {
        let mut lab = Lab::new(settings);
        let restarts = |lab: &mut Lab, now| if now == moment {
            lab.restart_c_then_stop_b();
        };
        assert!(lab.set_peers("abcd"));
        assert_eq!(lab.copy("a", "d"), 204);
        restarts(&mut lab, 0);
        lab.link("abcd");
        lab.ask("leave", "abcd");
        lab.load("d");
        lab.ask("status", "");
        lab.write(2);
        assert!(lab.set_peers("bcd"));
        restarts(&mut lab, 1);
        lab.link("bcd");
        lab.ask("status", "");
        lab.ask("leave", "abcd");
        restarts(&mut lab, 2);
        lab.ask("remove", "a");
        lab.ask("status", "");
        lab.write(6);
        lab.start("b");
        lab.assert_works();
    }

    #[test]
    fn without_a_quorum_a_waiting_client_keeps_the_survivor_first(settings in calm()) {
        let mut lab = Lab::new(settings);
        lab.stop("bc");
        assert!(!lab.set_peers("abd"));
        lab.ask("leave", "a");
        lab.ask("status", "a");
        lab.copy("a", "d");
        lab.link("abd");
        lab.load("d");
        for _ in 0..5 {
            assert_eq!(lab.write(1), 0);
            lab.ask("leave", "da");
            assert_eq!(lab.ask("status", "d"), [303]);
        }
    }

    #[test]
    fn a_base_without_a_quorum_is_restored_if_only_the_survivor_leaves(settings in settings()) {
        let mut lab = Lab::new(settings);
        lab.stop("bc");
        lab.restore();
        lab.assert_works();
    }

    #[test]
    fn two_new_addresses_need_the_link_before_the_peers(settings in settings()) {
        let mut lab = Lab::new(settings);
        lab.namespace.renumber("b", "x");
        lab.namespace.renumber("c", "y");
        assert!(!lab.set_peers("axy"));
        lab.link("axy");
        lab.write(2);
        lab.leave_until("ay", "x", &[200]);
        assert!(lab.set_peers("axy"));
        lab.ask("leave", "axy");
        lab.load("xy");
        assert_eq!(lab.ask("status", ""), [200, 303, 303]);
        lab.assert_works();
    }

    #[test]
    fn a_returning_peer_makes_a_former_one_create_the_base_again(settings in calm()) {
        let mut lab = Lab::new(settings);
        lab.stop("bc");
        lab.restore();
        lab.start("bc");
        lab.ask("remove", "c");
        lab.ask("status", "b");
        assert_eq!(lab.ask("has", "c"), [200]);
        lab.leave_until("abd", "c", &[200]);
        assert_eq!(lab.write(2), 0);

        lab.ask("leave", "c");
        lab.ask("status", "");
        lab.ask("leave", "abcd");
        lab.ask("remove", "c");
        assert_eq!(lab.ask("status", ""), [200, 303, 303]);
        lab.assert_works();
        assert_eq!(lab.ask("has", "c"), [431]);
    }

    #[test]
    fn a_dead_base_starts_empty(settings in settings()) {
        let mut lab = Lab::new(settings);
        lab.start_empty();
        lab.namespace.pass(Duration::from_secs(61));
        assert_eq!(lab.write(2), 2);
        assert_eq!(lab.namespace.lost(lab.base), 3);
    }

    #[test]
    fn the_way_back_to_the_data_needs_more_than_the_link(settings in calm()) {
        let mut lab = Lab::new(settings);
        let old = lab.namespace.acknowledged(lab.base);
        lab.start_empty();
        assert_eq!(lab.write(1), 1);
        lab.start("abc");
        lab.link("abc");
        assert_eq!(lab.ask("status", ""), [303, 303, 303]);
        lab.leave_until("def", "", &[200, 303, 303]);
        for proxy in 0..2 {
            assert_eq!(lab.namespace.read(proxy, lab.base), Ok(old.clone()));
        }
    }
}

#[test]
fn missing_bases_need_one_link() {
    let known = (2..256).map(|base| format!("{base:02X}: a")).join("|");
    let mut namespace = Namespace::new(["b"], &mapping(2, &known), Settings::default());
    for (rows, http) in [("00: b", 503), ("01: b", 503), ("00: b | 01: b", 204)] {
        let (path, body) = ("/v3.0/NS/admin/meta0_force", &link_body(rows));
        assert_eq!(namespace.request(Request { proxy: 0, method: "POST", path, body }).http, http);
    }
    assert_eq!(namespace.mapping(), filled(2, &["a"], "00: b | 01: b"));
}

#[test]
fn of_two_overlapping_links_only_one_lasts() {
    let Lab { mut namespace, .. } = Lab::new(Settings::default());
    let replies = ["00: d", "01: d"].map(|rows| {
        let (path, body) = ("/v3.0/NS/admin/meta0_force", &link_body(rows));
        namespace.send(Request { proxy: 0, method: "POST", path, body })
    });
    namespace.pass(Duration::from_secs(4));
    assert_eq!(replies.map(|reply| namespace.receive(reply).http), [204, 204]);
    let rows = ["00", "01"].map(|name| namespace.row(base(digits(2), name)).len());
    assert_eq!(rows.iter().sum::<usize>(), 4);
}

#[test]
fn a_look_at_a_lost_copy_fetches_it_and_has_does_not() {
    let mut lab = Lab::new(Settings::default());
    lab.leave_until("bc", "a", &[200]);
    lab.namespace.delete_file(lab.base, "c");
    assert_eq!(lab.ask("has", ""), [200, 200, 431]);
    let [a, c, d] = ["a", "c", "d"].map(|service| lab.admin("get_properties", service, "").body);
    assert_eq!(a, c);
    assert_eq!(d, r#"{"properties":{},"system":{}}"#);
    assert_eq!(lab.ask("has", ""), [200, 200, 200]);
}

#[test]
fn only_the_latest_release_refuses_a_copy_to_a_member_of_the_election() {
    for (release, refusal) in [(Release::Master, 500), (Release::V7, 204)] {
        let mut lab = Lab::new(Settings { release, ..Settings::default() });
        lab.leave_until("bc", "a", &[200]);
        let statuses = [("b", "a"), ("b", "c"), ("a", "c")].map(|(from, to)| lab.copy(from, to));
        assert_eq!(statuses, [refusal, refusal, 204]);
    }
}

#[test]
fn the_versions_of_a_base_with_one_peer_do_not_rise() {
    let mut namespace = Namespace::new(["a"], &filled(0, &["a"], ""), Settings::default());
    let base = digits(0).base(0).unwrap();
    namespace.write(0, base).unwrap();
    let file = namespace.file(base, 0).unwrap();
    assert_eq!((file.writes.len(), file.admin, file.users), (1, 1, 1));
}
