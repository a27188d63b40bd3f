//! Finds requests that have been failing or slow since before the diagnosed time range began, by comparing
//! them with the day before.
//!
//! `episode` tests each operation and service against the earlier day's level. If any is worse,
//! `append_totals` appends that day's totals to the request and call series as one extra step after the end
//! of the grid. The episode uses that step as its baseline, so it can be followed to its cause like any
//! other.

use super::{Baseline, age_days, same_subject};
use crate::change::{Episode, SIGNIFICANCE_STRONG, contrast_of_shares};
use crate::describe::{describe, load_of};
use crate::observations::{OTHER_OPERATIONS, Series};
use crate::report::Kind;
use crate::symptom::{Subject, Symptom};
use crate::system::{Load, Node, System};
use crate::thresholds::day_before::{
    BAD_PARTS_MIN, FAILED_SHARE_RISE_MIN, FAILURES_FACTOR, HEALTHY_REQUESTS_MIN, LASTING_SECONDS_MIN,
    MEAN_REQUESTS_MIN, PART_REQUESTS_MIN, PART_SHARE_MIN, PARTS, SEVERITY, SLOWER_FACTOR, SLOWER_SECONDS_MIN,
};
use crate::timeline::{ratio, total};
use std::ops::Range;

/// Adds the symptoms of requests that have been much worse than a day before for most of the data.
pub fn detect(system: &mut System<'_>, baseline: &Baseline<'_>, symptoms: &mut Vec<Symptom>) {
    let Some(earlier) = baseline.0.first().filter(|day| age_days(system, day) == 1) else { return };
    let timeline = system.timeline;
    let mut found = Vec::new();
    let steps = system.first_step()..timeline.steps;
    if timeline.seconds_of(&steps) < LASTING_SECONDS_MIN {
        return;
    }
    for (id, node) in system.services().filter(|(_, node)| node.is_instrumented()) {
        let Some(old) = same_node(system, id, earlier) else { continue };
        for sign in [Kind::Errors, Kind::Latency] {
            let has_onset = |one: &Symptom| {
                (one.node, one.sign) == (id, sign)
                    && one.is_incident()
                    && !one.episode.baseline.is_empty()
                    && timeline.is_ongoing(&one.episode.steps)
            };
            let judge = |operation| {
                let subject = Subject::Requests(id, operation);
                let worse = |day| episode(system, day, subject, sign, &steps);
                // Weekdays differ in their load, so slowness must be unusual for the week before too.
                let is_weekly = || baseline.loads(system, subject).any(|(day, _)| worse(day).is_none());
                Some((subject, sign, worse(earlier).filter(|_| sign == Kind::Errors || !is_weekly())?))
            };
            let named =
                (0..node.operations.len()).filter(|index| *node.operations[*index].0 != *OTHER_OPERATIONS);
            let mut own: Vec<_> = named.filter_map(|index| judge(Some(index))).collect();
            // The mix of operations differs between days, so a symptom of the whole service counts only if one of its operations
            // has a symptom too, or if it has no operations.
            if !own.is_empty() || node.operations.is_empty() && old.operations.is_empty() {
                own.extend(judge(None));
            }
            if !own.is_empty() && !symptoms.iter().any(has_onset) {
                found.extend(own);
            }
        }
    }
    if !found.is_empty() {
        append_totals(system, earlier);
    }
    for (subject, sign, episode) in found {
        symptoms.retain(|one| (one.subject, one.sign) != (subject, sign) || !one.episode.baseline.is_empty());
        symptoms.push(Symptom {
            is_harmful: true,
            severity: SEVERITY,
            ..describe(system, subject, sign, episode)
        });
    }
}

fn same_node<'a>(system: &System<'_>, node: usize, earlier: &'a System<'_>) -> Option<&'a Node> {
    Some(&earlier.nodes[earlier.node_id(system.name(node))?]).filter(|node| node.is_instrumented())
}

fn same_load<'a>(system: &System<'_>, subject: Subject, earlier: &'a System<'_>) -> Option<&'a Load> {
    load_of(earlier, same_subject(system, subject, earlier)?)
}

/// The failed share or the mean duration; `None` if there are too few requests or no durations.
fn level(load: &Load, sign: Kind, steps: &Range<usize>) -> Option<f64> {
    let sums = if sign == Kind::Errors { &load.failed } else { &load.seconds };
    let count = total(&load.count, steps);
    (count >= PART_REQUESTS_MIN && !sums.is_empty()).then(|| total(sums, steps) / count)
}

/// Returns the first step of a problem that lasts to the end of `data`. `data` is divided into `PARTS` parts,
/// and `is_worse` must hold for each of the last `BAD_PARTS_MIN`. The exact step is then searched for from
/// the last healthy part on.
fn onset(load: &Load, data: &Range<usize>, is_worse: &dyn Fn(&Range<usize>) -> bool) -> Option<usize> {
    let bound = |part: usize| data.start + data.len() * part / PARTS;
    let healthy = (0..PARTS).rfind(|part| !is_worse(&(bound(*part)..bound(part + 1))));
    if healthy.is_some_and(|part| part >= PARTS - BAD_PARTS_MIN) {
        return None;
    }
    let first = bound(healthy.unwrap_or(0));
    // A window grows until it has enough requests to be judged.
    let window = |start: usize| {
        let end = (start + 1..data.end).find(|end| total(&load.count, &(start..*end)) >= PART_REQUESTS_MIN);
        start..end.unwrap_or(data.end)
    };
    let start = (first..data.end).find(|start| is_worse(&window(*start)))?;
    Some(if total(&load.count, &(first..start)) >= HEALTHY_REQUESTS_MIN { start } else { first })
}

