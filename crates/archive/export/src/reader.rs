//! Reads the rows of an export window by window. If a selection exceeds its memory, fails or stays open too
//! long, a new selection resumes from there.
//!
//! - `read` cuts the time range into windows of 1 hour, or 6 hours for samples. After an empty window, the
//!   next is twice as long.
//! - `read_window` plans the selections of a window, and divides the window if planning exceeds a limit.
//! - `read_part` reads one selection as a stack of `Piece`s. It divides a piece that exceeds a limit, and
//!   retries one that expired or found the store unavailable.
//! - `attempt` reads one piece, and passes its runs to the output in batches.

use crate::output::{Encoder, Output};
use crate::piece::{Piece, divide_range};
use crate::{Export, Source};
use base::budget::Refusal;
use base::unit::HOUR_NS;
use base::{ByteBudget, Error, ErrorKind, Result};
use futures_util::StreamExt as _;
use model::{Matcher, Run, ScanStats, Selection, Signal, TimeRange};
use query::shared::engine::check_scanned_bytes;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::Instant;

/// How long a selection stays open after its first row. An open selection keeps flushed heads in memory, and does not see later compactions
/// or delete requests.
const SELECTION_AGE: Duration = Duration::from_secs(30);
/// A selection that was slow to reach its first new row stays open this many times as long, so that little time goes into repeated scans.
const AGE_PER_START_TIME: u32 = 16;
const SELECTION_AGE_MAX: Duration = Duration::from_secs(300);

/// Pauses before further attempts while the store is unavailable.
const RETRY_SECONDS: [u64; 4] = [1, 2, 4, 8];

/// Approximate maximum size of the runs that one job encodes, in bytes.
const JOB_BYTES: u64 = 1 << 20;

/// Memory limit for a selection that can still be split cheaply. Merging and encoding copy its rows.
const DIVISIBLE_BYTES_MAX: u64 = 128 << 20;
/// A piece that is already one of at least this many shards gets three quarters of the free memory, without
/// `DIVISIBLE_BYTES_MAX`.
const MANY_SHARDS: u64 = 64;

const TOO_LARGE: Refusal = Refusal {
    kind: ErrorKind::Limit,
    advice: "export fewer streams or series at once, or raise max_query_memory and trefoil.query_memory",
};

/// End of one attempt to read a piece.
enum Attempt {
    Complete,
    Expired,
    Failed(Error),
}

/// One of the selections of a window.
struct Part<'a> {
    selection: &'a Selection,
    encoder: &'a Encoder,
    /// Earlier selections of the window. The streams that they match have already been returned.
    overlapping: &'a [Selection],
    is_last: bool,
}

impl Part<'_> {
    /// Whether no earlier selection of the window matches the stream of `run`.
    fn owns(&self, run: &Run) -> bool {
        let matches = |matcher: &Matcher| matcher.matches_labels(run.stream.labels.as_ref());
        !self.overlapping.iter().any(|earlier| earlier.matchers.iter().all(matches))
    }
}

struct Reader<'a, 'o> {
    export: &'a Export,
    output: &'a mut Output<'o>,
    stats: Arc<ScanStats>,
    runs: u64,
}

/// Passes all rows of `export` to `output`.
pub async fn read(export: &Export, output: &mut Output<'_>) -> Result<()> {
    let mut reader = Reader { export, output, stats: Arc::default(), runs: 0 };
    // A page of samples covers many hours, and is decoded again for each window.
    let usual_ns = if export.scope.signal.has_floats() { 6 * HOUR_NS } else { HOUR_NS };
    let mut rest = export.scope.range;
    let mut window_ns = usual_ns;
    while rest.start_ns < rest.end_ns {
        let end_ns = rest.start_ns.saturating_add(window_ns).min(rest.end_ns);
        let runs_before = reader.runs;
        reader.read_window(TimeRange::new(rest.start_ns, end_ns)).await?;
        reader.report(end_ns);
        window_ns = if reader.runs == runs_before { window_ns.saturating_mul(2) } else { usual_ns };
        rest.start_ns = end_ns;
    }
    if let Some(sparse) = reader.stats.sparse.get() {
        tracing::warn!(
            tenant = %export.scope.tenant, until = model::time::rfc3339(sparse.until_ns),
            "an export has downsampled or aggregated samples; the increase of a counter across aggregated days is also in their sum"
        );
    }
    Ok(())
}

/// Returns the selections for `window`, and the encoder of their runs.
async fn plan(Export { scope, source, .. }: &Export, window: TimeRange) -> Result<(Vec<Selection>, Encoder)> {
    let selection = |(matchers, predicates)| Selection { matchers, predicates, ..scope.selection() };
    Ok(match source {
        Source::Lines(scan) => (scan.selections.clone(), Encoder::Lines(scan.pipeline.clone())),
        Source::Samples(matchers) => (vec![selection((matchers.clone(), Vec::new()))], Encoder::Samples),
        Source::Spans(scan) => {
            let matches = scan.matches(window).await?;
            (matches.conditions.iter().cloned().map(selection).collect(), Encoder::Spans(Arc::new(matches)))
        }
    })
}

