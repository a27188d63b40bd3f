//! Evaluates an expression one batch of steps at a time, so that a query holds only its result and the current batch.
//!
//! A batch reads its scans, evaluates its subqueries in batches of their own, and then evaluates the syntax tree. A batch that does not fit
//! into memory is retried with fewer steps. If even a single window has too many samples, range functions are evaluated one shard of series
//! at a time.

use super::annotations::Annotations;
use super::evaluator::Operand;
use super::fetch::{SHORT_JOB_SAMPLES, SeriesFetcher, SeriesShard};
use super::fetched_data::{FetchedData, ShardedResult};
use super::join::JoinedAnswer;
use super::parts::BatchInput;
use super::sample_counts::SampleCounts;
use super::series_collector::CollectedSeries;
use super::subquery::SubquerySink;
use crate::plan::{Evaluation, RangeCalls, SubqueryScan, plan_expr};
use crate::query::MetricQuery;
use base::budget::Refusal;
use base::unit::DAY_NS;
use base::{Error, ErrorKind, Result};
use model::BoxFuture;
use promql_syntax::ast::Expr;
use query_shared::eval::batches::{BatchBytes, StepBatches, has_room};
use query_shared::eval::window::Steps;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// A batch is evaluated inline, without the compute pool, if samples × steps is at most this. A function may read every sample at every
/// step.
const SHORT_JOB_SAMPLE_STEPS: u64 = 100_000;

/// Time that the first batch covers. Most queries are shorter, and are evaluated at once.
const FIRST_BATCH_NS: i64 = 2 * DAY_NS;

/// A long query is first tried as a single batch, with its memory limit divided by this. A single batch decodes each run only once, even
/// imported runs that cover weeks.
const AT_ONCE_PARTS: u64 = 4;

/// Collects the values of an expression, batch by batch in time order.
pub(super) trait BatchSink: Send + 'static {
    /// Adds the `value` at `steps`.
    ///
    /// # Errors
    /// [`ErrorKind::Limit`] if the result gets too large; [`ErrorKind::Invalid`] if several series have the same labels.
    fn add(&mut self, value: Operand, steps: &Steps) -> Result<()>;
}

/// Error of a batch. The variant says what may help if memory ran out.
pub(super) enum Failure {
    /// Reading the samples failed. Fewer steps or more shards may help.
    OfSamples(Error),
    /// Computing the results failed. Only fewer steps may help.
    OfResults(Error),
    /// Retrying cannot help.
    Final(Error),
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Self {
        let (Failure::OfSamples(error) | Failure::OfResults(error) | Failure::Final(error)) = failure;
        error
    }
}

/// Value of an expression for a batch of steps.
struct Batch {
    value: Operand,
    counts: SampleCounts,
    bytes: BatchBytes,
}

/// State of a running query.
pub(super) struct QueryRun<'a> {
    pub query: Arc<MetricQuery>,
    pub fetcher: SeriesFetcher<'a>,
    pub joined: Arc<[JoinedAnswer]>,
    /// See [`super::MetricEngine::with_part_points`].
    pub part_points: u64,
    pub annotations: Annotations,
    /// The largest number of samples that any batch has held.
    pub peak_samples: u64,
    pub compute_time: Duration,
}

