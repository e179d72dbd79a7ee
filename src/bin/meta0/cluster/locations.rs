//! Hints for wrong locations, and notes about wrong addresses and services that are all locked.

use std::net::IpAddr;

use meta0::reports::Remedy;
use meta0::review::{Drawback, Slip};
use meta0::{Level, Location, Rules, Service, Topology};

use crate::cluster::topology::{are_all_up, part_count, relocated, takes_replicas};
use crate::text::note::{Hint, Note};
use crate::text::words::if_any;

/// What to do about a warning of the library.
pub(crate) fn slip_remedy(warning: &Drawback, cluster: &Topology) -> String {
    match &warning.slip {
        Some(Slip::AddedAndDrained) => {
            "name only the old hosts or services as those to empty".to_owned()
        }
        Some(Slip::TwoSpellings(level)) => {
            format!("if this is one {level}, write its name in one way everywhere")
        }
        Some(Slip::SplitMachine) => {
            "give all services of a machine the same host, or it can get several replicas of a base"
                .to_owned()
        }
        Some(Slip::SharedVolume) => {
            "give each machine a location with its own host, as in host.volume".to_owned()
        }
        Some(Slip::NoVolume(example)) => format!("append the volume, as in {example}.0"),
        Some(Slip::NoLevel(level)) => level_remedy(cluster, *level),
        Some(Slip::Placeholder(level)) => {
            format!(
                "write the real {level} of these services. Until then, it can get several replicas of a base"
            )
        }
        Some(Slip::Outdated(_)) => {
            "correct the outdated location. If it is in the rules, store your spreadsheet again"
                .to_owned()
        }
        Some(Slip::MisspelledSite { small, large }) => {
            format!("if so, replace {small} by {large} in its locations")
        }
        _ => "correct the locations".to_owned(),
    }
}

/// A note about locations. Each has a remedy.
pub(crate) fn location_note(text: String, remedy: impl Into<Hint>) -> Note {
    Note::with_hint("location", text, remedy)
}

/// The hint for locations that lack a level.
pub(crate) fn level_remedy(cluster: &Topology, level: Level) -> String {
    if level == Level::Host && cluster.with_host_locations().is_some() {
        return "the locations look like host names: --location-from-address takes them as hosts. \
                Or write them as site.rack.host.volume"
            .to_owned();
    }
    let parts: Vec<_> = Level::ALL[level.index()..].iter().map(Level::to_string).collect();
    format!("add the {level} to the locations, as in {}", parts.join("."))
}

/// Finds addresses without a port or with stray characters. OpenIO can't reach such a service.
pub(crate) fn address_mistake(cluster: &Topology) -> Option<String> {
    let is_wrong = |address: &&str| {
        address.parse::<IpAddr>().is_ok() || address.contains([',', ';', '/', ' '])
    };
    let mut wrong = cluster.services().iter().map(Service::address).filter(is_wrong);
    let first = wrong.next()?;
    let more = if_any(wrong.count(), |more| format!(", and {more} more"));
    Some(format!("{first} is not an address like 10.0.0.1:6111{more}"))
}

/// The hint for an error, if the rules would leave more room with other locations: machines share
/// one, or all lack the volume.
pub(crate) fn location_as_cause(cluster: &Topology, rules: Rules) -> Option<Hint> {
    let corrected = |correct: fn(&Service) -> Service| {
        Topology::new(cluster.services().iter().map(correct)).ok()
    };
    let is_cause = |warning: &Drawback| match warning.slip {
        Some(Slip::SharedVolume) => {
            corrected(on_own_host).is_some_and(|corrected| corrected.remedies(rules).is_empty())
        }
        Some(Slip::NoVolume(_)) => corrected(with_volume).is_some_and(|corrected| {
            lacking_services(&corrected, rules) < lacking_services(cluster, rules)
        }),
        _ => false,
    };
    let warning = Drawback::of_locations(cluster, &[]).into_iter().find(is_cause)?;
    Some(Hint::from(slip_remedy(&warning, cluster)).with_remark(warning.text))
}

