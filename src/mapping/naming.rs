//! Finds services by the names that people give them.

use std::collections::BTreeSet;

use itertools::Itertools;

use super::PrefixMapping;
use crate::cluster::{
    Domain, InputError, Level, Location, Service, ServiceIndex, Topology, names_of,
};
use crate::util::{Limit, Shown, first_few, lower_case, plural};

/// The maximum number of locations that are listed for an ambiguous name.
const MAX_LISTED_LOCATIONS: usize = 8;

/// The maximum number of services that are listed for a name that stands for too many.
const MAX_LISTED_SERVICES: usize = 4;

/// The minimum length of a name in which a typo is suspected.
const MIN_LENGTH_FOR_TYPOS: usize = 4;

/// The maximum number of suggested locations. If more are similar, none is suggested.
const MAX_SUGGESTIONS: usize = 3;

/// Finds services by the names that the command line, rules files and scenario files accept.
///
/// Operations take *exact* names: addresses, service IDs and whole locations. People also give an
/// IP address, the end of one location (`r01`), the end of all (`*.d2`), or a slot (`meta1-ssd`).
/// Braces stand for [several names](Naming::expand): `h{1..4}`. The host `h1-example-net` is also
/// found as `h1.example.net`.
///
/// The first name that is not exact builds an index of the cluster. Each name then takes
/// `O(log(services))`, and the time to copy its result.
///
/// # Examples
///
/// ```
/// use meta0::input::{InputError, Naming};
/// use meta0::{AnyError, Service, Topology};
///
/// let cluster = &Topology::new([Service::new("10.0.0.1:6001", "paris.r01.h1.d1".parse()?)])?;
/// let naming = Naming { cluster, mapping: None };
/// assert_eq!(naming.all(&["r01".to_owned()])?, ["paris.r01"]);
///
/// let error: InputError = naming.all(&["pariss".to_owned()]).unwrap_err();
/// assert_eq!(error.to_string(), r#"no service or location is named "pariss""#);
/// assert_eq!(error.similar[0], "paris");
/// # Ok::<(), AnyError>(())
/// ```
#[derive(Debug, Clone, Copy)]
pub struct Naming<'a> {
    /// The cluster.
    pub cluster: &'a Topology,
    /// With a mapping, its unknown services can be named too.
    pub mapping: Option<&'a PrefixMapping>,
}

impl<'a> Naming<'a> {
    /// Converts names to exact ones. A repeated name counts once.
    ///
    /// # Errors
    ///
    /// [`InputError`] if a name is unknown or ambiguous.
    pub fn all(self, names: &[String]) -> Result<Vec<String>, InputError> {
        let mut exact_names = Vec::new();
        for name in names.iter().unique().flat_map(|name| self.expand(name)) {
            let found = self.find_plain(&name)?;
            if found.is_empty() {
                return Err(self.unknown_name_error(&name));
            }
            exact_names.extend(found);
        }
        Ok(exact_names)
    }

    /// The names that a pattern with braces stands for, as in
    /// [`Location::expand`](crate::Location::expand). They need not exist.
    ///
    /// A name stays as it is if it matches as it is typed, if it is no valid pattern, or if it is
    /// past a [`Limit`].
    #[must_use]
    pub fn expand(self, name: &str) -> Vec<String> {
        if let Ok(names) = names_of(name)
            && names.len() > 0
            && self.find_plain(name).is_ok_and(|found| found.is_empty())
        {
            return names.collect();
        }
        vec![name.to_owned()]
    }

    fn unknown_name_error(self, name: &str) -> InputError {
        if let Err(limit) = names_of(name) {
            return limit.into();
        }
        let mut similar = self.similar_locations(name);
        if similar.len() > MAX_SUGGESTIONS {
            similar.clear();
        }
        let hint = if looks_like_pattern(name) {
            "write ranges or lists of existing names in braces: h{1..4} or {h1,h3}"
        } else {
            "the list of services has the addresses, IDs, locations and slots"
        };
        let error = InputError::new(format!("no service or location is named {name:?}"));
        InputError {
            unknown: Some(name.into()),
            similar: similar.into_iter().map(str::to_owned).collect(),
            ..error.with_hint(hint)
        }
    }

