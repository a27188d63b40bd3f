//! The `servicegraph` connector, which derives metrics about the calls between services.
//!
//! A call has a client span, and a server span that is its child. Both therefore have the same `CallId`,
//! built from the client's span id and the server's parent id. `add_span` keeps the first of them in
//! `waiting`, and counts the call when the other arrives. A database call is complete with its client span
//! alone. `expire` handles the calls whose other side never arrives.

use super::histogram::Layout;
use super::series::{Metric, Observation, Options, SeriesTable, put_attribute};
use super::{Aggregation, MetricsRequest, duration_ns, period_ns, span, status_code};
use crate::data::{Record, Telemetry, attribute};
use base::unit::{MINUTE_NS, SECOND_NS};
use config::keys::{Harmless, Keys};
use indexmap::IndexMap;
use model::Tenant;
use model::span::{CLIENT, CONSUMER, PRODUCER, SERVER, STATUS_ERROR};
use wire::otlp::value::{AnyValue, KeyValue};

const HARMLESS: Harmless = &[("cache_loop", "idle series are removed at each flush")];

/// The tenant, the trace id, and the id of the client's span.
type CallId = (Option<Tenant>, Vec<u8>, Vec<u8>);

#[derive(Debug, Default)]
struct Call {
    client: Side,
    server: Side,
    connection: &'static str,
    has_failed: bool,
    /// The name that the client has for the server.
    peer: Option<Vec<u8>>,
    expires_ns: i64,
}

#[derive(Debug, Default)]
struct Side {
    /// Empty until the span has arrived.
    service: Vec<u8>,
    seconds: f64,
    /// Encoded attributes.
    dimensions: Vec<u8>,
}

#[derive(Debug)]
pub struct ServiceGraph {
    table: SeriesTable,
    /// Calls of which one side is known.
    waiting: IndexMap<CallId, Call>,
    waiting_max: usize,
    wait_ns: i64,
    expiry_interval_ns: i64,
    next_expiry_ns: i64,
    /// Spans that found no room since the last flush.
    dropped: u64,
    dimensions: Vec<String>,
    peer_attributes: Vec<String>,
    database_attributes: Vec<String>,
    labels_virtual_nodes: bool,
}

impl ServiceGraph {
    pub fn new(keys: &Keys) -> Self {
        let explicit = Layout::explicit(keys, "latency_histogram_buckets", 1e9);
        let layout = Layout::exponential(keys, "exponential_histogram_max_size").unwrap_or(explicit);
        let counter =
            |name: &str| Metric { name: format!("traces_service_graph_request_{name}"), ..Metric::default() };
        let histogram = |name| Metric { unit: "s".to_owned(), layout: Some(layout.clone()), ..counter(name) };
        let options = Options {
            scope: "traces_service_graph",
            metrics: vec![
                counter("total"),
                counter("failed_total"),
                histogram("server"),
                histogram("client"),
            ],
            resource_expiry_ns: 15 * MINUTE_NS,
            series_expiry_ns: 15 * MINUTE_NS,
            offset_ns: period_ns(keys, "metrics_timestamp_offset").unwrap_or(0),
            ..Options::default()
        };
        let mut database_attributes = keys.texts("database_name_attributes");
        if database_attributes.is_empty() {
            database_attributes
                .push(keys.text("database_name_attribute").unwrap_or_else(|| "db.name".to_owned()));
        }
        let default_peers = || ["peer.service", "db.name", "db.system"].map(str::to_owned).into();
        let store = keys.section("store");
        keys.allow(HARMLESS);
        Self {
            table: SeriesTable::new(options),
            waiting: IndexMap::new(),
            waiting_max: store.read("max_items").unwrap_or(1000),
            wait_ns: period_ns(&store, "ttl").unwrap_or(2 * SECOND_NS),
            expiry_interval_ns: period_ns(keys, "store_expiration_loop").unwrap_or(2 * SECOND_NS),
            next_expiry_ns: 0,
            dropped: 0,
            dimensions: keys.texts("dimensions"),
            peer_attributes: keys.read("virtual_node_peer_attributes").unwrap_or_else(default_peers),
            database_attributes,
            labels_virtual_nodes: keys.flag("virtual_node_extra_label") == Some(true),
        }
    }

