//! The model that detectors read: a graph of services (`Node`) and the calls between them (`Edge`), with one
//! value per time step in each series. It looks the same whether it is built from spans or from aggregated
//! metrics.
//!
//! `System::new` adds the request metrics, logs and measures, assigns roles, adds the calls and spans, and
//! then resolves proxies, hosts and the addresses in error messages. Nodes and edges are referred to by their
//! indexes.

mod addresses;
mod aggregates;
mod aliases;
mod places;
mod roles;
mod spans;
mod upstreams;

pub use addresses::Accusation;
pub use aliases::Aliases;
pub use places::Process;
pub use roles::{Role, is_slow_statement};

use crate::change::{BASELINE_SECONDS_MIN, Episode};
use crate::observations::{
    Deployment, Measure, MeasureKind, Name, Observations, PeerKind, Queries, Series, Span,
};
use crate::thresholds::system::DEPLOYMENT_DELAY_SECONDS_MAX;
pub use crate::thresholds::system::{REJECTIONS_FACTOR, RELEASE_SECONDS};
use crate::timeline::{Timeline, first_step, largest};
use crate::traces::Traces;
use std::collections::{BTreeMap, VecDeque};

/// The node that stands for the whole system. Its name is empty.
pub const WHOLE: usize = 0;
/// Services, databases and hosts beyond this number are left out.
const NODES_MAX: usize = 3_000;
/// Edges beyond this number are left out.
const EDGES_MAX: usize = 10_000;

/// Requests or calls. A series that is unknown is empty. After detection, `baseline` may append one step to the series that are
/// not empty.
#[derive(Clone, Debug, Default)]
pub struct Load {
    pub count: Series,
    pub failed: Series,
    /// Requests with a 4xx status. After they are classified, only those that count in `failed` remain.
    pub rejected: Series,
    /// The requests of scanners, which were taken out of `count`.
    pub strays: Series,
    /// The total duration of the requests in each step.
    pub seconds: Series,
    /// Number of requests or calls that took much longer than their operation did at the start of the data. Only spans provide
    /// it.
    pub slow: Series,
    /// All of its spans, or a sample.
    pub spans: Vec<usize>,
    pub queries: Queries,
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

/// A service, database, queue, outside host, host or zone.
#[derive(Clone, Debug, Default)]
pub struct Node {
    pub name: Name,
    pub role: Role,
    /// The product of a database, such as `postgresql`. It may be empty.
    pub product: Name,
    pub processes: BTreeMap<Name, Process>,
    pub requests: Load,
    /// The busiest operations. It is empty if there is only one.
    pub operations: Vec<(Name, Load)>,
    /// The time that requests spent with no outgoing call open. Only spans provide it.
    pub own_seconds: Series,
    /// Failed requests without a failed call. Only spans provide them.
    pub own_failed: Series,
    /// The p95 duration. Only aggregates provide it.
    pub p95_seconds: Series,
    pub lines: Series,
    /// The lines with an error level, which a query for them finds.
    pub error_lines: Series,
    /// The same without the lines of an access log, so that a failed request counts only once.
    pub error_messages: Series,
    /// Indexes of edges.
    pub incoming: Vec<usize>,
    pub outgoing: Vec<usize>,
    /// Whether a mesh or the service graph has measured calls from or to it.
    is_in_graph: bool,
}

impl Node {
    /// Whether the node reports its requests itself. Others are known only from their callers.
    pub fn is_instrumented(&self) -> bool {
        !self.requests.count.is_empty()
    }

    /// Whether the node reports requests or sends logs.
    pub fn has_data(&self) -> bool {
        self.is_instrumented() || !self.lines.is_empty()
    }

    /// Whether its calls are measured, so that the walk along them has already ruled out its callees.
    pub fn has_known_calls(&self) -> bool {
        self.is_instrumented() && (self.is_in_graph || !self.requests.spans.is_empty())
    }

    pub fn is_place(&self) -> bool {
        matches!(self.role, Role::Host | Role::Zone)
    }

    pub fn runs_in(&self, place: usize) -> bool {
        self.processes.values().any(|process| process.is_in(place))
    }

    pub fn runs_only_in(&self, place: usize) -> bool {
        !self.processes.is_empty() && self.processes.values().all(|process| process.is_in(place))
    }

