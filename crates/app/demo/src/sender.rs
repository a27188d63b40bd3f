//! Sends the rows of the shop and Trefoil's own metrics, over HTTP like any other client.

use super::past_metrics::{PastMetrics, SLACK_S};
use super::scrape::{self, ScrapedSample};
use super::shop::{Activity, SERVICES, Shop, ShopSpan};
use anyhow::Result;
use base::unit::SECOND_NS;
use base::{Backoff, Clock};
use config::client::{ClientOptions, TlsClientConfig};
use model::{Labels, LabelsRef, RowRef};
use outbox::{Answer, Attempt, Verdict, retry};
use serde_json::{Value, json};
use std::time::Duration;
use wire::series::Series;

/// Past that the shop has when the demo starts, so that every query has an answer at once.
const PAST_S: i64 = 3600;
/// Seconds of the past that are sent at once.
const PAST_STEP_S: i64 = 120;
/// Seconds between two samples of a metric.
const SAMPLE_INTERVAL_S: i64 = 15;
/// Pause before a failed request is repeated, for example while the server starts.
const RETRY_PAUSE: Duration = Duration::from_millis(500);
const ATTEMPTS_MAX: u32 = 20;

/// Group of rules about the shop.
pub const RULES: &str = include_str!("rules.yaml");
/// Where the rules of the demo are, as if somebody had made them in the web application.
const RULES_PATH: &str = "/prometheus/config/v1/rules/demo";

/// Sends to the server at one URL.
pub struct DemoSender {
    http: reqwest::Client,
    url: String,
    token: Option<String>,
}

impl DemoSender {
    /// A sender for this process's own server at `url`, which may require `token`.
    ///
    /// # Errors
    /// The HTTP client cannot be created.
    pub fn new(url: &str, token: Option<&str>) -> Result<Self> {
        let tls_config = TlsClientConfig { insecure_skip_verify: true, ..TlsClientConfig::default() };
        let options = ClientOptions { tls_config, ..ClientOptions::default() };
        let http = connect::client_builder(&options)?.build()?;
        Ok(Self { http, url: url.to_owned(), token: token.map(str::to_owned) })
    }

    /// Adds tenant and token to a request.
    fn with_credentials(&self, request: reqwest::RequestBuilder) -> reqwest::RequestBuilder {
        let request = request.header("x-scope-orgid", model::tenant::SINGLE_TENANT);
        match &self.token {
            Some(token) => request.bearer_auth(token),
            None => request,
        }
    }

    /// Lets the shop run. Never returns.
    pub async fn run(self) {
        let mut second = Clock::System.now_ns() / SECOND_NS - PAST_S;
        let mut shop = Shop::at(second);
        let (past, counted_until) = (PastMetrics::new(second), self.span_metrics_end().await);
        let mut has_rules = false;
        loop {
            let now = Clock::System.now_ns() / SECOND_NS;
            // A second is sent when it is over, and its requests have ended.
            let until = (now - 3).min(second + PAST_STEP_S);
            if second >= until {
                if !std::mem::replace(&mut has_rules, true) {
                    self.add_rules().await;
                }
                tokio::time::sleep(Duration::from_secs(1)).await;
                continue;
            }
            let (mut activity, mut samples) = (Activity::default(), Vec::new());
            while second < until {
                let known = activity.spans.len();
                shop.run_second(second, &mut activity);
                if !has_rules && (counted_until..now - SLACK_S).contains(&second) {
                    past.observe(second, &activity.spans[known..]);
                    if (second + 1) % SAMPLE_INTERVAL_S == 0 || second + 1 == now - SLACK_S {
                        let collected = past.collect().await;
                        samples.extend(
                            collected.into_iter().map(|(ts_ms, sample)| TimedSample { sample, ts_ms }),
                        );
                    }
                }
                second += 1;
                if second % SAMPLE_INTERVAL_S == 0 {
                    samples.extend(shop_samples(&shop, second));
                    if second + SAMPLE_INTERVAL_S > now {
                        samples.extend(self.own_samples().await);
                    }
                }
            }
            self.send(&activity, &samples).await;
        }
    }

