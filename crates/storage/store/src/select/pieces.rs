//! Counting over long time ranges, in pieces of whole hours.
//!
//! Only selections that count rows in a time grid are divided: their results are small, and the order of runs does not matter. In a
//! cluster each piece is counted by the querier that has its blocks in the cache. A piece whose querier does not answer is counted
//! here. Counts of pieces whose rows are all in blocks are kept in the [`ResultCache`](crate::result_cache::ResultCache), so that a
//! dashboard counts only its newest hours again.

use super::{recent_streams, windows};
use crate::engine::Engine;
use crate::result_cache::ResultKey;
use base::unit::HOUR_NS;
use base::{ErrorKind, Lease, Result};
use futures_util::{StreamExt as _, TryStreamExt as _};
use model::{
    Deletions, Direction, PartialResponse, Predicate, Run, RunStats, ScanStats, Selection, TimeRange,
};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use tokio::sync::mpsc;

/// Pieces that each querier counts at the same time.
const PIECES_PER_QUERIER: usize = 2;
/// A range that needs no dividing is still worth a cache entry if it has at least `1 / CACHED_PART` of the
/// bytes of a piece.
const CACHED_PART: u64 = 8;

/// Divides the time range of `selection` at whole hours, oldest piece first. The result is empty if dividing
/// is not worth it.
pub async fn divide(engine: &Engine, selection: &Selection) -> Vec<TimeRange> {
    if !windows::counts_only(selection) || engine.peers.get().is_none_or(|peers| peers.queriers() < 2) {
        return Vec::new();
    }
    // The undivided scan meets the same error, and reports it.
    let required = model::Completeness::REQUIRED;
    let Ok(state) = engine.state_for_read(&selection.tenant, selection.range, &required).await else {
        return Vec::new();
    };
    let mut bytes_by_hour = BTreeMap::<i64, u64>::new();
    for meta in state.blocks(&selection.tenant, selection.range) {
        *bytes_by_hour.entry(meta.min_ns.div_euclid(HOUR_NS)).or_default() += meta.raw_bytes;
    }
    let piece_bytes = engine.config.tuning.count_piece.0;
    let pieces = divide_hours(selection.range, &bytes_by_hour, piece_bytes);
    let is_large = bytes_by_hour.values().sum::<u64>() >= piece_bytes / CACHED_PART;
    // This may be a piece that another node has sent.
    let is_piece = has_whole_hours(selection.range) && is_large;
    if pieces.len() > 1 || is_piece { pieces } else { Vec::new() }
}

/// Divides `range` into pieces of about `piece_bytes`, but of at least one hour. The borders are multiples of
/// the piece length since the epoch, so a range that has moved forward, as on a dashboard, gives the same
/// inner pieces again.
fn divide_hours(range: TimeRange, bytes_by_hour: &BTreeMap<i64, u64>, piece_bytes: u64) -> Vec<TimeRange> {
    if bytes_by_hour.values().sum::<u64>() <= piece_bytes {
        return vec![range];
    }
    let mut pieces = Vec::new();
    let mut start_ns = range.start_ns;
    let mut last_part = None;
    let hours = hours_per_piece(bytes_by_hour, piece_bytes);
    for hour in bytes_by_hour.keys() {
        let part = hour.div_euclid(hours);
        let border_ns = part.saturating_mul(hours).saturating_mul(HOUR_NS);
        let is_next = last_part.replace(part).is_some_and(|last| last != part);
        if is_next && border_ns > start_ns && border_ns < range.end_ns {
            pieces.push(TimeRange::new(start_ns, border_ns));
            start_ns = border_ns;
        }
    }
    pieces.push(TimeRange::new(start_ns, range.end_ns));
    pieces
}

/// Largest power of two for which this many hours have at most `piece_bytes` on average, at least 1.
fn hours_per_piece(bytes_by_hour: &BTreeMap<i64, u64>, piece_bytes: u64) -> i64 {
    let (Some((first, _)), Some((last, _))) =
        (bytes_by_hour.first_key_value(), bytes_by_hour.last_key_value())
    else {
        return 1;
    };
    let all_hours = last.abs_diff(*first) + 1;
    let all_bytes = bytes_by_hour.values().sum::<u64>().max(1);
    let hours = u128::from(piece_bytes) * u128::from(all_hours) / u128::from(all_bytes);
    1 << hours.clamp(1, 1 << 20).ilog2()
}

/// Whether other queries will probably need the same range.
fn has_whole_hours(range: TimeRange) -> bool {
    let is_border = |ns: i64| ns.rem_euclid(HOUR_NS) == 0;
    is_border(range.start_ns) && is_border(range.end_ns) && range.start_ns < range.end_ns
}

