//! The outbox, the agent's disk buffer, in which data waits for its servers.
//!
//! ```text
//! sources ─▶ Intake (bounded in bytes) ─▶ one record every 100 ms ─▶ write-ahead log ─▶ a reader for each server
//! ```
//!
//! A record has the lines of several sources and the positions up to which these were read. So after a crash both agree: no line is
//! lost, and none is read twice. Servers get records in order and confirm them; a segment is removed when all have confirmed it.

mod build;
pub mod detail;
mod level;
mod level_words;
mod outages;
mod positions;
pub mod record;
mod references;
mod shed;

pub use build::CLIENT_TENANT;
pub use record::{Content, Importance, Part, Protocol, Record, SignalRequest};
pub use references::{TraceReferences, reference_key};

use crate::entry::Entry;
use crate::metrics::OutboxMetrics;
use crate::route::Servers;
use ::outbox::{Feed, Position, Queue, QueueOptions};
use base::metrics::Registry;
use base::{Clock, Error, Result};
use bytes::Bytes;
use detail::Detail;
use outages::Outages;
use parking_lot::Mutex;
use positions::SavedPositions;
use shed::SegmentRanks;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};

/// Names of the outbox's files: the WAL, the read positions of sources, and the confirmed positions of
/// servers.
const LOG_DIRECTORY: &str = "wal";
const POSITIONS_FILE: &str = "positions.json";
const DELIVERED_FILE: &str = "delivered.json";
/// Largest segment.
const SEGMENT_BYTES_MAX: u64 = 16 << 20;
/// A full outbox has at least this many segments, so that data can be dropped from the old ones.
const SEGMENTS_MIN: u64 = 8;
/// Maximum bytes that wait in memory to be written. Beyond this limit, sources block.
const INTAKE_BYTES_MAX: usize = 8 << 20;
const INTAKE_DELIVERIES_MAX: usize = 1024;
/// A record is written when it has this much text, or after [`RECORD_WAIT`].
const RECORD_BYTES: usize = 1 << 20;
const RECORD_WAIT: Duration = Duration::from_millis(100);
/// Larger deliveries are written in several records.
const RECORD_BYTES_MAX: usize = 32 << 20;
/// Replaces [`RECORD_WAIT`] while a source waits for its record to be written, for example to acknowledge a push of spans.
const SHORT_RECORD_WAIT: Duration = Duration::from_millis(5);
/// Pause after a disk error, and between checks for room in a full outbox.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// A full outbox drops data until it has shrunk to this share of its maximum size.
const SHED_SHARE: f64 = 0.9;
/// Bytes by which the outbox may exceed its size while sources stop.
const OVERDRAFT_BYTES: u64 = 64 << 20;
/// Sources count as waiting for this long after the outbox last had no room, unless half of it is free.
const WAIT_REPORT_TIME: Duration = Duration::from_secs(30);

/// The warning in the log, the status and the report to servers.
const SOURCES_WAIT: &str = "the disk buffer is full, so sources wait; scrapes and UDP have a gap meanwhile";

/// Whether `folder` is the outbox of any agent. A new outbox has no `delivered.json` yet, only the file that
/// reserves space for it.
pub fn is_disk_buffer(folder: &Path) -> bool {
    let delivered = folder.join(DELIVERED_FILE);
    folder.join(LOG_DIRECTORY).is_dir()
        && (delivered.exists() || delivered.with_extension("reserve").exists())
}

/// The behaviour of a full outbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WhenFull {
    /// Sources wait, unless a failing server blocks a working one.
    Auto,
    Wait,
    Drop,
}

impl WhenFull {
    /// Parses the value of `disk_buffer.when_full`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an unknown value.
    pub fn parse(text: &str) -> Result<Self> {
        match text {
            "auto" => Ok(Self::Auto),
            "wait" => Ok(Self::Wait),
            "drop" => Ok(Self::Drop),
            _ => {
                Err(Error::invalid(format!("disk_buffer.when_full must be auto, wait or drop, not {text:?}")))
            }
        }
    }
}

