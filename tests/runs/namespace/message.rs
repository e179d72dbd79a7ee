//! Requests to a proxy and its replies, and how they look in a trace.

use std::time::Duration;

use itertools::Itertools;
use serde_json::Value;

use super::Namespace;

/// A status of OpenIO, not of HTTP.
pub(super) type Status = u16;

#[derive(Debug, Clone, Copy)]
pub(crate) struct Request<'a> {
    pub(crate) proxy: usize,
    pub(crate) method: &'a str,
    /// With the query.
    pub(crate) path: &'a str,
    pub(crate) body: &'a str,
}

impl<'a> Request<'a> {
    /// The path without `/v3.0/`, the namespace and the query: `admin/copy`, `cache/flush/high`.
    pub(crate) fn route(&self) -> &'a str {
        let path = self.path.split_once('?').map_or(self.path, |(path, _)| path);
        let route = path.trim_prefix("/v3.0/");
        route.trim_prefix("NS/")
    }

    /// The decoded value of a parameter.
    pub(crate) fn parameter(&self, name: &str) -> Option<String> {
        let mut pairs = self.path.split_once('?')?.1.split('&');
        let value = pairs.find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))?;
        let mut parts = value.split('%');
        let mut decoded = parts.next()?.replace('+', " ").into_bytes();
        for part in parts {
            decoded.push(u8::from_str_radix(part.get(..2)?, 16).ok()?);
            decoded.extend(part[2..].replace('+', " ").bytes());
        }
        String::from_utf8(decoded).ok()
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Reply {
    pub(crate) http: u16,
    pub(crate) body: String,
    /// The time between the request and this reply.
    pub(crate) takes: Duration,
    /// The job that has to succeed for this reply to hold.
    pub(super) job: Option<usize>,
}

impl Reply {
    /// The HTTP status of a reply that never arrives.
    pub(crate) const NO_ANSWER: u16 = 0;

    pub(crate) fn new(http: u16, body: String) -> Self {
        Self { http, body, takes: Duration::ZERO, job: None }
    }

    pub(crate) fn error(http: u16, status: Status, message: &str) -> Self {
        Self::new(http, format!(r#"{{"status":{status},"message":"{message}"}}"#))
    }

    /// The error page of a load balancer.
    pub(crate) fn page(http: u16) -> Self {
        Self::new(http, format!("<html><body><h1>{http} Gateway Error</h1></body></html>\n"))
    }

    pub(super) fn no_content() -> Self {
        Self::new(204, String::new())
    }

    pub(super) fn after(self, takes: Duration) -> Self {
        Self { takes, ..self }
    }

    pub(super) fn after_job(self, takes: Duration, job: usize) -> Self {
        Self { takes, job: Some(job), ..self }
    }

    pub(super) fn failure(status: Status) -> Self {
        match status {
            431 => Self::error(404, 431, "Base not managed"),
            450 => Self::error(500, 450, "META1 error: prefix not managed"),
            _ => Self::error(503, 503, "No service replied, or no election"),
        }
    }
}

impl Namespace {
    /// Adds a request and its reply to the trace, and then the state of its base.
    pub(super) fn note_request(&mut self, request: Request<'_>, reply: &Reply) {
        let (proxy, route) = (request.proxy, request.route());
        let base = self.base_of(request).filter(|_| !request.path.contains("type=meta0"));
        let services = request.parameter("service_id").or_else(|| request.parameter("id"));
        let body = if route == "admin/meta0_force" { "" } else { request.body };
        let words = [base.map(|base| base.to_string()), services, Some(body.replace('"', ""))];
        let words = words.into_iter().flatten().filter(|word| !word.is_empty()).join(" ");
        let answer = match (route, serde_json::from_str(&reply.body)) {
            ("admin/meta0_list" | "conscience/list", _) => String::new(),
            (_, Ok(Value::Object(peers))) if peers.values().all(|it| it["status"].is_object()) => {
                peers
                    .iter()
                    .map(|(peer, it)| format!("{peer}={}", it["status"]["status"]))
                    .join(" ")
            }
            ("admin/get_properties", _) if reply.body.contains("version:") => String::new(),
            _ => reply.body.replace('"', ""),
        };
        self.note(&format!("> {proxy} {route} {words} -> {} {answer}", reply.http));
        if let Some(base) = base {
            let (state, trace) = (self.describe(base), self.trace.as_deref().unwrap_or_default());
            let last = trace.rfind(&format!("{base}: row ")).map(|start| &trace[start..]);
            if last.and_then(|rest| rest.lines().next()) != Some(&state) {
                self.note(&format!("      {state}"));
            }
        }
    }
}
