//! Log queries: the first lines over all streams, in the direction of the query.

mod top_lines;

use super::context::{QueryContext, split_by_id};
use super::pipeline::PipelineOutput;
use super::prefilter::prefilter;
use super::result_stages::ResultStages;
use super::split_pipeline::SplitPipeline;
use super::{Cursor, RangeQuery, limits};
use ::limits::Limits;
use base::Result;
use indexmap::IndexMap;
use logql_syntax::ast::{LogExpr, Stage};
use model::{Direction, Labels, Predicate, ResultLine, ResultStream, Selection, TimeRange};
use std::sync::Arc;
use top_lines::{CandidateLine, TopLines};

/// Returns the lines of a log query, and the cursor after them if the request has one.
///
/// # Errors
/// Limits, errors of the store, and stages that do not compile.
pub(super) async fn evaluate(
    context: &QueryContext<'_>,
    log: &LogExpr,
    request: &RangeQuery,
    start_ns: i64,
) -> Result<(Vec<ResultStream>, Option<Cursor>)> {
    let range = limits::line_range(start_ns, request.end_ns);
    // Joins are evaluated over the whole range, so that every page of a cursor uses the same join keys.
    let log = &*context.joined(log, range).await?;
    let (line_stages, result_stages) = ResultStages::split(&log.stages);
    limits::check_cursor(request, &result_stages)?;
    let range = request.cursor.map_or(range, |cursor| cursor.remaining_range(range, request.direction));
    let stages = SplitPipeline::compile(line_stages, PipelineOutput::Lines);
    let Some(stages) = context.ignore_error_without_streams(stages, &log.matchers, range).await? else {
        return Ok(Default::default());
    };
    context.check_bytes_to_read(&log.matchers, range).await?;
    let returned = request.cursor.map_or(0, |cursor| cursor.returned);
    let limit = if request.limit == 0 { usize::MAX } else { request.limit.saturating_add(returned) };
    let reader = LineReader { context, log, request, result_stages: &result_stages, stages: &stages };
    let mut lines = Vec::new();
    for part in interval_ranges(range, request, context.limits) {
        let missing = limit - lines.len();
        if missing == 0 {
            break;
        }
        // The `interval` parameter picks from all lines in this part of the range, so they must all be read.
        let part_limit = if request.interval_ns > 0 { usize::MAX } else { missing };
        let mut part_lines = reader.read(part, part_limit).await?;
        if request.interval_ns > 0 {
            apply_interval(&mut part_lines, request.interval_ns);
        }
        part_lines.truncate(missing);
        lines.append(&mut part_lines);
    }
    let next_cursor = request.cursor.and_then(|cursor| cursor.take_page(&mut lines, limit));
    if context.has_row_order {
        lines.sort_by_key(CandidateLine::place);
        return Ok((group_neighbors(lines), next_cursor));
    }
    // With `categorize`, the labels of `sort by` need not be among those of a stream, so grouping would lose the order.
    if result_stages.has_sort() && request.categorize {
        return Ok((group_neighbors(lines), next_cursor));
    }
    Ok((group_by_labels(lines, result_stages.has_sort()), next_cursor))
}

/// Reads the lines of a log query whose stages are compiled.
pub(super) struct LineReader<'a> {
    pub context: &'a QueryContext<'a>,
    pub log: &'a LogExpr,
    pub request: &'a RangeQuery,
    pub result_stages: &'a ResultStages,
    pub stages: &'a SplitPipeline,
}

impl LineReader<'_> {
    /// Reads the first `limit` lines in `range`. Where the prefilter can tell which lines may pass, only
    /// these are read whole.
    async fn read(&self, range: TimeRange, limit: usize) -> Result<Vec<CandidateLine>> {
        let selections = self.selections(range, limit);
        // A partial answer consists of the lines read so far, and the prefilter reads none.
        let may_prefilter =
            self.result_stages.is_empty() && self.request.interval_ns == 0 && self.context.partial.is_none();
        if !may_prefilter {
            return self.fetch(selections, limit).await;
        }
        let pipeline = &self.stages.pipeline;
        let Some(prefiltered) = prefilter(self.context, pipeline, split_by_id(&selections), limit).await?
        else {
            return self.fetch(selections, limit).await;
        };
        let unsearched = prefiltered.unsearched_range(range, self.request.direction);
        let mut lines = Vec::new();
        if !prefiltered.times.is_empty() {
            let mut selections = self.selections(prefiltered.range, limit);
            for selection in &mut selections {
                selection.predicates.push(Predicate::Times(prefiltered.times.clone()));
                // Every line with one of these timestamps is needed, so reading in small steps would not help.
                selection.limit_hint = None;
            }
            lines = self.fetch(selections, limit).await?;
        }
        // If lines are missing, some passed the prefilter but not the full pipeline, so the rest of the range must be read.
        if lines.len() < limit && unsearched.start_ns < unsearched.end_ns {
            let missing = limit - lines.len();
            lines.append(&mut self.fetch(self.selections(unsearched, missing), missing).await?);
        }
        Ok(lines)
    }

    /// Selections of the first `limit` lines in `range`.
    pub fn selections(&self, range: TimeRange, limit: usize) -> Vec<Selection> {
        let SplitPipeline { pushdown, pipeline } = self.stages;
        let limit_hint = Some(limit).filter(|limit| *limit < usize::MAX && self.result_stages.is_empty());
        let keeps_lines_apart = |stage: &Stage| stage.properties().keeps_lines_apart();
        let mut selections = self.context.ordered_selections(&self.log.matchers, pushdown, range);
        for selection in &mut selections {
            selection.projection = pipeline.projection();
            selection.direction = self.request.direction;
            selection.limit_hint = limit_hint;
            selection.row_limit =
                limit_hint.filter(|_| pushdown.remaining_stages.iter().all(keeps_lines_apart));
        }
        selections
    }

    /// Reads the first `limit` lines of `selections`. It first tries the faster selections from
    /// `split_by_id`. If these separate lines with the same stream and timestamp, their order is lost, and
    /// the lines are read again without the split.
    async fn fetch(&self, selections: Vec<Selection>, limit: usize) -> Result<Vec<CandidateLine>> {
        let split = split_by_id(&selections);
        let mut top_lines = Arc::new(TopLines::new(self, limit, split.len() > selections.len())?);
        self.context.fetch(split, top_lines.clone()).await?;
        if top_lines.has_lost_order() {
            top_lines = Arc::new(TopLines::new(self, limit, false)?);
            self.context.fetch(selections, top_lines.clone()).await?;
        }
        let (mut lines, lease) = top_lines.take_sorted()?;
        self.context.read_lines.lock().push(lease);
        lines.truncate(limit);
        Ok(lines)
    }
}

