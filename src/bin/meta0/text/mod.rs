//! The parts of all messages: numbers and names in sentences, and notes.

pub(crate) mod hardware;
pub(crate) mod note;
pub(crate) mod selection;
pub(crate) mod words;
