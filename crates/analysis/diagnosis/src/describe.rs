//! Sentences, charts, queries and examples for symptoms of requests and calls.

use crate::change::Episode;
use crate::observations::{OTHER_OPERATIONS, Queries, SpanKind};
use crate::queries;
use crate::report::{Kind, Language, Query, Unit};
use crate::symptom::{Subject, Symptom, chart};
use crate::system::{Load, System, WHOLE};
use crate::timeline::ratios;
use crate::wording::{amount, duration, number, window};
use std::collections::BTreeSet;

/// Maximum number of traces kept for each symptom.
const TRACES_MAX: usize = 200;

/// The requests or calls of a subject.
pub fn load_of<'a>(system: &'a System<'_>, subject: Subject) -> Option<&'a Load> {
    match subject {
        Subject::Requests(node, None) => Some(&system.nodes[node].requests),
        Subject::Requests(node, Some(index)) => Some(&system.nodes[node].operations[index].1),
        Subject::Calls(edge) => Some(&system.edges[edge].calls),
        _ => None,
    }
}

/// Splits a subject's spans within an episode into those that show `sign` and those that do not.
pub fn split(
    system: &System<'_>,
    subject: Subject,
    sign: Kind,
    episode: &Episode,
) -> (Vec<usize>, Vec<usize>) {
    let (Some(load), traces) = (load_of(system, subject), &system.traces) else { return Default::default() };
    let limit = slow_limit(load, episode);
    let spans = load.spans.iter().filter(|span| episode.steps.contains(&traces.steps[**span]));
    spans.partition(|span| match sign {
        Kind::Errors | Kind::Unreachable => traces.spans[**span].is_failed,
        Kind::Latency | Kind::Network => traces.seconds(**span) > limit,
        _ => true,
    })
}

/// Returns a duration that separates the slow requests from the usual ones: three quarters of the way from
/// the usual mean to the episode's mean. The slow requests lie above the episode's mean, because the others
/// pull it down.
fn slow_limit(load: &Load, episode: &Episode) -> f64 {
    let (usual, mean) = episode.levels(&load.seconds, &load.count);
    (usual + 3.0 * mean) / 4.0
}

/// Builds a symptom that describes how a subject changed with respect to `sign`. It starts out as harmless, with its own node as the cause.
pub fn describe(system: &System<'_>, subject: Subject, sign: Kind, episode: Episode) -> Symptom {
    let (node, sums, weights) = figure(system, subject, sign);
    let (usual, level) = episode.levels(sums, &weights);
    let (clause, title, unit) = words(system, node, subject, sign, level);
    let timeline = &system.timeline;
    let when = window(timeline, &episode.steps);
    let mut comparison = match usual {
        _ if episode.baseline.is_empty() => ", for as long as there is data".to_owned(),
        0.0 if unit == Unit::Share => ", up from none".to_owned(),
        _ => format!(", {} from {}", if level >= usual { "up" } else { "down" }, amount(usual, unit)),
    };
    if episode.is_against_day_before() {
        comparison += " at the same time a day before";
    }
    // `rejecting` is set if more than half of the failures are 4xx responses, which need another text and
    // query.
    let rejecting =
        load_of(system, subject).filter(|_| sign == Kind::Errors && matches!(subject, Subject::Requests(..)));
    let rejecting = rejecting.filter(|load| 2.0 * episode.during(&load.rejected) > episode.during(sums));
    if rejecting.is_some() {
        comparison += "; client errors (4xx) took the place of successful responses";
    }
    let text = if level <= 0.0 && matches!(sign, Kind::TrafficDrop | Kind::Silence) {
        let rate = number(usual);
        let span = duration(timeline.seconds_of(&episode.steps));
        let what = match subject {
            Subject::Calls(edge) => {
                format!("calls from {} to {}", system.name(node), system.name(system.edges[edge].server))
            }
            _ => format!("requests of {}", system.name(node)),
        };
        format!("No {what} were recorded for {span}, down from {rate}/s")
    } else {
        format!("{clause} {when}{comparison}")
    };
    let baseline = (!episode.baseline.is_empty()).then_some(usual);
    let chart = chart(timeline, title, unit, ratios(sums, &weights), baseline);
    let (examples, _) = split(system, subject, sign, &episode);
    let trace_ids =
        examples.iter().take(TRACES_MAX).map(|span| system.traces.spans[*span].trace_id).collect();
    let query = match rejecting {
        Some(load) if load.spans.is_empty() => load.queries.rejections.clone(),
        Some(_) => Some(queries::spans(system, system.name(node), &queries::rejected())),
        None => query_of(system, subject, sign, &episode, &examples),
    };
    let counted = rejecting.map_or(sums, |load| &load.rejected);
    let is_listing = query.as_ref().is_some_and(|query| query.language != Language::Promql);
    // Convert the count of failures to the number of traces that a search would list: it finds each trace
    // once, and a sampled span stands for several requests.
    let per_span = |load: &Load| {
        let traces = system.traces.independence(examples.iter().copied());
        if examples.is_empty() { 1.0 } else { traces / load.unit_of_failures(&system.traces) }
    };
    let rows = load_of(system, subject).filter(|_| is_listing && sign == Kind::Errors);
    let rows = rows.map(|load| episode.during(counted) * per_span(load));
    let events = episode.excess(sums, &weights).abs();
    Symptom { subject, query, rows, trace_ids, events, ..Symptom::new(node, sign, episode, text, chart) }
}

