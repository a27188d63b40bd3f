//! Counts late spans at the time at which they ended.
//!
//! The regular series of a group already has samples after that time, and stored counter values cannot be raised. So late spans go to
//! so-called *lanes*: extra series of the group that differ only in [`INSTANCE`] and whose samples lie in the past. A lane is an ordinary
//! counter that starts at 0 and only moves forward in time, so `sum(rate(…))` adds it to the regular series. Counts that are older than the
//! last sample of every lane need a new lane. The wait before opening a lane doubles with each lane, so that senders which drain their
//! queues concurrently share a few lanes.

use super::{Group, INSTANCE, STALE_NS, SeriesTable};
use crate::AccessLabels;
use crate::settings::Settings;
use base::unit::MS_NS;
use model::sample::float_body;
use model::{BatchBuilder, LabelsBuilder, LabelsRef, RowRef};
use std::collections::BTreeMap;
use std::mem::take;
use std::sync::Arc;
use tenant_state::Erasure;

/// Number of flat samples written before and after each count. PromQL extrapolates half an interval beyond the last sample, which would
/// inflate a two-sample lane by 50%.
const PADDING_SAMPLES: i64 = 60;

/// Maximum number of times that the wait for another lane doubles.
const DOUBLINGS_MAX: usize = 6;

/// Once a batch has this many samples, no more groups are added to it.
const BATCH_SAMPLES: usize = 200_000;

/// Memory budget for waiting counts, in bytes per series of the tenant's limit. The following constants bound the total.
const BYTES_PER_SERIES: usize = 1024;
const BYTES_MIN: usize = 4 << 20;
const BYTES_MAX: usize = 128 << 20;

/// Memory of the counts of one group at one time, without their values.
const ENTRY_BYTES: usize = 64;

/// Maps the timestamp of a sample, in Unix nanoseconds, to the increase of each of the group's series at that
/// time.
type Increases = BTreeMap<i64, Vec<f64>>;

/// The late counts of a group.
#[derive(Debug, Default)]
pub struct Timeline {
    /// The sample time to which the group's current values belong.
    open_ns: Option<i64>,
    /// The increases that have not been written yet.
    waiting: Increases,
    /// Sorted by the time of their last sample, newest first.
    lanes: Vec<Lane>,
    /// Time at which the newest lane was made.
    lane_made_ns: i64,
}

#[derive(Debug)]
struct Lane {
    /// Value of [`INSTANCE`].
    name: Arc<str>,
    /// Time of the last sample; `None` before the first.
    last_ns: Option<i64>,
    /// Values of the last sample of each series.
    values: Vec<f64>,
    /// The time at which the lane last received counts.
    used_ns: i64,
}

/// The late counts of one tenant.
#[derive(Debug, Default)]
pub struct LateCounts {
    table: SeriesTable,
    /// Tables of earlier settings, until they are written.
    retired: Vec<SeriesTable>,
    /// Whether everything has to be written without waiting.
    is_ending: bool,
    /// Number in the name of the newest lane. It is a time in milliseconds, so that no later process continues the lane.
    lane_number: i64,
}

/// One pass over the groups that fills a batch.
struct Pass<'a> {
    batch: &'a mut BatchBuilder,
    samples: usize,
    now_ns: i64,
    interval_ns: i64,
    /// Name of the lanes that this pass makes, at most one for each group.
    lane_name: Arc<str>,
    /// Number of series still available for new lanes.
    spare_series: usize,
    is_urgent: bool,
    is_ending: bool,
}

fn bytes_max(settings: &Settings) -> usize {
    settings.max_series.saturating_mul(BYTES_PER_SERIES).clamp(BYTES_MIN, BYTES_MAX)
}

impl LateCounts {
    /// Returns the table in which to count a span that ended at `end_ns`; `None` if the span is too old, or
    /// too many counts are waiting.
    pub fn table_at(
        &mut self,
        settings: &Settings,
        access: &Arc<AccessLabels>,
        end_ns: i64,
        now_ns: i64,
    ) -> Option<&mut SeriesTable> {
        if now_ns.saturating_sub(end_ns) > settings.late_age_max_ns
            || self.table.waiting_bytes >= bytes_max(settings)
        {
            return None;
        }
        if !Arc::ptr_eq(&self.table.access, access) {
            self.table.access.clone_from(access);
        }
        // Round the end time up to a multiple of the interval.
        self.table.sample_ns = Some(end_ns + end_ns.wrapping_neg().rem_euclid(settings.interval_ns));
        Some(&mut self.table)
    }

