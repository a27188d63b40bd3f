//! Presents a system as a large one is read: with the counts of span metrics and the service graph, and a sample of traces.

use super::random::Random;
use diagnosis::Observations;
use diagnosis::observations::{Aggregates, Calls, Grid, Name, PeerKind, Requests, Span, SpanKind};
use std::collections::{BTreeMap, HashMap};

pub fn replace_spans(observations: &mut Observations, random: &mut Random) {
    let grid = observations.grid;
    let spans = &observations.spans;
    observations.aggregates = Some(Aggregates { requests: requests(grid, spans), calls: calls(grid, spans) });
    let one_in = random.pick(&[5, 10, 20]);
    observations.spans.retain(|span| span.trace_id.is_multiple_of(one_in));
    observations.notes.push(format!("One trace in {one_in} was read."));
}

/// The step in which a span ends, because it is counted when it arrives.
fn step_of(grid: Grid, span: &Span) -> usize {
    (((span.start_ns + span.duration_ns - grid.start_ns).max(0) / grid.step_ns) as usize).min(grid.steps - 1)
}

fn seconds_of(span: &Span) -> f64 {
    span.duration_ns as f64 / 1e9
}

fn is_request(span: &&Span) -> bool {
    matches!(span.kind, SpanKind::Server | SpanKind::Consumer)
}

fn requests(grid: Grid, spans: &[Span]) -> Vec<Requests> {
    let mut operations = BTreeMap::<_, Vec<Vec<&Span>>>::new();
    for span in spans.iter().filter(is_request) {
        let steps = operations.entry((&span.source.service, &span.name));
        steps.or_insert_with(|| vec![Vec::new(); grid.steps])[step_of(grid, span)].push(span);
    }
    let requests = operations.into_iter().map(|((service, operation), steps)| {
        let series = |value_of: fn(&[&Span]) -> f64| steps.iter().map(|spans| value_of(spans)).collect();
        Requests {
            service: service.clone(),
            operation: operation.clone(),
            count: series(|spans| spans.len() as f64),
            failed: series(|spans| spans.iter().filter(|span| span.is_failed).count() as f64),
            seconds: series(|spans| spans.iter().map(|span| seconds_of(span)).sum()),
            p95_seconds: series(p95_seconds),
            ..Requests::default()
        }
    });
    requests.collect()
}

/// The quantile as a histogram gives it whose bounds double from 2 ms on.
fn p95_seconds(spans: &[&Span]) -> f64 {
    let rank = 0.95 * spans.len() as f64;
    let mut lower = 0.0;
    let mut upper = 0.002;
    let mut below = 0.0;
    while below < rank {
        let count = spans.iter().filter(|span| seconds_of(span) <= upper).count() as f64;
        if count >= rank {
            return lower + (upper - lower) * (rank - below) / (count - below);
        }
        (lower, upper, below) = (upper, upper * 2.0, count);
    }
    f64::NAN
}

/// Pairs clients with servers. A client without a server counts for the peer that it names, and a database answers for itself.
fn calls(grid: Grid, spans: &[Span]) -> Vec<Calls> {
    let servers: HashMap<_, _> = spans.iter().filter(is_request).map(|span| (span.parent_id, span)).collect();
    let mut edges = BTreeMap::<(&Name, &Name, bool), Calls>::new();
    for client in spans.iter().filter(|span| matches!(span.kind, SpanKind::Client | SpanKind::Producer)) {
        let (name, kind, server) = match (servers.get(&client.span_id), &client.peer) {
            (Some(server), Some((kind, _))) => (&server.source.service, *kind, Some(*server)),
            (Some(server), None) => (&server.source.service, PeerKind::Service, Some(*server)),
            (None, Some((PeerKind::Database, name))) => (name, PeerKind::Database, Some(client)),
            (None, Some((PeerKind::Service, name))) => (name, PeerKind::Service, None),
            (None, _) => continue,
        };
        let zeros = || vec![0.0; grid.steps];
        let edge = edges.entry((&client.source.service, name, server.is_none())).or_insert_with(|| Calls {
            is_partial: false,
            queries: Default::default(),
            client: client.source.service.clone(),
            server: name.clone(),
            kind,
            is_unanswered: server.is_none(),
            count: zeros(),
            failed: zeros(),
            client_seconds: zeros(),
            server_seconds: zeros(),
        });
        let step = step_of(grid, client).max(server.map_or(0, |server| step_of(grid, server)));
        edge.count[step] += 1.0;
        edge.failed[step] += f64::from(client.is_failed || server.is_some_and(|server| server.is_failed));
        edge.client_seconds[step] += seconds_of(client);
        edge.server_seconds[step] += server.map_or(0.0, seconds_of);
    }
    edges.into_values().collect()
}
