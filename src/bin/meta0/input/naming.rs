//! Finds services and bases by the names that users give them. The library accepts addresses,
//! service IDs and whole locations. Users can also give an IP address or the last part of a
//! location.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use meta0::{Base, Digits, Domain, Level, PrefixMapping, Service, ServiceIndex, Topology};

use crate::failure::Failure;
use crate::words::{first_names, first_of, plural, quoted};

/// The maximum number of locations that are listed for an ambiguous name.
const CANDIDATES: usize = 8;

/// The minimum length of a name for which similar locations are suggested.
const SHORTEST: usize = 4;

/// The maximum number of suggested locations.
const SUGGESTIONS: usize = 3;

/// The services that can be named.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Naming<'a> {
    pub(crate) cluster: &'a Topology,
    /// With a mapping, its unknown services can be named too.
    pub(crate) mapping: Option<&'a PrefixMapping>,
}

impl<'a> Naming<'a> {
    /// Converts names to those that the library accepts. `option` is the option that has them, or
    /// empty for an argument.
    pub(crate) fn all(self, option: &str, names: &[String]) -> Result<Vec<String>, Failure> {
        let mut all = Vec::new();
        for name in names {
            let found = self.find(name).map_err(|failure| failure.of_option(option))?;
            if found.is_empty() {
                let failure = Failure::new(format!("no service or location is named {name:?}"));
                return Err(failure.hint(self.advice(option, name)).of_option(option));
            }
            all.extend(found);
        }
        Ok(all)
    }

    /// The hint for an unknown name.
    fn advice(self, option: &str, name: &str) -> String {
        let is_base =
            (1..=4).contains(&name.len()) && name.bytes().all(|it| it.is_ascii_hexdigit());
        let similar = self.similar(name);
        if (1..=SUGGESTIONS).contains(&similar.len()) {
            let similar: Vec<_> = similar.iter().map(quoted).collect();
            return format!("did you mean {}?", similar.join(" or "));
        }
        if option.is_empty() && is_base {
            return format!("to name a base, use --base {name}");
        }
        "the list of services has the addresses, IDs and locations".to_owned()
    }

