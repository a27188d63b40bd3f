//! Reads the lines of one level, or a sample of them.
//!
//! Each service gets an equal share of the line budget, and unused shares go to the other services. A service
//! that exceeds its share is sampled with the same cap in each step, so a quiet baseline is read completely
//! however many lines an incident produces.
//!
//! `Lines::read` first reads the services that fit their share. It samples the others in up to three more
//! scans: one chooses timestamps without reading any text, one counts the lines at those timestamps if their
//! precision is coarse, and one reads the lines. `Lines` is the sink of every scan, and `Scan` says which is
//! running.

use super::levels::Reads;
use super::records::Records;
use super::streams::selector;
use super::variants::{Line, Variants};
use crate::context::Sink;
use crate::grid;
use crate::instances;
use crate::inventory::Scope;
use base::unit::MS_NS;
use base::{Lease, Result};
use diagnosis::observations::{Grid, Level, Name, Series};
use model::filter::TimeSet;
use model::{Predicate, Projection, Run, Selection, Signal, TimeRange};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Selects whether messages, requests or both are extracted from the lines.
#[derive(Clone, Copy, PartialEq)]
pub enum Subject {
    Messages,
    Requests,
    Both,
}

/// The lines of one level and one service.
#[derive(Default)]
pub struct ServiceLines {
    /// Stream selector of its lines.
    pub selector: String,
    /// Number of stored lines in each step.
    pub stored: Series,
    /// Number of lines in each step that were read.
    pub seen: Series,
    /// Maximum number of lines to read in each step; `None` to read all.
    step_lines: Option<f64>,
    /// For each step, the number of lines from which the current scan chooses. `met` counts how many of them it has seen so far.
    offered: Series,
    met: Series,
    /// Whether these lines are only the failed requests, read in addition to a general sample.
    pub has_only_failures: bool,
    /// Number of the lines read in each step that only record a request. It is empty if there are none.
    pub plain_requests: Series,
    pub variants: Variants,
    pub requests: Records,
}

impl ServiceLines {
    fn new(stored: Series, step_lines: Option<f64>) -> Self {
        let zeros = || vec![0.0; stored.len()];
        let seen = zeros();
        let met = zeros();
        let offered = stored.clone();
        Self { stored, seen, step_lines, offered, met, ..Self::default() }
    }

    pub fn is_sampled(&self) -> bool {
        self.step_lines.is_some()
    }

    /// Returns how many stored lines each line read in `step` represents.
    pub fn weight(&self, step: usize) -> f64 {
        if self.is_sampled() { (self.stored[step] / self.seen[step].max(1.0)).max(1.0) } else { 1.0 }
    }

