//! Traits by which the nodes of a cluster read each other's rows that are in no block yet.

use crate::batch::Batch;
use crate::completeness::Completeness;
use crate::filter::Predicate;
use crate::matcher::Matcher;
use crate::select::{BoxFuture, Direction, Run, RunStats, Selection, StreamQuery};
use crate::signal::Signal;
use crate::stream::Stream;
use crate::tenant::Tenant;
use crate::time::TimeRange;
use base::{Error, Result};
use bytes::Bytes;
use std::sync::Arc;

/// The [`RecentLogs::catalogue_entry`] of a node that started without the bucket, and may therefore have forgotten entries that
/// it had applied.
pub const UNCONFIRMED_ENTRY: u64 = u64::MAX;

/// Rows of one node that are in no block yet.
pub trait Recent: Send + Sync {
    /// Returns the write-ahead logs whose rows this node can return.
    fn logs(&self) -> RecentLogs;

    /// Returns how much of this node's own log is in blocks.
    fn log_state(&self) -> LogState;

    /// Returns the rows that match `query` in its read direction, up to the query's row and byte limits.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the node is not ready.
    fn recent_rows(&self, query: RecentQuery) -> BoxFuture<'_, Result<RecentRows>>;

    /// Returns statistics of the streams that match `query`. They cover the same rows as
    /// [`Recent::recent_rows`].
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the node is not ready.
    fn recent_streams(
        &self,
        query: StreamQuery,
        source: RecentSource,
    ) -> BoxFuture<'_, Result<RecentStreams>>;

    /// Updates this node's catalogue up to `entry`, from the bucket or from other nodes. `confirms` means that no other ingester
    /// has reported a newer entry; this node then stops reporting [`UNCONFIRMED_ENTRY`].
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when nobody has the entry, or the node is not ready.
    fn catch_up(&self, entry: u64, confirms: bool) -> BoxFuture<'_, Result<()>>;

    /// Returns an outline of the catalogue, which lists its newest blocks as of `entry` or a later entry, for a node that cannot
    /// reach the bucket.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when this node does not know the entry.
    fn catalogue_outline(&self, entry: u64) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(std::future::ready(Err(Error::unavailable(format!("no catalogue with entry {entry}")))))
    }

    /// Latest timestamp that a row of the tenant can have if it was received no later than `received_ns`.
    fn latest_row_ns(&self, _tenant: &Tenant, _received_ns: i64) -> i64 {
        i64::MAX
    }
}

/// Rows of all other nodes that are in no block yet.
pub trait Peers: Send + Sync {
    /// Starts to read rows. Returns `None` if there is no other node, so that a query costs nothing more.
    ///
    /// `local` is the store of this node. It is queried only for its copies of other nodes' rows, because the
    /// caller reads this node's own rows itself. `completeness` receives the names of the nodes whose rows
    /// are missing because they do not respond.
    ///
    /// # Errors
    /// The error of [`Completeness::report_missing`].
    fn read(
        &self,
        local: Arc<dyn Recent>,
        query: RecentQuery,
        completeness: Completeness,
    ) -> Result<Option<Box<dyn PeerReader>>>;

    /// Number of nodes that evaluate queries, this one included.
    fn queriers(&self) -> usize;

    /// Delegates counting the rows in blocks and heads to another node. Returns `None` if this node should
    /// count them itself. The same time range of a tenant always goes to the same node, so that the blocks
    /// are in that node's cache.
    ///
    /// The selection must have a time grid and need no bodies.
    fn count(&self, selection: &Selection) -> Option<BoxFuture<'static, Result<Vec<Run>>>>;

    /// Returns statistics of the streams of all other nodes. `local` is as in [`Peers::read`].
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] when a node does not understand the query.
    fn streams(&self, local: Arc<dyn Recent>, query: StreamQuery) -> BoxFuture<'_, Result<PeerStreams>>;

    /// Sends the catalogue up to `entry` to as many other ingesters as would hold copies of a row. Call it before the entry
    /// becomes the only way to find rows. Returns false if too few of the available ingesters have received it.
    fn share_entry(&self, signal: Signal, entry: u64) -> BoxFuture<'_, bool>;

    /// Returns the [`Recent::catalogue_outline`] of any other node that has one.
    fn catalogue_outline(&self, signal: Signal, entry: u64) -> BoxFuture<'_, Option<Bytes>>;
}

/// Reads rows of other nodes part by part, in the read direction of its query.
pub trait PeerReader: Send {
    /// Reads the next part.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] and [`base::ErrorKind::Limit`] from other nodes. A node that does not
    /// respond causes an error only if [`Completeness::report_missing`] returns one.
    fn read(&mut self) -> BoxFuture<'_, Result<PeerRows>>;
}

/// Request for rows that are in no block yet.
#[derive(Clone, Debug, PartialEq)]
pub struct RecentQuery {
    /// Tenant whose rows are read.
    pub tenant: Tenant,
    /// Logs, metrics or traces.
    pub signal: Signal,
    /// Time range of the rows.
    pub range: TimeRange,
    /// Conditions on stream labels; all must match.
    pub matchers: Vec<Matcher>,
    /// Conditions on rows; all must match.
    pub predicates: Vec<Predicate>,
    /// Order in which rows are wanted.
    pub direction: Direction,
    /// Number of rows after which the node may stop.
    pub row_limit: Option<usize>,
    /// Return a hash instead of each body. The caller only counts rows, and needs the hash to detect
    /// duplicates.
    pub hashes_bodies: bool,
    /// The node may stop after this many bytes of rows. If possible, it still returns all rows that have the
    /// same timestamp as the last one.
    pub bytes_enough: u64,
    /// First position to return; `None` at the start.
    pub from: Option<RecentPosition>,
    /// Selects the node's own rows or its copies of other nodes' rows.
    pub source: RecentSource,
}

