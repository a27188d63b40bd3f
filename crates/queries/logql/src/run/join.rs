//! LogQL's two roles in a join: filtering lines by the result of a joined query, and supplying label values
//! as the joined query.
//!
//! In `{app="a"} | user in logql({app="b"})`, `QueryContext::joined` first evaluates the inner query and
//! stores its values in the join stage, so that the pipeline can be compiled. The inner query runs through
//! `LogEngine::line_keys`, whose `LineKeys` sink collects the values. For a join by trace, `has_ids_in_texts`
//! decides whether the text of the lines must be searched for trace IDs.

use super::check_plan;
use super::context::QueryContext;
use super::fetch::{FetchedRun, RunSink};
use super::pane_sums::PaneSum;
use super::pipeline::{PipelineOutput, SampleValue, Scratch};
use super::range_aggregation;
use super::split_pipeline::SplitPipeline;
use crate::plan::pushdown::{Pushdown, needle};
use crate::plan::{Leaf, Plan};
use crate::run::LogEngine;
use base::pool::check_cancelled;
use base::{ByteBudget, Error, Result};
use limits::Limits;
use logql_syntax::ast::{Grouping, LineJoin, LineOp, LogExpr, Stage};
use model::{
    BoxFuture, LineFilter, MatchOp, Matcher, Needle, Predicate, Projection, Reduction, Selection, Tenant,
    TimeGrid, TimeRange,
};
use parking_lot::Mutex;
use query_shared::join::{Join, JoinScope, Keys, KeysBuilder, TestedTraces, trace_id};
use std::borrow::Cow;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

/// Number of lines checked for a trace id in a quick first pass, before all lines are searched.
const FIRST_LINES: usize = 16;

/// If only a limited number of values is needed, a long run is split in two, so that reading can stop after
/// the first part. That part has this many lines for each needed value.
const FIRST_LINES_PER_VALUE: usize = 4;

/// Whether `log` compares its lines with the values of other queries.
fn has_joins(log: &LogExpr) -> bool {
    log.stages.iter().any(|stage| matches!(stage, Stage::Join(_)))
}

/// Returns a copy of `log` with a placeholder value in each join. Explanations need this because they do not run joined queries.
pub(super) fn assumed(log: &LogExpr) -> Result<LogExpr> {
    let mut log = log.clone();
    for stage in &mut log.stages {
        if let Stage::Join(stage) = stage {
            let mut keys = KeysBuilder::new(false, &ByteBudget::unbounded("explanation"))?;
            keys.insert("value")?;
            stage.join.keys = Some(Arc::new(keys.build()));
        }
    }
    Ok(log)
}

/// Splits the lines of `leaf` into disjoint parts, each with its stream matchers and its pipeline. Normally
/// there is one part, with the given `stages`.
///
/// If a join is the only stage of a count that is left for the engine, the store filters and counts the lines that have the value
/// as metadata. Only the other lines go through the pipeline.
///
/// # Errors
/// Errors of [`range_aggregation::compile`].
pub(super) fn parts(leaf: &Leaf, mut stages: SplitPipeline) -> Result<Vec<(Vec<Matcher>, SplitPipeline)>> {
    let matchers = leaf.range.log.matchers.clone();
    let pushdown = &mut stages.pushdown;
    let only_counts = matches!(*pushdown.remaining_stages, [Stage::Join(_)])
        && PaneSum::for_aggregation(&leaf.range, &[]).is_some();
    let Some(hint) = pushdown.label_matchers.iter_mut().find(|matcher| only_counts && matcher.is_hint())
    else {
        return Ok(vec![(matchers, stages)]);
    };
    let name = hint.name.clone();
    let passes_missing = hint.matches_empty();
    // The general part keeps the join stage, but now reads only the lines that have no value in their
    // metadata.
    let lacks_value = Matcher::hint(&name, move |values, results| {
        results
            .iter_mut()
            .zip(values)
            .for_each(|(result, value)| *result = value.is_empty() && passes_missing);
    });
    let join = std::mem::replace(hint, lacks_value);
    // The `decided` part needs no join stage, because the store tests the value in the metadata.
    let mut without_join = leaf.clone();
    without_join.range.log.stages.retain(|stage| !matches!(stage, Stage::Join(_)));
    let mut decided = range_aggregation::compile(&without_join)?;
    let passes = Matcher::hint(&name, move |values, results| {
        join.matches_each(values, results);
        results.iter_mut().zip(values).for_each(|(result, value)| *result &= !value.is_empty());
    });
    decided.pushdown.predicates.push(Predicate::Metadata(passes));
    // A label of the stream hides metadata of its name.
    let without_label = matchers.iter().cloned().chain([Matcher::new(&name, MatchOp::Equal, "")?]).collect();
    Ok(vec![(without_label, decided), (matchers, stages)])
}

