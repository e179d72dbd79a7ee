//! Notes about valid lists of services that may be a mistake: locations that contradict the
//! addresses or each other, and services that are all locked. The warnings come from the library.
//!
//! Machines are distinguished by their IP addresses. Services with other addresses are not checked.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;

use meta0::reports::Remedy;
use meta0::{Domain, Level, Location, Rules, Service, Topology};

use crate::cluster::topology::{are_all_up, part_count, relocated, takes_replicas};
use crate::text::note::{Hint, Note};
use crate::text::words::{first_names, if_any, plural};

/// A site needs this many hosts before a similar name counts as its misspelling.
const MANY_HOSTS: usize = 3;

/// Shorter names are similar by chance. A comparison takes the square of the length.
const NAME_LENGTHS: RangeInclusive<usize> = 3..=255;

/// All likely mistakes in the locations, each with its remedy.
pub(crate) fn location_mistakes(cluster: &Topology) -> Vec<Note> {
    let checks =
        [machine_in_several_hosts, shared_location, missing_volume, missing_level, misspelled_site];
    checks.iter().filter_map(|check| check(cluster)).collect()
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
    let note = if let Some(shared) = shared_location(cluster) {
        let has_other_cause = !corrected(on_own_host)?.remedies(rules).is_empty();
        if has_other_cause {
            return None;
        }
        shared
    } else {
        let missing = missing_volume(cluster)?;
        if lacking_services(&corrected(with_volume)?, rules) >= lacking_services(cluster, rules) {
            return None;
        }
        missing
    };
    let remedy = note.hints.into_iter().next()?;
    Some(remedy.with_remark(note.text))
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

/// What the spellings of a name have in common.
fn folded(name: &str) -> String {
    name.replace(['\'', '"', '`', '´', '‘', '’', '“', '”', '„'], "").trim().to_lowercase()
}

/// Finds an IP address in several hosts. Replicas on different hosts can then be on one machine.
fn machine_in_several_hosts(cluster: &Topology) -> Option<Note> {
    // Two spellings of one host have their own warning.
    let mut hosts_by_machine = BTreeMap::<_, BTreeMap<_, _>>::new();
    for (host, machine) in machines(cluster, Level::Host) {
        let name = cluster.domains(Level::Host)[host].name();
        hosts_by_machine.entry(machine).or_default().insert(folded(name), name);
    }
    let mut split_machines = hosts_by_machine.iter().filter(|(_, hosts)| hosts.len() > 1);
    let (machine, hosts) = split_machines.next()?;

    let text = format!("{machine} is in {} hosts: {}", hosts.len(), first_names(hosts.values()));
    let remedy =
        "give all services of a machine the same host, or it can get several replicas of a base";
    let remark = match split_machines.count() {
        0 => None,
        more => Some(format!("the same applies to {}", plural(more, "more machine"))),
    };
    Some(location_note(text, Hint { remark, ..Hint::from(remedy) }))
}

/// Finds machines with the same location. Together they can hold only one replica of a base.
fn shared_location(cluster: &Topology) -> Option<Note> {
    let (volume, machines) = domain_with_most_machines(cluster, Level::Volume)?;
    if machines.len() <= 1 {
        return None;
    }
    let text = format!(
        "{} machines count as one volume, since all are at {}: {}",
        machines.len(),
        volume.name(),
        first_names(&machines),
    );
    Some(location_note(text, "give each machine a location with its own host, as in host.volume"))
}

/// Finds locations that end with the host instead of the volume. Each machine then has its own
/// location, and several machines count as one host.
fn missing_volume(cluster: &Topology) -> Option<Note> {
    let is_full = |service: &Service| part_count(service.location()) == Level::ALL.len();
    if cluster.services().iter().any(is_full) || !are_volumes_machines(cluster) {
        return None;
    }
    let (host, machines) = domain_with_most_machines(cluster, Level::Host)?;
    let first_member = *cluster.members(host).first()?;
    let example = cluster.service(first_member)?.location();
    if machines.len() <= 1 || part_count(example) <= 1 {
        return None;
    }
    let text = format!(
        "locations like {example} seem to lack the volume: {} machines count as one host, {}",
        machines.len(),
        host.name(),
    );
    Some(location_note(text, format!("append the volume, as in {example}.0")))
}

/// Whether each volume has only one machine, and each machine only one volume.
fn are_volumes_machines(cluster: &Topology) -> bool {
    let by_volume = machines_by_domain(cluster, Level::Volume);
    let pair_count: usize = by_volume.values().map(BTreeSet::len).sum();
    let machines: BTreeSet<_> = by_volume.values().flatten().collect();
    pair_count == by_volume.len() && pair_count == machines.len()
}

/// Finds listed services without a site or rack, if others have one. Planned services have their
/// own warning.
fn missing_level(cluster: &Topology) -> Option<Note> {
    // Of equal locations, `max_by_key` takes the last. The example is to be the first.
    let locations = cluster.services().iter().map(Service::location);
    let longest = locations.rev().max_by_key(|location| part_count(location))?;
    let level = Level::ALL[Level::ALL.len() - part_count(longest)];

    let listed = cluster.services().iter().filter(|service| !service.is_imagined());
    let lacking: Vec<_> =
        listed.map(Service::location).filter(|location| location.token(level).is_none()).collect();
    let shortest = lacking.iter().min_by_key(|location| part_count(location))?;

    let text = format!(
        "{} of {} count as one {level}, since locations like {shortest} have no {level}",
        lacking.len(),
        plural(cluster.services().len(), "service"),
    );
    let example = format!("other services have a {level}, like {longest}");
    Some(location_note(text, Hint::from(level_remedy(cluster, level)).with_remark(example)))
}

/// Finds a site with one host and almost the same name as a large site.
fn misspelled_site(cluster: &Topology) -> Option<Note> {
    let mut small_sites = Vec::new();
    let mut large_sites = Vec::new();
    for site in cluster.domains(Level::Site) {
        match host_count(cluster, site) {
            1 => small_sites.push(site.name()),
            hosts @ MANY_HOSTS.. => large_sites.push((site.name(), hosts)),
            _ => {}
        }
    }

    for small in small_sites {
        let similar = large_sites.iter().find(|(large, _)| is_misspelled(small, large));
        let Some((large, hosts)) = similar else { continue };
        let text = format!(
            "site {small} has 1 host: is it a misspelling of site {large}, which has {hosts}?"
        );
        let remedy = format!("if so, replace {small} by {large} in its locations");
        return Some(location_note(text, remedy));
    }
    None
}

fn host_count(cluster: &Topology, site: &Domain) -> usize {
    let members = cluster.members(site).iter();
    let hosts: BTreeSet<_> =
        members.map(|&member| cluster.domain_of(Level::Host, member)).collect();
    hosts.len()
}

/// Whether two names differ only in one character, or in the order of two. Names
/// that differ only in a counter are no misspelling.
fn is_misspelled(name: &str, other: &str) -> bool {
    let name = folded(name);
    let other = folded(other);
    [&name, &other].iter().all(|name| NAME_LENGTHS.contains(&name.len()))
        && name.chars().count().abs_diff(other.chars().count()) <= 1
        && without_counters(&name) != without_counters(&other)
        && strsim::damerau_levenshtein(&name, &other) == 1
}

/// A name without its digits, and without a last letter that counts, as in `dc-a` or `us-west-1a`.
fn without_counters(name: &str) -> String {
    let mut letters = name.chars();
    letters.next_back();
    let without_last = letters.as_str();
    let stem = match without_last.strip_suffix(['-', '_']) {
        Some(stem) => stem,
        None if without_last.ends_with(|letter: char| letter.is_ascii_digit()) => without_last,
        None => name,
    };
    stem.replace(|letter: char| letter.is_ascii_digit(), "")
}

/// The index of the domain and the IP address of each service that has one. Loopback addresses are
/// left out: test clusters have several hosts on one machine.
fn machines(cluster: &Topology, level: Level) -> impl Iterator<Item = (usize, IpAddr)> + '_ {
    cluster.by_location().iter().filter_map(move |&service| {
        let address: SocketAddr = cluster.service(service)?.address().parse().ok()?;
        let machine = address.ip();
        if machine.is_loopback() {
            return None;
        }
        Some((cluster.domain_of(level, service)?, machine))
    })
}

/// The machines of each domain that has some, by the index of the domain.
fn machines_by_domain(cluster: &Topology, level: Level) -> BTreeMap<usize, BTreeSet<IpAddr>> {
    let mut by_domain = BTreeMap::<_, BTreeSet<_>>::new();
    for (domain, machine) in machines(cluster, level) {
        by_domain.entry(domain).or_default().insert(machine);
    }
    by_domain
}

/// The first of the domains with the most machines, and its machines.
fn domain_with_most_machines(
    cluster: &Topology,
    level: Level,
) -> Option<(&Domain, BTreeSet<IpAddr>)> {
    let domains = machines_by_domain(cluster, level).into_iter();
    let (index, machines) = domains.rev().max_by_key(|(_, machines)| machines.len())?;
    Some((&cluster.domains(level)[index], machines))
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
        let found = |replicas| location_as_cause(&cluster, Rules::new(replicas).unwrap());
        assert_eq!(found(3).unwrap().remark.unwrap(), shared_location(&cluster).unwrap().text);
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
        for site in ["Lile", "lile", "lillle", "li1le"] {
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
