//! Plan files.
//!
//! A file has one change on each line, so that people can read and compare plans. It is
//! read in two stages:
//!
//! 1. `values` and `waves` check the type and range of each value.
//! 2. `keys` builds the plan, and rejects values that contradict each other.
//!
//! [`Plan::verify`] finds out whether a plan fits a mapping and reaches its goal.

mod error;
mod keys;

mod values;
mod waves;

pub use error::PlanFileError;

use std::cell::Cell;
use std::io::{self, BufWriter, Write};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};
use serde_json::ser::Formatter;
use serde_path_to_error::Track;

use crate::plan::Plan;
use crate::proof::Certificate;

use keys::Keys;
use values::Object;

/// The number of bytes that are written at once.
const BUFFER_SIZE: usize = 64 << 10;

/// # Read and write JSON
impl Plan {
    /// The plan as a JSON object, with one change on each line.
    ///
    /// [`Plan::from_json`] reads it. `Serialize` writes the same object.
    ///
    /// `docs/formats.md` describes the keys and the digest. Readers accept the keys in any order,
    /// and reject unknown keys, repeated keys, and keys that plans of the command don't have.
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
    /// let base = old.digits().base(0xAF).unwrap();
    /// old.assign_services(base, ["a", "b"])?;
    /// let mut new = old.clone();
    /// new.assign_services(base, ["b", "c"])?;
    ///
    /// let text = old.diff(&new, None)?.to_json();
    /// assert_eq!(
    ///     text,
    ///     "{\"format\":\"meta0-plan/1\",\"command\":\"diff\",\"digits\":2,\
    ///      \"digest\":\"c66d3051b538fcd5\",\"digest_after\":\"e88a2db9bfd967e0\",\
    ///      \"moves\":1,\"removals\":0,\"lower_bound\":null,\"minimal\":false,\
    ///      \"certificate\":null,\"waves\":[\n\
    ///      [\n\
    ///      {\"base\":\"AF00\",\"from\":\"a\",\"to\":\"c\"}\n\
    ///      ]\n\
    ///      ]}\n"
    /// );
    ///
    /// let plan = Plan::from_json(&text)?;
    /// assert_eq!(old.apply(&plan)?, new);
    /// assert_eq!(plan, old.diff(&new, None)?);
    /// assert_eq!(serde_json::to_value(plan.summary())?["waves"], serde_json::json!([1]));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn to_json(&self) -> String {
        to_text(self)
    }

    /// Writes the text of [`Plan::to_json`] in pieces of 64 KiB.
    ///
    /// # Errors
    ///
    /// The errors of `out`.
    pub fn write_json(&self, out: impl io::Write) -> io::Result<()> {
        let mut out = BufWriter::with_capacity(BUFFER_SIZE, out);
        let mut json = serde_json::Serializer::with_formatter(&mut out, Lines::default());
        self.document().serialize(&mut json)?;
        out.write_all(b"\n")?;
        out.flush()
    }

    /// The whole object of a plan file.
    fn document(&self) -> impl Serialize {
        #[derive(Serialize)]
        struct Document<'a, W> {
            #[serde(flatten)]
            keys: Keys,
            certificate: Option<&'a Certificate>,
            waves: W,
        }
        let waves = Stream::new(self.waves().map(|wave| Stream::new(wave.changes())));
        Document { keys: Keys::new(self), certificate: self.certificate(), waves }
    }

    /// The object of [`Plan::to_json`] without certificate and changes, for programs that
    /// show a plan. `waves` has the number of changes of each wave.
    #[must_use]
    pub fn summary(&self) -> impl Serialize {
        #[derive(Serialize)]
        struct Summary {
            #[serde(flatten)]
            keys: Keys,
            waves: Vec<usize>,
        }
        Summary { keys: Keys::new(self), waves: self.waves().map(|wave| wave.len()).collect() }
    }

    /// Reads a plan from the text of [`Plan::to_json`].
    ///
    /// White space and a byte order mark are accepted. Values that contradict each other are
    /// rejected. [`PrefixMapping::apply`](crate::PrefixMapping::apply) finds out whether the plan
    /// fits a mapping, and [`Plan::verify`] whether it reaches its goal.
    ///
    /// Takes linear time in the length of the text. In addition to the plan, it allocates a few words for
    /// each name.
    ///
    /// # Errors
    ///
    /// [`PlanFileError`], with the path of the rejected value.
    ///
    /// # Examples
    ///
    /// A stored plan still empties its service:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let text = mapping.decommission(&cluster, ["s4"], &DecommissionOptions::new(rules))?.to_json();
    /// let plan = Plan::from_json(text)?;
    /// assert_eq!(mapping.apply(&plan)?.managed_bases("s4").count(), 0);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn from_json(text: impl AsRef<[u8]>) -> Result<Self, PlanFileError> {
        let text = text.as_ref();
        let json = text.trim_prefix("\u{FEFF}".as_bytes());
        let Object(keys) = serde_json::from_slice::<Object<Keys>>(json).map_err(|error| {
            // Tracking the path takes time, so only a rejected text is read in this way.
            let mut track = Track::new();
            let parser = &mut serde_json::Deserializer::from_slice(json);
            drop(Object::<Keys>::deserialize(serde_path_to_error::Deserializer::new(
                parser, &mut track,
            )));
            PlanFileError::of_parser(&track.path(), &error)
        })?;
        keys.into_plan()
    }

    /// Like [`Plan::from_json`], but reads a file or a pipe until its end.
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

impl Serialize for Plan {
    /// Writes the object of [`Plan::to_json`].
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.document().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Plan {
    /// Reads the object of [`Plan::to_json`].
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let Object(keys) = Object::<Keys>::deserialize(deserializer)?;
        keys.into_plan().map_err(de::Error::custom)
    }
}

/// The text of [`Plan::to_json`].
fn to_text(plan: &Plan) -> String {
    let mut text = Vec::new();
    plan.write_json(&mut text).expect("writing to a vector can't fail");
    String::from_utf8(text).expect("serde_json writes UTF-8")
}

/// Serializes an iterator as an array, without collecting it. It can be serialized only once.
struct Stream<I>(Cell<Option<I>>);

impl<I> Stream<I> {
    const fn new(items: I) -> Self {
        Self(Cell::new(Some(items)))
    }
}

impl<I: Iterator<Item: Serialize>> Serialize for Stream<I> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0.take() {
            Some(items) => serializer.collect_seq(items),
            None => Err(ser::Error::custom("the array was already written")),
        }
    }
}

/// Writes each element of an array on its own line, and an empty array as `[]`.
#[derive(Debug, Default)]
struct Lines {
    /// Whether the innermost open array has no element yet.
    is_empty: bool,
}

impl Formatter for Lines {
    fn begin_array<W: ?Sized + Write>(&mut self, out: &mut W) -> io::Result<()> {
        self.is_empty = true;
        out.write_all(b"[")
    }

    fn begin_array_value<W: ?Sized + Write>(&mut self, out: &mut W, first: bool) -> io::Result<()> {
        self.is_empty = false;
        out.write_all(if first { b"\n" } else { b",\n" })
    }

    fn end_array<W: ?Sized + Write>(&mut self, out: &mut W) -> io::Result<()> {
        // The array around this one is not empty, since it has this one.
        let is_empty = std::mem::take(&mut self.is_empty);
        out.write_all(if is_empty { b"]" } else { b"\n]" })
    }
}