/// Selects which of a node's rows a query reads.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum RecentSource {
    /// Rows that the node ingested itself and has not flushed to blocks yet.
    #[default]
    Own,
    /// Copies of rows from the write-ahead logs with these names, which belong to other nodes.
    Copies(Vec<Arc<str>>),
}

/// Position in the order in which recent rows are read: by time, then by the fingerprint of the stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecentPosition {
    /// Time of the row in Unix nanoseconds.
    pub ts_ns: i64,
    /// Fingerprint of its stream.
    pub fingerprint: u64,
}

/// Write-ahead logs whose rows a node can return.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecentLogs {
    /// Log that the node writes; `None` while it is not ready.
    pub own: Option<Arc<str>>,
    /// Other nodes' write-ahead logs from which it holds copied rows that are not in a block yet.
    pub copied: Vec<Arc<str>>,
    /// Name of the log that holds these copies; `None` if the node never had any. A new name means that earlier copies are lost.
    pub copies_log: Option<Arc<str>>,
    /// Number of the newest catalogue entry that the node has applied. A node applies an entry before it drops that entry's rows
    /// from memory, so rows that a response lacks are in the blocks of this entry or an earlier one. May be
    /// [`UNCONFIRMED_ENTRY`].
    pub catalogue_entry: u64,
}

/// Whether a query must read catalogue entries that are newer than the entries that the ingesters have
/// reported.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum NewerEntries {
    /// All ingesters have reported their entries.
    #[default]
    Unneeded,
    /// Some ingesters have not reported, but enough of them have, so the required entries are known. The
    /// newest entry is still read if the bucket responds, because an ingester that is cut off from all others
    /// acknowledges rows by flushing them to blocks.
    Optional,
    /// Too many ingesters have not reported. Rows may be missing unless the newest entry is read from the bucket.
    Required,
}

/// State of the write-ahead log of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogState {
    /// Name of the log; `None` while the node is not ready.
    pub name: Option<Arc<str>>,
    /// Name that the WAL had before the last start. It is set until all rows that were replayed at that start are in blocks.
    pub replayed: Option<Arc<str>>,
    /// Position of the newest record.
    pub last: RecordPosition,
    /// The rows of all records up to this position are in blocks.
    pub stored_to: RecordPosition,
}

impl LogState {
    /// Whether all rows are in blocks.
    pub fn is_stored(&self) -> bool {
        self.replayed.is_none() && self.last <= self.stored_to
    }
}

/// Position of a record in a write-ahead log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct RecordPosition {
    /// Number of the segment.
    pub segment: u64,
    /// Number of the record in its segment.
    pub sequence: u64,
}

/// Recent rows of one node.
#[derive(Clone, Debug)]
pub struct RecentRows {
    /// State of the node after the rows were read.
    pub logs: RecentLogs,
    /// Rows without duplicates.
    pub rows: Batch,
    /// Position at which to continue reading; `None` if the response is complete.
    pub next: Option<RecentPosition>,
    /// Rows and bytes that were scanned for this response.
    pub scanned: ScannedRows,
}

/// Amount of data that a node scanned to answer a query.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ScannedRows {
    /// Number of rows.
    pub rows: u64,
    /// Bytes of bodies and metadata.
    pub bytes: u64,
    /// The part of `bytes` that is metadata.
    pub metadata_bytes: u64,
}

impl std::ops::AddAssign for ScannedRows {
    fn add_assign(&mut self, other: Self) {
        self.rows += other.rows;
        self.bytes += other.bytes;
        self.metadata_bytes += other.metadata_bytes;
    }
}

/// Statistics of the streams in the recent rows of one node.
#[derive(Clone, Debug, Default)]
pub struct RecentStreams {
    /// State of the node after the streams were read.
    pub logs: RecentLogs,
    /// Streams with their runs.
    pub streams: Vec<(Arc<Stream>, Vec<RunStats>)>,
}

/// Part of the recent rows of other nodes.
#[derive(Clone, Debug, Default)]
pub struct PeerRows {
    /// Rows, possibly with duplicates.
    pub batches: Vec<Batch>,
    /// Number of a catalogue entry. Up to `end_ns`, any row that is missing from `batches` is in the blocks
    /// of this entry or an earlier one.
    pub catalogue_entry: u64,
    /// Whether rows may also be in entries after `catalogue_entry`.
    pub newer_entries: NewerEntries,
    /// Timestamp at which this part stops. All rows before it in the read direction were returned, but rows
    /// with exactly this timestamp may be missing. `None` if all rows were returned.
    pub end_ns: Option<i64>,
    /// Cost of this part on all nodes.
    pub scanned: ScannedRows,
}

/// Statistics of the streams in the recent rows of other nodes.
#[derive(Clone, Debug, Default)]
pub struct PeerStreams {
    /// Streams with their runs. A stream may come several times.
    pub streams: Vec<(Arc<Stream>, Vec<RunStats>)>,
    /// Number of a catalogue entry. Rows that are in no run are in the blocks of this entry or an earlier one.
    pub catalogue_entry: u64,
    /// Whether rows may also be in entries after `catalogue_entry`.
    pub newer_entries: NewerEntries,
}
