//! The set-up of the examples in the reference.

/// The first lines of an example, for `#[doc = …]` inside a block of code.
///
/// None of the lines is hidden, so a reader sees the cluster, and can copy the whole example.
macro_rules! example {
    // `cluster` has four hosts, and `host` makes the service of any further one.
    (hosts) => {
        r#"use meta0::*;

let host = |n| Service::new(format!("s{n}"), format!("host{n}.disk").parse().unwrap());
let cluster = Topology::new((1..=4).map(host))?;"#
    };
    // The same with `rules` and their first `mapping`.
    (mapping) => {
        concat!(
            crate::util::example!(hosts),
            r"
let rules = Rules::new(3)?;
let digits = Digits::try_from(1)?; // 16 bases, of which each host gets 12
let mapping = PrefixMapping::bootstrap(&cluster, digits, &BootstrapOptions::new(rules))?;"
        )
    };
    // `cluster` has three racks with two hosts each.
    (racks) => {
        r#"use meta0::*;

// `s1` and `s2` are in `rack1`, `s3` and `s4` in `rack2`, `s5` and `s6` in `rack3`.
let location = |n: u8| format!("rack{}.host{n}.disk", n.div_ceil(2)).parse().unwrap();
let cluster = Topology::new((1..=6).map(|n| Service::new(format!("s{n}"), location(n))))?;"#
    };
}

pub(crate) use example;
