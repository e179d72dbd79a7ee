//! A run as a process: its signals and its journal.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::mpsc::{self, Sender};
use std::thread;
use std::time::Duration;

use rustix::fs::{FlockOperation, flock};
use rustix::process::{Pid, Signal, kill_process};

use super::{GROWTH, Lab};
use crate::namespace::Fate;
use crate::program::{answer, complaint, isolated};
use crate::terminal::terminal;

/// A run whose first copy waits until [`Self::finish`].
struct Paused {
    run: Child,
    resume: Sender<()>,
}

impl Paused {
    fn start(lab: &Lab, command: &mut Command) -> Self {
        let ((arrive, arrived), (resume, resumed)) = (mpsc::channel(), mpsc::channel::<()>());
        lab.server.before_request(move |_, request| {
            if request.route() == "admin/copy" {
                _ = arrive.send(());
                _ = resumed.recv();
            }
            Fate::Served
        });
        let run = command.args(["--batch", "1"]).spawn().unwrap();
        arrived.recv_timeout(Duration::from_secs(60)).unwrap();
        Self { run, resume }
    }

    /// Sends a signal, and waits for some milliseconds.
    fn signal(self, signal: Signal, wait: u64) -> Self {
        kill_process(Pid::from_child(&self.run), signal).unwrap();
        thread::sleep(Duration::from_millis(wait));
        self
    }

    /// The exit status, or `None` if a signal ended the run.
    fn finish(mut self) -> Option<i32> {
        drop(self.resume);
        self.run.wait().unwrap().code()
    }
}

#[track_caller]
fn assert_clean_stop(lab: &Lab) {
    assert!(lab.read("plan.json.journal").ends_with("clean\n"));
    let now = lab.server.namespace().mapping();
    assert!(now != lab.planned() && now.iter().all(|(_, row)| row.len() == 3));
    lab.assert_at(&now);
}

#[test]
fn hangups_stop_a_run_at_a_clean_point_without_its_terminal() {
    // Under `nohup`, the run would inherit that hangups are ignored. It can't inherit a handler, so
    // it starts with the default.
    signal_hook::flag::register(Signal::HUP.as_raw(), Arc::default()).unwrap();
    let lab = Lab::growing();
    let (person, program) = terminal();
    let run =
        Paused::start(&lab, lab.process().stdout(program.try_clone().unwrap()).stderr(program));
    drop(person);
    assert_eq!(run.signal(Signal::HUP, 600).signal(Signal::HUP, 0).finish(), Some(129));
    assert_clean_stop(&lab);
}

#[test]
fn a_run_under_nohup_ignores_a_hangup() {
    let lab = Lab::with_plan_to_finish();
    let (mut nohup, run) = (isolated("nohup"), lab.process());
    nohup.arg(run.get_program()).args(run.get_args()).current_dir(lab.path());
    nohup.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    assert_eq!(Paused::start(&lab, &mut nohup).signal(Signal::HUP, 200).finish(), Some(0));
    lab.assert_at(&lab.planned());
}

#[test]
fn two_signals_at_once_count_as_one() {
    let lab = Lab::growing();
    let run = Paused::start(&lab, &mut lab.process());
    assert_eq!(run.signal(Signal::TERM, 10).signal(Signal::TERM, 200).finish(), Some(143));
    assert_clean_stop(&lab);
}

#[test]
fn a_later_signal_ends_a_run_at_once() {
    let lab = Lab::growing();
    let run = Paused::start(&lab, &mut lab.process());
    assert_eq!(run.signal(Signal::INT, 1500).signal(Signal::INT, 0).finish(), None);
    assert!(lab.read("plan.json.journal").ends_with("begun\n"));
}

/// Moves the plan to `plans/real.json`, and leaves a symbolic link in its place.
fn link_plan(lab: &Lab) {
    fs::create_dir(lab.path().join("plans")).unwrap();
    fs::rename(lab.path().join("plan.json"), lab.path().join("plans/real.json")).unwrap();
    symlink("real.json", lab.path().join("plans/latest")).unwrap();
    symlink("plans/latest", lab.path().join("plan.json")).unwrap();
}

#[test]
fn a_plan_and_its_links_have_one_journal_and_lock() {
    let lab = Lab::growing();
    link_plan(&lab);
    let first = lab.hang_at("admin/copy");
    let second = format!("plan run {}", lab.arguments("")).replace("plan.json", "plans/real.json");
    let text = complaint(&mut lab.meta0(&second), 2);
    assert!(text.contains("locked plans/real.json.journal"), "{text}");
    drop(first);
    for name in ["plan.json", "plans/latest", "plans/real.json"] {
        let text = complaint(&mut lab.meta0(&GROWTH.replace("plan.json", name)), 2);
        assert!(text.contains("plans/real.json.journal"), "{text}");
    }
}

#[test]
fn a_journal_next_to_a_link_is_noticed_and_taken_over() {
    let lab = Lab::growing();
    lab.report("--wave 1", 0);
    lab.write("plan.json.journal", &lab.read("plan.json.journal").replace("clean", "begun"));
    link_plan(&lab);
    let locked = fs::File::open(lab.path().join("plan.json.journal")).unwrap();
    flock(&locked, FlockOperation::LockExclusive).unwrap();
    assert!(complaint(&mut lab.run(""), 2).contains("locked plan.json.journal"));
    flock(&locked, FlockOperation::Unlock).unwrap();
    assert!(complaint(&mut lab.meta0(GROWTH), 2).contains("plan.json.journal"));

    // A run of one wave doesn't see all bases, so the plan stays interrupted.
    lab.report("--wave 2", 0);
    assert!(!lab.path().join("plan.json.journal").exists());
    assert!(lab.read("plans/real.json.journal").ends_with("begun\n"));
    lab.report("", 0);
    lab.assert_at(&lab.planned());
    answer(&mut lab.meta0(GROWTH), 0);
}