    /// Counts a line, and returns whether it is chosen. This is systematic sampling: the `wanted` lines are
    /// spread evenly over the offered ones, so 10 of 100 means every tenth line.
    fn choose(&mut self, step: usize, wanted: f64) -> bool {
        let met = self.met[step];
        let offered = self.offered[step].max(1.0);
        self.met[step] += 1.0;
        // The offset differs between steps, so that the sample does not always miss the same lines of a
        // repeating sequence.
        let offset = (step as f64 * 0.618_034).fract();
        let chosen_of = |met: f64| (met * wanted / offered + offset).floor();
        met < offered && chosen_of(met + 1.0) > chosen_of(met)
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Scan {
    /// Reads all lines of the services that need no sampling.
    Complete,
    /// Reads only the timestamps of the sampled services, and chooses some of them.
    Times,
    /// Counts the lines at the chosen timestamps. With a precision of seconds, many lines share a timestamp.
    Matches,
    /// Reads the lines at the chosen timestamps.
    Sample,
    /// Reads the first lines found in each step, and counts all lines, since their number is not yet known.
    First,
}

pub struct Lines {
    grid: Grid,
    scope: Arc<Scope>,
    pub level: Level,
    subject: Subject,
    pub services: BTreeMap<Name, ServiceLines>,
    scan: Scan,
    filter: Option<Predicate>,
    times_ns: Vec<i64>,
    buffer: Vec<u8>,
    memory: Lease,
}

/// Returns the largest cap at which the capped `amounts` sum to at most `budget` (max-min fairness), or
/// infinity if they fit uncapped. For the amounts 10, 100 and 200 and a budget of 110, the cap is 50.
pub fn fair_share(mut amounts: Vec<f64>, mut budget: f64) -> f64 {
    amounts.sort_by(f64::total_cmp);
    for (position, amount) in amounts.iter().enumerate() {
        let share = budget / (amounts.len() - position) as f64;
        if *amount > share {
            return share;
        }
        budget -= amount;
    }
    f64::INFINITY
}

impl Lines {
    pub fn new(reads: &Reads<'_>, level: Level, subject: Subject) -> Result<Self> {
        Ok(Self {
            grid: reads.context.grid,
            scope: reads.streams.scope.clone(),
            level,
            subject,
            services: BTreeMap::new(),
            scan: Scan::Complete,
            filter: None,
            times_ns: Vec::new(),
            buffer: Vec::new(),
            memory: reads.context.lease()?,
        })
    }

    /// Returns the services that are sampled, or with `false` those that are read completely.
    pub fn names(&self, is_sampled: bool) -> BTreeSet<Name> {
        let own = self.services.iter().filter(|(_, own)| own.is_sampled() == is_sampled);
        own.map(|(name, _)| name.clone()).collect()
    }

    /// Reads at most about `lines_max` lines. `stored` has each service's line count per step.
    pub async fn read(
        mut self,
        reads: &Reads<'_>,
        stored: BTreeMap<Name, Series>,
        lines_max: f64,
    ) -> Result<Self> {
        let share = fair_share(stored.values().map(|own| grid::total(own)).collect(), lines_max);
        for (name, stored) in stored {
            let step_lines = (grid::total(&stored) > share).then(|| fair_share(stored.clone(), share).ceil());
            self.services.insert(name, ServiceLines::new(stored, step_lines));
        }
        let complete = self.names(false);
        let sampled = self.names(true);
        if !complete.is_empty() {
            let mut selection = reads.streams.selection(reads.context, &complete, Some(self.level)).await?;
            selection.predicates.extend(self.filter.clone());
            self = reads.context.scan(selection, self).await?;
        }
        if sampled.is_empty() {
            return Ok(self);
        }
        let mut lines = reads.streams.selection(reads.context, &sampled, Some(self.level)).await?;
        lines.predicates.extend(self.filter.clone());
        let without_texts = |lines: &Selection| Selection {
            projection: Projection { body: false, metadata: false },
            stats: Arc::default(),
            ..lines.clone()
        };
        self = reads.context.scan(without_texts(&lines), self.begin(Scan::Times)).await?;
        // A timestamp on a whole millisecond suggests a coarse clock, where one chosen timestamp may select
        // many lines.
        let is_coarse = self.times_ns.iter().any(|ts_ns| ts_ns % MS_NS == 0);
        lines.predicates.push(Predicate::Times(TimeSet::new(std::mem::take(&mut self.times_ns))));
        self.services.values_mut().for_each(|own| own.offered.fill(0.0));
        if is_coarse {
            self = reads.context.scan(without_texts(&lines), self.begin(Scan::Matches)).await?;
        }
        reads.context.scan(lines, self.begin(Scan::Sample)).await
    }

    /// Counts the lines of `services` that pass `filter`, and reads about `lines_max` of them.
    pub async fn read_matching(
        mut self,
        reads: &Reads<'_>,
        services: &BTreeSet<Name>,
        filter: Predicate,
        lines_max: f64,
    ) -> Result<Self> {
        self.filter = Some(filter.clone());
        // With a budget of 0, this scan only counts the matching lines.
        self = self.read_first(reads, services, (reads.context.range, Some(filter)), 0.0).await?;
        let stored = std::mem::take(&mut self.services).into_iter().map(|(name, own)| (name, own.stored));
        let stored = stored.filter(|(_, counts)| grid::total(counts) > 0.0).collect();
        self.begin(Scan::Complete).read(reads, stored, lines_max).await
    }

    /// Reads about `lines_max` lines of `services` in `range` that pass `filter`: the newest of each step.
    pub async fn read_first(
        mut self,
        reads: &Reads<'_>,
        services: &BTreeSet<Name>,
        (range, filter): (TimeRange, Option<Predicate>),
        lines_max: f64,
    ) -> Result<Self> {
        if services.is_empty() {
            return Ok(self);
        }
        let steps = (range.length_ns() / self.grid.step_ns).max(1) as f64;
        let step_lines = Some((lines_max / steps / services.len() as f64).ceil());
        let service =
            |name: &Name| (name.clone(), ServiceLines::new(grid::zeros(reads.context.grid), step_lines));
        self.services = services.iter().map(service).collect();
        let mut lines = reads.streams.selection(reads.context, services, Some(self.level)).await?;
        lines.range =
            TimeRange::new(range.start_ns.max(lines.range.start_ns).min(range.end_ns), range.end_ns);
        lines.predicates.extend(filter);
        reads.context.scan(lines, self.begin(Scan::First)).await
    }

    /// Counts the plain requests among the messages and frees the memory of all, once they are grouped.
    pub fn keep_only_requests(&mut self) {
        let mut bytes = 0;
        for own in self.services.values_mut() {
            let variants = std::mem::take(&mut own.variants);
            for step in variants.iter().filter(|one| one.is_plain_request).flat_map(|one| &one.steps) {
                own.plain_requests.resize(own.stored.len(), 0.0);
                own.plain_requests[usize::from(*step)] += 1.0;
            }
            bytes += variants.bytes;
        }
        self.memory.shrink(bytes as u64);
    }

    fn begin(mut self, scan: Scan) -> Self {
        self.services.values_mut().for_each(|own| own.met.fill(0.0));
        Self { scan, ..self }
    }
}

impl Sink for Lines {
    fn add(&mut self, _tenant: usize, run: &Run) -> Result<()> {
        let labels = run.stream.labels.as_ref();
        let Some(name) = self.scope.service_of(labels) else { return Ok(()) };
        let service = self.services.get_mut(name);
        // The complete scan handles only the unsampled services, and every other scan only the sampled ones.
        let Some(service) = service.filter(|own| own.is_sampled() != (self.scan == Scan::Complete)) else {
            return Ok(());
        };
        if service.selector.is_empty() {
            service.selector = selector(labels, &self.scope.services.filter(Signal::Line, name));
        }
        let mut bytes = 0;
        let instance = instances::process(labels);
        let is_traced =
            (self.level, self.subject) == (Level::Info, Subject::Both) && self.scope.traced.contains(name);
        let subject = if is_traced { Subject::Messages } else { self.subject };
        for row in run.rows.rows().rev() {
            let Some(step) = self.grid.step_of(row.ts_ns) else { continue };
            let wanted = service.step_lines.unwrap_or(service.stored[step].max(1.0));
            let is_read = match self.scan {
                Scan::Times => {
                    if service.choose(step, wanted) {
                        self.times_ns.push(row.ts_ns);
                        bytes += size_of::<i64>();
                    }
                    false
                }
                Scan::Matches => {
                    service.offered[step] += 1.0;
                    false
                }
                Scan::First => {
                    service.stored[step] += 1.0;
                    service.seen[step] < wanted
                }
                Scan::Sample if service.offered[step] > wanted => service.choose(step, wanted),
                // More lines than wanted may arrive, because lines can share a timestamp or were ingested after the count.
                Scan::Sample | Scan::Complete => service.seen[step] < 2.0 * wanted + 10.0,
            };
            if is_read {
                let instance = instance.or_else(|| instances::instance(row.metadata)).unwrap_or_default();
                let line = Line { row, instance, step, level: self.level };
                bytes += service.add(&line, subject, &mut self.buffer);
            }
        }
        self.memory.grow(bytes as u64)
    }
}

impl ServiceLines {
    /// Adds a line, and returns the bytes that it takes.
    fn add(&mut self, line: &Line<'_>, subject: Subject, buffer: &mut Vec<u8>) -> usize {
        self.seen[line.step] += 1.0;
        let request = (subject != Subject::Messages).then(|| line.request()).flatten();
        let mut bytes = 0;
        if subject != Subject::Requests {
            bytes += self.variants.add(line, request.as_ref(), buffer);
        }
        if let Some(request) = request {
            bytes += self.requests.add(request, line.instance, line.step);
        }
        bytes
    }
}
