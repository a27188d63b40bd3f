//! Counters and histograms of one tenant, and their samples.
//!
//! A `Group` holds all metrics that share one set of labels. `SeriesTable::group` finds or creates the group
//! for a span, and falls back to an overflow group with fewer labels at the limit on series.
//! `SeriesTable::collect` writes one sample for each series, and ends idle groups with stale markers.

mod late;
mod notes;

pub use late::LateCounts;

use crate::AccessLabels;
use crate::overflow::{OVERFLOW, Reserve, Reserves, Subject, has_fixed_values, is_essential};
use base::hex;
use base::shares::{Holder, Shares};
use hashbrown::HashMap;
use model::sample::{METRIC_NAME, STALE_BITS, exemplar_body, float_body};
use model::span::TraceId;
use model::stream::fingerprint;
use model::{BatchBuilder, Labels, LabelsBuilder, LabelsRef, RowRef};
use std::borrow::Cow;
use std::sync::Arc;
use tenant_state::Erasure;

/// Label that distinguishes the series of different processes, as it does for Tempo's metrics-generators.
const INSTANCE: &str = "__metrics_gen_instance";

/// First byte of the key of an overflow group. It is followed by the byte that identifies the family, and by
/// the labels.
const OVERFLOW_KEY: u8 = u8::MAX - 1;

/// Time after which a group without new spans is forgotten, in nanoseconds.
const STALE_NS: i64 = 15 * base::unit::MINUTE_NS;

/// Shortest time between two exemplars of a histogram, in nanoseconds.
const EXEMPLAR_INTERVAL_NS: i64 = base::unit::MINUTE_NS;

/// Names of the metrics in a group.
#[derive(Clone, Copy, Debug)]
pub struct Family<'a> {
    /// Names of the counters.
    pub counters: &'a [&'static str],
    /// Names of the histograms.
    pub histograms: &'a [&'static str],
    /// Upper bounds of their buckets.
    pub bounds: &'a [f64],
    /// Whether `counters` names gauges instead. No initial sample of 0 is written for a gauge.
    pub is_gauge: bool,
    /// Kind of thing that the group counts.
    pub subject: Subject,
}

/// Metrics with the same labels.
#[derive(Debug)]
pub struct Group {
    counters: Vec<Series>,
    histograms: Vec<Histogram>,
    /// Time of the first change, Unix nanoseconds.
    began_ns: i64,
    /// Time of the last change, Unix nanoseconds.
    updated_ns: i64,
    /// Whether these are counters whose first sample of 0 is not written yet.
    needs_zero: bool,
    /// Hashed name of the service.
    holder: u32,
    room: Room,
    /// Empty unless the group counts late spans.
    timeline: late::Timeline,
    note: notes::Note,
}

/// A group with fewer labels, which counts the spans of groups that exceed the limit on series.
struct OverflowGroup {
    key: Vec<u8>,
    labels: LabelsBuilder,
    room: Room,
}

/// The limit that the series of a group count against.
#[derive(Clone, Copy, Debug)]
enum Room {
    /// The tenant's limit on series.
    Limit,
    /// A reserve for overflow groups.
    Reserve(Reserve),
    /// The labels have fixed values, so there are few such groups.
    Fixed,
}

#[derive(Debug)]
struct Series {
    labels: Labels,
    value: f64,
}

#[derive(Debug)]
struct Histogram {
    /// A series for each bound, and one for `+Inf`. The values are not cumulative.
    buckets: Vec<Series>,
    sum: Series,
    count: Series,
    /// The slowest observation since the last exemplar.
    slowest: Option<Exemplar>,
    /// Time of the last exemplar, Unix nanoseconds.
    exemplar_ns: i64,
}

/// An observation with its trace.
#[derive(Clone, Copy, Debug)]
struct Exemplar {
    value: f64,
    trace: TraceId,
    ts_ns: i64,
    /// Position of the bucket that counted it.
    bucket: usize,
}

