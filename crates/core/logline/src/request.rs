//! The request that a line describes.

pub mod duration;
pub mod roles;

use crate::route;
use crate::value::Value;
use duration::{Duration, Unit};
use model::log_level::LogLevel;
use roles::{Role, role_of};
use std::borrow::Cow;

/// Fields that identify a program that logs durations without a unit, and the unit that it uses. In order: nginx, pino, the Elastic
/// Common Schema, Caddy, Traefik, Echo, Envoy, Lograge and Serilog.
const PROGRAMS: [(&str, Unit); 9] = [
    ("request_time", Unit::Seconds),
    ("responseTime", Unit::Milliseconds),
    ("event_duration", Unit::Nanoseconds),
    ("request_remote_ip", Unit::Seconds),
    ("DownstreamStatus", Unit::Nanoseconds),
    ("latency_human", Unit::Nanoseconds),
    ("response_flags", Unit::Milliseconds),
    ("controller", Unit::Milliseconds),
    ("Elapsed", Unit::Milliseconds),
];
/// The codes of gRPC that mean a failure of the server.
pub const GRPC_FAILURES: [&[u8]; 6] =
    [b"Unknown", b"DeadlineExceeded", b"Unimplemented", b"Internal", b"Unavailable", b"DataLoss"];
/// Words in the message of a call that the service has made itself.
const CALL_WORDS: [&str; 7] =
    ["outgoing", "outbound", "calling", "call to", "client call", "request to", "response from"];

/// How certain it is that a line describes a request that its service has served, from the least to the most.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Certainty {
    /// A proxy forwarded the request to another service. A gateway logs only such requests, whereas a sidecar also logs inbound ones.
    Outbound,
    /// The line has a duration, and no status.
    Duration,
    /// The line has a status and a duration, but neither a method nor a path.
    Status,
    /// The line has a format of access logs, or a status with a method or a path.
    #[default]
    Request,
}

/// A request, as its log line describes it. Texts that the line lacks are empty.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Request<'l> {
    pub certainty: Certainty,
    pub method: Cow<'l, [u8]>,
    /// The path with its query, or a whole URL.
    pub path: Cow<'l, [u8]>,
    /// The route, or the method of gRPC, if the line names it.
    pub(crate) own_route: Cow<'l, [u8]>,
    /// The status of HTTP.
    pub status: Option<u16>,
    /// The name of the status of gRPC.
    pub grpc_code: Cow<'l, [u8]>,
    pub duration: Option<Duration>,
    /// The name of the server to which a proxy has passed the request.
    pub upstream: Cow<'l, [u8]>,
    /// The address of that server.
    pub address: Cow<'l, [u8]>,
}

impl Request<'_> {
    /// The path without its query and ids, or the method of gRPC.
    pub fn route(&self) -> Cow<'_, [u8]> {
        match &*self.own_route {
            b"" => route::of(&self.path),
            method if !self.grpc_code.is_empty() => method.into(),
            own => route::of(own),
        }
    }

    /// The outcome as a level: `Error` if the server has failed, `Warn` if the client has, and otherwise `Info`.
    pub fn outcome(&self) -> LogLevel {
        match self.status {
            Some(status) => LogLevel::of_status(status),
            None if GRPC_FAILURES.contains(&&*self.grpc_code) => LogLevel::Error,
            None => LogLevel::Info,
        }
    }

    /// The duration as a latency. That of status 101, Switching Protocols, is the lifetime of a connection.
    pub fn latency(&self) -> Option<Duration> {
        self.duration.filter(|_| self.status != Some(101))
    }

    /// A copy that borrows nothing.
    pub fn into_owned(self) -> Request<'static> {
        let own = |text: Cow<'_, [u8]>| Cow::Owned(text.into_owned());
        Request {
            certainty: self.certainty,
            method: own(self.method),
            path: own(self.path),
            own_route: own(self.own_route),
            status: self.status,
            grpc_code: own(self.grpc_code),
            duration: self.duration,
            upstream: own(self.upstream),
            address: own(self.address),
        }
    }

    /// Whether a proxy's name for its upstream says that the request leaves the service.
    pub(crate) fn is_outbound(&self) -> bool {
        self.upstream.starts_with(b"outbound|")
            || matches!(&*self.upstream, b"PassthroughCluster" | b"BlackHoleCluster")
    }
}

/// Collects a request from fields with any names.
#[derive(Default)]
pub(crate) struct RequestBuilder<'l> {
    request: Request<'l>,
    pub message: Option<Value<'l>>,
    has_url: bool,
    /// The first program of [`PROGRAMS`] that the fields identify.
    program: Option<usize>,
}

impl<'l> RequestBuilder<'l> {
    /// Adds a field. `name` has the form of a label.
    pub fn add(&mut self, name: &str, value: Value<'l>) {
        let program = PROGRAMS.iter().position(|(label, _)| *label == name);
        self.program = self.program.into_iter().chain(program).min();
        let request = &mut self.request;
        match role_of(b"", name.as_bytes(), value.source()) {
            Some(Role::Status(status)) => request.status = request.status.or(Some(status)),
            Some(Role::GrpcCode) => request.grpc_code = value.text(),
            Some(Role::Method) => request.method = value.text(),
            Some(Role::RequestLine) => {
                let mut words =
                    value.source().split(|byte| *byte == b' ').map(|word| Value::Quoted(word).text());
                request.method = words.next().unwrap_or_default();
                request.path = words.next().unwrap_or_default();
            }
            Some(Role::Route) => request.own_route = value.text(),
            Some(Role::Path) if request.path.is_empty() => request.path = value.text(),
            Some(Role::Url) => self.has_url = true,
            Some(Role::Upstream) => request.upstream = value.text(),
            Some(Role::Address) => request.address = value.text(),
            Some(Role::Message) => self.message = self.message.or(Some(value)),
            Some(Role::Duration(duration)) => request.duration = request.duration.or(Some(duration)),
            Some(Role::Path) | None => {}
        }
    }

    /// Returns `None` if the fields say too little, or describe a call that the service has made. `text` is the message of a line that has
    /// no field for it.
    pub fn build(self, text: &[u8]) -> Option<Request<'l>> {
        let mut request = self.request;
        let has_status = request.status.is_some() || !request.grpc_code.is_empty();
        if !has_status && request.duration.is_none() {
            return None;
        }
        let message = self.message.map_or(text, Value::source);
        let says =
            |word: &str| message.windows(word.len()).any(|bytes| bytes.eq_ignore_ascii_case(word.as_bytes()));
        let has_route = !request.own_route.is_empty();
        let has_method = !request.method.is_empty();
        let has_path = has_route || !request.path.is_empty();
        if (self.has_url && !has_path) || CALL_WORDS.into_iter().any(says) {
            return None;
        }
        request.certainty = match has_status {
            _ if request.is_outbound() => Certainty::Outbound,
            true if has_path || has_method => Certainty::Request,
            true if request.duration.is_some() => Certainty::Status,
            // A path alone may be that of a file.
            false if has_method || has_route || says("request") => Certainty::Duration,
            _ => return None,
        };
        if let Some(duration) = &mut request.duration {
            duration.unit = duration.unit.or(self.program.map(|at| PROGRAMS[at].1));
        }
        Some(request)
    }
}
