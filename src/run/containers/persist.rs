//! Repeats the requests of a run on containers that no job repeats.

use std::time::Duration;

use super::state::Handle;
use crate::run::engine::pause;
use crate::run::report::Hindrance;

/// The number of attempts that even a run without patience makes.
pub(super) const ATTEMPTS: u32 = 3;

/// The failures of one request.
pub(super) struct Patience {
    end: Duration,
    failures: u32,
}

impl Patience {
    pub(super) fn new(handle: &Handle) -> Self {
        let end = handle.now().saturating_add(handle.with(|state| state.options.patience));
        Self { end, failures: 0 }
    }

    /// Waits before the next attempt. Returns the failure if the patience of the run is over.
    pub(super) async fn wait(
        &mut self,
        handle: &Handle,
        failure: Hindrance,
    ) -> Result<(), Hindrance> {
        self.failures += 1;
        let has_time = handle.lock(|exchange, state| state.is_before(self.end, exchange.now));
        if self.failures >= ATTEMPTS && !has_time {
            return Err(failure);
        }
        handle.sleep(pause(self.failures - 1)).await;
        Ok(())
    }
}

/// Repeats an attempt until it succeeds, or the patience of the run is over.
pub(super) async fn persist<T, F: Future<Output = Result<T, Hindrance>>>(
    handle: &Handle,
    attempt: impl Fn() -> F,
) -> Result<T, Hindrance> {
    let mut patience = Patience::new(handle);
    loop {
        match attempt().await {
            Ok(value) => return Ok(value),
            Err(failure) => patience.wait(handle, failure).await?,
        }
    }
}
