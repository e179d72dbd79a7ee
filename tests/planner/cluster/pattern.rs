//! Tests `Location::expand`, which expands braces as a shell does. Examples test its limits, and
//! random patterns test the order of its results.

use itertools::Itertools;
use meta0::Location;
use meta0::input::Limit;
use proptest::prelude::*;

use crate::depth;

/// The cause for which a pattern is refused, without the details after the colon.
#[track_caller]
fn refusal(pattern: &str) -> String {
    // The length keeps the message of a failure short.
    let error = Location::expand(pattern).map(|locations| locations.len()).unwrap_err();
    error.reason.split(':').next().unwrap().to_owned()
}

/// `{a,{a,b}}` for a depth of 2.
fn nested(depth: usize) -> String {
    format!("{}b{}", "{a,".repeat(depth), "}".repeat(depth))
}

#[test]
fn a_pattern_past_a_limit_is_refused() {
    for (pattern, limit) in [
        (format!("h{{{}1..2}}", "0".repeat(254)), Limit::Name),
        (format!("{}{{1..60000}}", "h".repeat(251)), Limit::Name),
        (nested(256), Limit::Pattern),
        ("h{1..65536}".to_owned(), Limit::Services),
        (format!("h{{0..{}}}", u64::MAX).repeat(9), Limit::Services),
    ] {
        assert_eq!(refusal(&pattern), limit.to_string());
    }
}

#[test]
fn a_pattern_that_ends_in_an_open_group_is_refused() {
    for pattern in ["h{1,2}{", "h{1,2}{a,", "{{1,2},", "h{1,2}.d{1..12", "h{1,2}.d{1,2"] {
        assert_eq!(refusal(pattern), "a brace is not closed");
    }
}

#[test]
fn long_lists_and_large_clusters_are_expanded() {
    let count = |pattern: &str| Location::expand(pattern).unwrap().len();

    assert_eq!(count("paris.r{1..60}.h{1..100}.d{01..10}"), 60_000);
    assert_eq!(count(&nested(255)), 256);
    assert_eq!(count(&format!("h{{{}1..2}}", "0".repeat(253))), 2);
    assert_eq!(refusal(&"{".repeat(1_024)), "a brace is not closed");
}

#[test]
fn a_branch_without_locations_is_left_out() {
    let pattern = "h{{1..400000}{2..1},7}";
    assert_eq!(Location::count(pattern).unwrap(), 1);
    assert_eq!(Location::expand(pattern).unwrap(), ["h7".parse().unwrap()]);
}

/// A pattern, with the texts that it stands for.
#[derive(Debug, Clone)]
struct Expansion {
    pattern: String,
    texts: Vec<String>,
}

impl Expansion {
    fn of_letters(letters: String) -> Self {
        Self { pattern: letters.clone(), texts: vec![letters] }
    }

    fn of_range(first: usize, last: usize, width: usize) -> Self {
        let written = |number: usize| format!("{number:0width$}");
        let pattern = format!("{{{}..{}}}", written(first), written(last));
        Self { pattern, texts: (first..=last).map(written).collect() }
    }

    fn of_list(parts: &[Self]) -> Self {
        let pattern = format!("{{{}}}", parts.iter().map(|part| &part.pattern).join(","));
        Self { pattern, texts: parts.iter().flat_map(|part| part.texts.clone()).collect() }
    }

    fn followed_by(&self, next: &Self) -> Self {
        let pairs = self.texts.iter().cartesian_product(&next.texts);
        let texts = pairs.map(|(head, tail)| format!("{head}{tail}")).collect();
        Self { pattern: format!("{}{}", self.pattern, next.pattern), texts }
    }
}

/// Builds a pattern and its texts together, from the inside out, unlike a parser.
fn expansions() -> impl Strategy<Value = Expansion> {
    let letters = "[a1é~-]{0,2}".prop_map(Expansion::of_letters);
    let escape = Expansion { pattern: r"\{".to_owned(), texts: vec!["{".to_owned()] };
    let escaped = Just(Expansion::of_list(&[escape, Expansion::of_letters("a".to_owned())]));
    let range = (0..12_usize, 0..3_usize, prop::sample::select(&[0, 2, 3][..]))
        .prop_map(|(first, more, width)| Expansion::of_range(first, first + more, width));
    prop_oneof![4 => letters, 4 => range, 1 => escaped].prop_recursive(3, 12, 3, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 2..4).prop_map(|parts| Expansion::of_list(&parts)),
            (inner.clone(), inner).prop_map(|(head, tail)| head.followed_by(&tail)),
        ]
    })
}

proptest! {
    #![proptest_config(depth::config(20_000))]

    #[test]
    fn a_pattern_gives_its_texts_in_the_order_of_a_shell(hosts in expansions()) {
        let expansion = Expansion::of_letters("rack.h".to_owned()).followed_by(&hosts);
        let locations = Location::expand(&expansion.pattern).unwrap();
        prop_assert_eq!(Location::count(&expansion.pattern).unwrap(), expansion.texts.len());
        prop_assert_eq!(locations.iter().map(Location::to_string).collect_vec(), expansion.texts);
    }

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