    /// The locations that a name may misspell. They have the same digits, since different digits
    /// number different places.
    fn similar(self, name: &str) -> Vec<&'a str> {
        let digits = |text: &str| text.chars().filter(char::is_ascii_digit).collect::<String>();
        let typed = name.to_lowercase();
        let is_similar = |location: &&str| {
            name.len() >= SHORTEST
                && digits(location) == digits(name)
                && strsim::damerau_levenshtein(&location.to_lowercase(), &typed)
                    <= 1 + name.len() / 10
        };
        let mut similar: Vec<_> = self.locations().filter(is_similar).collect();
        similar.dedup();
        similar
    }

    /// The services of the cluster that the names stand for, in ascending order, without
    /// repetitions.
    pub(crate) fn services(
        self,
        option: &str,
        names: &[String],
    ) -> Result<Vec<ServiceIndex>, Failure> {
        Ok(self.select(&self.all(option, names)?))
    }

    /// The same for names that the library accepts.
    pub(crate) fn select(self, names: &[String]) -> Vec<ServiceIndex> {
        let services = names.iter().flat_map(|name| self.cluster.select(name));
        services.collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Whether a name is unknown, and doesn't look like a misspelled one.
    pub(crate) fn is_gone(self, name: &str) -> bool {
        self.find(name).is_ok_and(|found| found.is_empty()) && self.similar(name).is_empty()
    }

    /// Converts a name to a single name that the library accepts. An unknown name stays as it is.
    pub(crate) fn one(self, name: &str) -> Result<String, Failure> {
        let mut names = self.find(name)?;
        let [_, _, ..] = names[..] else {
            return Ok(names.pop().unwrap_or_else(|| name.to_owned()));
        };
        let services = names.iter().flat_map(|name| self.cluster.select(name));
        let services: BTreeSet<_> = services.collect();
        let is_all = |location: &&str| {
            let members = self.cluster.in_location(location);
            members.into_iter().collect::<BTreeSet<_>>() == services
        };
        // The last one has the finest level: a machine can be the only one of its rack and site.
        let location = self.locations().filter(is_all).last().map(str::to_owned);
        location.ok_or_else(|| {
            Failure::new(format!(
                "{name} stands for {}, which are only a part of their location: {}",
                plural(names.len(), "service"),
                first_names(&names)
            ))
            .hint("name one of them")
        })
    }

    /// Converts a name to those that the library accepts. Returns none for an unknown name.
    pub(crate) fn find(self, name: &str) -> Result<Vec<String>, Failure> {
        let service = self.cluster.find(name);
        let is_in_mapping = |name: &str| {
            self.mapping.is_some_and(|mapping| mapping.names().any(|other| other == name))
        };
        let is_service = service.is_some() || is_in_mapping(name);
        let located = self.cluster.in_location(name);
        if is_service && located.iter().any(|other| service != Some(*other)) {
            return Err(Failure::new(format!(
                "{name:?} is both a service and a location of {}",
                plural(located.len(), "service")
            ))
            .hint("name the service by its address, or the location by all of its parts"));
        }
        if is_service || !located.is_empty() {
            return Ok(vec![name.to_owned()]);
        }
        let on_machine = self.on_machine(name);
        if on_machine.is_empty() { self.by_last_part(name) } else { Ok(on_machine) }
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
    fn by_last_part(self, name: &str) -> Result<Vec<String>, Failure> {
        let (name, is_all) = name.strip_prefix("*.").map_or((name, false), |name| (name, true));
        let ends_so = |location: &&str| {
            location.strip_suffix(name).is_some_and(|coarser| coarser.ends_with('.'))
        };
        let found: BTreeSet<_> = self.locations().filter(ends_so).collect();
        if is_all || found.len() < 2 {
            return Ok(found.into_iter().map(str::to_owned).collect());
        }
        let some = first_of(CANDIDATES, found.iter());
        Err(Failure::new(format!("{} locations end with {name:?}: {some}", found.len())).hint(
            format!(
                "name one of them by all of its parts, or all by {}",
                quoted(format!("*.{name}"))
            ),
        ))
    }

    /// The location of every domain, coarsest level first.
    fn locations(self) -> impl Iterator<Item = &'a str> {
        Level::ALL.into_iter().flat_map(move |level| self.cluster.domains(level)).map(Domain::name)
    }
}

/// Takes the domains out of `some` that it fills, and returns their names, the coarsest first. Only
/// services that `counts` accepts count, and only domains with at least `least` of them.
pub(crate) fn take_domains<'a>(
    cluster: &'a Topology,
    some: &mut BTreeSet<ServiceIndex>,
    counts: impl Fn(&ServiceIndex) -> bool,
    least: usize,
) -> Vec<&'a str> {
    let mut names = Vec::new();
    for domain in Level::ALL.iter().flat_map(|&level| cluster.domains(level)) {
        let members = cluster.members(domain).iter().copied().filter(&counts);
        // The domain of services without this level has no name.
        if domain.name() != "-"
            && members.clone().all(|it| some.contains(&it))
            && members.clone().count() >= least
        {
            for service in members {
                some.remove(&service);
            }
            names.push(domain.name());
        }
    }
    names
}

/// Parses the bases of an option, in ascending order, without repetitions. Empty names are ignored.
pub(crate) fn bases(option: &str, names: &[String], digits: Digits) -> Result<Vec<Base>, Failure> {
    let names = names.iter().filter(|name| !name.is_empty());
    let bases: Result<BTreeSet<_>, _> = names.map(|name| Base::parse(name, digits)).collect();
    Ok(bases.map_err(|error| Failure::because(option, &error))?.into_iter().collect())
}
