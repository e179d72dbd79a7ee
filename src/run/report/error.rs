//! The reasons why a run doesn't begin.

use std::fmt;

use super::hindrance::Hindrance;
use crate::cluster::{Base, Digits};
use crate::proxy::{Answer, Request};
use crate::run::mark::RunMark;
use crate::util::{Brief, Shown, debug_struct, first_few, plural};

/// The versions of OpenIO SDS with which a run works.
const SUPPORTED: &str = "use OpenIO SDS 4.8, 5.2.3 or a later release of these, or 6 or later";

/// The reason why a run did not begin. It has changed nothing.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RunError {
    /// A proxy doesn't answer, or doesn't serve the namespace.
    #[error("proxy {proxy}: {}", Shown(.message))]
    Proxy {
        /// The proxy, counted from 0.
        proxy: usize,
        /// The request, and its answer.
        message: String,
    },
    /// The namespace has other digits than the plan.
    #[error(
        "the plan has {}, but ns.meta1_digits is {}",
        plural(.plan.get(), "digit"),
        Shown(.namespace)
    )]
    OtherDigits {
        /// The digits of the plan.
        plan: Digits,
        /// The setting `ns.meta1_digits` of the proxy.
        namespace: String,
    },
    /// A service doesn't replicate its bases.
    #[error("{} does not replicate its bases: it needs ZooKeeper", Shown(.service))]
    NoReplication {
        /// The service.
        service: String,
    },
    /// A service is older than the supported versions.
    #[error("{} runs version {}: {SUPPORTED}", Shown(.service), Shown(.version))]
    OldVersion {
        /// The service.
        service: String,
        /// Its version.
        version: String,
    },
    /// The proxy lists the prefix `ABCD` as `CDAB`, as versions before 4.8.0 and 5.2.3 do.
    #[error("meta0_list has swapped keys, so the plan names the wrong bases: {SUPPORTED}")]
    SwappedKeys,
    /// The mapping matches no stage of the plan.
    #[error("the plan does not fit the mapping: {}", misfit(.foreign))]
    OtherMapping {
        /// The [foreign bases](crate::Plan::rest_on) of the plan, ascending. If there are none,
        /// other replicas have changed.
        foreign: Vec<Base>,
    },
    /// The mapping doesn't fit the plan, but some meta0 services may serve an old one.
    #[error("meta0 is out of date on {}", first_few(.services.iter().map(|name| Shown(name)), 4))]
    StaleMeta0 {
        /// These services.
        services: Vec<String>,
    },
    /// The plan doesn't have the wave.
    #[error("the plan has only {}", plural(*.waves, "wave"))]
    NoSuchWave {
        /// The number of waves of the plan.
        waves: usize,
    },
    /// Another wave has to come first.
    #[error("wave {}, counted from 1, has to come first", .wave.saturating_add(1))]
    WaveOrder {
        /// This wave, counted from 0.
        wave: usize,
    },
    /// Another run is under way.
    #[error("another run is under way: {mark}")]
    Running {
        /// Its mark.
        mark: RunMark,
    },
    /// The plan names another namespace than the options.
    #[error("the plan is for the namespace {}, not {}", Shown(.plan), Shown(.namespace))]
    OtherNamespace {
        /// The namespace of the plan.
        plan: String,
        /// The namespace of the options.
        namespace: String,
    },
    /// The namespace doesn't know a service that an [`Operation`](crate::meta2::Operation) names.
    #[error("the conscience lists no meta2 service {}", Shown(.service))]
    NoSuchService {
        /// The service.
        service: String,
    },
    /// An [`Operation`](crate::meta2::Operation) needs the index of a service, and can't use it.
    #[error("{} has no usable index: {}", Shown(.service), Shown(.reason))]
    NoIndex {
        /// The service.
        service: String,
        /// The reason.
        reason: String,
    },
    /// An [`Operation`](crate::meta2::Operation) names no containers, an ambiguous service or the same
    /// service twice, or its options are only for plans.
    #[error("{}", Shown(.reason))]
    InvalidOperation {
        /// What is wrong.
        reason: String,
    },
    /// meta0 lists no base, although the namespace has had a mapping.
    #[error(
        "the meta0 {} can't read its table: it lists no base, but the namespace has a mapping",
        Shown(.service)
    )]
    DamagedMeta0 {
        /// The service that the proxy asks first. The list itself doesn't name its sender.
        service: String,
    },
    /// meta0 lists no base, and too few meta0 services show whether the namespace has had a mapping.
    #[error("meta0 lists no base, but the namespace may have a mapping: {}", Shown(.reason))]
    UnseenMeta0 {
        /// The reason why the services could not be compared.
        reason: String,
    },
    /// meta0 looks new, but a meta1 service has the file of a base.
    #[error(
        "meta0 lists no base, but the namespace has had a mapping: {} has the file of base {}",
        Shown(.service),
        .base.first_prefix()
    )]
    LostMapping {
        /// The meta1 service.
        service: String,
        /// The base.
        base: Base,
    },
    /// meta0 looks new, but it is unknown whether the meta1 services have files.
    #[error("meta0 lists no base, but the namespace may have a mapping: {}", Shown(.reason))]
    UnseenMeta1 {
        /// What the services have answered.
        reason: String,
    },
    /// A service that would receive bases has other digits than the namespace.
    #[error("{} has ns.meta1_digits={}, but the namespace has {namespace}", Shown(.service), Shown(.digits))]
    ReceiverDigits {
        /// The service.
        service: String,
        /// Its setting `ns.meta1_digits`.
        digits: String,
        /// The digits of the namespace.
        namespace: Digits,
    },
    /// Services that give or receive bases have the setting `resolver.cache.enabled`. A bug of OpenIO
    /// can then crash them.
    #[error(
        "the removal of a file can crash meta1 services with resolver.cache.enabled: {}",
        first_few(.services.iter().map(|name| Shown(name)), 4)
    )]
    ResolverCache {
        /// These services, ascending.
        services: Vec<String>,
    },
    /// The conscience lists proxies as up that the run would not flush. Their clients would get errors for
    /// the databases that move.
    #[error(
        "the conscience lists {} that the run would not flush: {}",
        if .addresses.len() == 1 { "a proxy" } else { "proxies" },
        first_few(.addresses.iter().map(|address| Shown(address)), 4)
    )]
    UnnamedProxies {
        /// Their addresses, ascending.
        addresses: Vec<String>,
    },
}

