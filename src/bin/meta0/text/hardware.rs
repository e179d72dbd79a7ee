//! The new hardware of advice: in words, and as the options that plan it.

use std::collections::BTreeMap;
use std::num::NonZeroU64;

use itertools::Itertools;
use meta0::reports::Addition;
use meta0::{Level, Location, Service, Topology};

use crate::text::note::KEEP_OPTIONS;
use crate::text::words::{first_names, grouped, natural_key, plural, repeated_option};

/// What to buy, and where: `6 hosts with 3 volumes each, one in each rack`.
pub(crate) fn purchase(additions: &[Addition], cluster: &Topology) -> String {
    let has_weights = has_weights(cluster);
    let mut by_kind = BTreeMap::<_, Vec<_>>::new();
    for addition in additions {
        by_kind.entry(Kind::of(addition, has_weights)).or_default().push(addition);
    }
    let mut clauses = by_kind.iter().map(|(kind, additions)| kind.clause(additions, cluster));
    clauses.join(", and ")
}

/// Whether the user has given weights, even if all are equal.
fn has_weights(cluster: &Topology) -> bool {
    let mut weights = cluster.services().iter().map(Service::unscaled_weight);
    weights.any(|weight| weight.whole() != Some(NonZeroU64::MIN))
}

/// The contents of one new domain.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Kind {
    level: Level,
    racks: usize,
    hosts: usize,
    /// The volumes of each host, in words.
    volumes: String,
}

impl Kind {
    fn of(addition: &Addition, has_weights: bool) -> Self {
        let mut services = addition.planned().iter().collect_vec();
        services.sort_by_key(|service| service.location());
        let domains = |level| {
            services.chunk_by(move |one, next| one.location().shares(next.location(), level))
        };

        let host = domains(Level::Host).next().unwrap_or_default();
        let volumes = if has_weights {
            let weights = host.iter().map(|service| service.unscaled_weight()).sorted();
            let text = |(count, weight)| format!("{} of weight {weight}", plural(count, "volume"));
            weights.dedup_with_count().map(text).join(" and ")
        } else {
            plural(host.len(), "volume")
        };
        Self {
            level: addition.level,
            racks: domains(Level::Rack).count() / addition.count,
            hosts: domains(Level::Host).count() / addition.count,
            volumes,
        }
    }

    /// The words for additions of this kind, with their places.
    fn clause(&self, additions: &[&Addition], cluster: &Topology) -> String {
        let mut counts = BTreeMap::<_, usize>::new();
        for addition in additions {
            let mut place = addition.domain.as_deref();
            if cluster.has_sites_without_racks() {
                place = place.and_then(|name| name.split('.').next());
            }
            *counts.entry(place).or_default() += addition.count;
        }
        let count = counts.values().sum();
        let domains = plural(count, self.level);
        let contents = self.contents(count);
        match counts.keys().exactly_one() {
            _ if self.level == Level::Volume => contents,
            Ok(None) => format!("{domains} with {contents}"),
            Ok(Some(name)) => format!("{domains} in {name} with {contents}"),
            Err(_) => {
                format!("{domains} with {contents}, {}", places(&counts, self.level, cluster))
            }
        }
    }

    /// The parts of `count` such domains.
    fn contents(&self, count: usize) -> String {
        let Self { level, racks, hosts, volumes } = self;
        let each = if count > 1 { " each" } else { "" };
        match level {
            Level::Volume => volumes.clone(),
            Level::Host => format!("{volumes}{each}"),
            _ if *hosts == 1 => format!("1 host of {volumes}{each}"),
            _ => {
                let racks = if *racks > 1 { format!(" in {racks} racks") } else { String::new() };
                format!("{}{racks}{each}, {volumes} per host", plural(*hosts, "host"))
            }
        }
    }
}

/// The numbers of new hosts or racks in several domains: `one in each rack`.
fn places(counts: &BTreeMap<Option<&str>, usize>, new_level: Level, cluster: &Topology) -> String {
    let count = match counts.values().copied().minmax().into_option().unwrap_or_default() {
        (1, 1) => "one".to_owned(),
        (fewest, most) if fewest == most => grouped(most),
        (fewest, most) => format!("{} to {}", grouped(fewest), grouped(most)),
    };
    let are_in_racks = new_level == Level::Host && !cluster.has_sites_without_racks();
    let level = if are_in_racks { Level::Rack } else { Level::Site };
    if counts.len() == cluster.domains(level).len() {
        return format!("{count} in each {level}");
    }
    let names = counts.keys().map(|name| name.unwrap_or("unnamed"));
    format!("{count} in each of {}", first_names(names))
}

