//! Masks spans in columns. A page has many short runs, so its columns are masked once for all of them, and the labels of a stream
//! once for the selection.

use super::plan::ReadPlan;
use crate::masker::SpanNeeds;
use base::pool::check_cancelled;
use base::{Lease, Pool, Result};
use futures_util::{StreamExt as _, stream};
use hashbrown::HashMap;
use model::{Run, RunRows, RunStream, SpanColumns, Stream};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Target size of the runs in one job, in bytes. Most of these bytes are ids and timestamps, which need no masking.
pub const JOB_BYTES: u64 = 1 << 20;
/// Maximum number of texts that are masked inline, without the compute pool.
const SHORT_JOB_TEXTS: usize = 512;
/// One rough estimate for three counts: the attributes of a span, the texts in its events, and the labels of
/// a stream.
const USUAL_TEXTS: usize = 8;
/// The stream cache is cleared when it reaches this size.
const KNOWN_STREAMS_MAX: usize = 10_000;

/// A stored stream, and its masked form if the selection wants it.
type KnownStream = (Arc<Stream>, Option<Arc<Stream>>);

/// State of a selection of spans in columns.
pub struct SpanMasking {
    needs: SpanNeeds,
    /// Streams by their stored fingerprint.
    streams: Mutex<HashMap<u64, KnownStream>>,
}

/// Columns that runs share, and the rows of these runs.
struct SharedColumns {
    columns: Arc<SpanColumns>,
    rows: Vec<Range<usize>>,
}

/// Runs that are masked together.
struct RunGroup {
    /// Each run of spans has the position of its columns in `shared`.
    runs: Vec<(Run, Option<usize>)>,
    shared: Vec<SharedColumns>,
}

impl RunGroup {
    /// Groups the runs that come before the first error, and also returns that error.
    fn new(runs: Vec<Result<Run>>) -> (Self, Option<base::Error>) {
        let mut group = Self { runs: Vec::with_capacity(runs.len()), shared: Vec::new() };
        let mut positions = HashMap::new();
        for run in runs {
            let run = match run {
                Ok(run) => run,
                Err(error) => return (group, Some(error)),
            };
            let position = match &run.rows {
                RunRows::Spans(spans) => {
                    let at = *positions.entry(Arc::as_ptr(&spans.columns).addr()).or_insert_with(|| {
                        group.shared.push(SharedColumns { columns: spans.columns.clone(), rows: Vec::new() });
                        group.shared.len() - 1
                    });
                    group.shared[at].rows.push(spans.range.clone());
                    Some(at)
                }
                _ => None,
            };
            group.runs.push((run, position));
        }
        (group, None)
    }

    /// Runs whose rows are not in columns.
    fn plain_runs(&self) -> impl Iterator<Item = &Run> {
        self.runs.iter().filter(|(_, position)| position.is_none()).map(|(run, _)| run)
    }

    fn held_bytes(&self) -> u64 {
        let shared = self.shared.iter().map(|shared| shared.columns.row_bytes() * shared.row_count() as u64);
        shared.chain(self.plain_runs().map(|run| run.rows.held_bytes())).sum()
    }
}

impl SharedColumns {
    fn row_count(&self) -> usize {
        self.rows.iter().map(Range::len).sum()
    }
}

impl SpanMasking {
    /// The state for `plan`; `None` if the store returns no spans in columns.
    pub fn of(plan: &ReadPlan) -> Option<Self> {
        Some(Self { needs: SpanNeeds::of(plan.stored.reduction.as_deref()?)?, streams: Mutex::default() })
    }

    /// Returns `runs` as the reader sees them.
    pub async fn mask_group(
        self: Arc<Self>,
        runs: Vec<Result<Run>>,
        plan: Arc<ReadPlan>,
        pool: Pool,
    ) -> Result<RunStream> {
        let (group, error) = RunGroup::new(runs);
        let mut lease = plan.wanted.budget.lease(group.held_bytes())?;
        let is_short = group.plain_runs().next().is_none() && self.text_count(&group) <= SHORT_JOB_TEXTS;
        let mask = move || {
            plan.share_statistics();
            let mut masked = self.mask(group, &plan, &mut lease)?;
            masked.extend(error.map(Err));
            // The consumer accounts for the memory of each run that it takes, so the run's share is released from this lease.
            let share_bytes = lease.bytes().div_ceil(masked.len().max(1) as u64);
            Ok(stream::iter(masked).inspect(move |_| lease.shrink(share_bytes)).boxed())
        };
        pool.run_unless_short(is_short, mask).await?
    }

    fn streams(&self) -> MutexGuard<'_, HashMap<u64, KnownStream>> {
        self.streams.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Estimates how many texts in `group` have to be masked.
    fn text_count(&self, group: &RunGroup) -> usize {
        let SpanNeeds { fields, attributes } = &self.needs;
        let attribute_count =
            attributes.as_ref().map_or(USUAL_TEXTS, Vec::len) + usize::from(fields.attribute_names);
        let of_columns = |shared: &SharedColumns| {
            let SpanColumns { forms, details, .. } = &*shared.columns;
            let rows = shared.row_count();
            let detail_count =
                if fields.details || fields.trace_states { details.values.len().min(rows) } else { 0 };
            forms.values.len().min(rows) + USUAL_TEXTS * detail_count + attribute_count * rows
        };
        let known = self.streams();
        let new_streams = group.runs.iter().filter(|(run, _)| !known.contains_key(&run.stream.fingerprint));
        USUAL_TEXTS * new_streams.count() + group.shared.iter().map(of_columns).sum::<usize>()
    }

    fn mask(&self, group: RunGroup, plan: &ReadPlan, lease: &mut Lease) -> Result<Vec<Result<Run>>> {
        let mut columns = Vec::with_capacity(group.shared.len());
        for shared in &group.shared {
            check_cancelled()?;
            columns.push(Arc::new(plan.masker.span_columns(
                &shared.columns,
                &shared.rows,
                &self.needs,
                lease,
            )?));
        }
        let mut masked = Vec::with_capacity(group.runs.len());
        let mut span_count = 0;
        for (mut run, position) in group.runs {
            let (Some(at), RunRows::Spans(spans)) = (position, &mut run.rows) else {
                masked.extend(plan.run(run, false, lease).transpose());
                continue;
            };
            spans.columns = columns[at].clone();
            if let Some(stream) = self.visible_stream(&run.stream, plan).filter(|_| !spans.range.is_empty()) {
                // The number of distinct values is not counted, because it would reveal how many hidden values there are.
                span_count += if self.needs.fields.distinct_values { 1 } else { spans.range.len() };
                masked.push(Ok(Run { stream, ..run }));
            }
        }
        plan.count_spans(span_count);
        Ok(masked)
    }

    /// The masked form of `stored`; `None` if the selection does not want it.
    fn visible_stream(&self, stored: &Arc<Stream>, plan: &ReadPlan) -> Option<Arc<Stream>> {
        if let Some((known, visible)) = self.streams().get(&stored.fingerprint)
            && (Arc::ptr_eq(known, stored) || known.labels == stored.labels)
        {
            return visible.clone();
        }
        let visible = Some(plan.masker.stream(stored.clone())).filter(|stream| plan.matchers.accepts(stream));
        let mut streams = self.streams();
        if streams.len() >= KNOWN_STREAMS_MAX {
            streams.clear();
        }
        streams.insert(stored.fingerprint, (stored.clone(), visible.clone()));
        visible
    }
}
