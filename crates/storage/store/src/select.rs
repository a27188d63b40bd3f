//! Selecting rows.
//!
//! ```text
//! heads ────────────┐ views        merger: which runs of a stream are expected, and the keys they cover
//! catalogue ─ open ─┴▶ plan ─▶ tasks by time ─▶ fetch ─▶ scan ─▶ merge ─▶ runs
//! ```
//!
//! A [`plan::ReadPlan`] is made from the selection. Heads and blocks are divided into tasks, which start in
//! read order. The [`run_merger`] knows for each stream which tasks are pending. It returns rows as soon as
//! no pending task can have rows before them, and merges rows of several sources. So runs of a stream never
//! overlap, a row that is stored several times is returned once, and little is held in memory.
//!
//! Over an object store, the [`block_window`] opens blocks and the [`task_queue`] fetches pages before tasks need them.
//!
//! Heads are viewed before the catalogue is read. Rows that are flushed in between are seen twice and merged;
//! in the other order they would be missed. Recent rows of other nodes are put into temporary heads, see
//! [`windows`].
//!
//! Duplicates can only be found by comparing bodies and metadata. These are therefore read even if the
//! selection does not need them, but only for streams that overlap in several sources. For that reason a
//! block is scanned only after all blocks that overlap it in time are open. Counts read them only at the times
//! of the overlap, see [`time_parts`].
//!
//! Rows of deletions are left out by their positions in pages, which [`page_search`] finds once.

mod block_window;
mod deletions;
mod estimate;
mod late_blocks;
mod page_choice;
mod page_search;
mod pieces;
mod plan;
mod read_ahead;
mod read_order;
mod row_hash;
mod row_sources;
mod run_merger;
mod scan;
mod shared_times;
mod span_runs;
mod stream_table;
mod task;
mod task_queue;
mod time_parts;
mod windows;

use crate::block::BlockMeta;
use crate::block_cache::RoundTrips;
use crate::engine::Engine;
use crate::head::Head;
use crate::key_index::{RowConditions, find_blocks};
use base::{ByteBudget, Error, Lease, Result};
pub use estimate::estimate;
use futures_util::{FutureExt as _, StreamExt as _, TryStreamExt as _};
use model::select::held_bytes;
use model::{
    Deletion, Deletions, Run, RunStats, RunStream, ScanStats, Selection, Stream, StreamQuery, StreamStats,
};
pub use read_order::ReadOrder;
pub use row_hash::hash_bodies;
pub use row_sources::{RowSource, row_sources};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use stream_table::StreamTable;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

/// Capacity of the channel to the client, in vectors of runs. Further runs wait in the scan, where they count
/// against the memory budget of the selection.
const QUEUED_RUNS: usize = 1;
/// The memory of collected streams is charged in steps of at least this size.
const LEASE_STEP_BYTES: u64 = 64 << 10;

/// A stream with its runs in one source.
type StreamRuns = (Arc<Stream>, Vec<RunStats>);

/// Returns the runs of `selection` without the rows of `deletions`. Dropping the stream cancels the scan.
pub fn select(engine: Arc<Engine>, selection: Selection, deletions: Deletions) -> RunStream {
    if let Err(error) = engine.check_ready() {
        return Box::pin(futures_util::stream::iter([Err(error)]));
    }
    // Deletions apply before rows wait for the merge, so the rows of other shards take no memory there.
    let deletions: Deletions = match model::RowShard::excluded_rows(&selection) {
        Some(excluded) => deletions.iter().cloned().chain([excluded]).collect(),
        None => deletions,
    };
    let (sender, receiver) = mpsc::channel(QUEUED_RUNS);
    let may_be_short = selection.reduction.as_ref().is_some_and(|reduction| reduction.can_use_floats);
    let mut scan = Box::pin(async move {
        let errors = sender.clone();
        // Other nodes and the result cache ignore deletions, so a query with deletions is not divided.
        let pieces =
            if deletions.is_empty() { pieces::divide(&engine, &selection).await } else { Vec::new() };
        let selected = if pieces.is_empty() {
            windows::run(engine, selection, deletions, sender).await
        } else {
            pieces::run(engine, selection, pieces, sender).await
        };
        if let Err(error) = selected {
            // Fails only if the client has dropped the stream.
            let _ = errors.send(Err(error)).await;
        }
    });
    // The scan is first polled on this thread. Reading a few recent series never waits, and takes less time
    // than waking another thread.
    let begun = may_be_short.then(|| AssertUnwindSafe(scan.as_mut()).catch_unwind().now_or_never()).flatten();
    let scan = match begun {
        None => Some(base::task::spawn_job("scan", scan)),
        Some(Ok(())) => None,
        Some(Err(_)) => return Box::pin(futures_util::stream::iter([Err(Error::bug("a scan panicked"))])),
    };
    let runs = RunReceiver { receiver, runs: Vec::new().into_iter(), scan };
    Box::pin(futures_util::stream::unfold(runs, |mut runs| async move {
        let next = runs.next().await?;
        Some((next, runs))
    }))
}

