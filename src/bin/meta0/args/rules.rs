//! The rules of a mapping, from options and a rules file.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::{env, fmt};

use clap::builder::BoolishValueParser;
use clap::{Args, ValueHint};
use meta0::files::{DecimalWeight, Degradation, RulesFile, Setup};
use meta0::parts::Naming;
use meta0::{
    Base, Digits, Level, Location, MinDist, MissingLocation, PrefixMapping, RebalanceError,
    RebalanceOptions, Rules, Tolerance, Topology,
};
use serde::Serialize;

use crate::args::gone::gone_note;
use crate::args::{
    Caps, LoadLevel, at_most, file, load_level, max_load, name, replicas, weight, whole,
};
use crate::cluster::topology::{find_service, with_changed};
use crate::failure::Failure;
use crate::input::{Cluster, FileKind, Input, bases};
use crate::live::{Namespace, NamespaceArgs, Proxy};
use crate::output::{Named, SOURCE};
use crate::text::note::Note;
use crate::text::words::{escaped, if_any, quoted_option, quoted_path};

#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Rules")]
pub(crate) struct RuleArgs {
    /// File with rules, as `meta0 rules` prints it. Options on the command line override it;
    /// --drain, --hold and --hold-base add to it [default: `$META0_RULES`]
    #[arg(long = "rules", value_name = "FILE", value_hint = ValueHint::FilePath)]
    #[arg(value_parser = file())]
    pub(crate) file: Option<Input>,

    #[command(flatten)]
    pub(crate) live: NamespaceArgs,

    /// The file that was read, for the report.
    #[arg(skip)]
    pub(crate) loaded: Option<RulesSource>,

    /// The --level of the command line. The rules file doesn't set this.
    #[arg(skip)]
    pub(crate) typed_level: Option<Level>,

    /// Number of replicas of each base [default: 3]
    #[arg(long, value_name = "N", value_parser = replicas, allow_negative_numbers = true)]
    pub(crate) replicas: Option<u16>,

    /// Number of hex digits that name a base: `ns.meta1_digits` of the namespace [default: 4]
    #[arg(long, value_name = "N", value_parser = whole::<Digits>, allow_negative_numbers = true)]
    pub(crate) digits: Option<Digits>,

    /// Put replicas of a base on different volumes (1), hosts (2), racks (3) or sites (4)
    /// [default: 1]
    #[arg(long, value_name = "N", value_parser = whole::<MinDist>, allow_negative_numbers = true)]
    pub(crate) min_dist: Option<MinDist>,

    /// Give all domains of this level equal loads. With `cluster`, each service gets a load by its
    /// weight, wherever it is [default: level of --min-dist]
    ///
    /// OpenIO's name for this option is --balanced-level, which works too.
    #[arg(long, alias = "balanced-level", value_name = "LEVEL", value_parser = load_level())]
    pub(crate) level: Option<LoadLevel>,

    /// Keep the quorum of every base if any N domains of --level fail. `auto` is the maximum: 1
    /// with 3 replicas, 2 with 5 [default: 0]
    ///
    /// OpenIO's name for this option is --acceptable-degradation, which works too.
    #[arg(long, alias = "acceptable-degradation", value_name = "N|auto")]
    #[arg(allow_negative_numbers = true)]
    pub(crate) degradation: Option<Degradation>,

    /// Maximum number of replicas of a base in a domain: site=2,host=1, or 2.2.1.1 from site to
    /// volume, or main=2,backup=1 for named domains. A later --at-most replaces all earlier caps
    #[arg(long, value_name = "CAPS", value_parser = at_most, allow_hyphen_values = true)]
    pub(crate) at_most: Option<Caps>,

    /// Maximum number of bases on each service, or on those of an address, ID or location. Can be
    /// repeated
    #[arg(long, value_name = "[SERVICE=]N", value_parser = max_load, allow_negative_numbers = true)]
    pub(crate) max_load: Vec<(String, NonZeroU32)>,

