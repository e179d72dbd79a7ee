//! Looks up names that come from no option and no key of a file, so that an error names none.

use meta0::parts::{InputError, Naming, ServiceIndex};

const NO_KEY: &str = "";

/// The methods of [`Naming`], without their key.
pub(crate) trait Lookup {
    fn to_exact(self, names: &[String]) -> Result<Vec<String>, InputError>;

    /// The services that some names stand for, in ascending order.
    fn services_of(self, names: &[String]) -> Result<Vec<ServiceIndex>, InputError>;
}

impl Lookup for Naming<'_> {
    fn to_exact(self, names: &[String]) -> Result<Vec<String>, InputError> {
        self.all(NO_KEY, names)
    }

    fn services_of(self, names: &[String]) -> Result<Vec<ServiceIndex>, InputError> {
        self.services(NO_KEY, names)
    }
}
