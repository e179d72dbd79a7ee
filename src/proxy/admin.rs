//! The requests that administer databases, services and proxies.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};

use super::PEERS_KEY;
use super::route::{Database, Form, Query, Route};

/// A request that administers a database, a service or a proxy. Send it as a
/// [`Request`](crate::proxy::Request).
///
/// Each variant names its [`Answer`](crate::proxy::Answer), unless that is `Done`. A proxy can also answer
/// a write to a database with `Peers`: then each peer has its own status.
///
/// These requests check nothing, and some can destroy data. [`Run`](crate::run::Run) moves bases safely.
///
/// # Examples
///
/// ```
/// use meta0::proxy::{AdminRequest, Answer, Database, Request};
/// use meta0::Digits;
///
/// let base = Digits::try_from(2)?.base(0xAF).unwrap();
/// let database = Database::from(base).on(["10.0.0.1:6001"]);
/// let request = Request::from(AdminRequest::ElectionStatus(database));
/// assert!(request.path("OPENIO").starts_with("/v3.0/OPENIO/admin/status?type=meta1&cid=AF00"));
///
/// let body = br#"{"10.0.0.1:6001": {"status": {"status": 200, "message": "OK"}}}"#;
/// let Answer::Roles { masters, .. } = request.answer(200, body) else { panic!("roles") };
/// assert_eq!(masters, ["10.0.0.1:6001"]);
///
/// let body = br#"{"csm0": {"count": 7, "max": 99, "ttl": 0},
///                 "meta1": {"count": 0, "max": 99, "ttl": 0}}"#;
/// let answer = Request::from(AdminRequest::ProxyGetCacheStatus).answer(200, body);
/// assert!(matches!(answer, Answer::Caches { high, .. } if high.count == 7));
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[doc(alias("AdminClient", "admin", "cache_client", "forwarder"))]
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum AdminRequest {
    /// Start the election, and wait for its result: [`Roles`](crate::proxy::Answer::Roles).
    #[doc(alias = "election_status")]
    ElectionStatus(Database),
    /// Make the peers leave the election: [`Peers`](crate::proxy::Answer::Peers).
    #[doc(alias = "election_leave")]
    ElectionLeave(Database),
    /// Start the election without waiting: [`Peers`](crate::proxy::Answer::Peers).
    #[doc(alias = "election_ping")]
    ElectionPing(Database),
    /// Make the slaves fetch the database in the background: [`Peers`](crate::proxy::Answer::Peers). The
    /// master answers 301.
    #[doc(alias = "election_sync")]
    ElectionSync(Database),
    /// Read the state and the log of the election on each peer:
    /// [`Details`](crate::proxy::Answer::Details).
    #[doc(alias = "election_debug")]
    ElectionDebug(Database),
    /// Ask each peer for the path of its file: [`Details`](crate::proxy::Answer::Details). A peer without
    /// one answers 431.
    #[doc(alias = "has_base")]
    HasBase(Database),
    /// Read the properties of one copy: [`DatabaseProperties`](crate::proxy::Answer::DatabaseProperties).
    #[doc(alias = "get_properties")]
    GetProperties(Database),
    /// Make the master store properties, at least one. An empty value deletes its key.
    #[doc(alias = "set_properties")]
    SetProperties {
        /// The database.
        database: Database,
        /// The user properties, without `user.`.
        user: BTreeMap<String, String>,
        /// The system properties. A key that lacks `sys.` gets it.
        system: BTreeMap<String, String>,
        /// Whether to delete all user properties first. Newer proxies ignore this, and keep them.
        flush: bool,
    },
    /// Make the master store the peers for the next election.
    #[doc(alias = "set_peers")]
    SetPeers {
        /// The database.
        database: Database,
        /// All its services, in any order.
        peers: Vec<String>,
    },
    /// Make a service fetch the database from another one. This overwrites its file.
    #[doc(alias = "copy_base_from")]
    CopyBaseFrom {
        /// The database.
        database: Database,
        /// The source.
        from: String,
        /// The receiver.
        to: String,
    },
    /// Make a peer send the database to a service. This overwrites its file.
    ///
    /// The proxy ignores [`Database::on`]: it takes a peer from the directory, preferably the master.
    /// To choose the source, use [`AdminRequest::CopyBaseFrom`].
    #[doc(alias = "copy_base_to")]
    CopyBaseTo {
        /// The database.
        database: Database,
        /// The receiver.
        to: String,
    },
    /// Delete the file on the services of [`Database::on`]: [`Details`](crate::proxy::Answer::Details).
    /// The proxy rejects a request without services.
    #[doc(alias = "remove_base")]
    RemoveBase(Database),
    /// Make the master compact the database. OpenIO 4 lacks this route.
    #[doc(alias = "vacuum_base")]
    VacuumBase(Database),
    /// Clear what the proxy has cached from the conscience and from meta0.
    #[doc(alias = "proxy_flush_cache")]
    ProxyFlushHighCache,
    /// Clear what the proxy has cached from meta1.
    #[doc(alias = "proxy_flush_cache")]
    ProxyFlushLowCache,
    /// Read the sizes of both caches of the proxy: [`Caches`](crate::proxy::Answer::Caches).
    #[doc(alias = "proxy_get_cache_status")]
    ProxyGetCacheStatus,
    /// Read the settings of the proxy: [`Properties`](crate::proxy::Answer::Properties).
    #[doc(alias = "proxy_get_live_config")]
    ProxyGetLiveConfig,
    /// Change settings of the proxy until it restarts: [`Accepted`](crate::proxy::Answer::Accepted).
    #[doc(alias = "proxy_set_live_config")]
    ProxySetLiveConfig {
        /// The new values, at least one.
        settings: BTreeMap<String, String>,
    },
    /// Read the settings of a service: [`Properties`](crate::proxy::Answer::Properties).
    #[doc(alias = "service_get_live_config")]
    ServiceGetLiveConfig {
        /// The service.
        service: String,
    },
    /// Change settings of a service until it restarts: [`Accepted`](crate::proxy::Answer::Accepted).
    #[doc(alias = "service_set_live_config")]
    ServiceSetLiveConfig {
        /// The service.
        service: String,
        /// The new values, at least one.
        settings: BTreeMap<String, String>,
    },
    /// Read all that a service reports about itself: [`Facts`](crate::proxy::Answer::Facts).
    #[doc(alias = "service_get_info")]
    ServiceGetInfo {
        /// The service.
        service: String,
    },
    /// Clear what a service has cached from the directory.
    #[doc(alias = "service_flush_cache")]
    ServiceFlushCache {
        /// The service.
        service: String,
    },
    /// Make a service reload its load balancer.
    #[doc(alias = "service_reload_lb")]
    ServiceReloadLb {
        /// The service.
        service: String,
    },
    /// Make a service leave elections in which it is the master:
    /// [`Released`](crate::proxy::Answer::Released). OpenIO 4 lacks this route.
    #[doc(alias = "service_balance_elections")]
    ServiceBalanceElections {
        /// The service.
        service: String,
        /// The maximum number of elections. OpenIO limits it to the range from 1 to 9,999.
        max: u32,
        /// The minimum time since a database was used. It counts in whole seconds, up to a day.
        inactivity: Duration,
    },
}

