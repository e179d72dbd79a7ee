//! A running namespace: the arguments that name it, its input, and the upload of its first mapping.
//! Nothing outside this folder uses the network.

mod addresses;
mod conf;
mod driver;
mod mark;
mod progress;
mod proxies;
mod reading;
pub(crate) mod running;
pub(crate) mod stale;
mod stuck;
mod upload;

use std::collections::BTreeSet;
use std::fmt;
use std::sync::OnceLock;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use meta0::input::Bytes;
use meta0::run::{Preview, Run, RunError, RunOptions};
use meta0::{Digits, PrefixMapping, Service, Topology};

pub(crate) use self::driver::{Driver, Event, YES, confirm};
pub(crate) use self::mark::{digest, is_killed, journal_path, own_mark};
pub(crate) use self::progress::{ProgressBar, rounded};
pub(crate) use self::proxies::Proxy;
use self::proxies::TIMEOUT;
use self::reading::SilentProxy;
use self::stale::empty_list_note;
pub(crate) use self::stuck::{
    COMPARE_KEPT, FIND_RENAMED, GET_DATA_BACK, PLAN_AGAIN, RELEASE_KEPT, RENAMED, REPAIRED,
    SAVE_KEPT, Stuck, WHY_KEPT, WHY_KEPT_AFTER_RESTARTS, kept_after_restarts_notes, leftover_notes,
    newer_clause, newer_text, only_file_hints, stuck_hints, stuck_notes,
};
pub(crate) use self::upload::Uploaded;
use crate::failure::Failure;
use crate::input::Input;
use crate::system::terminal;
use crate::text::note::Note;
use crate::text::words::escaped;

/// The number of services that are asked at the same time whether they are up. Each that hangs
/// takes 5 s.
const PROBES: u16 = 32;

/// The maximum of a time in an option.
const MAX_DURATION: Duration = Duration::from_hours(672);

#[derive(Debug, Clone, Default, Args)]
pub(crate) struct NamespaceArgs {
    /// Running namespace to read. A file of --services or --mapping replaces the same input. Without
    /// --mapping, the namespace says which services are down or locked. Plan files record its name
    #[arg(long, value_name = "NS", value_parser = NonEmptyStringValueParser::new())]
    #[arg(help_heading = "Input")]
    pub(crate) namespace: Option<String>,

    /// Proxy of the namespace, as HOST:PORT or its URL. Can be repeated [default: from sds.conf]
    #[arg(long, value_name = "URL", value_delimiter = ',', help_heading = "Input")]
    pub(crate) proxy: Vec<Proxy>,

    /// Maximum time of one request to a proxy [default: 70s]
    #[arg(long, value_name = "TIME", value_parser = duration, help_heading = "Input")]
    pub(crate) timeout: Option<Duration>,

    /// The namespace and its digits, after the first contact.
    #[arg(skip)]
    contacted: Option<(Namespace, Digits)>,

    /// Whether the mapping was read from the namespace.
    #[arg(skip)]
    pub(crate) has_given_mapping: bool,

    /// Whether the services were read from the namespace.
    #[arg(skip)]
    pub(crate) has_given_services: bool,

    /// Whether the namespace has listed its services only without statistics.
    #[arg(skip)]
    pub(crate) lacks_stats: bool,

    /// The size of a base, once it was to be measured.
    #[arg(skip)]
    pub(crate) base_size: OnceLock<Option<Bytes>>,

    /// The list of the namespace, if it says which services of a file are down or locked.
    #[arg(skip)]
    pub(crate) states: Option<States>,
}

/// The list of services that a namespace has given.
#[derive(Debug, Clone)]
pub(crate) struct States {
    pub(crate) list: Input,
    pub(crate) namespace: Namespace,
}

impl States {
    /// The services of a file that the `current` list lacks, although they answer. If no proxy can ask them, none
    /// is known to be down.
    pub(crate) fn unregistered(&self, file: &Topology, current: &Topology) -> Vec<Service> {
        let is_lacking = |service: &&Service| current.find(service.address()).is_none();
        let mut lacking: Vec<_> = file.services().iter().filter(is_lacking).cloned().collect();
        if !lacking.is_empty() {
            let down = self.namespace.find_down(lacking.iter().map(Service::address));
            let down = BTreeSet::from_iter(down.unwrap_or_default());
            lacking.retain(|service| !down.contains(service.address()));
        }
        lacking
    }
}

/// Parses a time with units, or a number of seconds.
pub(crate) fn duration(text: &str) -> Result<Duration, &'static str> {
    let parsed = match text.parse() {
        Ok(seconds) => Ok(Duration::from_secs(seconds)),
        Err(_) => humantime::parse_duration(text),
    };
    match parsed {
        Ok(time) if !time.is_zero() && time <= MAX_DURATION => Ok(time),
        _ => Err("expected a time above 0 and up to 28 days, such as 90s, 30m or 2h"),
    }
}

/// The time in seconds since 1970.
pub(crate) fn unix_time() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_secs())
}

impl NamespaceArgs {
    pub(crate) const fn is_given(&self) -> bool {
        self.namespace.is_some() || !self.proxy.is_empty()
    }

    /// Fails if nothing names a namespace or a proxy. `needed_by` is the command or option that
    /// needs it.
    pub(crate) fn require(&self, needed_by: &str) -> Result<(), Failure> {
        if self.is_given() {
            return Ok(());
        }
        Err(Failure::new(format!("{needed_by} needs a running namespace"))
            .hint("add --namespace NS and --proxy HOST:PORT, or a rules file that has them"))
    }

