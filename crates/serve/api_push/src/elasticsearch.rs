//! Elasticsearch's API for adding documents, below `/elasticsearch`.

use crate::documents::{DocumentPush, is_temporary, json_response, status};
use crate::{TenantsResult, log_failure};
use api_common::body;
use api_common::context::Context;
use api_common::params::Params;
use axum::body::{Body, Bytes};
use axum::extract::{Path, Request, State};
use axum::middleware::Next;
use axum::response::Response;
use base::unit::MS_NS;
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use log_protocols::Rejection;
use log_protocols::elasticsearch::{
    Action, Endpoint, Sender, bulk_answer, decode_bulk, error_answer, is_pipeline,
};
use model::Tenant;
use std::sync::Once;
use wire::port::PushError;

/// Elasticsearch's clients show this header to their users.
const NO_EFFECT: HeaderValue = HeaderValue::from_static(
    "299 Trefoil \"Templates, policies, index settings and ingest pipelines have no effect in Trefoil\"",
);

const NO_SNIFFING: &str = "Trefoil does not list its nodes, so keep using the configured address: turn off sniffing, or set \
     reload_connections false in Fluentd";

/// Answers the root, at which senders ask for the version.
pub async fn root(context: State<Context>, tenants: TenantsResult, request: Request) -> Response {
    call(context, tenants, Path(String::new()), request).await
}

/// Answers any other path.
pub async fn call(
    State(context): State<Context>,
    tenants: TenantsResult,
    Path(path): Path<String>,
    request: Request,
) -> Response {
    let sender = sender(request.headers());
    answer(&context, tenants, &path, sender, request).await.unwrap_or_else(|error| {
        log_failure(&error);
        let needs_503 =
            matches!(sender, Sender::GoClient | Sender::ItemRetrier) || error.status.is_server_error();
        let status = if needs_503 && is_temporary(error.status) {
            StatusCode::SERVICE_UNAVAILABLE
        } else {
            error.status
        };
        json_response(status, error_answer(status.as_u16(), &error.message()).to_string())
    })
}

/// Middleware that adapts the response to the sender. It runs on the node that has the connection, even if another node handles the push.
pub async fn adapt_to_sender(request: Request, next: Next) -> Response {
    let sender = sender(request.headers());
    let mut response = next.run(request).await;
    // Elasticsearch's clients refuse to work with a server that does not send this header.
    response.headers_mut().insert("x-elastic-product", HeaderValue::from_static("Elasticsearch"));
    if sender == Sender::Rsyslog && is_temporary(response.status()) {
        // Abort the response body, because rsyslog drops its batch after any complete response.
        let failure = Err::<Bytes, _>(std::io::Error::other("the answer is cut off so that rsyslog retries"));
        *response.body_mut() = Body::from_stream(futures_util::stream::iter([failure]));
        response.headers_mut().remove(header::CONTENT_LENGTH);
    }
    response
}

fn sender(headers: &HeaderMap) -> Sender {
    Sender::new(&|name| headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default())
}

async fn answer(
    context: &Context,
    tenants: TenantsResult,
    path: &str,
    sender: Sender,
    request: Request,
) -> Result<Response, PushError> {
    let tenants = tenants?;
    let is_read = matches!(*request.method(), Method::GET | Method::HEAD);
    match Endpoint::new(is_read, path, &context.config().distributor.elasticsearch_version) {
        Endpoint::Bulk(index) => bulk(context, Ok(tenants), index, sender, request).await,
        Endpoint::Document(action) => document(context, Ok(tenants), action, request).await,
        Endpoint::Handshake(answer) => Ok(json_response(StatusCode::OK, answer.to_string())),
        Endpoint::Setup(answer) => {
            // Most clients read the answer only after they have sent everything.
            body::read(context, request.into_body()).await?;
            let mut response = json_response(StatusCode::OK, answer.to_string());
            response.headers_mut().insert(header::WARNING, NO_EFFECT);
            Ok(response)
        }
        Endpoint::Sniffing => Err(PushError::bad_request(NO_SNIFFING)),
        Endpoint::Unsupported => {
            let text = format!(
                "{} /{path} is not supported: Trefoil only ingests documents here; query them with LogQL",
                request.method()
            );
            Err(PushError::bad_request(text))
        }
    }
}

fn asks_for_pipeline(params: &Params) -> bool {
    is_pipeline(params.get("pipeline").as_bytes())
}

/// Warns that the documents of a request were stored without the requested ingest pipeline. Shippers ignore
/// the `Warning` header, so the first case in this process is also logged.
fn warn_of_pipeline(response: &mut Response, tenant: &Tenant) {
    static LOGGED: Once = Once::new();
    LOGGED.call_once(|| {
        tracing::warn!(%tenant, "a sender asks for an Elasticsearch ingest pipeline, but its documents are stored without one; use ingest rules instead");
    });
    response.headers_mut().insert(header::WARNING, NO_EFFECT);
}

async fn bulk(
    context: &Context,
    tenants: TenantsResult,
    index: String,
    sender: Sender,
    request: Request,
) -> Result<Response, PushError> {
    let read = DocumentPush::read(
        context,
        tenants,
        request,
        sender == Sender::FluentBit,
        move |body, params, documents| {
            let actions = decode_bulk(body, &index, documents)?;
            let has_pipeline = asks_for_pipeline(params) || actions.iter().any(Action::has_pipeline);
            Ok((sender.repeats_batch(&actions), has_pipeline, actions))
        },
    );
    let (push, (repeats_batch, has_pipeline, actions)) = read.await?;
    let stored = push.store(context).await;
    let took_ms = (context.clock().now_ns() - push.upload.received_ns).max(0) / MS_NS;
    let answer = match stored {
        Ok(rejections) => {
            let is_repeated = repeats_batch && rejections.errors().next().is_some();
            let answer = push
                .upload
                .compute(move |_| bulk_answer(&actions, sender, took_ms, &|item| rejections.get(item)))
                .await?;
            if !is_repeated {
                push.lines.acknowledge();
            }
            answer
        }
        Err(error) if sender == Sender::ItemRetrier && is_temporary(error.status) => {
            log_failure(&error);
            let first = Rejection { status: 429, reason: error.message().into() };
            let other = Rejection { status: 429, reason: "see the first item".into() };
            push.upload
                .compute(move |_| {
                    bulk_answer(&actions, sender, took_ms, &|item| {
                        Some(if item == 0 { &first } else { &other })
                    })
                })
                .await?
        }
        // Fail the whole request instead of single items, because Fluent Bit drops items with status 429 if
        // any other item succeeded.
        Err(error) => return Err(error),
    };
    let mut response = json_response(StatusCode::OK, answer);
    if has_pipeline {
        warn_of_pipeline(&mut response, &push.upload.tenant);
    }
    Ok(response)
}

async fn document(
    context: &Context,
    tenants: TenantsResult,
    action: Action,
    request: Request,
) -> Result<Response, PushError> {
    let answer = action.answer();
    let (push, has_pipeline) =
        DocumentPush::read(context, tenants, request, false, move |body, params, documents| {
            action.apply(body, documents).map(|()| asks_for_pipeline(params))
        })
        .await?;
    let rejections = push.store(context).await?;
    push.lines.acknowledge();
    if let Some(rejection) = rejections.get(0) {
        return Err(PushError::new(status(rejection.status), rejection.reason.as_bytes()));
    }
    let mut response = json_response(StatusCode::CREATED, answer.to_string());
    if has_pipeline {
        warn_of_pipeline(&mut response, &push.upload.tenant);
    }
    Ok(response)
}
