//! The table of services.

use crate::queries;
use crate::report::{AccessLogQueries, Language, ServiceSummary, Trend};
use crate::system::{Node, System};
use crate::thresholds::time::START_EVENTS_MIN;
use crate::timeline::{Timeline, first_step, quantile, total, weighted_quantile};
use std::ops::Range;

const POINTS_MAX: usize = 60;

/// A row for each service that has requests or logs, ordered by name.
pub fn summaries(system: &System<'_>) -> Vec<ServiceSummary> {
    let has_data = |node: &&Node| {
        [&node.requests.count, &node.lines].iter().any(|counts| first_step(counts) < counts.len())
    };
    system.services().map(|(_, node)| node).filter(has_data).map(|node| summary(system, node)).collect()
}

fn summary(system: &System<'_>, node: &Node) -> ServiceSummary {
    let timeline = &system.timeline;
    let requests = &node.requests;
    let first = system.first_step();
    let rate = |counts: &[f64]| {
        // Time before the first data, and time whose data has not arrived yet, would lower the rate.
        trend(timeline, !counts.is_empty(), steps_of_recent_rate(timeline, node), &|steps| {
            let end =
                if steps.start < timeline.settled { steps.end.min(timeline.settled) } else { steps.end };
            let steps = steps.start.max(first)..end;
            total(counts, &steps) / timeline.seconds_of(&steps)
        })
    };
    let share = |hits: &[f64], counts: &[f64]| {
        trend(timeline, !counts.is_empty(), timeline.present(), &|steps| {
            total(hits, &steps) / total(counts, &steps)
        })
    };
    let mut durations = vec![Vec::new(); timeline.steps];
    if node.p95_seconds.is_empty() {
        let traces = &system.traces;
        for &span in &requests.spans {
            durations[traces.steps[span]].push((traces.seconds(span), traces.weight(span)));
        }
    }
    let p95 = |steps: Range<usize>| match node.p95_seconds.get(steps.clone()) {
        Some(values) => {
            quantile(&mut values.iter().copied().filter(|value| !value.is_nan()).collect::<Vec<f64>>(), 0.5)
        }
        None => weighted_quantile(&mut durations[steps].concat(), 0.95),
    };
    let mut count = requests.count.clone();
    Timeline::add(&mut count, &requests.strays);
    let access_log = access_log_queries(system, node);
    let mut error_lines = node.error_lines.clone();
    if access_log.is_some() {
        // The line of a failed request may have been stored without a level, or may call itself info.
        for (errors, failed) in error_lines.iter_mut().zip(&requests.failed) {
            *errors = errors.max(*failed);
        }
    }
    ServiceSummary {
        name: node.name.to_string(),
        has_spans: node.is_instrumented() && requests.queries.is_empty(),
        access_log,
        requests_per_second: rate(&count),
        failed_share: share(&requests.failed, &count),
        p95_seconds: trend(timeline, node.is_instrumented(), timeline.present(), &p95),
        lines_per_second: rate(&node.lines),
        error_line_share: share(&error_lines, &node.lines),
    }
}

/// Returns `None` unless the failures of `node` were counted from its logs. Where a figure counts two kinds of
/// lines, its query selects the more frequent kind.
fn access_log_queries(system: &System<'_>, node: &Node) -> Option<AccessLogQueries> {
    let requests = &node.requests;
    let in_range = |counts: &[f64]| total(counts, &(system.timeline.range_start..system.timeline.steps));
    let failed = in_range(&requests.failed);
    let is_mostly_rejected = 2.0 * in_range(&requests.rejected) > failed;
    let query = if is_mostly_rejected { &requests.queries.rejections } else { &requests.queries.failures };
    let failed_requests = query.as_ref().filter(|query| query.language == Language::Logql)?.text.clone();
    let error_lines = if failed > in_range(&node.error_lines) {
        failed_requests.clone()
    } else {
        queries::error_lines(system, &node.name).text
    };
    Some(AccessLogQueries { failed_requests, error_lines })
}

/// Returns the last five minutes, or the whole steps since the service has started if these are fewer. The step
/// in which it started is left out, because the service ran for only a part of it.
fn steps_of_recent_rate(timeline: &Timeline, node: &Node) -> Range<usize> {
    let present = timeline.present();
    let activity = timeline.sum([&node.requests.count, &node.requests.strays, &node.lines]);
    let since_start = (first_step(&activity) + 1).max(present.start)..present.end;
    if total(&activity, &since_start) >= START_EVENTS_MIN { since_start } else { present }
}

/// Computes `figure` for the `recent` steps, and for evenly spaced parts of the range.
fn trend(
    timeline: &Timeline,
    is_known: bool,
    recent: Range<usize>,
    figure: &dyn Fn(Range<usize>) -> f64,
) -> Trend {
    if !is_known {
        return Trend::default();
    }
    let start = timeline.range_start;
    let steps = timeline.steps - timeline.range_start;
    let points = steps.min(POINTS_MAX);
    let values =
        (0..points).map(|point| figure(start + point * steps / points..start + (point + 1) * steps / points));
    Trend { recent: Some(figure(recent)).filter(|value| value.is_finite()), values: values.collect() }
}
