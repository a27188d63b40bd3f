//! Keeps a series from being counted in two sums.
//!
//! Suppose that a rule has added `requests{app="a", pod="1"}` to the sum `requests{app="a"}`, and is then changed
//! to drop `app` instead of `pod`. If rows of that series arrive again for the same day, the new plan would add
//! them to `requests{pod="1"}` as well. Each sum stores a record of its members for the day, so this module
//! reads those records and removes such series from the plan.

use super::Job;
use super::plan::Plan;
use super::read::fold_runs;
use crate::block::Block;
use crate::block_cache::RoundTrips;
use crate::engine::Engine;
use aggregation::{RECORD_NAME, Record, Skip};
use base::{Error, Result};
use hashbrown::{HashMap, HashSet};
use model::stream::fingerprint;
use model::{Labels, RowColumns, ScanStats, TimeRange};
use std::sync::Arc;

/// Finds the series of a plan that a stored sum of another group already contains.
struct Search {
    /// The group of each planned series, by its fingerprint. A stored sum is a planned series of its own
    /// group, unless the plan no longer makes that sum.
    groups: HashMap<u64, usize>,
    /// The times at which the records of the job's day are stored.
    record_range: TimeRange,
    /// Fingerprints of the series that were found.
    in_other_sums: HashSet<u64>,
}

impl Search {
    /// Reads the records among `rows`, which belong to the stored series `sum`.
    fn read_records(&mut self, sum: Labels, rows: &RowColumns) -> Result<()> {
        let group_of_sum = self.groups.get(&fingerprint(sum.bytes()));
        let markers = rows.rows().filter(|row| self.record_range.contains(row.ts_ns));
        for record in markers.filter_map(|row| Record::decode(row.metadata.get(RECORD_NAME)?)) {
            for (member, _) in record.coverage.members() {
                if self.groups.get(&member).is_some_and(|group| Some(group) != group_of_sum) {
                    self.in_other_sums.insert(member);
                }
            }
        }
        Ok(())
    }
}

/// Removes the series from `plan` that are already members of a sum outside their group.
///
/// # Errors
/// Errors of reading blocks.
pub async fn skip_members(engine: &Engine, job: &Job, mut plan: Plan) -> Result<Plan> {
    if plan.series.is_empty() {
        return Ok(plan);
    }
    let in_other_sums = find_members(engine, job, &plan).await?;
    plan.series.retain(|series| {
        let labels = &series.stream.labels;
        // The sum of a group must stay in the plan, because the other series are added to it.
        let is_sum_of_group = *labels == plan.targets[series.group].labels;
        let is_skipped = in_other_sums.contains(&series.stream.fingerprint) && !is_sum_of_group;
        if is_skipped {
            plan.skipped.add(Skip::OtherSum, 1, labels);
        }
        !is_skipped
    });
    Ok(plan)
}

/// Returns the fingerprints of the series in `plan` that a stored sum of another group lists as its members.
async fn find_members(engine: &Engine, job: &Job, plan: &Plan) -> Result<HashSet<u64>> {
    let record_range = job.day.record_range();
    let groups = plan.series.iter().map(|series| (series.stream.fingerprint, series.group)).collect();
    let mut search = Search { groups, record_range, in_other_sums: HashSet::new() };
    // A sum keeps the metric name of its members, so no other metric needs to be read.
    let metric_names: Arc<HashSet<String>> = Arc::new(
        plan.targets.iter().filter_map(|target| Some(target.labels.get("__name__")?.to_owned())).collect(),
    );
    for meta in job.blocks.iter().filter(|meta| meta.downsampled.is_some() && meta.overlaps(record_range)) {
        let block = engine.block_cache.get(meta, &ScanStats::default(), &RoundTrips::default()).await?;
        let metric_names = metric_names.clone();
        let select_series = move || {
            let ordinals = series_of_metrics(&block, &metric_names, record_range)?;
            Ok::<_, Error>((block, ordinals))
        };
        let series = engine.pool.run(select_series).await??;
        let memory = engine.compaction_memory.clone();
        search = fold_runs(engine, series, memory, search, Search::read_records).await?;
    }
    Ok(search.in_other_sums)
}

/// Returns the ordinals of the series in `block` that overlap `range` and have one of the `metric_names`.
fn series_of_metrics(block: &Block, metric_names: &HashSet<String>, range: TimeRange) -> Result<Vec<u32>> {
    let mut ordinals = Vec::new();
    for ordinal in block.matching_streams(&[], range)? {
        if block.stream(ordinal)?.labels.get("__name__").is_some_and(|name| metric_names.contains(name)) {
            ordinals.push(ordinal);
        }
    }
    Ok(ordinals)
}
