//! Splunk's HTTP Event Collector, below `/services/collector`.

use crate::documents::{DocumentPush, is_temporary, json_response};
use crate::upload::Upload;
use crate::{TenantsResult, log_failure};
use api_common::context::Context;
use api_common::params::Params;
use api_common::readiness;
use api_common::shutdown::ShutdownSignal;
use axum::Extension;
use axum::extract::{Request, State};
use axum::response::{IntoResponse as _, Response};
use http::{StatusCode, header};
use log_protocols::splunk::{Defaults, acknowledgements, decode_events, decode_raw};
use serde_json::json;
use wire::port::PushError;
use wire::port::PushOutcome;

// Splunk's codes in the body of an answer.
const SUCCESS: u8 = 0;
const INVALID_TOKEN: u8 = 4;
const NO_DATA: u8 = 5;
const INVALID_DATA: u8 = 6;
const BUSY: u8 = 9;
const HEALTHY: u8 = 17;

/// Stores events in JSON.
pub async fn event(State(context): State<Context>, tenants: TenantsResult, request: Request) -> Response {
    store(&context, tenants, request, false).await.unwrap_or_else(refusal)
}

/// Stores lines of text.
pub async fn raw(State(context): State<Context>, tenants: TenantsResult, request: Request) -> Response {
    store(&context, tenants, request, true).await.unwrap_or_else(refusal)
}

/// Confirms the acknowledgement ids from earlier responses.
pub async fn ack(State(context): State<Context>, tenants: TenantsResult, request: Request) -> Response {
    confirm(&context, tenants, request).await.unwrap_or_else(refusal)
}

/// Tells whether the server is ready. Like `/ready` it needs no token.
pub async fn health(context: State<Context>, shutdown: Extension<ShutdownSignal>) -> Response {
    match readiness::obstacles(&context, &shutdown) {
        None => answer(StatusCode::OK, HEALTHY, "HEC is healthy"),
        Some(_) => answer(StatusCode::SERVICE_UNAVAILABLE, BUSY, "Server is busy"),
    }
}

/// Answers `OPTIONS`, with which Docker's logging driver checks its connection, without a token.
pub async fn options() -> Response {
    [(header::ALLOW, "POST,OPTIONS")].into_response()
}

async fn confirm(context: &Context, tenants: TenantsResult, request: Request) -> Result<Response, PushError> {
    let tenants = tenants?;
    let (parts, body) = request.into_parts();
    let upload = Upload::read(context, tenants.single()?, &parts, body).await?;
    Ok(json_response(StatusCode::OK, upload.compute(acknowledgements).await??))
}

async fn store(
    context: &Context,
    tenants: TenantsResult,
    request: Request,
    is_raw: bool,
) -> Result<Response, PushError> {
    let has_channel = request.headers().contains_key("x-splunk-request-channel")
        || !Params::parse(request.uri().query().unwrap_or_default())?.get("channel").is_empty();
    let read = DocumentPush::read(context, tenants, request, false, move |body, params, documents| {
        let defaults = Defaults::new(&|name| params.get(name));
        if is_raw {
            decode_raw(body, &defaults, documents).map(|()| Vec::new())
        } else {
            decode_events(body, &defaults, documents)
        }
    });
    let (push, metrics) = read.await?;
    if push.documents.item_count == 0 {
        return Ok(answer(StatusCode::BAD_REQUEST, NO_DATA, "No data"));
    }
    let log_events = push.documents.item_count - metrics.len();
    let now_ns = push.upload.received_ns;
    // Store samples first, because a retry can send them to any node without creating duplicates.
    let mut samples = PushOutcome::default();
    if !metrics.is_empty() {
        let stored = push.upload.store_samples(move |_, visitor| {
            metrics.iter().try_for_each(|event| event.visit(now_ns, visitor))
        });
        samples = stored.await?.0;
    }
    let rejections = push.store(context).await?;
    push.lines.acknowledge();
    let mut body = json!({"text": "Success", "code": SUCCESS});
    let of_events = rejections.summary("event").map(|(_, text)| text);
    let reasons: Vec<String> =
        of_events.into_iter().chain(samples.error.map(|error| error.message())).collect();
    if !reasons.is_empty() {
        let reason = reasons.join("\n");
        let events = rejections.errors().count();
        if events == log_events && samples.stored == 0 {
            return Err(PushError::bad_request(reason));
        }
        // Report success, because after an error some senders would resend the stored events forever. Few read the body, so log the counts.
        tracing::warn!(tenant = %push.upload.tenant, events, samples = samples.rejected, "a part of a Splunk HEC request was rejected");
        body["rejected"] = json!({"events": events, "samples": samples.rejected, "reason": reason});
    }
    if has_channel {
        // The id is random so that ids of different nodes differ. It has 53 bits, which a JavaScript number
        // holds exactly.
        body["ackId"] = json!(rand::random::<u64>() >> 11);
    }
    Ok(json_response(StatusCode::OK, body.to_string()))
}

fn answer(status: StatusCode, code: u8, text: &str) -> Response {
    json_response(status, json!({"text": text, "code": code}).to_string())
}

fn refusal(error: PushError) -> Response {
    log_failure(&error);
    let (status, code) = match error.status {
        // This is the answer of a busy Splunk. Not all senders retry after 429.
        status if is_temporary(status) => (StatusCode::SERVICE_UNAVAILABLE, BUSY),
        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => (error.status, INVALID_TOKEN),
        status => (status, INVALID_DATA),
    };
    answer(status, code, &error.message())
}
