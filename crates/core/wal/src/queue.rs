//! Queue of records for the writer thread, bounded in bytes and first in, first out.

use crate::commit_delay::{CommitDelay, DELAY};
use crate::segment::Position;
use base::{Error, Result};
use bytes::Bytes;
use parking_lot::{Condvar, Mutex, MutexGuard};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

/// Maximum payload bytes of records that are written together; a longer record is written alone. This bounds
/// how far a segment grows beyond its size and how long the first record of a group waits for the last one.
const GROUP_MAX_BYTES: usize = 8 << 20;

/// Once the queued records total this many bytes, they are synced without waiting for more.
const SMALL_GROUP_BYTES: usize = 128 << 10;

/// Bytes charged for each queued record in addition to its payload, so that the number of empty records is bounded as well.
const RECORD_OVERHEAD_BYTES: usize = 256;

/// Sends the result of a request to its caller.
pub type Reply = oneshot::Sender<Result<Position>>;

/// Reports the position of a record as soon as it is written, which may be before it is synced.
pub type PositionReply = oneshot::Sender<Position>;

/// Record that waits to be written.
#[derive(Debug)]
pub struct PendingRecord {
    /// Bytes to write.
    pub payload: Bytes,
    pub payload_checksum: u64,
    /// Receives the position of the record, or the error.
    pub reply: Reply,
    /// Receives the position before the record is synced.
    pub written: Option<PositionReply>,
    /// Space of the record in the queue, released when the record is dropped.
    _permit: OwnedSemaphorePermit,
}

/// Next task of the writer thread.
#[derive(Debug)]
pub enum WriterTask {
    /// Write these records together.
    Write(Vec<PendingRecord>),
    /// Close the current segment and reply with the first position of the next one.
    Rotate(Reply),
    /// Sync the acknowledged records: the sync deadline passed before another request arrived.
    Sync,
    /// The queue is closed and empty.
    Closed,
}

#[derive(Debug)]
enum Request {
    Append(PendingRecord),
    Rotate(Reply),
}

#[derive(Debug, Default)]
struct State {
    requests: VecDeque<Request>,
    is_closed: bool,
    /// The commit delay, if it is enabled, and the time at which the writer took the last group.
    commit_delay: Option<(CommitDelay, Instant)>,
    /// Total size of the queued requests while the writer waits for more. New requests then wake it only at [`SMALL_GROUP_BYTES`].
    gathered_bytes: Option<usize>,
}

impl Request {
    /// Bytes that the request counts towards [`SMALL_GROUP_BYTES`]. A rotation counts as the full amount, so that it never waits.
    fn group_bytes(&self) -> usize {
        match self {
            Self::Append(record) => record.payload.len() + RECORD_OVERHEAD_BYTES,
            Self::Rotate(_) => SMALL_GROUP_BYTES,
        }
    }
}

/// Queue between the callers of a log and its writer thread.
#[derive(Debug)]
pub struct Queue {
    state: Mutex<State>,
    arrived: Condvar,
    free_bytes: Arc<Semaphore>,
    capacity_bytes: u32,
}

impl Queue {
    /// Creates a queue for `capacity_bytes` of records. A record that is longer than this fills the queue
    /// alone.
    pub fn new(capacity_bytes: u32) -> Self {
        let free_bytes = Arc::new(Semaphore::new(capacity_bytes as usize));
        Self { state: Mutex::default(), arrived: Condvar::new(), free_bytes, capacity_bytes }
    }

    /// Adds a record. Waits until there is space for it.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the queue is closed.
    pub async fn append(
        &self,
        payload: Bytes,
        payload_checksum: u64,
        reply: Reply,
        written: Option<PositionReply>,
    ) -> Result<()> {
        let cost = u32::try_from(payload.len().saturating_add(RECORD_OVERHEAD_BYTES)).unwrap_or(u32::MAX);
        let permit = Arc::clone(&self.free_bytes).acquire_many_owned(cost.min(self.capacity_bytes)).await;
        let permit = permit.map_err(|_| closed_error())?;
        self.push(Request::Append(PendingRecord {
            payload,
            payload_checksum,
            reply,
            written,
            _permit: permit,
        }))
    }

    /// Adds a request to start a new segment.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the queue is closed.
    pub fn rotate(&self, reply: Reply) -> Result<()> {
        self.push(Request::Rotate(reply))
    }

    fn push(&self, request: Request) -> Result<()> {
        let mut state = self.state.lock();
        if state.is_closed {
            return Err(closed_error());
        }
        state.gathered_bytes = state.gathered_bytes.map(|bytes| bytes + request.group_bytes());
        state.requests.push_back(request);
        let wakes = state.gathered_bytes.is_none_or(|bytes| bytes >= SMALL_GROUP_BYTES);
        drop(state);
        if wakes {
            self.arrived.notify_one();
        }
        Ok(())
    }

    /// See [`crate::Wal::share_syncs`].
    pub fn enable_commit_delay(&self) {
        self.state.lock().commit_delay = Some((CommitDelay::default(), Instant::now()));
    }

    /// Waits for more records if the commit delay calls for it. `idle` is how long the writer was idle before the queued records arrived.
    fn gather(&self, state: &mut MutexGuard<'_, State>, idle: Duration) {
        let mut has_waited = false;
        if state.commit_delay.as_ref().is_some_and(|(delay, _)| delay.should_wait(idle)) {
            state.gathered_bytes = Some(state.requests.iter().map(Request::group_bytes).sum());
            let is_small =
                |state: &mut State| !state.is_closed && state.gathered_bytes < Some(SMALL_GROUP_BYTES);
            has_waited = self.arrived.wait_while_for(state, is_small, DELAY).timed_out();
            state.gathered_bytes = None;
        }
        let count = state.requests.len();
        if let Some((delay, taken)) = &mut state.commit_delay {
            let now = Instant::now();
            delay.note_group(count, now - std::mem::replace(taken, now), has_waited);
        }
    }

    /// Waits for the next request, at most until `sync_due`.
    pub fn next_task(&self, sync_due: Option<Instant>) -> WriterTask {
        let mut state = self.state.lock();
        let idle_since = state.requests.is_empty().then(Instant::now);
        while state.requests.is_empty() {
            if state.is_closed {
                return WriterTask::Closed;
            }
            match sync_due {
                None => self.arrived.wait(&mut state),
                Some(sync_due) => {
                    if self.arrived.wait_until(&mut state, sync_due).timed_out() && state.requests.is_empty()
                    {
                        return WriterTask::Sync;
                    }
                }
            }
        }
        self.gather(&mut state, idle_since.map_or(Duration::ZERO, |since| since.elapsed()));
        let mut group = Vec::new();
        let mut bytes = 0;
        while let Some(request) = state.requests.pop_front() {
            match request {
                Request::Rotate(reply) if group.is_empty() => return WriterTask::Rotate(reply),
                Request::Append(record)
                    if group.is_empty() || bytes + record.payload.len() <= GROUP_MAX_BYTES =>
                {
                    bytes += record.payload.len();
                    group.push(record);
                }
                later => {
                    state.requests.push_front(later);
                    break;
                }
            }
        }
        WriterTask::Write(group)
    }

    /// Rejects new requests. Queued requests are still processed.
    pub fn close(&self) {
        self.state.lock().is_closed = true;
        self.free_bytes.close();
        self.arrived.notify_one();
    }

    /// Rejects new requests and drops the queued ones, so their callers learn that the writer has stopped.
    pub fn close_and_clear(&self) {
        self.close();
        self.state.lock().requests.clear();
    }
}

fn closed_error() -> Error {
    Error::unavailable("the write-ahead log is closed")
}
