//! Evaluation of joined queries: the one part of the query engines that knows all three languages.
//!
//! A joined query is evaluated completely before the query around it reads a row. It has the same tenants, limits and memory. Only its set
//! of values ([`Keys`]) is kept or, in PromQL, its series.

mod by_trace;
mod explain;
mod key_steps;

pub use query_shared::join::Language;

use ::limits::Limits;
use base::unit::{MINUTE_NS, Period, SECOND_NS, go_duration_text};
use base::{Clock, Error, Lease, Pool, Result};
use futures_util::future::BoxFuture;
use logql::parse::ast::Expr as LogExpr;
use logql::run::{InstantQuery, LogEngine, RangeQuery, limits};
use model::attribute::Value;
use model::{
    Completeness, Direction, Labels, LabelsBuilder, PerSignal, QueryResult, Select, Series, TimeRange,
};
use promql::query::{LOOKBACK_NS, MetricQuery};
use promql::run::{MetricAnswer, MetricEngine};
use query_shared::eval::series::{METRIC_NAME, StepSeries};
use query_shared::eval::window::Steps;
use query_shared::join::{
    JOINED_QUERIES_MAX, Join, JoinScope, JoinedQuery, JoinedSeries, Joiner, Joins, Keys, KeysBuilder,
    TestedTraces, label_of_attribute, trace_id,
};
use std::sync::Arc;
use traceql::parse::ast::{Expr as TraceExpr, Field, Intrinsic, MetricsExpr};
use traceql::run::{NIL, NoteLevel, NoteSink, SpanMetricsOutcome, SpanMetricsRequest, TraceEngine};

/// Minimum window for joined TraceQL metrics, which do not specify a window. The step is used if it is longer.
pub const SPAN_WINDOW_NS_MIN: i64 = MINUTE_NS;

/// The stores of all signals. It creates engines whose queries can join each other.
#[derive(Clone)]
pub struct Stores {
    stores: PerSignal<Arc<dyn Select>>,
    pool: Pool,
    clock: Clock,
    completeness: Option<Completeness>,
    accepts_part: bool,
    notes: NoteSink,
}

/// Checks the queries that `text` joins, and those that they join. Parsers leave that to the evaluation.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a syntax error and for too many queries.
pub fn check(language: Language, text: &str) -> Result<()> {
    joined_queries(language, text)?.iter().try_for_each(check_joined)
}

fn check_joined(query: &JoinedQuery) -> Result<()> {
    let mut waiting = vec![query.clone()];
    let mut count = 0;
    while let Some(next) = waiting.pop() {
        count += 1;
        if count > JOINED_QUERIES_MAX {
            let text = format!("a join holds more than {JOINED_QUERIES_MAX} queries; combine some of them");
            return Err(Error::invalid(text));
        }
        waiting.extend(joined_queries(next.language, &next.text).map_err(|error| next.explain(&error))?);
    }
    Ok(())
}

/// The queries that `text` joins directly.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a syntax error.
pub fn joined_queries(language: Language, text: &str) -> Result<Vec<JoinedQuery>> {
    match language {
        Language::LogQl => logql::parse::joined_queries(text),
        Language::PromQl => promql::parse::joined_queries(text),
        Language::TraceQl => traceql::parse::joined_queries(text),
    }
}

impl Stores {
    /// Creates engines that read from `stores` and compute on `pool`.
    pub fn new(stores: PerSignal<Arc<dyn Select>>, pool: Pool, clock: Clock) -> Self {
        let notes: NoteSink = Arc::new(|level, reason| {
            if level == NoteLevel::Warning {
                tracing::warn!(reason, "the result of a rule may be approximate");
            }
        });
        Self { stores, pool, clock, completeness: None, accepts_part: true, notes }
    }

    /// Sets the sink that receives notes about the limitations of each result. Without it, only warnings are logged.
    #[must_use]
    pub fn with_notes(self, notes: NoteSink) -> Self {
        Self { notes, ..self }
    }

