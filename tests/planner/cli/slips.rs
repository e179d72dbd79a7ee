//! The program and the library get the same JSON, with one slip in each case. `--strict` passes
//! exactly if `approved_plan` does.

use std::collections::BTreeMap;
use std::fs;

use itertools::iproduct;
use meta0::AnyError;
use meta0::files::RulesFile;
use meta0::review::Wish;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use crate::instance::seeds;
use crate::notation::short_json;
use crate::program::meta0;
use crate::{depth, figures};

#[derive(Debug, Clone, Copy)]
enum Slip {
    LetterCase,
    Quotes,
    Blank,
    OtherSite,
    NoSite,
    NoVolume,
    SharedLocation,
    NoPort,
    OtherUnit,
    BlankWeight,
    Down,
    Locked,
    TruncatedList,
    TruncatedDump,
    ForgottenRule,
    WrongDrain,
}

const SLIPS: [Slip; 16] = [
    Slip::LetterCase,
    Slip::Quotes,
    Slip::Blank,
    Slip::OtherSite,
    Slip::NoSite,
    Slip::NoVolume,
    Slip::SharedLocation,
    Slip::NoPort,
    Slip::OtherUnit,
    Slip::BlankWeight,
    Slip::Down,
    Slip::Locked,
    Slip::TruncatedList,
    Slip::TruncatedDump,
    Slip::ForgottenRule,
    Slip::WrongDrain,
];

/// The input after a growth.
#[derive(Debug)]
struct Input {
    /// The last services are new.
    services: Vec<Value>,
    rows: BTreeMap<String, Value>,
    rules: Value,
}

impl Input {
    fn draw(rng: &mut StdRng) -> Self {
        let racks = rng.random_range(3..=4);
        let service = |(host, rack)| {
            json!({"address": format!("10.0.{rack}.{host}:6110"), "weight": 1920,
                   "location": format!("paris.r{rack}.h{host}.d1")})
        };
        let services: Vec<_> = iproduct!(1..=3, 1..=racks).map(service).collect();
        let min_dist = rng.random_range(2..=3);
        let rules = json!({"digits": 1, "level": "cluster", "min_dist": min_dist});

        let file: RulesFile = serde_json::from_value(rules.clone()).unwrap();
        let first = file.bootstrap(&json!(services[..2 * racks]).to_string()).unwrap().after;
        Self { services, rows: serde_json::from_str(&short_json(&first)).unwrap(), rules }
    }

    fn add(&mut self, slip: Slip, rng: &mut StdRng) {
        let place = rng.random_range(0..self.services.len());
        let service = &mut self.services[place];
        let location = service["location"].as_str().unwrap().to_owned();
        // The slip can be in the site, the rack or the host.
        let part = location.split('.').nth(rng.random_range(0..3)).unwrap();
        let with_part = |new: String| json!(location.replace(part, &new));
        match slip {
            Slip::LetterCase => service["location"] = with_part(part.to_uppercase()),
            Slip::Quotes => service["location"] = with_part(format!("'{part}'")),
            Slip::Blank => service["location"] = with_part(format!("{part} ")),
            Slip::OtherSite => service["location"] = json!(location.replace("paris", "pari")),
            Slip::NoSite => service["location"] = json!(location.replace("paris.", "")),
            Slip::NoVolume => service["location"] = json!(location.replace(".d1", "")),
            Slip::SharedLocation => service["location"] = json!("paris.r1.h1.d1"),
            Slip::NoPort => service["address"] = json!("10.0.9.9"),
            Slip::OtherUnit => service["weight"] = json!(rng.random_range(2..20)),
            Slip::BlankWeight => service["weight"] = Value::Null,
            Slip::Down => service["up"] = json!(false),
            Slip::Locked => service["score"] = json!(0),
            Slip::TruncatedList => self.services.truncate(place + 1),
            Slip::TruncatedDump => _ = self.rows.pop_last(),
            Slip::ForgottenRule => {
                let key = ["digits", "level", "min_dist"].choose(rng).unwrap();
                self.rules.as_object_mut().unwrap().remove(*key);
            }
            Slip::WrongDrain => self.rules["drained"] = json!([format!("{part}x")]),
        }
    }

    fn approve(&self, wish: &Wish) -> Result<(), AnyError> {
        let rules: RulesFile = serde_json::from_value(self.rules.clone())?;
        let setup =
            rules.apply(&json!(self.services).to_string(), &json!(self.rows).to_string())?;
        setup.review(wish)?.approved_plan()?;
        Ok(())
    }

    fn passes_strict(&self, command: &str) -> bool {
        let folder = tempfile::tempdir().unwrap();
        for (name, json) in
            [("s", &json!(self.services)), ("m", &json!(self.rows)), ("r", &self.rules)]
        {
            fs::write(folder.path().join(name), json.to_string()).unwrap();
        }
        let command = format!("{command} --strict --services s --mapping m --rules r");
        meta0(&command).current_dir(&folder).output().unwrap().status.success()
    }
}

#[test]
fn strict_passes_exactly_if_the_library_approves() {
    const LEAVER: &str = "10.0.1.1:6110";
    let mut approved = 0;
    let mut refused = 0;
    for (seed, slip) in iproduct!(seeds(depth::pick(1, 100)).collect::<Vec<_>>(), SLIPS) {
        let rng = &mut StdRng::seed_from_u64(seed.wrapping_mul(16).wrapping_add(slip as u64));
        let mut input = Input::draw(rng);
        input.add(slip, rng);
        let (command, wish) = match rng.random_range(0..4) {
            0 => (format!("decommission {LEAVER}"), Wish::decommission([LEAVER])),
            1 => {
                let heir = "10.0.1.3:6110";
                (format!("replace {LEAVER} {heir}"), Wish::replace([[LEAVER, heir]], false))
            }
            _ => ("rebalance".to_owned(), Wish::rebalance()),
        };

        let approval = input.approve(&wish);
        let case = format!("seed {seed}, {slip:?}, {command}: {approval:?}\n{input:?}");
        assert_eq!(input.passes_strict(&command), approval.is_ok(), "{case}");
        approved += u32::from(approval.is_ok());
        refused += u32::from(approval.is_err());
    }
    figures::coverage("approved", approved);
    figures::coverage("refused", refused);
}
