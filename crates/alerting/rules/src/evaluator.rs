//! Evaluates the rules of a group in order, writes their results to the tenant's metrics, and sends their
//! alerts.

mod blind;
mod erasure;
mod estimate;
mod evidence;
mod expansion;
mod failing;
mod freeze;
mod history;
mod inputs;
mod late_events;
mod missed;
mod missing_data;
mod new_errors;
mod outage;
mod own_record;
mod predecessor;
mod restore;
mod sending;

pub use alert_state::GroupState;
pub use predecessor::Predecessor;
pub use sending::AlertSink;

use crate::alert::{Alert, AlertTracker, Pace};
use crate::analysis::Analysis;
use crate::engines::{Engines, Scope};
use crate::expand::{External, METRIC_NAME, ResultSample};
use crate::group::{Group, GroupStatus, ParsedRule, RuleStatus};
use crate::metrics::GroupMetrics;
use crate::recorder::Recorder;
use crate::records::GroupRecords;
use crate::schedule::Schedule;
use crate::shares::{CountPart, Shares, TenantShare};
use base::metrics::Registry;
use base::unit::Period;
use base::{Clock, Error, ErrorKind, Pool, Result};
use blind::BlindRules;
use expansion::Reservation;
use freeze::Freeze;
use inputs::FrozenRules;
use late_events::LateState;
use limits::Limits;
use missed::{Gap, MissedSteps};
use missing_data::Lack;
pub use model::sample::GROUP_EVALUATION;
use model::{Append, BoxFuture, Labels, LabelsBuilder, PartialResponse};
use new_errors::NewErrors;
use outage::Outage;
use query::promql::run::sample::Value;
use quota::{Charge, Limit, ObjectKind, Quotas, limit};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;
use stopped_sources::Stops;
use tenant_state::Reading;

/// Metric with the states of alerts: its value is always 1.
pub const ALERTS: &str = "ALERTS";

/// Metric with the times since which alerts are active, in Unix seconds.
pub const ALERTS_FOR_STATE: &str = "ALERTS_FOR_STATE";

/// Metric with a series for each frozen recording rule. Its value is the time at which the announcement
/// expires, in Unix seconds.
pub const RULE_FROZEN: &str = "trefoil_rule_frozen_until_timestamp_seconds";

/// Label with the namespace and the name of a group.
const RULE_GROUP: &str = "rule_group";

/// Label of [`ALERTS`] with the state.
const ALERT_STATE: &str = "alertstate";

/// Memory of a series that a recording rule writes, besides its labels.
const SERIES_BYTES: usize = 100;

/// Settings and services that all groups share.
#[derive(Clone)]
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
    pub shares: Shares,
    /// Memory for the groups and alerts of tenants.
    pub quotas: Quotas,
    /// Time after which a firing alert is sent again.
    pub resend_ns: i64,
    /// If evaluations pause for at most this long, `for` timers continue and the missed evaluations are made
    /// up for.
    pub outage_tolerance_ns: i64,
    /// Metrics of the process.
    pub registry: Registry,
    /// Number of lines or traces that an alert carries.
    pub evidence: usize,
    /// Source of evidence, causes and new errors.
    pub analysis: Option<Arc<dyn Analysis>>,
    /// Tracks which of Trefoil's own sources have stopped delivering data.
    pub stops: Stops,
    /// The Prometheus whose history this process imports.
    pub predecessor: Option<Arc<Predecessor>>,
}

