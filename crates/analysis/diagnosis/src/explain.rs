//! Explains one symptom by another where the call graph cannot be followed: overload, and the side effects of
//! failures.
//!
//! `reassign` links each symptom to the strongest other symptom that explains it (`Rules::explains`), without
//! forming a cycle. Every symptom then takes the cause at the root of its chain. For example, new error logs
//! in a caller are attributed to the callee whose failures reach that caller at the same time.

use crate::report::{Kind, Unit};
use crate::symptom::{Standing, Subject, Symptom};
use crate::system::{Role, System, WHOLE};
use crate::thresholds::explain::{
    ERRORS_PER_FAILURE_MAX, OVERLOAD_FACTOR, SERVING_SHARE_MIN, SLACK_SECONDS, SURGE_FACTOR,
    TIMEOUT_SEVERITY_MIN,
};
use crate::timeline::ratio;
use std::collections::BTreeMap;

struct Rules<'a> {
    system: &'a System<'a>,
    /// `SLACK_SECONDS` in steps.
    slack: usize,
    /// Caches which nodes can be reached by calls from a node.
    downstream: BTreeMap<usize, Vec<bool>>,
    /// Caches whether a node received more calls, keyed by the node and the bounds of an episode.
    loads: BTreeMap<(usize, usize, usize), bool>,
}

/// Gives each explained symptom the cause of the strongest symptom that explains it. Symptoms are sorted by strength.
pub fn reassign(system: &System<'_>, symptoms: &mut [Symptom]) {
    let mut rules = Rules {
        system,
        slack: system.timeline.steps_in(SLACK_SECONDS),
        downstream: BTreeMap::new(),
        loads: BTreeMap::new(),
    };
    let is_load: Vec<bool> =
        symptoms.iter().map(|one| is_more_load(one) && can_overload(system, one)).collect();
    let mut parents: Vec<usize> = (0..symptoms.len()).collect();
    let root = |parents: &[usize], mut index: usize| {
        while parents[index] != index {
            index = parents[index];
        }
        index
    };
    for (index, effect) in symptoms.iter().enumerate().rev() {
        let explains = |other: &usize| {
            let cause = &symptoms[*other];
            cause.cause != effect.cause
                && rules.explains(cause, is_load[*other], effect)
                && root(&parents, *other) != index
        };
        parents[index] = (0..symptoms.len()).find(explains).unwrap_or(index);
    }
    for index in 0..symptoms.len() {
        let cause = symptoms[root(&parents, index)].cause;
        let kind = symptoms[root(&parents, index)].kind;
        symptoms[index].explain_by(cause, kind);
    }
}

fn is_more_load(symptom: &Symptom) -> bool {
    matches!(symptom.kind, Kind::Retries | Kind::TrafficSurge) && symptom.sign == symptom.kind
}

/// Whether a symptom is additional load that originates at its cause. Callers that retry failed calls also produce a surge, but
/// that surge is an effect.
pub fn can_overload(system: &System<'_>, symptom: &Symptom) -> bool {
    let added = |counts: &[f64]| symptom.episode.rates(counts).1 - symptom.episode.rates(counts).0;
    let (usual, rate) = symptom.episode.rates(&system.nodes[symptom.cause].requests.count);
    let from_callers: f64 = system.incoming(symptom.cause).map(|(_, edge)| added(&edge.calls.count)).sum();
    match symptom.kind {
        Kind::TrafficSurge => rate >= SURGE_FACTOR * usual && 2.0 * from_callers < rate - usual,
        kind => kind == Kind::Retries,
    }
}

