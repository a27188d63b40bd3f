//! Selections over the rows of all nodes.
//!
//! Recent rows of other nodes come in parts, nearest first. Each part is put into temporary heads, and the
//! time range that is then complete is scanned as on a single node. So a query that needs few rows transfers
//! few, and a query that needs many holds only a part of them at a time. The border between two parts may lie
//! within a cell of the selection's time grid: the rows of such a cell are merged in each part by itself, and
//! their counts add up.

use super::scan::{Scan, ScanEnd};
use crate::engine::Engine;
use crate::head::{Head, HeadBudget, HeadContent};
use base::{ByteBudget, Error, Lease, Result};
use model::{
    Batch, Deletions, Direction, PeerReader, Peers, Predicate, RecentQuery, RecentSource, Run, Selection,
    TimeRange,
};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use tokio::sync::mpsc;
use wal::Position;

/// Bytes that each node returns first if few rows may be enough.
const FIRST_BYTES_LIMITED: u64 = 256 << 10;
/// Bytes that each node returns first if all rows are needed.
const FIRST_BYTES: u64 = 8 << 20;

/// Maximum number of keys that other nodes search.
const SENT_KEYS_MAX: usize = 64;

/// Temporary head with rows of another node.
struct PeerHead {
    head: Arc<Head>,
    /// Time of the oldest and of the newest row.
    times_ns: (i64, i64),
    _lease: Lease,
}

/// Sends the runs of `selection` without the rows of `deletions` to `output`.
///
/// # Errors
/// Errors of [`Scan::run`] and of the other nodes.
pub async fn run(
    engine: Arc<Engine>,
    selection: Selection,
    deletions: Deletions,
    output: mpsc::Sender<Result<Vec<Run>>>,
) -> Result<()> {
    let own_heads = engine.own_heads(&selection.tenant);
    match read_peers(&engine, &selection)? {
        None => {
            engine.confirm_state(&selection.completeness).await?;
            let scan = Scan::run(engine, selection, &deletions, &own_heads, ScanEnd::default(), output);
            scan.await.map(drop)
        }
        Some(reader) => run_with_peers(engine, selection, deletions, own_heads, reader, output).await,
    }
}

/// Starts to read the rows of other nodes; `None` if there is none.
fn read_peers(engine: &Arc<Engine>, selection: &Selection) -> Result<Option<Box<dyn PeerReader>>> {
    let read = |peers: &Arc<dyn Peers>| {
        peers.read(engine.clone(), recent_query(selection), selection.completeness.clone())
    };
    Ok(engine.peers.get().map(read).transpose()?.flatten())
}

/// Whether one of `deletions` may remove rows from `batch`.
fn is_concerned(batch: &Batch, deletions: &Deletions) -> bool {
    let mut deletions = deletions.iter().filter(|one| one.concerns(batch.received_ns(), batch.received_ns()));
    deletions.any(|deletion| batch.streams().any(|stream| deletion.matches(stream.labels)))
}

fn recent_query(selection: &Selection) -> RecentQuery {
    let is_limited = selection.limit_hint.is_some() || selection.row_limit.is_some();
    RecentQuery {
        tenant: selection.tenant.clone(),
        signal: selection.signal,
        range: selection.range,
        matchers: selection.matchers.clone(),
        predicates: selection
            .predicates
            .iter()
            .filter(|predicate| is_worth_sending(predicate))
            .cloned()
            .collect(),
        direction: selection.direction,
        row_limit: selection.row_limit,
        hashes_bodies: counts_only(selection),
        bytes_enough: if is_limited { FIRST_BYTES_LIMITED } else { FIRST_BYTES },
        from: None,
        source: RecentSource::Own,
    }
}

/// Whether other nodes test `predicate`. They would search each of many keys in turn, which takes longer than sending all rows.
fn is_worth_sending(predicate: &Predicate) -> bool {
    !predicate.is_hint() && !matches!(predicate, Predicate::Keys(keys) if keys.len() > SENT_KEYS_MAX)
}

/// Whether rows are only counted in a time grid. Then neither bodies nor their lengths are needed, and other nodes send hashes
/// instead.
pub fn counts_only(selection: &Selection) -> bool {
    let has_grid = selection.reduction.as_ref().is_some_and(|reduction| reduction.grid.is_some());
    // This node tests key predicates on the rows of other nodes, which needs their bodies and not hashes.
    let tests_keys = selection.predicates.iter().any(|predicate| matches!(predicate, Predicate::Keys(_)));
    has_grid && !selection.projection.body && !tests_keys
}

