//! Reads and summarises numeric series from LogQL, PromQL and TraceQL responses.
//!
//! `read` converts the response formats into `Series`. `Series::json` then reduces each series to its last
//! value, min, max and mean, and the means of twelve equal parts of the range. Values that are not finite are
//! left out of these numbers and listed separately.

use super::traces::attributes;
use super::{fields, integer_of, items, labels, number_of, rounded, second_text};
use crate::schema::{self, list, number_or_null, object, text, texts};
use base::unit::{MS_NS, SECOND_NS};
use model::TimeRange;
use serde_json::{Map, Value, json};

/// Number of steps in the first evaluation of a range, and number of mean values shown in a result.
const STEPS: i64 = 60;
const VALUES: i64 = 12;

pub struct Series {
    /// The complete label set, used as the identity. `labels` may be truncated, and can then be equal for different series.
    pub id: String,
    pub labels: Map<String, Value>,
    /// Times in Unix nanoseconds with their values, which need not be finite.
    points: Vec<(i64, f64)>,
}

/// The times at which a query was evaluated.
#[derive(Clone, Copy)]
pub struct Steps {
    pub range: TimeRange,
    pub step_seconds: i64,
    /// A point at or after this time counts as the value at the end of the range.
    pub last_ns: i64,
    /// Whether a step without a point means zero, as in a count of log lines.
    pub is_absent_zero: bool,
}

impl Steps {
    /// Counts the evaluation times in `part`. A query is evaluated at every multiple of the step within the
    /// range, and at the end of the range.
    fn count_in(self, part: TimeRange) -> usize {
        let steps_before = |ts_ns: i64| (ts_ns - 1).div_euclid(self.step_seconds * SECOND_NS);
        let multiples = steps_before(part.end_ns.min(self.range.end_ns)) - steps_before(part.start_ns);
        multiples.max(0) as usize + usize::from(part.end_ns > self.range.end_ns)
    }

    /// Divides the range into [`VALUES`] equal parts and returns the span of parts `from..to`. The last part includes the end of the range.
    fn parts(self, from: i64, to: i64) -> TimeRange {
        let border_ns = |at: i64| self.range.start_ns + self.range.length_ns() / VALUES * at;
        // The API rounds times to milliseconds, so a point may lie just outside the range.
        let end_ns = if to == VALUES { self.range.end_ns.saturating_add(MS_NS) } else { border_ns(to) };
        TimeRange::new(border_ns(from), end_ns)
    }
}

/// Whole seconds between two steps of `range`.
pub fn step_seconds(range: TimeRange) -> i64 {
    ((range.length_ns() / SECOND_NS + STEPS - 1) / STEPS).max(1)
}

/// Reads a number, also from a string such as `+Inf` or `NaN`.
fn float_of(value: &Value) -> Option<f64> {
    value.as_f64().or_else(|| value.as_str()?.parse().ok())
}

/// The series in the answer to a range query or an instant query. A native histogram is read as its count.
pub fn read(answer: &Value) -> Vec<Series> {
    let point = |pair: &Value| {
        let value = float_of(pair[1].get("count").unwrap_or(&pair[1]))?;
        let ts_ms = (number_of(&pair[0])? * 1e3).round() as i64;
        Some((ts_ms.saturating_mul(MS_NS), value))
    };
    // PromQL and LogQL results are in `data.result`. A scalar is wrapped as one series without labels.
    let result = &answer["data"]["result"];
    let scalar = (answer["data"]["resultType"] == "scalar").then(|| json!([{"metric": {}, "value": result}]));
    let of_samples = items(scalar.as_ref().unwrap_or(result)).iter().map(|series| {
        let pairs =
            items(&series["values"]).iter().chain(items(&series["histograms"])).chain([&series["value"]]);
        let mut points: Vec<(i64, f64)> = pairs.filter_map(point).collect();
        points.sort_by_key(|point| point.0);
        Series { id: series["metric"].to_string(), labels: labels(fields(&series["metric"])), points }
    });
    // TraceQL results are in `series`.
    let of_spans = items(&answer["series"]).iter().map(|series| {
        let point = |sample: &Value| {
            // Protobuf's JSON leaves zeros out.
            let value = sample.get("value").map_or(Some(0.0), float_of)?;
            Some((integer_of(&sample["timestampMs"]).saturating_mul(MS_NS), value))
        };
        // In the response to an instant query, the series object itself holds the value, and has no time.
        let samples = series.get("samples").map_or(std::slice::from_ref(series), items);
        let points = samples.iter().filter_map(point).collect();
        Series { id: series["labels"].to_string(), labels: attributes(&series["labels"]), points }
    });
    of_samples.chain(of_spans).collect()
}

impl Series {
    fn finite_points(&self) -> impl Iterator<Item = (i64, f64)> {
        self.points.iter().copied().filter(|point| point.1.is_finite())
    }

