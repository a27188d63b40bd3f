//! The shop with twenty services, which send their own pushes and have 10 to 16 attributes in a span.

use super::{CALLS, FAILED_ONE_IN, Random, Traces, text, trace};
use model::attribute::Value;
use model::span::{Origin, Span};
use model::trace::ScopeSpans;
use std::collections::BTreeMap;

/// Number of services that offer each operation of [`CALLS`].
const VARIANTS: [u64; CALLS.len()] = [1, 6, 6, 1, 1, 5];
/// Spans of a push, as OpenTelemetry's SDKs send them by default.
const PUSH_SPANS: usize = 512;
/// Traces with the ticket that is searched for. They are fewer than the limit of a search, so that it cannot end early.
const RARE_TRACES: usize = 5;
/// Beginnings of the values of `http.route`.
pub const ROUTES: [&str; 6] = ["/users", "/orders", "/items", "/stock", "/search", "/quotes"];
const AGENTS: [&str; 3] =
    ["grpc-go/1.64.0", "okhttp/4.12.0", "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36"];

impl Traces {
    /// `count` traces of 11 or 12 spans from `start_ns` to `end_ns`.
    pub fn wide(start_ns: i64, end_ns: i64, count: usize) -> Self {
        Self::wide_in_pushes_of(PUSH_SPANS, start_ns, end_ns, count)
    }

    /// Like [`Traces::wide`], with `push_spans` in a push.
    pub fn wide_in_pushes_of(push_spans: usize, start_ns: i64, end_ns: i64, count: usize) -> Self {
        let mut random = Random(7);
        let mut traces = Self::default();
        let mut tickets = 0;
        let mut pending = BTreeMap::<(usize, u64), Vec<Span>>::new();
        let step_ns = (end_ns - start_ns) / count as i64;
        let rare_step = count.div_ceil(RARE_TRACES);
        for number in 0..count {
            let at_ns = start_ns + step_ns * number as i64 + random.below(step_ns as u64) as i64;
            let mut spans = trace(number as u64, at_ns, &mut random, &mut traces.counts);
            if random.below(5) < 3 {
                let (call, parent) = &spans[2];
                spans.push((*call, database_span(parent, &mut random)));
                traces.counts.spans += 1;
            }
            let is_rare = number % rare_step == rare_step / 2;
            let is_cascade = (number as u64).is_multiple_of(10 * FAILED_ONE_IN);
            tickets += usize::from(is_rare);
            traces.counts.cascades += usize::from(is_cascade);
            traces.add_id(&spans);
            let variants = VARIANTS.map(|variants| random.below(variants));
            for (at, (call, mut span)) in spans.into_iter().enumerate() {
                let ticket = if is_rare && at == 0 { 1 } else { 2 + random.below(500_000) };
                add_attributes(&mut span, ticket, &mut random);
                if is_cascade && span.name == "PlaceOrder" {
                    span.status = 2;
                }
                let service = (call, variants[call]);
                let batch = pending.entry(service).or_default();
                batch.push(span);
                if batch.len() == push_spans {
                    traces.bodies.push(body(service, std::mem::take(batch), &mut random));
                }
            }
        }
        (traces.counts.tickets, traces.counts.services) = (tickets, pending.len());
        pending.retain(|_, spans| !spans.is_empty());
        traces.bodies.extend(pending.into_iter().map(|(service, spans)| body(service, spans, &mut random)));
        traces
    }
}

fn database_span(parent: &Span, random: &mut Random) -> Span {
    let statement = format!("SELECT item, amount FROM carts_{} WHERE customer = $1", random.below(30));
    Span {
        trace_id: parent.trace_id,
        span_id: random.next().to_be_bytes(),
        parent_id: parent.span_id,
        start_ns: parent.start_ns + random.below(200_000) as i64,
        duration_ns: parent.duration_ns / 2,
        name: "SELECT carts".to_owned(),
        kind: 3,
        attributes: vec![("db.query.text".to_owned(), Value::String(statement))],
        ..Span::default()
    }
}

/// Every span gets a ticket, so that a search cannot skip pages by the name of the attribute.
fn add_attributes(span: &mut Span, ticket: u64, random: &mut Random) {
    span.attributes.retain(|(name, _)| name != "customer.ticket");
    let missing = 10 + random.below(7) as usize - span.attributes.len();
    let route = ROUTES[random.below(6) as usize];
    let attributes = [
        ("customer.ticket", Value::String(format!("T-{ticket}"))),
        ("http.request.method", text(["GET", "GET", "POST", "PUT"][random.below(4) as usize])),
        ("http.route", Value::String(format!("{route}/{{id}}"))),
        ("url.path", Value::String(format!("{route}/{}", random.below(100_000)))),
        ("url.scheme", text("http")),
        ("server.port", Value::Int(8080)),
        ("network.peer.address", Value::String(format!("10.2.{}.{}", random.below(4), random.below(250)))),
        ("network.protocol.version", text("1.1")),
        ("user_agent.original", text(AGENTS[random.below(3) as usize])),
        ("http.response.body.size", Value::Int(random.below(50_000) as i64)),
        ("thread.name", Value::String(format!("worker-{}", random.below(16)))),
        ("network.transport", text("tcp")),
        ("customer.plan", text(["free", "team", "enterprise"][random.below(3) as usize])),
        ("retry.count", Value::Int(i64::from(random.below(20) == 0))),
        ("cart.items", Value::Int(random.below(12) as i64)),
    ];
    span.attributes
        .extend(attributes.into_iter().take(missing).map(|(name, value)| (name.to_owned(), value)));
}

fn body((call, variant): (usize, u64), spans: Vec<Span>, random: &mut Random) -> Vec<u8> {
    let name = CALLS[call].0;
    let service = if variant == 0 { name.to_owned() } else { format!("{name}-{variant}") };
    let pod = format!("{service}-7d9f8c6b5-{}", random.below(3));
    let resource =
        [("service.name", service.as_str()), ("k8s.pod.name", &pod), ("k8s.namespace.name", "shop")];
    let mut origin = Origin::default();
    origin.resource.attributes.extend(resource.map(|(name, value)| (name.to_owned(), text(value))));
    origin.scope.name = "bench".to_owned();
    wire::otlp::traces::encode_proto::traces(&[ScopeSpans { origin, spans }])
}
