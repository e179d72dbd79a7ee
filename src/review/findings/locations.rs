//! The warnings about locations that look like a slip. They depend on no plan.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use itertools::Itertools;

use super::machines::{self, folded};
use crate::cluster::{Domain, Level, Placeholder, Service, Topology, service_label};
use crate::mapping::PrefixMapping;
use crate::review::{Concern, Drawback, Slip};
use crate::util::{Shown, first_few, plural};

/// The number of names that a text lists.
const SHOWN_NAMES: usize = 4;
/// A site needs this many hosts before a similar name counts as its misspelling.
const MANY_HOSTS: usize = 3;
/// Shorter names are similar by chance. A comparison takes the square of the length.
const NAME_LENGTHS: RangeInclusive<usize> = 3..=255;

impl Drawback {
    /// The [warnings about the locations](Concern::Location) of a cluster. `drained` has the exact
    /// names of the services to empty. A review has these warnings too, so this is for a question
    /// that needs no review.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::review::Drawback;
    /// use meta0::{Service, Topology};
    ///
    /// let first = Service::new("a", "dc.r1.h1.d1".parse()?);
    /// let second = Service::new("b", "dc.R1.h2.d1".parse()?);
    /// let warnings = Drawback::of_locations(&Topology::new([first, second])?, &[]);
    /// assert_eq!(warnings[0].text, r#"2 racks differ only in their spelling: "dc.R1", "dc.r1""#);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn of_locations(topology: &Topology, drained: &[String]) -> Vec<Self> {
        slips(topology, drained, &|_| false)
    }

    /// The same with a mapping. A site that holds bases gets only a note if its name looks misspelled.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::review::Drawback;
    /// use meta0::{BootstrapOptions, Digits, PrefixMapping, Service, Topology};
    ///
    /// let hosts = ["dc1.r.a.d", "dc1.r.b.d", "dc1.r.c.d", "dc1.r.d.d", "cd1.r.e.d"];
    /// let cluster = Topology::new(hosts.map(|host| Service::new(host, host.parse().unwrap())))?;
    /// assert!(Drawback::of_locations(&cluster, &[])[0].is_warning);
    ///
    /// let mapping = PrefixMapping::bootstrap(&cluster, Digits::try_from(1)?, &BootstrapOptions::default())?;
    /// assert!(!Drawback::of_locations_with(&mapping, &cluster, &[])[0].is_warning);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn of_locations_with(
        mapping: &PrefixMapping,
        topology: &Topology,
        drained: &[String],
    ) -> Vec<Self> {
        slips(topology, drained, &|name| mapping.managed_bases(name).next().is_some())
    }

    pub(super) fn of_slip(slip: Slip, text: String) -> Self {
        Self { slip: Some(slip), ..Self::new(Concern::Location, text) }
    }
}

/// `has_bases` tells this for the address of a service.
fn slips(
    topology: &Topology,
    drained: &[String],
    has_bases: &dyn Fn(&str) -> bool,
) -> Vec<Drawback> {
    let typed =
        [lacking_part(topology), added_and_drained(topology, drained), two_spellings(topology)];
    let listed = [
        outdated(topology),
        placeholders(topology),
        missing_level(topology),
        misspelled_site(topology, has_bases),
    ];
    let typed = typed.into_iter().flatten();
    typed.chain(machines::slips(topology)).chain(listed.into_iter().flatten()).collect()
}

