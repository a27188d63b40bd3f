//! Converts Prometheus series to OTLP metrics.
//!
//! Prometheus spreads one metric over several series, such as `latency_bucket`, `latency_sum` and
//! `latency_count`, whereas OTLP has a single data point for them. The steps are:
//!
//! - `of_series` groups the series into resources by `job` and `instance`, and into scopes by their
//!   `otel_scope_*` labels.
//! - `families` groups them by metric (`family_of`), and collects the parts of each point by labels and time.
//! - `Family::metrics` writes each metric, setting its fields by their protobuf numbers.
//!
//! The module `native` converts native histograms.

mod native;
mod origin;

pub use origin::{MetricOptions, SCRAPE_SCOPE, unit_word};

use super::series::SeriesRow;
use model::sample::STALE_BITS;
use model::{Labels, Signal};
use otel_processors::Telemetry;
use otel_processors::data::{Attributes, FieldContent, METRIC, POINTS, Record, ResourceGroup, set_attribute};
use std::collections::BTreeMap;
use wire::otlp::value::AnyValue;
use wire::protobuf::{put_bytes, put_message};
use wire::series::MetricType;

/// Protobuf field numbers in an OTLP `Metric` for a gauge, sum, histogram and summary.
const GAUGE: u32 = 5;
const SUM: u32 = 7;
const HISTOGRAM: u32 = 9;
const SUMMARY: u32 = 11;
/// OTLP's value for cumulative aggregation temporality.
const CUMULATIVE: u64 = 2;
/// Labels that become attributes of the resource, or parts of the name.
const OWN_LABELS: [&str; 3] = ["__name__", "job", "instance"];
/// Beginning of the labels that describe the scope.
const SCOPE_PREFIX: &str = "otel_scope_";
/// OTLP's data point flag for "no recorded value", which corresponds to a staleness marker.
const NO_VALUE: u64 = 1;

/// Labels and time of a point.
type PointKey<'r> = (Vec<(&'r str, &'r str)>, i64);
/// Metrics of one target, by name.
type Families<'r> = BTreeMap<&'r str, Family<'r>>;

#[derive(Default)]
struct Family<'r> {
    kind: Kind,
    /// The first series of the family, which supplies the description.
    first: Option<&'r SeriesRow>,
    /// Values of `_created` in nanoseconds, by labels.
    starts: BTreeMap<Vec<(&'r str, &'r str)>, u64>,
    /// Samples of gauges and counters: the series, the time in Unix milliseconds, and the value.
    numbers: Vec<(&'r SeriesRow, i64, f64)>,
    /// Parts of histograms and summaries, by labels and time.
    points: BTreeMap<PointKey<'r>, Parts>,
}

#[derive(Clone, Copy, Default, PartialEq)]
enum Kind {
    #[default]
    Gauge,
    Counter,
    /// A sum that is not monotonic.
    Info,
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
    exemplars: Vec<FieldContent<'static>>,
}

/// Converts Prometheus series to OTLP metrics. Each pair of `job` and `instance` becomes a resource.
pub fn of_series(rows: &[SeriesRow], options: MetricOptions) -> Telemetry<'static> {
    let mut targets: BTreeMap<(&str, &str), Vec<&SeriesRow>> = BTreeMap::new();
    for row in rows {
        let get = |name: &str| row.labels.get(name).unwrap_or_default();
        targets.entry((get("job"), get("instance"))).or_default().push(row);
    }
    let resources = targets.into_iter().map(|((job, instance), rows)| {
        let resource = options.resource(job, instance, &rows);
        let mut scopes: BTreeMap<Vec<(&str, &str)>, Vec<&SeriesRow>> = BTreeMap::new();
        for row in rows.into_iter().filter(|row| row.name() != "target_info") {
            let labels =
                row.labels.iter().filter_map(|(name, value)| Some((name.strip_prefix(SCOPE_PREFIX)?, value)));
            scopes.entry(labels.collect()).or_default().push(row);
        }
        let scopes = scopes.iter().map(|(labels, rows)| {
            let mut scope = options.scope(labels, rows);
            let families =
                families(rows, options).into_iter().flat_map(|(name, family)| family.metrics(name, options));
            scope.items = families.chain(native::metrics(rows, options)).collect();
            scope
        });
        ResourceGroup { resource, scopes: scopes.collect(), others: Vec::new() }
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
    labels.iter().filter(|(name, _)| !OWN_LABELS.contains(name) && !name.starts_with(SCOPE_PREFIX))
}

fn set_text(record: &mut Record<'static>, number: u32, text: &str) {
    record
        .set_field(number, (!text.is_empty()).then(|| FieldContent::Bytes(text.as_bytes().to_vec().into())));
}

/// Infers the histograms and summaries among series that were not scraped and therefore have no type. A series with `le` or
/// `quantile` shows that the other series with its base name belong to the same metric.
fn guessed_kinds<'r>(rows: &[&'r SeriesRow]) -> BTreeMap<&'r str, Kind> {
    let mut kinds = BTreeMap::new();
    for row in rows.iter().filter(|row| row.target.is_none()) {
        if let (Some(base), Some(_)) = (row.name().strip_suffix("_bucket"), row.labels.get("le")) {
            kinds.insert(base, Kind::Histogram);
        } else if row.labels.get("quantile").is_some() {
            kinds.insert(row.name(), Kind::Summary);
        }
    }
    kinds
}