/// The line below a hint with the options that add planned services to a cluster, and the
/// `other_options` of the hint, which can be a command in backticks. `None` if there are no services, or
/// if `--add` can't spell their locations.
pub(crate) fn trial<'a>(
    services: impl IntoIterator<Item = &'a Service>,
    cluster: &Topology,
    other_options: &str,
) -> Option<String> {
    let services = services.into_iter().collect_vec();
    if services.is_empty() {
        return None;
    }
    let locations = services.iter().map(|service| service.location()).collect_vec();
    let mut options = vec![repeated_option("--add", patterns(&locations)?)];

    let has_weights = has_weights(cluster);
    let with_defaults = cluster.imagine(locations.into_iter().cloned()).ok()?;
    let mut by_setting = BTreeMap::<_, Vec<_>>::new();
    for service in services {
        let mut set =
            |option, value| by_setting.entry((option, value)).or_default().push(service.location());
        if has_weights {
            set("--weight", service.unscaled_weight().to_string());
        }
        let default = with_defaults.service(with_defaults.find(service.address())?)?.max_load();
        if let Some(max_load) = service.max_load()
            && default != Some(max_load)
        {
            set("--max-load", max_load.to_string());
        }
    }
    for ((option, value), locations) in by_setting {
        // A name without braces has no escapes at all.
        let plain = |name: String| if name.contains('{') { name } else { name.replace(r"\,", ",") };
        let values =
            patterns(&locations)?.into_iter().map(plain).map(|name| format!("{name}={value}"));
        options.push(repeated_option(option, values));
    }
    let options = options.join(" ");
    let line = match other_options.strip_suffix('`') {
        Some(command) => format!("{command} {options}`{KEEP_OPTIONS}"),
        None => format!("{options} {other_options}"),
    };
    Some(format!("to try it first: {}", line.trim_end()))
}

/// Patterns that stand for exactly these locations. `None` if a location has a character that no
/// pattern can have.
fn patterns(locations: &[&Location]) -> Option<Vec<String>> {
    let escaped = locations
        .iter()
        .map(|location| location.to_string().replace('\\', r"\\").replace(',', r"\,"))
        .collect_vec();
    let paths = escaped.iter().map(|location| location.split('.').collect_vec()).collect_vec();
    let mut patterns = merged(paths.iter().map(Vec::as_slice).collect());
    let mut expanded = Vec::new();
    for pattern in &mut patterns {
        // Only a pattern with braces escapes its backslashes.
        if !pattern.contains('{') {
            *pattern = pattern.replace(r"\\", r"\");
        }
        expanded.extend(Location::expand(pattern).ok()?);
    }
    expanded.iter().sorted().eq(locations.iter().copied().sorted()).then_some(patterns)
}

/// Patterns for lists of tokens. First tokens that have the same continuation share braces.
fn merged(paths: Vec<&[&str]>) -> Vec<String> {
    let mut tails_by_head = BTreeMap::<_, Vec<_>>::new();
    let mut heads_by_ending = BTreeMap::<_, Vec<_>>::new();
    for (&head, tail) in paths.into_iter().filter_map(<[_]>::split_first) {
        if tail.is_empty() {
            heads_by_ending.entry(String::new()).or_default().push(head);
        } else {
            tails_by_head.entry(head).or_default().push(tail);
        }
    }
    for (head, tails) in tails_by_head {
        for pattern in merged(tails) {
            heads_by_ending.entry(format!(".{pattern}")).or_default().push(head);
        }
    }
    heads_by_ending.into_iter().map(|(ending, heads)| braces(heads) + &ending).sorted().collect()
}

/// One or more tokens as a part of a pattern: `a`, `{a,b}` or `r{01..12}`.
fn braces(mut tokens: Vec<&str>) -> String {
    tokens.sort_by_cached_key(|token| natural_key(token));
    let [first, .., last] = tokens[..] else { return tokens.concat() };
    let stem = first.trim_end_matches(|letter: char| letter.is_ascii_digit());
    if let Some(end) = last.strip_prefix(stem) {
        let range = format!("{stem}{{{}..{end}}}", &first[stem.len()..]);
        let members = Location::expand(&range).unwrap_or_default();
        if members.iter().flat_map(Location::tokens).eq(tokens.iter().copied()) {
            return range;
        }
    }
    format!("{{{}}}", tokens.join(","))
}