    /// Makes joins report the traces that they may have missed, instead of logging them.
    #[must_use]
    pub fn reporting_to(self, completeness: Completeness) -> Self {
        Self { completeness: Some(completeness), ..self }
    }

    /// Sets whether the client has asked for a part. Otherwise a join fails if it is certain that it has missed a trace. Rules
    /// accept a part, because a failure would also silence the alerts that the join has found.
    #[must_use]
    pub fn accepting_part(self, accepts_part: bool) -> Self {
        Self { accepts_part, ..self }
    }

    /// Engine for LogQL.
    pub fn logs(&self) -> LogEngine {
        LogEngine::new(self.stores.logs.clone(), self.pool.clone()).with_joins(self.joins(None))
    }

    /// Engine for PromQL.
    pub fn metrics(&self) -> MetricEngine {
        MetricEngine::new(self.stores.metrics.clone(), self.pool.clone()).with_joins(self.joins(None))
    }

    /// Engine for TraceQL.
    pub fn traces(&self) -> TraceEngine {
        TraceEngine::new(self.stores.traces.clone(), self.pool.clone())
            .with_joins(self.joins(None))
            .with_notes(self.notes.clone())
    }

    fn warn_of_sizes(&self, query: &JoinedQuery) {
        if query.language == Language::LogQl
            && let Some(warning) = logql::parse::size_warning(&query.text)
        {
            (self.notes)(NoteLevel::Warning, &warning);
        }
    }

    fn joins(&self, outer: Option<&JoinScope<'_>>) -> Joins {
        Joins { joiner: Some(Arc::new(self.clone())), outer_scan: outer.map(|scope| scope.scan.clone()) }
    }

    /// Engine for LogQL within the query of `scope`.
    fn logs_within(&self, scope: &JoinScope<'_>) -> LogEngine {
        self.logs().with_joins(self.joins(Some(scope))).with_memory(scope.budget.clone())
    }

    fn traces_within(&self, scope: &JoinScope<'_>) -> TraceEngine {
        self.traces().with_joins(self.joins(Some(scope))).with_memory(scope.budget.clone())
    }

    /// Evaluates the joined query of `join` to its set of values. `outer` is the time range of the enclosing
    /// query, and `tested` holds the traces that reach a join by trace.
    ///
    /// A log query supplies the values of its lines, and a span query those of its spans. A table or a metric
    /// query supplies the label values of its results.
    async fn evaluate_keys(
        &self,
        join: &Join,
        outer: TimeRange,
        tested: Option<&TestedTraces>,
        scope: &JoinScope<'_>,
    ) -> Result<Keys> {
        let JoinedQuery { language, text, is_by_trace } = &join.query;
        let mut keys = KeysBuilder::new(*is_by_trace, &scope.budget)?;
        check_range(&join.query, outer, scope.limits)?;
        let TimeRange { start_ns, end_ns } = join.query.range(outer);
        // The limits are lengthened, so that the added margin does not count against them.
        let limits = lengthened(scope.limits, end_ns.saturating_sub(start_ns) - outer.length_ns());
        let start_ns = limits::clip_to_lookback(scope.limits, start_ns, end_ns, self.clock.now_ns());
        let Some(range) = start_ns.filter(|start_ns| *start_ns < end_ns).map(|ns| TimeRange::new(ns, end_ns))
        else {
            return Ok(keys.build());
        };
        let scope = &JoinScope { limits: &limits, ..scope.clone() };
        let lines = (*language == Language::LogQl).then(|| logql::parse(text)).transpose()?;
        if let Some(LogExpr::Log(log)) = &lines {
            let engine = self.logs_within(scope);
            let keys = engine.line_keys((join, log), range, scope.tenants, scope.limits).await?;
            let Some(tested) = tested else { return Ok(keys) };
            return Box::pin(self.add_distant_lines((join, log), outer, tested, scope, keys)).await;
        }
        if *language == Language::TraceQl
            && let TraceExpr::Spans(spans) = traceql::parse(text)?.expr
        {
            let field = span_field(join)?;
            if field == Field::Intrinsic(Intrinsic::TraceId) && *is_by_trace {
                return Box::pin(self.traces_of_spans((join, spans), (outer, range), tested, scope)).await;
            }
            self.traces_within(scope).add_field_keys((field, spans), range, scope, &mut keys).await?;
            return Ok(keys.build());
        }
        let name = join.answer_label().map(|name| match language {
            Language::TraceQl => label_of_attribute(name),
            Language::LogQl | Language::PromQl => name.to_owned(),
        });
        let names = name.as_deref().map_or(trace_id::LABELS.to_vec(), |name| vec![name]);
        let mut add = |(series, _lease): JoinedSeries| {
            series.iter().try_for_each(|one| {
                keys.insert(names.iter().find_map(|name| one.labels.get(name)).unwrap_or(""))
            })
        };
        if let Some(LogExpr::Table(_)) = lines {
            add(self.table_cells(text, range, scope).await?)?;
        } else {
            let steps = key_steps::steps(&join.query, range, scope)?;
            let query = key_steps::with_fixed_times(&join.query, steps)?;
            for part in key_steps::parts(steps) {
                add(self.evaluate_series(&query, part, scope).await?)?;
            }
        }
        let keys = keys.build();
        if let Some(tested) = tested {
            Box::pin(self.report_distant_traces(join, outer, tested, scope, &keys)).await?;
        }
        Ok(keys)
    }

