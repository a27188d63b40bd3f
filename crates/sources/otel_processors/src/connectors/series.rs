//! Holds the counters and histograms of a connector, by tenant and resource, within a memory limit.
//!
//! For each span, the connector looks up its resource with `SeriesTable::resource` and calls `observe`.
//! `flush` encodes all series as OTLP requests. With delta temporality it then empties the table; otherwise
//! it removes only the expired and surplus entries.

use super::MetricsRequest;
use super::histogram::{Histogram, Layout, put_fixed};
use crate::data::put_value;
use base::unit::MINUTE_NS;
use indexmap::IndexMap;
use model::Tenant;
use wire::otlp::value::AnyValue;
use wire::protobuf::{FieldReader, FieldValue, put_bytes, put_message, put_varint};

/// Estimated memory of a table, beyond which it gets no new series.
const BYTES_MAX: usize = 128 << 20;
/// Estimated memory of a series or resource without its attributes, and of a bucket or exemplar.
const ENTRY_BYTES: usize = 256;
const PART_BYTES: usize = 40;
/// A full table removes series that have not changed for this time.
const IDLE_WHEN_FULL_NS: i64 = 5 * MINUTE_NS;

/// Appends an attribute, encoded as in a resource message. A list of such attributes identifies a series.
pub fn put_attribute(out: &mut Vec<u8>, key: &[u8], value: &AnyValue<'_>) {
    put_message(out, 1, |out| {
        put_bytes(out, 1, key);
        put_message(out, 2, |out| put_value(out, value));
    });
}

#[derive(Debug, Default)]
pub struct Metric {
    pub name: String,
    pub unit: String,
    /// `None` for a counter.
    pub layout: Option<Layout>,
}

/// Options of a table. A limit or expiry time of 0 is disabled.
#[derive(Debug, Default)]
pub struct Options {
    pub scope: &'static str,
    pub metrics: Vec<Metric>,
    pub is_delta: bool,
    /// Whether the first sample of a counter is 0, so that rates include its first spans.
    pub starts_at_zero: bool,
    pub resources_max: usize,
    /// Maximum number of series per metric and resource. Beyond it, spans are counted as `otel.metric.overflow`.
    pub series_max: usize,
    pub exemplars_max: usize,
    pub resource_expiry_ns: i64,
    pub series_expiry_ns: i64,
    /// This duration is subtracted from the timestamps of the samples.
    pub offset_ns: i64,
}

/// One span, or one call between two services.
#[derive(Clone, Copy, Debug)]
pub struct Observation {
    pub value: f64,
    pub weight: u64,
    /// The ids of the trace and of the span, for an exemplar.
    pub ids: Option<([u8; 16], [u8; 8])>,
    pub now_ns: i64,
}

#[derive(Debug, Default)]
pub struct SeriesTable {
    options: Options,
    resources: IndexMap<(Option<Tenant>, Vec<u8>), Resource>,
    bytes: usize,
    /// Number of observations and resources that were dropped since the last flush because the table was
    /// full.
    dropped: u64,
    flushed_ns: Option<i64>,
}

#[derive(Debug)]
struct Resource {
    attributes: Vec<u8>,
    seen_ns: i64,
    /// The series of each metric by their attributes.
    metrics: Vec<IndexMap<Vec<u8>, Series>>,
}

#[derive(Debug, Default)]
struct Series {
    start_ns: i64,
    seen_ns: i64,
    was_sent: bool,
    count: u64,
    histogram: Histogram,
    exemplars: Vec<Observation>,
}

impl SeriesTable {
    pub fn new(options: Options) -> Self {
        Self { options, ..Self::default() }
    }

    /// Returns the index of the resource that `key` identifies, or `None` if the table is full. The index is valid until the next flush.
    pub fn resource(
        &mut self,
        tenant: Option<&Tenant>,
        key: Vec<u8>,
        attributes: &dyn Fn() -> Vec<u8>,
    ) -> Option<usize> {
        let key = (tenant.cloned(), key);
        if let Some(at) = self.resources.get_index_of(&key) {
            return Some(at);
        }
        if self.bytes >= BYTES_MAX {
            self.dropped += 1;
            return None;
        }
        let metrics = self.options.metrics.iter().map(|_| IndexMap::new()).collect();
        let resource = Resource { attributes: attributes(), seen_ns: 0, metrics };
        self.bytes += resource.bytes(&self.options);
        Some(self.resources.insert_full(key, resource).0)
    }