impl Reader<'_, '_> {
    async fn read_window(&mut self, window: TimeRange) -> Result<()> {
        let mut ranges = vec![window];
        while let Some(range) = ranges.pop() {
            let (selections, encoder) = match plan(self.export, range).await {
                Err(error) if error.kind() == ErrorKind::Limit => {
                    ranges.extend(divide_range(range).ok_or(error)?);
                    continue;
                }
                planned => planned?,
            };
            for (at, selection) in selections.iter().enumerate() {
                let overlapping = match selection.signal {
                    Signal::Span => &selections[..at],
                    Signal::Line | Signal::Sample => &[],
                };
                let part =
                    Part { selection, encoder: &encoder, overlapping, is_last: at + 1 == selections.len() };
                self.read_part(&part, range).await?;
            }
        }
        Ok(())
    }

    async fn read_part(&mut self, part: &Part<'_>, range: TimeRange) -> Result<()> {
        let mut pieces = vec![Piece::new(range)];
        let mut pauses = RETRY_SECONDS.iter();
        while let Some(mut piece) = pieces.pop() {
            let runs_before = self.runs;
            let attempt = self.attempt(part, &mut piece).await?;
            check_scanned_bytes(&self.stats, &self.export.scope.limits)?;
            piece.end_attempt();
            if self.runs > runs_before {
                pauses = RETRY_SECONDS.iter();
            }
            match attempt {
                Attempt::Complete => {}
                Attempt::Expired => pieces.push(piece),
                Attempt::Failed(error) => match error.kind() {
                    ErrorKind::Limit => pieces.extend(piece.divide(part.selection.signal).ok_or(error)?),
                    // Retry only after the first row. Before that no work is lost, so the client gets the failure at once.
                    ErrorKind::Unavailable | ErrorKind::Busy if self.runs > 0 => {
                        tokio::time::sleep(Duration::from_secs(*pauses.next().ok_or(error)?)).await;
                        pieces.push(piece);
                    }
                    _ => return Err(error),
                },
            }
        }
        Ok(())
    }

    /// Reads `piece` with one selection. An `Err` ends the export, while errors of the store are [`Attempt::Failed`].
    async fn attempt(&mut self, part: &Part<'_>, piece: &mut Piece) -> Result<Attempt> {
        let scope = &self.export.scope;
        let started = Instant::now();
        let mut runs = scope.store.select(Selection {
            range: piece.range,
            shard: piece.shard,
            budget: self.budget(piece),
            stats: self.stats.clone(),
            ..part.selection.clone()
        });
        let job_bytes_max = crate::table::group_bytes(&scope.memory).min(JOB_BYTES);
        let mut job = Vec::new();
        let mut job_bytes = 0;
        let mut deadline = None;
        let attempt = loop {
            let run = match runs.next().await {
                None => break Attempt::Complete,
                Some(Err(error)) => break Attempt::Failed(error),
                Some(Ok(run)) => run,
            };
            check_scanned_bytes(&self.stats, &scope.limits)?;
            let Some(run) = piece.accept(run).filter(|run| part.owns(run)) else { continue };
            if part.is_last {
                self.report(piece.range.start_ns);
            }
            self.runs += 1;
            job_bytes += run.rows.held_bytes() + size_of::<Run>() as u64;
            job.push(run);
            let deadline = *deadline.get_or_insert_with(|| {
                Instant::now()
                    + (started.elapsed() * AGE_PER_START_TIME).clamp(SELECTION_AGE, SELECTION_AGE_MAX)
            });
            if Instant::now() >= deadline {
                break Attempt::Expired;
            }
            if job_bytes >= job_bytes_max {
                job_bytes = 0;
                let mut written =
                    std::pin::pin!(self.output.add(std::mem::take(&mut job), part.encoder.clone()));
                // A slow sink must not keep the selection open. At the deadline, close the selection and then
                // finish the write.
                let Ok(result) = tokio::time::timeout_at(deadline, &mut written).await else {
                    drop(runs);
                    return written.await.map(|()| Attempt::Expired);
                };
                result?;
            }
        };
        drop(runs);
        self.output.add(job, part.encoder.clone()).await?;
        Ok(attempt)
    }

    /// Returns the memory for a selection. Some always remains for the table.
    fn budget(&self, piece: &Piece) -> ByteBudget {
        let memory = &self.export.scope.memory;
        let free_bytes = memory.limit_bytes().saturating_sub(memory.used_bytes());
        let is_divisible = !self.export.scope.signal.replaces_equal_times()
            && piece.shard.is_none_or(|shard| shard.count < MANY_SHARDS);
        let bytes = if is_divisible { (free_bytes / 2).min(DIVISIBLE_BYTES_MAX) } else { free_bytes / 4 * 3 };
        memory.part("export", bytes, TOO_LARGE)
    }

    fn report(&self, position_ns: i64) {
        let range = self.export.scope.range;
        let share =
            position_ns.abs_diff(range.start_ns) as f64 / range.end_ns.abs_diff(range.start_ns) as f64;
        self.export.progress.permille.fetch_max((share * 1000.0) as u64, Ordering::Relaxed);
    }
}
