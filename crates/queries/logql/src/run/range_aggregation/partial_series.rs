//! The partial aggregation of one thread: the accumulators of the series in its current runs, and cached
//! pipeline results from earlier runs.
//!
//! Rows take one of three paths:
//!
//! - `add_pane_sums` counts rows that all belong to one series, without running the pipeline on each.
//! - `add_numbers` handles bodies that are a template plus a number, and needs the pipeline's result only for
//!   each template.
//! - `add_texts` runs the pipeline once for each distinct content.

use super::{PipelineError, RangeAggregator};
use crate::run::memo::{Memo, StreamGroups};
use crate::run::pane_sums::PaneSum;
use crate::run::pipeline::{Scratch, StreamPipeline, TemplateResult};
use crate::run::stream_rank;
use base::pool::is_cancelled;
use base::{Error, Lease, Result};
use hashbrown::HashTable;
use model::{Labels, LabelsRef, NumberBodies, RowsRef, RunRows};
use query_shared::eval::accumulator::{Accumulator, AccumulatorKind, WeightedSample};
use query_shared::eval::aggregate::group_labels;
use std::hash::BuildHasher as _;

/// Maximum number of label sets that a thread keeps for its next job.
const LABEL_SETS_MAX: usize = 16_384;

/// Bytes that the allocations of a series take besides its labels: the header of the label set and the first pane.
const SERIES_BYTES: u64 = 80;

/// The lease is adjusted only when memory use has changed by at least this many bytes.
const LEASE_STEP_BYTES: u64 = 64 << 10;

/// Samples of some runs, by series. Everything but the samples is kept for later runs.
pub(super) struct PartialSeries {
    /// Positions in `series`, each with the hash of its labels.
    positions: HashTable<(u64, usize)>,
    hasher: foldhash::fast::RandomState,
    series: Vec<(Labels, Accumulator)>,
    /// Positions of the series that have samples, with repeats.
    filled: Vec<usize>,
    pub error: Option<PipelineError>,
    groups: StreamGroups,
    /// Rank of the stream whose rows are being added.
    stream_rank: u64,
    /// Series of each stream group for rows whose metadata does not matter.
    group_series: Vec<Option<usize>>,
    memo: Memo<SampleResult>,
    /// Results for the templates of numbers, with positions in `series`.
    template_memo: Memo<TemplateResult<usize>>,
    /// Bytes that the allocations of all label sets and series take.
    allocated_bytes: u64,
    /// Lease on the memory of everything here.
    lease: Lease,
    /// Set when the memory of the query is used up. Rows are skipped then.
    exceeded: Option<Error>,
}

/// Result of the pipeline for a row.
#[derive(Clone, Copy)]
enum SampleResult {
    /// A stage drops the row.
    Dropped,
    /// The row has a pipeline error, which fails the query.
    Failed,
    Sample {
        /// Position in [`PartialSeries::series`].
        series: usize,
        value: f64,
    },
}

/// Rows of a stream with the pipeline for them.
struct StreamRows<'a> {
    aggregator: &'a RangeAggregator,
    pipeline: &'a StreamPipeline,
    rows: RowsRef<'a>,
}

impl PartialSeries {
    /// Creates the state of a thread. `lease` grows with it.
    pub fn new(lease: Lease) -> Self {
        Self {
            positions: HashTable::new(),
            hasher: foldhash::fast::RandomState::default(),
            series: Vec::new(),
            filled: Vec::new(),
            error: None,
            groups: StreamGroups::default(),
            stream_rank: 0,
            group_series: Vec::new(),
            memo: Memo::default(),
            template_memo: Memo::default(),
            allocated_bytes: 0,
            lease,
            exceeded: None,
        }
    }

    /// Number of series.
    pub fn series_count(&self) -> usize {
        self.series.len()
    }

    /// Adjusts the lease to the memory that is held.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] if it does not fit into the memory of the query; some rows were skipped then.
    pub fn check_memory(&mut self) -> Result<()> {
        self.adjust_lease();
        self.exceeded.take().map_or(Ok(()), Err)
    }

