//! Fixed clusters: worked examples, extreme input and large sizes.

mod extremes;
mod manual;
mod notation;
mod recorded;
mod scale;
pub(crate) mod vectors;
