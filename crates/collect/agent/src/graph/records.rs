//! Sends the log records of entries into the graph, as requests of OTLP.

use super::{Graph, Output};
use crate::entry::Entry;
use crate::outbox::{Protocol, SignalRequest};
use crate::route::Route;
use operators::{LogRecord, put_attributes};
use std::sync::Arc;
use wire::protobuf::{put_bytes, put_message};

/// Most records in a request. This many always fit the budget for decoding it.
const RECORDS_MAX: usize = 1024;

impl Graph {
    /// Takes the entries with a log record out of `entries`, and sends the records along their routes.
    pub(super) fn pass_records(&self, entries: &mut Vec<Entry>, now_ns: i64, out: &mut Output) {
        let runs = entries.chunk_by(|one, next| one.route == next.route);
        for run in runs.flat_map(|run| run.chunks(RECORDS_MAX)) {
            let records: Vec<&LogRecord> = run.iter().filter_map(|entry| entry.record.as_deref()).collect();
            if records.is_empty() {
                continue;
            }
            let request =
                SignalRequest { protocol: Protocol::OtlpLogs, tenant: None, body: encode(&records).into() };
            let to_all = Route::default();
            let route = run[0].route.as_deref().unwrap_or(&to_all);
            if self.request(route, request, None, now_ns, out).is_ok() {
                continue;
            }
            // One record that is nested too deeply must not take the others with it.
            for record in records {
                let request = SignalRequest {
                    protocol: Protocol::OtlpLogs,
                    tenant: None,
                    body: encode(&[record]).into(),
                };
                if let Err(error) = self.request(route, request, None, now_ns, out) {
                    tracing::error!(%error, "a log record is not valid OTLP, and is dropped");
                }
            }
        }
        entries.retain(|entry| entry.record.is_none());
    }
}

/// Returns the line that a server would store for `record`.
pub fn as_lines(record: &LogRecord) -> Vec<Entry> {
    super::lines::as_loki_stores(&encode(&[record]), None, record.observed_ns)
}

fn encode(records: &[&LogRecord]) -> Vec<u8> {
    let mut out = Vec::with_capacity(256 * records.len());
    for group in records
        .chunk_by(|one, next| Arc::ptr_eq(&one.resource, &next.resource) || one.resource == next.resource)
    {
        put_message(&mut out, 1, |out| {
            put_message(out, 1, |out| put_attributes(out, 1, &group[0].resource));
            for scope in group.chunk_by(|one, next| one.scope_name == next.scope_name) {
                put_message(out, 2, |out| {
                    put_message(out, 1, |out| put_bytes(out, 1, scope[0].scope_name.as_bytes()));
                    scope.iter().for_each(|record| put_message(out, 2, |out| record.encode(out)));
                });
            }
        });
    }
    out
}