    fn adjust_lease(&mut self) {
        let tables =
            self.positions.allocation_size() + self.series.capacity() * size_of::<(Labels, Accumulator)>();
        let memo_bytes = self.memo.held_bytes() + self.template_memo.held_bytes();
        let held_bytes = tables as u64 + self.allocated_bytes + self.groups.held_bytes() + memo_bytes;
        if held_bytes.abs_diff(self.lease.bytes()) < LEASE_STEP_BYTES {
            return;
        }
        let Err(error) = self.lease.resize(held_bytes) else { return };
        if memo_bytes > 0 {
            // The query is slower without these results, but has the same answer.
            self.memo.clear();
            self.template_memo.clear();
            return self.adjust_lease();
        }
        self.exceeded.get_or_insert(error);
    }

    /// Whether the rest of the rows can be skipped: nobody waits for the result, or it does not fit into the memory.
    fn is_over(&self) -> bool {
        self.exceeded.is_some() || is_cancelled()
    }

    /// Takes the samples out, by series.
    pub fn take_series(&mut self, kind: AccumulatorKind) -> impl Iterator<Item = (Labels, Accumulator)> {
        if !self.is_reusable() {
            // The labels and samples move to the caller, which leases them.
            self.lease.shrink(self.allocated_bytes);
        }
        self.filled.sort_unstable();
        self.filled.dedup();
        let series = &mut self.series;
        self.filled.drain(..).filter_map(move |at| {
            let (labels, accumulator) = series.get_mut(at)?;
            Some((labels.clone(), std::mem::replace(accumulator, kind.new_accumulator())))
        })
    }

    /// Whether the state is small enough to be kept for later runs.
    pub fn is_reusable(&self) -> bool {
        self.positions.len() + self.groups.count() <= LABEL_SETS_MAX
    }

    /// Prepares for the rows of a stream with these labels, and returns its group.
    pub fn begin_stream(&mut self, aggregator: &RangeAggregator, labels: &Labels) -> usize {
        if aggregator.depends_on_order {
            self.stream_rank = stream_rank(labels.as_ref());
        }
        self.groups.group_of(&aggregator.pipeline, aggregator.used_labels.as_deref(), labels)
    }

    /// Adds the rows of a stream, oldest first. Returns the number of rows that passed the pipeline.
    pub fn add(&mut self, aggregator: &RangeAggregator, group: usize, rows: &RunRows) -> u64 {
        let Some(bodies) = rows.number_bodies() else {
            return self.add_texts(aggregator, group, rows.as_ref());
        };
        match self.template_series(aggregator, group, rows.as_ref(), bodies) {
            Some(series) => self.add_numbers(aggregator, &series, rows.as_ref(), bodies),
            None => self.add_texts(aggregator, group, rows.clone().with_texts().as_ref()),
        }
    }

    /// Adds rows whose bodies are texts. Rows with equal contents go through the pipeline once.
    fn add_texts(&mut self, aggregator: &RangeAggregator, group: usize, rows: RowsRef<'_>) -> u64 {
        let Some(pipeline) = self.groups.pipeline(group) else { return 0 };
        let windows = &aggregator.windows;
        let stream_rows = StreamRows { aggregator, pipeline: &pipeline, rows };
        let mut scratch = Scratch::default();
        let mut pane = None;
        let mut pane_end_ns = i64::MIN;
        let mut last_series = usize::MAX;
        let hashes = self.memo.content_hashes(group, rows, !aggregator.ignores_bodies);
        let mut results = match &hashes {
            Some(hashes) => self.memo.lookup(group, hashes),
            None => vec![None; rows.shared_contents()],
        };
        let mut passed = 0;
        for (at, ts_ns) in rows.ts_ns.iter().enumerate() {
            if *ts_ns > pane_end_ns {
                (pane, pane_end_ns) = (windows.pane(*ts_ns), windows.pane_end(*ts_ns));
            }
            let Some(pane) = pane else { continue };
            let content = rows.content(at);
            // `results` has one slot for each shared content, which is empty until the pipeline has run on
            // it. A row whose content is not shared has no slot.
            let result = match results.get_mut(content) {
                Some(Some(result)) => *result,
                _ if self.is_over() => break,
                Some(unknown) => {
                    let result =
                        *unknown.insert(self.sample(&stream_rows, &mut scratch, (at, pane), last_series));
                    if let Some(hash) = hashes.as_ref().and_then(|hashes| hashes.get(content)) {
                        self.memo.insert(group, *hash, result);
                    }
                    result
                }
                None => self.sample(&stream_rows, &mut scratch, (at, pane), last_series),
            };
            let count = rows.count(at);
            passed += u64::from(count) * u64::from(!matches!(result, SampleResult::Dropped));
            if let SampleResult::Sample { series, value } = result {
                last_series = series;
                self.add_sample(
                    aggregator,
                    series,
                    pane,
                    WeightedSample { ts_ns: *ts_ns, stream_rank: self.stream_rank, value, count },
                );
            }
        }
        passed
    }

