//! Rows that retention would delete now, without deleting them.

use super::tenant_rules::RulesByTenant;
use crate::block::{Block, BlockMeta};
use crate::catalogue::Catalogue;
use crate::retention_rules::{BlockRetention, RetentionRules, SelectorParser};
use base::{Error, Result};
use bucket::Bucket;
use model::{BoxFuture, PinnedRows, ReadPins, RunStats, Signal, Tenant, TenantLimits, TimeRange};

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

/// Returns the rows of `signal` that retention would delete at `now_ns`, for each tenant that has some. Reads the tables of
/// blocks with expired streams, and changes nothing.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`], [`base::ErrorKind::Corrupt`].
pub fn expired_rows<'a>(
    bucket: &'a Bucket,
    signal: Signal,
    limits: &'a TenantLimits,
    parse_selector: SelectorParser,
    pins: Option<&'a dyn ReadPins>,
    now_ns: i64,
) -> BoxFuture<'a, Result<Vec<ExpiredRows>>> {
    Box::pin(async move {
        let catalogue = Catalogue::new(bucket.clone(), signal, String::new(), bucket.clock().clone());
        catalogue.open().await?;
        let (state, mut rules_by_tenant) =
            (catalogue.state(), RulesByTenant::new(limits, signal, parse_selector));
        let mut found = Vec::new();
        for tenant in state.tenants() {
            let Some(rules) = rules_by_tenant.get(tenant) else { continue };
            let pinned = match pins {
                Some(pins) => pins.pinned_rows(tenant, signal, now_ns).await?,
                None => PinnedRows::default(),
            };
            let mut expired =
                ExpiredRows { tenant: tenant.clone(), rows: 0, bytes: 0, min_ns: i64::MAX, max_ns: i64::MIN };
            for meta in state.blocks(tenant, TimeRange::ALL) {
                let pinned = pinned.overlapping(meta.min_ns, meta.max_ns);
                let has_expired = rules.has_expired(&meta, now_ns);
                if has_expired && pinned.is_empty() {
                    expired.add(meta.rows, meta.raw_bytes, meta.min_ns, meta.max_ns);
                } else if has_expired || rules.first_expiry_ns(&meta) <= now_ns {
                    for run in expired_runs(bucket, &meta, &rules, &pinned, now_ns).await? {
                        expired.add(run.rows, run.bytes, run.min_ns, run.max_ns);
                    }
                }
            }
            found.extend(Some(expired).filter(|expired| expired.rows > 0));
        }
        Ok(found)
    })
}

/// Expired runs of a block. A run that has partly expired or is partly pinned is cut as if its rows were spread evenly.
async fn expired_runs(
    bucket: &Bucket,
    meta: &BlockMeta,
    rules: &RetentionRules,
    pinned: &PinnedRows,
    now_ns: i64,
) -> Result<Vec<RunStats>> {
    let tail = bucket.get_ranges(&meta.name, meta.size_bytes, &[meta.tail_range()]).await?;
    let tail = tail.first().ok_or_else(|| Error::bug("the bucket returned no bytes for a range"))?;
    let block = Block::open(meta.clone(), tail)?;
    let kept_from_ns: Vec<i64> = match rules.apply(&block, now_ns)? {
        BlockRetention::Unchanged { .. } => return Ok(Vec::new()),
        BlockRetention::Expired => vec![i64::MAX; meta.streams as usize],
        BlockRetention::Partial(kept) => (0..meta.streams)
            .map(|ordinal| kept.binary_search(&ordinal).map_or(i64::MAX, |_| i64::MIN))
            .collect(),
        BlockRetention::Rows(kept_from_ns) => kept_from_ns,
    };
    let mut expired = Vec::new();
    for (ordinal, end_ns) in (0..).zip(kept_from_ns) {
        for run in block.run_stats(ordinal, TimeRange::ALL).into_iter().filter(|run| run.min_ns < end_ns) {
            let run = part_before(run, end_ns);
            let share = 1.0 - pinned.share_of(block.stream(ordinal)?.labels.as_ref(), &run);
            expired.extend((share > 0.0).then(|| scaled(run, share)));
        }
    }
    Ok(expired)
}

/// The part of a run that begins before `end_ns`.
fn part_before(run: RunStats, end_ns: i64) -> RunStats {
    if run.max_ns < end_ns {
        return run;
    }
    let share = end_ns.saturating_sub(run.min_ns) as f64 / run.max_ns.saturating_sub(run.min_ns) as f64;
    RunStats { max_ns: end_ns - 1, ..scaled(run, share) }
}

fn scaled(run: RunStats, share: f64) -> RunStats {
    let part = |count: u64| (count as f64 * share).ceil() as u64;
    RunStats { rows: part(run.rows), bytes: part(run.bytes), ..run }
}

impl ExpiredRows {
    fn add(&mut self, rows: u64, bytes: u64, min_ns: i64, max_ns: i64) {
        (self.rows, self.bytes) = (self.rows + rows, self.bytes + bytes);
        (self.min_ns, self.max_ns) = (self.min_ns.min(min_ns), self.max_ns.max(max_ns));
    }
}
