//! The HTTP interface of nodes, as clients use it.

use crate::traffic::QueryTarget;
use reqwest::RequestBuilder;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, Mutex};
use std::time::{Duration, Instant};

const PAUSE: Duration = Duration::from_millis(100);
/// Time without a complete answer after which the reason is printed.
const SLOW: Duration = Duration::from_secs(30);

/// Addresses at which requests are answered. A request that one does not answer goes to the next. Clones share them.
#[derive(Clone)]
pub struct ClusterClient {
    urls: Arc<Mutex<Vec<String>>>,
    /// Tenant of all requests that concern one.
    tenant: String,
    /// Address that gets the next request.
    next: Arc<AtomicU64>,
    /// Longest wait for a complete answer to a query, with repetitions.
    patience: Duration,
    /// Counts answers that say that rows may be missing. `None`: such answers are asked for again.
    incomplete: Option<Arc<AtomicU64>>,
    /// The last rejection of a push by each address, while rejections are tolerated.
    rejections: Arc<Mutex<Option<BTreeMap<String, String>>>>,
}

impl ClusterClient {
    /// Asks the servers at `urls`, for a complete answer up to `patience`.
    pub fn new(urls: Vec<String>, patience: Duration) -> Self {
        let next = Arc::default();
        let incomplete = None;
        let rejections = Arc::default();
        Self {
            urls: Arc::new(Mutex::new(urls)),
            tenant: String::new(),
            next,
            patience,
            incomplete,
            rejections,
        }
    }

    /// Asks as `tenant` from now on.
    pub fn of_tenant(&self, tenant: String) -> Self {
        Self { tenant, ..self.clone() }
    }

    /// Adds the tenant to `request`.
    pub fn sign(&self, request: RequestBuilder) -> RequestBuilder {
        if self.tenant.is_empty() { request } else { request.header("x-scope-orgid", &self.tenant) }
    }

    /// Takes answers as they are, and counts those that say that rows may be missing.
    pub fn taking_incomplete(&self) -> (Self, Arc<AtomicU64>) {
        let count = Arc::<AtomicU64>::default();
        (Self { incomplete: Some(count.clone()), ..self.clone() }, count)
    }

    /// Replaces the addresses.
    pub fn set_urls(&self, urls: Vec<String>) {
        *self.urls.lock().unwrap() = urls;
    }

    /// Says whether a rejected push goes to the next node, instead of failing the test.
    pub fn tolerate_rejections(&self, is_tolerated: bool) {
        *self.rejections.lock().unwrap() = is_tolerated.then(BTreeMap::new);
    }

    /// Notes that the node at `url` has rejected a push. Returns whether that is tolerated.
    pub fn note_rejection(&self, url: &str, answer: &str) -> bool {
        let mut rejections = self.rejections.lock().unwrap();
        rejections.as_mut().map(|by_url| by_url.insert(url.to_owned(), answer.to_owned())).is_some()
    }