impl Rules<'_> {
    /// Whether `cause` explains `effect`. `is_load` says that the cause is additional load, which can
    /// overload other nodes.
    ///
    /// The cause must cover more than half of the effect's time, and an old problem cannot explain a new one.
    /// Most rules also require that the effect is blamed on a node which the cause's symptom passes through
    /// (`passes`).
    fn explains(&mut self, cause: &Symptom, is_load: bool, effect: &Symptom) -> bool {
        if !self.lies_mostly_within(effect, cause) || effect.cause == WHOLE || cause.is_old && !effect.is_old
        {
            return false;
        }
        let is_absence = matches!(effect.kind, Kind::Silence | Kind::TrafficDrop | Kind::MissingOperation);
        if cause.cause == WHOLE {
            return is_absence
                || effect.sign == Kind::TrafficDrop
                || effect.kind == Kind::Unreachable && effect.subject == Subject::Other;
        }
        if is_more_load(cause) && !is_absence {
            return is_load && self.overloads(cause, effect);
        }
        let is_side_effect = is_absence
            || matches!(
                effect.kind,
                Kind::NewErrors | Kind::Saturation | Kind::QueueLag | Kind::TrafficSurge
            );
        if effect.standing == Standing::Complaint && effect.node != cause.node
            || self.system.nodes[effect.cause].is_place()
        {
            return false;
        }
        if !is_side_effect {
            // Calls that name no peer and get no answer belong to no edge, so they look like the caller's own failures. A caller
            // whose threads all wait accepts its own requests late, which looks like a slow network.
            return cause.kind == Kind::Unreachable
                && cause.is_harmful
                && matches!(effect.kind, Kind::Errors | Kind::Latency | Kind::Network)
                && cause.episode.steps.start.abs_diff(effect.episode.steps.start) <= self.slack
                && self.system.calls(effect.cause, cause.cause);
        }
        if cause.is_wrong_answer() && effect.kind == Kind::MissingOperation && effect.cause == cause.node {
            return true;
        }
        if is_absence && self.is_held_back(cause, effect) {
            return true;
        }
        let passes = cause.path.contains(&effect.cause) || cause.node == effect.cause;
        match cause.sign {
            Kind::Errors | Kind::Unreachable if cause.subject != Subject::Other => {
                passes
                    && effect.kind != Kind::TrafficSurge
                    && (effect.kind != Kind::NewErrors
                        || cause.events * ERRORS_PER_FAILURE_MAX >= effect.events)
            }
            // Waiting fills pools and queues and ends in timeouts, but it takes no CPU.
            Kind::Latency | Kind::Network => {
                let is_long = cause.severity >= TIMEOUT_SEVERITY_MIN
                    || matches!(effect.kind, Kind::Saturation | Kind::QueueLag);
                passes
                    && cause.is_harmful
                    && is_long
                    && effect.kind != Kind::TrafficSurge
                    && effect.chart.unit != Unit::Cores
            }
            Kind::TrafficDrop => {
                let lacks_callee =
                    effect.sign == Kind::MissingOperation && effect.candidates.contains(&cause.cause);
                // A drop in traffic does not explain a change in what each single request does.
                let is_of_each = effect.subject == Subject::Statement || effect.is_wrong_answer();
                passes && is_absence && !is_of_each || lacks_callee && cause.kind != Kind::MissingOperation
            }
            Kind::QueueLag => false,
            _ => self.disturbs_caller(cause, effect),
        }
    }

    /// Whether over half of the steps of `effect` are in the episode of `cause`, widened by the slack.
    fn lies_mostly_within(&self, effect: &Symptom, cause: &Symptom) -> bool {
        let cause_steps = &cause.episode.steps;
        let effect_steps = &effect.episode.steps;
        let shared_start = cause_steps.start.saturating_sub(self.slack).max(effect_steps.start);
        let shared_end = (cause_steps.end + self.slack).min(effect_steps.end);
        2 * shared_end.saturating_sub(shared_start) > effect_steps.len()
    }

    /// Whether requests are missing downstream because a proxy fails them itself. An upstream that receives no requests at all may be down
    /// instead.
    fn is_held_back(&mut self, cause: &Symptom, effect: &Symptom) -> bool {
        let system = self.system;
        let is_serving = |server: &usize| {
            let (usual, rate) = cause.episode.rates(&system.nodes[*server].requests.count);
            rate > SERVING_SHARE_MIN * usual
        };
        let is_of_proxy =
            cause.sign == Kind::Errors && cause.is_harmful && system.nodes[cause.cause].role == Role::Proxy;
        let mut upstreams = system.outgoing(cause.cause).map(|(_, edge)| edge.server).filter(is_serving);
        is_of_proxy && upstreams.any(|server| server == effect.cause || self.reaches(server, effect.cause))
    }

    /// Whether more calls have overloaded a node further down.
    fn overloads(&mut self, cause: &Symptom, effect: &Symptom) -> bool {
        let system = self.system;
        let server = match cause.subject {
            Subject::Calls(edge) => system.edges[edge].server,
            _ => cause.cause,
        };
        let steps = &cause.episode.steps;
        let is_later = effect.episode.steps.start + self.slack >= steps.start;
        is_later
            && (effect.cause == server || self.reaches(server, effect.cause))
            && *self.loads.entry((effect.cause, steps.start, steps.end)).or_insert_with(|| {
                let calls =
                    system.incoming(effect.cause).map(|(_, edge)| cause.episode.rates(&edge.calls.count));
                let (usual, rate) = calls.fold((0.0, 0.0), |sum, rates| (sum.0 + rates.0, sum.1 + rates.1));
                ratio(rate, usual) >= OVERLOAD_FACTOR
            })
    }

    /// Whether a callee's crashes, error logs or early returns account for the error logs or early returns of
    /// a caller, although no span has failed. Shared example traces decide if there are enough of them, and
    /// otherwise the onset and size do.
    fn disturbs_caller(&mut self, cause: &Symptom, effect: &Symptom) -> bool {
        let is_quiet = |sign| matches!(sign, Kind::NewErrors | Kind::MissingOperation);
        if !matches!(effect.kind, Kind::NewErrors | Kind::MissingOperation) {
            return false;
        }
        if matches!(cause.sign, Kind::Restarts | Kind::OomKills | Kind::Unreachable) {
            return self.system.calls(effect.cause, cause.cause);
        }
        if !is_quiet(cause.sign) || cause.is_minor || !self.reaches(effect.cause, cause.node) {
            return false;
        }
        if effect.last_callee == Some(cause.node) {
            return true;
        }
        let shared = effect.trace_ids.iter().take(50).filter(|id| cause.trace_ids.contains(id)).count();
        // If the lists of example traces are far from complete, they may have no trace in common by chance.
        let is_listed = |one: &Symptom| 2.0 * one.trace_ids.len() as f64 >= one.events;
        if is_quiet(effect.sign) && (is_listed(cause) || shared > 0) && !effect.trace_ids.is_empty() {
            // At least a third of the shorter list of examples must be shared.
            return 3 * shared >= effect.trace_ids.len().min(50).min(cause.trace_ids.len()).max(1);
        }
        let is_together = cause.episode.steps.start.abs_diff(effect.episode.steps.start) <= self.slack;
        // A missing log line is too weak a sign to account for errors elsewhere.
        let is_fit = cause.subject != Subject::Statement
            || effect.subject == Subject::Statement && cause.strength() >= effect.strength();
        is_together
            && is_fit
            && (cause.is_incident() || !effect.is_incident())
            && 2.0 * cause.events >= effect.events
    }

    fn reaches(&mut self, from: usize, to: usize) -> bool {
        self.downstream.entry(from).or_insert_with(|| self.system.downstream(from))[to]
    }
}
