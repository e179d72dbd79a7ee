//! Notes about a run that is under way or was interrupted, and about proxies that don't answer.

use std::collections::BTreeSet;
use std::path::Path;

use meta0::Service;
use meta0::review::Concern;
use meta0::run::{RunMark, RunReport};

use crate::cluster::topology::find_service;
use crate::input::Placement;
use crate::live::{Namespace, Proxy, unix_time};
use crate::text::note::Note;
use crate::text::words::{agree, first_names, quoted, quoted_option, quoted_path};

/// What to do about half-changed bases.
pub(crate) const SETTLE: &str =
    "wait for that run, or finish these bases with `meta0 plan run PLAN --settle`";

/// What to do about a run, if a repair can't wait for its end.
pub(crate) const STOP_FOR_REPAIR: &str = "unless that run is the repair, stop it with Ctrl-C or \
    SIGTERM, and remove its line from cron. Then plan the repair from the new mapping";

/// How to finish the half-changed bases of a run.
fn settling(mark: &RunMark) -> String {
    let plan = quoted_path(Path::new(&mark.plan));
    format!("`meta0 plan run {plan} --settle` on {} finishes them", mark.machine)
}

/// What to do if a run only seems to be under way.
pub(crate) fn killed_hint(mark: &RunMark) -> String {
    format!("if it was killed and left half-changed bases, {}", settling(mark))
}

/// A note about the mark of a run. `needs_repair` says whether a service with replicas is down.
pub(crate) fn mark_note(mark: &RunMark, needs_repair: bool) -> Note {
    if mark.is_running(unix_time()) {
        let first = if needs_repair {
            format!("a service is down: {STOP_FOR_REPAIR}")
        } else {
            "wait for its end".to_owned()
        };
        Note::with_hint(Concern::Running, format!("a run is under way: {mark}"), first)
            .hint(killed_hint(mark))
    } else {
        let once = "settle only once. Then plan and run the repair, even if this note stays";
        Note::new("interrupted", format!("a run was interrupted: {mark}"))
            .hint(format!("some bases may be half changed: {}", settling(mark)))
            .hints(needs_repair.then_some(once))
            .hint(
                "the next run of any plan clears this note. After another plan, run `meta0 audit \
                 --repair`, which corrects stored peers and removes stray files",
            )
    }
}

/// A note about the mark of a run. Without one, a note if some bases have one replica more than
/// most, as half-changed ones do.
pub(crate) fn run_note(
    mark: Option<&RunMark>,
    (mapping, topology): Placement<'_>,
    replicas: u16,
) -> Option<Note> {
    let is_up = |name| find_service(topology, name).is_some_and(Service::is_up);
    let needs_repair = !mapping.names().all(is_up);
    if let Some(mark) = mark {
        return Some(mark_note(mark, needs_repair));
    }
    let bases_with = |size| mapping.iter().filter(|(_, row)| row.len() == size).count();
    let usual_bases = bases_with(usize::from(replicas));
    let larger_bases = bases_with(usize::from(replicas) + 1);
    if larger_bases == 0 || larger_bases >= usual_bases {
        return None;
    }
    let subject = agree(larger_bases, "base has", "bases have");
    let text = format!("{subject} one replica more, as when a run is under way or was interrupted");
    let hint = if needs_repair {
        format!("a service is down, so don't wait if a run is under way: {STOP_FOR_REPAIR}")
    } else {
        format!("if so, {SETTLE}")
    };
    Some(Note::with_hint("half_changed", text, hint))
}

/// A note for each proxy that doesn't answer.
pub(crate) fn proxy_notes(namespace: &Namespace) -> Vec<Note> {
    let hint =
        "restart this proxy. If it is gone for good, take it out of --proxy or the rules file";
    let notes = namespace.silent.iter().map(|silent| {
        let text = format!("the proxy {} fails", silent.proxy);
        Note::with_hint("proxy", text, hint).because(silent.reason.to_string())
    });
    notes.collect()
}

/// A note before a run that flushes proxies, if only `sds.conf` has named them.
pub(crate) fn conf_note(namespace: &Namespace) -> Option<Note> {
    let text = "a run flushes only the proxies that sds.conf names: clients of other proxies \
        can get errors";
    namespace
        .is_from_conf
        .then(|| Note::with_hint("proxies", text, "name every proxy with --proxy"))
}

/// How to go on if the conscience lists proxies that are not named.
pub(crate) fn unnamed_hints(namespace: &Namespace, unnamed: &[String]) -> [String; 3] {
    let named = namespace.proxies.iter().map(ToString::to_string);
    let all: Vec<_> = named.chain(unnamed.iter().cloned()).collect();
    [
        format!("only if the proxy is dead: {}", deregister_hint(unnamed.first().map_or("ADDRESS", String::as_str), &namespace.proxies[0])),
        format!("otherwise name every proxy, here or in the rules file: {}", quoted_option("--proxy", &all.join(","))),
        "if you have named a proxy by another address, or by a host name of several proxies, use the listed \
         address, on a machine that reaches it"
            .to_owned(),
    ]
}

/// How to make the conscience forget a dead proxy. It takes minutes by itself, or never happens.
pub(crate) fn deregister_hint(address: &str, live: &Proxy) -> String {
    let command = deregister_command(address, live);
    format!("run `{command}`, wait 10 s, and repeat the command. Kill a proxy that hangs first")
}

/// By default, `openio` uses the proxy of its own machine, which can be the dead one.
fn deregister_command(address: &str, live: &Proxy) -> String {
    let through = quoted_option("--oio-proxyd-url", &live.to_string());
    format!("openio cluster deregister oioproxy {} {through}", quoted(address))
}

/// A note for each proxy that has missed the last flush of a run.
pub(crate) fn unflushed_notes(namespace: &Namespace, report: &RunReport) -> Vec<Note> {
    let note = |&proxy: &usize| {
        let text =
            format!("{} was not flushed, so its clients can get errors", namespace.proxies[proxy]);
        Note::with_hint("unflushed", text, "restart this proxy, or repeat the command")
    };
    report.unflushed.iter().map(note).collect()
}

/// The warning about proxies that a run has left out, since the conscience lists them as down.
pub(crate) fn down_proxies_note(
    namespace: &Namespace,
    addresses: &BTreeSet<String>,
) -> Option<Note> {
    let first = addresses.first()?;
    let subject = agree(
        addresses.len(),
        "proxy is listed as down, and was",
        "proxies are listed as down, and were",
    );
    let text = format!("{subject} not flushed: {}", first_names(addresses));
    let gone =
        format!("if it is gone for good: `{}`", deregister_command(first, &namespace.proxies[0]));
    let note = Note::new("down_proxies", text)
        .because("a proxy still serves clients if only its conscience agent has stopped")
        .hint("if such a proxy runs, restart it now. Until then, its clients get errors for what has moved");
    Some(note.hint(gone).warning())
}
