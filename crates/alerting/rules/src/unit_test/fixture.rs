//! Rules and data of a test case: the groups run as in a server, over a store in memory.

use super::file::{TestCase, TestFile};
use crate::alert::{Alert, AlertMessage, AlertState};
use crate::analysis::Analysis;
use crate::engines::{Engines, Scope};
use crate::evaluator::{AlertSink, Environment, GroupEvaluator, GroupState};
use crate::expand::{External, ExternalLabels, ResultSample};
use crate::expression::{Ambiguous, Expression};
use crate::file::RuleGroup;
use crate::group::{Group, GroupDefaults, GroupKey, Origin};
use base::metrics::Registry;
use base::unit::DAY_NS;
use base::{Clock, Error, Pool, Result};
use limits::Limits;
use model::memory_store::MemoryStore;
use model::sample::Sample;
use model::{Append as _, BatchBuilder, LabelsRef, PerSignal, RowRef, Select, Signal, Tenant};
use query::promql::series_notation;
use std::sync::Arc;

/// Most equal log lines at one time.
const LINES_MAX: f64 = 100_000.0;

/// Groups over the data of a test case.
pub struct Fixture {
    engines: Engines,
    groups: Vec<(Arc<Group>, GroupEvaluator)>,
    /// Tests of Prometheus know only metrics.
    ambiguous: Ambiguous,
}

/// Alerts are compared, not sent.
struct NoReceiver;

impl AlertSink for NoReceiver {
    fn send(&self, _: &Tenant, _: Vec<AlertMessage>, _: Option<GroupState>) {}
}

impl Fixture {
    /// Loads the data of `case` and prepares `groups`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for malformed series.
    pub async fn new(
        file: &TestFile,
        case: &TestCase,
        groups: &[RuleGroup],
        pool: &Pool,
        analysis: Option<Arc<dyn Analysis>>,
    ) -> Result<Self> {
        let store = Arc::new(MemoryStore::new());
        let interval_ns = case.interval.unwrap_or(file.evaluation_interval).ns();
        load_series(&store, case, interval_ns).await?;
        load_streams(&store, case, interval_ns).await?;
        let clock = Clock::manual(0);
        let limits = unlimited();
        let stores = PerSignal::new(|_| -> Arc<dyn Select> { store.clone() });
        let environment = Arc::new(Environment {
            engines: Engines::new(stores, limits.fixed(), pool.clone(), clock.clone()),
            append: store,
            logs: None,
            sink: Arc::new(NoReceiver),
            external: Arc::new(External {
                labels: ExternalLabels::new(&case.external_labels),
                url: case.external_url.clone(),
            }),
            pool: pool.clone(),
            clock,
            shares: crate::shares::Shares::new(1),
            quotas: quota::Quotas::default(),
            resend_ns: 0,
            outage_tolerance_ns: 0,
            predecessor: None,
            registry: Registry::default(),
            evidence: 0,
            analysis,
            stops: Default::default(),
        });
        let ambiguous = if case.input_streams.is_empty() { Ambiguous::PromQl } else { Ambiguous::LogQl };
        let defaults = GroupDefaults { interval_ns: file.evaluation_interval.ns(), ambiguous };
        let groups = groups.iter().enumerate().map(|(at, definition)| {
            let key = GroupKey::new(&Tenant::single(), Origin::File, &at.to_string(), &definition.name);
            let group = Arc::new(Group::new(key, definition.clone(), defaults)?);
            Ok((group.clone(), GroupEvaluator::new(environment.clone(), group, None)))
        });
        Ok(Self { groups: groups.collect::<Result<_>>()?, engines: environment.engines.clone(), ambiguous })
    }

    /// Evaluates all groups and returns the errors of their rules.
    pub async fn evaluate(&mut self, now_ns: i64) -> Vec<String> {
        let mut errors = Vec::new();
        for (group, evaluator) in &mut self.groups {
            evaluator.evaluate(now_ns).await;
            for (rule, status) in group.rules.iter().zip(group.status().rules) {
                let name = rule.definition.name();
                errors.extend(status.error.map(|error| {
                    format!("    rule: {name}, time: {}s, err: {error}", now_ns / 1_000_000_000)
                }));
            }
        }
        errors
    }

    /// Alerts called `name` that fire.
    pub fn alerts(&self, name: &str) -> Vec<Alert> {
        let mut alerts = Vec::new();
        for (group, _) in &self.groups {
            let rules = group.rules.iter().zip(group.status().rules);
            let rules = rules.filter(|(rule, _)| rule.definition.is_alert() && rule.definition.alert == name);
            alerts.extend(rules.flat_map(|(_, status)| status.alerts));
        }
        alerts.retain(|alert| alert.state == AlertState::Firing);
        alerts
    }

    /// Result of an expression.
    ///
    /// # Errors
    /// Errors of the expression and of its evaluation.
    pub async fn query(&self, expression: &str, time_ns: i64) -> Result<Vec<ResultSample>> {
        let scope = Scope { tenants: vec![Tenant::single()], window_ns: base::unit::MINUTE_NS };
        self.engines.instant(&scope, &Expression::parse(expression, self.ambiguous)?, time_ns).await
    }
}

/// Limits that no test reaches.
fn unlimited() -> Limits {
    Limits {
        query_timeout: base::unit::Period(DAY_NS),
        max_query_series: usize::MAX,
        cardinality_limit: 0,
        max_query_length: base::unit::Period(0),
        ..Limits::default()
    }
}

async fn load_series(store: &MemoryStore, case: &TestCase, interval_ns: i64) -> Result<()> {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, 0);
    for input in &case.input_series {
        let invalid = |error: Error| Error::invalid(format!("series {:?}: {error}", input.series));
        let (labels, rest) = series_notation::labels(input.series.trim()).map_err(invalid)?;
        if !rest.trim().is_empty() {
            return Err(invalid(Error::invalid(format!("unexpected {:?}", rest.trim()))));
        }
        let points = series_notation::points(&input.values).map_err(invalid)?;
        for (at, sample) in (0..).zip(points) {
            let Some(sample) = sample else { continue };
            let mut body = Vec::new();
            sample.encode(&mut body);
            let ts_ns = case.start_ns + at * interval_ns;
            batch.add_row(RowRef { ts_ns, body: &body, metadata: LabelsRef::EMPTY });
        }
        batch.end_stream(labels.as_ref());
    }
    store.append(batch.build()).await.map(drop)
}

async fn load_streams(store: &MemoryStore, case: &TestCase, interval_ns: i64) -> Result<()> {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
    for input in &case.input_streams {
        let invalid = |error: Error| Error::invalid(format!("stream {:?}: {error}", input.stream));
        let (labels, _) = series_notation::labels(input.stream.trim()).map_err(invalid)?;
        for (at, count) in (0..).zip(series_notation::points(&input.values).map_err(invalid)?) {
            let Some(Sample::Float(count)) = count else { continue };
            // Equal lines at the same time would count as one.
            for line in 0..count.clamp(0.0, LINES_MAX) as i64 {
                let ts_ns = case.start_ns + at * interval_ns + line;
                let body = input.line.as_bytes();
                batch.add_row(RowRef { ts_ns, body, metadata: LabelsRef::EMPTY });
            }
        }
        batch.end_stream(labels.as_ref());
    }
    store.append(batch.build()).await.map(drop)
}
