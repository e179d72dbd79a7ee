//! Makes receivers load their new bases, and records which have.
//!
//! A service refuses the clients of a base that it hasn't loaded. It loads all its bases when it starts,
//! every minute, and when a read asks for a base that it doesn't know. For this it needs the proxy of
//! its own `sds.conf`, which may be down although the proxies of the run are up.

use std::collections::BTreeMap;

use super::state::Handle;
use crate::cluster::Base;
use crate::plan::course::Peers;
use crate::proxy::status::{NO_CONTAINER, NOT_LOADED};
use crate::proxy::{Answer, Request};
use crate::run::engine::Retry;
use crate::run::report::Hindrance;
use crate::run::times::GRACE;

/// The number of load requests for each service of a base, if the proxy chooses which service gets
/// a request. All requests miss a given service about once in a thousand times.
const BLIND_LOADS: usize = 6;

/// A service that has become part of the row of a base.
pub(super) struct Receipt<'a> {
    pub(super) base: Base,
    pub(super) service: &'a str,
    pub(super) row: &'a Peers,
}

/// Makes each receiver that answers load its bases. One load is enough for all bases of a service, and
/// names the last one. If it fails, the job of each base tries again.
pub(super) async fn load_all(handle: &Handle, receipts: &[Receipt<'_>]) {
    let silent = handle.with(|state| state.silent());
    let mut last_receipts = BTreeMap::new();
    for receipt in receipts.iter().filter(|receipt| !silent.contains(receipt.service)) {
        last_receipts.insert(receipt.service, receipt);
    }
    let failures = send(handle, last_receipts.values().copied().collect()).await;
    for receipt in receipts {
        if !silent.contains(receipt.service) && !failures.contains_key(receipt.service) {
            note_loaded(handle, receipt);
        }
    }
}

/// Makes one receiver load a base. Its clients get errors meanwhile, so the attempts end soon.
pub(super) async fn load(handle: &Handle, receipt: &Receipt<'_>) -> Result<(), Hindrance> {
    let mut retry = Retry::lasting(GRACE);
    loop {
        let Some(answer) = send(handle, vec![receipt]).await.remove(receipt.service) else {
            note_loaded(handle, receipt);
            return Ok(());
        };
        // A late link can put back a row without the receiver, whose proxy is then not to blame.
        let is_in_row = handle.with(|state| state.row(receipt.base).contains(receipt.service));
        if answer.error() != Some(NOT_LOADED) || !is_in_row {
            return Err(Hindrance::failed(&request(receipt), answer));
        }
        let hindrance = Hindrance::OwnProxy { service: receipt.service.to_owned() };
        handle.note_failure(&hindrance);
        if !retry.again(handle).await {
            return Err(hindrance);
        }
    }
}

fn note_loaded(handle: &Handle, receipt: &Receipt<'_>) {
    handle.with(|state| {
        state.own.loaded.entry(receipt.base).or_default().insert(receipt.service.to_owned());
    });
}

fn request(receipt: &Receipt<'_>) -> Request {
    Request::Load { base: receipt.base, service: receipt.service.to_owned() }
}

/// Sends each load until it has probably reached its service. Returns the first wrong answer of each
/// load that has failed, by service.
async fn send(handle: &Handle, mut receipts: Vec<&Receipt<'_>>) -> BTreeMap<String, Answer> {
    let is_blind = handle.with(|state| !state.services.has_local_reads());
    let mut failures = BTreeMap::new();
    let mut rounds = 0;
    while !receipts.is_empty() {
        let answers = handle.send_all(receipts.iter().copied().map(request).collect()).await;
        for (receipt, answer) in receipts.iter().zip(answers) {
            if answer.error() != Some(NO_CONTAINER) {
                failures.insert(receipt.service.to_owned(), answer);
            }
        }
        rounds += 1;
        receipts.retain(|receipt| {
            let may_have_missed = is_blind && rounds < BLIND_LOADS * receipt.row.len();
            may_have_missed && !failures.contains_key(receipt.service)
        });
    }
    failures
}
