//! Follows a symptom along the call graph to the node that accounts for most of it.
//!
//! Failures and latency are followed down to the callees, and changes of traffic up to the callers. For
//! example, if `frontend` has 100 more failures than usual and 90 of them come from calls to `checkout`,
//! `failed_requests` moves to that edge. `failed_calls` then enters `checkout` if its own requests failed
//! too, and the walk repeats there. Each step compares the symptom's episode with its baseline, so a problem
//! at another time explains nothing.
//!
//! The walk terminates, because each cycle among the methods of [`Walk`] passes through [`Walk::enter`],
//! which admits a node only once.

use crate::change::Episode;
use crate::describe::{describe, load_of};
use crate::distinction::distinction;
use crate::observations::PeerKind;
use crate::report::Kind;
use crate::symptom::{Subject, Symptom};
use crate::system::{Edge, Load, Role, System};
use crate::thresholds::blame::{
    COMPARED_CALLS_MIN, CONTINUING_SHARE_MIN, DELAY_DIVISOR, LOST_SHARE_MIN, MOST, MUCH, MULTIPLE_MIN,
    RETRIED_SHARE_MIN, SILENT_SHARE_MAX, SLOWER_FACTOR, SUCCESSES_FACTOR_MAX, TIMEOUT_FACTOR,
    TIMEOUT_SECONDS_MIN, UNAFFECTED_DIVISOR, WRONG_ADDRESS_SHARE_MIN,
};
use crate::timeline::{largest, ratio};

/// The result of a walk: the cause, its kind of problem, and the series that shows the problem.
struct Verdict {
    cause: usize,
    kind: Kind,
    subject: Subject,
    sign: Kind,
}

struct Walk<'a> {
    system: &'a System<'a>,
    episode: &'a Episode,
    /// The nodes visited so far.
    path: Vec<usize>,
    /// Nodes that are not blamed, but that also fit the evidence.
    candidates: Vec<usize>,
}

/// Sets the cause of a symptom. If the problem shows in a different series at the cause, returns a symptom for that series and the same
/// episode.
pub fn follow(system: &System<'_>, symptom: &mut Symptom) -> Option<Symptom> {
    let mut walk =
        Walk { system, episode: &symptom.episode, path: vec![symptom.node], candidates: Vec::new() };
    let load = load_of(system, symptom.subject)?;
    let verdict = match (symptom.subject, symptom.sign) {
        (Subject::Requests(node, _), Kind::Errors) => walk.failed_requests(node, symptom.subject, load),
        (Subject::Requests(node, _), Kind::Latency) => walk.slow_requests(node, symptom.subject, load),
        (Subject::Requests(node, _), Kind::TrafficDrop) => walk.fewer_requests(node),
        (Subject::Requests(node, _), Kind::TrafficSurge) => walk.more_requests(node),
        (Subject::Calls(edge), Kind::Errors) => walk.failed_calls(edge),
        (Subject::Calls(edge), Kind::Latency) => walk.peer(edge, Kind::Latency),
        (Subject::Calls(edge), Kind::Network) => walk.network(edge),
        (Subject::Calls(edge), Kind::Retries) => walk.multiplied_calls(edge),
        (Subject::Calls(edge), _) => {
            verdict(system.edges[edge].server, symptom.kind, symptom.subject, symptom.sign)
        }
        _ => return None,
    };
    (symptom.path, symptom.candidates) = (walk.path, walk.candidates);
    symptom.path.retain(|node| *node != verdict.cause);
    (symptom.cause, symptom.kind) = (verdict.cause, verdict.kind);
    if (verdict.subject, verdict.sign) == (symptom.subject, symptom.sign) {
        return None;
    }
    let episode = Episode { significance: 0.0, ..symptom.episode.clone() };
    Some(Symptom {
        cause: verdict.cause,
        kind: verdict.kind,
        ..describe(system, verdict.subject, verdict.sign, episode)
    })
}

fn verdict(cause: usize, kind: Kind, subject: Subject, sign: Kind) -> Verdict {
    Verdict { cause, kind, subject, sign }
}

impl<'a> Walk<'a> {
    /// Moves the walk to a node. Returns `None` if the node was already visited or the path is too long.
    fn enter(&mut self, node: usize) -> Option<(Subject, &'a Load)> {
        let is_new = !self.path.contains(&node) && self.path.len() < 64;
        self.path.push(node);
        is_new.then(|| (Subject::Requests(node, None), &self.system.nodes[node].requests))
    }

