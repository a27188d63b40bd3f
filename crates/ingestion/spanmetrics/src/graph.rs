//! The service graph: requests between services, found by pairing the span of a client with that of its server.
//!
//! The span of a server names that of its client as parent; both may arrive in any order, within [`Settings::wait_ns`]. Clients of
//! Zipkin give both the same id. Some requests need no pair: those to databases, whose spans name them, and those that begin a trace,
//! whose client is `user`. A client whose server sends no spans makes a request to the service that its attributes name. A server
//! whose client sends no span is called by the service of its parent.

mod parents;

use crate::access_labels;
use crate::attributes::{attribute, set};
use crate::overflow::Subject;
use crate::series::{Family, SeriesTable, holder};
use crate::settings::{Dimension, Settings};
use crate::spans::{ResourceLabels, end_key, set_access};
use base::shares::Shares;
use hashbrown::HashMap;
use model::span::{SpanHead, SpanId, TraceId};
use model::varint;
use model::{Labels, LabelsRef};
use parents::{Parent, Parents};
use std::collections::VecDeque;
use std::sync::Arc;

/// Counter of requests.
pub const REQUESTS: &str = "traces_service_graph_request_total";
/// Counter of failed requests.
pub const FAILED: &str = "traces_service_graph_request_failed_total";
/// Histogram of durations that servers measured.
pub const SERVER_SECONDS: &str = "traces_service_graph_request_server_seconds";
/// Histogram of durations that clients measured.
pub const CLIENT_SECONDS: &str = "traces_service_graph_request_client_seconds";

/// First byte of the keys of these metrics.
const GRAPH_KEY: u8 = 2;

/// Bytes that most keys need.
const KEY_BYTES: usize = 64;

// Numbers of `SpanKind` and `StatusCode` in OTLP.
const SERVER: u8 = 2;
const CLIENT: u8 = 3;
const PRODUCER: u8 = 4;
const CONSUMER: u8 = 5;
const STATUS_ERROR: u8 = 2;

/// Maximum number of deadlines for each span that may wait. Deadlines of paired spans stay until they are over.
const DEADLINES_PER_SPAN: usize = 16;

/// Client of requests that begin a trace and do not name it.
const USER: &str = "user";

/// Attribute by which the decoder of Zipkin marks a server's span that has the id of its client's span and names no parent.
const SHARED_ATTRIBUTE: &str = "zipkin.shared";

/// Start of the names of [`DATABASE_ATTRIBUTES`].
const DATABASE_PREFIX: &[u8] = b"db.";

/// Attributes that tell a request to a database, with the name of the database. The first that is there counts.
const DATABASE_ATTRIBUTES: [&str; 4] = ["db.namespace", "db.name", "db.system", "db.system.name"];

/// Values of the label `connection_type`.
const DATABASE: &str = "database";
const MESSAGING: &str = "messaging_system";
const VIRTUAL: &str = "virtual_node";

/// One side of a request.
#[derive(Clone, Debug, PartialEq)]
pub struct Side {
    pub service: Arc<str>,
    pub seconds: f64,
    pub failed: bool,
    /// Whether filter policies reject the span. It is still paired, or its counterpart would count as a request to a virtual node.
    pub is_filtered: bool,
    /// Number of spans for which this one stands.
    pub weight: f64,
    /// Values of the configured attributes.
    pub dimensions: Vec<String>,
    /// Labels by which access policies choose the span.
    pub access: Labels,
}

impl Side {
    fn new(
        settings: &Settings,
        resource: &ResourceLabels<'_>,
        (span, metadata): (&SpanHead<'_>, LabelsRef<'_>),
        is_filtered: bool,
    ) -> Self {
        let value_of = |dimension: &Dimension| {
            resource.attribute(metadata, &dimension.attribute).unwrap_or("").to_owned()
        };
        Self {
            service: resource.shared_service.clone(),
            seconds: span.duration_ns.max(0) as f64 / 1e9,
            failed: span.status == STATUS_ERROR,
            is_filtered,
            weight: settings.request_weights.of_row(resource.labels, span, metadata),
            dimensions: settings.request_dimensions.iter().map(value_of).collect(),
            access: resource.access.clone(),
        }
    }
}

