//! A field that equality ignores.

use std::hash::{Hash, Hasher};

use serde::{Deserialize, Serialize};

/// A value that is equal to every other, so that it doesn't affect the equality of its owner.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Uncompared<T>(pub(crate) T);

impl<T> Uncompared<Option<T>> {
    pub(crate) const fn is_none(&self) -> bool {
        self.0.is_none()
    }
}

impl<T> PartialEq for Uncompared<T> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<T> Eq for Uncompared<T> {}

impl<T> Hash for Uncompared<T> {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}