    /// The last rejection by each address since the previous call.
    pub fn take_rejections(&self) -> BTreeMap<String, String> {
        self.rejections.lock().unwrap().as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// The address for the next request.
    pub fn url(&self) -> String {
        let urls = self.urls.lock().unwrap();
        urls[self.next.load(Ordering::Relaxed) as usize % urls.len()].clone()
    }

    /// Leads the next requests to another address.
    pub fn turn(&self) {
        self.next.fetch_add(1, Ordering::Relaxed);
    }

    /// Writes all rows in memory to blocks.
    pub async fn flush(&self) {
        let started = Instant::now();
        while let Err(error) = self.post("/flush").await {
            assert!(started.elapsed() < self.patience, "{error}");
            self.turn();
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Sends a POST request without a body.
    pub async fn post(&self, path: &str) -> Result<(), String> {
        send(path, client().post(format!("{}{path}", self.url()))).await
    }

    /// Sends a POST request of the tenant.
    pub async fn post_json(&self, path: &str, body: &Value) -> Result<(), String> {
        let request = self.sign(client().post(format!("{}{path}", self.url())));
        send(path, request.header("content-type", "application/json").body(body.to_string())).await
    }

    /// JSON response to a GET request; `None` for status 404. Repeats it after errors, for the bucket fails now and then, and when
    /// the response says that rows may be missing.
    pub async fn get(&self, path: &str, params: &[(&str, String)]) -> Option<Value> {
        let started = Instant::now();
        let mut is_slow = false;
        loop {
            let problem = match self.try_get(path, params).await {
                Ok(answer) => match incompleteness(&answer) {
                    Some(problem) if !self.takes_incomplete() => problem,
                    _ => return Some(answer),
                },
                Err(error) if error.starts_with("404") => return None,
                // A trace of which no span was found, although there may be some.
                Err(error) if may_exist(&error) && self.takes_incomplete() => return None,
                Err(error) => error,
            };
            let url = self.url();
            let waited = started.elapsed();
            assert!(waited < self.patience, "{url}{path} {params:?}, for {waited:.0?}: {problem}");
            if waited > SLOW && !std::mem::replace(&mut is_slow, true) {
                eprintln!("          no complete answer to {path} {params:?} for {SLOW:?}: {problem}");
            }
            self.turn();
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Whether an incomplete answer is taken. Counts it then.
    fn takes_incomplete(&self) -> bool {
        self.incomplete.as_ref().map(|count| count.fetch_add(1, Ordering::Relaxed)).is_some()
    }

    /// JSON response to one GET request. Errors begin with the status if there is one.
    pub async fn try_get(&self, path: &str, params: &[(&str, String)]) -> Result<Value, String> {
        let text = self.try_get_text(path, params).await?;
        serde_json::from_str(&text).map_err(|e| format!("{e}: {text}"))
    }

    /// Like [`ClusterClient::try_get`], for a response in any format.
    pub async fn try_get_text(&self, path: &str, params: &[(&str, String)]) -> Result<String, String> {
        let request = self.sign(client().get(format!("{}{path}", self.url())).query(params));
        let answer =
            request.header("accept", "application/json").send().await.map_err(|e| format!("{e:?}"))?;
        let status = answer.status();
        let text = answer.text().await.map_err(|e| e.to_string())?;
        match status.as_u16() {
            200 => Ok(text),
            code => Err(format!("{code}: {text}")),
        }
    }

    /// Whether the server takes requests.
    pub async fn is_ready(&self) -> bool {
        let answer = client().get(format!("{}/ready", self.url())).send().await;
        answer.is_ok_and(|answer| answer.status() == 200)
    }
}

impl QueryTarget for ClusterClient {
    async fn get(&self, path: &str, params: &[(&str, String)]) -> Option<Value> {
        ClusterClient::get(self, path, params).await
    }
}

/// Sends a request to `path` whose answer only tells its success.
async fn send(path: &str, request: RequestBuilder) -> Result<(), String> {
    let answer = request.send().await.map_err(|error| format!("{error:?}"))?;
    let status = answer.status();
    if status.is_success() {
        return Ok(());
    }
    Err(format!("{path}: {status}: {}", answer.text().await.unwrap_or_default()))
}

/// Whether `error` says that nothing was found where data may be missing.
fn may_exist(error: &str) -> bool {
    error.starts_with("503") && error.contains("the answer would be incomplete")
}

/// Notes of an answer about missing rows: warnings, as those to queries of lines and metrics, or the status of an incomplete trace.
fn incompleteness(answer: &Value) -> Option<String> {
    let has_warnings = answer["warnings"].as_array().is_some_and(|warnings| !warnings.is_empty());
    (has_warnings || answer["status"] == "PARTIAL")
        .then(|| format!("{} {}", answer["warnings"], answer["message"]))
}

fn client() -> reqwest::Client {
    static CLIENT: LazyLock<reqwest::Client> =
        LazyLock::new(|| reqwest::Client::builder().timeout(Duration::from_secs(60)).build().unwrap());
    CLIENT.clone()
}
