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

    /// The unit in the name of a column, such as `Size TB`, `size_gb` or `Taille (To)`.
    pub(crate) fn in_name(column: &str) -> Option<Self> {
        let column = column.to_lowercase();
        let words = column.split(|letter: char| !letter.is_alphanumeric());
        // Outside of brackets, `to` and `go` are words.
        let is_unit = |word: &&str| word.ends_with('b') || column.contains(&format!("({word})"));
        let mut units = words.filter(is_unit);
        units.find_map(|word| {
            Self::named(word.trim_start_matches("size").trim_start_matches("capacity"))
        })
    }

    pub(crate) const fn name(self) -> &'static str {
        let is_binary = self.base == Self::TIB.base;
        let names = if is_binary { ["MiB", "GiB", "TiB", "PiB"] } else { ["MB", "GB", "TB", "PB"] };
        names[self.exponent as usize - 2]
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
