//! The options of operations as JSON.

use std::fmt::Debug;

use meta0::questions::{Harm, LossOptions, WorstOptions};
use meta0::{
    Base, BootstrapOptions, CheckOptions, DecommissionOptions, Digits, Level, RebalanceOptions,
    Rules, Strategy,
};
use serde::Serialize;
use serde::de::DeserializeOwned;

fn assert_reads<T>(options: &T, absent: &T)
where
    T: Debug + PartialEq + Default + Serialize + DeserializeOwned,
{
    let json = serde_json::to_string(options).unwrap();
    assert_eq!(&serde_json::from_str::<T>(&json).unwrap(), options, "{json}");
    assert_eq!(&serde_json::from_str::<T>("{}").unwrap(), absent);
    assert_eq!(&T::default(), absent);
    assert!(serde_json::from_str::<T>(r#"{"unknown": 1}"#).is_err());
}

#[test]
fn options_are_read_as_they_are_written() {
    let (usual, rules) = (Rules::default(), Rules::new(5).unwrap());
    let tolerance = "5%".parse().unwrap();
    let bases: Vec<Base> = (0..=4).filter_map(|it| Digits::new(it).unwrap().base(0)).collect();
    let options = RebalanceOptions::new(rules).tolerance(tolerance).drain(["a"]).hold(["b"]);
    let options = options.hold_bases(bases.clone()).max_moves(3).max_moves_per_base(1);
    assert_reads(&options, &RebalanceOptions::new(usual));
    let options = DecommissionOptions::new(rules).strategy(Strategy::FewestBases).drain(["a"]);
    let options = options.hold(["b"]);
    assert_reads(&options, &DecommissionOptions::new(usual));
    assert_reads(&options.bases(bases.clone()), &DecommissionOptions::new(usual));
    assert_reads(&BootstrapOptions::new(rules).seed(7), &BootstrapOptions::new(usual));
    assert_reads(&CheckOptions::new(rules).examples(0), &CheckOptions::new(usual));
    let options = LossOptions::new(rules).hold_bases(bases).temporary();
    assert_reads(&options, &LossOptions::new(usual));
    let options = WorstOptions::new(Level::Site, 2).harm(Harm::Dead).examples(1);
    assert_reads(&options, &WorstOptions::new(Level::Host, 1));
}

#[test]
fn options_with_invalid_bases_are_refused() {
    for name in ["0G", "00000", "é"] {
        let json = format!(r#"{{"hold_bases": ["{name}"]}}"#);
        assert!(serde_json::from_str::<RebalanceOptions>(&json).is_err());
    }
}
