//! `host_info`: a metric with one series for each host that has sent spans.

use crate::data::{
    FieldContent, METRIC, POINTS, RESOURCE, Record, ResourceGroup, SCOPE, ScopeGroup, Telemetry, attribute,
};
use model::Signal;
use std::collections::BTreeSet;
use wire::otlp::value::{AnyValue, KeyValue};

const NAME: &[u8] = b"traces_host_info";
const IDENTIFIER: &[u8] = b"grafana.host.id";
/// Hosts that are remembered between two samples.
const HOSTS_MAX: usize = 100_000;

/// Hosts that have sent spans since the last sample.
#[derive(Debug)]
pub struct Hosts {
    /// Resource attributes that identify a host. The first one that a resource has is used.
    identifiers: Vec<String>,
    seen: BTreeSet<Vec<u8>>,
}

impl Hosts {
    /// Tells hosts apart by `identifiers`.
    pub fn new(identifiers: Vec<String>) -> Self {
        Self { identifiers, seen: BTreeSet::new() }
    }

    /// Notes the hosts of spans.
    pub fn note(&mut self, data: &mut Telemetry<'_>) {
        for group in &mut data.resources {
            let attributes = group.resource.attributes();
            let id = self.identifiers.iter().find_map(|name| attribute(attributes, name.as_bytes()));
            let id = id.map(AnyValue::text).filter(|id| !id.is_empty());
            if let Some(id) = id.filter(|_| self.seen.len() < HOSTS_MAX) {
                self.seen.insert(id.into_owned());
            }
        }
    }

    /// A sample for each host that was noted since the last call; `None` without any.
    pub fn take(&mut self, now_ns: i64) -> Option<Telemetry<'static>> {
        let seen = std::mem::take(&mut self.seen);
        if seen.is_empty() {
            return None;
        }
        let point = |id: Vec<u8>| {
            let mut point = Record::new(&POINTS[0]);
            point
                .attributes_mut()
                .push(KeyValue { key: IDENTIFIER.into(), value: AnyValue::String(id.into()) });
            // Field 3 is the time, and field 6 is the integer value.
            point.set_field(3, Some(FieldContent::Fixed64(now_ns as u64)));
            point.set_field(6, Some(FieldContent::Fixed64(1)));
            point
        };
        let mut metric = Record::new(&METRIC);
        metric.set_field(1, Some(FieldContent::Bytes(NAME.into())));
        // Field 5 of a metric is its gauge.
        metric.set_inner_number(5);
        metric.put_inner(seen.into_iter().map(point).collect(), true);
        let scope = ScopeGroup { scope: Record::new(&SCOPE), items: vec![metric], others: Vec::new() };
        let group =
            ResourceGroup { resource: Record::new(&RESOURCE), scopes: vec![scope], others: Vec::new() };
        Some(Telemetry { signal: Signal::Sample, peer: None, resources: vec![group] })
    }
}