    /// The locations that `name` would match in another letter case, or else without a typo.
    fn similar_locations(self, name: &str) -> Vec<&'a str> {
        let lower_name = lower_case(name);
        // With a dot before both texts, only whole parts of a location match.
        let suffix = format!(".{lower_name}");
        let has_suffix = |location: &&str| format!(".{}", lower_case(location)).ends_with(&suffix);
        let mut similar: Vec<_> = self.locations_like(name).filter(has_suffix).collect();

        if similar.is_empty() {
            // Another serial number or letter is not a typo: `r01` doesn't suggest `r02`, nor
            // `node-a` `node-b`.
            let has_same_serials =
                |location: &&str| serials(&lower_case(location)).eq(serials(&lower_name));
            similar = self.locations_within_typo(name).filter(has_same_serials).collect();
        }
        if similar.is_empty() {
            let hosts = self.cluster.domains_like(name.split('.').next().unwrap_or(name));
            let hosts = hosts.filter(|domain| domain.level() == Level::Host).map(Domain::name);
            similar =
                hosts.filter(|host| differs_by_domain(&lower_case(host), &lower_name)).collect();
        }
        similar.dedup();
        similar
    }

    /// The locations with the same digits as a name, and nearly the same letters.
    pub(crate) fn locations_within_typo(self, name: &str) -> impl Iterator<Item = &'a str> {
        let is_checked = (MIN_LENGTH_FOR_TYPOS..=Limit::Name.max()).contains(&name.len());
        let domains = is_checked.then(|| self.cluster.domains_with_digits_of(name));
        let locations = domains.into_iter().flatten().map(Domain::name);
        let lower_name = lower_case(name);
        let max_edits = 1 + name.len() / 10;
        locations.filter(move |location| is_near(&lower_case(location), &lower_name, max_edits))
    }

    /// The services of the cluster that the names stand for, in ascending order, without
    /// repetitions.
    ///
    /// # Errors
    ///
    /// As [`Naming::all`].
    pub fn services(self, names: &[String]) -> Result<Vec<ServiceIndex>, InputError> {
        let exact_names = self.all(names)?;
        Ok(self.select(&exact_names).into_iter().collect())
    }

    /// The services of some exact names.
    fn select(self, names: &[String]) -> BTreeSet<ServiceIndex> {
        names.iter().flat_map(|name| self.cluster.select(name)).collect()
    }

    /// Converts a name to a single exact one. An unknown name stays as it is.
    ///
    /// # Errors
    ///
    /// [`InputError`] if it is ambiguous, or stands for only a part of a location.
    pub fn one(self, name: &str) -> Result<String, InputError> {
        let mut exact_names = self.find(name)?;
        if exact_names.len() <= 1 {
            return Ok(exact_names.pop().unwrap_or_else(|| name.to_owned()));
        }
        if let Some(location) = self.location_of_exactly(&self.select(&exact_names)) {
            return Ok(location.to_owned());
        }
        let reason = format!(
            "{name} stands for {}, which are not one whole location: {}",
            plural(self.select(&exact_names).len().max(exact_names.len()) as u64, "service"),
            first_few(exact_names.iter(), MAX_LISTED_SERVICES)
        );
        Err(InputError::new(reason).with_hint("name one of them"))
    }

    /// The finest location that has these services and no others.
    fn location_of_exactly(self, services: &BTreeSet<ServiceIndex>) -> Option<&'a str> {
        let &first = services.first()?;
        let has_same_services = |location: &&str| {
            let members: BTreeSet<_> = self.cluster.in_location(location).into_iter().collect();
            members == *services
        };
        let domain = |level| &self.cluster.domains(level)[self.cluster.domain_at(level, first)];
        // Several locations match if a host is alone in its rack, for example.
        Level::ALL.into_iter().map(|level| domain(level).name()).rfind(has_same_services)
    }

    /// Converts a name to exact ones. Returns none for an unknown name, and for a pattern with one.
    ///
    /// # Errors
    ///
    /// [`InputError`] if it is ambiguous.
    pub fn find(self, name: &str) -> Result<Vec<String>, InputError> {
        let mut exact_names = Vec::new();
        for name in self.expand(name) {
            let found = self.find_plain(&name)?;
            if found.is_empty() {
                return Ok(found);
            }
            exact_names.extend(found);
        }
        Ok(exact_names)
    }

    /// Like [`Self::find`], with braces as plain letters.
    fn find_plain(self, name: &str) -> Result<Vec<String>, InputError> {
        // The first meaning that matches anything wins.
        if self.is_exact(name)? {
            return Ok(vec![name.to_owned()]);
        }
        let services = self.services_on_ip(name);
        if !services.is_empty() {
            return Ok(services);
        }
        let locations = self.locations_ending_with(name)?;
        if !locations.is_empty() {
            return Ok(locations);
        }
        let padded_locations = self.locations_with_blanks(name);
        if !padded_locations.is_empty() {
            return Ok(padded_locations);
        }
        let services = self.services_in_slot(name);
        if !services.is_empty() {
            return Ok(services);
        }
        self.locations_as_listed(name)
    }

    /// The location that ends with a name as a list with a column for each level has it.
    pub(crate) fn locations_as_listed(self, name: &str) -> Result<Vec<String>, InputError> {
        let suffix = name.trim_prefix("*.");
        let domains = self.cluster.domains_like(suffix);
        let domains = domains.filter(|domain| domain.level() >= Level::Host);
        let found = domains.filter(|domain| suffix.contains('.') && ends_as_listed(domain, suffix));
        unambiguous(name, found.map(Domain::name).collect())
    }

    /// Whether a name is that of a service or of a whole location. Fails if it has both meanings.
    fn is_exact(self, name: &str) -> Result<bool, InputError> {
        let service = self.cluster.find(name);
        let is_service =
            service.is_some() || self.mapping.is_some_and(|mapping| mapping.has_name(name));
        let members = self.cluster.in_location(name);

        // A service may have the name of its location, as long as no other service is there.
        if is_service && members.iter().any(|member| service != Some(*member)) {
            let count = plural(members.len(), "service");
            let reason = format!("{name:?} is both a service and a location of {count}");
            let address = service.map(|service| self.cluster.at(service).address());
            let hint = match address.filter(|&address| address != name) {
                Some(address) => format!(
                    "name the service by its address, {}. To name the location, rename the key or \
                     column of the IDs in the list",
                    Shown(address)
                ),
                None => "name the services of the location one by one, each by its own location"
                    .to_owned(),
            };
            return Err(InputError::new(reason).with_hint(hint));
        }
        Ok(is_service || !members.is_empty())
    }

    /// The services on an IP address, with any port.
    fn services_on_ip(self, name: &str) -> Vec<String> {
        let Ok(ip) = name.parse() else { return Vec::new() };
        let mapped = self.mapping.into_iter().flat_map(|mapping| mapping.on_ip(ip));
        let unknown = mapped.filter(|address| self.cluster.find(address).is_none());
        self.cluster.on_ip(ip).map(Service::address).chain(unknown).map(str::to_owned).collect()
    }

    /// The location that ends with a name. Fails if there are several, unless `*.` asks for all.
    fn locations_ending_with(self, name: &str) -> Result<Vec<String>, InputError> {
        let suffix = name.trim_prefix("*.");
        let has_suffix = |location: &&str| {
            location.strip_suffix(suffix).is_some_and(|coarser| coarser.ends_with('.'))
        };
        unambiguous(name, self.locations_like(suffix).filter(has_suffix).collect())
    }

    /// The locations that are a name with blanks around it. Options and files trim their names, so
    /// they can't give such a location exactly.
    fn locations_with_blanks(self, name: &str) -> Vec<String> {
        let found: BTreeSet<_> =
            self.locations_like(name).filter(|location| location.trim() == name).collect();
        found.into_iter().map(str::to_owned).collect()
    }

    fn services_in_slot(self, slot: &str) -> Vec<String> {
        self.cluster.in_slot(slot).map(|service| service.address().to_owned()).collect()
    }

    fn locations_like(self, name: &str) -> impl Iterator<Item = &'a str> {
        self.cluster.domains_like(name).map(Domain::name)
    }
}