/// Settings of an outbox.
#[derive(Clone, Debug)]
pub struct OutboxOptions {
    /// Directory of the WAL and of the positions.
    pub directory: PathBuf,
    /// Maximum size on the disk.
    pub bytes_max: u64,
    /// Whether sources wait at that size, or data is dropped.
    pub when_full: WhenFull,
    /// Registry for metrics.
    pub registry: Registry,
    /// Clock.
    pub clock: Clock,
}

/// Log lines and requests from a source, with the source's position after reading them.
#[derive(Debug, Default)]
pub struct Delivery {
    /// Lines after all stages.
    pub entries: Vec<Entry>,
    /// Metrics, traces, and logs in OTLP, each with its servers.
    pub requests: Vec<(SignalRequest, Servers)>,
    /// Spans for tail sampling steps, each with the index of its step in the graph. The graph takes them out
    /// before the rest is stored.
    pub undecided: Vec<(usize, SignalRequest)>,
    /// Importance of the source.
    pub importance: Importance,
    /// Pairs of a source's key and its position. An empty position deletes the key.
    pub positions: Vec<(String, String)>,
    /// Notified when everything is in the outbox.
    pub stored: Option<oneshot::Sender<()>>,
}

/// Takes deliveries for the outbox. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Intake {
    deliveries: mpsc::Sender<(Delivery, OwnedSemaphorePermit)>,
    room: Arc<Semaphore>,
}

impl Intake {
    /// Submits a delivery, waiting under backpressure. Returns `false` if the outbox's writer has stopped.
    pub async fn submit(&self, mut delivery: Delivery) -> bool {
        // No stage follows, so the extracted values are freed. The memory limit would not count them.
        delivery.entries.iter_mut().for_each(|entry| entry.extracted.clear());
        let bytes = delivery.text_bytes().clamp(1, INTAKE_BYTES_MAX);
        // `bytes` never exceeds the total number of permits, so this cannot wait forever.
        let Ok(permit) = self.room.clone().acquire_many_owned(bytes as u32).await else { return false };
        self.deliveries.send((delivery, permit)).await.is_ok()
    }

    /// Hands over a delivery and waits until it is in the outbox. Returns `false` when that is not certain.
    pub async fn store(&self, mut delivery: Delivery) -> bool {
        let (sender, stored) = oneshot::channel();
        delivery.stored = Some(sender);
        self.submit(delivery).await && stored.await.is_ok()
    }
}

impl Delivery {
    /// Requests for all servers that want them.
    pub fn of_requests(requests: Vec<SignalRequest>) -> Self {
        Self { requests: requests.into_iter().map(|request| (request, None)).collect(), ..Self::default() }
    }

    fn text_bytes(&self) -> usize {
        let lines: usize = self.entries.iter().map(Entry::bytes).sum();
        // Positions include the lines that stages hold.
        let positions: usize = self.positions.iter().map(|(_, position)| position.len()).sum();
        lines + positions + self.requests.iter().map(request_bytes).sum::<usize>()
    }

    /// Splits off the first lines or requests if the delivery has more than `bytes_max`. The positions stay with the remainder,
    /// because they point past its end.
    fn take_part(&mut self, bytes_max: usize) -> Option<Self> {
        let entries = take_first(&mut self.entries, bytes_max, Entry::bytes);
        let requests = if entries.is_empty() {
            take_first(&mut self.requests, bytes_max, request_bytes)
        } else {
            Vec::new()
        };
        let has_more = !entries.is_empty() || !requests.is_empty();
        has_more.then(|| Self { entries, requests, importance: self.importance, ..Self::default() })
    }
}

fn request_bytes((request, _): &(SignalRequest, Servers)) -> usize {
    request.body.len()
}

/// Removes and returns the leading items that fit into `bytes_max`, but at least one. Returns an empty list
/// if all items together fit.
fn take_first<T>(items: &mut Vec<T>, bytes_max: usize, bytes_of: impl Fn(&T) -> usize) -> Vec<T> {
    let mut bytes = 0;
    let end = items.iter().position(|item| {
        bytes += bytes_of(item);
        bytes > bytes_max
    });
    end.map_or_else(Vec::new, |end| items.drain(..end.max(1)).collect())
}

