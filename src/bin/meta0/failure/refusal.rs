//! The error for a wish without a plan: its cause, and a hint for each remedy of the library.

use meta0::files::Setup;
use meta0::operations::ReplaceError;
use meta0::parts::Naming;
use meta0::reports::{Shares, Unsatisfiable};
use meta0::review::{Refusal, ReviewError};
use meta0::{DecommissionError, Level, RebalanceError, Topology};

use super::Failure;
use super::advice::{MaxLoads, Wording, too_low};
use crate::cluster::locations::{level_remedy, shared_location_as_cause};
use crate::cluster::planned::short_location_as_cause;
use crate::cluster::topology::with_own_domains;
use crate::text::note::{Hint, Note};

impl Failure {
    /// The failure for a wish that would empty `leavers`.
    pub(crate) fn refused(
        refusal: &Refusal,
        setup: &Setup,
        leavers: &[String],
        max_loads: &MaxLoads,
    ) -> Self {
        use ReplaceError::{Decommission, Rebalance};
        let Setup { topology: listed, mapping, options, .. } = setup;
        let naming = Naming { cluster: listed, mapping: Some(mapping) };
        let drained = naming.services("", &[options.get_drain(), leavers].concat());
        let cluster = &listed.drained(&drained.unwrap_or_default());
        let wording = Wording { cluster, options, max_loads };
        let remedies = refusal.remedies().into_iter().map(|advice| wording.remedy(advice));
        let remedies: Vec<_> = remedies.collect();
        match &refusal.error {
            ReviewError::Operation(
                Rebalance(RebalanceError::Unsatisfiable(proof))
                | Decommission(DecommissionError::Unsatisfiable(proof)),
            ) => {
                let mut reason = proof.to_string();
                reason
                    .extend(proof.max_load.map(|needed| too_low(max_loads, cluster, needed).text));
                let note = Note::new("", "the rules can't be satisfied").because(reason);
                let guess = short_location_as_cause(listed)
                    .or_else(|| wrong_locations(proof, cluster, setup));
                let note = note.hints(guess.unwrap_or_default());
                Self::of_impossible(note.hints(or_more_services(remedies)))
            }
            ReviewError::Operation(Decommission(error @ DecommissionError::NowhereToGo { .. })) => {
                let note = Note::new("", "no plan").because(error.to_string());
                Self::of_impossible(note.hints(or_more_services(remedies)))
            }
            ReviewError::Input(error) if error.key == "keep_tolerance" => {
                Self::new(&error.reason).prefixed("--keep-tolerance").hints(remedies)
            }
            ReviewError::Input(error) => error.clone().into(),
            error => Self::because("no plan", error).hints(remedies),
        }
    }
}

/// The remedies. If the library has found none, a cluster lacks more services than it plans with.
fn or_more_services(remedies: Vec<Hint>) -> Vec<Hint> {
    if remedies.is_empty() { vec!["add services that can get replicas".into()] } else { remedies }
}

/// Hints if the locations may be the cause: they lack a level, or machines share one.
fn wrong_locations(
    proof: &Unsatisfiable,
    cluster: &Topology,
    setup: &Setup,
) -> Option<Vec<String>> {
    let rules = proof.rules;
    let Some(unnamed) = proof.domains.iter().find(|domain| domain.name == "-") else {
        return shared_location_as_cause(cluster, rules);
    };
    let level = unnamed.level;
    let is_enough =
        |cluster: &Topology| Shares::new(cluster, setup.mapping.digits(), rules).is_ok();
    // Bare host names tell which services share a host, so the guess can be checked.
    if level == Level::Host && cluster.with_host_locations().is_some_and(|hosts| !is_enough(&hosts))
    {
        return shared_location_as_cause(cluster, rules);
    }
    let mut hints = vec![format!("services without a {level} count as one {level}")];
    hints.push(level_remedy(cluster, level));
    // The last remedy adds services.
    let apart = with_own_domains(cluster);
    if let Some(lacking) = apart.and_then(|apart| apart.remedies(rules).pop()) {
        hints.push(format!("even with the {level}s in the locations, the cluster needs {lacking}"));
    }
    Some(hints)
}
