//! Masks and filters the runs of a selection on the compute pool, preserving their order.
//!
//! `groups` collects runs into jobs, and `mask_group` passes each run of a job to `ReadPlan::run`. That masks
//! the stream's labels, applies the remaining matchers, and masks the rows with `complete_rows` or, if whole
//! bodies were not read, `reduced_rows`. Row and byte statistics are counted from the masked rows, because
//! the store's counts could reveal hidden values.

use super::lines::{CleanParts, needed};
use super::plan::ReadPlan;
use super::span_runs::{self, SpanMasking};
use base::pool::check_cancelled;
use base::{Error, Lease, Pool, Result};
use bytes::Bytes;
use futures_util::{FutureExt as _, StreamExt as _, TryStreamExt as _, stream};
use hashbrown::HashSet;
use model::row::RowColumnsBuilder;
use model::{
    Labels, LabelsRef, Predicate, ReducedBodies, ReducedRows, RowColumns, RowRef, Run, RunRows, RunStream,
};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::Poll;

/// Approximate size of the runs that one job masks. A job for each small run would cost more than masking its rows.
const JOB_BYTES: u64 = 256 << 10;
/// Maximum number of bytes that are masked inline, without the compute pool.
const SHORT_JOB_BYTES: u64 = 4 << 10;
/// Fixed size that statistics report for a columnar span or for a line reduced to some fields. The real size would depend on hidden values.
const REDUCED_ROW_BYTES: usize = 64;

/// Masks and filters the `runs` that the store returned for `plan`, so that they answer the reader's selection.
pub fn masked(runs: RunStream, plan: ReadPlan, pool: Pool) -> RunStream {
    // With a limit, any run may be the last one needed, so runs are masked one at a time. Runs of spans are
    // still grouped, because they are too short to be worth a job each.
    let (job_bytes, jobs_max) =
        if plan.wanted.limit_hint.is_some() { (0, 1) } else { (JOB_BYTES, pool.threads()) };
    let spans = SpanMasking::of(&plan).map(Arc::new);
    let job_bytes = if spans.is_some() { span_runs::JOB_BYTES } else { job_bytes };
    let drops_runs = !plan.predicates.is_empty() || !plan.matchers.masked.is_empty();
    let plan = Arc::new(plan);
    let last = plan.clone();
    // This empty stream is chained to the end, to pass on the store's final statistics.
    let end = stream::poll_fn(move |_| {
        last.share_statistics();
        Poll::Ready(None)
    });
    let jobs = groups(runs, job_bytes).map(move |runs| match &spans {
        Some(spans) => spans.clone().mask_group(runs, plan.clone(), pool.clone()).left_future(),
        None => mask_group(runs, plan.clone(), pool.clone()).right_future(),
    });
    let mut seen = HashSet::new();
    // If runs are dropped here, the store's count of new streams would include streams that the reader never
    // sees.
    let count_streams = move |mut run: Run| {
        if drops_runs {
            run.new_streams = seen.insert(run.stream.fingerprint).into();
        }
        run
    };
    jobs.buffered(jobs_max).try_flatten().map_ok(count_streams).chain(end).boxed()
}

fn label_bytes(run: &Run) -> u64 {
    run.stream.labels.bytes().len() as u64
}

/// Groups the runs that are available without waiting. A group ends when it reaches `bytes_max` or contains
/// an error.
fn groups(runs: RunStream, bytes_max: u64) -> impl stream::Stream<Item = Vec<Result<Run>>> + Send {
    stream::unfold(runs.fuse(), move |mut runs| async move {
        let mut group = vec![runs.next().await?];
        let mut bytes = 0;
        while let Some(Ok(last)) = group.last() {
            bytes += last.rows.held_bytes() + label_bytes(last);
            // The three `Some`s mean that the group has room, that the next poll is ready, and that the
            // stream has not ended.
            let Some(Some(Some(next))) = (bytes < bytes_max).then(|| runs.next().now_or_never()) else {
                break;
            };
            group.push(next);
        }
        Some((group, runs))
    })
}

