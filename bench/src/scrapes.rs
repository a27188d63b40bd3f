//! Generated scrapes that look like those of services and their hosts.

use bytes::Bytes;
use model::varint;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Time between two scrapes of a target.
const INTERVAL_MS: i64 = 15_000;
/// The same.
pub const INTERVAL: Duration = Duration::from_millis(INTERVAL_MS as u64);
/// Series of each request, as Prometheus sends them by default.
const SERIES_PER_REQUEST: usize = 2000;

/// Upper bounds of the buckets of each histogram.
const BOUNDS: [&str; 12] =
    ["0.005", "0.01", "0.025", "0.05", "0.1", "0.25", "0.5", "1", "2.5", "5", "10", "+Inf"];

/// Kind of a series, by which its values change.
#[derive(Clone, Copy, PartialEq)]
enum Kind {
    /// Whole numbers that grow.
    Counter,
    /// Seconds with two decimals that grow.
    Seconds,
    /// Bytes in whole pages, up and down.
    Gauge,
    /// Cumulative bucket of a histogram, at this position.
    Bucket(usize),
}

struct Series {
    /// Encoded labels of remote write.
    labels: Vec<u8>,
    /// Labels in the second half of the time, if the target is replaced.
    later_labels: Option<Vec<u8>>,
    kind: Kind,
    target: usize,
    /// Expected growth between two scrapes.
    growth: f64,
}

/// Scrapes of several targets, up to now.
pub struct Scrapes {
    series: Vec<Series>,
    scrapes: usize,
    start_ms: i64,
    series_per_request: usize,
}

/// Small generator of random numbers (xorshift), so that all servers get the same samples.
struct Random(u64);

impl Random {
    fn next(&mut self) -> f64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 >> 11) as f64 / (1u64 << 53) as f64
    }
}

impl Scrapes {
    /// Series of `targets`, scraped for `minutes`.
    pub fn new(targets: usize, minutes: usize) -> Self {
        let mut random = Random(7);
        let mut series = Vec::new();
        for target in 0..targets {
            let job = ["api", "node", "db", "web"][target % 4];
            let instance = format!("10.0.{}.{}:9100", target / 250, target % 250);
            let cluster = format!("c{}", target % 3);
            let mut add = |name: &str, kind: Kind, others: &[(&str, &str)]| {
                let mut labels =
                    vec![("__name__", name), ("cluster", &cluster), ("instance", &instance), ("job", job)];
                labels.extend(others);
                labels.sort_unstable();
                let growth = -random.next().max(1e-9).ln() * 30.0;
                series.push(Series {
                    labels: encode_labels(&labels),
                    later_labels: None,
                    kind,
                    target,
                    growth,
                });
            };
            add("up", Kind::Gauge, &[]);
            for cpu in 0..8 {
                for mode in ["idle", "user", "system", "iowait", "irq", "softirq", "steal", "nice"] {
                    let cpu = cpu.to_string();
                    add("node_cpu_seconds_total", Kind::Seconds, &[("cpu", &cpu), ("mode", mode)]);
                }
            }
            for handler in 0..6 {
                let handler = format!("/api/v1/h{handler}");
                for code in ["200", "404", "500"] {
                    add("http_requests_total", Kind::Counter, &[("handler", &handler), ("code", code)]);
                }
                for (at, le) in BOUNDS.iter().enumerate() {
                    let labels = [("handler", handler.as_str()), ("le", le)];
                    add("http_request_duration_seconds_bucket", Kind::Bucket(at), &labels);
                }
                add("http_request_duration_seconds_sum", Kind::Seconds, &[("handler", &handler)]);
                add("http_request_duration_seconds_count", Kind::Counter, &[("handler", &handler)]);
            }
            for node in 0..13 {
                let node = node.to_string();
                for name in ["MemFree", "Cached", "Buffers", "Active", "Dirty", "Mapped"] {
                    add(&format!("node_memory_{name}_bytes"), Kind::Gauge, &[("node", &node)]);
                }
            }
        }
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as i64;
        let scrapes = minutes * 60_000 / INTERVAL_MS as usize;
        let start_ms = now / 60_000 * 60_000 - scrapes as i64 * INTERVAL_MS;
        Self { series, scrapes, start_ms, series_per_request: SERIES_PER_REQUEST }
    }

    /// The same scrapes for the next `minutes`.
    pub fn starting_now(targets: usize, minutes: usize) -> Self {
        let past = Self::new(targets, minutes);
        // The samples of a scrape lie up to an interval behind its start.
        Self { start_ms: past.start_ms + (past.scrapes as i64 - 1) * INTERVAL_MS, ..past }
    }

    /// Scrapes for `minutes`, of which the first ends at `now_ms`, in requests of `series_per_request`.
    pub fn in_requests_of(series_per_request: usize, targets: usize, minutes: usize, now_ms: i64) -> Self {
        Self { start_ms: now_ms - INTERVAL_MS, series_per_request, ..Self::new(targets, minutes) }
    }