    /// Returns the labels of a table's cells, as series without points. The number of rows is limited only by
    /// a `| limit` stage.
    async fn table_cells(&self, text: &str, range: TimeRange, scope: &JoinScope<'_>) -> Result<JoinedSeries> {
        let steps = Steps { start_ns: range.start_ns, end_ns: range.end_ns, step_ns: range.length_ns() };
        let query = self.range_query(text, steps, scope, self.clock.now_ns());
        let limits = Limits { max_entries_limit_per_query: 0, ..scope.limits.clone() };
        let outcome = self.logs_within(scope).range(query, &limits).await?;
        let QueryResult::Vector(cells) = outcome.answer else {
            return Err(Error::bug("a table without cells"));
        };
        Ok((cells.into_iter().map(|cell| StepSeries::new(cell.labels, Vec::new())).collect(), outcome.memory))
    }

    async fn span_series(
        &self,
        expr: MetricsExpr,
        steps: Steps,
        range_ns: i64,
        scope: &JoinScope<'_>,
    ) -> Result<SpanMetricsOutcome> {
        let request = SpanMetricsRequest { tenants: scope.tenants.to_vec(), expr, steps, range_ns };
        self.traces_within(scope).metrics(request, &inner_limits(scope)).await
    }

    async fn evaluate_series(
        &self,
        query: &JoinedQuery,
        steps: Steps,
        scope: &JoinScope<'_>,
    ) -> Result<JoinedSeries> {
        let (series, lease) = match query.language {
            Language::LogQl => self.line_series(&query.text, steps, scope).await?,
            Language::PromQl => self.sample_series(&query.text, steps, scope).await?,
            Language::TraceQl => {
                let TraceExpr::Metrics(expr) = traceql::parse(&query.text)?.expr else {
                    return Err(Error::invalid(
                        "it finds spans and has no value; add a function, as in | rate()",
                    ));
                };
                let outcome =
                    self.span_series(expr, steps, steps.step_ns.max(SPAN_WINDOW_NS_MIN), scope).await?;
                let plain = |series: Series| Series { labels: plain_labels(&series.labels), ..series };
                (outcome.series.into_iter().map(plain).collect(), outcome.memory)
            }
        };
        let at_steps = |series: Series| {
            let step = |ts_ns: i64| u32::try_from((ts_ns - steps.start_ns) / steps.step_ns).ok();
            let points = series.points.into_iter().filter_map(|(ts_ns, value)| Some((step(ts_ns)?, value)));
            StepSeries::new(series.labels.as_ref().filtered(|_, value| !value.is_empty()), points.collect())
        };
        Ok((series.into_iter().map(at_steps).collect(), lease))
    }

