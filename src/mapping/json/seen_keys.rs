//! The keys that the quick reader has read, for the errors of the thorough reader.
//!
//! The thorough reader continues where the quick one stopped, without the text before. An error may
//! have to name the first of two keys for a prefix, or the last key before invalid JSON.

use crate::cluster::{PREFIXES, Prefix};

/// The keys of the entries that were read, or none if they are not needed.
pub(super) struct SeenKeys {
    /// The offset of the key of each prefix, or 0 if there is none.
    offsets: Option<Box<[u32; PREFIXES]>>,
    /// The digits of the keys with one in lower case.
    in_lower_case: Vec<[u8; 4]>,
}

impl SeenKeys {
    /// Keeps no keys.
    pub(super) const fn none() -> Self {
        Self { offsets: None, in_lower_case: Vec::new() }
    }

    pub(super) fn new() -> Self {
        Self { offsets: vec![0; PREFIXES].try_into().ok(), in_lower_case: Vec::new() }
    }

    /// Whether a document that ends at this offset is too long for its keys to be kept.
    pub(super) fn is_too_long(&self, end: usize) -> bool {
        self.offsets.is_some() && u32::try_from(end).is_err()
    }

    #[inline]
    pub(super) fn see(&mut self, prefix: Prefix, offset: usize) {
        if let Some(offsets) = &mut self.offsets {
            #[expect(clippy::cast_possible_truncation, reason = "the document is not too long")]
            let offset = offset as u32;
            offsets[usize::from(prefix.get())] = offset;
        }
    }

    /// Keeps the digits of a key with one in lower case. This must come before [`Self::see`].
    #[cold]
    pub(super) fn spell(&mut self, prefix: Prefix, digits: [u8; 4]) {
        if self.offsets.is_some() && self.get(prefix).is_none() {
            self.in_lower_case.push(digits);
        }
    }

    /// The key of a prefix and its offset, if it was seen.
    pub(super) fn get(&self, prefix: Prefix) -> Option<(String, usize)> {
        let offset = self.offsets.as_ref()?[usize::from(prefix.get())];
        (offset > 0).then(|| (self.text(prefix), offset as usize))
    }

    pub(super) fn last(&self) -> Option<String> {
        let offsets = self.offsets.as_ref()?.iter();
        let (&offset, prefix) = offsets.zip((0..=u16::MAX).map(Prefix::new)).max()?;
        (offset > 0).then(|| self.text(prefix))
    }

    /// The key of a prefix, as it is written in the text.
    fn text(&self, prefix: Prefix) -> String {
        let upper = prefix.to_string();
        let is_key = |digits: &&[u8; 4]| digits.eq_ignore_ascii_case(upper.as_bytes());
        match self.in_lower_case.iter().find(is_key) {
            Some(digits) => digits.iter().copied().map(char::from).collect(),
            None => upper,
        }
    }
}
