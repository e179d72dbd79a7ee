//! One input of a review, and the same input with other settings.

use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU16;
use std::rc::Rc;

use super::drawback::Drawback;
use super::guards::Exposure;
use super::setting::Setting;
use super::wish::{Operation, Wish};
use crate::check::CheckReport;
use crate::cluster::{Base, Level, Rules, Service, ServiceIndex, Topology};
use crate::files::SeenRun;
use crate::mapping::PrefixMapping;
use crate::operations::ReplaceError;
use crate::options::{RebalanceOptions, Strategy};
use crate::placement::RulesInForce;
use crate::plan::Plan;

/// The input of a review. All its names of services are exact.
#[derive(Debug, Clone)]
pub(super) struct Case<'a> {
    pub(super) mapping: &'a PrefixMapping,
    pub(super) shared: &'a Shared,
    pub(super) topology: Rc<Topology>,
    pub(super) options: RebalanceOptions,
    pub(super) wish: Wish,
    /// Whether the topology takes locked services as unlocked.
    pub(super) needs_unlocking: bool,
    /// The warnings about the locations of the input. Those of advised services can't be a slip.
    pub(super) location_warnings: &'a [Drawback],
}

/// What a case has in common with all its alternatives.
#[derive(Debug, Default)]
pub(super) struct Shared {
    /// The services that inherit a weight in a replacement, as the setup has them.
    pub(super) heirs: Vec<Service>,
    pub(super) namespace: Option<String>,
    /// The names in the rules file that match no service.
    pub(super) gone: Vec<String>,
    /// Whether a hold or a maximum load is among them.
    pub(super) has_lapsed: bool,
    pub(super) run: Option<SeenRun>,
    /// The effects of losses before any plan.
    pub(super) exposure: OnceCell<Exposure>,
    /// The plans so far. Several findings and their advice ask for the same plans.
    pub(super) plans: RefCell<Vec<CachedPlan>>,
}

/// The result of a plain operation, with its input.
#[derive(Debug)]
pub(super) struct CachedPlan {
    pub(super) input: PlanInput,
    pub(super) result: Result<Plan, ReplaceError>,
}

/// All that a plain operation depends on, except the mapping.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct PlanInput {
    pub(super) options: RebalanceOptions,
    pub(super) wish: Wish,
    pub(super) topology: Rc<Topology>,
}

