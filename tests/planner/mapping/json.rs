//! The wire format of a mapping. This file has fixed documents, each with its error message or
//! with the JSON that the library writes for it.

mod naive;
mod random;
mod readers;
mod resolved;

use std::assert_matches;
use std::error::Error as _;

use itertools::Itertools;
use meta0::input::Limit;
use meta0::parts::JsonError;
use meta0::{Digits, PrefixMapping, Service, Topology};

use crate::notation::{base, digits};

#[track_caller]
fn assert_refused(text: &str, digits: Digits, message: &str) {
    let error = PrefixMapping::from_json(text, digits).unwrap_err();
    assert_eq!(error.to_string(), message);
}

/// Reads a document with four digits, and writes it again.
#[track_caller]
fn rewritten(text: &str) -> String {
    PrefixMapping::from_json(text, Digits::MAX).unwrap().to_json()
}

#[test]
fn a_document_that_is_no_object_of_prefixes_is_refused() {
    for (text, message) in [
        ("", "the mapping is not JSON at byte 0, before the first key"),
        ("\u{FEFF}", "the mapping is not JSON at byte 3, before the first key"),
        ("{", "the mapping is not JSON at byte 1, before the first key"),
        ("{\"0000\":", "the mapping is not JSON at byte 8, after key \"0000\""),
        ("{\n\"0000\":[\"a\"],\n}", "the mapping is not JSON at byte 16, after key \"0000\""),
        ("{\"0000\":[\"a\" \"b\"]}", "the mapping is not JSON at byte 13, after key \"0000\""),
        ("{\"0000\":[\"\\uD800\"]}", "the mapping is not JSON at byte 16, after key \"0000\""),
        (
            "{\"0000\":[\"a\"],\"0001\":[\"a\0\"]}",
            "the mapping is not JSON at byte 24, after key \"0001\"",
        ),
        (
            "{\"0000\":[\"a\"],\"0001\":[\"b\u{1}\"]}",
            "the mapping is not JSON at byte 24, after key \"0001\"",
        ),
        ("{1:[]}", "the mapping is not JSON at byte 1, before the first key"),
        (" []", "the mapping is not a JSON object at byte 1"),
        ("null", "the mapping is not a JSON object at byte 0"),
        ("{} {}", "the mapping has text after its object at byte 3"),
        ("\u{FEFF}{\"0000\":[\"a\"]}\nx", "the mapping has text after its object at byte 18"),
        (
            "{\"0000\":[\"a\"],\"00A\":[\"a\"]}",
            "key \"00A\" at byte 14 is not a prefix: expected 4 hex digits",
        ),
        ("\u{FEFF}{\"+0AF\":[]}", "key \"+0AF\" at byte 4 is not a prefix: expected 4 hex digits"),
        ("{\"00g0\":7}", "key \"00g0\" at byte 1 is not a prefix: expected 4 hex digits"),
    ] {
        assert_refused(text, Digits::MAX, message);
    }
}

#[test]
fn a_syntax_error_has_its_cause_as_its_source() {
    let error = PrefixMapping::from_json("{", Digits::MAX).unwrap_err();
    let source = error.source().unwrap().to_string();
    assert_eq!(source, "EOF while parsing an object");
}

#[test]
fn a_repeated_key_is_refused_in_upper_or_lower_case() {
    let twice = "{\"00AF\": [\"a\"], \"00AF\": [\"a\"]}";
    assert_refused(
        twice,
        Digits::MAX,
        "key \"00AF\" at byte 16 repeats key \"00AF\" at byte 1: expected each prefix once",
    );
    let by_case = "\u{FEFF}{\"00AF\": [], \"00aF\": [\"a\"]}";
    assert_refused(
        by_case,
        Digits::MAX,
        "key \"00aF\" at byte 16 repeats key \"00AF\" at byte 4: expected each prefix once",
    );
}

#[test]
fn a_value_that_is_no_array_of_addresses_is_refused() {
    for (value, message) in [
        ("\"a\"", "key \"0000\" has a string at byte 8: expected an array of addresses"),
        ("{\"a\":[]}", "key \"0000\" has an object at byte 8: expected an array of addresses"),
        ("true", "key \"0000\" has a boolean at byte 8: expected an array of addresses"),
        ("-1", "key \"0000\" has a number at byte 8: expected an array of addresses"),
        ("null", "key \"0000\" has null at byte 8: expected an array of addresses"),
        ("[[\"a\"]]", "the array of key \"0000\" has an array at byte 9: expected only addresses"),
        (
            "[\"a\", 7]",
            "the array of key \"0000\" has a number at byte 14: expected only addresses",
        ),
        ("[{}]", "the array of key \"0000\" has an object at byte 9: expected only addresses"),
        ("[null]", "the array of key \"0000\" has null at byte 9: expected only addresses"),
        ("[\"a\",\"\"]", "the array of key \"0000\" has an empty address at byte 13"),
        (
            "[\"a\",\"b\",\"\\u0061\"]",
            "the array of key \"0000\" repeats \"a\" at byte 17: a service has at most one replica of \
             a base",
        ),
    ] {
        assert_refused(&format!("{{\"0000\":{value}}}"), Digits::MAX, message);
    }
}

