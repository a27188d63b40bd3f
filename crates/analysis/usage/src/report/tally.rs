//! Sums the runs of streams by group and step. Memory use grows with the number of groups, not with the
//! streams that come and go over a long range.
//!
//! The first `STEPS` steps are the previous period, and the rest are the requested range. The caller goes
//! backwards through the days with `begin_day`, and passes each stream to `add`. New streams are buffered,
//! and matched against the recorded reads in batches. `rows` returns the result.

use super::{ReportRequest, Row, STEPS, proposals};
use crate::attribution::Attribution;
use crate::reads::{GroupReads, ReadLog, Reads};
use crate::source::{Source, Uncertainty, Volume};
use base::unit::DAY_NS;
use base::{Lease, Result};
use model::{Labels, Matcher, RunStats, StreamStats, TimeRange};
use std::collections::{BTreeSet, HashMap};

/// Approximate memory of a stream in a list, besides its labels.
const STREAM_BYTES: u64 = 96;
/// Approximate memory of a [`SeenSeries`] in its table.
const SERIES_BYTES: u64 = 32;
/// Maximum memory for new streams that wait to be matched with reads, and for the series of past days. Each also gets at most an eighth of
/// the query's memory.
const BUFFER_BYTES_MAX: u64 = 64 << 20;

/// The streams that have the same name in the dimension of the report, such as the same service.
pub struct Group {
    /// The streams with only those labels on which selectors and proposals depend.
    pub streams: BTreeSet<Labels>,
    /// The volume in each step. A stream counts as a series in only one step of each period.
    pub steps: [Volume; 2 * STEPS],
    /// How uncertain the row count for the requested range is.
    uncertainty: Uncertainty,
}

#[derive(Default)]
struct SeenSeries {
    /// Whether the series has been counted in the previous period, and in the range.
    is_counted: [bool; 2],
    /// The number of the last day on which the series was seen.
    day: u32,
}

pub struct Tally {
    pub source: Source,
    pub request: ReportRequest,
    pub groups: Vec<Group>,
    /// Whether a series may have been counted twice.
    pub has_forgotten_series: bool,
    /// The time that is counted.
    range: TimeRange,
    attribution: Attribution,
    /// The conditions of a policy with selectors.
    permitted: Vec<Vec<Matcher>>,
    /// Names of the labels in [`Group::streams`].
    kept_names: BTreeSet<Vec<u8>>,
    step_starts_ns: [i64; 2 * STEPS + 1],
    /// The index in `groups` of each name.
    positions: HashMap<String, usize>,
    /// The series seen so far, by fingerprint.
    series: HashMap<u64, SeenSeries>,
    /// The day that is being read, and how many days it represents.
    day: u32,
    day_weight: i64,
    /// The streams that wait to be matched with reads, each with its group, and the lease for their memory.
    unmatched: (Vec<(Labels, usize)>, Lease),
    /// The selectors that wait for streams, as [`ReadLog::awaited`] returns them.
    awaited: ReadLog,
    /// The matches of the recorded selectors, and of the selectors in `awaited`.
    reads: [GroupReads; 2],
    lease: Lease,
}

impl Tally {
    pub fn new(source: Source, request: ReportRequest, range: TimeRange) -> Result<Self> {
        let mut tally = Self {
            groups: Vec::new(),
            has_forgotten_series: false,
            range,
            attribution: Attribution::new(source.signal, &source.limits),
            permitted: match source.policy.selectors() {
                [] => Vec::new(),
                _ => source.policy.conditions(source.signal, &[])?,
            },
            kept_names: BTreeSet::new(),
            step_starts_ns: std::array::from_fn(|step| request.step_start_ns(step)),
            positions: HashMap::new(),
            series: HashMap::new(),
            day: 0,
            day_weight: 1,
            unmatched: (Vec::new(), source.memory.lease(0)?),
            awaited: ReadLog::default(),
            reads: Default::default(),
            lease: source.memory.lease(0)?,
            source,
            request,
        };
        let of_rows = tally.attribution.labels(tally.request.by).iter().cloned();
        let names = tally.scope().into_iter().map(str::to_owned).chain(of_rows);
        let kept_names = names.chain(proposals::label_names(&tally.source)).map(String::into_bytes).collect();
        tally.kept_names = kept_names;
        if let Some(log) = &tally.request.reads {
            let awaited =
                log.awaited(tally.source.signal, &tally.attribution, tally.request.by, &tally.scope())?;
            tally.lease.grow((log.held_bytes + awaited.held_bytes) as u64)?;
            tally.awaited = awaited;
        }
        Ok(tally)
    }

