//! A small shop that never was: four services that handle requests, write lines and spans, and count. Now and then the payment
//! service runs out of connections to its bank.
//!
//! Everything depends on the second alone, also the counters, so a demo that starts again sends the same rows, which the store
//! keeps once.

use base::unit::{MS_NS, SECOND_NS};
use std::collections::BTreeMap;

/// Seconds from one fault to the next.
const FAULT_PERIOD_S: i64 = 720;
/// Seconds of a period in which the fault lasts.
const FAULT_S: std::ops::Range<i64> = 400..580;
/// Seconds from one deployment of the services to the next. Their counters begin at 0 then.
const DEPLOYMENT_PERIOD_S: i64 = 7200;
/// Connections of the payment service to its bank.
const POOL_SIZE: u64 = 10;
/// Upper bounds of the buckets of durations, in seconds.
const BUCKETS_S: [f64; 8] = [0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5];

/// Service, route and status of all requests that are counted.
const REQUESTS: [(&str, &str, u16); 9] = [
    ("frontend", "GET /items", 200),
    ("frontend", "POST /checkout", 200),
    ("frontend", "POST /checkout", 502),
    ("checkout", "place order", 200),
    ("checkout", "place order", 502),
    ("stock", "list items", 200),
    ("stock", "reserve items", 200),
    ("payment", "charge card", 200),
    ("payment", "charge card", 503),
];

/// Service of the shop.
pub const SERVICES: [&str; 4] = ["frontend", "checkout", "payment", "stock"];

/// A line of a service.
#[derive(Clone, Debug, PartialEq)]
pub struct ShopLine {
    pub service: &'static str,
    pub ts_ns: i64,
    pub text: String,
    /// Trace of the request, in hexadecimal digits.
    pub trace_id: String,
}

/// A span of a service. Ids are hexadecimal digits; `parent_id` is empty for the first span of a trace.
#[derive(Clone, Debug, PartialEq)]
pub struct ShopSpan {
    pub service: &'static str,
    pub trace_id: String,
    pub span_id: String,
    pub parent_id: String,
    pub name: &'static str,
    /// `SpanKind` of OTLP.
    pub kind: u8,
    pub start_ns: i64,
    pub duration_ns: i64,
    /// Reason of a failure.
    pub error: Option<&'static str>,
    pub status_code: u16,
}

/// Rows of some time.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Activity {
    pub lines: Vec<ShopLine>,
    pub spans: Vec<ShopSpan>,
}

/// Name, labels and value of a metric.
pub type Sample = (&'static str, Vec<(&'static str, String)>, f64);

/// Counters of the shop.
pub struct Shop {
    /// Requests by service, route and status.
    requests: BTreeMap<(&'static str, &'static str, u16), u64>,
    /// Number of requests in each bucket, and the sum of their durations in seconds, by service.
    durations: BTreeMap<&'static str, ([u64; BUCKETS_S.len()], f64)>,
    connections: u64,
}

impl Default for Shop {
    /// The shop after a deployment.
    fn default() -> Self {
        Self {
            requests: REQUESTS.map(|request| (request, 0)).into(),
            durations: BTreeMap::new(),
            connections: 0,
        }
    }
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

/// Whether the payment service has no connections left.
fn is_faulty(second: i64) -> bool {
    FAULT_S.contains(&second.rem_euclid(FAULT_PERIOD_S))
}

impl Shop {
    /// The shop at `second` (Unix time), with the counters that it has then.
    pub fn at(second: i64) -> Self {
        let (mut shop, mut activity) = (Self::default(), Activity::default());
        for earlier in second - second.rem_euclid(DEPLOYMENT_PERIOD_S)..second {
            shop.run_second(earlier, &mut activity);
            activity.lines.clear();
            activity.spans.clear();
        }
        shop
    }

