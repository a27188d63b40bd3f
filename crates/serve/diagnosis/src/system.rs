//! The services and the calls between them, as series. Detectors read this, whether it comes from spans or from aggregates.

mod aggregates;
mod spans;

use crate::observations::{Name, Observations, PeerKind, Selectors, Series, Span};
use crate::timeline::{Timeline, first_step};
use crate::traces::Traces;
use std::collections::{BTreeMap, VecDeque};

/// The node that stands for the whole system. Its name is empty.
pub const WHOLE: usize = 0;
/// Services, databases and hosts beyond this number are left out.
const NODES_MAX: usize = 3_000;
/// Edges beyond this number are left out.
const EDGES_MAX: usize = 10_000;

/// Requests or calls. A series that is unknown is empty. After detection, `day_before` may append one step to the others.
#[derive(Clone, Debug, Default)]
pub struct Load {
    pub count: Series,
    pub failed: Series,
    pub seconds: Series,
    /// Number of those that took much longer than their operation did at first. Only spans tell it.
    pub slow: Series,
    /// All of its spans, or a sample.
    pub spans: Vec<usize>,
}

impl Load {
    /// The [unit](Traces::unit) of its counts.
    pub fn unit(&self, traces: &Traces<'_>) -> f64 {
        traces.unit(self.spans.iter().copied()).unwrap_or(1.0)
    }

    /// The unit of its failures, which a tail sampler keeps more often than the other spans.
    pub fn unit_of_failures(&self, traces: &Traces<'_>) -> f64 {
        let failed = self.spans.iter().copied().filter(|span| traces.spans[*span].is_failed);
        traces.unit(failed).unwrap_or_else(|| self.unit(traces))
    }
}

/// A service, database, queue or outside host.
#[derive(Clone, Debug, Default)]
pub struct Node {
    pub name: Name,
    pub requests: Load,
    /// The busiest operations. It is empty if there is only one.
    pub operations: Vec<(Name, Load)>,
    /// Time of the requests in which no call was open. Only spans tell it.
    pub own_seconds: Series,
    /// Failed requests without a failed call. Only spans tell it.
    pub own_failed: Series,
    /// Only aggregates tell it.
    pub p95_seconds: Series,
    pub lines: Series,
    pub error_lines: Series,
    /// Indexes of edges.
    pub incoming: Vec<usize>,
    pub outgoing: Vec<usize>,
}

impl Node {
    /// Whether the node reports its requests itself. Others are known only from their callers.
    pub fn is_instrumented(&self) -> bool {
        !self.requests.count.is_empty()
    }
}

/// The calls from one node to another.
#[derive(Clone, Debug, Default)]
pub struct Edge {
    pub client: usize,
    pub server: usize,
    pub kind: PeerKind,
    /// All calls, as the client saw them.
    pub calls: Load,
    /// The answered calls, with the client's duration minus the server's; for a queue, with the time that messages waited.
    pub gaps: Load,
    /// Failed calls of which the server has no span.
    pub lost: Series,
    /// Requests of the client that made such calls. Only spans tell it.
    pub callers: Series,
}

pub struct System<'a> {
    pub timeline: Timeline,
    pub traces: Traces<'a>,
    pub nodes: Vec<Node>,
    pub edges: Vec<Edge>,
    /// Whether nodes or edges were left out.
    pub is_truncated: bool,
    pub selectors: &'a BTreeMap<Name, Selectors>,
    node_ids: BTreeMap<Name, usize>,
    edge_ids: BTreeMap<(usize, usize, bool), usize>,
}

impl<'a> System<'a> {
    pub fn new(observations: &'a Observations, timeline: Timeline) -> Self {
        let mut system = Self {
            timeline,
            traces: Traces::new(&observations.spans, &timeline),
            nodes: vec![Node::default()],
            edges: Vec::new(),
            is_truncated: false,
            selectors: &observations.selectors,
            node_ids: BTreeMap::new(),
            edge_ids: BTreeMap::new(),
        };
        if let Some(aggregates) = &observations.aggregates {
            aggregates::add(&mut system, aggregates);
        }
        let is_counted = |span: &Span| {
            system.node_id(&span.source.service).is_some_and(|id| system.nodes[id].is_instrumented())
        };
        let is_sample = observations
            .aggregates
            .as_ref()
            .is_some_and(|counts| counts.requests.is_empty() || observations.spans.iter().any(is_counted));
        spans::add(&mut system, !is_sample);
        for volume in &observations.logs {
            let Some(id) = system.add_node(&volume.service) else { continue };
            accumulate(&mut system.nodes[id].lines, &volume.lines, &timeline);
            accumulate(&mut system.nodes[id].error_lines, &volume.errors, &timeline);
        }
        let measured = observations
            .measures
            .iter()
            .map(|one| if one.service.is_empty() { &one.instance } else { &one.service });
        for name in observations.messages.iter().map(|message| &message.service).chain(measured) {
            system.add_node(name);
        }
        let mut whole = Node::default();
        for node in &system.nodes {
            accumulate(&mut whole.requests.count, &node.requests.count, &timeline);
            accumulate(&mut whole.lines, &node.lines, &timeline);
        }
        system.nodes[WHOLE] = whole;
        system
    }