/// A span that waits for its counterpart.
#[derive(Clone, Debug, PartialEq)]
pub struct WaitingSpan {
    pub side: Side,
    pub is_client: bool,
    pub is_messaging: bool,
    /// Name under which the other side is counted if its span does not come. Without one, no request is counted then.
    pub peer: Option<String>,
    /// Whether the span sent a message that was received already. There may be further receivers.
    pub is_received: bool,
    /// Whether the span was already sent towards the node that pairs the spans of its trace. Such a span is not moved again.
    pub has_moved: bool,
}

/// Trace of a request, and id of the client's span.
pub type RequestKey = (TraceId, SpanId);

/// A request whose sides are both known.
struct Request<'a> {
    client: &'a str,
    server: &'a str,
    connection: &'static str,
    client_side: Option<&'a Side>,
    server_side: Option<&'a Side>,
    trace: TraceId,
    access: Labels,
    is_filtered: bool,
}

/// Spans that wait for each other.
#[derive(Debug)]
enum Waiting {
    /// A client, whose server names it as parent.
    Client(WaitingSpan),
    /// Servers that name the same parent, at least one.
    Servers(Vec<WaitingSpan>),
}

/// Unpaired spans of one tenant.
#[derive(Debug, Default)]
pub struct ServiceGraph {
    unpaired: HashMap<RequestKey, Waiting>,
    /// Number of spans in `unpaired`, by service. At the limit, services with few waiting spans can still add more.
    waiting: Shares,
    /// Keys in the order of arrival, with the time until which they wait. Some are paired already.
    deadlines: VecDeque<(i64, RequestKey)>,
    /// Spans that may be parents of servers, and are no clients.
    parents: Parents,
    /// Spans that were not counted, because too many waited.
    pub dropped: u64,
    /// Spans whose counterpart did not come, and that name none.
    pub expired: u64,
    /// Spans of clients and servers that filter policies have rejected.
    pub filtered: u64,
}

impl ServiceGraph {
    /// Takes a span with `metadata`, and counts the request that it completes.
    pub fn observe(
        &mut self,
        settings: &Settings,
        table: &mut SeriesTable,
        resource: &ResourceLabels<'_>,
        (span, metadata): (&SpanHead<'_>, LabelsRef<'_>),
        now_ns: i64,
    ) {
        let is_client = matches!(span.kind, CLIENT | PRODUCER);
        if resource.service.is_empty() {
            return;
        }
        let (trace, own_key) = (span.trace_id, (span.trace_id, span.span_id));
        let is_filtered = !settings.request_filter.accepts(resource.labels, span, metadata);
        let is_shared = is_shared_without_parent(span, metadata);
        if !is_client {
            let (service, access) = (resource.shared_service.clone(), resource.access.clone());
            let parent = Parent { service, access, is_filtered, is_shared };
            self.add_parent(settings, table, own_key, &parent, now_ns);
        }
        if !(is_client || matches!(span.kind, SERVER | CONSUMER)) {
            return;
        }
        self.filtered += u64::from(is_filtered);
        let side = Side::new(settings, resource, (span, metadata), is_filtered);
        if is_client && let Some(database) = database(metadata) {
            let request =
                Request { server: &database, connection: DATABASE, ..Request::of_side(&side, trace) };
            return request.count(settings, table, now_ns);
        }
        let peer = settings.peer_attributes.iter().find_map(|name| attribute(metadata, name));
        if is_shared {
            let server = WaitingSpan::new(side, span.kind, peer.or(Some(USER)));
            return self.pair(settings, table, own_key, server, now_ns);
        }
        let parent_key = (trace, span.parent_id);
        if is_client
            && span.parent_id != [0; 8]
            && let Some(same) = self.parents.get(&own_key).filter(|same| same.service != side.service)
            && !same.is_shared
        {
            // The server's span shares its id and parent with this one, as in Zipkin. If it is not waiting for that parent, the
            // request was already counted when both were known.
            if let Some(server) = self.take_server(&parent_key, &same.service) {
                let client = WaitingSpan::new(side, span.kind, None);
                Request::of_pair(&client, &server, trace).count(settings, table, now_ns);
            }
            return;
        }
        let shares_id = !is_client && self.has_client_elsewhere(&own_key, &side.service);
        if !is_client && !shares_id && span.parent_id == [0; 8] {
            let request =
                Request { client: peer.unwrap_or(USER), client_side: None, ..Request::of_side(&side, trace) };
            return request.count(settings, table, now_ns);
        }
        let key = if is_client || shares_id { own_key } else { parent_key };
        let unpaired = WaitingSpan::new(side, span.kind, peer.filter(|_| is_client));
        if !is_client
            && !matches!(self.unpaired.get(&key), Some(Waiting::Client(_)))
            && let Some(parent) = self.parents.get(&key)
        {
            // A span within the service makes no request.
            if parent.service != unpaired.side.service {
                Request::of_parent(&parent, &unpaired, trace).count(settings, table, now_ns);
            }
            return;
        }
        self.pair(settings, table, key, unpaired, now_ns);
    }