    /// Unix time until which an earlier start has left span metrics, or 0. Two counters in one series would look like resets.
    async fn span_metrics_end(&self) -> i64 {
        let query = "ceil(max(max_over_time(timestamp(traces_spanmetrics_calls_total)[1h:1m])))";
        let time = Clock::System.now_ns() / SECOND_NS + 60;
        let url = format!("{}/prometheus/api/v1/query?query={query}&time={time}", self.url);
        for _ in 0..ATTEMPTS_MAX {
            let response = self.with_credentials(self.http.get(&url)).send().await;
            if let Ok(response) = response.and_then(reqwest::Response::error_for_status) {
                let answer: Value =
                    serde_json::from_str(&response.text().await.unwrap_or_default()).unwrap_or_default();
                return answer["data"]["result"][0]["value"][1]
                    .as_str()
                    .and_then(|text| text.parse().ok())
                    .unwrap_or(0);
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        0
    }

    /// Adds the rules, unless an earlier start has done so: somebody may have changed them.
    async fn add_rules(&self) {
        let group = self.http.get(format!("{}{RULES_PATH}/shop", self.url));
        let known = self.with_credentials(group).send().await;
        if known.is_ok_and(|answer| answer.status() == reqwest::StatusCode::NOT_FOUND) {
            self.post(RULES_PATH, "application/yaml", RULES.as_bytes().to_vec()).await;
        }
    }

    /// Sends rows and samples.
    pub async fn send(&self, activity: &Activity, samples: &[TimedSample]) {
        self.post("/loki/api/v1/push", "application/x-protobuf", lines_body(activity)).await;
        self.post("/otlp/v1/traces", "application/json", traces_body(activity)).await;
        if !samples.is_empty() {
            self.post("/api/v1/push", "application/x-protobuf", samples_body(samples)).await;
        }
    }

    /// Trefoil's own metrics.
    async fn own_samples(&self) -> Vec<TimedSample> {
        let response = self.with_credentials(self.http.get(format!("{}/metrics", self.url))).send().await;
        let text = match response {
            Ok(response) => response.text().await.unwrap_or_default(),
            Err(_) => String::new(),
        };
        let ts_ms = Clock::System.now_ns() / 1_000_000;
        let instance = self.url.split("://").last().unwrap_or_default().to_owned();
        let up = (vec![("__name__".to_owned(), "up".to_owned())], f64::from(u8::from(!text.is_empty())));
        let samples = scrape::parse(&text).into_iter().chain([up]);
        samples
            .map(|sample| TimedSample { sample: with_target(sample, "trefoil", &instance), ts_ms })
            .collect()
    }

    /// Sends a request, again and again while the server is busy.
    async fn post(&self, path: &str, content_type: &str, body: Vec<u8>) {
        let body = &body;
        let sent = retry(Backoff::new(RETRY_PAUSE, RETRY_PAUSE), |attempt| async move {
            let request = self.with_credentials(self.http.post(format!("{}{path}", self.url)));
            let response = request.header("content-type", content_type).body(body.clone()).send().await;
            // While the server starts, there is no answer.
            let reason = match response {
                Ok(response) => {
                    let answer = Answer::read(response).await;
                    match answer.verdict() {
                        Verdict::Accepted => return Attempt::Last(()),
                        Verdict::Busy | Verdict::Limited if attempt < ATTEMPTS_MAX => {
                            return Attempt::Again(None);
                        }
                        _ => answer.reason(),
                    }
                }
                Err(_) if attempt < ATTEMPTS_MAX => return Attempt::Again(None),
                Err(error) => error.to_string(),
            };
            tracing::warn!(path, reason, "the server refuses rows of the demo");
            Attempt::Last(())
        });
        sent.await;
    }
}

/// A sample with its time in Unix milliseconds.
pub struct TimedSample {
    sample: ScrapedSample,
    ts_ms: i64,
}

/// Counters of the shop at `second`.
pub fn shop_samples(shop: &Shop, second: i64) -> Vec<TimedSample> {
    let samples = shop.samples().into_iter().map(|(name, labels, value)| {
        let name = ("__name__".to_owned(), name.to_owned());
        let labels = labels.into_iter().map(|(name, value)| (name.to_owned(), value));
        let sample = ([name].into_iter().chain(labels).collect(), value);
        TimedSample { sample: with_target(sample, "shop", "shop:8080"), ts_ms: second * 1000 }
    });
    samples.collect()
}

/// Adds `job` and, unless there is one, `instance`, as Prometheus does.
fn with_target((mut labels, value): ScrapedSample, job: &str, instance: &str) -> ScrapedSample {
    labels.push(("job".to_owned(), job.to_owned()));
    if labels.iter().all(|(name, _)| name != "instance") {
        labels.push(("instance".to_owned(), instance.to_owned()));
    }
    labels.sort();
    (labels, value)
}

fn samples_body(samples: &[TimedSample]) -> Vec<u8> {
    let series = samples.iter().map(|TimedSample { sample: (labels, value), ts_ms }| Series {
        labels: labels.iter().map(|(name, value)| (name.as_bytes(), value.as_bytes())).collect(),
        floats: vec![(*ts_ms, *value)],
        ..Series::default()
    });
    let request = wire::prometheus::encode::write_request(&series.collect::<Vec<_>>(), &[]);
    // Compression fails only for bodies over 4 GiB.
    snap::raw::Encoder::new().compress_vec(&request).unwrap_or_default()
}

fn lines_body(activity: &Activity) -> Vec<u8> {
    let streams = SERVICES.map(|service| {
        let labels = Labels::from_pairs([("service_name", service), ("namespace", "shop")]);
        let lines = activity.lines.iter().filter(|line| line.service == service);
        let lines: Vec<_> =
            lines.map(|line| (line, Labels::from_pairs([("trace_id", line.trace_id.as_str())]))).collect();
        (labels, lines)
    });
    let streams: Vec<(LabelsRef<'_>, Vec<RowRef<'_>>)> = streams
        .iter()
        .filter(|(_, lines)| !lines.is_empty())
        .map(|(labels, lines)| {
            let rows = lines.iter().map(|(line, metadata)| RowRef {
                ts_ns: line.ts_ns,
                body: line.text.as_bytes(),
                metadata: metadata.as_ref(),
            });
            (labels.as_ref(), rows.collect())
        })
        .collect();
    wire::loki::encode::push_body(&streams)
}

fn traces_body(activity: &Activity) -> Vec<u8> {
    let text = |name: &str, value: &str| json!({"key": name, "value": {"stringValue": value}});
    let resources = SERVICES.map(|service| {
        let spans: Vec<Value> =
            activity.spans.iter().filter(|span| span.service == service).map(span_json).collect();
        json!({
            "resource": {"attributes": [text("service.name", service), text("service.namespace", "shop")]},
            "scopeSpans": [{"scope": {"name": "shop"}, "spans": spans}],
        })
    });
    json!({ "resourceSpans": resources }).to_string().into_bytes()
}

fn span_json(span: &ShopSpan) -> Value {
    let status = match span.error {
        Some(message) => json!({"code": 2, "message": message}),
        None => json!({}),
    };
    json!({
        "traceId": span.trace_id,
        "spanId": span.span_id,
        "parentSpanId": span.parent_id,
        "name": span.name,
        "kind": span.kind,
        "startTimeUnixNano": span.start_ns.to_string(),
        "endTimeUnixNano": (span.start_ns + span.duration_ns).to_string(),
        "attributes": [{"key": "http.response.status_code", "value": {"intValue": span.status_code.to_string()}}],
        "status": status,
    })
}
