//! Merges two reports into one: the detailed report on the most recent part of the range, and the overview of
//! the whole range.

use base::unit::MS_NS;
use diagnosis::Report;
use diagnosis::report::{Finding, ServiceSummary, Trend};
use model::TimeRange;
use std::collections::BTreeMap;

/// Number of points in a trend over the whole range.
const POINTS: usize = 60;

/// Merges the two reports, each given with its range. Both ranges end at the same time.
pub fn reports(
    (recent, recent_range): (Report, TimeRange),
    (overview, range): (Report, TimeRange),
) -> Report {
    let mut notes = recent.notes;
    let own_notes = overview.notes.into_iter().filter(|note| !notes.contains(note));
    let own_notes: Vec<String> = own_notes.map(|note| format!("For the whole range: {note}")).collect();
    notes.extend(own_notes);
    let share = recent_range.length_ns() as f64 / range.length_ns().max(1) as f64;
    Report {
        findings: findings(recent.findings, overview.findings, recent_range.start_ns / MS_NS),
        services: services(recent.services, overview.services, share),
        recent_seconds: recent.recent_seconds,
        notes,
        unexamined: recent.unexamined,
    }
}

/// Adds the overview's findings to the recent ones in `all`. The recent findings have more evidence, so an
/// overview finding that reaches into the recent part is dropped if its service has a recent finding in the
/// same or an earlier section.
fn findings(mut all: Vec<Finding>, overview: Vec<Finding>, recent_start_ms: i64) -> Vec<Finding> {
    let recent_count = all.len();
    for finding in overview {
        let is_recent = finding.end_ms.is_none_or(|end_ms| end_ms > recent_start_ms);
        let explains = |known: &Finding| known.service == finding.service && known.section <= finding.section;
        if is_recent && all[..recent_count].iter().any(explains) {
            continue;
        }
        match all.iter_mut().find(|known| known.id == finding.id) {
            Some(known) if finding.section < known.section => *known = finding,
            Some(known) => known.occurrences += finding.occurrences,
            None => all.push(finding),
        }
    }
    // Sorts only by section, because the scores of different reports cannot be compared.
    all.sort_by_key(|finding| finding.section);
    all
}

/// Merges the service summaries of both reports. `share` is the recent part's fraction of the range.
fn services(recent: Vec<ServiceSummary>, overview: Vec<ServiceSummary>, share: f64) -> Vec<ServiceSummary> {
    let mut rows: BTreeMap<String, ServiceSummary> =
        overview.into_iter().map(|row| (row.name.clone(), row)).collect();
    for own in recent {
        let whole = rows.remove(&own.name).unwrap_or_default();
        let row = ServiceSummary {
            name: own.name.clone(),
            has_spans: own.has_spans,
            access_log: own.access_log.or(whole.access_log),
            requests_per_second: trend(&own.requests_per_second, whole.requests_per_second, share),
            failed_share: trend(&own.failed_share, whole.failed_share, share),
            p95_seconds: trend(&own.p95_seconds, whole.p95_seconds, share),
            lines_per_second: trend(&own.lines_per_second, whole.lines_per_second, share),
            error_line_share: trend(&own.error_line_share, whole.error_line_share, share),
        };
        rows.insert(own.name, row);
    }
    rows.into_values().collect()
}

/// Merges the trend of the `whole` range with the `recent` one. If `whole` has no finite value, the recent
/// values are resampled into the last `share` of the points, and the earlier points are NaN.
fn trend(recent: &Trend, whole: Trend, share: f64) -> Trend {
    if recent.values.is_empty() || whole.values.iter().any(|value| value.is_finite()) {
        return Trend { recent: recent.recent.or(whole.recent), ..whole };
    }
    let count = recent.values.len();
    let points = ((POINTS as f64 * share).round() as usize).clamp(1, POINTS);
    let mean = |point: usize| {
        let own = &recent.values[point * count / points..((point + 1) * count).div_ceil(points)];
        let known = || own.iter().filter(|value| value.is_finite());
        known().sum::<f64>() / known().count() as f64
    };
    let values = std::iter::repeat_n(f64::NAN, POINTS - points).chain((0..points).map(mean));
    Trend { recent: recent.recent, values: values.collect() }
}