    /// Whether the node may be an instance of `product`. This is true if either product is unknown.
    pub fn may_be(&self, product: &str) -> bool {
        self.product.is_empty() || product.is_empty() || *self.product == *product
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
    /// The number of client requests that made calls along this edge. Only spans provide it.
    pub callers: Series,
    /// Whether the edge is used only to explain problems of the client's requests, and has no symptoms of its own. This applies to inferred
    /// links, to queues whose broker is also traced, and to client library metrics, which also count calls that no request waits for.
    pub is_auxiliary: bool,
}

pub struct System<'a> {
    pub timeline: Timeline,
    pub traces: Traces<'a>,
    pub nodes: Vec<Node>,
    pub edges: Vec<Edge>,
    /// For each message of the observations, the dependency that it blames.
    pub blamed: Vec<Option<Accusation>>,
    /// The request counts of the busiest service, against which the reach of a problem is measured.
    pub busiest: Series,
    /// The first step with data of any kind, and the first from which logs would have arrived.
    pub first_data: usize,
    pub first_of_logs: usize,
    /// Whether nodes or edges were left out.
    pub is_truncated: bool,
    pub observations: &'a Observations,
    pub aliases: Aliases,
    /// The service that was recognised behind an address, keyed by the calling node and the address.
    receivers: BTreeMap<(usize, Name), usize>,
    node_ids: BTreeMap<Name, usize>,
    /// Edge indexes, keyed by client, server and whether the edge is a queue.
    edge_ids: BTreeMap<(usize, usize, bool), usize>,
}

impl<'a> System<'a> {
    /// Builds the system. An earlier day is given today's `aliases`, so that its edges have the same names.
    pub fn new(observations: &'a Observations, timeline: Timeline, aliases: Aliases) -> Self {
        let mut system = Self {
            timeline,
            traces: Traces::new(&observations.spans, &timeline),
            nodes: vec![Node::default()],
            edges: Vec::new(),
            blamed: Vec::new(),
            busiest: Vec::new(),
            first_data: 0,
            first_of_logs: 0,
            is_truncated: false,
            observations,
            aliases: aliases.with_calls(&observations.spans),
            receivers: BTreeMap::new(),
            node_ids: BTreeMap::new(),
            edge_ids: BTreeMap::new(),
        };
        let aggregates = observations.aggregates.as_ref();
        aggregates::add_requests(&mut system, aggregates.map_or(&[], |all| &all.requests));
        system.add_logs_and_measures(observations);
        roles::assign(&mut system, observations);
        let directory = addresses::Directory::new(&system, observations);
        aggregates::add_calls(&mut system, &directory, aggregates.map_or(&[], |all| &all.calls));
        let is_counted = |span: &Span| {
            system.node_id(&span.source.service).is_some_and(|id| system.nodes[id].is_instrumented())
        };
        // Spans serve only as examples if there are aggregates that count no requests, or that already count
        // a service of the spans.
        let is_sample = observations
            .aggregates
            .as_ref()
            .is_some_and(|counts| counts.requests.is_empty() || observations.spans.iter().any(is_counted));
        spans::add(&mut system, !is_sample);
        roles::correct(&mut system);
        upstreams::link_proxies(&mut system);
        places::add(&mut system, observations);
        addresses::add(&mut system, &directory, &observations.messages);
        system.add_totals(observations);
        system
    }

    fn add_logs_and_measures(&mut self, observations: &Observations) {
        for volume in &observations.logs {
            let Some(id) = self.add_node(&volume.service) else { continue };
            accumulate(&mut self.nodes[id].lines, &volume.lines, &self.timeline);
            accumulate(&mut self.nodes[id].error_lines, &volume.errors, &self.timeline);
            let mut messages = volume.errors.clone();
            for (count, failed) in messages.iter_mut().zip(&volume.failed_requests) {
                *count = (*count - failed).max(0.0);
            }
            accumulate(&mut self.nodes[id].error_messages, &messages, &self.timeline);
        }
        let measured = observations.measures.iter().map(owner_of);
        for name in observations.messages.iter().map(|message| &message.service).chain(measured) {
            self.add_node(name);
        }
    }