/// The number of new services that a cluster needs for some rules.
fn lacking_services(cluster: &Topology, rules: Rules) -> usize {
    match cluster.remedies(rules).pop() {
        Some(Remedy::Services(additions)) => additions.iter().map(|new| new.services).sum(),
        _ => 0,
    }
}

/// The message if [`are_all_locked`].
pub(crate) const ALL_LOCKED: &str = "every service is up, but locked: none can get replicas";

pub(crate) const UNLOCK: &str = "`openio cluster unlockall meta1` unlocks them all, `openio cluster unlock meta1 ADDR` only one";

/// The hint for services with score 0. In OpenIO's lists, locked services look the same.
pub(crate) const UNLOCK_SOME: &str =
    "locked services have score 0 too: `openio cluster unlock meta1 ADDR` unlocks one";

/// Whether every service is up and none can get replicas. Services are locked like this after a
/// restart.
pub(crate) fn are_all_locked(cluster: &Topology) -> bool {
    let services = cluster.services();
    !services.is_empty() && are_all_up(cluster) && !services.iter().any(takes_replicas)
}

/// The service with its address as the host, in the same rack and site.
fn on_own_host(service: &Service) -> Service {
    let old = service.location();
    let on_host = Location::of_host(service.address());
    let kept_count = part_count(old).saturating_sub(part_count(&on_host));
    let parts = old.tokens().take(kept_count).chain(on_host.tokens());
    relocated(service, Location::new(parts).unwrap_or_else(|_| old.clone()))
}