impl QueryContext<'_> {
    /// Evaluates the joined queries of `log`, which reads `range`. Its stages can be compiled afterwards.
    ///
    /// # Errors
    /// Errors of these queries.
    pub async fn joined<'l>(&self, log: &'l LogExpr, range: TimeRange) -> Result<Cow<'l, LogExpr>> {
        if !has_joins(log) {
            return Ok(Cow::Borrowed(log));
        }
        let mut joined = log.clone();
        for at in 0..log.stages.len() {
            let (earlier, [Stage::Join(stage), ..]) = joined.stages.split_at_mut(at) else { continue };
            let mut tested = None;
            if stage.join.query.is_by_trace {
                stage.searches_text = stage.join.label == trace_id::ANY_LABEL
                    && Box::pin(self.has_ids_in_texts(log, at, range)).await?;
                tested = Box::pin(self.tested_traces((&log.matchers, earlier), stage, range)).await?;
            }
            let budget = self.budget.clone();
            let scan = self.scan.clone();
            let scope = JoinScope { tenants: self.tenants, limits: self.limits, budget, scan };
            self.joins.evaluate(&mut stage.join, range, tested.as_ref(), scope).await?;
        }
        Ok(Cow::Owned(joined))
    }

    /// Collects the trace IDs of the lines that reach the join `stage`. Returns `None` if the earlier
    /// `stages` do not compile.
    async fn tested_traces(
        &self,
        (matchers, stages): (&[Matcher], &[Stage]),
        stage: &LineJoin,
        range: TimeRange,
    ) -> Result<Option<TestedTraces>> {
        let label = Some(&*stage.join.label).filter(|label| *label != trace_id::ANY_LABEL);
        // The error is reported when all stages are compiled.
        let Ok(mut sink) = LineKeys::new(stages, label, KeysBuilder::new(true, &self.budget)?) else {
            return Ok(None);
        };
        (sink.searches_text, sink.count_max) = (stage.searches_text, Some(TestedTraces::LEN_MAX));
        let keys = sink.collect(self, matchers, range).await?;
        Ok(Some(TestedTraces::new(keys.build().ids().iter().copied().collect())))
    }

    /// Whether trace ids have to be searched in the texts of the lines that come out of the first `stage_count` stages. If the ids are in
    /// structured metadata, this check saves the query from decoding any text.
    async fn has_ids_in_texts(&self, log: &LogExpr, stage_count: usize, range: TimeRange) -> Result<bool> {
        let stages = log.stages.get(..stage_count).unwrap_or_default();
        // The error is reported when the stages are compiled.
        let Ok(pushdown) = Pushdown::new(stages) else { return Ok(false) };
        self.check_bytes_to_read(&log.matchers, range).await?;
        let mut selections = self.selections(&log.matchers, &pushdown, range);
        let any = vec![Needle::text(trace_id::NAME_PART), needle(LineOp::Regex, trace_id::UNNAMED_IDS)?];
        for selection in &mut selections {
            let name = LineFilter { negated: false, any: any.clone() };
            let lacks_id = Matcher::new(trace_id::OTLP_LABEL, MatchOp::Equal, "")?;
            selection.predicates.extend([Predicate::Metadata(lacks_id), Predicate::Line(name)]);
            selection.projection = Projection { body: true, metadata: false };
            selection.limit_hint = Some(1);
        }
        // If the lines contain ids, the first few lines usually show that, and no whole page has to be restored.
        let first = selections.iter().map(|all| Selection { row_limit: Some(FIRST_LINES), ..all.clone() });
        let search = Arc::new(IdSearch { lines_max: FIRST_LINES, ..IdSearch::default() });
        self.fetch(first.collect(), search.clone()).await?;
        if search.is_found.load(Ordering::Relaxed) || search.lines.load(Ordering::Relaxed) < FIRST_LINES {
            return Ok(search.is_found.load(Ordering::Relaxed));
        }
        let search = Arc::new(IdSearch { lines_max: usize::MAX, ..IdSearch::default() });
        self.fetch(selections, search.clone()).await?;
        Ok(search.is_found.load(Ordering::Relaxed))
    }
}

