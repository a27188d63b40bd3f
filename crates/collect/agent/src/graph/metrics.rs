//! Series of Prometheus as metrics of OTLP.

mod native;

use super::series::SeriesRow;
use model::sample::STALE_BITS;
use model::{Labels, Signal};
use processor::Telemetry;
use processor::data::{
    Attributes, FieldContent, METRIC, POINTS, RESOURCE, Record, ResourceGroup, SCOPE, ScopeGroup,
    set_attribute,
};
use std::collections::BTreeMap;
use wire::otlp::value::AnyValue;
use wire::series::MetricType;

/// Fields with the points of a gauge, sum, histogram and summary.
const GAUGE: u32 = 5;
const SUM: u32 = 7;
const HISTOGRAM: u32 = 9;
const SUMMARY: u32 = 11;
const CUMULATIVE: u64 = 2;
/// Labels that become attributes of the resource, or parts of the name.
const OWN_LABELS: [&str; 3] = ["__name__", "job", "instance"];
const NO_VALUE: u64 = 1;

/// Labels and time of a point.
type PointKey<'r> = (Vec<(&'r str, &'r str)>, i64);
/// Metrics of one target, by name.
type Families<'r> = BTreeMap<&'r str, Family<'r>>;

#[derive(Default)]
struct Family<'r> {
    kind: Kind,
    /// Numbers with their labels and time.
    numbers: Vec<(&'r SeriesRow, i64, f64)>,
    /// Parts of histograms and summaries, by labels and time.
    points: BTreeMap<PointKey<'r>, Parts>,
}

#[derive(Clone, Copy, Default, PartialEq)]
enum Kind {
    #[default]
    Gauge,
    Counter,
    Histogram,
    Summary,
}

#[derive(Default)]
struct Parts {
    count: f64,
    sum: f64,
    /// Bounds or quantiles with their values.
    values: Vec<(f64, f64)>,
    is_stale: bool,
}

/// The metrics that series stand for. A target becomes a resource.
pub fn of_series(rows: &[SeriesRow]) -> Telemetry<'static> {
    let mut targets: BTreeMap<(&str, &str), Vec<&SeriesRow>> = BTreeMap::new();
    for row in rows {
        let get = |name: &str| row.labels.get(name).unwrap_or_default();
        targets.entry((get("job"), get("instance"))).or_default().push(row);
    }
    let resources = targets.into_iter().map(|((job, instance), rows)| {
        let mut resource = Record::new(&RESOURCE);
        let attributes = resource.attributes_mut();
        set(attributes, "service.name", job);
        set(attributes, "service.instance.id", instance);
        if let Some((host, port)) = instance.rsplit_once(':') {
            set(attributes, "server.address", host);
            set(attributes, "server.port", port);
        }
        let (about_target, rows): (Vec<&SeriesRow>, Vec<&SeriesRow>) =
            rows.into_iter().partition(|row| row.labels.get("__name__") == Some("target_info"));
        for (name, value) in about_target.iter().flat_map(|row| own_labels(&row.labels)) {
            set(attributes, name, value);
        }
        let families = families(&rows).into_iter().flat_map(|(name, family)| family.metrics(name));
        let items = families.chain(native::metrics(&rows)).collect();
        let scope = ScopeGroup { scope: Record::new(&SCOPE), items, others: Vec::new() };
        ResourceGroup { resource, scopes: vec![scope], others: Vec::new() }
    });
    let mut data = Telemetry { signal: Signal::Sample, peer: None, resources: resources.collect() };
    data.remove_empty();
    data
}

fn set(attributes: &mut Attributes<'static>, name: &str, value: &str) {
    if !value.is_empty() {
        let value = AnyValue::String(value.as_bytes().to_vec().into());
        set_attribute(attributes, name.as_bytes().to_vec().into(), value);
    }
}

fn own_labels(labels: &Labels) -> impl Iterator<Item = (&str, &str)> {
    labels.iter().filter(|(name, _)| !OWN_LABELS.contains(name))
}

fn families<'r>(rows: &[&'r SeriesRow]) -> Families<'r> {
    // A bucket or quantile tells that the other series of its name belong to it.
    let mut kinds: BTreeMap<&str, Kind> = BTreeMap::new();
    for row in rows {
        let name = row.labels.get("__name__").unwrap_or_default();
        if let (Some(base), Some(_)) = (name.strip_suffix("_bucket"), row.labels.get("le")) {
            kinds.insert(base, Kind::Histogram);
        } else if row.labels.get("quantile").is_some() {
            kinds.insert(name, Kind::Summary);
        }
    }
    let mut families = Families::new();
    for row in rows.iter().filter(|row| !row.floats.is_empty()) {
        let name = row.labels.get("__name__").unwrap_or_default();
        let base = ["_bucket", "_count", "_sum", ""].iter().find_map(|end| {
            let base = name.strip_suffix(end)?;
            Some((base, *end, *kinds.get(base)?))
        });
        let Some((base, end, kind)) = base else {
            let is_counter = row.kind == MetricType::Counter || name.ends_with("_total");
            let family = families.entry(name).or_default();
            family.kind = if is_counter { Kind::Counter } else { Kind::Gauge };
            family.numbers.extend(row.floats.iter().map(|(ts_ms, value)| (*row, *ts_ms, *value)));
            continue;
        };
        let family = families.entry(base).or_default();
        family.kind = kind;
        let bound = row.labels.get("le").or(row.labels.get("quantile"));
        let bound = bound.and_then(|text| text.trim_start_matches('+').parse::<f64>().ok());
        let labels: Vec<_> =
            own_labels(&row.labels).filter(|(name, _)| !["le", "quantile"].contains(name)).collect();
        for (ts_ms, value) in &row.floats {
            let parts = family.points.entry((labels.clone(), *ts_ms)).or_default();
            parts.is_stale |= value.to_bits() == STALE_BITS;
            match (end, bound) {
                ("_count", _) => parts.count = *value,
                ("_sum", _) => parts.sum = *value,
                (_, Some(bound)) => parts.values.push((bound, *value)),
                _ => {}
            }
        }
    }
    families
}

