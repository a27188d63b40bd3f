//! Rows that retention would delete now, without deleting them. The preview makes the decisions of a pass with the same functions,
//! and applies the same deletions to the rows of the blocks that the pass would rewrite.

use super::pinned::expired_beside_pins;
use super::streams::missing_mark;
use super::tenant_rules::RulesByTenant;
use crate::block::{Block, BlockMeta};
use crate::catalogue::Catalogue;
use crate::compact::BlockCursor;
use crate::retention_rules::{BlockRetention, RetentionRules, RowRetention, SelectorParser};
use base::{ByteBudget, Error, Result};
use bucket::Bucket;
use config::Config;
use hashbrown::HashSet;
use model::{
    BoxFuture, Deletion, PinnedRows, ReadPins, RunRows, RunStats, Signal, Tenant, TenantLimits, TimeRange,
};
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
}

/// Returns the rows of `signal` that a pass of retention would delete at `now_ns`, for each tenant that has some. Changes nothing.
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
        let catalogue = Catalogue::new(bucket.clone(), signal, String::new(), bucket.clock().clone());
        catalogue.open().await?;
        let (state, mut rules_by_tenant) =
            (catalogue.state(), RulesByTenant::new(limits, signal, parse_selector));
        let (blocks, size_max) = (state.all_blocks().cloned().collect(), super::size_max(config, signal));
        let whole = super::expired_blocks(blocks, &mut rules_by_tenant, size_max, now_ns).whole;
        let whole: HashSet<&str> = whole.iter().map(|meta| meta.name.as_str()).collect();
        let mut found = Vec::new();
        for tenant in state.tenants() {
            let rules = rules_by_tenant.get(tenant);
            let pinned = match pins {
                Some(pins) => pins.pinned_rows(tenant, signal, now_ns).await?,
                None => PinnedRows::default(),
            };
            let mut expired =
                ExpiredRows { tenant: tenant.clone(), rows: 0, bytes: 0, min_ns: i64::MAX, max_ns: i64::MIN };
            for meta in state.blocks(tenant, TimeRange::ALL) {
                let (is_whole, pinned) =
                    (whole.contains(meta.name.as_str()), pinned.overlapping(meta.min_ns, meta.max_ns));
                if is_whole && pinned.is_empty() {
                    let BlockMeta { min_ns, max_ns, rows, raw_bytes: bytes, .. } = *meta;
                    expired.add(RunStats { min_ns, max_ns, rows, bytes });
                } else {
                    let block =
                        BlockPreview { bucket, meta: &meta, rules: rules.as_ref(), pinned, is_whole, now_ns };
                    block.add_to(&mut expired).await?;
                }
            }
            found.extend(Some(expired).filter(|expired| expired.rows > 0));
        }
        Ok(found)
    })
}

/// A block that a pass does not remove without looking at it.
struct BlockPreview<'a> {
    bucket: &'a Bucket,
    meta: &'a BlockMeta,
    rules: Option<&'a Arc<RetentionRules>>,
    /// The pins that overlap it.
    pinned: PinnedRows,
    /// Whether it would be removed without them.
    is_whole: bool,
    now_ns: i64,
}

impl BlockPreview<'_> {
    async fn add_to(&self, expired: &mut ExpiredRows) -> Result<()> {
        let Self { bucket, meta, rules, now_ns, .. } = *self;
        let mut deletions = self.row_deletions();
        let for_streams =
            rules.filter(|rules| self.pinned.is_empty() && rules.first_expiry_ns(meta) <= now_ns);
        if deletions.is_empty() && for_streams.is_none() {
            return Ok(());
        }
        let tail = bucket.get_ranges(&meta.name, meta.size_bytes, &[meta.tail_range()]).await?;
        let tail = tail.first().ok_or_else(|| Error::bug("the bucket returned no bytes for a range"))?;
        let block = Arc::new(Block::open(meta.clone(), tail)?);
        let mut kept: Vec<u32> = (0..meta.streams).collect();
        if let Some(rules) = for_streams {
            match rules.apply(&block, now_ns)? {
                BlockRetention::Unchanged { .. } => {}
                BlockRetention::Expired => kept.clear(),
                BlockRetention::Partial(ordinals) => kept = ordinals,
                BlockRetention::Rows => deletions.push(Arc::new(RowRetention::new(rules, meta, now_ns))),
            }
        }
        for ordinal in (0..meta.streams).filter(|ordinal| kept.binary_search(ordinal).is_err()) {
            block.run_stats(ordinal, TimeRange::ALL).into_iter().for_each(|run| expired.add(run));
        }
        if deletions.is_empty() {
            return Ok(());
        }
        let cursor = BlockCursor::new(block, &kept, &ByteBudget::unbounded("preview of retention"))?;
        self.add_deleted(cursor, &deletions, expired).await
    }

    /// The deletions that trim a pinned block, and that apply the rules for single rows.
    fn row_deletions(&self) -> Vec<Arc<dyn Deletion>> {
        let Self { meta, rules, is_whole, now_ns, .. } = *self;
        let trimmed = expired_beside_pins(meta, rules, is_whole, now_ns).filter(|_| !self.pinned.is_empty());
        let is_due = |rows: &RowRetention| {
            rows.due_hash(meta).is_some_and(|hash| missing_mark(meta, hash, &self.pinned).is_some())
        };
        let single = rules.map(|rules| RowRetention::new(rules, meta, now_ns)).filter(is_due);
        trimmed.into_iter().chain(single).map(|rows| self.pinned.exempt_from(Arc::new(rows))).collect()
    }

    /// Reads all rows of `cursor`, about a page at a time, and adds those that `deletions` remove.
    async fn add_deleted(
        &self,
        mut cursor: BlockCursor,
        deletions: &[Arc<dyn Deletion>],
        expired: &mut ExpiredRows,
    ) -> Result<()> {
        loop {
            let ranges = cursor.ranges_to_fetch()?;
            if !ranges.is_empty() {
                cursor.add_fetched(
                    self.bucket.get_ranges(&self.meta.name, self.meta.size_bytes, &ranges).await?.into(),
                );
            }
            cursor.decode_next()?;
            let stream = cursor.next_stream().map(|(stream, _)| stream.clone());
            let Some((stream, rows)) = stream.zip(cursor.next_run()) else { return Ok(()) };
            let remaining = RunRows::Plain(rows.clone()).without(stream.labels.as_ref(), deletions);
            let remaining = remaining.map(RunRows::into_plain).unwrap_or_default();
            for row in crate::deletion::removed_rows(&rows, &remaining) {
                let bytes = row.body.len() as u64 + row.metadata.pair_bytes();
                expired.add(RunStats { min_ns: row.ts_ns, max_ns: row.ts_ns, rows: 1, bytes });
            }
        }
    }
}

impl ExpiredRows {
    fn add(&mut self, run: RunStats) {
        (self.rows, self.bytes) = (self.rows + run.rows, self.bytes + run.bytes);
        (self.min_ns, self.max_ns) = (self.min_ns.min(run.min_ns), self.max_ns.max(run.max_ns));
    }
}
