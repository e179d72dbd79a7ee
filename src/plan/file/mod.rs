//! Plan files.
//!
//! 1. `object` and `waves` read each key as a value of its type and range.
//! 2. `build` makes a plan of these values, and rejects those that contradict each other.
//! 3. An error has the path and the byte offset of the rejected value (`path`).
//!
//! `Plan::verify` finds out whether a plan fits a mapping and reaches its goal.

mod build;
mod error;
mod object;
mod path;
mod steps;
mod waves;
mod write;

use std::io;

use serde::Serialize;
use serde::de::{Deserialize, Deserializer, Error};

pub use error::PlanFileError;
use error::Text;
use object::{Object, OfObject};

use crate::plan::Plan;
use crate::proxy::Step;

const FORMAT: &str = "meta0-plan/1";

/// The number of bytes that are written at once.
const PIECE: usize = 64 << 10;

impl Plan {
    /// The plan as a JSON object, with one change on each line.
    ///
    /// [`Plan::from_json`] reads it. `Serialize` writes the same object.
    ///
    /// `docs/formats.md` describes the keys and the digest. Readers accept the keys in any order, and
    /// reject unknown keys, repeated keys, and keys that plans of the command don't have.
    ///
    /// The shortfall is not part of the file. [`Plan::verify`] checks the result of a plan that was
    /// read.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Digits, Plan, PrefixMapping};
    ///
    /// let mut old = PrefixMapping::new(Digits::try_from(2)?);
    /// let base = old.digits().base(0xAF).ok_or("no such base")?;
    /// old.assign_services(base, ["a", "b"])?;
    /// let mut new = old.clone();
    /// new.assign_services(base, ["b", "c"])?;
    ///
    /// let text = old.diff(&new)?.to_json();
    /// assert_eq!(
    ///     text,
    ///     "{\"format\":\"meta0-plan/1\",\"command\":\"diff\",\"digits\":2,\
    ///      \"digest\":\"c66d3051b538fcd5\",\"digest_after\":\"e88a2db9bfd967e0\",\
    ///      \"moves\":1,\"removals\":0,\"lower_bound\":null,\"minimal\":false,\
    ///      \"certificate\":null,\"waves\":[\n\
    ///      [\n\
    ///      {\"base\":\"AF00\",\"from\":\"a\",\"to\":\"c\"}\n\
    ///      ]\n\
    ///      ],\"steps\":[]}\n"
    /// );
    ///
    /// let plan = Plan::from_json(&text)?;
    /// assert_eq!(old.apply(&plan)?, new);
    /// assert_eq!(plan, old.diff(&new)?);
    /// assert_eq!(serde_json::to_value(plan.summary())?["waves"], serde_json::json!([1]));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn to_json(&self) -> String {
        write::text(self)
    }

    /// Writes the text of [`Plan::to_json`], which has an example, in pieces of 64 KiB.
    ///
    /// # Errors
    ///
    /// The errors of `out`.
    pub fn write_json(&self, out: impl io::Write) -> io::Result<()> {
        write::write(self, std::iter::empty(), out)
    }

    /// Writes the text of [`Plan::to_json`] with steps, such as those of [`Plan::steps`]. Each is
    /// made when it is written. [`Plan::verify_steps`] has an example.
    ///
    /// # Errors
    ///
    /// The errors of `out`.
    pub fn write_json_with_steps(
        &self,
        out: impl io::Write,
        steps: impl IntoIterator<Item = Step>,
    ) -> io::Result<()> {
        write::write(self, steps.into_iter(), out)
    }

    /// The object of [`Plan::to_json`] without certificate, steps and changes, for programs that
    /// show a plan. `waves` has the number of changes of each wave. [`Plan::to_json`] has an
    /// example.
    #[must_use]
    pub fn summary(&self) -> impl Serialize {
        write::summary(self)
    }

    /// Reads a plan from the text of [`Plan::to_json`], which has an example.
    ///
    /// White space and a byte order mark are accepted. Values that contradict each other are
    /// rejected. [`PrefixMapping::apply`](crate::PrefixMapping::apply) finds out whether the plan
    /// fits a mapping, and [`Plan::verify`] whether it reaches its goal.
    ///
    /// Steps are skipped, since a file can be edited: [`Plan::steps`] makes them again from the
    /// plan, and [`Plan::verify_steps`] checks those of the file.
    ///
    /// Takes linear time in the length of the text. Besides the plan, it allocates a few words for
    /// each name, and for each change if the text is rejected.
    ///
    /// # Errors
    ///
    /// [`PlanFileError`], with the path and the byte offset of the rejected value.
    pub fn from_json(text: impl AsRef<[u8]>) -> Result<Self, PlanFileError> {
        let text = Text::new(text.as_ref())?;
        let read = serde_json::from_str::<OfObject<Object>>(text.json);
        let OfObject(object) = read.map_err(|error| text.explain(&error))?;
        object.into_plan().map_err(|invalid| text.locate(invalid))
    }

    /// Like [`Plan::from_json`], but reads a file or a pipe until its end.
    ///
    /// [`Plan::to_json`] has an example.
    ///
    /// # Errors
    ///
    /// The errors of `from_json` and of `input`.
    pub fn read_json(mut input: impl io::Read) -> Result<Self, PlanFileError> {
        let mut text = Vec::new();
        input.read_to_end(&mut text)?;
        Self::from_json(text)
    }
}

impl<'de> Deserialize<'de> for Plan {
    /// Reads the object of [`Plan::to_json`]. Errors are those of [`Plan::from_json`] without the
    /// byte offset.
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        OfObject::<Object>::deserialize(deserializer)?.0.into_plan().map_err(Error::custom)
    }
}
