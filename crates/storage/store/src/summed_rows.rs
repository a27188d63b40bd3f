//! Keeps a selection from returning both a sum and rows that the sum contains (`docs/internals/design/retention.md#late-samples`).
//!
//! A day can be aggregated while copies of its rows wait in a head, or in the write-ahead log of a node that
//! is down, so no check at ingest can keep such rows out. Queries hide them instead. They rely on the record
//! that lists the members of each sum, and not on the aggregation rules.
//!
//! `find_sums` looks for possible sums in the indexes of blocks, and `possible_members` for series that have
//! rows on the same day. Only for these days are the records read. The result, `SummedRows`, is applied to
//! the scan like a deletion.

use crate::block::{Block, BlockMeta};
use crate::block_cache::RoundTrips;
use crate::engine::Engine;
use crate::key_index::{RowConditions, find_blocks};
use crate::select;
use aggregation::{Day, RECORD_NAME, Record, without_repeats};
use base::unit::DAY_NS;
use base::{Error, Lease, Result};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use hashbrown::{HashMap, HashSet};
use model::day_border::is_on_grid;
use model::{
    Deletion, Deletions, Labels, LabelsRef, Matcher, PartialResponse, RowColumns, RunStats, RunStream,
    ScanStats, Selection, StreamQuery, StreamStats, Tenant, TimeRange,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Number of blocks that are opened in parallel.
const PARALLEL_BLOCKS: usize = 16;
/// Memory for an entry of a table, without its labels.
const ENTRY_BYTES: usize = 100;
/// Memory of a decoded record, as a multiple of the length of its text.
const RECORD_EXPANSION: usize = 3;

/// The days on which each series may be a sum.
type SumDays = HashMap<Labels, Vec<Day>>;

/// Rows that the sums of a selection contain.
struct SummedRows {
    tenant: Tenant,
    range: TimeRange,
    /// The record of the sum, by the day and the fingerprint of a member.
    records: HashMap<(Day, u64), Arc<Record>>,
    lease: Lease,
}

/// Like [`select::select`], but without the rows that one of the selected sums contains.
pub fn select_once(engine: Arc<Engine>, selection: Selection, deletions: Deletions) -> RunStream {
    // No aggregation rule applies to rows that are less than a day old.
    let is_old = || selection.range.start_ns <= engine.clock.now_ns().saturating_sub(DAY_NS);
    if !engine.signal.has_floats() || !is_old() {
        return select::select(engine, selection, deletions);
    }
    let start = async move {
        engine.check_ready()?;
        let sequence = engine.known_state().sequence;
        let blocks = blocks_with_records(&engine, &selection).await?;
        let summed = Arc::new(SummedRows::find(&engine, &selection, &deletions, &blocks).await?);
        let hidden = (!summed.records.is_empty()).then(|| summed.clone() as Arc<dyn Deletion>);
        let all = deletions.iter().cloned().chain(hidden).collect();
        let runs = select::select(engine.clone(), selection.clone(), all);
        let end = async move {
            if engine.known_state().sequence == sequence {
                return Ok(());
            }
            summed.report_new_sums(&engine, &selection, &deletions, &blocks).await
        };
        Ok::<_, Error>(runs.chain(stream::once(end).filter_map(|end| std::future::ready(end.err().map(Err)))))
    };
    Box::pin(stream::once(start).try_flatten())
}

/// The days in `range` whose records the block can have.
fn recorded_days(meta: &BlockMeta, range: TimeRange) -> impl Iterator<Item = Day> {
    let days = meta.downsampled.map(|_| Day::between(meta.min_ns.max(range.start_ns), meta.max_ns));
    days.into_iter()
        .flatten()
        .take_while(move |day| day.range().start_ns < range.end_ns && meta.overlaps(day.record_range()))
}

async fn blocks_with_records(engine: &Arc<Engine>, selection: &Selection) -> Result<Vec<Arc<BlockMeta>>> {
    let tenant = &selection.tenant;
    let range = selection.range;
    let last_day = Day::of(range.end_ns.saturating_sub(1));
    let searched = last_day.map_or(range, |day| range.hull(day.record_range()));
    let has_records = |meta: &Arc<BlockMeta>| recorded_days(meta, range).next().is_some();
    let known = engine.known_state_of(tenant, searched);
    if known.is_some_and(|state| !state.known_blocks_in(tenant, searched).iter().any(has_records)) {
        return Ok(Vec::new());
    }
    // The scan reports if the list of blocks is incomplete.
    let wanted = RowConditions::streams(&selection.matchers);
    let unreported = PartialResponse::default().completeness();
    let mut blocks =
        find_blocks(engine, (tenant, searched), wanted, &ScanStats::default(), &unreported).await?;
    blocks.retain(has_records);
    Ok(blocks)
}

/// The matching series of `block` whose runs have the times of a sum, each with its day.
fn possible_sums(block: &Block, matchers: &[Matcher], range: TimeRange) -> Result<Vec<(Labels, Day)>> {
    let mut sums = Vec::new();
    for day in recorded_days(block.meta(), range) {
        let record = day.record_range();
        let fits = |run: &RunStats| {
            [run.min_ns, run.max_ns]
                .into_iter()
                .any(|ts_ns| is_on_grid(ts_ns) || ts_ns % DAY_NS == record.start_ns % DAY_NS)
        };
        for ordinal in block.matching_streams(matchers, record)? {
            if block.run_stats(ordinal, record).iter().any(fits) {
                sums.push((block.stream(ordinal)?.labels.clone(), day));
            }
        }
    }
    Ok(sums)
}

/// Returns, for each day, the fingerprints of the `series` that may be members of a sum: they have rows on
/// that day, and all labels of the sum and more.
fn possible_members(sums: &SumDays, series: &[StreamStats]) -> BTreeMap<Day, HashSet<u64>> {
    let mut label_names: HashMap<Option<&str>, BTreeSet<Vec<&[u8]>>> = HashMap::new();
    for sum in sums.keys() {
        let names = sum.iter().map(|(name, _)| name.as_bytes()).collect();
        label_names.entry(sum.get("__name__")).or_default().insert(names);
    }
    let mut members: BTreeMap<Day, HashSet<u64>> = BTreeMap::new();
    for StreamStats { stream, runs } in series {
        for names in label_names.get(&stream.labels.get("__name__")).into_iter().flatten() {
            let sum = stream.labels.as_ref().filtered(|name: &[u8], _: &[u8]| names.contains(&name));
            for day in sums.get(&sum).filter(|_| sum != stream.labels).into_iter().flatten() {
                if runs.iter().any(|run| day.range().overlaps(run.min_ns, run.max_ns)) {
                    members.entry(*day).or_default().insert(stream.fingerprint);
                }
            }
        }
    }
    members
}

/// Finds the selected series that may be sums in the indexes of `blocks`. The lease is on their memory.
async fn find_sums(
    engine: &Arc<Engine>,
    selection: &Selection,
    blocks: &[Arc<BlockMeta>],
) -> Result<(SumDays, Lease)> {
    let of_block = |at: usize| async move {
        let meta = &blocks[at];
        let matchers = selection.matchers.clone();
        let range = selection.range;
        let found = async {
            let block = engine.block_cache.get(meta, &selection.stats, &RoundTrips::default()).await?;
            engine.pool.run(move || possible_sums(&block, &matchers, range)).await?
        };
        match found.await {
            Err(error) => {
                engine.skip_unreadable(meta, error, &selection.completeness).await.map(|()| Vec::new())
            }
            found => found,
        }
    };
    let mut found = stream::iter(0..blocks.len()).map(of_block).buffer_unordered(PARALLEL_BLOCKS);
    let mut sums = SumDays::new();
    let mut lease = selection.budget.lease(0)?;
    while let Some(in_block) = found.try_next().await? {
        let mut bytes = 2 * size_of::<Day>() * in_block.len();
        for (labels, day) in in_block {
            let entry_bytes = ENTRY_BYTES + labels.bytes().len();
            let days = sums.entry(labels).or_default();
            bytes += if days.is_empty() { entry_bytes } else { 0 };
            days.push(day);
        }
        lease.grow(bytes as u64)?;
    }
    Ok((sums, lease))
}

impl SummedRows {
    async fn find(
        engine: &Arc<Engine>,
        selection: &Selection,
        deletions: &Deletions,
        blocks: &[Arc<BlockMeta>],
    ) -> Result<Self> {
        let Selection { tenant, matchers, budget, completeness, .. } = selection;
        let mut summed = Self {
            tenant: tenant.clone(),
            range: selection.range,
            records: HashMap::new(),
            lease: budget.lease(0)?,
        };
        let (sums, mut lease) = find_sums(engine, selection, blocks).await?;
        let days = sums.values().flatten().map(|day| day.range()).reduce(TimeRange::hull);
        let Some(range) = days.and_then(|days| days.intersection(selection.range)) else { return Ok(summed) };
        let query = StreamQuery {
            matchers: matchers.clone(),
            completeness: completeness.clone(),
            ..StreamQuery::new(tenant.clone(), engine.signal, range, budget.clone())
        };
        let series = select::streams(engine, query, deletions.clone()).await?;
        lease.grow(series.iter().map(StreamStats::held_bytes).sum())?;
        for (day, members) in engine.pool.run(move || possible_members(&sums, &series)).await? {
            let records = Selection {
                matchers: matchers.clone(),
                completeness: completeness.clone(),
                ..Selection::new(tenant.clone(), engine.signal, day.record_range(), budget.clone())
            };
            summed
                .add_records(day, members, select::select(engine.clone(), records, deletions.clone()))
                .await?;
        }
        Ok(summed)
    }

    /// Keeps only the records in `runs` that name one of the `members`.
    async fn add_records(&mut self, day: Day, mut members: HashSet<u64>, mut runs: RunStream) -> Result<()> {
        while let Some(run) = runs.try_next().await? {
            let rows = run.rows.into_plain();
            for text in rows.rows().filter_map(|row| row.metadata.get(RECORD_NAME)) {
                let Some(record) = Record::decode(text).map(Arc::new) else { continue };
                // This series is itself a sum, so it is not hidden. A sum of late series can have the labels
                // of an earlier sum that a further rule has aggregated.
                members.remove(&run.stream.fingerprint);
                self.records.remove(&(day, run.stream.fingerprint));
                let count = self.records.len();
                let named =
                    record.coverage.members().filter(|(fingerprint, _)| members.contains(fingerprint));
                self.records.extend(named.map(|(fingerprint, _)| ((day, fingerprint), record.clone())));
                if self.records.len() > count {
                    self.lease.grow(
                        (RECORD_EXPANSION * text.len() + ENTRY_BYTES * (self.records.len() - count)) as u64,
                    )?;
                }
            }
        }
        Ok(())
    }

    /// Marks the result as incomplete if a sum was stored during the query, so that the scan may have
    /// returned it together with its members. `known` are the blocks with records at the start of the query.
    async fn report_new_sums(
        &self,
        engine: &Arc<Engine>,
        selection: &Selection,
        deletions: &Deletions,
        known: &[Arc<BlockMeta>],
    ) -> Result<()> {
        let mut blocks = blocks_with_records(engine, selection).await?;
        let known: HashSet<&str> = known.iter().map(|meta| meta.name.as_str()).collect();
        blocks.retain(|meta| !known.contains(meta.name.as_str()));
        let current = Self::find(engine, selection, deletions, &blocks).await?;
        let Some((day, _)) = current.records.keys().find(|key| !self.records.contains_key(*key)) else {
            return Ok(());
        };
        selection.completeness.report_missing(format!(
            "samples may count twice, because the day from {} was aggregated during the query; run it again",
            model::time::rfc3339(day.start_ns())
        ))
    }
}

impl Deletion for SummedRows {
    fn tenant(&self) -> &Tenant {
        &self.tenant
    }

    fn range(&self) -> TimeRange {
        self.range
    }

    fn matchers(&self) -> &[Matcher] {
        &[]
    }

    fn removes_streams(&self) -> bool {
        false
    }

    fn remaining(&self, labels: LabelsRef<'_>, rows: &RowColumns) -> Option<RowColumns> {
        let fingerprint = model::stream::fingerprint(labels.bytes());
        let mut remaining = None;
        for day in Day::between(*rows.ts_ns.first()?, *rows.ts_ns.last()?) {
            if let Some(record) = self.records.get(&(day, fingerprint)) {
                remaining =
                    Some(without_repeats(fingerprint, remaining.as_ref().unwrap_or(rows), day, record));
            }
        }
        remaining.filter(|remaining| remaining.len() < rows.len())
    }
}
