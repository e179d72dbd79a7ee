//! Finds the name of the namespace that a plan is for.

use meta0::Plan;
use percent_encoding::percent_decode_str;
use serde::Deserialize;
use serde::de::{Deserializer, IgnoredAny, SeqAccess, Visitor};

use crate::failure::Failure;
use crate::input::Input;
use crate::text::words::escaped;

/// The namespace in stored steps whose user named none.
const DEFAULT_NAMESPACE: &str = "OPENIO";

/// The name of the namespace, from the arguments, the plan or its stored steps. Fails if they differ.
pub(super) fn namespace_name(
    file: &Input,
    plan: &Plan,
    given: Option<&str>,
) -> Result<String, Failure> {
    let in_file = if let Some(name) = plan.namespace() {
        Some(name.to_owned())
    } else {
        let in_steps = file.read_plan_as::<Steps>()?.and_then(Steps::namespace);
        // The default name in steps is not the user's choice, so a given name overrides it.
        in_steps.filter(|name| name != DEFAULT_NAMESPACE || given.is_none())
    };
    match (in_file, given) {
        (Some(name), Some(given)) if name != given => {
            let text =
                format!("{file} is for the namespace {}, not {}", escaped(&name), escaped(given));
            Err(Failure::new(text))
        }
        (Some(name), _) => Ok(name),
        (None, Some(given)) => Ok(given.to_owned()),
        (None, None) => {
            Err(Failure::new(format!("{file} doesn't name its namespace"))
                .hint("add --namespace NS"))
        }
    }
}

/// The first step of a plan file.
#[derive(Deserialize)]
struct Steps {
    #[serde(deserialize_with = "first_step")]
    steps: Option<StepRoute>,
}

#[derive(Deserialize)]
struct StepRoute {
    route: String,
}

impl Steps {
    /// The namespace in the route, which has the form `/v3.0/NAMESPACE/…`.
    fn namespace(self) -> Option<String> {
        let route = self.steps?.route;
        let name = route.strip_prefix("/v3.0/")?.split('/').next()?;
        Some(percent_decode_str(name).decode_utf8().ok()?.into_owned())
    }
}

/// Reads the first step, and skips the others without storing them.
fn first_step<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<StepRoute>, D::Error> {
    struct First;

    impl<'de> Visitor<'de> for First {
        type Value = Option<StepRoute>;

        fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str("steps")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut steps: A) -> Result<Self::Value, A::Error> {
            let first = steps.next_element()?;
            while steps.next_element::<IgnoredAny>()?.is_some() {}
            Ok(first)
        }
    }
    deserializer.deserialize_seq(First)
}
