//! Evaluation of a group: its rules one after the other, their results into the tenant's metrics, their alerts to
//! receivers.

mod evidence;
mod history;
mod missed;
mod restore;

pub use history::ALERT_HISTORY;

use crate::alert::{AlertMessage, AlertTracker};
use crate::engines::{Engines, Scope};
use crate::expand::{AlertTexts, External, METRIC_NAME, QueryResults, ResultSample, result_url};
use crate::expression::Expression;
use crate::group::{Group, GroupStatus, ParsedRule, RuleStatus};
use crate::metrics::GroupMetrics;
use crate::recorder::Recorder;
use base::metrics::Registry;
use base::{Clock, Error, ErrorKind, Pool, Result};
use missed::MissedSteps;
use model::{Append, BoxFuture, Labels, LabelsBuilder, Tenant};
use query::promql::run::sample::Value;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::Semaphore;

/// Metric with the states of alerts: its value is always 1.
pub const ALERTS: &str = "ALERTS";

/// Metric with the times since which alerts are active, in Unix seconds. From it states are restored after a restart.
pub const ALERTS_FOR_STATE: &str = "ALERTS_FOR_STATE";

/// Metric with the time of the newest evaluation of each group, in Unix seconds. It tells after a restart what was missed.
pub const GROUP_EVALUATION: &str = "trefoil_rule_group_last_evaluation_timestamp_seconds";

/// Label of [`ALERTS`] with the state.
const ALERT_STATE: &str = "alertstate";

/// Most rounds in which the queries of templates are evaluated. A query can depend on the result of another.
const QUERY_ROUNDS_MAX: usize = 10;

/// Receiver of alerts.
pub trait AlertSink: Send + Sync {
    /// Takes messages about alerts of `tenant`. Does not wait for their delivery.
    fn send(&self, tenant: &Tenant, messages: Vec<AlertMessage>);
}

/// Settings and services that all groups share.
pub struct Environment {
    /// Query engines.
    pub engines: Engines,
    /// Store of metrics.
    pub append: Arc<dyn Append>,
    /// Store of log lines, for the history of alerts; `None` writes none.
    pub logs: Option<Arc<dyn Append>>,
    /// Receiver of alerts.
    pub sink: Arc<dyn AlertSink>,
    /// Labels and address of this server.
    pub external: Arc<External>,
    /// Threads for templates.
    pub pool: Pool,
    /// Current time.
    pub clock: Clock,
    /// Permits for rules that are evaluated at the same time.
    pub permits: Semaphore,
    /// Time after which a firing alert is sent again.
    pub resend_ns: i64,
    /// Longest time without evaluations after which states are restored and missed evaluations made up for.
    pub outage_tolerance_ns: i64,
    /// Metrics of the process.
    pub registry: Registry,
    /// Number of lines or traces that an alert carries.
    pub evidence: usize,
}

/// Evaluates one group and keeps the states of its rules.
pub struct GroupEvaluator {
    environment: Arc<Environment>,
    group: Arc<Group>,
    scope: Scope,
    metrics: GroupMetrics,
    recorder: Recorder,
    rules: Vec<RuleState>,
    missed: Vec<MissedSteps>,
    /// Whether the alerts from before the start are still to be restored.
    pub needs_restoration: bool,
}

/// State of a rule between evaluations.
#[derive(Clone, Debug, Default)]
struct RuleState {
    alerts: AlertTracker,
    /// Series that the newest evaluation wrote.
    series: BTreeSet<Labels>,
}

impl GroupEvaluator {
    /// Creates the evaluator of `group`. If an older version of the group was evaluated before, rules with the same name
    /// and labels take over its state, and the series of all others end.
    pub fn new(environment: Arc<Environment>, group: Arc<Group>, previous: Option<Self>) -> Self {
        let tenant = group.key.tenant.clone();
        let mut evaluator = Self {
            scope: Scope { tenants: group.source_tenants.clone(), window_ns: group.interval_ns },
            metrics: GroupMetrics::new(&environment.registry, &group.key, group.rules.len()),
            recorder: Recorder::new(environment.append.clone(), tenant),
            rules: vec![RuleState::default(); group.rules.len()],
            environment,
            group,
            missed: Vec::new(),
            needs_restoration: true,
        };
        if let Some(previous) = previous {
            evaluator.take_over(previous);
        }
        evaluator
    }

    fn take_over(&mut self, previous: Self) {
        let identity = |rule: &ParsedRule| {
            (rule.definition.is_alert(), rule.definition.name().to_owned(), rule.definition.labels.clone())
        };
        let old_rules = previous.group.rules.iter().map(identity).zip(previous.rules);
        let mut states: Vec<_> = old_rules.collect();
        for (rule, state) in self.group.rules.iter().zip(&mut self.rules) {
            if let Some(at) = states.iter().position(|(old, _)| *old == identity(rule)) {
                *state = states.remove(at).1;
            }
        }
        self.needs_restoration = previous.needs_restoration;
        // It may have samples that the store has not accepted yet.
        self.recorder = previous.recorder;
        if self.group.interval_ns == previous.group.interval_ns {
            self.missed = previous.missed;
        }
        let now_ns = self.environment.clock.now_ns();
        for labels in states.into_iter().flat_map(|(_, state)| state.series) {
            self.recorder.end_series(labels, now_ns);
        }
    }

