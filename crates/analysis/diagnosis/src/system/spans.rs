//! Fills the system from spans. Of a sample, only the lists of examples are kept.

use super::{Load, System, accumulate};
use crate::observations::{PeerKind, SpanKind};
use crate::timeline::weighted_quantile;
use crate::traces::{Traces, union_length};
use std::collections::{BTreeMap, HashMap};

/// Operations of a service that get series of their own. The others count only in its total.
const OPERATIONS_MAX: usize = 20;
/// Requests that an operation needs for series of its own.
const OPERATION_REQUESTS_MIN: usize = 20;
/// A request is slow only if it exceeds the median by this time.
const SLOWER_SECONDS_MIN: f64 = 0.015;

/// A request or a call.
#[derive(Clone, Copy)]
struct Event {
    span: usize,
    /// Events of one operation have comparable durations.
    operation: usize,
    seconds: f64,
}

/// A call along an edge. `client` is missing if the caller has no client span, and `server` if nobody answered.
struct Call {
    edge: usize,
    client: Option<usize>,
    server: Option<usize>,
}

pub fn add(system: &mut System<'_>, is_complete: bool) {
    let mut owners = vec![None; system.traces.spans.len()];
    let mut by_operation: HashMap<usize, Option<usize>> = HashMap::new();
    let mut requests: BTreeMap<usize, Vec<Event>> = BTreeMap::new();
    for position in 0..system.traces.order.len() {
        let span = system.traces.order[position];
        let (operation, service) =
            (system.traces.operations[span], &system.traces.spans[span].source.service);
        owners[span] = *by_operation.entry(operation).or_insert_with(|| system.add_node(service));
        if let Some(node) = owners[span].filter(|_| system.traces.is_request(span)) {
            requests.entry(node).or_default().push(Event {
                span,
                operation,
                seconds: system.traces.seconds(span),
            });
        }
    }
    for (node, events) in requests {
        add_requests(system, node, events, is_complete);
    }
    let mut calls = find_calls(system, &owners);
    calls.sort_by_key(|call| call.edge);
    for calls in calls.chunk_by(|a, b| a.edge == b.edge) {
        if is_complete {
            add_calls(system, calls);
        } else {
            let edge = &mut system.edges[calls[0].edge];
            edge.calls.spans = calls.iter().filter_map(|call| call.client.or(call.server)).collect();
        }
    }
    if is_complete {
        add_own_parts(system, &calls);
    }
}

/// Series of events that are sorted by operation and then by step.
fn load_of(system: &System<'_>, events: &[Event]) -> Load {
    let zeros = || system.timeline.zeros();
    let mut load =
        Load { count: zeros(), failed: zeros(), seconds: zeros(), slow: zeros(), ..Load::default() };
    for events in events.chunk_by(|a, b| a.operation == b.operation) {
        let early = &events[..(events.len() / 3).max(30).min(events.len())];
        let mut seconds: Vec<_> =
            early.iter().map(|event| (event.seconds, system.traces.weight(event.span))).collect();
        let (median, high) = (weighted_quantile(&mut seconds, 0.5), weighted_quantile(&mut seconds, 0.9));
        let limit = (1.5 * median).max(1.2 * high).max(median + SLOWER_SECONDS_MIN);
        for event in events {
            let (step, weight) = (system.traces.steps[event.span], system.traces.weight(event.span));
            load.count[step] += weight;
            load.failed[step] += weight * f64::from(system.traces.spans[event.span].is_failed);
            load.seconds[step] += weight * event.seconds;
            load.slow[step] += weight * f64::from(event.seconds > limit);
            load.spans.push(event.span);
        }
    }
    load
}

fn sort(events: &mut [Event], traces: &Traces<'_>) {
    events.sort_by_cached_key(|event| (event.operation, traces.steps[event.span]));
}

fn add_requests(system: &mut System<'_>, node: usize, mut events: Vec<Event>, is_complete: bool) {
    sort(&mut events, &system.traces);
    let spans = system.traces.spans;
    let mut operations: Vec<&[Event]> = events.chunk_by(|a, b| a.operation == b.operation).collect();
    if !is_complete {
        let node = &mut system.nodes[node];
        node.requests.spans = events.iter().map(|event| event.span).collect();
        for (name, load) in &mut node.operations {
            let own = operations.iter().find(|events| spans[events[0].span].name == *name);
            load.spans = own.into_iter().flat_map(|events| events.iter().map(|event| event.span)).collect();
        }
        return;
    }
    system.nodes[node].requests = load_of(system, &events);
    if operations.len() > 1 {
        operations.retain(|events| events.len() >= OPERATION_REQUESTS_MIN);
        operations.sort_by_key(|events| std::cmp::Reverse(events.len()));
        let named = |events: &&[Event]| (spans[events[0].span].name.clone(), load_of(system, events));
        system.nodes[node].operations = operations.iter().take(OPERATIONS_MAX).map(named).collect();
    }
}

