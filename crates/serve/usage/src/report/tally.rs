//! Sums the runs of streams by group and step.

use super::{ReportRequest, Row, STEPS};
use crate::attribution::Attribution;
use crate::reads::Reads;
use crate::source::{Source, Volume};
use base::{Lease, Result};
use model::{Labels, Matcher, Signal, StreamStats, TimeRange};
use std::collections::{BTreeSet, HashMap};

/// Approximate memory of a stream in a tally, besides its labels.
const STREAM_BYTES: usize = 96;

/// The streams with one name.
pub struct Group {
    pub streams: Vec<Labels>,
    /// A stream counts as a series in one step of each period.
    pub steps: [Volume; 2 * STEPS],
}

pub struct Tally {
    pub source: Source,
    pub request: ReportRequest,
    pub groups: Vec<Group>,
    attribution: Attribution,
    /// The conditions of a policy with selectors.
    permitted: Vec<Vec<Matcher>>,
    step_starts_ns: [i64; 2 * STEPS + 1],
    positions: HashMap<String, usize>,
    /// For each fingerprint, whether it is counted in the previous period and in the range.
    counted: HashMap<u64, [bool; 2]>,
    lease: Lease,
}

impl Tally {
    pub fn new(source: Source, request: ReportRequest) -> Result<Self> {
        Ok(Self {
            groups: Vec::new(),
            attribution: Attribution::new(source.signal, &source.limits),
            permitted: match source.policy.selectors() {
                [] => Vec::new(),
                _ => source.policy.conditions(source.signal, &[])?,
            },
            step_starts_ns: std::array::from_fn(|step| request.step_start_ns(step)),
            positions: HashMap::new(),
            counted: HashMap::new(),
            lease: source.memory.lease(request.reads.as_ref().map_or(0, |log| log.held_bytes as u64))?,
            source,
            request,
        })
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
            self.groups.push(Group { streams: Vec::new(), steps: [Volume::default(); 2 * STEPS] });
        }
        let (group, counted) =
            (&mut self.groups[position], self.counted.entry(stats.stream.fingerprint).or_default());
        if *counted == [false; 2] {
            self.lease.grow((STREAM_BYTES + labels.bytes().len()) as u64)?;
            group.streams.push(labels.clone());
        }
        let starts_ns = &self.step_starts_ns;
        for run in stats.runs.iter().filter(|run| slice.overlaps(run.min_ns, run.max_ns)) {
            let step_of =
                |time_ns: i64| starts_ns[1..2 * STEPS].partition_point(|start_ns| *start_ns <= time_ns);
            for step in step_of(run.min_ns.max(slice.start_ns))..=step_of(run.max_ns.min(slice.end_ns - 1)) {
                let part = TimeRange::new(
                    starts_ns[step].max(slice.start_ns),
                    starts_ns[step + 1].min(slice.end_ns),
                );
                let is_new = !std::mem::replace(&mut counted[step / STEPS], true);
                group.steps[step].add(Volume { series: is_new.into(), ..Volume::of_run(run, part) });
            }
        }
        Ok(())
    }

    /// Returns a row for each group that the request asks for, in any order.
    pub fn rows(&mut self) -> Result<Vec<Row>> {
        let groups = self.groups.iter().enumerate();
        let streams: Vec<_> =
            groups.flat_map(|(at, group)| group.streams.iter().map(move |labels| (labels, at))).collect();
        let reads = match &self.request.reads {
            Some(log) => {
                let (signal, groups) = (self.source.signal, self.groups.len());
                let awaited = log.awaited(signal, &self.attribution, self.request.by, &self.scope())?;
                self.lease.grow(awaited.held_bytes as u64)?;
                let mut reads = log.of_groups(signal, &streams, groups, &mut self.lease)?;
                for (reads, more) in
                    reads.iter_mut().zip(awaited.of_groups(signal, &streams, groups, &mut self.lease)?)
                {
                    // Both logs can have the same read.
                    reads.merge(Reads { count: more.count.saturating_sub(reads.count), ..more });
                }
                // How often a query selects lines or spans depends on what it has found, also in other teams' data.
                if signal != Signal::Sample && !self.source.policy.selectors().is_empty() {
                    reads.iter_mut().for_each(|reads| reads.count = reads.count.min(1));
                }
                reads
            }
            None => vec![Reads::default(); self.groups.len()],
        };
        let row = |(name, group): (String, usize)| {
            let mut row = Row { name, group, last_read: reads[group], ..Row::default() };
            (0..).zip(self.groups[group].steps).for_each(|(step, volume)| row.add(step, volume));
            row
        };
        let rows = self.positions.drain().map(row);
        Ok(rows.filter(|row| !self.request.only_unread || row.last_read.count == 0).collect())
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
            // A mask can hide which part permits the stream.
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