/// Returns the episode in which a subject was so much worse than a day earlier that it counts as an incident. The episode ends where `data`
/// ends.
fn episode(
    system: &System<'_>,
    earlier: &System<'_>,
    subject: Subject,
    sign: Kind,
    data: &Range<usize>,
) -> Option<Episode> {
    let load = load_of(system, subject)?;
    let old = same_load(system, subject, earlier)?;
    let all = 0..earlier.timeline.steps;
    // The last third of the day before is closest to the current time of day, at which a daily peak may have begun.
    let usual = level(old, sign, &all)?.max(level(old, sign, &(all.end * 2 / 3..all.end)).unwrap_or(0.0));
    let (factor, rise) = if sign == Kind::Errors {
        (FAILURES_FACTOR, FAILED_SHARE_RISE_MIN)
    } else {
        (SLOWER_FACTOR, SLOWER_SECONDS_MIN)
    };
    let is_worse = |steps: &Range<usize>, share: f64| {
        level(load, sign, steps)
            .is_some_and(|level| level >= share * factor * usual && level - usual >= share * rise)
    };
    let steps = &(onset(load, data, &|steps| is_worse(steps, PART_SHARE_MIN))?..data.end);
    if !is_worse(steps, 1.0) || !is_worse(&system.timeline.present(), PART_SHARE_MIN) {
        return None;
    }
    let count = total(&load.count, steps);
    let old_count = total(&old.count, &all);
    // Failures are compared as shares. Without a count of slow spans, significance depends only on how many
    // requests the earlier mean rests on. Otherwise the shares of slow spans are compared, where slow means
    // above the geometric mean of the two days' durations.
    let significance = if sign == Kind::Errors {
        contrast_of_shares((usual * old_count, old_count), (total(&load.failed, steps), count))
            / load.unit_of_failures(&system.traces)
    } else if load.slow.is_empty() || old.slow.is_empty() {
        SIGNIFICANCE_STRONG * old_count / MEAN_REQUESTS_MIN / load.unit(&system.traces)
    } else {
        let limit = (usual * level(load, sign, steps)?).sqrt();
        let slow = |system: &System<'_>, load: &Load, steps: &Range<usize>| -> f64 {
            let spans = load.spans.iter().filter(|span| steps.contains(&system.traces.steps[**span]));
            spans
                .filter(|span| system.traces.seconds(**span) > limit)
                .map(|span| system.traces.weight(*span))
                .sum()
        };
        contrast_of_shares((slow(earlier, old, &all), old_count), (slow(system, load, steps), count))
            / load.unit(&system.traces)
    };
    (significance >= SIGNIFICANCE_STRONG).then(|| Episode::against_earlier_day(steps.clone(), significance))
}

/// Appends the total of `old` to `series`. Without `old`, it appends the series' own total times `scale`, so that the series
/// appears unchanged.
fn append(series: &mut Series, old: Option<&Series>, scale: f64) {
    if !series.is_empty() {
        series.push(old.map_or_else(|| scale * series.iter().sum::<f64>(), |old| old.iter().sum()));
    }
}

fn append_load(load: &mut Load, old: Option<&Load>, scale: f64) {
    append(&mut load.count, old.map(|old| &old.count), scale);
    append(&mut load.failed, old.map(|old| &old.failed), scale);
    append(&mut load.seconds, old.map(|old| &old.seconds), scale);
}

/// Appends the earlier day's totals as one extra step to the request and call series of every node. A series
/// without a counterpart is scaled by its service's change in traffic, so that it appears unchanged.
fn append_totals(system: &mut System<'_>, earlier: &System<'_>) {
    let count = |node: &Node| node.requests.count.iter().sum::<f64>();
    for id in 0..system.nodes.len() {
        let old = same_node(system, id, earlier);
        let scale = old.map_or(1.0, |old| ratio(count(old), count(&system.nodes[id])));
        for index in 0..system.nodes[id].operations.len() {
            let old = same_load(system, Subject::Requests(id, Some(index)), earlier);
            append_load(&mut system.nodes[id].operations[index].1, old, scale);
        }
        for edge in system.nodes[id].outgoing.clone() {
            let old = match same_subject(system, Subject::Calls(edge), earlier) {
                Some(Subject::Calls(old)) => Some(&earlier.edges[old]),
                _ => None,
            };
            let edge = &mut system.edges[edge];
            append_load(&mut edge.calls, old.map(|old| &old.calls), scale);
            append_load(&mut edge.gaps, old.map(|old| &old.gaps), scale);
            append(&mut edge.lost, old.map(|old| &old.lost), scale);
            append(&mut edge.callers, old.map(|old| &old.callers), scale);
        }
        let node = &mut system.nodes[id];
        append_load(&mut node.requests, old.map(|old| &old.requests), scale);
        append(&mut node.own_seconds, old.map(|old| &old.own_seconds), scale);
        append(&mut node.own_failed, old.map(|old| &old.own_failed), scale);
    }
}