/// The service with a volume at the end of its location.
fn with_volume(service: &Service) -> Service {
    let old = service.location();
    relocated(service, Location::new(old.tokens().chain(["0"])).unwrap_or_else(|_| old.clone()))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use meta0::{MissingLocation, read_services};

    use super::*;

    /// One service at each address, `ADDRESS=LOCATION`.
    fn cluster(services: &str) -> Topology {
        let service = |text: &str| {
            let (machine, location) = text.split_once('=').unwrap();
            Service::new(format!("10.0.0.{machine}"), location.parse().unwrap())
        };
        Topology::new(services.split_whitespace().map(service)).unwrap()
    }

    fn mistakes(cluster: &Topology) -> Vec<String> {
        Drawback::of_locations(cluster, &[]).into_iter().map(|warning| warning.text).collect()
    }

    /// Asserts that one mistake is found, and which.
    #[track_caller]
    fn assert_found(services: &str, wanted: &str, remedy: &str) {
        let cluster = cluster(services);
        let [found] = &Drawback::of_locations(&cluster, &[])[..] else {
            panic!("{:?}", mistakes(&cluster))
        };
        assert!(found.is_warning && found.text.starts_with(wanted), "{found}");
        assert!(slip_remedy(found, &cluster).contains(remedy), "{found}");
    }

    #[test]
    fn a_machine_in_two_hosts_is_found() {
        assert_found(
            "1:1=h1.0 1:2=h2.0 2:1=h3.0 2:2=h4.0",
            "10.0.0.1 is in 2 hosts: h1, h2",
            "the same host",
        );
    }

    #[test]
    fn machines_that_share_a_location_are_found() {
        assert_found(
            "1:1=ubuntu.0 2:1=ubuntu.0 3:1=ubuntu.0 4:1=node4.0",
            "3 machines count as one volume, since all are at ubuntu.0: 10.0.0.1, ",
            "its own host",
        );
    }

    #[test]
    fn a_shared_location_is_behind_a_refusal_that_it_causes() {
        let cluster = cluster("1:1=ubuntu.0 2:1=ubuntu.0 3:1=ubuntu.0");
        let found = |replicas| location_as_cause(&cluster, Rules::new(replicas).unwrap());
        assert_eq!(found(3).unwrap().remark.unwrap(), mistakes(&cluster)[0]);
        assert_eq!(found(4), None);
    }

    #[test]
    fn a_location_that_ends_with_the_host_is_found() {
        assert_found(
            "1:1=dc1.r1.node1 2:1=dc1.r1.node2 3:1=dc1.r2.node3",
            "locations like dc1.r1.node1 seem to lack the volume: 2 ",
            "dc1.r1.node1.0",
        );
        // Two volumes of one machine are no hosts.
        assert_eq!(mistakes(&cluster("1:1=node1.0 1:2=node1.1 2:1=node1.2")), [""; 0]);
    }

    #[test]
    fn a_service_without_a_site_is_found() {
        assert_found(
            "1:1=r1.h1.0 2:1=s1.r1.h2.0 3:1=s1.r1.h3.0",
            "1 of 3 services count as one site, since locations like r1.h1.0 ",
            "add the site",
        );
    }

    #[test]
    fn a_misspelled_site_is_found() {
        let large = "1:1=lille.r.h1.0 2:1=lille.r.h2.0 3:1=lille.r.h3.0";
        for site in ["Lile", "lile", "lillle", "li1le"] {
            let wanted = format!("site {site} has 1 host: is it a misspelling of site lille, ");
            assert_found(&format!("{large} 4:1={site}.r.h4.0"), &wanted, "by lille");
        }
        for site in ["lille2", "lyon", "l"] {
            assert_eq!(
                mistakes(&cluster(&format!("{large} 4:1={site}.r.h4.0"))),
                [""; 0],
                "{site}"
            );
        }
        let numbered = large.replace("lille", "dc1");
        assert_eq!(mistakes(&cluster(&format!("{numbered} 4:1=dc2.r.h4.0"))), [""; 0]);
    }

    #[test]
    fn the_letter_of_a_zone_is_no_misspelling() {
        let is_misspelled = |small, large| {
            let services = format!(
                "1:1={large}.r.h1.0 2:1={large}.r.h2.0 3:1={large}.r.h3.0 4:1={small}.r.h4.0"
            );
            !mistakes(&cluster(&services)).is_empty()
        };
        assert!(!is_misspelled("us-west-1b", "us-west-1a"));
        assert!(!is_misspelled("dc1", "dc1a"));
        assert!(!is_misspelled("dc-b", "dc-a"));
        assert!(is_misspelled("us-wset-1a", "us-west-1a"));
    }

    #[test]
    fn a_loopback_address_can_be_in_several_hosts() {
        let service =
            |port| Service::new(format!("127.0.0.1:{port}"), format!("h{port}.0").parse().unwrap());
        assert_eq!(mistakes(&Topology::new((1..=3).map(service)).unwrap()), [""; 0]);
    }

    #[test]
    fn services_are_locked_when_all_are_up_and_none_takes_bases() {
        let unlocked = cluster("1:1=h1.0 2:1=h2.0");
        let first = unlocked.with_score("10.0.0.1:1", 0).unwrap();
        assert!(!are_all_locked(&unlocked) && !are_all_locked(&first));
        let both = first.with_put_locked("10.0.0.2:1", true).unwrap();
        assert!(are_all_locked(&both));
        assert!(!are_all_locked(&both.with_up("10.0.0.2:1", false).unwrap()));
    }

    #[test]
    fn sound_clusters_have_none() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures");
        let files = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
        let is_list = |path: &std::path::PathBuf| {
            path.file_name().unwrap().to_string_lossy().starts_with("services-")
                && path.extension() == Some("json".as_ref())
        };
        let mut list_count = 0;
        for path in files.filter(is_list) {
            let list = read_services(fs::read(&path).unwrap(), MissingLocation::Refuse).unwrap();
            let cluster = Topology::new(list).unwrap();
            assert_eq!(mistakes(&cluster), [""; 0], "{}", path.display());
            assert!(!are_all_locked(&cluster), "{}", path.display());
            list_count += 1;
        }
        assert!(list_count >= 5, "{list_count}");
    }
}