/// Masks a group of runs as one job. A small group, or one with nothing to hide, is handled inline.
async fn mask_group(runs: Vec<Result<Run>>, plan: Arc<ReadPlan>, pool: Pool) -> Result<RunStream> {
    let row_bytes: u64 = runs.iter().flatten().map(|run| run.rows.held_bytes()).sum();
    let label_bytes: u64 = runs.iter().flatten().map(label_bytes).sum();
    let is_short = label_bytes + if plan.reads_only_samples() { 0 } else { row_bytes } <= SHORT_JOB_BYTES;
    let is_clean = plan.can_pass_on(&runs, row_bytes + label_bytes);
    let mut lease = plan.wanted.budget.lease(row_bytes + label_bytes)?;
    let mask = move || {
        plan.share_statistics();
        let masked = runs
            .into_iter()
            .filter_map(|run| run.and_then(|run| plan.run(run, is_clean, &mut lease)).transpose());
        let masked: Vec<Result<Run>> = masked.collect();
        lease.resize(masked.iter().flatten().map(|run| run.rows.held_bytes()).sum())?;
        // The consumer accounts for the memory of each run that it takes, so the run is released from this lease.
        let release = move |run: &Run| lease.shrink(run.rows.held_bytes());
        Ok(stream::iter(masked).inspect_ok(release).boxed())
    };
    pool.run_unless_short(is_short || is_clean, mask).await?
}

impl ReadPlan {
    fn reads_only_samples(&self) -> bool {
        self.wanted.signal.has_floats() && !self.stored.projection.metadata && self.predicates.is_empty()
    }

    fn reads_whole_bodies(&self) -> bool {
        self.stored.projection.body
            && self.stored.reduction.as_ref().is_none_or(|reduction| reduction.fields.is_none())
    }

    /// Passes on the statistics of the store that engines need and that no hidden value influences.
    pub(super) fn share_statistics(&self) {
        let stored = &self.stored.stats;
        let wanted = &self.wanted.stats;
        stored.sparse.get().into_iter().for_each(|time| wanted.sparse.add(time));
        stored.legacy_sparse.get().into_iter().for_each(|time| wanted.legacy_sparse.add(time));
        if !self
            .stored
            .predicates
            .iter()
            .any(|one| matches!(one, Predicate::Line(_) | Predicate::Metadata(_) | Predicate::Record(_)))
        {
            wanted.blocks.fetch_add(stored.blocks.swap(0, Relaxed), Relaxed);
        }
    }

    /// Counts masked rows as scanned, for statistics and for the limit on scanned bytes.
    fn count(&self, rows: usize, bytes: usize) {
        self.wanted.stats.block_rows.fetch_add(rows as u64, Relaxed);
        self.wanted.stats.block_bytes.fetch_add(bytes as u64, Relaxed);
    }

    /// Counts spans in columns as scanned and returned.
    pub(super) fn count_spans(&self, count: usize) {
        self.count(count, count * REDUCED_ROW_BYTES);
        self.wanted.stats.rows_passed.fetch_add(count as u64, Relaxed);
    }

    /// Returns the run as the reader sees it, or `None` if all its rows are filtered out. `is_clean` means
    /// that the run is already known to have nothing to hide.
    pub(super) fn run(&self, run: Run, is_clean: bool, lease: &mut Lease) -> Result<Option<Run>> {
        check_cancelled()?;
        let stream = if is_clean { run.stream } else { self.masker.stream(run.stream) };
        if !self.matchers.accepts(&stream) {
            return Ok(None);
        }
        let clean = if is_clean { CleanParts::ALL } else { self.clean_parts(&run.rows) };
        // Encoded floats have no metadata to mask, and inspecting their rows would decode them.
        let has_only_samples = self.reads_only_samples()
            || matches!(run.rows, RunRows::Encoded(_)) && self.predicates.is_empty();
        let mut rows = match run.rows {
            RunRows::Spans(_) => return Err(Error::bug("spans came in columns that were not requested")),
            rows if has_only_samples => {
                self.count(rows.len(), rows.len() * model::FLOAT_BODY_BYTES);
                rows
            }
            rows if self.reads_whole_bodies() => self.complete_rows(rows.into_plain(), clean, lease)?.into(),
            rows => self.reduced_rows(rows, clean, lease)?,
        };
        rows.project(self.wanted.projection);
        let passed = if has_only_samples { rows.len() } else { rows.as_ref().count_in(0..rows.len()) };
        self.wanted.stats.rows_passed.fetch_add(passed as u64, Relaxed);
        Ok((!rows.is_empty()).then_some(Run { stream, rows, ..run }))
    }

