//! Reports the rows that retention would delete now, without deleting them. The preview decides with the same
//! functions as a real retention pass, and applies the same deletions to the rows of the blocks that the pass
//! would rewrite. A size limit takes several passes, for which the sizes of the rewritten blocks are
//! estimated.
//!
//! `run_passes` goes through the `Step`s of each pass. `BlockPreview::take` records what a step means for a
//! block, and `BlockPreview::apply` then counts its removed and kept rows again from the stored block.

use super::ExpiredBlocks;
use super::pinned::expired_beside_pins;
use super::streams::missing_mark;
use super::tenant_rules::RulesByTenant;
use super::total::sizes_of_signals;
use crate::block::{Block, BlockMeta};
use crate::catalogue::Catalogue;
use crate::compact::BlockCursor;
use crate::forecast::bytes_in_a_year;
use crate::retention_rules::{BlockRetention, RetentionRules, RowRetention, SelectorParser};
use crate::size_limits::SizeLimits;
use base::{ByteBudget, Error, Result};
use bucket::Bucket;
use config::Config;
use hashbrown::HashMap;
use limits::TenantLimits;
use model::{
    BoxFuture, Deletion, PinnedRows, ReadPins, RowRef, RunRows, RunStats, Signal, Tenant, TimeRange,
};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Rows of a tenant that have expired.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExpiredRows {
    /// Owner.
    pub tenant: Tenant,
    /// Number of rows.
    pub rows: u64,
    /// Bytes of text and structured metadata.
    pub bytes: u64,
    /// Time of the oldest row.
    pub min_ns: i64,
    /// Time of the newest row.
    pub max_ns: i64,
    /// Whether the numbers depend on the estimated sizes of rewritten blocks, which a size limit counts.
    pub is_estimate: bool,
}

/// Returns the rows of `signal` that retention would delete at `now_ns`, for each tenant that has some. Changes nothing.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`], [`base::ErrorKind::Corrupt`].
pub fn expired_rows<'a>(
    bucket: &'a Bucket,
    signal: Signal,
    (config, limits): (&'a Config, &'a TenantLimits),
    parse_selector: SelectorParser,
    pins: Option<&'a dyn ReadPins>,
    now_ns: i64,
) -> BoxFuture<'a, Result<Vec<ExpiredRows>>> {
    Box::pin(async move {
        let sizes = sizes_of_signals(bucket, SizeLimits::of(config)).await?;
        let settings = (config, limits, sizes[signal]);
        Ok(preview_retention(bucket, signal, settings, parse_selector, pins, now_ns).await?.expired)
    })
}

/// The stored data of a signal, and the effect of retention on it.
#[derive(Clone, Debug)]
pub struct RetentionPreview {
    /// Size of all blocks.
    pub stored_bytes: u64,
    /// Time of the oldest row in a block.
    pub oldest_ns: Option<i64>,
    /// Estimated size of all blocks in a year; `None` if too little has arrived for an estimate.
    pub bytes_in_a_year: Option<u64>,
    /// The rows that retention would delete now, for each tenant that has some.
    pub expired: Vec<ExpiredRows>,
}

