//! Puts a rules file under the options of the command line.

use std::borrow::Cow;
use std::path::{Path, PathBuf};
use std::{env, fmt};

use itertools::Itertools;
use meta0::files::{RulesFile, Setup};
use meta0::input::{InputError, Naming, RuleKey};
use serde::Serialize;
use serde_json::{Value, json};

use super::removal::{has_any_name, names_under, remove};
use super::{RuleArgs, merge};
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
        let option = match key {
            RuleKey::Drained => "--drain".to_owned(),
            RuleKey::Held => "--hold".to_owned(),
            RuleKey::HeldBases => "--hold-base".to_owned(),
            _ => option_for(&key.to_string()),
        };
        let has_names = |file| !names_under(file, key).is_empty();
        match self.loaded.as_ref().filter(|loaded| has_names(&loaded.stored)) {
            Some(loaded) if has_names(&self.typed) => format!("{option} or {}", loaded.file),
            Some(loaded) => format!("{}: {key}", loaded.file),
            None => option,
        }
    }

    /// An error of the library, which names the key of a rules file, with the origin of this key.
    pub(crate) fn traced(&self, mut error: InputError) -> InputError {
        match error.rule {
            Some(key) => error.key = self.origin(key),
            None if error.key.is_empty() => {}
            None => error.key = option_for(&error.key),
        }
        error
    }

    /// A note about the names in the rules file that the cluster no longer has.
    pub(crate) fn obsolete_note(&self, setup: &Setup) -> Option<Note> {
        let naming = Naming { cluster: &setup.topology, mapping: Some(&setup.mapping) };
        gone_note(&self.loaded.as_ref()?.input, setup, naming)
    }

    /// The command that adds some options to the rules file in use, or else to `rules.json`, and what it does.
    pub(crate) fn storing_hint(&self, options: &str, what: &str) -> String {
        let path = self.loaded.as_ref().and_then(RulesSource::path).map(quoted_path);
        let file = path.as_deref().unwrap_or("rules.json");
        let then =
            if path.is_some() { "" } else { "; then add --rules rules.json to each command" };
        format!("`meta0 rules --rules {file} {options} -o {file}` stores {what}{then}")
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

    /// The rules in force, in which the last cap, weight and maximum load of each domain and service
    /// counts. Only a cluster shows that two names mean the same one.
    pub(crate) fn for_cluster(&self, naming: Naming<'_>) -> Cow<'_, RulesFile> {
        // The file has one layer, and so have all options without such a number.
        if self.layers.len() <= 1 + usize::from(self.loaded.is_some()) {
            return Cow::Borrowed(&self.merged);
        }
        let exact = merge(self.layers.iter().map(|layer| layer.with_exact_names(naming)));
        let mut file = self.merged.clone();
        file.at_most = exact.at_most;
        file.max_load = exact.max_load;
        file.weight = exact.weight;
        Cow::Owned(file)
    }
}

/// The option with the name of a key.
pub(super) fn option_for(key: &str) -> String {
    format!("--{}", key.replace('_', "-"))
}

/// The keys whose `stored` value the options have replaced.
fn overridden(stored: &RulesFile, merged: &RulesFile) -> Vec<&'static str> {
    #[rustfmt::skip]
    const KEYS: [&str; 12] = [
        "namespace", "replicas", "digits", "min_dist", "level", "degradation", "at_most", "spread",
        "tolerance", "weight_from", "location_from_address", "base_size",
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
