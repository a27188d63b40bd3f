//! Counts each request in metrics, under the names that Loki's dashboards and alerts use, writes a debug
//! line about it, and answers 500 when its handler panics.

use api_common::context::Context;
use api_common::error::{HttpError, status_of};
use axum::extract::{MatchedPath, Request};
use axum::response::{IntoResponse as _, Response};
use base::ErrorKind;
use base::metrics::{Gauge, Metric, SECONDS_BUCKETS};
use futures_util::FutureExt as _;
use http::{StatusCode, header};
use std::panic::AssertUnwindSafe;
use std::time::Instant;

static DURATION: Metric = Metric::histogram(
    "loki_request_duration_seconds",
    "Time spent serving HTTP requests.",
    &["method", "route", "status_code", "ws"],
    SECONDS_BUCKETS,
);

static MIMIR_DURATION: Metric = Metric::histogram(
    "cortex_request_duration_seconds",
    "Time spent serving HTTP requests with the paths of Prometheus and Mimir.",
    &["method", "route", "status_code", "ws"],
    SECONDS_BUCKETS,
);

static TEMPO_DURATION: Metric = Metric::histogram(
    "tempo_request_duration_seconds",
    "Time spent serving HTTP requests with the paths of Tempo.",
    &["method", "route", "status_code", "ws"],
    SECONDS_BUCKETS,
);

static INFLIGHT: Metric =
    Metric::gauge("loki_inflight_requests", "Requests being served now.", &["method", "route"]);

static PANICS: Metric =
    Metric::counter("loki_panic_total", "Panics that were caught while serving a request.", &[]);

/// Registers the panic counter at zero. Otherwise no alert could detect the first panic.
pub fn register(context: &Context) {
    context.registry().counter(&PANICS, &[]);
}

/// A request that is being served. When it is dropped, it is counted: with the status of its response, or as closed by
/// the client when there is none.
pub struct InFlightRequest<'a> {
    context: &'a Context,
    method: String,
    path: String,
    route: String,
    is_websocket: bool,
    started: Instant,
    status: StatusCode,
    inflight: Gauge,
}

fn panic_text(panic: &(dyn std::any::Any + Send)) -> &str {
    let text = panic.downcast_ref::<&str>().copied();
    text.or_else(|| panic.downcast_ref::<String>().map(String::as_str)).unwrap_or("no message")
}

impl<'a> InFlightRequest<'a> {
    /// Counts `request` as being served.
    pub fn new(context: &'a Context, request: &Request) -> Self {
        let path = request.extensions().get::<MatchedPath>();
        let method = request.method().to_string();
        let route = path.map_or_else(|| "other".to_owned(), |path| route_name(path.as_str()));
        let inflight = context.registry().gauge(&INFLIGHT, &[&method, &route]);
        inflight.add(1.0);
        Self {
            context,
            method,
            path: request.uri().path().to_owned(),
            route,
            is_websocket: request.headers().contains_key(header::UPGRADE),
            started: Instant::now(),
            status: status_of(ErrorKind::Cancelled),
            inflight,
        }
    }

    /// Awaits the response to the request, and records it.
    pub async fn record(mut self, answer: impl Future<Output = Response>) -> Response {
        let response = AssertUnwindSafe(answer).catch_unwind().await.unwrap_or_else(|panic| {
            self.context.registry().counter(&PANICS, &[]).inc();
            tracing::error!(path = self.path, panic = panic_text(panic.as_ref()), "a handler panicked");
            HttpError::new(StatusCode::INTERNAL_SERVER_ERROR, "internal error").into_response()
        });
        self.status = response.status();
        response
    }
}

impl Drop for InFlightRequest<'_> {
    fn drop(&mut self) {
        self.inflight.add(-1.0);
        let elapsed = self.started.elapsed();
        let is_websocket = if self.is_websocket { "true" } else { "false" };
        let labels = [self.method.as_str(), &self.route, self.status.as_str(), is_websocket];
        for metric in [Some(&DURATION), metric_of_product(&self.route)].into_iter().flatten() {
            self.context.registry().histogram(metric, &labels).observe(elapsed.as_secs_f64());
        }
        let method = &self.method;
        let path = &self.path;
        let status = self.status.as_u16();
        tracing::debug!(method, path, status, ?elapsed, "request");
    }
}

/// The metric in which dashboards for Mimir or Tempo look for requests to `route`.
fn metric_of_product(route: &str) -> Option<&'static Metric> {
    let begins_with = |prefixes: &[&str]| prefixes.iter().any(|prefix| route.starts_with(prefix));
    if begins_with(&["prometheus", "api_v1", "otlp_v1_metrics", "v1_metrics", "alertmanager"]) {
        Some(&MIMIR_DURATION)
    } else if begins_with(&[
        "tempo",
        "api_search",
        "api_traces",
        "api_v2",
        "api_metrics",
        "otlp_v1_traces",
        "v1_traces",
        "opentelemetry_proto_collector_trace",
    ]) {
        Some(&TEMPO_DURATION)
    } else {
        None
    }
}

/// Value of the label `route`: `loki_api_v1_label_name_values` for `/loki/api/v1/label/{name}/values`.
/// The base URLs `/loki` and `/mimir` do not change it, because dashboards select the routes of Loki and Mimir by name.
fn route_name(path: &str) -> String {
    let path = path.replacen("/loki/loki/", "/loki/", 1).replacen("/mimir/", "/prometheus/", 1);
    let words = path.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let name = words.collect::<Vec<_>>().join("_").to_ascii_lowercase();
    if name.is_empty() { "root".to_owned() } else { name }
}

#[cfg(test)]
mod tests;
