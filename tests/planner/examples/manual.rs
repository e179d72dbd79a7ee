//! The numbers of the worked example in `docs/algorithm.md`.

use itertools::Itertools;
use meta0::{CheckOptions, RebalanceOptions};

use crate::notation::{mapping, rules, topology};

const PAGE: &str = include_str!("../../../docs/algorithm.md");

/// The cells of the table whose header begins with this title.
fn table(title: &str) -> Vec<Vec<&'static str>> {
    let lines = PAGE.lines().skip_while(|line| !line.starts_with(&format!("| {title} |")));
    let rows = lines.skip(2).take_while(|line| !line.is_empty());
    rows.map(|row| row.trim_matches('|').split('|').map(str::trim).collect()).collect()
}

struct Service {
    name: &'static str,
    host: &'static str,
    load: u64,
    share: u64,
    number: i64,
}

fn services() -> Vec<Service> {
    let service = |cells: Vec<&'static str>| Service {
        name: cells[0],
        host: cells[1],
        load: cells[2].parse().unwrap(),
        share: cells[3].parse().unwrap(),
        number: cells[4].parse().unwrap(),
    };
    table("service").into_iter().map(service).collect()
}

#[test]
fn the_example_has_its_loads_and_shares_and_its_path_balances_it() {
    let locations =
        services().iter().map(|row| format!("{0}={1}.{0}", row.name, row.host)).join(" ");
    let cluster = topology(&locations);
    let kinds = table("services of a base").into_iter();
    let rows = kinds.flat_map(|cells| vec![cells[0]; cells[1].parse().unwrap()]);
    let rows = rows.enumerate().map(|(base, row)| format!("{base:X}: {row}")).join(" | ");
    let before = mapping(1, &rows);
    let options = CheckOptions::new(rules(2, 2));

    for (stated, load) in services().iter().zip_eq(before.check(&cluster, &options).loads()) {
        let band = load.band.unwrap();
        assert_eq!([load.load, band.floor, band.ceil], [stated.load, stated.share, stated.share]);
    }
    let after = mapping(1, &rows.replacen("a d", "c d", 1).replacen("c e", "d e", 1));
    assert!(after.check(&cluster, &options).is_clean());
    let plan = before.rebalance(&cluster, &RebalanceOptions::new(rules(2, 2))).unwrap();
    assert_eq!((plan.moves(), plan.lower_bound()), (2, Some(2)));
}

#[test]
fn the_certificate_of_the_example_adds_up() {
    let services = services();
    let mut of_bases = 0;
    for cells in table("services of a base") {
        let cost = |service: &Service| i64::from(!cells[0].contains(service.name)) - service.number;
        let pairs = services.iter().array_combinations().filter(|[a, b]| a.host != b.host);
        let cheapest = pairs.map(|[a, b]| cost(a) + cost(b)).min().unwrap();
        assert_eq!(cheapest.to_string(), cells[2], "{}", cells[0]);
        of_bases += cheapest * cells[1].parse::<i64>().unwrap();
    }
    let of_shares: i64 = services.iter().map(|row| row.share.cast_signed() * row.number).sum();
    assert!(PAGE.contains(&format!("{of_bases} + {of_shares} = {}.", of_bases + of_shares)));
}
