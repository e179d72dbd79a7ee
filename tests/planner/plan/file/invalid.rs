//! Tests that the reader refuses invalid files, and that its message names the key and the cause.
//! Each case edits the file of a valid plan.

use meta0::{Digits, Plan, PrefixMapping};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Map, Value, json};

use super::example_file;
use crate::depth;
use crate::notation::{self, decommissioning, mapping, topology};

/// The message with which the reader refuses a text, without the line and column.
#[track_caller]
fn refusal(text: &str) -> String {
    let message = Plan::from_json(text).unwrap_err().to_string();
    message.split(" at line ").next().unwrap().to_owned()
}

/// Asserts that the example is refused if it has an unknown key.
#[track_caller]
fn assert_unknown(edits: &Value, start: &str) {
    let message = refusal(&edited(&serde_json::from_str(&example_file()).unwrap(), edits));
    assert!(message.starts_with(start), "{message}");
}

/// Sets one value of the example, which a JSON pointer selects, and asserts the reader's message.
/// A key that the example lacks is added.
#[track_caller]
fn assert_refused(pointer: &str, value: Value, expected: &str) {
    let mut file: Value = serde_json::from_str(&example_file()).unwrap();
    match file.pointer_mut(pointer) {
        Some(old_value) => *old_value = value,
        None => file[pointer.trim_start_matches('/')] = value,
    }
    assert_eq!(refusal(&file.to_string()), expected);
}

#[test]
fn numbers_of_the_wrong_type_or_range_are_refused() {
    assert_refused(
        "/digits",
        json!("1"),
        "digits: invalid type: string \"1\", expected a whole number",
    );
    assert_refused(
        "/replicas",
        json!(65536),
        "replicas: invalid value: integer `65536`, expected a whole number, 0 to 65535",
    );
    assert_refused(
        "/max_moves",
        json!(null),
        "max_moves: invalid type: null, expected a whole number, 0 or more",
    );
    assert_refused(
        "/max_moves",
        json!(-1),
        "max_moves: invalid value: integer `-1`, expected a whole number, 0 or more",
    );
}

#[test]
fn an_unknown_format_command_or_key_is_refused() {
    assert_refused(
        "/format",
        json!("meta0-plan/2"),
        "format: unknown variant `meta0-plan/2`, expected `meta0-plan/1`",
    );
    assert_refused(
        "/command",
        json!("move"),
        "command: unknown variant `move`, expected one of `rebalance`, `decommission`, `diff`, `undo`, `part`",
    );
    assert_refused(
        "/leaving",
        json!([]),
        "leaving: a plan of command \"rebalance\" can't have this key",
    );
    assert_unknown(&json!({"more": []}), "more: unknown field `more`");
}

#[test]
fn invalid_rules_are_refused() {
    assert_refused(
        "/replicas",
        json!(0),
        "replicas: a base can't have 0 replicas: expected 1 or more",
    );
    assert_refused(
        "/min_dist",
        json!(0),
        "min_dist: \"0\" is not a minimum distance: expected 1 to 4",
    );
    assert_refused(
        "/level",
        json!("room"),
        "level: \"room\" is not a level: expected site, rack, host or volume",
    );
    assert_unknown(&json!({"at_most": {"room": 1}}), "at_most.room: unknown field `room`");
    assert_refused(
        "/at_most",
        json!({"rack": 0}),
        "at_most: a rack can't be limited to 0 replicas: expected 1 or more",
    );
    assert_refused(
        "/tolerance",
        json!("5%"),
        "tolerance: \"5%\" is not in lowest terms: expected \"1/20\"",
    );
    assert_refused(
        "/tolerance",
        json!("x"),
        "tolerance: \"x\" is not a tolerance: expected 0 to 1, like 0.05, 5% or 1/20",
    );
}

