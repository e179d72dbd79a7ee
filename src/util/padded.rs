//! Pads short values, so that they can be printed in columns.

use std::fmt;

/// Prints a short value with the width of its format, such as `{:<24}`.
pub(crate) fn padded(f: &mut fmt::Formatter<'_>, text: fmt::Arguments<'_>) -> fmt::Result {
    match (f.width(), f.precision()) {
        (None, None) => f.write_fmt(text),
        _ => f.pad(&text.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use crate::{Band, Digits, Level, Prefix, Ratio, Rules, Service};

    #[test]
    fn short_values_are_as_wide_as_asked() {
        let service = Service::new("a", "h.d".parse().unwrap());
        assert_eq!(format!("{:<8}|{:>4}|", service.location(), Ratio::new(7, 2)), "h.d     | 7/2|");
        assert_eq!(format!("{service:>9}|{:^6}|", Prefix::new(0xAF)), "  a (h.d)| 00AF |");
        let [none, two] = [0, 2].map(|digits| Digits::new(digits).unwrap().base(0).unwrap());
        assert_eq!(format!("{none:<4}|{two:<4}|{:<5}|", Level::Host), "    |00  |host |");
        let rules = Rules::new(3).unwrap();
        assert_eq!(format!("{rules:>40}"), format!("{:>40}", rules.to_string()));
        assert_eq!(
            format!("{:>6}|{:<4}|", Band { floor: 2, ceil: 4 }, Band { floor: 1, ceil: 1 }),
            "  2..4|1   |"
        );
    }
}
