//! The steps of a plan: the requests of a run on a namespace where all goes well.

use std::time::Duration;

use super::agenda::Agenda;
use super::batches;
use super::ideal::IdealNamespace;

use crate::cluster::{Base, Topology};
use crate::mapping::PrefixMapping;
use crate::plan::course::{Courses, Peers};
use crate::plan::{ApplyError, Plan};
use crate::proxy::{Request, Step, percent_encode};
use crate::run::bases::state::Bases;
use crate::run::engine::{Call, Machine};
use crate::run::options::RunOptions;

/// # Steps
impl Plan {
    /// Returns the requests that a [`Run`](crate::run::Run) sends after its checks, if all goes well and every base
    /// is in use. It may [restore](RunOptions::restore), and knows the [sites](RunOptions::sites) of `topology`.
    /// In its first 65 s, a run also repeats the reads of a base before it removes a file.
    ///
    /// They are for review. **Don't send them as a list:** a run decides by the answers whether it
    /// may drop a peer or remove a file. Without that, a service that restarts can lose writes.
    ///
    /// `topology` tells which services are up *today*. A service that it doesn't have counts as
    /// down. The bases of [`Plan::bases_without_steps`] are left out. Services are named by their
    /// address, and the first one of a base that is up and stays stands for its first master.
    ///
    /// A move has about 30 steps. They are made on demand.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::plans::WithoutSteps;
    /// use meta0::proxy::{Step, StepKind};
    /// use meta0::{Digits, PrefixMapping, Service, Topology};
    ///
    /// let service = |name: &str| Service::new(name, format!("host-{name}.d0").parse().unwrap());
    /// let cluster = Topology::new(["a", "b", "c", "d"].map(service))?;
    /// let old = PrefixMapping::from_json(r#"{"00AF": ["a", "b", "c"]}"#, Digits::MAX)?;
    /// let new = PrefixMapping::from_json(r#"{"00AF": ["b", "c", "d"]}"#, Digits::MAX)?;
    ///
    /// let plan = old.diff(&new, None)?;
    /// let steps: Vec<_> = plan.steps(&old, &cluster, "NS")?.collect();
    /// assert!(steps.iter().filter_map(Step::body).eq([
    ///     r#"{"system":{"sys.meta0.copy":"d"}}"#,
    ///     r#"{"from":"a","to":"d"}"#,
    ///     r#"{"system":{"sys.peers":"a,b,c,d"}}"#,
    ///     r#"{"00AF":["a","b","c","d"]}"#,
    ///     r#"{"system":{"sys.meta0.copy":"d","sys.peers":"b,c,d"}}"#,
    ///     r#"{"00AF":["b","c","d"]}"#,
    ///     r#"{"system":{"sys.meta0.copy":""}}"#,
    /// ]));
    /// let copy = steps.iter().find(|step| step.kind() == StepKind::Copy).unwrap();
    /// assert_eq!(copy.route(), "/v3.0/NS/admin/copy");
    ///
    /// // While `d` is down, the base can't change.
    /// let (base, reason) = &plan.bases_without_steps(&old, &cluster.with_up("d", false)?)?[0];
    /// assert_eq!(base.to_string(), "00AF");
    /// assert_eq!(*reason, WithoutSteps::Down { service: "d".to_owned() });
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn steps<'a>(
        &'a self,
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        namespace: &str,
    ) -> Result<impl Iterator<Item = Step> + use<'a>, ApplyError> {
        let left_out = self.bases_without_steps(mapping, topology)?;
        let mapping = self.accept(mapping)?.into_owned();
        let down = self.down_in(&mapping, topology);
        let plan = self.clone().starting_on(&mapping, topology);
        let courses =
            Courses::starting_at(plan, mapping.clone()).with_senders(&down, Some(topology));
        let mut agenda = Agenda::whole(courses, down.clone());
        agenda.left_out = left_out.into_iter().map(|(base, _)| base).collect();
        Ok(Rehearsal::new(
            agenda,
            &RunOptions::new("").restore(true),
            percent_encode(namespace),
            mapping,
            down,
        ))
    }
}

/// A run, and a namespace that answers it.
pub(super) struct Rehearsal {
    run: Machine<Bases>,
    now: Duration,
    /// The name of the namespace, percent-encoded.
    name: String,
    namespace: IdealNamespace,
    /// The base of the latest step.
    latest: Option<Base>,
    /// The latest wave.
    wave: usize,
    /// Whether the run has sent any request but a flush.
    has_begun: bool,
}

impl Rehearsal {
    pub(super) fn new(
        agenda: Agenda,
        options: &RunOptions,
        name: String,
        mapping: PrefixMapping,
        down: Peers,
    ) -> Self {
        let run = run_after_checks(agenda.clone(), options, &mapping, &down);
        let first_base =
            agenda.courses.plan.changed_bases().find(|base| !agenda.left_out.contains(base));
        Self {
            run,
            now: Duration::ZERO,
            name,
            namespace: IdealNamespace::new(agenda, mapping, down),
            latest: first_base,
            wave: 0,
            has_begun: false,
        }
    }

    /// Leaves out the moves to these services.
    pub(super) fn with_full(self, services: Peers) -> Self {
        self.run.handle.with(|state| state.services.full = services);
        self
    }

    /// Lets time pass until the run sends a request. `None` if the run has ended.
    fn next_call(&mut self) -> Option<Call> {
        loop {
            self.run.poll(self.now);
            if self.run.ending.is_some() {
                return None;
            }
            match self.run.next_call() {
                Ok(call) => return Some(call),
                Err(time) => self.now += time,
            }
        }
    }

    /// The step for a call. `None` if the steps omit its request.
    fn step_for(&mut self, call: &Call) -> Option<Step> {
        let request = call.request();
        // A flush before any other request belongs to the checks.
        if !self.has_begun && *request == Request::Flush {
            return None;
        }
        self.has_begun = true;

        let mut step = Step::new(request, &self.name, self.latest)?;
        self.latest = Some(step.base());
        self.wave = self.wave.max(call.wave);
        step.wave = self.wave;
        Some(step)
    }
}

/// A run whose checks have found this mapping, and these services down.
fn run_after_checks(
    agenda: Agenda,
    options: &RunOptions,
    mapping: &PrefixMapping,
    down: &Peers,
) -> Machine<Bases> {
    let options = RunOptions { mark: None, ..options.clone() };
    let options = options.proxies(1).patience(Duration::ZERO);
    Machine::new(&options, Bases::new(mapping.digits()), |handle| {
        handle.with(|state| {
            state.set_mapping(mapping.clone(), Duration::ZERO);
            state.set_dead(down.clone(), Duration::ZERO);
            state.own.look_at_disks = Duration::MAX;
        });
        Box::pin(async move { Ok(batches::carry_out(&handle, &agenda).await) })
    })
}

impl Iterator for Rehearsal {
    type Item = Step;

    fn next(&mut self) -> Option<Step> {
        loop {
            let call = self.next_call()?;
            let answer = self.namespace.answer(call.request());
            self.run.answer(&call, answer);
            if let Some(step) = self.step_for(&call) {
                return Some(step);
            }
        }
    }
}
