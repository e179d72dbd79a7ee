//! Does two independent jobs at the same time.

use std::panic::resume_unwind;
use std::sync::Barrier;
use std::thread;

/// Returns the results of both jobs.
pub(crate) fn both<A, B: Send>(
    here: impl FnOnce() -> A,
    background: impl FnOnce() -> B + Send,
) -> (A, B) {
    // Linux often queues a new thread behind its parent, for milliseconds. But a thread that wakes
    // up gets an idle core. So the parent sleeps until the new thread runs.
    let start = Barrier::new(2);
    thread::scope(|scope| {
        let thread = scope.spawn(|| {
            start.wait();
            background()
        });
        start.wait();
        (here(), thread.join().unwrap_or_else(|panic| resume_unwind(panic)))
    })
}