    /// Make crowded bases invalid, so that a rebalance spreads each base over sites, racks and
    /// hosts as a bootstrap does. By default, plans spread bases only where this costs no move
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true", hide_possible_values = true)]
    #[arg(value_parser = BoolishValueParser::new())]
    pub(crate) spread: Option<bool>,

    /// How far a load may be outside its fair share: 0.05, 5% or 1/20 [default: 0]
    #[arg(long, value_name = "RATIO", allow_negative_numbers = true)]
    pub(crate) tolerance: Option<Tolerance>,

    /// Empty this service: it gets no replicas, and a rebalance moves its replicas away. Address,
    /// ID or location; can be repeated
    #[arg(long, alias = "drained", value_name = "SERVICE", value_parser = name())]
    pub(crate) drain: Vec<String>,

    /// Let this service keep its replicas and get no new ones. Can be repeated
    #[arg(long, value_name = "SERVICE", value_parser = name())]
    pub(crate) hold: Vec<String>,

    /// Let these bases keep their services, even if they are invalid. Separate them by commas
    #[arg(long, value_name = "BASE", value_delimiter = ',', value_parser = name())]
    pub(crate) hold_base: Vec<String>,

    /// Weight of a service, such as 2 or 3.64. Within a domain of --level, twice the weight gives
    /// twice the bases. Address, ID or location; can be repeated [default: 1]
    #[arg(long, value_name = "SERVICE=N", value_parser = weight)]
    pub(crate) weight: Vec<(String, DecimalWeight)>,

    /// Take the weights from a number in the list of services, such as tag.capacity. --weight
    /// overrides it
    ///
    /// `openio cluster list` prints tags only with --tags, and statistics only with --stats.
    #[arg(long, value_name = "TAG", value_parser = name())]
    pub(crate) weight_from: Option<String>,

    /// Use the host of the address (10.0.0.1 of 10.0.0.1:6001) for services without a location.
    /// If every location is only a host name, read it as the host
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true", hide_possible_values = true)]
    #[arg(value_parser = BoolishValueParser::new())]
    pub(crate) location_from_address: Option<bool>,

    /// Whether other rules need the statistics in the list of services.
    #[arg(skip)]
    pub(crate) wants_stats: bool,
}