impl AdminRequest {
    pub(super) const fn route(&self) -> Route {
        match self {
            Self::ElectionStatus(_) => Route::post("admin/status", Form::Roles),
            Self::ElectionLeave(_) => Route::post("admin/leave", Form::Peers),
            Self::ElectionPing(_) => Route::post("admin/ping", Form::Peers),
            Self::ElectionSync(_) => Route::post("admin/sync", Form::Peers),
            Self::ElectionDebug(_) => Route::post("admin/debug", Form::Details),
            Self::HasBase(_) => Route::post("admin/has", Form::Details),
            Self::GetProperties(_) => Route::post("admin/get_properties", Form::DatabaseProperties),
            Self::SetProperties { .. } | Self::SetPeers { .. } => {
                Route::post("admin/set_properties", Form::DoneOrPeers)
            }
            Self::CopyBaseFrom { .. } | Self::CopyBaseTo { .. } => {
                Route::post("admin/copy", Form::DoneOrPeers)
            }
            Self::RemoveBase(_) => Route::post("admin/remove", Form::Details),
            Self::VacuumBase(_) => Route::post("admin/vacuum", Form::DoneOrPeers),
            Self::ProxyFlushHighCache => Route::post("cache/flush/high", Form::Done),
            Self::ProxyFlushLowCache => Route::post("cache/flush/low", Form::Done),
            Self::ProxyGetCacheStatus => Route::get("cache/status", Form::Caches),
            Self::ProxyGetLiveConfig => Route::get("config", Form::Settings),
            Self::ProxySetLiveConfig { .. } => Route::post("config", Form::Accepted),
            Self::ServiceGetLiveConfig { .. } => Route::get("forward/config", Form::Settings),
            Self::ServiceSetLiveConfig { .. } => Route::post("forward/config", Form::Accepted),
            Self::ServiceGetInfo { .. } => Route::get("forward/info", Form::Facts),
            Self::ServiceFlushCache { .. } => Route::post("forward/flush", Form::Done),
            Self::ServiceReloadLb { .. } => Route::post("forward/reload", Form::Done),
            Self::ServiceBalanceElections { .. } => {
                Route::post("forward/balance-masters", Form::Released)
            }
        }
    }

