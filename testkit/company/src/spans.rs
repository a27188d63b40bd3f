//! Traces: a request to a route of a service, and that service's calls of others.

use crate::topology::{self, Pod, SERVICES, callees, namespace, service_name};
use crate::{Company, Day, Push, mix};
use base::unit::{MS_NS, SECOND_NS};
use std::collections::BTreeMap;
use wire::protobuf::{put_bytes, put_message, put_varint};

const TRACES_PER_REQUEST: usize = 1000;

/// One of this many requests fails, on the routes that can fail.
const REQUESTS_PER_FAILURE: u64 = 25;

/// Kinds of spans, and the status of a failed one, in OTLP.
const SERVER: u64 = 2;
const CLIENT: u64 = 3;
const ERROR: u64 = 2;

/// A trace, before its spans are made.
#[derive(Clone, Copy, Debug)]
pub struct Trace {
    pub time_ns: i64,
    /// The service of its root span.
    pub service: usize,
    pub id: u128,
    day: Day,
    route: usize,
    has_failed: bool,
}

struct Span {
    service: usize,
    id: u64,
    parent: Option<u64>,
    /// The service that a client span calls.
    callee: Option<usize>,
    start_ns: i64,
    duration_ns: i64,
}

impl Company {
    /// The traces of `day`, oldest first. Services and routes take turns.
    pub fn traces(&self, day: Day) -> impl Iterator<Item = Trace> {
        day.spread(self.scale.traces_per_day)
            .map(move |(number, time_ns)| self.trace(day, number, time_ns, 0))
    }

    /// A successful request to every route, or a failed one to every route that can fail.
    pub(crate) fn trace_of_every_route(
        &self,
        day: Day,
        time_s: i64,
        has_failed: bool,
    ) -> impl Iterator<Item = Trace> {
        let numbers = 0..SERVICES * self.scale.routes;
        let traces =
            numbers.map(move |number| self.trace(day, number, time_s * SECOND_NS, 1 + u64::from(has_failed)));
        traces
            .filter(move |trace| !has_failed || topology::can_fail(trace.route))
            .map(move |trace| Trace { has_failed, ..trace })
    }

    /// `batch` keeps the ids of traces with the same number apart.
    fn trace(&self, day: Day, number: usize, time_ns: i64, batch: u64) -> Trace {
        let random = self.random(&[day.age as u64, number as u64, batch]);
        let route = number / SERVICES % self.scale.routes;
        let has_failed = topology::can_fail(route) && random.is_multiple_of(REQUESTS_PER_FAILURE);
        let id = u128::from(random) << 64 | u128::from(mix(random));
        Trace { time_ns, service: number % SERVICES, id, day, route, has_failed }
    }

    /// Requests in OTLP's protobuf. All `traces` are of one day.
    pub(crate) fn span_pushes(&self, mut traces: impl Iterator<Item = Trace>) -> impl Iterator<Item = Push> {
        std::iter::from_fn(move || {
            let mut by_pod = BTreeMap::<_, (Pod, Vec<u8>)>::new();
            let mut rows = 0;
            for trace in traces.by_ref().take(TRACES_PER_REQUEST) {
                for span in trace.spans() {
                    let replicas = (self.scale.pods - span.service).div_ceil(SERVICES);
                    let pod = span.service + trace.id as usize % replicas * SERVICES;
                    let (_, spans) =
                        by_pod.entry(pod).or_insert_with(|| (self.pod(trace.day, pod), Vec::new()));
                    put_message(spans, 2, |out| put_span(out, &trace, &span));
                    rows += 1;
                }
            }
            let mut body = Vec::new();
            for (pod, spans) in by_pod.values() {
                put_message(&mut body, 1, |out| {
                    put_message(out, 1, |out| put_resource(out, pod));
                    put_bytes(out, 2, spans);
                });
            }
            (rows > 0).then_some(Push { path: "/otlp/v1/traces", body, rows })
        })
    }
}

impl Trace {
    /// The root span, and a client and a server span for each call. The calls follow each other.
    fn spans(&self) -> Vec<Span> {
        let root = self.id as u64;
        let mut start_ns = self.time_ns + MS_NS;
        let mut spans = Vec::new();
        for callee in callees(self.service) {
            let id = mix(root ^ callee as u64);
            let duration_ns = (5 + id % 50) as i64 * MS_NS;
            let client = Span {
                service: self.service,
                id,
                parent: Some(root),
                callee: Some(callee),
                start_ns,
                duration_ns,
            };
            spans.push(Span { service: callee, id: mix(id), parent: Some(id), callee: None, ..client });
            spans.push(client);
            start_ns += duration_ns;
        }
        let duration_ns = start_ns + MS_NS - self.time_ns;
        spans.push(Span {
            service: self.service,
            id: root,
            parent: None,
            callee: None,
            start_ns: self.time_ns,
            duration_ns,
        });
        spans
    }
}

fn put_resource(out: &mut Vec<u8>, pod: &Pod) {
    put_attribute(out, 1, "service.name", &service_name(pod.service));
    put_attribute(out, 1, "service.version", &pod.version);
    put_attribute(out, 1, "k8s.namespace.name", namespace(pod.service));
    put_attribute(out, 1, "k8s.pod.name", &pod.name);
}

fn put_span(out: &mut Vec<u8>, trace: &Trace, span: &Span) {
    let (method, path) = topology::route(trace.route);
    put_bytes(out, 1, &trace.id.to_be_bytes());
    put_bytes(out, 2, &span.id.to_be_bytes());
    if let Some(parent) = span.parent {
        put_bytes(out, 4, &parent.to_be_bytes());
    }
    put_bytes(out, 5, span.callee.map_or_else(|| format!("{method} {path}"), service_name).as_bytes());
    put_varint(out, 6, if span.callee.is_some() { CLIENT } else { SERVER });
    for (field, time_ns) in [(7, span.start_ns), (8, span.start_ns + span.duration_ns)] {
        // Wire type 1 has eight bytes.
        out.push(field << 3 | 1);
        out.extend_from_slice(&time_ns.to_le_bytes());
    }
    put_attribute(out, 9, "http.request.method", method);
    put_attribute(out, 9, if span.callee.is_some() { "url.template" } else { "http.route" }, &path);
    if trace.has_failed && span.parent.is_none() {
        put_message(out, 15, |out| put_varint(out, 3, ERROR));
    }
}

fn put_attribute(out: &mut Vec<u8>, field: u32, key: &str, text: &str) {
    put_message(out, field, |out| {
        put_bytes(out, 1, key.as_bytes());
        put_message(out, 2, |out| put_bytes(out, 1, text.as_bytes()));
    });
}
