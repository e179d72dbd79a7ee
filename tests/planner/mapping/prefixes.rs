//! Prefixes and their bases, against their definition as text.

use meta0::prefixes::{generate_short_prefixes, prefix_siblings, prefix_to_base};
use meta0::{Base, Digits, Prefix, generate_prefixes};
use proptest::prelude::*;

use super::ONE_DIGIT;
use crate::depth;
use crate::notation::digits;

proptest! {
    #![proptest_config(depth::core_config(2000))]

    #[test]
    fn a_prefix_belongs_to_the_base_of_its_first_digits(number: u16, count in 0..=4_u8) {
        let (text, digits) = (format!("{number:04X}"), digits(count));
        let prefix: Prefix = text.to_lowercase().parse().unwrap();
        prop_assert_eq!(&prefix.to_string(), &text);

        let name = &text[..count.into()];
        let base = prefix_to_base(prefix, digits);
        prop_assert_eq!(Base::parse(name, digits), Ok(base));
        let generated = generate_prefixes(digits).nth(base.index()).unwrap();
        prop_assert_eq!(generated.to_string(), format!("{name:0<4}"));

        let mut siblings = prefix_siblings(prefix, digits);
        prop_assert_eq!(siblings.len(), 16_usize.pow((4 - count).into()));
        prop_assert_eq!(siblings.clone().next(), Some(generated));
        prop_assert_eq!(siblings.next_back().unwrap().to_string(), format!("{name:F<4}"));
    }
}

#[test]
fn serde_writes_bases_and_prefixes_as_hex_and_digits_as_a_number() {
    let base = Base::parse("BE", digits(2)).unwrap();
    let prefix: Prefix = "00af".parse().unwrap();
    let json = serde_json::to_string(&(base, prefix, ONE_DIGIT)).unwrap();
    assert_eq!(json, r#"["BE00","00AF",1]"#);

    let (read_base, read_prefix, read_digits): (Prefix, Prefix, Digits) =
        serde_json::from_str(&json).unwrap();
    assert_eq!(read_base, base.first_prefix());
    assert_eq!(read_prefix, prefix);
    assert_eq!(read_digits, ONE_DIGIT);
}

#[test]
fn serde_refuses_a_short_prefix_and_too_many_digits() {
    let refused = serde_json::from_str::<Prefix>("\"0AF\"").unwrap_err().to_string();
    assert_eq!(refused, "invalid value: string \"0AF\", expected 4 hex digits at line 1 column 5");

    let refused = serde_json::from_str::<Digits>("5").unwrap_err().to_string();
    assert_eq!(refused, "invalid value: integer `5`, expected 0 to 4");
}

#[test]
fn iterators_over_prefixes_and_bases_end_with_the_last_one() {
    for digits in (0..=4).map(digits) {
        let last_base = digits.bases().next_back().unwrap();
        assert_eq!(last_base.index() + 1, digits.count());
        assert_eq!(last_base.prefixes().next_back().unwrap().to_string(), "FFFF");

        let first_prefix = last_base.first_prefix();
        assert_eq!(generate_prefixes(digits).next_back(), Some(first_prefix));
        assert_eq!(generate_short_prefixes(digits).next_back(), Some(last_base));
        assert_eq!(prefix_siblings(first_prefix, digits).len(), digits.siblings());
    }
}