/// Looks for one line with a trace id in its text.
#[derive(Default)]
struct IdSearch {
    is_found: AtomicBool,
    /// Number of lines examined so far. The search ends at `lines_max`.
    lines: AtomicUsize,
    lines_max: usize,
}

impl RunSink for IdSearch {
    fn consume(&self, runs: &[FetchedRun]) -> Result<()> {
        self.lines.fetch_add(runs.iter().map(|fetched| fetched.run.rows.len()).sum(), Ordering::Relaxed);
        let mut rows = runs.iter().flat_map(|fetched| fetched.run.rows.rows());
        self.is_found.fetch_or(rows.any(|row| trace_id::find(row.body).is_some()), Ordering::Relaxed);
        Ok(())
    }

    fn is_done(&self, _bound_ns: i64) -> bool {
        self.is_found.load(Ordering::Relaxed) || self.lines.load(Ordering::Relaxed) >= self.lines_max
    }
}

impl LogEngine {
    /// Collects the join keys from all lines in `range` that pass `log`, the joined query of `join`.
    ///
    /// # Errors
    /// Errors of [`LogEngine::range`].
    pub fn line_keys<'a>(
        &'a self,
        (join, log): (&'a Join, &'a LogExpr),
        range: TimeRange,
        tenants: &'a [Tenant],
        limits: &'a Limits,
    ) -> BoxFuture<'a, Result<Keys>> {
        Box::pin(async move {
            check_plan(limits, &join.query.text, &Plan::Log(log.clone()), false)?;
            if log.stages.iter().any(Stage::is_result_stage) {
                return Err(Error::invalid(
                    "a join takes the values of all lines; remove distinct and sort by",
                ));
            }
            let context = QueryContext::new(self, limits, tenants, None);
            context
                .in_attempts(range, |context| async move { collect_keys(&context, join, log, range).await })
                .await
        })
    }
}

/// Reads the values of [`LogEngine::line_keys`].
async fn collect_keys(
    context: &QueryContext<'_>,
    join: &Join,
    log: &LogExpr,
    range: TimeRange,
) -> Result<Keys> {
    let log = &*context.joined(log, range).await?;
    let keys = KeysBuilder::new(join.query.is_by_trace, &context.budget)?;
    let mut sink = LineKeys::new(&log.stages, join.answer_label(), keys)?;
    sink.searches_text =
        join.answer_label().is_none() && context.has_ids_in_texts(log, log.stages.len(), range).await?;
    Ok(sink.collect(context, &log.matchers, range).await?.build())
}

/// Collects the values of the lines that pass a pipeline.
struct LineKeys {
    stages: SplitPipeline,
    /// Candidate labels for the join key. The first label that has a value is used.
    labels: Vec<String>,
    searches_text: bool,
    /// Collection stops once there are more than this many values.
    count_max: Option<usize>,
    /// `None` after the last run.
    keys: Mutex<Option<KeysBuilder>>,
}

impl LineKeys {
    /// Creates a collector of the values of `label`, or of trace ids without one.
    fn new(stages: &[Stage], label: Option<&str>, keys: KeysBuilder) -> Result<Self> {
        let labels = label.map_or(trace_id::LABELS.to_vec(), |label| vec![label]);
        let grouping = Grouping { without: false, labels: labels.into_iter().map(str::to_owned).collect() };
        let output = PipelineOutput::Samples { value: SampleValue::Count, grouping: Some(&grouping) };
        let stages = SplitPipeline::compile(stages, output)?;
        let keys = Mutex::new(Some(keys));
        Ok(Self { stages, labels: grouping.labels, searches_text: false, count_max: None, keys })
    }

