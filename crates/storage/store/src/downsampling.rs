//! Downsampling: rewrites old blocks of metrics with fewer samples (`docs/internals/design/retention.md#downsampling`).
//!
//! ```text
//! blocks that are old enough for a rule ─▶ copy the samples that are needed into new blocks ─▶ replace the old ones
//! ```
//!
//! A rewrite is a compaction of one block. An interrupted one changes nothing. The catalogue says how a block
//! was downsampled ([`Downsampling`]), so that it is rewritten once for each set of rules, and so that
//! queries read the segments of its series.

mod overlaps;

use crate::block::{BlockMeta, Downsampling};
use crate::block_cache::RoundTrips;
use crate::catalogue::Change;
use crate::compact::{BlockCursor, CompactionMode, MergeError, Round};
use crate::engine::Engine;
use aggregation::{DeclaredTypes, Resolution, evident_type, is_companion_name};
use base::{ErrorKind, Result};
use hashbrown::HashSet;
use limits::DownsamplingRule;
use model::BoxFuture;
use model::pinned::PinnedRows;
use model::{Deletion, LabelsRef, Matcher, RowColumns, RowSelector, ScanStats, Tenant, TimeRange};
use std::sync::Arc;

/// Rules of one tenant, the one with the longest interval first.
struct DownsamplingRules(Vec<Rule>);

#[derive(Clone)]
struct Rule {
    /// Conditions on the labels of a series; without any, all match.
    matchers: Vec<Matcher>,
    after_ns: i64,
    interval_ns: i64,
    /// Text from which the hash of the rules is made.
    text: String,
}

/// Samples of one block that its rules leave out.
struct DroppedRows {
    tenant: Tenant,
    rules: Vec<Rule>,
    /// See [`Downsampling::is_legacy`].
    is_legacy: bool,
    declared: Arc<DeclaredTypes>,
    /// The block's metric names that end in `_total`, `_count` or `_sum`. They can reveal another metric's
    /// type.
    names: HashSet<String>,
}

impl DownsamplingRules {
    fn new(rules: &[DownsamplingRule], parse: impl Fn(&str) -> Result<RowSelector>) -> Result<Self> {
        let parsed = rules.iter().filter(|rule| rule.interval.ns() > 0).map(|rule| {
            Ok(Rule {
                matchers: if rule.selector.is_empty() { Vec::new() } else { parse(&rule.selector)?.streams },
                after_ns: rule.after.ns(),
                interval_ns: rule.interval.ns(),
                text: format!("{} {}\n", rule.interval.ns(), rule.selector),
            })
        });
        let mut parsed = parsed.collect::<Result<Vec<_>>>()?;
        parsed.sort_by_key(|rule| std::cmp::Reverse(rule.interval_ns));
        Ok(Self(parsed))
    }

    /// Returns the rules for which all samples of the block are old enough at `now_ns`, and the
    /// `Downsampling` to record after applying them. Returns `None` if no rule is due, or if the same rules
    /// were already applied with the same pins.
    fn due(&self, meta: &BlockMeta, pinned: &PinnedRows, now_ns: i64) -> Option<(Vec<Rule>, Downsampling)> {
        let is_old = |rule: &&Rule| now_ns.saturating_sub(meta.max_ns) >= rule.after_ns;
        let due: Vec<Rule> = self.0.iter().filter(is_old).cloned().collect();
        let text: String = due.iter().map(|rule| rule.text.as_str()).collect();
        // The pins are part of the hash, so the block becomes due again when they change.
        let pins = pinned.overlapping(meta.min_ns, meta.max_ns).fingerprint();
        let rules = xxhash_rust::xxh3::xxh3_64(text.as_bytes()) ^ pins;
        let known = meta.downsampled.filter(|known| known.rules != rules);
        if due.is_empty() || meta.downsampled.is_some() && known.is_none() {
            return None;
        }
        // Samples that earlier rules have removed do not come back.
        let before_ns = known.map_or(0, |known| known.interval_ns);
        let interval_ns = due.iter().map(|rule| rule.interval_ns).fold(before_ns, i64::max);
        let has_segments = !known.is_some_and(Downsampling::is_legacy);
        Some((due, Downsampling { interval_ns, rules, has_segments }))
    }
}

impl Deletion for DroppedRows {
    fn tenant(&self) -> &Tenant {
        &self.tenant
    }

    fn range(&self) -> TimeRange {
        TimeRange::ALL
    }

    fn matchers(&self) -> &[Matcher] {
        &[]
    }

