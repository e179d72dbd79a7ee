//! A field that equality ignores.

use std::hash::{Hash, Hasher};

/// A value that is equal to every other, so that it doesn't affect the equality of its owner.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Uncompared<T>(pub(crate) T);

impl<T> PartialEq for Uncompared<T> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<T> Eq for Uncompared<T> {}

impl<T> Hash for Uncompared<T> {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}