    /// Counts an observation in the metric at position `metric` of the options.
    pub fn observe(&mut self, resource: usize, metric: usize, attributes: &[u8], seen: Observation) {
        let options = &self.options;
        let resource = &mut self.resources[resource];
        resource.seen_ns = seen.now_ns;
        let all = &mut resource.metrics[metric];
        let metric = &options.metrics[metric];
        let series = match all.get_index_of(attributes) {
            Some(at) => &mut all[at],
            None if self.bytes >= BYTES_MAX => return self.dropped += 1,
            None => {
                let mut key = Vec::new();
                if options.series_max > 0 && all.len() >= options.series_max {
                    put_attribute(&mut key, b"otel.metric.overflow", &AnyValue::Bool(true));
                } else {
                    key.extend_from_slice(attributes);
                }
                all.entry(key).or_insert_with_key(|key| {
                    self.bytes += options.series_bytes(metric, key);
                    let start_ns = self.flushed_ns.filter(|_| options.is_delta).unwrap_or(seen.now_ns);
                    Series { start_ns, ..Series::default() }
                })
            }
        };
        series.seen_ns = seen.now_ns;
        series.count = series.count.saturating_add(seen.weight);
        if let Some(layout) = &metric.layout {
            series.histogram.observe(layout, seen.value, seen.weight);
        }
        if seen.ids.is_some() && series.exemplars.len() < options.exemplars_max {
            series.exemplars.push(seen);
        }
    }

    /// Returns one request for each resource, and then removes what has expired.
    pub fn flush(&mut self, now_ns: i64) -> Vec<MetricsRequest> {
        let options = &self.options;
        let dropped = std::mem::take(&mut self.dropped);
        let resources = self.resources.iter_mut();
        let requests = resources
            .map(|((tenant, _), resource)| (tenant.clone(), resource.encode(options, now_ns)))
            .collect();
        if dropped > 0 {
            tracing::warn!(
                connector = options.scope,
                dropped,
                "spans are not counted, because the series take more than {BYTES_MAX} bytes; remove dimensions with many values"
            );
        }
        let is_fresh = |seen_ns: i64, expiry_ns: i64| {
            (expiry_ns == 0 || now_ns - seen_ns < expiry_ns)
                && (dropped == 0 || now_ns - seen_ns < IDLE_WHEN_FULL_NS)
        };
        self.resources.retain(|_, resource| {
            !options.is_delta && is_fresh(resource.seen_ns, options.resource_expiry_ns)
        });
        if options.resources_max > 0 && self.resources.len() > options.resources_max {
            self.resources.sort_unstable_by(|_, one, _, other| other.seen_ns.cmp(&one.seen_ns));
            self.resources.truncate(options.resources_max);
        }
        for all in self.resources.values_mut().flat_map(|resource| &mut resource.metrics) {
            all.retain(|_, series| is_fresh(series.seen_ns, options.series_expiry_ns));
        }
        self.bytes = self.resources.values().map(|resource| resource.bytes(options)).sum();
        self.flushed_ns = Some(now_ns);
        requests
    }
}

impl Options {
    fn series_bytes(&self, metric: &Metric, attributes: &[u8]) -> usize {
        let parts = metric.layout.as_ref().map_or(0, Layout::buckets) + self.exemplars_max;
        ENTRY_BYTES + attributes.len() + parts * PART_BYTES
    }
}

impl Resource {
    fn bytes(&self, options: &Options) -> usize {
        let metrics = options.metrics.iter().zip(&self.metrics);
        let series =
            metrics.flat_map(|(metric, all)| all.keys().map(|key| options.series_bytes(metric, key)));
        ENTRY_BYTES + 2 * self.attributes.len() + series.sum::<usize>()
    }

