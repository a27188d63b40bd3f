//! The pushes of an ordinary installation, and their times.

use base::unit::{MS_NS, SECOND_NS};
use bench::line::{self, Random};
use bench::scrapes::{self, Scrapes};
use bench::shop::Traces;
use bytes::Bytes;
use model::{Labels, RowRef, Signal};
use std::time::Duration;
use tokio::time::Instant;

/// Log agents, each of which pushes once a second.
const AGENTS: usize = 100;
/// Kind of the lines of each container of an agent, and their number in a push.
const CONTAINERS: [(&str, usize); 3] = [("json", 5), ("logfmt", 3), ("logfmt", 2)];
const APPS: usize = 40;
const NAMESPACES: usize = 8;
/// Scrape targets, which have 20,090 series together.
const TARGETS: usize = 82;
const PUSH_SERIES: usize = 490;
const PUSH_SPANS: usize = 50;
const SPAN_PUSHES_PER_SECOND: usize = 4;
/// Traces that fill the pushes of a second, with some to spare.
const TRACES_PER_SECOND: usize = 18;
/// Time from the start of a span to its push, at least.
const SPAN_AGE_NS: i64 = 3 * SECOND_NS;

/// Describes the traffic of a signal.
pub fn describe(signal: Signal) -> &'static str {
    match signal {
        Signal::Line => "100 pushes of ten lines a second",
        Signal::Sample => "20,000 series every 15 seconds in 41 pushes",
        Signal::Span => "four pushes of 50 spans a second",
    }
}

/// The traffic from now on.
pub struct Schedule {
    pub start: Instant,
    pub duration: Duration,
    start_ns: i64,
    scrapes: Scrapes,
    traces: Traces,
}

impl Schedule {
    pub fn starting_now(duration: Duration) -> Self {
        let start_ns = base::Clock::System.now_ns();
        let seconds = duration.as_secs() as usize;
        let scrapes = Scrapes::in_requests_of(PUSH_SERIES, TARGETS, seconds.div_ceil(60), start_ns / MS_NS);
        let first_ns = start_ns - SPAN_AGE_NS;
        let count = seconds * TRACES_PER_SECOND;
        let traces =
            Traces::wide_in_pushes_of(PUSH_SPANS, first_ns, first_ns + seconds as i64 * SECOND_NS, count);
        Self { start: Instant::now(), duration, start_ns, scrapes, traces }
    }

    /// Time range that contains all lines.
    pub fn range_ns(&self) -> (i64, i64) {
        (self.start_ns - SECOND_NS, self.start_ns + self.duration.as_nanos() as i64)
    }

    pub fn line_count(&self) -> usize {
        self.duration.as_secs() as usize * AGENTS * CONTAINERS.iter().map(|(_, lines)| lines).sum::<usize>()
    }

    /// Time and body of each push of `signal`. They are spread evenly.
    pub fn pushes(&self, signal: Signal) -> impl Iterator<Item = (Instant, Bytes)> {
        let second = Duration::from_secs(1);
        let (pause, bodies): (_, Box<dyn Iterator<Item = Bytes>>) = match signal {
            Signal::Line => (second / AGENTS as u32, Box::new(self.line_pushes())),
            Signal::Sample => (
                scrapes::INTERVAL / self.scrapes.requests_per_scrape() as u32,
                Box::new(self.scrapes.bodies().map(|body| scrapes::compress(&body))),
            ),
            Signal::Span => (
                second / SPAN_PUSHES_PER_SECOND as u32,
                Box::new(self.traces.bodies.iter().map(|body| Bytes::copy_from_slice(body))),
            ),
        };
        let times = (0..).map(move |number| pause * number).take_while(|time| *time < self.duration);
        times.map(|time| self.start + time).zip(bodies)
    }

    fn line_pushes(&self) -> impl Iterator<Item = Bytes> {
        let mut random = Random::default();
        (0..).map(move |number: usize| {
            line_push(number % AGENTS, self.start_ns + number as i64 * SECOND_NS / AGENTS as i64, &mut random)
        })
    }
}

/// The push of an agent with the lines of the second before `now_ns`.
fn line_push(agent: usize, now_ns: i64, random: &mut Random) -> Bytes {
    let mut containers = Vec::new();
    for (number, (kind, lines)) in CONTAINERS.into_iter().enumerate() {
        let app = format!("app-{}", (agent * CONTAINERS.len() + number) % APPS);
        let namespace = format!("ns-{}", agent % NAMESPACES);
        let node = format!("node-{agent}");
        let pod = format!("{app}-{agent}");
        let labels = [
            ("app", app.as_str()),
            ("kind", kind),
            ("namespace", &namespace),
            ("node", &node),
            ("pod", &pod),
        ];
        // Lines of both kinds get about 160 bytes.
        let generate = if kind == "json" { line::generate } else { line::generate_long };
        containers.push((
            Labels::from_pairs(labels),
            (0..lines).map(|_| generate(kind, random)).collect::<Vec<_>>(),
        ));
    }
    let no_metadata = Labels::default();
    let mut streams = Vec::new();
    for (labels, texts) in &containers {
        let rows = (-5..).zip(texts).map(|(tenths, text): (i64, &String)| RowRef {
            ts_ns: now_ns + tenths * SECOND_NS / 10,
            body: text.as_bytes(),
            metadata: no_metadata.as_ref(),
        });
        streams.push((labels.as_ref(), rows.collect()));
    }
    wire::loki::encode::push_body(&streams).into()
}
