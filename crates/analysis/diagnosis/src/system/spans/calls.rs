//! Finds the calls between nodes in spans, and fills the series of their edges.
//!
//! `find` first collects the answered calls, in which a request span has a parent, and remembers which
//! service answers each kind of call. An unanswered call is then assigned to that service, so that calls to a
//! service that is down stay on their usual edge.

use super::Owners;
use super::ids::{EdgeId, NodeId, OperationId, SpanId};
use super::load::{self, Event};
use crate::observations::{PeerKind, SpanKind};
use crate::system::System;
use crate::traces::Traces;
use std::collections::HashMap;

/// A call along an edge. It has at least one of the two spans.
pub struct Call {
    pub edge: EdgeId,
    /// The span of the caller, if it has recorded the call.
    client: Option<SpanId>,
    /// The span of the callee, if it has answered.
    pub server: Option<SpanId>,
}

/// The properties by which calls count as alike, and thus probably go to the same service.
#[derive(PartialEq, Eq, Hash)]
enum Likeness<'a> {
    /// Calls of one node that name the same peer.
    Peer { name: &'a str, caller: Option<NodeId> },
    /// Calls without a peer that have the same operation, as do their parents.
    Position { operation: OperationId, parent: Option<OperationId> },
}

struct Finder<'s, 'a> {
    system: &'s mut System<'a>,
    owners: &'s Owners,
    /// The service that answered each kind of call; `None` if several services did.
    usual_servers: HashMap<Likeness<'a>, Option<NodeId>>,
}

impl Call {
    /// The span that gives the call its time and its outcome.
    pub fn span(&self) -> Option<SpanId> {
        self.client.or(self.server)
    }

    /// The request of the caller for which the call was made.
    pub fn calling_request(&self, traces: &Traces<'_>) -> Option<SpanId> {
        let at_caller = self.client.or_else(|| self.server?.parent(traces))?;
        at_caller.request(traces)
    }
}

/// Returns the calls of all spans, and adds their edges and peers to the system.
pub fn find(system: &mut System<'_>, owners: &Owners) -> Vec<Call> {
    let mut finder = Finder { system, owners, usual_servers: HashMap::new() };
    // Answered calls come first, because they show where the others went.
    let mut calls: Vec<Call> =
        SpanId::all(&finder.system.traces).filter_map(|span| finder.answered_call(span)).collect();
    for span in SpanId::all(&finder.system.traces) {
        if ends_at_peer(&finder.system.traces, span) {
            calls.extend(finder.unanswered_call(span));
        }
    }
    calls
}

/// Whether a span is a call that no other span answers or continues, or a message to a named queue.
fn ends_at_peer(traces: &Traces<'_>, span: SpanId) -> bool {
    let is_published = traces[span].kind == SpanKind::Producer && traces[span].peer.is_some();
    let continues_call = |child: SpanId| child.is_request(traces) || child.is_call(traces);
    span.is_call(traces) && (is_published || !span.children(traces).any(continues_call))
}