    /// Computes the totals of the `WHOLE` node, the busiest service's counts, and the first steps with data
    /// and with logs.
    fn add_totals(&mut self, observations: &Observations) {
        let mut whole = Node::default();
        whole.requests.count = self.timeline.sum(self.nodes.iter().map(|node| &node.requests.count));
        whole.lines = self.timeline.sum(self.nodes.iter().map(|node| &node.lines));
        let counts = self.nodes.iter().map(|node| (&node.requests.count, node.requests.count.iter().sum()));
        self.busiest = largest(counts).map(|(counts, _)| counts.clone()).unwrap_or_default();
        let first_line = first_step(&whole.lines);
        let has_requests = self.nodes.iter().any(|node| node.is_instrumented() && !node.lines.is_empty());
        let is_chatty = |node: &Node| 2.0 * node.error_messages.iter().sum::<f64>() < node.lines.iter().sum();
        let has_steady_logs =
            has_requests || self.nodes.iter().any(|node| node.role == Role::Service && is_chatty(node));
        self.nodes[WHOLE] = whole;
        let gauges = observations.measures.iter().filter(|one| {
            !matches!(one.kind, MeasureKind::Restarts | MeasureKind::OomKills | MeasureKind::Errors)
        });
        let firsts = gauges.filter_map(|one| one.values.iter().position(|value| !value.is_nan()));
        let first = firsts.fold(self.first_step(), usize::min);
        self.first_data = if first < self.timeline.steps { first } else { 0 };
        // Logs may have been collected for a shorter time than metrics.
        self.first_of_logs = if has_steady_logs { first_line } else { self.first_data };
    }

    pub fn node_id(&self, name: &str) -> Option<usize> {
        self.node_ids.get(name).copied()
    }

    pub fn name(&self, node: usize) -> &str {
        &self.nodes[node].name
    }

    /// Whether two nodes are known to run in different clusters or environments.
    pub fn are_apart(&self, a: usize, b: usize) -> bool {
        self.are_names_apart(self.name(a), self.name(b))
    }

    fn are_names_apart(&self, a: &str, b: &str) -> bool {
        let [a, b] = [a, b].map(|name| self.observations.environments.get(name).into_iter().flatten());
        a.zip(b).any(|(a, b)| a != b && !a.is_empty() && !b.is_empty())
    }

    /// The deployments of all services from `seconds` before the step `onset` until just after it, each with its node.
    pub fn deployments(&self, onset: usize, seconds: f64) -> impl Iterator<Item = (usize, &'a Deployment)> {
        let end_ms = self.timeline.start_ms(onset + self.timeline.steps_in(DEPLOYMENT_DELAY_SECONDS_MAX) + 1);
        let times = self.timeline.start_ms(onset) - (seconds * 1e3) as i64..end_ms;
        let all = self.observations.deployments.iter();
        all.filter(move |one| times.contains(&(one.at_ns / 1_000_000)))
            .filter_map(|one| Some((self.node_id(&one.service)?, one)))
    }

    /// All nodes but [`WHOLE`], ordered by name.
    pub fn services(&self) -> impl Iterator<Item = (usize, &Node)> {
        self.node_ids.values().map(|id| (*id, &self.nodes[*id]))
    }

    /// Returns the counts of the requests that make the calls of `edge`. If these are unknown, returns the counts of all the client's
    /// requests.
    pub fn requests_behind<'s>(&'s self, edge: &'s Edge) -> &'s [f64] {
        if edge.callers.is_empty() { &self.nodes[edge.client].requests.count } else { &edge.callers }
    }

    pub fn incoming(&self, node: usize) -> impl Iterator<Item = (usize, &Edge)> {
        self.nodes[node].incoming.iter().map(|id| (*id, &self.edges[*id]))
    }

    pub fn outgoing(&self, node: usize) -> impl Iterator<Item = (usize, &Edge)> {
        self.nodes[node].outgoing.iter().map(|id| (*id, &self.edges[*id]))
    }

    pub fn calls(&self, client: usize, server: usize) -> bool {
        self.outgoing(client).any(|(_, edge)| edge.server == server)
    }

    /// Whether the calls of an edge began long after the client's data did, and not much earlier than `episode`.
    pub fn is_new(&self, edge: &Edge, episode: &Episode) -> bool {
        let first = first_step(&edge.calls.count);
        let slack = self.timeline.steps_in(BASELINE_SECONDS_MIN);
        first > first_step(&self.nodes[edge.client].requests.count) + slack
            && first + slack >= episode.steps.start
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
        let id = self.node_id(address).or_else(|| self.node_id(peer::address::service_label(address)?));
        id.filter(|id| self.nodes[*id].is_instrumented())
    }

    pub fn add_node(&mut self, name: &Name) -> Option<usize> {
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

/// The name of the node that a measure belongs to.
pub fn owner_of(measure: &Measure) -> &Name {
    let is_of_instance = measure.service.is_empty() || measure.is_of_host && !measure.instance.is_empty();
    if is_of_instance { &measure.instance } else { &measure.service }
}

/// Adds `counts` to `sums`, after resizing `sums` to the length of the grid.
fn accumulate(sums: &mut Series, counts: &[f64], timeline: &Timeline) {
    sums.resize(timeline.steps, 0.0);
    Timeline::add(sums, counts);
}
