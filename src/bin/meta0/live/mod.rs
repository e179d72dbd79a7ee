//! A running namespace: the arguments that name it, its input, and the upload of its first mapping.
//! Nothing outside this folder uses the network.

mod conf;
mod driver;
mod proxies;

use std::time::Duration;
use std::{fmt, thread};

use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use meta0::{
    Answer, Digits, Meta0Request, MissingLocation, PrefixMapping, Preview, Request, Run, RunOptions,
};

pub(crate) use self::driver::{
    Driver, Event, ProgressBar, confirm, leftover_notes, rounded, stuck_notes,
};
pub(crate) use self::proxies::{Proxy, TIMEOUT};
use crate::failure::Failure;
use crate::input::Input;
use crate::words::escaped;

/// The maximum number of attempts to upload a first mapping.
const UPLOADS: usize = 3;

/// The time after which meta0 has finished a link request, even if its answer was an error.
const LINK_TIME: Duration = Duration::from_secs(5);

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
    pub(crate) const fn is_given(&self) -> bool {
        self.namespace.is_some() || !self.proxy.is_empty()
    }

    /// Fails if nothing names a namespace or a proxy. `needed_by` is the command or option that
    /// needs it.
    pub(crate) fn require(&self, needed_by: &str) -> Result<(), Failure> {
        self.is_given().then_some(()).ok_or_else(|| {
            Failure::new(format!("{needed_by} needs a running namespace"))
                .hint("add --namespace NS and --proxy HOST:PORT, or a rules file that has them")
        })
    }

    /// The namespace with its proxies. This contacts nothing.
    pub(crate) fn find(&self, needed_by: &str) -> Result<Namespace, Failure> {
        self.require(needed_by)?;
        let Some(name) = self.namespace.clone() else {
            return Err(
                Failure::new("a proxy is named, but no namespace").hint("add --namespace NS")
            );
        };
        if self.proxy.is_empty() {
            return Ok(Namespace { proxies: conf::proxies(&name)?, name, is_from_conf: true });
        }
        Ok(Namespace { name, proxies: self.proxy.clone(), is_from_conf: false })
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Namespace {
    pub(crate) name: String,
    /// There is at least one.
    pub(crate) proxies: Vec<Proxy>,
    /// Whether the proxy is that of `sds.conf`.
    pub(crate) is_from_conf: bool,
}

impl fmt::Display for Namespace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let proxies: Vec<_> = self.proxies.iter().map(ToString::to_string).collect();
        let conf = if self.is_from_conf { " (from sds.conf)" } else { "" };
        write!(f, "{}, through {}{conf}", escaped(&self.name), proxies.join(", "))
    }
}

impl Namespace {
    pub(crate) fn options(&self) -> RunOptions {
        RunOptions::new(&self.name).proxies(self.proxies.len())
    }

    /// Sends a read-only request to each proxy in turn, until one succeeds. Returns the body of the
    /// answer.
    fn read(&self, what: &str, request: &Request) -> Result<Vec<u8>, Failure> {
        let mut reasons = Vec::new();
        for proxy in &self.proxies {
            let answer = match proxy.ask(request, &self.name) {
                Ok((200, body)) => return Ok(body),
                Ok((status, body)) => request.answer(status, &body),
                Err(error) => Answer::none(error),
            };
            reasons.push(format!("{proxy}: {answer}"));
        }
        let name = escaped(&self.name);
        Err(Failure::new(format!("can't read the {what} of {name}: {}", reasons.join("; ")))
            .hint(format!("check that this is a proxy of the namespace {name}")))
    }

    /// The text of an answer, in place of a file.
    fn input(&self, what: &str, request: &Request) -> Result<Input, Failure> {
        let text = String::from_utf8_lossy(&self.read(what, request)?).into_owned();
        Ok(Input::Text { name: format!("the {what} of {}", escaped(&self.name)), text })
    }

    pub(crate) fn digits(&self) -> Result<Digits, Failure> {
        let digits = match Request::Config.answer(200, &self.read("settings", &Request::Config)?) {
            Answer::Properties(settings) => settings.get("ns.meta1_digits").map(|it| it.parse()),
            _ => None,
        };
        digits.and_then(Result::ok).ok_or_else(|| {
            Failure::new("the settings of the proxy have no valid ns.meta1_digits")
                .hint("check that this is a proxy of OpenIO SDS")
        })
    }

    pub(crate) fn services(&self) -> Result<Input, Failure> {
        let request = Meta0Request::Services { without_location: MissingLocation::UseHost };
        self.input("list of services", &request.into())
    }

    /// The mapping. `None` if the namespace has none yet.
    pub(crate) fn mapping(&self) -> Result<Option<Input>, Failure> {
        let input = self.input("mapping", &Request::List { digits: Digits::MAX })?;
        let is_empty = |text: &str| text.chars().filter(|it| !it.is_whitespace()).eq("{}".chars());
        Ok(Some(input).filter(|it| !matches!(it, Input::Text { text, .. } if is_empty(text))))
    }

    /// The state of the meta0 services.
    pub(crate) fn compare_meta0(&self) -> Preview {
        let run = Run::compare_meta0(&self.options());
        match Driver::new(run, &self.proxies, 8, TIMEOUT).until_event(|_| {}) {
            Event::Preview(preview) => *preview,
            Event::End(_) => Preview::default(),
        }
    }

    /// The failure for a namespace that lacks the mapping that a command needs.
    pub(crate) fn without_mapping(&self) -> Failure {
        Failure::new(format!("the namespace {} has no mapping yet", escaped(&self.name)))
    }

    /// Fails if the namespace has a mapping.
    pub(crate) fn reject_mapping(&self) -> Result<(), Failure> {
        let name = escaped(&self.name);
        let text = format!("the namespace {name} has a mapping already. Nothing was changed");
        let hint = "`meta0 rebalance --plan FILE` plans a change that keeps its data";
        self.mapping()?.map_or(Ok(()), |_| Err(Failure::new(text).hint(hint)))
    }

    /// Gives the namespace its first mapping, and reads it back.
    pub(crate) fn upload(&self, mapping: &PrefixMapping) -> Result<(), Failure> {
        self.reject_mapping()?;
        let (link, mut reason) = (Request::Link { rows: mapping.clone() }, String::new());
        for proxy in self.proxies.iter().cycle().take(UPLOADS) {
            let answer = proxy.ask(&link, &self.name);
            let answer = answer.map_or_else(Answer::none, |(status, it)| link.answer(status, &it));
            reason = match answer {
                Answer::Done => "meta0 doesn't list it".to_owned(),
                answer => format!("{proxy}: {answer}"),
            };
            // The link may still be running, or only the master of meta0 may have it. So look
            // twice.
            for pause in [Duration::ZERO, LINK_TIME] {
                thread::sleep(pause);
                let listed = self.mapping()?.map(|it| it.read_mapping(mapping.digits(), None));
                if listed.transpose()?.is_some_and(|listed| listed == *mapping) {
                    // Errors are harmless: a proxy that misses the flush asks meta0 after its next
                    // failed request.
                    self.proxies.iter().for_each(|it| _ = it.ask(&Request::Flush, &self.name));
                    return Ok(());
                }
            }
            if self.mapping()?.is_some() {
                return Err(Failure::new("after the upload, meta0 lists another mapping")
                    .hint("somebody else may have uploaded one: `meta0 check` shows it"));
            }
        }
        Err(Failure::new(format!("the mapping was not uploaded: {reason}"))
            .hint("check that the meta0 services are up, and repeat the command"))
    }
}