/// Reads the records of the outbox for one server.
pub type OutboxReader = Feed<Record>;

/// The outbox.
#[derive(Debug)]
pub struct Outbox {
    options: OutboxOptions,
    queue: Queue,
    metrics: OutboxMetrics,
    state: Mutex<State>,
    /// Protocols that at least one client sends.
    protocols: Mutex<Vec<Protocol>>,
    detail: OnceLock<Arc<Detail>>,
    references: Mutex<Weak<TraceReferences>>,
}

#[derive(Debug, Default)]
struct State {
    /// Positions of sources after the last record.
    positions: BTreeMap<String, String>,
    /// Segment of the last record.
    segment: u64,
    /// The saved positions cover all records before this segment.
    saved_segment: u64,
    /// For each segment from which lines were dropped, the lowest rank that remains in it.
    ranks: SegmentRanks,
    /// Lines and requests that were dropped since the start because the outbox was full.
    dropped_lines: u64,
    dropped_requests: u64,
    /// Names of the configured clients.
    clients: Vec<String>,
    outages: Outages,
    has_overdraft: bool,
    /// The last time that a record had to wait for room.
    waited_at: Option<Instant>,
}

impl Outbox {
    /// Opens the outbox and restores the positions of sources.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the directory cannot be used or another agent uses it; errors of the files in it.
    pub fn open(options: OutboxOptions) -> Result<(Arc<Self>, Intake)> {
        let directory = &options.directory;
        let queue = Queue::open(QueueOptions {
            directory: directory.join(LOG_DIRECTORY),
            positions_file: directory.join(DELIVERED_FILE),
            segment_bytes: (options.bytes_max / SEGMENTS_MIN).clamp(1 << 16, SEGMENT_BYTES_MAX),
            waiting_bytes: 2 * RECORD_BYTES as u32,
            // All segments are kept until the saved positions are loaded.
            kept_from: 0,
            name: "outbox",
            registry: options.registry.clone(),
        })?;
        let state = Mutex::new(State::load(&queue, &directory.join(POSITIONS_FILE))?);
        queue.keep_from(state.lock().saved_segment);
        let metrics = OutboxMetrics::new(&options.registry);
        let outbox = Arc::new(Self {
            options,
            queue,
            metrics,
            state,
            protocols: Mutex::default(),
            detail: OnceLock::new(),
            references: Mutex::default(),
        });
        let (deliveries, receiver) = mpsc::channel(INTAKE_DELIVERIES_MAX);
        base::task::spawn("outbox_writer", outbox.clone().write(receiver));
        Ok((outbox, Intake { deliveries, room: Arc::new(Semaphore::new(INTAKE_BYTES_MAX)) }))
    }

    /// Position of the source `key` after its last line in the outbox.
    pub fn position(&self, key: &str) -> Option<String> {
        self.state.lock().positions.get(key).cloned()
    }

    /// Positions of all sources whose keys begin with `prefix`.
    pub fn positions(&self, prefix: &str) -> BTreeMap<String, String> {
        let state = self.state.lock();
        let range = state.positions.range(prefix.to_owned()..);
        range
            .take_while(|(key, _)| key.starts_with(prefix))
            .map(|(key, at)| (key.clone(), at.clone()))
            .collect()
    }

    /// Keeps debug lines and unsampled spans in `detail` from now on. Only the first call counts.
    pub fn set_detail(&self, detail: Arc<Detail>) {
        self.detail.get_or_init(|| detail);
    }

    /// Returns the local store of debug logs and unsampled spans, if it is enabled.
    pub fn detail(&self) -> Option<&Arc<Detail>> {
        self.detail.get()
    }

    /// Returns the set of traces that new records refer to. Records are scanned for references only while the
    /// returned `Arc` is alive.
    pub fn watch_references(&self) -> Arc<TraceReferences> {
        let mut shared = self.references.lock();
        let references = shared.upgrade().unwrap_or_default();
        *shared = Arc::downgrade(&references);
        references
    }