/// Like [`expired_rows`], with the limit `size_max` for all blocks of `signal`, and with their size now and later.
///
/// # Errors
/// The errors of [`expired_rows`].
pub fn preview_retention<'a>(
    bucket: &'a Bucket,
    signal: Signal,
    (config, limits, size_max): (&'a Config, &'a TenantLimits, u64),
    parse_selector: SelectorParser,
    pins: Option<&'a dyn ReadPins>,
    now_ns: i64,
) -> BoxFuture<'a, Result<RetentionPreview>> {
    Box::pin(async move {
        let catalogue = Catalogue::new(bucket.clone(), signal, String::new(), bucket.clock().clone());
        catalogue.open().await?;
        let state = catalogue.state();
        let mut rules_by_tenant = RulesByTenant::new(limits, signal, parse_selector);
        let mut blocks = HashMap::new();
        for tenant in state.tenants() {
            let rules = rules_by_tenant.get(tenant);
            let pinned = match pins {
                Some(pins) => pins.pinned_rows(tenant, signal, now_ns).await?,
                None => PinnedRows::default(),
            };
            for meta in state.blocks(tenant, TimeRange::ALL) {
                let rules = rules.clone();
                let pinned = pinned.overlapping(meta.min_ns, meta.max_ns);
                let removed = Tally::NONE;
                let kept = Tally::of(&meta);
                let block = BlockPreview {
                    meta,
                    rules,
                    pinned,
                    now_ns,
                    kept_from_ns: i64::MIN,
                    has_rules_applied: false,
                    is_trimmed: false,
                    removed,
                    kept,
                };
                blocks.insert(block.meta.name.clone(), block);
            }
        }
        let is_estimate = run_passes(bucket, &mut blocks, &mut rules_by_tenant, size_max, now_ns).await?;
        let times = (now_ns, config.ingester.max_chunk_age.ns());
        Ok(RetentionPreview {
            stored_bytes: blocks.values().map(|block| block.meta.size_bytes).sum(),
            oldest_ns: blocks.values().map(|block| block.meta.min_ns).min(),
            bytes_in_a_year: bytes_in_a_year(&state, |tenant| rules_by_tenant.get(tenant), size_max, times),
            expired: removed_by_tenant(&blocks, is_estimate),
        })
    })
}

fn removed_by_tenant(blocks: &HashMap<String, BlockPreview>, is_estimate: bool) -> Vec<ExpiredRows> {
    let mut by_tenant = BTreeMap::new();
    for block in blocks.values().filter(|block| block.removed.0.rows > 0) {
        by_tenant.entry(block.meta.tenant.clone()).or_insert(Tally::NONE).add(block.removed.0);
    }
    let of_tenant = |(tenant, Tally(RunStats { min_ns, max_ns, rows, bytes }))| ExpiredRows {
        tenant,
        rows,
        bytes,
        min_ns,
        max_ns,
        is_estimate,
    };
    by_tenant.into_iter().map(of_tenant).collect()
}

/// A step of a pass. Each step sees the sizes that the previous one has left, so their order decides what a
/// size limit removes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    /// Removes whole blocks without pins, which a server does while it still rewrites others.
    Remove,
    /// Applies the rules for streams and for single rows.
    Rules,
    /// Trims the blocks with pins.
    Trim,
    /// Cuts the blocks of several days that are beyond the size limit.
    Cut,
}

/// Applies passes to `blocks`, which are keyed by name, until one removes nothing. Returns whether the result
/// is an estimate, which is the case if there is a size limit and a block would be rewritten.
async fn run_passes(
    bucket: &Bucket,
    blocks: &mut HashMap<String, BlockPreview>,
    rules_by_tenant: &mut RulesByTenant<'_>,
    size_max: u64,
    now_ns: i64,
) -> Result<bool> {
    loop {
        let mut has_changed = false;
        for step in [Step::Remove, Step::Rules, Step::Trim, Step::Cut] {
            let remaining = blocks.values().filter_map(BlockPreview::remaining).collect();
            let ExpiredBlocks { whole, cut } =
                super::expired_blocks(remaining, rules_by_tenant, size_max, now_ns);
            // For each block that this step affects, the time from which rows are kept. `i64::MAX` keeps
            // none.
            let limits: HashMap<&str, i64> = match step {
                Step::Remove | Step::Trim => whole.iter().map(|meta| (&*meta.name, i64::MAX)).collect(),
                Step::Rules => HashMap::new(),
                Step::Cut => cut.iter().map(|(meta, time_ns)| (&*meta.name, *time_ns)).collect(),
            };
            for (name, block) in &mut *blocks {
                if block.take(step, limits.get(name.as_str()).copied().unwrap_or(i64::MIN)) {
                    block.apply(bucket).await?;
                    has_changed = true;
                }
            }
        }
        if !has_changed || size_max == 0 {
            let is_rewritten = |block: &BlockPreview| block.removed.0.rows > 0 && block.kept.0.rows > 0;
            return Ok(size_max > 0 && blocks.values().any(is_rewritten));
        }
    }
}