/// The locations that end with a name. Fails if there are several, unless `*.` asks for all.
fn unambiguous(name: &str, found: BTreeSet<&str>) -> Result<Vec<String>, InputError> {
    if name.starts_with("*.") || found.len() <= 1 {
        return Ok(found.into_iter().map(str::to_owned).collect());
    }
    let list = first_few(found.iter(), MAX_LISTED_LOCATIONS);
    let reason = format!("{} locations end with {name:?}: {list}", found.len());
    let hint = "name one of them by all of its parts, or put *. before the name for all";
    Err(InputError::new(reason).with_hint(hint))
}

/// Whether a domain ends with a name that has dots in its host, or lacks [`Location::ONLY_RACK`].
fn ends_as_listed(domain: &Domain, name: &str) -> bool {
    let mut rest = name;
    let levels = Level::ALL[..=domain.level().index()].iter().rev();
    for (part, &level) in domain.name().rsplit('.').zip(levels) {
        let pieces = rest.split_at_checked(rest.len().saturating_sub(part.len()));
        let is_part =
            |end: &str| end == part || (level == Level::Host && end.replace('.', "-") == part);
        match pieces.filter(|(_, end)| is_part(end)) {
            Some(("", _)) => return true,
            Some((start, _)) if start.ends_with('.') => rest = &start[..start.len() - 1],
            _ if level == Level::Rack && part == Location::ONLY_RACK => {}
            _ => return false,
        }
    }
    false
}

