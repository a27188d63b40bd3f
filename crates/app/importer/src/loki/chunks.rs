//! Runs a job: fetches its chunks ahead of the decoder, and records which of them the server has accepted.

use super::Detection;
use super::jobs::{ChunkJob, PlannedChunk};
use super::lines::{LineSender, Outcome};
use crate::output::Output;
use crate::source::Context;
use crate::state::State;
use base::{Error, ErrorKind, Result};
use bucket::ReadOnlyBucket;
use bytes::Bytes;
use futures_util::TryFutureExt as _;
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;

/// Maximum number of concurrent object store requests across all workers. Each uses a file descriptor, and the usual limit is 1,024.
const REQUESTS_MAX: usize = 512;
/// Maximum number of concurrent reads from a local directory per worker.
const LOCAL_REQUESTS_MAX: usize = 4;
/// Bytes that one worker fetches ahead.
const PREFETCH_BYTES: u64 = 16 << 20;
/// The interval between progress checkpoints within a job.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);
/// Number of consecutive failed requests after which the bucket counts as down.
const FAILURES_MAX: usize = 100;

/// The settings that all jobs share.
pub struct Reader {
    buckets: Vec<ReadOnlyBucket>,
    state: Arc<State>,
    range: Range<i64>,
    detection: Detection,
    /// Maximum number of concurrent requests per worker.
    requests_max: usize,
}

impl Reader {
    pub fn new(context: &Context, detection: Detection) -> Self {
        let buckets = context.location.buckets.clone();
        let is_local = buckets.iter().all(ReadOnlyBucket::is_local);
        let requests_max = if is_local {
            LOCAL_REQUESTS_MAX
        } else {
            REQUESTS_MAX / context.options.workers.clamp(2, REQUESTS_MAX)
        };
        Self { buckets, state: context.state.clone(), range: context.range.clone(), detection, requests_max }
    }

    pub fn run(&self, job: &ChunkJob, output: &mut Output) -> Result<()> {
        let mut lines = LineSender::new(self.range.clone(), self.detection);
        let mut downloads = Downloads::new(self, &job.chunks);
        let mut checkpoints = Checkpoints::new(&self.state);
        for (at, chunk) in job.chunks.iter().enumerate() {
            let next = job.chunks.get(at + 1);
            let outcome = match downloads.wait_for_next(output)? {
                Ok(object) => lines.send_chunk(chunk, next, &object, output)?,
                Err(error) if downloads.is_bucket_down() => return Err(error),
                Err(error) => Outcome::Failed(format!("cannot be read: {error}")),
            };
            checkpoints.note(chunk, &outcome);
            if let Outcome::Failed(reason) = outcome {
                output.problem(format!("the chunk {} {reason}", chunk.name()));
            }
            output.advance(1, chunk.stored.bytes.into());
            if next.is_none() || checkpoints.is_due() {
                lines.push(output)?;
                checkpoints.record(output)?;
            }
        }
        if checkpoints.is_all_accepted { output.finish(&[job.id]) } else { Ok(()) }
    }

    fn fetch(&self, chunk: &PlannedChunk) -> JoinHandle<Result<Bytes>> {
        let bucket = self.buckets[usize::from(chunk.stored.bucket)].clone();
        let name = chunk.name();
        let bytes = u64::from(chunk.stored.bytes);
        base::task::spawn_job("import_chunk", async move {
            // A ranged read fetches a local file in one step, whereas reading the whole file takes many small steps.
            if bucket.is_local() {
                bucket.get_range(&name, bytes, 0..bytes).await
            } else {
                bucket.get(&name).await
            }
        })
    }
}

/// Downloads the chunks of a job in their order, ahead of the decoder.
struct Downloads<'a> {
    reader: &'a Reader,
    unrequested: &'a [PlannedChunk],
    running: VecDeque<Download>,
    /// Sum of the sizes of the running downloads.
    running_bytes: u64,
    /// Number of downloads in a row for which the bucket was unavailable.
    failures_in_a_row: usize,
}

struct Download {
    task: JoinHandle<Result<Bytes>>,
    bytes: u64,
}

impl<'a> Downloads<'a> {
    fn new(reader: &'a Reader, chunks: &'a [PlannedChunk]) -> Self {
        Self { reader, unrequested: chunks, running: VecDeque::new(), running_bytes: 0, failures_in_a_row: 0 }
    }

    /// Returns the object of the next chunk. The outer error ends the job, whereas the inner one concerns only this chunk.
    fn wait_for_next(&mut self, output: &mut Output) -> Result<Result<Bytes>> {
        self.request_ahead();
        let download = self.running.pop_front().ok_or_else(|| Error::bug("a chunk was not requested"))?;
        let task = download.task.map_err(|error| Error::bug("a download failed").with_source(error));
        let object = output.block_on(output.progress().unless_stopped(task))?;
        self.running_bytes -= download.bytes;
        let is_unavailable = object.as_ref().is_err_and(|error| error.kind() == ErrorKind::Unavailable);
        self.failures_in_a_row = if is_unavailable { self.failures_in_a_row + 1 } else { 0 };
        Ok(object)
    }

    fn request_ahead(&mut self) {
        while self.running.len() < self.reader.requests_max
            && self.running_bytes < PREFETCH_BYTES
            && let Some((chunk, rest)) = self.unrequested.split_first()
        {
            let bytes = u64::from(chunk.stored.bytes);
            self.running.push_back(Download { task: self.reader.fetch(chunk), bytes });
            self.running_bytes += bytes;
            self.unrequested = rest;
        }
    }

    fn is_bucket_down(&self) -> bool {
        self.failures_in_a_row >= FAILURES_MAX
    }
}

/// Records the progress within a job, so that a later run can continue there.
struct Checkpoints<'a> {
    state: &'a State,
    /// Ids that are recorded once the server has accepted the lines of their chunks.
    pending_ids: Vec<u64>,
    last_at: Instant,
    /// Whether the server has accepted all lines up to the last checkpoint.
    is_all_accepted: bool,
}

impl<'a> Checkpoints<'a> {
    fn new(state: &'a State) -> Self {
        Self { state, pending_ids: Vec::new(), last_at: Instant::now(), is_all_accepted: true }
    }

    /// Queues the ids that record the outcome of `chunk`. A chunk that failed or had lines left out gets an
    /// exception id, so that a later run does not take it for complete just because its job is finished.
    fn note(&mut self, chunk: &PlannedChunk, outcome: &Outcome) {
        match outcome {
            Outcome::Complete => {
                // The id of the job will cover this chunk, so the chunk's own id is optional. It is required only if an earlier
                // run has recorded the chunk's exception id.
                if self.state.has_room_for_details() || self.state.contains(chunk.exception_id()) {
                    self.pending_ids.push(chunk.id);
                }
            }
            Outcome::Filtered => self.pending_ids.extend([chunk.exception_id(), chunk.filtered_id()]),
            Outcome::Failed(_) => self.pending_ids.push(chunk.exception_id()),
        }
    }

    fn is_due(&self) -> bool {
        self.last_at.elapsed() >= CHECKPOINT_INTERVAL
    }

    /// Waits for the pushes, and records the pending ids if the server has accepted all lines since the last checkpoint.
    fn record(&mut self, output: &mut Output) -> Result<()> {
        if output.flush()? {
            self.state.record(&self.pending_ids)?;
        } else {
            self.is_all_accepted = false;
        }
        self.pending_ids.clear();
        self.last_at = Instant::now();
        Ok(())
    }
}