/// Evaluates one group and keeps the states of its rules.
pub struct GroupEvaluator {
    /// The environment whose engines apply the policy of the group.
    environment: Arc<Environment>,
    /// The environment without the group's policy. It is used only for the metrics that hold the state of rules.
    unrestricted: Arc<Environment>,
    group: Arc<Group>,
    share: Arc<TenantShare>,
    /// Time between two evaluations: the group's interval, or the tenant's minimum interval.
    interval_ns: i64,
    scope: Scope,
    metrics: GroupMetrics,
    recorder: Recorder,
    rules: Vec<RuleState>,
    missed: Vec<MissedSteps>,
    /// Whether the stored alert state must be loaded, because it may be newer than the state in this process.
    needs_restoration: bool,
    /// Time of the last evaluation; `None` while another process owns the group.
    previous_ns: Option<i64>,
    /// Whether this node is on the minority side of a network partition.
    pub(crate) is_cut_off: bool,
    /// See [`crate::ruler::Assignment::clock_lead_ns`].
    pub(crate) clock_lead_ns: i64,
    _records: GroupRecords,
    /// The most recent period in which this process did not run or could not write.
    outage: Option<Outage>,
    /// Whether the newest evaluation came after a gap of this process.
    follows_gap: bool,
    /// Series of [`RULE_FROZEN`] that the newest evaluation wrote.
    announced: BTreeSet<Labels>,
    /// The alert about frozen rules.
    frozen_alert: AlertTracker,
    /// The alerts about rules that fail.
    failing_alerts: AlertTracker,
    blind: BlindRules,
    /// The newest reading of rows; `None` before the first one.
    reading: Option<Arc<Reading>>,
}

/// State of a rule between evaluations.
struct RuleState {
    alerts: AlertTracker,
    /// Series that the newest evaluation wrote.
    series: BTreeSet<Labels>,
    /// The read of the stores that produced the labels of `series`.
    series_reading: Arc<Reading>,
    /// Memory of the alerts or series.
    charge: Charge,
    /// The rule's contribution to the tenant's alert count.
    count: CountPart,
    freeze: Option<Freeze>,
    gap: Option<Gap>,
    late: LateState,
    /// `Some` for a rule about new errors, after its first evaluation.
    new_errors: Option<Box<NewErrors>>,
    /// Time of the evaluation that found that the error count of an SLO is an estimate.
    estimated_ns: Option<i64>,
}

impl RuleState {
    /// Updates the memory charge and the alert count to match the current state.
    fn settle(&mut self, rule: &ParsedRule) {
        let bytes = if rule.definition.is_alert() {
            self.alerts.bytes(rule.link_bytes()) + self.late.bytes()
        } else {
            self.series.iter().map(series_bytes).sum()
        };
        self.charge.set(bytes as u64);
        self.count.set(self.alerts.active().count());
    }
}

impl GroupEvaluator {
    /// Creates the evaluator of `group`. If an older version of the group was evaluated before, rules with the same name
    /// and labels take over its state, and the series of all others end.
    pub fn new(unrestricted: Arc<Environment>, group: Arc<Group>, previous: Option<Self>) -> Self {
        let environment = match group.definition.owner {
            Some(_) => {
                let engines = group.restrict(&unrestricted.engines);
                Arc::new(Environment { engines, ..Environment::clone(&unrestricted) })
            }
            None => unrestricted.clone(),
        };
        group.follow_erasures(&environment.shares.erasures);
        let tenant = group.key.tenant.clone();
        let share = environment.shares.of(&tenant);
        let charge = environment.quotas.charge(&tenant, ObjectKind::RuleAlert);
        let mut evaluator = Self {
            scope: Scope { tenants: group.source_tenants.clone(), window_ns: group.interval_ns },
            metrics: GroupMetrics::new(&environment.registry, &group.key, group.rules.len(), &share),
            recorder: Recorder::new(environment.append.clone(), tenant).with_charge(charge),
            rules: Vec::new(),
            interval_ns: group.interval_ns,
            _records: share.records.add(&group),
            unrestricted,
            environment,
            group,
            share,
            missed: Vec::new(),
            needs_restoration: true,
            previous_ns: None,
            is_cut_off: false,
            clock_lead_ns: 0,
            outage: None,
            follows_gap: false,
            announced: BTreeSet::new(),
            frozen_alert: AlertTracker::default(),
            failing_alerts: AlertTracker::default(),
            blind: BlindRules::default(),
            reading: None,
        };
        evaluator.rules = evaluator.new_states();
        if let Some(previous) = previous {
            evaluator.take_over(previous);
        }
        evaluator
    }

    fn new_states(&self) -> Vec<RuleState> {
        let new = |_| RuleState {
            alerts: AlertTracker::default(),
            series: BTreeSet::new(),
            series_reading: Arc::default(),
            charge: self.new_charge(),
            count: CountPart::new(&self.share.alerts),
            freeze: None,
            gap: None,
            late: LateState::default(),
            new_errors: None,
            estimated_ns: None,
        };
        self.group.rules.iter().map(new).collect()
    }