impl<'a> Finder<'_, 'a> {
    /// The call that `span` answers, if it is a request with a parent.
    fn answered_call(&mut self, span: SpanId) -> Option<Call> {
        let traces = &self.system.traces;
        let parent = span.parent(traces).filter(|_| span.is_request(traces))?;
        let caller = self.owners.of(parent)?;
        let callee = self.owners.of(span)?;
        let is_queued = traces[span].kind == SpanKind::Consumer || traces[parent].kind == SpanKind::Producer;
        let client = parent.is_call(traces).then_some(parent);
        if client.is_some() && !is_queued {
            let usual = self.usual_servers.entry(self.likeness(parent)).or_insert(Some(callee));
            if *usual != Some(callee) {
                *usual = None;
            }
        }
        let kind = if is_queued { PeerKind::Queue } else { PeerKind::Service };
        Some(Call { edge: self.add_edge(caller, callee, kind)?, client, server: Some(span) })
    }

    /// Returns the call for a `span` that no other span answers. It is assigned to the service that answered
    /// similar calls, or else to the peer that it names.
    fn unanswered_call(&mut self, span: SpanId) -> Option<Call> {
        let usual = self.usual_servers.get(&self.likeness(span)).copied().flatten();
        let system = &mut *self.system;
        let spans = system.traces.spans;
        let (kind, callee) = match &spans[span.index()].peer {
            Some((PeerKind::Service, peer)) => {
                let named = || system.service_at(peer).or_else(|| system.add_node(peer)).map(NodeId);
                (PeerKind::Service, usual.or_else(named))
            }
            Some((kind, peer)) => (*kind, system.add_node(peer).map(NodeId)),
            None => (PeerKind::Service, usual),
        };
        let edge = self.add_edge(self.owners.of(span)?, callee?, kind)?;
        let traces = &self.system.traces;
        let is_sent_to_broker =
            span.children(traces).any(|child| matches!(traces[child].peer, Some((PeerKind::Database, _))));
        self.system[edge].is_auxiliary |= kind == PeerKind::Queue && is_sent_to_broker;
        Some(Call { edge, client: Some(span), server: None })
    }

    fn likeness(&self, call: SpanId) -> Likeness<'a> {
        let traces = &self.system.traces;
        match &traces.spans[call.index()].peer {
            Some((_, name)) => Likeness::Peer { name, caller: self.owners.of(call) },
            None => Likeness::Position {
                operation: call.operation(traces),
                parent: call.parent(traces).map(|parent| parent.operation(traces)),
            },
        }
    }

    fn add_edge(&mut self, caller: NodeId, callee: NodeId, kind: PeerKind) -> Option<EdgeId> {
        self.system.add_edge(caller.0, callee.0, kind).map(EdgeId)
    }
}

/// Sets the series of an edge from all its calls.
pub fn add_series(system: &mut System<'_>, edge: EdgeId, calls: &[Call]) {
    let traces = &system.traces;
    let mut durations = Vec::new();
    let mut gaps = Vec::new();
    let mut lost = system.timeline.zeros();
    for call in calls {
        let Some(span) = call.span() else { continue };
        durations.push(Event::of_span(traces, span));
        match call.server {
            Some(server) if system[edge].kind == PeerKind::Queue => gaps.push(queue_wait(traces, server)),
            Some(server) => gaps.push(network_time(traces, span, server)),
            None => lost[span.step(traces)] += span.weight(traces) * f64::from(traces[span].is_failed),
        }
    }
    load::sort(&mut durations, traces);
    load::sort(&mut gaps, traces);
    system[edge].calls = load::of_events(system, &durations);
    system[edge].gaps = load::of_events(system, &gaps);
    system[edge].callers = count_calling_requests(system, calls);
    system[edge].lost = lost;
}

/// The time for which a message waited for its consumer. Clock skew shifts it, but by a constant.
fn queue_wait(traces: &Traces<'_>, consumer: SpanId) -> Event {
    let sent_ns = consumer.parent(traces).map_or(0, |producer| traces[producer].start_ns);
    let waited_ns = traces[consumer].start_ns.saturating_sub(sent_ns).max(0);
    Event::gap(consumer, waited_ns as f64 / 1e9)
}

/// The duration of a call, less that of its answer. Each duration comes from one clock, so skew does not change their difference.
fn network_time(traces: &Traces<'_>, call: SpanId, answer: SpanId) -> Event {
    Event::gap(call, (call.seconds(traces) - answer.seconds(traces)).max(0.0))
}

/// Counts, for each step, the requests that made at least one of `calls`. A call without a known request counts as one request.
fn count_calling_requests(system: &System<'_>, calls: &[Call]) -> Vec<f64> {
    let traces = &system.traces;
    let origin = |call: &Call| call.calling_request(traces).or(call.client);
    let mut requests: Vec<SpanId> = calls.iter().filter_map(origin).collect();
    requests.sort_unstable();
    requests.dedup();
    let mut counts = system.timeline.zeros();
    for request in requests {
        counts[request.step(traces)] += request.weight(traces);
    }
    counts
}
