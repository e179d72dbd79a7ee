//! The input that a running namespace gives in place of files.

use crate::args::rules::RuleArgs;
use crate::failure::Failure;
use crate::input::Input;
use crate::live::Namespace;
use crate::report::name_source;
use crate::words::escaped;

impl RuleArgs {
    /// Contacts the namespace, and takes its digits.
    pub(crate) fn connect(&mut self, user: &str) -> Result<Namespace, Failure> {
        let namespace = self.named.find(user)?;
        let digits = namespace.digits()?;
        if let Some(given) = self.digits.filter(|&given| given != digits) {
            let name = escaped(&namespace.name);
            return Err(Failure::new(format!(
                "the namespace {name} has {digits} digits, not {given}"
            ))
            .hint("leave out --digits, and `digits` in the rules file"));
        }
        self.digits = Some(digits);
        Ok(namespace)
    }

    /// Fetches those of the services and the mapping that a command needs and has no file for, if a
    /// namespace is named.
    pub(crate) fn fetch(
        &mut self,
        services: Option<&mut Option<Input>>,
        mapping: Option<&mut Option<Input>>,
    ) -> Result<(), Failure> {
        let [services, mapping] = [services, mapping].map(|it| it.filter(|it| it.is_none()));
        let what = match (&services, &mapping) {
            _ if !self.named.is_given() => return Ok(()),
            (None, None) => return Ok(()),
            (Some(_), None) => "services",
            (None, Some(_)) => "mapping",
            (Some(_), Some(_)) => "services, mapping",
        };
        let namespace = self.connect("this command")?;
        let name = escaped(&namespace.name);
        if let Some(services) = services {
            *services = Some(namespace.services()?);
        }
        if let Some(mapping) = mapping {
            *mapping = Some(namespace.mapping()?.ok_or_else(|| {
                Failure::new(format!("the namespace {name} has no mapping yet"))
                    .hint("`meta0 bootstrap --upload` gives it one")
            })?);
        }
        let proxies: Vec<_> = namespace.proxies.iter().map(ToString::to_string).collect();
        let conf = if namespace.is_of_conf { " (from sds.conf)" } else { "" };
        let proxies = proxies.join(", ");
        name_source(format!("{what} and digits of the namespace {name}, through {proxies}{conf}"));
        Ok(())
    }
}
