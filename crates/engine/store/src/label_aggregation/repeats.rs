//! Keeps a flush from storing samples that a sum already has.
//!
//! Pushes are checked on arrival, but their day can be aggregated while they wait in a head or in the log of a node that is down.
//! The records of the sums decide, so this needs no rule. Blocks are read without a selection, because a store also flushes
//! while it answers none.

use super::read::fold_runs;
use crate::block_cache::RoundTrips;
use crate::engine::Engine;
use crate::head::Head;
use aggregation::{Coverage, Day, RECORD_NAME, Record, repeated_samples};
use base::unit::DAY_NS;
use base::{ByteBudget, Error, Lease, Result};
use hashbrown::{HashMap, HashSet};
use model::day_border::MARKER_NS;
use model::{BoxFuture, Matcher, RowColumns, ScanStats, Tenant, TimeRange};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Memory for the record of one series and day, without its stretches.
const RECORD_BYTES: usize = 600;

/// The times for which sums have the series of a head.
pub struct SummedRows {
    /// Fingerprints of the series with old samples, and the days of these samples.
    series: HashSet<u64>,
    days: BTreeSet<Day>,
    /// The part of each record that concerns a series, by its fingerprint.
    records: HashMap<u64, Vec<(Day, Record)>>,
    lease: Lease,
}

impl SummedRows {
    /// Whether a sum has samples of the series with `fingerprint`.
    pub fn concerns(&self, fingerprint: u64) -> bool {
        self.records.contains_key(&fingerprint)
    }

    /// Returns the sorted `rows` of a series without those that a sum has.
    pub fn remaining(&self, fingerprint: u64, rows: &RowColumns) -> RowColumns {
        let record_of = |day: Day| Some(&self.records.get(&fingerprint)?.iter().find(|one| one.0 == day)?.1);
        let are_repeated = repeated_samples(fingerprint, &rows.ts_ns, record_of);
        RowColumns::from_rows(
            rows.rows().zip(are_repeated).filter(|(_, is_repeated)| !is_repeated).map(|(row, _)| row),
        )
    }

    fn add_records(&mut self, rows: &RowColumns) -> Result<()> {
        for row in rows.rows().filter(|row| row.ts_ns.rem_euclid(DAY_NS) == MARKER_NS) {
            let Some(day) = Day::of(row.ts_ns).filter(|day| self.days.contains(day)) else { continue };
            let Some(record) = row.metadata.get(RECORD_NAME).and_then(Record::decode) else { continue };
            for (fingerprint, stretches) in
                record.coverage.members().filter(|one| self.series.contains(&one.0))
            {
                self.lease.grow((RECORD_BYTES + size_of_val(stretches)) as u64)?;
                let mut coverage = Coverage::default();
                coverage.add(fingerprint, stretches.iter().copied());
                self.records.entry(fingerprint).or_default().push((day, Record { coverage, ..record }));
            }
        }
        Ok(())
    }
}

impl Engine {
    /// Finds the sums that have series of the frozen `head`. A failure is only logged, because a flush must not depend on old blocks.
    pub fn summed_rows<'a>(
        &'a self,
        tenant: &'a Tenant,
        head: &'a Arc<Head>,
    ) -> BoxFuture<'a, Option<SummedRows>> {
        Box::pin(async move {
            if !self.signal.has_floats() {
                return None;
            }
            self.read_summed_rows(tenant, head.clone()).await.unwrap_or_else(|error| {
                tracing::warn!(
                    %tenant, %error,
                    "cannot compare old samples with aggregated series; repeated ones count twice until label aggregation processes them"
                );
                None
            })
        })
    }

    async fn read_summed_rows(&self, tenant: &Tenant, head: Arc<Head>) -> Result<Option<SummedRows>> {
        // No rule applies to a younger sample.
        let old = TimeRange::new(0, self.clock.now_ns().saturating_sub(DAY_NS).max(0));
        let late = self.pool.run(move || head.stream_stats(&[], old)).await?;
        let runs = || late.iter().flat_map(|(_, runs)| runs);
        let first = runs().map(|run| run.min_ns.max(old.start_ns)).min();
        let last = runs().map(|run| run.max_ns.min(old.end_ns)).max();
        let Some((first_ns, last_ns)) = first.zip(last) else { return Ok(None) };
        let range = TimeRange::new(first_ns, Day::of(last_ns).map_or(last_ns, |day| day.range().end_ns));
        let blocks = self.catalogue.blocks(tenant, range).await?;
        let mut days = BTreeSet::new();
        for meta in blocks.iter().filter(|meta| meta.downsampled.is_some()) {
            days.extend(Day::between(meta.min_ns, meta.max_ns));
        }
        days.retain(|day| runs().any(|run| day.range().overlaps(run.min_ns, run.max_ns)));
        if days.is_empty() {
            return Ok(None);
        }
        let names: BTreeSet<&str> =
            late.iter().filter_map(|(stream, _)| stream.labels.get("__name__")).collect();
        let matchers = [Matcher::any_of("__name__", names)?];
        let series = late.iter().map(|(stream, _)| stream.fingerprint).collect();
        let budget = ByteBudget::new("check of late samples", self.memory.query_bytes);
        let mut summed = SummedRows { series, days, records: HashMap::new(), lease: budget.lease(0)? };
        for meta in &blocks {
            if !summed
                .days
                .iter()
                .any(|day| (meta.min_ns..=meta.max_ns).contains(&(day.end_ns() + MARKER_NS)))
            {
                continue;
            }
            let block = self.block_cache.get(meta, &ScanStats::default(), &RoundTrips::default()).await?;
            let matchers = matchers.clone();
            let find = move || {
                let ordinals = block.matching_streams(&matchers, range)?;
                Ok::<_, Error>((block, ordinals))
            };
            let found = self.pool.run(find).await??;
            summed = fold_runs(self, found, budget.clone(), summed, |summed, _, run| summed.add_records(run))
                .await?;
        }
        Ok(Some(summed))
    }
}
