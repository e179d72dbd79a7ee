//! `Debug` for values that grow with the cluster, so that `unwrap`, `dbg!` and logs stay readable.

use std::fmt::{self, Debug};

/// The maximum length of a list that is printed in full: 3 replicas of 16 bases.
const MAX_FULL: usize = 48;

/// The number of printed items of a longer list.
const SHOWN: usize = 3;

/// Prints a short list in full, and a long one as `[1, 2, 3, … 997 more]`.
pub(crate) struct Brief<I>(pub(crate) I);

impl<I: IntoIterator<Item: Debug> + Clone> Debug for Brief<I> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let length = self.0.clone().into_iter().count();
        let shown = if length <= MAX_FULL { length } else { SHOWN };
        let mut list = f.debug_list();
        list.entries(self.0.clone().into_iter().take(shown));
        if shown < length {
            list.entry(&format_args!("… {} more", length - shown));
        }
        list.finish()
    }
}

/// Prints a short text in full, and a long one as `"start" … 997 more bytes`.
pub(crate) struct BriefText<'a>(pub(crate) &'a str);

impl Debug for BriefText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const MAX_LETTERS: usize = 500;
        match self.0.char_indices().nth(MAX_LETTERS) {
            Some((end, _)) => write!(f, "{:?} … {} more bytes", &self.0[..end], self.0.len() - end),
            None => self.0.fmt(f),
        }
    }
}

/// Applies [`Brief`] to each of several lists.
pub(crate) fn each_brief<T, const N: usize>(lists: &[Vec<T>; N]) -> [Brief<&Vec<T>>; N] {
    lists.each_ref().map(Brief)
}

/// Prints a struct or a variant as `derive(Debug)` does. A field is a variable, or has a value:
/// `debug_struct!(f, Stuck { room, bases: Brief(bases) })`. With `self =>` before the name, the
/// variables are the fields of `self`, and a forgotten field fails the build.
macro_rules! debug_struct {
    ($f:expr, $self:ident => $name:ident { $($field:ident $(: $value:expr)?),* $(,)? }) => {{
        let $name { $($field),* } = $self;
        debug_struct!($f, $name { $($field $(: $value)?),* })
    }};
    ($f:expr, $name:ident { $($field:ident $(: $value:expr)?),* $(,)? }) => {
        $f.debug_struct(stringify!($name))
            $(.field(stringify!($field), &debug_struct!(@value $field $($value)?)))*
            .finish()
    };
    (@value $field:ident) => { $field };
    (@value $field:ident $value:expr) => { $value };
}
pub(crate) use debug_struct;
