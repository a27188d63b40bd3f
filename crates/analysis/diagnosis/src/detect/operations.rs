//! Detects operations that vanish from the traces that used to have them. This is the only sign of a request
//! that returns early, or whose exception is caught.
//!
//! For each operation, `detect` collects the operations that follow its successful spans (`continuations`),
//! and runs a change test on the share of spans that lack each one. For example, it reports a `checkout` span
//! that always had a `charge` child, and now lacks it in half of the traces.

use crate::change::{Episode, Noise, SIGNIFICANCE_MIN, Test};
use crate::observations::SpanKind;
use crate::queries;
use crate::report::{Kind, Unit};
use crate::symptom::{Symptom, chart};
use crate::system::System;
use crate::thresholds::operations::{
    LAST_CALLEE_SHARE_MIN, LASTING_SECONDS_MIN, MISSING_FACTOR, MISSING_INCIDENT_SHARE_MIN,
    MISSING_SHARE_MIN, MISSING_SPANS_MIN, SPANS_MIN, USUAL_SHARE_MAX,
};
use crate::timeline::{largest, ratios};
use crate::traces::{DEPTH_MAX, Traces};
use crate::wording::{amount, window};
use std::collections::BTreeMap;

/// Maximum number of continuations (the spans that follow) examined for one operation.
const CONTINUATIONS_MAX: usize = 32;
/// Maximum number of spans that are kept as examples and searched for the last call.
const EXAMPLES_MAX: usize = 200;

pub fn detect(system: &System<'_>, symptoms: &mut Vec<Symptom>) {
    let traces = &system.traces;
    let start = symptoms.len();
    let is_judged = |span: &usize| {
        !traces.spans[*span].is_failed
            && !traces.is_call(*span)
            && traces.steps[*span] < system.timeline.settled
    };
    // Pairs of an operation and a span, sorted so that the spans of each operation are adjacent.
    let mut parents: Vec<(usize, usize)> =
        traces.order.iter().copied().filter(is_judged).map(|span| (traces.operations[span], span)).collect();
    parents.sort_unstable();
    // Each link is the operation of a child, the parent span, and the child span.
    let mut links = Vec::new();
    let mut next = Vec::new();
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
        parents.iter().for_each(|(_, span)| counts[traces.steps[*span]] += traces.weight(*span));
        let unit = traces.unit(parents.iter().map(|parent| parent.1)).unwrap_or(1.0);
        for links in groups.into_iter().take(CONTINUATIONS_MAX).filter(|links| links.len() < parents.len()) {
            let lacks = |span: &usize| links.binary_search_by_key(span, |link| link.1).is_err();
            let mut missing = system.timeline.zeros();
            for span in parents.iter().map(|parent| parent.1).filter(lacks) {
                missing[traces.steps[span]] += traces.weight(span);
            }
            let test = Test::new(Noise::Binomial, &missing, &counts, MISSING_FACTOR, &system.timeline);
            for mut episode in (Test { difference: MISSING_SHARE_MIN, unit, ..test }).episodes() {
                let spans = parents
                    .iter()
                    .map(|parent| parent.1)
                    .filter(|span| episode.steps.contains(&traces.steps[*span]));
                episode.significance *= traces.independence(spans.clone().filter(lacks));
                let examples: Vec<usize> = spans.filter(lacks).take(EXAMPLES_MAX).collect();
                let complete: Vec<usize> = links.iter().take(EXAMPLES_MAX).map(|link| link.1).collect();
                let found = describe(system, (links[0].1, links[0].2), [&missing, &counts], unit, episode);
                symptoms.extend(found.map(|symptom| with_examples(system, symptom, &examples, &complete)));
            }
        }
    }
    blame_common_callees(&mut symptoms[start..]);
}

/// Returns the service that a span called last, skipping any intermediate spans of its own service.
fn last_callee(system: &System<'_>, span: usize) -> Option<usize> {
    let traces = &system.traces;
    let last_child = |span: &usize| {
        traces.children(*span).iter().copied().max_by_key(|child| traces.spans[*child].start_ns)
    };
    let descent = std::iter::successors(Some(span), last_child).take(DEPTH_MAX);
    let mut services = descent.map(|span| &traces.spans[span].source.service);
    system.node_id(services.find(|service| **service != traces.spans[span].source.service)?)
}

