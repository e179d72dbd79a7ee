use std::fs;
use std::path::Path;

use meta0::{MissingLocation, Rules, Service, Topology, read_services};

use crate::likely_mistakes::{are_all_locked, behind_refusal, in_locations};

/// One service at each address, `ADDRESS=LOCATION`.
fn cluster(services: &str) -> Topology {
    let service = |text: &str| {
        let (machine, location) = text.split_once('=').unwrap();
        Service::new(format!("10.0.0.{machine}"), location.parse().unwrap())
    };
    Topology::new(services.split_whitespace().map(service)).unwrap()
}

/// Asserts that one mistake is found, and which.
#[track_caller]
fn assert_found(services: &str, find: fn(&Topology) -> Option<String>, wanted: &str) {
    let cluster = cluster(services);
    let found = find(&cluster).unwrap();
    assert!(found.starts_with(wanted), "{found}");
    assert_eq!(in_locations(&cluster), [found]);
}

#[test]
fn a_machine_in_two_hosts_is_found() {
    assert_found(
        "1:1=DC1.R1.Node1.0 1:2=dc1.r1.node1.1 2:1=dc1.r1.node2.0",
        machine_in_several_hosts,
        "10.0.0.1 is in 2 hosts that differ only in letter case (DC1.R1.Node1, dc1.r1.node1): ",
    );
    assert_found(
        "1:1=h1.0 1:2=h2.0 2:1=h3.0 2:2=h4.0",
        machine_in_several_hosts,
        "10.0.0.1 is in 2 hosts (h1, h2): ",
    );
}

#[test]
fn machines_that_share_a_location_are_found() {
    assert_found(
        "1:1=ubuntu.0 2:1=ubuntu.0 3:1=ubuntu.0 4:1=node4.0",
        shared_location,
        "3 machines have the same location, ubuntu.0 (10.0.0.1, 10.0.0.2, 10.0.0.3), ",
    );
}

#[test]
fn a_shared_location_is_behind_a_refusal_that_it_causes() {
    let cluster = cluster("1:1=ubuntu.0 2:1=ubuntu.0 3:1=ubuntu.0");
    let found = |replicas| behind_refusal(&cluster, Rules::new(replicas).unwrap());
    assert_eq!(found(3), shared_location(&cluster));
    assert_eq!(found(4), None);
}

#[test]
fn a_location_that_ends_with_the_host_is_found() {
    assert_found(
        "1:1=dc1.r1.node1 2:1=dc1.r1.node2 3:1=dc1.r2.node3",
        missing_volume,
        "locations like dc1.r1.node1 seem to lack the volume: 2 ",
    );
    // Two volumes of one machine are no hosts.
    assert_eq!(missing_volume(&cluster("1:1=node1.0 1:2=node1.1 2:1=node1.2")), None);
}

#[test]
fn a_service_without_a_site_is_found() {
    assert_found(
        "1:1=r1.h1.0 2:1=s1.r1.h2.0 3:1=s1.r1.h3.0",
        missing_level,
        "1 of 3 services have locations without a site, like r1.h1.0; others have one, like s1.r1.h",
    );
}

#[test]
fn a_misspelled_site_is_found() {
    let large = "1:1=lille.r.h1.0 2:1=lille.r.h2.0 3:1=lille.r.h3.0";
    for site in ["Lille", "lile", "lillle", "li1le"] {
        let wanted = format!("site {site} has 1 host: is it a misspelling of site lille, ");
        assert_found(&format!("{large} 4:1={site}.r.h4.0"), misspelled_site, &wanted);
    }
    for site in ["lille2", "lyon", "l"] {
        assert_eq!(
            in_locations(&cluster(&format!("{large} 4:1={site}.r.h4.0"))),
            [""; 0],
            "{site}"
        );
    }
    let numbered = large.replace("lille", "dc1");
    assert_eq!(in_locations(&cluster(&format!("{numbered} 4:1=dc2.r.h4.0"))), [""; 0]);
}

#[test]
fn services_are_locked_when_all_are_up_and_none_takes_bases() {
    let all = cluster("1:1=h1.0 2:1=h2.0");
    let first = all.with_score("10.0.0.1:1", 0).unwrap();
    assert!(!are_all_locked(&all) && !are_all_locked(&first));
    let both = first.with_put_locked("10.0.0.2:1", true).unwrap();
    assert!(are_all_locked(&both));
    assert!(!are_all_locked(&both.with_up("10.0.0.2:1", false).unwrap()));
}

#[test]
fn sound_clusters_have_none() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures");
    let files = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let is_list = |path: &std::path::PathBuf| path.to_string_lossy().contains("/services-");
    let mut read = 0;
    for path in files.filter(is_list) {
        let list = read_services(fs::read(&path).unwrap(), MissingLocation::Refuse).unwrap();
        let cluster = Topology::new(list).unwrap();
        assert_eq!(in_locations(&cluster), [""; 0], "{}", path.display());
        assert!(!are_all_locked(&cluster), "{}", path.display());
        read += 1;
    }
    assert!(read >= 5, "{read}");
}
