//! Finds valid lists of services that look like a mistake: locations that contradict the addresses
//! or each other, and services that are all locked.
//!
//! Machines are distinguished by their IP addresses. Services with other addresses are not checked.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use meta0::{Domain, Level, Location, Rules, Service, Topology};

use crate::cluster::topology::{are_all_up, relocated, takes_replicas};
use crate::text::note::Note;
use crate::text::words::{first_names, if_any, plural};

/// A site needs this many hosts before a similar name counts as its misspelling.
const MANY_HOSTS: usize = 3;

/// A shorter name counts as a misspelling only if it differs in letter case.
const LONG_NAME: usize = 3;

/// All likely mistakes in the locations, each with its remedy.
pub(crate) fn location_mistakes(cluster: &Topology) -> Vec<Note> {
    [machine_in_several_hosts, shared_location, missing_volume, missing_level, misspelled_site]
        .iter()
        .filter_map(|find| find(cluster))
        .collect()
}

/// A note about locations. Each has a remedy.
pub(crate) fn location_note(text: String, remedy: impl Into<String>) -> Note {
    Note::with_hint("location", text, remedy)
}

/// What gives a level to locations that lack it.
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

/// Finds machines with the same location, if that is the only reason why the rules can't be
/// satisfied. Returns the hints of the error.
pub(crate) fn shared_location_as_cause(cluster: &Topology, rules: Rules) -> Option<Vec<String>> {
    let shared = shared_location(cluster)?;
    let apart = Topology::new(cluster.services().iter().map(on_own_host)).ok()?;
    let hints = shared.hints.into_iter().map(|hint| hint.text);
    apart.remedies(rules).is_empty().then(|| [shared.text].into_iter().chain(hints).collect())
}

/// The message if [`are_all_locked`].
pub(crate) const ALL_LOCKED: &str = "every service is up, but locked: none can get replicas";

pub(crate) const UNLOCK: &str =
    "`openio cluster unlockall` unlocks all services, `openio cluster unlock meta1 ADDR` only one";

/// The hint for services with score 0. In OpenIO's lists, locked services look the same.
pub(crate) const UNLOCK_SOME: &str =
    "locked services have score 0 too: `openio cluster unlock meta1 ADDR` unlocks one";

/// Whether every service is up and none can get replicas. Services are locked like this after a
/// restart.
pub(crate) fn are_all_locked(cluster: &Topology) -> bool {
    let services = cluster.services();
    !services.is_empty() && are_all_up(cluster) && !services.iter().any(takes_replicas)
}

/// Finds an IP address in several hosts. Replicas on different hosts can then be on one machine.
fn machine_in_several_hosts(cluster: &Topology) -> Option<Note> {
    let hosts = group_by_key(machines(cluster, Level::Host).map(|(host, machine)| (machine, host)));
    let mut split = hosts.iter().filter(|(_, hosts)| hosts.len() > 1);
    let (machine, hosts) = split.next()?;
    let names: Vec<_> =
        hosts.iter().map(|&host| cluster.domains(Level::Host)[host].name()).collect();
    let spellings: BTreeSet<_> = names.iter().map(|name| name.to_lowercase()).collect();
    let case = if spellings.len() == 1 { " that differ only in letter case" } else { "" };
    let text = format!("{machine} is in {} hosts{case}: {}", names.len(), first_names(&names));
    let more = split.count();
    let more = (more > 0).then(|| format!("the same applies to {}", plural(more, "more machine")));
    let remedy =
        "give all services of a machine the same host, or it can get several replicas of a base";
    Some(location_note(text, remedy).hints(more))
}

/// Finds machines with the same location. Together they can hold only one replica of a base.
fn shared_location(cluster: &Topology) -> Option<Note> {
    let places = group_by_key(machines(cluster, Level::Volume));
    let (&place, machines) = places.iter().rev().max_by_key(|(_, machines)| machines.len())?;
    (machines.len() > 1).then(|| {
        let text = format!(
            "{} machines count as one volume, since all are at {}: {}",
            machines.len(),
            cluster.domains(Level::Volume)[place].name(),
            first_names(machines),
        );
        location_note(text, "give each machine a location with its own host, as in host.volume")
    })
}

