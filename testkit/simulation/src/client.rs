//! A client of the servers' HTTP API, behind a load balancer that knows nothing of their health.

use crate::configuration::{HTTP_PORT, OPERATOR_TOKEN};
use crate::history::{END, FaultKind, Host, MINUTE, NodeId, Second};
use crate::http;
use crate::network::address_of;
use crate::world::{Check, World, milliseconds};
use hyper::{Method, StatusCode};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use std::fmt;
use std::rc::Rc;
use std::time::Duration;
use tokio::time::{sleep, timeout};

const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
const READ_TIMEOUT: Duration = Duration::from_secs(30);
/// Longest time that a request may need with all its retries, while the installation must work.
const DELIVERY_MAX_S: Second = 30;
/// Clients give up here, and everything must have recovered.
pub const RECOVERY_END: Second = END + 10 * MINUTE;

#[derive(Clone)]
pub struct Request {
    pub method: Method,
    pub path: String,
    pub token: String,
    pub content_type: &'static str,
    pub body: String,
    /// Whether it changes a document, which no server can do while the object store is throttled.
    pub needs_store: bool,
}

impl Request {
    pub fn get(path: impl Into<String>) -> Self {
        let token = OPERATOR_TOKEN.to_owned();
        Self {
            method: Method::GET,
            path: path.into(),
            token,
            content_type: "application/json",
            body: String::new(),
            needs_store: false,
        }
    }

    pub fn post(path: &str, body: impl ToString) -> Self {
        Self { method: Method::POST, body: body.to_string(), ..Self::get(path) }
    }

    pub fn delete(path: String) -> Self {
        Self { method: Method::DELETE, ..Self::get(path) }
    }

    pub fn with(mut self, parameter: &str, value: impl ToString) -> Self {
        let separator = if self.path.contains('?') { '&' } else { '?' };
        self.path +=
            &format!("{separator}{parameter}={}", utf8_percent_encode(&value.to_string(), NON_ALPHANUMERIC));
        self
    }

    /// Asks for all samples of `selector`.
    pub fn samples(world: &World, selector: &str) -> Self {
        let request = Self::get("/prometheus/api/v1/query").with("query", format!("{selector}[7d]"));
        request.with("time", world.unix_time(world.now() + 1).as_secs())
    }
}

/// A failed connection counts as status 502, and a timeout as 504.
pub struct Answer {
    pub node: NodeId,
    pub status: StatusCode,
    /// The reason why data may be missing.
    pub warning: Option<String>,
    pub text: String,
}

impl Answer {
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.text).unwrap_or_default()
    }

    /// Whether a query has all data, or a push was accepted with all its rows.
    pub fn is_complete(&self) -> bool {
        self.status.is_success() && self.warning.is_none() && !self.text.contains("\"rejected")
    }

    /// The values of each series or stream.
    pub fn values(&self) -> Vec<Vec<String>> {
        let values = |series: &Value| items(&series["values"]).map(|point| text(&point[1])).collect();
        items(&self.json()["data"]["result"]).map(values).collect()
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} answers {}", self.node, self.status.as_u16())?;
        if self.is_complete() {
            Ok(())
        } else {
            write!(f, ": {:.400}", self.warning.as_ref().unwrap_or(&self.text).trim())
        }
    }
}

pub struct Client {
    pub world: Rc<World>,
    pub random: fastrand::Rng,
    pub tenant: &'static str,
}

impl Client {
    pub fn new(world: &Rc<World>, name: impl fmt::Display, tenant: &'static str) -> Self {
        Self { world: world.clone(), random: world.random(name), tenant }
    }

    pub fn any_node(&mut self) -> NodeId {
        NodeId(self.random.u8(..self.world.history.nodes.len() as u8))
    }

    /// Makes one attempt.
    pub async fn send(&self, node: NodeId, request: &Request) -> Answer {
        let message = hyper::Request::builder()
            .method(&request.method)
            .uri(&request.path)
            .header("host", address_of(Host::Node(node)).to_string())
            .header("authorization", format!("Bearer {}", request.token))
            .header("x-scope-orgid", self.tenant)
            .header("content-type", request.content_type)
            .body(request.body.clone().into())
            .expect("the request is valid");
        let limit = if request.method.is_safe() { READ_TIMEOUT } else { WRITE_TIMEOUT };
        let response =
            match timeout(limit, http::send(&self.world, Host::Node(node), HTTP_PORT, message)).await {
                Ok(Ok(response)) => response,
                Ok(Err(error)) => http::response(StatusCode::BAD_GATEWAY, &[], error.to_string()),
                Err(_) => http::response(StatusCode::GATEWAY_TIMEOUT, &[], "no answer in time"),
            };
        let to_text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let warning = response.headers().get("x-trefoil-missing-data").map(|value| to_text(value.as_bytes()));
        let answer = Answer { node, status: response.status(), warning, text: to_text(response.body()) };
        self.world.trace(answer.status.as_str().as_bytes());
        self.world.print(format_args!("client: {} {:.70}: {answer}", request.method, request.path));
        answer
    }

    /// Tries one node after the other, until one accepts or rejects `request` for good.
    pub async fn deliver(&mut self, request: &Request) -> Answer {
        let start = self.world.now();
        let mut node = self.any_node();
        let mut pause_ms = 500;
        loop {
            let answer = self.send(node, request).await;
            let history = &self.world.history;
            let now = self.world.now();
            if !answer.status.is_server_error() || now >= RECOVERY_END {
                return answer;
            }
            let is_excused = request.needs_store
                && history.faults_at(now).any(|fault| matches!(fault, FaultKind::Throttle { .. }));
            if now > start + DELIVERY_MAX_S && !is_excused && history.must_serve(now - DELIVERY_MAX_S..now) {
                self.world
                    .fail(Check::Unavailable, format!("{} fails since {start} s; {answer}", request.path));
            }
            sleep(milliseconds(pause_ms)).await;
            (node, pause_ms) = (NodeId((node.0 + 1) % history.nodes.len() as u8), (2 * pause_ms).min(5000));
        }
    }

    /// Waits until some moment in the second `time`, unless that has passed.
    pub async fn wait_for(&mut self, time: Second) {
        tokio::time::sleep_until(self.world.instant(time) + milliseconds(self.random.u32(..1000))).await;
    }
}

/// The items of a JSON array; none for any other value.
pub fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

/// A JSON string; empty for any other value.
pub fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}
