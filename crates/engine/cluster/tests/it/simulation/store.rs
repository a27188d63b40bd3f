//! A store in memory that takes time, and the bucket behind it. A row is the text of a batch with one row.

use super::Broken;
use super::disk::Disk;
use super::world::Random;
use base::{Error, Result};
use bucket::Connection;
use bytes::Bytes;
use futures_util::stream;
use model::{
    Ack, Append, Batch, BatchBuilder, BoxFuture, Copies, Follow, FollowEvent, LogCopy, LogName, LogState,
    Operate, Peers, Recent, RecentLogs, RecentQuery, RecentRows, RecentSource, RecentStreams, RecordPosition,
    Replicate, RunStream, ScannedRows, Select, Selection, Signal, StreamQuery, StreamStats, Tenant,
    UNCONFIRMED_ENTRY,
};
use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;
use tokio::time::sleep;

/// Segment and number of a record.
pub type Position = (u64, u64);

/// Catalogue and blocks.
#[derive(Default)]
pub struct Bucket {
    log: Vec<Entry>,
    pub connection: Connection,
}

struct Entry {
    rows: BTreeSet<String>,
    /// Rows of this log up to this position are in blocks.
    covered: Option<(LogName, Position)>,
    /// Rows of exactly these records are in blocks.
    taken: BTreeSet<(LogName, Position)>,
}

impl Bucket {
    pub fn entries(&self) -> usize {
        self.log.len()
    }

    /// Rows in the blocks of the first `entries` entries.
    pub fn rows(&self, entries: usize) -> BTreeSet<String> {
        self.log.iter().take(entries).flat_map(|entry| entry.rows.iter().cloned()).collect()
    }

    fn is_stored(&self, entries: usize, log: LogName, position: Position) -> bool {
        let says = |entry: &Entry| {
            entry.covered.is_some_and(|(other, last)| other == log && position <= last)
                || entry.taken.contains(&(log, position))
        };
        self.log.iter().take(entries).any(says)
    }
}

pub fn text(batch: &Batch) -> String {
    let bodies =
        batch.streams().flat_map(|stream| stream.rows().map(|row| row.body.to_vec()).collect::<Vec<_>>());
    String::from_utf8(bodies.flatten().collect()).unwrap()
}

/// Store of one process.
pub struct Store {
    pub disk: Arc<Mutex<Disk>>,
    bucket: Arc<Mutex<Bucket>>,
    /// False after a kill. Then nothing has an effect.
    is_alive: Arc<AtomicBool>,
    pub replicate: OnceLock<Arc<dyn Replicate>>,
    pub peers: OnceLock<Arc<dyn Peers>>,
    random: Mutex<Random>,
    broken: Broken,
    heads: Mutex<Heads>,
    /// Shared from before a record is written until it is in the head.
    gate: tokio::sync::RwLock<()>,
    is_flushing: tokio::sync::Mutex<()>,
}

struct Heads {
    /// Earlier name of the WAL, with its records that were replayed, while they are in no block.
    replayed: Option<(LogName, BTreeSet<Position>)>,
    active: BTreeMap<Position, Batch>,
    frozen: BTreeMap<Position, Batch>,
    /// Records on their way to the head.
    arriving: BTreeSet<Position>,
    next: Position,
    /// Number of catalogue entries that the node has applied.
    applied: usize,
    /// Number of entries that it has learned from other nodes. They serve reads alone.
    learned: usize,
    /// False from a start without the bucket until that or the other nodes have reported the newest entry.
    is_confirmed: bool,
}

impl Heads {
    /// Notes that the bucket has `entries`, and no more.
    fn apply(&mut self, entries: usize) {
        (self.applied, self.is_confirmed) = (entries, true);
    }
}

/// Record on its way to the head. It arrives, or its append is given up.
struct Arrival<'a> {
    heads: &'a Mutex<Heads>,
    position: Position,
}

impl Drop for Arrival<'_> {
    fn drop(&mut self) {
        self.heads.lock().unwrap().arriving.remove(&self.position);
    }
}

