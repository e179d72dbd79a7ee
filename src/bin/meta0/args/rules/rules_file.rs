//! Adds a rules file to the options of the command line, and makes a rules file of the options.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{env, fmt, mem, slice};

use meta0::files::{DecimalWeight, RulesFile};
use meta0::parts::Naming;
use meta0::{PrefixMapping, Topology};
use serde::Serialize;

use super::RuleArgs;
use super::removal::{has_any_name, remove};
use crate::args::Weight;
use crate::args::gone::gone_note;
use crate::args::{Caps, LoadLevel};
use crate::cluster::topology::find_service;
use crate::failure::Failure;
use crate::input::{Cluster, FileKind, Input};
use crate::text::note::Note;
use crate::text::words::escaped;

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
    origins: BTreeMap<&'static str, String>,
    /// The file without the services and locations that the command line names too.
    #[serde(skip)]
    pub(crate) untyped: RulesFile,
    /// The names that `--remove` has taken out of the file, as it had them.
    #[serde(skip)]
    pub(crate) removed: Vec<String>,
    /// The holds of the file, and those of the command line.
    #[serde(skip)]
    pub(crate) held: Vec<String>,
    #[serde(skip)]
    pub(crate) typed_holds: Vec<String>,
    /// Whether the file has further rules for a held name, such as a weight.
    #[serde(skip)]
    pub(crate) has_rules_for_held: bool,
    /// Whether the proxies are those of the file.
    #[serde(skip)]
    pub(super) has_proxies: bool,
}

impl RulesSource {
    /// `None` if the rules are not from a file of their own.
    pub(crate) fn path(&self) -> Option<&Path> {
        if let Input::File(path) = &self.input { Some(path) } else { None }
    }
}

impl fmt::Display for RulesSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.file)?;
        if !self.overridden.is_empty() {
            write!(f, " (overridden: {})", self.overridden.join(", "))?;
        }
        Ok(())
    }
}

/// The rules file that the environment names.
pub(crate) fn default_rules_file() -> Option<PathBuf> {
    env::var_os("META0_RULES").filter(|path| !path.is_empty()).map(PathBuf::from)
}

impl RuleArgs {
    /// The rules of a file.
    pub(crate) fn read(file: &Input) -> Result<Self, Failure> {
        let mut rules = Self::default();
        rules.add_file(file, &[])?;
        Ok(rules)
    }

    /// Adds the rules of the file of `--rules`, or else of `META0_RULES`.
    pub(crate) fn read_file(&mut self) -> Result<(), Failure> {
        self.read_file_without(&[])
    }

    /// Like [`Self::read_file`], but leaves out some names of the file.
    pub(crate) fn read_file_without(&mut self, removed: &[String]) -> Result<(), Failure> {
        if self.file.is_none() {
            self.file = default_rules_file().map(Input::File);
        }
        self.typed_level = self.level.and_then(LoadLevel::domains);
        let Some(file) = self.file.clone() else { return Ok(()) };
        self.add_file(&file, removed)
    }

    /// Adds the rules of a file. An option overrides the same key of the file. Services and bases
    /// are added to those of the file, except the `removed` ones.
    fn add_file(&mut self, file: &Input, removed: &[String]) -> Result<(), Failure> {
        let mut loaded = file.read_object(FileKind::RULES)?;
        let removed = remove(&mut loaded, file, removed)?;

        // After the merge, typed names can't be told from those of the file.
        let mut untyped = loaded.clone();
        untyped.remove_names(&self.service_names());
        let origins = self.origins(file, &loaded);
        let held = loaded.held.clone();
        let typed_holds = self.hold.clone();
        let has_rules_for_held = has_rules_for_held(&loaded);

        let mut merge = Merge::default();
        merge.fill("namespace", &mut self.live.namespace, loaded.namespace.clone());
        // If the command line names another namespace, the proxies of the file don't apply.
        let is_other_namespace = !merge.overridden.is_empty();
        let has_proxies = !is_other_namespace && self.live.proxy.is_empty();
        if has_proxies {
            self.add_proxies(file, &loaded.proxies)?;
        }
        self.fill_values(&loaded, &mut merge);
        self.add_lists(loaded);

        self.loaded = Some(RulesSource {
            file: file.to_string(),
            input: file.clone(),
            overridden: merge.overridden,
            origins,
            untyped,
            removed,
            held,
            typed_holds,
            has_rules_for_held,
            has_proxies,
        });
        Ok(())
    }

