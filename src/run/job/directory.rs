//! What a job needs of the directory of its database: meta0 for a base, and meta1 for a container.

use super::replicas::{Files, Replicas};
use crate::plan::course::Peers;
use crate::run::database::permit::Link;
use crate::run::database::{Fact, Facts, Memory};
use crate::run::engine::State;
use crate::run::report::{Damage, Hindrance};

/// What a look shows of the directory. See [`Facts`].
pub(in crate::run) struct Entry {
    pub(in crate::run) row: Fact<Peers>,
    pub(in crate::run) silent: Option<String>,
    pub(in crate::run) hanging_meta0: Option<String>,
}

/// A base or a container, as its directory has it.
pub(in crate::run) trait Directory: Send + Sync {
    /// What the tasks of its run share.
    type Own: Send + 'static;

    /// Whether the database gets its files only with its first use.
    const IS_LAZY: bool;

    fn replicas(&self) -> &Replicas<Self::Own>;

    /// The row that the run has seen or linked last.
    fn row(&self) -> Peers;

    /// The files of the row, at the first look. A proxy repeats its request to all named services
    /// if one lacks the file, so the receiver is asked separately.
    fn first_files(
        &self,
        memory: &mut Memory,
    ) -> impl Future<Output = Result<Files, Hindrance>> + Send;

    /// The row, if the directory is up to date.
    fn look(&self, memory: &mut Memory) -> impl Future<Output = Result<Entry, Hindrance>> + Send;

    /// Fails if the copies suggest that somebody else has changed the row since the look, or is about to.
    fn confirm(&self, _: &Facts) -> impl Future<Output = Result<(), Hindrance>> + Send {
        async { Ok(()) }
    }

    /// Changes the row.
    fn link(&self, permit: Link) -> impl Future<Output = Result<(), Hindrance>> + Send;

    /// Whether a receiver was seen to know that the row names it. Only a meta1 service has to.
    fn has_loaded(&self, _: &str) -> bool {
        true
    }

    /// Makes a receiver load the database.
    fn load(&self, _: &str) -> impl Future<Output = Result<(), Hindrance>> + Send {
        async { Ok(()) }
    }

    /// Fails if a client has deleted the database since the job began.
    fn refuse_deleted(&self) -> impl Future<Output = Result<(), Hindrance>> + Send {
        async { Ok(()) }
    }

    /// Fails if a database without a file can't be merely unused.
    fn refuse_destroyed(&self) -> impl Future<Output = Result<(), Hindrance>> + Send {
        async { Ok(()) }
    }

    /// Called before the files of former peers are removed, so that the new peers can be found.
    fn register(&self) -> impl Future<Output = ()> + Send {
        async {}
    }

    /// Called before a removal that is the last request of the job.
    fn release(&self) -> impl Future<Output = Result<(), Hindrance>> + Send {
        async { Ok(()) }
    }

    /// The [entries](crate::run::database::KeptCopies::entries) by which the directory names kept copies.
    fn kept(&self) -> Peers;

    /// Adds such entries.
    fn keep(&self, services: &Peers) -> impl Future<Output = Result<(), Hindrance>> + Send;

    /// Records that the database names its kept copies itself.
    fn settle(&self) {}

    /// The receivers that an earlier run has named in the directory.
    fn announced(&self) -> Peers {
        Peers::new()
    }

    /// Called with the receivers that have a file before their copy.
    fn see_strays(&self, _: &Peers) {}

    /// What the directory records of damaged files.
    fn damage(&self) -> Option<Damage>;

    /// Replaces that record.
    fn record(&self, damage: Option<Damage>) -> impl Future<Output = Result<(), Hindrance>> + Send;

    /// Whether the operator was told that the database continues without its dead services.
    fn may_abandon(&self) -> bool {
        false
    }

    /// False if the run has given up reading the directory.
    fn is_readable(_: &State<Self::Own>) -> bool {
        true
    }

    /// Whether the main task is about to bring the directory up to date.
    fn is_renewing(_: &State<Self::Own>) -> bool {
        false
    }
}
