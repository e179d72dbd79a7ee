//! Numbers in sentences.

/// A number with its noun: `1 base`, `10,923 bases`.
pub(crate) fn plural(count: u64, noun: &str) -> String {
    format!("{} {noun}{}", grouped(count), if count == 1 { "" } else { "s" })
}

/// A number with commas between groups of three digits: `10,923`.
pub(crate) fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digits_stand_in_groups_of_three() {
        let numbers = [0, 1, 999, 1_000, 10_923, 1_234_567];
        assert_eq!(numbers.map(grouped), ["0", "1", "999", "1,000", "10,923", "1,234,567"]);
        assert_eq!([plural(1, "base"), plural(2_000, "base")], ["1 base", "2,000 bases"]);
    }
}