    /// Ends all series of the group, because it was removed.
    pub async fn end(mut self) {
        let now_ns = self.environment.clock.now_ns();
        for labels in self.rules.iter_mut().flat_map(|state| std::mem::take(&mut state.series)) {
            self.recorder.end_series(labels, now_ns);
        }
        if let Err(error) = self.recorder.flush(now_ns).await {
            tracing::warn!(%error, group = %self.group.key, "cannot end the series of a removed rule group");
        }
    }

    /// Evaluates all rules for the time `ts_ns`.
    pub fn evaluate(&mut self, ts_ns: i64) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let started = Instant::now();
            let (group, environment) = (self.group.clone(), self.environment.clone());
            let mut statuses = Vec::with_capacity(group.rules.len());
            let mut is_postponed = false;
            for (at, rule) in group.rules.iter().enumerate() {
                let written = self.write_inputs_of(rule).await;
                // The semaphore is never closed.
                let _permit = environment.permits.acquire().await;
                let rule_started = Instant::now();
                let result = match written {
                    Ok(()) => self.evaluate_rule(at, rule, ts_ns).await,
                    Err(error) => Err(error),
                };
                let seconds = rule_started.elapsed().as_secs_f64();
                self.metrics.count_evaluation(result.is_ok());
                if let Err(error) = &result {
                    tracing::warn!(
                        tenant = %group.key.tenant, group = %group.key, rule = rule.definition.name(), %error,
                        "the evaluation of a rule failed"
                    );
                    is_postponed |= error.kind() == ErrorKind::Unavailable;
                }
                let alerts = self.rules.get(at).map(|state| state.alerts.active().cloned().collect());
                statuses.push(RuleStatus {
                    evaluated_ns: Some(ts_ns),
                    seconds,
                    error: result.err().map(|error| error.to_string()),
                    alerts: alerts.unwrap_or_default(),
                });
            }
            if is_postponed {
                self.postpone(ts_ns);
            }
            let group_label = group.key.to_string();
            let labels =
                Labels::from_pairs([(METRIC_NAME, GROUP_EVALUATION), ("rule_group", group_label.as_str())]);
            self.recorder.add(labels, ts_ns, &Value::Float(ts_ns as f64 / 1e9));
            if let Err(error) = self.recorder.flush(environment.clock.now_ns()).await {
                tracing::warn!(%error, group = %group.key, "the results of rules were not stored");
                for status in statuses.iter_mut().filter(|status| status.error.is_none()) {
                    status.error = Some(error.to_string());
                }
            }
            let seconds = started.elapsed().as_secs_f64();
            self.metrics.set_evaluation(ts_ns, seconds);
            group.set_status(GroupStatus { evaluated_ns: Some(ts_ns), seconds, rules: statuses });
            if self.add_evidence(ts_ns).await {
                group.set_alerts(self.rules.iter().map(|state| state.alerts.active().cloned().collect()));
            }
            self.log_changes(ts_ns).await;
            self.send_alerts(ts_ns);
        })
    }

    /// Writes the results of earlier rules if `rule` may read them.
    async fn write_inputs_of(&mut self, rule: &ParsedRule) -> Result<()> {
        if self.recorder.metric_names().any(|name| rule.expression.may_read(name)) {
            self.recorder.flush(self.environment.clock.now_ns()).await?;
        }
        Ok(())
    }

    /// Time of the data that an evaluation for `ts_ns` reads and writes.
    fn data_ns(&self, ts_ns: i64) -> i64 {
        let of_tenant =
            || self.environment.engines.limits_of(&self.group.key.tenant).ruler_evaluation_delay_duration;
        ts_ns - self.group.definition.query_offset.unwrap_or_else(of_tenant).ns()
    }

    async fn evaluate_rule(&mut self, at: usize, rule: &ParsedRule, ts_ns: i64) -> Result<()> {
        let data_ns = self.data_ns(ts_ns);
        let engines = self.environment.engines.clone();
        let samples = match rule.is_paused || !self.is_enabled(rule) {
            // So its series end, and its alerts are resolved.
            true => Vec::new(),
            false => engines.instant(&self.scope, &rule.expression, data_ns).await?,
        };
        let results = match &rule.templates {
            None => self.recorded(rule, samples)?,
            Some(_) => self.update_alerts(at, rule, samples, ts_ns).await?,
        };
        let series: BTreeSet<Labels> = results.iter().map(|sample| sample.labels.clone()).collect();
        for sample in results {
            self.recorder.add(sample.labels, data_ns, &sample.value);
        }
        if let Some(state) = self.rules.get_mut(at) {
            for ended in state.series.difference(&series) {
                self.recorder.end_series(ended.clone(), data_ns);
            }
            state.series = series;
        }
        Ok(())
    }

    /// Whether the limits of the tenant allow the evaluation of rules such as `rule`.
    fn is_enabled(&self, rule: &ParsedRule) -> bool {
        let limits = self.environment.engines.limits_of(&self.group.key.tenant);
        match rule.definition.is_alert() {
            true => limits.ruler_alerting_rules_evaluation_enabled,
            false => limits.ruler_recording_rules_evaluation_enabled,
        }
    }

    /// Samples that a recording rule writes.
    fn recorded(&self, rule: &ParsedRule, samples: Vec<ResultSample>) -> Result<Vec<ResultSample>> {
        let samples = samples
            .into_iter()
            .map(|sample| ResultSample { labels: rule.recorded_labels(&sample.labels), ..sample });
        let samples: Vec<_> = samples.collect();
        let series: BTreeSet<_> = samples.iter().map(|sample| &sample.labels).collect();
        if series.len() < samples.len() {
            return Err(Error::invalid(
                "vector contains metrics with the same labelset after applying rule labels",
            ));
        }
        let limit = self.group.definition.limit;
        if limit > 0 && samples.len() > limit {
            return Err(Error::invalid(format!("exceeded limit of {limit} with {} series", samples.len())));
        }
        Ok(samples)
    }

    /// Updates the alerts of a rule and returns the samples that describe them.
    async fn update_alerts(
        &mut self,
        at: usize,
        rule: &ParsedRule,
        samples: Vec<ResultSample>,
        ts_ns: i64,
    ) -> Result<Vec<ResultSample>> {
        let values: Vec<f64> = samples.iter().map(|sample| sample.value.float().unwrap_or(0.0)).collect();
        let texts = self.expand(rule, samples, ts_ns).await?;
        let Some(state) = self.rules.get_mut(at) else { return Ok(Vec::new()) };
        let found = texts.into_iter().zip(values).collect();
        let count = state.alerts.update(ts_ns, rule.timing, found)?;
        let limit = self.group.definition.limit;
        if limit > 0 && count > limit {
            state.alerts.clear();
            return Err(Error::limit(format!("exceeded limit of {limit} with {count} alerts")));
        }
        let mut samples = Vec::with_capacity(2 * count);
        for alert in state.alerts.active() {
            let mut labels = LabelsBuilder::from(alert.texts.labels.as_ref());
            labels.set(METRIC_NAME, ALERTS_FOR_STATE);
            let active_s = (alert.active_ns / 1_000_000_000) as f64;
            samples.push(ResultSample { labels: labels.build(), value: active_s.into() });
            labels.set(METRIC_NAME, ALERTS).set(ALERT_STATE, alert.state.name());
            samples.push(ResultSample { labels: labels.build(), value: 1.0.into() });
        }
        Ok(samples)
    }

    /// Executes the templates of a rule for each sample, with the queries in them.
    async fn expand(
        &self,
        rule: &ParsedRule,
        samples: Vec<ResultSample>,
        ts_ns: i64,
    ) -> Result<Vec<AlertTexts>> {
        let Some(templates) = rule.templates.as_ref().filter(|_| !samples.is_empty()) else {
            return Ok(Vec::new());
        };
        let samples = Arc::new(samples);
        let mut queries = QueryResults::default();
        for round in 1.. {
            let (templates, samples) = (templates.clone(), samples.clone());
            let external = self.environment.external.clone();
            let job = self.environment.pool.run(move || {
                let texts = templates.expand(&samples, &external, ts_ns, &mut queries);
                (texts, queries)
            });
            let (texts, results) = job.await?;
            queries = results;
            let missing = queries.take_missing();
            if missing.is_empty() || round == QUERY_ROUNDS_MAX {
                return Ok(texts);
            }
            for query in missing {
                let result = self.query(&query, ts_ns).await;
                queries.insert(query, result);
            }
        }
        Ok(Vec::new())
    }

    /// Evaluates a query in a template.
    async fn query(&self, text: &str, ts_ns: i64) -> Result<Vec<ResultSample>> {
        let expression = Expression::parse(text, self.group.ambiguous)?;
        self.environment.engines.instant(&self.scope, &expression, self.data_ns(ts_ns)).await
    }

    fn send_alerts(&mut self, ts_ns: i64) {
        let environment = &self.environment;
        let mut messages = Vec::new();
        for (rule, state) in self.group.rules.iter().zip(&mut self.rules) {
            let url = result_url(&environment.external.url, &rule.definition.expr);
            let interval_ns = self.group.interval_ns;
            messages.extend(state.alerts.due_messages(ts_ns, environment.resend_ns, interval_ns, &url));
        }
        if !messages.is_empty() {
            environment.sink.send(&self.group.key.tenant, messages);
        }
    }
}

/// Labels of an alert from those of one of its series in [`ALERTS`] or [`ALERTS_FOR_STATE`].
fn alert_labels(series: &Labels) -> Labels {
    LabelsBuilder::from(series.as_ref()).remove(METRIC_NAME).remove(ALERT_STATE).build()
}

#[cfg(test)]
mod tests;