    /// Whether a client with this id waits in another service than `service`.
    fn has_client_elsewhere(&self, key: &RequestKey, service: &str) -> bool {
        matches!(self.unpaired.get(key), Some(Waiting::Client(client)) if *client.side.service != *service)
    }

    /// Takes a span that is no client, and counts the requests to servers that wait for their parent.
    fn add_parent(
        &mut self,
        settings: &Settings,
        table: &mut SeriesTable,
        key: RequestKey,
        parent: &Parent,
        now_ns: i64,
    ) {
        self.parents.add(key, parent, settings.max_unpaired, now_ns.saturating_add(settings.wait_ns));
        while let Some(child) = self.take_server_if(&key, |child| child.side.service != parent.service) {
            Request::of_parent(parent, &child, key.0).count(settings, table, now_ns);
        }
    }

    /// Takes out a server of `service` that names the parent `key`.
    fn take_server(&mut self, key: &RequestKey, service: &Arc<str>) -> Option<WaitingSpan> {
        self.take_server_if(key, |server| server.side.service == *service)
    }

    fn take_server_if(
        &mut self,
        key: &RequestKey,
        condition: impl Fn(&WaitingSpan) -> bool,
    ) -> Option<WaitingSpan> {
        let Some(Waiting::Servers(servers)) = self.unpaired.get_mut(key) else { return None };
        let server = servers.swap_remove(servers.iter().position(condition)?);
        if servers.is_empty() {
            self.unpaired.remove(key);
        }
        self.end_wait(std::slice::from_ref(&server));
        Some(server)
    }

    /// Takes out the spans that have not moved yet and whose trace `is_elsewhere`.
    pub fn take_moving(&mut self, is_elsewhere: impl Fn(&TraceId) -> bool) -> Vec<(RequestKey, WaitingSpan)> {
        let is_moving = |key: &RequestKey, waiting: &mut Waiting| {
            let spans = waiting.spans();
            spans.iter().all(|span| !span.has_moved) && is_elsewhere(&key.0)
        };
        let moving = self.unpaired.extract_if(is_moving);
        let moving =
            moving.flat_map(|(key, waiting)| waiting.into_spans().into_iter().map(move |span| (key, span)));
        let moving: Vec<_> = moving.collect();
        moving.iter().for_each(|(_, span)| self.end_wait(std::slice::from_ref(span)));
        moving
    }

    /// Drops the waiting spans with a service or an attribute that `is_deleted`, which would begin series with it.
    pub fn erase(&mut self, is_deleted: impl Fn(&str) -> bool) {
        let has_deleted = |span: &WaitingSpan| {
            let Side { service, dimensions, access, .. } = &span.side;
            is_deleted(service)
                || dimensions.iter().chain(&span.peer).any(|value| is_deleted(value))
                || access.iter().any(|(_, value)| is_deleted(value))
        };
        let erased = self.unpaired.extract_if(|_, waiting| waiting.spans().iter().any(has_deleted));
        for (_, waiting) in erased.collect::<Vec<_>>() {
            self.end_wait(waiting.spans());
        }
    }

