//! Sizes with units, such as `480 GB`.

/// The number of decimals of a converted size. It is exact for whole bytes in TB.
const DECIMALS: u32 = 12;

/// `base` to the power of `exponent` bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Unit {
    base: u128,
    exponent: u32,
}

impl Unit {
    const TB: Self = Self { base: 1000, exponent: 4 };
    const TIB: Self = Self { base: 1024, exponent: 4 };

    /// Splits a cell into its number and its unit, if it ends with a unit.
    pub(crate) fn split(cell: &str) -> (&str, Option<Self>) {
        let number = cell.trim_end_matches(|letter: char| letter.is_ascii_alphabetic());
        match Self::named(&cell[number.len()..]) {
            Some(unit) => (number.trim_end(), Some(unit)),
            None => (cell, None),
        }
    }

    fn named(name: &str) -> Option<Self> {
        let (prefix, rest) = name.split_at_checked(1)?;
        let mut prefixes = (2..).zip(["M", "G", "T", "P"]);
        let (exponent, _) = prefixes.find(|(_, known)| known.eq_ignore_ascii_case(prefix))?;
        // French has `Go` and `Gio`.
        let base = match rest.to_lowercase().as_str() {
            "" | "b" | "o" => 1000,
            "i" | "ib" | "io" => 1024,
            _ => return None,
        };
        Some(Self { base, exponent })
    }

    /// The unit of a column with this unit and another. It doesn't depend on the sizes, so a new row
    /// doesn't change what a stored weight means.
    pub(crate) const fn common(self, other: Self) -> Self {
        if self.base == Self::TIB.base && other.base == Self::TIB.base {
            Self::TIB
        } else {
            Self::TB
        }
    }

    /// The name of a [common](Self::common) unit.
    pub(crate) fn name(self) -> &'static str {
        if self == Self::TIB { "TiB" } else { "TB" }
    }

    /// Converts a plain number of this unit to another. `None` if it is no number, or too large.
    pub(crate) fn convert(self, number: &str, to: Self) -> Option<String> {
        let (whole, decimals) = number.split_once('.').unwrap_or((number, ""));
        let width = DECIMALS as usize;
        let fixed_point: u128 = format!("{whole}{decimals:0<width$.width$}").parse().ok()?;
        let size = fixed_point.checked_mul(self.bytes())? / to.bytes();
        let one = 10_u128.pow(DECIMALS);
        Some(format!("{}.{:0width$}", size / one, size % one))
    }

    const fn bytes(self) -> u128 {
        self.base.pow(self.exponent)
    }
}