#[test]
fn invalid_digits_bases_and_names_are_refused() {
    assert_refused("/digits", json!(5), "digits: 5 is not a number of digits: expected 0 to 4");
    assert_refused(
        "/digits",
        json!(0),
        "held_bases: this is not a base of 0 digits: expected its first prefix",
    );
    assert_refused(
        "/held",
        json!(["c", ""]),
        "held[1]: the name is empty: expected that of a service",
    );
    assert_refused("/held", json!(["c", "d", "c"]), "held: c stands twice: expected it once");
    assert_refused(
        "/held_bases",
        json!(["3000", "3001"]),
        "held_bases: this is not a base of 1 digits: expected its first prefix",
    );
    assert_refused(
        "/held_bases",
        json!(["300"]),
        "held_bases[0]: invalid value: string \"300\", expected a base, as 4 upper-case hex digits",
    );
    assert_refused(
        "/starting_empty",
        json!(["3000"]),
        "starting_empty: the plan doesn't change base 3",
    );
    assert_refused(
        "/renamed",
        json!({"a": "a"}),
        "renamed: \"a\" stands for itself: expected an address that is another",
    );
}

#[test]
fn an_invalid_digest_or_proof_is_refused() {
    assert_refused(
        "/digest",
        json!("123"),
        "digest: \"123\" is no digest: expected 16 lower-case hex digits",
    );
    assert_refused(
        "/digest",
        json!("00000000000000AF"),
        "digest: \"00000000000000AF\" is no digest: expected 16 lower-case hex digits",
    );
    assert_refused("/minimal", json!(1), "minimal: invalid type: integer `1`, expected a boolean");
    assert_refused(
        "/certificate",
        json!(null),
        "certificate: expected both a bound and a certificate, or null for both",
    );
    assert_refused(
        "/lower_bound",
        json!(null),
        "certificate: expected both a bound and a certificate, or null for both",
    );
}

#[test]
fn invalid_waves_and_steps_are_refused() {
    assert_refused("/waves", json!({}), "waves: invalid type: map, expected an array of waves");
    assert_refused("/waves/0", json!([]), "waves[0]: a wave is empty: expected a change in each");
    assert_refused(
        "/waves/0/0",
        json!([]),
        "waves[0][0]: invalid type: sequence, expected a change",
    );
    assert_refused(
        "/waves/0/0",
        json!({"base": "0000", "from": "b"}),
        "waves[0][0]: missing field `to`",
    );
    assert_refused(
        "/waves/0/0/from",
        json!(""),
        "waves[0][0].from: the name is empty: expected a service or null",
    );
    assert_refused(
        "/waves/0/0/to",
        json!(7),
        "waves[0][0].to: invalid type: integer `7`, expected a service or null",
    );
    assert_refused(
        "/waves/0/0/base",
        json!("00af"),
        "waves[0][0].base: invalid value: string \"00af\", expected a base, as 4 upper-case hex digits",
    );
    assert_refused(
        "/steps",
        json!([1]),
        "steps[0]: invalid type: integer `1`, expected a step, which is an object",
    );
}

/// The text of a file in which some keys have other values.
fn edited(file: &Value, edits: &Value) -> String {
    let mut file = file.clone();
    for (key, value) in edits.as_object().unwrap() {
        file[key] = value.clone();
    }
    file.to_string()
}

#[test]
fn values_that_contradict_each_other_are_refused() {
    let move_to_d = |base: &str, from: &str| json!({"base": base, "from": from, "to": "d"});
    let mut file: Value = serde_json::from_str(&example_file()).unwrap();
    file["waves"] = json!([[move_to_d("0000", "a")]]);
    file["moves"] = json!(1);
    file["lower_bound"] = json!(1);
    file["minimal"] = json!(true);

    for (edits, expected) in [
        (json!({"moves": 77}), "moves: expected 1, the number in the waves"),
        (json!({"removals": 1}), "removals: expected 0, the number in the waves"),
        (
            json!({"lower_bound": 0}),
            "minimal: expected false, according to the bound and the moves",
        ),
        (
            json!({"waves": [[move_to_d("1000", "a"), move_to_d("1000", "b")]]}),
            "waves[0]: base 1000 does not come after the one before it: expected the bases \
             of a wave to ascend, each once",
        ),
        (
            json!({"waves": [[move_to_d("1000", "d")]]}),
            "waves[0][0]: \"from\" and \"to\" are the same: expected a change",
        ),
        (
            json!({"lower_bound": null, "certificate": null}),
            "lower_bound: expected a bound and its certificate",
        ),
        (json!({"command": "diff"}), "at_most: a plan of command \"diff\" can't have this key"),
    ] {
        assert_eq!(refusal(&edited(&file, &edits)), expected);
    }
}

