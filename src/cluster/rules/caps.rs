//! The rules that set caps, and sets of these rules.

/// A rule that sets caps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CapRule {
    MinDist,
    Degradation,
    /// The caps that are set directly, and the even caps of [`Rules::spread`].
    AtMost,
}

impl CapRule {
    pub(crate) const ALL: [Self; 3] = [Self::MinDist, Self::Degradation, Self::AtMost];
}

/// A set of rules that set caps, with one bit for each rule.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct RuleSet(u8);

impl RuleSet {
    /// The number of different sets.
    const COUNT: usize = 1 << CapRule::ALL.len();

    /// All sets: those with fewer rules first, then those with earlier rules.
    pub(crate) const ALL: [Self; Self::COUNT] = {
        let mut all = [Self(0); Self::COUNT];
        let mut filled = 0;
        let mut rule_count = 0;
        // A constant can't sort. So each pass picks the sets with one number of rules.
        while filled < Self::COUNT {
            let mut bits = 0;
            while (bits as usize) < Self::COUNT {
                if Self(bits).len() == rule_count {
                    all[filled] = Self(bits);
                    filled += 1;
                }
                bits += 1;
            }
            rule_count += 1;
        }
        all
    };

    const fn bit(rule: CapRule) -> u8 {
        1 << rule as u8
    }

    pub(crate) const fn has(self, rule: CapRule) -> bool {
        self.0 & Self::bit(rule) != 0
    }

    pub(crate) const fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Whether `other` has all rules of this set.
    pub(crate) const fn is_within(self, other: Self) -> bool {
        self.0 & !other.0 == 0
    }

    /// The number of rules.
    pub(crate) const fn len(self) -> u32 {
        self.0.count_ones()
    }

    /// The rules that are in at least one of both sets.
    pub(crate) const fn or(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

impl FromIterator<CapRule> for RuleSet {
    fn from_iter<T: IntoIterator<Item = CapRule>>(rules: T) -> Self {
        Self(rules.into_iter().fold(0, |bits, rule| bits | Self::bit(rule)))
    }
}