    #[inline]
    fn add_sample(&mut self, aggregator: &RangeAggregator, series: usize, pane: u64, row: WeightedSample) {
        let Some((_, accumulator)) = self.series.get_mut(series) else { return };
        if accumulator.is_empty() {
            self.filled.push(series);
        }
        accumulator.update_weighted(aggregator.accumulator_kind, pane, row, row.count.into());
    }

    /// Returns the series index for each template in `rows`. An entry is `None` if its template is unused or yields no samples. Returns
    /// `None` overall if the pipeline must run on each row.
    fn template_series(
        &mut self,
        aggregator: &RangeAggregator,
        group: usize,
        rows: RowsRef<'_>,
        bodies: &NumberBodies,
    ) -> Option<Vec<Option<usize>>> {
        // Metadata can put rows into different series.
        let pipeline = self.groups.pipeline(group).filter(|_| !rows.has_metadata())?;
        let mut is_used = vec![bodies.template_ids.is_empty(); bodies.templates.len()];
        for id in &bodies.template_ids {
            *is_used.get_mut(*id as usize)? = true;
        }
        let used = || bodies.templates.iter().enumerate().filter(|(id, _)| is_used.get(*id) == Some(&true));
        let hashes: Vec<_> = used().map(|(_, template)| self.template_memo.template_hash(template)).collect();
        let known = self.template_memo.lookup(group, &hashes);
        let mut series = vec![None; bodies.templates.len()];
        let mut scratch = None;
        for (((id, template), hash), known) in used().zip(hashes).zip(known) {
            let result = known.unwrap_or_else(|| {
                let result = match pipeline.evaluate_template(scratch.get_or_insert_default(), template) {
                    TemplateResult::Samples(labels) => {
                        TemplateResult::Samples(self.series_position(aggregator, labels.as_ref()))
                    }
                    TemplateResult::Dropped => TemplateResult::Dropped,
                    TemplateResult::Unknown => TemplateResult::Unknown,
                };
                self.template_memo.insert(group, hash, result);
                result
            });
            *series.get_mut(id)? = match result {
                TemplateResult::Samples(at) => Some(at),
                TemplateResult::Dropped => None,
                TemplateResult::Unknown => return None,
            };
        }
        Some(series)
    }

    /// Adds rows whose bodies are numbers. `series` has the series of each template. Returns the number of samples in windows.
    fn add_numbers(
        &mut self,
        aggregator: &RangeAggregator,
        series: &[Option<usize>],
        rows: RowsRef<'_>,
        bodies: &NumberBodies,
    ) -> u64 {
        let windows = &aggregator.windows;
        let mut pane = None;
        let mut pane_end_ns = i64::MIN;
        let mut passed = 0;
        for (at, ts_ns) in rows.ts_ns.iter().enumerate() {
            if *ts_ns > pane_end_ns {
                (pane, pane_end_ns) = (windows.pane(*ts_ns), windows.pane_end(*ts_ns));
            }
            let content = rows.content(at);
            let series = series.get(bodies.template_id(content)).copied().flatten();
            let (Some(pane), Some(series), Some(number)) = (pane, series, bodies.numbers.get(content)) else {
                continue;
            };
            let count = rows.count(at);
            passed += u64::from(count);
            self.add_sample(
                aggregator,
                series,
                pane,
                WeightedSample {
                    ts_ns: *ts_ns,
                    stream_rank: self.stream_rank,
                    value: aggregator.pipeline.value_of(*number),
                    count,
                },
            );
        }
        passed
    }