    /// The agent's clock.
    pub fn clock(&self) -> &Clock {
        &self.options.clock
    }

    /// Directory of the outbox.
    pub fn directory(&self) -> &Path {
        &self.options.directory
    }

    /// Returns the metrics registry, which other WALs next to the outbox use too.
    pub fn registry(&self) -> &Registry {
        &self.options.registry
    }

    /// Size on the disk.
    pub fn bytes(&self) -> u64 {
        self.queue.bytes()
    }

    /// Describes the data that was dropped since the start because the outbox was full; `None` if there is none.
    pub fn losses(&self) -> Option<String> {
        let state = self.state.lock();
        let lines = state.dropped_lines;
        let requests = state.dropped_requests;
        (lines + requests > 0).then(|| {
            format!("the disk buffer was full; {lines} lines and {requests} requests were dropped since the agent started")
        })
    }

    /// Says that sources have recently had to wait for room; `None` if they have not, or if there is room again.
    pub fn warning(&self) -> Option<String> {
        let has_waited = self.state.lock().waited_at.is_some_and(|at| at.elapsed() < WAIT_REPORT_TIME);
        let has_room = self.bytes() < self.options.bytes_max / 2;
        (has_waited && !has_room).then(|| SOURCES_WAIT.to_owned())
    }

    /// Lets a full outbox grow a little further, or ends that. A source stops only when its last data is stored, so a reload
    /// would otherwise last as long as the outage of the server.
    pub fn set_overdraft(&self, has_overdraft: bool) {
        self.state.lock().has_overdraft = has_overdraft;
    }

    /// Updates the size gauge, which can change without a new record.
    pub fn update_metrics(&self) {
        self.metrics.set_bytes(self.bytes());
    }

    /// Bytes in the segments that the server `client` has not confirmed completely.
    pub fn waiting_bytes(&self, client: &str) -> u64 {
        self.queue.waiting_bytes(client)
    }

    /// Waits until all servers have confirmed everything, at most for `timeout`.
    pub async fn wait_until_sent(&self, timeout: Duration) {
        self.queue.wait_until_sent(timeout).await;
    }

    /// Renames the server `old` to `new`, unless that name is taken.
    pub fn rename_client(&self, old: &str, new: &str) {
        self.queue.rename_server(old, new);
    }

    /// Adds a server that gets none of the waiting records, as [`Queue::add_server`] does.
    pub fn add_client(&self, name: &str) {
        self.queue.add_server(name);
    }

    /// Sets the servers that get the outbox, as [`Queue::set_servers_with_grace`] does.
    pub fn set_clients(&self, names: &[String]) {
        self.queue.set_servers_with_grace(names);
        self.state.lock().clients = names.to_vec();
    }

    /// Notes whether the server of `client` has given a final answer to its latest request.
    pub fn note_attempt(&self, client: &str, sends_lines: bool, is_accepted: bool) {
        self.state.lock().outages.note_attempt(client, sends_lines, is_accepted);
    }

    /// Sets the protocols that at least one client sends.
    pub fn set_protocols(&self, protocols: Vec<Protocol>) {
        *self.protocols.lock() = protocols;
    }

    /// Whether any client sends requests of `protocol`. If none does, such requests would be dropped.
    pub fn is_sent(&self, protocol: Protocol) -> bool {
        self.protocols.lock().contains(&protocol)
    }

    /// Records for the server `client`, from the first that it has not confirmed.
    pub fn reader(&self, client: &str) -> OutboxReader {
        self.queue.feed(client, |payload| Record::decode(&payload), Record::content_bytes)
    }

    /// Saves all positions and closes the WAL.
    pub async fn close(&self) {
        self.queue.close().await;
        if let Some(detail) = self.detail() {
            detail.close().await;
        }
        self.metrics.set_bytes(0);
    }

