//! The note about names in a rules file that the cluster no longer has.

use std::slice;

use meta0::Naming;

use crate::text::note::Note;
use crate::text::words::{first_names, quoted_option};

pub(crate) fn gone_note(file: &str, gone: &[String], naming: Naming<'_>) -> Option<Note> {
    let remove = quoted_option("--remove", gone.first()?);
    let similar = gone.iter().find_map(|name| {
        let similar = naming.all("", slice::from_ref(name)).err()?.similar;
        (!similar.is_empty()).then(|| format!("; {name} resembles {}", similar.join(", ")))
    });
    let (names, similar) = (first_names(gone), similar.unwrap_or_default());
    let text = format!("{file} names {names}, which the list of services lacks{similar}");
    let hint = format!(
        "such a name has no effect. `meta0 rules --rules FILE {remove} -o FILE` takes it out"
    );
    Some(Note::with_hint("gone", text, hint))
}