impl Store {
    /// Starts a process on `disk`, which replays its log. `start` is another number for each process.
    pub fn start(
        disk: Arc<Mutex<Disk>>,
        bucket: Arc<Mutex<Bucket>>,
        is_alive: Arc<AtomicBool>,
        random: Random,
        broken: Broken,
        start: u64,
    ) -> Self {
        let heads = {
            let (mut disk, bucket) = (disk.lock().unwrap(), bucket.lock().unwrap());
            if bucket.connection == Connection::Works {
                disk.applied = bucket.entries();
            }
            let (log, applied) = (disk.log, disk.applied);
            if broken != Broken::PositionsAreReused {
                disk.segment += 1;
            }
            let replayed = (log, disk.records.keys().copied().collect::<BTreeSet<_>>());
            disk.records.retain(|at, _| !bucket.is_stored(applied, log, *at));
            let keeps_name = broken == Broken::LogKeepsName;
            if !keeps_name {
                disk.log = LogName(u128::from(start));
            }
            let replayed = (!keeps_name).then_some(replayed);
            let active = disk.records.clone();
            Heads {
                replayed,
                active,
                frozen: BTreeMap::new(),
                arriving: BTreeSet::new(),
                next: (disk.segment, 0),
                applied,
                learned: 0,
                is_confirmed: bucket.connection == Connection::Works,
            }
        };
        Self {
            disk,
            bucket,
            is_alive,
            replicate: OnceLock::new(),
            peers: OnceLock::new(),
            random: Mutex::new(random),
            broken,
            heads: Mutex::new(heads),
            gate: tokio::sync::RwLock::default(),
            is_flushing: tokio::sync::Mutex::default(),
        }
    }

    /// Lets up to `limit_ms` pass. Fails when the process was killed in the meantime.
    async fn work(&self, limit_ms: u64) -> Result<()> {
        let ms = self.random.lock().unwrap().below(limit_ms);
        sleep(Duration::from_millis(ms)).await;
        if self.is_alive.load(Ordering::Relaxed) {
            Ok(())
        } else {
            Err(Error::unavailable("the connection was closed"))
        }
    }

    /// Fails like a request to the bucket while that is unavailable.
    async fn reach_bucket(&self) -> Result<()> {
        let connection = self.bucket.lock().unwrap().connection;
        match connection {
            Connection::Works | Connection::RefusesDeletions => return Ok(()),
            Connection::Refuses => {}
            Connection::Hangs => sleep(Duration::from_secs(30)).await,
        }
        Err(Error::unavailable("the bucket does not answer"))
    }

    /// Number of the catalogue entries that reads of this process use.
    pub fn known_entries(&self) -> usize {
        let heads = self.heads.lock().unwrap();
        heads.applied.max(heads.learned)
    }

    /// Learns the catalogue up to `entry` from the bucket, or else from another node.
    pub async fn learn_entry(&self, entry: u64) -> Result<()> {
        if self.known_entries() as u64 >= entry {
            return Ok(());
        }
        if self.bucket.lock().unwrap().connection == Connection::Works {
            let mut heads = self.heads.lock().unwrap();
            heads.applied = heads.applied.max(entry as usize);
            return Ok(());
        }
        let outline = self.peers.get().unwrap().catalogue_outline(Signal::Line, entry).await;
        let outline = outline.ok_or_else(|| Error::unavailable("nobody has the catalogue"))?;
        let mut heads = self.heads.lock().unwrap();
        heads.learned = heads.learned.max(usize::from_le_bytes(outline[..].try_into().unwrap()));
        Ok(())
    }

    async fn store(&self, batch: Batch) -> Result<()> {
        self.work(5).await?;
        let gate = self.gate.read().await;
        let (log, position) = {
            let (mut disk, mut heads) = (self.disk.lock().unwrap(), self.heads.lock().unwrap());
            let position = heads.next;
            heads.next.1 += 1;
            disk.add_record(position, batch.clone());
            heads.arriving.insert(position);
            (disk.log, position)
        };
        let _arrival = Arrival { heads: &self.heads, position };
        let replicate = self.replicate.get().filter(|replicate| replicate.is_needed()).cloned();
        let copied = replicate.map(|replicate| {
            let (segment, sequence) = position;
            let copy = LogCopy { log, segment, sequence, batch: batch.bytes().clone() };
            tokio::spawn(async move { replicate.copy(copy).await })
        });
        // The sync.
        self.work(20).await?;
        self.heads.lock().unwrap().active.insert(position, batch);
        drop(gate);
        if let Some(copied) = copied
            && self.broken != Broken::CopiesAreNotAwaited
            && let Err(error) = copied.await.unwrap()
        {
            if !self.replicate.get().is_some_and(|replicate| replicate.accepts_blocks()) {
                return Err(error);
            }
            self.flush_rows().await?;
            let shared = self.peers.get().unwrap().share_entry(Signal::Line, self.known_entries() as u64);
            let _ = tokio::time::timeout(Duration::from_millis(500), shared).await;
        }
        self.work(1).await
    }

