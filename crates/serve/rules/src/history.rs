//! Alerts that a rule would have had over stored history.

use crate::alert::{AlertState, AlertTracker};
use crate::expand::{External, QueryResults, ResultSample};
use crate::group::ParsedRule;
use base::Result;
use model::Labels;
use query::promql::run::MetricSeries;
use std::collections::BTreeMap;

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

/// Evaluates an alerting rule at `times`, which ascend, over the `series` of its expression. Queries in templates have no
/// result.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] if two alerts have the same labels.
pub fn alert_periods(rule: &ParsedRule, times: &[i64], series: &[MetricSeries]) -> Result<Vec<AlertPeriod>> {
    let Some(templates) = &rule.templates else { return Ok(Vec::new()) };
    let (mut tracker, mut queries, external) =
        (AlertTracker::default(), QueryResults::default(), External::default());
    let (mut current, mut ended) = (BTreeMap::<Labels, AlertPeriod>::new(), Vec::new());
    let mut positions = vec![0; series.len()];
    for ts_ns in times {
        let mut samples = Vec::new();
        for (series, at) in series.iter().zip(&mut positions) {
            while series.points.get(*at).is_some_and(|point| point.0 < *ts_ns) {
                *at += 1;
            }
            let point = series.points.get(*at).filter(|point| point.0 == *ts_ns);
            let sample = |value| ResultSample { labels: series.labels.clone(), value };
            samples.extend(point.map(|(_, value)| sample(value.clone())));
        }
        let texts = templates.expand(&samples, &external, *ts_ns, &mut queries);
        let found = texts.into_iter().map(|texts| (texts, 0.0)).collect();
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