    /// The services and locations that the options name.
    fn service_names(&self) -> Vec<String> {
        let mut names = self.drain.clone();
        names.extend_from_slice(&self.hold);
        names.extend(self.weight.iter().map(|(name, _)| name.clone()));
        names.extend(self.at_most.iter().flat_map(|caps| caps.domains.keys().cloned()));
        names.extend(self.max_load.iter().map(|(name, _)| name.clone()));
        names
    }

    /// The origin of the names of each option to which the file adds some.
    fn origins(&self, file: &Input, loaded: &RulesFile) -> BTreeMap<&'static str, String> {
        let mut origins = BTreeMap::new();
        let mut record = |option: &'static str, key: &str, typed_count: usize| {
            let origin = match typed_count {
                0 => format!("{file}: {key}"),
                _ => format!("{option} or {file}"),
            };
            origins.insert(option, origin);
        };
        if !loaded.drained.is_empty() {
            record("--drain", "drained", self.drain.len());
        }
        if !loaded.held.is_empty() {
            record("--hold", "held", self.hold.len());
        }
        if !loaded.held_bases.is_empty() {
            record("--hold-base", "held_bases", self.hold_base.len());
        }
        if !loaded.weight.is_empty() || !loaded.decimal_weight.is_empty() {
            record("--weight", "weight", self.weight.len());
        }
        if !loaded.max_load.is_empty() {
            record("--max-load", "max_load", self.max_load.len());
        }
        if !loaded.at_most_in.is_empty() {
            record(
                "--at-most",
                "at_most",
                self.at_most.iter().map(|caps| caps.domains.len()).sum(),
            );
        }
        origins
    }

    fn add_proxies(&mut self, file: &Input, proxies: &[String]) -> Result<(), Failure> {
        for text in proxies {
            let proxy = text.parse().map_err(|reason| {
                Failure::new(format!("{file}: proxies: {}: {reason}", escaped(text)))
            })?;
            self.live.proxy.push(proxy);
        }
        Ok(())
    }

    /// Takes from the file each single value that the command line lacks. Reports list the
    /// overridden keys in this order.
    fn fill_values(&mut self, loaded: &RulesFile, merge: &mut Merge) {
        let level = match loaded.level {
            Some(level) => Some(LoadLevel::Domains(level)),
            None if loaded.cluster_level => Some(LoadLevel::Cluster),
            None => None,
        };
        // `false` is also the value of a file without this key, so it counts as no value.
        let uses_hosts = loaded.location_from_address.then_some(true);

        merge.fill("replicas", &mut self.replicas, loaded.replicas);
        merge.fill("digits", &mut self.digits, loaded.digits);
        merge.fill("min_dist", &mut self.min_dist, loaded.min_dist);
        merge.fill("level", &mut self.level, level);
        merge.fill("degradation", &mut self.degradation, loaded.degradation);
        self.add_caps(loaded, merge);
        merge.fill("spread", &mut self.spread, loaded.spread);
        merge.fill("tolerance", &mut self.tolerance, loaded.tolerance);
        merge.fill("weight_from", &mut self.weight_from, loaded.weight_from.clone());
        merge.fill("location_from_address", &mut self.location_from_address, uses_hosts);
    }

    /// Puts the caps of the file before those of the options, which replace the ones that they name.
    fn add_caps(&mut self, loaded: &RulesFile, merge: &mut Merge) {
        let Some(levels) = loaded.at_most.clone() else { return };
        let domains =
            loaded.at_most_in.iter().map(|(name, &cap)| (name.clone(), Some(cap))).collect();
        let stored = Caps::merged(&[Caps { levels, domains }]);
        self.at_most.insert(0, stored.clone());
        let all = Caps::merged(&self.at_most);
        let is_kept = stored.levels.iter().all(|(level, cap)| all.levels.get(level) == Some(cap))
            && stored.domains.iter().all(|(name, cap)| all.domains.get(name) == Some(cap));
        if !is_kept {
            merge.overridden.push("at_most");
        }
    }

    /// Adds the weights, maximum loads, services and bases of the file to those of the options.
    fn add_lists(&mut self, loaded: RulesFile) {
        let mut weights = BTreeMap::new();
        for (name, weight) in loaded.weight {
            weights.insert(name, DecimalWeight::from(weight));
        }
        weights.extend(loaded.decimal_weight);

        // If a name has several numbers, the last one counts. So those of the file come first.
        self.weight.splice(..0, weights.into_iter().map(|(name, number)| (name, number.into())));
        self.max_load.splice(..0, loaded.max_load);

        self.drain.extend(loaded.drained);
        self.hold.extend(loaded.held);
        self.hold_base.extend(loaded.held_bases);
    }

    /// The origin of the names of an option, for errors: the option, the rules file, or both.
    pub(super) fn origin(&self, option: &'static str) -> String {
        match self.loaded.as_ref().and_then(|loaded| loaded.origins.get(option)) {
            Some(origin) => origin.clone(),
            None => option.to_owned(),
        }
    }

    /// The names that are in the rules file only, and no longer in the cluster, in ascending order.
    /// They are ignored.
    pub(crate) fn obsolete(&self, naming: Naming<'_>) -> Vec<String> {
        self.loaded.as_ref().map(|loaded| loaded.untyped.gone(naming)).unwrap_or_default()
    }

    /// A note about the obsolete names in the rules file.
    pub(crate) fn obsolete_note(&self, naming: Naming<'_>) -> Option<Note> {
        let loaded = self.loaded.as_ref()?;
        gone_note(&loaded.input, &self.obsolete(naming), naming)
    }

    /// The text of the rules file with these arguments.
    pub(crate) fn to_text(&self) -> String {
        serde_json::to_string_pretty(&self.to_file()).expect("keys are strings") + "\n"
    }

    /// The rules file with these arguments.
    pub(crate) fn to_file(&self) -> RulesFile {
        // The pattern names every field, so that a new option can't be forgotten here.
        #[rustfmt::skip]
        let Self {
            replicas, digits, min_dist, level, degradation, at_most, tolerance, weight, weight_from,
            spread, drain, hold, hold_base, live, file: _, loaded: _, typed_level: _,
            wants_stats: _, max_load, location_from_address,
        } = self.clone();

        let mut file = RulesFile::default();
        file.replicas = replicas;
        file.digits = digits;
        file.min_dist = min_dist;
        file.spread = spread;
        file.level = level.and_then(LoadLevel::domains);
        file.cluster_level = level == Some(LoadLevel::Cluster);
        file.degradation = degradation;
        file.tolerance = tolerance;
        let Caps { levels, domains } = Caps::merged(&at_most);
        file.at_most = (!levels.is_empty()).then_some(levels);
        file.at_most_in =
            domains.into_iter().filter_map(|(name, cap)| Some((name, cap?))).collect();

        file.max_load = max_load.into_iter().collect();
        set_weights(&mut file, weight);
        file.weight_from = weight_from;
        file.drained = drain;
        file.held = hold;
        file.held_bases = hold_base;
        file.location_from_address = location_from_address.unwrap_or_default();
        file.namespace = live.namespace;
        file.proxies = live.proxy.iter().map(ToString::to_string).collect();
        file
    }

    /// The same rules with the whole name of each capped domain, if a later cap may replace an earlier
    /// one that has another name for it.
    pub(super) fn with_exact_caps(&self, naming: Naming<'_>) -> Self {
        let mut rules = self.clone();
        if self.at_most.iter().filter(|caps| !caps.domains.is_empty()).count() < 2 {
            return rules;
        }
        let is_domain = |name: &String| !naming.cluster.in_location(name).is_empty();
        for caps in &mut rules.at_most {
            for (name, cap) in mem::take(&mut caps.domains) {
                // A wrong name stays as it is, for its error.
                let exact = naming.all("at_most", slice::from_ref(&name)).ok();
                for name in exact.filter(|names| names.iter().all(is_domain)).unwrap_or(vec![name])
                {
                    let smallest = caps.domains.entry(name).or_insert(cap);
                    *smallest = cap.min(*smallest);
                }
            }
        }
        rules
    }

    /// The rules file with these arguments for a list of services, without obsolete names.
    pub(crate) fn to_file_for(
        &self,
        listed: &Cluster,
        mapping: Option<&PrefixMapping>,
    ) -> RulesFile {
        let naming = Naming { cluster: &listed.topology, mapping };
        let mut rules = self.with_exact_caps(naming);
        rules.weight_from = self.weight_source(listed).map(str::to_owned);
        // A service can have one number by ID and one by address. The last counts, but a file has
        // no order, so both get the same key.
        let obsolete = self.obsolete(naming);
        rules.weight = with_plain_names(&self.weight, &obsolete, naming);
        rules.max_load = with_plain_names(&self.max_load, &obsolete, naming);

        let mut file = rules.to_file();
        file.remove_names(&obsolete);
        file
    }
}