    pub(super) fn query(&self) -> Query {
        match self {
            Self::ElectionStatus(database)
            | Self::ElectionLeave(database)
            | Self::ElectionPing(database)
            | Self::ElectionSync(database)
            | Self::ElectionDebug(database)
            | Self::HasBase(database)
            | Self::GetProperties(database)
            | Self::SetPeers { database, .. }
            | Self::CopyBaseFrom { database, .. }
            | Self::CopyBaseTo { database, .. }
            | Self::RemoveBase(database)
            | Self::VacuumBase(database) => database.query(),
            Self::SetProperties { database, flush, .. } => database.query().flag("flush", *flush),
            Self::ProxyFlushHighCache
            | Self::ProxyFlushLowCache
            | Self::ProxyGetCacheStatus
            | Self::ProxyGetLiveConfig
            | Self::ProxySetLiveConfig { .. } => Query::default(),
            Self::ServiceGetLiveConfig { service }
            | Self::ServiceSetLiveConfig { service, .. }
            | Self::ServiceGetInfo { service }
            | Self::ServiceFlushCache { service }
            | Self::ServiceReloadLb { service } => Query::default().with("id", service),
            Self::ServiceBalanceElections { service, max, inactivity } => Query::default()
                .with("id", service)
                .with("max", &max.to_string())
                .with("inactivity", &inactivity.as_secs().to_string()),
        }
    }

    pub(super) fn body(&self) -> Option<Value> {
        Some(match self {
            Self::SetProperties { user, system, .. } => {
                let system: BTreeMap<_, _> =
                    system.iter().map(|(key, value)| (system_key(key), value.clone())).collect();
                json!({"properties": user, "system": system})
            }
            Self::SetPeers { peers, .. } => {
                let mut peers = peers.clone();
                peers.sort();
                json!({"system": {PEERS_KEY: peers.join(",")}})
            }
            Self::CopyBaseFrom { from, to, .. } => json!({"from": from, "to": to}),
            Self::CopyBaseTo { to, .. } => json!({"to": to}),
            Self::ProxySetLiveConfig { settings } | Self::ServiceSetLiveConfig { settings, .. } => {
                json!(settings)
            }
            _ => return None,
        })
    }
}

/// The key with the prefix `sys.`, which it may have already.
fn system_key(key: &str) -> String {
    if key.starts_with("sys.") { key.to_owned() } else { format!("sys.{key}") }
}
