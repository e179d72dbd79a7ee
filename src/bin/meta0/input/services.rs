//! Reads a list of services, as JSON or as [`rows`].

use meta0::input::{Limit, ListOptions, ServiceList, ServiceListError};
use meta0::{MissingLocation, Service};

use super::rows::{self, Facts, RENAME, RowsError};
use super::{DAMAGED, FileKind, Input, SAVE_AS_UTF8, first_line_remark, shortened};
use crate::failure::{Failure, Kind};
use crate::text::note::Note;
use crate::text::words::{agree, first_names, grouped, plural};

/// The options of a command that needs neither locations nor sizes.
pub(crate) const ANY_LOCATIONS: ListOptions<'_> = ListOptions {
    without_location: MissingLocation::UseHost,
    weight_from: None,
    awaits_rules: true,
};

/// The subject of the fact about sizes with two readings.
pub(crate) const READING: &str = "numbers";

impl Input {
    /// The services of a list, and further facts about it.
    pub(crate) fn read_list(
        &self,
        options: ListOptions<'_>,
    ) -> Result<(ServiceList, Facts), Failure> {
        let text = self.read(FileKind::SERVICES)?;
        let (services, mut facts) = match meta0::read_services(&text, options) {
            Ok(services) => {
                let notes = Vec::from_iter(ignored_keys_note(&services));
                (services, Facts { notes, ..Facts::default() })
            }
            Err(error @ ServiceListError::Syntax { .. }) => {
                self.read_rows(&text, &error, options)?
            }
            Err(
                error @ (ServiceListError::NotAnArray
                | ServiceListError::NotAnObject { .. }
                | ServiceListError::NoAddress { .. }),
            ) => return Err(self.invalid(FileKind::SERVICES, &text, &error)),
            // The file is of the right kind, so it needs no hint on where to get one.
            Err(error) => return Err(self.failure(&error).hints(hint_for(&error).lines())),
        };
        if let Some(service) = services.services().iter().find(|service| has_damaged_name(service))
        {
            let what =
                format!("has a name that is not UTF-8, in the service {:?}", service.address());
            return Err(self.rejected(what).hint(SAVE_AS_UTF8));
        }
        if services.services().is_empty() {
            return Err(self.without_services(&services, &facts.notes));
        }
        facts.notes.extend(list_notes(&services));
        Ok((services, facts))
    }

    /// Reads a text that is not JSON.
    fn read_rows(
        &self,
        text: &str,
        not_json: &ServiceListError,
        options: ListOptions<'_>,
    ) -> Result<(ServiceList, Facts), Failure> {
        let place = |number| format!("{self}, line {}", grouped(number));
        let failure = match rows::read(text, options) {
            Ok(Some(rows)) => return Ok(rows),
            Err(RowsError::Line { number, what, hint }) => {
                Failure::new(format!("{} {what}", place(number))).hints(hint.lines())
            }
            Err(RowsError::Service(number, column, error)) => {
                let place = place(number)
                    + &column.as_ref().map_or_default(|name| format!(", column {name}"));
                Failure::because(place, &error)
                    .hints(hint_for(&error).lines().chain(column.map(|_| RENAME)))
            }
            Err(RowsError::Number(error)) => Failure::new(format!("{self}, {}", error.reason))
                .hints(error.hint.as_deref().into_iter().chain([RENAME])),
            Ok(None) if text.trim().is_empty() || text.trim_start().starts_with(['[', '{']) => {
                self.invalid(FileKind::SERVICES, text, not_json)
            }
            Ok(None) => {
                let remark = first_line_remark(text);
                let what = format!("is not JSON, and no line names a column address{remark}");
                let hint = "planned servers need no list: use --add \"dc.r1.h{1..3}.d1\"";
                self.rejected(what).hints(FileKind::SERVICES.source.lines().chain([hint]))
            }
        };
        Err(failure.of_kind(Kind::Input))
    }

    /// The failure for a valid list that has no meta1 service.
    fn without_services(&self, list: &ServiceList, notes: &[Note]) -> Failure {
        if list.passed_over() == 0 {
            let cause = notes.first().map_or_default(|note| format!(": {}", note.text));
            let failure = self.rejected(format!("has no services{cause}"));
            return failure.hints(FileKind::SERVICES.source.lines());
        }
        self.rejected(format!("has no meta1 services, only others: {}", other_types(list))).hints([
            "if the column or key type means something else, such as a model, rename it",
            "otherwise `openio cluster list meta1 -f json` lists the meta1 services",
        ])
    }
}

/// What to do about an invalid service, with a hint on each line.
fn hint_for(error: &ServiceListError) -> &'static str {
    use ServiceListError::{MaxLoad, NoLocation, NoScores, Score, Weight};
    match error {
        ServiceListError::Limit(Limit::Services) => "list only the meta1 services of one namespace",
        NoLocation { .. } => {
            "give each service a location; CSV can also have the columns site, rack and host\n\
             --location-from-address uses the host of the address instead"
        }
        NoScores => {
            "`openio cluster list meta1 -f json` prints scores if it has no option -c\n\
             a list needs no scores if its key or column is \"address\""
        }
        Weight { text, .. } if text.trim_matches('"') == "0" => {
            "to empty a service, use --drain, or `drained` in a rules file"
        }
        Score { text, .. } | MaxLoad { text, .. } | Weight { text, .. } if text.contains(',') => {
            "write the number without a comma: 1,500 can mean 1500 or 1.5"
        }
        Weight { text, .. } if text.contains('.') => "for decimals, name the key or column size",
        _ => "",
    }
}

fn has_damaged_name(service: &Service) -> bool {
    let mut names = service.location().tokens().chain([service.address()]).chain(service.id());
    // The first test is many times as fast as the search.
    names.any(|name| !name.is_ascii() && name.contains(DAMAGED))
}

/// Names the keys of JSON that look like sizes, and give no weights.
fn ignored_keys_note(list: &ServiceList) -> Option<Note> {
    let keys = list.ignored_size_keys();
    let names = first_names(keys.iter().map(|key| format!("{:?}", shortened(key))));
    (!keys.is_empty()).then(|| Note::fact("columns", format!("ignored: {names}")))
}

/// The notes about the services of a list that get no replicas because of what it says or lacks.
fn list_notes(list: &ServiceList) -> Vec<Note> {
    let mut notes = Vec::new();
    if list.without_score() > 0 {
        let services = plural(list.without_score(), "service");
        notes.push(Note::new("list", format!("{services} without a score, which counts as 0")));
    }
    if list.weights_among_sizes() > 0 {
        let subject = agree(list.weights_among_sizes(), "service has", "services have");
        let text =
            format!("{subject} a weight, which counts as the size, in the unit of the other sizes");
        notes.push(Note::with_hint(
            "sizes",
            text,
            "if the weights mean something else, rename their column",
        ));
    }
    notes.extend(list.reading().map(|(text, size)| {
        Note::fact(READING, format!("{:?} is read as {size}", shortened(text)))
    }));
    if list.passed_over() > 0 {
        let services = plural(list.passed_over(), "service");
        let text = format!("{services} of other types in the list, ignored: {}", other_types(list));
        notes.push(Note::new("list", text));
    }
    notes
}

fn other_types(list: &ServiceList) -> String {
    first_names(list.other_types().map(|(name, count)| format!("{count} {name}")))
}
