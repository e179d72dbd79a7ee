//! The signals that interrupt the program: `SIGINT`, `SIGTERM` and `SIGHUP`.
//!
//! By default, they end the program at once, and leave temporary files or half-changed bases. So
//! after [`watch_interrupts`], a signal is only recorded, and the program stops at a clean point. A
//! second `SIGINT` or `SIGTERM` ends it at once.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};
use std::thread;
use std::time::Duration;

use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::flag;

/// Signals within this time count as one. `timeout` sends its signal to the program, and again to
/// its process group.
const SAME_SIGNAL: Duration = Duration::from_millis(200);

/// The time between two checks for the first signal.
const TICK: Duration = Duration::from_millis(25);

/// The number of the latest signal, or 0.
static SIGNAL: LazyLock<Arc<AtomicUsize>> = LazyLock::new(register_handlers);

/// Returns the place where the handlers record the number of a signal.
fn register_handlers() -> Arc<AtomicUsize> {
    let signal = Arc::new(AtomicUsize::new(0));
    let has_first = Arc::new(AtomicBool::new(false));
    let is_second = delayed(Arc::clone(&has_first));
    for (number, value) in [(SIGINT, 2), (SIGTERM, 15)] {
        // Handlers run in the order of their registration. A signal without handlers still ends the
        // program.
        let _ = flag::register_conditional_default(number, Arc::clone(&is_second))
            .and_then(|_| flag::register(number, Arc::clone(&has_first)))
            .and_then(|_| flag::register_usize(number, Arc::clone(&signal), value));
    }

    // A closed terminal can cause several hangups, so a hangup is never a second signal.
    #[cfg(unix)]
    if !is_hangup_ignored() {
        let _ = flag::register_usize(signal_hook::consts::SIGHUP, Arc::clone(&signal), 1);
    }
    signal
}

/// Records interrupts from here on. Call it before you create a temporary file.
pub(crate) fn watch_interrupts() {
    LazyLock::force(&SIGNAL);
}

/// The number of the signal, if there was an interrupt.
pub(crate) fn interrupt() -> Option<usize> {
    match SIGNAL.load(Ordering::Relaxed) {
        0 => None,
        signal => Some(signal),
    }
}

/// A flag that is set [`SAME_SIGNAL`] after `flag`. If no thread can start, it is `flag` itself.
fn delayed(flag: Arc<AtomicBool>) -> Arc<AtomicBool> {
    let later = Arc::new(AtomicBool::new(false));
    let watched = Arc::clone(&flag);
    let to_set = Arc::clone(&later);
    let thread = thread::Builder::new().spawn(move || {
        while !watched.load(Ordering::SeqCst) {
            thread::sleep(TICK);
        }
        thread::sleep(SAME_SIGNAL);
        to_set.store(true, Ordering::SeqCst);
    });
    if thread.is_ok() { later } else { flag }
}

/// Whether the program was started with `SIGHUP` ignored, as by `nohup`. A handler would undo this.
#[cfg(unix)]
fn is_hangup_ignored() -> bool {
    use std::io::{IsTerminal, stderr, stdout};

    let status = std::fs::read("/proc/self/status").unwrap_or_default();
    let status = String::from_utf8_lossy(&status);
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    match mask.and_then(|mask| u128::from_str_radix(mask.trim(), 16).ok()) {
        // The lowest bit stands for signal 1.
        Some(mask) => mask & 1 == 1,
        // Only Linux has this file. `nohup` leaves no output on a terminal.
        None => !stdout().is_terminal() && !stderr().is_terminal(),
    }
}
