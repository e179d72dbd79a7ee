//! Keeps the `Debug` of reports short.

use std::collections::BTreeMap;
use std::fmt::{self, Debug};

use crate::util::Brief;

/// Applies [`Brief`] to a map, and to each of its values.
pub(super) struct BriefMap<'a, V>(pub(super) &'a BTreeMap<String, V>);

impl<'a, V> Debug for BriefMap<'a, V>
where
    &'a V: IntoIterator<Item: Debug>,
{
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Brief(self.0.iter().map(|(key, list)| (key, Brief(list)))).fmt(f)
    }
}
