//! Everything that is read or computed before an expression is evaluated for a batch of steps.

use super::evaluator::Series;
use super::fetched_series::FetchedSeries;
use super::join::JoinedAnswer;
use super::sample_counts::SampleCounts;
use super::series_collector::CollectedSeries;
use crate::plan::{NodeId, SeriesScan, left_open_range};
use base::{Error, Lease, Result};
use model::Matcher;
use promql_syntax::ast::{Call, Subquery};
use std::sync::Arc;

/// Result of one scan.
#[derive(Debug)]
struct FetchedScan {
    scan: SeriesScan,
    collected: CollectedSeries,
    has_histograms: bool,
}

/// Result of a call that was evaluated shard by shard.
#[derive(Debug)]
pub(super) struct ShardedResult {
    /// Sorted by labels.
    pub series: Vec<Series>,
    pub counts: SampleCounts,
    pub lease: Lease,
}

/// The leaves of an expression, with leases on their memory.
#[derive(Debug)]
pub(super) struct FetchedData {
    scans: Vec<FetchedScan>,
    subqueries: Vec<(NodeId, CollectedSeries)>,
    sharded_calls: Vec<(NodeId, ShardedResult)>,
    /// Answers of the queries in `logql(…)` and `traceql(…)`, for all batches.
    pub joined: Arc<[JoinedAnswer]>,
}

impl FetchedData {
    /// Creates data without series.
    pub fn new(joined: Arc<[JoinedAnswer]>) -> Self {
        Self { scans: Vec::new(), subqueries: Vec::new(), sharded_calls: Vec::new(), joined }
    }

    /// Adds the result of `scan`.
    pub fn add_scan(&mut self, scan: SeriesScan, collected: CollectedSeries) {
        let has_histograms = collected.series.iter().any(FetchedSeries::has_histograms);
        self.scans.push(FetchedScan { scan, collected, has_histograms });
    }

    /// Adds the result of the subquery `node`.
    pub fn add_subquery(&mut self, node: NodeId, collected: CollectedSeries) {
        self.subqueries.push((node, collected));
    }

    /// Stores the result of the function call `node`, which was evaluated shard by shard, for
    /// [`Self::sharded_call`] to return.
    pub fn add_sharded_call(&mut self, node: NodeId, result: ShardedResult) {
        self.sharded_calls.push((node, result));
    }

    /// Returns the series that match `matchers`. Their samples cover at least `(before_ns, end_ns]`.
    pub fn series(&self, matchers: &[Matcher], before_ns: i64, end_ns: i64) -> Result<&[FetchedSeries]> {
        let expected = left_open_range(before_ns, end_ns);
        let covers = |fetched: &&FetchedScan| {
            let SeriesScan { matchers: scanned, range, .. } = &fetched.scan;
            scanned == matchers && range.start_ns <= expected.start_ns && expected.end_ns <= range.end_ns
        };
        let fetched = self.scans.iter().find(covers).ok_or_else(|| Error::bug("a selector was not read"))?;
        Ok(&fetched.collected.series)
    }

    /// Returns the series of `subquery`.
    pub fn subquery(&self, subquery: &Subquery) -> Result<&[FetchedSeries]> {
        let found = self.subqueries.iter().find(|(node, _)| *node == NodeId::of(subquery));
        Ok(&found.ok_or_else(|| Error::bug("a subquery was not evaluated"))?.1.series)
    }

    /// Returns the result of `call`, if it was evaluated shard by shard.
    pub fn sharded_call(&self, call: &Call) -> Option<&ShardedResult> {
        self.sharded_calls.iter().find(|(node, _)| *node == NodeId::of(call)).map(|(_, result)| result)
    }

    /// Whether a series that matches `matchers` has histograms.
    pub fn has_histograms(&self, matchers: &[Matcher]) -> bool {
        self.scans.iter().any(|fetched| fetched.has_histograms && fetched.scan.matchers == matchers)
    }

    /// Whether there are results of calls that were evaluated shard by shard.
    pub fn has_sharded_calls(&self) -> bool {
        !self.sharded_calls.is_empty()
    }

    /// Number of samples held.
    pub fn samples(&self) -> u64 {
        self.collected().map(|collected| collected.samples).sum()
    }

    /// Number of series held.
    pub fn series_count(&self) -> u64 {
        self.collected().map(|collected| collected.series.len() as u64).sum()
    }

    /// Memory of the series without their samples.
    pub fn label_bytes(&self) -> u64 {
        self.collected().map(|collected| collected.label_bytes).sum()
    }

    /// Memory of the samples.
    pub fn sample_bytes(&self) -> u64 {
        self.collected().map(|collected| collected.lease.bytes() - collected.label_bytes).sum()
    }

    fn collected(&self) -> impl Iterator<Item = &CollectedSeries> {
        let of_scans = self.scans.iter().map(|fetched| &fetched.collected);
        of_scans.chain(self.subqueries.iter().map(|(_, collected)| collected))
    }
}
