//! Replay of alerting rules over stored history, to see what another threshold or `for` would have changed.

use crate::engines::Scope;
use crate::group::Group;
use crate::history::{AlertPeriod, alert_periods};
use crate::ruler::Ruler;
use base::unit::Period;
use base::{Error, ErrorKind, Result};
use model::{BoxFuture, Labels, TimeRange};
use query::promql::run::MetricSeries;
use query::shared::eval::window::Steps;
use std::collections::BTreeMap;

/// Most evaluations of a rule: 30 days with one in each minute, and some more.
const STEPS_MAX: i64 = 50_000;

/// Evaluations that are asked for at once.
const STEPS_AT_ONCE: usize = 2_000;

/// Most samples in the results of a rule.
const SAMPLES_MAX: usize = 20_000_000;

impl Ruler {
    /// Alerts that the alerting rules of `group` would have had in `range`, if they had been evaluated then.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for a range without an evaluation, [`ErrorKind::Limit`] for too many samples, and errors of the query
    /// engines.
    pub fn replay<'a>(
        &'a self,
        group: &'a Group,
        range: TimeRange,
    ) -> BoxFuture<'a, Result<Vec<AlertPeriod>>> {
        Box::pin(async move {
            // Over a long time, rules with a short interval are evaluated less often than they were.
            let span_ns = range.end_ns.saturating_sub(range.start_ns);
            let step_ns = group.interval_ns * (span_ns / group.interval_ns / STEPS_MAX + 1);
            let first_ns = (range.start_ns.div_euclid(step_ns) + 1).saturating_mul(step_ns);
            let count = range.end_ns.saturating_sub(first_ns).div_euclid(step_ns) + 1;
            if count < 1 {
                return Err(Error::invalid(format!(
                    "the time range is shorter than the interval of the group, {}",
                    Period(group.interval_ns)
                )));
            }
            let times: Vec<i64> = (0..count).map(|step| first_ns + step * step_ns).collect();
            let scope = Scope { tenants: group.source_tenants.clone(), window_ns: group.interval_ns };
            let mut periods = Vec::new();
            for rule in group.rules.iter().filter(|rule| rule.definition.is_alert()) {
                let (mut results, mut samples) = (BTreeMap::<Labels, MetricSeries>::new(), 0);
                for part in times.chunks(STEPS_AT_ONCE) {
                    let (Some(start_ns), Some(end_ns)) = (part.first(), part.last()) else { continue };
                    let steps = Steps { start_ns: *start_ns, end_ns: *end_ns, step_ns };
                    for mut series in self.engines().range(&scope, &rule.expression, steps).await? {
                        samples += series.points.len();
                        match results.get_mut(&series.labels) {
                            Some(known) => known.points.append(&mut series.points),
                            None => drop(results.insert(series.labels.clone(), series)),
                        }
                    }
                    if samples > SAMPLES_MAX {
                        let name = rule.definition.name();
                        let text = format!(
                            "the results of {name} have more than {SAMPLES_MAX} samples; ask for a shorter time"
                        );
                        return Err(Error::new(ErrorKind::Limit, text));
                    }
                }
                let (rule, times) = (rule.clone(), times.clone());
                let results: Vec<_> = results.into_values().collect();
                let found = self.pool().run(move || alert_periods(&rule, &times, &results));
                periods.extend(found.await??);
            }
            Ok(periods)
        })
    }
}
