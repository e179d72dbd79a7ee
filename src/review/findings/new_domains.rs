//! The domains that have tightened a default cap, so that a healthy mapping has become invalid.

use crate::check::{BreachKind, CheckOptions, DomainLoad};
use crate::cluster::{Level, Rules};
use crate::review::case::Case;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::{Shown, first_few};

impl Case<'_> {
    /// For a check: the nearly empty domains without which fewer bases would break the default caps.
    pub(super) fn new_domains(&self, review: &Review) -> Option<Drawback> {
        let check = &review.safety.check_after;
        // A domain whose services have new addresses is nearly empty too.
        let has_unlisted = check.loads().iter().any(|load| load.service.is_none());
        if !self.wish.is_check() || check.count(BreachKind::Crowded) == 0 || has_unlisted {
            return None;
        }
        let mut levels = Rules::CAPPED_LEVELS.into_iter();
        levels.find_map(|level| self.new_domains_at(level, review))
    }

    fn new_domains_at(&self, level: Level, review: &Review) -> Option<Drawback> {
        let check = &review.safety.check_after;
        // A mapping has no history. But a domain that has been in use has more than half of its share.
        let is_new = |domain: &&DomainLoad| {
            let load = domain.load + domain.unavailable;
            domain.name() != "-" && domain.band.is_some_and(|band| 2 * load < band.floor)
        };
        let new: Vec<_> = check.domain_loads(level).iter().filter(is_new).collect();
        let names: Vec<_> = new.iter().map(|domain| domain.name().to_owned()).collect();
        let cap = check.rules().cap(level);
        let without = review.target.drained(&self.select(&names));
        let rules = self.options.rules;
        if rules.in_force(&without, self.mapping.digits()).cap(level) <= cap {
            return None;
        }
        let earlier = self.mapping.check(&without, &CheckOptions::new(rules).examples(0));
        if earlier.count(BreachKind::Crowded) >= check.count(BreachKind::Crowded) {
            return None;
        }

        let (plural, is) = if names.len() == 1 { ("", "is") } else { ("s", "are") };
        let listed = first_few(names.iter().map(|name| Shown(name)), 2);
        let text = format!("with {level}{plural} {listed}, the default cap is {level}={cap}");
        let drain = Setting::Drain(names.clone());
        let is_empty = new.iter().all(|domain| domain.load == 0);
        let settings = if is_empty { vec![drain] } else { self.in_rebalance(drain) };
        let effect = format!("keeps the old cap until the {level}{plural} {is} ready");
        let note = Drawback::new(Concern::NewDomain, text).with_names(names);
        Some(note.with_proposals([Proposal::new(settings, effect)]))
    }
}
