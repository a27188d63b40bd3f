//! The queue on disk: batches for all servers.

use crate::metrics::QUEUED_TIME;
use base::Result;
use base::metrics::{Gauge, Registry};
use base::unit::SECOND_NS;
use model::Batch;
use outbox::{Feed, Queue, QueueOptions};
use std::path::Path;

/// Size of a file. Files are removed as a whole.
const SEGMENT_BYTES: u64 = 32 << 20;

/// Maximum size of the queue. Beyond it, the oldest samples are dropped.
const QUEUE_BYTES_MAX: u64 = 8 << 30;

/// Maximum number of bytes that wait in memory to be written to disk.
const WAITING_BYTES_MAX: u32 = 32 << 20;

/// Batches for all servers. Clones share one queue.
#[derive(Clone, Debug)]
pub struct BatchQueue {
    queue: Queue,
    queued_time: Gauge,
}

impl BatchQueue {
    /// Opens the queue in `directory`.
    ///
    /// # Errors
    /// Errors of [`Queue::open`].
    pub fn open(directory: &Path, registry: &Registry) -> Result<Self> {
        let queue = Queue::open(QueueOptions {
            directory: directory.to_owned(),
            positions_file: directory.join("positions.json"),
            segment_bytes: SEGMENT_BYTES,
            waiting_bytes: WAITING_BYTES_MAX,
            kept_from: u64::MAX,
            name: "remote_write",
            registry: registry.clone(),
        })?;
        Ok(Self { queue, queued_time: registry.gauge(&QUEUED_TIME, &[]) })
    }

    /// Adds `batch`. Removes the oldest batches if the queue is full.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] if the disk cannot be used.
    pub async fn append(&self, batch: &Batch) -> Result<()> {
        self.queue.append(batch.bytes().clone()).await?;
        self.queued_time.set((batch.received_ns() / SECOND_NS) as f64);
        if self.queue.bytes() > QUEUE_BYTES_MAX && self.queue.remove_oldest().await? {
            tracing::warn!(
                bytes_max = QUEUE_BYTES_MAX,
                "the queue of remote_write is full; its oldest samples are not sent to all servers"
            );
        }
        Ok(())
    }

    /// Gives the server `old` the name `new`, unless another one has it.
    pub fn rename_server(&self, old: &str, new: &str) {
        self.queue.rename_server(old, new);
    }

    /// Sets the servers that get the samples, as [`Queue::set_servers`] does.
    pub fn set_servers(&self, names: &[String]) {
        self.queue.set_servers(names);
    }

    /// Returns the reader for the server `name`. It measures the size of a batch in samples.
    pub fn feed(&self, name: &str) -> Feed<Batch> {
        self.queue.feed(name, Batch::decode, Batch::row_count)
    }

    /// Waits until everything is on disk.
    pub async fn close(&self) {
        self.queue.close().await;
    }
}