/// Finds locations that end with the host instead of the volume. Each machine then has its own
/// location, and several machines count as one host.
fn missing_volume(cluster: &Topology) -> Option<Note> {
    let is_full = |service: &Service| service.location().tokens().count() == Level::ALL.len();
    if cluster.services().iter().any(is_full) {
        return None;
    }
    let places = group_by_key(machines(cluster, Level::Volume));
    let pairs: usize = places.values().map(BTreeSet::len).sum();
    let all: BTreeSet<_> = places.values().flatten().collect();
    if pairs != places.len() || pairs != all.len() {
        return None;
    }
    let hosts = group_by_key(machines(cluster, Level::Host));
    let (&host, machines) = hosts.iter().rev().max_by_key(|(_, machines)| machines.len())?;
    let host = &cluster.domains(Level::Host)[host];
    let example = cluster.service(*cluster.members(host).first()?)?.location();
    (machines.len() > 1 && example.tokens().count() > 1).then(|| {
        let text = format!(
            "locations like {example} seem to lack the volume: {} machines count as one host, {}",
            machines.len(),
            host.name(),
        );
        location_note(text, format!("append the volume, as in {example}.0"))
    })
}

/// Finds listed services without a site or rack, if others have one. Planned services have their
/// own warning.
fn missing_level(cluster: &Topology) -> Option<Note> {
    let locations = || cluster.services().iter().map(Service::location);
    let tokens = |location: &&Location| location.tokens().count();
    let longest = locations().rev().max_by_key(tokens)?;
    let level = Level::ALL[Level::ALL.len() - tokens(&longest)];
    let listed = cluster.services().iter().filter(|service| !service.is_imagined());
    let lacking: Vec<_> =
        listed.map(Service::location).filter(|location| location.token(level).is_none()).collect();
    let shortest = lacking.iter().copied().min_by_key(tokens)?;
    let text = format!(
        "{} of {} count as one {level}, since locations like {shortest} have no {level}",
        lacking.len(),
        plural(cluster.services().len(), "service"),
    );
    let example = format!("other services have a {level}, like {longest}");
    Some(location_note(text, level_remedy(cluster, level)).hint(example))
}

/// Finds a site with one host and almost the same name as a large site.
fn misspelled_site(cluster: &Topology) -> Option<Note> {
    let hosts = |site: &Domain| {
        let hosts = cluster.members(site).iter().map(|&at| cluster.domain_of(Level::Host, at));
        hosts.collect::<BTreeSet<_>>().len()
    };
    let sites = cluster.domains(Level::Site).iter().map(|site| (site.name(), hosts(site)));
    let (small, large): (Vec<_>, Vec<_>) = sites
        .filter(|(_, hosts)| *hosts == 1 || *hosts >= MANY_HOSTS)
        .partition(|site| site.1 == 1);
    let pairs = small.iter().flat_map(|(small, _)| large.iter().map(move |large| (small, large)));
    let mut pairs = pairs.filter(|(small, (large, _))| is_misspelled(small, large));
    let (small, (large, hosts)) = pairs.next()?;
    let text =
        format!("site {small} has 1 host: is it a misspelling of site {large}, which has {hosts}?");
    Some(location_note(text, format!("if so, replace {small} by {large} in its locations")))
}

/// Whether two names differ only in letter case, in one character, or in the order of two. Names
/// that differ only in a counter are no misspelling.
fn is_misspelled(name: &str, other: &str) -> bool {
    let [name, other] = [name, other].map(str::to_lowercase);
    name == other
        || name.len().min(other.len()) >= LONG_NAME
            && without_counters(&name) != without_counters(&other)
            && strsim::damerau_levenshtein(&name, &other) == 1
}

/// A name without its digits, and without a last letter that counts, as in `dc-a` or `us-west-1a`.
fn without_counters(name: &str) -> String {
    let mut letters = name.chars();
    letters.next_back();
    let start = letters.as_str();
    let stem = match start.strip_suffix(['-', '_']) {
        Some(stem) => stem,
        None if start.ends_with(|letter: char| letter.is_ascii_digit()) => start,
        None => name,
    };
    stem.replace(|letter: char| letter.is_ascii_digit(), "")
}

