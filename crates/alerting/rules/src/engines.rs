//! Query engines of the three languages, behind one interface for rules.

mod computed;
mod missing_data;
mod rows;

pub use computed::ComputedMetrics;

use crate::expand::ResultSample;
use crate::expression::{Expression, Syntax, plain_name};
use crate::sources::{Source, sources};
use base::budget::Refusal;
use base::{ByteBudget, Clock, Error, ErrorKind, Pool, Result};
use futures_util::StreamExt as _;
use label_access::{Policy, PseudonymKey};
use limits::{Limits, TenantLimits};
use model::attribute::Value as Attribute;
use model::{
    BoxFuture, Direction, Labels, LabelsBuilder, PerSignal, Projection, QueryResult, Select, Selection,
    Series, Tenant, TimeRange,
};
use query::logql::run::{InstantQuery, LogEngine, RangeQuery};
use query::promql::MetricQuery;
use query::promql::parse::ast::Expr;
use query::promql::query::LOOKBACK_NS;
use query::promql::run::sample::Value;
use query::promql::run::{MetricAnswer, MetricEngine, MetricSeries};
use query::shared::eval::window::Steps;
use query::traceql::run::{SpanMetricsRequest, TraceEngine};
use std::sync::Arc;

/// Error for a query that exceeds its own memory limit, `max_query_memory`.
const TOO_LARGE: Refusal = Refusal {
    kind: ErrorKind::Limit,
    advice: "let the rule read a shorter time, or fewer streams or series; max_query_memory sets the limit",
};

/// Error for a query that exceeds the server's total query memory, if `max_query_memory` is unset or larger.
const TOO_LARGE_FOR_SERVER: Refusal = Refusal {
    kind: ErrorKind::Limit,
    advice: "let the rule read a shorter time, or fewer streams or series; trefoil.query_memory sets the limit",
};

/// Wraps a store that applies a policy, so that its reads appear in usage reports.
pub type ReadRecorder = Arc<dyn Fn(Arc<dyn Select>, &Policy) -> Arc<dyn Select> + Send + Sync>;

/// Evaluates expressions over the stores of all signals.
#[derive(Clone)]
pub struct Engines {
    logs: LogEngine,
    metrics: MetricEngine,
    traces: TraceEngine,
    stores: PerSignal<Arc<dyn Select>>,
    limits: TenantLimits,
    pool: Pool,
    clock: Clock,
    /// Lookback delta: the maximum age at which a sample still counts as the value of its series.
    lookback_ns: i64,
    /// Memory for all queries of the server; `None` if each has `max_query_memory` for itself.
    memory: Option<ByteBudget>,
    /// Policy that `stores` apply.
    policy: Policy,
    pseudonym_key: PseudonymKey,
    recorder: Option<ReadRecorder>,
    computed: Option<Arc<dyn ComputedMetrics>>,
}

#[derive(Clone, Debug)]
pub struct Scope {
    /// Tenants whose data is read, at least one.
    pub tenants: Vec<Tenant>,
    /// Length of the window before each step for TraceQL metrics, whose queries have no range of their own.
    pub window_ns: i64,
}

impl Engines {
    /// Creates the engines over `stores`, with the limits of the tenants that they read.
    pub fn new(stores: PerSignal<Arc<dyn Select>>, limits: TenantLimits, pool: Pool, clock: Clock) -> Self {
        let joined = query::join::Stores::new(stores.clone(), pool.clone(), clock.clone());
        Self {
            logs: joined.logs(),
            metrics: joined.metrics(),
            traces: joined.traces(),
            stores,
            limits,
            pool,
            clock,
            lookback_ns: LOOKBACK_NS,
            memory: None,
            policy: Policy::unrestricted(),
            pseudonym_key: PseudonymKey::default(),
            recorder: None,
            computed: None,
        }
    }

    /// Returns engines that read only what `policy` permits, also in joins, evidence and the diagnosis.
    #[must_use]
    pub fn restricted(&self, policy: Policy) -> Self {
        let stores = self
            .stores
            .as_ref()
            .map(|store| policy.restrict(store.clone(), self.pool.clone(), &self.pseudonym_key));
        Self { policy, ..self.with_stores(stores) }
    }

