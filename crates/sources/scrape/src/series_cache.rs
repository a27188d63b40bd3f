//! Caches the series of a target. Scrapes repeat the same series, so labels are built only once for each.
//!
//! The cache also finds the series that need a staleness marker. `begin` numbers each scrape, and a series
//! records the number of the last scrape that had it. `succeed` then ends the live series with an older
//! number, and `fail` ends all live series.

use crate::MetricDescription;
use foldhash::fast::RandomState;
use hashbrown::{HashMap, HashSet};
use model::Labels;
use std::collections::BTreeMap;
use wire::exposition::Description;

/// Metrics whose description is remembered for a target.
const DESCRIPTIONS_MAX: usize = 20_000;

/// Longest explanation of a metric that is kept.
const HELP_BYTES_MAX: usize = 4096;

/// Number of scrapes after which the description of a metric that has disappeared is forgotten.
const DESCRIPTION_ROUNDS: u64 = 10;

/// Series of a target by their text.
#[derive(Default)]
pub struct SeriesCache {
    series: HashMap<Box<str>, CachedSeries, RandomState>,
    /// Series that were live before the settings changed, until the next scrape shows whether they still are.
    orphans: HashSet<Labels>,
    descriptions: BTreeMap<String, CachedDescription>,
    /// Number of the current scrape.
    round: u64,
    /// Whether the last scrape has succeeded.
    is_up: bool,
}

/// Series in an answer.
pub struct CachedSeries {
    /// Labels after relabelling; `None` if it drops the series.
    pub labels: Option<Labels>,
    /// The last scrape that had the series.
    pub round: u64,
    /// Whether the series gets a staleness marker when it disappears.
    pub is_tracked: bool,
    /// Whether the series has a stored sample that is not yet followed by a staleness marker.
    is_live: bool,
    /// Hash of the last exemplar. Targets expose the same exemplar in many scrapes.
    pub exemplar_hash: u64,
}

struct CachedDescription {
    description: MetricDescription,
    round: u64,
    is_changed: bool,
}

impl SeriesCache {
    /// Begins a scrape and returns its number.
    pub fn begin(&mut self) -> u64 {
        self.round += 1;
        self.round
    }

    /// The series with this text.
    pub fn get_mut(&mut self, series: &str) -> Option<&mut CachedSeries> {
        self.series.get_mut(series)
    }

    /// Adds a series of the current scrape.
    pub fn insert(&mut self, series: &str, labels: Option<Labels>) -> &mut CachedSeries {
        let cached = CachedSeries { labels, round: 0, is_tracked: false, is_live: false, exemplar_hash: 0 };
        self.series.entry(series.into()).insert(cached).into_mut()
    }

    /// Finishes a successful scrape, and forgets the series that it did not show. Calls `end` for those that
    /// were live.
    pub fn succeed(&mut self, end: impl FnMut(Labels)) {
        self.is_up = true;
        let Self { series, orphans, round, .. } = self;
        series.retain(|_, cached| {
            let was_live = cached.is_live;
            let is_shown = cached.round == *round;
            cached.is_live = is_shown && cached.is_tracked && cached.labels.is_some();
            if was_live && !is_shown {
                orphans.extend(cached.labels.take());
            }
            is_shown
        });
        // After relabelling, several texts may stand for one series.
        if !orphans.is_empty() {
            for labels in series.values().flat_map(|cached| &cached.labels) {
                orphans.remove(labels);
            }
        }
        orphans.drain().for_each(end);
        let oldest = self.round.saturating_sub(DESCRIPTION_ROUNDS);
        self.descriptions.retain(|_, cached| cached.round >= oldest);
    }

    /// Ends a failed scrape. Calls `end` for each series that was live before.
    pub fn fail(&mut self, mut end: impl FnMut(Labels)) {
        self.is_up = false;
        for cached in self.series.values_mut().filter(|cached| cached.is_live) {
            cached.is_live = false;
            cached.labels.iter().cloned().for_each(&mut end);
        }
        self.orphans.drain().for_each(end);
    }

    /// The series that the last scrape passed on, including those with explicit timestamps.
    pub fn last_series(&self) -> impl Iterator<Item = &Labels> {
        self.series.values().flat_map(|cached| &cached.labels).chain(&self.orphans).filter(|_| self.is_up)
    }

    /// Forgets all labels, because the settings that they depend on have changed.
    pub fn flush(&mut self) {
        let live = self.series.drain().filter(|(_, cached)| cached.is_live);
        self.orphans.extend(live.filter_map(|(_, cached)| cached.labels));
    }

    /// Remembers a part of the description of a metric.
    pub fn describe(&mut self, metric: &str, part: Description<'_>) {
        if !self.descriptions.contains_key(metric) {
            if self.descriptions.len() >= DESCRIPTIONS_MAX {
                return;
            }
            let description = MetricDescription { name: metric.to_owned(), ..MetricDescription::default() };
            let new = CachedDescription { description, round: 0, is_changed: true };
            self.descriptions.insert(metric.to_owned(), new);
        }
        let Some(cached) = self.descriptions.get_mut(metric) else { return };
        cached.round = self.round;
        let MetricDescription { kind, help, unit, .. } = &mut cached.description;
        let replace = |old: &mut String, new: &str| {
            let new = &new[..new.floor_char_boundary(HELP_BYTES_MAX)];
            let is_changed = old != new;
            if is_changed {
                new.clone_into(old);
            }
            is_changed
        };
        cached.is_changed |= match part {
            Description::Kind(new) => std::mem::replace(kind, new) != new,
            Description::Help(new) => replace(help, &new),
            Description::Unit(new) => replace(unit, new),
        };
    }

    /// Takes the descriptions that have changed since the last call.
    pub fn take_changed_descriptions(&mut self) -> Vec<MetricDescription> {
        let changed = self
            .descriptions
            .values_mut()
            .filter_map(|cached| std::mem::take(&mut cached.is_changed).then(|| cached.description.clone()));
        changed.collect()
    }

    /// Descriptions of all metrics of the target, by name.
    pub fn descriptions(&self) -> Vec<MetricDescription> {
        self.descriptions.values().map(|cached| cached.description.clone()).collect()
    }
}
