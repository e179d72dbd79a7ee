//! The arguments that name a running namespace.

use clap::Args;
use clap::builder::NonEmptyStringValueParser;

use crate::failure::Failure;
use crate::live::{Namespace, Proxy};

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
    pub(super) const fn is_given(&self) -> bool {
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
    Failure::new(format!("{option} <FILE> is missing"))
        .hint("name this file, or a running namespace with --namespace NS and --proxy HOST:PORT")
}