    /// Sets the key for pseudonyms of hidden labels. All readers with the same key get the same pseudonyms.
    #[must_use]
    pub fn with_pseudonym_key(self, pseudonym_key: PseudonymKey) -> Self {
        Self { pseudonym_key, ..self }
    }

    #[must_use]
    pub fn with_recorder(self, recorder: ReadRecorder) -> Self {
        Self { recorder: Some(recorder), ..self }
    }

    /// Returns engines whose queries appear in usage reports as reads by a rule. Evidence, replays and checks
    /// for blind rules do not use them.
    pub(crate) fn recording(&self) -> Self {
        let Some(recorder) = &self.recorder else { return self.clone() };
        self.with_stores(self.stores.as_ref().map(|store| recorder(store.clone(), &self.policy)))
    }

    #[must_use]
    pub fn with_stores(&self, stores: PerSignal<Arc<dyn Select>>) -> Self {
        let joined = query::join::Stores::new(stores.clone(), self.pool.clone(), self.clock.clone());
        self.with_joined_stores(stores, &joined)
    }

    fn with_joined_stores(&self, stores: PerSignal<Arc<dyn Select>>, joined: &query::join::Stores) -> Self {
        Self {
            stores,
            logs: joined.logs(),
            metrics: joined.metrics(),
            traces: joined.traces(),
            ..self.clone()
        }
    }

    pub fn stores(&self) -> &PerSignal<Arc<dyn Select>> {
        &self.stores
    }

    pub fn pool(&self) -> &Pool {
        &self.pool
    }

    pub fn clock(&self) -> &Clock {
        &self.clock
    }

    pub fn policy(&self) -> &Policy {
        &self.policy
    }

    /// Sets the age up to which a sample is the value of its series.
    #[must_use]
    pub fn with_lookback(self, lookback_ns: i64) -> Self {
        Self { lookback_ns, ..self }
    }

    pub(crate) fn lookback_ns(&self) -> i64 {
        self.lookback_ns
    }

    /// Counts the memory of all evaluations on `memory`, which other queries may use, too.
    #[must_use]
    pub fn with_memory(self, memory: ByteBudget) -> Self {
        Self { memory: Some(memory), ..self }
    }

    /// The part of the server's memory that one evaluation may take.
    fn memory_part(&self, limits: &Limits) -> Option<ByteBudget> {
        let all = self.memory.as_ref()?;
        let (bytes, refusal) = match limits.max_query_memory.0 {
            bytes if bytes > 0 && bytes <= all.limit_bytes() => (bytes, TOO_LARGE),
            _ => (all.limit_bytes(), TOO_LARGE_FOR_SERVER),
        };
        Some(all.part("rule's query", bytes, refusal))
    }

    /// The memory for one read of the stores.
    pub fn budget(&self, limits: &Limits) -> ByteBudget {
        self.memory_part(limits).unwrap_or_else(|| ByteBudget::new("rule's query", limits.max_query_memory.0))
    }

    /// Returns engines that share the memory budget of one evaluation.
    fn for_evaluation(&self, limits: &Limits) -> Self {
        let Some(memory) = self.memory_part(limits) else { return self.clone() };
        Self {
            logs: self.logs.clone().with_memory(memory.clone()),
            metrics: self.metrics.clone().with_memory(memory.clone()),
            traces: self.traces.clone().with_memory(memory),
            ..self.clone()
        }
    }

