//! Reads the worked instances in `tests/vectors`, whose README describes the files. The tests at
//! the end check the judges against the expected results.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use meta0::reports::Band;
use meta0::rules::RulesError;
use meta0::{Base, Digits, MissingLocation, PrefixMapping, Rules, Topology, read_services};
use serde_json::Value;

use crate::notation;
use crate::oracle::DecommissionCost;

/// One folder of `tests/vectors`.
#[derive(Debug)]
pub(crate) struct Vector {
    pub(crate) name: String,
    pub(crate) topology: Topology,
    pub(crate) mapping: PrefixMapping,
    pub(crate) rules: Rules,
    /// `None` if the rules can't be satisfied.
    pub(crate) expected: Option<Expected>,
}

/// The results of an exact solver.
#[derive(Debug)]
pub(crate) struct Expected {
    pub(crate) min_moves: u64,
    /// The band of each available service, by address.
    pub(crate) bands: BTreeMap<String, Band>,
    pub(crate) decommission: Option<Decommission>,
}

/// A decommission, with its expected cost.
#[derive(Debug)]
pub(crate) struct Decommission {
    pub(crate) services: Vec<String>,
    /// The bases that leave the services. `None` stands for all their bases.
    pub(crate) bases: Option<Vec<Base>>,
    /// `None` if it is rejected.
    pub(crate) cost: Option<DecommissionCost>,
}

/// All vectors in the order of their names, except those whose rules `Rules` rejects.
pub(crate) fn vectors() -> Vec<Vector> {
    folders().iter().filter_map(|folder| read(folder)).collect()
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/vectors")
}

fn folders() -> Vec<PathBuf> {
    let entries = fs::read_dir(root()).expect("tests/vectors");
    let paths = entries.map(|entry| entry.expect("a folder").path());
    let mut folders: Vec<_> = paths.filter(|path| path.is_dir()).collect();
    folders.sort();
    folders
}

fn name_of(folder: &Path) -> String {
    folder.file_name().expect("a name").display().to_string()
}

/// `None` if `Rules` rejects the rules of the vector.
fn read(folder: &Path) -> Option<Vector> {
    let text = |name| fs::read_to_string(folder.join(name)).expect("a file of the instance");
    let expect: Value = serde_json::from_str(&text("expect.json")).expect("JSON");
    let services = read_services(text("services.json"), MissingLocation::Refuse);
    let digits = notation::digits(u8::try_from(number(&expect["digits"])).expect("digits"));
    let mapping = mapping(&text("mapping.json"), digits);

    let is_satisfiable = expect["satisfiable"].as_bool().expect("a bool");
    let Ok(rules) = rules(&expect) else {
        assert!(!is_satisfiable, "{}: no base keeps the rules", folder.display());
        return None;
    };
    Some(Vector {
        name: name_of(folder),
        topology: Topology::new(services.expect("services")).expect("a topology"),
        mapping,
        rules,
        expected: is_satisfiable.then(|| Expected {
            min_moves: number(&expect["min_moves"]),
            bands: bands(&expect["band"]),
            decommission: decommission(&expect["decommission"], digits),
        }),
    })
}

fn mapping(json: &str, digits: Digits) -> PrefixMapping {
    let rows: BTreeMap<String, Vec<String>> =
        serde_json::from_str(json).expect("lists of addresses");
    let mut mapping = PrefixMapping::new(digits);
    for (prefix, row) in &rows {
        let base = notation::base(digits, prefix);
        mapping.assign_services(base, row.iter().map(String::as_str)).expect("no repeats");
    }
    mapping
}

fn rules(expect: &Value) -> Result<Rules, RulesError> {
    let min_dist = number(&expect["min_dist"]).to_string();
    let level = expect["level"].as_str().expect("a level");
    let mut rules = Rules::new(small_number(&expect["replicas"]))
        .map(|rules| notation::rules(rules.replicas(), 1))
        .expect("replicas")
        .min_dist(min_dist.parse().expect("a distance"))
        .level(level.parse().expect("a level"))
        .degradation(small_number(&expect["degradation"]))?;
    if let Some(caps) = expect["at_most"].as_object() {
        for (level, cap) in caps {
            rules = rules.at_most(level.parse().expect("a level"), small_number(cap))?;
        }
    }
    Ok(rules)
}

