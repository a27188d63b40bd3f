//! The state of one metric with one set of labels, and the samples that it gives.

use crate::DropReason;
use crate::line::{MetricType, Value};
use crate::mapping::Target;
use crate::quantiles::Quantiles;
use base::unit::MS_NS;
use model::sample::STALE_BITS;
use model::{Labels, LabelsBuilder, LabelsRef};
use std::collections::HashSet;
use std::hash::BuildHasher as _;
use std::sync::Arc;
use wire::exposition::labels::float_text;

/// The type of a metric after its mapping.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    Counter,
    Gauge,
    Set,
    Histogram,
    Summary,
}

impl Shape {
    pub fn of(target: &Target) -> Self {
        match target.kind {
            MetricType::Counter => Self::Counter,
            MetricType::Gauge => Self::Gauge,
            MetricType::Set => Self::Set,
            MetricType::Observer if target.options.is_histogram => Self::Histogram,
            MetricType::Observer => Self::Summary,
        }
    }

    /// Returns the endings of the metric names that this type occupies.
    pub fn suffixes(self) -> &'static [&'static str] {
        match self {
            Self::Histogram => &["", "_sum", "_count", "_bucket"],
            Self::Summary => &["", "_sum", "_count"],
            _ => &[""],
        }
    }

    /// Returns the label that tells apart its buckets or quantiles.
    pub fn label(self) -> Option<&'static str> {
        match self {
            Self::Histogram => Some("le"),
            Self::Summary => Some("quantile"),
            _ => None,
        }
    }
}

#[derive(Debug)]
enum Detail {
    None,
    /// Hashes of the members since the last flush.
    Members(HashSet<u64>),
    /// The count of each finite bucket, not cumulative.
    Buckets(Vec<f64>),
    Quantiles(Quantiles),
}

#[derive(Debug)]
pub struct Series {
    pub target: Arc<Target>,
    /// The value of a counter or gauge, or the sum of observations.
    value: f64,
    count: f64,
    detail: Detail,
    /// The time of the first value, until it is flushed.
    start_ns: Option<i64>,
    updated_ns: i64,
    is_flushed: bool,
}

impl Series {
    pub fn new(target: Arc<Target>, now_ns: i64) -> Self {
        let detail = match Shape::of(&target) {
            Shape::Counter | Shape::Gauge => Detail::None,
            Shape::Set => Detail::Members(HashSet::new()),
            Shape::Histogram => Detail::Buckets(vec![0.0; target.options.buckets.len()]),
            Shape::Summary => Detail::Quantiles(Quantiles::default()),
        };
        Self {
            target,
            value: 0.0,
            count: 0.0,
            detail,
            start_ns: Some(now_ns),
            updated_ns: now_ns,
            is_flushed: false,
        }
    }

    /// Returns the number of series that a server sees.
    pub fn row_count(&self) -> usize {
        match &self.detail {
            // A histogram also has `_sum`, `_count` and the bucket `+Inf`; a summary has `_sum` and `_count`.
            Detail::Buckets(counts) => counts.len() + 3,
            Detail::Quantiles(_) => self.target.options.quantiles.len() + 2,
            _ => 1,
        }
    }

    pub fn bytes(&self) -> usize {
        let detail = match &self.detail {
            Detail::None => 0,
            // A hash table is between half full and full.
            Detail::Members(members) => members.len() * 2 * size_of::<u64>(),
            Detail::Buckets(counts) => size_of_val(counts.as_slice()),
            Detail::Quantiles(quantiles) => quantiles.bytes(),
        };
        size_of::<Self>() + self.target.bytes() + detail
    }

    /// Adds a scaled value. `replaces` is set for the new value of a gauge. Sums and counts stay exact even if `can_grow` is false.
    pub fn add(
        &mut self,
        value: Value<'_>,
        replaces: bool,
        now_ns: i64,
        can_grow: bool,
    ) -> Result<(), DropReason> {
        let Value { number, weight, text, .. } = value;
        let options = &self.target.options;
        let total = number * weight + if replaces { 0.0 } else { self.value };
        if !total.is_finite() {
            return Err(DropReason::Malformed);
        }
        (self.value, self.updated_ns, self.is_flushed) = (total, now_ns, false);
        self.count += weight;
        let fits = match &mut self.detail {
            Detail::None => true,
            Detail::Members(members) => {
                let hash = members.hasher().hash_one(text);
                members.contains(&hash) || (can_grow && members.insert(hash))
            }
            Detail::Buckets(counts) => {
                if let Some(count) = counts.get_mut(options.buckets.partition_point(|bound| *bound < number))
                {
                    *count += weight;
                }
                true
            }
            Detail::Quantiles(quantiles) => quantiles.add(number, weight, now_ns, options, can_grow),
        };
        if fits { Ok(()) } else { Err(DropReason::MemoryLimit) }
    }

