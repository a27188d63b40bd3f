//! Aggregates StatsD lines into series, within limits on the number of series and on memory.
//!
//! `add` parses each line of a datagram. `add_line` maps its name to a `Target`, `write_key` encodes the
//! labels that identify the series, and `add_value` updates or creates that series. `flush` returns the
//! current values and removes expired series. Input that cannot be used is counted in the `Report`, by
//! reason.

use crate::line::{Line, MetricType, Tag, Value, escape};
use crate::mapping::{SERIES_BYTES_MAX, Target};
use crate::series::{Series, Shape};
use crate::{DropReason, Event, LINE_BYTES_MAX, Mapper, Snapshot};
use base::unit::MS_NS;
use model::{Labels, LabelsBuilder};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

const TAGS_MAX: usize = 64;
const EVENT_BYTES_MAX: usize = 8 << 20;
/// Memory of an entry of a map, apart from its texts.
const ENTRY_BYTES: usize = 96;

#[derive(Clone)]
pub struct Settings {
    pub mapper: Mapper,
    /// Labels of all series.
    pub labels: Labels,
    /// Whether a line's own labels override `labels`. Otherwise its conflicting labels get the prefix
    /// `exported_`.
    pub honors_labels: bool,
    pub series_max: usize,
    pub bytes_max: usize,
}

/// Everything except the metrics that has been collected since the last report.
#[derive(Debug, Default)]
pub struct Report {
    pub lines: u64,
    pub bytes: u64,
    /// For each reason, the number of drops and the name of the first dropped metric, if known. Values and
    /// tags may be secret, so they are not kept.
    pub drops: BTreeMap<DropReason, (u64, String)>,
    pub events: Vec<Event>,
    event_bytes: usize,
}

impl Report {
    fn count(&mut self, reason: DropReason, count: u64, name: &str) {
        self.drops.entry(reason).or_insert_with(|| (0, name.chars().take(200).collect())).0 += count;
    }
}

