//! The usage in a time range: volumes, growth, last reads and proposals.
//!
//! `report` reads the stream statistics day by day into a `Tally`, which groups them into rows. A detailed
//! report also reads the period of the same length before the range, to show growth. A report by pattern
//! splits the rows of the services into log patterns. `finish` sorts and limits the rows, and adds the
//! proposals.

mod days;
mod patterns;
mod proposals;
mod tally;

use crate::attribution::Dimension;
use crate::reads::{ReadLog, Reads};
use crate::source::{Source, Volume};
use base::unit::{DAY_NS, MS_NS, Period, SECOND_NS};
use base::{Error, Result};
use model::time::rfc3339;
use model::{BoxFuture, Signal, TimeRange};
use proposals::Proposals;
use serde::Serialize;
use std::sync::Arc;
use tally::Tally;

/// Number of points in a plot.
const STEPS: usize = 24;

const RANGE_MAX_NS: i64 = 31 * DAY_NS;

/// The order of rows. Ties are ordered by name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    MostBytes,
    MostSeries,
    /// The largest increase in bytes comes first.
    MostGrowth,
    FewestReads,
}

/// A request for a [`Report`].
#[derive(Clone)]
pub struct ReportRequest {
    pub by: Dimension,
    pub range: TimeRange,
    /// Only streams with these names count.
    pub filters: Vec<(Dimension, String)>,
    /// Whether the previous period and proposals are wanted.
    pub is_detailed: bool,
    pub only_unread: bool,
    pub order: Order,
    pub limit: usize,
    /// `None` if reads are not recorded.
    pub reads: Option<Arc<ReadLog>>,
}

impl ReportRequest {
    /// Asks for all rows without details, the largest first.
    pub fn new(by: Dimension, range: TimeRange, reads: Option<Arc<ReadLog>>) -> Self {
        let order = Order::MostBytes;
        let limit = usize::MAX;
        Self { by, range, filters: Vec::new(), is_detailed: false, only_unread: false, order, limit, reads }
    }

    /// Returns the start of a step. The previous period has the first [`STEPS`] steps, and the range has the next.
    fn step_start_ns(&self, step: usize) -> i64 {
        let length_ns = self.range.length_ns();
        self.range.start_ns - length_ns + length_ns * step as i64 / STEPS as i64
    }

    fn check(&self) -> Result<()> {
        if self.range.start_ns < 0 || !(SECOND_NS..=RANGE_MAX_NS).contains(&self.range.length_ns()) {
            return Err(Error::invalid(format!(
                "the range has {} from {}; usage needs one of 1s to 31d after 1970",
                Period(self.range.length_ns()),
                rfc3339(self.range.start_ns)
            )));
        }
        if self.only_unread && self.reads.is_none() {
            return Err(Error::invalid(
                "unread=true needs recorded reads; turn on trefoil.usage_record_reads",
            ));
        }
        Ok(())
    }
}

/// The usage of one service, team, metric or pattern.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Row {
    pub name: String,
    /// The service of a pattern.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service: Option<String>,
    #[serde(flatten)]
    pub volume: Volume,
    /// The minimum and maximum number of rows, if the estimate may be off by more than a factor of two.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rows_between: Option<[u64; 2]>,
    pub previous: Volume,
    /// Bytes in each step.
    pub points: [u64; STEPS],
    pub last_read: Reads,
    /// Whether nobody has queried this data specifically. Rules over all services may still read it.
    #[serde(rename = "unread")]
    pub is_unread: bool,
    /// Queries that together select the data.
    pub queries: Vec<String>,
    pub proposals: Proposals,
    /// Position of the row's streams in the tally.
    #[serde(skip)]
    group: usize,
}

impl Row {
    fn add(&mut self, step: usize, volume: Volume) {
        let Some(point) = step.checked_sub(STEPS) else { return self.previous.add(volume) };
        self.volume.add(volume);
        self.points[point] += volume.bytes;
    }
}