    /// Whether the series may be removed. Each value stays visible for at least one interval.
    pub fn is_expired(&self, now_ns: i64) -> bool {
        let ttl_ns = self.target.options.ttl_ns;
        self.is_flushed && ttl_ns > 0 && now_ns - self.updated_ns >= ttl_ns
    }

    /// Takes a snapshot of the values at `ts_ms`. At its first flush, a counter also gets an earlier sample
    /// of 0: at the time of its first value, but not before `first_ms`. With `ends`, a staleness marker
    /// follows.
    pub fn flush(&mut self, labels: Arc<[u8]>, first_ms: i64, ts_ms: i64, ends: bool) -> Snapshot {
        let (value, details) = match &mut self.detail {
            Detail::None => (self.value, Vec::new()),
            Detail::Members(members) => (std::mem::take(members).len() as f64, Vec::new()),
            Detail::Buckets(counts) => (self.value, counts.clone()),
            Detail::Quantiles(quantiles) => {
                (self.value, quantiles.values(ts_ms * MS_NS, &self.target.options))
            }
        };
        self.is_flushed = true;
        let start_ms = self.start_ns.take().map(|start_ns| (start_ns / MS_NS).max(first_ms).min(ts_ms - 1));
        Snapshot {
            target: self.target.clone(),
            labels,
            value,
            count: self.count,
            details,
            start_ms,
            ts_ms,
            ends,
        }
    }
}

/// A series as a server stores it.
#[derive(Clone, Debug)]
pub struct Row {
    /// Labels, including `__name__`.
    pub labels: Labels,
    /// Unix milliseconds and values.
    pub samples: Vec<(i64, f64)>,
}

/// The values of a metric at a flush. Its rows are built later, so that receivers do not wait for that.
#[derive(Debug)]
pub struct Snapshot {
    target: Arc<Target>,
    labels: Arc<[u8]>,
    value: f64,
    count: f64,
    details: Vec<f64>,
    start_ms: Option<i64>,
    ts_ms: i64,
    ends: bool,
}

impl Snapshot {
    pub fn rows(&self) -> Vec<Row> {
        let shape = Shape::of(&self.target);
        let options = &self.target.options;
        let mut labels = LabelsBuilder::from(LabelsRef::from_canonical(&self.labels));
        let mut rows = Vec::new();
        let mut add = |suffix: &str, bound: Option<f64>, value: f64| {
            labels.set("__name__", &[&self.target.name, suffix].concat());
            if let Some((label, bound)) = shape.label().zip(bound) {
                labels.set(label, &float_text(bound));
            }
            // Without the 0, `increase` would miss everything up to the first sample.
            let start = self.start_ms.filter(|_| shape == Shape::Counter || !suffix.is_empty());
            let end = self.ends.then_some((self.ts_ms + 1, f64::from_bits(STALE_BITS)));
            let samples = [start.map(|ts_ms| (ts_ms, 0.0)), Some((self.ts_ms, value)), end];
            rows.push(Row { labels: labels.build(), samples: samples.into_iter().flatten().collect() });
        };
        if shape.label().is_none() {
            add("", None, self.value);
            return rows;
        }
        add("_sum", None, self.value);
        add("_count", None, self.count);
        if shape == Shape::Summary {
            options
                .quantiles
                .iter()
                .zip(&self.details)
                .for_each(|(quantile, value)| add("", Some(*quantile), *value));
            return rows;
        }
        let mut below = 0.0;
        for (bound, count) in options.buckets.iter().zip(&self.details) {
            below += count;
            // Sums of fractional weights are rounded differently, so a bucket could otherwise exceed the
            // count.
            add("_bucket", Some(*bound), self.count.min(below));
        }
        add("_bucket", Some(f64::INFINITY), self.count);
        rows
    }
}
