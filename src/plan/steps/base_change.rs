//! The requests with which one wave changes one base.
//!
//! These orders of requests work on a running namespace. An election reads the peers of a base from
//! the base itself, so the new peers are set before the old ones leave the election. Only an
//! elected master can set them. So a base without a quorum is copied first: the new replica is one
//! more voter, and the first candidate for master.

use super::requests::Requests;
use super::step::Step;
use crate::nouns::Base;
use crate::plan::senders::spread;

/// How the replicas of a base change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Way {
    /// The base has a quorum.
    Elected,
    /// The replicas that are up can elect a master together with a new replica.
    Restored,
    /// No replica is up, so the new ones start empty.
    Emptied,
    /// The base has no replicas. The new services create it when something is written to it.
    Missing,
}

/// The change that a wave makes to a base.
pub(super) struct BaseChange {
    pub(super) base: Base,
    pub(super) way: Way,
    /// The services of the base before the change, ascending.
    pub(super) old: Vec<usize>,
    /// The services of the base after the change.
    pub(super) new: Vec<usize>,
    /// The services that need a request to load the base after the link.
    pub(super) loaders: Vec<usize>,
    /// Whether new services need a copy, and old ones have a copy to remove.
    pub(super) has_copies: bool,
}

impl BaseChange {
    /// Splits a change in which a majority of the replicas leaves. The returned change removes them
    /// later: until the next election, they alone may have what clients wrote after the copy.
    pub(super) fn split_off(&mut self) -> Option<Self> {
        let is_majority = self.removed().len() > self.old.len() / 2;
        if self.way != Way::Elected || !self.has_copies || !is_majority {
            return None;
        }
        let mut all = self.all();
        all.sort_unstable();
        let new = std::mem::replace(&mut self.new, all.clone());
        let (old, loaders) = (all, Vec::new());
        Some(Self { base: self.base, way: self.way, old, new, loaders, has_copies: true })
    }

    /// The steps before meta0 knows the new services.
    pub(super) fn before_link(&self, requests: &Requests) -> Vec<Step> {
        let peers = (self.way == Way::Elected).then(|| requests.set_peers(self.base, &self.new));
        let sources = self.sources(requests);
        let copies = match self.way {
            Way::Elected | Way::Restored if self.has_copies => self.added(),
            _ => Vec::new(),
        };
        let copies =
            copies.into_iter().map(|newcomer| requests.copy(self.base, &sources, newcomer));
        peers.into_iter().chain(copies).collect()
    }

    /// The steps after meta0 and the proxies know the new services.
    pub(super) fn after_link(&self, requests: &Requests) -> Vec<Step> {
        let base = self.base;
        let loads = self.loaders.iter().map(|&service| requests.load(base, service));
        match self.way {
            Way::Elected if self.old == self.new => Vec::new(),
            Way::Elected => self.elect(requests, loads.collect()),
            Way::Restored => {
                let mut steps = self.restore(requests);
                steps.extend(self.elect(requests, Vec::new()));
                steps
            }
            Way::Emptied => {
                let status = requests.status(base, &self.new, 0);
                loads.chain([status, requests.set_peers(base, &self.new)]).collect()
            }
            Way::Missing => loads.collect(),
        }
    }

    /// Starts an election among the new peers, with the steps `loads` in between.
    fn elect(&self, requests: &Requests, loads: Vec<Step>) -> Vec<Step> {
        let mut steps = vec![requests.leave(self.base, &self.all())];
        steps.extend(loads);
        if self.has_copies {
            let removed = self.removed();
            steps.extend(removed.iter().map(|&former| requests.remove(self.base, former)));
        }
        steps.push(requests.status(self.base, &self.new, steps.len()));
        steps
    }

    /// Makes a new replica the master, so that it can set the peers.
    fn restore(&self, requests: &Requests) -> Vec<Step> {
        let base = self.base;
        let all = self.added().into_iter().chain(self.old.iter().copied());
        let voters: Vec<_> = all.filter(|&service| requests.is_up(service)).collect();
        // Twice, since a client's request may have started an election in between.
        let leaves = voters.iter().chain(&voters);
        let mut steps: Vec<_> = leaves.map(|&voter| requests.leave(base, &[voter])).collect();
        for (place, &voter) in voters.iter().enumerate() {
            steps.push(requests.role(base, voter, place == 0, steps.len()));
        }
        steps.push(requests.set_peers(base, &self.new));
        steps
    }

    /// The services that hold the base before or after. New ones come last. If one of them is the
    /// master, the others have a master until they have left.
    fn all(&self) -> Vec<usize> {
        [&*self.old, &self.added()].concat()
    }

    /// The services that hold the base only after the change.
    pub(super) fn added(&self) -> Vec<usize> {
        without(&self.new, &self.old)
    }

    /// The services that hold the base only before the change.
    fn removed(&self) -> Vec<usize> {
        without(&self.old, &self.new)
    }

    /// The services to copy the base from: first those that lose it.
    fn sources(&self, requests: &Requests) -> Vec<usize> {
        let mut sources = self.removed();
        let mut stay = without(&self.old, &sources);
        stay.retain(|&service| requests.is_up(service));
        spread(&mut stay, self.base);
        sources.retain(|&service| requests.is_up(service));
        sources.extend(stay);
        sources
    }
}

/// The services of `row` that are not in `other`.
pub(super) fn without(row: &[usize], other: &[usize]) -> Vec<usize> {
    row.iter().copied().filter(|service| !other.contains(service)).collect()
}
