//! The arguments that name a running namespace, and the input that it gives in place of files.

use clap::Args;
use clap::builder::NonEmptyStringValueParser;

use crate::args::RuleArgs;
use crate::failure::Failure;
use crate::input::Input;
use crate::live::{Namespace, Proxy};
use crate::report::name_source;
use crate::shown::Shown;

#[derive(Debug, Clone, Default, Args)]
pub(crate) struct NamespaceArgs {
    /// Namespace. It gives the input for which no file is named, and its digits. A plan file gets
    /// its name
    #[arg(long, value_name = "NS", value_parser = NonEmptyStringValueParser::new())]
    #[arg(help_heading = "Input")]
    pub(crate) namespace: Option<String>,

    /// Proxy of the namespace, as HOST:PORT or its URL. Can be repeated [default: that of sds.conf]
    #[arg(long, value_name = "URL", value_delimiter = ',', help_heading = "Input")]
    pub(crate) proxy: Vec<Proxy>,
}

impl NamespaceArgs {
    const fn is_given(&self) -> bool {
        self.namespace.is_some() || !self.proxy.is_empty()
    }

    /// Fails if nothing names a namespace or a proxy. `user` is the command or option that needs it.
    pub(crate) fn require(&self, user: &str) -> Result<(), Failure> {
        self.is_given().then_some(()).ok_or_else(|| {
            Failure::new(format!("{user} needs a running namespace"))
                .hint("add --namespace NS and --proxy HOST:PORT, or a rules file that has them")
        })
    }

    /// The namespace with its proxies. This contacts nothing.
    pub(crate) fn find(&self, user: &str) -> Result<Namespace, Failure> {
        self.require(user)?;
        let Some(name) = self.namespace.clone() else {
            return Err(
                Failure::new("a proxy is named, but no namespace").hint("add --namespace NS")
            );
        };
        if self.proxy.is_empty() {
            return Namespace::of_conf(&name);
        }
        Ok(Namespace { name, proxies: self.proxy.clone(), is_of_conf: false })
    }
}

/// The failure for an input that is neither a file nor from a namespace.
pub(crate) fn not_given(option: &str) -> Failure {
    Failure::new(format!("{option} FILE is missing"))
        .hint("name this file, or a running namespace with --namespace NS and --proxy HOST:PORT")
}

impl RuleArgs {
    /// Contacts the namespace, and takes its digits.
    pub(crate) fn connect(&mut self, user: &str) -> Result<Namespace, Failure> {
        let namespace = self.named.find(user)?;
        let digits = namespace.digits()?;
        if let Some(given) = self.digits.filter(|&given| given != digits) {
            let name = Shown(&namespace.name);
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
        let name = Shown(&namespace.name);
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