    pub fn node_id(&self, name: &str) -> Option<usize> {
        self.node_ids.get(name).copied()
    }

    pub fn name(&self, node: usize) -> &str {
        &self.nodes[node].name
    }

    /// All nodes but [`WHOLE`], ordered by name.
    pub fn services(&self) -> impl Iterator<Item = (usize, &Node)> {
        self.node_ids.values().map(|id| (*id, &self.nodes[*id]))
    }

    /// The counts of the requests that make the calls of `edge`; those of all requests of its client if they are not known.
    pub fn requests_behind<'s>(&'s self, edge: &'s Edge) -> &'s [f64] {
        if edge.callers.is_empty() { &self.nodes[edge.client].requests.count } else { &edge.callers }
    }

    pub fn incoming(&self, node: usize) -> impl Iterator<Item = (usize, &Edge)> {
        self.nodes[node].incoming.iter().map(|id| (*id, &self.edges[*id]))
    }

    pub fn outgoing(&self, node: usize) -> impl Iterator<Item = (usize, &Edge)> {
        self.nodes[node].outgoing.iter().map(|id| (*id, &self.edges[*id]))
    }

    /// Whether the client of an edge does not wait for its server.
    pub fn is_asynchronous(&self, edge: &Edge) -> bool {
        edge.kind == PeerKind::Queue && self.nodes[edge.server].is_instrumented()
    }

    /// The first step with requests or logs.
    pub fn first_step(&self) -> usize {
        first_step(&self.nodes[WHOLE].requests.count).min(first_step(&self.nodes[WHOLE].lines))
    }

    /// For each node, whether calls lead to it from `start`.
    pub fn downstream(&self, start: usize) -> Vec<bool> {
        let mut is_reached = vec![false; self.nodes.len()];
        let mut queue = VecDeque::from([start]);
        while let Some(node) = queue.pop_front() {
            for (_, edge) in self.outgoing(node) {
                if !std::mem::replace(&mut is_reached[edge.server], true) {
                    queue.push_back(edge.server);
                }
            }
        }
        is_reached
    }

    /// The service behind an address such as `billing.shop.svc:8080`.
    fn service_at(&self, address: &str) -> Option<usize> {
        let host = address.split([':', '.']).next().unwrap_or(address);
        let is_internal = address.matches('.').count() < 2 || address.contains(".svc");
        let id = self.node_id(address).or_else(|| self.node_id(host).filter(|_| is_internal));
        id.filter(|id| self.nodes[*id].is_instrumented())
    }

    fn add_node(&mut self, name: &Name) -> Option<usize> {
        if let Some(id) = self.node_id(name) {
            return Some(id);
        }
        self.is_truncated |= self.nodes.len() > NODES_MAX;
        if name.is_empty() || self.nodes.len() > NODES_MAX {
            return None;
        }
        self.node_ids.insert(name.clone(), self.nodes.len());
        self.nodes.push(Node { name: name.clone(), ..Node::default() });
        Some(self.nodes.len() - 1)
    }

    fn add_edge(&mut self, client: usize, server: usize, kind: PeerKind) -> Option<usize> {
        let key = (client, server, kind == PeerKind::Queue);
        if let Some(id) = self.edge_ids.get(&key) {
            return Some(*id);
        }
        let id = self.edges.len();
        self.is_truncated |= id >= EDGES_MAX;
        if client == server || id >= EDGES_MAX {
            return None;
        }
        self.edge_ids.insert(key, id);
        self.nodes[client].outgoing.push(id);
        self.nodes[server].incoming.push(id);
        self.edges.push(Edge { client, server, kind, ..Edge::default() });
        Some(id)
    }
}

/// Adds counts to a series, which gets the length of the grid.
fn accumulate(sums: &mut Series, counts: &[f64], timeline: &Timeline) {
    sums.resize(timeline.steps, 0.0);
    Timeline::add(sums, counts);
}
