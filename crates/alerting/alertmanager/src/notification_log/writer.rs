//! Writes the lines of a tenant's notification log in batches. In a cluster each write calls other nodes, and
//! an alert storm produces thousands of lines.

use super::LogLine;
use base::{Error, Result};
use model::{Append, Tenant};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;

/// Maximum number of concurrent writes. Further lines wait, and are then written together.
const WRITES_MAX: usize = 4;
const BATCH_BYTES: usize = 1 << 20;
const WRITE_TIME_MAX: Duration = Duration::from_secs(30);

type WaitingLine = (Arc<LogLine>, oneshot::Sender<Result<()>>);

pub struct LogWriter {
    append: Arc<dyn Append>,
    tenant: Tenant,
    queue: Mutex<Queue>,
}

#[derive(Default)]
struct Queue {
    lines: Vec<WaitingLine>,
    writes: usize,
}

impl LogWriter {
    pub fn new(append: Arc<dyn Append>, tenant: Tenant) -> Arc<Self> {
        Arc::new(Self { append, tenant, queue: Mutex::default() })
    }

    /// Writes `line`. Retrying the write does not duplicate the entry.
    pub async fn write(self: &Arc<Self>, line: &Arc<LogLine>) -> Result<()> {
        let (sender, result) = oneshot::channel();
        {
            let mut queue = self.queue.lock();
            // Before the queue grows, drop the lines whose callers have stopped waiting.
            if queue.lines.len() == queue.lines.capacity() {
                queue.lines.retain(|(_, sender)| !sender.is_closed());
            }
            queue.lines.push((line.clone(), sender));
            if queue.writes < WRITES_MAX {
                queue.writes += 1;
                base::task::spawn_job("notification_log", self.clone().write_batches());
            }
        }
        result.await.unwrap_or_else(|_| Err(Error::unavailable("the write was given up")))
    }

    async fn write_batches(self: Arc<Self>) {
        loop {
            let batch = self.take_batch();
            let Some(stream) = batch.first().map(|(line, _)| line.stream) else { return };
            let mut lines = Vec::from_iter(batch.iter().map(|(line, _)| line.line.clone()));
            lines.sort_by_key(|(time_ns, _)| *time_ns);
            let write =
                stream.write(&*self.append, &self.tenant, &lines, lines.last().map_or(0, |line| line.0));
            let too_slow = |_| Err(Error::unavailable("the store of logs does not answer"));
            let result = tokio::time::timeout(WRITE_TIME_MAX, write).await.unwrap_or_else(too_slow);
            for (_, sender) in batch {
                let copy =
                    result.as_ref().copied().map_err(|error| Error::new(error.kind(), error.to_string()));
                let _ = sender.send(copy);
            }
        }
    }

    /// Takes a batch of the oldest lines of one stream whose callers are still waiting. An empty batch
    /// releases the task's slot in `writes`, so the task must then end.
    fn take_batch(&self) -> Vec<WaitingLine> {
        let mut queue = self.queue.lock();
        queue.lines.retain(|(_, sender)| !sender.is_closed());
        let stream = queue.lines.first().map(|(line, _)| line.stream);
        let mut bytes = 0;
        let batch = Vec::from_iter(queue.lines.extract_if(.., |(line, _)| {
            let fits = Some(line.stream) == stream && bytes < BATCH_BYTES;
            bytes += if fits { line.size_bytes() } else { 0 };
            fits
        }));
        queue.writes -= usize::from(batch.is_empty());
        batch
    }
}