/// Name and kind of the metric to which a series belongs. The name of the series begins with that name.
fn family_of<'r>(row: &'r SeriesRow, guessed: &BTreeMap<&str, Kind>) -> (&'r str, Kind) {
    let name = row.name();
    // The description applies only if the name still starts with it, because relabeling may have renamed the
    // series.
    let known =
        row.description.as_ref().and_then(|known| Some((name.strip_prefix(&known.name)?, known.kind)));
    let base = |end: &str| &name[..name.len() - end.len()];
    match known {
        Some((end @ ("_bucket" | "_count" | "_sum" | "_created"), MetricType::Histogram)) => {
            (base(end), Kind::Histogram)
        }
        Some((end @ ("" | "_count" | "_sum" | "_created"), MetricType::Summary)) => {
            (base(end), Kind::Summary)
        }
        Some((end @ "_created", MetricType::Counter)) => (base(end), Kind::Counter),
        Some((_, MetricType::Counter)) => (name, Kind::Counter),
        Some((end @ ("" | "_info"), MetricType::Info | MetricType::StateSet)) => (base(end), Kind::Info),
        _ if row.target.is_some() => (name, Kind::Gauge),
        _ => {
            let mut bases =
                ["_bucket", "_count", "_sum", ""].into_iter().filter_map(|end| name.strip_suffix(end));
            let single = if name.ends_with("_total") { Kind::Counter } else { Kind::Gauge };
            bases.find_map(|base| Some((base, *guessed.get(base)?))).unwrap_or((name, single))
        }
    }
}

/// Encodes the exemplars of a series as OTLP `Exemplar` messages. Field 2 is the time, 3 the value, 4 the
/// span id, 5 the trace id, and 7 holds the other labels.
fn exemplars(row: &SeriesRow) -> impl Iterator<Item = FieldContent<'static>> {
    row.exemplars.iter().map(|(ts_ms, value, labels)| {
        let mut out = Vec::new();
        for (number, bits) in [(2u8, ts_ms.saturating_mul(1_000_000) as u64), (3, value.to_bits())] {
            out.push(number << 3 | 1);
            out.extend(bits.to_le_bytes());
        }
        for (name, value) in labels.iter() {
            match (name, u128::from_str_radix(value, 16)) {
                ("trace_id", Ok(id)) => put_bytes(&mut out, 5, &id.to_be_bytes()),
                ("span_id", Ok(id)) if value.len() <= 16 => put_bytes(&mut out, 4, &id.to_be_bytes()[8..]),
                _ => put_message(&mut out, 7, |pair| {
                    put_bytes(pair, 1, name.as_bytes());
                    put_message(pair, 2, |any| put_bytes(any, 1, value.as_bytes()));
                }),
            }
        }
        FieldContent::Bytes(out.into())
    })
}

