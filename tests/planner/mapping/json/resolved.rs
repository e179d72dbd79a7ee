//! A dump is read with all digits, so that service IDs become addresses before the prefixes of a base
//! are compared.

use meta0::{Digits, PrefixMapping, Topology};

use crate::notation::{digits, topology};

/// The service `a` has the ID `id-a`.
fn cluster() -> Topology {
    topology("a#id-a=h.a b=h.b")
}

/// Reads a document, and returns the JSON of the mapping up to the end of its first row, or the
/// error message.
fn first_row(text: &str, digit_count: u8) -> Result<String, String> {
    let dump = PrefixMapping::from_json(text, Digits::MAX).map_err(|error| error.to_string())?;
    let mapping = dump.resolve(&cluster()).with_digits(digits(digit_count));
    let json = mapping.map_err(|error| error.to_string())?.to_json();
    Ok(json.split_inclusive(']').next().unwrap_or_default().to_owned())
}

#[test]
fn siblings_that_name_one_service_differently_agree() {
    let text = r#"{"FF00":["id-a","b"],"FF01":["b","a"],"FFAA":["a","b"]}"#;
    assert!(PrefixMapping::from_json(text, digits(2)).is_err());
    assert_eq!(first_row(text, 2).unwrap(), r#"{"FF00":["a","b"]"#);
}

#[test]
fn siblings_that_disagree_are_refused_under_any_name() {
    let text = r#"{"FF00":["id-a","x"],"FF01":["x","a"],"FF02":["a","b"]}"#;
    let refused = first_row(text, 2).unwrap_err();
    assert!(refused.starts_with("prefixes FF00 and FF02 of base \"FF\" "), "{refused}");

    // A row that names a service twice differs from a row that names it once.
    let text = r#"{"FF00":["id-a"],"FF01":["id-a","a"]}"#;
    assert!(first_row(text, 2).unwrap_err().starts_with("prefixes FF00 and FF01"));
}

#[test]
fn a_document_with_an_escape_and_an_empty_array_is_resolved_too() {
    let text = r#"{"0000":["\u0069d-a","dead"],"0001":[],"0002":["dead","a"]}"#;
    assert_eq!(first_row(text, 0).unwrap(), r#"{"0000":["a","dead"]"#);
}

#[test]
fn a_truncated_document_is_refused() {
    assert!(first_row("{", 0).is_err());
}

#[test]
fn resolving_and_reducing_the_digits_commute() {
    let text = r#"{"0000":["id-a","a"],"8000":["id-a","b","x"]}"#;
    let topology = cluster();
    let plain = PrefixMapping::from_json(text, digits(1)).unwrap();
    let resolved = PrefixMapping::from_json(text, Digits::MAX).unwrap().resolve(&topology);
    let resolved = resolved.with_digits(digits(1)).unwrap();
    assert_eq!(resolved, plain.resolve(&topology));
    assert!(resolved.names().eq(["a", "b", "x"]));

    let first_base = resolved.services_of(digits(1).base(0).unwrap());
    assert!(first_base.eq(["a", "a"]), "a check has to see that the base names a service twice");
}
