//! The free part of a volume, as OpenIO's `stat.space` has it.

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The parts of a volume in one per cent. A part of a disk of 1 TB is 1 kB, so rounding moves no limit.
const PERCENT: u32 = 10_000_000;

/// The free parts of a volume. With serde, it is a number of per cent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct FreeSpace(u32);

impl FreeSpace {
    pub(crate) const ALL: Self = Self(100 * PERCENT);

    pub(crate) fn whole(percent: u8) -> Self {
        Self(u32::from(percent.min(100)) * PERCENT)
    }

    /// `None` for a negative number, or for none at all.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "0 to 10^9")]
    pub(crate) fn new(percent: f64) -> Option<Self> {
        (percent >= 0.0).then(|| Self((percent.min(100.0) * f64::from(PERCENT)).round() as u32))
    }

    /// The whole per cent.
    #[expect(clippy::cast_possible_truncation, reason = "at most 100")]
    pub(crate) const fn percent(self) -> u8 {
        (self.0 / PERCENT) as u8
    }

    /// The used bytes of a volume. One more part counts as free, so that rounding can't cost a base that just fits.
    pub(crate) fn used_of(self, size: i128) -> i128 {
        size * i128::from(Self::ALL.0.saturating_sub(self.0 + 1)) / i128::from(Self::ALL.0)
    }
}

impl Serialize for FreeSpace {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.0.is_multiple_of(PERCENT) {
            return serializer.serialize_u8(self.percent());
        }
        serializer.serialize_f64(f64::from(self.0) / f64::from(PERCENT))
    }
}

impl<'de> Deserialize<'de> for FreeSpace {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::new(f64::deserialize(deserializer)?)
            .ok_or_else(|| D::Error::custom("expected the free space in per cent, 0 to 100"))
    }
}