    async fn line_series(
        &self,
        text: &str,
        steps: Steps,
        scope: &JoinScope<'_>,
    ) -> Result<(Vec<Series>, Lease)> {
        if !matches!(logql::parse(text)?, LogExpr::Metric(_)) {
            return Err(Error::invalid(
                "it selects lines and has no value; count them, as in rate({…} [5m])",
            ));
        }
        let engine = self.logs_within(scope);
        let limits = inner_limits(scope);
        let now_ns = self.clock.now_ns();
        let outcome = if steps.start_ns == steps.end_ns {
            let tenants = scope.tenants.to_vec();
            let query = text.to_owned();
            let query = InstantQuery { tenants, query, time_ns: steps.start_ns, partial: None, now_ns };
            engine.instant(query, &limits).await?
        } else {
            // The engine would move the start to the oldest allowed time, which may lie between steps. So the start is moved to the next
            // step here.
            let oldest_ns = limits::clip_to_lookback(&limits, steps.start_ns, steps.end_ns, now_ns);
            let late_ns = oldest_ns.map_or(0, |oldest_ns| oldest_ns - steps.start_ns);
            let start_ns = steps.start_ns + (late_ns + steps.step_ns - 1) / steps.step_ns * steps.step_ns;
            engine.range(self.range_query(text, Steps { start_ns, ..steps }, scope, now_ns), &limits).await?
        };
        let constant = |labels, value| Series { labels, points: vec![(steps.start_ns, value)] };
        let series = match outcome.answer {
            QueryResult::Matrix(series) => series,
            QueryResult::Vector(points) => {
                points.into_iter().map(|one| constant(one.labels, one.value)).collect()
            }
            QueryResult::Scalar { value, .. } => vec![constant(Labels::default(), value)],
            QueryResult::Streams(_) => Vec::new(),
        };
        Ok((series, outcome.memory))
    }

    fn range_query(&self, text: &str, steps: Steps, scope: &JoinScope<'_>, now_ns: i64) -> RangeQuery {
        RangeQuery {
            tenants: scope.tenants.to_vec(),
            query: text.to_owned(),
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
            now_ns,
        }
    }

    async fn sample_series(
        &self,
        text: &str,
        steps: Steps,
        scope: &JoinScope<'_>,
    ) -> Result<(Vec<Series>, Lease)> {
        let engine = self.metrics().with_joins(self.joins(Some(scope))).with_memory(scope.budget.clone());
        let outcome = engine.metrics(metric_query(text, steps, scope)?, scope.limits).await?;
        let MetricAnswer::Matrix(series) = outcome.answer else {
            return Err(Error::invalid("it is no instant vector"));
        };
        let series = series.into_iter().map(|series| {
            let points =
                series.points.iter().map(|(ts_ns, value)| (*ts_ns, value.float().unwrap_or(f64::NAN)));
            Series { points: points.collect(), labels: series.labels }
        });
        Ok((series.collect(), outcome.memory))
    }
}

impl Joiner for Stores {
    fn keys<'a>(
        &'a self,
        join: &'a Join,
        range: TimeRange,
        tested: Option<&'a TestedTraces>,
        scope: JoinScope<'a>,
    ) -> BoxFuture<'a, Result<Keys>> {
        Box::pin(async move {
            check_joined(&join.query)?;
            self.warn_of_sizes(&join.query);
            self.evaluate_keys(join, range, tested, &scope).await.map_err(|error| join.query.explain(&error))
        })
    }

    fn series<'a>(
        &'a self,
        query: &'a JoinedQuery,
        steps: Steps,
        scope: JoinScope<'a>,
    ) -> BoxFuture<'a, Result<JoinedSeries>> {
        Box::pin(async move {
            check_joined(query)?;
            self.warn_of_sizes(query);
            let range = TimeRange::new(steps.start_ns, steps.end_ns);
            check_range(query, range, scope.limits).map_err(|error| query.explain(&error))?;
            self.evaluate_series(query, steps, &scope).await.map_err(|error| query.explain(&error))
        })
    }
}

