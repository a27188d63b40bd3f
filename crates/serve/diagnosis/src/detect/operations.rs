//! Operations that vanish from the traces that had them. A request that returns early, or whose exception is caught, shows nothing else.

use crate::change::{Episode, Noise, SIGNIFICANCE_MIN, Test};
use crate::observations::SpanKind;
use crate::queries;
use crate::report::{Kind, Unit};
use crate::symptom::{Symptom, chart};
use crate::system::System;
use crate::timeline::ratios;
use crate::traces::Traces;
use crate::wording::{amount, window};

/// Spans that an operation needs before its continuations are judged.
const SPANS_MIN: usize = 12;
/// Continuations of one operation that are judged.
const CONTINUATIONS_MAX: usize = 32;
/// Share of spans that may usually lack a continuation.
const USUAL_SHARE_MAX: f64 = 0.3;
/// Least rise of that share, and the share from which it is an incident.
const MISSING_SHARES: (f64, f64) = (0.2, 0.4);

/// Time for which an operation must be missing before that is an incident.
const LASTING_SECONDS_MIN: f64 = 60.0;

pub fn detect(system: &System<'_>, symptoms: &mut Vec<Symptom>) {
    let traces = &system.traces;
    let is_judged = |span: &usize| {
        !traces.spans[*span].is_failed
            && !traces.is_call(*span)
            && traces.steps[*span] < system.timeline.settled
    };
    let mut parents: Vec<(usize, usize)> =
        traces.order.iter().copied().filter(is_judged).map(|span| (traces.operations[span], span)).collect();
    parents.sort_unstable();
    let (mut links, mut next) = (Vec::new(), Vec::new());
    for parents in parents.chunk_by(|a, b| a.0 == b.0).filter(|parents| parents.len() >= SPANS_MIN) {
        links.clear();
        for &(_, parent) in parents {
            next.clear();
            continuations(traces, parent, &mut next);
            links.extend(next.iter().map(|child| (traces.operations[*child], parent, *child)));
        }
        links.sort_unstable();
        links.dedup_by_key(|link| (link.0, link.1));
        let mut groups: Vec<_> =
            links.chunk_by(|a, b| a.0 == b.0).filter(|links| links.len() >= SPANS_MIN).collect();
        groups.sort_by_key(|links| std::cmp::Reverse(links.len()));
        let mut counts = system.timeline.zeros();
        parents.iter().for_each(|(_, span)| counts[traces.steps[*span]] += 1.0);
        for links in groups.into_iter().take(CONTINUATIONS_MAX).filter(|links| links.len() < parents.len()) {
            let mut missing = counts.clone();
            links.iter().for_each(|link| missing[traces.steps[link.1]] -= 1.0);
            let test = Test::new(Noise::Binomial, &missing, &counts, 4.0, &system.timeline);
            for mut episode in (Test { difference: MISSING_SHARES.0, ..test }).episodes() {
                let lacks = |span: &usize| links.binary_search_by_key(span, |link| link.1).is_err();
                let spans = parents
                    .iter()
                    .map(|parent| parent.1)
                    .filter(|span| episode.steps.contains(&traces.steps[*span]));
                episode.significance *= traces.independence(spans.clone().filter(lacks));
                let trace_ids =
                    spans.filter(lacks).take(200).map(|span| traces.spans[span].trace_id).collect();
                let found = describe(system, (links[0].1, links[0].2), [&missing, &counts], episode);
                symptoms.extend(found.map(|symptom| Symptom { trace_ids, ..symptom }));
            }
        }
    }
}

/// The children of a span. A call counts also as the request that it leads to, because calls often share a name such as `POST`.
fn continuations(traces: &Traces<'_>, parent: usize, next: &mut Vec<usize>) {
    for &child in traces.children(parent) {
        next.push(child);
        if traces.spans[child].kind == SpanKind::Client {
            next.extend(traces.children(child).iter().filter(|span| traces.is_request(**span)));
        }
    }
}

fn describe(
    system: &System<'_>,
    link: (usize, usize),
    [missing, counts]: [&[f64]; 2],
    episode: Episode,
) -> Option<Symptom> {
    let (parent, child) = (&system.traces.spans[link.0], &system.traces.spans[link.1]);
    let (usual, share) = episode.levels(missing, counts);
    let (service, timeline) = (&parent.source.service, &system.timeline);
    let node = system.node_id(service).filter(|_| usual <= USUAL_SHARE_MAX)?;
    // An operation that vanishes together with as many error logs was the handling of those errors.
    let (errors_before, errors) = episode.rates(&system.nodes[node].error_lines);
    let events = episode.excess(missing, counts);
    let is_improvement =
        2.0 * errors < errors_before && (errors_before - errors) * episode.steps.len() as f64 >= events / 3.0;
    if is_improvement || episode.significance < SIGNIFICANCE_MIN {
        return None;
    }
    let callee = system.node_id(&child.source.service).filter(|callee| *callee != node);
    let step = match callee {
        Some(callee) => format!("the call of {} ({})", system.name(callee), child.name),
        None => format!("the operation {}", child.name),
    };
    let text = format!(
        "{service} ({}) left out {step} in {} of its traces {}, up from {}",
        parent.name,
        amount(share, Unit::Share),
        window(timeline, &episode.steps),
        amount(usual, Unit::Share)
    );
    let title = format!("Traces of {} without {}", parent.name, child.name);
    let chart = chart(timeline, title, Unit::Share, ratios(missing, counts), Some(usual));
    Some(Symptom {
        is_harmful: share - usual >= MISSING_SHARES.1
            && !episode.is_recurring
            && timeline.seconds_of(&episode.steps) >= LASTING_SECONDS_MIN,
        severity: (share - usual) / 2.0,
        events,
        candidates: callee.into_iter().collect(),
        query: Some(queries::spans(service, &queries::named(&parent.name))),
        ..Symptom::new(node, Kind::MissingOperation, episode, text, chart)
    })
}
