//! Twenty services that call each other.

use crate::random::Random;
use crate::trace::{SpanFields, Trace, add_span, int, new_trace, text};
use model::attribute::Value;

const SERVICES: usize = 20;
const ROUTES: [&str; 6] =
    ["/users/{id}", "/orders", "/orders/{id}", "/items/{id}/stock", "/search", "/health"];
const METHODS: [&str; 3] = ["GET", "POST", "PUT"];

/// Generates `count` traces of 10 to 40 spans.
pub fn traces(count: usize) -> Vec<Trace> {
    let mut random = Random::new();
    (0..count).map(|number| trace(&mut random, number)).collect()
}

fn trace(random: &mut Random, number: usize) -> Trace {
    let (mut trace, start_ns) = new_trace(random, number);
    let spans = 10 + random.below(31);
    let root = serve(&mut trace, random, None, 0, start_ns, 80_000.0);
    // Server spans, which may call other services, with the number of their service.
    let mut servers = vec![(root, 0)];
    while trace.len() < spans {
        let (parent, service) = servers[random.below(servers.len())];
        let span = &trace[parent].span;
        let start_ns = span.start_ns + (random.next() * 0.6 * span.duration_ns as f64) as i64;
        let child_us = span.duration_ns as f64 / 4000.0;
        if random.below(3) == 0 {
            query(&mut trace, random, parent, service, start_ns, child_us);
        } else {
            let called = (service * 3 + 1 + random.below(3)) % SERVICES;
            let client = call(&mut trace, random, parent, (service, called), start_ns, child_us);
            let server = serve(&mut trace, random, Some(client), called, start_ns + 400_000, child_us * 0.8);
            servers.push((server, called));
        }
    }
    trace
}

fn service_name(service: usize) -> String {
    format!("service-{service:02}")
}

/// Name and attributes of an HTTP span for a request to `service`.
fn http(random: &mut Random, service: usize) -> (String, Vec<(String, Value)>) {
    let method = METHODS[random.below(6) / 4];
    let route = ROUTES[(service + random.below(3)) % ROUTES.len()];
    let path = route.replace("{id}", &random.below(100_000).to_string());
    let status = if random.below(40) == 0 { 503 } else { 200 };
    let attributes = vec![
        text("http.request.method", method),
        text("http.route", route),
        text("url.path", path),
        text("url.scheme", "http"),
        text("server.address", service_name(service)),
        int("server.port", 8080),
        int("http.response.status_code", status),
        text("user_agent.original", "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36"),
        text("network.protocol.version", "1.1"),
    ];
    (format!("{method} {route}"), attributes)
}

/// Adds the server span of an HTTP request.
fn serve(
    trace: &mut Trace,
    random: &mut Random,
    parent: Option<usize>,
    service: usize,
    start_ns: i64,
    median_us: f64,
) -> usize {
    let (name, mut attributes) = http(random, service);
    attributes.push(text("client.address", format!("10.1.{}.{}", service, random.below(250))));
    attributes.push(int("client.port", 30_000 + random.below(30_000)));
    let duration_ns = random.duration_ns(median_us);
    let service = service_name(service);
    let fields = SpanFields {
        service: &service,
        scope: "http",
        name: &name,
        kind: 2,
        start_ns,
        duration_ns,
        attributes,
    };
    add_span(trace, random, parent, fields)
}

/// Adds the client span of an HTTP request from `service` to `called`.
fn call(
    trace: &mut Trace,
    random: &mut Random,
    parent: usize,
    (service, called): (usize, usize),
    start_ns: i64,
    median_us: f64,
) -> usize {
    let (name, attributes) = http(random, called);
    let duration_ns = random.duration_ns(median_us);
    let service = service_name(service);
    let fields = SpanFields {
        service: &service,
        scope: "http",
        name: &name,
        kind: 3,
        start_ns,
        duration_ns,
        attributes,
    };
    add_span(trace, random, Some(parent), fields)
}

/// Adds the client span of an SQL query.
fn query(
    trace: &mut Trace,
    random: &mut Random,
    parent: usize,
    service: usize,
    start_ns: i64,
    median_us: f64,
) {
    let table = ["users", "orders", "items"][random.below(3)];
    let attributes = vec![
        text("db.system", "postgresql"),
        text("db.namespace", service_name(service)),
        text("db.query.text", format!("SELECT * FROM {table} WHERE id = $1")),
        text("db.operation.name", "SELECT"),
    ];
    let name = format!("SELECT {table}");
    let duration_ns = random.duration_ns(median_us);
    let service = service_name(service);
    let fields = SpanFields {
        service: &service,
        scope: "http",
        name: &name,
        kind: 3,
        start_ns,
        duration_ns,
        attributes,
    };
    add_span(trace, random, Some(parent), fields);
}