impl Cursor {
    /// Part of `range` from the cursor on. It includes the time of the cursor, where some lines may not be
    /// returned yet.
    fn remaining_range(self, range: TimeRange, direction: Direction) -> TimeRange {
        match direction {
            Direction::Forward => TimeRange::new(range.start_ns.max(self.ts_ns), range.end_ns),
            Direction::Backward => {
                TimeRange::new(range.start_ns, range.end_ns.min(self.ts_ns.saturating_add(1)))
            }
        }
    }

    /// Removes lines of earlier pages from `lines` and returns the cursor for the next page. `None` if
    /// `lines` is shorter than `limit`: then it holds the last lines.
    fn take_page(self, lines: &mut Vec<CandidateLine>, limit: usize) -> Option<Self> {
        let has_more = lines.len() >= limit;
        let returned = lines.iter().take(self.returned).take_while(|line| line.ts_ns == self.ts_ns).count();
        let last_ns = lines.last().filter(|_| has_more).map(|line| line.ts_ns);
        let next_cursor = last_ns.map(|ts_ns| {
            let returned = lines.iter().rev().take_while(|line| line.ts_ns == ts_ns).count();
            Self { ts_ns, returned }
        });
        lines.drain(..returned);
        next_cursor
    }
}

/// Time ranges that are read one after the other. Without an interval this is the whole range. Otherwise it
/// is split as Loki splits it, because there the interval restarts in each part.
fn interval_ranges(range: TimeRange, request: &RangeQuery, limits: &Limits) -> Vec<TimeRange> {
    let split_ns = limits.split_queries_by_interval.ns();
    if request.interval_ns <= 0 || split_ns <= 0 {
        return vec![range];
    }
    let mut parts = Vec::new();
    let mut start_ns = range.start_ns;
    while start_ns < range.end_ns {
        let next_ns = start_ns.saturating_sub(start_ns.rem_euclid(split_ns)).saturating_add(split_ns);
        let end_ns = next_ns.min(range.end_ns);
        parts.push(TimeRange::new(start_ns, end_ns));
        start_ns = end_ns;
    }
    if request.direction == Direction::Backward {
        parts.reverse();
    }
    parts
}

/// Removes lines that are less than `interval_ns` from the last line that stays.
fn apply_interval(lines: &mut Vec<CandidateLine>, interval_ns: i64) {
    let mut last_ns: Option<i64> = None;
    lines.retain(|line| {
        let is_far = last_ns.is_none_or(|last_ns| line.ts_ns.abs_diff(last_ns) >= interval_ns.unsigned_abs());
        if is_far {
            last_ns = Some(line.ts_ns);
        }
        is_far
    });
}

/// Groups consecutive lines with the same labels. The lines keep their order, and a label set may occur several times.
fn group_neighbors(lines: Vec<CandidateLine>) -> Vec<ResultStream> {
    let mut streams: Vec<ResultStream> = Vec::new();
    for line in lines {
        match streams.last_mut() {
            Some(last) if last.labels == line.labels => last.lines.push(line.result),
            _ => streams.push(ResultStream { labels: line.labels, lines: vec![line.result] }),
        }
    }
    streams
}

/// Groups lines by label set. Sets are ordered by their text, or by their first line if the query has a `sort
/// by`.
fn group_by_labels(lines: Vec<CandidateLine>, has_sort: bool) -> Vec<ResultStream> {
    let mut streams: IndexMap<Labels, Vec<ResultLine>> = IndexMap::new();
    for line in lines {
        streams.entry(line.labels).or_default().push(line.result);
    }
    let streams = streams.into_iter().map(|(labels, lines)| ResultStream { labels, lines });
    let mut streams: Vec<ResultStream> = streams.collect();
    if !has_sort {
        streams.sort_by_cached_key(|stream| stream.labels.to_string());
    }
    streams
}
