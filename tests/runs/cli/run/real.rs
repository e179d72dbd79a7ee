//! `meta0 plan run` on a running OpenIO namespace. Use one whose data doesn't matter:
//!
//! ```text
//! META0_TEST_PROXIES=HOST:PORT,HOST:PORT META0_TEST_NAMESPACE=NS \
//!     cargo test --features cli --test runs cli::run::real -- --ignored
//! ```

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime};
use std::{env, fs, thread};

use meta0::{Base, Digits, Prefix, PrefixMapping};
use serde_json::Value;
use sha2::{Digest, Sha256};
use ureq::Agent;

use crate::program::meta0;

/// The number of bases that move.
const BASES: usize = 4;

/// The account of the references that the test creates.
const ACCOUNT: &str = "meta0-test";

struct Cluster {
    proxies: Vec<String>,
    namespace: String,
    agent: Agent,
}

impl Cluster {
    fn from_environment() -> Self {
        let variable = |name| env::var(name).unwrap_or_else(|_| panic!("{name} is not set"));
        let config = Agent::config_builder().proxy(None).max_redirects(0);
        Self {
            proxies: variable("META0_TEST_PROXIES").split(',').map(str::to_owned).collect(),
            namespace: variable("META0_TEST_NAMESPACE"),
            agent: config.timeout_global(Some(Duration::from_secs(70))).build().into(),
        }
    }

    /// The proxies take turns.
    fn url(&self, turn: usize, route: &str) -> String {
        format!("http://{}/v3.0/{route}", self.proxies[turn % self.proxies.len()])
    }

    #[track_caller]
    fn get(&self, route: &str) -> Vec<u8> {
        let mut response = self.agent.get(self.url(0, route)).call().unwrap();
        response.body_mut().with_config().limit(256 << 20).read_to_vec().unwrap()
    }

    fn mapping(&self) -> PrefixMapping {
        let config: Value = serde_json::from_slice(&self.get("config")).unwrap();
        let digits: u8 = config["ns.meta1_digits"].as_str().unwrap().parse().unwrap();
        let list = self.get(&format!("{}/admin/meta0_list", self.namespace));
        PrefixMapping::from_json(list, Digits::try_from(digits).unwrap()).unwrap()
    }

    /// The addresses of the meta1 services that are up.
    fn services(&self) -> Vec<String> {
        let list = self.get(&format!("{}/conscience/list?type=meta1", self.namespace));
        let list: Vec<Value> = serde_json::from_slice(&list).unwrap();
        let up = list.iter().filter(|service| service["tags"]["tag.up"] != false);
        up.map(|service| service["addr"].as_str().unwrap().to_owned()).collect()
    }

    fn reference(&self, turn: usize, action: &str, name: &str) -> String {
        self.url(turn, &format!("{}/reference/{action}?acct={ACCOUNT}&ref={name}", self.namespace))
    }

    /// Whether the creation of a reference was acknowledged.
    fn create(&self, turn: usize, name: &str) -> bool {
        self.agent.post(self.reference(turn, "create", name)).send(r#"{"properties":{}}"#).is_ok()
    }

    /// Whether each proxy finds a reference.
    fn has(&self, name: &str) -> bool {
        let finds = |proxy| self.agent.get(self.reference(proxy, "show", name)).call().is_ok();
        (0..self.proxies.len()).all(finds)
    }
}

/// Moves one replica of each of a few bases to a service that lacks the base.
fn moved(before: &PrefixMapping, services: &[String]) -> PrefixMapping {
    let mut after = before.clone();
    for base in before.digits().bases().take(BASES) {
        let mut row: Vec<_> = before.services_of(base).collect();
        let receiver = services.iter().find(|service| !row.contains(&service.as_str()));
        let place = base.index() % row.len();
        row[place] = receiver.expect("a service without the base");
        after.assign_services(base, row).unwrap();
    }
    after
}

/// New names of references in the bases that move.
fn names(digits: Digits) -> impl Iterator<Item = String> {
    let start = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_millis();
    (0..u64::MAX).map(move |number| format!("{start}-{number}")).filter(move |name| {
        let [high, low, ..] = Sha256::digest(format!("{ACCOUNT}\0{name}")).0;
        Base::of(Prefix::new(u16::from_be_bytes([high, low])), digits).index() < BASES
    })
}

#[test]
#[ignore = "needs the namespace of META0_TEST_PROXIES and META0_TEST_NAMESPACE, and changes it"]
fn bases_move_and_return_without_losing_a_write() {
    let cluster = Cluster::from_environment();
    let before = cluster.mapping();
    let after = moved(&before, &cluster.services());
    // If the test fails, the plan is needed to finish its bases.
    let folder = tempfile::tempdir().unwrap().keep();
    let plan = folder.join("plan.json");
    fs::write(&plan, before.diff(&after, None).unwrap().to_json()).unwrap();
    let (proxies, namespace) = (cluster.proxies.join(","), &cluster.namespace);
    let run = |more: &str| {
        let arguments = format!("plan run --yes --proxy {proxies} --namespace {namespace} {more}");
        meta0(&arguments).arg(&plan).assert().success();
        cluster.mapping()
    };

    let (mut names, is_over) = (names(before.digits()), AtomicBool::new(false));
    let mut created: Vec<_> = names.by_ref().take(5 * BASES).collect();
    assert!(created.iter().all(|name| cluster.create(0, name)));
    let mappings = thread::scope(|scope| {
        scope.spawn(|| {
            let turns = names.take_while(|_| !is_over.load(Ordering::Relaxed)).enumerate();
            let acknowledged = turns.filter(|(turn, name)| cluster.create(*turn, name));
            created.extend(acknowledged.map(|(_, name)| name));
        });
        // The writer has to stop even if a run fails.
        let mappings = scope.spawn(|| ["", "--back"].map(run)).join();
        is_over.store(true, Ordering::Relaxed);
        mappings.unwrap()
    });

    assert!(mappings == [after, before], "other mappings than those of {}", plan.display());
    assert!(created.len() > 5 * BASES, "no write was acknowledged during the runs");
    let lost: Vec<_> = created.iter().filter(|name| !cluster.has(name)).collect();
    assert!(lost.is_empty(), "of {} references, these are not found: {lost:?}", created.len());
    fs::remove_dir_all(folder).unwrap();
}
