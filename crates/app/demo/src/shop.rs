//! A simulated shop: five services in a Kubernetes cluster that handle requests and produce logs, spans and metrics, with nginx
//! in front and PostgreSQL behind them. Its incidents are in [`story`], and the formats of its logs in [`formats`].
//!
//! All data, including the counters, depends only on the simulated second and on the time of the first start. A restarted demo
//! therefore sends the same rows, which the store deduplicates.

mod cluster;
mod exceptions;
mod formats;
mod request;
pub mod story;

pub use cluster::{ORIGIN_METRIC, node_of};
pub use story::{Moment, Pod};

use base::unit::{MS_NS, SECOND_NS};
use exceptions::ShopException;
use formats::{LineAt, POSTGRES_LOG};
use request::Request;
use std::collections::BTreeMap;
use story::Incident;

/// Length of the history that the demo generates at its start, so that every query has a result at once.
pub const PAST_S: i64 = 3600;
/// The counters reset to 0 after this many seconds, so that a later start has little to simulate.
const COUNTER_PERIOD_S: i64 = 7200;
/// Connections of the payment service to its bank.
const POOL_SIZE: u64 = 10;
/// Seconds between two checkpoints of PostgreSQL.
const CHECKPOINT_INTERVAL_S: i64 = 300;
/// Upper bounds of the buckets of durations, in seconds.
const BUCKETS_S: [f64; 8] = [0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5];

/// Service, route and status of all requests that are counted.
const REQUESTS: [(&str, &str, u16); 10] = [
    ("frontend", "GET /items", 200),
    ("frontend", "GET /items", 502),
    ("frontend", "POST /checkout", 200),
    ("frontend", "POST /checkout", 502),
    ("checkout", "place order", 200),
    ("checkout", "place order", 502),
    ("stock", "list items", 200),
    ("stock", "reserve items", 200),
    ("payment", "charge card", 200),
    ("payment", "charge card", 503),
];

/// Services of the shop.
const SERVICES: [&str; 5] = ["frontend", "checkout", "payment", "stock", "mailer"];

/// A log entry, with all lines of its stack trace.
#[derive(Clone, Debug, PartialEq)]
pub struct ShopLine {
    pub service: &'static str,
    pub output: Output,
    /// The moment at which the request began.
    pub moment: Moment,
    pub ts_ns: i64,
    pub text: String,
    /// Structured metadata, which only exported lines have.
    pub metadata: Vec<(&'static str, String)>,
}

/// Where a program writes a line. This decides the labels of the line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Output {
    /// The logger sends the line itself, and knows the version and the trace.
    Exporter,
    /// Standard output of a container.
    Stdout,
    /// Standard error of a container.
    Stderr,
    /// A file on a host outside the cluster.
    File(&'static str),
}

/// Kinds of spans, with their numbers in OTLP.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SpanKind {
    Internal = 1,
    Server = 2,
    Client = 3,
    Producer = 4,
    Consumer = 5,
}

/// A span of a service. Ids are hexadecimal digits; `parent_id` is empty for the first span of a trace.
#[derive(Clone, Debug, PartialEq)]
pub struct ShopSpan {
    pub service: &'static str,
    /// The moment at which the request began.
    pub moment: Moment,
    pub trace_id: String,
    pub span_id: String,
    pub parent_id: String,
    pub name: &'static str,
    pub kind: SpanKind,
    pub start_ns: i64,
    pub duration_ns: i64,
    /// Reason of a failure.
    pub error: Option<&'static str>,
    /// Status of HTTP, if there was an answer.
    pub status_code: Option<u16>,
    pub attributes: Vec<(&'static str, &'static str)>,
    pub user: Option<String>,
    pub exception: Option<&'static ShopException>,
}

impl ShopSpan {
    fn fail(&mut self, status_code: u16, reason: &'static str) {
        (self.status_code, self.error) = (Some(status_code), Some(reason));
    }
}

/// The logs and spans of a period of time.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Activity {
    pub lines: Vec<ShopLine>,
    pub spans: Vec<ShopSpan>,
}

/// Name, labels and value of a metric.
pub type Sample = (&'static str, Vec<(&'static str, String)>, f64);

/// Counters of the shop.
pub struct Shop {
    /// Unix time of the first start of the demo.
    origin: i64,
    /// The newest second that was simulated.
    moment: Moment,
    /// Requests by service, route and status.
    requests: BTreeMap<(&'static str, &'static str, u16), u64>,
    /// Number of requests in each bucket, and the sum of their durations in seconds, by service.
    durations: BTreeMap<&'static str, ([u64; BUCKETS_S.len()], f64)>,
    connections: u64,
}

/// Random numbers from a seed (splitmix64).
struct Random(u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    fn in_range(&mut self, range: std::ops::Range<i64>) -> i64 {
        range.start + (self.next() % (range.end - range.start) as u64) as i64
    }
}

impl Shop {
    /// Creates a shop with all counters at 0, for a demo that was first started at `origin` (Unix time).
    pub fn new(origin: i64) -> Self {
        let requests = REQUESTS.map(|request| (request, 0)).into();
        Self { origin, moment: Moment::default(), requests, durations: BTreeMap::new(), connections: 0 }
    }