    /// Whether the waiting counts use at least half of their memory budget, so that they should be written
    /// before the next collection.
    pub fn is_urgent(&self, settings: &Settings) -> bool {
        self.table.waiting_bytes >= bytes_max(settings) / 2
    }

    /// Starts a new table after the settings have changed, because the groups then have other series. The old
    /// table stays until its counts are written.
    pub fn retire(&mut self) {
        self.retired.extend(Some(take(&mut self.table)).filter(|table| table.len() > 0));
    }

    /// Lets the next collections write all counts and end all lanes.
    pub fn end(&mut self) {
        self.is_ending = !self.is_empty();
    }

    /// Adds some of the samples that are due to `batch`. Call it until it adds none. In a cluster `instance` names this process.
    pub fn collect(
        &mut self,
        batch: &mut BatchBuilder,
        settings: &Settings,
        instance: Option<&str>,
        now_ns: i64,
    ) {
        self.lane_number = (now_ns / MS_NS).max(self.lane_number + 1);
        let prefix = instance.map(|name| format!("{name}/")).unwrap_or_default();
        // Each lane of a group after the first counts against the limit on series.
        let further_series =
            |group: &Group| group.timeline.lanes.len().saturating_sub(1) * group.series_count() as usize;
        self.retired.retain(|table| table.len() > 0);
        let mut pass = Pass {
            batch,
            samples: 0,
            now_ns,
            interval_ns: settings.interval_ns,
            lane_name: format!("{prefix}late-{}", self.lane_number).into(),
            spare_series: settings
                .max_series
                .saturating_sub(self.table.groups.values().map(further_series).sum()),
            is_urgent: self.is_urgent(settings),
            is_ending: self.is_ending || !self.retired.is_empty(),
        };
        // One table at a time, because two may have groups with equal labels.
        let table = self.retired.last_mut().unwrap_or(&mut self.table);
        let mut waiting_bytes = 0;
        table.remove_groups(|group| {
            if pass.samples < BATCH_SAMPLES {
                group.write_late(&mut pass);
            }
            waiting_bytes += group.timeline.waiting.len() * group.entry_bytes();
            group.timeline.waiting.is_empty() && group.timeline.lanes.is_empty()
        });
        table.waiting_bytes = waiting_bytes;
        self.is_ending &= !self.is_empty();
    }

    /// Drops the groups with a series that `erasure` covers.
    pub fn erase(&mut self, erasure: &Erasure) {
        self.retired.iter_mut().chain([&mut self.table]).for_each(|table| table.erase(erasure));
    }

    /// Whether some counts are in no batch yet.
    pub fn has_waiting(&self) -> bool {
        self.retired.iter().chain([&self.table]).any(|table| table.waiting_bytes > 0)
    }

    /// Whether there is nothing more to write.
    pub fn is_empty(&self) -> bool {
        self.retired.iter().chain([&self.table]).all(|table| table.len() == 0)
    }
}

impl Group {
    /// Attributes the following changes to the sample at `sample_ns`. Returns the additional memory that this takes, in bytes.
    pub(super) fn count_at(&mut self, sample_ns: i64) -> usize {
        if self.timeline.open_ns == Some(sample_ns) {
            return 0;
        }
        self.close_sample();
        (self.timeline.open_ns, self.began_ns) = (Some(sample_ns), self.began_ns.min(sample_ns));
        let known = self.timeline.waiting.len();
        let series = self.series_count() as usize;
        self.timeline.waiting.entry(sample_ns).or_insert_with(|| vec![0.0; series]);
        (self.timeline.waiting.len() - known) * self.entry_bytes()
    }

    fn entry_bytes(&self) -> usize {
        ENTRY_BYTES + self.series_count() as usize * size_of::<f64>()
    }

    /// Moves the present values to the waiting increases, in the order of [`Group::series`].
    fn close_sample(&mut self) {
        let Timeline { open_ns, waiting, .. } = &mut self.timeline;
        let Some(increases) = open_ns.take().and_then(|open_ns| waiting.get_mut(&open_ns)) else { return };
        let mut increases = increases.iter_mut();
        let mut add = |value: f64| {
            if let Some(increase) = increases.next() {
                *increase += value;
            }
        };
        self.counters.iter_mut().for_each(|counter| add(take(&mut counter.value)));
        for histogram in &mut self.histograms {
            let mut cumulative = 0.0;
            for bucket in &mut histogram.buckets {
                cumulative += take(&mut bucket.value);
                add(cumulative);
            }
            add(take(&mut histogram.sum.value));
            add(take(&mut histogram.count.value));
        }
    }

