//! Fills the system from spans. If the spans are only a sample, the series come from aggregates, and spans serve only as examples.

mod calls;
mod ids;
mod load;

use super::{Load, REJECTIONS_FACTOR, System, accumulate};
use crate::change::{Noise, Test};
use crate::timeline::{Timeline, ratio};
use crate::traces::union_length;
use calls::Call;
use ids::{NodeId, OperationId, SpanId};
use load::Event;
use std::collections::{BTreeMap, HashMap};

/// Maximum number of operations per service that get their own series. The others count only in the service's total.
const OPERATIONS_MAX: usize = 20;
/// Minimum number of requests for an operation to get its own series.
const OPERATION_REQUESTS_MIN: usize = 20;

/// The node of the service that sent each span.
struct Owners(Vec<Option<NodeId>>);

/// A call for which a request had to wait.
#[derive(Clone, Copy)]
struct Wait {
    request: SpanId,
    /// The node that handled the request.
    caller: NodeId,
    call: SpanId,
    answer: Option<SpanId>,
}

/// Adds the requests and calls of all spans. `is_complete` says that the spans are more than a sample.
pub fn add(system: &mut System<'_>, is_complete: bool) {
    let owners = Owners::add_nodes(system);
    for (node, requests) in requests_by_node(system, &owners) {
        if is_complete {
            add_requests(system, node, &requests);
        } else {
            add_example_requests(system, node, &requests);
        }
    }
    let mut calls = calls::find(system, &owners);
    calls.sort_by_key(|call| call.edge);
    for of_edge in calls.chunk_by(|a, b| a.edge == b.edge) {
        let edge = of_edge[0].edge;
        if is_complete {
            calls::add_series(system, edge, of_edge);
        } else {
            system[edge].calls.spans = of_edge.iter().filter_map(Call::span).map(SpanId::index).collect();
        }
    }
    if is_complete {
        add_own_parts(system, &calls);
    }
}

impl Owners {
    /// Adds a node for the service of each span.
    fn add_nodes(system: &mut System<'_>) -> Self {
        let spans = system.traces.spans;
        let mut owners = vec![None; spans.len()];
        // Spans of one operation have the same service, so its name is looked up only once.
        let mut by_operation: HashMap<OperationId, Option<NodeId>> = HashMap::new();
        for span in SpanId::all(&system.traces) {
            let service = &spans[span.index()].source.service;
            let owner = by_operation.entry(span.operation(&system.traces));
            owners[span.index()] = *owner.or_insert_with(|| system.add_node(service).map(NodeId));
        }
        Self(owners)
    }

    /// Returns `None` if the service was left out.
    fn of(&self, span: SpanId) -> Option<NodeId> {
        self.0[span.index()]
    }
}

/// The requests of each node, in the order of [`load::sort`].
fn requests_by_node(system: &System<'_>, owners: &Owners) -> BTreeMap<NodeId, Vec<Event>> {
    let traces = &system.traces;
    let mut requests: BTreeMap<NodeId, Vec<Event>> = BTreeMap::new();
    for span in SpanId::all(traces) {
        if let Some(node) = owners.of(span).filter(|_| span.is_request(traces)) {
            requests.entry(node).or_default().push(Event::of_span(traces, span));
        }
    }
    requests.values_mut().for_each(|events| load::sort(events, traces));
    requests
}

/// Sets the series of a node, and those of its busiest operations if it has several.
fn add_requests(system: &mut System<'_>, node: NodeId, requests: &[Event]) {
    system[node].requests = load::of_events(system, requests);
    let mut operations: Vec<&[Event]> = load::by_operation(requests).collect();
    if operations.len() > 1 {
        operations.retain(|events| events.len() >= OPERATION_REQUESTS_MIN);
        operations.sort_by_key(|events| std::cmp::Reverse(events.len()));
        let named =
            |events: &&[Event]| (system.traces[events[0].span].name.clone(), load::of_events(system, events));
        system[node].operations = operations.iter().take(OPERATIONS_MAX).map(named).collect();
    }
}

/// Lists sampled requests as examples for the series that a node has from aggregates.
fn add_example_requests(system: &mut System<'_>, node: NodeId, requests: &[Event]) {
    let spans = system.traces.spans;
    let indexes = |events: &[Event]| events.iter().map(|event| event.span.index()).collect::<Vec<_>>();
    let operations: Vec<&[Event]> = load::by_operation(requests).collect();
    system[node].requests.spans = indexes(requests);
    estimate_rejections(system, node);
    for (name, load) in &mut system[node].operations {
        let examples = operations.iter().find(|events| spans[events[0].span.index()].name == *name);
        load.spans = examples.copied().map(indexes).unwrap_or_default();
    }
}

