//! An order of the bases in which neighbours are far apart.

/// The position of a number on a circle. Each number is a golden section after the previous one.
fn angle(number: usize) -> u64 {
    (number as u64).wrapping_mul(0x9E37_79B9) & u64::from(u32::MAX)
}

/// The numbers below `count`, ascending by [`angle`], in `O(count)`.
///
/// By the three-distance theorem, neighbours on the circle differ in one of three ways. These follow
/// from the two neighbours of 0.
pub(super) fn mixed(count: usize) -> impl Iterator<Item = usize> {
    // The sum of the two neighbours of 0 lies between them. So it replaces one of them.
    let (mut first, mut last) = (1, 1);
    while first + last < count {
        if angle(first + last) < angle(first) {
            first += last;
        } else {
            last += first;
        }
    }
    let next = move |&number: &usize| {
        // A sum in place of three branches, which can't be predicted.
        let is_beyond = number + first >= count;
        Some(
            number + usize::from(!is_beyond || number < last) * first
                - usize::from(is_beyond) * last,
        )
    };
    std::iter::successors(Some(0), next).take(count)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_is_that_of_a_sort() {
        for count in (0..300).chain([4096, 65_536]) {
            let mut sorted: Vec<_> = (0..count).collect();
            sorted.sort_by_key(|&number| angle(number));
            assert!(mixed(count).eq(sorted), "{count}");
        }
    }
}
