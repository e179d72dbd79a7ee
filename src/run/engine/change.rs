//! The one sender of the requests that change a database or its entry in the directory.

use super::exchange::Reply;
use super::late::Wait;
use super::state::Handle;
use crate::proxy::{Answer, DatabaseId, Request};
use crate::run::database::permit::Permitted;
use crate::run::database::{Effect, Late};
use crate::run::times::RESEND_TIME;

impl<O: Send> Handle<O> {
    /// Sends a request once. Unless the answer shows that it has ended, records it as a late request.
    pub(in crate::run) async fn change(&self, change: Permitted) -> (Request, Answer) {
        let (request, effects) = change.into_parts();
        let start = self.now();
        let is_sent = self.has_time();
        let reply = self.send_unguarded(request.clone()).await;
        // The time in the queue counts too, which can only make a run wait longer.
        let is_resent = request.is_link() && self.now() >= start.saturating_add(RESEND_TIME);
        let may_be_running = is_resent || !reply.answer.is_final();
        if is_sent && may_be_running {
            self.record_late(&request, effects, &reply);
        }
        (request, reply.answer)
    }

    fn record_late(&self, request: &Request, effects: Vec<(DatabaseId, Effect)>, reply: &Reply) {
        // A load balancer also answers for a proxy that hangs with the request in its socket.
        let silent_proxy = if reply.answer.is_from_proxy() { None } else { Some(reply.proxy) };
        let wait = Wait::after_failure(silent_proxy, self.now());
        self.with(|state| {
            for (id, effect) in effects {
                // A service refuses a request only after it has ended its work on the file.
                let has_ended = matches!(effect, Effect::File(_)) && reply.answer.is_refusal();
                if !has_ended {
                    state.late.add(id, Late { request: request.action(), effect }, wait);
                }
            }
            if let Request::Link { .. } = request {
                state.late.add_link(wait);
            }
        });
    }
}
