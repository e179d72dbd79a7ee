//! One turn of a job: look at the database, decide, and act.

use super::act::{act, record};
use super::look::{inspect, look};
use super::{AfterStep, Aim, Directory, Files, Job, PARTS, Replicas};
use crate::plan::course::{CoursePoint, Peers, has_quorum};
use crate::proxy::DatabaseId;
use crate::run::database::{
    Action, Fact, Facts, Goal, Kind, Presence, Replica, Step, Stray, Then, decide, earlier_effects,
    is_starting_empty,
};
use crate::run::report::{Damage, Hindrance};
use crate::run::times::ROW_AGE;

/// The actions of a step that a job has taken.
#[derive(PartialEq, Eq)]
enum Taken {
    All,
    /// Those up to a reading that has outdated the facts behind the others.
    UntilNews,
}

impl<D: Directory> Job<D> {
    /// Looks at the database, and takes the next step.
    pub(super) async fn step(&mut self) -> Result<AfterStep, Hindrance> {
        let services = &self.course.services() | &self.strays;
        let seen = self.seen.replace(Files::default());
        let is_first = seen.is_none();
        // A job waits for its turn in its first request, so the run can have stopped since.
        let facts = look(&self.directory, &services, &mut self.memory, seen).await;
        let is_joined = self.course.point(&self.row()).is_some_and(|point| point.is_joined);
        if is_first && !is_joined && self.handle().with(|state| state.stop.is_some()) {
            return Ok(AfterStep::Skipped);
        }
        self.outcome.is_half_changed |= is_joined;
        self.refuse_damaged(facts.as_ref()).await?;
        let facts = facts?;
        self.directory.replicas().refuse_failing(&self.row())?;
        if !is_joined && self.is_about_to_move_nothing(&facts) {
            self.directory.refuse_destroyed().await?;
        }
        self.follow(facts, is_joined).await
    }

    /// Whether the job is about to move a database without a file, whose data nobody has given up.
    fn is_about_to_move_nothing(&self, facts: &Facts) -> bool {
        let is_empty =
            facts.holders().is_empty() && has_quorum(&self.row(), |peer| facts.lacks_file(peer));
        let is_due = self.kind == Kind::Move && self.is_advancing() && !self.has_reached(self.aim);
        is_empty && is_due && !self.is_repaired
    }

    /// Fails if damage is on record. Another check could rename the last file, and a new database looks
    /// healthy. The word of the operator deletes the record.
    async fn refuse_damaged(&mut self, facts: Result<&Facts, &Hindrance>) -> Result<(), Hindrance> {
        let Some(hindrance) = self.memory.damage.clone().and_then(Damage::hindrance) else {
            return Ok(());
        };
        if self.aim == Aim::Retreat {
            return Ok(());
        }
        if !self.is_repaired {
            return Err(hindrance);
        }
        // The files that are up may have become empty since the operator has checked them.
        let absent = self.absent_peers(facts.map_err(Hindrance::clone)?);
        act(&self.directory, &mut self.memory, Action::Keep(absent), &Peers::new()).await?;
        record(&self.directory, &mut self.memory, None).await
    }

    /// The peers that are down, and the former peers that may have a file.
    fn absent_peers(&self, facts: &Facts) -> Peers {
        let row = self.row();
        let done = self.course.point(&row).unwrap_or_default().done;
        let mut absent = &row | &self.strays;
        if self.course.has_copies {
            absent.extend(self.course.rows[..=done].iter().flatten().cloned());
        }
        absent.retain(|service| {
            if row.contains(service) { !facts.is_up(service) } else { !facts.lacks_file(service) }
        });
        absent
    }