/// The names that a pattern stands for, without the `obsolete` ones, which ascend.
pub(super) fn current_names(
    pattern: &String,
    obsolete: &[String],
    naming: Naming<'_>,
) -> Vec<String> {
    let is_current = |name: &String| obsolete.binary_search(name).is_err();
    let mut names = if is_current(pattern) { naming.expand(pattern) } else { Vec::new() };
    names.retain(is_current);
    names
}

/// The numbers of an option in their order, with patterns expanded, and addresses in place of IDs.
/// They end with the first unknown name of a pattern, which is an error.
fn with_plain_names<T: Copy>(
    numbers: &[(String, T)],
    obsolete: &[String],
    naming: Naming<'_>,
) -> Vec<(String, T)> {
    let mut plain = Vec::new();
    for (pattern, number) in numbers {
        for mut name in current_names(pattern, obsolete, naming) {
            let is_unknown = name != *pattern
                && name != "*"
                && naming.find(&name).is_ok_and(|found| found.is_empty());
            replace_by_address(&mut name, naming.cluster);
            plain.push((name, *number));
            if is_unknown {
                return plain;
            }
        }
    }
    plain
}

/// The merge of a rules file into the options of the command line.
#[derive(Default)]
struct Merge {
    /// The keys for which the command line has another value than the file.
    overridden: Vec<&'static str>,
}

impl Merge {
    /// Sets an option to the value of the file, unless the command line gives it.
    fn fill<T: PartialEq>(&mut self, key: &'static str, option: &mut Option<T>, loaded: Option<T>) {
        if option.is_none() {
            *option = loaded;
        } else if loaded.is_some() && *option != loaded {
            self.overridden.push(key);
        }
    }
}

fn has_rules_for_held(rules: &RulesFile) -> bool {
    let mut others = rules.clone();
    others.held.clear();
    has_any_name(&others, &rules.held)
}

/// Gives a file the last weight of each name. The file keeps whole weights apart from the others.
fn set_weights(file: &mut RulesFile, weights: Vec<(String, Weight)>) {
    let last_weights: BTreeMap<_, _> = weights.into_iter().collect();
    for (name, Weight { number: weight, .. }) in last_weights {
        if let Some(whole) = weight.whole() {
            file.weight.insert(name, whole);
        } else {
            file.decimal_weight.insert(name, weight);
        }
    }
}

/// Replaces the ID of a service by its address. A name that is also a location stays.
fn replace_by_address(name: &mut String, cluster: &Topology) {
    if let Some(service) = find_service(cluster, name)
        && cluster.in_location(name).is_empty()
    {
        service.address().clone_into(name);
    }
}
