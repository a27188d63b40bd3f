//! Reads the unflushed rows of other nodes.
//!
//! ```text
//! query ─▶ ask every other ingester for its own rows ─▶ ask for copies of logs that nobody answered for ─▶ rows
//!                  └─ each tells: its log, logs that it has copies of, newest catalogue entry
//! ```
//!
//! Every ingester is queried, not only those that lead the streams now. So it does not matter where a row was
//! written, and a moving ring hides nothing.
//!
//! **Order.** An ingester reads its rows first, and then reports the newest catalogue entry that it has
//! applied. After all responses, the caller reads the catalogue up to the newest reported entry. So a row
//! that was flushed meanwhile is found in its block, perhaps also in a response; equal rows are deduplicated.
//!
//! **Completeness.** An acknowledged row is in the WALs of a quorum of ingesters. So nothing is missing while
//! fewer nodes than a quorum fail to respond; otherwise the query gets a warning with their names. The same
//! holds for catalogue entries (`entries`).

mod block_caches;
mod copied_streams;
mod count;
mod entries;
mod follow;
mod message;
mod others;
mod peer_query;
mod reader;
mod service;

pub use block_caches::share_block_caches;
pub use count::{COUNT, CountService};
pub use entries::{CATCH_UP, CatchUpService, OUTLINE, OutlineService};
pub use follow::{FOLLOW, FollowAll, FollowService};
pub use message::decode_untrusted;
pub use service::{LogsService, RecentService, StreamsService};

use crate::disk_list::DiskList;
use crate::lost_rows::LostRows;
use crate::members::Members;
use crate::suspects::Suspects;
use crate::transport::{Request, Transport};
use crate::view::ViewReceiver;
use base::{Pool, Result};
use bytes::Bytes;
use entries::SharedEntry;
use futures_util::future::{Either, join_all, select};
use model::{
    BoxFuture, Completeness, Follow, NewerEntries, PeerReader, PeerStreams, Peers, PerSignal, Recent,
    RecentQuery, Run, Selection, Signal, StreamQuery, TimeRange, UNCONFIRMED_ENTRY,
};
use parking_lot::Mutex;
use peer_query::PeerQuery;
use reader::Reader;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;

/// Name of the operation that reads recent rows.
pub const RECENT: &str = "recent";
/// Name of the operation that reads statistics of streams in recent rows.
pub const STREAMS: &str = "streams";

/// Name of the operation that lists the write-ahead logs whose rows a node can serve.
pub const LOGS: &str = "logs";

/// Timeout for an ingester's response. After it, the copies of its rows are requested from other nodes, if
/// there are any.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// Time that a request may go unanswered before its node is probed.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// Reads the recent rows of the other ingesters. Clones share their state.
#[derive(Clone)]
pub struct Gatherer(pub(crate) Arc<Network>);

/// The transport to the other nodes, and this node's knowledge about them.
pub struct Network {
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) view: ViewReceiver,
    members: Members,
    disks: Arc<DiskList>,
    suspects: Suspects,
    /// Number of logs that each row is written to.
    pub(crate) copies: usize,
    pool: Pool,
    shared_entries: Mutex<PerSignal<SharedEntry>>,
}

impl Network {
    /// Sends a request whose answer may take long, and probes the node with a small request meanwhile. If the node hangs, the
    /// rows must soon be read from other nodes. If it only has much to read, waiting costs less than reading the same rows
    /// again elsewhere.
    ///
    /// # Errors
    /// The errors of [`Transport::send`].
    async fn send(&self, address: &str, request: Request) -> Result<Bytes> {
        let mut answer = self.transport.send(address, request);
        loop {
            if let Ok(answer) = timeout(PROBE_INTERVAL, &mut answer).await {
                return answer;
            }
            let probe = Request { operation: LOGS, body: Bytes::new(), timeout: PROBE_TIMEOUT };
            match select(answer, self.transport.send(address, probe)).await {
                Either::Left((answer, _)) => return answer,
                Either::Right((Ok(_), unfinished)) => answer = unfinished,
                Either::Right((Err(error), _)) => return Err(error),
            }
        }
    }
}