    /// Decides and acts, for as long as the facts of one look hold.
    async fn follow(&mut self, mut facts: Facts, is_joined: bool) -> Result<AfterStep, Hindrance> {
        let failed_election = self.failed_election.take();
        loop {
            if matches!(self.kind, Kind::Move | Kind::Repair) {
                self.watch(&mut facts)?;
            }
            self.remember(&facts, is_joined);
            let Step { mut actions, then } = self.decide(&mut facts);
            if actions.iter().any(|action| matches!(action, Action::Remove(_))) {
                let start = self.handle().own_time();
                self.directory.register().await;
                // A permit must not outlive the facts behind it.
                if self.handle().own_time() >= start.saturating_add(ROW_AGE) {
                    return Ok(AfterStep::Again);
                }
            }
            let up = facts.services(Replica::is_up);
            let has_one_removal = matches!(
                actions[..],
                [Action::Remove(_)] | [Action::ForgetReceiver, Action::Remove(_)]
            );
            if has_one_removal && matches!(then, Then::End(_)) && self.is_advancing() {
                let removal = actions.split_off(actions.len() - 1);
                self.take(std::mem::replace(&mut actions, removal), &up).await?;
                self.directory.release().await?;
            }
            let taken = self.take(actions, &up).await;
            if let Then::Hindered(Hindrance::NoMaster) = then {
                return Err(self.cause_of_no_master(taken.map(drop), failed_election));
            }
            if taken? == Taken::UntilNews {
                return Ok(AfterStep::Again);
            }
            match then {
                Then::Inspect(inspection) => {
                    inspect(self.directory.replicas(), &mut facts, inspection).await?;
                    self.watch_strays(&facts).await?;
                    self.directory.confirm(&facts).await?;
                }
                Then::Copied(receiver) => {
                    if let Some(replica) = facts.replicas.get_mut(&receiver) {
                        replica.presence = Presence::WithFile;
                    }
                }
                Then::Elected => {
                    self.seen = Some(Files { up: facts.holders(), held: facts.holders() });
                    return Ok(AfterStep::Again);
                }
                Then::LookAgain => return Ok(AfterStep::Again),
                Then::Hindered(hindrance) => return Err(hindrance),
                Then::End(old_copies) => {
                    self.outcome.is_settled = facts.master != Fact::Unknown;
                    if self.outcome.is_settled {
                        self.directory.settle();
                    }
                    self.outcome.old_copies = old_copies;
                    self.outcome.is_half_changed = is_joined;
                    return Ok(AfterStep::End);
                }
            }
        }
    }

    /// Adds a look to what the job knows of the files and the election logs.
    fn watch(&mut self, facts: &mut Facts) -> Result<(), Hindrance> {
        self.memory.complete_logs(facts);
        self.memory.watch_files(facts)?;
        let replicas = self.directory.replicas();
        let has_lasting_logs = replicas.has_local_reads();
        self.memory.watch_logs(facts, &replicas.returns(), has_lasting_logs);
        replicas.handle.with(|state| {
            let restarted_twice = &mut state.services.restarted_twice;
            self.memory.choose_source(facts, replicas.id, has_lasting_logs, restarted_twice);
        });
        self.memory.keep_dropped(facts, self.is_advancing(), self.course.last());
        Ok(())
    }

    /// The hindrance after the requests for another master. If they have only now succeeded, no look
    /// has seen their effect, so their `earlier` failure remains the cause.
    fn cause_of_no_master(
        &mut self,
        taken: Result<(), Hindrance>,
        earlier: Option<Hindrance>,
    ) -> Hindrance {
        let Err(failure) = taken else { return earlier.unwrap_or(Hindrance::NoMaster) };
        if let Hindrance::Failed { .. } = failure {
            self.failed_election = Some(failure.clone());
        }
        failure
    }

    async fn watch_strays(&mut self, facts: &Facts) -> Result<(), Hindrance> {
        // If a client has deleted the container during this job, its file must not be kept.
        if facts.strays.values().any(|stray| matches!(stray, Stray::Newer(_) | Stray::Earlier)) {
            self.directory.refuse_deleted().await?;
        }
        self.memory.watch_strays(facts);
        let is_unreadable = |service: &&String| matches!(facts.strays[*service], Stray::Unknown(_));
        if !facts.strays.is_empty() {
            self.unreadable = facts.strays.keys().filter(is_unreadable).cloned().collect();
        }
        Ok(())
    }

    const fn is_advancing(&self) -> bool {
        matches!(self.aim, Aim::Forward(_))
    }

    /// Keeps what later steps and the report need of a look.
    fn remember(&mut self, facts: &Facts, is_joined: bool) {
        if let Fact::Known(is_changing) = facts.is_changing() {
            self.outcome.is_half_changed = is_changing || is_joined;
            if !is_changing
                && let Some(row) = facts.row.known()
                && let Some(master) = facts.master.known()
            {
                self.outcome.peers = Some(row.clone());
                self.elected.insert((row.clone(), master.clone()));
            }
        }
        self.lagging = facts.lagging().cloned();
        if facts.master != Fact::Unknown || !facts.without_proxy.is_empty() {
            self.without_proxy = facts.without_proxy.first().cloned();
        }
        self.awaited = if self.is_advancing() { facts.asked() } else { Peers::new() };
        self.awaited.retain(|service| facts.is_awaited(service));
        for service in facts.replicas.keys() {
            if let Some(lists) = facts.lists_of(service) {
                self.memory.lists.insert(service.clone(), lists);
            }
        }
    }

