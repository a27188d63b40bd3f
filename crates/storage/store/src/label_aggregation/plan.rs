//! Finds the groups of a day, and where their series are stored. It reads only the indexes of blocks.
//!
//! A *group* is a sum (its `Target`) together with the series that it replaces. `plan` goes over the blocks
//! twice. `find_series` assigns each series that a rule selects to a group. `find_places` notes which blocks
//! have rows of these series, in the day and around it. `finish` then sorts the series, so that those of one
//! group are adjacent.

use super::{Job, SkippedSeries};
use crate::block::{Block, sort_key};
use crate::block_cache::RoundTrips;
use crate::engine::Engine;
use aggregation::{DeclaredTypes, DistantRows, Skip, Target, evident_type, is_companion_name};
use base::{ByteBudget, Lease, Result};
use hashbrown::{HashMap, HashSet};
use model::stream::fingerprint;
use model::{Labels, ScanStats, Stream, TimeRange};
use std::sync::Arc;

/// Memory for a series in the tables of a job, without its labels.
const SERIES_BYTES: u64 = 300;
/// Memory for a place, with spare capacity.
const PLACE_BYTES: u64 = 2 * size_of::<Place>() as u64;
/// Memory for a row without its body.
const ROW_BYTES: u64 = 16;

/// The rows of a series in one block.
pub struct Place {
    /// Position among the blocks of the job.
    pub block: usize,
    pub ordinal: u32,
    /// Whether some of the rows may lie within the day.
    pub is_in_day: bool,
}

pub struct PlannedSeries {
    pub stream: Arc<Stream>,
    /// Position of its sum in [`Plan::targets`].
    pub group: usize,
    pub places: Vec<Place>,
    pub distant: DistantRows,
    /// Upper estimate of the memory of its rows.
    pub bytes: u64,
    /// Longest interval to which one of its blocks was downsampled without segments.
    pub sparse_ns: i64,
}

pub struct Plan {
    pub targets: Vec<Target>,
    /// Series of the groups, including the sums themselves, in the order in which they are added and written.
    pub series: Vec<PlannedSeries>,
    pub skipped: SkippedSeries,
    pub lease: Lease,
}

struct Planner {
    job: Arc<Job>,
    plan: Plan,
    /// Position in [`Plan::series`] of each series that was seen; `None` if it is skipped.
    known: HashMap<Labels, Option<usize>>,
    fingerprints: HashSet<u64>,
    /// The day's metric names that end in `_total`, `_count` or `_sum`. They can reveal another metric's
    /// type.
    paired_names: HashSet<String>,
}

/// One pass over the blocks. It receives each block with its position in `Job::blocks`.
type Pass = fn(&mut Planner, usize, &Block) -> Result<()>;

/// Plans `job`.
///
/// # Errors
/// [`base::ErrorKind::Limit`] if the plan needs more than `limit_bytes`, and errors of reading blocks.
pub async fn plan(engine: &Engine, job: &Arc<Job>, limit_bytes: u64) -> Result<Plan> {
    let lease = ByteBudget::new("label aggregation", limit_bytes).lease(0)?;
    let plan = Plan { targets: Vec::new(), series: Vec::new(), skipped: SkippedSeries::default(), lease };
    let (known, fingerprints, paired_names) = Default::default();
    let mut planner = Planner { job: job.clone(), plan, known, fingerprints, paired_names };
    for (pass, range) in
        [(Planner::find_series as Pass, job.day.range()), (Planner::find_places, TimeRange::ALL)]
    {
        for (at, meta) in job.blocks.iter().enumerate().filter(|(_, meta)| meta.overlaps(range)) {
            let block = engine.block_cache.get(meta, &ScanStats::default(), &RoundTrips::default()).await?;
            planner = engine.pool.run(move || pass(&mut planner, at, &block).map(|()| planner)).await??;
        }
        if planner.plan.series.is_empty() {
            break;
        }
    }
    let declared = if planner.plan.series.is_empty() {
        DeclaredTypes::new()
    } else {
        engine.aggregation.declared_types(&job.tenant).await?
    };
    engine.pool.run(move || planner.finish(&declared)).await
}

impl Planner {
    fn find_series(&mut self, _: usize, block: &Block) -> Result<()> {
        let job = self.job.clone();
        for matchers in job.conditions.rules.selectors() {
            for ordinal in block.matching_streams(matchers, job.day.range())? {
                let stream = block.stream(ordinal)?;
                if !self.known.contains_key(&stream.labels) {
                    self.consider(stream)?;
                }
            }
        }
        Ok(())
    }

