//! Fills the system's request and call series from aggregated metrics.

use super::addresses::Directory;
use super::{Load, Role, System, accumulate, upstreams};
use crate::observations::{Calls, OTHER_OPERATIONS, PeerKind, Requests};
use crate::timeline::Timeline;
use peer::address::is_anonymous;

pub fn add_requests(system: &mut System<'_>, all: &[Requests]) {
    for requests in all {
        add_operation(system, requests);
    }
    for node in system.nodes.iter_mut().filter(|node| node.operations.len() == 1) {
        node.operations.clear();
    }
}

pub fn add_calls(system: &mut System<'_>, directory: &Directory<'_>, all: &[Calls]) {
    for calls in
        all.iter().filter(|calls| calls.is_unanswered && !calls.is_partial && calls.kind == PeerKind::Service)
    {
        // Calls that are not counted from spans, and that no server reports, go from a proxy to its upstreams.
        let client = system.node_id(&calls.client).map(|id| &mut system.nodes[id]);
        if let Some(client) = client.filter(|client| client.requests.queries.failures.is_some()) {
            client.role = Role::Proxy;
        }
    }
    for calls in all {
        add_edge(system, directory, calls);
    }
}

fn add_to(load: &mut Load, [count, failed, seconds]: [&[f64]; 3], timeline: &Timeline) {
    accumulate(&mut load.count, count, timeline);
    accumulate(&mut load.failed, failed, timeline);
    if seconds.iter().any(|value| *value > 0.0) {
        accumulate(&mut load.seconds, seconds, timeline);
    }
}

fn add_operation(system: &mut System<'_>, requests: &Requests) {
    let Some(id) = system.add_node(&requests.service) else { return };
    let node = &mut system.nodes[id];
    let timeline = &system.timeline;
    let add = |load: &mut Load| {
        add_to(load, [&requests.count, &requests.failed, &requests.seconds], timeline);
        accumulate(&mut load.rejected, &requests.rejected, timeline);
    };
    // The p95 across several operations is unknown, so the p95 of the busiest operation is used.
    let busiest = node.operations.iter().map(|(_, load)| load.count.iter().sum()).fold(0.0, f64::max);
    if requests.count.iter().sum::<f64>() >= busiest {
        node.p95_seconds = timeline.values(&requests.p95_seconds);
    }
    add(&mut node.requests);
    let of_service =
        if requests.service_queries.is_empty() { &requests.queries } else { &requests.service_queries };
    node.requests.queries.clone_from(of_service);
    if !requests.operation.is_empty() {
        let mut load = Load::default();
        add(&mut load);
        // No query selects just the remaining operations.
        if *requests.operation != *OTHER_OPERATIONS {
            load.queries.clone_from(&requests.queries);
        }
        node.operations.push((requests.operation.clone(), load));
    }
}

/// Adds `calls` to the edge from their client to their server. A server that is known only by its address is
/// first resolved to a service, by name or by matching request counts. Returns `None` if a node or the edge
/// is left out.
fn add_edge(system: &mut System<'_>, directory: &Directory<'_>, calls: &Calls) -> Option<()> {
    let client = system.add_node(&calls.client)?;
    let is_address = calls.is_unanswered && calls.kind == PeerKind::Service;
    let is_proxy = system.nodes[client].role == Role::Proxy;
    let mut known = None;
    if is_address {
        let is_foreign = is_proxy || calls.is_partial;
        known = system
            .service_at(&calls.server)
            .or_else(|| directory.find(system, &calls.server).filter(|_| is_foreign));
    }
    if is_address && known.is_none() && calls.is_partial && is_anonymous(&calls.server) {
        known = upstreams::receiver_of(system, client, &calls.count);
        system.receivers.extend(known.map(|server| ((client, calls.server.clone()), server)));
    }
    let alias =
        system.aliases.database(&calls.client, &calls.server).filter(|_| calls.kind == PeerKind::Database);
    let server = known.or_else(|| system.add_node(alias.as_ref().unwrap_or(&calls.server)))?;
    let id = system.add_edge(client, server, calls.kind)?;
    let is_answered = !calls.is_unanswered && system.nodes[server].is_instrumented();
    system.nodes[client].is_in_graph |= !is_proxy && !calls.is_partial;
    system.nodes[server].is_in_graph |= is_answered && !is_proxy;
    let edge = &mut system.edges[id];
    let timeline = &system.timeline;
    edge.is_auxiliary = calls.is_partial;
    edge.calls.queries.clone_from(&calls.queries);
    add_to(&mut edge.calls, [&calls.count, &calls.failed, &calls.client_seconds], timeline);
    if !is_answered {
        accumulate(&mut edge.lost, &calls.failed, timeline);
    } else if calls.kind == PeerKind::Queue {
        add_to(&mut edge.gaps, [&calls.count, &[], &[]], timeline);
    } else {
        let gaps: Vec<f64> =
            calls.client_seconds.iter().zip(&calls.server_seconds).map(|(a, b)| a - b).collect();
        add_to(&mut edge.gaps, [&calls.count, &[], &gaps], timeline);
    }
    Some(())
}
