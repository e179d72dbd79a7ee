//! Finds services by the names that people give them.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use super::PrefixMapping;
use crate::cluster::{Domain, InputError, Level, Service, ServiceIndex, Topology};
use crate::util::{first_few, plural};

/// The maximum number of locations that are listed for an ambiguous name.
const CANDIDATES: usize = 8;

/// The minimum length of a name for which similar locations are suggested.
const SHORTEST: usize = 4;

/// The maximum number of suggested locations.
const SUGGESTIONS: usize = 3;

/// Finds services by the names that the command line, rules files and scenario files accept.
///
/// Operations take *exact* names: addresses, service IDs and whole locations. People also give an
/// IP address, the end of one location (`r01`), the end of all (`*.d2`), or a slot (`meta1-ssd`).
///
/// # Examples
///
/// ```
/// use meta0::parts::{InputError, Naming};
/// use meta0::{AnyError, Service, Topology};
///
/// let cluster = &Topology::new([Service::new("10.0.0.1:6001", "paris.r01.h1.d1".parse()?)])?;
/// let naming = Naming { cluster, mapping: None };
/// assert_eq!(naming.all("drained", &["r01".to_owned()])?, ["paris.r01"]);
///
/// let error: InputError = naming.all("drained", &["pariss".to_owned()]).unwrap_err();
/// assert_eq!(error.to_string(), r#"drained: no service or location is named "pariss""#);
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
    /// Converts names to exact ones. An error gets `key`, which can be empty.
    ///
    /// # Errors
    ///
    /// [`InputError`] if a name is unknown or ambiguous.
    pub fn all(self, key: &str, names: &[String]) -> Result<Vec<String>, InputError> {
        let mut all = Vec::new();
        for name in names {
            let found = self.find(name).map_err(|error| error.under(key))?;
            if found.is_empty() {
                return Err(self.unknown(name).under(key));
            }
            all.extend(found);
        }
        Ok(all)
    }

    fn unknown(self, name: &str) -> InputError {
        let similar = Some(self.similar(name)).filter(|similar| similar.len() <= SUGGESTIONS);
        let error = InputError::new(format!("no service or location is named {name:?}"));
        InputError {
            unknown: Some(name.into()),
            similar: similar.into_iter().flatten().map(str::to_owned).collect(),
            ..error.with_hint(
                if name.contains([',', '{']) || name.contains('[') && !name.starts_with('[') {
                    "a name has no ranges or lists: give each name by itself"
                } else {
                    "the list of services has the addresses, IDs, locations and slots"
                },
            )
        }
    }

    /// The locations that differ from `name` only in letter case, or else by a typo. Another serial
    /// number or letter is not a typo: `r01` doesn't suggest `r02`, nor `node-a` `node-b`.
    fn similar(self, name: &str) -> Vec<&'a str> {
        fn counters(text: &str) -> impl Iterator<Item = &str> {
            let numbers = text.split(|it: char| !it.is_ascii_digit()).filter(|it| !it.is_empty());
            let ends = text.split('.').filter_map(|it| Some(it.rsplit_once(['-', '_'])?.1));
            numbers.chain(ends.filter(|it| it.len() == 1 && it.parse::<u8>().is_err()))
        }
        let typed = name.to_lowercase();
        let is_same = |it: &&str| format!(".{}", it.to_lowercase()).ends_with(&format!(".{typed}"));
        let mut similar: Vec<_> = self.locations().filter(is_same).collect();
        if similar.is_empty() {
            similar.extend(
                self.near(name).filter(|it| counters(&it.to_lowercase()).eq(counters(&typed))),
            );
        }
        similar.dedup();
        similar
    }

    /// The locations with the same digits as a name, and nearly the same letters.
    fn near(self, name: &str) -> impl Iterator<Item = &'a str> {
        let digits = |text: &str| text.chars().filter(char::is_ascii_digit).collect::<String>();
        let (typed, most) = (name.to_lowercase(), 1 + name.len() / 10);
        self.locations().filter(move |location| {
            name.len() >= SHORTEST
                && digits(location) == digits(name)
                && strsim::damerau_levenshtein(&location.to_lowercase(), &typed) <= most
        })
    }

    /// The services of the cluster that the names stand for, in ascending order, without
    /// repetitions.
    ///
    /// # Errors
    ///
    /// As [`Naming::all`].
    pub fn services(self, key: &str, names: &[String]) -> Result<Vec<ServiceIndex>, InputError> {
        Ok(self.select(&self.all(key, names)?).into_iter().collect())
    }

    /// The services of some exact names.
    fn select(self, names: &[String]) -> BTreeSet<ServiceIndex> {
        names.iter().flat_map(|name| self.cluster.select(name)).collect()
    }

    /// Whether a name is unknown, and doesn't look like a misspelled one.
    #[must_use]
    pub fn is_gone(self, name: &str) -> bool {
        self.find(name).is_ok_and(|found| found.is_empty()) && self.near(name).next().is_none()
    }

    /// Converts a name to a single exact one. An unknown name stays as it is.
    ///
    /// # Errors
    ///
    /// [`InputError`] if it is ambiguous, or stands for only a part of a location.
    pub fn one(self, name: &str) -> Result<String, InputError> {
        let mut names = self.find(name)?;
        let [_, _, ..] = names[..] else {
            return Ok(names.pop().unwrap_or_else(|| name.to_owned()));
        };
        let services = self.select(&names);
        let is_all = |location: &&str| {
            let members = self.cluster.in_location(location);
            members.into_iter().collect::<BTreeSet<_>>() == services
        };
        // Several locations match if a host is alone in its rack, for example. The last one is the
        // finest.
        let location = self.locations().filter(is_all).last().map(str::to_owned);
        location.ok_or_else(|| {
            InputError::new(format!(
                "{name} stands for {}, which are only a part of their location: {}",
                plural(names.len() as u64, "service"),
                first_few(names.iter(), 4)
            ))
            .with_hint("name one of them")
        })
    }

    /// Converts a name to exact ones. Returns none for an unknown name.
    ///
    /// # Errors
    ///
    /// [`InputError`] if it is ambiguous.
    pub fn find(self, name: &str) -> Result<Vec<String>, InputError> {
        let service = self.cluster.find(name);
        let is_in_mapping = |name: &str| {
            self.mapping.is_some_and(|mapping| mapping.names().any(|other| other == name))
        };
        let is_service = service.is_some() || is_in_mapping(name);
        let located = self.cluster.in_location(name);
        if is_service && located.iter().any(|other| service != Some(*other)) {
            return Err(InputError::new(format!(
                "{name:?} is both a service and a location of {}",
                plural(located.len() as u64, "service")
            ))
            .with_hint("name the service by its address, or the location by all of its parts"));
        }
        if is_service || !located.is_empty() {
            return Ok(vec![name.to_owned()]);
        }
        let on_machine = self.on_machine(name);
        let found = if on_machine.is_empty() { self.by_suffix(name)? } else { on_machine };
        if !found.is_empty() {
            return Ok(found);
        }
        // Options and files trim their names, but a part of a location can have blanks around it.
        let padded: BTreeSet<_> = self.locations().filter(|other| other.trim() == name).collect();
        if !padded.is_empty() {
            return Ok(padded.into_iter().map(str::to_owned).collect());
        }
        let in_slot = self.cluster.services().iter().filter(|service| service.is_in_slot(name));
        Ok(in_slot.map(|service| service.address().to_owned()).collect())
    }

    /// The services on an IP address, with any port.
    fn on_machine(self, name: &str) -> Vec<String> {
        let Ok(ip) = name.parse::<IpAddr>() else { return Vec::new() };
        let is_there =
            |address: &&str| address.parse().is_ok_and(|address: SocketAddr| address.ip() == ip);
        let listed = self.cluster.services().iter().map(Service::address);
        let mapped = self.mapping.into_iter().flat_map(PrefixMapping::names);
        let unlisted = mapped.filter(|name| self.cluster.find(name).is_none());
        listed.chain(unlisted).filter(is_there).map(str::to_owned).collect()
    }

    /// The location that ends with a name. Fails if there are several, unless `*.` asks for all.
    fn by_suffix(self, name: &str) -> Result<Vec<String>, InputError> {
        let (name, is_all) = name.strip_prefix("*.").map_or((name, false), |name| (name, true));
        let has_suffix = |location: &&str| {
            location.strip_suffix(name).is_some_and(|coarser| coarser.ends_with('.'))
        };
        let found: BTreeSet<_> = self.locations().filter(has_suffix).collect();
        if is_all || found.len() < 2 {
            return Ok(found.into_iter().map(str::to_owned).collect());
        }
        let some = first_few(found.iter(), CANDIDATES);
        Err(InputError::new(format!("{} locations end with {name:?}: {some}", found.len()))
            .with_hint("name one of them by all of its parts, or put *. before the name for all"))
    }

    /// The location of every domain, coarsest level first.
    fn locations(self) -> impl Iterator<Item = &'a str> {
        Level::ALL.into_iter().flat_map(move |level| self.cluster.domains(level)).map(Domain::name)
    }
}
