//! One input of a review, and the same input with other settings.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeSet;
use std::num::NonZeroU16;
use std::rc::Rc;

use super::guards::Exposure;
use super::setting::Setting;
use super::wish::{Operation, Wish};
use crate::check::{CheckReport, ServiceLoad};
use crate::cluster::{Base, Level, Service, ServiceIndex, Topology};
use crate::files::SeenRun;
use crate::mapping::PrefixMapping;
use crate::operations::ReplaceError;
use crate::options::{RebalanceOptions, Strategy};
use crate::plan::Plan;

/// An input with exact names.
#[derive(Debug, Clone)]
pub(super) struct Case<'a> {
    pub(super) mapping: &'a PrefixMapping,
    pub(super) shared: &'a Shared,
    pub(super) topology: Rc<Topology>,
    pub(super) options: RebalanceOptions,
    pub(super) wish: Wish,
    pub(super) states_replicas: bool,
    /// Whether the topology takes locked services as unlocked.
    pub(super) needs_unlocking: bool,
}

/// What a case has in common with all its alternatives.
#[derive(Debug, Default)]
pub(super) struct Shared {
    /// The services that inherit a weight in a replacement, as the setup has them.
    pub(super) heirs: Vec<Service>,
    pub(super) namespace: String,
    pub(super) run: Option<SeenRun>,
    /// The effects of losses before any plan.
    pub(super) exposure: OnceCell<Exposure>,
    /// The search for a safer plan and the advice ask for the same plans.
    pub(super) plans: RefCell<Vec<(PlanInput, Result<Plan, ReplaceError>)>>,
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

    fn set(&mut self, setting: &Setting) -> Option<()> {
        let Self { topology, options, wish, shared, .. } = self;
        let rules = &mut options.rules;
        match setting {
            Setting::Rebalance(drained) => {
                options.drain.retain(|name| !drained.contains(name));
                options.drain.extend_from_slice(drained);
                *wish = Wish::rebalance().keep_tolerance(wish.keeps_tolerance);
                // Only a replacement passes weights on.
                for listed in &shared.heirs {
                    let heir = Vec::from_iter(topology.find(listed.address()));
                    *topology = topology
                        .with_each(&heir, |heir| heir.with_default_weight(listed.weight()))
                        .into();
                }
            }
            Setting::Hold(names) => options.hold.extend_from_slice(names),
            Setting::NoHold => options.hold.clear(),
            Setting::AtMost(levels, domains) => {
                for level in Level::ALL {
                    let cap = levels.get(&level).copied().unwrap_or(u16::MAX);
                    *rules = rules.at_most(level, cap).ok()?;
                }
                let caps = domains.iter();
                let caps = caps.filter_map(|(name, &cap)| Some((name, NonZeroU16::new(cap)?)));
                *topology = topology.with_at_most(caps).ok()?.into();
            }
            Setting::Spread(spread) => *rules = rules.spread(*spread),
            Setting::MinDist(min_dist) => *rules = rules.min_dist(*min_dist),
            Setting::Level(Some(level)) => *rules = rules.level(*level),
            Setting::Level(None) => *rules = rules.cluster_level(),
            Setting::Degradation(lost) => *rules = rules.degradation(*lost).ok()?,
            Setting::Replicas(replicas) => {
                *rules = rules.with_replicas(*replicas).ok()?;
                self.states_replicas = true;
            }
            Setting::MaxLoad(least) => *topology = topology.with_max_loads_raised(*least).into(),
            Setting::MaxMoves(most) => options.max_moves = Some(*most),
            Setting::MaxMovesPerBase(most) => options.max_moves_per_base = Some(*most),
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
            Setting::DropTolerance => wish.keeps_tolerance = false,
            Setting::Unlock => {
                let unlock = |service: Service| service.with_put_locked(false);
                *topology = topology.with_each(topology.by_location(), unlock).into();
            }
            Setting::UnlockScore(names) => {
                let unlock = |service: Service| service.with_score(Service::DEFAULT_SCORE);
                *topology = topology.with_each(&topology.select_all(names).ok()?, unlock).into();
            }
            Setting::Add(additions) => *topology = topology.with_additions(additions)?.into(),
        }
        Some(())
    }

