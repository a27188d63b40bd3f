//! The HTTP service over an in-memory store with a few lines, for tests of endpoints.

use api::context::Context;
use api::server::http_service;
use api::shutdown::ShutdownSignal;
use axum::Router;
use axum::body::Body;
use axum::http::{Request, StatusCode, header};
use base::{Clock, Pool};
use config::Config;
use model::memory_store::MemoryStore;
use model::{Append as _, BatchBuilder, Labels, RowRef, Signal, Tenant};
use std::sync::Arc;
use tower::ServiceExt as _;

pub const S: i64 = 1_000_000_000;
pub const START: i64 = 1_741_640_400;
pub const API: &str = "/loki/api/v1";
/// Parameters of the range that contains all lines.
pub const RANGE: &str = "start=1741640400&end=1741640460";

pub struct Answer {
    pub status: StatusCode,
    pub content_type: String,
    pub body: String,
}

impl Answer {
    /// The body without the statistics, which contain durations.
    pub fn without_stats(&self) -> String {
        let end = self.body.find(",\"stats\":{\"summary\"").unwrap_or(self.body.len());
        self.body[..end].to_owned()
    }
}

pub type Line<'a> = (i64, &'a str, &'a [(&'a str, &'a str)]);

pub async fn push(store: &MemoryStore, tenant: &str, labels: &[(&str, &str)], lines: &[Line<'_>]) {
    let mut batch = BatchBuilder::new(Tenant::new(tenant).unwrap(), Signal::Line, 0);
    let labels = Labels::from_pairs(labels.iter().copied());
    let metadata: Vec<_> = lines.iter().map(|line| Labels::from_pairs(line.2.iter().copied())).collect();
    let rows = lines.iter().zip(&metadata).map(|((second, text, _), metadata)| RowRef {
        ts_ns: (START + second) * S,
        body: text.as_bytes(),
        metadata: metadata.as_ref(),
    });
    batch.add_rows(labels.as_ref(), rows);
    store.append(batch.build()).await.unwrap();
}

pub async fn small_store() -> MemoryStore {
    let store = MemoryStore::new();
    let dev = [("app", "a"), ("env", "dev")];
    push(&store, "fake", &dev, &[(1, "level=info n=1", &[]), (2, "level=error n=2", &[("trace", "t1")])])
        .await;
    push(&store, "fake", &[("app", "b"), ("env", "prod")], &[(3, r#"{"k":1,"in":{"x":"<y>"}}"#, &[])]).await;
    store
}

pub fn service(store: MemoryStore, config: Config) -> Router {
    let mut context = Context::with_store(Arc::new(store), Pool::new(1).unwrap());
    context = context.with(|parts| {
        parts.core.clock = Clock::manual((START + 60) * S);
        parts.core.config = Arc::new(config);
    });
    http_service(&context, &ShutdownSignal::never())
}

pub async fn small() -> Router {
    service(small_store().await, Config::for_tests())
}

pub async fn send(app: &Router, request: Request<Body>) -> Answer {
    let response = app.clone().oneshot(request).await.unwrap();
    let status = response.status();
    let content_type = response.headers().get(header::CONTENT_TYPE).map(|v| v.to_str().unwrap().to_owned());
    let body = axum::body::to_bytes(response.into_body(), 1 << 20).await.unwrap();
    let body = String::from_utf8(body.to_vec()).unwrap();
    Answer { status, content_type: content_type.unwrap_or_default(), body }
}

pub async fn get(app: &Router, path: &str) -> Answer {
    send(app, Request::get(path).body(Body::empty()).unwrap()).await
}
