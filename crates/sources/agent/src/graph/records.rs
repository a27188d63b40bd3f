//! Encodes the log records attached to entries as OTLP requests, and sends them into the graph.

use super::{Graph, Output};
use crate::entry::Entry;
use crate::outbox::{Protocol, SignalRequest};
use crate::route::Route;
use model::Labels;
use otel_operators::{LogRecord, put_attributes, text};
use otel_processors::data::attribute;
use std::sync::Arc;
use wire::otlp::encode_logs::LABELS;
use wire::otlp::value::KeyValue;
use wire::protobuf::{put_bytes, put_message};

/// Maximum number of records in a request. This many always fit the budget for decoding it.
const RECORDS_MAX: usize = 1024;

/// Estimated size of an encoded container log line with its parsed fields, for preallocating a request.
const RECORD_BYTES: usize = 640;

/// A record, with the labels of its source if the server gets them.
type Item<'e> = (&'e LogRecord, Option<Labels>);

impl Graph {
    /// Takes the entries with a log record out of `entries`, and sends the records along their routes.
    pub(super) fn pass_records(&self, entries: &mut Vec<Entry>, now_ns: i64, out: &mut Output) {
        let runs = entries.chunk_by_mut(|one, next| one.route == next.route);
        for run in runs
            .flat_map(|run| run.chunks_mut(RECORDS_MAX))
            .filter(|run| run.iter().any(|entry| entry.record.is_some()))
        {
            let routes = self.divide_by_labels(run[0].route.as_deref().cloned().unwrap_or_default());
            for (route, has_labels) in routes.iter().filter(|(route, _)| !route.is_empty()) {
                let items: Vec<Item<'_>> =
                    run.iter_mut().filter_map(|entry| item(entry, *has_labels)).collect();
                self.send_records(route, &items, now_ns, out);
            }
        }
        entries.retain(|entry| entry.record.is_none());
    }

    /// Splits `route` in two, and pairs each part with a flag that says whether it gets the source's labels.
    /// Only the OTLP endpoints of Loki and Trefoil get the labels, because users query labels such as `job`
    /// there. Processors and other servers must not get them.
    fn divide_by_labels(&self, route: Route) -> [(Route, bool); 2] {
        let Route { servers, nodes } = route;
        let chosen =
            |has_labels: bool| self.log_servers(&servers, |client| client.is_loki_otlp == has_labels);
        [
            (Route { servers: chosen(false), nodes }, false),
            (Route { servers: chosen(true), nodes: Vec::new() }, true),
        ]
    }

    fn send_records(&self, route: &Route, items: &[Item<'_>], now_ns: i64, out: &mut Output) {
        let request =
            SignalRequest { protocol: Protocol::OtlpLogs, tenant: None, body: encode(items).into() };
        match self.request(route, request, None, now_ns, out) {
            Ok(()) => {}
            // The records are retried one by one, so that only a record that is nested too deeply is dropped.
            Err(_) if items.len() > 1 => {
                items.chunks(1).for_each(|item| self.send_records(route, item, now_ns, out));
            }
            Err(error) => tracing::error!(%error, "a log record is not valid OTLP, and is dropped"),
        }
    }
}

/// Returns the line that a server would store for `record`.
pub fn as_lines(record: &LogRecord) -> Vec<Entry> {
    super::lines::as_loki_stores(&encode(&[(record, None)]), None, record.observed_ns)
}

fn item(entry: &mut Entry, has_labels: bool) -> Option<Item<'_>> {
    let record = entry.record.as_deref()?;
    if !has_labels {
        return Some((record, None));
    }
    // The `host` label is dropped if an operator has masked or removed the host name in the record.
    if let Some(host) = entry.labels.get("host")
        && attribute(&record.attributes, b"hostname").is_none_or(|name| *name.text() != *host.as_bytes())
    {
        entry.labels.remove("host");
    }
    Some((record, Some(entry.labels.build())))
}

/// Encodes `items` as an OTLP logs request. Consecutive records with the same resource and labels share a
/// `ResourceLogs`, and within it those with the same scope name share a `ScopeLogs`.
fn encode(items: &[Item<'_>]) -> Vec<u8> {
    let mut out = Vec::with_capacity(RECORD_BYTES * items.len());
    let groups = items.chunk_by(|(one, labels), (next, others)| {
        labels == others && (Arc::ptr_eq(&one.resource, &next.resource) || one.resource == next.resource)
    });
    for group in groups {
        let (first, labels) = &group[0];
        put_message(&mut out, 1, |out| {
            put_message(out, 1, |out| put_resource(out, first, labels.as_ref()));
            for scope in group.chunk_by(|(one, _), (next, _)| one.scope_name == next.scope_name) {
                put_message(out, 2, |out| {
                    put_message(out, 1, |out| put_bytes(out, 1, scope[0].0.scope_name.as_bytes()));
                    scope.iter().for_each(|(record, _)| put_message(out, 2, |out| record.encode(out)));
                });
            }
            // Field 3 is `schema_url`. It marks the resource as carrying the source's labels.
            if labels.is_some() {
                put_bytes(out, 3, LABELS.as_bytes());
            }
        });
    }
    out
}

/// Writes the resource attributes of `record`, followed by the non-empty `labels` that are not among them.
fn put_resource(out: &mut Vec<u8>, record: &LogRecord, labels: Option<&Labels>) {
    put_attributes(out, 1, &record.resource);
    let Some(labels) = labels else { return };
    for (name, value) in labels.iter() {
        if !value.is_empty() && attribute(&record.resource, name.as_bytes()).is_none() {
            put_attributes(out, 1, &[KeyValue { key: name.as_bytes().into(), value: text(value) }]);
        }
    }
}