/// Receiving end of a scan.
struct RunReceiver {
    receiver: mpsc::Receiver<Result<Vec<Run>>>,
    /// Received runs that were not returned yet.
    runs: std::vec::IntoIter<Run>,
    scan: Option<JoinHandle<()>>,
}

impl RunReceiver {
    async fn next(&mut self) -> Option<Result<Run>> {
        loop {
            if let Some(run) = self.runs.next() {
                return Some(Ok(run));
            }
            match self.receiver.recv().await {
                Some(Ok(runs)) => self.runs = runs.into_iter(),
                Some(Err(error)) => return Some(Err(error)),
                None => break,
            }
        }
        // After a panic the channel is closed as well. The result must not look complete then.
        match self.scan.take()?.await {
            Ok(()) => None,
            Err(e) => Some(Err(Error::bug("a scan panicked").with_source(e))),
        }
    }
}

impl Drop for RunReceiver {
    fn drop(&mut self) {
        if let Some(scan) = &self.scan {
            scan.abort();
        }
    }
}

/// Returns the deletions that may affect a head or block whose rows were received from `first_ns` to
/// `last_ns`.
fn concerning(deletions: &[Arc<dyn Deletion>], (first_ns, last_ns): (i64, i64)) -> Deletions {
    deletions.iter().filter(|deletion| deletion.concerns(first_ns, last_ns)).cloned().collect()
}

/// Returns the receive times of `head` for [`concerning`]. Both are the first receive time, because the
/// head's last rows have yet to arrive.
fn received_in_head(head: &Head) -> (i64, i64) {
    let first_ns = head.first_received_ns().unwrap_or(i64::MAX);
    (first_ns, first_ns)
}

/// Returns statistics of the streams that match `query`, without the runs that `deletions` remove as a whole.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`] when the store is not ready or a block cannot be opened;
/// [`base::ErrorKind::Corrupt`].
pub async fn streams(
    engine: &Arc<Engine>,
    query: StreamQuery,
    deletions: Deletions,
) -> Result<Vec<StreamStats>> {
    engine.check_ready()?;
    let query = Arc::new(query);
    let mut table = StreamTable::new(&query)?;
    let (recent, lease) = recent_streams(engine, &query, &deletions).await?;
    drop(lease);
    table.extend(recent)?;
    let metas = match query.arrived_within_ns {
        Some(within_ns) => late_blocks::find(engine, &query, within_ns),
        None => {
            let wanted = RowConditions::streams(&query.matchers);
            let stats = ScanStats::default();
            find_blocks(engine, (&query.tenant, query.range), wanted, &stats, &query.completeness).await?
        }
    };
    let parallel_blocks = block_window::parallel_blocks(&engine.bucket, &metas, false, &query.budget);
    let blocks = futures_util::stream::iter(metas).map(|meta| {
        let query = query.clone();
        let deletions = concerning(&deletions, (meta.received_min_ns, meta.received_max_ns));
        async move {
            let completeness = query.completeness.clone();
            match block_streams(engine, &meta, query).await {
                Ok((streams, lease)) => Ok(Some((remaining(streams, &deletions), lease))),
                Err(error) => engine.skip_unreadable(&meta, error, &completeness).await.map(|()| None),
            }
        }
    });
    let mut blocks = blocks.buffer_unordered(parallel_blocks);
    while let Some(found) = blocks.try_next().await? {
        if let Some((streams, lease)) = found {
            drop(lease);
            table.extend(streams)?;
        }
        if table.has_many_runs() {
            let add_up = move || {
                table.add_up_runs();
                table
            };
            table = engine.pool.run(add_up).await?;
        }
    }
    Ok(table.into_streams())
}

