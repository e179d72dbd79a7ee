//! The warnings about locations that contradict the IP addresses. Services with other addresses are
//! not checked.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use itertools::Itertools;

use unicode_normalization::UnicodeNormalization;

use crate::cluster::{Domain, Level, Service, Topology};
use crate::review::{Drawback, Slip};
use crate::util::{Shown, first_few, plural};

/// The number of names that a text lists.
const SHOWN_NAMES: usize = 4;

pub(super) fn slips(cluster: &Topology) -> impl Iterator<Item = Drawback> {
    let machines = Machines::new(cluster);
    [machines.split(), machines.shared_volume(), machines.missing_volume()].into_iter().flatten()
}

/// What the spellings of a name have in common: no quotes, blanks or leading zeros, and one form of
/// each letter and of the dash.
pub(super) fn folded(name: &str) -> String {
    const QUOTES: [char; 9] = ['\'', '"', '`', '´', '‘', '’', '“', '”', '„'];
    let is_blank = |letter: char| {
        letter.is_whitespace()
            || matches!(letter, '\u{AD}' | '\u{200B}'..='\u{200F}' | '\u{2060}' | '\u{FEFF}')
    };
    let mut folded = String::with_capacity(name.len());
    let mut is_in_number = false;
    let mut is_after_leading_zero = false;
    for letter in name.chars().filter(|letter| !QUOTES.contains(letter)).nfkc() {
        if is_blank(letter) {
            continue;
        }
        if is_after_leading_zero && letter.is_ascii_digit() {
            folded.pop();
        }
        is_after_leading_zero = letter == '0' && (is_after_leading_zero || !is_in_number);
        is_in_number = letter.is_ascii_digit();
        match letter {
            '\u{2010}'..='\u{2015}' | '\u{2212}' => folded.push('-'),
            _ => folded.extend(letter.to_lowercase()),
        }
    }
    folded
}

struct Machines<'a> {
    cluster: &'a Topology,
    /// The machine of each service, in the order of their locations.
    by_place: Vec<Option<IpAddr>>,
}

impl<'a> Machines<'a> {
    fn new(cluster: &'a Topology) -> Self {
        let machine = |service: &Service| {
            let address: SocketAddr = service.address().parse().ok()?;
            (!address.ip().is_loopback()).then_some(address.ip())
        };
        Self { cluster, by_place: cluster.by_place().map(machine).collect() }
    }

    fn of(&self, domain: &Domain) -> BTreeSet<IpAddr> {
        self.by_place[domain.members()].iter().flatten().copied().collect()
    }

    /// The first of the domains with the most machines, if it has several.
    fn most_shared(&self, level: Level) -> Option<(&'a Domain, BTreeSet<IpAddr>)> {
        let is_shared =
            |domain: &&Domain| !self.by_place[domain.members()].iter().flatten().all_equal();
        let shared = self.cluster.domains(level).iter().filter(is_shared);
        shared
            .map(|domain| (domain, self.of(domain)))
            .rev()
            .max_by_key(|(_, machines)| machines.len())
    }

    /// An IP address in several hosts. Replicas on different hosts can then be on one machine.
    fn split(&self) -> Option<Drawback> {
        let mut hosts_by_machine = BTreeMap::<_, Vec<_>>::new();
        for host in self.cluster.domains(Level::Host) {
            for machine in self.of(host) {
                hosts_by_machine.entry(machine).or_default().push(host.name());
            }
        }
        // Two spellings of one host have their own warning.
        let mut split = hosts_by_machine.iter().filter(|(_, hosts)| {
            hosts.len() > 1 && !hosts.iter().map(|host| folded(host)).all_equal()
        });
        let (machine, hosts) = split.next()?;

        let listed = first_few(hosts.iter().map(|host| Shown(host)), SHOWN_NAMES);
        let fact = format!("{machine} is in {} hosts: {listed}", hosts.len());
        let warning = Drawback::of_slip(Slip::SplitMachine, fact).with_names(hosts.iter().copied());
        Some(match split.count() {
            0 => warning,
            more => {
                warning.because(format!("the same applies to {}", plural(more, "more machine")))
            }
        })
    }

    /// Machines with the same location. Together they can hold only one replica of a base.
    fn shared_volume(&self) -> Option<Drawback> {
        let (volume, machines) = self.most_shared(Level::Volume)?;
        let text = format!(
            "{} machines count as one volume, since all are at {}: {}",
            machines.len(),
            Shown(volume.name()),
            first_few(machines.iter(), SHOWN_NAMES),
        );
        Some(Drawback::of_slip(Slip::SharedVolume, text).with_names([volume.name()]))
    }

    /// Locations that end with the host instead of the volume. Each machine then has its own
    /// location, and several machines count as one host.
    fn missing_volume(&self) -> Option<Drawback> {
        let cluster = self.cluster;
        let (host, machines) = self.most_shared(Level::Host)?;
        let example = cluster.at(cluster.members(host)[0]).location();
        let by_volume = cluster.domains(Level::Volume).iter().flat_map(|volume| self.of(volume));
        let are_volumes_machines =
            self.most_shared(Level::Volume).is_none() && by_volume.duplicates().next().is_none();
        if cluster.has_level(Level::Site) || example.tokens().count() <= 1 || !are_volumes_machines
        {
            return None;
        }

        let text = format!(
            "locations like {} seem to lack the volume: {} machines count as one host, {}",
            Shown(&example.to_string()),
            machines.len(),
            Shown(host.name()),
        );
        Some(Drawback::of_slip(Slip::NoVolume(example.clone()), text).with_names([host.name()]))
    }
}

impl Topology {
    /// Whether some location has this level.
    pub(crate) fn has_level(&self, level: Level) -> bool {
        self.domains(level).iter().any(|domain| domain.name() != "-")
    }
}