    /// Evaluates `expression` at one time. A scalar is a sample without labels.
    ///
    /// # Errors
    /// Errors of the engines; [`base::ErrorKind::Cancelled`] after the tenant's `query_timeout`.
    pub fn instant<'a>(
        &'a self,
        scope: &'a Scope,
        expression: &'a Expression,
        time_ns: i64,
    ) -> BoxFuture<'a, Result<Vec<ResultSample>>> {
        Box::pin(async move {
            let limits = self.rule_limits(scope, expression);
            let evaluation = async {
                let computing = self.computing(scope, expression, time_ns).await?;
                let engines = computing.as_ref().unwrap_or(self).for_evaluation(&limits);
                match &expression.syntax {
                    Syntax::PromQl(expr) => {
                        let query = self.promql_query(scope, expression, expr, Steps::instant(time_ns));
                        let query = MetricQuery { instant: true, ..query };
                        into_samples(engines.metrics.metrics(query, &limits).await?.answer)
                    }
                    Syntax::LogQl => {
                        let query = InstantQuery {
                            tenants: scope.tenants.clone(),
                            query: expression.text.clone(),
                            time_ns,
                            partial: None,
                            now_ns: self.clock.now_ns(),
                        };
                        Ok(points(engines.logs.instant(query, &limits).await?.answer))
                    }
                    Syntax::TraceQl(_) => {
                        let series = self.range(scope, expression, Steps::instant(time_ns)).await?;
                        let last = |MetricSeries { labels, mut points }| {
                            Some(ResultSample { labels, value: points.pop()?.1 })
                        };
                        Ok(series.into_iter().filter_map(last).collect())
                    }
                }
            };
            with_timeout(&limits, evaluation).await
        })
    }

    /// Evaluates `expression` at all `steps`.
    ///
    /// # Errors
    /// The errors of [`Engines::instant`].
    pub fn range<'a>(
        &'a self,
        scope: &'a Scope,
        expression: &'a Expression,
        steps: Steps,
    ) -> BoxFuture<'a, Result<Vec<MetricSeries>>> {
        Box::pin(async move {
            self.check_is_stored(expression)?;
            let limits = self.rule_limits(scope, expression);
            let engines = self.for_evaluation(&limits);
            let with_values = |series: Series| MetricSeries {
                labels: series.labels,
                points: series.points.into_iter().map(|(ts_ns, value)| (ts_ns, value.into())).collect(),
            };
            let evaluation = async {
                match &expression.syntax {
                    Syntax::PromQl(expr) => {
                        let query = self.promql_query(scope, expression, expr, steps);
                        match engines.metrics.metrics(query, &limits).await?.answer {
                            MetricAnswer::Matrix(series) => Ok(series),
                            _ => Err(Error::bug("a range query without a matrix")),
                        }
                    }
                    Syntax::LogQl => {
                        let query = self.logql_range(scope, &expression.text, steps);
                        match engines.logs.range(query, &limits).await?.answer {
                            QueryResult::Matrix(series) => Ok(series.into_iter().map(with_values).collect()),
                            _ => Err(Error::bug("a metric query without a matrix")),
                        }
                    }
                    Syntax::TraceQl(expr) => {
                        let tenants = scope.tenants.clone();
                        let range_ns = scope.window_ns;
                        let request =
                            SpanMetricsRequest { tenants, expr: expr.as_ref().clone(), steps, range_ns };
                        let series = engines.traces.metrics(request, &limits).await?.series;
                        let plain =
                            |series: Series| Series { labels: plain_labels(&series.labels), ..series };
                        Ok(series.into_iter().map(plain).map(with_values).collect())
                    }
                }
            };
            with_timeout(&limits, evaluation).await
        })
    }

    /// Newest samples of the series that `selector` selects, up to `lookback_ns` old. Series that have ended are left out.
    ///
    /// # Errors
    /// The errors of [`Engines::instant`].
    pub(crate) async fn newest(
        &self,
        scope: &Scope,
        selector: &Expression,
        time_ns: i64,
        lookback_ns: i64,
    ) -> Result<Vec<ResultSample>> {
        self.clone().with_lookback(lookback_ns).instant(scope, selector, time_ns).await
    }

    /// Whether `expression` reads any rows in `range`.
    ///
    /// # Errors
    /// Errors of the stores.
    pub(crate) async fn has_rows(
        &self,
        scope: &Scope,
        expression: &Expression,
        range: TimeRange,
    ) -> Result<bool> {
        let limits = self.limits(scope);
        for Source { signal, matchers, .. } in sources(expression) {
            let store = &self.stores[signal];
            for tenant in &scope.tenants {
                let budget = ByteBudget::new("rule's query", limits.max_query_memory.0);
                let mut runs = store.select(Selection {
                    matchers: matchers.clone(),
                    projection: Projection { body: false, metadata: false },
                    direction: Direction::Backward,
                    limit_hint: Some(1),
                    row_limit: Some(1),
                    ..Selection::new(tenant.clone(), signal, range, budget)
                });
                if with_timeout(&limits, async { runs.next().await.transpose() }).await?.is_some() {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Combines the limits of all tenants in `scope`, taking the strictest value of each limit.
    pub fn limits(&self, scope: &Scope) -> Arc<Limits> {
        let all = scope.tenants.iter().map(|tenant| self.limits_of(tenant));
        all.reduce(|strictest, other| Arc::new(strictest.combined(&other))).unwrap_or_default()
    }

    /// Returns the limits for `expression`, without `max_query_series`. That limit protects clients from
    /// large responses, and rules have their own limits.
    fn rule_limits(&self, scope: &Scope, expression: &Expression) -> Arc<Limits> {
        let limits = self.limits(scope);
        match expression.syntax {
            // PromQL ignores that limit, also in its joins.
            Syntax::PromQl(_) => limits,
            _ => Arc::new(Limits { max_query_series: 0, ..Limits::clone(&limits) }),
        }
    }

    pub fn limits_of(&self, tenant: &Tenant) -> Arc<Limits> {
        (self.limits)(tenant)
    }

    fn promql_query(&self, scope: &Scope, expression: &Expression, expr: &Expr, steps: Steps) -> MetricQuery {
        let tenants = scope.tenants.clone();
        let text = expression.text.clone();
        let lookback_ns = self.lookback_ns;
        MetricQuery { tenants, text, expr: expr.clone(), steps, instant: false, lookback_ns }
    }

    fn logql_range(&self, scope: &Scope, query: &str, steps: Steps) -> RangeQuery {
        RangeQuery {
            tenants: scope.tenants.clone(),
            query: query.to_owned(),
            start_ns: steps.start_ns,
            end_ns: steps.end_ns,
            step_ns: steps.step_ns,
            interval_ns: 0,
            limit: 0,
            direction: Direction::Forward,
            categorize: false,
            align: false,
            cursor: None,
            partial: None,
            now_ns: self.clock.now_ns(),
        }
    }
}

pub(crate) async fn with_timeout<T>(
    limits: &Limits,
    evaluation: impl Future<Output = Result<T>>,
) -> Result<T> {
    let timeout = limits.query_timeout;
    if timeout.is_zero() {
        return evaluation.await;
    }
    tokio::time::timeout(timeout.duration(), evaluation).await.unwrap_or_else(|_| {
        let text = format!("the evaluation took longer than query_timeout ({timeout})");
        Err(Error::new(ErrorKind::Cancelled, text))
    })
}

/// Samples of an instant query.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a result that is neither a vector nor a scalar.
fn into_samples(answer: MetricAnswer) -> Result<Vec<ResultSample>> {
    match answer {
        MetricAnswer::Scalar(_, value) => {
            Ok(vec![ResultSample { labels: Labels::default(), value: value.into() }])
        }
        MetricAnswer::Vector(series) => {
            let first = |series: MetricSeries| {
                let (_, value): (i64, Value) = series.points.into_iter().next()?;
                Some(ResultSample { labels: series.labels, value })
            };
            Ok(series.into_iter().filter_map(first).collect())
        }
        MetricAnswer::String(..) | MetricAnswer::Matrix(_) => {
            Err(Error::invalid("rule result is not a vector or scalar"))
        }
    }
}

fn points(answer: QueryResult) -> Vec<ResultSample> {
    match answer {
        QueryResult::Vector(points) => {
            points.into_iter().map(|p| ResultSample { labels: p.labels, value: p.value.into() }).collect()
        }
        QueryResult::Scalar { value, .. } => {
            vec![ResultSample { labels: Labels::default(), value: value.into() }]
        }
        QueryResult::Streams(_) | QueryResult::Matrix(_) => Vec::new(),
    }
}

/// Turns typed attributes of spans into labels of metrics: `resource.service.name` becomes `resource_service_name`.
fn plain_labels(labels: &Labels) -> Labels {
    let mut plain = LabelsBuilder::default();
    for (name, text) in labels.iter() {
        let (name, value) = Attribute::from_label(name, text);
        let name = plain_name(&name);
        let value = match value {
            Attribute::String(text) => text,
            Attribute::Bool(value) => value.to_string(),
            Attribute::Int(value) => value.to_string(),
            Attribute::Double(value) => query::shared::go::format_g(value),
            _ => String::new(),
        };
        if !name.is_empty() && !value.is_empty() {
            plain.set(&name, &value);
        }
    }
    plain.build()
}
