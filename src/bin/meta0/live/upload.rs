//! Gives a namespace its first mapping.

use serde::Deserialize;
use serde_json::value::RawValue;
use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::Duration;

use meta0::PrefixMapping;
use meta0::proxy::{Answer, Request};
use meta0::run::{LINK_TIME, Run};

use super::stale::{
    DEREGISTER, down_meta0_note, empty_list_note, stale_meta0_note, unseen_meta0_note,
};
use super::{Driver, Event, Namespace, confirm};
use crate::failure::Failure;
use crate::failure::advice::SAME_INPUT;
use crate::input::{FileKind, Input};
use crate::output::print_text;
use crate::system::terminal::wrap;
use crate::text::note::Note;
use crate::text::words::{agree, escaped, first_names, plural, repeated_option};

/// The maximum number of attempts to upload a first mapping.
const UPLOADS: usize = 3;

/// How long an upload tries to update a meta0 service.
const UPDATE_TIME: Duration = Duration::from_secs(10);

/// What is wrong with a namespace after its upload.
pub(crate) struct Uploaded {
    /// The services of the mapping that are down.
    pub(crate) down: BTreeSet<String>,
    /// The warnings about meta0 services that may lack the mapping.
    pub(crate) meta0_warnings: Vec<Note>,
}

impl Uploaded {
    /// The warning about the services that are down, which leave some bases `without_quorum`.
    pub(crate) fn down_warning(&self, without_quorum: u64) -> Note {
        let note = if without_quorum == 0 {
            Note::new("down", down_text(&self.down))
        } else {
            let fact = agree(
                without_quorum,
                "base has no quorum, and takes",
                "bases have no quorum, and take",
            );
            Note::new("down", format!("{fact} no writes")).because(down_text(&self.down))
        };
        // Without --down, a plan would trust a list that still calls these services up.
        let options = repeated_option("--down", &self.down);
        let repair = format!(
            "if they are gone, plan a repair with `meta0 rebalance {options} --plan FILE`{SAME_INPUT}"
        );
        note.hint("start the services that are down").hint(repair)
    }
}

impl Namespace {
    /// The services of a mapping that are down. Fails unless the conscience lists each address: meta0
    /// accepts any name, and no second upload can correct it.
    fn down_services(&mut self, mapping: &PrefixMapping) -> Result<BTreeSet<String>, Failure> {
        let is_up = read_states(&self.services(false)?)?;
        let unlisted: Vec<_> = mapping.names().filter(|name| !is_up.contains_key(*name)).collect();
        if !unlisted.is_empty() {
            let text =
                format!("the conscience lists no meta1 service at {}", first_names(unlisted));
            let hints = [
                "use the addresses that `openio cluster list meta1` prints, not host names or IDs",
                "if the addresses are right, start these services, and repeat the command",
            ];
            return Err(Failure::before_any_change(Note::new("address", text).hints(hints)));
        }

        // The conscience lists a stopped service as up for minutes.
        let (up, down): (Vec<_>, Vec<_>) = mapping.names().partition(|name| is_up[*name]);
        let silent = self
            .find_down(up.into_iter())
            .map_err(|error| Failure::before_any_change(empty_list_note(&error)))?;
        Ok(down.into_iter().map(str::to_owned).chain(silent).collect())
    }

    /// Fails if the namespace lists a mapping.
    pub(crate) fn reject_mapping(&mut self) -> Result<(), Failure> {
        if self.mapping()?.is_none() {
            return Ok(());
        }
        let name = escaped(&self.name);
        let text = format!("the namespace {name} has a mapping already. Nothing was changed");
        let hint = "`meta0 rebalance --plan FILE` plans a change that keeps its data";
        let cause = "unlike `openio directory bootstrap --force`, no option replaces a mapping: clients would lose their data";
        Err(Failure::of_note(Note::with_hint("mapping", text, hint).because(cause)))
    }

    /// Gives the namespace its first mapping. Asks the user first, unless `yes` is set.
    pub(crate) fn upload(
        &mut self,
        mapping: &PrefixMapping,
        yes: bool,
    ) -> Result<Uploaded, Failure> {
        self.check_empty_list().map_err(Failure::before_any_change)?;
        let down = self.down_services(mapping)?;
        reject_dead_bases(mapping, &down)?;
        confirm(yes, |asks| {
            let text = format!(
                "the namespace {} will get a mapping of {} on {}. If it has ever had one, its clients lose \
                 their data\n",
                escaped(&self.name),
                plural(mapping.num_bases(), "base"),
                plural(mapping.names().count(), "service")
            );
            if asks { print_text(&wrap(text, true), true) } else { Ok(()) }
        })?;
        // The search for files and the question take time, in which somebody else may have uploaded a mapping.
        self.reject_mapping()?;
        self.link(mapping)?;
        Ok(Uploaded { down, meta0_warnings: self.meta0_warnings() })
    }