    /// Counts the request of `span` and its counterpart, or lets the span wait.
    pub fn pair(
        &mut self,
        settings: &Settings,
        table: &mut SeriesTable,
        key: RequestKey,
        span: WaitingSpan,
        now_ns: i64,
    ) {
        let has_many_deadlines =
            self.deadlines.len() >= settings.max_unpaired.saturating_mul(DEADLINES_PER_SPAN);
        let (owner, max_unpaired) = (holder(&span.side.service), settings.max_unpaired as u64);
        let is_paired = match self.unpaired.get_mut(&key) {
            Some(Waiting::Client(client)) if !span.is_client => {
                Request::of_pair(client, &span, key.0).count(settings, table, now_ns);
                client.is_received = true;
                // A message may have further receivers.
                !client.is_messaging
            }
            Some(Waiting::Servers(servers)) if span.is_client => {
                for server in servers.iter() {
                    Request::of_pair(&span, server, key.0).count(settings, table, now_ns);
                }
                servers.iter().for_each(|server| self.waiting.remove(holder(&server.side.service).name, 1));
                self.waiting.add(owner, 1);
                let is_paired = !span.is_messaging;
                self.unpaired.insert(key, Waiting::Client(WaitingSpan { is_received: true, ..span }));
                is_paired
            }
            // The span was sent again.
            Some(Waiting::Client(_)) => false,
            Some(Waiting::Servers(servers)) if servers.contains(&span) => false,
            // The span has to wait. The guard counts it among the waiting spans, and the span is dropped if there is no room.
            _ if has_many_deadlines || self.waiting.take(owner, 1, max_unpaired).is_err() => {
                self.dropped += 1;
                false
            }
            Some(Waiting::Servers(servers)) => {
                servers.push(span);
                false
            }
            None => {
                let waiting =
                    if span.is_client { Waiting::Client(span) } else { Waiting::Servers(vec![span]) };
                self.unpaired.insert(key, waiting);
                self.deadlines.push_back((now_ns.saturating_add(settings.wait_ns), key));
                false
            }
        };
        if is_paired && let Some(waiting) = self.unpaired.remove(&key) {
            self.end_wait(waiting.spans());
        }
    }

    /// Notes that `spans` do not wait any more.
    fn end_wait(&mut self, spans: &[WaitingSpan]) {
        spans.iter().for_each(|span| self.waiting.remove(holder(&span.side.service).name, 1));
    }

    /// Whether no span waits.
    pub fn is_empty(&self) -> bool {
        self.unpaired.is_empty() && self.parents.is_empty()
    }

    /// Ends the wait of spans whose time is over. A span that names its peer makes a request.
    pub fn expire(&mut self, settings: &Settings, table: &mut SeriesTable, now_ns: i64) {
        self.parents.expire(now_ns);
        while let Some((_, key)) = self.deadlines.pop_front_if(|(deadline_ns, _)| *deadline_ns <= now_ns) {
            let Some(waiting) = self.unpaired.remove(&key) else { continue };
            self.end_wait(waiting.spans());
            for span in waiting.spans().iter().filter(|span| !span.is_received) {
                let Some(peer) = span.peer.as_deref() else {
                    self.expired += u64::from(!span.side.is_filtered);
                    continue;
                };
                let request = Request::of_side(&span.side, key.0);
                let request = if span.is_client {
                    Request { server: peer, server_side: None, ..request }
                } else {
                    Request { client: peer, client_side: None, ..request }
                };
                request.count(settings, table, now_ns);
            }
        }
    }
}

/// Whether a server's span looks like a root, but has the id of a client's span.
fn is_shared_without_parent(span: &SpanHead<'_>, metadata: LabelsRef<'_>) -> bool {
    span.kind == SERVER && span.parent_id == [0; 8] && attribute(metadata, SHARED_ATTRIBUTE).is_some()
}

/// Name of the database that a client queries; `None` for other requests.
fn database(metadata: LabelsRef<'_>) -> Option<String> {
    // Most spans have none, and one pass tells.
    metadata.pairs().any(|(label, _)| label.starts_with(DATABASE_PREFIX)).then_some(())?;
    let name = DATABASE_ATTRIBUTES.iter().find_map(|name| attribute(metadata, name))?;
    let host = || attribute(metadata, "network.peer.address");
    Some(match attribute(metadata, "peer.service").or_else(|| attribute(metadata, "server.address")) {
        Some(server) => server.to_owned(),
        None => match (host(), attribute(metadata, "network.peer.port")) {
            (Some(host), Some(port)) => format!("{host}:{port}"),
            (Some(host), None) => host.to_owned(),
            (None, _) => name.to_owned(),
        },
    })
}

impl Waiting {
    fn spans(&self) -> &[WaitingSpan] {
        match self {
            Self::Client(client) => std::slice::from_ref(client),
            Self::Servers(servers) => servers,
        }
    }

    fn into_spans(self) -> Vec<WaitingSpan> {
        match self {
            Self::Client(client) => vec![client],
            Self::Servers(servers) => servers,
        }
    }
}