/// Returns the node, sums and weights of the series that measures `sign` for a subject.
pub fn figure<'a>(system: &'a System<'_>, subject: Subject, sign: Kind) -> (usize, &'a [f64], Vec<f64>) {
    let load = load_of(system, subject).unwrap_or(&system.nodes[WHOLE].requests);
    let node = figure_owner(system, subject);
    let edge = if let Subject::Calls(id) = subject { Some(&system.edges[id]) } else { None };
    match (sign, edge) {
        (Kind::Errors, _) => (node, &load.failed, load.count.clone()),
        (Kind::Latency, _) => (node, &load.seconds, load.count.clone()),
        (Kind::Unreachable, Some(edge)) => (node, &edge.lost, load.count.clone()),
        (Kind::Network | Kind::QueueLag, Some(edge)) => (node, &edge.gaps.seconds, edge.gaps.count.clone()),
        (Kind::Retries, Some(edge)) => (node, &load.count, system.requests_behind(edge).to_vec()),
        _ => (node, &load.count, vec![system.timeline.step_seconds; system.timeline.steps]),
    }
}

/// Returns a clause that states the `level` of a series, the title of its chart, and its unit.
fn words(
    system: &System<'_>,
    node: usize,
    subject: Subject,
    sign: Kind,
    level: f64,
) -> (String, String, Unit) {
    let name = system.name(node);
    let Subject::Calls(edge) = subject else {
        let name = match subject {
            Subject::Requests(_, Some(index)) => {
                format!("{name} ({})", system.nodes[node].operations[index].0)
            }
            _ => name.to_owned(),
        };
        let (verb, rest, title, unit) = match sign {
            Kind::Errors => ("failed in", " of its requests", "Failed requests", Unit::Share),
            Kind::Latency => ("was slow: requests took", " on average", "Mean duration", Unit::Seconds),
            _ => ("handled requests at", "", "Requests", Unit::PerSecond),
        };
        return (format!("{name} {verb} {}{rest}", amount(level, unit)), format!("{title} of {name}"), unit);
    };
    let route = format!("from {name} to {}", system.name(system.edges[edge].server));
    let noun = if sign == Kind::QueueLag { "Messages" } else { "Calls" };
    let (verb, rest, title, unit) = match sign {
        Kind::Errors => ("failed in", " of cases", "Failed calls", Unit::Share),
        Kind::Unreachable => ("did not arrive in", " of cases", "Lost calls", Unit::Share),
        Kind::Latency => ("were slow: they took", " on average", "Mean duration of calls", Unit::Seconds),
        Kind::Network => ("spent", " between client and server", "Network time", Unit::Seconds),
        Kind::QueueLag => ("waited", " on average", "Wait of messages", Unit::Seconds),
        Kind::Retries => ("multiplied to", " for each request", "Calls for each request", Unit::Number),
        _ => ("were made at", "", "Calls", Unit::PerSecond),
    };
    (format!("{noun} {route} {verb} {}{rest}", amount(level, unit)), format!("{title} {route}"), unit)
}

/// The query for the requests or calls that show a sign. `examples` are their spans.
pub fn query_of(
    system: &System<'_>,
    subject: Subject,
    sign: Kind,
    episode: &Episode,
    examples: &[usize],
) -> Option<Query> {
    let load = load_of(system, subject)?;
    let is_failure = matches!(sign, Kind::Errors | Kind::Unreachable);
    // A service that is measured by aggregates comes with its own queries. For the others, build a query over
    // spans.
    if !system.nodes[figure_owner(system, subject)].requests.queries.is_empty() {
        let Queries { failures, durations, .. } = &load.queries;
        return if is_failure {
            failures.as_ref()
        } else {
            durations.as_ref().filter(|_| sign == Kind::Latency)
        }
        .cloned();
    }
    let spans = || examples.iter().map(|span| &system.traces.spans[*span]);
    let condition = match sign {
        Kind::Errors | Kind::Unreachable => queries::failed(spans().any(|span| span.lacks_error_status)),
        Kind::Latency | Kind::Network => queries::slower_than(slow_limit(load, episode)),
        _ => String::new(),
    };
    Some(match subject {
        Subject::Requests(node, operation) => {
            let name = operation.map(|index| &*system.nodes[node].operations[index].0);
            let name = match name {
                Some(OTHER_OPERATIONS) => return None,
                Some(name) => queries::named(name),
                None => queries::NO_CALLS.to_owned(),
            };
            queries::spans(system, system.name(node), &(name + &condition))
        }
        Subject::Calls(id) => {
            let edge = &system.edges[id];
            let client = system.name(edge.client);
            let server = system.name(edge.server);
            if system.nodes[edge.server].is_instrumented() && !is_failure {
                return Some(queries::answers(system, client, &condition, server));
            }
            let names = BTreeSet::from_iter(
                spans().filter(|span| span.kind != SpanKind::Server).map(|span| &*span.name),
            );
            let peers =
                BTreeSet::from_iter(spans().map(|span| span.peer.as_ref().map_or(server, |peer| &peer.1)));
            let callee =
                match queries::any_peer(system, if peers.is_empty() { [server].into() } else { peers }) {
                    Some(peer) if names.len() == 1 => peer + &queries::any_name(&names),
                    Some(peer) => peer,
                    None => queries::any_name(&names),
                };
            queries::spans(
                system,
                client,
                &format!(" && (kind = client || kind = producer){callee}{condition}"),
            )
        }
        _ => return None,
    })
}

/// The node that handles the requests, or makes the calls.
fn figure_owner(system: &System<'_>, subject: Subject) -> usize {
    match subject {
        Subject::Requests(node, _) => node,
        Subject::Calls(edge) => system.edges[edge].client,
        _ => WHOLE,
    }
}
