//! Finds the service behind a proxy or an address by comparing request counts: the service counts the same
//! requests as its caller.
//!
//! `mismatch` measures how much two series of counts differ, and `only_best` accepts a candidate only if it
//! clearly beats the others. For a proxy, `passed_requests` first looks for one service that receives all of
//! its requests. If there is none, it matches the proxy's routes one by one.

use super::{Load, Node, Role, System, accumulate};
use crate::observations::{Name, PeerKind};
use crate::thresholds::upstreams::{
    AGREEING_REQUESTS_MIN, BETTER_FIT_FACTOR, BLOCK_SECONDS, MISMATCH_SHARE_MAX,
};
use crate::timeline::{Timeline, first_step, quantile};

/// Returns how much two counts of the same requests typically differ, from 0 (equal) to 1 (at the tolerance),
/// or `None` if they count different requests. The counts only need to agree in most blocks, because an
/// outage makes them differ.
///
/// The counts are summed in blocks of `BLOCK_SECONDS`. The tolerance of a block is the square root of the
/// requests sent, or `MISMATCH_SHARE_MAX` of them if that is more. For example, 100 sent and 95 received give
/// 5 / 10 = 0.5. The result is the median over the blocks in which both sides have requests.
fn mismatch(timeline: &Timeline, sent: &[f64], received: &[f64]) -> Option<f64> {
    let first = first_step(sent).max(first_step(received));
    let length = timeline.steps_in(BLOCK_SECONDS);
    let blocks = |counts: &[f64]| {
        let settled = counts.get(first..timeline.settled).unwrap_or_default();
        Vec::from_iter(settled.chunks(length).map(|block| block.iter().sum::<f64>()))
    };
    let pairs =
        Vec::from_iter(blocks(sent).into_iter().zip(blocks(received)).filter(|(a, b)| *a > 0.0 && *b > 0.0));
    let of_block = |(a, b): &(f64, f64)| (a - b).abs() / a.sqrt().max(MISMATCH_SHARE_MAX * a);
    let agreeing: f64 = pairs.iter().filter(|pair| of_block(pair) <= 1.0).map(|pair| pair.0).sum();
    let median = quantile(&mut Vec::from_iter(pairs.iter().map(of_block)), 0.5);
    (median <= 1.0 && agreeing >= AGREEING_REQUESTS_MIN).then_some(median)
}

/// The constant segments of the path in an operation such as `GET /products/{id}`.
fn segments(operation: &str) -> Vec<&str> {
    let is_constant = |segment: &&str| segment.starts_with(char::is_alphanumeric);
    operation.split('/').skip(1).filter(is_constant).collect()
}

/// Whether a service's route may be the same as a proxy's route. The proxy can remove a prefix, so
/// `/api/users` there matches `/users` in the service.
fn is_same_route(of_proxy: &str, of_service: &str) -> bool {
    let [outer, inner] = [of_proxy, of_service].map(segments);
    of_service.contains('/') && outer.ends_with(&inner) && outer.is_empty() == inner.is_empty()
}

fn has_routes(node: &Node) -> bool {
    node.operations.iter().any(|(name, _)| name.contains('/'))
}

/// The services that `client` may call.
fn callees<'s>(system: &'s System<'_>, client: usize) -> impl Iterator<Item = (usize, &'s Node)> {
    let is_server = |node: &Node| node.is_instrumented() && node.role == Role::Service;
    system
        .services()
        .filter(move |(id, node)| *id != client && is_server(node) && !system.are_apart(*id, client))
}

/// Chooses among `(item, rank, mismatch)` candidates: the highest rank wins, and then the lowest mismatch.
/// Returns `None` if the runner-up has the same rank and at most `BETTER_FIT_FACTOR` times the winner's
/// mismatch.
fn only_best<T, R: Ord>(items: impl Iterator<Item = (T, R, f64)>) -> Option<T> {
    let mut all = Vec::from_iter(items);
    all.sort_by(|a, b| a.1.cmp(&b.1).then(b.2.total_cmp(&a.2)));
    let (best, rank, mismatch) = all.pop()?;
    all.last().is_none_or(|next| next.1 < rank || next.2 > BETTER_FIT_FACTOR * mismatch).then_some(best)
}

/// Returns the only service whose request counts match the `calls` of `client`.
pub fn receiver_of(system: &System<'_>, client: usize, calls: &[f64]) -> Option<usize> {
    only_best(
        callees(system, client).filter_map(|(id, node)| {
            Some((id, (), mismatch(&system.timeline, calls, &node.requests.count)?))
        }),
    )
}

/// Links each proxy whose log names no upstream to the services whose routes and request counts match the proxy's.
pub fn link_proxies(system: &mut System<'_>) {
    let is_unlinked =
        |node: &Node| node.role == Role::Proxy && node.is_instrumented() && node.outgoing.is_empty();
    for proxy in Vec::from_iter(system.services().filter(|(_, node)| is_unlinked(node)).map(|(id, _)| id)) {
        for (server, calls) in passed_requests(system, proxy) {
            let Some(id) = system.add_edge(proxy, server, PeerKind::Service) else { continue };
            let edge = &mut system.edges[id];
            let timeline = &system.timeline;
            edge.is_auxiliary = true;
            accumulate(&mut edge.calls.count, &calls.count, timeline);
            accumulate(&mut edge.calls.failed, &calls.failed, timeline);
            accumulate(&mut edge.calls.seconds, &calls.seconds, timeline);
        }
    }
}

/// Returns the requests that a proxy forwards to each service. Their failures and durations are the ones that the service measured, so any
/// remainder is attributed to the proxy.
fn passed_requests(system: &System<'_>, proxy: usize) -> Vec<(usize, Load)> {
    let own = &system.nodes[proxy];
    let mismatch = |sent: &Load, received: &Load| mismatch(&system.timeline, &sent.count, &received.count);
    let passed = |sent: &Load, received: &Load| {
        let failed = received.failed.clone();
        let seconds = received.seconds.clone();
        Load { count: sent.count.clone(), failed, seconds, ..Load::default() }
    };
    let shares_route = |node: &Node| {
        own.operations
            .iter()
            .any(|outer| node.operations.iter().any(|inner| is_same_route(&outer.0, &inner.0)))
    };
    // A service further down the call chain can have the same request counts. It already has a caller, so
    // services without callers rank first, followed by those that share a route with the proxy.
    let fit = |(id, node): (usize, &Node)| {
        let mismatch = mismatch(&own.requests, &node.requests)?;
        let shares_route = shares_route(node);
        (shares_route || !has_routes(node) || !has_routes(own)).then_some((
            id,
            (node.incoming.is_empty(), shares_route),
            mismatch,
        ))
    };
    if let Some(id) = only_best(callees(system, proxy).filter_map(fit)) {
        return vec![(id, passed(&own.requests, &system.nodes[id].requests))];
    }
    // No single service matches, so each route is matched separately. Services without callers rank first
    // again, and then the operation with the most constant path segments.
    let of_route = |(route, sent): &(Name, Load)| {
        let operations = callees(system, proxy)
            .flat_map(|(id, node)| node.operations.iter().map(move |one| (id, node, one)));
        let fitting = operations.filter(|(.., (name, _))| is_same_route(route, name)).filter_map(
            |(id, node, (name, received))| {
                Some((
                    (id, received),
                    (node.incoming.is_empty(), segments(name).len()),
                    mismatch(sent, received)?,
                ))
            },
        );
        only_best(fitting).map(|(id, received)| (id, passed(sent, received)))
    };
    own.operations.iter().filter_map(of_route).collect()
}
