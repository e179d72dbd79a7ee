use std::collections::BTreeMap;
use std::error::Error;

use meta0::files::RulesFile;
use meta0::review::{Advice, Review, Wish};
use meta0::{PrefixMapping, Service, Topology};

pub struct Controller {
    /// All that people have decided. It can be empty.
    pub rules: RulesFile,
    pub mapping: PrefixMapping,
    pub max_moves: usize,
    /// The number of steps for which a service that is down may still return.
    pub grace: u32,
    /// The last review, if it has an objection. A person has to read it.
    pub question: Option<Review>,
    steps_down: BTreeMap<String, u32>,
}

impl Controller {
    pub fn new(mapping: PrefixMapping) -> Self {
        let (rules, steps_down) = Default::default();
        Self { rules, mapping, max_moves: 5, grace: 2, question: None, steps_down }
    }

    /// Takes one step, and returns its number of moves.
    pub fn step(&mut self, cluster: &Topology) -> Result<usize, Box<dyn Error>> {
        let down = cluster.services().iter().filter(|service| !service.is_up());
        let steps = |name: &str| self.steps_down.get(name).map_or(1, |steps| steps + 1);
        self.steps_down =
            down.map(Service::address).map(|name| (name.into(), steps(name))).collect();
        let rebooting = self.steps_down.iter().filter(|&(_, &steps)| steps <= self.grace);

        let mut setup = self.rules.setup(cluster, self.mapping.clone())?;
        setup.options =
            setup.options.hold(rebooting.map(|(name, _)| name)).max_moves(self.max_moves);
        let review = setup.review(&Wish::rebalance())?;
        let mut moves = 0;
        if let Ok(plan) = review.next_step() {
            // On a real cluster, run the plan here, and then read the mapping again.
            self.mapping = setup.mapping.apply(plan)?;
            moves = plan.moves();
        }
        self.question = review.objection().map(|_| review);
        Ok(moves)
    }

    /// Stores the advice that a person has chosen. Returns whether rules can say all of it.
    pub fn follow(&mut self, advice: &Advice) -> bool {
        self.rules.follow(advice).is_empty()
    }
}