impl WaitingSpan {
    /// A span of `kind`, whose attributes may name the `peer`.
    fn new(side: Side, kind: u8, peer: Option<&str>) -> Self {
        Self {
            side,
            is_client: matches!(kind, CLIENT | PRODUCER),
            is_messaging: matches!(kind, PRODUCER | CONSUMER),
            peer: peer.map(str::to_owned),
            is_received: false,
            has_moved: false,
        }
    }
}

impl<'a> Request<'a> {
    /// Request of which only `side` sends a span. The caller replaces the other end.
    fn of_side(side: &'a Side, trace: TraceId) -> Self {
        Self {
            client: &side.service,
            server: &side.service,
            connection: VIRTUAL,
            client_side: Some(side),
            server_side: Some(side),
            trace,
            access: side.access.clone(),
            is_filtered: side.is_filtered,
        }
    }

    /// Request from the service of a parent that is no client.
    fn of_parent(parent: &'a Parent, server: &'a WaitingSpan, trace: TraceId) -> Self {
        Self {
            client: &parent.service,
            access: access_labels::of_edge(&parent.access, &server.side.access),
            is_filtered: parent.is_filtered || server.side.is_filtered,
            server: &server.side.service,
            connection: if server.is_messaging { MESSAGING } else { "" },
            client_side: None,
            server_side: Some(&server.side),
            trace,
        }
    }

    /// Request that both sides have measured.
    fn of_pair(client: &'a WaitingSpan, server: &'a WaitingSpan, trace: TraceId) -> Self {
        let is_messaging = client.is_messaging || server.is_messaging;
        Self {
            client: &client.side.service,
            access: access_labels::of_edge(&client.side.access, &server.side.access),
            is_filtered: client.side.is_filtered || server.side.is_filtered,
            server: &server.side.service,
            connection: if is_messaging { MESSAGING } else { "" },
            client_side: Some(&client.side),
            server_side: Some(&server.side),
            trace,
        }
    }

    fn count(&self, settings: &Settings, table: &mut SeriesTable, now_ns: i64) {
        if self.is_filtered {
            return;
        }
        let dimensions = self.dimensions(settings);
        let dimensions = Vec::from_iter(dimensions.iter().filter_map(|(label, value)| {
            Some((access_labels::dimension_label(&table.access, &self.access, label, value)?, value.as_str()))
        }));
        let mut key = Vec::with_capacity(KEY_BYTES);
        key.push(GRAPH_KEY);
        for text in [self.client, self.server, self.connection] {
            varint::put_bytes(&mut key, text.as_bytes());
        }
        end_key(&mut key, &self.access, &dimensions);
        let family = Family {
            counters: &[REQUESTS, FAILED],
            histograms: &[SERVER_SECONDS, CLIENT_SECONDS],
            bounds: &settings.request_bounds,
            is_gauge: false,
            subject: Subject::Connection,
        };
        let group = table.group(&key, &family, self.client, settings.max_series, now_ns, |labels| {
            set_access(labels, &self.access);
            set(labels, "client", self.client);
            set(labels, "server", self.server);
            set(labels, "connection_type", self.connection);
            dimensions.iter().for_each(|(label, value)| set(labels, label, value));
        });
        let sides = [self.server_side, self.client_side];
        // Samplers that go by the same randomness keep both sides with the lower of their probabilities.
        let weight = sides.iter().flatten().map(|side| side.weight).fold(0.0, f64::max);
        group.add(0, weight);
        group.add(1, if sides.iter().flatten().any(|side| side.failed) { weight } else { 0.0 });
        for (position, side) in sides.into_iter().enumerate() {
            // A side that sends no spans was not measured.
            if let Some(side) = side {
                group.observe(position, (side.seconds, weight), &settings.request_bounds, self.trace, now_ns);
            }
        }
    }

    /// Labels that are made of attributes, with their values.
    fn dimensions(&self, settings: &Settings) -> Vec<(String, String)> {
        let value = |side: Option<&Side>, at: usize| {
            side.and_then(|side| side.dimensions.get(at)).filter(|value| !value.is_empty()).cloned()
        };
        let mut labels = Vec::new();
        for (at, dimension) in settings.request_dimensions.iter().enumerate() {
            let (client, server) = (value(self.client_side, at), value(self.server_side, at));
            let label = &dimension.label;
            if settings.has_side_prefix {
                labels.push((format!("client_{label}"), client.unwrap_or_default()));
                labels.push((format!("server_{label}"), server.unwrap_or_default()));
            } else {
                labels.push((label.clone(), server.or(client).unwrap_or_default()));
            }
        }
        labels
    }
}