    async fn collect(
        self,
        context: &QueryContext<'_>,
        matchers: &[Matcher],
        range: TimeRange,
    ) -> Result<KeysBuilder> {
        let SplitPipeline { pushdown, pipeline } = &self.stages;
        context.check_bytes_to_read(matchers, range).await?;
        // Times do not matter, so the store may merge all rows with equal contents.
        let grid =
            Some(TimeGrid { edge_ns: range.start_ns.saturating_sub(1), width_ns: range.length_ns().max(1) });
        let reduction =
            pipeline.reduction().filter(|reduction| !self.searches_text || reduction.fields.is_none());
        let reduction = reduction.map(|reduction| Arc::new(Reduction { grid, ..reduction.clone() }));
        let mut selections = context.selections(matchers, pushdown, range);
        for selection in &mut selections {
            selection.projection = if self.searches_text { Projection::ALL } else { pipeline.projection() };
            (selection.reduction, selection.limit_hint) = (reduction.clone(), self.count_max);
        }
        let sink = Arc::new(self);
        context.fetch(selections, sink.clone()).await?;
        sink.keys.lock().take().ok_or_else(|| Error::bug("the values of a join were taken"))
    }
}

impl RunSink for LineKeys {
    fn consume(&self, runs: &[FetchedRun]) -> Result<()> {
        let mut scratch = Scratch::default();
        let mut values = String::new();
        let mut ends = Vec::new();
        // Without stages, the labels of a line depend only on its stream and metadata.
        let mut ids = Vec::new();
        let has_stages = !self.stages.pushdown.remaining_stages.is_empty();
        // The first lines of a long run mostly have more values than are needed.
        let first_len = self.count_max.map_or(usize::MAX, |max| FIRST_LINES_PER_VALUE * max);
        let parts = runs.iter().flat_map(|fetched| {
            let len = fetched.run.rows.len();
            [(fetched, 0..first_len.min(len)), (fetched, first_len..len)]
        });
        for (FetchedRun { labels, run }, part) in
            parts.filter(|(_, part)| !part.is_empty() && !self.is_done(0))
        {
            check_cancelled()?;
            let pipeline = self.stages.pipeline.for_stream(labels);
            let rows = run.rows.as_ref();
            let mut is_seen = vec![false; rows.shared_contents()];
            // Metadata of the last line that had none of the labels.
            let mut without_value = None;
            for at in part {
                // Rows that share their content give the same value, so only the first one is evaluated.
                if is_seen.get_mut(rows.content(at)).is_some_and(|is_seen| std::mem::replace(is_seen, true)) {
                    continue;
                }
                let row = rows.row(at);
                if has_stages || without_value != Some(row.metadata.bytes()) {
                    let Some(sample) = pipeline.sample(&mut scratch, row, rows.body_len(at)) else {
                        continue;
                    };
                    let value =
                        self.labels.iter().find_map(|name| sample.labels.get(name).filter(|v| !v.is_empty()));
                    // A parsed value that is not a trace ID, such as a stack trace in the label `trace`, must
                    // not hide an ID in the text.
                    let hides_id = |value: &str| {
                        let is_parsed =
                            || labels.iter().chain(row.metadata.iter()).all(|(_, stored)| stored != value);
                        self.searches_text
                            && !trace_id::is_id(value)
                            && is_parsed()
                            && trace_id::find(row.body).is_some()
                    };
                    if let Some(value) = value.filter(|value| !hides_id(value)) {
                        values.push_str(value);
                        ends.push(values.len());
                        continue;
                    }
                    without_value = Some(row.metadata.bytes());
                }
                if self.searches_text {
                    ids.extend(trace_id::find(row.body));
                }
            }
            // Other threads wait only while the values are added, not while lines are parsed.
            let mut keys = self.keys.lock();
            let Some(keys) = keys.as_mut() else { return Ok(()) };
            let mut start = 0;
            for end in ends.drain(..) {
                keys.insert(&values[std::mem::replace(&mut start, end)..end])?;
            }
            values.clear();
            ids.drain(..).try_for_each(|id| keys.insert_id(id))?;
        }
        Ok(())
    }

    fn is_done(&self, _bound_ns: i64) -> bool {
        self.count_max.is_some_and(|max| self.keys.lock().as_ref().is_none_or(|keys| keys.count() > max))
    }
}
