//! Sends the rows of the shop and Trefoil's own metrics, over HTTP like any other client.

use super::bodies::{lines_body, traces_body};
use super::past_metrics::{PastMetrics, SLACK_S};
use super::scrape::{self, ScrapedSample};
use super::shop::{Activity, ORIGIN_METRIC, PAST_S, Shop};
use anyhow::Result;
use base::unit::SECOND_NS;
use base::{Backoff, Clock};
use config::client::{ClientOptions, TlsClientConfig};
use outbox::{Answer, Attempt, Verdict, retry};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;
use wire::series::Series;

/// Number of seconds of history that are sent in one batch.
const PAST_STEP_S: i64 = 120;
/// Seconds between two samples of a metric.
const SAMPLE_INTERVAL_S: i64 = 15;
/// Pause before a failed request is repeated, for example while the server starts.
const RETRY_PAUSE: Duration = Duration::from_millis(500);
const ATTEMPTS_MAX: u32 = 20;

/// Group of rules about the shop.
pub const RULES: &str = include_str!("rules.yaml");
/// Namespace, name and text of all groups. They are stored as if somebody had made them in the UI.
const RULE_GROUPS: [(&str, &str, &str); 3] = [
    ("demo", "shop", RULES),
    ("demo", "slos", include_str!("slos.yaml")),
    ("errors", "new-errors", include_str!("errors.yaml")),
];
const DASHBOARD: &str = include_str!("dashboard.json");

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
        let http = network::client_builder(&options)?.build()?;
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

    /// Runs the shop. Never returns.
    ///
    /// The loop first simulates the past hour and keeps it in `history`. Once it has caught up (`is_live`),
    /// each round sends the current data and one batch of history. When the history is empty (`is_loaded`),
    /// it adds the rules and the dashboard.
    ///
    /// The history is sent newest first. If it were sent oldest first, the minutes that have not arrived yet
    /// would look like an outage.
    pub async fn run(self) {
        let mut second = Clock::System.now_ns() / SECOND_NS - PAST_S;
        let origin = self.ask(&format!("max(last_over_time({ORIGIN_METRIC}{{namespace='shop'}}[1h]))")).await;
        let mut shop = Shop::at(origin.unwrap_or(second + PAST_S), second);
        // An earlier start may have left span metrics, so they are generated only from where those end. Two
        // counters in one series would look like resets.
        let query = "ceil(max(max_over_time(timestamp(traces_spanmetrics_calls_total)[1h:1m])))";
        let past = PastMetrics::new(second);
        let counted_until = self.ask(query).await.unwrap_or(0);
        let mut is_live = false;
        let mut is_loaded = false;
        let mut history = Vec::new();
        let mut series = BTreeSet::new();
        loop {
            let now = Clock::System.now_ns() / SECOND_NS;
            // The data for a second is sent once that second is over and its requests have finished.
            let until = (now - 3).min(second + PAST_STEP_S);
            let is_due = second < until;
            let mut activity = Activity::default();
            let mut samples = Vec::new();
            while second < until {
                let known = activity.spans.len();
                shop.run_second(second, &mut activity);
                if !is_live && (counted_until..now - SLACK_S).contains(&second) {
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
                    samples.extend(with_stale_markers(shop_samples(&shop, second), &mut series, second));
                    if is_loaded && second + SAMPLE_INTERVAL_S > now {
                        samples.extend(self.own_samples().await);
                    }
                }
            }
            is_live |= second >= now - SLACK_S;
            if !is_live {
                history.push((activity, samples));
                tokio::task::yield_now().await;
                continue;
            }
            if is_due {
                self.send(&activity, &samples).await;
            }
            if let Some((activity, samples)) = history.pop() {
                self.send(&activity, &samples).await;
            } else if !std::mem::replace(&mut is_loaded, true) {
                self.send_first_own_samples().await;
                self.add_objects().await;
            } else if !is_due {
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
        }
    }

    /// Runs a PromQL query and returns its result as an integer, if there is one.
    async fn ask(&self, query: &str) -> Option<i64> {
        let time = Clock::System.now_ns() / SECOND_NS + 60;
        let url = format!("{}/prometheus/api/v1/query?query={query}&time={time}", self.url);
        for _ in 0..ATTEMPTS_MAX {
            let response = self.with_credentials(self.http.get(&url)).send().await;
            if let Ok(response) = response.and_then(reqwest::Response::error_for_status) {
                let answer: Value =
                    serde_json::from_str(&response.text().await.unwrap_or_default()).unwrap_or_default();
                return answer["data"]["result"][0]["value"][1].as_str().and_then(|text| text.parse().ok());
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        None
    }

    /// Adds the rules and the dashboard, unless an earlier start has done so: somebody may have changed them.
    async fn add_objects(&self) {
        for (namespace, name, text) in RULE_GROUPS {
            let path = format!("/prometheus/config/v1/rules/{namespace}");
            if self.is_missing(&format!("{path}/{name}")).await {
                self.post(&path, "application/yaml", text.into()).await;
            }
        }
        if self.is_missing("/api/dashboards/uid/shop").await {
            self.post("/api/dashboards/db", "application/json", DASHBOARD.into()).await;
        }
    }

    async fn is_missing(&self, path: &str) -> bool {
        let answer = self.with_credentials(self.http.get(format!("{}{path}", self.url))).send().await;
        answer.is_ok_and(|answer| answer.status() == reqwest::StatusCode::NOT_FOUND)
    }

    /// Sends the first scrape with timestamps in the preceding minute too, because a rate chart needs two samples before its last step.
    async fn send_first_own_samples(&self) {
        let scraped = self.own_samples().await;
        let earlier = [60_000, 30_000, 0].into_iter().flat_map(|age_ms| {
            scraped.iter().map(move |timed| TimedSample { ts_ms: timed.ts_ms - age_ms, ..timed.clone() })
        });
        self.post("/api/v1/push", "application/x-protobuf", samples_body(&earlier.collect::<Vec<_>>())).await;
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

    /// Sends a request, and retries while the server is busy.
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
            tracing::warn!(path, reason, "the server rejects data of the demo");
            Attempt::Last(())
        });
        sent.await;
    }
}

/// A sample with its time in Unix milliseconds.
#[derive(Clone)]
pub struct TimedSample {
    sample: ScrapedSample,
    ts_ms: i64,
}

/// Counters of the shop at `second`.
pub fn shop_samples(shop: &Shop, second: i64) -> Vec<TimedSample> {
    let samples = shop.samples().into_iter().map(|(name, labels, value)| {
        let name = ("__name__".to_owned(), name.to_owned());
        let labels = labels.into_iter().map(|(name, value)| (name.to_owned(), value));
        let mut labels: Vec<_> = [name].into_iter().chain(labels).collect();
        labels.sort();
        TimedSample { sample: (labels, value), ts_ms: second * 1000 }
    });
    samples.collect()
}

/// Adds a stale marker for each series in `previous` that `samples` lack, such as the series of a replaced pod. Then sets
/// `previous` to the series of `samples`.
fn with_stale_markers(
    mut samples: Vec<TimedSample>,
    previous: &mut BTreeSet<Vec<(String, String)>>,
    second: i64,
) -> Vec<TimedSample> {
    let present: BTreeSet<_> = samples.iter().map(|timed| timed.sample.0.clone()).collect();
    let stale = f64::from_bits(model::sample::STALE_BITS);
    let ended = previous.difference(&present);
    samples.extend(ended.map(|labels| TimedSample { sample: (labels.clone(), stale), ts_ms: second * 1000 }));
    *previous = present;
    samples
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