    /// Adds the points of a later range, which may overlap.
    pub fn append(&mut self, later: Self) {
        let last_ns = self.points.last().map_or(i64::MIN, |point| point.0);
        self.points.extend(later.points.into_iter().filter(|point| point.0 > last_ns));
    }

    /// Drops the points outside `range`, and returns whether any are left.
    pub fn clip(&mut self, range: TimeRange) -> bool {
        self.points.retain(|point| (range.start_ns..range.end_ns).contains(&point.0));
        !self.points.is_empty()
    }

    /// Sets the time of the point of an instant query.
    pub fn at(mut self, ts_ns: i64) -> Self {
        self.points.iter_mut().for_each(|point| point.0 = ts_ns);
        self
    }

    pub fn mean(&self, steps: Steps) -> Option<f64> {
        self.mean_of_parts(steps, 0, VALUES)
    }

    /// Returns the mean of the finite values in the parts `from..to`. If `steps.is_absent_zero`, steps
    /// without a point count as zeros.
    fn mean_of_parts(&self, steps: Steps, from: i64, to: i64) -> Option<f64> {
        let part = steps.parts(from, to);
        let is_inside = |ts_ns: i64| (from == 0 || ts_ns >= part.start_ns) && ts_ns < part.end_ns;
        let inside = self.finite_points().filter(|point| is_inside(point.0));
        let (sum, count) = inside.fold((0.0, 0usize), |(sum, count), point| (sum + point.1, count + 1));
        let count = if steps.is_absent_zero { count.max(steps.count_in(part)) } else { count };
        (count > 0).then(|| sum / count as f64)
    }

    /// Whether more than a tenth of the steps have no value.
    pub fn has_gaps(&self, steps: Steps) -> bool {
        !steps.is_absent_zero && self.points.len() * 10 < steps.count_in(steps.range).saturating_sub(1) * 9
    }

    /// Lists which of `+Inf`, `-Inf` and `NaN` occur.
    pub fn not_finite(&self) -> Vec<&'static str> {
        let kinds = [("+Inf", f64::INFINITY), ("-Inf", f64::NEG_INFINITY), ("NaN", f64::NAN)];
        let occurs = |kind: f64| {
            self.points.iter().any(|point| point.1 == kind || (point.1.is_nan() && kind.is_nan()))
        };
        kinds.into_iter().filter(|(_, kind)| occurs(*kind)).map(|(name, _)| name).collect()
    }

    /// Returns the largest absolute value in the series.
    pub fn size(&self) -> f64 {
        self.points.iter().map(|point| point.1.abs()).fold(0.0, f64::max)
    }

    /// Summarises the series in the form that `schema` describes.
    pub fn json(&self, steps: Steps) -> Value {
        let has_zeros = steps.is_absent_zero && self.points.len() < steps.count_in(steps.parts(0, VALUES));
        let zero = has_zeros.then_some(0.0);
        let last = self.points.last().filter(|point| point.0 >= steps.last_ns).map(|point| point.1);
        let highest = self.finite_points().reduce(|most, next| if next.1 > most.1 { next } else { most });
        let values: Vec<_> =
            (0..VALUES).map(|at| self.mean_of_parts(steps, at, at + 1).map(rounded)).collect();
        let mut series = json!({
            "labels": self.labels,
            "last": last.or(zero).filter(|value| value.is_finite()).map(rounded),
            "min": self.finite_points().map(|point| point.1).chain(zero).reduce(f64::min).map(rounded),
            "max": highest.map(|(_, value)| rounded(value)),
            "mean": self.mean(steps).map(rounded),
            "values": values,
        });
        if let Some((ts_ns, _)) = highest {
            series["maxAt"] = second_text(ts_ns).into();
        }
        if let Some((ts_ns, _)) = self.points.last() {
            series["lastAt"] = second_text(*ts_ns).into();
        }
        let not_finite = self.not_finite();
        if !not_finite.is_empty() {
            series["notFinite"] = not_finite.into();
        }
        series
    }
}

pub fn schema() -> Value {
    let value = || number_or_null("");
    object([
        ("labels", schema::labels("")),
        (
            "last",
            number_or_null("Value at the end of the range; null if the series has no finite value then."),
        ),
        ("lastAt?", text("Latest time at which the query returned the series.")),
        ("notFinite?", texts("Values that occur but are left out of the numbers: +Inf, -Inf or NaN.")),
        ("min", value()),
        ("max", value()),
        ("maxAt?", text("First time of the maximum.")),
        ("mean", value()),
        ("total?", schema::number("Number of spans in the whole range, for count_over_time() of TraceQL.")),
        (
            "values",
            list(value(), "Means of twelve equal parts of the range; null for a part without values."),
        ),
    ])
}
