//! Fills the system from the counts that metrics keep.

use super::{Load, System, accumulate};
use crate::observations::{Aggregates, Calls, PeerKind, Requests};
use crate::timeline::Timeline;

pub fn add(system: &mut System<'_>, aggregates: &Aggregates) {
    for requests in &aggregates.requests {
        add_requests(system, requests);
    }
    for node in system.nodes.iter_mut().filter(|node| node.operations.len() == 1) {
        node.operations.clear();
    }
    for calls in &aggregates.calls {
        add_calls(system, calls);
    }
}

fn add_to(load: &mut Load, [count, failed, seconds]: [&[f64]; 3], timeline: &Timeline) {
    accumulate(&mut load.count, count, timeline);
    accumulate(&mut load.failed, failed, timeline);
    if seconds.iter().any(|value| *value > 0.0) {
        accumulate(&mut load.seconds, seconds, timeline);
    }
}

fn add_requests(system: &mut System<'_>, requests: &Requests) {
    let Some(id) = system.add_node(&requests.service) else { return };
    let (node, timeline) = (&mut system.nodes[id], &system.timeline);
    let series = [&*requests.count, &*requests.failed, &*requests.seconds];
    // The p95 of several operations is unknown; that of the busiest stands for it.
    let busiest = node.operations.iter().map(|(_, load)| load.count.iter().sum()).fold(0.0, f64::max);
    if requests.count.iter().sum::<f64>() >= busiest {
        node.p95_seconds = timeline.values(&requests.p95_seconds);
    }
    add_to(&mut node.requests, series, timeline);
    if !requests.operation.is_empty() {
        let mut load = Load::default();
        add_to(&mut load, series, timeline);
        node.operations.push((requests.operation.clone(), load));
    }
}

fn add_calls(system: &mut System<'_>, calls: &Calls) -> Option<()> {
    let client = system.add_node(&calls.client)?;
    let known =
        system.service_at(&calls.server).filter(|_| calls.is_unanswered && calls.kind == PeerKind::Service);
    let server = known.or_else(|| system.add_node(&calls.server))?;
    let id = system.add_edge(client, server, calls.kind)?;
    let is_answered = !calls.is_unanswered && system.nodes[server].is_instrumented();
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
