//! The error for a wish without a plan: its cause, and a hint for each remedy of the library.

use meta0::files::Setup;
use meta0::input::Naming;
use meta0::operations::ReplaceError;
use meta0::reports::{Shares, Unsatisfiable};
use meta0::review::{Refusal, ReviewError};
use meta0::{DecommissionError, Level, RebalanceError, Service, Topology};

use super::Failure;
use super::advice::{GivenLimits, Wording, drain_instead, too_low};
use crate::cluster::locations::{level_remedy, location_as_cause};
use crate::cluster::states::{down_text, space_note};
use crate::cluster::topology::with_own_domains;
use crate::cluster::warnings::short_location_as_cause;
use crate::text::note::{Hint, Note};

/// The number of hints that a short error has.
const BEST_REMEDIES: usize = 2;

const START: &str = "start the services that are down";

impl Failure {
    /// The failure for a wish that would empty `leavers`.
    pub(crate) fn refused(
        refusal: &Refusal,
        setup: &Setup,
        leavers: &[String],
        limits: GivenLimits<'_>,
    ) -> Self {
        use ReplaceError::{Decommission, Rebalance};
        let cluster = &drained_cluster(setup, leavers);
        let wording = &Wording { cluster, options: &setup.options, limits };
        let remedies: Vec<_> =
            refusal.remedies().into_iter().map(|advice| wording.remedy(advice)).collect();

        let failure = match &refusal.error {
            ReviewError::Operation(
                Rebalance(RebalanceError::Unsatisfiable(proof))
                | Decommission(DecommissionError::Unsatisfiable(proof)),
            ) => {
                let note = unsatisfiable_note(proof, wording, setup);
                Self::of_impossible(with_remedies(note, remedies))
            }
            ReviewError::Operation(Decommission(error @ DecommissionError::NowhereToGo { .. })) => {
                let cause = location_as_cause(cluster, setup.options.get_rules());
                let note = Note::new("", "no plan")
                    .because(with_outage(error.to_string(), setup))
                    .hints(cause);
                Self::of_impossible(with_remedies(note, remedies))
            }
            ReviewError::Operation(error @ ReplaceError::Unpaired { .. }) => {
                Self::because("no plan", error).hint(drain_instead(leavers))
            }
            ReviewError::NotReady(error) => {
                let is_down = |service: &Service| !service.is_up();
                let start = cluster.services().iter().any(is_down).then_some(START);
                let note = Note::new("", "the cluster isn't ready for its first mapping");
                Self::of_impossible(note.because(error.to_string()).hints(start).hints(remedies))
            }
            ReviewError::Input(error) => error.clone().into(),
            error => Self::because("no plan", error).hints(remedies),
        };
        failure.with_list_warnings(space_note(cluster).map(Note::warning).as_slice())
    }
}

/// The cluster in which the drained services and `leavers` are unavailable.
fn drained_cluster(setup: &Setup, leavers: &[String]) -> Topology {
    let naming = Naming { cluster: &setup.topology, mapping: Some(&setup.mapping) };
    let names = [setup.options.get_drain(), leavers].concat();
    let drained = naming.services(&names).unwrap_or_default();
    setup.topology.drained(&drained)
}

/// Why the rules can't be satisfied, with a hint if the locations look like the cause.
fn unsatisfiable_note(proof: &Unsatisfiable, wording: &Wording<'_>, setup: &Setup) -> Note {
    let mut reason = proof.to_string();
    if let Some(needed) = proof.max_load.filter(|_| !proof.lacks_space) {
        reason.extend(too_low(wording.limits.max_loads, wording.cluster, needed).text);
    }
    let cause = short_location_as_cause(&setup.topology)
        .or_else(|| wrong_locations(proof, wording.cluster, setup));
    Note::new("", "the rules can't be satisfied").because(with_outage(reason, setup)).hints(cause)
}

/// A reason, after the services that are down. They may return, so that nothing has to be bought.
fn with_outage(reason: String, setup: &Setup) -> String {
    match down_text(&setup.topology) {
        Some(down) => format!("{down}. With the others, {reason}"),
        None => reason,
    }
}

/// Adds the remedies below the hints of a note. If the library has found none, a cluster lacks more
/// services than it plans with.
fn with_remedies(note: Note, remedies: Vec<Hint>) -> Note {
    if remedies.is_empty() {
        return note.hint("add services that can get replicas");
    }
    note.hints(remedies).with_best_hints(BEST_REMEDIES)
}

/// A hint if the locations may be the cause: they lack a part, or machines share one.
fn wrong_locations(proof: &Unsatisfiable, cluster: &Topology, setup: &Setup) -> Option<Hint> {
    let rules = proof.rules;
    // The services that lack a level are in a domain without a name.
    let Some(unnamed) = proof.domains.iter().find(|domain| domain.name == "-") else {
        return location_as_cause(cluster, rules);
    };
    let level = unnamed.level;

    // Bare host names tell which services share a host, so the guess can be checked.
    if level == Level::Host
        && let Some(on_hosts) = cluster.with_host_locations()
        && Shares::new(&on_hosts, setup.mapping.digits(), rules).is_err()
    {
        return location_as_cause(cluster, rules);
    }

    let mut remark = format!("services without a {level} count as one {level}");
    // The last remedy adds services.
    if let Some(completed) = with_own_domains(cluster)
        && let Some(lacking) = completed.remedies(rules).pop()
    {
        remark = format!("{remark}. Even with their {level}s, the cluster needs {lacking}");
    }
    Some(Hint::from(level_remedy(cluster, level)).with_remark(remark))
}