    /// Batches deliveries into records and writes them, until all intakes are dropped. The permits are held
    /// until the batch is written, so that it still counts towards the memory limit.
    async fn write(self: Arc<Self>, mut deliveries: mpsc::Receiver<(Delivery, OwnedSemaphorePermit)>) {
        while let Some((first, permit)) = deliveries.recv().await {
            let mut bytes = first.text_bytes();
            let mut batch = vec![first];
            let mut permits = vec![permit];
            let begin = tokio::time::Instant::now();
            while bytes < RECORD_BYTES {
                let has_waiting = batch.iter().any(|delivery| delivery.stored.is_some());
                let deadline = begin + if has_waiting { SHORT_RECORD_WAIT } else { RECORD_WAIT };
                let Ok(Some((next, permit))) = tokio::time::timeout_at(deadline, deliveries.recv()).await
                else {
                    break;
                };
                bytes += next.text_bytes();
                batch.push(next);
                permits.push(permit);
            }
            let stored: Vec<_> = batch.iter_mut().filter_map(|delivery| delivery.stored.take()).collect();
            if self.append_all(batch).await {
                for stored in stored {
                    // Fails when the source has ended, which needs no notification.
                    let _ = stored.send(());
                }
            }
        }
    }

    /// Appends deliveries in as many records as they need. Returns `false` if some are lost.
    async fn append_all(&self, deliveries: Vec<Delivery>) -> bool {
        let mut next = Vec::new();
        let mut are_stored = true;
        for mut delivery in deliveries {
            while let Some(part) = delivery.take_part(RECORD_BYTES_MAX) {
                next.push(part);
                are_stored &= self.append(std::mem::take(&mut next)).await;
            }
            next.push(delivery);
        }
        self.append(next).await && are_stored
    }

    /// Appends a record with `deliveries`. Tries until the disk takes it. Returns `false` if it cannot be encoded.
    async fn append(&self, deliveries: Vec<Delivery>) -> bool {
        let (mut record, lines) = build::record(deliveries, self.options.clock.now_ns());
        let references = self.references.lock().upgrade();
        if let Some(references) = references {
            references.note(&record.parts);
        }
        // Debug lines are stored before the positions of their sources, so that a crash cannot lose them.
        if let Some(detail) = self.detail() {
            detail.take_debug_lines(&mut record).await;
        }
        let payload = match record.encode() {
            Ok(payload) => payload,
            Err(error) => {
                tracing::error!(%error, "lines are lost");
                return false;
            }
        };
        let mut is_reported = false;
        loop {
            let appended = match self.make_room().await {
                Ok(()) => self.queue.append(payload.clone()).await,
                Err(error) => Err(error),
            };
            match appended {
                Ok(position) => {
                    self.note_record(position, &payload);
                    self.metrics.lines.add(lines as f64);
                    return true;
                }
                Err(error) => {
                    self.queue.forget_removed();
                    // The segment that filled the disk is closed by now. Saving the positions allows its removal once all servers
                    // have confirmed it.
                    self.save_positions_before(self.queue.end().segment);
                    if !std::mem::replace(&mut is_reported, true) {
                        tracing::warn!(%error, "the disk buffer cannot be written; sources wait");
                    }
                    tokio::time::sleep(RETRY_PAUSE).await;
                }
            }
        }
    }

    fn note_record(&self, position: Position, payload: &Bytes) {
        self.save_positions_before(position.segment);
        let mut state = self.state.lock();
        state.segment = position.segment;
        state.apply(Record::decode_positions(payload).unwrap_or_default());
    }

    /// Saves the positions of sources, so that the segments before `segment` can be removed.
    ///
    /// Does nothing if the last record is in `segment`, which may not be synced yet. After a power failure,
    /// the saved positions would then point past lines that were lost.
    fn save_positions_before(&self, segment: u64) {
        let mut state = self.state.lock();
        if segment <= state.segment.max(state.saved_segment) {
            return;
        }
        let path = self.options.directory.join(POSITIONS_FILE);
        let saved = SavedPositions::new(segment, state.positions.clone()).encode();
        match saved.and_then(|text| self.queue.replace_file(&path, &text)) {
            Ok(()) => {
                state.saved_segment = segment;
                self.queue.keep_from(segment);
            }
            Err(error) => tracing::warn!(%error, "cannot save positions; old segments stay"),
        }
    }