    fn buffer_bytes_max(&self) -> u64 {
        BUFFER_BYTES_MAX.min(self.source.memory.limit_bytes() / 8)
    }

    /// Starts counting the streams of an earlier day, which also represents the `weight - 1` days before it.
    pub fn begin_day(&mut self, weight: i64) {
        let count = self.series.len();
        if count as u64 * SERIES_BYTES > self.buffer_bytes_max() {
            self.series.retain(|_, series| series.day == self.day);
            self.has_forgotten_series |= self.series.len() < count;
            self.lease.shrink((count - self.series.len()) as u64 * SERIES_BYTES);
        }
        (self.day, self.day_weight) = (self.day + 1, weight);
    }

    pub fn add(&mut self, stats: &StreamStats, slice: TimeRange) -> Result<()> {
        let labels = &stats.stream.labels;
        if self.request.filters.iter().any(|(by, name)| self.attribution.name(*by, labels) != name) {
            return Ok(());
        }
        let name = self.attribution.name(self.request.by, labels);
        let position = self.positions.get(name).copied().unwrap_or(self.groups.len());
        if position == self.groups.len() {
            self.lease.grow((size_of::<Group>() + size_of::<Row>() + 2 * name.len()) as u64)?;
            self.positions.insert(name.to_owned(), position);
            let steps = [Volume::default(); 2 * STEPS];
            self.groups.push(Group { streams: BTreeSet::new(), steps, uncertainty: Uncertainty::default() });
        }
        if !self.series.contains_key(&stats.stream.fingerprint) {
            self.add_new_stream(labels, position)?;
        }
        let series = self.series.entry(stats.stream.fingerprint).or_default();
        series.day = self.day;
        let group = &mut self.groups[position];
        let starts_ns = &self.step_starts_ns;
        let step_of = |time_ns: i64| starts_ns[1..2 * STEPS].partition_point(|start_ns| *start_ns <= time_ns);
        // Samples are evenly spread in time, so only logs and spans make the count uncertain. A run can
        // appear in several slices, and its uncertainty is added only in the slice that holds its last moment
        // within the range.
        if self.source.signal.has_events() {
            let range = self.request.range;
            let runs = stats.runs.iter().filter(|run| range.overlaps(run.min_ns, run.max_ns));
            for run in runs.filter(|run| slice.contains(run.max_ns.min(range.end_ns - 1))) {
                group.uncertainty.add(Uncertainty::of_run(run, range));
            }
        }
        // A day that represents several is added once for each of them, shifted back by whole days.
        for shift_ns in (0..self.day_weight).map(|days| days * DAY_NS) {
            let start_ns = (slice.start_ns - shift_ns).max(self.range.start_ns);
            let end_ns = slice.end_ns - shift_ns;
            let shifted = |run: &RunStats| {
                let [min_ns, max_ns] = [run.min_ns, run.max_ns].map(|ns| ns.saturating_sub(shift_ns));
                RunStats { min_ns, max_ns, ..*run }
            };
            let is_inside = |run: &RunStats| run.min_ns.max(start_ns) <= run.max_ns.min(end_ns - 1);
            for run in stats.runs.iter().map(shifted).filter(is_inside) {
                for step in step_of(run.min_ns.max(start_ns))..=step_of(run.max_ns.min(end_ns - 1)) {
                    let part = TimeRange::new(starts_ns[step].max(start_ns), starts_ns[step + 1].min(end_ns));
                    let is_new = !std::mem::replace(&mut series.is_counted[step / STEPS], true);
                    group.steps[step].add(Volume { series: is_new.into(), ..Volume::of_run(&run, part) });
                }
            }
        }
        Ok(())
    }