    /// Masks and filters rows that have whole bodies. They are copied only if one of them changes or is
    /// filtered out.
    fn complete_rows(&self, rows: RowColumns, clean: CleanParts, lease: &mut Lease) -> Result<RowColumns> {
        if clean == CleanParts::ALL && self.predicates.is_empty() {
            let end = |ends: &[u32]| ends.last().map_or(0, |end| *end as usize);
            self.count(rows.len(), end(&rows.ends) + end(&rows.metadata_ends));
            return Ok(rows);
        }
        let only_filters = self.only_filters_lines();
        let mut copy: Option<RowColumnsBuilder> = None;
        let mut scanned_rows = 0;
        let mut scanned_bytes = 0;
        let mut leased_bytes = 0;
        let mut stored_metadata = LabelsRef::EMPTY;
        let mut metadata = None;
        for (at, stored) in rows.rows().enumerate() {
            check_cancelled()?;
            // Consecutive rows with the same metadata reuse the masked result.
            if !clean.metadata && stored.metadata != stored_metadata {
                (stored_metadata, metadata) = (stored.metadata, self.masker.metadata(stored.metadata));
            }
            let body = if clean == CleanParts::ALL { None } else { self.masker.body(stored)? };
            let row = RowRef {
                ts_ns: stored.ts_ns,
                body: body.as_deref().unwrap_or(stored.body),
                metadata: metadata.as_ref().map_or(stored.metadata, Labels::as_ref),
            };
            let is_unchanged = body.is_none() && metadata.is_none();
            // A row that passed the store's prefilters only because of a hidden value does not count as
            // scanned.
            let is_scanned = is_unchanged || self.prefilters.iter().all(|filter| filter.matches(&row));
            if is_scanned {
                scanned_rows += 1;
                scanned_bytes += row.body.len() + row.metadata.bytes().len();
            }
            let passes = is_scanned && self.predicates.iter().all(|predicate| predicate.matches(&row));
            // Start the copy at the first row that changes or is dropped, and fill it with the preceding
            // rows.
            if copy.is_none() && (!passes || body.is_some() && !only_filters || metadata.is_some()) {
                let copy = copy.insert(RowColumnsBuilder::default());
                rows.rows().take(at).for_each(|row| copy.push(needed(row, only_filters)));
            }
            let Some(copy) = &mut copy else { continue };
            if passes {
                copy.push(needed(row, only_filters));
            }
            if copy.byte_len() > leased_bytes {
                lease.grow((2 * copy.byte_len() - leased_bytes) as u64)?;
                leased_bytes = 2 * copy.byte_len();
            }
        }
        self.count(scanned_rows, scanned_bytes);
        let mut rows = copy.map_or(rows, RowColumnsBuilder::build);
        if only_filters {
            // These lines were not masked, so their text must not be returned.
            rows.bodies.clear();
            rows.ends.fill(0);
        }
        Ok(rows)
    }