    fn new_charge(&self) -> Charge {
        self.environment.quotas.charge(&self.group.key.tenant, ObjectKind::RuleAlert)
    }

    /// Memory that the tenant's rules hold for their alerts and series, in total.
    fn charged_bytes(&self) -> u64 {
        self.environment.quotas.charged_bytes(&self.group.key.tenant, ObjectKind::RuleAlert)
    }

    fn limits(&self) -> Arc<Limits> {
        self.environment.engines.limits_of(&self.group.key.tenant)
    }

    fn check(&self, limit: Limit, value: usize, subject: &str) -> Result<()> {
        let quotas = &self.environment.quotas;
        quotas.check(&self.group.key.tenant, ObjectKind::RuleAlert, limit, value as u64, subject)
    }

    /// Applies the tenant's current minimum interval, and returns the time between two evaluations.
    pub(crate) fn update_interval(&mut self) -> i64 {
        let interval_ns = self.group.limited_interval_ns(&self.limits());
        if interval_ns != self.interval_ns {
            (self.interval_ns, self.scope.window_ns) = (interval_ns, interval_ns);
            self.missed.clear();
            if let Some(warning) = self.interval_warning() {
                tracing::warn!(tenant = %self.group.key.tenant, group = %self.group.key, "{warning}");
            }
        }
        self.recorder.set_interval(interval_ns);
        interval_ns
    }

    fn interval_warning(&self) -> Option<String> {
        let own = Period(self.group.interval_ns);
        let used = Period(self.interval_ns);
        (own != used).then(|| {
            format!("the group is evaluated every {used} instead of {own}, because of ruler_min_rule_evaluation_interval")
        })
    }

    fn take_over(&mut self, previous: Self) {
        let ids = previous.group.rules.iter().map(|rule| rule.id);
        let (kept, removed) = self.group.match_rules(ids.zip(previous.rules));
        for (old, state) in kept.into_iter().zip(&mut self.rules) {
            if let Some(old) = old {
                *state = old;
                state.late.note_new_version();
            }
        }
        (self.previous_ns, self.outage, self.announced) =
            (previous.previous_ns, previous.outage, previous.announced);
        (self.frozen_alert, self.reading) = (previous.frozen_alert, previous.reading);
        self.group.inherit_status(&previous.group);
        self.list_alerts();
        // The old recorder may hold samples that the store has not accepted yet.
        self.recorder = previous.recorder;
        // These alerts and checks may quote data, so they are kept only if the policy is unchanged.
        if previous.group.definition.policy() == self.group.definition.policy() {
            self.failing_alerts = previous.failing_alerts;
            self.blind = previous.blind.carried_over(&previous.group, &self.group);
        }
        if self.interval_ns == previous.interval_ns {
            self.missed = previous.missed;
        }
        let now_ns = self.environment.clock.now_ns();
        for state in &removed {
            self.environment.end_series(
                &mut self.recorder,
                (&self.group.key.tenant, state),
                |_| true,
                now_ns,
            );
        }
    }

    /// Publishes the alerts in the group's status before its first evaluation, so that they are resent even
    /// if that evaluation is slow.
    fn list_alerts(&self) {
        let status = |state: &RuleState| RuleStatus {
            alerts: state.alerts.active().cloned().collect(),
            ..RuleStatus::default()
        };
        if self.group.internal_status().evaluated_ns.is_none() {
            self.group.set_status(GroupStatus {
                rules: self.rules.iter().map(status).collect(),
                ..GroupStatus::default()
            });
        }
    }

    /// Ends all series of the group, because it was removed.
    pub async fn end(mut self) {
        let now_ns = self.environment.clock.now_ns();
        for state in &self.rules {
            self.environment.end_series(
                &mut self.recorder,
                (&self.group.key.tenant, state),
                |_| true,
                now_ns,
            );
        }
        if let Err(error) = self.recorder.flush(now_ns).await {
            tracing::warn!(%error, group = %self.group.key, "cannot end the series of a removed rule group");
        }
    }

