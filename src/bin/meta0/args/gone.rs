//! The note about names in a rules file that the cluster no longer has.

use std::slice;

use meta0::files::Setup;
use meta0::input::Naming;

use crate::input::Input;
use crate::text::note::Note;
use crate::text::words::{first_names, quoted_path, repeated_option};

pub(crate) fn gone_note(file: &Input, setup: &Setup, naming: Naming<'_>) -> Option<Note> {
    let Setup { gone, lapsed, .. } = setup;
    if gone.is_empty() {
        return None;
    }
    let text = format!("{file} names {}, which the list of services lacks", first_names(gone));
    let spelling = gone.iter().find_map(|name| spelling_hint(name, naming));
    let mut note = Note::new("gone", text).hints(spelling);
    if !lapsed.is_empty() {
        let reason =
            format!("no service gets the hold or the maximum load of {}", first_names(lapsed));
        note = note
            .because(reason)
            .hint("if a service has a new name, store its rule under this name")
            .warning();
    }
    Some(note.hint(removal_hint(file, gone)))
}

/// A hint with the names of the cluster that resemble an unknown name, if there are any.
fn spelling_hint(name: &String, naming: Naming<'_>) -> Option<String> {
    // The error for an unknown name has the similar ones.
    let error = naming.all(slice::from_ref(name)).err()?;
    if error.similar.is_empty() {
        return None;
    }
    Some(format!("{name} resembles {}", error.similar.join(", ")))
}

fn removal_hint(file: &Input, gone: &[String]) -> String {
    let Input::File(path) = file else {
        return "such a name has no effect: take it out of the rules".to_owned();
    };
    let path = quoted_path(path);
    let remove = repeated_option("--remove", gone);
    let command = format!("meta0 rules --rules {path} {remove} -o {path}");
    format!("such a name has no effect: `{command}` takes it out")
}
