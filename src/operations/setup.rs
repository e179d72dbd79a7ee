//! A rules file, applied to a list of services and a mapping as the command line does it.

use super::naming::Naming;
use super::rules_file::RulesFile;
use crate::cluster::{Base, InputError, MissingLocation, Topology, read_services};
use crate::mapping::PrefixMapping;
use crate::proof::RebalanceOptions;

/// All that a rebalance needs. [`RulesFile::apply`] has an example.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Setup {
    /// The services, with their weights.
    pub topology: Topology,
    /// The mapping, with addresses in place of service IDs.
    pub mapping: PrefixMapping,
    /// The options. They also hold the bases that OpenIO can't move: dead and
    /// [stuck](PrefixMapping::stuck_bases) ones.
    pub options: RebalanceOptions,
    /// The names in the file that the cluster no longer has. They have no effect.
    pub gone: Vec<String>,
}

impl RulesFile {
    /// Applies all keys of the file to the JSON of a list of services and of a mapping. A rebalance
    /// of the result has the plan that `meta0 rebalance --rules` makes.
    ///
    /// # Errors
    ///
    /// [`InputError`] if an input is invalid, or the file doesn't fit the cluster.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{RulesFile, Setup};
    ///
    /// let services = r#"[
    ///     {"addr": "a:1", "score": 9, "tags": {"tag.loc": "r1.h1.d1", "tag.size": 1}},
    ///     {"addr": "b:1", "score": 9, "tags": {"tag.loc": "r1.h2.d1", "tag.size": 3}}]"#;
    /// let text = r#"{"digits": 0, "replicas": 1, "weight_from": "tag.size", "drained": ["h1"]}"#;
    /// let file: RulesFile = serde_json::from_str(text)?;
    /// let Setup { topology, mapping, options, .. } = file.apply(services, r#"{"0000": ["a:1"]}"#)?;
    /// assert_eq!(topology.services()[1].weight().get(), 3);
    /// assert_eq!(mapping.rebalance(&topology, &options)?.moves(), 1);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn apply(&self, services: &str, mapping: &str) -> Result<Setup, InputError> {
        let cluster = &read_cluster(services)?;
        let mapping = self.read_mapping(mapping, cluster)?;
        let naming = Naming { cluster, mapping: Some(&mapping) };
        let names =
            self.drained.iter().chain(&self.held).cloned().chain(self.weights().into_keys());
        let gone: Vec<_> = names.filter(|name| naming.is_gone(name)).collect();
        let mut file = self.clone();
        file.weight.retain(|name, _| !gone.contains(name));
        file.decimal_weight.retain(|name, _| !gone.contains(name));
        for (key, names) in [("drained", &mut file.drained), ("held", &mut file.held)] {
            names.retain(|name| !gone.contains(name));
            *names = naming.all(key, names)?;
        }
        let topology = naming.weigh(&file, services, None)?;
        let fixed = [mapping.dead_bases(&topology), mapping.stuck_bases(&topology)].concat();
        file.held_bases.extend(fixed.iter().map(Base::to_string));
        let options = file.options().map_err(|error| InputError::of(&error))?;
        Ok(Setup { topology, mapping, options, gone })
    }

    pub(crate) fn read_mapping(
        &self,
        json: &str,
        cluster: &Topology,
    ) -> Result<PrefixMapping, InputError> {
        PrefixMapping::from_json_resolved(json, self.digits(), cluster)
            .map_err(|error| InputError::of(&error).under("mapping"))
    }
}

pub(crate) fn read_cluster(json: &str) -> Result<Topology, InputError> {
    let services = read_services(json, MissingLocation::Refuse).map_err(|it| InputError::of(&it));
    let cluster = services.and_then(|list| Topology::new(list).map_err(InputError::new));
    cluster.map_err(|error| error.under("services"))
}
