//! An hour of logs, metrics and traces of all services and users.

use crate::harness::Random;
use base::unit::{HOUR_NS, MINUTE_NS, SECOND_NS};
use serde_json::{Value, json};

/// No rule rewrites the metrics of this service.
pub const RAW: &str = "shop";
/// The metrics of this service are downsampled.
pub const DOWNSAMPLED: &str = "lab";
/// The metrics of this service lose the label `pod`.
pub const AGGREGATED: &str = "fleet";
pub const SERVICES: [&str; 3] = [RAW, DOWNSAMPLED, AGGREGATED];
pub const USERS: [&str; 2] = ["u1", "u2"];

/// Traces of one service and user. The sampler keeps all traces of an operation that has fewer than a hundred.
pub const TRACES: usize = 60;
/// The first traces of each service and user fail.
pub const FAILED_TRACES: usize = 3;

const LINES: i64 = 30;
const SCRAPE_NS: i64 = 15 * SECOND_NS;
const SCRAPES: i64 = HOUR_NS / SCRAPE_NS;

/// The course of a series. It is also the value of its label `shape`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Shape {
    /// A counter with an uneven rate and a reset.
    Counter,
    Noise,
    /// A gauge like `up`, with one outage.
    Steps,
    /// A gauge with a sample every seven minutes.
    Sparse,
    /// A gauge that ends with a stale marker, and returns after 20 minutes.
    Gap,
    Histogram,
}

#[derive(Clone, Copy, Debug)]
pub struct Episode {
    pub number: usize,
    pub start_ns: i64,
    /// Whether the addresses in its lines are masked on arrival.
    pub is_masked: bool,
}

fn attributes(pairs: &[(&str, &str)]) -> Value {
    pairs.iter().map(|(key, value)| json!({"key": key, "value": {"stringValue": value}})).collect()
}

impl Episode {
    pub fn end_ns(&self) -> i64 {
        self.start_ns + HOUR_NS
    }

    /// Times and texts of the lines of a user in one service. Three at a time differ only in their address.
    pub fn lines(&self, user: &str) -> Vec<(i64, String)> {
        let line = |at: i64| {
            let text = format!("episode={} user={user} login failed for a{at}@example.org", self.number);
            (self.start_ns + at / 3 * MINUTE_NS, text)
        };
        (0..LINES).map(line).collect()
    }

    /// A push in Loki's format.
    pub fn logs(&self) -> Value {
        let lines = USERS.iter().flat_map(|user| self.lines(user));
        let values: Value = lines.map(|(time_ns, text)| json!([time_ns.to_string(), text])).collect();
        json!({"streams": SERVICES.map(|service| json!({"stream": {"app": service}, "values": values}))})
    }

    /// A push of other lines, with which a block is large enough for the dense encoding and gains from it.
    pub fn filler(&self, random: &mut Random) -> Value {
        let line = |at: i64| {
            let id = [0; 4].map(|_| format!("{:08x}", random.below(u64::MAX))).concat();
            json!([(self.start_ns + at).to_string(), format!("trace_id={id}"), {"trace_id": id}])
        };
        json!({"streams": [{"stream": {"job": "filler"}, "values": Value::from_iter((0..5000).map(line))}]})
    }

    /// A push in the JSON format of OTLP. Each trace has one span.
    pub fn traces(&self, random: &mut Random) -> Value {
        let mut span = |user: &str, at: usize| {
            let [a, b, c, d] = [0; 4].map(|_| random.below(u64::MAX));
            let start_ns = self.start_ns + at as i64 * 50 * SECOND_NS;
            json!({
                "traceId": format!("{a:08x}{b:08x}{c:08x}{d:08x}"), "spanId": format!("{a:08x}{d:08x}"), "name": "order",
                "startTimeUnixNano": start_ns.to_string(), "endTimeUnixNano": (start_ns + SECOND_NS).to_string(),
                "attributes": attributes(&[("user", user), ("episode", &self.number.to_string())]),
                "status": {"code": if at < FAILED_TRACES { 2 } else { 0 }},
            })
        };
        let resources = SERVICES.map(|service| {
            let spans: Value = (0..USERS.len() * TRACES).map(|at| span(USERS[at / TRACES], at % TRACES)).collect();
            json!({"resource": {"attributes": attributes(&[("service.name", service)])}, "scopeSpans": [{"spans": spans}]})
        });
        json!({"resourceSpans": resources})
    }