    /// The namespace with its proxies. This contacts nothing.
    pub(crate) fn find(&self, needed_by: &str) -> Result<Namespace, Failure> {
        self.require(needed_by)?;
        let Some(name) = self.namespace.clone() else {
            return Err(
                Failure::new("a proxy is named, but no namespace").hint("add --namespace NS")
            );
        };
        let is_from_conf = self.proxy.is_empty();
        let proxies = if is_from_conf { conf::proxies(&name)? } else { self.proxy.clone() };
        let timeout = self.timeout.unwrap_or(TIMEOUT);
        Ok(Namespace { name, proxies, silent: Vec::new(), is_from_conf, timeout })
    }

    /// The namespace with the proxies that answer, and its digits.
    pub(crate) fn contact(&mut self, needed_by: &str) -> Result<(Namespace, Digits), Failure> {
        if let Some(contacted) = &self.contacted {
            return Ok(contacted.clone());
        }
        let mut namespace = self.find(needed_by)?;
        let digits = namespace.contact()?;
        self.contacted = Some((namespace.clone(), digits));
        Ok((namespace, digits))
    }

    /// Records which proxies of the namespace still answer.
    pub(crate) fn update(&mut self, namespace: Namespace) {
        if let Some((contacted, _)) = &mut self.contacted {
            *contacted = namespace;
        }
    }

    /// The namespace, if it was contacted.
    pub(crate) fn contacted(&self) -> Option<&Namespace> {
        self.contacted.as_ref().map(|(namespace, _)| namespace)
    }

    /// The services that the namespace lists as up, although they don't answer.
    pub(crate) fn unreachable(&self, cluster: &Topology) -> Result<Vec<String>, RunError> {
        if !self.has_given_services && self.states.is_none() {
            return Ok(Vec::new());
        }
        let Some(namespace) = self.contacted() else { return Ok(Vec::new()) };

        let up =
            cluster.services().iter().filter(|service| service.is_up() && !service.is_imagined());
        namespace.find_down(up.map(Service::address))
    }

    /// The state of the meta0 services, if the mapping is theirs.
    pub(crate) fn compare_meta0(&self) -> Preview {
        if !self.has_given_mapping {
            return Preview::default();
        }
        self.contacted().map_or_default(Namespace::compare_meta0)
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Namespace {
    pub(crate) name: String,
    /// There is at least one.
    pub(crate) proxies: Vec<Proxy>,
    /// The proxies that were left out, since they did not answer at the first contact.
    pub(crate) silent: Vec<SilentProxy>,
    /// Whether the proxies are those of `sds.conf`.
    pub(crate) is_from_conf: bool,
    /// The maximum time of a request.
    timeout: Duration,
}

impl fmt::Display for Namespace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let proxies: Vec<_> = self.proxies.iter().map(ToString::to_string).collect();
        let conf = if self.is_from_conf { " (from sds.conf)" } else { "" };
        write!(f, "{}, through {}{conf}", escaped(&self.name), proxies.join(", "))?;
        for silent in &self.silent {
            write!(f, "; {} fails", silent.proxy)?;
        }
        Ok(())
    }
}

impl Namespace {
    pub(crate) fn options(&self) -> RunOptions {
        RunOptions::new(&self.name).proxies(self.proxies.len())
    }

    /// The addresses of the proxies, for a run that has to flush them all.
    pub(crate) fn proxy_addresses(&self) -> impl Iterator<Item = String> {
        self.proxies.iter().map(|proxy| proxy.addresses(self.timeout))
    }

    /// The failure for a command that needs a mapping, if meta0 lists no base.
    pub(crate) fn without_mapping(&self) -> Failure {
        let mut driver = Driver::new(Run::explain_empty_list(&self.options()), self, 8);
        if let Event::End(Err(error)) = driver.until_event(|_| {}) {
            return Failure::of_note(empty_list_note(&error));
        }
        Failure::new(format!("the namespace {} has no mapping yet", escaped(&self.name))).hint(
            "only if it has never had one: `meta0 bootstrap --upload` gives it a first mapping",
        )
    }

    /// Those of the services that don't answer.
    fn find_down<'a>(
        &self,
        services: impl Iterator<Item = &'a str>,
    ) -> Result<Vec<String>, RunError> {
        let run = Run::find_down(services, &self.options().jobs(PROBES.into()));
        match Driver::new(run, self, PROBES).until_event(|_| {}) {
            Event::Preview(preview) => Ok(preview.down),
            Event::End(result) => result.map(|_| Vec::new()),
        }
    }

    /// Fails unless meta0 lists no base because the namespace is new. Shows the progress.
    fn check_empty_list(&self) -> Result<(), Note> {
        terminal::end_progress();
        let mut bar = ProgressBar::new("base");
        let mut driver = Driver::new(Run::check_empty_list(&self.options()), self, 8);
        loop {
            let event = driver.until_event(|run| bar.show(run.progress(), || run.obstacle()));
            if let Event::End(result) = event {
                return result.map(drop).map_err(|error| empty_list_note(&error));
            }
        }
    }

    /// The size of a base, if the namespace shows it.
    pub(crate) fn measure_bases(
        &self,
        mapping: &PrefixMapping,
        cluster: &Topology,
    ) -> Option<Bytes> {
        self.preview_of(
            Run::measure_bases(mapping, cluster, &self.options().jobs(PROBES.into())),
            PROBES,
        )
        .base_size
    }

    fn compare_meta0(&self) -> Preview {
        self.preview_of(Run::compare_meta0(&self.options()), 8)
    }

    fn preview_of(&self, run: Run, jobs: u16) -> Preview {
        match Driver::new(run, self, jobs).until_event(|_| {}) {
            Event::Preview(preview) => preview,
            Event::End(_) => Preview::default(),
        }
    }
}