impl Case<'_> {
    /// The same input with other settings. `None` if they contradict the rules.
    pub(super) fn with(&self, settings: &[Setting]) -> Option<Self> {
        let mut case = self.clone();
        for setting in settings {
            case.set(setting)?;
            case.needs_unlocking |= setting.unlocks();
        }
        Some(case)
    }

    /// Applies one setting. `None` if it contradicts the rules.
    fn set(&mut self, setting: &Setting) -> Option<()> {
        let Self { mapping, topology, options, wish, .. } = self;
        let rules = &mut options.rules;
        match setting {
            Setting::Rebalance(drained) => self.switch_to_rebalance(drained),
            Setting::Hold(names) => options.hold.extend_from_slice(names),
            Setting::NoHold => options.hold.clear(),
            Setting::Drain(names) => options.drain.extend_from_slice(names),
            Setting::AtMost(levels, domains) => self.set_caps(levels, domains)?,
            Setting::Spread(spread) => *rules = rules.spread(*spread),
            Setting::MinDist(min_dist) => *rules = rules.min_dist(*min_dist),

            Setting::ClusterLevel => *rules = rules.cluster_level(),
            Setting::Degradation(lost) => *rules = rules.degradation(*lost).ok()?,
            Setting::Replicas(replicas) => *rules = rules.with_replicas(*replicas).ok()?,
            Setting::MaxLoad(load) => {
                *topology = topology.with_stated_max_loads_raised(*load).into();
            }
            Setting::Open(loads) => {
                let disks = topology.select_all(loads.keys()).ok()?;
                let open = |disk: Service| {
                    let max_load = loads.get(disk.address()).copied();
                    disk.with_max_load(max_load)
                };
                *topology = topology.with_each(&disks, open).into();
            }
            Setting::MaxMoves(moves) => options.max_moves = Some(*moves),
            Setting::MaxMovesPerBase(moves) => options.max_moves_per_base = Some(*moves),
            Setting::NoLimit => {
                options.max_moves = None;
                options.max_moves_per_base = None;
            }
            Setting::Only(value) => {
                if let Operation::Replace { only, .. } = &mut wish.operation {
                    *only = *value;
                }
            }
            Setting::Optimal => wish.strategy = Strategy::Optimal,
            Setting::Unlock => {
                let unlock = |service: Service| service.with_put_locked(false);
                *topology = topology.with_each(topology.by_location(), unlock).into();
            }
            Setting::UnlockScore(names) => {
                let unlock = |service: Service| service.with_score(Service::DEFAULT_SCORE);
                let locked = topology.select_all(names).ok()?;
                *topology = topology.with_each(&locked, unlock).into();
            }
            Setting::Add(additions) => {
                *topology = topology.with_additions(additions)?.with_space_for(mapping).into();
            }
        }
        Some(())
    }

    /// Replaces the wish by a rebalance that also drains the services `drained`.
    fn switch_to_rebalance(&mut self, drained: &[String]) {
        let named = BTreeSet::from_iter(drained);
        self.options.drain.retain(|name| !named.contains(name));
        self.options.drain.extend_from_slice(drained);
        self.wish = Wish::rebalance();

        // Only a replacement passes weights on, so the heirs get their listed weights back.
        for listed in &self.shared.heirs {
            let Some(heir) = self.topology.find(listed.address()) else { continue };
            let restore = |service: Service| service.with_weight_of(listed);
            self.topology = self.topology.with_each(&[heir], restore).into();
        }
    }

    /// Sets some caps of levels and of single domains. `None` if a cap is invalid.
    fn set_caps(
        &mut self,
        levels: &BTreeMap<Level, Option<u16>>,
        domains: &BTreeMap<String, u16>,
    ) -> Option<()> {
        let rules = &mut self.options.rules;
        for (&level, &cap) in levels {
            *rules = match cap {
                Some(cap) => rules.at_most(level, cap).ok()?,
                None => rules.default_cap(level),
            };
        }
        let mut caps = self.topology.named_caps().clone();
        for (name, &cap) in domains {
            caps.insert(name.as_str().into(), NonZeroU16::new(cap)?);
        }
        self.topology = (*self.topology).clone().with_named_caps(caps).into();
        Some(())
    }

    /// The effects of losses before any plan. No setting changes them.
    pub(super) fn exposure(&self) -> &Exposure {
        self.shared.exposure.get_or_init(|| Exposure::new(self.mapping, &self.topology))
    }

    /// Some rules with the default caps of this case.
    pub(super) fn in_force(&self, rules: Rules) -> RulesInForce {
        self.mapping
            .rules_in_force(&self.open_topology(), &self.options.clone().rules(rules.pinned()))
    }

    /// The rebalance that empties the same services, unless the wish repairs and balances anyway.
    pub(super) fn as_rebalance(&self) -> Option<Setting> {
        if self.wish.is_check() {
            return Some(Setting::Rebalance(Vec::new()));
        }
        // A rebalance can't empty services of only some bases.
        if !self.wish.moves_nothing_else() || self.wish.bases.is_some() {
            return None;
        }
        let mut names = self.wish.leaving().to_vec();
        let drained = BTreeSet::from_iter(&self.options.drain);
        names.retain(|name| !drained.contains(name));
        names.extend_from_slice(&self.options.drain);
        Some(Setting::Rebalance(names))
    }

    /// A setting, after the [change to a rebalance](Self::as_rebalance) if the wish needs one.
    pub(super) fn in_rebalance(&self, setting: Setting) -> Vec<Setting> {
        match self.as_rebalance() {
            Some(rebalance) => vec![rebalance, setting],
            None => vec![setting],
        }
    }

    /// The names of the services that the wish takes replicas from, and of the drained ones.
    pub(super) fn leaving(&self) -> Vec<String> {
        [self.wish.leaving(), &self.options.drain].concat()
    }

    /// The names of the [leaving](Self::leaving) services, and of the held services.
    pub(super) fn leaving_or_held(&self) -> Vec<String> {
        [self.wish.leaving(), &self.options.drain, &self.options.hold].concat()
    }

    /// The topology in which the services that may get no replicas are unavailable. Held services
    /// stay available, since their replicas count. Exception: they have none in a bootstrap.
    pub(super) fn open_topology(&self) -> Topology {
        let mut closed = self.select(&[self.wish.emptied(), &self.options.drain].concat());
        if self.wish.is_bootstrap() {
            closed.extend(self.select(&self.options.hold));
        }
        self.topology.drained(&closed)
    }

    /// Tells whether the wish may change a base.
    pub(super) fn may_change(&self) -> impl Fn(&Base) -> bool {
        let leaving = self.addresses(self.wish.leaving());
        let named_bases = self.wish.bases.as_ref().map(BTreeSet::from_iter);
        move |base| {
            if !self.wish.is_decommission() {
                return true;
            }
            let is_named = named_bases.as_ref().is_none_or(|bases| bases.contains(base));
            is_named && self.mapping.services_of(*base).any(|name| leaving.contains(name))
        }
    }

    /// The domains whose services are all down, and neither held nor leaving. Looks at the levels
    /// from sites to `finest`, and leaves out the parts of a domain that it names.
    pub(super) fn down_domains(&self, finest: Level) -> Vec<String> {
        let topology = &*self.topology;
        let mut excluded = BTreeSet::from_iter(self.select(&self.leaving_or_held()));
        let mut names = Vec::new();
        for &level in &Level::ALL[..=finest.index()] {
            // The services that lack this level share the domain "-", which can't be named.
            for domain in topology.domains(level).iter().filter(|domain| domain.name() != "-") {
                let members = topology.members(domain);
                let is_down = |member| !topology.at(member).is_up() && !excluded.contains(&member);
                if members.iter().copied().all(is_down) {
                    excluded.extend(members);
                    names.push(domain.name().to_owned());
                }
            }
        }
        names
    }

    /// Fewer names for the same services: whole sites, racks and hosts, and then the other names.
    pub(super) fn whole_domains(&self, names: &[String]) -> Vec<String> {
        let topology = &*self.topology;
        let mut left = BTreeSet::from_iter(self.select(names));
        let mut short = Vec::new();
        for domain in Rules::CAPPED_LEVELS.into_iter().flat_map(|level| topology.domains(level)) {
            let members = topology.members(domain);
            // A service can have the name of a domain, which is then ambiguous.
            let has_name = domain.name() != "-" && topology.find(domain.name()).is_none();
            if has_name && members.len() > 1 && members.iter().all(|member| left.contains(member)) {
                for member in members {
                    left.remove(member);
                }
                short.push(domain.name().to_owned());
            }
        }
        let is_left = |name: &&String| topology.find(name).is_none_or(|at| left.contains(&at));
        short.extend(names.iter().filter(is_left).cloned());
        short
    }

    /// The listed services that some names stand for.
    pub(super) fn select(&self, names: &[String]) -> Vec<ServiceIndex> {
        names.iter().flat_map(|name| self.topology.select(name)).collect()
    }

    /// The names that the mapping can have for some services, listed or not.
    pub(super) fn addresses<'n>(&'n self, names: &'n [String]) -> BTreeSet<&'n str> {
        let listed = self.select(names);
        let addresses = listed.into_iter().map(|service| self.topology.at(service).address());
        addresses.chain(names.iter().map(String::as_str)).collect()
    }

    /// The number of replicas on some services.
    pub(super) fn load(&self, check: &CheckReport, names: &[String]) -> u64 {
        let addresses = self.addresses(names);
        let loads = check.loads().iter().filter(|load| addresses.contains(&load.name()));
        loads.map(|load| load.load).sum()
    }

    pub(super) const fn is_limited(&self) -> bool {
        self.options.max_moves.is_some() || self.options.max_moves_per_base.is_some()
    }

    pub(super) fn has_stated_max_loads(&self) -> bool {
        self.topology.services().iter().any(|service| service.max_load().is_some())
    }

    /// The plan with the name of its namespace, and with the size of a base.
    pub(super) fn labelled(&self, plan: Plan) -> Plan {
        let plan = plan.with_base_size(self.topology.base_size());
        match &self.shared.namespace {
            Some(name) => plan.with_namespace(name),
            None => plan,
        }
    }

    /// Whether services or bases keep their replicas.
    pub(super) fn has_holds(&self) -> bool {
        let RebalanceOptions { hold, hold_bases, .. } = &self.options;
        !hold.is_empty() || !hold_bases.is_empty() || self.topology.has_closed()
    }
}