/// Groups of one tenant by their keys.
#[derive(Debug, Default)]
pub struct SeriesTable {
    groups: HashMap<Vec<u8>, Group>,
    /// Number of series with all their labels, by service.
    series: Shares,
    reserves: Reserves,
    /// Number of series in [`Room::Fixed`].
    fixed_series: u64,
    /// Number of groups by the hashed name of their service, without those in [`Room::Fixed`].
    services: HashMap<u32, u32>,
    /// Labels that access policies use.
    pub access: Arc<AccessLabels>,
    /// Number of observations that went to a series for the overflow.
    pub overflowed: u64,
    /// Number of observations that also lost their service.
    pub unattributed: u64,
    /// See [`INSTANCE`].
    instance: Option<Arc<str>>,
    /// Whether a group has changed since the last collection.
    pub is_changed: bool,
    /// In a [`LateCounts`] table, the timestamp of the sample that the next changes are attributed to, in Unix nanoseconds.
    sample_ns: Option<i64>,
    /// In a [`LateCounts`] table, the bytes used by counts that are not written yet.
    waiting_bytes: usize,
    /// In all other tables, the keys of the groups whose current values are not in the journal yet.
    unnoted: Vec<Vec<u8>>,
}

/// The `Holder` that identifies `service` in limits that all services share.
pub fn holder(service: &str) -> Holder {
    Holder { name: fingerprint(service.as_bytes()) as u32, owners: [None; 2] }
}

impl Family<'_> {
    /// Returns the number of series in a group. A histogram has one for each bound, and three more for
    /// `+Inf`, the sum and the count.
    fn series(&self) -> u32 {
        (self.counters.len() + self.histograms.len() * (self.bounds.len() + 3)) as u32
    }

    fn group(&self, labels: &mut LabelsBuilder, holder: u32, room: Room) -> Group {
        let mut series = |name: &str| Series::new(labels.set(METRIC_NAME, name).build());
        let counters = self.counters.iter().map(|name| series(name)).collect();
        let sums: Vec<_> = self
            .histograms
            .iter()
            .map(|name| [series(&format!("{name}_sum")), series(&format!("{name}_count"))])
            .collect();
        let histograms = self.histograms.iter().zip(sums).map(|(name, [sum, count])| {
            labels.set(METRIC_NAME, &format!("{name}_bucket"));
            let bounds = self.bounds.iter().map(f64::to_string).chain(["+Inf".to_owned()]);
            let buckets = bounds.map(|bound| Series::new(labels.set("le", &bound).build())).collect();
            labels.remove("le");
            Histogram { buckets, sum, count, slowest: None, exemplar_ns: i64::MIN }
        });
        let histograms = histograms.collect();
        Group {
            counters,
            histograms,
            began_ns: i64::MAX,
            updated_ns: 0,
            needs_zero: !self.is_gauge,
            holder,
            room,
            timeline: late::Timeline::default(),
            note: notes::Note::default(),
        }
    }
}

impl Series {
    fn new(labels: Labels) -> Self {
        Self { labels, value: 0.0 }
    }
}

impl Group {
    /// Adds `value` to the counter at `position` of the family.
    pub fn add(&mut self, position: usize, value: f64) {
        if let Some(counter) = self.counters.get_mut(position) {
            counter.value += value;
        }
    }

    /// Sets the gauge at `position` of the family.
    pub fn set(&mut self, position: usize, value: f64) {
        if let Some(gauge) = self.counters.get_mut(position) {
            gauge.value = value;
        }
    }

    /// Adds a value that counts `weight` times to the histogram at `position` of the family.
    pub fn observe(
        &mut self,
        position: usize,
        (value, weight): (f64, f64),
        bounds: &[f64],
        trace: TraceId,
        now_ns: i64,
    ) {
        let Some(histogram) = self.histograms.get_mut(position) else { return };
        let bucket = bounds.partition_point(|bound| *bound < value);
        if let Some(series) = histogram.buckets.get_mut(bucket) {
            series.value += weight;
        }
        histogram.sum.value += value * weight;
        histogram.count.value += weight;
        if histogram.slowest.is_none_or(|slowest| value > slowest.value) {
            histogram.slowest = Some(Exemplar { value, trace, ts_ns: now_ns, bucket });
        }
    }

    fn is_covered_by(&self, erasure: &Erasure) -> bool {
        erasure.covers_sample_times(self.began_ns, i64::MAX)
            && self.series().any(|one| erasure.rows.matches(one.labels.as_ref()))
    }

