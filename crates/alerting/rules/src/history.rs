//! Computes the alerts that a rule would have had over stored history.
//!
//! For each evaluation time, the points of the query result are expanded into alert labels and fed to an
//! `AlertTracker`, as in a live evaluation. A period opens when an alert becomes active, and closes when it
//! is no longer active.

use crate::alert::{AlertState, AlertTracker, alert_bytes};
use crate::expand::{AlertTexts, Expander, External, QueryResults, ResultSample};
use crate::group::ParsedRule;
use base::{ByteBudget, Error, Lease, Result};
use limits::Limits;
use model::Labels;
use query::promql::run::MetricSeries;
use quota::{Limit, limit};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// Time in which an alert was active. Times are Unix nanoseconds.
#[derive(Clone, Debug, PartialEq)]
pub struct AlertPeriod {
    pub labels: Labels,
    /// First evaluation at which the expression held.
    pub active_ns: i64,
    /// Evaluation at which the alert began to fire; `None` if it never did.
    pub fired_ns: Option<i64>,
    /// Evaluation at which it was resolved; `None` if it was active at the end.
    pub resolved_ns: Option<i64>,
}

/// Evaluates an alerting rule at the ascending `times_ns`, over the `series` of its expression. Queries in
/// templates are not executed.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] if two alerts have the same labels.
pub fn alert_periods(
    rule: &ParsedRule,
    times_ns: &[i64],
    series: &[MetricSeries],
) -> Result<Vec<AlertPeriod>> {
    let limits = Limits::default();
    let mut memory = ByteBudget::unbounded("replay").lease(0)?;
    let size = limit!(limits.ruler_max_alert_size_bytes, bytes);
    alert_periods_within(rule, times_ns, series, size, Duration::MAX, &mut memory)
}

/// Finds the same periods as [`alert_periods`] within `time_max`, for alerts up to `size`. `memory` grows by the periods.
pub(crate) fn alert_periods_within(
    rule: &ParsedRule,
    times_ns: &[i64],
    series: &[MetricSeries],
    size: Limit,
    time_max: Duration,
    memory: &mut Lease,
) -> Result<Vec<AlertPeriod>> {
    let started = Instant::now();
    let Some(templates) = &rule.templates else { return Ok(Vec::new()) };
    let mut tracker = AlertTracker::default();
    let mut queries = QueryResults::default();
    let external = External::default();
    let mut current = BTreeMap::<Labels, AlertPeriod>::new();
    let mut ended = Vec::new();
    // The index of the next point of each series. The times ascend, so each series is scanned only once.
    let mut positions = vec![0; series.len()];
    for ts_ns in times_ns {
        let mut samples = Vec::new();
        for (series, at) in series.iter().zip(&mut positions) {
            while series.points.get(*at).is_some_and(|point| point.0 < *ts_ns) {
                *at += 1;
            }
            let point = series.points.get(*at).filter(|point| point.0 == *ts_ns);
            let sample = |value| ResultSample { labels: series.labels.clone(), value };
            samples.extend(point.map(|(_, value)| sample(value.clone())));
        }
        let mut expander = Expander::new(templates, &external, *ts_ns, &mut queries);
        let mut found = Vec::with_capacity(samples.len());
        for sample in &samples {
            if started.elapsed() > time_max {
                let name = rule.definition.name();
                return Err(Error::limit(format!(
                    "the replay of {name} takes longer than {time_max:?}; choose a shorter time range"
                )));
            }
            let labels = expander.labels(sample, size)?;
            if !current.contains_key(&labels) {
                memory.grow(alert_bytes(&labels) as u64)?;
            }
            found.push((AlertTexts::new(labels, [].into()), 0.0));
        }
        drop(expander);
        queries.take_missing();
        base::pool::check_cancelled()?;
        tracker.update(*ts_ns, rule.timing, found)?;
        let mut active = BTreeMap::new();
        for alert in tracker.active() {
            let labels = alert.texts.labels.clone();
            let mut period = current.remove(&labels).unwrap_or_else(|| AlertPeriod {
                labels: labels.clone(),
                active_ns: *ts_ns,
                fired_ns: None,
                resolved_ns: None,
            });
            if alert.state == AlertState::Firing {
                period.fired_ns.get_or_insert(*ts_ns);
            }
            active.insert(labels, period);
        }
        let before = std::mem::replace(&mut current, active);
        ended.extend(before.into_values().map(|period| AlertPeriod { resolved_ns: Some(*ts_ns), ..period }));
    }
    ended.extend(current.into_values());
    ended.sort_unstable_by(|a, b| (a.active_ns, &a.labels).cmp(&(b.active_ns, &b.labels)));
    Ok(ended)
}

#[cfg(test)]
mod tests;
