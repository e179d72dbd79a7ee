//! Puts a rules file under the options of the command line.

use std::path::{Path, PathBuf};
use std::{env, fmt};

use itertools::Itertools;
use meta0::PrefixMapping;
use meta0::files::RulesFile;
use meta0::parts::RuleKey;
use meta0::parts::{InputError, Naming};
use serde::Serialize;
use serde_json::{Value, json};

use super::removal::{has_any_name, listed_names, remove};
use super::{RuleArgs, merge};
use crate::args::cluster::Cluster;
use crate::args::gone::gone_note;
use crate::failure::advice::GivenLimits;
use crate::failure::{Failure, Kind};
use crate::input::{FileKind, Input};
use crate::text::note::Note;
use crate::text::words::{escaped, quoted, quoted_path, repeated_option};

/// A rules file, and the keys that the command line overrides.
///
/// Prints as `rules.json (overridden: min_dist)`.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct RulesSource {
    file: String,
    #[serde(skip)]
    input: Input,
    overridden: Vec<&'static str>,
    /// The rules of the file.
    #[serde(skip)]
    pub(crate) stored: RulesFile,
    /// The names that `--remove` has taken out of the file, as it had them.
    #[serde(skip)]
    pub(crate) removed: Vec<String>,
}

impl RulesSource {
    /// The step that ends some of the stored holds. `None` without any.
    pub(crate) fn ending_holds(&self, names: &[String]) -> Option<String> {
        if names.is_empty() {
            return None;
        }
        let file = self.path().map(quoted_path);
        // `--remove` would also drop the weight and the limits of a name.
        if let Some(file) = &file
            && !self.has_rules_for_held()
        {
            let remove = repeated_option("--remove", names);
            return Some(format!("`meta0 rules --rules {file} {remove} -o {file}` ends the hold"));
        }
        let names = names.iter().map(quoted).join(", ");
        let file = file.as_deref().unwrap_or("the rules");
        Some(format!("delete {names} from the held services in {file}"))
    }

    /// `None` if the rules are not from a file of their own.
    pub(crate) fn path(&self) -> Option<&Path> {
        if let Input::File(path) = &self.input { Some(path) } else { None }
    }

    /// Whether the file has further rules for a held name, such as a weight.
    fn has_rules_for_held(&self) -> bool {
        let mut others = self.stored.clone();
        others.held.clear();
        has_any_name(&others, &self.stored.held)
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
    /// The limits for the words of a hint.
    pub(crate) fn limits(&self) -> GivenLimits<'_> {
        let stored = self.loaded.as_ref().and_then(|rules| rules.ending_holds(&rules.stored.held));
        let typed = (!self.typed.held.is_empty()).then(|| "leave out --hold".to_owned());
        let end_of_holds = typed.into_iter().chain(stored).join("; ");
        GivenLimits { max_loads: &self.merged.max_load, end_of_holds }
    }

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
        self.typed.check_limits()?;
        if self.file.is_none() {
            self.file = default_rules_file().map(Input::File);
        }