    fn series(&self) -> impl Iterator<Item = &Series> {
        let of_histograms =
            self.histograms.iter().flat_map(|one| one.buckets.iter().chain([&one.sum, &one.count]));
        self.counters.iter().chain(of_histograms)
    }

    fn series_count(&self) -> u32 {
        let of_histograms = self.histograms.iter().map(|histogram| histogram.buckets.len() + 2);
        (self.counters.len() + of_histograms.sum::<usize>()) as u32
    }
}

impl SeriesTable {
    /// An empty table. In a cluster `instance` is the name of this process.
    pub fn new(instance: Option<Arc<str>>) -> Self {
        Self { instance, ..Self::default() }
    }

    /// Name of this process in a cluster.
    pub fn instance(&self) -> Option<Arc<str>> {
        self.instance.clone()
    }

    /// Returns the group with `key` for an update at `now_ns`. A new group gets its labels from `set_labels`. If it would exceed the
    /// service's share of `max_series` ([`base::shares`]), a group with fewer labels is used instead ([`crate::overflow`]). The first byte
    /// of the key identifies the family.
    pub fn group(
        &mut self,
        key: &[u8],
        family: &Family<'_>,
        service: &str,
        max_series: usize,
        now_ns: i64,
        set_labels: impl Fn(&mut LabelsBuilder),
    ) -> &mut Group {
        let count = family.series();
        let max_series = max_series as u64;
        // Beyond the limit, a new group may still fit into its service's share. `take` then counts its
        // series, so they are not added again below.
        let is_beyond = self.series.total() + u64::from(count) > max_series && !self.groups.contains_key(key);
        let overflows = is_beyond && self.series.take(holder(service), count, max_series).is_err();
        let overflow = overflows.then(|| {
            let mut labels = LabelsBuilder::default();
            set_labels(&mut labels);
            self.overflow(key[0], family, holder(service), max_series, labels)
        });
        let (key, overflow) = match overflow {
            Some(OverflowGroup { key, labels, room }) => (Cow::Owned(key), Some((labels, room))),
            None => (Cow::Borrowed(key), None),
        };
        let Self { groups, series, fixed_series, services, instance, .. } = self;
        let group = groups.entry_ref(&*key).or_insert_with(|| {
            let service = holder(service);
            let (mut labels, room) = overflow.unwrap_or_else(|| {
                if !is_beyond {
                    series.add(service, count);
                }
                let mut labels = LabelsBuilder::default();
                set_labels(&mut labels);
                (labels, Room::Limit)
            });
            match room {
                Room::Fixed => *fixed_series += u64::from(count),
                Room::Limit | Room::Reserve(_) => *services.entry(service.name).or_default() += 1,
            }
            if let Some(instance) = instance {
                labels.set(INSTANCE, instance);
            }
            family.group(&mut labels, service.name, room)
        });
        (group.began_ns, group.updated_ns) = (group.began_ns.min(now_ns), now_ns);
        self.is_changed = true;
        // Record the coming change: under its sample time in a table of late counts, and for the journal in
        // any other table.
        if let Some(sample_ns) = self.sample_ns {
            self.waiting_bytes += group.count_at(sample_ns);
        } else if !std::mem::replace(&mut group.note.is_outdated, true) {
            self.unnoted.push(key.into_owned());
        }
        group
    }

    /// Chooses the overflow group that counts a span whose own `labels` would exceed the limit on series.
    ///
    /// The overflow group keeps only the essential labels, and a new one takes its series from a reserve. If the reserve is used up
    /// too, the group keeps only the labels that have fixed values.
    fn overflow(
        &mut self,
        family_key: u8,
        family: &Family<'_>,
        service: Holder,
        max_series: u64,
        mut labels: LabelsBuilder,
    ) -> OverflowGroup {
        let key_of = |labels: &mut LabelsBuilder| {
            let mut key = vec![OVERFLOW_KEY, family_key];
            labels.set(OVERFLOW.0, OVERFLOW.1).write(&mut key);
            key
        };
        self.overflowed += 1;
        let key = key_of(labels.retain(|name| is_essential(name, &self.access)));
        let room = self.groups.get(&key).map(|group| group.room).or_else(|| {
            let is_known = self.services.contains_key(&service.name);
            self.reserves
                .take(family.subject, (service, is_known), family.series(), max_series)
                .map(Room::Reserve)
        });
        if let Some(room) = room {
            return OverflowGroup { key, labels, room };
        }
        self.unattributed += u64::from(family.subject != Subject::Target);
        let key = key_of(labels.retain(has_fixed_values));
        OverflowGroup { key, labels, room: Room::Fixed }
    }