    fn add_span(
        &mut self,
        span: &mut Record<'_>,
        resource: &[KeyValue<'_>],
        tenant: Option<&Tenant>,
        now_ns: i64,
    ) {
        let Some(service) = find(&["service.name"], &[resource]) else { return };
        let Ok(kind @ SERVER..=CONSUMER) = u8::try_from(span.number(span::KIND)) else { return };
        let is_client = matches!(kind, CLIENT | PRODUCER);
        let (prefix, client_id) =
            if is_client { ("client", span::SPAN_ID) } else { ("server", span::PARENT_ID) };
        let id = (tenant.cloned(), span.text(span::TRACE_ID).into_owned(), span.text(client_id).into_owned());
        let new = || Call { expires_ns: now_ns.saturating_add(self.wait_ns), ..Call::default() };
        let mut call = self.waiting.swap_remove(&id).unwrap_or_else(new);
        call.connection = if kind >= PRODUCER { "messaging_system" } else { "" };
        call.has_failed |= status_code(span) == u64::from(STATUS_ERROR);
        let mut side = Side { service, seconds: duration_ns(span) / 1e9, dimensions: Vec::new() };
        let attributes = [resource, span.attributes()];
        for name in &self.dimensions {
            if let Some(value) = find(&[name], &attributes) {
                put_attribute(
                    &mut side.dimensions,
                    format!("{prefix}_{name}").as_bytes(),
                    &AnyValue::String(value.into()),
                );
            }
        }
        if is_client {
            call.peer = find(&self.peer_attributes, &attributes[1..]);
            if let Some(database) = find(&self.database_attributes, &attributes) {
                (call.connection, call.server.service, call.server.seconds) =
                    ("database", database, side.seconds);
            }
            call.client = side;
        } else {
            call.server = side;
        }
        if !call.client.service.is_empty() && !call.server.service.is_empty() {
            self.count(tenant, &call, "", now_ns);
        } else if self.waiting.len() < self.waiting_max {
            self.waiting.insert(id, call);
        } else {
            self.dropped += 1;
        }
    }

    /// Expires calls whose other side never arrived. A client span counts as a call to an uninstrumented
    /// server, and a server span without a parent as a call from `user`. Other server spans are not counted,
    /// and nothing is counted if `peer_attributes` is empty.
    fn expire(&mut self, now_ns: i64) {
        self.next_expiry_ns = now_ns.saturating_add(self.expiry_interval_ns);
        let expired: Vec<_> = self.waiting.extract_if(.., |_, call| call.expires_ns <= now_ns).collect();
        if self.peer_attributes.is_empty() {
            return;
        }
        for ((tenant, _, client_id), mut call) in expired {
            call.connection = "virtual_node";
            if call.server.service.is_empty() {
                call.server.service = call.peer.take().unwrap_or_else(|| b"unknown".into());
                self.count(tenant.as_ref(), &call, "server", now_ns);
            } else if client_id.iter().all(|byte| *byte == 0) {
                call.client.service = b"user".into();
                self.count(tenant.as_ref(), &call, "client", now_ns);
            }
        }
    }

    fn count(&mut self, tenant: Option<&Tenant>, call: &Call, virtual_side: &str, now_ns: i64) {
        let Some(resource) = self.table.resource(tenant, Vec::new(), &Vec::new) else { return };
        let mut key = [&call.client.dimensions[..], &call.server.dimensions].concat();
        let mut put = |name: &str, text: &[u8]| {
            put_attribute(&mut key, name.as_bytes(), &AnyValue::String(text.into()));
        };
        put("client", &call.client.service);
        put("server", &call.server.service);
        put("connection_type", call.connection.as_bytes());
        if self.labels_virtual_nodes {
            put("virtual_node", virtual_side.as_bytes());
        }
        put_attribute(&mut key, b"failed", &AnyValue::Bool(call.has_failed));
        // One value for each metric, in the order of `Options::metrics`: total, failed, server duration and
        // client duration. `None` skips a metric.
        let values =
            [Some(0.0), call.has_failed.then_some(0.0), Some(call.server.seconds), Some(call.client.seconds)];
        for (metric, value) in values.into_iter().enumerate() {
            if let Some(value) = value {
                self.table.observe(
                    resource,
                    metric,
                    &key,
                    Observation { value, weight: 1, ids: None, now_ns },
                );
            }
        }
    }
}

impl Aggregation for ServiceGraph {
    fn add(&mut self, spans: &mut Telemetry<'_>, tenant: Option<&Tenant>, now_ns: i64) {
        if now_ns >= self.next_expiry_ns {
            self.expire(now_ns);
        }
        for group in &mut spans.resources {
            for span in group.scopes.iter_mut().flat_map(|scope| &mut scope.items) {
                self.add_span(span, group.resource.attributes(), tenant, now_ns);
            }
        }
    }

    fn flush(&mut self, now_ns: i64) -> Vec<MetricsRequest> {
        self.expire(now_ns);
        if let dropped @ 1.. = std::mem::take(&mut self.dropped) {
            let limit = self.waiting_max;
            tracing::warn!(
                dropped,
                limit,
                "servicegraph has not counted some spans, because too many calls wait; raise store.max_items"
            );
        }
        self.table.flush(now_ns)
    }
}

/// Returns the text of the first of `names` that any of the lists has.
fn find(names: &[impl AsRef<str>], lists: &[&[KeyValue<'_>]]) -> Option<Vec<u8>> {
    let value =
        names.iter().find_map(|name| lists.iter().find_map(|list| attribute(list, name.as_ref().as_bytes())));
    value.map(|value| value.text().into_owned())
}
