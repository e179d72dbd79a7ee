//! Runs on bases: they carry out a plan, or audit a namespace.

mod audit;
mod checks;
mod destroyed;
mod directory;
mod first_mapping;
mod link;
mod load;
mod masterless;
mod meta0;
mod outcomes;
mod plan;
mod running;
mod size;
mod state;

use std::fmt;
use std::time::Duration;

use self::state::{Bases, Handle, Search};
use super::engine::checks::find_down;
use super::engine::{Call, Ending, Machine, Task};
use super::options::RunOptions;
use super::report::{Hindrance, Preview, RunError, RunProgress, RunReport};
use crate::cluster::{Digits, Topology};
use crate::mapping::PrefixMapping;
use crate::plan::Plan;
use crate::proxy::{Answer, Step};

/// The procedure that carries out a plan on a running namespace, as a state machine.
///
/// It has no socket, clock or thread. [`Run::next`] says what to do: send a request, wait, or
/// stop. [`Run::answer`] takes the answers, in any order. The guide (`guide::carrying_out`)
/// has a complete program.
///
/// A run loses no write that a client has been told is stored, unless the same failures would have
/// lost it without a plan. This holds wherever the run ends, and whichever requests or answers get
/// lost. There are two exceptions, and the [`Preview`] names their bases: those that are restored
/// without a quorum, and those that start empty. `docs/carrying-out.md` has the limits of OpenIO
/// that no procedure can see.
///
/// A run goes by what the namespace shows, and needs no journal. After a crash, start a new one
/// with the same plan. Never let two runs work on one namespace at the same time:
/// [`RunOptions::mark`] helps with that.
///
/// It reads the free space at its start and once a minute, and begins no move to a
/// [nearly full](Hindrance::FullDisk) disk.
///
/// It holds the plan, two mappings, and the state of four batches of bases.
///
/// # Examples
///
/// ```
/// use std::time::Duration;
///
/// use meta0::proxy::Answer;
/// use meta0::run::{Next, Run, RunError, RunOptions};
/// use meta0::{Digits, PrefixMapping};
///
/// let mapping = |text: &str| PrefixMapping::from_json(text, Digits::MAX);
/// let plan = mapping(r#"{"0000": ["a"]}"#)?.diff(&mapping(r#"{"0000": ["b"]}"#)?, None)?;
/// let plan = plan.with_namespace("OPENIO");
///
/// let mut run = Run::new(&plan, &RunOptions::new("OPENIO").proxies(1));
/// let mut now = Duration::ZERO;
/// let result = loop {
///     match run.next(now) {
///         // This proxy is down.
///         Next::Send(call) => run.answer(&call, Answer::none("connection refused")),
///         Next::Wait(time) => now += time,
///         Next::Confirm(preview) if preview.has_risks() => panic!("ask a person: {preview}"),
///         Next::Confirm(preview) => println!("{preview}"),
///         Next::Done(result) => break result,
///     }
/// };
/// assert!(matches!(result, Err(RunError::Proxy { proxy: 0, .. })));
/// # Ok::<(), meta0::AnyError>(())
/// ```
pub struct Run {
    machine: Machine<Bases>,
    /// The plan, for [`Run::steps`].
    plan: Option<Plan>,
}

/// What the caller of a [`Run`] has to do next.
#[derive(Debug, Clone, PartialEq, Eq)]
#[must_use]
pub enum Next {
    /// Send this request once, and pass the result to [`Run::answer`], even if there is no answer.
    /// You can ask for the next request before that.
    Send(Call),
    /// Wait for this time, or until an answer arrives. It is at most a second.
    Wait(Duration),
    /// The checks have passed, and nothing has been changed. To go on, call [`Run::next`] again.
    /// To change nothing, drop the run. Ask a person if the preview [has risks](Preview::has_risks).
    Confirm(Box<Preview>),
    /// The run has ended.
    Done(Result<RunReport, RunError>),
}

impl Run {
    /// Prepares a run. It begins with the first call of [`Run::next`].
    ///
    /// If the plan [names](Plan::namespace) another namespace than the options, the run sends
    /// nothing and ends with [`RunError::OtherNamespace`].
    #[must_use]
    pub fn new(plan: &Plan, options: &RunOptions) -> Self {
        let own = plan.clone();
        let mut run = Self::with_main(options, plan.digits(), |handle| {
            Box::pin(async move { plan::carry_out(&handle, own).await })
        });
        run.plan = Some(plan.clone());
        run
    }

