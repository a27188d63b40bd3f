//! The service graph: requests between services, found by pairing client spans with server spans.
//!
//! A server span has the client span as its parent, and the two may arrive in either order within [`Settings::wait_ns`]. Zipkin clients
//! give both spans the same id. Some requests need no pair: database calls, whose spans name the database, and trace roots, whose client is
//! `user`. If the server sends no spans, the request goes to the service named in the client span's attributes. If the client sends no
//! span, the caller is the service of the server span's parent.
//!
//! A consumer span counts as one request for its parent and for each span that it links to. Messages may wait in a queue, so producer spans
//! are remembered for [`LAG_NS_MAX`] after their own wait ends.

mod recent;

use crate::access_labels;
use crate::attributes::{attribute, first_attribute, set};
use crate::overflow::Subject;
use crate::series::{Family, SeriesTable, holder};
use crate::settings::{Dimension, Settings};
use crate::spans::{ResourceLabels, end_key, set_access};
use base::shares::Shares;
use base::unit::HOUR_NS;
use hashbrown::HashMap;
use model::span::{CLIENT, CONSUMER, PRODUCER, SERVER, STATUS_ERROR, Span, SpanHead, SpanId, TraceId};
use model::varint;
use model::{Labels, LabelsRef, RowRef, semconv};
use peer::Database;
use recent::RecentSpans;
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

/// Maximum number of queued deadlines, as a multiple of the limit on unpaired spans. Deadlines of paired spans stay queued until they
/// expire.
const DEADLINES_PER_SPAN: usize = 16;

/// Maximum number of remembered parents, as a multiple of the limit on unpaired spans. Parents take less memory than waiting spans.
const PARENTS_PER_SPAN: usize = 4;

/// Longest time by which a consumer may follow its producer.
const LAG_NS_MAX: i64 = HOUR_NS;

/// The client name for requests that start a trace and do not name their client.
const USER: &str = "user";

/// The attribute that the Zipkin decoder sets on a server span that shares its client span's id and has no parent.
const SHARED_ATTRIBUTE: &str = "zipkin.shared";

/// Name prefix of the attributes that identify a database request.
const DATABASE_PREFIX: &[u8] = b"db.";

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
    /// Sampling weight: the number of spans that this span represents.
    pub weight: f64,
    /// Values of the configured attributes.
    pub dimensions: Vec<String>,
    /// The span's access labels, which access policies select on.
    pub access: Labels,
}