    /// Scrapes up to `end_ms`, a whole minute. Halfway, a rollout gives every sixth target new series.
    pub fn with_rollout(targets: usize, minutes: usize, end_ms: i64) -> Self {
        let mut all = Self::new(targets, minutes);
        all.start_ms = end_ms - all.scrapes as i64 * INTERVAL_MS;
        // Labels are sorted, and this name comes last.
        let version = encode_labels(&[("version", "2")]);
        for series in all.series.iter_mut().filter(|series| series.target.is_multiple_of(6)) {
            series.later_labels = Some([&series.labels[..], &version].concat());
        }
        all
    }

    /// Number of requests for the samples of all targets at one time.
    pub fn requests_per_scrape(&self) -> usize {
        self.series.len().div_ceil(self.series_per_request)
    }

    pub fn series_count(&self) -> usize {
        self.series.len() + self.series.iter().filter(|series| series.later_labels.is_some()).count()
    }

    pub fn sample_count(&self) -> usize {
        self.series.len() * self.scrapes
    }

    /// Unix seconds of the first and the last scrape.
    pub fn range_seconds(&self) -> (i64, i64) {
        (self.start_ms / 1000, self.start_ms / 1000 + (self.scrapes as i64 - 1) * INTERVAL_MS / 1000)
    }

    /// Requests of remote write, in the order of their times.
    pub fn bodies(&self) -> impl Iterator<Item = Vec<u8>> {
        let mut random = Random(11);
        let mut values: Vec<f64> =
            self.series.iter().map(|series| first_value(series, &mut random)).collect();
        let requests = self.requests_per_scrape();
        (0..self.scrapes * requests).map(move |number| {
            let scrape = number / requests;
            let request = number % requests;
            let start = request * self.series_per_request;
            let end = (start + self.series_per_request).min(self.series.len());
            let mut body = Vec::new();
            let mut bucket_growth = 0.0;
            for (series, value) in self.series[start..end].iter().zip(&mut values[start..end]) {
                *value = next_value(series, *value, &mut bucket_growth, &mut random);
                // Targets are scraped at different times within the interval, never at a step of a query: servers disagree
                // about a sample at the start of a window.
                let delay_ms = 1 + series.target as i64 * 71 % (INTERVAL_MS - 1);
                let ts_ms = self.start_ms + scrape as i64 * INTERVAL_MS + delay_ms;
                let later = series.later_labels.as_ref().filter(|_| scrape >= self.scrapes / 2);
                put_series(&mut body, later.unwrap_or(&series.labels), ts_ms, *value);
            }
            body
        })
    }
}

/// Compresses a request of remote write.
pub fn compress(body: &[u8]) -> Bytes {
    // The encoder's buffer has room for data that does not shrink.
    Bytes::copy_from_slice(&snap::raw::Encoder::new().compress_vec(body).expect("a body is far below 4 GB"))
}

fn first_value(series: &Series, random: &mut Random) -> f64 {
    match series.kind {
        Kind::Gauge => (random.next() * 1e5).round() * 4096.0,
        Kind::Bucket(_) => 0.0,
        Kind::Counter | Kind::Seconds => (random.next() * 1e6).round(),
    }
}

fn next_value(series: &Series, value: f64, bucket_growth: &mut f64, random: &mut Random) -> f64 {
    let growth = (random.next() * 2.0 * series.growth).round();
    match series.kind {
        Kind::Gauge => value + (random.next() * 100.0 - 50.0).round() * 4096.0,
        Kind::Seconds => ((value + growth / 100.0) * 100.0).round() / 100.0,
        Kind::Counter => value + growth,
        Kind::Bucket(at) => {
            *bucket_growth = if at == 0 { growth } else { *bucket_growth + growth };
            value + *bucket_growth
        }
    }
}

/// Appends a field of protobuf that has a length.
fn put_field(out: &mut Vec<u8>, number: u64, content: &[u8]) {
    varint::put(out, number << 3 | 2);
    varint::put_bytes(out, content);
}

fn encode_labels(labels: &[(&str, &str)]) -> Vec<u8> {
    let mut out = Vec::new();
    for (name, value) in labels {
        let mut label = Vec::new();
        put_field(&mut label, 1, name.as_bytes());
        put_field(&mut label, 2, value.as_bytes());
        put_field(&mut out, 1, &label);
    }
    out
}

/// Appends a series with one sample to a `WriteRequest`.
fn put_series(out: &mut Vec<u8>, labels: &[u8], ts_ms: i64, value: f64) {
    let mut sample = vec![1 << 3 | 1];
    sample.extend_from_slice(&value.to_le_bytes());
    sample.push(2 << 3);
    varint::put(&mut sample, ts_ms as u64);
    let length = labels.len() + 2 + sample.len();
    varint::put(out, 1 << 3 | 2);
    varint::put(out, length as u64);
    out.extend_from_slice(labels);
    put_field(out, 2, &sample);
}