    /// Prepares a run that compares the mapping of a namespace with the files that exist. It asks
    /// the services of the mapping and `services`, which should be all others.
    ///
    /// The result is in the [`Preview`]. Until then, the run changes nothing, and sends one request
    /// for each base and 50 services. It reads one copy of each base that has a stray file. If bases have
    /// no file, it also reads up to 32 others.
    ///
    /// If you go on, the run makes services fetch their missing files, and removes stray files.
    /// A base is repaired only if all its services are up. A stray file is
    /// removed only if they all have the master's version, and it isn't
    /// [kept](RunOptions::remove_kept). No file is removed in the first 65 s, since the link of a
    /// killed run may still arrive.
    ///
    /// The run then reads each copy of the other bases in use, and repairs those that store
    /// [other peers](RunReport::other_peers) than the mapping. The preview doesn't count these bases.
    ///
    /// A stray file is read first, and kept if it is [newer](RunReport::newer_copies). Later writes can
    /// hide that. OpenIO up to version 7 doesn't show the file, so there it is always kept.
    ///
    /// # Examples
    ///
    /// ```
    /// use std::time::Duration;
    ///
    /// use meta0::proxy::Request;
    /// use meta0::run::{Audit, Next, Run, RunOptions};
    /// use meta0::Digits;
    ///
    /// let mut run = Run::audit(Digits::try_from(1)?, ["c:1"], &RunOptions::new("OPENIO"));
    /// let audit: Audit = loop {
    ///     match run.next(Duration::ZERO) {
    ///         Next::Send(call) => {
    ///             let body = match call.request() {
    ///                 Request::Config => r#"{"ns.meta1_digits": "1"}"#,
    ///                 Request::List { .. } => r#"{"0000": ["a:1"]}"#,
    ///                 Request::Info { .. } => r#"{"replication": "QUORUM", "version": "7.0.1"}"#,
    ///                 _ => r#"{"a:1": {"status": {"status": 200}}, "c:1": {"status": {"status": 200}}}"#,
    ///             };
    ///             run.answer(&call, call.request().answer(200, body.as_bytes()));
    ///         }
    ///         Next::Confirm(preview) => break preview.audit.unwrap(),
    ///         next => panic!("{next:?}"),
    ///     }
    /// };
    /// assert_eq!(audit.stray["c:1"].len(), 1);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn audit(
        digits: Digits,
        services: impl IntoIterator<Item: Into<String>>,
        options: &RunOptions,
    ) -> Self {
        let services = services.into_iter().map(Into::into).collect();
        Self::with_main(options, digits, |handle| {
            Box::pin(async move { audit::audit(&handle, services).await })
        })
    }

    /// Prepares a run that only compares the meta0 services of a namespace, since one of them can
    /// keep serving an old mapping. The result is in [`Preview::stale_meta0`], [`Preview::down_meta0`],
    /// [`Preview::meta0_failure`] and [`Preview::mark`]. The run then ends, and has changed nothing.
    /// Drive it as the example of [`Run::audit`] does.
    #[must_use]
    pub fn compare_meta0(options: &RunOptions) -> Self {
        Self::with_main(options, Digits::MAX, |handle| {
            Box::pin(async move {
                let checked = checks::check_meta0(&handle).await;
                state::confirm(&handle, checked.preview).await;
                Ok(RunReport::default())
            })
        })
    }

    /// Prepares a run that only finds out why meta0 lists no base. It changes nothing, and has no
    /// preview. It ends without an error if most meta0 services have shown that they never had a
    /// mapping, none shows the opposite, and no meta1 service shows the file of a base.
    ///
    /// It asks for every base, which takes minutes with 4 digits: [`Run::progress`] counts the requests as its
    /// parts. A request names up to 16 services. If 65,536 requests can't ask all services for all bases,
    /// the services take turns, and the search can miss the files of a few bases.
    ///
    /// Only then may you [link](crate::proxy::Request::Link) a first mapping: a meta0 that can't read its table
    /// lists no base too. The errors are [`RunError::DamagedMeta0`], [`RunError::StaleMeta0`],
    /// [`RunError::UnseenMeta0`], [`RunError::LostMapping`], [`RunError::UnseenMeta1`] and
    /// [`RunError::Proxy`]. Drive it as the example of [`Run`] does.
    #[must_use]
    pub fn check_empty_list(options: &RunOptions) -> Self {
        Self::search(options, Search::EveryBase)
    }

    /// Like [`Run::check_empty_list`], but asks only for a sample of the bases, which takes seconds. That is enough
    /// to word a message, and not to link a first mapping.
    #[must_use]
    pub fn explain_empty_list(options: &RunOptions) -> Self {
        Self::search(options, Search::Sample)
    }

    fn search(options: &RunOptions, search: Search) -> Self {
        Self::with_main(options, Digits::MAX, |handle| {
            Box::pin(async move {
                checks::check_new(&handle, search).await?;
                Ok(RunReport::default())
            })
        })
    }

    /// Prepares a run that only asks services whether they are up, since the conscience lists a killed
    /// service as up for minutes. The result is in [`Preview::down`]. The run then ends, and has changed
    /// nothing. Drive it as the example of [`Run::audit`] does.
    #[must_use]
    pub fn find_down(
        services: impl IntoIterator<Item: Into<String>>,
        options: &RunOptions,
    ) -> Self {
        let services = services.into_iter().map(Into::into).collect();
        Self::with_main(options, Digits::MAX, |handle| {
            Box::pin(async move {
                let down = find_down(&handle, services).await?;
                state::confirm(&handle, Preview { down, ..Preview::default() }).await;
                Ok(RunReport::default())
            })
        })
    }

    /// Prepares a run that only measures the [size of a base](Topology::with_base_size): the mean of a fixed sample of
    /// 16 bases. The result is in [`Preview::base_size`]. The run then ends, and has changed nothing. Drive it as the
    /// example of [`Run::audit`] does.
    ///
    /// It asks the services that are up in `topology`, and reads only bases of which at least two and a majority have
    /// a file. A base without a file counts as empty. OpenIO 4 and 6.0 show no size.
    #[must_use]
    pub fn measure_bases(
        mapping: &PrefixMapping,
        topology: &Topology,
        options: &RunOptions,
    ) -> Self {
        let sample = size::sample(mapping, topology);
        Self::with_main(options, mapping.digits(), |handle| {
            Box::pin(async move {
                let base_size = size::measure(&handle, sample).await;
                state::confirm(&handle, Preview { base_size, ..Preview::default() }).await;
                Ok(RunReport::default())
            })
        })
    }

    fn with_main(
        options: &RunOptions,
        digits: Digits,
        main: impl FnOnce(Handle) -> Task<Ending>,
    ) -> Self {
        Self { machine: Machine::new(options, Bases::new(digits), main), plan: None }
    }

    /// Returns what to do next. `now` is the time since the first call, from a monotonic clock.
    pub fn next(&mut self, now: Duration) -> Next {
        self.machine.poll(now);
        if let Some(ending) = &self.machine.ending {
            return Next::Done(ending.clone());
        }
        if let Some(preview) = self.machine.handle.with(|state| state.own.preview.take()) {
            return Next::Confirm(Box::new(preview));
        }
        match self.machine.next_call() {
            Ok(call) => Next::Send(call),
            Err(time) => Next::Wait(time),
        }
    }

    /// Takes the answer to a request: that of [`Request::answer`](crate::proxy::Request::answer), or
    /// [`Answer::none`]. A second answer to the same request is ignored, and so is the answer to
    /// a call of another run.
    pub fn answer(&mut self, call: &Call, answer: Answer) {
        self.machine.answer(call, answer);
    }

    /// Begins no further change. Changes that have begun are finished or taken back, so go on with
    /// [`Run::next`] until the run ends.
    pub fn stop(&mut self) {
        self.machine.stop();
    }

    /// How far the run has come.
    #[must_use]
    pub fn progress(&self) -> RunProgress {
        self.machine.progress()
    }

    /// What the run is waiting for: the cause of the wait that [`Self::progress`] counts, or else a
    /// request that has had no answer for 10 s.
    #[must_use]
    pub fn obstacle(&self) -> Option<Hindrance> {
        self.machine.obstacle()
    }

    /// The requests that the run sends when all goes well, as [`Plan::steps`] returns them. Call it
    /// after [`Next::Confirm`].
    pub fn steps(&self) -> impl Iterator<Item = Step> + use<> {
        let steps = self.machine.handle.with(|state| plan::steps(self.plan.clone()?, state));
        steps.into_iter().flatten()
    }
}

impl fmt::Debug for Run {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Run").field("progress", &self.progress()).finish_non_exhaustive()
    }
}