async fn run_with_peers(
    engine: Arc<Engine>,
    selection: Selection,
    deletions: Deletions,
    own_heads: Vec<Arc<Head>>,
    mut reader: Box<dyn PeerReader>,
    output: mpsc::Sender<Result<Vec<Run>>>,
) -> Result<()> {
    let mut content =
        if counts_only(&selection) { HeadContent::MatchingHashes } else { HeadContent::MatchingRows };
    let mut peer_heads: Vec<PeerHead> = Vec::new();
    let mut rest = selection.range;
    let mut end = ScanEnd::default();
    // `has_all_rows` says that the other nodes send complete rows without a row limit.
    let mut has_all_rows = content == HeadContent::MatchingRows && selection.row_limit.is_none();
    loop {
        let part = reader.read().await?;
        // Other nodes do not apply deletions. A deletion rarely concerns their rows, but if it does, hashes or a limited number
        // of rows are not enough, so the complete rows are read again.
        if !has_all_rows && part.batches.iter().any(|batch| is_concerned(batch, &deletions)) {
            let all = read_peers(&engine, &Selection { range: rest, ..selection.clone() }.complete())?;
            reader = all
                .ok_or_else(|| Error::unavailable("the other nodes have left during the query; repeat it"))?;
            (content, has_all_rows) = (HeadContent::MatchingRows, true);
            peer_heads.clear();
            continue;
        }
        selection.stats.head_rows.fetch_add(part.scanned.rows, Relaxed);
        selection.stats.head_bytes.fetch_add(part.scanned.bytes, Relaxed);
        selection.stats.metadata_bytes.fetch_add(part.scanned.metadata_bytes, Relaxed);
        let budget = selection.budget.clone();
        let fill = move || {
            part.batches
                .iter()
                .map(|batch| PeerHead::new(batch, content, &budget))
                .collect::<Result<Vec<_>>>()
        };
        peer_heads.extend(engine.pool.run(fill).await??);
        // `window` is the time range for which all nodes have now sent their rows. The rest is scanned in
        // later passes.
        let (window, behind) = match part.end_ns {
            Some(end_ns) => split(rest, end_ns, selection.direction),
            None => (rest, TimeRange::new(0, 0)),
        };
        rest = behind;
        if !is_empty(window) {
            // The catalogue is read after the rows, so that rows which were flushed in the meantime are found
            // in its blocks.
            engine
                .read_told_entries(part.catalogue_entry, part.newer_entries, &selection.completeness)
                .await?;
            let heads: Vec<Arc<Head>> =
                own_heads.iter().chain(peer_heads.iter().map(|peer| &peer.head)).cloned().collect();
            let selection = Selection { range: window, ..selection.clone() };
            end = Scan::run(engine.clone(), selection, &deletions, &heads, end, output.clone()).await?;
        }
        let has_enough = selection.row_limit.is_some_and(|limit| end.sent_rows >= limit as u64);
        if part.end_ns.is_none() || has_enough || output.is_closed() {
            return Ok(());
        }
        peer_heads.retain(|peer| rest.overlaps(peer.times_ns.0, peer.times_ns.1));
    }
}

fn is_empty(range: TimeRange) -> bool {
    range.start_ns >= range.end_ns
}

/// Splits `range` into the part that comes before `end_ns` in the read direction, and the rest.
fn split(range: TimeRange, end_ns: i64, direction: Direction) -> (TimeRange, TimeRange) {
    let TimeRange { start_ns: start, end_ns: end } = range;
    let border = match direction {
        Direction::Backward => end_ns.saturating_add(1),
        Direction::Forward => end_ns,
    };
    let border = border.clamp(start, end.max(start));
    let older = TimeRange::new(start, border);
    let newer = TimeRange::new(border, end);
    match direction {
        Direction::Backward => (newer, older),
        Direction::Forward => (older, newer),
    }
}

impl PeerHead {
    fn new(batch: &Batch, content: HeadContent, budget: &ByteBudget) -> Result<Self> {
        // The memory belongs to the query, not to the heads of this node.
        let mut lease = budget.lease(batch.bytes().len() as u64)?;
        let head = Head::new(HeadBudget::new(u64::MAX)).with_content(content);
        head.insert(batch, Position { segment: 0, sequence: 0 });
        head.freeze();
        lease.grow(head.held_bytes().saturating_sub(lease.bytes()))?;
        let rows = batch.streams().flat_map(|stream| stream.rows().map(|row| row.ts_ns).collect::<Vec<_>>());
        let times_ns = rows.fold((i64::MAX, i64::MIN), |(min, max), ts_ns| (min.min(ts_ns), max.max(ts_ns)));
        Ok(Self { head: Arc::new(head), times_ns, _lease: lease })
    }
}

#[cfg(test)]
mod tests;
