//! The entry points of a review: from a setup and a wish to the case that is planned and judged.

use super::case::{Case, Shared};
use super::guards::Mistake;
use super::wish::Operation;
use super::{Drawback, Refusal, Review, Wish};
use crate::cluster::{InputError, Tolerance, Topology};
use crate::files::{RulesFile, Setup};
use crate::mapping::{Naming, PrefixMapping};
use crate::operations::ReplaceError;

impl RulesFile {
    /// Makes the first mapping for the JSON of a list of services, as `meta0 bootstrap --rules`
    /// does. It is [`Review::after`]. The [module](crate::review) has an example.
    ///
    /// # Errors
    ///
    /// A [`Refusal`] if an input is invalid, or if the cluster can't satisfy the rules.
    pub fn bootstrap(&self, services: &str) -> Result<Review, Box<Refusal>> {
        let mut file = self.clone();
        let cluster = file.read_cluster(services).map_err(Refusal::new)?;
        let empty = PrefixMapping::new(self.digits());
        let setup = file.setup(&cluster, services, empty).map_err(Refusal::new)?;
        setup.review(&Wish::bootstrap(0))
    }
}

impl Setup {
    /// The [mistakes](PrefixMapping::mistakes) that matter for a wish, and those of the wish itself.
    fn mistakes_for(&self, wish: &Wish) -> Vec<Mistake> {
        let mut mistakes = Vec::new();
        if !wish.is_bootstrap() {
            // The review reports a wrong name as an error.
            let resolved = self.resolve(wish).unwrap_or_default();
            mistakes = self.with_case(resolved, |case| self.suspicious_input(case));
        }

        let mut ignored = wish.ignored_settings();
        if ignores_limits(wish) {
            if self.options.max_moves.is_some() {
                ignored.push("max_moves");
            }
            if self.options.max_moves_per_base.is_some() {
                ignored.push("max_moves_per_base");
            }
        }
        mistakes.extend(ignored.into_iter().map(|setting| Mistake::IgnoredSetting { setting }));
        mistakes
    }

    fn suspicious_input(&self, case: &Case<'_>) -> Vec<Mistake> {
        let may_change = case.may_change();
        let held = self.options.asked_holds();
        // A leaving service is no mistake if the list lacks it.
        let mut options = case.options.clone().drain(case.wish.leaving());
        // A dead base is no mistake if it stays as it is anyway.
        options.hold_bases = case.mapping.dead_bases(&case.topology);
        options.immovable_bases.clear();
        options.hold_bases.retain(|base| held.contains(base) || !may_change(base));

        let mut mistakes = case.mapping.mistakes(&case.topology, &options);
        mistakes.retain(|mistake| !self.explains(mistake));
        if case.wish.is_decommission()
            && let Some(base) = held.into_iter().find(may_change)
        {
            mistakes.push(Mistake::HeldBase { base });
        }
        mistakes
    }

    /// Whether the setup shows that one of the [mistakes](PrefixMapping::mistakes) of its mapping is
    /// meant, as when it states another number of replicas. A review leaves such mistakes out.
    #[must_use]
    pub fn explains(&self, mistake: &Mistake) -> bool {
        match mistake {
            Mistake::OtherReplicas { replicas, .. } => {
                // A half-changed base has one replica more.
                let is_joined = *replicas == usize::from(self.options.rules.replicas()) + 1;
                self.states_replicas || (is_joined && self.run.is_some())
            }
            // With as many services as replicas, all bases are alike for any digits.
            Mistake::FewerDigits { fits, .. } => self.states_digits && fits.get() == 0,
            _ => false,
        }
    }

    /// Plans as the command line does, and judges the plan. The [module](crate::review) has an
    /// example.
    ///
    /// This takes one plan and a few checks, and a few more plans for each drawback with advice.
    /// The plan has the name of the namespace, so a [`Run`](crate::run::Run) refuses it for any
    /// other.
    ///
    /// # Errors
    ///
    /// A [`Refusal`] with the reason why there is no plan, and the changes that give one.
    pub fn review(&self, wish: &Wish) -> Result<Review, Box<Refusal>> {
        let setup = self.weighed().map_err(Refusal::new)?;
        let mistakes = setup.mistakes_for(wish);
        let result = match setup.resolve(wish) {
            Ok(wish) => setup.with_case(wish, |case| {
                let emptied = [case.wish.emptied(), &case.options.drain].concat();
                let location_warnings =
                    &Drawback::of_locations_beside(case.mapping, &case.topology, &emptied);
                Case { location_warnings, ..case.clone() }.review()
            }),
            Err(error) => Err(Refusal::new(error)),
        };
        match result {
            Ok(review) => Ok(review.with_mistakes(&mistakes)),
            Err(refusal) => Err(Box::new(refusal.with_mistakes(&mistakes))),
        }
    }

    /// A review without mistakes, advice, the warnings about locations, and the drawbacks that don't
    /// affect the verdict. The wish must have exact names.
    pub(crate) fn settle(&self, wish: &Wish) -> Result<Review, ReplaceError> {
        self.with_case(wish.clone(), |case| case.settle().map(Review::ranked))
    }

    /// Derives the case of a wish with exact names from the current fields, and passes it to
    /// `work`.
    fn with_case<T>(&self, wish: Wish, work: impl FnOnce(&Case<'_>) -> T) -> T {
        let mut options = self.current_options();
        if ignores_limits(&wish) {
            options.max_moves = None;
            options.max_moves_per_base = None;
        }
        if wish.is_bootstrap() {
            options.tolerance = Tolerance::ZERO;
            options.retain_holds(|_| false);
        }

        let topology = self.topology_for(&wish);
        let mut heirs = Vec::new();
        for (listed, weighted) in self.topology.services().iter().zip(topology.services()) {
            if listed.weight() != weighted.weight() {
                heirs.push(listed.clone());
            }
        }
        let shared = Shared {
            heirs,
            namespace: self.namespace.clone(),
            gone: self.gone.clone(),
            run: self.run.clone(),
            ..Shared::default()
        };
        work(&Case {
            mapping: &self.mapping.resolved(&self.topology),
            shared: &shared,
            topology: topology.into(),
            options,
            wish,
            states_replicas: self.states_replicas,
            needs_unlocking: false,
            location_warnings: &[],
        })
    }

    /// The topology in which the new services of a wish have inherited their weights.
    fn topology_for(&self, wish: &Wish) -> Topology {
        let mut topology = self.topology.clone();
        for (old, new) in wish.leaving().iter().zip(wish.joining()) {
            let old_services = self.topology.select(old);
            let new_services = self.topology.select(new);
            topology = topology.with_inherited_weights(&old_services, &new_services);
        }
        topology
    }

    /// The wish with exact names. Fails if it doesn't fit the mapping or the cluster.
    fn resolve(&self, wish: &Wish) -> Result<Wish, InputError> {
        if wish.is_bootstrap() && self.mapping.missing_bases().count() < self.mapping.num_bases() {
            let error = InputError::new("a bootstrap needs an empty mapping");
            return Err(error.with_hint("a rebalance changes a mapping").under("mapping"));
        }
        wish.resolved(Naming { cluster: &self.topology, mapping: Some(&self.mapping) })
    }
}

/// Whether an operation makes all its moves, whatever the limits are. A replacement rejects limits.
const fn ignores_limits(wish: &Wish) -> bool {
    matches!(wish.operation, Operation::Bootstrap { .. } | Operation::Decommission { .. })
}