/// The calls of all spans. A call without an answer goes to the service that answered calls like it, or else to its peer.
fn find_calls(system: &mut System<'_>, owners: &[Option<usize>]) -> Vec<Call> {
    let spans = system.traces.spans;
    // Calls are alike if they name the same peer, or else have the same name and parent.
    let likeness = |traces: &Traces<'_>, span: usize| match &spans[span].peer {
        Some((_, peer)) => (&**peer, owners[span], None),
        None => {
            ("", Some(traces.operations[span]), traces.parents[span].map(|parent| traces.operations[parent]))
        }
    };
    let mut servers = HashMap::new();
    let (mut calls, mut open) = (Vec::new(), Vec::new());
    for position in 0..system.traces.order.len() {
        let (traces, span) = (&system.traces, system.traces.order[position]);
        let is_passed_on = |child: &usize| traces.is_request(*child) || traces.is_call(*child);
        let is_published = spans[span].kind == SpanKind::Producer && spans[span].peer.is_some();
        if traces.is_call(span) && (is_published || !traces.children(span).iter().any(is_passed_on)) {
            open.push(span);
        }
        let Some(parent) = traces.parents[span].filter(|_| traces.is_request(span)) else { continue };
        let (Some(from), Some(to)) = (owners[parent], owners[span]) else { continue };
        let is_queued = spans[span].kind == SpanKind::Consumer || spans[parent].kind == SpanKind::Producer;
        let client = traces.is_call(parent).then_some(parent);
        if client.is_some() && !is_queued {
            let server = servers.entry(likeness(traces, parent)).or_insert(Some(to));
            *server = server.filter(|server| *server == to);
        }
        let edge = system.add_edge(from, to, if is_queued { PeerKind::Queue } else { PeerKind::Service });
        calls.extend(edge.map(|edge| Call { edge, client, server: Some(span) }));
    }
    for span in open {
        let usual = servers.get(&likeness(&system.traces, span)).copied().flatten();
        let (kind, server) = match &spans[span].peer {
            Some((PeerKind::Service, peer)) => (
                PeerKind::Service,
                usual.or_else(|| system.service_at(peer)).or_else(|| system.add_node(peer)),
            ),
            Some((kind, peer)) => (*kind, system.add_node(peer)),
            None => (PeerKind::Service, usual),
        };
        let edge = owners[span].zip(server).and_then(|(from, to)| system.add_edge(from, to, kind));
        calls.extend(edge.map(|edge| Call { edge, client: Some(span), server: None }));
    }
    calls
}

fn add_calls(system: &mut System<'_>, calls: &[Call]) {
    let (traces, id) = (&system.traces, calls[0].edge);
    let (mut all, mut gaps, mut requests) = (Vec::new(), Vec::new(), Vec::new());
    let (mut lost, mut callers) = (system.timeline.zeros(), system.timeline.zeros());
    for call in calls {
        let Some(span) = call.client.or(call.server) else { continue };
        all.push(Event { span, operation: traces.operations[span], seconds: traces.seconds(span) });
        requests.extend(call.client.or(traces.parents[span]).and_then(|span| traces.request_of(span)));
        let Some(server) = call.server else {
            lost[traces.steps[span]] += traces.weight(span) * f64::from(traces.spans[span].is_failed);
            continue;
        };
        // Each duration comes from one clock, so skew does not change their difference. It shifts a wait, but by a constant.
        gaps.push(if system.edges[id].kind == PeerKind::Queue {
            let sent_ns = traces.parents[server].map_or(0, |parent| traces.spans[parent].start_ns);
            let seconds = traces.spans[server].start_ns.saturating_sub(sent_ns).max(0) as f64 / 1e9;
            Event { span: server, operation: 0, seconds }
        } else {
            Event { span, operation: 0, seconds: (traces.seconds(span) - traces.seconds(server)).max(0.0) }
        });
    }
    requests.sort_unstable();
    requests.dedup();
    requests.into_iter().for_each(|request| callers[traces.steps[request]] += traces.weight(request));
    sort(&mut all, traces);
    sort(&mut gaps, traces);
    let (all, gaps) = (load_of(system, &all), load_of(system, &gaps));
    let edge = &mut system.edges[id];
    (edge.calls, edge.gaps, edge.lost, edge.callers) = (all, gaps, lost, callers);
}

/// Takes from the time and the failures of each service the part that its calls account for.
fn add_own_parts(system: &mut System<'_>, calls: &[Call]) {
    let (traces, timeline) = (&system.traces, &system.timeline);
    let mut waits = Vec::new();
    for call in calls.iter().filter(|call| !system.is_asynchronous(&system.edges[call.edge])) {
        let Some(span) = call.client.or(call.server) else { continue };
        let request = call.client.or(traces.parents[span]).and_then(|span| traces.request_of(span));
        waits.extend(request.map(|request| (request, system.edges[call.edge].client, span, call.server)));
    }
    for node in system.nodes.iter_mut().filter(|node| !node.requests.spans.is_empty()) {
        accumulate(&mut node.own_seconds, &node.requests.seconds, timeline);
        accumulate(&mut node.own_failed, &node.requests.failed, timeline);
    }
    waits.sort_unstable();
    let mut intervals = Vec::new();
    for waits in waits.chunk_by(|a, b| a.0 == b.0) {
        let (request, node) = (waits[0].0, &mut system.nodes[waits[0].1]);
        let calls = || waits.iter().map(|wait| &traces.spans[wait.2]);
        intervals.clear();
        intervals.extend(calls().map(|call| (call.start_ns, call.start_ns.saturating_add(call.duration_ns))));
        let (step, weight) = (traces.steps[request], traces.weight(request));
        node.own_seconds[step] -=
            weight * traces.seconds(request).min(union_length(&mut intervals) as f64 / 1e9);
        let is_answer_failed =
            waits.iter().filter_map(|wait| wait.3).any(|server| traces.spans[server].is_failed);
        if traces.spans[request].is_failed && (is_answer_failed || calls().any(|call| call.is_failed)) {
            node.own_failed[step] -= weight;
        }
    }
}
