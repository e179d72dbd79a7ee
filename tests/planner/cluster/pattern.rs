//! Patterns of locations: no text ends the process.

use itertools::Itertools;
use meta0::Location;
use proptest::prelude::*;

use crate::depth;

#[track_caller]
fn refusal(pattern: &str) -> String {
    let reason = Location::expand(pattern).map(|all| all.len()).unwrap_err().reason;
    reason.split(':').next().unwrap().to_owned()
}

fn nested(depth: usize) -> String {
    format!("{}b{}", "{a,".repeat(depth), "}".repeat(depth))
}

#[test]
fn huge_locations_are_refused() {
    let (zeros, letters) = (|count| "0".repeat(count), "h".repeat(60_000));
    for pattern in [
        format!("h{{{}1..2}}", zeros(70_000)),
        format!("h{{{}1..500000}}", zeros(60_000)),
        format!("{letters}{{1..60000}}"),
    ] {
        assert_eq!(refusal(&pattern), "the locations are too long");
    }
}

#[test]
fn thousands_of_groups_in_or_after_each_other_are_refused() {
    let wide = nested(200).replace('b', &"b,".repeat(50_000));
    for pattern in [nested(5_000), "{1..1}".repeat(5_000), nested(201), wide] {
        assert_eq!(refusal(&pattern), "too many braces");
    }
}

#[test]
fn a_pattern_that_ends_in_an_open_group_is_refused() {
    for pattern in ["h{1,2}{", "h{1,2}{a,", "{{1,2},"] {
        assert_eq!(refusal(pattern), "a brace is not closed");
    }
}

#[test]
fn long_lists_and_large_clusters_are_expanded() {
    let list = format!("{{{}}}", (0..5_000).map(|n| format!("host{n}.d{{1,2}}")).join(","));
    let cases = [
        (list, 10_000),
        ("paris.r{1..60}.h{1..100}.d{01..10}".to_owned(), 60_000),
        (nested(200), 201),
        (format!("h{{{}1..2}}", "0".repeat(5_000)), 2),
    ];
    for (pattern, count) in cases {
        assert_eq!(Location::expand(&pattern).unwrap().len(), count);
    }
}

proptest! {
    #![proptest_config(depth::config(20_000))]

    #[test]
    fn no_pattern_panics(
        parts in prop::collection::vec(
            prop::sample::select(&["{", "}", ",", ".", "..", "\\", "0", "1,", "é", "{a,b}"][..]),
            0..10,
        ),
    ) {
        _ = Location::expand(&parts.concat());
    }
}
