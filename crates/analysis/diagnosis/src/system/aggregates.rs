//! Fills the system from the counts that metrics keep.

use super::addresses::Directory;
use super::{Load, Role, System, accumulate, schemas};
use crate::observations::{Calls, PeerKind, Requests};
use crate::timeline::Timeline;

pub fn add_requests(system: &mut System<'_>, all: &[Requests]) {
    for requests in all {
        add_operation(system, requests);
    }
    for node in system.nodes.iter_mut().filter(|node| node.operations.len() == 1) {
        node.operations.clear();
    }
}

pub fn add_calls(system: &mut System<'_>, directory: &Directory<'_>, all: &[Calls]) {
    for calls in all.iter().filter(|calls| calls.is_unanswered && calls.kind == PeerKind::Service) {
        // Calls that are not counted from spans, and that no server reports, go from a proxy to its upstreams.
        let client = system.node_id(&calls.client).map(|id| &mut system.nodes[id]);
        if let Some(client) = client.filter(|client| client.requests.failures_query.is_some()) {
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
    let (node, timeline) = (&mut system.nodes[id], &system.timeline);
    let add = |load: &mut Load, takes_queries: bool| {
        add_to(load, [&requests.count, &requests.failed, &requests.seconds], timeline);
        accumulate(&mut load.rejected, &requests.rejected, timeline);
        if takes_queries {
            load.failures_query.clone_from(&requests.failures_query);
            load.rejections_query.clone_from(&requests.rejections_query);
            load.durations_query.clone_from(&requests.durations_query);
        }
    };
    // The p95 of several operations is unknown; that of the busiest stands for it.
    let busiest = node.operations.iter().map(|(_, load)| load.count.iter().sum()).fold(0.0, f64::max);
    let is_busiest = requests.count.iter().sum::<f64>() >= busiest;
    if is_busiest {
        node.p95_seconds = timeline.values(&requests.p95_seconds);
    }
    add(&mut node.requests, is_busiest);
    if !requests.operation.is_empty() {
        let mut load = Load::default();
        add(&mut load, true);
        node.operations.push((requests.operation.clone(), load));
    }
}

fn add_edge(system: &mut System<'_>, directory: &Directory<'_>, calls: &Calls) -> Option<()> {
    let client = system.add_node(&calls.client)?;
    let is_address = calls.is_unanswered && calls.kind == PeerKind::Service;
    let is_proxy = system.nodes[client].role == Role::Proxy;
    let known = system
        .service_at(&calls.server)
        .or_else(|| directory.find(system, &calls.server).filter(|_| is_proxy));
    let server = known
        .filter(|_| is_address)
        .or_else(|| schemas::add_peer(system, &calls.client, calls.kind, &calls.server))?;
    let id = system.add_edge(client, server, calls.kind)?;
    let is_answered = !calls.is_unanswered && system.nodes[server].is_instrumented();
    system.nodes[client].is_in_graph |= !is_proxy;
    system.nodes[server].is_in_graph |= is_answered && !is_proxy;
    let (edge, timeline) = (&mut system.edges[id], &system.timeline);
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
