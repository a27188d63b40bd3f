//! Series of numbers, from the answers to all three languages.

use super::traces::attributes;
use super::{fields, integer_of, items, labels, number_of, rounded, second_text};
use crate::schema::{self, list, number_or_null, object, text};
use base::unit::{MS_NS, SECOND_NS};
use model::TimeRange;
use serde_json::{Map, Value, json};

/// Steps at which a range is first evaluated, and the number of means that an answer shows.
const STEPS: i64 = 60;
const VALUES: usize = 12;

pub struct Series {
    /// All labels in full. `labels` may be shortened, and then equal for different series.
    pub id: String,
    pub labels: Map<String, Value>,
    /// Times in Unix nanoseconds with finite values.
    points: Vec<(i64, f64)>,
}

/// Whole seconds between two steps of `range`.
pub fn step_seconds(range: TimeRange) -> i64 {
    ((range.length_ns() / SECOND_NS + STEPS - 1) / STEPS).max(1)
}

/// The series in an answer of the API. Of native histograms the count is taken.
pub fn read(answer: &Value) -> Vec<Series> {
    let point = |pair: &Value| {
        let value = number_of(pair[1].get("count").unwrap_or(&pair[1]))?;
        Some(((number_of(&pair[0])? * 1e3) as i64 * MS_NS, value))
    };
    let of_samples = items(&answer["data"]["result"]).iter().map(|series| {
        let pairs =
            items(&series["values"]).iter().chain(items(&series["histograms"])).chain([&series["value"]]);
        Series {
            id: series["metric"].to_string(),
            labels: labels(fields(&series["metric"])),
            points: pairs.filter_map(point).collect(),
        }
    });
    let of_spans = items(&answer["series"]).iter().map(|series| {
        let point = |sample: &Value| {
            // Protobuf's JSON leaves zeros out.
            let value = sample.get("value").map_or(Some(0.0), number_of)?;
            Some((integer_of(&sample["timestampMs"]).saturating_mul(MS_NS), value))
        };
        let points = items(&series["samples"]).iter().filter_map(point).collect();
        Series { id: series["labels"].to_string(), labels: attributes(&series["labels"]), points }
    });
    of_samples.chain(of_spans).collect()
}

fn mean(values: impl Iterator<Item = f64>) -> Option<f64> {
    let (sum, count) = values.fold((0.0, 0u32), |(sum, count), value| (sum + value, count + 1));
    (count > 0).then(|| sum / f64::from(count))
}

impl Series {
    fn values(&self) -> impl Iterator<Item = f64> {
        self.points.iter().map(|(_, value)| *value)
    }

    /// Adds the points of a later range, which may overlap.
    pub fn append(&mut self, later: Self) {
        let last_ns = self.points.last().map_or(i64::MIN, |point| point.0);
        self.points.extend(later.points.into_iter().filter(|point| point.0 > last_ns));
    }

    pub fn mean(&self) -> Option<f64> {
        mean(self.values())
    }

    /// Largest distance of a value from zero.
    pub fn size(&self) -> f64 {
        self.values().map(f64::abs).fold(0.0, f64::max)
    }

    pub fn json(&self, range: TimeRange) -> Value {
        let part_of = |ts_ns: i64| {
            let share = ts_ns.saturating_sub(range.start_ns) as f64 / range.length_ns() as f64;
            ((share * VALUES as f64) as usize).min(VALUES - 1)
        };
        let part = |at| mean(self.points.iter().filter(|point| part_of(point.0) == at).map(|point| point.1));
        let highest =
            self.points.iter().copied().reduce(|most, next| if next.1 > most.1 { next } else { most });
        let mut series = json!({
            "labels": self.labels,
            "last": self.values().last().map(rounded),
            "min": self.values().reduce(f64::min).map(rounded),
            "max": highest.map(|(_, value)| rounded(value)),
            "mean": self.mean().map(rounded),
            "values": (0..VALUES).map(|at| part(at).map(rounded)).collect::<Vec<_>>(),
        });
        if let Some((ts_ns, _)) = highest {
            series["maxAt"] = second_text(ts_ns).into();
        }
        series
    }
}

pub fn schema() -> Value {
    let value = || number_or_null("");
    object([
        ("labels", schema::labels("")),
        ("last", value()),
        ("min", value()),
        ("max", value()),
        ("maxAt?", text("First time of the maximum.")),
        ("mean", value()),
        (
            "values",
            list(value(), "Means of twelve equal parts of the range; null for a part without values."),
        ),
    ])
}
