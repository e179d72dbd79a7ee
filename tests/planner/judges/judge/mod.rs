//! Checks a mapping against the definitions of the rules, base by base.

mod caps;
mod loads;
mod standing;

use itertools::Itertools;
use meta0::{Base, Level, PrefixMapping, Rules, Service, Tolerance, Topology};

pub(crate) use self::caps::{Caps, Rule, crowded_by};
pub(crate) use self::loads::{
    assert_max_loads_kept, distance_from_bands, distance_keeping, has_down, has_max_loads,
    lacks_room, loads, moves_between, overload,
};
pub(crate) use self::standing::Standing;
use crate::bands::Distance;
use crate::domains;

/// Panics unless every base is valid and every load is in its band.
#[track_caller]
pub(crate) fn assert_valid_and_balanced(
    mapping: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    tolerance: Tolerance,
) {
    let caps = Caps::new(topology, mapping.digits(), rules).judging(mapping);
    for base in mapping.digits().bases() {
        if let Err(fault) = judge_base(mapping, &caps, base) {
            let row = mapping.services_of(base).join(" ");
            panic!("base {:?} ({row}) {fault}, by {rules:?}", base.to_string());
        }
    }
    let distance = distance_from_bands(mapping, topology, rules, tolerance);
    assert_eq!(distance, Distance::ZERO, "loads are outside their bands, by {rules:?}");
}

/// The number of bases that break a rule.
pub(crate) fn count_invalid(mapping: &PrefixMapping, topology: &Topology, rules: Rules) -> usize {
    count_invalid_by(mapping, &Caps::new(topology, mapping.digits(), rules))
}

pub(crate) fn count_invalid_by(mapping: &PrefixMapping, caps: &Caps<'_>) -> usize {
    let caps = &caps.clone().judging(mapping);
    mapping.digits().bases().filter(|&base| judge_base(mapping, caps, base).is_err()).count()
}

/// Checks all rules for one base. The error describes its first fault.
pub(crate) fn judge_base(
    mapping: &PrefixMapping,
    caps: &Caps<'_>,
    base: Base,
) -> Result<(), String> {
    let replicas = mapping.services_of(base).len();
    if replicas != usize::from(caps.rules.replicas()) {
        return Err(format!("has {replicas} replicas"));
    }
    judge_row(mapping.services_of(base), caps)
}

/// Checks a base with these names against all rules except the number of replicas.
pub(crate) fn judge_row<'a>(
    names: impl Iterator<Item = &'a str>,
    caps: &Caps<'_>,
) -> Result<(), String> {
    let mut services = Vec::new();
    for name in names {
        let Some(service) = domains::find(caps.topology, name) else {
            return Err(format!("has {name}, which is unknown"));
        };
        services.push(service);
    }
    judge_services(&services, caps)
}

/// Checks a base on these services against all rules except the number of replicas.
pub(crate) fn judge_services(services: &[&Service], caps: &Caps<'_>) -> Result<(), String> {
    if let Some(service) = services.iter().find(|service| !domains::is_available(service)) {
        return Err(format!("has {service}, which is unavailable"));
    }
    if let Some(service) = services.iter().duplicates_by(|service| service.address()).next() {
        return Err(format!("has {service} twice"));
    }
    for level in Level::ALL {
        for member in services {
            let replicas = domains::count_near(services, member, level);
            let cap = caps.of(level, member);
            if replicas > cap {
                return Err(format!("has {replicas} replicas in one {level}, not {cap} or fewer"));
            }
        }
    }
    Ok(())
}

#[test]
fn every_fault_is_found() {
    use crate::notation::{self, digits, mapping, topology};

    let topology = topology("a#i=h1.v1 b=h1.v2 c=h2.v1 d=h2.v2 e=h3.v1!0");
    let fault = |rules: Rules, row: &str| {
        let mapping = mapping(0, &format!(": {row}"));
        let base = mapping.digits().base(0).unwrap();
        let caps = Caps::new(&topology, digits(0), rules);
        judge_base(&mapping, &caps, base).err().unwrap_or_default()
    };
    let rules = notation::rules(3, 1);
    assert_eq!(fault(rules, "a b c"), "");
    assert_eq!(fault(rules, "a b"), "has 2 replicas");
    assert_eq!(fault(rules, "a b x"), "has x, which is unknown");
    assert_eq!(fault(rules, "a b e"), "has e (h3.v1), which is unavailable");
    assert_eq!(fault(rules, "a b i"), "has a (h1.v1) twice");

    let distant = rules.min_dist(2.try_into().unwrap());
    assert_eq!(fault(distant, "a b c"), "has 2 replicas in one host, not 1 or fewer");
    let degradable = rules.level(Level::Host).degradation(1).unwrap();
    assert_eq!(fault(degradable, "a b c"), "has 2 replicas in one host, not 1 or fewer");
    let capped = rules.at_most(Level::Site, 2).unwrap();
    assert_eq!(fault(capped, "a b c"), "has 3 replicas in one site, not 2 or fewer");
}
