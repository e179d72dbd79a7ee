//! Tests that invalid lists of services are refused, with examples of each message.

use std::error::Error;

use meta0::{MissingLocation, read_services};

/// Panics unless the message of the error, followed by that of its source, has this beginning.
#[track_caller]
fn assert_refused(text: &str, expected: &str) {
    let error = read_services(text, MissingLocation::Refuse).unwrap_err();
    let message = match error.source() {
        Some(source) => format!("{error}: {source}"),
        None => error.to_string(),
    };
    assert!(message.starts_with(expected), "{text}: {message}");
}

#[test]
fn invalid_utf_8_is_refused() {
    let error = read_services(b"[{\"addr\": \"\xFF\"}]", MissingLocation::Refuse).unwrap_err();
    assert_eq!(error.to_string(), "the list of services is not UTF-8 at byte 11");
    assert!(error.source().is_some());
}

#[test]
fn the_error_for_rows_says_that_only_the_program_reads_them() {
    let headers = ["address,location", "\u{FEFF}type;addr", r#""Addr","Score""#, "+------+"];
    for header in headers {
        let error = read_services(format!("{header}\na:1,h.d\n"), MissingLocation::Refuse);
        assert!(error.unwrap_err().to_string().contains("only the program"), "{header}");
    }
}

#[test]
fn invalid_json_is_refused() {
    assert_refused("[{]", "the list of services is not JSON at byte 2: ");
    // A syntax error is reported first, even if an invalid entry comes before it.
    assert_refused("[1, {]", "the list of services is not JSON at byte 5: ");
    assert_refused("[] []", "the list of services is not JSON at byte 3: ");
    assert_refused("{\"a\": ]", "the list of services is not JSON at byte 6: ");
}

#[test]
fn json_that_is_no_array_of_objects_is_refused() {
    assert_refused(
        "{\"a\": [1]}",
        "the list of services is not an array: expected the output of the conscience",
    );
    assert_refused("[1]", "entry 0 of the list is not an object");
}

#[test]
fn a_missing_or_invalid_address_or_location_is_refused() {
    assert_refused(
        r#"[{"score": 1}]"#,
        "entry 0 of the list has no address: expected \"addr\", \"Addr\", \"Id\" or \
         \"address\"",
    );
    assert_refused(r#"[{"addr": "a", "tags": {"tag.loc": ""}}]"#, "service a has no location");
    assert_refused(
        r#"[{"addr": "a", "tags": {"tag.loc": "1.2.3.4.5"}}]"#,
        "service a has an invalid location: location \"1.2.3.4.5\" has 5 parts: \
         expected 1 to 4, site.rack.host.volume",
    );
    assert_refused(
        r#"[{"addr": "a", "tags": {"tag.loc": "r..v"}}]"#,
        "service a has an invalid location: location \"r..v\" has an empty part",
    );
}

#[test]
fn missing_or_invalid_scores_and_weights_are_refused() {
    assert_refused(
        r#"[{"addr": "a", "Location": "h", "Score": 1.5}]"#,
        "service a has the score 1.5: expected a whole number",
    );
    assert_refused(
        r#"[{"addr": "a", "tags": {"tag.loc": "h"}, "scores": {"score.put": "high"}}]"#,
        "service a has the score \"high\": expected a whole number",
    );
    assert_refused(
        r#"[{"Addr": "a", "Location": "h", "Scores": "put=high get=9"}]"#,
        "service a has the score \"high\": expected a whole number",
    );
    assert_refused(
        r#"[{"Addr": "a", "Location": "h"}, {"Addr": "b", "Location": "i", "Score": "n/a"}]"#,
        "no service in the list has a score: expected \"score\", \"Score\" or \"Scores\"",
    );
    assert_refused(
        r#"[{"address": "a", "location": "h", "weight": 0}]"#,
        "service a has the weight 0: expected a whole number, 1 to 65535",
    );
}

#[test]
fn a_state_that_is_no_boolean_is_refused() {
    assert_refused(
        r#"[{"addr": "a", "tags": {"tag.loc": "h", "tag.up": "yes"}}]"#,
        "the state \"up\" of service a is \"yes\": expected true or false",
    );
    assert_refused(
        r#"[{"address": "a", "location": "h", "put_locked": 1}]"#,
        "\"put_locked\" of service a is 1: expected true or false",
    );
    assert_refused(
        r#"[{"addr": "a", "Location": "h", "Up": 1}]"#,
        "the state \"up\" of service a is 1: expected true or false",
    );
}