    /// Writes the rows that were replayed at the start to blocks.
    pub async fn write_replayed(&self) -> Result<()> {
        self.flush_rows().await?;
        let Some((log, records)) = self.heads.lock().unwrap().replayed.clone() else { return Ok(()) };
        self.work(50).await?;
        self.reach_bucket().await?;
        let taken = records.into_iter().map(|position| (log, position)).collect();
        self.bucket.lock().unwrap().log.push(Entry { rows: BTreeSet::new(), covered: None, taken });
        let (entries, mut heads) = (self.bucket.lock().unwrap().entries(), self.heads.lock().unwrap());
        heads.apply(entries);
        heads.replayed = None;
        Ok(())
    }

    /// Writes all rows in memory to a block.
    pub async fn flush_rows(&self) -> Result<()> {
        let _one = self.is_flushing.lock().await;
        {
            let _gate = self.gate.write().await;
            let mut heads = self.heads.lock().unwrap();
            // A flush that was given up has left rows.
            let active = std::mem::take(&mut heads.active);
            heads.frozen.extend(active);
        }
        let (rows, mut last) = {
            let heads = self.heads.lock().unwrap();
            let Some((last, _)) = heads.frozen.last_key_value() else { return Ok(()) };
            (heads.frozen.values().map(text).collect(), *last)
        };
        let truncate = || self.disk.lock().unwrap().records.retain(|position, _| *position > last);
        if self.broken == Broken::LogIsTruncatedFirst {
            truncate();
        }
        self.work(500).await?;
        self.reach_bucket().await?;
        if self.broken == Broken::FlushCoversLaterRows {
            last = self.heads.lock().unwrap().next;
        }
        {
            let (mut disk, mut bucket) = (self.disk.lock().unwrap(), self.bucket.lock().unwrap());
            bucket.log.push(Entry { rows, covered: Some((disk.log, last)), taken: BTreeSet::new() });
            disk.applied = bucket.entries();
            self.heads.lock().unwrap().apply(bucket.entries());
        }
        self.work(100).await?;
        self.disk.lock().unwrap().records.retain(|position, _| *position > last);
        self.heads.lock().unwrap().frozen.clear();
        Ok(())
    }

    /// Reads the catalogue, and drops copies of rows that are in blocks.
    pub fn refresh(&self) {
        let (mut disk, bucket) = (self.disk.lock().unwrap(), self.bucket.lock().unwrap());
        let entries = bucket.entries();
        self.heads.lock().unwrap().apply(entries);
        disk.applied = entries;
        disk.copies.retain(|(log, position), _| !bucket.is_stored(entries, *log, *position));
    }

    /// Rows of this node that may be in no block.
    pub fn own_rows(&self) -> BTreeSet<String> {
        let heads = self.heads.lock().unwrap();
        heads.active.values().chain(heads.frozen.values()).map(text).collect()
    }

    fn copied_rows(&self, logs: &[Arc<str>]) -> BTreeSet<String> {
        let (disk, bucket) = (self.disk.lock().unwrap(), self.bucket.lock().unwrap());
        let applied = self.heads.lock().unwrap().applied;
        let logs: Vec<LogName> = logs.iter().map(|name| name.parse().unwrap()).collect();
        let is_wanted = |(log, position): &(LogName, Position)| {
            logs.contains(log) && !bucket.is_stored(applied, *log, *position)
        };
        disk.copies.iter().filter(|(key, _)| is_wanted(key)).map(|(_, batch)| text(batch)).collect()
    }
}

impl Append for Store {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        Box::pin(async move { self.store(batch).await.map(|()| Ack::default()) })
    }
}

impl Recent for Store {
    fn logs(&self) -> RecentLogs {
        let (disk, heads) = (self.disk.lock().unwrap(), self.heads.lock().unwrap());
        let next = |log: &LogName| {
            disk.copies.range((LogName(log.0 + 1), (0, 0))..).next().map(|((log, _), _)| *log)
        };
        let copied = std::iter::successors(disk.copies.keys().next().map(|(log, _)| *log), next);
        RecentLogs {
            own: Some(disk.log.to_string().into()),
            copied: copied.map(|log| log.to_string().into()).collect(),
            copies_log: None,
            catalogue_entry: if heads.is_confirmed {
                heads.applied.max(heads.learned) as u64
            } else {
                UNCONFIRMED_ENTRY
            },
        }
    }