impl RuleArgs {
    pub(crate) const fn input(&self) -> Named<'_, Input> {
        ("--rules", self.file.as_ref())
    }

    pub(crate) fn digits(&self) -> Digits {
        self.digits.unwrap_or_default()
    }

    pub(crate) fn tolerance(&self) -> Tolerance {
        self.tolerance.unwrap_or_default()
    }

    /// What to do with services without a location.
    pub(crate) const fn missing_location(&self) -> MissingLocation {
        match self.location_from_address {
            Some(true) => MissingLocation::UseHost,
            Some(false) | None => MissingLocation::Refuse,
        }
    }

    /// The locations of planned services, read as those of the listed services are.
    pub(crate) fn planned_locations<'a>(
        &self,
        cluster: &Topology,
        typed: impl IntoIterator<Item = &'a Location>,
    ) -> Vec<Location> {
        match self.missing_location() {
            MissingLocation::UseHost => cluster.planned_on_hosts(typed),
            _ => typed.into_iter().cloned().collect(),
        }
    }

    /// Whether the weights are statistics, which the conscience lists only on request.
    pub(crate) fn weighs_by_stats(&self) -> bool {
        self.weight_from.as_ref().is_some_and(|tag| tag.starts_with("stat."))
    }

    /// The origin of the names of an option, for errors: the option, the rules file, or both.
    fn origin(&self, option: &'static str) -> String {
        let mut origins = self.loaded.iter().flat_map(|loaded| &loaded.origins);
        let found = origins.find(|(other, _)| *other == option);
        found.map_or_else(|| option.to_owned(), |(_, origin)| origin.clone())
    }

    /// The exact names of the services of `--drain`.
    pub(crate) fn drained(&self, naming: Naming<'_>) -> Result<Vec<String>, Failure> {
        self.exact_names(naming, "--drain", &self.drain)
    }

    /// The exact names of the services of `--hold`.
    pub(crate) fn held(&self, naming: Naming<'_>) -> Result<Vec<String>, Failure> {
        self.exact_names(naming, "--hold", &self.hold)
    }

    /// Converts the names of an option to exact ones. Obsolete names are left out.
    fn exact_names(
        &self,
        naming: Naming<'_>,
        option: &'static str,
        names: &[String],
    ) -> Result<Vec<String>, Failure> {
        let obsolete = self.obsolete(naming);
        let names: Vec<_> = names.iter().filter(|it| !obsolete.contains(it)).cloned().collect();
        Ok(naming.all(&self.origin(option), &names)?)
    }

    /// The names that are in the rules file only, and no longer in the cluster. They are ignored.
    pub(crate) fn obsolete(&self, naming: Naming<'_>) -> Vec<String> {
        self.loaded.as_ref().map(|loaded| loaded.untyped.gone(naming)).unwrap_or_default()
    }

    /// A note about the obsolete names in the rules file.
    pub(crate) fn obsolete_note(&self, naming: Naming<'_>) -> Option<Note> {
        gone_note(&self.loaded.as_ref()?.input, &self.obsolete(naming), naming)
    }

    /// The bases of `--hold-base`, in ascending order.
    pub(crate) fn held_bases(&self, digits: Digits) -> Result<Vec<Base>, Failure> {
        bases(&self.origin("--hold-base"), &self.hold_base, digits)
    }

    /// The rules, if they are valid.
    pub(crate) fn to_rules(&self) -> Result<Rules, Failure> {
        self.to_file().rules().map_err(|error| {
            let option = error.key().replace('_', "-");
            Failure::because(format_args!("--{option}"), &error)
        })
    }

    /// The input of the library. The topology has to have the weights of these rules.
    pub(crate) fn setup(
        &self,
        topology: Topology,
        mapping: PrefixMapping,
    ) -> Result<Setup, Failure> {
        let naming = Naming { cluster: &topology, mapping: Some(&mapping) };
        let options = RebalanceOptions::new(self.to_rules()?)
            .tolerance(self.tolerance())
            .hold_bases(self.held_bases(mapping.digits())?)
            .drain(self.drained(naming)?)
            .hold(self.held(naming)?);
        let mut setup = Setup::new(topology, mapping, options);
        setup.states_replicas = self.replicas.is_some();
        setup.states_digits = self.digits.is_some();
        Ok(setup)
    }

    /// Makes drained services unavailable and held ones put-locked, for operations that have no
    /// options for them. The unknown services of `mapping` can be named too.
    pub(crate) fn restrict(
        &self,
        cluster: &Topology,
        mapping: Option<&PrefixMapping>,
    ) -> Result<Topology, Failure> {
        let naming = Naming { cluster, mapping };
        let drained = naming.services("", &self.drained(naming)?)?;
        let held = naming.services("", &self.held(naming)?)?;
        if let Some(both) = drained.iter().find(|it| held.binary_search(it).is_ok()) {
            let service = cluster.services()[both.index()].address().to_owned();
            return Err(Failure::new(RebalanceError::HeldAndDrained { service }.to_string()));
        }
        Ok(with_changed(cluster, &held, |service| service.with_put_locked(true)).drained(&drained))
    }

    /// The rules of a file.
    pub(crate) fn read(file: &Input) -> Result<Self, Failure> {
        let mut rules = Self::default();
        rules.add(file, &[])?;
        Ok(rules)
    }

    /// Adds the rules of a file. An option overrides the same key of the file. Services and bases
    /// are added to those of the file, except the `removed` ones.
    fn add(&mut self, file: &Input, removed: &[String]) -> Result<(), Failure> {
        let loaded = read_without(file, removed)?;
        let typed = self.drain.iter().chain(&self.hold).chain(self.weight.iter().map(|it| &it.0));
        let capped = self.at_most.iter().flat_map(|caps| caps.domains.keys());
        let typed = typed.chain(capped).chain(self.max_load.iter().map(|it| &it.0));
        let mut untyped = loaded.clone();
        untyped.remove_names(&typed.cloned().collect::<Vec<_>>());
        let whole = loaded.weight.into_iter().map(|(name, weight)| (name, weight.into()));
        let weights: BTreeMap<_, _> = whole.chain(loaded.decimal_weight).collect();
        let cluster_level = loaded.cluster_level.then_some(LoadLevel::Cluster);
        let origins = [
            ("--drain", "drained", loaded.drained.len(), self.drain.len()),
            ("--hold", "held", loaded.held.len(), self.hold.len()),
            ("--hold-base", "held_bases", loaded.held_bases.len(), self.hold_base.len()),
            ("--weight", "weight", weights.len(), self.weight.len()),
            ("--max-load", "max_load", loaded.max_load.len(), self.max_load.len()),
            ("--at-most", "at_most", usize::from(self.at_most.is_none()), 0),
        ];
        let caps = loaded.at_most.map(|levels| Caps { levels, domains: loaded.at_most_in });
        let origins = origins.into_iter().filter(|&(_, _, loaded, _)| loaded > 0);
        let origins = origins.map(|(option, key, _, typed)| match typed {
            0 => (option, format!("{file}: {key}")),
            _ => (option, format!("{option} or {file}")),
        });
        let origins = origins.collect();
        // If the command line names another namespace, the proxies of the file don't apply.
        let namespace = fill("namespace", &mut self.live.namespace, loaded.namespace);
        let has_proxies = namespace.is_none() && self.live.proxy.is_empty();
        if has_proxies {
            for proxy in &loaded.proxies {
                let invalid =
                    |it| Failure::new(format!("{file}: proxies: {}: {it}", escaped(proxy)));
                self.live.proxy.push(proxy.parse().map_err(invalid)?);
            }
        }
        let uses_hosts = loaded.location_from_address.then_some(true);
        let overridden = [
            namespace,
            fill("replicas", &mut self.replicas, loaded.replicas),
            fill("digits", &mut self.digits, loaded.digits),
            fill("min_dist", &mut self.min_dist, loaded.min_dist),
            fill("level", &mut self.level, loaded.level.map(LoadLevel::Domains).or(cluster_level)),
            fill("degradation", &mut self.degradation, loaded.degradation),
            fill("at_most", &mut self.at_most, caps),
            fill("spread", &mut self.spread, loaded.spread),
            fill("tolerance", &mut self.tolerance, loaded.tolerance),
            fill("weight_from", &mut self.weight_from, loaded.weight_from),
            fill("location_from_address", &mut self.location_from_address, uses_hosts),
        ];
        let overridden = overridden.into_iter().flatten().collect();
        // If a name has several weights, the last one counts.
        self.weight.splice(..0, weights);
        self.max_load.splice(..0, loaded.max_load);
        self.drain.extend(loaded.drained);
        self.hold.extend(loaded.held);
        self.hold_base.extend(loaded.held_bases);
        let input = file.clone();
        let file = file.to_string();
        self.loaded = Some(RulesSource { file, input, overridden, origins, untyped, has_proxies });
        Ok(())
    }

    /// Adds the rules of the file of `--rules`, or else of `META0_RULES`.
    pub(crate) fn read_file(&mut self) -> Result<(), Failure> {
        self.read_file_without(&[])
    }

    /// Like [`Self::read_file`], but leaves out some names of the file.
    pub(crate) fn read_file_without(&mut self, removed: &[String]) -> Result<(), Failure> {
        self.file = self.file.take().or_else(|| default_rules_file().map(Input::File));
        self.typed_level = self.level.and_then(LoadLevel::domains);
        self.file.clone().map_or(Ok(()), |file| self.add(&file, removed))
    }

    /// The options that give another command the same proxies, each after a space. `None` if there
    /// are no proxies.
    pub(crate) fn proxy_options(&self) -> Option<String> {
        let is_from_file = self.loaded.as_ref().is_some_and(|loaded| loaded.has_proxies);
        let option = |proxy: &Proxy| format!(" {}", quoted_option("--proxy", &proxy.to_string()));
        (!self.live.proxy.is_empty()).then(|| match self.file.as_ref().filter(|_| is_from_file) {
            Some(Input::File(path)) if default_rules_file().as_ref() == Some(path) => String::new(),
            Some(Input::File(path)) => format!(" --rules {}", quoted_path(path)),
            _ => self.live.proxy.iter().map(option).collect(),
        })
    }

    /// The text of the rules file with these arguments.
    pub(crate) fn to_text(&self) -> String {
        serde_json::to_string_pretty(&self.to_file()).expect("keys are strings") + "\n"
    }

    /// The rules file with these arguments.
    pub(crate) fn to_file(&self) -> RulesFile {
        #[rustfmt::skip]
        let Self {
            replicas, digits, min_dist, level, degradation, at_most, tolerance, weight, weight_from,
            spread, drain, hold, hold_base, live, file: _, loaded: _, typed_level: _,
            wants_stats: _, max_load, location_from_address,
        } = self.clone();
        let mut file = RulesFile::default();
        (file.replicas, file.digits, file.min_dist, file.spread) =
            (replicas, digits, min_dist, spread);
        (file.level, file.cluster_level) =
            (level.and_then(LoadLevel::domains), level == Some(LoadLevel::Cluster));
        (file.degradation, file.tolerance) = (degradation, tolerance);
        if let Some(Caps { levels, domains }) = at_most {
            (file.at_most, file.at_most_in) = (Some(levels), domains);
        }
        file.max_load = max_load.into_iter().collect();
        file.decimal_weight = weight.into_iter().collect();
        let whole =
            file.decimal_weight.iter().filter_map(|(name, it)| Some((name.clone(), it.whole()?)));
        (file.weight, file.weight_from) = (whole.collect(), weight_from);
        file.decimal_weight.retain(|_, weight| weight.whole().is_none());
        (file.drained, file.held, file.held_bases) = (drain, hold, hold_base);
        file.location_from_address = location_from_address.unwrap_or_default();
        file.namespace = live.namespace;
        file.proxies = live.proxy.iter().map(ToString::to_string).collect();
        file
    }

    /// The cluster with the weights, maximum loads and named caps of these rules. The unknown
    /// services of `mapping` can be named too.
    pub(crate) fn weigh(
        &self,
        cluster: &Cluster,
        mapping: Option<&PrefixMapping>,
    ) -> Result<Topology, Failure> {
        let naming = Naming { cluster: &cluster.topology, mapping };
        let weighed = naming.weigh(&self.to_file_for(naming), &cluster.list, None);
        weighed.map_err(|mut error| {
            error.key = match error.key.strip_prefix("weight_from") {
                Some(tag) => format!("--weight-from{tag}"),
                None if error.key == "at_most" => self.origin("--at-most"),
                None if error.key == "max_load" => self.origin("--max-load"),
                None => self.origin("--weight"),
            };
            error.into()
        })
    }

    /// The rules file with these arguments, without obsolete names.
    pub(crate) fn to_file_for(&self, naming: Naming<'_>) -> RulesFile {
        let mut rules = self.clone();
        // A service can have one number by ID and one by address. The last counts, but a file has
        // no order, so both get the same key.
        let limited = rules.max_load.iter_mut().map(|it| &mut it.0);
        for name in rules.weight.iter_mut().map(|it| &mut it.0).chain(limited) {
            let service = find_service(naming.cluster, name);
            if let Some(service) = service.filter(|_| naming.cluster.in_location(name).is_empty()) {
                service.address().clone_into(name);
            }
        }
        let mut file = rules.to_file();
        file.remove_names(&self.obsolete(naming));
        file
    }

    /// Contacts the namespace, and takes its digits.
    pub(crate) fn connect(&mut self, needed_by: &str) -> Result<Namespace, Failure> {
        let (namespace, digits) = self.live.contact(needed_by)?;
        if let Some(given) = self.digits.filter(|&given| given != digits) {
            let name = escaped(&namespace.name);
            let text = format!("the namespace {name} has {digits} digits, not {given}");
            return Err(
                Failure::new(text).hint("leave out --digits, and `digits` in the rules file")
            );
        }
        self.digits = Some(digits);
        Ok(namespace)
    }

    /// Fetches the services and the mapping from the namespace, if one is named. An input is
    /// skipped if the command doesn't need it (`None`), or if it already has a file.
    pub(crate) fn fetch(
        &mut self,
        services: Option<&mut Option<Input>>,
        mapping: Option<&mut Option<Input>>,
    ) -> Result<(), Failure> {
        let [services, mapping] = [services, mapping].map(|it| it.filter(|it| it.is_none()));
        let what = match (&services, &mapping) {
            _ if !self.live.is_given() => return Ok(()),
            (None, None) => return Ok(()),
            (Some(_), None) => "services",
            (None, Some(_)) => "mapping",
            (Some(_), Some(_)) => "services, mapping",
        };
        let mut namespace = self.connect("this command")?;
        if let Some(services) = services {
            *services = Some(namespace.services(self.wants_stats || self.weighs_by_stats())?);
            self.live.has_given_services = true;
        }
        if let Some(mapping) = mapping {
            let missing =
                namespace.without_mapping().hint("`meta0 bootstrap --upload` gives it one");
            *mapping = Some(namespace.mapping()?.ok_or(missing)?);
            self.live.has_given_mapping = true;
        }
        SOURCE.get_or_init(|| format!("{what} and digits of the namespace {namespace}"));
        self.live.update(namespace);
        Ok(())
    }
}