/// Groups the series with float samples by the metric to which they belong.
fn families<'r>(rows: &[&'r SeriesRow], options: MetricOptions) -> Families<'r> {
    let guessed = guessed_kinds(rows);
    let mut families = Families::new();
    for row in rows.iter().filter(|row| !row.floats.is_empty()) {
        let (base, kind) =
            if options.ignores_metadata { (row.name(), Kind::Gauge) } else { family_of(row, &guessed) };
        let end = &row.name()[base.len()..];
        // A `_created` series yields no points. It gives the start time to a family that has already been
        // seen.
        if end == "_created" {
            let name = [base, if kind == Kind::Counter { "_total" } else { "" }].concat();
            if let Some(family) = families.get_mut(name.as_str()) {
                let seconds = row.floats[0].1;
                let start_ns = (seconds as u64)
                    .saturating_mul(1_000_000_000)
                    .saturating_add((seconds.fract() * 1e9) as u64);
                family.starts.insert(own_labels(&row.labels).collect(), start_ns);
            }
            continue;
        }
        // If the base name belongs to a family of another kind, the series keeps its full name. Mixed points
        // would make the metric unreadable.
        let base =
            if families.get(base).is_some_and(|family| family.kind != kind) { row.name() } else { base };
        let family =
            families.entry(base).or_insert_with(|| Family { kind, first: Some(row), ..Family::default() });
        let level = match family.kind {
            Kind::Histogram => "le",
            Kind::Summary => "quantile",
            _ => {
                family.numbers.extend(row.floats.iter().map(|(ts_ms, value)| (*row, *ts_ms, *value)));
                continue;
            }
        };
        let bound = row.labels.get(level);
        let bound = bound.and_then(|text| text.trim_start_matches('+').parse::<f64>().ok());
        let labels: Vec<_> = own_labels(&row.labels).filter(|(name, _)| *name != level).collect();
        for (ts_ms, value) in &row.floats {
            let parts = family.points.entry((labels.clone(), *ts_ms)).or_default();
            parts.is_stale |= value.to_bits() == STALE_BITS;
            parts.exemplars.extend(exemplars(row));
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

/// Creates a data point with its attributes and time. `form` is an index into `POINTS`: 0 for a number, 1 for
/// a histogram, 2 for an exponential histogram and 3 for a summary.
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
    /// Builds the OTLP metric; `None` if it has no points. In a number point, field 2 is the start time, 4
    /// the value, 5 an exemplar and 8 the flags.
    fn metrics(self, name: &str, options: MetricOptions) -> Option<Record<'static>> {
        let mut points: Vec<Record<'static>> = Vec::new();
        let start = |labels: &Vec<_>| self.starts.get(labels).copied().map(FieldContent::Fixed64);
        for (row, ts_ms, value) in &self.numbers {
            let mut point = point(0, own_labels(&row.labels), *ts_ms);
            if value.to_bits() == STALE_BITS {
                point.set_field(8, Some(FieldContent::Varint(NO_VALUE)));
            } else {
                point.set_field(4, fixed(*value));
            }
            if !self.starts.is_empty() {
                point.set_field(2, start(&own_labels(&row.labels).collect()));
            }
            exemplars(row).for_each(|exemplar| point.add_field(5, exemplar));
            points.push(point);
        }
        for ((labels, ts_ms), parts) in self.points {
            let start = start(&labels);
            let mut point = parts.point(self.kind, labels, ts_ms);
            point.set_field(2, start);
            points.push(point);
        }
        let mut metric = Record::new(&METRIC);
        set_text(&mut metric, 1, name);
        options.describe(&mut metric, self.first?);
        let number = match self.kind {
            Kind::Gauge => GAUGE,
            Kind::Counter | Kind::Info => SUM,
            Kind::Histogram => HISTOGRAM,
            Kind::Summary => SUMMARY,
        };
        metric.set_inner_number(number);
        if matches!(self.kind, Kind::Counter | Kind::Info | Kind::Histogram) {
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
    /// Builds a histogram or summary point. Field 4 is the count, 5 the sum, and 6 the bucket counts or
    /// quantiles. A histogram also has bounds (7) and exemplars (8).
    fn point(mut self, kind: Kind, labels: Vec<(&str, &str)>, ts_ms: i64) -> Record<'static> {
        self.values.sort_by(|left, right| left.0.total_cmp(&right.0));
        let is_histogram = kind == Kind::Histogram;
        let mut point = point(if is_histogram { 1 } else { 3 }, labels.into_iter(), ts_ms);
        if self.is_stale {
            // A stale point keeps its bounds, so that the series of every bucket is marked as stale.
            point.set_field(if is_histogram { 10 } else { 8 }, Some(FieldContent::Varint(NO_VALUE)));
            (self.count, self.sum) = (0.0, 0.0);
            self.values.iter_mut().for_each(|(_, value)| *value = 0.0);
        }
        // Without a `_count` series, the count is taken from the last bucket.
        let last = self.values.last().map_or(0.0, |(_, count)| *count);
        let count = if self.count == 0.0 && is_histogram { last } else { self.count };
        point.set_field(4, Some(FieldContent::Fixed64(count as u64)));
        point.set_field(5, fixed(self.sum));
        if is_histogram {
            // Prometheus buckets are cumulative, whereas OTLP buckets are not.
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
            self.exemplars.into_iter().for_each(|exemplar| point.add_field(8, exemplar));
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
