//! Applies the rate, size and per-tenant concurrency limits to a request that changes objects, before its handler runs.

use super::effect::Effect;
use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::request_resources::{SMALL_BODY_BYTES_MAX, Turn};
use api_common::tenant::{Administrator, Tenants};
use axum::body::{Body, HttpBody as _};
use axum::extract::{DefaultBodyLimit, FromRequestParts as _, Request};
use bytes::Bytes;
use http::request::Parts;
use http::{StatusCode, header};
use http_body_util::BodyExt as _;
use model::Tenant;
use quota::{Limit, ObjectKind};
use std::time::Duration;

/// Timeout for receiving the rest of a large body, during which other large requests wait.
const LARGE_BODY_TIMEOUT: Duration = Duration::from_secs(60);

/// Maximum number of bytes to drain from a rejected body. Most clients read the response only after they have sent everything.
const DISCARDED_BYTES_MAX: u64 = 256 << 20;

/// Reads the body of `request` within the limits of `effect`. Returns the request with the buffered body, and
/// its `Turn`: the concurrency permit that the caller holds until the handler ends.
///
/// # Errors
/// The errors of authorization, 429 beyond the rate, 413 for a body that is too large, 503 without memory for it.
pub async fn admit(
    request: Request,
    context: &Context,
    effect: Effect,
) -> HttpResult<(Request, Option<Turn>)> {
    let Some((kind, action)) = effect.limits() else { return Ok((request, None)) };
    let (mut parts, mut body) = request.into_parts();
    // This comes first, so that only requests that are permitted use up the limits of a tenant.
    let tenant = tenant_of(&mut parts, context, kind).await?;
    let limit = kind.limits(&context.quotas().limits(&tenant)).request_bytes;
    let too_large = |size: &str| too_large(context, &tenant, kind, limit, size);
    let read = async {
        context.quotas().take_request(&tenant, kind, action)?;
        let declared_bytes = declared_bytes(&parts, &body);
        if let Some(bytes) = declared_bytes.filter(|bytes| !limit.allows(*bytes)) {
            return Err(too_large(&bytes.to_string()));
        }
        // A small body is read before its turn, so that a stalled client does not block other requests.
        let resources = context.request_resources(&tenant);
        let mut content = Vec::new();
        let has_ended = read_up_to(&mut body, &mut content, SMALL_BODY_BYTES_MAX.min(limit.value)).await?;
        let bytes = if has_ended { content.len() as u64 } else { declared_bytes.unwrap_or(limit.value) };
        let turn = resources.take_turn(kind, bytes).await?;
        let timed_out = |_| {
            let text = format!("the body has not arrived within {} s", LARGE_BODY_TIMEOUT.as_secs());
            HttpError::new(StatusCode::REQUEST_TIMEOUT, text)
        };
        let has_ended = has_ended
            || tokio::time::timeout(LARGE_BODY_TIMEOUT, read_up_to(&mut body, &mut content, limit.value))
                .await
                .map_err(timed_out)??;
        if has_ended { Ok((content, turn)) } else { Err(too_large(&format!("more than {}", limit.value))) }
    };
    match read.await {
        Ok((content, turn)) => {
            let mut request = Request::from_parts(parts, Body::from(content));
            DefaultBodyLimit::disable().apply(&mut request);
            Ok((request, Some(turn)))
        }
        Err(refused) => {
            discard(body).await;
            Err(refused)
        }
    }
}

/// Returns the tenant whose limits apply. API tokens belong to no tenant, so requests for them need an
/// administrator and count against `Tenant::single`.
async fn tenant_of(parts: &mut Parts, context: &Context, kind: ObjectKind) -> HttpResult<Tenant> {
    if kind == ObjectKind::Token {
        Administrator::from_request_parts(parts, context).await?;
        return Ok(Tenant::single());
    }
    Ok(Tenants::from_request_parts(parts, context).await?.single()?.clone())
}

fn declared_bytes(parts: &Parts, body: &Body) -> Option<u64> {
    let header = || parts.headers.get(header::CONTENT_LENGTH)?.to_str().ok()?.parse().ok();
    body.size_hint().exact().or_else(header)
}

fn too_large(context: &Context, tenant: &Tenant, kind: ObjectKind, limit: Limit, size: &str) -> HttpError {
    context.quotas().count_refusal(tenant, kind, limit.setting);
    let raise = match limit.setting {
        Limit::FIXED => String::new(),
        setting => format!(", or raise {setting} for this tenant"),
    };
    let text = format!(
        "the request has {size} bytes, but the limit for {} is {}; send less at a time{raise}",
        kind.plural(),
        limit.value
    );
    HttpError::new(StatusCode::PAYLOAD_TOO_LARGE, text)
}

/// Appends to `content` until the body ends, or until there are more than `bytes_max`. Returns whether it has ended.
async fn read_up_to(body: &mut Body, content: &mut Vec<u8>, bytes_max: u64) -> HttpResult<bool> {
    while content.len() as u64 <= bytes_max {
        let Some(frame) = body.frame().await else { return Ok(true) };
        let frame =
            frame.map_err(|error| HttpError::bad_request(format!("cannot read the request: {error}")))?;
        content.extend_from_slice(&frame.into_data().unwrap_or_default());
    }
    Ok(false)
}

async fn discard(mut body: Body) {
    let mut bytes = 0;
    while bytes < DISCARDED_BYTES_MAX
        && let Some(Ok(frame)) = body.frame().await
    {
        bytes += frame.data_ref().map_or(0, Bytes::len) as u64;
    }
}