impl Gatherer {
    /// Reads from the ingesters among `members`. `copies` is the number of logs that each row is written to
    /// (`common.replication_factor`).
    pub fn new(
        transport: Arc<dyn Transport>,
        members: Members,
        disks: Arc<DiskList>,
        suspects: Suspects,
        copies: usize,
        pool: Pool,
    ) -> Self {
        let shared_entries = Mutex::new(PerSignal::new(|_| SharedEntry::default()));
        Self(Arc::new(Network {
            transport,
            view: members.watch(),
            members,
            disks,
            suspects,
            copies,
            pool,
            shared_entries,
        }))
    }

    /// Follows `local`, this node's store for `signal`, together with the stores on all other ingesters.
    pub fn follow_all(&self, signal: Signal, local: Arc<dyn Follow>) -> FollowAll {
        FollowAll { local, network: self.0.clone(), signal }
    }

    /// Starts a query for the rows in `range`. Returns `None` if there is no other node to ask and this node
    /// holds no copies of other logs.
    fn peer_query(
        &self,
        local: Arc<dyn Recent>,
        range: TimeRange,
        completeness: &Completeness,
    ) -> Result<Option<PeerQuery>> {
        let view = self.0.view.borrow().clone();
        let has_others = self.0.transport.has_others();
        if !has_others
            && let Some(warning) = LostRows::of(&view).and_then(|lost| lost.warning(range.start_ns))
        {
            completeness.report_missing(warning)?;
        }
        let is_only_writer = !has_others || view.is_alone() && !view.may_have_unseen_writers();
        let is_alone = is_only_writer && local.logs().copied.is_empty();
        Ok((!is_alone).then(|| PeerQuery::new(self.0.clone(), local, view)))
    }
}

impl Peers for Gatherer {
    fn read(
        &self,
        local: Arc<dyn Recent>,
        query: RecentQuery,
        completeness: Completeness,
    ) -> Result<Option<Box<dyn PeerReader>>> {
        let Some(peer_query) = self.peer_query(local, query.range, &completeness)? else { return Ok(None) };
        Ok(Some(Box::new(Reader::new(peer_query, query, completeness))))
    }

    fn queriers(&self) -> usize {
        self.0.querier_count()
    }

    fn count(&self, selection: &Selection) -> Option<BoxFuture<'static, Result<Vec<Run>>>> {
        self.0.clone().count(selection)
    }

    fn streams(&self, local: Arc<dyn Recent>, query: StreamQuery) -> BoxFuture<'_, Result<PeerStreams>> {
        Box::pin(async move {
            let mut found = PeerStreams::default();
            let mut copies = copied_streams::CopiedStreams::default();
            let Some(mut peer_query) = self.peer_query(local.clone(), query.range, &query.completeness)?
            else {
                if local.logs().catalogue_entry == UNCONFIRMED_ENTRY {
                    found.newer_entries = NewerEntries::Required;
                }
                return Ok(found);
            };
            let mut targets = peer_query.ingesters(&query.completeness).await;
            while !targets.is_empty() {
                let answers =
                    join_all(targets.iter().map(|target| peer_query.fetch_streams(target, &query))).await;
                for (target, answer) in targets.iter().zip(answers) {
                    let answer = peer_query.accept(target, answer, |streams| &streams.logs)?;
                    let streams = answer.map(|answer| answer.streams).unwrap_or_default();
                    match target.source {
                        model::RecentSource::Own => found.streams.extend(streams),
                        model::RecentSource::Copies(_) => copies.add(streams),
                    }
                }
                targets = peer_query.next_targets();
            }
            if let Some(warning) = peer_query.warning(&query.tenant, query.range) {
                query.completeness.report_missing(warning)?;
            }
            found.streams.extend(copies.0);
            (found.catalogue_entry, found.newer_entries) = peer_query.catalogue_entry();
            Ok(found)
        })
    }

    fn share_entry(&self, signal: Signal, entry: u64) -> BoxFuture<'_, bool> {
        Box::pin(self.0.share_entry(signal, entry))
    }

    fn catalogue_outline(&self, signal: Signal, entry: u64) -> BoxFuture<'_, Option<Bytes>> {
        Box::pin(self.0.catalogue_outline(signal, entry))
    }
}