#[test]
fn siblings_that_disagree_are_refused_in_any_order() {
    let message = "prefixes 0A00 and 0A02 of base \"0A\" have different services: expected the same \
                   for all prefixes of a base, or more digits than 2";
    for text in [
        r#"{"0A00":["a","b"],"0A01":["b","a"],"0A02":["a"],"0A03":["c"],"0B00":["a"]}"#,
        r#"{"0A03":["c"],"0B00":["a"],"0A02":["a"],"0A01":["b","a"],"0A00":["a","b"]}"#,
        r#"{"0B01":["c"],"0B00":["a"],"0A02":["a","c"],"0a00":["a","b"],"0A01":[]}"#,
    ] {
        assert_refused(text, digits(2), message);
        assert!(PrefixMapping::from_json(text, Digits::MAX).is_ok());
    }
}

#[test]
fn a_document_that_exceeds_the_size_limits_is_refused() {
    let with_names = |count: usize, width: usize| {
        let rows = (0..count).chunks(width);
        let entries = rows.into_iter().enumerate().map(|(prefix, row)| {
            format!("\"{prefix:04X}\":{:?}", row.map(|name| name.to_string()).collect_vec())
        });
        PrefixMapping::from_json(format!("{{{}}}", entries.format(",")), Digits::MAX)
    };
    assert_eq!(with_names(65_535, 32).unwrap().names().len(), 65_535);
    let error = with_names(65_536, 32).unwrap_err();
    assert_matches!(error, JsonError::Limit { limit: Limit::Services, .. });
    assert_eq!(
        with_names(33, 33).unwrap_err().to_string(),
        "key \"0000\" at byte 191: the limit of 32 replicas is exceeded"
    );
}

#[test]
fn a_document_is_written_in_its_normal_form() {
    assert_eq!(rewritten("{}"), "{}");
    assert_eq!(rewritten("{\"0000\":[]}"), "{}");
    assert_eq!(
        rewritten("\u{FEFF}\r\n{ \"bEEf\" :\t[ \"b\" ,\n\"a\" ] }\n\n"),
        r#"{"BEEF":["a","b"]}"#
    );
    assert_eq!(rewritten(r#"{"\u0030001":["\/é\n"]}"#), r#"{"0001":["/é\n"]}"#);

    let long = "[2001:db8:0000:0000:0000:0000:0000:1]:6001";
    let text = format!("{{\"0001\":[\"{long}0\",\"{long}1\",\"a\"]}}");
    assert_eq!(rewritten(&text), text);
}

/// The bases A7F and B00, with 16 prefixes each.
fn two_bases() -> PrefixMapping {
    PrefixMapping::from_json(r#"{"A7FF":["a"],"b000":["b"]}"#, digits(3)).unwrap()
}

fn count_keys(json: &str) -> usize {
    json.matches(':').count()
}

#[test]
fn all_prefixes_of_a_base_are_written() {
    let json = two_bases().to_json();
    assert_eq!(count_keys(&json), 32);
    assert!(json.starts_with(r#"{"A7F0":["a"],"A7F1":["a"],"#));
}

#[test]
fn a_selection_skips_repeated_and_missing_bases_and_those_of_other_digits() {
    let mapping = two_bases();
    let present = base(digits(3), "B00");
    let missing = base(digits(3), "000");
    let of_other_digits = Digits::MAX.base(0xA7F).unwrap();

    let json = mapping.to_json_of([present, missing, present, of_other_digits]);
    assert_eq!(count_keys(&json), 16);
    assert!(json.starts_with(r#"{"B000":["b"],"#));
    assert!(json.ends_with(r#""B00F":["b"]}"#));
    assert_eq!(mapping.to_json_of([]), "{}");
}

#[test]
fn a_service_under_two_names_is_written_once() {
    let service = Service::new("a", "h.d".parse().unwrap()).with_id("id");
    let topology = Topology::new([service]).unwrap();
    let mapping = PrefixMapping::from_json(r#"{"0000":["a","b","id"]}"#, Digits::MAX).unwrap();
    assert_eq!(mapping.resolve(&topology).to_json(), r#"{"0000":["a","b"]}"#);
}

#[test]
fn writing_to_a_stream_gives_the_same_text() {
    let long_name = "long ".repeat(9);
    let mut mapping = PrefixMapping::new(Digits::MAX);
    for base in Digits::MAX.bases().step_by(3) {
        let short_name = format!("a{}", base.index() % 977);
        mapping.assign_services(base, [&short_name, &long_name]).unwrap();
    }

    let mut written = Vec::new();
    mapping.write_json(&mut written).unwrap();
    assert_eq!(String::from_utf8(written).unwrap(), mapping.to_json());
}

#[test]
fn each_prefix_has_to_agree_with_the_first_of_its_base() {
    for first in [0x0000, 0x0010] {
        for second in first + 1..first + 16 {
            let text = format!(r#"{{"{first:04X}": ["a"], "{second:04X}": ["b"], "0020": ["a"]}}"#);
            let read = PrefixMapping::from_json(&text, digits(3));
            assert_matches!(read, Err(JsonError::Siblings { .. }));
        }
    }
}
