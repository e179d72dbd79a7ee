//! A binary search over whole numbers.

/// The smallest number above `too_small` that `is_enough` accepts. It has to accept `enough`, and all
/// numbers above one that it accepts.
pub(crate) fn bisect(mut too_small: u64, mut enough: u64, is_enough: impl Fn(u64) -> bool) -> u64 {
    while too_small + 1 < enough {
        let middle = too_small.midpoint(enough);
        if is_enough(middle) {
            enough = middle;
        } else {
            too_small = middle;
        }
    }
    enough
}