    fn awaited_calls(&self, node: usize) -> impl Iterator<Item = (usize, &'a Edge)> + use<'a> {
        let system = self.system;
        // The latency and failures of an auxiliary queue edge belong to the broker, which has its own edge.
        let is_in_broker = |edge: &Edge| edge.kind == PeerKind::Queue && edge.is_auxiliary;
        system.outgoing(node).filter(move |(_, edge)| !system.is_asynchronous(edge) && !is_in_broker(edge))
    }

    /// Decides whether `effect`, a node's excess failures or seconds, comes from one of its calls. `parts`
    /// has the contribution of each edge, and `own` that of the node itself; if unknown, it is whatever the
    /// edges do not explain. Returns the edge to follow, or `None` to blame the node. A runner-up with a
    /// large part is noted as a candidate.
    fn choose(
        &mut self,
        node: usize,
        effect: f64,
        own: Option<f64>,
        parts: Vec<(usize, f64)>,
    ) -> Option<usize> {
        let (best, part) = largest(parts.iter().copied()).filter(|(_, part)| *part > 0.0)?;
        let others: f64 = parts.iter().map(|(_, part)| part.max(0.0)).sum();
        let own = own.unwrap_or(effect - others);
        let is_callee = own < MOST * effect && others >= MUCH * effect && part >= own;
        if is_callee && own >= MUCH * effect && !self.system.edges[best].is_auxiliary {
            self.candidates.push(node);
        } else if !is_callee && part >= MUCH * effect && own < (1.0 - MUCH) * effect {
            self.candidates.push(self.system.edges[best].server);
        }
        is_callee.then_some(best)
    }

    fn failed_requests(&mut self, id: usize, subject: Subject, load: &Load) -> Verdict {
        let node = &self.system.nodes[id];
        let episode = self.episode;
        let effect = episode.excess(&load.failed, &load.count);
        let own =
            (!node.own_failed.is_empty()).then(|| episode.excess(&node.own_failed, &node.requests.count));
        let parts = self.awaited_calls(id).map(|(id, edge)| {
            let seen = episode.excess(&edge.calls.failed, &edge.calls.count);
            // Some clients do not mark a call as failed when its server fails. In that case, estimate the
            // failed calls from the rise in the server's failed share.
            let server = &self.system.nodes[edge.server].requests;
            let (usual, share) = episode.levels(&server.failed, &server.count);
            let is_unmarked = own.is_some() && episode.during(&edge.calls.failed) == 0.0;
            (id, if is_unmarked { (share - usual) * episode.during(&edge.calls.count) } else { seen })
        });
        match self.choose(id, effect, own, parts.collect()) {
            Some(edge) => self.failed_calls(edge),
            None => verdict(id, Kind::Errors, subject, Kind::Errors),
        }
    }

    /// Finds the cause of the failed calls on the edge `id`. In this order, the calls may not have reached
    /// the server, the server may have failed them, or they may have timed out. Otherwise the server is
    /// blamed, with the client as a candidate.
    fn failed_calls(&mut self, id: usize) -> Verdict {
        let edge = &self.system.edges[id];
        let episode = self.episode;
        let server = &self.system.nodes[edge.server];
        let subject = Subject::Calls(id);
        if !server.is_instrumented() {
            return self.peer(id, Kind::Errors);
        }
        let effect = episode.excess(&edge.calls.failed, &edge.calls.count);
        if effect > 0.0 && self.lost_calls(edge) >= MOST * effect {
            return verdict(edge.server, Kind::Unreachable, subject, Kind::Unreachable);
        }
        if episode.excess(&server.requests.failed, &server.requests.count) >= MUCH * effect
            && let Some((subject, load)) = self.enter(edge.server)
        {
            return self.failed_requests(edge.server, subject, load);
        }
        let (usual, mean) = episode.levels(&edge.calls.seconds, &edge.calls.count);
        if mean > TIMEOUT_FACTOR * usual
            && mean - usual >= TIMEOUT_SECONDS_MIN
            && !episode.baseline.is_empty()
        {
            if self.is_multiplied_more_than_slow(edge) && !self.is_retried(edge) {
                return verdict(edge.client, Kind::Retries, subject, Kind::Retries);
            }
            // The client gave up on calls that the server completed.
            return self.delayed_calls(id);
        }
        self.candidates.push(edge.client);
        verdict(edge.server, Kind::Errors, subject, Kind::Errors)
    }

    /// Returns the number of failed calls that never reached the server, in excess of the usual number. It is 0 for a server that only
    /// sends metrics, because nothing shows whether a call arrived.
    fn lost_calls(&self, edge: &Edge) -> f64 {
        let is_traced = self
            .system
            .incoming(edge.server)
            .any(|(_, edge)| edge.gaps.count.iter().any(|count| *count > 0.0));
        if is_traced { self.episode.excess(&edge.lost, &edge.calls.count) } else { 0.0 }
    }

    fn slow_requests(&mut self, id: usize, subject: Subject, load: &Load) -> Verdict {
        let node = &self.system.nodes[id];
        let episode = self.episode;
        let added = |seconds: &[f64]| episode.excess(seconds, &node.requests.count);
        let own = (!node.own_seconds.is_empty()).then(|| added(&node.own_seconds));
        let parts = self.awaited_calls(id).map(|(id, edge)| {
            // More calls count only if each request makes more; otherwise the mix of requests has changed.
            let is_multiplied = self.multiple(edge) >= MULTIPLE_MIN;
            (
                id,
                if is_multiplied {
                    added(&edge.calls.seconds)
                } else {
                    episode.excess(&edge.calls.seconds, &edge.calls.count)
                },
            )
        });
        let parts = parts.collect();
        match self.choose(id, episode.excess(&load.seconds, &load.count), own, parts) {
            Some(edge) => self.slow_calls(edge),
            None => verdict(id, Kind::Latency, subject, Kind::Latency),
        }
    }

    /// Returns the factor by which the calls per request have grown. It is 1 for an auxiliary edge, whose calling requests are unknown.
    fn multiple(&self, edge: &Edge) -> f64 {
        if edge.is_auxiliary {
            return 1.0;
        }
        let requests = self.system.requests_behind(edge);
        let (usual, calls) = self.episode.levels(&edge.calls.count, requests);
        ratio(calls, usual)
    }

    fn is_multiplied_more_than_slow(&self, edge: &Edge) -> bool {
        let (usual, mean) = self.episode.levels(&edge.calls.seconds, &edge.calls.count);
        self.multiple(edge) >= MULTIPLE_MIN.max(ratio(mean, usual))
    }

    /// Whether the additional calls only replace failed ones.
    fn is_retried(&self, edge: &Edge) -> bool {
        let (usual, share) = self.episode.levels(&edge.calls.failed, &edge.calls.count);
        share - usual > RETRIED_SHARE_MIN && self.multiple(edge) * (1.0 - share) < SUCCESSES_FACTOR_MAX
    }

    /// Finds the cause of the latency that an edge adds to its client's requests, which comes either from more calls or from
    /// slower calls.
    fn slow_calls(&mut self, id: usize) -> Verdict {
        if self.is_multiplied_more_than_slow(&self.system.edges[id]) {
            self.multiplied_calls(id)
        } else {
            self.delayed_calls(id)
        }
    }

    /// Follows the increase in the duration of each call to its cause.
    fn delayed_calls(&mut self, id: usize) -> Verdict {
        let edge = &self.system.edges[id];
        let episode = self.episode;
        let (usual, mean) = episode.levels(&edge.calls.seconds, &edge.calls.count);
        if !self.system.nodes[edge.server].is_instrumented() {
            return self.peer(id, Kind::Latency);
        }
        if self.lost_calls(edge) >= MUCH * episode.during(&edge.calls.count) {
            return verdict(edge.server, Kind::Unreachable, Subject::Calls(id), Kind::Unreachable);
        }
        if self.added_gap(edge) >= MOST * (mean - usual) {
            return self.network(id);
        }
        match self.enter(edge.server) {
            Some((subject, load)) => {
                let found = self.slow_requests(edge.server, subject, load);
                // The mean over all of the server's requests can hide that this client's requests are slow.
                let (usual, mean) = episode.levels(&load.seconds, &load.count);
                if found.subject == subject && mean < SLOWER_FACTOR * usual {
                    Verdict { subject: Subject::Calls(id), ..found }
                } else {
                    found
                }
            }
            None => verdict(edge.server, Kind::Latency, Subject::Calls(id), Kind::Latency),
        }
    }

    /// Increase of the time that each call spends outside its server, in seconds. For a server without spans, the whole call
    /// counts as outside.
    fn added_gap(&self, edge: &Edge) -> f64 {
        let load = if self.system.nodes[edge.server].is_instrumented() { &edge.gaps } else { &edge.calls };
        let (usual, gap) = self.episode.levels(&load.seconds, &load.count);
        gap - usual
    }

    /// Number of the node's edges that are delayed by about `added` seconds, minus half the number of its edges that are not
    /// delayed.
    fn delayed_edges(&self, node: usize, added: f64) -> f64 {
        let edges = self.system.incoming(node).chain(self.system.outgoing(node)).map(|(_, edge)| edge);
        let used =
            edges.filter(|edge| edge.kind != PeerKind::Queue && self.episode.during(&edge.calls.count) > 0.0);
        used.map(|edge| if self.added_gap(edge) >= added / DELAY_DIVISOR { 1.0 } else { -0.5 }).sum()
    }

    /// A delayed pod shows on all its edges, so the end with more delayed edges is blamed. On a tie, the server is blamed.
    fn network(&mut self, id: usize) -> Verdict {
        let edge = &self.system.edges[id];
        let added = self.added_gap(edge);
        let client = self.delayed_edges(edge.client, added);
        let server = self.delayed_edges(edge.server, added);
        if client == server {
            self.candidates.push(edge.client);
        }
        verdict(
            if client > server { edge.client } else { edge.server },
            Kind::Network,
            Subject::Calls(id),
            Kind::Network,
        )
    }

    /// Whether a client has begun to call something that has never answered it. In the service graph, calls to a service that has
    /// disappeared look the same, because they are counted under its address, so that case is excluded there.
    fn is_wrong_address(&self, edge: &Edge) -> bool {
        let system = self.system;
        let episode = self.episode;
        let is_gone = |(_, other): (usize, &Edge)| {
            system.nodes[other.server].is_instrumented()
                && self.factor(&other.calls.count) < CONTINUING_SHARE_MIN
        };
        let is_of_graph =
            edge.callers.is_empty() && !edge.is_auxiliary && system.nodes[edge.client].role != Role::Proxy;
        system.is_new(edge, episode)
            && system.nodes[edge.server].incoming.len() == 1
            && episode.levels(&edge.calls.failed, &edge.calls.count).1 >= WRONG_ADDRESS_SHARE_MIN
            && (!is_of_graph || !system.outgoing(edge.client).any(is_gone))
    }

    /// Blames a database or an outside host, unless only this client or some of its instances have the problem.
    fn peer(&mut self, id: usize, sign: Kind) -> Verdict {
        let edge = &self.system.edges[id];
        let episode = self.episode;
        let subject = Subject::Calls(id);
        let rise = |edge: &Edge| {
            let sums = if sign == Kind::Errors { &edge.calls.failed } else { &edge.calls.seconds };
            let (usual, level) = episode.levels(sums, &edge.calls.count);
            level - usual
        };
        let is_delayed = |(_, other): (usize, &Edge)| {
            other.kind != PeerKind::Queue && self.added_gap(other) >= rise(edge) / DELAY_DIVISOR
        };
        if sign == Kind::Latency && self.system.incoming(edge.client).any(is_delayed) {
            return verdict(edge.client, Kind::Network, subject, sign);
        }
        // A status of 4xx says that the call is wrong, for example because a key has expired.
        let excess = |counts: &[f64]| episode.excess(counts, &edge.calls.count);
        let is_rejected = excess(&edge.calls.rejected) > MOST * excess(&edge.calls.failed).max(0.0);
        if sign == Kind::Errors && (is_rejected || self.is_wrong_address(edge)) {
            self.candidates.push(edge.server);
            return verdict(edge.client, sign, subject, sign);
        }
        let is_used = |(other, edge): &(usize, &Edge)| {
            *other != id && episode.during(&edge.calls.count) >= COMPARED_CALLS_MIN
        };
        let others = self.system.incoming(edge.server).filter(is_used).map(|(_, other)| rise(other));
        // The client is to blame if the peer's other clients are unaffected. Without other clients, it is to
        // blame if an attribute of its processes, such as the version, sets the bad calls apart.
        let is_clients = match others.reduce(f64::max) {
            Some(most) => most < rise(edge) / UNAFFECTED_DIVISOR,
            None => distinction(self.system, subject, sign, episode).is_some_and(|one| one.is_of_source),
        };
        if is_clients {
            self.candidates.push(edge.server);
            return verdict(edge.client, sign, subject, sign);
        }
        verdict(edge.server, sign, subject, sign)
    }

    /// Finds the cause of additional calls. Retries that only replace failed calls are the server's problem. If more calls succeed too, the
    /// client is sending too many.
    fn multiplied_calls(&mut self, id: usize) -> Verdict {
        let edge = &self.system.edges[id];
        if self.is_retried(edge) {
            return self.failed_calls(id);
        }
        verdict(edge.client, Kind::Retries, Subject::Calls(id), Kind::Retries)
    }

    /// The incoming edge that accounts for most of a node's change of traffic, with the factor by which its calls changed.
    fn source_of_change(&self, node: usize) -> Option<(usize, f64)> {
        let change = |counts: &[f64]| self.episode.rates(counts).1 - self.episode.rates(counts).0;
        let effect = change(&self.system.nodes[node].requests.count);
        let parts =
            || self.system.incoming(node).map(|(id, edge)| (id, change(&edge.calls.count) * effect.signum()));
        let (best, _) =
            largest(parts()).filter(|_| parts().map(|part| part.1).sum::<f64>() >= MOST * effect.abs())?;
        Some((best, self.factor(&self.system.edges[best].calls.count)))
    }

    /// The ratio of the rate of `counts` in the episode to its rate in the baseline.
    fn factor(&self, counts: &[f64]) -> f64 {
        let (usual, rate) = self.episode.rates(counts);
        rate / usual.max(1e-9)
    }

    /// Follows a drop in a node's traffic up to its callers. If no caller accounts for it, the node is
    /// blamed. If the caller's own traffic has dropped too, the walk continues there. Otherwise the caller
    /// has stopped making the calls, unless it still sends them and the node no longer answers.
    fn fewer_requests(&mut self, node: usize) -> Verdict {
        let system = self.system;
        let episode = self.episode;
        let subject = Subject::Requests(node, None);
        let Some((id, factor)) = self.source_of_change(node) else {
            let (usual, rate) = episode.rates(&system.nodes[node].requests.count);
            let lost = largest(system.incoming(node).map(|(id, edge)| (id, episode.rates(&edge.lost).1)));
            return match lost {
                Some((id, lost)) if lost >= LOST_SHARE_MIN * (usual - rate) => {
                    verdict(node, Kind::Unreachable, Subject::Calls(id), Kind::Unreachable)
                }
                _ if rate <= SILENT_SHARE_MAX * usual => {
                    verdict(node, Kind::Silence, subject, Kind::TrafficDrop)
                }
                _ => verdict(node, Kind::TrafficDrop, subject, Kind::TrafficDrop),
            };
        };
        let edge = &system.edges[id];
        // The caller counts as affected if its traffic fell by at least half the share by which these calls
        // fell.
        let is_caller_down = self.factor(&system.nodes[edge.client].requests.count) <= (1.0 + factor) / 2.0;
        if is_caller_down && self.enter(edge.client).is_some() {
            return self.fewer_requests(edge.client);
        }
        // Calls to a stopped consumer or a silent server get no answer, so they may be counted under an address instead of the service.
        let usual = episode.rates(&edge.calls.count).0;
        let still_sends = system.outgoing(edge.client).any(|(_, other)| {
            let (before, during) = episode.rates(&other.calls.count);
            let is_queue = other.kind == PeerKind::Queue && during >= before * CONTINUING_SHARE_MIN;
            let is_like = other.kind == edge.kind && !system.nodes[other.server].is_instrumented();
            is_like && if is_queue { during } else { during - before } >= MOST * usual * (1.0 - factor)
        });
        match edge.kind {
            PeerKind::Queue if still_sends => verdict(node, Kind::QueueLag, subject, Kind::TrafficDrop),
            _ if still_sends => verdict(node, Kind::Silence, subject, Kind::TrafficDrop),
            _ => {
                self.candidates.push(node);
                verdict(edge.client, Kind::MissingOperation, Subject::Calls(id), Kind::TrafficDrop)
            }
        }
    }

    /// Follows a surge in a node's traffic up to its callers, as long as their traffic has grown too. A
    /// caller that makes more calls per request, or whose calls fail more often, is examined for retries.
    fn more_requests(&mut self, node: usize) -> Verdict {
        let here = verdict(node, Kind::TrafficSurge, Subject::Requests(node, None), Kind::TrafficSurge);
        let Some((id, factor)) = self.source_of_change(node) else { return here };
        let edge = &self.system.edges[id];
        if self.factor(&self.system.nodes[edge.client].requests.count) >= factor.sqrt() {
            return if self.enter(edge.client).is_some() { self.more_requests(edge.client) } else { here };
        }
        let (usual, share) = self.episode.levels(&edge.calls.failed, &edge.calls.count);
        if (self.multiple(edge) >= MULTIPLE_MIN || share - usual > RETRIED_SHARE_MIN)
            && edge.kind != PeerKind::Queue
        {
            self.multiplied_calls(id)
        } else {
            here
        }
    }
}