    /// The shop at `second` (Unix time), with the counters that it has then.
    pub fn at(origin: i64, second: i64) -> Self {
        let mut shop = Self::new(origin);
        for earlier in second - shop.counted_s(second)..second {
            shop.run_second(earlier, &mut Activity::default());
        }
        shop
    }

    /// Seconds since the counters began at 0.
    fn counted_s(&self, second: i64) -> i64 {
        (second - self.origin + PAST_S).rem_euclid(COUNTER_PERIOD_S)
    }

    /// Simulates the second that begins at `second` (Unix time) and adds its rows to `activity`.
    pub fn run_second(&mut self, second: i64, activity: &mut Activity) {
        if self.counted_s(second) == 0 {
            *self = Self::new(self.origin);
        }
        self.moment = Moment::new(self.origin, second);
        let mut random = Random(second as u64);
        let known = activity.spans.len();
        // More people shop in some minutes than in others. A triangle wave with a period of 30 minutes gives
        // each second a chance of up to 50% of one more request.
        let wave = (second.rem_euclid(1800) - 900).abs();
        for _ in 0..random.in_range(1..4) + i64::from(random.in_range(0..1800) < wave) {
            Request::run(self.moment, &mut random, activity);
        }
        if second % CHECKPOINT_INTERVAL_S == 0 {
            self.checkpoint(&mut random, activity);
        }
        let requests = activity.spans.iter().skip(known).filter(|span| span.kind == SpanKind::Server);
        requests.for_each(|span| self.count(span));
        let is_exhausted = self.moment.incident() == Some(Incident::PoolExhausted);
        self.connections = if is_exhausted { POOL_SIZE } else { 1 + random.next() % 4 };
    }

    /// Adds the lines that PostgreSQL writes by itself.
    fn checkpoint(&self, random: &mut Random, activity: &mut Activity) {
        let buffers = random.in_range(3..9);
        let complete = format!(
            "checkpoint complete: wrote {buffers} buffers (0.0%); 0 WAL file(s) added, 0 removed, 0 recycled; \
             write=0.{buffers}02 s, sync=0.004 s, total=0.{buffers}11 s"
        );
        for (after_ms, message) in [(0, "checkpoint starting: time"), (buffers * 100 + 11, &complete)] {
            let ts_ns = self.moment.second * SECOND_NS + after_ms * MS_NS;
            let text = LineAt(ts_ns).postgres(641, "", "LOG", message);
            let output = Output::File(POSTGRES_LOG);
            let moment = self.moment;
            let line = ShopLine { service: "postgresql", output, moment, ts_ns, text, metadata: Vec::new() };
            activity.lines.push(line);
        }
    }

    /// All metrics.
    pub fn samples(&self) -> Vec<Sample> {
        let mut samples = cluster::samples(self.origin, self.moment);
        let mut add = |name, service: &str, more: &[(&'static str, &str)], value| {
            // The job of OpenTelemetry's metrics begins with the namespace.
            let mut labels =
                vec![("job", format!("shop/{service}")), ("instance", format!("{service}:8080"))];
            labels.extend([("service", service)].iter().chain(more).map(|(n, v)| (*n, (*v).to_owned())));
            samples.push((name, labels, value));
        };
        for ((service, route, status), count) in &self.requests {
            let labels = [("route", *route), ("status", &status.to_string())];
            add("http_requests_total", service, &labels, *count as f64);
        }
        for (service, (buckets, sum)) in &self.durations {
            let requests = self.requests.iter().filter(|((name, _, _), _)| name == service);
            let count = requests.map(|(_, count)| *count).sum::<u64>();
            let bounds = BUCKETS_S.iter().map(f64::to_string).chain(["+Inf".to_owned()]);
            for (bound, in_bucket) in bounds.zip(buckets.iter().chain([&count])) {
                add("http_request_duration_seconds_bucket", service, &[("le", &bound)], *in_bucket as f64);
            }
            add("http_request_duration_seconds_sum", service, &[], *sum);
            add("http_request_duration_seconds_count", service, &[], count as f64);
        }
        add("payment_pool_connections", "payment", &[("state", "used")], self.connections as f64);
        add("payment_pool_connections", "payment", &[("state", "size")], POOL_SIZE as f64);
        for service in SERVICES {
            add("up", service, &[], f64::from(u8::from(!self.moment.is_down(service))));
        }
        samples
    }

    fn count(&mut self, span: &ShopSpan) {
        let status = span.status_code.unwrap_or_default();
        *self.requests.entry((span.service, span.name, status)).or_default() += 1;
        let seconds = span.duration_ns as f64 / SECOND_NS as f64;
        let (buckets, sum) = self.durations.entry(span.service).or_default();
        buckets
            .iter_mut()
            .zip(BUCKETS_S)
            .filter(|(_, bound)| seconds <= *bound)
            .for_each(|(count, _)| *count += 1);
        *sum += seconds;
    }
}

#[cfg(test)]
mod tests;
