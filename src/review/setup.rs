//! The entry points of a review: from a setup and a wish to the case that is planned and judged.

use std::collections::BTreeMap;

use super::case::{Case, Shared};
use super::guards::{Mistake, without_size};
use super::wish::Operation;
use super::{Drawback, Refusal, Review, Setting, Wish};
use crate::cluster::{Base, InputError, Tolerance, Topology};
use crate::files::{RulesFile, Setup};
use crate::mapping::{Naming, PrefixMapping};
use crate::operations::ReplaceError;
use crate::options::DeadBases;

impl RulesFile {
    /// Makes the first mapping for the JSON of a list of services, as `meta0 bootstrap --rules`
    /// does. It is [`Review::after`]. The [module](crate::review) has an example.
    ///
    /// # Errors
    ///
    /// A [`Refusal`] if an input is invalid, or if the cluster can't satisfy the rules.
    pub fn bootstrap(&self, services: &str) -> Result<Review, Box<Refusal>> {
        let cluster = self.read_cluster(services).map_err(Refusal::new)?;
        let setup =
            self.setup(&cluster, PrefixMapping::new(self.digits())).map_err(Refusal::new)?;
        setup.require_sizes().map_err(Refusal::new)?;
        setup.review(&Wish::bootstrap(0))
    }
}

impl Setup {
    /// The [mistakes](PrefixMapping::mistakes) that matter for a wish, and those of the wish itself.
    /// `resolved` is the wish with exact names.
    fn mistakes_for(&self, wish: &Wish, resolved: &Wish) -> Vec<Mistake> {
        let mut mistakes = if wish.is_bootstrap() {
            Vec::from_iter(Mistake::of_sizes(&self.topology, &self.options))
        } else {
            self.with_case(resolved.clone(), |case| self.suspicious_input(case))
        };

        let services = self.unlocated(resolved);
        mistakes.extend((!services.is_empty()).then_some(Mistake::NoLocation { services }));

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

    /// The services that can get replicas, and for which neither the list nor the rules have a whole location.
    fn unlocated(&self, wish: &Wish) -> Vec<String> {
        let lacks_location = self.stated.lacks_location();
        let lacking = self
            .topology
            .numbered()
            .filter(|(_, service)| service.is_open() && lacks_location(service));
        let mut lacking: BTreeMap<_, _> = lacking.collect();
        if !lacking.is_empty() {
            for name in [&self.options.drain, &self.options.hold, wish.leaving()].concat() {
                self.topology.select(&name).iter().for_each(|closed| _ = lacking.remove(closed));
            }
        }
        lacking.into_values().map(|service| service.address().to_owned()).collect()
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
                let joined = usize::from(self.options.rules.replicas()) + 1;
                let are_joined =
                    || *replicas == joined && self.mapping.rows().all(|row| row.len() <= joined);
                self.options.rules.get_replicas().is_some() || (self.run.is_some() && are_joined())
            }
            Mistake::StrayPrefixes { .. } => self.stated.digits.is_some(),
            // With as many services as replicas, all bases are alike for any digits.
            Mistake::FewerDigits { fits, .. } => self.stated.digits.is_some() && fits.get() == 0,
            _ => false,
        }
    }

    /// Plans as the command line does, and judges the plan. The [module](crate::review) has an
    /// example.
    ///
    /// This takes one plan and a few checks, and a few more plans for each drawback with
    /// [advice](Wish::without_advice).
    /// The plan has the name of the namespace, so a `Run` refuses it for any
    /// other. Dead bases are a mistake until the options say what to do. A rebalance leaves them out meanwhile,
    /// so that the other bases can be [repaired](Review::repair).
    ///
    /// # Errors
    ///
    /// A [`Refusal`] with the reason why there is no plan, and the changes that give one.
    pub fn review(&self, wish: &Wish) -> Result<Review, Box<Refusal>> {
        self.clone().applied().map_err(Refusal::new)?.review_applied(wish)
    }

    fn review_applied(&self, wish: &Wish) -> Result<Review, Box<Refusal>> {
        let resolved = self.resolve(wish);
        let mistakes = self.mistakes_for(wish, resolved.as_ref().unwrap_or(&Wish::default()));
        let has_dead_bases = |mistake: &Mistake| matches!(mistake, Mistake::DeadBases { .. });
        let result = match resolved {
            Ok(wish) if wish.is_check() && !mistakes.is_empty() => {
                self.check_as_most_bases(wish, &mistakes)
            }
            Ok(wish) if wish.is_rebalance() && mistakes.iter().any(has_dead_bases) => {
                let mut setup = self.clone();
                setup.options.dead = DeadBases::Leave;
                setup.review_resolved(wish)
            }
            Ok(wish) => self.review_resolved(wish),
            Err(error) => Err(Refusal::new(error)),
        };
        match result {
            Ok(review) => Ok(review.with_mistakes(&mistakes)),
            Err(refusal) => Err(Box::new(refusal.with_mistakes(&mistakes))),
        }
    }

    fn review_resolved(&self, wish: Wish) -> Result<Review, Box<Refusal>> {
        self.with_case(wish, |case| {
            let emptied = [case.wish.emptied(), &case.options.drain].concat();
            let location_warnings =
                &Drawback::of_locations_with(case.mapping, &case.topology, &emptied);
            Case { location_warnings, ..case.clone() }.review()
        })
    }

    /// The check with the digits and the replicas that most bases have, if the mistakes say that they
    /// contradict the defaults. A check changes nothing, and has to work when some bases are broken.
    fn check_as_most_bases(
        &self,
        check: Wish,
        mistakes: &[Mistake],
    ) -> Result<Review, Box<Refusal>> {
        let mut setup = self.clone();
        let mut taken_replicas = None;
        for mistake in mistakes {
            match *mistake {
                Mistake::StrayPrefixes { fits, .. } => {
                    setup.mapping = self.mapping.by_majority(fits);
                    let held = self.options.asked_holds().into_iter();
                    setup.options.retain_holds(|_| false);
                    let held = held.map(|base| Base::of(base.first_prefix(), fits));
                    setup.options = setup.options.hold_bases(held);
                }
                Mistake::OtherReplicas { replicas, .. } => {
                    let replicas = u16::try_from(replicas).unwrap_or(u16::MAX);
                    // The other rules may rule this number out.
                    if let Ok(rules) = self.options.rules.with_replicas(replicas) {
                        setup.options.rules = rules;
                        taken_replicas = Some(Setting::Replicas(replicas));
                    }
                }
                _ => {}
            }
        }

        // No plan is made from this number unless it is stated, so the advice states it.
        let mut review = setup.review_resolved(check)?;
        for advice in &mut review.advice {
            let settings = &mut advice.proposal.settings;
            *settings = Setting::merged(taken_replicas.as_slice(), settings);
        }
        Ok(review)
    }

    /// Fails if a service that can get replicas has no size in its list.
    pub(crate) fn require_sizes(&self) -> Result<(), InputError> {
        match without_size(&self.topology, &self.options).first() {
            Some((_, error)) => Err(error.about_size()),
            None => Ok(()),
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
        // A repair can't wait for their locations, and must not use them.
        if !wish.is_check() {
            options.hold.extend(self.unlocated(&wish));
        }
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
            has_lapsed: !self.lapsed.is_empty(),
            run: self.run.clone(),
            ..Shared::default()
        };
        work(&Case {
            mapping: &self.mapping.resolved(&self.topology),
            shared: &shared,
            topology: topology.into(),
            options,
            wish,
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