/// The statistics without the runs that `deletions` remove as a whole.
fn remaining(mut streams: Vec<StreamRuns>, deletions: &[Arc<dyn Deletion>]) -> Vec<StreamRuns> {
    if !deletions.is_empty() {
        for (stream, runs) in &mut streams {
            let labels = stream.labels.as_ref();
            runs.retain(|run| !deletions.iter().any(|deletion| deletion.removes_run(labels, run)));
        }
        streams.retain(|(_, runs)| !runs.is_empty());
    }
    streams
}

/// Collects stream statistics from the heads on all nodes, and brings the catalogue up to date with them.
/// `deletions` are applied only to this node's heads; the other nodes soon flush such rows to blocks. The
/// lease covers the result's memory.
async fn recent_streams(
    engine: &Arc<Engine>,
    query: &Arc<StreamQuery>,
    deletions: &Deletions,
) -> Result<(Vec<StreamRuns>, Lease)> {
    let heads = engine.own_heads(&query.tenant);
    let own_query = query.clone();
    let deletions = deletions.clone();
    let now_ns = engine.clock.now_ns();
    let stats = move || {
        let of_head = |head: &Arc<Head>| {
            let deletions = concerning(&deletions, received_in_head(head));
            remaining(head.answer(&own_query, now_ns), &deletions)
        };
        collect(&own_query.budget, heads.iter().flat_map(of_head).map(Ok))
    };
    let (mut streams, mut lease) = engine.pool.run(stats).await??;
    let others = peer_streams(engine, query).await?;
    lease.grow(others.iter().map(|(stream, runs)| held_bytes(stream, runs)).sum())?;
    streams.extend(others);
    Ok((streams, lease))
}

/// Statistics of the streams in the heads of all other nodes. Brings the catalogue up to date with them.
///
/// # Errors
/// Errors of [`model::Peers::streams`] and [`Engine::read_told_entries`].
pub async fn peer_streams(engine: &Arc<Engine>, query: &StreamQuery) -> Result<Vec<StreamRuns>> {
    let Some(peers) = engine.peers.get() else {
        return engine.confirm_state(&query.completeness).await.map(|()| Vec::new());
    };
    let others = peers.streams(engine.clone(), query.clone()).await?;
    engine.read_told_entries(others.catalogue_entry, others.newer_entries, &query.completeness).await?;
    Ok(others.streams)
}

/// Collects `streams` and charges their memory to `budget`. Fails if the budget is exceeded.
fn collect(
    budget: &ByteBudget,
    streams: impl Iterator<Item = Result<StreamRuns>>,
) -> Result<(Vec<StreamRuns>, Lease)> {
    let mut collected = Vec::new();
    let mut lease = budget.lease(0)?;
    let mut new_bytes = 0;
    for stream in streams {
        let (stream, runs) = stream?;
        new_bytes += held_bytes(&stream, &runs);
        if new_bytes >= LEASE_STEP_BYTES {
            lease.grow(std::mem::take(&mut new_bytes))?;
        }
        collected.push((stream, runs));
    }
    lease.grow(new_bytes)?;
    Ok((collected, lease))
}

/// Statistics for the streams in one block that match `query`.
async fn block_streams(
    engine: &Engine,
    meta: &BlockMeta,
    query: Arc<StreamQuery>,
) -> Result<(Vec<StreamRuns>, Lease)> {
    let block = engine.block_cache.get(meta, &ScanStats::default(), &RoundTrips::default()).await?;
    // A block does not know to which of its streams the late rows belong.
    let late = query.arrived_within_ns.map(|within_ns| late_blocks::runs(engine, meta, &query, within_ns));
    let stats = move || {
        let ordinals = block.matching_streams(&query.matchers, query.range)?;
        let stats_of = |ordinal| {
            let stats = block.stream_stats(ordinal, query.range)?;
            Ok((stats.stream, late.clone().unwrap_or(stats.runs)))
        };
        collect(&query.budget, ordinals.into_iter().map(stats_of))
    };
    engine.pool.run(stats).await?
}