/// Reads a rules file, and removes services and bases from it. Fails if it lacks one of them.
fn read_without(file: &Input, removed: &[String]) -> Result<RulesFile, Failure> {
    let mut rules: RulesFile = file.read_object(FileKind::RULES)?;
    let weighted = rules.weight.keys().chain(rules.decimal_weight.keys());
    let weighted = weighted.chain(rules.at_most_in.keys()).chain(rules.max_load.keys());
    let names = rules.drained.iter().chain(&rules.held).chain(weighted).chain(&rules.held_bases);
    if let Some(name) = removed.iter().find(|&name| names.clone().all(|it| it != name)) {
        return Err(Failure::new(format!("--remove: {file} doesn't name {name:?}"))
            .hint("spell the name as in the file"));
    }
    rules.remove_names(removed);
    rules.held_bases.retain(|base| !removed.contains(base));
    Ok(rules)
}

/// The rules file that the environment names.
pub(crate) fn default_rules_file() -> Option<PathBuf> {
    env::var_os("META0_RULES").filter(|path| !path.is_empty()).map(PathBuf::from)
}

/// A rules file, and the keys that the command line overrides.
///
/// Prints as `rules.json (overridden: min_dist)`.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct RulesSource {
    file: String,
    #[serde(skip)]
    input: Input,
    overridden: Vec<&'static str>,
    /// The result of [`RuleArgs::origin`] for each option that has names in the file.
    #[serde(skip)]
    origins: Vec<(&'static str, String)>,
    /// The file without the services and locations that the command line names too.
    #[serde(skip)]
    pub(crate) untyped: RulesFile,
    /// Whether the proxies are those of the file.
    #[serde(skip)]
    has_proxies: bool,
}

impl fmt::Display for RulesSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let keys = &self.overridden;
        write!(
            f,
            "{}{}",
            self.file,
            if_any(keys.len(), |_| format!(" (overridden: {})", keys.join(", ")))
        )
    }
}

/// Sets an option to the value of the file, unless the command line gives it. Returns `key` if the
/// command line overrides a different value.
fn fill<T: PartialEq>(
    key: &'static str,
    option: &mut Option<T>,
    loaded: Option<T>,
) -> Option<&'static str> {
    if option.is_none() {
        *option = loaded;
        return None;
    }
    (loaded.is_some() && *option != loaded).then_some(key)
}