fn metric_query(text: &str, steps: Steps, scope: &JoinScope<'_>) -> Result<MetricQuery> {
    Ok(MetricQuery {
        tenants: scope.tenants.to_vec(),
        text: text.to_owned(),
        expr: promql::parse(text)?,
        steps,
        instant: false,
        lookback_ns: LOOKBACK_NS,
    })
}

/// Rejects a time range that is longer than `max_query_length`. For TraceQL, it also applies the limit that
/// `query` would have if it were run alone.
fn check_range(query: &JoinedQuery, range: TimeRange, limits: &Limits) -> Result<()> {
    limits::check_length(limits, range.start_ns, range.end_ns)?;
    if query.language != Language::TraceQl {
        return Ok(());
    }
    let (name, limit) = match traceql::parse(&query.text)?.expr {
        TraceExpr::Spans(_) => ("max_search_duration", limits.max_search_duration),
        TraceExpr::Metrics(_) => ("max_metrics_duration", limits.max_metrics_duration),
    };
    // A search of spans includes the second at its end.
    if limit.is_zero() || range.length_ns().saturating_sub(SECOND_NS) <= limit.ns() {
        return Ok(());
    }
    Err(Error::limit(format!(
        "its time range is {} long, longer than {name} ({}); choose a shorter one",
        go_duration_text(range.length_ns()),
        limit.prometheus_text()
    )))
}

/// Returns `limits` with the maximum time ranges extended by `more_ns`.
fn lengthened(limits: &Limits, more_ns: i64) -> Limits {
    let longer =
        |limit: Period| if limit.is_zero() { limit } else { Period(limit.ns().saturating_add(more_ns)) };
    Limits {
        max_query_length: longer(limits.max_query_length),
        max_search_duration: longer(limits.max_search_duration),
        max_metrics_duration: longer(limits.max_metrics_duration),
        ..limits.clone()
    }
}

/// Returns the limits of a joined query. `max_query_series` applies only to the final result; memory limits intermediate results.
fn inner_limits(scope: &JoinScope<'_>) -> Limits {
    Limits { max_query_series: 0, ..scope.limits.clone() }
}

/// Field of spans whose values `join` compares with.
fn span_field(join: &Join) -> Result<Field> {
    let by_trace = join.query.is_by_trace.then_some("trace:id");
    let Some(name) = join.field.as_deref().or(by_trace) else {
        let label = &join.label;
        return Err(Error::invalid(format!(
            "name the field of the spans, as in: in span.{label} of traceql(…)"
        )));
    };
    let fields = traceql::parse(&format!("{{ {name} != nil }}")).map(|query| query.fields());
    fields.unwrap_or_default().pop().ok_or_else(|| {
        Error::invalid(format!("{name} is no field of spans; write it with its scope, as in span.{name}"))
    })
}

/// Text of an attribute as a label has it; empty for a missing one.
fn text_of(value: Value) -> String {
    match value {
        Value::String(text) => text,
        Value::Bool(value) => value.to_string(),
        Value::Int(value) => value.to_string(),
        Value::Double(value) => query_shared::go::format_g(value),
        _ => String::new(),
    }
}

/// Converts the labels of TraceQL metrics to the form that logs and samples use.
fn plain_labels(labels: &Labels) -> Labels {
    let mut plain = LabelsBuilder::default();
    for (name, text) in labels.iter().filter(|(name, text)| *name != METRIC_NAME && *text != NIL) {
        let (name, value) = Value::from_label(name, text);
        plain.set(&label_of_attribute(&name), &text_of(value));
    }
    plain.build()
}
