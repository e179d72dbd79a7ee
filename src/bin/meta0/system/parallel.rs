//! Does two independent jobs at the same time.

use std::panic::resume_unwind;
use std::sync::Barrier;
use std::thread::{self, Builder};

/// Returns the results of both jobs. If the system refuses a thread, one runs after the other.
pub(crate) fn both<A, B: Send>(here: impl FnOnce() -> A, beside: impl Fn() -> B + Sync) -> (A, B) {
    // Linux often queues a new thread behind its parent, for milliseconds. But a thread that wakes
    // up gets an idle core. So the parent sleeps until the new thread runs.
    let start = Barrier::new(2);
    let wait_and_work = || {
        start.wait();
        beside()
    };
    thread::scope(|scope| {
        let Ok(thread) = Builder::new().spawn_scoped(scope, wait_and_work) else {
            return (here(), beside());
        };
        start.wait();
        let result_here = here();
        let result_beside = thread.join().unwrap_or_else(|panic| resume_unwind(panic));
        (result_here, result_beside)
    })
}