/// Whether at most `max_edits` edits turn one text into the other.
fn is_near(text: &str, other: &str, max_edits: usize) -> bool {
    // An edit adds at most one letter, and removes at most one. So a count rules out most texts.
    let mut surplus = [0_isize; 32];
    for (letters, change) in [(text, 1), (other, -1)] {
        letters.chars().for_each(|letter| surplus[letter as usize % surplus.len()] += change);
    }
    surplus.iter().map(|count| count.unsigned_abs()).sum::<usize>() <= 2 * max_edits
        && strsim::damerau_levenshtein(text, other) <= max_edits
}

/// Whether a host and a name are the same, except that only one has a domain such as `example.net`.
fn differs_by_domain(host: &str, name: &str) -> bool {
    let host = host.rsplit('.').next().unwrap_or(host);
    let extends = |long: &str, short: &str, dot: char| {
        long.strip_prefix(short)
            .is_some_and(|rest| rest.starts_with(dot) && rest.matches(dot).count() > 1)
    };
    extends(host, name, '-') || extends(name, host, '.')
}

/// Whether a name looks like a list or a range, such as `h1,h2` or `h[1-3]`.
fn looks_like_pattern(name: &str) -> bool {
    // A bracket at the start belongs to an IPv6 address.
    let has_range = name.contains('[') && !name.starts_with('[');
    has_range || name.contains([',', '{'])
}

/// The serial numbers in a location, and then its serial letters: `01` and `a` in `r01.node-a`.
fn serials(location: &str) -> impl Iterator<Item = &str> {
    let digit_runs = location.split(|letter: char| !letter.is_ascii_digit());
    let numbers = digit_runs.filter(|run| !run.is_empty());
    let letters = location.split('.').filter_map(serial_letter);
    numbers.chain(letters)
}

/// The single letter with which a part of a location ends after `-` or `_`: `a` in `node-a`.
fn serial_letter(part: &str) -> Option<&str> {
    let (_, ending) = part.rsplit_once(['-', '_'])?;
    match ending.as_bytes() {
        [letter] if !letter.is_ascii_digit() => Some(ending),
        _ => None,
    }
}
