//! The six requests that can destroy data or cut it off: store peers, link, unlink, copy, fetch
//! and remove.
//!
//! A permit has private fields, so only a check in this module can make one. And a run sends these
//! requests only as [`Permitted`], which only a permit can make.
//!
//! | file | content |
//! |---|---|
//! | `ordinary.rs` | the conditions for storing peers and for linking |
//! | `files.rs` | the conditions for copying, fetching and removing |
//! | `damaged.rs` | the conditions where no master can change the peers one by one |
//! | `deleted.rs` | the conditions for removing the row and the files of a deleted container |
//! | `request.rs` | the permits, and their requests |

mod damaged;
mod deleted;
mod files;
mod ordinary;
mod request;

pub(super) use self::damaged::{check_old_data, check_restore};
pub(in crate::run) use self::deleted::{Leftovers, Remains, Unlink};
pub(super) use self::files::{is_kept, needs_reading};
pub(super) use self::ordinary::{Check, check_lists, refuse_late, row};
pub(in crate::run) use self::request::{
    CopyFile, FetchFile, Link, Permitted, RemoveFile, StorePeers,
};
