//! Replay of alerting rules over stored history, to see what another threshold or `for` would have changed.

use crate::engines::Scope;
use crate::file::RuleGroup;
use crate::group::{Group, GroupKey, Origin};
use crate::history::{AlertPeriod, alert_periods_within};
use crate::owner::Caller;
use crate::ruler::Ruler;
use base::unit::Period;
use base::{ByteBudget, Error, ErrorKind, Lease, Result};
use model::{BoxFuture, Labels, Tenant, TimeRange};
use query::promql::run::MetricSeries;
use query::shared::eval::window::Steps;
use quota::{ObjectKind, limit};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Maximum number of evaluations of a rule; a little more than 30 days at one per minute.
const STEPS_MAX: i64 = 50_000;

/// Number of evaluation steps per range query.
const STEPS_AT_ONCE: usize = 2_000;

/// Maximum number of samples in the results of a rule.
const SAMPLES_MAX: usize = 20_000_000;

/// Time limit for computing the alerts of one rule from its results.
const TIME_MAX: Duration = Duration::from_secs(60);

/// Memory of a series besides its labels and samples.
const SERIES_BYTES: usize = 100;

impl Ruler {
    /// Parses the YAML or JSON of an unsaved group on blocking threads. The returned lease accounts for its
    /// memory.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for an invalid group, [`ErrorKind::Limit`], and the rejection of `memory`.
    pub fn parse_for_replay<'a>(
        self: &'a Arc<Self>,
        tenant: &'a Tenant,
        origin: Origin,
        text: String,
        caller: &'a Caller<'a>,
        memory: &'a ByteBudget,
    ) -> BoxFuture<'a, Result<(Group, Lease)>> {
        Box::pin(async move {
            let draft = self.environment().shares.decode(tenant, text).await?;
            let limits = self.engines().limits_of(tenant);
            let slos = draft.counts().slos as u64;
            let limit = limit!(limits.ruler_max_slos_per_tenant);
            self.environment().quotas.check(
                tenant,
                ObjectKind::Preview,
                limit,
                slos,
                "the number of SLOs",
            )?;
            let key = GroupKey::new(tenant, origin, "", draft.name());
            let ruler = self.clone();
            let memory = memory.clone();
            let owner = caller.owner();
            base::task::run_blocking(move || {
                let lease = memory.lease(draft.size("").bytes)?;
                Ok((ruler.parse(key, RuleGroup { owner, ..draft.check()? })?, lease))
            })
            .await
        })
    }

    /// Returns the alerts that the alerting rules of `group` would have had in `range`. The results of the
    /// rules are charged to `memory`, and the returned leases account for the memory of the alerts.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for a range without an evaluation, [`ErrorKind::Limit`] for too many samples, and errors of the query
    /// engines.
    pub fn replay<'a>(
        &'a self,
        group: &'a Group,
        range: TimeRange,
        memory: &'a ByteBudget,
    ) -> BoxFuture<'a, Result<(Vec<AlertPeriod>, Vec<Lease>)>> {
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
            let mut leases = Vec::new();
            let engines = self.engines().restricted(group.definition.policy());
            let limits = engines.limits_of(&group.key.tenant);
            let size = limit!(limits.ruler_max_alert_size_bytes, bytes);
            for rule in group.rules.iter().filter(|rule| rule.definition.is_alert()) {
                let mut results = BTreeMap::<Labels, MetricSeries>::new();
                let mut samples = 0;
                let mut of_results = memory.lease(0)?;
                let mut of_periods = memory.lease(0)?;
                for part in times.chunks(STEPS_AT_ONCE) {
                    let (Some(start_ns), Some(end_ns)) = (part.first(), part.last()) else { continue };
                    let steps = Steps { start_ns: *start_ns, end_ns: *end_ns, step_ns };
                    for mut series in engines.range(&scope, &rule.expression, steps).await? {
                        samples += series.points.len();
                        let is_new = usize::from(!results.contains_key(&series.labels));
                        let label_bytes = is_new * (SERIES_BYTES + series.labels.bytes().len());
                        of_results.grow((label_bytes + size_of_val(series.points.as_slice())) as u64)?;
                        match results.get_mut(&series.labels) {
                            Some(known) => known.points.append(&mut series.points),
                            None => drop(results.insert(series.labels.clone(), series)),
                        }
                    }
                    if samples > SAMPLES_MAX {
                        let name = rule.definition.name();
                        let text = format!(
                            "the results of {name} have more than {SAMPLES_MAX} samples; choose a shorter \
                             time range"
                        );
                        return Err(Error::new(ErrorKind::Limit, text));
                    }
                }
                let rule = rule.clone();
                let times = times.clone();
                let results: Vec<_> = results.into_values().collect();
                let job = self.replay_pool.run(move || {
                    let _held = of_results;
                    let found =
                        alert_periods_within(&rule, &times, &results, size, TIME_MAX, &mut of_periods);
                    found.map(|found| (found, of_periods))
                });
                let (found, lease) = job.await??;
                periods.extend(found);
                leases.push(lease);
            }
            Ok((periods, leases))
        })
    }
}
