//! The note about names in a rules file that the cluster no longer has.

use std::slice;

use meta0::parts::Naming;

use crate::input::Input;
use crate::text::note::Note;
use crate::text::words::{first_names, quoted_path, repeated_option};

pub(crate) fn gone_note(file: &Input, gone: &[String], naming: Naming<'_>) -> Option<Note> {
    if gone.is_empty() {
        return None;
    }
    let text = format!("{file} names {}, which the list of services lacks", first_names(gone));
    let similar = gone.iter().find_map(|name| {
        let similar = naming.all("", slice::from_ref(name)).err()?.similar;
        (!similar.is_empty()).then(|| format!("{name} resembles {}", similar.join(", ")))
    });
    let mut hints = Vec::from_iter(similar);
    hints.push(match file {
        Input::File(path) => {
            let path = quoted_path(path);
            let remove = repeated_option("--remove", gone);
            format!("such a name has no effect: `meta0 rules --rules {path} {remove} -o {path}` takes it out")
        }
        _ => "such a name has no effect: take it out of the rules".to_owned(),
    });
    Some(Note::new("gone", text).hints(hints))
}