    /// Evaluates the pipeline for the row at position `at`, which lies in `pane`. `last_series` is the series
    /// of the row before.
    fn sample(
        &mut self,
        stream_rows: &StreamRows<'_>,
        scratch: &mut Scratch,
        (at, pane): (usize, u64),
        last_series: usize,
    ) -> SampleResult {
        let StreamRows { aggregator, pipeline, rows } = stream_rows;
        let Some(sample) = pipeline.sample(scratch, rows.row(at), rows.body_len(at)) else {
            return SampleResult::Dropped;
        };
        if sample.has_error {
            let step = aggregator.windows.steps(pane).start;
            if self.error.as_ref().is_none_or(|least| step <= least.step) {
                let error = PipelineError { step, labels: sample.labels.to_owned() };
                PipelineError::keep_least(&mut self.error, error);
            }
            return SampleResult::Failed;
        }
        // Neighbouring rows mostly belong to one series, and comparing labels is faster than hashing them.
        let is_last =
            self.series.get(last_series).is_some_and(|(labels, _)| labels.as_ref() == sample.labels);
        let series = if is_last { last_series } else { self.series_position(aggregator, sample.labels) };
        SampleResult::Sample { series, value: sample.value }
    }

    /// Adds rows that all belong to one series, pane by pane. Returns how many lie in a window.
    pub fn add_pane_sums(
        &mut self,
        aggregator: &RangeAggregator,
        group: usize,
        rows: RowsRef<'_>,
        pane_sum: PaneSum,
    ) -> u64 {
        let Some(pipeline) = self.groups.pipeline(group) else { return 0 };
        let mut series = self.group_series.get(group).copied().flatten();
        let passed = pane_sum.for_each_pane(rows, &aggregator.windows, |pane, last_row, sum| {
            // All rows have the same series labels, so any of them will do.
            series = series.or_else(|| {
                let mut scratch = Scratch::default();
                let sample = pipeline.sample(&mut scratch, rows.row(last_row), rows.body_len(last_row))?;
                Some(self.series_position(aggregator, sample.labels))
            });
            let accumulator = series.and_then(|at| self.series.get_mut(at));
            if let (Some((_, accumulator)), Some(ts_ns)) = (accumulator, rows.ts_ns.get(last_row)) {
                accumulator.update(
                    aggregator.accumulator_kind,
                    pane,
                    WeightedSample { ts_ns: *ts_ns, stream_rank: self.stream_rank, value: sum, count: 1 },
                );
            }
        });
        self.filled.extend(series.filter(|_| passed > 0));
        if self.group_series.len() <= group {
            self.group_series.resize(group + 1, None);
        }
        if let Some(group_series) = self.group_series.get_mut(group) {
            *group_series = series;
        }
        passed as u64
    }

    /// Position of the series for samples with these labels; adds the series if it is new.
    fn series_position(&mut self, aggregator: &RangeAggregator, labels: LabelsRef<'_>) -> usize {
        let hash = self.hasher.hash_one(labels.bytes());
        let is_same = |(other, at): &(u64, usize)| *other == hash && self.series[*at].0.as_ref() == labels;
        if let Some((_, at)) = self.positions.find(hash, is_same) {
            return *at;
        }
        let mut series_labels = match &aggregator.outer_grouping {
            Some(grouping) => group_labels(labels, Some(grouping)),
            None => labels.to_owned(),
        };
        if aggregator.drops_empty_labels {
            series_labels = series_labels.as_ref().filtered(|_, value| !value.is_empty());
        }
        // If labels were removed, look up the series again under its final labels, which other samples may
        // share.
        if series_labels.bytes().len() < labels.bytes().len() {
            return self.series_position(aggregator, series_labels.as_ref());
        }
        self.allocated_bytes += labels.bytes().len() as u64 + SERIES_BYTES;
        self.positions.insert_unique(hash, (hash, self.series.len()), |(hash, _)| *hash);
        self.series.push((series_labels, aggregator.accumulator_kind.new_accumulator()));
        // Adjusting after every 256 series keeps the unleased memory near one step of the lease.
        if self.series.len().is_multiple_of(256) {
            self.adjust_lease();
        }
        self.series.len() - 1
    }
}