    fn log_state(&self) -> LogState {
        let (disk, heads) = (self.disk.lock().unwrap(), self.heads.lock().unwrap());
        let before = |(segment, sequence): Position| match sequence.checked_sub(1) {
            Some(sequence) => RecordPosition { segment, sequence },
            None => RecordPosition { segment: segment.saturating_sub(1), sequence: u64::MAX },
        };
        let last = before(heads.next);
        let first = heads.arriving.iter().chain(heads.frozen.keys()).chain(heads.active.keys()).min();
        LogState {
            name: Some(disk.log.to_string().into()),
            replayed: heads.replayed.as_ref().map(|(log, _)| log.to_string().into()),
            last,
            stored_to: first.map_or(last, |first| before(*first)),
        }
    }

    fn recent_rows(&self, query: RecentQuery) -> BoxFuture<'_, Result<RecentRows>> {
        Box::pin(async move {
            self.work(20).await?;
            let rows = match &query.source {
                RecentSource::Own => self.own_rows(),
                RecentSource::Copies(logs) => self.copied_rows(logs),
            };
            self.work(20).await?;
            let rows = batch(rows.iter().map(String::as_str));
            Ok(RecentRows { logs: self.logs(), rows, next: None, scanned: ScannedRows::default() })
        })
    }

    fn recent_streams(&self, _: StreamQuery, _: RecentSource) -> BoxFuture<'_, Result<RecentStreams>> {
        Box::pin(async move {
            self.work(20).await?;
            Ok(RecentStreams { logs: self.logs(), streams: Vec::new() })
        })
    }

    fn catch_up(&self, entry: u64, confirms: bool) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            self.work(20).await?;
            self.learn_entry(entry).await?;
            self.heads.lock().unwrap().is_confirmed |= confirms;
            Ok(())
        })
    }

    fn catalogue_outline(&self, entry: u64) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            self.work(20).await?;
            let known = Some(self.known_entries()).filter(|known| *known as u64 >= entry);
            let known = known.ok_or_else(|| Error::unavailable("this node lacks the entry"))?;
            Ok(Bytes::copy_from_slice(&known.to_le_bytes()))
        })
    }
}

impl Copies for Store {
    fn add_copy(&self, copy: Bytes) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            // Longer than the leader's own sync, so that a kill often comes between the two.
            self.work(60).await?;
            let copy = LogCopy::decode(copy)?;
            let (position, batch) = ((copy.segment, copy.sequence), Batch::decode(copy.batch)?);
            self.disk.lock().unwrap().add_copy((copy.log, position), batch);
            self.work(5).await
        })
    }

    fn write_copies(&self, log: Arc<str>) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let log: LogName = log.parse()?;
            self.reach_bucket().await?;
            self.refresh();
            let copies: BTreeMap<_, _> = {
                let disk = self.disk.lock().unwrap();
                let copies = disk.copies.iter().filter(|((other, _), _)| *other == log);
                copies.map(|(key, batch)| (*key, text(batch))).collect()
            };
            self.work(300).await?;
            self.reach_bucket().await?;
            if !copies.is_empty() {
                let rows = copies.values().cloned().collect();
                let entry = Entry { rows, covered: None, taken: copies.into_keys().collect() };
                self.bucket.lock().unwrap().log.push(entry);
            }
            self.refresh();
            Ok(())
        })
    }
}

impl Operate for Store {
    fn flush(&self, _: Option<Tenant>) -> BoxFuture<'_, Result<()>> {
        Box::pin(self.flush_rows())
    }

    fn refresh(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            self.work(20).await?;
            self.reach_bucket().await?;
            Store::refresh(self);
            Ok(())
        })
    }

    fn ready(&self) -> Result<()> {
        Ok(())
    }
}

// Queries of the simulation read rows by `Peers` and the bucket.
impl Select for Store {
    fn select(&self, _: Selection) -> RunStream {
        Box::pin(stream::empty())
    }

    fn streams(&self, _: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        Box::pin(std::future::ready(Ok(Vec::new())))
    }
}

impl Follow for Store {
    fn follow(&self, _: &Tenant) -> Pin<Box<dyn stream::Stream<Item = FollowEvent> + Send>> {
        Box::pin(stream::pending())
    }
}

/// A batch with a row for each text.
pub fn batch<'a>(texts: impl Iterator<Item = &'a str>) -> Batch {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
    let rows = texts.map(|text| model::RowRef {
        ts_ns: 1,
        body: text.as_bytes(),
        metadata: model::LabelsRef::EMPTY,
    });
    let rows: Vec<_> = rows.collect();
    if !rows.is_empty() {
        batch.add_rows(model::Labels::from_pairs([("app", "a")]).as_ref(), rows);
    }
    batch.build()
}
