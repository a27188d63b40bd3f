//! Spans of a small shop whose services call each other.

mod wide;

pub use wide::ROUTES;

use model::attribute::Value;
use model::span::{Origin, Span};
use model::trace::ScopeSpans;

pub const SECOND_NS: i64 = 1_000_000_000;
/// Spans of a push.
const PUSH_SPANS: usize = 2_000;
/// Duration of a slow payment.
const SLOW_NS: i64 = 2 * SECOND_NS;
/// One trace in this many has a payment that fails, and one in ten times as many a slow one.
const FAILED_ONE_IN: u64 = 50;
/// One trace in this many has a customer with a ticket.
const TICKET_ONE_IN: u64 = 5_000;

/// Services with the operation that each offers, and the position of its caller. The first one is the root.
pub const CALLS: [(&str, &str, usize); 6] = [
    ("frontend", "GET /checkout", 0),
    ("cart", "GetCart", 0),
    ("catalog", "ListProducts", 0),
    ("checkout", "PlaceOrder", 0),
    ("payment", "Charge", 3),
    ("shipping", "GetQuote", 3),
];

/// Pseudo-random numbers (splitmix64), the same in each run.
struct Random(u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    fn below(&mut self, end: u64) -> u64 {
        self.next() % end
    }
}

/// Numbers of spans that queries must find.
#[derive(Default)]
pub struct SpanCounts {
    pub spans: usize,
    /// Payments that failed.
    pub failed: usize,
    /// Payments that took more than two seconds.
    pub slow: usize,
    /// Spans of a customer with a ticket.
    pub tickets: usize,
    /// Traces in which the callers of a payment failed with it.
    pub cascades: usize,
    pub services: usize,
}

/// Generated traces as bodies of OTLP requests.
#[derive(Default)]
pub struct Traces {
    pub bodies: Vec<Vec<u8>>,
    /// Id of each trace.
    pub ids: Vec<String>,
    /// Number of spans of each trace.
    pub sizes: Vec<usize>,
    pub counts: SpanCounts,
}

impl Traces {
    /// `count` traces from `start_ns` to `end_ns`. Equal seeds make equal ids.
    pub fn between(start_ns: i64, end_ns: i64, count: usize, seed: u64) -> Self {
        let mut random = Random(seed);
        let mut traces = Self::default();
        traces.counts.services = CALLS.len();
        let mut pending = Vec::new();
        for number in 0..count {
            let at_ns = start_ns + (end_ns - start_ns) / count as i64 * number as i64;
            let spans = trace(number as u64, at_ns, &mut random, &mut traces.counts);
            traces.add_id(&spans);
            pending.extend(spans);
            if pending.len() >= PUSH_SPANS || number + 1 == count {
                traces.bodies.push(body(std::mem::take(&mut pending)));
            }
        }
        traces
    }

    fn add_id(&mut self, spans: &[(usize, Span)]) {
        self.ids.push(base::hex::encode(&spans[0].1.trace_id));
        self.sizes.push(spans.len());
    }
}

/// Spans of one trace with the position of their service, oldest first. A call is a span of the caller and one of the service.
fn trace(number: u64, start_ns: i64, random: &mut Random, expected: &mut SpanCounts) -> Vec<(usize, Span)> {
    let first = random.next().to_be_bytes();
    let second = random.next().to_be_bytes();
    let trace_id = std::array::from_fn(|at| if at < 8 { first[at] } else { second[at - 8] });
    let mut spans: Vec<(usize, Span)> = Vec::new();
    let mut server_ids = [[0; 8]; CALLS.len()];
    for (service, (_, operation, caller)) in CALLS.iter().enumerate() {
        let own_start_ns = start_ns + service as i64 * 1_000_000;
        let duration_ns = 500_000 + random.below(20_000_000) as i64;
        let mut parent_id = server_ids[*caller];
        if service > 0 {
            let client = Span {
                trace_id,
                span_id: random.next().to_be_bytes(),
                parent_id,
                start_ns: own_start_ns,
                duration_ns: duration_ns + 200_000,
                name: (*operation).to_owned(),
                kind: 3,
                attributes: vec![("rpc.service".to_owned(), text(CALLS[service].0))],
                ..Span::default()
            };
            parent_id = client.span_id;
            spans.push((*caller, client));
        }
        let mut server = Span {
            trace_id,
            span_id: random.next().to_be_bytes(),
            parent_id,
            start_ns: own_start_ns + 100_000,
            duration_ns,
            name: (*operation).to_owned(),
            kind: 2,
            attributes: vec![
                ("http.response.status_code".to_owned(), Value::Int(200)),
                ("net.peer.port".to_owned(), Value::Int(30_000 + random.below(20_000) as i64)),
                ("request.id".to_owned(), text(&format!("{:016x}", random.next()))),
            ],
            ..Span::default()
        };
        server_ids[service] = server.span_id;
        if *operation == "Charge" && number.is_multiple_of(FAILED_ONE_IN) {
            (server.status, server.status_message) = (2, "card declined".to_owned());
            expected.failed += 1;
            if number.is_multiple_of(10 * FAILED_ONE_IN) {
                server.duration_ns = SLOW_NS + 1;
                expected.slow += 1;
            }
        }
        if service == 0 && number % TICKET_ONE_IN == 1 {
            server.attributes.push(("customer.ticket".to_owned(), text("T-1")));
            expected.tickets += 1;
        }
        spans.push((service, server));
    }
    expected.spans += spans.len();
    spans
}

fn text(text: &str) -> Value {
    Value::String(text.to_owned())
}

fn body(spans: Vec<(usize, Span)>) -> Vec<u8> {
    let mut groups: Vec<ScopeSpans> = CALLS
        .iter()
        .map(|(service, ..)| {
            let mut origin = Origin::default();
            origin.resource.attributes.push(("service.name".to_owned(), text(service)));
            origin.scope.name = "bench".to_owned();
            ScopeSpans { origin, spans: Vec::new() }
        })
        .collect();
    for (service, span) in spans {
        groups[service].spans.push(span);
    }
    groups.retain(|group| !group.spans.is_empty());
    wire::otlp::traces::encode_proto::traces(&groups)
}