    /// Adds a new series to its group, or records why it is skipped. Ignores the series if no rule changes
    /// it, or if it belongs to another shard.
    fn consider(&mut self, stream: Arc<Stream>) -> Result<()> {
        let job = self.job.clone();
        let labels = &stream.labels;
        let Some(target) = job.conditions.rules.target(labels).transpose() else { return Ok(()) };
        let hash = target.as_ref().map_or(stream.fingerprint, |target| fingerprint(target.labels.bytes()));
        if hash % job.shard.1 != job.shard.0 {
            return Ok(());
        }
        let series_bytes = SERIES_BYTES + labels.bytes().len() as u64;
        let groups = self.plan.targets.len();
        let checked = target.and_then(|target| job.conditions.check(labels, &target.labels).map(|()| target));
        match checked.and_then(|target| self.group_of(target)) {
            Ok(group) => self.push(stream, group),
            Err(reason) => {
                self.plan.skipped.add(reason, 1, labels);
                self.known.insert(labels.clone(), None);
            }
        }
        // If the series has started a new group, the entry of the sum takes memory as well.
        self.plan.lease.grow(series_bytes * (1 + self.plan.targets.len() - groups) as u64)
    }

    /// Returns the number of the group for `target`, and creates it if it is new. The sum itself becomes a
    /// series of its group.
    fn group_of(&mut self, target: Target) -> Result<usize, Skip> {
        if let Some(Some(at)) = self.known.get(&target.labels) {
            let group = self.plan.series[*at].group;
            return self.plan.targets[group].combine(target.interval_ns, target.metric_type).map(|()| group);
        }
        let group = self.plan.targets.len();
        self.push(Arc::new(Stream::new(target.labels.clone())), group);
        self.plan.targets.push(target);
        Ok(group)
    }

    fn push(&mut self, stream: Arc<Stream>, group: usize) {
        self.known.insert(stream.labels.clone(), Some(self.plan.series.len()));
        self.fingerprints.insert(stream.fingerprint);
        self.plan.series.push(PlannedSeries {
            stream,
            group,
            places: Vec::new(),
            distant: DistantRows::default(),
            bytes: 0,
            sparse_ns: 0,
        });
    }

    fn find_places(&mut self, at: usize, block: &Block) -> Result<()> {
        let is_near = block.meta().overlaps(self.job.range);
        for name in block.index().values("__name__").filter(|name| is_near && is_companion_name(name)) {
            if self.paired_names.insert(name.to_owned()) {
                self.plan.lease.grow((size_of::<String>() + name.len()) as u64)?;
            }
        }
        for (ordinal, hash) in (0..).zip(block.fingerprints()?) {
            if self.fingerprints.contains(hash)
                && let Some(Some(position)) = self.known.get(&block.stream(ordinal)?.labels)
            {
                let series = &mut self.plan.series[*position];
                let runs = block.run_stats(ordinal, self.job.range);
                let is_in_day = runs.iter().any(|run| self.job.day.range().overlaps(run.min_ns, run.max_ns));
                for run in block.run_stats(ordinal, self.job.day.search_range()) {
                    series.distant.add(self.job.day, run.min_ns, run.max_ns);
                }
                let near = block.run_stats(ordinal, self.job.day.with_neighbours());
                if runs.is_empty() && near.is_empty() {
                    continue;
                }
                series.places.push(Place { block: at, ordinal, is_in_day });
                series.bytes += 2 * near.iter().map(|run| run.bytes / run.rows.max(1)).max().unwrap_or(0);
                series.bytes += runs.iter().map(|run| run.bytes + ROW_BYTES * run.rows).sum::<u64>();
                if let Some(legacy) =
                    self.job.blocks[at].downsampled.filter(|known| is_in_day && known.is_legacy())
                {
                    series.sparse_ns = series.sparse_ns.max(legacy.interval_ns);
                }
                self.plan.lease.grow(PLACE_BYTES)?;
            }
        }
        Ok(())
    }

    fn finish(self, declared: &DeclaredTypes) -> Plan {
        let Self { mut plan, paired_names, .. } = self;
        for target in &mut plan.targets {
            target.evident_type =
                evident_type(target.labels.as_ref(), declared, &|name| paired_names.contains(name));
        }
        plan.series.sort_by_cached_key(|series| {
            let labels = &series.stream.labels;
            (sort_key(&plan.targets[series.group].labels), labels.iter().count(), labels.clone())
        });
        plan
    }
}
