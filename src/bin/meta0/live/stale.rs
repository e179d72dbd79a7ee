//! Notes about the meta0 services of a running namespace.

use meta0::run::{Preview, RunError};

use crate::text::note::Note;
use crate::text::words::{agree, first_names};

/// Deregistering a meta0 service doesn't take it out of the peers of the others.
pub(super) const GONE_META0: &str = "if it is gone for good, start an empty meta0 on its \
    address, or store other peers as in \"A meta0 is gone\" of docs/recovery.md";

/// The peers of each meta0 service keep the old addresses, so its elections fail.
const MOVED_META0: &str =
    "if meta0 has new addresses, store them as in \"A meta0 is gone\" of docs/recovery.md";

/// The part of the manual about a meta0 service with a damaged file.
const EMPTY_META0: &str = "\"A meta0 lists no base\" of docs/recovery.md";

/// A note if meta0 services are out of date.
pub(crate) fn stale_meta0_note(services: &[String]) -> Option<Note> {
    if services.is_empty() {
        return None;
    }
    let subject = agree(services.len(), "meta0 service is", "meta0 services are");
    let text = format!("{subject} out of date: {}", first_names(services));
    let hint = "`meta0 audit --repair` brings them up to date, and also removes stray files of \
                bases. If they stay out of date, restart them";
    Some(Note::with_hint("stale_meta0", text, hint).hint(MOVED_META0))
}

/// A note if meta0 services are down.
pub(crate) fn down_meta0_note(services: &[String]) -> Option<Note> {
    if services.is_empty() {
        return None;
    }
    let subject = agree(services.len(), "meta0 service is", "meta0 services are");
    let text = format!("{subject} down: {}", first_names(services));
    let hint = "restart each such meta0 service: no plan runs without a majority of them";
    Some(Note::with_hint("down_meta0", text, hint).hint(GONE_META0))
}

/// A note if the meta0 services could not be compared.
pub(crate) fn unseen_meta0_note(preview: &Preview) -> Option<Note> {
    let failure = preview.meta0_failure.as_ref()?;
    let note = Note::new("unseen_meta0", "the mapping may be out of date");
    // The conscience lists the old addresses of services that have moved, and these are down.
    let moved = (!preview.down_meta0.is_empty()).then_some(MOVED_META0);
    Some(note.because(failure).hint("check that most meta0 services are up").hints(moved))
}

/// The hint for meta1 services that keep a first mapping from being uploaded.
pub(super) const DEREGISTER: &str = "if a service is gone, make its conscience agent stop watching it: \
    a running agent registers it again. Then run `openio cluster deregister meta1 ADDR`, take it out of \
    your list, and repeat the command";

/// Whether a run has refused a namespace that lists no base.
pub(crate) const fn is_about_empty_list(error: &RunError) -> bool {
    use RunError::{DamagedMeta0, LostMapping, UnseenMeta1};
    matches!(error, DamagedMeta0 { .. } | LostMapping { .. } | UnseenMeta1 { .. })
}

/// The note about an empty list that doesn't come from a new namespace.
pub(crate) fn empty_list_note(error: &RunError) -> Note {
    if let RunError::StaleMeta0 { services } = error
        && let Some(note) = stale_meta0_note(services)
    {
        return note;
    }
    let hints = match error {
        RunError::DamagedMeta0 { service } => vec![
            format!(
                "if the log of {service} has SQLITE_CORRUPT or SQLITE_NOTADB, stop this service, \
                 and repeat the command. Otherwise search the logs of the other meta0 services"
            ),
            format!("then repair it as in {EMPTY_META0}"),
        ],
        RunError::LostMapping { .. } => vec![
            format!("restore the mapping as in {EMPTY_META0}"),
            "only if these files are left from a namespace that you have given up, move them out of \
             the meta1 volumes".to_owned(),
        ],
        RunError::UnseenMeta1 { .. } => {
            let start = "start the meta1 services that are down, and repeat the command";
            vec![start.to_owned(), DEREGISTER.to_owned()]
        }
        RunError::Proxy { .. } => vec!["check the proxy, and repeat the command".to_owned()],
        _ => vec![
            "start the meta0 services that are down, and repeat the command".to_owned(),
            format!("if all are up, go on as in {EMPTY_META0}"),
        ],
    };
    Note::new("empty_meta0", error.to_string()).hints(hints)
}