#[test]
fn values_that_contradict_a_decommission_are_refused() {
    let topology = topology("a=h1.d b=h2.d c=h3.d");
    let options = decommissioning(notation::rules(2, 1));
    let plan = mapping(0, ": a b").decommission(&topology, ["a"], &options).unwrap();
    let file = serde_json::to_value(&plan).unwrap();

    for (edits, expected) in [
        (json!({"held": ["a"]}), "held: \"a\" is both held and drained: expected one of the two"),
        (
            json!({"held_bases": []}),
            "held_bases: a plan of command \"decommission\" can't have this key",
        ),
        (
            json!({"leaving": ["b"]}),
            "leaving: \"b\" loses all its bases: expected it in \"drained\"",
        ),
        (
            json!({"held": ["a"], "drained": [], "leaving": ["a"], "bases": ["0000"]}),
            "held: \"a\" is both held and leaving: expected one of the two",
        ),
        (json!({"strategy": "custom"}), "lower_bound: expected null: this strategy has no proof"),
        (
            json!({"strategy": "best"}),
            "strategy: unknown variant `best`, expected one of `fewest bases`, `most availability`, `custom`",
        ),
    ] {
        assert_eq!(refusal(&edited(&file, &edits)), expected);
    }
    assert!(Plan::from_json(edited(&file, &json!({"leaving": ["a"]}))).is_ok());
}

#[test]
fn a_duplicate_key_is_refused() {
    let text = example_file();
    let file: Map<String, Value> = serde_json::from_str(&text).unwrap();
    for (key, value) in &file {
        let with_duplicate = text.replacen('{', &format!("{{\"{key}\":{value},"), 1);
        let message = refusal(&with_duplicate);
        assert!(message.ends_with(&format!("duplicate field `{key}`")), "{message}");
    }
}

#[test]
fn a_missing_key_is_refused_unless_it_is_optional() {
    let optional_keys = ["counts_held", "held_bases", "max_moves", "renamed"];
    let file: Map<String, Value> = serde_json::from_str(&example_file()).unwrap();
    for key in file.keys() {
        let mut without_key = file.clone();
        without_key.remove(key);
        let text = json!(without_key).to_string();
        if optional_keys.contains(&key.as_str()) {
            assert!(Plan::from_json(text).is_ok(), "{key}");
        } else {
            assert_eq!(refusal(&text), format!("key {key:?} is missing"));
        }
    }
}

#[test]
fn a_text_that_is_no_plan_is_refused_with_the_place_of_the_fault() {
    let message = |text: &[u8]| Plan::from_json(text).unwrap_err().to_string();
    assert_eq!(message(b"{}"), "key \"format\" is missing");
    assert_eq!(message(b"{\n\"moves\": 1"), "EOF while parsing an object at line 2 column 10");
    assert!(message(b"[]").starts_with("invalid type: sequence, expected an object"));
    assert!(message(b"{\"namespace\":\n\"\xE9\"}").contains("unicode code point at line 2"));
    assert_eq!(refusal(&format!("{}x", example_file())), "trailing characters");
}

#[test]
fn a_byte_order_mark_is_accepted() {
    let text = example_file();
    assert_eq!(Plan::from_json(format!("\u{FEFF}{text} \n")).unwrap().to_json(), text);
}

#[test]
fn randomly_damaged_files_cause_no_panic() {
    let original = example_file().into_bytes();
    let mut rng = StdRng::seed_from_u64(depth::seed().into());
    let mapping = PrefixMapping::new(Digits::MAX);
    for _ in 0..depth::cases(20_000) {
        let mut bytes = original.clone();
        for _ in 0..rng.random_range(1..4) {
            damage_one_byte(&mut bytes, &mut rng);
        }
        if let Ok(plan) = Plan::from_json(&bytes) {
            _ = mapping.apply(&plan);
        }
    }
}

/// Overwrites, removes or inserts a byte.
fn damage_one_byte(bytes: &mut Vec<u8>, rng: &mut StdRng) {
    let target = rng.random_range(0..bytes.len());
    let source = rng.random_range(0..bytes.len());
    match rng.random_range(0..3) {
        0 => bytes[target] = bytes[source],
        1 => _ = bytes.remove(target),
        _ => bytes.insert(target, rng.random()),
    }
}