fn point(
    form: usize,
    labels: impl Iterator<Item = (impl AsRef<str>, impl AsRef<str>)>,
    ts_ms: i64,
) -> Record<'static> {
    let mut point = Record::new(&POINTS[form]);
    let attributes = point.attributes_mut();
    labels.for_each(|(name, value)| set(attributes, name.as_ref(), value.as_ref()));
    point.set_field(3, Some(FieldContent::Fixed64(ts_ms.saturating_mul(1_000_000) as u64)));
    point
}

fn fixed(value: f64) -> Option<FieldContent<'static>> {
    Some(FieldContent::Fixed64(value.to_bits()))
}

fn packed(values: impl Iterator<Item = u64>) -> Option<FieldContent<'static>> {
    Some(FieldContent::Bytes(values.flat_map(u64::to_le_bytes).collect::<Vec<u8>>().into()))
}

impl Family<'_> {
    fn metrics(self, name: &str) -> Option<Record<'static>> {
        let mut points: Vec<Record<'static>> = Vec::new();
        for (row, ts_ms, value) in &self.numbers {
            let mut point = point(0, own_labels(&row.labels), *ts_ms);
            if value.to_bits() == STALE_BITS {
                point.set_field(8, Some(FieldContent::Varint(NO_VALUE)));
            } else {
                point.set_field(4, fixed(*value));
            }
            points.push(point);
        }
        for ((labels, ts_ms), parts) in self.points {
            points.push(parts.point(self.kind, labels, ts_ms));
        }
        let mut metric = Record::new(&METRIC);
        metric.set_field(1, Some(FieldContent::Bytes(name.as_bytes().to_vec().into())));
        let number = match self.kind {
            Kind::Gauge => GAUGE,
            Kind::Counter => SUM,
            Kind::Histogram => HISTOGRAM,
            Kind::Summary => SUMMARY,
        };
        metric.set_inner_number(number);
        if matches!(self.kind, Kind::Counter | Kind::Histogram) {
            metric.set_inner_field(2, CUMULATIVE);
        }
        if self.kind == Kind::Counter {
            metric.set_inner_field(3, 1);
        }
        let is_empty = points.is_empty();
        metric.put_inner(points, true);
        (!is_empty).then_some(metric)
    }
}

impl Parts {
    fn point(mut self, kind: Kind, labels: Vec<(&str, &str)>, ts_ms: i64) -> Record<'static> {
        self.values.sort_by(|left, right| left.0.total_cmp(&right.0));
        let is_histogram = kind == Kind::Histogram;
        let mut point = point(if is_histogram { 1 } else { 3 }, labels.into_iter(), ts_ms);
        if self.is_stale {
            point.set_field(if is_histogram { 10 } else { 8 }, Some(FieldContent::Varint(NO_VALUE)));
            return point;
        }
        // Without the series for the count, the last bucket has it.
        let last = self.values.last().map_or(0.0, |(_, count)| *count);
        let count = if self.count == 0.0 && is_histogram { last } else { self.count };
        point.set_field(4, Some(FieldContent::Fixed64(count as u64)));
        point.set_field(5, fixed(self.sum));
        if is_histogram {
            // Buckets of Prometheus count everything below them, too.
            let mut before = 0.0;
            let mut counts: Vec<u64> = Vec::new();
            for (bound, total) in &self.values {
                if bound.is_finite() {
                    counts.push((total - before).max(0.0) as u64);
                    before = *total;
                }
            }
            counts.push((count - before).max(0.0) as u64);
            point.set_field(6, packed(counts.into_iter()));
            let bounds = self.values.iter().filter(|(bound, _)| bound.is_finite());
            point.set_field(7, packed(bounds.map(|(bound, _)| bound.to_bits())));
            return point;
        }
        for (quantile, value) in self.values {
            let mut message = Vec::new();
            for (number, value) in [(1u8, quantile), (2, value)] {
                message.push(number << 3 | 1);
                message.extend(value.to_bits().to_le_bytes());
            }
            point.add_field(6, FieldContent::Bytes(message.into()));
        }
        point
    }
}