/// Planned services whose locations lack a part. A short location lacks its first parts. People
/// leave out the volume instead, so that their hosts become the volumes of one host.
fn lacking_part(cluster: &Topology) -> Option<Drawback> {
    let (mut planned, listed): (Vec<_>, Vec<_>) =
        cluster.services().iter().partition(|service| service.is_imagined());
    let longest = planned.iter().copied().map(part_count).max()?;
    let is_one_host =
        cluster.domains(Level::Host).len() == 1 && cluster.domains(Level::Volume).len() > 1;
    let usual = match most_common_count(&listed) {
        Some(count) => count,
        // Without a list, the volumes of a single host are likely meant as hosts.
        None if is_one_host => Level::ALL.len().min(longest + 1),
        None => longest,
    };

    planned.retain(|service| part_count(service) < usual);
    let shortest = planned.iter().min_by_key(|service| part_count(service))?;
    let fact = format!("{} seems to lack a part", Shown(service_label(shortest.address())));
    let reason = format!("it has {} instead of {usual}", part_count(shortest));
    let locations = planned.iter().map(|service| service.location().clone()).collect();
    let warning = Drawback::of_slip(Slip::LackingPart(locations), fact).because(reason);
    Some(warning.with_names(planned.iter().map(|service| service.address())))
}

fn part_count(service: &Service) -> usize {
    service.location().tokens().count()
}

/// The most common number of parts. Of equally common ones, the highest.
fn most_common_count(services: &[&Service]) -> Option<usize> {
    let counts = services.iter().copied().map(part_count).sorted().dedup_with_count();
    counts.max().map(|(_, parts)| parts)
}

/// Planned services that get no replicas, since the name of a drain includes them.
fn added_and_drained(cluster: &Topology, drained: &[String]) -> Option<Drawback> {
    let services: BTreeSet<_> = drained.iter().flat_map(|name| cluster.select(name)).collect();
    let mut added: Vec<_> = services.into_iter().map(|service| cluster.at(service)).collect();
    added.retain(|service| service.is_imagined());
    let verbs = match added.len() {
        0 => return None,
        1 => "is drained, and gets",
        _ => "are drained, and get",
    };
    let fact = format!("{} {verbs} no replicas", plural(added.len(), "added service"));
    let labels = added.iter().map(|service| Shown(service_label(service.address())));
    Some(Drawback::of_slip(Slip::AddedAndDrained, fact).because(first_few(labels, SHOWN_NAMES)))
}

/// A service that another source than the list has in a domain with other services.
fn outdated(cluster: &Topology) -> Option<Drawback> {
    let found = cluster.regrouped()?;
    let source = if found.is_stored { "the rules" } else { "the namespace" };
    let fact = format!(
        "the list and {source} disagree about the {} of {}",
        found.level,
        Shown(&found.service)
    );
    let [listed, other] = found.locations.each_ref().map(ToString::to_string);
    let reason =
        format!("it is at {} in the list, and at {} in {source}", Shown(&listed), Shown(&other));
    Some(
        Drawback::of_slip(Slip::Outdated(found.level), fact)
            .because(reason)
            .with_names([&found.service]),
    )
}

/// Domains with names such as `tbd`, unless all of their level have the same. Their services
/// can be in any real domain.
fn placeholders(cluster: &Topology) -> Option<Drawback> {
    [Level::Site, Level::Rack, Level::Host].into_iter().find_map(|level| {
        let own_name =
            |domain: &Domain| cluster.at(*cluster.members(domain).first()?).location().token(level);
        let domains = cluster.domains(level);
        let is_placeholder =
            |domain: &&Domain| own_name(domain).and_then(Placeholder::of).is_some();
        let found: Vec<_> = domains.iter().filter(is_placeholder).map(Domain::name).collect();
        if found.is_empty() || domains.iter().map(own_name).all_equal() {
            return None;
        }
        let names = first_few(found.iter().map(|name| format!("{name:?}")), SHOWN_NAMES);
        let fact = format!("a placeholder counts as a {level}: {names}");
        Some(Drawback::of_slip(Slip::Placeholder(level), fact).with_names(found))
    })
}

