//! The one sender of the requests that change a database or its entry in the directory.

use super::late::Wait;
use super::state::Handle;
use crate::proxy::{Answer, Request};
use crate::run::database::permit::Permitted;
use crate::run::database::{Effect, Late};
use crate::run::times::RESEND_TIME;

impl<O: Send> Handle<O> {
    /// Sends a request once. Unless the answer shows that it has ended, records it as a late request.
    pub(in crate::run) async fn change(&self, change: Permitted) -> (Request, Answer) {
        let (request, mut effects) = change.into_parts();
        let (start, is_sent) = (self.now(), self.has_time());
        let (proxy, answer) = self.send_unguarded(request.clone()).await;
        // The time in the queue counts too, which can only make a run wait longer.
        let is_resent = request.is_link() && self.now() >= start.saturating_add(RESEND_TIME);
        if is_sent && (is_resent || !answer.is_final()) {
            // A load balancer also answers for a proxy that hangs with the request in its socket.
            let wait = Wait::after_failure((!answer.is_from_proxy()).then_some(proxy), self.now());
            effects.retain(|(_, it)| !(matches!(it, Effect::File(_)) && answer.is_refusal()));
            self.with(|state| {
                for (id, effect) in effects {
                    state.late.add(id, Late { request: request.action(), effect }, wait);
                }
                if let Request::Link { .. } = request {
                    state.late.add_link(wait);
                }
            });
        }
        (request, answer)
    }
}