    /// Simulates the second that begins at `second` (Unix time) and adds its rows to `activity`.
    pub fn run_second(&mut self, second: i64, activity: &mut Activity) {
        if second.rem_euclid(DEPLOYMENT_PERIOD_S) == 0 {
            *self = Self::default();
        }
        let mut random = Random(second as u64);
        // More people shop in some minutes than in others.
        let wave = 2 + (second.rem_euclid(1800) - 900).abs() / 300;
        for _ in 0..random.in_range(1..wave + 1) {
            let start_ns = second * SECOND_NS + random.in_range(0..1000) * MS_NS + random.in_range(0..MS_NS);
            let mut request = Request {
                trace_id: format!("{:016x}{:016x}", random.next(), random.next()),
                random,
                activity: &mut *activity,
                shop: &mut *self,
            };
            match request.random.in_range(0..3) {
                0 => request.check_out(start_ns, is_faulty(second)),
                _ => request.browse(start_ns),
            }
            random = request.random;
        }
        self.connections = if is_faulty(second) { POOL_SIZE } else { 1 + random.next() % 4 };
    }

    /// All metrics.
    pub fn samples(&self) -> Vec<Sample> {
        let mut samples: Vec<Sample> = Vec::new();
        for ((service, route, status), count) in &self.requests {
            let labels =
                [("service", *service), ("route", *route)].map(|(name, value)| (name, value.to_owned()));
            let labels = labels.into_iter().chain([("status", status.to_string())]);
            samples.push(("http_requests_total", labels.collect(), *count as f64));
        }
        for (service, (buckets, sum)) in &self.durations {
            let service = || ("service", (*service).to_owned());
            let count = self
                .requests
                .iter()
                .filter(|((name, _, _), _)| *name == service().1)
                .map(|(_, count)| *count);
            let count = count.sum::<u64>() as f64;
            for (bound, in_bucket) in BUCKETS_S.iter().zip(buckets) {
                let labels = vec![service(), ("le", bound.to_string())];
                samples.push(("http_request_duration_seconds_bucket", labels, *in_bucket as f64));
            }
            samples.push((
                "http_request_duration_seconds_bucket",
                vec![service(), ("le", "+Inf".to_owned())],
                count,
            ));
            samples.push(("http_request_duration_seconds_sum", vec![service()], *sum));
            samples.push(("http_request_duration_seconds_count", vec![service()], count));
        }
        samples.push((
            "payment_pool_connections",
            vec![("state", "used".to_owned())],
            self.connections as f64,
        ));
        samples.push(("payment_pool_connections", vec![("state", "size".to_owned())], POOL_SIZE as f64));
        samples.extend(SERVICES.map(|service| ("up", vec![("instance", format!("{service}:8080"))], 1.0)));
        samples
    }

    fn count(&mut self, span: &ShopSpan) {
        *self.requests.entry((span.service, span.name, span.status_code)).or_default() += 1;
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

/// One request of a customer.
struct Request<'a> {
    trace_id: String,
    random: Random,
    activity: &'a mut Activity,
    shop: &'a mut Shop,
}

impl Request<'_> {
    fn span_id(&mut self) -> String {
        format!("{:016x}", self.random.next() | 1)
    }

    /// Adds a span. Those of kind 2, server, are requests and are counted.
    fn span(&mut self, span: ShopSpan) {
        if span.kind == 2 {
            self.shop.count(&span);
        }
        self.activity.spans.push(span);
    }

    fn line(&mut self, service: &'static str, ts_ns: i64, text: String) {
        self.activity.lines.push(ShopLine { service, ts_ns, text, trace_id: self.trace_id.clone() });
    }

    /// A successful span of `service`.
    fn call(
        &mut self,
        service: &'static str,
        name: &'static str,
        parent_id: &str,
        start_ns: i64,
        duration_ns: i64,
    ) -> ShopSpan {
        ShopSpan {
            service,
            trace_id: self.trace_id.clone(),
            span_id: self.span_id(),
            parent_id: parent_id.to_owned(),
            name,
            kind: 2,
            start_ns,
            duration_ns,
            error: None,
            status_code: 200,
        }
    }

    fn browse(&mut self, start_ns: i64) {
        let stock_ns = self.random.in_range(3..20) * MS_NS;
        let total_ns = stock_ns + self.random.in_range(2..12) * MS_NS;
        let page = self.call("frontend", "GET /items", "", start_ns, total_ns);
        let items = self.call("stock", "list items", &page.span_id, start_ns + MS_NS, stock_ns);
        let count = self.random.in_range(5..40);
        self.line(
            "stock",
            start_ns + stock_ns,
            log4j_line(start_ns + stock_ns, "INFO ", &format!("listed {count} items")),
        );
        self.access_line(&page);
        self.span(page);
        self.span(items);
    }