fn decommission(value: &Value, digits: Digits) -> Option<Decommission> {
    if !value.is_object() {
        return None;
    }
    let bases = match &value["bases"] {
        Value::Null => None,
        names => Some(texts(names).iter().map(|name| notation::base(digits, name)).collect()),
    };
    let cost = match (value["moves"].as_u64(), value["min_outside_band"].as_u64()) {
        (Some(moves), Some(service_distance)) => Some(DecommissionCost { moves, service_distance }),
        _ => None,
    };
    Some(Decommission { services: texts(&value["services"]), bases, cost })
}

fn bands(value: &Value) -> BTreeMap<String, Band> {
    let mut bands = BTreeMap::new();
    for (address, ends) in value.as_object().expect("bands by address") {
        bands.insert(address.clone(), Band { floor: number(&ends[0]), ceil: number(&ends[1]) });
    }
    bands
}

fn texts(value: &Value) -> Vec<String> {
    let list = value.as_array().expect("a list");
    list.iter().map(|text| text.as_str().expect("a text").to_owned()).collect()
}

fn small_number(value: &Value) -> u16 {
    u16::try_from(number(value)).expect("a small number")
}

fn number(value: &Value) -> u64 {
    value.as_u64().expect("a whole number")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use meta0::{Level, Tolerance};

    use super::*;
    use crate::bands::Bands;
    use crate::oracle;

    /// The first cells of the table rows in the README that begin with a digit.
    fn names_in_readme() -> BTreeSet<String> {
        let readme = fs::read_to_string(root().join("README.md")).unwrap();
        let cells = readme.lines().filter_map(|line| line.strip_prefix("| ")?.split(' ').next());
        let names = cells.filter(|cell| cell.starts_with(|first: char| first.is_ascii_digit()));
        names.map(str::to_owned).collect()
    }

    #[test]
    fn the_readme_lists_every_vector() {
        let names: BTreeSet<_> = folders().iter().map(|folder| name_of(folder)).collect();
        assert_eq!(names, names_in_readme());
    }

    #[test]
    fn the_vectors_have_every_kind_of_rules() {
        let vectors = vectors();
        assert_eq!(vectors.len(), names_in_readme().len() - 1, "one vector has invalid rules");
        assert!(vectors.iter().any(|vector| vector.expected.is_none()));

        let has_cap = |vector: &Vector| {
            Level::ALL.iter().any(|&level| notation::limiting_cap(vector.rules, level).is_some())
        };
        assert!(vectors.iter().any(has_cap));
        assert!(!vectors.iter().all(has_cap));
    }

    #[test]
    fn the_bands_are_reproduced() {
        for Vector { name, topology, mapping, rules, expected } in vectors() {
            let bands = Bands::new(&topology, mapping.digits(), rules, Tolerance::default());
            let of_available = bands.map(|bands| {
                let services = topology.services().iter().zip(bands.services);
                let available = services.filter(|(service, _)| service.is_available());
                available.map(|(service, band)| (service.address().to_owned(), band)).collect()
            });
            assert_eq!(of_available, expected.map(|expected| expected.bands), "{name}");
        }
    }

    #[test]
    fn the_oracle_reproduces_the_moves() {
        for Vector { name, topology, mapping, rules, expected } in vectors() {
            if let Some(expected) = expected {
                let moves = oracle::least_moves(&mapping, &topology, rules, Tolerance::default());
                assert_eq!(moves, expected.min_moves, "{name}");
            }
        }
    }

    #[test]
    fn the_oracle_reproduces_the_decommissions() {
        for Vector { name, topology, mapping, rules, expected } in vectors() {
            let Some(expected) = expected else { continue };
            let Some(Decommission { services, bases, cost }) = expected.decommission else {
                continue;
            };
            let services: Vec<_> = services.iter().map(String::as_str).collect();
            let tolerance = Tolerance::default();
            let least = oracle::least_decommission(
                &mapping,
                &topology,
                rules,
                tolerance,
                &services,
                bases.as_deref(),
            );
            assert_eq!(least, cost, "{name}");
        }
    }
}
