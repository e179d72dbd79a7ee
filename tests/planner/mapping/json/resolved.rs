//! Mappings that are read with the names of a topology.

use std::io::Cursor;

use meta0::PrefixMapping;

use crate::notation::{digits, topology};

/// The first row of what is read.
fn read(text: &str, of: u8) -> Result<String, String> {
    let topology = topology("a#id-a=h.a b=h.b");
    let of_text = PrefixMapping::from_json_resolved(text, digits(of), &topology);
    let of_input = PrefixMapping::read_json_resolved(Cursor::new(text), digits(of), &topology);
    let [text, input] =
        [of_text, of_input].map(|read| read.map(|it| it.to_json()).map_err(|e| e.to_string()));
    assert_eq!(text, input);
    text.map(|json| json.split_inclusive(']').next().unwrap_or_default().to_owned())
}

#[test]
fn siblings_that_name_one_service_differently_agree() {
    let text = r#"{"FF00":["id-a","b"],"FF01":["b","a"],"FFAA":["a","b"]}"#;
    assert!(PrefixMapping::from_json(text, digits(2)).is_err());
    assert_eq!(read(text, 2).unwrap(), r#"{"FF00":["a","b"]"#);
}

#[test]
fn siblings_that_disagree_are_refused_under_any_name() {
    let text = r#"{"FF00":["id-a","x"],"FF01":["x","a"],"FF02":["a","b"]}"#;
    let refused = read(text, 2).unwrap_err();
    assert!(refused.starts_with("prefixes FF00 and FF02 of base \"FF\" "), "{refused}");
    // One more replica under another name makes another row.
    let text = r#"{"FF00":["id-a"],"FF01":["id-a","a"]}"#;
    assert!(read(text, 2).unwrap_err().starts_with("prefixes FF00 and FF01"));
}

#[test]
fn a_document_in_which_something_is_unusual_is_resolved_as_well() {
    let text = r#"{"0000":["\u0069d-a","dead"],"0001":[],"0002":["dead","a"]}"#;
    assert_eq!(read(text, 0).unwrap(), r#"{"0000":["a","dead"]"#);
    assert!(read("{", 0).is_err());
}

#[test]
fn reading_resolved_is_reading_and_resolving() {
    let text = r#"{"0000":["id-a","a"],"8000":["id-a","b","x"]}"#;
    let topology = topology("a#id-a=h.a b=h.b");
    let plain = PrefixMapping::from_json(text, digits(1)).unwrap();
    let resolved = PrefixMapping::from_json_resolved(text, digits(1), &topology).unwrap();
    assert_eq!(resolved, plain.resolve(&topology));
    assert!(resolved.names().eq(["a", "b", "x"]));
    let twice = resolved.services_of(digits(1).base(0).unwrap());
    assert!(twice.eq(["a", "a"]), "a check is to see a service under two names");
}