    /// Number of series.
    pub fn len(&self) -> usize {
        (self.series.total() + self.reserves.total() + self.fixed_series) as usize
    }

    /// Adds a sample of each series at `now_ns` to `batch`. A new counter also gets a 0 at the previous collection, `last_ns`, so that
    /// `rate` sees its first increase. Groups that have been idle for `STALE_NS` are ended and removed.
    pub fn collect(&mut self, batch: &mut BatchBuilder, now_ns: i64, last_ns: i64, trace_id_label: &str) {
        self.is_changed = false;
        self.unnoted.clear();
        self.remove_groups(|group| {
            group.note = notes::Note::default();
            let is_stale = now_ns.saturating_sub(group.updated_ns) > STALE_NS;
            group.collect(batch, now_ns, last_ns, is_stale, trace_id_label);
            is_stale
        });
    }

    /// Drops the groups with a series that `erasure` covers. They get no stale markers, which would store their labels again.
    pub fn erase(&mut self, erasure: &Erasure) {
        self.remove_groups(|group| group.is_covered_by(erasure));
    }

    fn remove_groups(&mut self, mut should_end: impl FnMut(&mut Group) -> bool) {
        let Self { series, reserves, fixed_series, services, .. } = self;
        self.groups.retain(|_, group| {
            let ends = should_end(group);
            if ends {
                let holder = group.holder;
                let count = group.series_count();
                match group.room {
                    Room::Limit => series.remove(holder, count),
                    Room::Reserve(reserve) => reserves.release(reserve, holder, count),
                    Room::Fixed => *fixed_series -= u64::from(count),
                }
                if !matches!(group.room, Room::Fixed) {
                    services
                        .entry(holder)
                        .and_replace_entry_with(|_, groups| (groups > 1).then(|| groups - 1));
                }
            }
            !ends
        });
    }
}

impl Group {
    fn collect(
        &mut self,
        batch: &mut BatchBuilder,
        now_ns: i64,
        last_ns: i64,
        is_stale: bool,
        trace_id_label: &str,
    ) {
        let needs_zero = std::mem::take(&mut self.needs_zero);
        let mut add = |series: &Series, value: f64, exemplar: Option<Exemplar>| {
            let mut row = |ts_ns: i64, value: f64| {
                batch.add_row(RowRef { ts_ns, body: &float_body(value), metadata: LabelsRef::EMPTY });
            };
            if needs_zero {
                row(last_ns, 0.0);
            }
            row(now_ns, if is_stale { f64::from_bits(STALE_BITS) } else { value });
            if let Some(Exemplar { value, trace, ts_ns, .. }) = exemplar {
                let metadata = Labels::from_pairs([(trace_id_label, hex::encode(&trace).as_str())]);
                let body = exemplar_body(value);
                batch.add_row(RowRef { ts_ns, body: &body, metadata: metadata.as_ref() });
            }
            batch.end_stream(series.labels.as_ref());
        };
        for counter in &self.counters {
            add(counter, counter.value, None);
        }
        for histogram in &mut self.histograms {
            let exemplar = histogram.exemplar(now_ns);
            let mut cumulative = 0.0;
            for (at, bucket) in histogram.buckets.iter().enumerate() {
                cumulative += bucket.value;
                add(bucket, cumulative, exemplar.filter(|exemplar| exemplar.bucket == at));
            }
            for series in [&histogram.sum, &histogram.count] {
                add(series, series.value, None);
            }
        }
    }
}

impl Histogram {
    /// Takes the exemplar that is due.
    fn exemplar(&mut self, now_ns: i64) -> Option<Exemplar> {
        if now_ns.saturating_sub(self.exemplar_ns) < EXEMPLAR_INTERVAL_NS {
            return None;
        }
        let exemplar = self.slowest.take()?;
        self.exemplar_ns = now_ns;
        Some(exemplar)
    }
}

#[cfg(test)]
mod tests;