impl fmt::Debug for RunError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Proxy { proxy, message } => debug_struct!(f, Proxy { proxy, message }),
            Self::OtherDigits { plan, namespace } => {
                debug_struct!(f, OtherDigits { plan, namespace })
            }
            Self::NoReplication { service } => debug_struct!(f, NoReplication { service }),
            Self::OldVersion { service, version } => {
                debug_struct!(f, OldVersion { service, version })
            }
            Self::SwappedKeys => f.write_str("SwappedKeys"),
            Self::OtherMapping { foreign } => {
                debug_struct!(f, OtherMapping { foreign: Brief(foreign) })
            }
            Self::StaleMeta0 { services } => debug_struct!(f, StaleMeta0 { services }),
            Self::NoSuchWave { waves } => debug_struct!(f, NoSuchWave { waves }),
            Self::WaveOrder { wave } => debug_struct!(f, WaveOrder { wave }),
            Self::Running { mark } => debug_struct!(f, Running { mark }),
            Self::OtherNamespace { plan, namespace } => {
                debug_struct!(f, OtherNamespace { plan, namespace })
            }
            Self::NoSuchService { service } => debug_struct!(f, NoSuchService { service }),
            Self::NoIndex { service, reason } => debug_struct!(f, NoIndex { service, reason }),
            Self::InvalidOperation { reason } => debug_struct!(f, InvalidOperation { reason }),
            Self::DamagedMeta0 { service } => debug_struct!(f, DamagedMeta0 { service }),
            Self::UnseenMeta0 { reason } => debug_struct!(f, UnseenMeta0 { reason }),
            Self::LostMapping { service, base } => debug_struct!(f, LostMapping { service, base }),
            Self::UnseenMeta1 { reason } => debug_struct!(f, UnseenMeta1 { reason }),
            Self::ReceiverDigits { service, digits, namespace } => {
                debug_struct!(f, ReceiverDigits { service, digits, namespace })
            }
            Self::ResolverCache { services } => debug_struct!(f, ResolverCache { services }),
            Self::UnnamedProxies { addresses } => debug_struct!(f, UnnamedProxies { addresses }),
        }
    }
}

impl RunError {
    pub(in crate::run) fn proxy(proxy: usize, request: &Request, answer: &Answer) -> Self {
        Self::Proxy { proxy, message: Hindrance::failed(request, answer).to_string() }
    }
}

fn misfit(foreign: &[Base]) -> String {
    if foreign.is_empty() {
        return "replicas outside the plan have changed".to_owned();
    }
    let first = first_few(foreign.iter().map(|base| base.first_prefix()), 4);
    format!(
        "somebody else changed it, and {} of the plan may not be as planned ({first})",
        plural(foreign.len(), "base")
    )
}