    /// Runs the evaluation at `due_ns`, with state restoration before it and catch-up and blind rule checks
    /// after it. The evaluations from `expected_ns` until `due_ns` were missed.
    pub(crate) async fn run_turn(&mut self, schedule: Schedule, expected_ns: i64, due_ns: i64) {
        let repeater = self.repeat_alerts();
        let interval_ns = schedule.interval_ns();
        let turn = async {
            let awake_ns = self.environment.stops.awake_since_ns(self.environment.clock.now_ns());
            if self.previous_ns.is_some() {
                self.add_missed(expected_ns, due_ns - interval_ns, 0);
            }
            // Another ruler may have evaluated the group in the meantime.
            if self.needs_restoration || expected_ns != due_ns || self.frozen_count() > 0 {
                Box::pin(self.restore(schedule, due_ns)).await;
            }
            let previous_ns = self.previous_ns.replace(due_ns);
            let gap_ns = previous_ns.zip(awake_ns).map(|(start_ns, end_ns)| start_ns..end_ns);
            self.note_gap(gap_ns.unwrap_or_default());
            let pace = Pace { interval_ns, outage_tolerance_ns: self.environment.outage_tolerance_ns };
            self.rules.iter_mut().for_each(|state| state.alerts.pace = pace);
            self.frozen_alert.pace = pace;
            Box::pin(self.follow_arrivals(previous_ns, due_ns)).await;
            self.evaluate(due_ns).await;
            self.make_up_missed(self.environment.clock.now_ns()).await;
            Box::pin(self.check_blind_rules(due_ns)).await;
        };
        tokio::select! {
            () = turn => {}
            never = repeater => match never {},
        }
    }