/// The index of the domain and the IP address of each service that has one. Loopback addresses are
/// left out: test clusters have several hosts on one machine.
fn machines(cluster: &Topology, level: Level) -> impl Iterator<Item = (usize, IpAddr)> + '_ {
    cluster.by_location().iter().filter_map(move |&service| {
        let address: SocketAddr = cluster.service(service)?.address().parse().ok()?;
        let machine = Some(address.ip()).filter(|ip| !ip.is_loopback())?;
        Some((cluster.domain_of(level, service)?, machine))
    })
}

fn group_by_key<K: Ord, V: Ord>(pairs: impl Iterator<Item = (K, V)>) -> BTreeMap<K, BTreeSet<V>> {
    let mut groups = BTreeMap::<K, BTreeSet<V>>::new();
    for (key, value) in pairs {
        groups.entry(key).or_default().insert(value);
    }
    groups
}

/// The service with its address as the host, in the same rack and site.
fn on_own_host(service: &Service) -> Service {
    let (own, old) = (Location::of_host(service.address()), service.location());
    let coarse = old.tokens().take(old.tokens().count().saturating_sub(own.tokens().count()));
    relocated(service, Location::new(coarse.chain(own.tokens())).unwrap_or_else(|_| old.clone()))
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
        location_mistakes(cluster).into_iter().map(|note| note.text).collect()
    }

    /// Asserts that one mistake is found, and which.
    #[track_caller]
    fn assert_found(services: &str, find: fn(&Topology) -> Option<Note>, wanted: &str) {
        let cluster = cluster(services);
        let found = find(&cluster).unwrap().text;
        assert!(found.starts_with(wanted), "{found}");
        assert_eq!(mistakes(&cluster), [found]);
    }

    #[test]
    fn a_machine_in_two_hosts_is_found() {
        assert_found(
            "1:1=DC1.R1.Node1.0 1:2=dc1.r1.node1.1 2:1=dc1.r1.node2.0",
            machine_in_several_hosts,
            "10.0.0.1 is in 2 hosts that differ only in letter case: DC1.R1.Node1, dc1.r1.node1",
        );
        assert_found(
            "1:1=h1.0 1:2=h2.0 2:1=h3.0 2:2=h4.0",
            machine_in_several_hosts,
            "10.0.0.1 is in 2 hosts: h1, h2",
        );
    }

    #[test]
    fn machines_that_share_a_location_are_found() {
        assert_found(
            "1:1=ubuntu.0 2:1=ubuntu.0 3:1=ubuntu.0 4:1=node4.0",
            shared_location,
            "3 machines count as one volume, since all are at ubuntu.0: 10.0.0.1, ",
        );
    }

    #[test]
    fn a_shared_location_is_behind_a_refusal_that_it_causes() {
        let cluster = cluster("1:1=ubuntu.0 2:1=ubuntu.0 3:1=ubuntu.0");
        let found = |replicas| shared_location_as_cause(&cluster, Rules::new(replicas).unwrap());
        assert_eq!(found(3).unwrap()[0], shared_location(&cluster).unwrap().text);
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
        assert!(missing_volume(&cluster("1:1=node1.0 1:2=node1.1 2:1=node1.2")).is_none());
    }

    #[test]
    fn a_service_without_a_site_is_found() {
        assert_found(
            "1:1=r1.h1.0 2:1=s1.r1.h2.0 3:1=s1.r1.h3.0",
            missing_level,
            "1 of 3 services count as one site, since locations like r1.h1.0 ",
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
        assert!(!is_misspelled("us-west-1b", "us-west-1a"));
        assert!(!is_misspelled("dc1", "dc1a"));
        assert!(!is_misspelled("dc-b", "dc-a"));
        assert!(is_misspelled("us-wset-1a", "us-west-1a"));
        assert!(is_misspelled("us-west-1A", "us-west-1a"));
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
            assert_eq!(mistakes(&cluster), [""; 0], "{}", path.display());
            assert!(!are_all_locked(&cluster), "{}", path.display());
            read += 1;
        }
        assert!(read >= 5, "{read}");
    }
}