    fn removes_streams(&self) -> bool {
        false
    }

    fn remaining(&self, labels: LabelsRef<'_>, rows: &RowColumns) -> Option<RowColumns> {
        let matches = |rule: &&Rule| rule.matchers.iter().all(|matcher| matcher.matches_labels(labels));
        let rule = self.rules.iter().find(matches)?;
        let evident = evident_type(labels, &self.declared, &|name| self.names.contains(name));
        let resolution = Resolution { interval_ns: rule.interval_ns, is_legacy: self.is_legacy };
        aggregation::downsample(labels.get("__name__").unwrap_or_default(), evident, rows, resolution)
    }
}

impl Engine {
    /// Downsamples the samples for which a rule is due at `now_ns`, and returns the number of rewritten blocks. The future can
    /// be dropped at any point.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`]. Blocks that were already rewritten stay so.
    pub fn downsample(&self, now_ns: i64, mode: CompactionMode) -> BoxFuture<'_, Result<usize>> {
        Box::pin(async move {
            if !self.signal.has_floats() {
                return Ok(0);
            }
            let mut round = self.round("downsampling", mode.scope(), Vec::new());
            let mut rewritten = 0;
            let mut due = Vec::new();
            for blocks in self.own_blocks(mode.scope()).await?.chunk_by(|one, next| one.tenant == next.tenant)
            {
                let tenant = &blocks[0].tenant;
                let limits = (self.limits)(tenant);
                let parse = |text: &str| (self.parse_selector)(self.signal, text);
                let rules = match DownsamplingRules::new(&limits.downsampling, parse) {
                    Ok(rules) if rules.0.is_empty() => continue,
                    Ok(rules) => rules,
                    Err(error) => {
                        tracing::error!(%tenant, %error, "invalid rules for downsampling; the samples of this tenant stay as they are");
                        continue;
                    }
                };
                let Some(pinned) = self.pinned_rows(tenant, now_ns).await else { continue };
                let mut blocks = blocks.to_vec();
                blocks.retain(|meta| rules.due(meta, &pinned, now_ns).is_some());
                round.later += blocks.len();
                due.extend((!blocks.is_empty()).then(|| (tenant.clone(), rules, blocks)));
            }
            for (tenant, rules, blocks) in due {
                // The jobs that a stopped round has not begun stay in the backlog.
                round.later = round.later + round.waiting.len() - blocks.len();
                round.waiting = blocks.into();
                rewritten += self.downsample_tenant(&tenant, &mut round, &rules, now_ns, mode).await;
            }
            round.finish(rewritten)
        })
    }

    /// Downsamples the blocks of `tenant` that wait in `round` and are due.
    async fn downsample_tenant(
        &self,
        tenant: &Tenant,
        round: &mut Round<'_>,
        rules: &DownsamplingRules,
        now_ns: i64,
        mode: CompactionMode,
    ) -> usize {
        let Some(mut pinned) = self.pinned_rows(tenant, now_ns).await else { return 0 };
        let mut declared = None;
        let mut rewritten = 0;
        // A compaction can produce several blocks, which join the queue, so this bound is needed to make sure
        // that the round ends.
        let mut merges_left = self.catalogue.state().block_count();
        while let Some(meta) = round.next() {
            let Some((due, downsampled)) = rules.due(&meta, &pinned, now_ns) else { continue };
            if merges_left > 0 {
                match self
                    .merge_overlap(&meta, |other| rules.due(other, &pinned, now_ns).is_some(), mode)
                    .await
                {
                    Ok(Some(merged)) => {
                        round.waiting.extend(merged.into_iter().map(Arc::new));
                        merges_left -= 1;
                        continue;
                    }
                    Ok(None) => {}
                    Err(MergeError::Input(_, error) | MergeError::Other(error)) => {
                        tracing::warn!(%tenant, block = meta.name, %error, "cannot compact a block with its overlaps; downsampling it alone");
                    }
                }
            }
            let (declared, names) = match self.type_evidence(&meta, &mut declared).await {
                Ok(evidence) => evidence,
                Err(error) => {
                    round.note(&meta, self.report_failed_rewrite(&meta, error)).await;
                    continue;
                }
            };
            let is_legacy = downsampled.is_legacy();
            let dropped =
                Arc::new(DroppedRows { tenant: tenant.clone(), rules: due, is_legacy, declared, names });
            let dropped = pinned.overlapping(meta.min_ns, meta.max_ns).exempt_from(dropped);
            let result = self.rewrite_rows(&meta, dropped, downsampled, mode).await;
            rewritten += usize::from(round.note(&meta, result).await == Some(true));
            // A rewrite takes long enough for somebody to pin rows of the next block.
            let Some(current) = self.pinned_rows(tenant, now_ns).await else { break };
            pinned = current;
        }
        rewritten
    }

    /// Returns [`DroppedRows::declared`] and [`DroppedRows::names`] for a block. `declared` caches the declared types for the
    /// next block.
    async fn type_evidence(
        &self,
        meta: &Arc<BlockMeta>,
        declared: &mut Option<Arc<DeclaredTypes>>,
    ) -> Result<(Arc<DeclaredTypes>, HashSet<String>)> {
        let declared = match declared {
            Some(known) => known.clone(),
            None => declared.insert(Arc::new(self.aggregation.declared_types(&meta.tenant).await?)).clone(),
        };
        let block = self.block_cache.get(meta, &ScanStats::default(), &RoundTrips::default()).await?;
        let names = move || {
            block
                .index()
                .values("__name__")
                .filter(|name| is_companion_name(name))
                .map(str::to_owned)
                .collect()
        };
        Ok((declared, self.pool.run(names).await?))
    }

    /// Logs that a block could not be downsampled. Returns the error instead if it may be temporary.
    fn report_failed_rewrite(&self, meta: &BlockMeta, error: base::Error) -> Result<()> {
        if matches!(error.kind(), ErrorKind::Cancelled | ErrorKind::Unavailable) {
            return Err(error);
        }
        tracing::error!(tenant = %meta.tenant, block = meta.name, %error, "cannot downsample a block; will try again");
        self.metrics.compaction_failures.inc();
        Ok(())
    }

    /// Rewrites one block without the rows of `dropped`, and records `downsampled` in the catalogue. Returns
    /// false if the block was not rewritten, for example because nothing had to be removed or because of an
    /// error that is not temporary.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn rewrite_rows<'a>(
        &'a self,
        meta: &'a Arc<BlockMeta>,
        dropped: Arc<dyn Deletion>,
        downsampled: Downsampling,
        mode: CompactionMode,
    ) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            match self.try_rewrite_rows(meta, dropped, downsampled, mode).await {
                Ok(is_rewritten) => Ok(is_rewritten),
                Err(MergeError::Input(_, error) | MergeError::Other(error)) => {
                    self.report_failed_rewrite(meta, error).map(|()| false)
                }
            }
        })
    }

    async fn try_rewrite_rows(
        &self,
        meta: &Arc<BlockMeta>,
        dropped: Arc<dyn Deletion>,
        downsampled: Downsampling,
        mode: CompactionMode,
    ) -> Result<bool, MergeError> {
        // Held during compaction as well, so that only one store at a time needs the memory for it.
        let _turn = self.unmergeable_blocks.lock().await;
        if !self.catalogue.state().has(&meta.tenant, &meta.name) {
            return Ok(false);
        }
        let block = self.block_cache.get(meta, &ScanStats::default(), &RoundTrips::default()).await?;
        let open = async || {
            let block = block.clone();
            let budget = self.compaction_memory.clone();
            let open = move || {
                BlockCursor::new(block.clone(), &(0..block.meta().streams).collect::<Vec<_>>(), &budget)
            };
            self.pool.run(open).await?
        };
        if !self.has_rows_of(open().await?, &dropped).await? {
            // Only the catalogue changes, so that the block is not read again.
            let added = vec![BlockMeta { downsampled: Some(downsampled), ..(**meta).clone() }];
            let is_listed = |state: &crate::catalogue::State| state.has(&meta.tenant, &meta.name);
            self.catalogue.commit_when(&Change { added, ..Change::default() }, is_listed).await?;
            return Ok(false);
        }
        let mut output = self.write_remaining(vec![open().await?], Some(dropped), mode).await?;
        output.metas.iter_mut().for_each(|meta| meta.downsampled = Some(downsampled));
        let size_bytes: u64 = output.metas.iter().map(|meta| meta.size_bytes).sum();
        if !self.replace_one(meta, output.metas).await? {
            return Ok(false);
        }
        self.metrics.blocks_rewritten.inc();
        tracing::info!(
            tenant = %meta.tenant, block = meta.name, removed = output.deleted, rows = meta.rows,
            from_bytes = meta.size_bytes, to_bytes = size_bytes, "downsampled a block"
        );
        Ok(true)
    }
}
