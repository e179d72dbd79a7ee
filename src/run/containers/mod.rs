//! Moves, rebuilds and indexes containers, with the jobs that move and repair bases.

mod container;
mod crawl;
mod deletion;
mod directory;
mod event;
mod index;
mod listing;
mod operation;
mod reference;
mod services;
mod start;
mod state;
mod system;
mod task;

use std::collections::BTreeSet;
use std::fmt;
use std::num::NonZeroU32;
use std::time::Duration;

use self::state::Containers;
use super::engine::{Call, Machine};
use super::options::RunOptions;
use super::report::{Hindrance, RunProgress};
use crate::proxy::Answer;
pub use container::{Container, ContainerError};
pub use event::{ContainerOutcome, Event, Handled, IndexFault, Workload};
pub use operation::Operation;

/// A run that applies an [`Operation`] to containers, as a state machine.
///
/// It has no socket, clock or thread, and is driven as a [`Run`](crate::run::Run) is. It has the same
/// guarantees, without their exceptions: a container without a quorum stays as it is. After a crash,
/// start a new run with the same operation. Never let two runs move containers off the same service.
///
/// Of its [`RunOptions`], the proxies, `jobs`, `patience`, `remove_kept` and `clients_stopped` count,
/// and `back` and `settle` are errors. The run works on at most `batch` or `jobs` containers at a time.
/// In addition to these containers, it holds a page of each index. The guide (`guide::containers`) has a
/// complete program.
///
/// # Examples
///
/// ```
/// use std::time::Duration;
///
/// use meta0::meta2::{ContainerOutcome, Event, Maintenance, Operation};
/// use meta0::run::RunOptions;
///
/// let operation = Operation::Rebuild { service: None };
/// let mut run = Maintenance::new(operation, &RunOptions::new("OPENIO"), 1_800_000_000)
///     .of(["shop/photos".parse()?]);
/// let mut now = Duration::ZERO;
/// let mut outcomes = Vec::new();
/// let report = loop {
///     match run.next(now) {
///         Event::Send(call) => {
///             // This namespace has no services and no containers.
///             let (status, body) = match call.path() {
///                 path if path.ends_with("/config") => (200, r#"{"ns.meta1_digits": "3"}"#),
///                 path if path.contains("/conscience/") => (200, "[]"),
///                 _ => (404, r#"{"status": 406, "message": "no such user"}"#),
///             };
///             run.answer(&call, call.request().answer(status, body.as_bytes()));
///         }
///         Event::Wait(time) => now += time,
///         Event::Confirm(workload) => assert_eq!(workload.total, 1),
///         Event::Handled(handled) => outcomes.push(handled.outcome),
///         Event::Done(result) => break result?,
///     }
/// };
/// assert_eq!((outcomes, report.left), (vec![ContainerOutcome::Unknown], 1));
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[doc(alias = "Meta2Database")]
pub struct Maintenance(Machine<Containers>);

impl Maintenance {
    /// Prepares a run on the containers that the index of the service of `operation` lists. It begins
    /// with the first call of [`Maintenance::next`].
    ///
    /// `time` is the present time, in seconds since 1970. New entries of indexes store it.
    #[must_use]
    pub fn new(operation: Operation, options: &RunOptions, time: u64) -> Self {
        let machine = Machine::new(options, Containers::default(), |handle| {
            Box::pin(async move { crawl::crawl(&handle, operation).await })
        });
        Self(machine).with(|own| own.time = time)
    }

    fn with(self, change: impl FnOnce(&mut Containers)) -> Self {
        self.0.handle.with(|state| change(&mut state.own));
        self
    }

    /// Works on these containers instead. They are taken one by one, as the run needs them.
    #[must_use]
    #[doc(alias = "crawl_volume")]
    pub fn of(
        self,
        containers: impl IntoIterator<Item = Container, IntoIter: Send + 'static>,
    ) -> Self {
        self.with(|own| own.list = Some(Box::new(containers.into_iter())))
    }

    /// Only reads, and reports what would become of each container.
    #[must_use]
    pub fn dry_run(self, is_dry: bool) -> Self {
        self.with(|own| own.is_dry = is_dry)
    }

    /// The maximum number of containers that begin in a second. The default is no limit.
    #[must_use]
    pub fn rate(self, rate: NonZeroU32) -> Self {
        self.with(|own| own.rate = Some(rate))
    }

    /// Returns what to do next. `now` is the time since the first call, from a monotonic clock.
    #[doc(alias = "run")]
    pub fn next(&mut self, now: Duration) -> Event {
        self.0.poll(now);
        if let Some(event) = self.0.handle.with(|state| state.own.events.pop_front()) {
            return event;
        }
        if let Some(ending) = &self.0.ending {
            return Event::Done(ending.clone());
        }
        match self.0.next_call() {
            Ok(call) => Event::Send(call),
            Err(time) => Event::Wait(time),
        }
    }

    /// Takes the answer to a request, as [`Run::answer`](crate::run::Run::answer) does.
    pub fn answer(&mut self, call: &Call, answer: Answer) {
        self.0.answer(call, answer);
    }

    /// Begins no further container. Begun moves are finished or taken back, so go on with
    /// [`Maintenance::next`] until the run ends.
    pub fn stop(&mut self) {
        self.0.stop();
    }

    /// How far the run has come. Each container is a change.
    #[must_use]
    #[doc(alias = "report")]
    pub fn progress(&self) -> RunProgress {
        self.0.progress()
    }

    /// What the run is waiting for: the cause of the wait that [`Self::progress`] counts, or else a
    /// request that has had no answer for 10 s.
    #[must_use]
    pub fn obstacle(&self) -> Option<Hindrance> {
        self.0.obstacle()
    }

    /// The faults of indexes that the run has met so far. They tell the remedy for a
    /// [`RunError::NoIndex`](crate::run::RunError::NoIndex) or a [`Handled::index_failure`].
    #[must_use]
    pub fn index_faults(&self) -> BTreeSet<IndexFault> {
        self.0.handle.with(|state| state.own.index_faults.clone())
    }
}

impl fmt::Debug for Maintenance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Maintenance").field("progress", &self.progress()).finish_non_exhaustive()
    }
}