        let Some(file) = self.file.clone() else { return Ok(()) };
        self.add_file(&file, removed)
    }

    /// Puts the rules of a file, except the `removed` names, under those of the options.
    fn add_file(&mut self, file: &Input, removed: &[String]) -> Result<(), Failure> {
        let mut stored: RulesFile = file.read_object(FileKind::RULES)?;
        stored
            .check_limits()
            .map_err(|error| Failure::because(file, &error).of_kind(Kind::Input))?;
        let removed = remove(&mut stored, file, removed)?;
        self.layers.insert(0, stored.clone());
        self.merged = merge(&self.layers);

        self.live.namespace.clone_from(&self.merged.namespace);
        if self.typed.proxies.is_empty() {
            let parse = |text: &String| {
                text.parse().map_err(|reason| {
                    Failure::new(format!("{file}: proxies: {}: {reason}", escaped(text)))
                })
            };
            self.live.proxy = self.merged.proxies.iter().map(parse).collect::<Result<_, _>>()?;
        }
        self.loaded = Some(RulesSource {
            file: file.to_string(),
            input: file.clone(),
            overridden: overridden(&stored, &self.merged),
            stored,
            removed,
        });
        Ok(())
    }

    /// Where the names under a key are from, for errors: the option, the rules file, or both.
    pub(super) fn origin(&self, key: RuleKey) -> String {
        let (option, has_names): (_, fn(&RulesFile) -> bool) = match key {
            RuleKey::AtMost => ("--at-most", |file| {
                file.at_most.as_ref().is_some_and(|caps| !caps.domains.is_empty())
            }),
            RuleKey::Drained => ("--drain", |file| !file.drained.is_empty()),
            RuleKey::Held => ("--hold", |file| !file.held.is_empty()),
            RuleKey::HeldBases => ("--hold-base", |file| !file.held_bases.is_empty()),
            RuleKey::MaxLoad => ("--max-load", |file| !file.max_load.is_empty()),
            RuleKey::Weight => ("--weight", |file| !file.weight.is_empty()),
            RuleKey::WeightFrom => ("--weight-from", |file| file.weight_from.is_some()),
        };
        match self.loaded.as_ref().filter(|loaded| has_names(&loaded.stored)) {
            Some(loaded) if has_names(&self.typed) => format!("{option} or {}", loaded.file),
            Some(loaded) => format!("{}: {key}", loaded.file),
            None => option.to_owned(),
        }
    }

    /// An error of the library, which names the key of a rules file, with the origin of this key.
    pub(super) fn traced(&self, mut error: InputError) -> InputError {
        if let Some(key) = error.rule {
            error.key = self.origin(key);
        }
        error
    }

    /// The names that are in the rules file only, and no longer in the cluster, in ascending order.
    /// They are ignored.
    pub(crate) fn obsolete(&self, naming: Naming<'_>) -> Vec<String> {
        let Some(loaded) = &self.loaded else { return Vec::new() };
        let mut untyped = loaded.stored.clone();
        untyped.remove_names(&listed_names(&self.typed).cloned().collect::<Vec<_>>());
        untyped.gone(naming)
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

    /// The rules in force, with the namespace and the proxies that are in use.
    pub(crate) fn to_file(&self) -> RulesFile {
        let mut file = self.merged.clone();
        // `=false` takes the key out of a file.
        file.location_from_address.take_if(|is_set| !*is_set);
        file.namespace.clone_from(&self.live.namespace);
        file.proxies = self.live.proxy.iter().map(ToString::to_string).collect();
        file
    }

    /// The rules in force, without obsolete names.
    pub(super) fn current(&self, naming: Naming<'_>) -> RulesFile {
        let mut file = self.merged.clone();
        file.remove_names(&self.obsolete(naming));
        file
    }

    /// Gives a file the last cap, weight and maximum load of each domain and service. Only a cluster
    /// shows that two names mean the same one.
    pub(super) fn with_numbers(&self, mut file: RulesFile, naming: Naming<'_>) -> RulesFile {
        let exact = merge(self.layers.iter().map(|layer| layer.with_exact_names(naming)));
        file.at_most = exact.at_most;
        file.max_load = exact.max_load;
        file.weight = exact.weight;
        file
    }

    /// The rules in force for a list of services, without obsolete names.
    pub(crate) fn to_file_for(
        &self,
        listed: &Cluster,
        mapping: Option<&PrefixMapping>,
    ) -> RulesFile {
        let naming = Naming { cluster: &listed.topology, mapping };
        let mut file = self.with_numbers(self.merged.clone(), naming);
        file.weight_from = self.weight_source(listed).map(str::to_owned);
        file.remove_names(&self.obsolete(naming));
        file
    }
}

/// The keys whose `stored` value the options have replaced.
fn overridden(stored: &RulesFile, merged: &RulesFile) -> Vec<&'static str> {
    #[rustfmt::skip]
    const KEYS: [&str; 11] = [
        "namespace", "replicas", "digits", "min_dist", "level", "degradation", "at_most", "spread",
        "tolerance", "weight_from", "location_from_address",
    ];
    // A merge drops the caps that are `auto`.
    let (old, new) = (json!(merge([stored])), json!(merged));
    let is_replaced = |key: &&str| match &old[key] {
        Value::Null => false,
        Value::Object(caps) => caps.iter().any(|(name, cap)| new[key][name] != *cap),
        value => new[key] != *value,
    };
    KEYS.into_iter().filter(is_replaced).collect()
}