    fn add_new_stream(&mut self, labels: &Labels, group: usize) -> Result<()> {
        let kept = labels.as_ref().filtered(|name, _| self.kept_names.contains(name));
        let kept_bytes = STREAM_BYTES + kept.bytes().len() as u64;
        let is_new = self.groups[group].streams.insert(kept);
        self.lease.grow(SERIES_BYTES + if is_new { kept_bytes } else { 0 })?;
        if self.request.reads.is_some() {
            self.unmatched.1.grow(STREAM_BYTES + labels.bytes().len() as u64)?;
            self.unmatched.0.push((labels.clone(), group));
        }
        if self.unmatched.1.bytes() > self.buffer_bytes_max() { self.match_reads() } else { Ok(()) }
    }

    fn match_reads(&mut self) -> Result<()> {
        let Some(log) = &self.request.reads else { return Ok(()) };
        for (log, found) in [&**log, &self.awaited].into_iter().zip(&mut self.reads) {
            log.match_streams(self.source.signal, &self.unmatched.0, found, &mut self.lease)?;
        }
        self.unmatched.0.clear();
        self.unmatched.1.resize(0)
    }

    fn reads_of(&self, group: usize) -> Reads {
        let [mut reads, awaited] = self.reads.each_ref().map(|found| found.of(group));
        // Both logs can contain the same read, which must not be counted twice.
        reads.merge(Reads { count: awaited.count.saturating_sub(reads.count), ..awaited });
        // The number of selections of lines or spans depends on what a query has found, also in other teams' data. So a
        // restricted reader sees a count of at most 1.
        if self.source.signal.has_events() && !self.source.policy.selectors().is_empty() {
            reads.count = reads.count.min(1);
        }
        reads
    }

    /// Returns a row for each group that the request asks for, in any order.
    pub fn rows(&mut self) -> Result<Vec<Row>> {
        self.match_reads()?;
        let positions = std::mem::take(&mut self.positions);
        let row = |(name, group): (String, usize)| {
            let mut row = Row { name, group, last_read: self.reads_of(group), ..Row::default() };
            (0..).zip(self.groups[group].steps).for_each(|(step, volume)| row.add(step, volume));
            row.rows_between = self.groups[group].uncertainty.notable_bounds(row.volume.rows);
            row.is_unread =
                self.request.reads.is_some() && !self.reads.iter().any(|found| found.is_asked_for(group));
            row
        };
        let rows = positions.into_iter().map(row);
        Ok(rows.filter(|row| !self.request.only_unread || row.is_unread).collect())
    }

    /// The labels that the filters and the reader's policy test.
    fn scope(&self) -> Vec<&str> {
        let of_filters = self.request.filters.iter().flat_map(|(by, _)| self.attribution.labels(*by));
        of_filters.chain(self.permitted.iter().flatten().map(|one| &one.name)).map(String::as_str).collect()
    }

    pub fn total(&self) -> Row {
        let mut total = Row::default();
        self.groups
            .iter()
            .flat_map(|group| (0..).zip(group.steps))
            .for_each(|(step, volume)| total.add(step, volume));
        let mut uncertainty = Uncertainty::default();
        self.groups.iter().for_each(|group| uncertainty.add(group.uncertainty));
        total.rows_between = uncertainty.notable_bounds(total.volume.rows);
        total
    }

    /// Returns disjoint selectors for the streams of a group. They include the filters and the reader's policy, so that they select
    /// no more when somebody else uses them.
    pub fn selectors(&self, group: usize) -> Vec<Vec<[String; 3]>> {
        let mut selectors = BTreeSet::new();
        for labels in &self.groups[group].streams {
            let mut conditions = Vec::new();
            for by in self.request.filters.iter().map(|(by, _)| *by).chain([self.request.by]) {
                self.attribution.add_conditions(by, labels, &mut conditions);
            }
            let matches = |part: &&Vec<Matcher>| part.iter().all(|one| one.matches_labels(labels.as_ref()));
            // A masked label can hide which selector of the policy permits the stream. The first selector is used then.
            let part = self.permitted.iter().find(matches).or(self.permitted.first());
            conditions
                .extend(part.into_iter().flatten().map(|one| [one.name.as_str(), one.op.text(), &one.value]));
            conditions.sort_unstable_by_key(|condition| (condition[2].is_empty(), *condition));
            conditions.dedup();
            selectors.insert(conditions);
        }
        selectors
            .iter()
            .map(|conditions| conditions.iter().map(|one| one.map(str::to_owned)).collect())
            .collect()
    }
}