/// Estimates a node's 4xx responses from sampled spans, because span metrics have no HTTP status. If most of
/// the latest sampled requests were rejected, that share is applied to all requests in those steps and later,
/// even without an onset. Otherwise rejections count only if the sample shows a significant rise.
fn estimate_rejections(system: &mut System<'_>, node: NodeId) {
    let traces = &system.traces;
    let load = &mut system.nodes[node.0].requests;
    if load.queries.rejections.is_some() {
        return;
    }
    let mut sample =
        Vec::from_iter(load.spans.iter().map(|at| (traces.steps[*at], traces.spans[*at].is_rejected)));
    sample.sort_unstable();
    let share = |step: &[(usize, bool)]| step.iter().filter(|one| one.1).count() as f64 / step.len() as f64;
    let steps = sample.chunk_by(|a, b| a.0 == b.0).rev().take_while(|step| share(step) > 0.5);
    let latest = Vec::from_iter(steps.flatten().copied());
    if latest.len() >= OPERATION_REQUESTS_MIN {
        let share = share(&latest);
        let since = latest[latest.len() - 1].0;
        load.rejected.iter_mut().zip(&load.count).skip(since).for_each(|(own, all)| *own = share * all);
    } else {
        estimate_rises(&system.timeline, &sample, load);
    }
}

/// Sets the rejections of `load` if their share rises in `sample`. Each item of `sample` is the step of a
/// request, and whether it was rejected.
fn estimate_rises(timeline: &Timeline, sample: &[(usize, bool)], load: &mut Load) {
    let [mut rejected, mut seen] = [timeline.zeros(), timeline.zeros()];
    for (step, is_rejected) in sample {
        rejected[*step] += f64::from(*is_rejected);
        seen[*step] += 1.0;
    }
    let episodes = Test::new(Noise::Binomial, &rejected, &seen, REJECTIONS_FACTOR, timeline).episodes();
    let Some(first) = episodes.iter().min_by_key(|one| one.steps.start) else { return };
    let usual = first.levels(&rejected, &seen).0;
    let is_raised = |step: usize| episodes.iter().any(|one| one.steps.contains(&step));
    let share = |step| if is_raised(step) { ratio(rejected[step], seen[step]) } else { usual };
    let accepted = |step: usize| load.count.get(step).map_or(0.0, |count| count * (1.0 - share(step)));
    for (step, (own, all)) in load.rejected.iter_mut().zip(&load.count).enumerate() {
        let is_sampled = |at: &usize| seen[*at] > 0.0;
        let nearest =
            [(0..=step).rfind(is_sampled), (step..seen.len()).find(is_sampled)].into_iter().flatten();
        // Between samples, assume a constant number of accepted requests. Assuming a constant share would make a scanner's pauses look like
        // lost traffic.
        *own = if nearest.clone().any(is_raised) {
            (all - nearest.map(accepted).fold(0.0, f64::max)).max(0.0)
        } else {
            usual * all
        };
    }
}

/// Sets the own time and the own failures of each service: the totals, less the part that its calls account for.
fn add_own_parts(system: &mut System<'_>, calls: &[Call]) {
    for node in system.nodes.iter_mut().filter(|node| !node.requests.spans.is_empty()) {
        accumulate(&mut node.own_seconds, &node.requests.seconds, &system.timeline);
        accumulate(&mut node.own_failed, &node.requests.failed, &system.timeline);
    }
    let mut waits: Vec<Wait> = calls.iter().filter_map(|call| Wait::of(system, call)).collect();
    waits.sort_unstable_by_key(|wait| (wait.request, wait.caller));
    let mut intervals_ns = Vec::new();
    for of_request in waits.chunk_by(|a, b| a.request == b.request) {
        let traces = &system.traces;
        let Wait { request, caller, .. } = of_request[0];
        let call_spans = of_request.iter().map(|wait| &traces[wait.call]);
        intervals_ns.clear();
        intervals_ns
            .extend(call_spans.map(|call| (call.start_ns, call.start_ns.saturating_add(call.duration_ns))));
        // Parallel calls overlap, so the waiting time is the length of the union of their intervals.
        let waited_seconds = request.seconds(traces).min(union_length(&mut intervals_ns) as f64 / 1e9);
        let is_failed_by_call =
            traces[request].is_failed && of_request.iter().any(|wait| wait.has_failed(system));
        let step = request.step(traces);
        let weight = request.weight(traces);
        system[caller].own_seconds[step] -= weight * waited_seconds;
        if is_failed_by_call {
            system[caller].own_failed[step] -= weight;
        }
    }
}

impl Wait {
    /// Returns `None` if no known request has waited for `call`.
    fn of(system: &System<'_>, call: &Call) -> Option<Self> {
        let edge = &system[call.edge];
        if system.is_asynchronous(edge) {
            return None;
        }
        let request = call.calling_request(&system.traces)?;
        Some(Self { request, caller: NodeId(edge.client), call: call.span()?, answer: call.server })
    }

    fn has_failed(&self, system: &System<'_>) -> bool {
        let is_failed = |span: SpanId| system.traces[span].is_failed;
        is_failed(self.call) || self.answer.is_some_and(is_failed)
    }
}
