//! The value of `--weight`: a number, or a size as a column of `--weight-from` has it.

use meta0::parts::DecimalWeight;

use crate::failure::Failure;
use crate::input::Unit;
use crate::text::note::Note;

#[derive(Debug, Clone, Copy)]
pub(crate) struct Weight {
    pub(crate) number: DecimalWeight,
    /// If the user gave a size, the unit to which it is converted: that of a column of such sizes.
    unit: Option<Unit>,
}

impl Weight {
    /// A note if this is a size: a rules file stores only its number. If the name of the `column` of
    /// weights has a unit, the size has to be in that unit, and needs no note.
    pub(crate) fn stored_note(
        self,
        name: &str,
        column: Option<&str>,
    ) -> Result<Option<Note>, Failure> {
        let Some(unit) = self.unit.map(Unit::name) else { return Ok(None) };
        if let Some(listed) = column.and_then(Unit::in_name) {
            self.check_unit(name, Some(listed))?;
            return Ok(None);
        }
        let text = format!("the weight of {name} is stored as {}, in {unit}", self.number);
        let hint =
            format!("unless the other weights count in {unit}, write a plain number in their unit");
        Ok(Some(Note::with_hint("weight", text, hint)))
    }

    /// Fails if this is a size, and the weights of the list have another `unit`, or none.
    pub(super) fn check_unit(self, name: &str, unit: Option<Unit>) -> Result<(), Failure> {
        let Some(own) = self.unit.filter(|&own| Some(own) != unit) else { return Ok(()) };
        let failure = |reason: &str| Failure::new(format!("--weight for {name:?}: {reason}"));
        let Some(unit) = unit else {
            return Err(failure("it has a unit, but the weights of the list have none")
                .hint("write a plain number, in the unit of the other weights"));
        };
        let number = own.convert(&self.number.to_string(), unit);
        let number = number.and_then(|text| text.parse::<DecimalWeight>().ok());
        Err(failure(&format!("the sizes of the list count in {}", unit.name()))
            .hints(number.map(|number| format!("write {number}, without a unit"))))
    }
}

/// Parses `SERVICE=N`. The weight has no maximum here, since with --weight-from it is in the unit
/// of the list.
pub(crate) fn weight(text: &str) -> Result<(String, Weight), &'static str> {
    const EXPECTED: &str =
        "expected a service or location and its weight above 0, like 10.0.0.1:6001=2 or host1=3.64";
    let (name, size) = text.rsplit_once('=').ok_or(EXPECTED)?;
    let name = name.trim();
    let (digits, typed_unit) = Unit::split(size.trim());
    let mut number: DecimalWeight = digits.parse().map_err(|_| EXPECTED)?;
    let unit = typed_unit.map(|unit| unit.common(unit));
    if let Some((from, to)) = typed_unit.zip(unit) {
        let converted = from.convert(&number.to_string(), to);
        number = converted.and_then(|text| text.parse().ok()).ok_or(EXPECTED)?;
    }
    if name.is_empty() { Err(EXPECTED) } else { Ok((name.to_owned(), Weight { number, unit })) }
}
