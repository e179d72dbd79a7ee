//! Tests that the options of each operation are written as JSON and read back.

use std::fmt::Debug;

use meta0::questions::{Harm, LossOptions, WorstOptions};
use meta0::{
    Base, BootstrapOptions, CheckOptions, DecommissionOptions, Level, RebalanceOptions, Rules,
    Strategy,
};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::notation::digits;

/// Panics unless these options are read back from their JSON, absent keys get the values of
/// `defaults`, and an unknown key is refused.
#[track_caller]
fn assert_round_trip<T>(options: &T, defaults: &T)
where
    T: Debug + PartialEq + Default + Serialize + DeserializeOwned,
{
    let json = serde_json::to_string(options).unwrap();
    assert_eq!(&serde_json::from_str::<T>(&json).unwrap(), options, "{json}");
    assert_eq!(&serde_json::from_str::<T>("{}").unwrap(), defaults);
    assert_eq!(&T::default(), defaults);
    assert!(serde_json::from_str::<T>(r#"{"unknown": 1}"#).is_err());
}

fn five_replicas() -> Rules {
    Rules::new(5).unwrap()
}

/// The first base for each number of digits.
fn first_bases() -> Vec<Base> {
    (0..=4).filter_map(|count| digits(count).base(0)).collect()
}

#[test]
fn rebalance_options_are_read_back() {
    let options = RebalanceOptions::new(five_replicas())
        .tolerance("5%".parse().unwrap())
        .drain(["a"])
        .hold(["b"])
        .hold_bases(first_bases())
        .max_moves(3)
        .max_moves_per_base(1);
    assert_round_trip(&options, &RebalanceOptions::new(Rules::default()));
}

#[test]
fn decommission_options_are_read_back() {
    let defaults = DecommissionOptions::new(Rules::default());
    let options = DecommissionOptions::new(five_replicas())
        .strategy(Strategy::FewestBases)
        .drain(["a"])
        .hold(["b"]);
    assert_round_trip(&options, &defaults);
    assert_round_trip(&options.bases(first_bases()), &defaults);
}

#[test]
fn bootstrap_options_are_read_back() {
    let options = BootstrapOptions::new(five_replicas()).seed(7);
    assert_round_trip(&options, &BootstrapOptions::new(Rules::default()));
}

#[test]
fn check_options_are_read_back() {
    let options = CheckOptions::new(five_replicas()).examples(0);
    assert_round_trip(&options, &CheckOptions::new(Rules::default()));
}

#[test]
fn loss_options_are_read_back() {
    let options = LossOptions::new(five_replicas()).hold_bases(first_bases()).temporary();
    assert_round_trip(&options, &LossOptions::new(Rules::default()));
}

#[test]
fn worst_options_are_read_back() {
    let options = WorstOptions::new(Level::Site, 2).harm(Harm::Dead).examples(1);
    assert_round_trip(&options, &WorstOptions::new(Level::Host, 1));
}

#[test]
fn options_with_invalid_bases_are_refused() {
    for name in ["0G", "00000", "é"] {
        let json = format!(r#"{{"hold_bases": ["{name}"]}}"#);
        assert!(serde_json::from_str::<RebalanceOptions>(&json).is_err());
    }
}