    /// Whether a full outbox drops data at the time `now`.
    pub fn may_drop(&self, now: Instant) -> bool {
        if self.options.when_full != WhenFull::Auto {
            return self.options.when_full == WhenFull::Drop;
        }
        let fills_outbox = |client: &str| self.waiting_bytes(client) > self.options.bytes_max / 2;
        let state = self.state.lock();
        state.outages.block_working_server(&state.clients, fills_outbox, now)
    }

    fn note_waiting(&self) {
        if self.warning().is_none() {
            tracing::warn!("{SOURCES_WAIT}");
        }
        self.state.lock().waited_at = Some(Instant::now());
    }

    /// Returns when the outbox has room. If it is full, waits for servers to confirm records, or drops data if it may.
    async fn make_room(&self) -> Result<()> {
        let mut confirmed = self.queue.watch_confirmed();
        while self.bytes() > self.options.bytes_max {
            self.queue.forget_removed();
            self.queue.remove_confirmed().await?;
            if self.bytes() <= self.options.bytes_max {
                return Ok(());
            }
            if !self.may_drop(Instant::now()) {
                let has_overdraft = self.state.lock().has_overdraft;
                if has_overdraft && self.bytes().saturating_sub(self.options.bytes_max) <= OVERDRAFT_BYTES {
                    return Ok(());
                }
                self.note_waiting();
                let _ = tokio::time::timeout(RETRY_PAUSE, confirmed.changed()).await;
                continue;
            }
            let (mut ranks, saved_segment) = {
                let mut state = self.state.lock();
                (std::mem::take(&mut state.ranks), state.saved_segment)
            };
            let queue = self.queue.clone();
            let target = (self.options.bytes_max as f64 * SHED_SHARE) as u64;
            let shed = base::task::spawn_blocking_job("outbox_shed", move || {
                let removed = ranks.shed(&queue, target, saved_segment);
                (ranks, removed)
            });
            let (returned, removed) =
                shed.await.map_err(|error| Error::bug("dropping lines panicked").with_source(error))?;
            self.state.lock().ranks = returned;
            let removed = removed?;
            for ((importance, class), lines) in &removed.lines {
                let importance = format!("{importance:?}").to_lowercase();
                self.metrics.count_dropped(&importance, class.name(), *lines);
            }
            let lines = removed.lines.values().sum::<u64>();
            let requests = removed.requests;
            if lines + requests == 0 {
                return Ok(());
            }
            self.metrics.dropped_requests.add(requests as f64);
            self.state.lock().dropped_lines += lines;
            self.state.lock().dropped_requests += requests;
            tracing::warn!(
                lines,
                requests,
                "the disk buffer is full; the oldest of the least important data were dropped"
            );
        }
        Ok(())
    }
}

impl State {
    /// Positions of sources in the file at `path`, and in the records that came later.
    fn load(queue: &Queue, path: &Path) -> Result<Self> {
        let SavedPositions { before_segment, positions, .. } = SavedPositions::load(path)?;
        // A saved segment beyond the end means that the WAL was recreated, and a new WAL starts again at the first segment.
        let saved_segment = if before_segment > queue.end().segment { 0 } else { before_segment };
        let mut state = Self { positions, saved_segment, ..Self::default() };
        let mut reader = queue.reader(Position { segment: saved_segment, sequence: 0 });
        while let Some(record) = reader.next_record()? {
            state.apply(Record::decode_positions(&record.payload)?);
            state.segment = record.position.segment;
        }
        Ok(state)
    }

    fn apply(&mut self, positions: Vec<(String, String)>) {
        for (key, position) in positions {
            if position.is_empty() {
                self.positions.remove(&key);
            } else {
                self.positions.insert(key, position);
            }
        }
    }
}

#[cfg(test)]
mod tests;