impl Side {
    fn new(
        settings: &Settings,
        resource: &ResourceLabels<'_>,
        (span, metadata): (&SpanHead<'_>, LabelsRef<'_>),
        is_filtered: bool,
    ) -> Self {
        let value_of =
            |dimension: &Dimension| resource.attribute(metadata, &dimension.names).unwrap_or("").to_owned();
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

/// A remembered span that is not a client or producer. If a server span has it as its parent, its service is
/// the caller.
#[derive(Clone, Debug)]
struct Parent {
    service: Arc<str>,
    /// The span's access labels, which access policies select on.
    access: Labels,
    /// Whether filter policies reject the span.
    is_filtered: bool,
    /// Whether the span waits under its own id for a client with that id.
    is_shared: bool,
}

/// A span that waits for its counterpart.
#[derive(Clone, Debug, PartialEq)]
pub struct WaitingSpan {
    pub side: Side,
    pub is_client: bool,
    pub is_messaging: bool,
    /// The name to use for the other side if its span never arrives. If `None`, no request is counted in that case.
    pub peer: Option<String>,
    /// Whether a request has already been counted for this client or producer. It may keep waiting for
    /// further receivers.
    pub is_received: bool,
    /// Whether the span is a consumer whose counterpart is in another trace.
    pub is_linked: bool,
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
    /// The values of [`Database::IDENTITY`], if the server is a database.
    database: [&'a str; 3],
    client_side: Option<&'a Side>,
    server_side: Option<&'a Side>,
    trace: TraceId,
    access: Labels,
    is_filtered: bool,
    /// Whether the sides are in different traces.
    is_linked: bool,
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
    /// Recent spans other than clients and producers, which may turn out to be parents of server spans.
    parents: RecentSpans<Parent>,
    /// Producer spans whose wait has ended: index 0 holds those without a consumer so far, index 1 the others. Each has its own limit, so
    /// that a busy queue with fast consumers does not evict the messages of a slow queue.
    producers: [RecentSpans<Box<Side>>; 2],
    /// Spans that were not counted, because too many waited.
    pub dropped: u64,
    /// Number of spans whose counterpart never arrived and that name no peer.
    pub expired: u64,
    /// Spans of clients and servers that filter policies have rejected.
    pub filtered: u64,
}

impl ServiceGraph {
    /// Processes a span with its `row`, and counts the requests that it completes.
    pub fn observe(
        &mut self,
        settings: &Settings,
        table: &mut SeriesTable,
        resource: &ResourceLabels<'_>,
        (span, row): (&SpanHead<'_>, &RowRef<'_>),
        now_ns: i64,
    ) {
        let is_client = matches!(span.kind, CLIENT | PRODUCER);
        let metadata = row.metadata;
        if resource.service.is_empty() {
            return;
        }
        let trace = span.trace_id;
        let own_key = (span.trace_id, span.span_id);
        let is_filtered = !settings.request_filter.accepts(resource.labels, span, metadata);
        let is_shared = is_shared_without_parent(span, metadata);
        if !is_client {
            let service = resource.shared_service.clone();
            let access = resource.access.clone();
            let parent = Parent { service, access, is_filtered, is_shared };
            self.add_parent(settings, table, own_key, &parent, now_ns);
        }
        if !(is_client || matches!(span.kind, SERVER | CONSUMER)) {
            return;
        }
        self.filtered += u64::from(is_filtered);
        let side = Side::new(settings, resource, (span, metadata), is_filtered);
        if is_client {
            return self.add_client(settings, table, (span, metadata), side, now_ns);
        }
        let is_root = span.parent_id == [0; 8];
        let peer = is_root.then(|| first_attribute(metadata, &settings.peer_attributes)).flatten();
        if span.kind == CONSUMER
            && let Some(senders) = linked_senders(row)
        {
            let consumer = WaitingSpan::new(side, span.kind, peer);
            for key in senders {
                let consumer = WaitingSpan { is_linked: key.0 != trace, ..consumer.clone() };
                self.add_server(settings, table, key, consumer, now_ns);
            }
            return;
        }
        if is_shared {
            let server = WaitingSpan::new(side, span.kind, peer.or(Some(USER)));
            return self.pair(settings, table, own_key, server, now_ns);
        }
        // A Zipkin client in another service may already be waiting under this span's own id.
        let shares_id = self.has_client_elsewhere(&own_key, &side.service);
        if is_root && !shares_id {
            let request =
                Request { client: peer.unwrap_or(USER), client_side: None, ..Request::of_side(&side, trace) };
            return request.count(settings, table, now_ns);
        }
        let key = if shares_id { own_key } else { (trace, span.parent_id) };
        self.add_server(settings, table, key, WaitingSpan::new(side, span.kind, None), now_ns);
    }

    /// Processes a client or producer span with its `metadata`.
    fn add_client(
        &mut self,
        settings: &Settings,
        table: &mut SeriesTable,
        (span, metadata): (&SpanHead<'_>, LabelsRef<'_>),
        side: Side,
        now_ns: i64,
    ) {
        let trace = span.trace_id;
        let key = (span.trace_id, span.span_id);
        if let Some(database) = database(metadata) {
            let identity = Database::identity_of(|names| first_attribute(metadata, names));
            let request = Request::of_side(&side, trace);
            let request = Request { server: &database, connection: DATABASE, database: identity, ..request };
            return request.count(settings, table, now_ns);
        }
        if span.parent_id != [0; 8]
            && let Some(same) = self.parents.get(&key).filter(|same| same.service != side.service).cloned()
            && !same.is_shared
        {
            // The server's span shares its id and parent with this one, as in Zipkin. If it is not waiting for that parent, the
            // request was already counted when both were known.
            if let Some(server) = self.take_server(&(trace, span.parent_id), &same.service) {
                Request::of_pair(&side, span.kind == PRODUCER, &server, trace).count(settings, table, now_ns);
            }
            return;
        }
        let peer = first_attribute(metadata, &settings.peer_attributes);
        self.pair(settings, table, key, WaitingSpan::new(side, span.kind, peer), now_ns);
    }

    /// Processes a server or consumer span whose caller is the span `key`. The caller may be a client or any
    /// other span.
    fn add_server(
        &mut self,
        settings: &Settings,
        table: &mut SeriesTable,
        key: RequestKey,
        server: WaitingSpan,
        now_ns: i64,
    ) {
        if !matches!(self.unpaired.get(&key), Some(Waiting::Client(_)))
            && let Some(parent) = self.parents.get(&key)
        {
            // A parent in the same service does not count as a request.
            if parent.service != server.side.service {
                Request::of_parent(parent, &server, key.0).count(settings, table, now_ns);
            }
            return;
        }
        self.pair(settings, table, key, server, now_ns);
    }

    /// Whether a client with this id waits in another service than `service`.
    fn has_client_elsewhere(&self, key: &RequestKey, service: &str) -> bool {
        matches!(self.unpaired.get(key), Some(Waiting::Client(client)) if *client.side.service != *service)
    }

    /// Remembers a span that is not a client, and counts a request for each waiting child span in another
    /// service.
    fn add_parent(
        &mut self,
        settings: &Settings,
        table: &mut SeriesTable,
        key: RequestKey,
        parent: &Parent,
        now_ns: i64,
    ) {
        let len_max = settings.max_unpaired.saturating_mul(PARENTS_PER_SPAN);
        self.parents.add(key, parent.clone(), len_max, now_ns.saturating_add(settings.wait_ns));
        while let Some(child) = self.take_server_if(&key, |child| child.side.service != parent.service) {
            Request::of_parent(parent, &child, key.0).count(settings, table, now_ns);
        }
    }

    /// Removes and returns a waiting server span of `service` whose parent is `key`.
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

    /// Removes and returns the spans that have not been forwarded yet and whose trace is paired on another node, according to
    /// `is_elsewhere`.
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

    /// Drops the waiting spans whose service or attribute values match `is_deleted`, because they would create series with those values.
    pub fn erase(&mut self, is_deleted: impl Fn(&str) -> bool) {
        let is_in = |Side { service, dimensions, access, .. }: &Side| {
            is_deleted(service)
                || dimensions.iter().any(|value| is_deleted(value))
                || access.iter().any(|(_, value)| is_deleted(value))
        };
        self.producers.iter_mut().for_each(|producers| producers.erase(|side| is_in(side)));
        let has_deleted =
            |span: &WaitingSpan| is_in(&span.side) || span.peer.as_deref().is_some_and(&is_deleted);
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
        if !span.is_client
            && let Some(producer) = self.producers.iter().find_map(|producers| producers.get(&key))
        {
            return Request::of_pair(producer, true, &span, key.0).count(settings, table, now_ns);
        }
        let has_many_deadlines =
            self.deadlines.len() >= settings.max_unpaired.saturating_mul(DEADLINES_PER_SPAN);
        let owner = holder(&span.side.service);
        let max_unpaired = settings.max_unpaired as u64;
        // `is_paired` says that the entry is complete and can be removed. It stays for a message, which may
        // have further receivers, and for a client that was only linked to, which may also have a server.
        let is_paired = match self.unpaired.get_mut(&key) {
            Some(Waiting::Client(client)) if !span.is_client => {
                Request::of_pair(&client.side, client.is_messaging, &span, key.0)
                    .count(settings, table, now_ns);
                client.is_received = true;
                !(client.is_messaging || span.is_linked)
            }
            Some(Waiting::Servers(servers)) if span.is_client => {
                for server in servers.iter() {
                    Request::of_pair(&span.side, span.is_messaging, server, key.0)
                        .count(settings, table, now_ns);
                }
                servers.iter().for_each(|server| self.waiting.remove(holder(&server.side.service).name, 1));
                self.waiting.add(owner, 1);
                let is_paired = !(span.is_messaging || servers.iter().all(|server| server.is_linked));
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

    /// Whether a span waits for its counterpart.
    pub fn has_waiting(&self) -> bool {
        !self.unpaired.is_empty()
    }

    /// Whether no span waits or is remembered.
    pub fn is_empty(&self) -> bool {
        self.unpaired.is_empty()
            && self.parents.is_empty()
            && self.producers.iter().all(RecentSpans::is_empty)
    }

    /// Ends the wait of spans whose deadline has passed. An unpaired span that names its peer counts as a
    /// request with that peer as the other end. Producer spans move to `producers`.
    pub fn expire(&mut self, settings: &Settings, table: &mut SeriesTable, now_ns: i64) {
        self.parents.expire(now_ns);
        self.producers.iter_mut().for_each(|producers| producers.expire(now_ns));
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
            if let Waiting::Client(WaitingSpan { side, is_messaging: true, is_received, .. }) = waiting {
                let producers = &mut self.producers;
                let deadline_ns = now_ns.saturating_add(LAG_NS_MAX);
                producers[usize::from(is_received)].add(
                    key,
                    Box::new(side),
                    settings.max_unpaired,
                    deadline_ns,
                );
            }
        }
    }
}

/// The spans whose messages the consumer in `row` has received: its links and its parent, each once. `None` without links.
fn linked_senders(row: &RowRef<'_>) -> Option<Vec<RequestKey>> {
    let span = Span::decode_body(row.ts_ns, row.body)?;
    let links = span.details.links.iter().filter(|link| link.span_id != [0; 8]);
    let mut senders = Vec::from_iter(links.map(|link| (link.trace_id, link.span_id)));
    senders.first()?;
    senders.extend((span.parent_id != [0; 8]).then_some((span.trace_id, span.parent_id)));
    senders.sort_unstable();
    senders.dedup();
    Some(senders)
}

/// Whether a server span has no parent, but is marked as sharing its id with a client span.
fn is_shared_without_parent(span: &SpanHead<'_>, metadata: LabelsRef<'_>) -> bool {
    span.kind == SERVER && span.parent_id == [0; 8] && attribute(metadata, SHARED_ATTRIBUTE).is_some()
}

/// Returns the value of the `server` label for the database that a client span queries, by Tempo's rules;
/// `None` for other requests.
fn database(metadata: LabelsRef<'_>) -> Option<String> {
    // Most spans have no `db.` attribute, which a single pass rules out.
    metadata.pairs().any(|(label, _)| label.starts_with(DATABASE_PREFIX)).then_some(())?;
    let name = first_attribute(metadata, semconv::DB_NAMESPACE)
        .or_else(|| first_attribute(metadata, semconv::DB_SYSTEM))?;
    // Former names of the address are not read, because they would rename the databases of existing graphs.
    let host = || attribute(metadata, "network.peer.address");
    Some(
        match first_attribute(metadata, semconv::PEER_SERVICE)
            .or_else(|| attribute(metadata, "server.address"))
        {
            Some(server) => server.to_owned(),
            None => match (host(), attribute(metadata, "network.peer.port")) {
                (Some(host), Some(port)) => format!("{host}:{port}"),
                (Some(host), None) => host.to_owned(),
                (None, _) => name.to_owned(),
            },
        },
    )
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
            is_linked: false,
            has_moved: false,
        }
    }
}

impl<'a> Request<'a> {
    /// A request for which only `side` sent a span. The calling code fills in the other end.
    fn of_side(side: &'a Side, trace: TraceId) -> Self {
        Self {
            client: &side.service,
            server: &side.service,
            connection: VIRTUAL,
            database: [""; 3],
            client_side: Some(side),
            server_side: Some(side),
            trace,
            access: side.access.clone(),
            is_filtered: side.is_filtered,
            is_linked: false,
        }
    }

    /// A request whose caller is the service of a parent span that is not a client.
    fn of_parent(parent: &'a Parent, server: &'a WaitingSpan, trace: TraceId) -> Self {
        Self {
            client: &parent.service,
            access: access_labels::of_edge(&parent.access, &server.side.access),
            is_filtered: parent.is_filtered || server.side.is_filtered,
            server: &server.side.service,
            connection: if server.is_messaging { MESSAGING } else { "" },
            database: [""; 3],
            client_side: None,
            server_side: Some(&server.side),
            trace,
            is_linked: server.is_linked,
        }
    }

    /// Request that both sides have measured.
    fn of_pair(client: &'a Side, is_producer: bool, server: &'a WaitingSpan, trace: TraceId) -> Self {
        Self {
            client: &client.service,
            access: access_labels::of_edge(&client.access, &server.side.access),
            is_filtered: client.is_filtered || server.side.is_filtered,
            server: &server.side.service,
            connection: if is_producer || server.is_messaging { MESSAGING } else { "" },
            database: [""; 3],
            client_side: Some(client),
            server_side: Some(&server.side),
            trace,
            is_linked: server.is_linked,
        }
    }

    /// Adds the request to the counters and histograms of its edge.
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
        for text in [self.client, self.server, self.connection].into_iter().chain(self.database) {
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
            Database::IDENTITY
                .iter()
                .zip(self.database)
                .for_each(|((label, _), value)| set(labels, label, value));
            dimensions.iter().for_each(|(label, value)| set(labels, label, value));
        });
        // `sides` has the order of the family's histograms. Counter 0 is `REQUESTS`, and counter 1 is
        // `FAILED`.
        let sides = [self.server_side, self.client_side];
        // Within a trace, both sides are sampled with the lower of their probabilities. Separate traces are sampled independently.
        let weights = sides.iter().flatten().map(|side| side.weight);
        let weight = if self.is_linked { weights.product() } else { weights.fold(0.0, f64::max) };
        group.add(0, weight);
        group.add(1, if sides.iter().flatten().any(|side| side.failed) { weight } else { 0.0 });
        for (position, side) in sides.into_iter().enumerate() {
            // A side that sends no spans was not measured.
            if let Some(side) = side {
                group.observe(position, (side.seconds, weight), &settings.request_bounds, self.trace, now_ns);
            }
        }
    }

    /// Returns the name and value of each dimension label. Without side prefixes, the server's value takes
    /// precedence over the client's.
    fn dimensions(&self, settings: &Settings) -> Vec<(String, String)> {
        let value = |side: Option<&Side>, at: usize| {
            side.and_then(|side| side.dimensions.get(at)).filter(|value| !value.is_empty()).cloned()
        };
        let mut labels = Vec::new();
        for (at, dimension) in settings.request_dimensions.iter().enumerate() {
            let client = value(self.client_side, at);
            let server = value(self.server_side, at);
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
