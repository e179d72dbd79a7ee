//! The keys that the quick reader has read, for the errors of the thorough reader.
//!
//! In a stream, the thorough reader continues without the earlier text. But its error may have to
//! name the first of two keys for a prefix, or the last key before invalid JSON.

use crate::cluster::{PREFIXES, Prefix};

/// The offset and the spelling of each key so far.
pub(super) struct SeenKeys {
    /// The offset of the key of each prefix. 0 means that there is no key, since a brace comes
    /// before all keys. `None` if keys are not recorded.
    offsets: Option<Box<[u32; PREFIXES]>>,
    /// The keys that have a lower-case digit, as they are written.
    unusual_spellings: Vec<[u8; 4]>,
}

/// A key as it is written, and its offset in the document.
pub(super) struct SeenKey {
    pub(super) text: String,
    pub(super) offset: usize,
}

impl SeenKeys {
    pub(super) fn new() -> Self {
        // Made from a vector, so that the large array is never on the stack.
        let offsets = vec![0; PREFIXES].try_into().ok();
        Self { offsets, unusual_spellings: Vec::new() }
    }

    /// Records no keys.
    pub(super) const fn disabled() -> Self {
        Self { offsets: None, unusual_spellings: Vec::new() }
    }

    /// Whether a document that ends at this offset is too long for its keys to be recorded.
    pub(super) fn is_too_long(&self, end: usize) -> bool {
        self.offsets.is_some() && u32::try_from(end).is_err()
    }

    #[inline]
    pub(super) fn record(&mut self, prefix: Prefix, offset: usize) {
        if let Some(offsets) = &mut self.offsets {
            #[expect(clippy::cast_possible_truncation, reason = "the document is not too long")]
            let offset = offset as u32;
            offsets[usize::from(prefix.get())] = offset;
        }
    }

    /// Records the spelling of a key with a lower-case digit. Call this before [`Self::record`].
    #[cold]
    pub(super) fn record_spelling(&mut self, prefix: Prefix, digits: [u8; 4]) {
        // A repeated key must not change the spelling of the first one.
        if self.offsets.is_some() && self.get(prefix).is_none() {
            self.unusual_spellings.push(digits);
        }
    }

    /// The key of a prefix, if it was seen.
    pub(super) fn get(&self, prefix: Prefix) -> Option<SeenKey> {
        let offset = self.offsets.as_ref()?[usize::from(prefix.get())];
        if offset == 0 {
            return None;
        }
        Some(SeenKey { text: self.spelling(prefix), offset: offset as usize })
    }

    /// The last key so far, as it is written.
    pub(super) fn last(&self) -> Option<String> {
        let offsets = self.offsets.as_ref()?;
        let prefixes = (0..=u16::MAX).map(Prefix::new);
        let (_, last_prefix) = offsets.iter().zip(prefixes).max()?;
        Some(self.get(last_prefix)?.text)
    }

    /// The key of a prefix, as it is written in the text.
    fn spelling(&self, prefix: Prefix) -> String {
        let upper_case = prefix.to_string();
        let is_same_key = |digits: &&[u8; 4]| digits.eq_ignore_ascii_case(upper_case.as_bytes());
        match self.unusual_spellings.iter().find(is_same_key) {
            Some(digits) => digits.iter().copied().map(char::from).collect(),
            None => upper_case,
        }
    }
}