/// The usage of one signal.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    pub signal: Signal,
    pub by: Dimension,
    pub team_label: String,
    pub start_ms: i64,
    pub end_ms: i64,
    pub step_ms: i64,
    pub reads_since_ms: Option<i64>,
    pub total: Volume,
    /// See [`Row::rows_between`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub total_rows_between: Option<[u64; 2]>,
    pub previous_total: Volume,
    pub points: [u64; STEPS],
    /// Number of rows without the limit.
    pub row_count: usize,
    pub rows: Vec<Row>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// Makes a report of the stored data.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a wrong request; errors of the store and the memory.
pub fn report(source: Source, request: ReportRequest) -> BoxFuture<'static, Result<Report>> {
    Box::pin(async move {
        request.check()?;
        let start_ns = request.step_start_ns(if request.is_detailed { 0 } else { STEPS });
        let mut warnings = warnings(&source, &request, start_ns);
        let range = TimeRange::new(start_ns, request.range.end_ns);
        let own = source.clone();
        let tally = source.pool.run(move || Tally::new(own, request, range)).await??;
        let mut tally = days::read(tally, range, &mut warnings).await?;
        let (mut rows, tally) =
            source.pool.run(move || tally.rows().map(|rows| (rows, Arc::new(tally)))).await??;
        if tally.request.by == Dimension::Pattern {
            sort(&mut rows, Order::MostBytes);
            rows = patterns::split(&tally, rows, &mut warnings).await?;
        }
        source.pool.run(move || finish(&tally, rows, warnings)).await
    })
}

fn sort(rows: &mut [Row], order: Order) {
    let rank = |row: &Row| match order {
        Order::MostBytes => -i128::from(row.volume.bytes),
        Order::MostSeries => -i128::from(row.volume.series),
        Order::MostGrowth => i128::from(row.previous.bytes) - i128::from(row.volume.bytes),
        Order::FewestReads => i128::from(row.last_read.count),
    };
    rows.sort_unstable_by(|a, b| (rank(a), &a.name, &a.service).cmp(&(rank(b), &b.name, &b.service)));
}

fn finish(tally: &Tally, mut rows: Vec<Row>, warnings: Vec<String>) -> Report {
    let source = &tally.source;
    let request = &tally.request;
    let total = tally.total();
    let row_count = rows.len();
    sort(&mut rows, request.order);
    rows.truncate(request.limit);
    if request.is_detailed {
        proposals::add(tally, &mut rows);
    }
    Report {
        signal: source.signal,
        by: request.by,
        team_label: source.limits.usage_team_label.clone(),
        start_ms: request.range.start_ns / MS_NS,
        end_ms: request.range.end_ns / MS_NS,
        step_ms: request.range.length_ns() / STEPS as i64 / MS_NS,
        reads_since_ms: request.reads.as_ref().map(|log| log.since_ms),
        total: total.volume,
        total_rows_between: total.rows_between,
        previous_total: total.previous,
        points: total.points,
        row_count,
        rows,
        warnings,
    }
}

fn warnings(source: &Source, request: &ReportRequest, start_ns: i64) -> Vec<String> {
    let mut warnings = Vec::new();
    if start_ns < source.complete_from_ns() {
        warnings.push(format!(
            "Only stored data counts, and data older than {} may have been removed, so growth can look larger than it is.",
            Period(source.lifetime_ns())
        ));
    }
    let is_recent = |log: &&ReadLog| log.since_ms > (source.now_ns - DAY_NS) / MS_NS;
    if let Some(log) = request.reads.as_deref().filter(|_| request.is_detailed).filter(is_recent) {
        warnings.push(format!(
            "Reads are known only since {}, so data that is in daily use can look unread.",
            rfc3339((log.since_ms / 1000).saturating_mul(SECOND_NS))
        ));
    }
    if let Some(until_ms) = request.reads.as_ref().and_then(|log| log.widened_until_ms) {
        warnings.push(format!(
            "There were too many different selectors, so reads until {} may count for their whole metric or service.",
            rfc3339(until_ms.saturating_mul(MS_NS))
        ));
    }
    if !source.policy.hidden().is_empty() {
        warnings.push(
            "With hidden fields, sizes are rounded, and reads that select by a hidden value are not shown."
                .to_owned(),
        );
    }
    warnings
}
