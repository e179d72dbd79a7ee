//! The running namespace that the rules name, and the input that it provides.

use meta0::files::Setup;
use meta0::input::Bytes;
use meta0::{PrefixMapping, Topology};

use super::RuleArgs;
use super::rules_file::default_rules_file;
use crate::failure::Failure;
use crate::input::Input;
use crate::live::{Namespace, Proxy, States};
use crate::output::SOURCE;
use crate::text::words::{escaped, quoted_option, quoted_path};

impl RuleArgs {
    /// Contacts the namespace, and takes its digits.
    pub(crate) fn connect(&mut self, needed_by: &str) -> Result<Namespace, Failure> {
        let (namespace, digits) = self.live.contact(needed_by)?;
        if let Some(given) = self.merged.digits
            && given != digits
        {
            let name = escaped(&namespace.name);
            let text = format!("the namespace {name} has {digits} digits, not {given}");
            let hint = "leave out --digits, and `digits` in the rules file";
            return Err(Failure::new(text).hint(hint));
        }
        self.merged.digits = Some(digits);
        Ok(namespace)
    }

    /// Fetches the services and the mapping from the namespace, if one is named. An input is
    /// skipped if the command doesn't need it (`None`), or if it already has a file. With a
    /// file of services and its own mapping, the namespace gives their states.
    pub(crate) fn fetch(
        &mut self,
        services: Option<&mut Option<Input>>,
        mapping: Option<&mut Option<Input>>,
    ) -> Result<(), Failure> {
        if !self.live.is_given() {
            return Ok(());
        }
        let has_list = services.as_ref().is_some_and(|input| input.is_some());
        let missing_services = services.filter(|input| input.is_none());
        let missing_mapping = mapping.filter(|input| input.is_none());
        let fetched = match (&missing_services, &missing_mapping) {
            (None, None) => return Ok(()),
            (Some(_), None) => "services",
            (None, Some(_)) if has_list => "states, mapping",
            (None, Some(_)) => "mapping",
            (Some(_), Some(_)) => "services, mapping",
        };

        let mut namespace = self.connect("this command")?;
        if let Some(input) = missing_services {
            *input = Some(self.list_of(&mut namespace)?);
            self.live.has_given_services = true;
        } else if has_list {
            let list = self.list_of(&mut namespace)?;
            self.live.states = Some(States { list, namespace: namespace.clone() });
        }
        if let Some(input) = missing_mapping {
            let mapping = namespace.mapping()?.ok_or_else(|| namespace.without_mapping())?;
            *input = Some(mapping);
            self.live.has_given_mapping = true;
        }

        SOURCE.get_or_init(|| format!("{fetched} and digits of the namespace {namespace}"));
        // The reads may have set proxies aside.
        self.live.update(namespace);
        Ok(())
    }

    /// The list of services with their statistics. Without the conscience, a proxy can still answer from its cache,
    /// which has none, and a repair must not wait.
    fn list_of(&mut self, namespace: &mut Namespace) -> Result<Input, Failure> {
        let before = namespace.clone();
        namespace.services(true).or_else(|failure| {
            if self.wants_stats || self.weighs_by_stats() {
                return Err(failure);
            }
            *namespace = before;
            self.live.lacks_stats = true;
            namespace.services(false)
        })
    }

    /// The setup with the measured size of a base, if there is one.
    pub(crate) fn measured(&self, setup: Setup) -> Setup {
        match self.measure(&setup.mapping, &setup.topology) {
            Some(size) => setup.with_base_size(size),
            None => setup,
        }
    }

    /// Measures the size of a base once, if the mapping is that of the namespace, and no option states the size.
    pub(crate) fn measure(&self, mapping: &PrefixMapping, cluster: &Topology) -> Option<Bytes> {
        let namespace = self.live.contacted()?;
        if self.typed.base_size.is_some() || !self.live.has_given_mapping {
            return None;
        }
        *self.live.base_size.get_or_init(|| namespace.measure_bases(mapping, cluster))
    }

    /// Where the size of a base is from.
    pub(crate) fn base_size_source(&self) -> &'static str {
        match self.live.base_size.get() {
            _ if self.typed.base_size.is_some() => "by --base-size",
            Some(Some(_)) => "as measured on the namespace",
            _ => "by the rules file",
        }
    }

    /// The options that give another command the same proxies, each after a space. `None` if there
    /// are no proxies.
    pub(crate) fn proxy_options(&self) -> Option<String> {
        if self.live.proxy.is_empty() {
            return None;
        }
        let are_from_file = self.loaded.is_some() && self.typed.proxies.is_empty();
        if are_from_file && let Some(Input::File(path)) = &self.file {
            // The other command reads the file of `META0_RULES` by itself.
            if default_rules_file().as_ref() == Some(path) {
                return Some(String::new());
            }
            return Some(format!(" --rules {}", quoted_path(path)));
        }
        let option = |proxy: &Proxy| format!(" {}", quoted_option("--proxy", &proxy.to_string()));
        Some(self.live.proxy.iter().map(option).collect())
    }
}