/// Reserves a metric name for one shape and suffix, so that, for example, a counter `x_sum` cannot collide
/// with the sum of a histogram `x`. `series` counts the series that hold the reservation.
struct Claim {
    owner: (Shape, &'static str),
    series: usize,
}

/// Returns the metric names that `target` occupies, each with its shape and suffix.
fn names(target: &Target) -> impl Iterator<Item = (String, (Shape, &'static str))> {
    let shape = Shape::of(target);
    shape.suffixes().iter().map(move |suffix| ([&target.name, *suffix].concat(), (shape, *suffix)))
}

/// Estimates the memory of a series, including its key and its claims.
fn entry_bytes(key: &[u8], series: &Series) -> usize {
    let claims = Shape::of(&series.target).suffixes().len() * (series.target.name.len() + ENTRY_BYTES);
    key.len() + series.bytes() + claims
}

pub struct Aggregator {
    settings: Settings,
    /// Series by their encoded labels, which include the name.
    series: HashMap<Arc<[u8]>, Series>,
    claims: HashMap<String, Claim>,
    /// Number of output series, which `series_max` limits. One entry of `series` can produce several.
    row_count: usize,
    bytes: usize,
    flushed_ms: i64,
    report: Report,
    // Buffers that are reused for every line.
    labels: LabelsBuilder,
    key: Vec<u8>,
}

impl Aggregator {
    pub fn new(settings: Settings) -> Self {
        Self {
            settings,
            series: HashMap::new(),
            claims: HashMap::new(),
            row_count: 0,
            bytes: 0,
            flushed_ms: 0,
            report: Report::default(),
            labels: LabelsBuilder::default(),
            key: Vec::new(),
        }
    }

    /// Adds the lines of a datagram.
    pub fn add(&mut self, datagram: &[u8], now_ns: i64) {
        self.report.bytes += datagram.len() as u64;
        if datagram.len() > LINE_BYTES_MAX {
            return self.count_drops(DropReason::TooLarge, 1);
        }
        for text in String::from_utf8_lossy(datagram).lines().filter(|text| !text.is_empty()) {
            self.report.lines += 1;
            if self.add_text(text, now_ns).is_none() {
                let name = text.split_once([':', ',', '#', '[', '|', ' ']).unwrap_or_default().0;
                self.report.count(DropReason::Malformed, 1, name);
            }
        }
    }

    /// Adds one event, service check or metric line. Returns `None` if it is malformed.
    fn add_text(&mut self, text: &str, now_ns: i64) -> Option<()> {
        // Equal events in one datagram need different times.
        let event_ns = now_ns + self.report.events.len() as i64;
        if let Some(rest) = text.strip_prefix("_e{") {
            self.add_event(Event::parse(rest, event_ns)?, text.len());
        } else if let Some(rest) = text.strip_prefix("_sc|") {
            let (event, line) = Event::parse_check(rest, event_ns)?;
            self.add_line(&line, now_ns);
            if !self.settings.mapper.map(&line.name, MetricType::Gauge).options.drops {
                self.add_event(event, text.len());
            }
        } else {
            self.add_line(&Line::parse(text.trim_ascii_end())?, now_ns);
        }
        Some(())
    }

    fn add_event(&mut self, event: Event, text_bytes: usize) {
        if event.metadata.len() > TAGS_MAX {
            self.count_drops(DropReason::TooLarge, 1);
        } else if self.report.event_bytes >= EVENT_BYTES_MAX {
            self.count_drops(DropReason::EventQueue, 1);
        } else {
            // A tree allocates room for several entries at once.
            self.report.event_bytes += text_bytes + (event.metadata.len() + 4) * ENTRY_BYTES;
            self.report.events.push(event);
        }
    }

    fn add_line(&mut self, line: &Line<'_>, now_ns: i64) {
        if line.tags.len() > TAGS_MAX || line.name.len() > SERIES_BYTES_MAX {
            return self.report.count(DropReason::TooLarge, line.values.len() as u64, &line.name);
        }
        for values in line.values.chunk_by(|a, b| a.kind == b.kind) {
            let target = self.settings.mapper.map(&line.name, values[0].kind);
            let has_key = self.write_key(&target, &line.tags);
            for value in values {
                if let Err(reason) = has_key.and_then(|()| self.add_value(&target, *value, now_ns)) {
                    self.report.count(reason, 1, &line.name);
                }
            }
        }
    }

    /// Writes the encoded labels of the series to `self.key`. The line's tags are applied first, then the
    /// labels of the mapping rule, then those of the settings.
    fn write_key(&mut self, target: &Target, tags: &[Tag<'_>]) -> Result<(), DropReason> {
        if target.options.drops {
            return Err(DropReason::Mapping);
        }
        if target.name.is_empty() {
            return Err(DropReason::Malformed);
        }
        if tags.iter().map(|(name, value)| name.len() + value.len()).sum::<usize>() > SERIES_BYTES_MAX {
            return Err(DropReason::TooLarge);
        }
        let labels = &mut self.labels;
        labels.clear();
        for (name, value) in tags {
            let name = escape(name);
            if name.is_empty() || name.starts_with("__") || value.is_empty() {
                self.report.count(DropReason::InvalidTag, 1, &target.source);
            } else {
                labels.set(&name, value);
            }
        }
        for (name, value) in &target.labels {
            if !target.options.honors_labels || labels.get(name).is_none() {
                if value.is_empty() {
                    labels.remove(name)
                } else {
                    labels.set(name, value)
                };
            }
        }
        for (name, value) in self.settings.labels.iter() {
            if !self.settings.honors_labels || labels.get(name).is_none() {
                rename_to_exported(labels, name);
                labels.set(name, value);
            }
        }
        if let Some(name) = Shape::of(target).label() {
            rename_to_exported(labels, name);
        }
        self.key.clear();
        labels.set("__name__", &target.name).write(&mut self.key);
        if self.key.len() > SERIES_BYTES_MAX { Err(DropReason::TooLarge) } else { Ok(()) }
    }

    fn add_value(
        &mut self,
        target: &Arc<Target>,
        mut value: Value<'_>,
        now_ns: i64,
    ) -> Result<(), DropReason> {
        value.number *= target.options.scale;
        match value.kind {
            MetricType::Counter if value.number < 0.0 => return Err(DropReason::NegativeCounter),
            MetricType::Gauge => value.weight = 1.0,
            _ => {}
        }
        // With relative gauges, a signed value such as `+5` changes the gauge instead of setting it.
        let is_change = target.options.has_relative_gauges && value.text.starts_with(['+', '-']);
        let can_grow = self.bytes < self.settings.bytes_max;
        let series = match self.series.get_mut(self.key.as_slice()) {
            Some(series) if Shape::of(&series.target) == Shape::of(target) => series,
            Some(_) => return Err(DropReason::Conflict),
            None => self.insert(Series::new(target.clone(), now_ns))?,
        };
        let before = series.bytes();
        let result = series.add(value, value.kind == MetricType::Gauge && !is_change, now_ns, can_grow);
        self.bytes = series.bytes() + self.bytes - before;
        result
    }

    fn insert(&mut self, series: Series) -> Result<&mut Series, DropReason> {
        let row_count = self.row_count + series.row_count();
        let bytes = self.bytes + entry_bytes(&self.key, &series);
        if row_count > self.settings.series_max {
            return Err(DropReason::SeriesLimit);
        }
        if bytes > self.settings.bytes_max {
            return Err(DropReason::MemoryLimit);
        }
        // The agent writes `up` itself.
        if names(&series.target).any(|(name, owner)| {
            name == "up" || self.claims.get(&name).is_some_and(|claim| claim.owner != owner)
        }) {
            return Err(DropReason::Conflict);
        }
        for (name, owner) in names(&series.target) {
            self.claims.entry(name).or_insert(Claim { owner, series: 0 }).series += 1;
        }
        (self.row_count, self.bytes) = (row_count, bytes);
        Ok(self.series.entry(self.key.as_slice().into()).or_insert(series))
    }

    /// Counts input that was lost before it could be parsed.
    pub fn count_drops(&mut self, reason: DropReason, count: u64) {
        self.report.count(reason, count, "");
    }

    pub fn take_report(&mut self) -> Report {
        std::mem::take(&mut self.report)
    }

    /// Returns the number of series that count against the limit.
    pub fn series_count(&self) -> usize {
        self.row_count
    }

    /// Returns the values of all series, and removes the expired ones.
    pub fn flush(&mut self, now_ns: i64) -> Vec<Snapshot> {
        self.take_snapshots(now_ns, true, &mut |series| series.is_expired(now_ns))
    }

    /// Replaces the settings. Removes the series that would now be different, and returns their last values.
    pub fn reconfigure(&mut self, mut settings: Settings, now_ns: i64) -> Vec<Snapshot> {
        let has_new_labels = (&settings.labels, settings.honors_labels)
            != (&self.settings.labels, self.settings.honors_labels);
        let ended = self.take_snapshots(now_ns, false, &mut |Series { target, .. }| {
            has_new_labels || settings.mapper.map(&target.source, target.kind) != *target
        });
        self.settings = settings;
        ended
    }

    /// Removes the series for which `ends` is true and returns their snapshots. With `takes_all`, it also
    /// returns snapshots of the remaining series. Recounts the series and the memory in use.
    fn take_snapshots(
        &mut self,
        now_ns: i64,
        takes_all: bool,
        ends: &mut dyn FnMut(&Series) -> bool,
    ) -> Vec<Snapshot> {
        // Keep flushes 2 ms apart, to leave room for a series' staleness marker and its new start. If the clock was set back by more than a
        // second, follow it.
        let now_ms = now_ns / MS_NS;
        let first_ms = if self.flushed_ms > now_ms + 1000 { 0 } else { self.flushed_ms + 2 };
        self.flushed_ms = now_ms.max(first_ms + 1);
        let mut snapshots = Vec::new();
        (self.row_count, self.bytes) = (0, 0);
        self.series.retain(|key, series| {
            let ends = ends(series);
            if ends || takes_all {
                snapshots.push(series.flush(key.clone(), first_ms, self.flushed_ms, ends));
            }
            if ends {
                for (name, _) in names(&series.target) {
                    self.claims.entry(name).and_modify(|claim| claim.series -= 1);
                }
            } else {
                self.row_count += series.row_count();
                self.bytes += entry_bytes(key, series);
            }
            !ends
        });
        self.claims.retain(|_, claim| claim.series > 0);
        snapshots
    }
}

/// Renames the label `name` by adding the prefix `exported_` until the name is unused, as a scrape does.
fn rename_to_exported(labels: &mut LabelsBuilder, name: &str) {
    let Some(value) = labels.get(name).map(str::to_owned) else { return };
    let mut free = name.to_owned();
    while labels.get(&free).is_some() {
        free.insert_str(0, "exported_");
    }
    labels.remove(name).set(&free, &value);
}