    /// Completes the facts by what only the job knows, and asks for the next step.
    fn decide(&self, facts: &mut Facts) -> Step {
        let Replicas { handle, id } = self.directory.replicas();
        let goal = self.goal(facts);
        facts.memory.clone_from(&self.memory);
        if self.is_advancing() {
            facts.unloaded = &self.row() - &self.course.rows[0];
            facts.unloaded.retain(|receiver| !self.directory.has_loaded(receiver));
        }
        if !self.has_acted {
            // Any sign of a change is the work of an earlier run, whose requests can still arrive.
            let announced = self.directory.announced();
            let receivers = &goal.target - &self.row();
            self.directory.see_strays(&(&receivers & &facts.holders()));
            facts.late = handle.with(|state| {
                for effect in earlier_effects(facts, &goal, &announced) {
                    state.late.add_earlier(*id, effect);
                }
                state.late.of(*id)
            });
        }
        if is_starting_empty(facts, &goal) {
            // If a late link brought the dead row back, no row would name the new writes.
            let row = self.row();
            facts.late = handle.with(|state| {
                state.late.await_links(*id, &row);
                state.late.of(*id)
            });
        }
        if goal.has_two_histories() && facts.row.known() == Some(&goal.target) {
            // The former services have the other history.
            facts.memory.kept.extend(&goal.former - &goal.target);
        }
        decide(facts, &goal)
    }

    /// Takes actions until one fails. `up` are the services that have answered in the look.
    async fn take(&mut self, actions: Vec<Action>, up: &Peers) -> Result<Taken, Hindrance> {
        for action in actions {
            // A request that fails can still take effect, so this comes first.
            self.note_beginning(&action);
            let is_link = matches!(action, Action::Link(_));
            let is_reading = matches!(action, Action::ReadLogs(_));
            act(&self.directory, &mut self.memory, action, up).await?;
            if is_reading && self.memory.had_fourth_peer && self.memory.trails.has_news {
                return Ok(Taken::UntilNews);
            }
            if is_link {
                self.report_part();
            }
            if self.milestones.insert(self.milestone()) {
                self.handle().renew_deadline();
            }
        }
        Ok(Taken::All)
    }

    /// Records an action that is about to be taken.
    fn note_beginning(&mut self, action: &Action) {
        let changes_peers = match action {
            Action::Link(_) => true,
            Action::StorePeers(permit) => permit.changes_peers(),
            _ => false,
        };
        let leaves_trace =
            matches!(action, Action::Announce(_) | Action::ForgetReceiver | Action::Copy(_));
        self.outcome.is_half_changed |= changes_peers;
        self.has_acted |= changes_peers || leaves_trace;
        if let Action::Link(_) = action {
            self.report_part();
        }
    }

    /// Adds a part to the progress of the run. The last part is reported at the end of the job.
    fn report_part(&mut self) {
        if self.parts <= 1 {
            return;
        }
        let is_first = self.parts == PARTS;
        self.parts -= 1;
        self.handle().with(|state| {
            state.progress.begun += usize::from(is_first);
            state.progress.parts_done += 1;
        });
    }

    fn goal(&self, facts: &Facts) -> Goal<'_> {
        let course = &self.course;
        let may_abandon = self.directory.may_abandon();
        let row = facts.row.known().cloned().unwrap_or_default();
        let CoursePoint { done, is_joined } = course.point(&row).unwrap_or_default();
        self.handle().with(|state| {
            let may_begin = self.outcome.is_half_changed || self.has_acted || state.stop.is_none();
            let target = match self.aim {
                Aim::Forward(goal) if is_joined || (done < goal && may_begin) => {
                    &course.rows[done + 1]
                }
                Aim::Retreat => &course.rows[done],
                _ => &row,
            };
            // The receivers of later changes get their copies by a later job.
            let is_last_job = self.aim == Aim::Retreat || state.options.settle;
            let last_row = if is_last_job { course.waves.len().min(done + 1) } else { done };
            let mut former = self.strays.clone();
            if course.has_copies {
                former.extend(course.rows[..=last_row].iter().flatten().cloned());
            }
            Goal {
                course,
                kind: self.kind,
                target: target.clone(),
                needed: self.needed,
                original: if state.options.back { course.last() } else { &course.rows[0] },
                former,
                has_check_types: !state.services.lack_check_types,
                has_local_reads: state.services.has_local_reads(),
                is_advancing: self.is_advancing(),
                may_abandon: may_abandon && may_begin,
                is_lazy: D::IS_LAZY,
                fears_caches: matches!(self.directory.replicas().id, DatabaseId::Base(_)),
                restore: state.options.restore,
                remove_kept: state.options.remove_kept,
                clients_stopped: state.options.clients_stopped,
            }
        })
    }
}
