//! Compares the steps in a plan file with those of the plan.
//!
//! Steps depend on the mapping and the services, so a reader of the file alone can't check them.

use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use super::error::Refusal;
use super::path::Path;
use super::{PlanFileError, text_of};
use crate::mapping::PrefixMapping;
use crate::nouns::Topology;
use crate::plan::{Plan, Step};

/// The maximum number of characters of a value in a message.
const SHOWN: usize = 200;

#[derive(Deserialize)]
struct OfFile<'a> {
    #[serde(borrow)]
    steps: Vec<&'a RawValue>,
}

impl Plan {
    /// Checks that the steps in a plan file are those of [`Plan::steps`] for a mapping and the
    /// current services. Returns their number, which is 0 for a file without steps.
    ///
    /// This is for programs that carry out the steps of a file, since reading a plan skips them.
    /// Steps depend on which services are up. After a change, write new ones with
    /// [`Plan::write_json_with_steps`].
    ///
    /// `text` must be accepted by [`Plan::from_json`]. If it ends without steps, it is not read again.
    ///
    /// # Errors
    ///
    /// [`PlanFileError`] for the first step that differs, with its path and byte offset; if the text
    /// has no key for steps; if the plan was made for another mapping; and for the steps of release
    /// 0.1.0, which meta0 rejects ([`PlanFileError::has_outdated_steps`]).
    ///
    /// # Examples
    ///
    /// ```
    /// # use meta0::{Digits, PrefixMapping, Service, Topology};
    /// # let topology = Topology::new([
    /// #     Service::new("a", "h1.d".parse()?),
    /// #     Service::new("b", "h2.d".parse()?),
    /// # ])?;
    /// # let mut old = PrefixMapping::new(Digits::MAX);
    /// # let base = old.digits().base(0xAF).ok_or("no such base")?;
    /// # old.assign_services(base, ["a"])?;
    /// # let mut new = old.clone();
    /// # new.assign_services(base, ["b"])?;
    /// let plan = old.diff(&new)?;
    /// let mut file = Vec::new();
    /// plan.write_json_with_steps(&mut file, plan.steps(&old, &topology, "OPENIO")?)?;
    /// assert_eq!(plan.verify_steps(&file, &old, &topology)?, 13);
    ///
    /// let forged = String::from_utf8(file)?.replace(r#"\"to\":\"b\""#, r#"\"to\":\"c\""#);
    /// let error = plan.verify_steps(&forged, &old, &topology).unwrap_err();
    /// assert_eq!(error.path(), "steps[1].body");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn verify_steps(
        &self,
        text: impl AsRef<[u8]>,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Result<usize, PlanFileError> {
        let (json, skipped) = text_of(text.as_ref())?;
        // `Plan::to_json` ends like this. The waves, most of such a file, were checked before.
        if json.trim_ascii_end().ends_with("\"steps\":[]}") {
            return Ok(0);
        }
        let file: OfFile<'_> =
            serde_json::from_str(json).map_err(|error| super::refusal(&error, json, skipped))?;
        let refused = |refusal| PlanFileError::refused(refusal, json, skipped);
        let Some(first) = file.steps.first() else { return Ok(0) };
        if is_outdated(&file.steps) {
            let message =
                "these steps are of release 0.1.0, and OpenIO rejects them: make new ones";
            let mut error = refused(Refusal::new(Path::key("steps"), message));
            error.has_outdated_steps = true;
            return Err(error);
        }
        let namespace = namespace(first).unwrap_or_default();
        let apply = |source| {
            refused(Refusal::of(Path::key("digest"), "the steps can't be checked", source))
        };
        let mut steps = self.steps_in(mapping, topology, namespace).map_err(apply)?;
        for (at, found) in file.steps.iter().enumerate() {
            let path = Path::key("steps").at(at);
            let step = steps.next();
            compare(found, step.as_ref(), path).map_err(refused)?;
        }
        match steps.next() {
            Some(step) => {
                let (kind, base) = (step.kind().to_string(), step.base());
                let expected = format!("more, next {kind:?} of base {base}");
                Err(refused(differs(Path::key("steps"), &expected)))
            }
            None => Ok(file.steps.len()),
        }
    }
}

/// Whether steps are those of release 0.1.0. The bodies of its links had newlines.
fn is_outdated(steps: &[&RawValue]) -> bool {
    let read = |step: &&RawValue| serde_json::from_str::<Value>(step.get()).ok();
    let mut links = steps.iter().filter_map(read).filter(|step| step["kind"] == "link");
    let body = links.next().map(|link| link["body"].as_str().unwrap_or_default().to_owned());
    body.is_some_and(|body| body.contains('\n'))
}

/// The namespace in the route of a step, still encoded.
fn namespace(step: &RawValue) -> Option<String> {
    let step: Value = serde_json::from_str(step.get()).ok()?;
    let (_, rest) = step["route"].as_str()?.split_once("/v3.0/")?;
    Some(rest.split('/').next()?.to_owned())
}

fn differs(path: Path, expected: &str) -> Refusal {
    Refusal::new(path, format!("this step does not belong to the plan: expected {expected}"))
}

/// Rejects a step that differs from that of the plan.
fn compare(found: &RawValue, step: Option<&Step>, path: Path) -> Result<(), Refusal> {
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