    /// The effects of losses before any plan. No setting changes them.
    pub(super) fn exposure(&self) -> &Exposure {
        self.shared.exposure.get_or_init(|| Exposure::new(self.mapping, &self.topology))
    }

    /// The caps of this case, as a setting.
    pub(super) fn caps(&self) -> Setting {
        Setting::caps(self.options.rules, &self.topology)
    }

    /// The rebalance that empties the same services, unless the wish repairs and balances anyway.
    pub(super) fn as_rebalance(&self) -> Option<Setting> {
        if self.wish.is_check() {
            return Some(Setting::Rebalance(Vec::new()));
        }
        let mut names = self.wish.leaving().to_vec();
        names.retain(|name| !self.options.drain.contains(name));
        names.extend_from_slice(&self.options.drain);
        (self.wish.moves_nothing_else() && self.wish.bases.is_none())
            .then_some(Setting::Rebalance(names))
    }

    /// The names of the services that the wish takes replicas from, and of the drained ones.
    pub(super) fn leaving(&self) -> Vec<String> {
        [self.wish.leaving(), &self.options.drain].concat()
    }

    /// The topology in which the services that may get no replicas are unavailable. Other operations
    /// than a bootstrap count the replicas on held services, so these stay available.
    pub(super) fn open_topology(&self) -> Topology {
        let mut closed = self.select(&[self.wish.emptied(), &self.options.drain].concat());
        if self.wish.is_bootstrap() {
            closed.extend(self.select(&self.options.hold));
            closed.extend(self.topology.put_locked());
        }
        self.topology.drained(&closed)
    }

    /// Tells whether the wish may change a base.
    pub(super) fn may_change(&self) -> impl Fn(&Base) -> bool {
        let leaving = self.addresses(self.wish.leaving());
        let named = self.wish.bases.as_ref().map(BTreeSet::from_iter);
        move |base| {
            if !self.wish.is_decommission() {
                return true;
            }
            let is_named = named.as_ref().is_none_or(|named| named.contains(base));
            is_named && self.mapping.services_of(*base).any(|name| leaving.contains(name))
        }
    }

    /// The largest domains down to a level that are down, and neither held nor drained.
    pub(super) fn down_domains(&self, finest: Level) -> Vec<String> {
        let topology = &*self.topology;
        let excepted = [self.leaving(), self.options.hold.clone()].concat();
        let mut taken = BTreeSet::from_iter(self.select(&excepted));
        let mut names = Vec::new();
        for &level in &Level::ALL[..=finest.index()] {
            for domain in topology.domains(level).iter().filter(|domain| domain.name() != "-") {
                let members = topology.members(domain);
                let is_down = |member| !topology.at(member).is_up() && !taken.contains(&member);
                if members.iter().copied().all(is_down) {
                    taken.extend(members);
                    names.push(domain.name().to_owned());
                }
            }
        }
        names
    }

    pub(super) fn select(&self, names: &[String]) -> Vec<ServiceIndex> {
        names.iter().flat_map(|name| self.topology.select(name)).collect()
    }

    /// The names that the mapping can have for some services, listed or not.
    pub(super) fn addresses<'n>(&'n self, names: &'n [String]) -> BTreeSet<&'n str> {
        let listed = self.select(names).into_iter();
        let listed = listed.map(|service| self.topology.at(service).address());
        listed.chain(names.iter().map(String::as_str)).collect()
    }

    /// The number of replicas on some services.
    pub(super) fn load(&self, check: &CheckReport, names: &[String]) -> u64 {
        let names = self.addresses(names);
        let loads = check.loads().iter().filter(|load| names.contains(load.name()));
        loads.map(ServiceLoad::load).sum()
    }

    pub(super) const fn is_limited(&self) -> bool {
        self.options.max_moves.is_some() || self.options.max_moves_per_base.is_some()
    }

    /// Whether services or bases keep their replicas.
    pub(super) fn has_holds(&self) -> bool {
        let RebalanceOptions { hold, hold_bases, .. } = &self.options;
        !hold.is_empty() || !hold_bases.is_empty() || self.topology.put_locked().next().is_some()
    }
}