/// The sum of some rows.
#[derive(Clone, Copy)]
struct Tally(RunStats);

impl Tally {
    const NONE: Self = Self(RunStats { min_ns: i64::MAX, max_ns: i64::MIN, rows: 0, bytes: 0 });

    fn of(meta: &BlockMeta) -> Self {
        Self(RunStats { min_ns: meta.min_ns, max_ns: meta.max_ns, rows: meta.rows, bytes: meta.raw_bytes })
    }

    fn add(&mut self, run: RunStats) {
        let Self(sum) = self;
        (sum.rows, sum.bytes) = (sum.rows + run.rows, sum.bytes + run.bytes);
        (sum.min_ns, sum.max_ns) = (sum.min_ns.min(run.min_ns), sum.max_ns.max(run.max_ns));
    }

    fn add_row(&mut self, row: RowRef<'_>) {
        let bytes = row.body.len() as u64 + row.metadata.pair_bytes();
        self.add(RunStats { min_ns: row.ts_ns, max_ns: row.ts_ns, rows: 1, bytes });
    }
}

/// A block, and what the passes so far would make of it.
struct BlockPreview {
    meta: Arc<BlockMeta>,
    rules: Option<Arc<RetentionRules>>,
    /// The pins that overlap it.
    pinned: PinnedRows,
    now_ns: i64,
    /// Older rows are removed unless they are pinned; `i64::MAX` if the whole block has expired.
    kept_from_ns: i64,
    /// Whether it has been through [`Step::Rules`].
    has_rules_applied: bool,
    /// Whether it has pins, and has been through [`Step::Trim`].
    is_trimmed: bool,
    removed: Tally,
    kept: Tally,
}

impl BlockPreview {
    /// Notes `step`, which keeps the rows from `kept_from_ns`. Returns whether it may remove more rows than the steps before.
    fn take(&mut self, step: Step, kept_from_ns: i64) -> bool {
        let is_first = match step {
            _ if self.kept.0.rows == 0 => return false,
            Step::Remove if !self.pinned.is_empty() => return false,
            Step::Trim if self.pinned.is_empty() => return false,
            Step::Rules => !std::mem::replace(&mut self.has_rules_applied, true),
            Step::Trim => !std::mem::replace(&mut self.is_trimmed, true),
            Step::Remove | Step::Cut => false,
        };
        let keeps_less = kept_from_ns > self.kept_from_ns;
        self.kept_from_ns = self.kept_from_ns.max(kept_from_ns);
        is_first || keeps_less
    }

    /// The block that the kept rows would make, with an estimate of its size.
    fn remaining(&self) -> Option<Arc<BlockMeta>> {
        let Tally(kept) = self.kept;
        let Tally(removed) = self.removed;
        let meta = &self.meta;
        if removed.rows == 0 {
            return Some(meta.clone());
        }
        let weight = |rows: RunStats| (rows.bytes + rows.rows) as f64;
        let page_bytes = meta.size_bytes.saturating_sub(meta.tail_bytes) as f64;
        let size_bytes =
            meta.tail_bytes + (page_bytes * weight(kept) / (weight(kept) + weight(removed))) as u64;
        let RunStats { min_ns, max_ns, rows, .. } = kept;
        (rows > 0).then(|| Arc::new(BlockMeta { min_ns, max_ns, rows, size_bytes, ..BlockMeta::clone(meta) }))
    }

