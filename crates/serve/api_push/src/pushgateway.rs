//! The Pushgateway's API below `/metrics/job`, and the list of its groups. One distributor has all groups of a tenant.

use crate::upload::{Upload, with_retry_after};
use api_common::body;
use api_common::cluster::{ask_owner, is_answered_here};
use api_common::context::Context;
use api_common::error::json::ErrorText;
use api_common::error::{HttpError, HttpResult};
use api_common::list_reply::ListReply;
use api_common::tenant::Tenants;
use axum::body::Body;
use axum::extract::{Path, Request, State};
use axum::middleware::Next;
use axum::response::IntoResponse as _;
use base::Error;
use config::Role;
use http::{Method, StatusCode, Uri, header};
use pushgateway::{GroupingKey, PushRequest, Pushgateway, work_name};
use quota::ObjectKind;
use std::sync::Arc;
use std::time::Duration;
use wire::exposition::ExpositionFormat;
use wire::port::PushError;

/// Number of retries to reach the owning node, and the pause before each. Clients of this API do not retry, and all its requests are
/// idempotent.
const RETRIES: usize = 5;
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// Middleware that forwards a request to the node that holds the tenant's groups.
pub async fn on_owner(State(context): State<Context>, request: Request, next: Next) -> HttpResult {
    let (parts, body) = request.into_parts();
    // The node that answers checks the permission, and rejects a request without a single tenant.
    let work =
        Tenants::named_by(&parts, &context).ok().and_then(|tenants| tenants.single().ok().map(work_name));
    let cluster = &**context.cluster();
    let request = Request::from_parts(parts, body);
    let work = work.filter(|work| !is_answered_here(cluster, Role::Distributor, work, &request));
    let Some(work) = work else { return Ok(with_retry_after(next.run(request).await)) };
    let (parts, body) = request.into_parts();
    let body = body::read(&context, body).await.map_err(http_error)?;
    let mut retries = 0..RETRIES;
    loop {
        let request = Request::from_parts(parts.clone(), Body::from(body.bytes.clone()));
        if cluster.owns(Role::Distributor, &work) {
            return Ok(with_retry_after(next.run(request).await));
        }
        let response = ask_owner(cluster, Role::Distributor, work.clone(), request).await;
        // Only errors that this node has generated have the extension, so a response of the owner is never retried.
        if response.extensions().get::<ErrorText>().is_none() || retries.next().is_none() {
            return Ok(with_retry_after(response));
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

/// Replaces a group with PUT, or some of its metrics with POST.
pub async fn push(State(context): State<Context>, tenants: Tenants, request: Request) -> HttpResult {
    let tenant = tenants.single()?;
    let (parts, body) = request.into_parts();
    let service = service(&context)?;
    let key = grouping_key(&parts.uri)?;
    let mut upload = Upload::read(&context, tenant, &parts, body).await.map_err(http_error)?;
    let kind = ObjectKind::PushGroup;
    let bytes = upload.message.len() as u64;
    context
        .quotas()
        .check(
            tenant,
            kind,
            kind.limits(&upload.limits).request_bytes,
            bytes,
            "the bytes of the decompressed push",
        )
        .map_err(|error| HttpError::new(StatusCode::PAYLOAD_TOO_LARGE, error.to_string()))?;
    // Treat any other content type as text, because curl labels every body as a form.
    let content_type = parts.headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let is_protobuf =
        content_type.and_then(ExpositionFormat::from_content_type) == Some(ExpositionFormat::Protobuf);
    let request = PushRequest {
        key,
        replaces_group: parts.method == Method::PUT,
        is_protobuf,
        body: upload.message.clone(),
        received: context.registry().counter(&push_pipeline::SAMPLES_RECEIVED, &[tenant.as_str()]),
    };
    let reserve = move |bytes: u64| {
        // The series are in memory before and after admission.
        upload.reserve(2 * bytes).map_err(|error| {
            if error.status.is_server_error() {
                Error::busy(error.message())
            } else {
                Error::limit(error.message())
            }
        })
    };
    service.push(tenant, request, Box::new(reserve)).await?;
    Ok(StatusCode::OK.into_response())
}

/// Deletes a group. It is gone at once, but clients accept only the status 202.
pub async fn delete(State(context): State<Context>, tenants: Tenants, uri: Uri) -> HttpResult {
    service(&context)?.delete(tenants.single()?, &grouping_key(&uri)?).await?;
    Ok(StatusCode::ACCEPTED.into_response())
}

/// Deletes a group by the id from the list, because an ingest rule may have masked its grouping key.
pub async fn delete_by_id(
    State(context): State<Context>,
    tenants: Tenants,
    Path(id): Path<String>,
) -> HttpResult {
    service(&context)?.delete_by_id(tenants.single()?, id).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Lists the groups of the tenant.
pub async fn list(State(context): State<Context>, tenants: Tenants) -> HttpResult {
    let tenant = tenants.single()?;
    let groups = match &context.services().pushgateway {
        Some(service) => service.list(tenant).await?,
        None => Vec::new(),
    };
    let reply = ListReply::new(&context, tenant, size_of_val(groups.as_slice()) as u64)?;
    reply.json(r#"{"groups":["#, groups.into_iter().map(|group| group.summary()), "]}").await
}

fn service(context: &Context) -> HttpResult<&Arc<Pushgateway>> {
    let missing = || HttpError::new(StatusCode::NOT_FOUND, "this process keeps no Pushgateway groups");
    context.services().pushgateway.as_ref().ok_or_else(missing)
}

/// Reads the key from the path as it was sent, because a value may contain an escaped slash.
fn grouping_key(uri: &Uri) -> base::Result<GroupingKey> {
    GroupingKey::parse(uri.path().strip_prefix("/metrics/").unwrap_or_default())
}

fn http_error(error: PushError) -> HttpError {
    HttpError::new(error.status, error.message())
}
