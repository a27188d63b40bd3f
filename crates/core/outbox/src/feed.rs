//! Reads the records of a queue in batches, on behalf of one server.

use crate::queue::Queue;
use base::{Error, ErrorKind, Result};
use bytes::Bytes;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout_at};
use wal::{Position, Reader};

/// Pause after a failure of the disk.
const DISK_PAUSE: Duration = Duration::from_secs(1);

/// Amount of records that are read at once, measured by the weight function of the [`Feed`].
#[derive(Clone, Copy, Debug)]
pub struct Portion {
    /// A batch is returned as soon as it reaches this weight.
    pub enough: u64,
    /// Records that are already queued are added to the batch until it reaches this weight.
    pub max: u64,
    /// A smaller batch is returned once its first record has waited this long.
    pub wait: Duration,
}

/// Reads a queue in order on behalf of one server, starting at the first record that the server has not confirmed.
#[derive(Debug)]
pub struct Feed<T> {
    queue: Queue,
    server: String,
    source: Arc<Mutex<Source<T>>>,
    end: watch::Receiver<Position>,
    /// Position after the last record that was returned.
    position: Position,
    weigh: fn(&T) -> u64,
}

/// Reads the queue. Does blocking disk I/O.
#[derive(Debug)]
struct Source<T> {
    queue: Queue,
    server: String,
    reader: Reader,
    decode: fn(Bytes) -> Result<T>,
}

impl<T> Source<T> {
    /// Returns the next record, if there is one. `end` is an earlier result of [`Queue::end`].
    fn next_record(&mut self, end: Position) -> Result<Option<T>> {
        let payload = self.queue.read(&self.server, &mut self.reader, end)?;
        let record = payload.map(self.decode).transpose();
        record.map_err(|error| Error::corrupt("a damaged record of the queue is skipped").with_source(error))
    }
}

impl Queue {
    /// Creates the feed for `server`. `weigh` gives the weight of a record in the unit of [`crate::Portion`].
    pub fn feed<T: Send + 'static>(
        &self,
        server: &str,
        decode: fn(Bytes) -> Result<T>,
        weigh: fn(&T) -> u64,
    ) -> Feed<T> {
        let (reader, end) = self.server_reader(server);
        Feed::new(self.clone(), server, reader, end, decode, weigh)
    }
}

impl<T: Send + 'static> Feed<T> {
    pub(crate) fn new(
        queue: Queue,
        server: &str,
        reader: Reader,
        end: watch::Receiver<Position>,
        decode: fn(Bytes) -> Result<T>,
        weigh: fn(&T) -> u64,
    ) -> Self {
        let server = server.to_owned();
        let position = reader.position();
        let source = Source { queue: queue.clone(), server: server.clone(), reader, decode };
        Self { queue, server, source: Arc::new(Mutex::new(source)), end, position, weigh }
    }

    /// Waits for the next batch, which has at least one record. It returns once the batch weighs
    /// `portion.enough`, once `portion.wait` has passed since its first record, or after a read error. Errors
    /// are logged, and retried while the batch is empty.
    pub async fn next(&mut self, portion: Portion) -> Vec<T> {
        let mut records = Vec::new();
        let mut weight = 0;
        let mut due = None;
        loop {
            let end = *self.end.borrow_and_update();
            let (read, result) = self.read(portion.max.saturating_sub(weight).max(1), end).await;
            weight += read.iter().map(|record| weight_of(record, self.weigh)).sum::<u64>();
            records.extend(read);
            if let Err(error) = result {
                tracing::error!(%error, server = self.server, "cannot read the queued data for a server");
                sleep(DISK_PAUSE).await;
                if records.is_empty() {
                    continue;
                }
                return records;
            }
            if records.is_empty() {
                // The read may have skipped damaged records and the ends of segments, so confirm the new position.
                self.confirm();
                // This cannot fail, because the channel's sender lives as long as the queue.
                let _ = self.end.changed().await;
                continue;
            }
            if weight >= portion.enough {
                return records;
            }
            let due = *due.get_or_insert_with(|| Instant::now() + portion.wait);
            if timeout_at(due, self.end.changed()).await.is_err() {
                return records;
            }
        }
    }

    /// The next record if there is one. Does blocking disk I/O.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] when the disk fails, [`ErrorKind::Corrupt`] for a damaged record, which is skipped.
    pub fn next_record(&mut self) -> Result<Option<T>> {
        let mut source = self.source.lock();
        let record = source.next_record(self.queue.end());
        self.position = source.reader.position();
        record
    }

    /// Confirms that the server has received all records returned so far.
    pub fn confirm(&self) {
        self.queue.confirm(&self.server, self.position);
    }

    /// Reads the available records until their weight reaches `max`.
    async fn read(&mut self, max: u64, end: Position) -> (Vec<T>, Result<()>) {
        let source = self.source.clone();
        let weigh = self.weigh;
        let read = base::task::spawn_blocking_job("outbox_read", move || {
            let mut source = source.lock();
            let mut records = Vec::new();
            let mut weight = 0;
            let result = loop {
                match source.next_record(end) {
                    Ok(Some(record)) => {
                        weight += weight_of(&record, weigh);
                        records.push(record);
                        if weight >= max {
                            break Ok(());
                        }
                    }
                    Ok(None) => break Ok(()),
                    Err(error) if error.kind() == ErrorKind::Corrupt => {
                        tracing::error!(server = source.server, "{error}");
                    }
                    Err(error) => break Err(error),
                }
            };
            (records, result, source.reader.position())
        });
        match read.await {
            Ok((records, result, position)) => {
                self.position = position;
                (records, result)
            }
            Err(error) => {
                // Rewind, so that the next call reads the records of this call again.
                self.source.lock().reader.skip_to(self.position);
                (Vec::new(), Err(Error::bug("reading the queue panicked").with_source(error)))
            }
        }
    }
}

/// The weight of a record. It is at least 1, so that a portion of empty records is bounded as well.
fn weight_of<T>(record: &T, weigh: fn(&T) -> u64) -> u64 {
    weigh(record).max(1)
}