    /// Divides the rows of the stored block into the removed and the kept ones.
    async fn apply(&mut self, bucket: &Bucket) -> Result<()> {
        let meta = self.meta.clone();
        let now_ns = self.now_ns;
        if self.kept_from_ns == i64::MAX && self.pinned.is_empty() {
            (self.removed, self.kept) = (Tally::of(&meta), Tally::NONE);
            return Ok(());
        }
        let mut deletions = self.row_deletions();
        let for_streams = self
            .rules
            .as_ref()
            .filter(|rules| self.pinned.is_empty() && rules.first_expiry_ns(&meta) <= now_ns);
        if deletions.is_empty() && for_streams.is_none() {
            return Ok(());
        }
        let tail = bucket.get_ranges(&meta.name, meta.size_bytes, &[meta.tail_range()]).await?;
        let tail = tail.first().ok_or_else(|| Error::bug("the bucket returned no bytes for a range"))?;
        let block = Arc::new(Block::open(BlockMeta::clone(&meta), tail)?);
        let mut kept: Vec<u32> = (0..meta.streams).collect();
        if let Some(rules) = for_streams {
            match rules.apply(&block, now_ns)? {
                BlockRetention::Unchanged { .. } => {}
                BlockRetention::Expired => kept.clear(),
                BlockRetention::Partial(ordinals) => kept = ordinals,
                BlockRetention::Rows => deletions.push(Arc::new(RowRetention::new(rules, &meta, now_ns))),
            }
        }
        (self.removed, self.kept) = (Tally::NONE, Tally::NONE);
        // Count whole streams from the statistics of their runs. Streams that the deletions may affect are
        // read row by row below.
        for ordinal in 0..meta.streams {
            let tally = match kept.binary_search(&ordinal) {
                Err(_) => &mut self.removed,
                Ok(_) if deletions.is_empty() => &mut self.kept,
                Ok(_) => continue,
            };
            block.run_stats(ordinal, TimeRange::ALL).into_iter().for_each(|run| tally.add(run));
        }
        if deletions.is_empty() {
            return Ok(());
        }
        let cursor = BlockCursor::new(block, &kept, &ByteBudget::unbounded("preview of retention"))?;
        self.add_rows(bucket, cursor, &deletions).await
    }

    /// Returns the deletions that apply to single rows: the cut at `kept_from_ns`, the trimming around pins,
    /// and the retention rules for rows. None of them removes pinned rows.
    fn row_deletions(&self) -> Vec<Arc<dyn Deletion>> {
        let meta = &*self.meta;
        let rules = self.rules.as_ref();
        let now_ns = self.now_ns;
        let cut = (self.kept_from_ns > i64::MIN).then(|| RowRetention::before(meta, self.kept_from_ns));
        let trimmed = expired_beside_pins(meta, rules, false, now_ns).filter(|_| self.is_trimmed);
        let is_due = |rows: &RowRetention| {
            rows.due_hash(meta).is_some_and(|hash| missing_mark(meta, hash, &self.pinned).is_some())
        };
        let single = rules.map(|rules| RowRetention::new(rules, meta, now_ns)).filter(is_due);
        [cut, trimmed, single]
            .into_iter()
            .flatten()
            .map(|rows| self.pinned.exempt_from(Arc::new(rows)))
            .collect()
    }

    /// Reads all rows of `cursor`, about a page at a time, and adds each to the removed or the kept ones.
    async fn add_rows(
        &mut self,
        bucket: &Bucket,
        mut cursor: BlockCursor,
        deletions: &[Arc<dyn Deletion>],
    ) -> Result<()> {
        loop {
            let ranges = cursor.ranges_to_fetch()?;
            if !ranges.is_empty() {
                cursor.add_fetched(
                    bucket.get_ranges(&self.meta.name, self.meta.size_bytes, &ranges).await?.into(),
                );
            }
            cursor.decode_next()?;
            let stream = cursor.next_stream().map(|(stream, _)| stream.clone());
            let Some((stream, rows)) = stream.zip(cursor.next_run()) else { return Ok(()) };
            let remaining = RunRows::Plain(rows.clone()).without(stream.labels.as_ref(), deletions);
            let remaining = remaining.map(RunRows::into_plain).unwrap_or_default();
            crate::deletion::removed_rows(&rows, &remaining).for_each(|row| self.removed.add_row(row));
            remaining.rows().for_each(|row| self.kept.add_row(row));
        }
    }
}