    fn encode(&mut self, options: &Options, now_ns: i64) -> Vec<u8> {
        let mut request = Vec::new();
        put_message(&mut request, 1, |out| {
            put_bytes(out, 1, &self.attributes);
            put_message(out, 2, |out| {
                put_message(out, 1, |out| put_bytes(out, 1, options.scope.as_bytes()));
                for (metric, all) in
                    options.metrics.iter().zip(&mut self.metrics).filter(|(_, all)| !all.is_empty())
                {
                    put_message(out, 2, |out| metric.put(all, options, now_ns, out));
                }
            });
        });
        request
    }
}

impl Metric {
    /// Encodes this metric with the series `all` as an OTLP `Metric`.
    fn put(&self, all: &mut IndexMap<Vec<u8>, Series>, options: &Options, now_ns: i64, out: &mut Vec<u8>) {
        // These are protobuf field numbers. Those in the second group depend on the type of the metric.
        let name = 1;
        let unit = 3;
        let point = 1;
        let temporality = 2;
        let is_monotonic = 3;
        let start = 2;
        let time = 3;
        let (data, attribute, count, exemplar) = match self.layout {
            None => (7, 7, 6, 5),
            Some(Layout::Explicit(_)) => (9, 9, 4, 8),
            Some(Layout::Exponential(_)) => (10, 1, 4, 11),
        };
        let starts_at_zero = options.starts_at_zero && !options.is_delta && self.layout.is_none();
        let put_point = |attributes: &[u8], series: &mut Series, out: &mut Vec<u8>| {
            let mut pairs = FieldReader::new(attributes, "attributes");
            while let Ok(Some((_, FieldValue::Bytes(pair)))) = pairs.next_field() {
                put_bytes(out, attribute, pair);
            }
            put_fixed(out, start, (series.start_ns - options.offset_ns) as u64);
            put_fixed(out, time, (now_ns - options.offset_ns) as u64);
            let was_sent = std::mem::replace(&mut series.was_sent, true);
            put_fixed(out, count, if starts_at_zero && !was_sent { 0 } else { series.count });
            if let Some(layout) = &self.layout {
                series.histogram.put(layout, out);
            }
            series
                .exemplars
                .drain(..)
                .for_each(|seen| put_message(out, exemplar, |out| seen.put_exemplar(now_ns, out)));
        };
        put_bytes(out, name, self.name.as_bytes());
        put_bytes(out, unit, self.unit.as_bytes());
        put_message(out, data, |out| {
            all.iter_mut()
                .for_each(|(key, series)| put_message(out, point, |out| put_point(key, series, out)));
            put_varint(out, temporality, if options.is_delta { 1 } else { 2 });
            put_varint(out, is_monotonic, u64::from(self.layout.is_none()));
        });
    }
}

impl Observation {
    fn put_exemplar(&self, now_ns: i64, out: &mut Vec<u8>) {
        let time = 2;
        let as_double = 3;
        let span_id = 4;
        let trace_id = 5;
        let (trace, span) = self.ids.unwrap_or_default();
        put_fixed(out, time, now_ns as u64);
        put_fixed(out, as_double, self.value.to_bits());
        put_bytes(out, span_id, &span);
        put_bytes(out, trace_id, &trace);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_table_takes_no_series_until_idle_ones_are_gone() {
        let metric = Metric { layout: Some(Layout::Exponential(16_384)), ..Metric::default() };
        let mut table = SeriesTable::new(Options { metrics: vec![metric], ..Options::default() });
        let resource = table.resource(None, Vec::new(), &Vec::new).unwrap();
        for id in 0..1000 {
            let mut attributes = Vec::new();
            put_attribute(&mut attributes, b"id", &AnyValue::Int(id));
            table.observe(
                resource,
                0,
                &attributes,
                Observation { value: 1.0, weight: 1, ids: None, now_ns: 0 },
            );
        }
        assert!(table.dropped > 700 && table.bytes < BYTES_MAX + (1 << 20));
        assert_eq!(table.resource(None, vec![1], &Vec::new), None);
        assert_eq!(table.flush(IDLE_WHEN_FULL_NS).len(), 1);
        assert_eq!(table.resource(None, vec![1], &Vec::new), Some(0));
    }
}
