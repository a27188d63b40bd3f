//! Senders and dashboards of one tenant.

use anyhow::{Context as _, Result, bail, ensure};
use bench::scrapes::{INTERVAL, Scrapes};
use bench::shop::{SECOND_NS, Traces};
use bench::{corpus, line};
use bytes::Bytes;
use model::{Labels, RowRef};
use parking_lot::Mutex;
use std::time::Duration;
use tokio::time::Instant;

/// Streams over which lines are distributed.
const STREAMS: usize = 200;
/// Lines of a usual push, and of one in a burst, which has 19 MB.
const PUSH_LINES: usize = 1000;
const BURST_LINES: usize = 110_000;
/// Pushes of a burst.
const BURST_PUSHES: usize = 80;
/// Traces of a push.
const PUSH_TRACES: usize = 45;
/// Series of a generated target.
const TARGET_SERIES: usize = 245;
/// Minutes for which scrapes are generated; longer than any run.
const SCRAPED_MINUTES: usize = 24 * 60;
/// Pause before a rejected push is sent again, and the number of attempts.
const RETRY: Duration = Duration::from_secs(1);
const ATTEMPTS: usize = 600;
/// Time between two loads of the dashboard, and the seconds that it shows.
const REFRESH: Duration = Duration::from_secs(10);
const SHOWN_SECONDS: i64 = 3600;

/// Key in an answer that may be incomplete.
const WARNINGS: &[u8] = br#""warnings":["#;

const LINES_PATH: &str = "loki/api/v1/push";