impl QueryRun<'_> {
    /// Evaluates an expression and passes its values to `sink`. Returns the sink and the sample counts.
    pub fn evaluate<'s, S: BatchSink>(
        &'s mut self,
        evaluation: &'s Evaluation,
        mut sink: S,
    ) -> BoxFuture<'s, Result<(S, SampleCounts), Failure>> {
        Box::pin(async move {
            let all = evaluation.steps;
            let mut counts = SampleCounts::default();
            let plan = plan_expr(evaluation, &self.query, RangeCalls::Scanned).map_err(Failure::Final)?;
            let window_ns = plan.longest_window_ns();
            if all.end_ns.saturating_sub(all.start_ns).saturating_add(window_ns) > FIRST_BATCH_NS
                && let Some(batch) = self.try_at_once(evaluation).await?
            {
                return Ok((self.add(sink, batch.value, all).await?, batch.counts));
            }
            let mut batches =
                StepBatches::new(all, FIRST_BATCH_NS, window_ns, self.fetcher.budget.limit_bytes());
            loop {
                let steps = batches.current();
                let part = Evaluation { steps, ..evaluation.clone() };
                let has_room = has_room(&self.fetcher.budget);
                let batch = match self.batch(&part, SeriesShard::ALL, batches.shards).await {
                    Ok(batch) => batch,
                    Err(failure) if has_room && self.reduce(&mut batches, &part, &failure) => continue,
                    Err(Failure::Final(error)) => return Err(Failure::Final(error)),
                    // The expression around a subquery may still fit with fewer steps.
                    Err(failure) => return Err(Failure::OfResults(failure.into())),
                };
                counts.append(batch.counts);
                sink = self.add(sink, batch.value, steps).await?;
                if !batches.advance(batch.bytes) {
                    return Ok((sink, counts));
                }
            }
        })
    }

    /// Tries to evaluate all steps with one selection per scan, using a fraction of the memory budget. Returns `None` if that memory is not
    /// enough.
    async fn try_at_once(&mut self, evaluation: &Evaluation) -> Result<Option<Batch>, Failure> {
        let whole = self.fetcher.budget.clone();
        self.fetcher.budget = whole.part("query", whole.limit_bytes() / AT_ONCE_PARTS, Refusal::default());
        let was_sliced = std::mem::replace(&mut self.fetcher.is_sliced, false);
        let batch = self.batch(evaluation, SeriesShard::ALL, 1).await;
        (self.fetcher.budget, self.fetcher.is_sliced) = (whole, was_sliced);
        match batch {
            Err(failure) if self.lacks_memory(&failure) => Ok(None),
            batch => batch.map(Some),
        }
    }

    async fn add<S: BatchSink>(&mut self, mut sink: S, value: Operand, steps: Steps) -> Result<S, Failure> {
        let is_short = value.is_smaller_than(SHORT_JOB_SAMPLES);
        self.compute(is_short, move || sink.add(value, &steps).map(|()| sink))
            .await
            .map_err(Failure::OfResults)
    }

    /// Whether less data at a time may avoid `failure`. This holds for any limit error, unless the limit on
    /// fetched series is exceeded.
    fn lacks_memory(&self, failure: &Failure) -> bool {
        let (Failure::OfSamples(error) | Failure::OfResults(error)) = failure else { return false };
        error.kind() == ErrorKind::Limit && self.fetcher.series.check().is_ok()
    }

    /// Makes `batches` smaller after `part` has failed. Returns false if that cannot help.
    fn reduce(&self, batches: &mut StepBatches, part: &Evaluation, failure: &Failure) -> bool {
        if !self.lacks_memory(failure) {
            return false;
        }
        let can_shard = matches!(failure, Failure::OfSamples(_))
            && plan_expr(part, &self.query, RangeCalls::Sharded)
                .is_ok_and(|plan| !plan.sharded_calls.is_empty());
        batches.reduce(can_shard)
    }

    /// Evaluates an expression over the series of `shard`. Its range functions are split into `shards` shards.
    fn batch<'s>(
        &'s mut self,
        evaluation: &'s Evaluation,
        shard: SeriesShard,
        shards: u32,
    ) -> BoxFuture<'s, Result<Batch, Failure>> {
        Box::pin(async move {
            let range_calls = if shards > 1 { RangeCalls::Sharded } else { RangeCalls::Scanned };
            let plan = plan_expr(evaluation, &self.query, range_calls).map_err(Failure::Final)?;
            let mut data = FetchedData::new(self.joined.clone());
            // Sharded calls are evaluated first, because they need much memory while they run, but their results are small.
            for (node, call) in &plan.sharded_calls {
                data.add_sharded_call(*node, self.sharded_call(call, shards).await?);
            }
            for subquery in &plan.subqueries {
                data.add_subquery(subquery.node, self.subquery(subquery).await?);
            }
            for scan in plan.scans {
                // If the calls are already sharded, more shards would not make the remaining scans smaller.
                let failure = if shards > 1 { Failure::OfResults } else { Failure::OfSamples };
                let collected = self.fetcher.fetch(&scan, shard).await.map_err(failure)?;
                data.add_scan(scan, collected);
            }
            self.evaluate_tree(evaluation.clone(), data).await.map_err(Failure::OfResults)
        })
    }

    async fn sharded_call(&mut self, call: &Evaluation, shards: u32) -> Result<ShardedResult, Failure> {
        let lease = self.fetcher.budget.lease(0).map_err(Failure::Final)?;
        let mut result = ShardedResult { series: Vec::new(), counts: SampleCounts::new(&call.steps), lease };
        for index in 0..shards {
            let batch = self.batch(call, SeriesShard { index, count: shards }, 1).await?;
            result.lease.grow(batch.value.held_bytes()).map_err(Failure::OfResults)?;
            result.counts.add_all(&batch.counts);
            if let Operand::Vector(series) = batch.value {
                result.series.extend(series);
            }
        }
        let sort = move || {
            result.series.sort_by(|a, b| a.labels.cmp(&b.labels));
            Ok(result)
        };
        self.compute(false, sort).await.map_err(Failure::Final)
    }

    async fn subquery(&mut self, subquery: &SubqueryScan) -> Result<CollectedSeries, Failure> {
        let sink = SubquerySink::new(subquery.windows, self.fetcher.samples_max, &self.fetcher.budget);
        let (sink, _) = self.evaluate(&subquery.inner, sink.map_err(Failure::Final)?).await?;
        self.compute(sink.is_short(), move || sink.finish()).await.map_err(Failure::OfResults)
    }

    async fn evaluate_tree(&mut self, evaluation: Evaluation, data: FetchedData) -> Result<Batch> {
        let sample_steps = data.samples().saturating_mul(u64::from(evaluation.steps.count()));
        // Vector matching costs more per sample than a function, so operators count as cheap only in small instant queries. Nearly all
        // rules are such queries.
        let allows_operators = evaluation.steps.count() == 1 && data.samples() <= SHORT_JOB_SAMPLES;
        let is_short = is_simple(&evaluation.expr, allows_operators)
            && !data.has_sharded_calls()
            && sample_steps <= SHORT_JOB_SAMPLE_STEPS;
        let input = BatchInput {
            query: self.query.clone(),
            data: Arc::new(data),
            budget: self.fetcher.budget.clone(),
            samples_max: self.fetcher.samples_max,
        };
        let started = Instant::now();
        let leaves = input.heavy_leaves(&evaluation, self.part_points, self.fetcher.pool).await?;
        self.compute_time += started.elapsed();
        let evaluate = move || {
            let evaluator = input.evaluator(&evaluation)?.with_leaves(leaves);
            let data = &input.data;
            let value = evaluator.evaluate(&evaluation)?;
            let points = data.sample_bytes() + evaluator.largest_result_bytes();
            let bytes = BatchBytes { labels: data.label_bytes(), points };
            let (annotations, counts) = evaluator.finish();
            Ok((Batch { value, counts, bytes }, annotations))
        };
        let (batch, annotations) = self.compute(is_short, evaluate).await?;
        self.annotations.extend(annotations);
        self.peak_samples = self.peak_samples.max(batch.counts.peak);
        Ok(batch)
    }

    /// Runs `job` on the compute pool unless it `is_short`, and counts its time.
    async fn compute<T: Send + 'static>(
        &mut self,
        is_short: bool,
        job: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let timed = move || {
            let started = Instant::now();
            (job(), started.elapsed())
        };
        let (result, time) = self.fetcher.pool.run_unless_short(is_short, timed).await?;
        self.compute_time += time;
        result
    }
}

/// Whether an expression has only selectors, functions, aggregations and, if allowed, operators. Its evaluation time then depends only on
/// the number of samples and steps.
fn is_simple(expr: &Expr, allows_operators: bool) -> bool {
    let is_simple = |inner: &Expr| is_simple(inner, allows_operators);
    match expr {
        Expr::Selector(_) | Expr::Range(_) | Expr::Number(_) => true,
        Expr::Aggregation(aggregation) => is_simple(&aggregation.inner),
        Expr::Call(call) => call.args.iter().all(is_simple),
        Expr::Paren(paren) => is_simple(&paren.expr),
        Expr::Unary(unary) => is_simple(&unary.expr),
        Expr::Binary(binary) => allows_operators && is_simple(&binary.left) && is_simple(&binary.right),
        _ => false,
    }
}