    /// Masks rows whose bodies were not read or were reduced to some fields. Content that many rows share is
    /// masked once.
    fn reduced_rows(&self, rows: RunRows, clean: CleanParts, lease: &mut Lease) -> Result<RunRows> {
        let count = rows.as_ref().count_in(0..rows.len());
        self.count(count, if self.stored.projection.body { count * REDUCED_ROW_BYTES } else { 0 });
        if clean == CleanParts::ALL {
            return Ok(self.without_stored_lengths(rows));
        }
        let mut rows = without_foreign_contents(rows.with_texts());
        let (RunRows::Plain(RowColumns { bodies: bytes, ends, metadata, metadata_ends, .. })
        | RunRows::Reduced(ReducedRows {
            bodies: ReducedBodies::Texts { bytes, ends },
            metadata,
            metadata_ends,
            ..
        })) = &mut rows
        else {
            return Err(Error::bug("reduced rows have an unknown form"));
        };
        if self.stored.projection.body {
            let sets = &metadata[..];
            let set_ends = &metadata_ends[..];
            // Returns the field that the line at index `at` was taken from, according to its metadata.
            let field_at = |at: usize| {
                let Some(end) = set_ends.get(at) else { return "" };
                let start = at.checked_sub(1).map_or(0, |before| set_ends[before]);
                let set = sets.get(start as usize..*end as usize).unwrap_or_default();
                self.masker.line_field(LabelsRef::from_canonical(set))
            };
            mask_column(bytes, ends, lease, field_at, |field, body| self.masker.body_of(field, body))?;
        } else if !self.wanted.signal.has_floats() {
            // The stored lengths include those of hidden values.
            ends.fill(0);
        }
        if clean.metadata {
            return Ok(rows);
        }
        mask_column(
            metadata,
            metadata_ends,
            lease,
            |_| "",
            |_, labels| {
                Ok(self
                    .masker
                    .metadata(LabelsRef::from_canonical(labels))
                    .map(|masked| masked.bytes().to_vec()))
            },
        )?;
        Ok(rows)
    }
}

/// Gives each row its own copy of its content if the shared contents outnumber the rows, as when all runs of
/// a page share one set. Contents that belong to other runs then need not be masked.
fn without_foreign_contents(rows: RunRows) -> RunRows {
    match rows {
        RunRows::Reduced(rows) if rows.as_ref().shared_contents() > rows.ts_ns.len() => {
            let RowColumns { ts_ns, bodies, ends, metadata, metadata_ends } =
                RowColumns::from_rows(rows.as_ref().rows());
            let bodies = ReducedBodies::Texts { bytes: bodies, ends };
            RunRows::Reduced(ReducedRows {
                ts_ns,
                bodies,
                metadata,
                metadata_ends,
                contents: None,
                counts: rows.counts,
            })
        }
        rows => rows,
    }
}

/// Masks a column of texts, which are concatenated in `bytes` and have the end offsets `ends`. The text at
/// index `i` is masked as the value of the field `field_at(i)`. The column is copied only if a text changes.
fn mask_column<'f>(
    bytes: &mut Bytes,
    ends: &mut [u32],
    lease: &mut Lease,
    field_at: impl Fn(usize) -> &'f str,
    mask: impl Fn(&str, &[u8]) -> Result<Option<Vec<u8>>>,
) -> Result<()> {
    let mut copy = None::<Vec<u8>>;
    let mut start = 0;
    let mut last = ("", &bytes[..0]);
    let mut masked = None;
    for (at, end) in ends.iter_mut().enumerate() {
        let place = std::mem::replace(&mut start, *end as usize)..*end as usize;
        let stored = &bytes[place.clone()];
        let field = field_at(at);
        if (field, stored) != last {
            check_cancelled()?;
            (last, masked) = ((field, stored), mask(field, stored)?);
        }
        let masked = masked.as_deref();
        if copy.is_none() && masked.is_some() {
            lease.grow(bytes.len() as u64)?;
            copy = Some(bytes[..place.start].to_vec());
        }
        if let Some(copy) = &mut copy {
            copy.extend_from_slice(masked.unwrap_or(stored));
            *end = copy.len() as u32;
        }
    }
    if let Some(copy) = copy {
        *bytes = copy.into();
    }
    Ok(())
}
