//! Runs a job: fetches its chunks ahead of the decoder, and records which of them have arrived.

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

/// Requests of all workers to an object store at the same time. Each takes one of usually 1,024 file descriptors.
const REQUESTS_MAX: usize = 512;
/// Bytes that one worker fetches ahead.
const PREFETCH_BYTES: u64 = 16 << 20;
/// Time between two records of the progress within a job.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);
/// Failed requests in a row after which the bucket counts as down.
const FAILURES_MAX: usize = 100;

/// The settings that all jobs share.
pub struct Reader {
    buckets: Vec<ReadOnlyBucket>,
    state: Arc<State>,
    range: Range<i64>,
    detection: Detection,
    /// Requests of one worker at the same time.
    requests_max: usize,
}

impl Reader {
    pub fn new(context: &Context, detection: Detection) -> Self {
        let buckets = context.location.buckets.clone();
        let is_local = buckets.iter().all(ReadOnlyBucket::is_local);
        let requests_max =
            if is_local { 4 } else { REQUESTS_MAX / context.options.workers.clamp(2, REQUESTS_MAX) };
        Self { buckets, state: context.state.clone(), range: context.range.clone(), detection, requests_max }
    }

    pub fn run(&self, job: &ChunkJob, output: &mut Output) -> Result<()> {
        let mut lines = LineSender::new(self.range.clone(), self.detection);
        let (mut fetches, mut fetched_bytes, mut failures) = (VecDeque::new(), 0, 0);
        let (mut ids, mut is_accepted, mut recorded) = (Vec::new(), true, Instant::now());
        for (at, chunk) in job.chunks.iter().enumerate() {
            while fetches.len() < self.requests_max
                && fetched_bytes < PREFETCH_BYTES
                && let Some(ahead) = job.chunks.get(at + fetches.len())
            {
                fetched_bytes += u64::from(ahead.stored.bytes);
                fetches.push_back(self.fetch(ahead));
            }
            let fetch = fetches.pop_front().ok_or_else(|| Error::bug("a chunk was not requested"))?;
            let fetch = fetch.map_err(|error| Error::bug("a download failed").with_source(error));
            let object = output.block_on(output.progress().unless_stopped(fetch))?;
            fetched_bytes -= u64::from(chunk.stored.bytes);
            failures = if object.as_ref().is_err_and(|error| error.kind() == ErrorKind::Unavailable) {
                failures + 1
            } else {
                0
            };
            let next = job.chunks.get(at + 1);
            let outcome = match object {
                Ok(object) => lines.send_chunk(chunk, next, &object, output)?,
                Err(error) if failures >= FAILURES_MAX => return Err(error),
                Err(error) => Outcome::Failed(format!("cannot be read: {error}")),
            };
            match outcome {
                Outcome::Complete
                    if self.state.has_room_for_details() || self.state.contains(chunk.exception_id()) =>
                {
                    ids.push(chunk.id);
                }
                Outcome::Complete => {}
                Outcome::Filtered => ids.extend([chunk.exception_id(), chunk.filtered_id()]),
                Outcome::Failed(reason) => {
                    output.problem(format!("the chunk {} {reason}", chunk.name()));
                    ids.push(chunk.exception_id());
                }
            }
            output.advance(1, chunk.stored.bytes.into());
            if next.is_none() || recorded.elapsed() >= CHECKPOINT_INTERVAL {
                lines.push(output)?;
                if output.flush()? {
                    self.state.record(&ids)?;
                } else {
                    is_accepted = false;
                }
                ids.clear();
                recorded = Instant::now();
            }
        }
        if is_accepted { output.finish(&[job.id]) } else { Ok(()) }
    }

    fn fetch(&self, chunk: &PlannedChunk) -> JoinHandle<Result<Bytes>> {
        let (bucket, name) = (self.buckets[usize::from(chunk.stored.bucket)].clone(), chunk.name());
        let bytes = u64::from(chunk.stored.bytes);
        task::spawn_job("import_chunk", async move {
            // A range of a file is read at once, and a whole file in many small steps.
            if bucket.is_local() {
                bucket.get_range(&name, bytes, 0..bytes).await
            } else {
                bucket.get(&name).await
            }
        })
    }
}
