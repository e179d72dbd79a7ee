//! Compares the steps in a plan file with those that its plan has.
//!
//! Steps depend on the mapping and the services, so [`Plan::from_json`] can't check them.

use serde::Deserialize;
use serde::de::DeserializeSeed;
use serde_json::value::RawValue;

use super::error::{Invalid, Path, PlanFileError, Text};
use crate::plan::{ApplyError, Plan};
use crate::proxy::{Step, StepKind};
use crate::util::{Excerpt, excerpt};

/// The maximum number of characters of a value in a message.
const MAX_SHOWN_CHARS: usize = 200;

/// The unparsed steps of a plan file.
#[derive(Deserialize)]
struct StepsOnly<'a> {
    #[serde(borrow)]
    steps: Vec<&'a RawValue>,
}

impl Plan {
    /// Compares the steps in a file with those of the plan, and returns their number.
    ///
    /// `make_steps` makes the steps of the plan. It gets the percent-encoded namespace of the first
    /// step in the file.
    pub(crate) fn compare_steps<I: Iterator<Item = Step>>(
        text: &[u8],
        make_steps: impl FnOnce(String) -> Result<I, ApplyError>,
    ) -> Result<usize, PlanFileError> {
        let text = Text::new(text)?;
        // A file without steps ends like this. It need not be parsed a second time.
        if text.json.trim_ascii_end().ends_with("\"steps\":[]}") {
            return Ok(0);
        }
        let file: StepsOnly<'_> =
            serde_json::from_str(text.json).map_err(|error| text.explain(&error))?;
        let Some(first) = file.steps.first() else { return Ok(0) };

        if is_outdated(&file.steps) {
            let message =
                "these steps are of an earlier release, and can lose writes: make new ones";
            let mut error = text.locate(Invalid::new(Path::key("steps"), message));
            error.has_outdated_steps = true;
            return Err(error);
        }

        let wanted = make_steps(namespace(first).unwrap_or_default()).map_err(|source| {
            let invalid = Invalid::new(Path::key("digest"), "the steps can't be checked");
            text.locate(invalid).caused_by(source)
        })?;
        compare_lists(&file.steps, wanted).map_err(|invalid| text.locate(invalid))?;
        Ok(file.steps.len())
    }
}

/// Whether an earlier release wrote these steps. After a link, these releases flush the proxies
/// before they read the mapping back, or never read it back.
fn is_outdated(steps: &[&RawValue]) -> bool {
    #[derive(Deserialize)]
    struct Head {
        kind: StepKind,
    }
    let heads = steps.iter().filter_map(|step| serde_json::from_str::<Head>(step.get()).ok());
    let mut kinds = heads.map(|head| head.kind);
    if !kinds.any(|kind| kind == StepKind::Link) {
        return false;
    }
    // The search continues after the first link.
    let after_link = kinds.find(|kind| matches!(kind, StepKind::Flush | StepKind::List));
    after_link != Some(StepKind::List)
}

/// The namespace in the route of a step, still encoded.
fn namespace(step: &RawValue) -> Option<String> {
    let step = excerpt(step, &["route"]).ok()?;
    let (_, after_version) = step["route"].as_str()?.split_once("/v3.0/")?;
    let namespace = after_version.split('/').next()?;
    Some(namespace.to_owned())
}

/// Rejects the steps of a file unless they are exactly the `wanted` steps of the plan.
fn compare_lists(
    found: &[&RawValue],
    mut wanted: impl Iterator<Item = Step>,
) -> Result<(), Invalid> {
    for (index, found_step) in found.iter().enumerate() {
        let path = Path::key("steps").at(index);
        let Some(wanted_step) = wanted.next() else {
            return Err(wrong_step(path, "no further step"));
        };
        compare_step(found_step, &wanted_step, path)?;
    }
    if let Some(missing) = wanted.next() {
        let kind = missing.kind().to_string();
        let expected = format!("more, next {kind:?} of base {}", missing.base());
        return Err(wrong_step(Path::key("steps"), &expected));
    }
    Ok(())
}

/// Rejects a step that differs from that of the plan.
fn compare_step(found: &RawValue, wanted: &Step, path: Path) -> Result<(), Invalid> {
    // Comparing the texts is faster, and enough unless the file was reformatted.
    let text = serde_json::to_string(wanted).expect("a step is an object of texts");
    if text == found.get() {
        return Ok(());
    }
    // A step with more values than this text has bytes is another one.
    let reader = Excerpt { room: text.len(), room_of: |_: &str| None };
    // Some valid JSON has no value, such as `1e999`.
    let Ok(found) = reader.deserialize(found) else {
        return Err(wrong_step(path, "an object with the texts and numbers of a step"));
    };
    let wanted = serde_json::to_value(wanted).expect("a step is an object of texts");
    if found == wanted {
        return Ok(());
    }

    for (key, value) in wanted.as_object().into_iter().flatten() {
        if found.get(key) != Some(value) {
            let expected: String = value.to_string().chars().take(MAX_SHOWN_CHARS).collect();
            return Err(wrong_step(path.then(key), &expected));
        }
    }
    // All wanted keys have their values, so the step differs by an extra key.
    Err(wrong_step(path, "no further keys"))
}

fn wrong_step(path: Path, expected: &str) -> Invalid {
    Invalid::new(path, format!("this step does not belong to the plan: expected {expected}"))
}
