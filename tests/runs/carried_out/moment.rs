//! The request at which an incident strikes.

use meta0::run::Call;
use serde::{Deserialize, Serialize};

use crate::namespace::Request;

/// Both kinds count from the request at which the previous incident has struck.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum Moment {
    /// After this number of requests. Random schedules use this.
    After(usize),
    /// At the last of some [names](name_of), which occur in this order: `"copy, link"` is the first link
    /// after the next copy. `"same"` is the request of the previous incident.
    At(String),
}

impl Moment {
    /// Whether the incident strikes at the request of the previous incident.
    pub(super) fn is_same_request(&self) -> bool {
        match self {
            Self::After(requests) => *requests == 0,
            Self::At(names) => names == "same",
        }
    }

    /// Takes note of a request. Returns whether the incident strikes at this request.
    pub(super) fn comes_with(&mut self, call: &Call) -> bool {
        let Self::At(names) = self else { return self.is_same_request() };
        let (next, later) = names.split_once(", ").unwrap_or((names, ""));
        if next != name_of(call) {
            return false;
        }
        *names = later.to_owned();
        names.is_empty()
    }

    /// Counts a request that has passed without this incident.
    pub(super) fn count_request(&mut self) {
        if let Self::After(requests) = self {
            *requests -= 1;
        }
    }
}

/// Gives incidents their numbers of requests as moments.
pub(super) fn counted<T: Copy>(incidents: &[(usize, T)]) -> Vec<(Moment, T)> {
    incidents.iter().map(|&(requests, incident)| (Moment::After(requests), incident)).collect()
}

/// What a request does, in the words of the manual.
pub(super) fn name_of(call: &Call) -> &'static str {
    let path = call.path();
    let is_about_meta0 = path.contains("type=meta0");
    let request = Request { proxy: 0, method: "", path: &path, body: "" };
    match request.route() {
        "config" | "conscience/list" => "settings",
        "forward/info" | "forward/version" | "forward/config" => "info",
        "admin/meta0_list" => "list",
        "admin/get_properties" if is_about_meta0 => "compare meta0",
        "admin/set_properties" if is_about_meta0 => "record in meta0",
        _ if is_about_meta0 => "elect meta0",
        "admin/has" => "has",
        "admin/status" => "status",
        "admin/debug" => "ask election",
        "admin/get_properties" => "read",
        "admin/set_properties" if call.body().unwrap().contains("sys.peers") => "store peers",
        "admin/set_properties" => "announce",
        "admin/copy" => "copy",
        "admin/sync" => "fetch",
        "admin/vacuum" => "vacuum",
        "admin/meta0_force" | "reference/force" => "link",
        "cache/flush/high" | "cache/flush/low" => "flush",
        "admin/leave" => "leave",
        "admin/remove" => "remove",
        "reference/show" => "show",
        "reference/get_properties" => "read claims",
        "reference/set_properties" => "claim",
        "reference/del_properties" => "release",
        "reference/unlink" => "unlink",
        "lb/poll" => "poll",
        _ => "index",
    }
}
