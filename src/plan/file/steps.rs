//! Compares the steps in a plan file with those of the plan.
//!
//! Steps depend on the mapping and the services, so a reader of the file alone can't check them.

use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use super::PlanFileError;
use super::error::{Invalid, Text};
use super::path::Path;
use crate::plan::{ApplyError, Plan};
use crate::proxy::{Step, StepKind};

/// The maximum number of characters of a value in a message.
const SHOWN: usize = 200;

#[derive(Deserialize)]
struct OfFile<'a> {
    #[serde(borrow)]
    steps: Vec<&'a RawValue>,
}

impl Plan {
    /// Compares the steps in a file with those that `steps` makes for the namespace of the first
    /// one, which is percent-encoded. Returns their number.
    pub(crate) fn compare_steps<I: Iterator<Item = Step>>(
        text: &[u8],
        steps: impl FnOnce(String) -> Result<I, ApplyError>,
    ) -> Result<usize, PlanFileError> {
        let text = Text::new(text)?;
        // `Plan::to_json` ends like this. The waves, most of such a file, were checked before.
        if text.json.trim_ascii_end().ends_with("\"steps\":[]}") {
            return Ok(0);
        }
        let file: OfFile<'_> =
            serde_json::from_str(text.json).map_err(|error| text.explain(&error))?;
        let Some(first) = file.steps.first() else { return Ok(0) };
        if is_outdated(&file.steps) {
            let message =
                "these steps are of an earlier release, and can lose writes: make new ones";
            let mut error = text.locate(Invalid::new(Path::key("steps"), message));
            error.has_outdated_steps = true;
            return Err(error);
        }
        let mut steps = steps(namespace(first).unwrap_or_default()).map_err(|source| {
            let invalid = Invalid::new(Path::key("digest"), "the steps can't be checked");
            text.locate(invalid).caused_by(source)
        })?;
        for (at, found) in file.steps.iter().enumerate() {
            let path = Path::key("steps").at(at);
            compare_step(found, steps.next().as_ref(), path).map_err(|it| text.locate(it))?;
        }
        match steps.next() {
            Some(step) => {
                let (kind, base) = (step.kind().to_string(), step.base());
                let expected = format!("more, next {kind:?} of base {base}");
                Err(text.locate(differs(Path::key("steps"), &expected)))
            }
            None => Ok(file.steps.len()),
        }
    }
}

/// Whether steps are those of an earlier release: they link bases, and never look at the result.
fn is_outdated(steps: &[&RawValue]) -> bool {
    #[derive(Deserialize)]
    struct Kind {
        kind: StepKind,
    }
    let kinds = || steps.iter().filter_map(|step| serde_json::from_str::<Kind>(step.get()).ok());
    let looks = [StepKind::List, StepKind::Election, StepKind::GetProperties];
    !kinds().any(|it| looks.contains(&it.kind)) && kinds().any(|it| it.kind == StepKind::Link)
}

/// The namespace in the route of a step, still encoded.
fn namespace(step: &RawValue) -> Option<String> {
    let step: Value = serde_json::from_str(step.get()).ok()?;
    let (_, rest) = step["route"].as_str()?.split_once("/v3.0/")?;
    Some(rest.split('/').next()?.to_owned())
}

fn differs(path: Path, expected: &str) -> Invalid {
    Invalid::new(path, format!("this step does not belong to the plan: expected {expected}"))
}

/// Rejects a step that differs from that of the plan.
fn compare_step(found: &RawValue, step: Option<&Step>, path: Path) -> Result<(), Invalid> {
    let Some(step) = step else {
        return Err(differs(path, "no further step"));
    };
    // Nearly always, the text is still the same.
    if serde_json::to_string(step).is_ok_and(|wanted| wanted == found.get()) {
        return Ok(());
    }
    let found: Value = serde_json::from_str(found.get()).expect("it was read as JSON");
    let wanted = serde_json::to_value(step).expect("a step is an object of texts");
    if found == wanted {
        return Ok(());
    }
    let keys = wanted.as_object().into_iter().flat_map(|wanted| wanted.iter());
    let mut others = keys.filter(|(key, value)| found.get(key) != Some(value));
    match others.next() {
        Some((key, value)) => {
            let expected: String = value.to_string().chars().take(SHOWN).collect();
            Err(differs(path.then(key), &expected))
        }
        None => Err(differs(path, "no further keys")),
    }
}
