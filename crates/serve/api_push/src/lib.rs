//! Endpoints that receive data. All protocols and signals go the same way: [`receive`] reads the body within its limits,
//! [`push_pipeline`] decodes and admits it and appends the rows, and [`AnswerFormat`] writes the answer of the protocol.
//!
//! The status of the response tells agents how to continue: they repeat a push after 5xx, most also after 429, and drop it after any
//! other 4xx. docs/guide/operate/rejected-requests.md lists the clients.

mod backfill;
pub mod deployment;
mod documents;
pub mod elasticsearch;
pub mod import;
pub mod influx;
pub mod ingest_rules;
pub mod jaeger_udp;
pub mod json_lines;
mod options;
pub mod pushgateway;
pub mod refused_senders;
pub mod splunk;
mod upload;

pub use backfill::HEADER as BACKFILL_HEADER;
pub use documents::check_document_fields;

use api_common::body;
use api_common::context::Context;
use api_common::error::HttpError;
use api_common::response::answer_response;
use api_common::tenant::{RequiredPermission, Tenants};
use auth::token::Permission;
use axum::extract::{Request, State};
use axum::routing::post;
use axum::{Extension, Router};
use http::HeaderMap;
use model::Signal;
use push_pipeline::{Push, store_push};
use wire::port::paths::Paths;
use wire::port::{AnswerFormat, Protocol, PushError, PushOutcome};

/// Tenants of a push. An error is returned in the format of the protocol.
type TenantsResult = Result<Tenants, HttpError>;

/// The endpoints of `paths`.
pub fn endpoints(paths: Paths) -> Router<Context> {
    let router = paths.iter().fold(Router::new(), |router, (path, protocol)| {
        let handler = move |State(context): State<Context>, tenants: TenantsResult, request: Request| async move {
            let format = AnswerFormat::new(*protocol, request.headers());
            let result = receive(&context, *protocol, tenants, request).await;
            let error = result.as_ref().map_or_else(Some, |outcome| outcome.error.as_ref());
            if let Some(error) = error {
                log_failure(error);
            }
            answer_response(format.answer(result))
        };
        router.route(path, post(handler))
    });
    router.layer(Extension(RequiredPermission(Permission::Push)))
}

/// Stores the rows of `request`.
///
/// # Errors
/// Nothing was stored: the request is invalid, a rate limit is exceeded, or the store failed.
async fn receive(
    context: &Context,
    protocol: Protocol,
    tenants: TenantsResult,
    request: Request,
) -> Result<PushOutcome, PushError> {
    let tenants = tenants?;
    let tenant = tenants.single()?;
    let (parts, body) = request.into_parts();
    let is_backfill = backfill::is_backfill(context, tenant, &parts);
    let body = body::read(context, body).await?;
    match protocol.signal() {
        Signal::Line => options::reject_unsupported(&parts)?,
        Signal::Sample | Signal::Span => {}
    }
    let (format, message) = protocol.read(&parts.headers, body.bytes)?;
    let policy = named_policy(&parts.headers);
    let push = Push::new(context.pushes(), protocol.signal(), tenant, format, policy).await?;
    let is_from_trefoil = is_from_trefoil(&parts.headers);
    let push = Push { input_bytes: message.len(), body: message, is_backfill, is_from_trefoil, ..push };
    store_push(context.pushes(), protocol.signal(), push, body.lease).await
}

fn is_from_trefoil(headers: &HeaderMap) -> bool {
    headers.get(http::header::USER_AGENT).is_some_and(|agent| agent.as_bytes().starts_with(b"trefoil/"))
}

/// Logs `error` if it is a failure of the server.
fn log_failure(error: &PushError) {
    if error.status.is_server_error() {
        tracing::warn!(status = error.status.as_u16(), error = error.message(), "push failed");
    }
}

/// The ingestion policy that the sender names.
fn named_policy(headers: &HeaderMap) -> Option<&str> {
    headers.get("x-loki-ingestion-policy")?.to_str().ok()
}
