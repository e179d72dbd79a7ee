//! `explain_load` agrees with a check of the mapping, with a recount of its bases, and with the
//! fair shares.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::questions::{ExplainedLoad, Portion};
use meta0::reports::{Ratio, Shares};
use meta0::{CheckOptions, Level, PrefixMapping};

use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::notation::rebalancing;
use crate::{domains, figures};

#[test]
fn the_load_of_a_service_is_that_of_a_recount() {
    for_all(400, satisfiable(Size::SMALL).with_rare(&[4, 12]), |instance, _| {
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let options = rebalancing(*rules).tolerance(*tolerance);
        let mapping = &mapping.resolve(topology);
        let report = mapping.check(topology, &CheckOptions::new(*rules).tolerance(*tolerance));
        for load in report.loads() {
            let service = load.name();
            let explained = mapping.explain_load(topology, service, &options).unwrap();
            assert_eq!(explained.bases, mapping.managed_bases(service).collect_vec());
            assert_eq!(explained.band, load.band);

            assert_partners_share_the_bases(&explained, service, mapping);
            assert_portions_lead_to_the_share(&explained);
            for portion in explained.portions {
                assert_reduced_portion_names_its_limit(&portion, service, &instance);
            }
        }
    });
}

/// The partners are the other services of the bases, each with the number of bases that it shares.
fn assert_partners_share_the_bases(
    explained: &ExplainedLoad,
    service: &str,
    mapping: &PrefixMapping,
) {
    let bases: BTreeSet<_> = mapping.managed_bases(service).collect();
    for partner in &explained.partners {
        let bases_of_partner: BTreeSet<_> = mapping.managed_bases(&partner.name).collect();
        assert_eq!(partner.bases, bases.intersection(&bases_of_partner).count());
    }

    let peers = bases.iter().flat_map(|&base| mapping.services_of(base));
    let others = peers.filter(|&peer| peer != service).unique().count();
    assert_eq!(explained.partners.len(), others);
}

/// Each portion divides the share of the previous one, and the last one has the share of the
/// service.
fn assert_portions_lead_to_the_share(explained: &ExplainedLoad) {
    for (portion, next) in explained.portions.iter().tuple_windows() {
        assert_eq!(portion.share, next.replicas);
    }
    if let Some(last) = explained.portions.last() {
        assert_eq!(last.share, explained.share);
    }
}

/// A portion is smaller than an unlimited one exactly if it names a limit, and this limit is
/// reached.
fn assert_reduced_portion_names_its_limit(portion: &Portion, service: &str, instance: &Instance) {
    let Instance { topology, mapping, rules, .. } = instance;
    let is_at_max_load = serde_json::to_value(portion).unwrap()["at_max_load"] == true;
    let names_limit = portion.full.is_some() || is_at_max_load;
    assert_eq!(names_limit, portion.share < portion.water);

    // A portion without a level is that of the service itself.
    if is_at_max_load && portion.level.is_none() {
        let max_load = domains::find(topology, service).unwrap().max_load().unwrap();
        assert_eq!(portion.share, Ratio::whole(max_load.get().into()));
    }

    if let Some(full) = &portion.full {
        let domains = topology.domains(full.level);
        let index = domains.iter().position(|domain| domain.name() == full.name).unwrap();
        let shares = Shares::new(topology, mapping.digits(), *rules).unwrap();
        let capacity = mapping.num_bases() as u64 * u64::from(full.cap);
        assert_eq!(shares.domains(full.level)[index], Ratio::whole(capacity));
    }
}

#[test]
fn the_load_of_a_domain_is_that_of_a_check() {
    let mut unavailable = 0;
    for_all(200, satisfiable(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let options = rebalancing(*rules);
        let report = mapping.check(topology, &CheckOptions::new(*rules));
        for load in Level::ALL.into_iter().flat_map(|level| report.domain_loads(level)) {
            let Ok(explained) = mapping.explain_load(topology, load.name(), &options) else {
                continue;
            };
            // Domains of several levels can have the same name.
            if explained.level != Some(load.level) {
                continue;
            }
            assert_eq!(explained.unavailable, load.unavailable, "{load}");
            assert_eq!(explained.load - explained.unavailable, load.load, "{load}");
            unavailable += load.unavailable;
        }
    });
    figures::coverage("unavailable", unavailable);
}