    fn check_out(&mut self, start_ns: i64, is_faulty: bool) {
        let fails = is_faulty && self.random.in_range(0..10) < 7;
        let bank_ms = if is_faulty { self.random.in_range(900..2400) } else { self.random.in_range(40..160) };
        let order = self.random.in_range(100_000..999_999);
        let payment_ns = bank_ms * MS_NS + self.random.in_range(1..5) * MS_NS;
        let stock_ns = self.random.in_range(3..15) * MS_NS;
        let order_ns = payment_ns + stock_ns + self.random.in_range(2..9) * MS_NS;
        let error = fails.then_some("connection pool exhausted");
        let status = |code: u16| if fails { code } else { 200 };
        let page = self.call("frontend", "POST /checkout", "", start_ns, order_ns + 2 * MS_NS);
        let page = ShopSpan { error: fails.then_some("checkout failed"), status_code: status(502), ..page };
        let checkout = self.call("checkout", "place order", &page.span_id, start_ns + MS_NS, order_ns);
        let checkout =
            ShopSpan { error: fails.then_some("payment failed"), status_code: status(502), ..checkout };
        let reserved_ns = start_ns + 2 * MS_NS;
        let stock = self.call("stock", "reserve items", &checkout.span_id, reserved_ns, stock_ns);
        let payment =
            self.call("payment", "charge card", &checkout.span_id, reserved_ns + stock_ns, payment_ns);
        let payment = ShopSpan { error, status_code: status(503), ..payment };
        let bank = self.call(
            "payment",
            "POST bank.example/charge",
            &payment.span_id,
            payment.start_ns + MS_NS,
            bank_ms * MS_NS,
        );
        let bank = ShopSpan { kind: 3, error, status_code: status(503), ..bank };

        self.line(
            "stock",
            reserved_ns + stock_ns,
            log4j_line(reserved_ns + stock_ns, "INFO ", &format!("reserved items of order {order}")),
        );
        let paid_ns = payment.start_ns + payment_ns;
        if is_faulty {
            let waited = format!(
                "level=warn msg=\"waiting for a connection\" pool=bank used={POOL_SIZE} size={POOL_SIZE} order={order}"
            );
            self.line("payment", payment.start_ns + 500 * MS_NS, waited);
        }
        let result = match fails {
            true => format!(
                "level=error msg=\"connection pool exhausted\" pool=bank waited={bank_ms}ms order={order}"
            ),
            false => {
                format!("level=info msg=\"card charged\" bank=bank.example took={bank_ms}ms order={order}")
            }
        };
        self.line("payment", paid_ns, result);
        let (level, message) =
            if fails { ("error", "order failed: payment answered 503") } else { ("info", "order placed") };
        let took_ms = order_ns / MS_NS;
        let text =
            format!(r#"{{"level":"{level}","msg":"{message}","order":{order},"duration_ms":{took_ms}}}"#);
        self.line("checkout", start_ns + order_ns, text);
        self.access_line(&page);
        [page, checkout, stock, payment, bank].into_iter().for_each(|span| self.span(span));
    }

    /// The line of the frontend about a request, as nginx writes it.
    fn access_line(&mut self, page: &ShopSpan) {
        let end_ns = page.start_ns + page.duration_ns;
        let time = time(end_ns, "%d/%b/%Y:%H:%M:%S +0000");
        let (client, bytes) = (self.random.in_range(2..250), self.random.in_range(300..9000));
        let (status, seconds) = (page.status_code, page.duration_ns as f64 / SECOND_NS as f64);
        let text =
            format!("10.0.3.{client} - - [{time}] \"{} HTTP/1.1\" {status} {bytes} {seconds:.3}", page.name);
        self.line("frontend", end_ns, text);
    }
}

/// A line as log4j writes it.
fn log4j_line(ts_ns: i64, level: &str, message: &str) -> String {
    format!(
        "{},{:03} {level} [http-7] org.shop.Stock - {message}",
        time(ts_ns, "%Y-%m-%d %H:%M:%S"),
        ts_ns / MS_NS % 1000
    )
}

fn time(ts_ns: i64, format: &str) -> String {
    jiff::Timestamp::from_nanosecond(i128::from(ts_ns))
        .map_or(String::new(), |time| time.strftime(format).to_string())
}

#[cfg(test)]
mod tests;