/// Sends the runs of all `pieces` to `output`.
///
/// # Errors
/// Errors of [`windows::run`].
pub async fn run(
    engine: Arc<Engine>,
    selection: Selection,
    pieces: Vec<TimeRange>,
    output: mpsc::Sender<Result<Vec<Run>>>,
) -> Result<()> {
    let queriers = engine.peers.get().map_or(1, |peers| peers.queriers());
    let recent = recent_runs(&engine, &selection).await?;
    let is_piece = pieces.len() == 1;
    let counted = futures_util::stream::iter(pieces).map(|range| {
        let selection = Selection { range, ..selection.clone() };
        let is_recent = recent.iter().any(|run| range.overlaps(run.min_ns, run.max_ns));
        // A piece that another node has sent is not sent again.
        count(engine.clone(), selection, !is_piece, !is_recent && has_whole_hours(range))
    });
    let mut counted = counted.buffered(PIECES_PER_QUERIER * queriers);
    let mut streams_max = 0;
    let bound_ns = match selection.direction {
        Direction::Backward => selection.range.end_ns,
        Direction::Forward => selection.range.start_ns,
    };
    while let Some((mut runs, _lease)) = counted.try_next().await? {
        // Each piece reports its streams as new, although they are mostly the same. So only the number by
        // which a piece exceeds the largest count so far is passed on.
        let mut streams = 0u32;
        for run in &mut runs {
            streams = streams.saturating_add(run.new_streams);
            run.new_streams = streams.saturating_sub(streams_max).min(run.new_streams);
            // Rows of other pieces may have any time.
            run.bound_ns = bound_ns;
        }
        streams_max = streams_max.max(streams);
        if output.send(Ok(runs)).await.is_err() {
            return Ok(());
        }
    }
    Ok(())
}

/// Statistics for the selected rows that may not be in a block yet, on all nodes. Brings the catalogue up to
/// date with them.
async fn recent_runs(engine: &Arc<Engine>, selection: &Selection) -> Result<Vec<RunStats>> {
    let query = selection.stream_query();
    let (streams, _lease) = recent_streams(engine, &Arc::new(query), &Deletions::default()).await?;
    Ok(streams.into_iter().flat_map(|(_, runs)| runs).collect())
}

/// Counts one piece: on its querier if it `can_move`, else here. `is_stored` says that all its rows are in blocks.
async fn count(
    engine: Arc<Engine>,
    selection: Selection,
    can_move: bool,
    is_stored: bool,
) -> Result<(Vec<Run>, Lease)> {
    let mut lease = selection.budget.lease(0)?;
    let has_hint = selection.predicates.iter().any(Predicate::is_hint);
    // Another node would count without the hint.
    let elsewhere =
        engine.peers.get().filter(|_| can_move && !has_hint).and_then(|peers| peers.count(&selection));
    if let Some(elsewhere) = elsewhere {
        match elsewhere.await {
            Ok(counted) => {
                lease.grow(held_bytes(&counted))?;
                return Ok((counted, lease));
            }
            Err(error) if matches!(error.kind(), ErrorKind::Invalid | ErrorKind::Limit) => return Err(error),
            Err(error) => tracing::debug!(%error, "another node cannot count; counting here"),
        }
    }
    let key = || {
        // During an outage, the newest blocks of another node may have replaced the state since the range was divided.
        let state = engine.known_state_of(&selection.tenant, selection.range)?;
        Some(ResultKey::new(&selection, &state.blocks(&selection.tenant, selection.range)))
    };
    // A result with a hint is not cached: no other query has the same hint, and the hint's values must not outlive their query.
    let is_cacheable = engine.config.query_range.cache_results && is_stored && !has_hint;
    let known_key = if is_cacheable { key() } else { None };
    if let Some(counted) = known_key.as_ref().and_then(|key| engine.result_cache.get(key)) {
        lease.grow(held_bytes(&counted))?;
        return Ok((counted, lease));
    }
    let (sender, mut receiver) = mpsc::channel(1);
    let mut runs = Vec::new();
    let stats = Arc::<ScanStats>::default();
    let collect = async {
        while let Some(more) = receiver.recv().await {
            let more: Vec<Run> = more?;
            lease.grow(held_bytes(&more))?;
            runs.extend(more);
        }
        Ok(())
    };
    let partial = PartialResponse::default();
    let piece = Selection { stats: stats.clone(), completeness: partial.completeness(), ..selection.clone() };
    let (scanned, collected) =
        tokio::join!(windows::run(engine.clone(), piece, Deletions::default(), sender), collect);
    scanned.and(collected)?;
    selection.stats.add_values(&stats.values());
    let missing = partial.reasons();
    // The counts must cover exactly these blocks: without rows that arrived in the meantime, and without
    // damaged parts.
    let is_exact = missing.is_empty() && stats.head_rows.load(Relaxed) == 0;
    if let Some(known_key) = known_key.filter(|known| is_exact && key().as_ref() == Some(known)) {
        engine.result_cache.insert(known_key, &runs);
    }
    missing.into_iter().try_for_each(|reason| selection.completeness.report_missing(reason))?;
    Ok((runs, lease))
}

fn held_bytes(runs: &[Run]) -> u64 {
    runs.iter().map(|run| run.rows.held_bytes()).sum()
}

#[cfg(test)]
mod tests;