    /// A push in the JSON format of OTLP.
    pub fn metrics(&self, random: &mut Random) -> Value {
        use Shape::{Counter, Gap, Histogram, Noise, Sparse, Steps};
        let resources = SERVICES.map(|service| {
            let (pods, shapes): (&[&str], &[Shape]) = match service {
                AGGREGATED => (&["a", "b"], &[Counter, Steps, Histogram]),
                DOWNSAMPLED => (&["a"], &[Counter, Noise, Steps, Sparse, Gap, Histogram]),
                _ => (&["a"], &[Counter, Sparse, Gap]),
            };
            let mut metrics = Vec::new();
            for user in USERS {
                for pod in pods {
                    metrics.extend(shapes.iter().map(|shape| self.series(*shape, user, pod, random)));
                }
            }
            json!({"resource": {"attributes": attributes(&[("service.name", service)])}, "scopeMetrics": [{"metrics": metrics}]})
        });
        json!({"resourceMetrics": resources})
    }

    fn series(&self, shape: Shape, user: &str, pod: &str, random: &mut Random) -> Value {
        let name = format!("{shape:?}").to_lowercase();
        let attributes = attributes(&[("user", user), ("pod", pod), ("shape", &name)]);
        let first_ns = self.start_ns + (1 + random.below(14)) as i64 * SECOND_NS;
        let points = (0..).zip(values(shape, random)).filter_map(|(scrape, point)| {
            let mut point = point?;
            point["timeUnixNano"] = (first_ns + scrape * SCRAPE_NS).to_string().into();
            point["attributes"] = attributes.clone();
            Some(point)
        });
        let data =
            json!({"aggregationTemporality": 2, "isMonotonic": true, "dataPoints": Value::from_iter(points)});
        let kind = match shape {
            Shape::Counter => "sum",
            Shape::Histogram => "exponentialHistogram",
            Shape::Noise | Shape::Steps | Shape::Sparse | Shape::Gap => "gauge",
        };
        json!({"name": name, kind: data})
    }
}

/// Keeps one in `step` data points of a result of [`Episode::metrics`], for the services and users that pass `is_wanted`.
pub fn part_of(metrics: &Value, step: usize, is_wanted: impl Fn(&str, &str) -> bool) -> Value {
    let mut part = metrics.clone();
    for (resource, service) in part["resourceMetrics"].as_array_mut().unwrap().iter_mut().zip(SERVICES) {
        let metrics = resource["scopeMetrics"][0]["metrics"].as_array_mut().unwrap().iter_mut();
        for data in metrics
            .flat_map(|metric| metric.as_object_mut().unwrap().values_mut())
            .filter(|data| data.is_object())
        {
            let is_kept = |point: &&Value| {
                is_wanted(service, point["attributes"][0]["value"]["stringValue"].as_str().unwrap())
            };
            let points = data["dataPoints"].as_array().unwrap().iter().step_by(step).filter(is_kept);
            data["dataPoints"] = points.cloned().collect();
        }
    }
    part
}

/// The fields of the data point of each scrape, if it has one.
fn values(shape: Shape, random: &mut Random) -> Vec<Option<Value>> {
    // The scrape at which the reset, the outage or the gap begins.
    let event = 20 + random.below(100) as i64;
    let outage = event..event + 1 + random.below(12) as i64;
    let gap = event..event + 80;
    let mut counts = [0_u64; 3];
    let point = |scrape: i64| {
        if scrape == event {
            counts = [0; 3];
        }
        for (count, least) in counts.iter_mut().zip([100, 30, 10]) {
            *count += least + random.below(least / 2);
        }
        let value = match shape {
            Shape::Counter => counts[0],
            Shape::Steps => u64::from(!outage.contains(&scrape)),
            Shape::Sparse if scrape % 28 != 0 => return None,
            Shape::Gap if scrape == gap.start => return Some(json!({"flags": 1})),
            Shape::Gap if gap.contains(&scrape) => return None,
            Shape::Noise | Shape::Sparse | Shape::Gap => 100 + random.below(50),
            Shape::Histogram => {
                let count: u64 = counts.iter().sum();
                return Some(
                    json!({"count": count, "sum": 2 * count, "scale": 0, "positive": {"bucketCounts": counts}}),
                );
            }
        };
        Some(json!({"asDouble": value}))
    };
    (0..SCRAPES).map(point).collect()
}