    /// Writes the waiting increases for which there is a lane, and ends idle lanes.
    fn write_late(&mut self, pass: &mut Pass<'_>) {
        self.close_sample();
        let mut timeline = take(&mut self.timeline);
        let series = self.series_count() as usize;
        let earliest_ns = timeline.waiting.keys().next().copied();
        let needs_lane =
            earliest_ns.is_some() && timeline.lanes.iter().all(|lane| lane.last_ns >= earliest_ns);
        if needs_lane && pass.grants_lane(&timeline, series) {
            let name = pass.lane_name.clone();
            let values = vec![0.0; series];
            timeline.lanes.push(Lane { name, last_ns: None, values, used_ns: pass.now_ns });
            timeline.lane_made_ns = pass.now_ns;
        }
        // Each lane takes the increases after its last sample. The lane with the newest samples goes first,
        // so older increases are left for the other lanes.
        timeline.lanes.retain_mut(|lane| {
            let increases = timeline.waiting.split_off(&lane.last_ns.map_or(i64::MIN, |last_ns| last_ns + 1));
            if !increases.is_empty() {
                lane.used_ns = pass.now_ns;
            }
            let ends = pass.is_ending || pass.now_ns.saturating_sub(lane.used_ns) > STALE_NS;
            lane.write(self, &increases, ends, pass);
            !ends
        });
        self.timeline = timeline;
    }
}

impl Pass<'_> {
    /// Whether a group of `series` series gets another lane now.
    fn grants_lane(&mut self, timeline: &Timeline, series: usize) -> bool {
        if self.is_ending || timeline.lanes.is_empty() {
            return true;
        }
        let wait_ns = self.interval_ns.saturating_mul(1 << timeline.lanes.len().min(DOUBLINGS_MAX));
        let has_waited = self.is_urgent || self.now_ns.saturating_sub(timeline.lane_made_ns) >= wait_ns;
        let is_granted = has_waited && series <= self.spare_series;
        self.spare_series -= if is_granted { series } else { 0 };
        is_granted
    }
}

impl Lane {
    /// Writes the samples for `increases`, which all lie after the last sample, in the series of `group`.
    fn write(&mut self, group: &Group, increases: &Increases, ends: bool, pass: &mut Pass<'_>) {
        let step_ns = pass.interval_ns;
        let after = |from_ns: i64| {
            (1..=PADDING_SAMPLES).map(move |step| from_ns.saturating_add(step_ns.saturating_mul(step)))
        };
        // The times of the samples, each with its increases unless it is padding.
        let mut samples: Vec<(i64, &[f64])> = Vec::new();
        for (ts_ns, increase) in increases {
            // Pad after the previous sample and before this one. Padding samples repeat the current value.
            let trailing = self.last_ns.into_iter().flat_map(after);
            let leading = after(ts_ns.saturating_sub(step_ns.saturating_mul(PADDING_SAMPLES + 1)));
            for padding_ns in trailing.chain(leading).filter(|padding_ns| padding_ns < ts_ns) {
                if Some(padding_ns) > self.last_ns {
                    samples.push((padding_ns, &[]));
                    self.last_ns = Some(padding_ns);
                }
            }
            samples.push((*ts_ns, increase));
            self.last_ns = Some(*ts_ns);
        }
        if ends {
            let trailing = self.last_ns.into_iter().flat_map(after).filter(|ts_ns| *ts_ns <= pass.now_ns);
            samples.extend(trailing.map(|ts_ns| (ts_ns, [].as_slice())));
        }
        if samples.is_empty() {
            return;
        }
        for (at, (series, value)) in group.series().zip(&mut self.values).enumerate() {
            for (ts_ns, increase) in &samples {
                *value += increase.get(at).copied().unwrap_or(0.0);
                pass.batch.add_row(RowRef {
                    ts_ns: *ts_ns,
                    body: &float_body(*value),
                    metadata: LabelsRef::EMPTY,
                });
            }
            let labels = LabelsBuilder::from(series.labels.as_ref()).set(INSTANCE, &self.name).build();
            pass.batch.end_stream(labels.as_ref());
            pass.samples += samples.len();
        }
    }
}