    /// Sends the first mapping, and reads it back.
    fn link(&mut self, mapping: &PrefixMapping) -> Result<(), Failure> {
        let link = Request::Link { rows: mapping.clone() };
        let mut reason = String::new();
        // A read can set proxies aside, so the attempts go through a copy of the list.
        let proxies = self.proxies.clone();
        for proxy in proxies.iter().cycle().take(UPLOADS) {
            let answer = match proxy.ask(&link, &self.name, self.timeout) {
                Ok(response) => link.answer(response.status, &response.body),
                Err(error) => Answer::none(error),
            };
            self.update_meta0(mapping);
            // Only the listing tells whether the link has worked, whatever its answer was.
            if self.lists_soon(mapping)? {
                self.flush_proxies();
                return Ok(());
            }
            if self.mapping()?.is_some() {
                return Err(Failure::new("after the upload, meta0 lists another mapping")
                    .hint("somebody else may have uploaded a mapping: `meta0 check` shows it"));
            }
            // The next link is a first link too, so it needs the same evidence.
            if let Err(note) = self.check_empty_list() {
                return Err(Failure::of_note(Note {
                    text: format!("the upload could not be read back: {}", note.text),
                    ..note
                }));
            }
            reason = match answer {
                Answer::Done => "meta0 doesn't list it".to_owned(),
                answer => format!("{proxy}: {answer}"),
            };
        }
        Err(Failure::new(format!("the mapping was not uploaded: {reason}"))
            .hint("check that the meta0 services are up, and repeat the command"))
    }

    /// The warnings about meta0 services that may lack the uploaded mapping.
    fn meta0_warnings(&self) -> Vec<Note> {
        let meta0 = self.compare_meta0();
        let stale = stale_meta0_note(&meta0.stale_meta0).or_else(|| unseen_meta0_note(&meta0));
        let repair = "after its start, `meta0 audit --repair` gives it the mapping, and also \
                      removes stray files of bases";
        let down = down_meta0_note(&meta0.down_meta0).map(|note| note.hint(repair));
        stale.into_iter().chain(down).collect()
    }

    /// Whether meta0 lists this mapping, at once or after [`LINK_TIME`].
    fn lists_soon(&mut self, mapping: &PrefixMapping) -> Result<bool, Failure> {
        if self.lists(mapping)? {
            return Ok(true);
        }
        // The link may still be running, or only the master of meta0 may have it.
        thread::sleep(LINK_TIME);
        self.lists(mapping)
    }

    fn lists(&mut self, mapping: &PrefixMapping) -> Result<bool, Failure> {
        let Some(input) = self.mapping()? else { return Ok(false) };
        let listed = input.read_mapping(mapping.digits(), None)?;
        Ok(listed == *mapping)
    }

    /// Tries to update the meta0 services that have missed the upload, since they make clients fail.
    /// [`Self::meta0_warnings`] names those that stay out of date.
    fn update_meta0(&self, mapping: &PrefixMapping) {
        if self.compare_meta0().stale_meta0.is_empty() {
            return;
        }
        // Each run updates meta0 first. A run that settles accepts the empty list of a stale service.
        let Ok(no_change) = mapping.diff(mapping, None) else { return };
        let run = Run::new(&no_change, &self.options().settle(true).patience(UPDATE_TIME));
        let mut driver = Driver::new(run, self, 8);
        while let Event::Preview(_) = driver.until_event(|_| {}) {}
    }

    fn flush_proxies(&self) {
        for proxy in &self.proxies {
            // Errors are harmless: a proxy that misses the flush asks meta0 after its next failed
            // request.
            let _ = proxy.ask(&Request::Flush, &self.name, self.timeout);
        }
    }
}

/// Fails if all services of a base are `down`. The usual cause is a list with old addresses.
fn reject_dead_bases(mapping: &PrefixMapping, down: &BTreeSet<String>) -> Result<(), Failure> {
    let dead = mapping.iter().filter(|(_, row)| row.clone().all(|name| down.contains(name)));
    let bases = match dead.count() {
        0 => return Ok(()),
        count => plural(count, "base"),
    };
    let text = format!("{bases} would have no service that is up");
    let hints = [
        "if the services have new addresses, correct your list: OpenIO lists the old ones too",
        "if the addresses are right, start these services, and repeat the command",
        DEREGISTER,
    ];
    Err(Failure::before_any_change(Note::new("down", text).because(down_text(down)).hints(hints)))
}

fn down_text(down: &BTreeSet<String>) -> String {
    let subject = agree(down.len(), "meta1 service is", "meta1 services are");
    format!("{subject} down: {}", first_names(down))
}

/// The addresses in a list of the conscience, each with whether the list calls it up. The
/// locations can be invalid.
fn read_states(list: &Input) -> Result<BTreeMap<String, bool>, Failure> {
    #[derive(Deserialize)]
    struct Entry<'a> {
        addr: String,
        #[serde(borrow)]
        tags: Option<&'a RawValue>,
    }
    #[derive(Deserialize)]
    struct Tags {
        #[serde(rename = "tag.up")]
        is_up: bool,
    }

    let text = list.read(FileKind::SERVICES)?;
    let entries: Vec<Entry<'_>> =
        serde_json::from_str(&text).map_err(|error| list.failure(&error))?;
    let is_up = |tags| Tags::deserialize(tags).map_or(true, |tags| tags.is_up);
    Ok(entries.into_iter().map(|entry| (entry.addr, entry.tags.is_none_or(is_up))).collect())
}
