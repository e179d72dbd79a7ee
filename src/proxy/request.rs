//! A request to a proxy, and its form in HTTP.

use serde_json::json;

use super::admin::AdminRequest;
use super::answer::Answer;
use super::directory::DirectoryRequest;
use super::meta0::Meta0Request;
use super::meta2::{DatabaseId, Meta2Request};
use super::parse::read_answer;
use super::route::{Form, Route, path_of, percent_encode};
use super::{KEPT_KEY, PEERS_KEY, RECEIVER_KEY, mark_in};
use crate::cluster::{Base, Digits};
use crate::mapping::PrefixMapping;

/// A request to a proxy of a namespace. Services are named by their address.
///
/// Most variants are the requests of a [`Run`](crate::run::Run). Every [`AdminRequest`],
/// [`DirectoryRequest`] and [`Meta0Request`] converts to a request too.
///
/// # Examples
///
/// ```
/// use meta0::proxy::{Answer, Request};
/// use meta0::Digits;
///
/// let base = Digits::try_from(2)?.base(0xAF).unwrap();
/// let request = Request::Status { base, services: vec!["10.0.0.1:6001".to_owned()] };
/// assert_eq!(request.method(), "POST");
/// assert!(request.path("OPENIO").starts_with("/v3.0/OPENIO/admin/status?type=meta1&cid=AF00"));
///
/// let body = br#"{"10.0.0.1:6001": {"status": {"status": 303, "message": "10.0.0.2:6001"}}}"#;
/// let Answer::Peers(peers) = request.answer(200, body) else { panic!("a list of peers") };
/// assert_eq!(peers["10.0.0.1:6001"].status, 303);
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Request {
    /// Read the settings of the proxy.
    Config,
    /// Ask a service whether it replicates its bases, and for its version.
    Info {
        /// The service.
        service: String,
    },
    /// Ask a service for its version. [`Request::Info`] lacks it before OpenIO 5.
    Version {
        /// The service.
        service: String,
    },
    /// Read the mapping from meta0.
    List {
        /// The digits of the namespace.
        digits: Digits,
    },
    /// Tell meta0 the services of some bases. Two links must never overlap.
    Link {
        /// The bases to change. Those that it lacks stay as they are.
        rows: PrefixMapping,
    },
    /// Clear the cache of the proxy, which has the services of each base.
    Flush,
    /// Make a service that has received a base read from meta0 which bases it holds. Proxies of
    /// OpenIO 7 and older ask any service of the base instead.
    Load {
        /// The base.
        base: Base,
        /// The service.
        service: String,
    },
    /// Ask services whether they have a file of a base.
    Has {
        /// The base.
        base: Base,
        /// The services. If there are none, the proxy asks those that meta0 names.
        services: Vec<String>,
    },
    /// Make services join the election of a base, and ask for its result.
    Status {
        /// The base.
        base: Base,
        /// The services.
        services: Vec<String>,
    },
    /// Ask services with which peers they are in the election of a base. Starts none.
    Election {
        /// The base.
        base: Base,
        /// The services.
        services: Vec<String>,
    },
    /// Make services leave the election of a base. They read its peers when they join again.
    Leave {
        /// The base.
        base: Base,
        /// The services.
        services: Vec<String>,
    },
    /// Read the peers and the versions of one copy of a base.
    Properties {
        /// The base.
        base: Base,
        /// The service that has the copy.
        service: String,
    },
    /// Make the master of a base store its peers.
    SetPeers {
        /// The base.
        base: Base,
        /// All its services.
        peers: Vec<String>,
        /// The services whose old copies must be kept. `None` leaves this list as it is.
        kept: Option<Vec<String>>,
    },
    /// [`SetPeers`](Self::SetPeers) at the end of a move. It also replaces the
    /// [name of the receiver](Self::Announce).
    #[non_exhaustive]
    SetFinalPeers {
        /// The base.
        base: Base,
        /// All its services.
        peers: Vec<String>,
        /// The name with what a later run has to know of the election. An empty text deletes it.
        receiver: String,
    },
    /// Copy a base. This overwrites the file of the receiver.
    Copy {
        /// The base.
        base: Base,
        /// The source.
        from: String,
        /// The receiver.
        to: String,
    },
    /// Delete the file of a base on one service.
    Remove {
        /// The base.
        base: Base,
        /// The service.
        service: String,
    },
    /// Administer a database, a service or a proxy.
    Admin(AdminRequest),
    /// Read or change a reference.
    Directory(DirectoryRequest),
    /// Read or upload the mapping, or list the meta1 services.
    Meta0(Meta0Request),
    /// Ask the conscience for the addresses of the meta0 services.
    Meta0Services,
    /// Make the master of a base store the receiver of a copy, before the copy is sent. If the run
    /// is killed, this tells the next one that the copy may still arrive.
    Announce {
        /// The base.
        base: Base,
        /// The receiver.
        receiver: String,
    },
    /// Compact one copy of a base. This raises its versions, even if it is the only replica.
    Vacuum {
        /// The base.
        base: Base,
        /// The service that has the copy.
        service: String,
    },
    /// Ask about the replicas of a container, choose a service for it, or use an index.
    Meta2(Meta2Request),
    /// Make a slave replace its file by that of its master, in the background. The master can check
    /// its file first, and renames a damaged file.
    Fetch {
        /// The base.
        base: Base,
        /// The slave.
        service: String,
        /// Whether to demand a check, and the fullest that the master has.
        full_check: bool,
    },
}