/// Domains whose names [look the same](folded). If they are one
/// domain, a base can have more replicas in it than the rules allow.
fn two_spellings(cluster: &Topology) -> Option<Drawback> {
    // Most clusters have only names that are folded already.
    if cluster.domains(Level::Volume).iter().all(|volume| is_folded(volume.name())) {
        return None;
    }
    let mut siblings = BTreeMap::<_, Vec<_>>::new();
    for domain in Level::ALL.into_iter().flat_map(|level| cluster.domains(level)) {
        let name = domain.name();
        let (parent, own_part) = name.rsplit_once('.').unwrap_or(("", name));
        siblings.entry((domain.level(), parent, folded(own_part))).or_default().push(name);
    }
    siblings.retain(|_, names| names.len() > 1);

    let listed =
        |names: &Vec<&str>| first_few(names.iter().map(|name| format!("{name:?}")), SHOWN_NAMES);
    let ((level, ..), names) = siblings.first_key_value()?;
    let domains = plural(names.len(), level);
    let fact = format!("{domains} differ only in their spelling: {}", listed(names));
    let warning = Drawback::of_slip(Slip::TwoSpellings(*level), fact)
        .with_names(siblings.values().flatten().copied());
    if siblings.len() == 1 {
        return Some(warning);
    }
    let others = first_few(siblings.values().skip(1).map(listed), SHOWN_NAMES);
    Some(warning.because(format!("the same applies to {others}")))
}

/// Whether a name has only plain letters, and no number with a leading zero.
fn is_folded(name: &str) -> bool {
    let is_plain = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'-' | b'_');
    let mut numbers = name.split(|letter: char| !letter.is_ascii_digit());
    name.bytes().all(is_plain) && !numbers.any(|number| number.len() > 1 && number.starts_with('0'))
}

/// Listed services without a site or rack, if others have one.
fn missing_level(cluster: &Topology) -> Option<Drawback> {
    // Of equal locations, `max_by_key` takes the last. The example is to be the first.
    let longest = cluster.services().iter().rev().max_by_key(|service| part_count(service))?;
    let level = Level::ALL[Level::ALL.len() - part_count(longest)];
    let listed = cluster.services().iter().filter(|service| !service.is_imagined());
    let lacking: Vec<_> =
        listed.filter(|service| service.location().token(level).is_none()).collect();
    let shortest = lacking.iter().min_by_key(|service| part_count(service))?;

    let fact = format!(
        "{} of {} count as one {level}, since locations like {} have no {level}",
        lacking.len(),
        plural(cluster.services().len(), "service"),
        Shown(&shortest.location().to_string()),
    );
    let reason =
        format!("other services have a {level}, like {}", Shown(&longest.location().to_string()));
    Some(Drawback::of_slip(Slip::NoLevel(level), fact).because(reason))
}

/// A site with one host, and almost the same name as a large site. This is only a guess, which nobody can
/// confirm. So it stops no plan once a person has given bases to this site.
fn misspelled_site(cluster: &Topology, has_bases: &dyn Fn(&str) -> bool) -> Option<Drawback> {
    let host_count = |site: &Domain| -> usize {
        let racks = &cluster.domains(Level::Rack)[cluster.parts(site)];
        racks.iter().map(|rack| cluster.parts(rack).len()).sum()
    };
    let sites = cluster.domains(Level::Site);
    let large_sites: Vec<_> = sites.iter().filter(|site| host_count(site) >= MANY_HOSTS).collect();
    let holds_bases = |site: &Domain| {
        cluster.members(site).iter().any(|&service| has_bases(cluster.at(service).address()))
    };
    let guesses = sites.iter().filter(|site| host_count(site) == 1).filter_map(|small| {
        let large = large_sites.iter().find(|large| is_misspelled(small.name(), large.name()))?;
        let text = format!(
            "site {} has 1 host: is it a misspelling of site {}, which has {}?",
            Shown(small.name()),
            Shown(large.name()),
            host_count(large)
        );
        let slip = Slip::MisspelledSite { small: small.name().into(), large: large.name().into() };
        let guess = Drawback::of_slip(slip, text).with_names([small.name(), large.name()]);
        Some(guess.mild_if(holds_bases(small)))
    });
    guesses.min_by_key(|guess| !guess.is_warning)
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