/// Adds example traces for the spans that lack an operation. Also records the callee after which those spans end while the `complete` spans
/// continue.
fn with_examples(
    system: &System<'_>,
    mut symptom: Symptom,
    lacking: &[usize],
    complete: &[usize],
) -> Symptom {
    symptom.trace_ids = lacking.iter().map(|span| system.traces.spans[*span].trace_id).collect();
    let shares = |spans: &[usize]| {
        let mut shares = BTreeMap::new();
        for callee in spans.iter().filter_map(|span| last_callee(system, *span)) {
            *shares.entry(callee).or_insert(0.0) += 1.0 / spans.len() as f64;
        }
        shares
    };
    if let Some((callee, share)) = largest(shares(lacking))
        && share - shares(complete).get(&callee).unwrap_or(&0.0) >= LAST_CALLEE_SHARE_MIN
    {
        symptom.text += &format!("; most of these ended after an answer of {}", system.name(callee));
        symptom.candidates.insert(0, callee);
        symptom.last_callee = Some(callee);
    }
    symptom
}

/// If the requests of several services end early after a response from the same callee, blames that callee
/// for wrong responses.
fn blame_common_callees(symptoms: &mut [Symptom]) {
    let mut by_callee: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
    for (index, symptom) in symptoms.iter().enumerate().filter(|(_, symptom)| !symptom.is_minor) {
        if let Some(callee) = symptom.last_callee {
            by_callee.entry(callee).or_default().push(index);
        }
    }
    for (callee, indexes) in by_callee {
        for &index in &indexes {
            let one = &symptoms[index];
            if indexes.iter().any(|other| symptoms[*other].node != one.node && symptoms[*other].overlaps(one))
            {
                let symptom = &mut symptoms[index];
                (symptom.cause, symptom.path, symptom.candidates) = (callee, vec![symptom.node], Vec::new());
            }
        }
    }
}

/// Appends the children of `parent` to `next`. A client call also contributes the request that it leads to,
/// because calls often share a name such as `POST`.
fn continuations(traces: &Traces<'_>, parent: usize, next: &mut Vec<usize>) {
    for &child in traces.children(parent) {
        next.push(child);
        if traces.spans[child].kind == SpanKind::Client {
            next.extend(traces.children(child).iter().filter(|span| traces.is_request(**span)));
        }
    }
}

/// Builds the symptom for an episode in which an operation is missing. `link` is an example of the parent
/// span and the child span. Returns `None` if the operation was often missing before, only handled errors
/// that have stopped, or the change is not significant.
fn describe(
    system: &System<'_>,
    link: (usize, usize),
    [missing, counts]: [&[f64]; 2],
    unit: f64,
    episode: Episode,
) -> Option<Symptom> {
    let parent = &system.traces.spans[link.0];
    let child = &system.traces.spans[link.1];
    let (usual, share) = episode.levels(missing, counts);
    let service = &parent.source.service;
    let timeline = &system.timeline;
    let node = system.node_id(service).filter(|_| usual <= USUAL_SHARE_MAX)?;
    // If an operation vanishes together with a similar number of error logs, it was only handling those errors.
    let (errors_before, errors) = episode.rates(&system.nodes[node].error_messages);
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
        is_minor: events < MISSING_SPANS_MIN * unit,
        is_harmful: share - usual >= MISSING_INCIDENT_SHARE_MIN
            && events >= MISSING_SPANS_MIN * unit
            && !episode.is_recurring
            && timeline.seconds_of(&episode.steps) >= LASTING_SECONDS_MIN,
        severity: (share - usual) / 2.0,
        events,
        candidates: callee.into_iter().collect(),
        query: Some(queries::spans(system, service, &queries::named(&parent.name))),
        ..Symptom::new(node, Kind::MissingOperation, episode, text, chart)
    })
}