    /// Evaluates all rules for the time `ts_ns`.
    pub fn evaluate(&mut self, ts_ns: i64) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let started = Instant::now();
            self.begin_reading();
            let group = self.group.clone();
            let mut statuses = Vec::with_capacity(group.rules.len());
            let mut stored = Ok(());
            let frozen_elsewhere = self.frozen_elsewhere(ts_ns).await;
            for (at, rule) in group.rules.iter().enumerate() {
                let written = self.write_inputs_of(rule, &mut stored).await;
                statuses.push(self.run_rule(at, rule, written, &frozen_elsewhere, ts_ns).await);
            }
            let frozen =
                group.rules.iter().zip(&statuses).find(|(_, status)| status.frozen_since_ns.is_some());
            let cause =
                frozen.and_then(|(rule, status)| Some((rule.definition.name(), status.error.as_deref()?)));
            self.update_frozen_alert(cause, ts_ns);
            let stored = stored.and(self.write_results(ts_ns).await);
            self.update_failing_alerts(&statuses, stored.as_ref().err(), ts_ns);
            if let Err(error) = stored {
                tracing::warn!(%error, group = %group.key, "the results of rules were not stored");
                for status in statuses.iter_mut().filter(|status| status.error.is_none()) {
                    status.error = Some(error.to_string());
                }
            }
            let seconds = started.elapsed().as_secs_f64();
            self.metrics.set_evaluation(ts_ns, seconds);
            group.set_status(GroupStatus {
                evaluated_ns: Some(ts_ns),
                seconds,
                rules: statuses,
                ..GroupStatus::default()
            });
            if self.add_evidence(ts_ns).await {
                self.publish_alerts();
            }
            self.send_alerts(ts_ns);
            self.log_changes(ts_ns).await;
        })
    }

    /// Evaluates the rule at the position `at`. The rule fails if `written` is an error, which means that the
    /// results of the rules that it reads could not be stored.
    async fn run_rule(
        &mut self,
        at: usize,
        rule: &ParsedRule,
        written: Result<()>,
        frozen_elsewhere: &FrozenRules,
        ts_ns: i64,
    ) -> RuleStatus {
        let environment = self.environment.clone();
        let share = self.share.clone();
        let _permit = environment.shares.evaluation(&share).await;
        let started = Instant::now();
        let was_importing = self.is_importing();
        let frozen = self.frozen_beside(at, frozen_elsewhere, ts_ns);
        let (frozen_input, depth) = self.frozen_input(rule, &frozen).unzip();
        let doubts = PartialResponse::default();
        let found = match (written, rule.expression.new_error_matchers()) {
            // An empty result ends the rule's series and resolves its alerts.
            _ if rule.is_paused || !self.is_enabled(rule) => Ok((Vec::new(), None)),
            (Err(error), _) => Err(error),
            (_, Some(matchers)) => Box::pin(self.new_errors(at, matchers, self.data_ns(ts_ns)))
                .await
                .map(|errors| (errors, None)),
            (_, None) => {
                Box::pin(self.query_with_late_events(at, frozen_input, &frozen, &doubts, ts_ns)).await
            }
        };
        let result = match found {
            Ok((samples, lack)) => self.apply_results(at, rule, samples, lack, ts_ns).await,
            Err(error) => Err(error),
        };
        let is_frozen = result.as_ref().is_err_and(freeze::freezes);
        let is_held = is_frozen && was_importing;
        self.metrics.count_evaluation(result.is_ok() || is_held);
        let error = self.note_outcome(at, result.as_ref().err(), depth.unwrap_or(0), ts_ns);
        // The alerts of a frozen rule are still active, so rules that read `ALERTS` need not freeze.
        if rule.definition.is_alert() && (result.is_ok() || (is_frozen && !self.is_covered(ts_ns))) {
            self.record_alerts(at, rule, ts_ns);
        }
        if let Some(error) = error.as_ref().filter(|_| !is_held) {
            tracing::warn!(
                tenant = %self.group.key.tenant, group = %self.group.key, rule = rule.definition.name(), %error,
                "the evaluation of a rule failed"
            );
        }
        let has_recorded =
            error.is_none() && self.rules.get(at).is_some_and(|state| !state.series.is_empty());
        let estimate =
            if has_recorded { Box::pin(self.estimate_warning(at, rule, ts_ns)).await } else { None };
        let state = self.rules.get(at);
        RuleStatus {
            evaluated_ns: Some(ts_ns),
            seconds: started.elapsed().as_secs_f64(),
            error,
            warning: result
                .unwrap_or_default()
                .or_else(|| doubts.reasons().into_iter().chain(doubts.doubts()).next())
                .or_else(|| self.interval_warning())
                .or_else(|| state?.late.warning())
                .or_else(|| self.share.records.shared_budget_warning(&rule.definition))
                .or_else(|| self.blind.warning(at))
                .or(estimate)
                .or_else(|| own_record::warning(rule))
                .or_else(|| rule.expression_warning.clone()),
            blind: self.blind.of_rule(at),
            frozen_since_ns: state.and_then(|state| Some(state.freeze?.since_ns)),
            alerts: state.iter().flat_map(|state| state.alerts.active()).cloned().collect(),
        }
    }

    /// Writes the remaining results of the evaluation for `ts_ns`, and a sample with the time of the
    /// evaluation.
    async fn write_results(&mut self, ts_ns: i64) -> Result<()> {
        self.announce_frozen(ts_ns);
        let group = self.group.key.to_string();
        let labels = Labels::from_pairs([(METRIC_NAME, GROUP_EVALUATION), (RULE_GROUP, group.as_str())]);
        self.recorder.add(self.group.own_labels(labels), ts_ns, &Value::Float(ts_ns as f64 / 1e9));
        let stored = self.recorder.flush(self.environment.clock.now_ns()).await;
        // A store that rejects the results for their size still accepts pushes.
        let is_too_large = stored.as_ref().is_err_and(|error| error.kind() == ErrorKind::Limit);
        if self.recorder.is_failing() && !is_too_large {
            // Without an earlier evaluation, nothing shows how long writes have been failing.
            let is_first = self.group.internal_status().evaluated_ns.is_none();
            let unknown_ns = if is_first { self.environment.outage_tolerance_ns } else { self.interval_ns };
            self.begin_outage(ts_ns - unknown_ns.max(self.interval_ns), ts_ns - self.interval_ns);
        } else {
            self.end_outage(ts_ns);
        }
        stored
    }

    /// Time of the data that an evaluation for `ts_ns` reads and writes.
    fn data_ns(&self, ts_ns: i64) -> i64 {
        self.group.data_ns(&self.limits(), ts_ns)
    }

    /// Turns `samples` into the series or the alerts of the rule at the position `at`. Returns a warning about them.
    async fn apply_results(
        &mut self,
        at: usize,
        rule: &ParsedRule,
        samples: Vec<ResultSample>,
        lack: Option<Lack>,
        ts_ns: i64,
    ) -> Result<Option<String>> {
        let limits = self.limits();
        let limit = limit!(limits.ruler_max_rule_evaluation_results);
        self.check(limit, samples.len(), "the number of alerts or series of the rule")?;
        // The charge is moved out of the state temporarily, because template expansion borrows the whole
        // evaluator.
        let mut charge = self.new_charge();
        self.swap_charge(at, &mut charge);
        let mut memory = Reservation { charge: &mut charge, bytes: 0 };
        let warning = if rule.definition.is_alert() {
            self.update_alerts(at, rule, samples, lack.as_ref(), ts_ns, &mut memory).await
        } else {
            let series = self.recorded(rule, samples, &mut memory);
            series.map(|series| self.record(at, rule, series, ts_ns)).and(Ok(None))
        };
        self.swap_charge(at, &mut charge);
        let Some(state) = self.rules.get_mut(at) else { return Ok(None) };
        if warning.as_ref().is_err_and(|error| matches!(error.kind(), ErrorKind::Limit | ErrorKind::Busy)) {
            state.alerts.make_room(ts_ns, rule.timing);
        }
        state.settle(rule);
        let about_errors = || state.new_errors.as_ref().and_then(|errors| errors.warning());
        match (warning?, lack) {
            (_, Some(Lack { cause, freezes: true, .. })) => Err(cause),
            (_, Some(Lack { cause, .. })) => {
                Ok(Some(format!("{cause}; alerts that depend on it neither begin nor end")))
            }
            (warning, None) => {
                Ok(warning.or_else(about_errors).or_else(|| new_errors::misuse(&rule.expression)))
            }
        }
    }

    /// Writes `samples` in place of the series of the rule at the position `at`.
    fn record(&mut self, at: usize, rule: &ParsedRule, samples: Vec<ResultSample>, ts_ns: i64) {
        let reading = self.reading_of(rule);
        let data_ns = self.data_ns(ts_ns);
        let Some(state) = self.rules.get_mut(at) else { return };
        self.environment.record(
            &mut self.recorder,
            (&self.group.key.tenant, state),
            samples,
            reading,
            data_ns,
        );
    }

    /// Writes the series that describe the active alerts of the rule at the position `at`.
    fn record_alerts(&mut self, at: usize, rule: &ParsedRule, ts_ns: i64) {
        let is_recorded = |alert: &&Alert| !self.environment.has_deleted_label(&self.group.key.tenant, alert);
        let alerts = self.rules.get(at).into_iter().flat_map(|state| state.alerts.active());
        let samples = alerts.filter(is_recorded).flat_map(state_samples).collect();
        self.record(at, rule, samples, ts_ns);
    }

    fn swap_charge(&mut self, at: usize, charge: &mut Charge) {
        if let Some(state) = self.rules.get_mut(at) {
            std::mem::swap(&mut state.charge, charge);
        }
    }

    /// Whether the limits of the tenant allow the evaluation of rules such as `rule`.
    fn is_enabled(&self, rule: &ParsedRule) -> bool {
        let limits = self.limits();
        if rule.definition.is_alert() {
            limits.ruler_alerting_rules_evaluation_enabled
        } else {
            limits.ruler_recording_rules_evaluation_enabled
        }
    }

    /// Samples that a recording rule writes.
    fn recorded(
        &self,
        rule: &ParsedRule,
        mut samples: Vec<ResultSample>,
        memory: &mut Reservation<'_>,
    ) -> Result<Vec<ResultSample>> {
        let count = samples.len();
        for part in samples.chunks_mut(64) {
            for sample in part.iter_mut() {
                sample.labels = rule.recorded_labels(&sample.labels)?;
            }
            let bytes = part.iter().map(|sample| series_bytes(&sample.labels)).sum();
            memory
                .add(bytes)
                .map_err(|error| Error::limit(format!("cannot keep {count} series: {error}")))?;
        }
        let series: BTreeSet<_> = samples.iter().map(|sample| &sample.labels).collect();
        if series.len() < samples.len() {
            return Err(Error::invalid(
                "vector contains metrics with the same labelset after applying rule labels; aggregate the series that \
                 differ only in their metric name or in a label that the rule sets, or rename that label",
            ));
        }
        let limit = self.group.definition.limit;
        if limit > 0 && samples.len() > limit {
            return Err(Error::invalid(format!("exceeded limit of {limit} with {} series", samples.len())));
        }
        Ok(samples)
    }

    /// Updates the alerts of a rule, and returns a warning if annotations were truncated. If `lack` is set,
    /// data is missing and `samples` are partial results.
    async fn update_alerts(
        &mut self,
        at: usize,
        rule: &ParsedRule,
        samples: Vec<ResultSample>,
        lack: Option<&Lack>,
        ts_ns: i64,
        memory: &mut Reservation<'_>,
    ) -> Result<Option<String>> {
        let Some(state) = self.rules.get_mut(at) else { return Ok(None) };
        // The alerts that stay are already in memory. New alerts are counted in addition to them.
        let (kept, kept_bytes) = match lack.is_some() {
            true => (state.alerts.active().count(), state.alerts.bytes(rule.link_bytes())),
            false if samples.is_empty() => (0, state.alerts.ended_bytes(rule.link_bytes())),
            false => (state.alerts.kept_count(), state.alerts.ended_bytes(rule.link_bytes())),
        };
        memory.bytes = kept_bytes;
        if let Some(count) = state.count.raise(samples.len() + kept) {
            let limits = self.limits();
            self.check(limit!(limits.ruler_max_alerts_count), count, "the number of the tenant's alerts")?;
        }
        let values: Vec<f64> = samples.iter().map(|sample| sample.value.float().unwrap_or(0.0)).collect();
        let mut expanded = self.expand(rule, samples, ts_ns, memory).await?;
        Box::pin(self.annotate_new_errors(at, &mut expanded.texts, ts_ns)).await?;
        let warning = expanded.truncated.map(|(count, reason)| {
            self.metrics.count_truncated(count);
            format!("the annotations of {count} alerts are truncated: {reason}")
        });
        let reading = self.reading_of(rule);
        let Some(state) = self.rules.get_mut(at) else { return Ok(None) };
        state.alerts.set_reading(reading);
        let found = expanded.texts.into_iter().zip(values).collect();
        let earlier = (self.group.definition.limit > 0).then(|| state.alerts.clone());
        let count = match lack {
            Some(lack) => state.alerts.update_part(ts_ns, rule.timing, found, lack.basis)?,
            None => state.alerts.update(ts_ns, rule.timing, found)?,
        };
        let limit = self.group.definition.limit;
        if let Some(earlier) = earlier.filter(|_| count > limit) {
            state.alerts = earlier;
            return Err(Error::limit(format!("exceeded limit of {limit} with {count} alerts")));
        }
        Ok(warning)
    }
}

/// The samples of [`ALERTS_FOR_STATE`] and [`ALERTS`] that describe `alert`.
fn state_samples(alert: &Alert) -> [ResultSample; 2] {
    let mut labels = LabelsBuilder::from(alert.texts.labels.as_ref());
    labels.set(METRIC_NAME, ALERTS_FOR_STATE);
    let active_s = (alert.active_ns / 1_000_000_000) as f64;
    let since = ResultSample { labels: labels.build(), value: active_s.into() };
    labels.set(METRIC_NAME, ALERTS).set(ALERT_STATE, alert.state.name());
    [since, ResultSample { labels: labels.build(), value: 1.0.into() }]
}

fn series_bytes(labels: &Labels) -> usize {
    SERIES_BYTES + labels.bytes().len()
}

/// Derives the labels of an alert from its series in [`ALERTS`] or [`ALERTS_FOR_STATE`].
fn alert_labels(series: &Labels) -> Labels {
    LabelsBuilder::from(series.as_ref()).remove(METRIC_NAME).remove(ALERT_STATE).build()
}

#[cfg(test)]
mod freeze_tests;
#[cfg(test)]
mod limit_tests;
#[cfg(test)]
mod slo_tests;
#[cfg(test)]
mod tests;