impl Request {
    /// The HTTP method.
    #[must_use]
    pub const fn method(&self) -> &'static str {
        self.row().method
    }

    /// The path and the query, percent-encoded. They follow `http://PROXY`.
    #[must_use]
    pub fn path(&self, namespace: &str) -> String {
        let route = self.route(&percent_encode(namespace));
        match self.query() {
            Some(query) => format!("{route}?{query}"),
            None => route,
        }
    }

    /// The body, as JSON on one line.
    #[must_use]
    pub fn body(&self) -> Option<String> {
        match self {
            Self::Link { rows } => Some(rows.to_json()),
            Self::Copy { from, to, .. } => Some(json!({"from": from, "to": to}).to_string()),
            Self::SetPeers { peers, kept, .. } => {
                let mut system = json!({PEERS_KEY: peers.join(",")});
                if let Some(kept) = kept {
                    system[KEPT_KEY] = kept.join(",").into();
                }
                Some(json!({"system": system}).to_string())
            }
            Self::SetFinalPeers { peers, receiver, .. } => Some(
                json!({"system": {RECEIVER_KEY: receiver, PEERS_KEY: peers.join(",")}}).to_string(),
            ),
            Self::Announce { receiver, .. } => {
                Some(json!({"system": {RECEIVER_KEY: receiver}}).to_string())
            }
            Self::Admin(request) => request.body().map(|body| body.to_string()),
            Self::Directory(request) => request.body().map(|body| body.to_string()),
            Self::Meta0(request) => request.body(),
            Self::Meta2(request) => request.body.clone(),
            _ => None,
        }
    }

    /// Reads the answer to this request from its HTTP status and its body.
    #[must_use]
    pub fn answer(&self, http_status: u16, body: &[u8]) -> Answer {
        read_answer(self.row().form, http_status, body)
    }

    /// The end of the route, which names the request in messages.
    pub(crate) const fn action(&self) -> &'static str {
        self.row().action
    }

    /// The address of the rdir service that gets the request, if no proxy does.
    pub(crate) fn rdir(&self) -> Option<&str> {
        if let Self::Meta2(request) = self { request.rdir.as_deref() } else { None }
    }

    /// Whether it can overwrite or delete a file, or give a database other services.
    pub(crate) fn can_destroy(&self) -> bool {
        use AdminRequest::{ElectionLeave, ElectionStatus, GetProperties, ProxyFlushLowCache};
        use DirectoryRequest as Directory;
        match self {
            Self::Admin(AdminRequest::SetProperties { system, .. }) => {
                // A key can lack its prefix `sys.`.
                system.keys().any(|key| PEERS_KEY.ends_with(key))
            }
            Self::Config
            | Self::Info { .. }
            | Self::Version { .. }
            | Self::List { .. }
            | Self::Flush
            | Self::Load { .. }
            | Self::Has { .. }
            | Self::Status { .. }
            | Self::Election { .. }
            | Self::Leave { .. }
            | Self::Properties { .. }
            | Self::Meta0Services
            | Self::Meta0(Meta0Request::ServicesWithStats { .. })
            | Self::Announce { .. }
            | Self::Vacuum { .. }
            | Self::Admin(
                ElectionLeave(_)
                | ElectionStatus(_)
                | GetProperties(_)
                | ProxyFlushLowCache
                | AdminRequest::ServiceGetLiveConfig { .. },
            )
            | Self::Directory(Directory::List { .. } | Directory::GetProperties { .. }) => false,
            Self::Directory(Directory::SetProperties { properties, flush, .. }) => {
                *flush || properties.keys().any(|key| mark_in(key).is_none())
            }
            Self::Directory(Directory::DelProperties { keys, .. }) => {
                // Without keys, the request deletes all properties.
                keys.is_empty() || keys.iter().any(|key| mark_in(key).is_none())
            }
            Self::Meta2(request) => request.can_destroy,
            Self::SetPeers { .. }
            | Self::SetFinalPeers { .. }
            | Self::Link { .. }
            | Self::Copy { .. }
            | Self::Fetch { .. }
            | Self::Remove { .. }
            | Self::Admin(_)
            | Self::Directory(_)
            | Self::Meta0(_) => true,
        }
    }

    /// Whether it changes a row. A proxy sends such a request to the next service if one is slow.
    pub(crate) const fn is_link(&self) -> bool {
        matches!(self, Self::Link { .. } | Self::Directory(DirectoryRequest::Force { .. }))
    }

    /// A request about the replicas of a database. `for_base` makes the request for a base. The
    /// request for a container differs only in the type and the ID.
    pub(crate) fn about(database: DatabaseId, for_base: impl FnOnce(Base) -> Self) -> Self {
        let id = match database {
            DatabaseId::Base(base) => return for_base(base),
            DatabaseId::Container(id) => id,
        };
        let request = for_base(id.base(Digits::MAX));
        Self::Meta2(Meta2Request {
            route: request.row(),
            query: request.query_of_run("meta2", Some(id.to_string())),
            body: request.body(),
            services: request.services().to_vec(),
            can_destroy: request.can_destroy(),
            rdir: None,
        })
    }

    /// The table of the requests of a run. The other kinds have tables of their own.
    const fn row(&self) -> Route {
        match self {
            Self::Config => Route::get("config", Form::Settings),
            Self::Info { .. } => Route::get("forward/info", Form::Info),
            Self::Version { .. } => Route::get("forward/version", Form::Version),
            Self::Flush => Route::post("cache/flush/high", Form::DoneOrPeers),
            Self::List { digits } => Route::get("admin/meta0_list", Form::Mapping(*digits)),
            Self::Link { .. } => Route::post("admin/meta0_force", Form::Done),
            Self::Load { .. } => Route::get("reference/show", Form::Done),
            Self::Has { .. } => Route::post("admin/has", Form::Peers),
            Self::Status { .. } => Route::post("admin/status", Form::Peers),
            Self::Election { .. } => Route::post("admin/debug", Form::Elections),
            Self::Leave { .. } => Route::post("admin/leave", Form::Peers),
            Self::Properties { .. } => Route::post("admin/get_properties", Form::SystemProperties),
            Self::SetPeers { .. } | Self::SetFinalPeers { .. } | Self::Announce { .. } => {
                Route::post("admin/set_properties", Form::Done)
            }
            Self::Copy { .. } => Route::post("admin/copy", Form::Done),
            Self::Fetch { .. } => Route::post("admin/sync", Form::Peers),
            Self::Remove { .. } => Route::post("admin/remove", Form::Peers),
            Self::Vacuum { .. } => Route::post("admin/vacuum", Form::DoneOrPeers),
            Self::Meta0Services => Route::get("conscience/list", Form::Addresses),
            Self::Admin(request) => request.route(),
            Self::Directory(request) => request.route(),
            Self::Meta0(request) => request.route(),
            Self::Meta2(request) => request.route,
        }
    }

    /// The path without the query. `namespace` is percent-encoded.
    pub(super) fn route(&self, namespace: &str) -> String {
        path_of(self.action(), namespace)
    }

    pub(super) fn query(&self) -> Option<String> {
        match self {
            Self::Admin(request) => request.query().text(),
            Self::Directory(request) => request.query().text(),
            Self::Meta0(request) => request.query().text(),
            Self::Meta0Services => Some("type=meta0".to_owned()),
            Self::Meta2(request) => request.query.clone(),
            _ => self.query_of_run("meta1", self.base().map(Base::cid)),
        }
    }

    /// The query of a request of a run. `cid` is the ID of its database, if it is about one.
    fn query_of_run(&self, service_type: &str, cid: Option<String>) -> Option<String> {
        let services: Vec<_> = self.services().iter().map(|name| percent_encode(name)).collect();
        let services = services.join(",");
        match cid {
            Some(cid) => Some(self.query_of_database(service_type, &cid, &services)),
            None if services.is_empty() => None,
            None => Some(format!("id={services}")),
        }
    }

    /// `services` are percent-encoded, with commas between them.
    fn query_of_database(&self, service_type: &str, cid: &str, services: &str) -> String {
        if let Self::Load { .. } = self {
            return format!("cid={cid}&service_id={services}");
        }
        let database = format!("type={service_type}&cid={cid}");
        if services.is_empty() {
            return database;
        }
        let options = match self {
            Self::Properties { .. } | Self::Vacuum { .. } => "&local=1",
            Self::Fetch { full_check: true, .. } => "&check_type=2",
            _ => "",
        };
        // A proxy skips a service for some seconds after it is back, unless told otherwise.
        format!("{database}&service_id={services}{options}&bypass_service_down=true")
    }

    /// The base of a request for one base.
    pub(crate) const fn base(&self) -> Option<Base> {
        match self {
            Self::Load { base, .. }
            | Self::Has { base, .. }
            | Self::Status { base, .. }
            | Self::Election { base, .. }
            | Self::Leave { base, .. }
            | Self::Properties { base, .. }
            | Self::SetPeers { base, .. }
            | Self::SetFinalPeers { base, .. }
            | Self::Announce { base, .. }
            | Self::Vacuum { base, .. }
            | Self::Copy { base, .. }
            | Self::Fetch { base, .. }
            | Self::Remove { base, .. } => Some(*base),
            _ => None,
        }
    }

    /// The services that the query names.
    pub(crate) fn services(&self) -> &[String] {
        match self {
            Self::Has { services, .. }
            | Self::Status { services, .. }
            | Self::Election { services, .. }
            | Self::Leave { services, .. } => services,
            Self::Info { service }
            | Self::Version { service }
            | Self::Load { service, .. }
            | Self::Properties { service, .. }
            | Self::Vacuum { service, .. }
            | Self::Fetch { service, .. }
            | Self::Remove { service, .. } => std::slice::from_ref(service),
            Self::Meta2(request) => &request.services,
            _ => &[],
        }
    }
}

impl From<AdminRequest> for Request {
    fn from(request: AdminRequest) -> Self {
        Self::Admin(request)
    }
}

impl From<DirectoryRequest> for Request {
    fn from(request: DirectoryRequest) -> Self {
        Self::Directory(request)
    }
}

impl From<Meta0Request> for Request {
    fn from(request: Meta0Request) -> Self {
        Self::Meta0(request)
    }
}
