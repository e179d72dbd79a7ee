//! Reads a mapping.

use std::collections::BTreeMap;

use meta0::parts::JsonError;
use meta0::{Digits, PrefixMapping, Topology};

use super::{FileKind, Input};
use crate::failure::Failure;

impl Input {
    /// Reads a mapping. With a topology, IDs of its services become addresses.
    pub(crate) fn read_mapping(
        &self,
        digits: Digits,
        topology: Option<&Topology>,
    ) -> Result<PrefixMapping, Failure> {
        self.finish_mapping(self.read_prefixes()?, digits, topology)
    }

    /// The first half of [`Self::read_mapping`], which needs no services. Each prefix is a base.
    pub(crate) fn read_prefixes(&self) -> Result<PrefixMapping, Failure> {
        let text = self.read_intact(FileKind::MAPPING)?;
        parse(&text).map_err(|error| self.invalid(FileKind::MAPPING, &text, &error))
    }

    /// The second half of [`Self::read_mapping`].
    pub(crate) fn finish_mapping(
        &self,
        mut prefixes: PrefixMapping,
        digits: Digits,
        topology: Option<&Topology>,
    ) -> Result<PrefixMapping, Failure> {
        if let Some(topology) = topology.filter(|topology| has_ids(topology)) {
            prefixes = prefixes.resolve(topology);
        }
        if digits == Digits::MAX {
            return Ok(prefixes);
        }
        prefixes.clone().with_digits(digits).map_err(|error| {
            let mut more_digits = (digits.get() + 1..).map_while(Digits::new);
            let fits = more_digits.find(|&more| prefixes.clone().with_digits(more).is_ok());
            let fits = fits.unwrap_or(Digits::MAX);
            let hint = format!(
                "--digits {fits} fits the file, if that is ns.meta1_digits of the namespace"
            );
            self.failure(&error).hints([hint.as_str(), "otherwise dump the mapping again"])
        })
    }
}

fn has_ids(topology: &Topology) -> bool {
    topology.services().iter().any(|service| service.id().is_some())
}

/// Parses a mapping, without white space around the names of services. The library keeps it, but
/// people who edit a file may add some.
fn parse(text: &str) -> Result<PrefixMapping, JsonError> {
    let mapping = PrefixMapping::from_json(text, Digits::MAX)?;
    if mapping.names().all(|name| name.trim() == name) {
        return Ok(mapping);
    }
    let mut rows: BTreeMap<String, Vec<String>> =
        serde_json::from_str(text).expect("a mapping has this form");
    for name in rows.values_mut().flatten() {
        *name = name.trim().to_owned();
    }
    PrefixMapping::from_json(serde_json::to_string(&rows).expect("the keys are texts"), Digits::MAX)
}