/// Path, parameter and text of each panel.
const DASHBOARD: [(&str, &str, &str); 6] = [
    ("loki/api/v1/query_range", "query", r#"{kind="json"} |= "connection refused""#),
    ("loki/api/v1/query_range", "query", r#"sum by (app) (count_over_time({kind=~".+"}[1m]))"#),
    ("api/v1/query_range", "query", "sum by (job, code) (rate(http_requests_total[5m]))"),
    (
        "api/v1/query_range",
        "query",
        r#"sum by (mode) (rate(node_cpu_seconds_total{cluster="c1", job="node"}[5m]))"#,
    ),
    ("api/search", "q", r#"{ resource.service.name = "payment" && status = error }"#),
    ("api/metrics/query_range", "q", "{} | rate() by (resource.service.name)"),
];

/// Size of a load.
#[derive(Clone, Copy, Debug)]
pub struct Rates {
    /// Lines a second.
    pub lines: usize,
    /// Spans a second.
    pub spans: usize,
    /// Series with a sample every 15 seconds.
    pub series: usize,
}

impl Rates {
    pub fn times(self, factor: usize) -> Self {
        Self { lines: self.lines * factor, spans: self.spans * factor, series: self.series * factor }
    }
}

/// Requests since the last report.
#[derive(Default)]
pub struct Counts {
    pub pushes: usize,
    /// Pushes that got 503, or no answer.
    pub refused: usize,
    pub queries: usize,
    pub failed: usize,
}

/// Client of one tenant.
pub struct Client {
    http: reqwest::Client,
    url: String,
    tenant: &'static str,
    counts: Mutex<Counts>,
    /// Lines that were acknowledged, and those that were sent.
    lines: Mutex<(usize, usize)>,
    started_ns: i64,
}

impl Client {
    pub fn new(url: &str, tenant: &'static str) -> Self {
        let http = reqwest::Client::new();
        let started_ns = now_ns();
        Self {
            http,
            url: url.to_owned(),
            tenant,
            counts: Mutex::default(),
            lines: Mutex::default(),
            started_ns,
        }
    }

    pub fn take_counts(&self) -> Counts {
        std::mem::take(&mut self.counts.lock())
    }

    /// Sends `body` until it is acknowledged, as agents do.
    pub async fn push(&self, path: &str, body: Bytes) -> Result<()> {
        for _ in 0..ATTEMPTS {
            let mut request =
                self.http.post(format!("{}/{path}", self.url)).header("x-scope-orgid", self.tenant);
            if path == "api/v1/write" {
                request = request.header("content-encoding", "snappy");
            }
            let answer =
                request.header("content-type", "application/x-protobuf").body(body.clone()).send().await;
            self.counts.lock().pushes += 1;
            match answer {
                Ok(answer) if answer.status().is_success() => return Ok(()),
                Ok(answer) if answer.status() != 503 => {
                    bail!("{path}: {}: {}", answer.status(), answer.text().await?)
                }
                _ => self.counts.lock().refused += 1,
            }
            tokio::time::sleep(RETRY).await;
        }
        bail!("{path}: a push was rejected {ATTEMPTS} times")
    }

    /// Sends all three signals without an end. A sender that falls behind catches up.
    pub async fn send(&self, rates: Rates) -> Result<()> {
        let senders =
            (self.send_lines(rates.lines), self.send_spans(rates.spans), self.send_samples(rates.series));
        tokio::try_join!(senders.0, senders.1, senders.2).map(drop)
    }

    async fn send_lines(&self, per_second: usize) -> Result<()> {
        let mut pace = Pace::new(per_second as f64);
        let mut random = line::Random::default();
        loop {
            pace.wait(PUSH_LINES).await;
            let texts = texts(PUSH_LINES, &mut random);
            self.push_lines(lines_body(&texts, 0), PUSH_LINES).await?;
        }
    }

    async fn push_lines(&self, body: Bytes, lines: usize) -> Result<()> {
        self.lines.lock().1 += lines;
        self.push(LINES_PATH, body).await?;
        self.lines.lock().0 += lines;
        Ok(())
    }

    async fn send_spans(&self, per_second: usize) -> Result<()> {
        let mut pace = Pace::new(per_second as f64);
        let mut spans = 0;
        loop {
            pace.wait(spans).await;
            let now_ns = now_ns();
            let traces = Traces::between(now_ns - SECOND_NS, now_ns, PUSH_TRACES, now_ns as u64);
            spans = traces.counts.spans;
            for body in traces.bodies {
                self.push("v1/traces", body.into()).await?;
            }
        }
    }

    async fn send_samples(&self, series: usize) -> Result<()> {
        let scrapes = Scrapes::starting_now(series.div_ceil(TARGET_SERIES), SCRAPED_MINUTES);
        let mut pace = Pace::new(scrapes.requests_per_scrape() as f64 / INTERVAL.as_secs_f64());
        let mut bodies = scrapes.bodies();
        loop {
            pace.wait(1).await;
            let body = bodies.next().context("the scrapes have ended")?;
            self.push("api/v1/write", snap::raw::Encoder::new().compress_vec(&body)?.into()).await?;
        }
    }

    /// Sends the samples of the last `minutes` as fast as they are taken.
    pub async fn send_history(&self, series: usize, minutes: usize) -> Result<()> {
        for body in Scrapes::new(series.div_ceil(TARGET_SERIES), minutes).bodies() {
            self.push("api/v1/write", snap::raw::Encoder::new().compress_vec(&body)?.into()).await?;
        }
        Ok(())
    }

    /// Stores a group of rules.
    pub async fn store_rules(&self, group: &'static str) -> Result<()> {
        let request = self.http.post(format!("{}/config/v1/rules/bench", self.url));
        request.header("x-scope-orgid", self.tenant).body(group).send().await?.error_for_status()?;
        Ok(())
    }

    /// Sends many large pushes at the same time, as agents do after an outage.
    pub async fn send_burst(&self) -> Result<()> {
        let make_bodies = || {
            let texts = texts(BURST_LINES, &mut line::Random::default());
            (1..=BURST_PUSHES).map(|machine| lines_body(&texts, machine)).collect::<Vec<_>>()
        };
        let bodies = tokio::task::spawn_blocking(make_bodies).await?;
        let pushes = bodies.into_iter().map(|body| self.push_lines(body, BURST_LINES));
        futures_util::future::try_join_all(pushes).await.map(drop)
    }

    /// Loads a dashboard again and again, all its panels at the same time. `more` are panels of PromQL besides the usual ones.
    pub async fn look_at_dashboards(&self, more: &[&str]) -> Result<()> {
        loop {
            tokio::time::sleep(REFRESH).await;
            let end = now_ns() / SECOND_NS / 60 * 60 + 60;
            let more = more.iter().map(|text| ("api/v1/query_range", "query", *text));
            let panels = DASHBOARD.into_iter().chain(more).map(|(path, name, text)| {
                let range = [("start", end - SHOWN_SECONDS), ("end", end), ("step", 60)];
                async move { self.get(path, &[(name, text)], &range).await }
            });
            for answer in futures_util::future::join_all(panels).await {
                let mut counts = self.counts.lock();
                counts.queries += 1;
                if let Err(error) = answer {
                    counts.failed += 1;
                    eprintln!("{}", error.to_string().trim());
                }
            }
        }
    }

    async fn get(&self, path: &str, texts: &[(&str, &str)], numbers: &[(&str, i64)]) -> Result<Bytes> {
        let request = self.http.get(format!("{}/{path}", self.url)).header("x-scope-orgid", self.tenant);
        let answer = request.query(texts).query(numbers).send().await?;
        ensure!(answer.status() == 200, "{texts:?}: {}: {}", answer.status(), answer.text().await?);
        let answer = answer.bytes().await?;
        let has_warnings = answer.windows(WARNINGS.len()).any(|part| part == WARNINGS);
        ensure!(!has_warnings, "{texts:?}: the answer has warnings");
        Ok(answer)
    }

    /// Fails unless the server has all lines that it has acknowledged, and none twice.
    pub async fn check_lines(&self) -> Result<()> {
        let end = now_ns() / SECOND_NS + 1;
        let query =
            format!(r#"sum(count_over_time({{kind=~".+"}}[{}s]))"#, end - self.started_ns / SECOND_NS + 1);
        let answer = self.get("loki/api/v1/query", &[("query", &query)], &[("time", end)]).await?;
        let answer: serde_json::Value = serde_json::from_slice(&answer)?;
        let found: usize =
            answer["data"]["result"][0]["value"][1].as_str().context("no lines were found")?.parse()?;
        let (acknowledged, sent) = *self.lines.lock();
        ensure!(
            (acknowledged..=sent).contains(&found),
            "{found} lines are stored, {acknowledged} were acknowledged"
        );
        Ok(())
    }

    pub async fn flush(&self) -> Result<()> {
        self.http.post(format!("{}/flush", self.url)).send().await?.error_for_status()?;
        Ok(())
    }
}

/// Times at which a sender is due.
struct Pace {
    per_second: f64,
    due: Instant,
}

impl Pace {
    fn new(per_second: f64) -> Self {
        Self { per_second, due: Instant::now() }
    }

    /// Waits for the time that `count` items take; forever at a rate of 0.
    async fn wait(&mut self, count: usize) {
        if self.per_second == 0.0 {
            return std::future::pending().await;
        }
        self.due += Duration::from_secs_f64(count as f64 / self.per_second);
        tokio::time::sleep_until(self.due).await;
    }
}

fn now_ns() -> i64 {
    base::Clock::System.now_ns()
}

/// Texts of lines, which belong to the streams in turn.
fn texts(count: usize, random: &mut line::Random) -> Vec<String> {
    (0..count).map(|number| line::generate(kind(number % STREAMS), random)).collect()
}

fn kind(stream: usize) -> &'static str {
    corpus::KINDS[stream % corpus::KINDS.len()]
}

/// Body of a push with the streams of one host. Its lines lie a nanosecond apart.
fn lines_body(texts: &[String], machine: usize) -> Bytes {
    let start_ns = now_ns();
    let labels = |stream: usize| {
        let app = format!("app-{}", stream % 20);
        let pod = format!("pod-{machine}-{stream}");
        Labels::from_pairs([("app", app.as_str()), ("kind", kind(stream)), ("pod", pod.as_str())])
    };
    let labels: Vec<Labels> = (0..STREAMS).map(labels).collect();
    let no_metadata = Labels::default();
    let rows = |stream: usize| {
        let lines = (start_ns..).zip(texts).skip(stream).step_by(STREAMS);
        lines
            .map(|(ts_ns, text)| RowRef { ts_ns, body: text.as_bytes(), metadata: no_metadata.as_ref() })
            .collect()
    };
    let streams: Vec<_> =
        labels.iter().enumerate().map(|(stream, labels)| (labels.as_ref(), rows(stream))).collect();
    wire::loki::encode::push_body(&streams).into()
}
