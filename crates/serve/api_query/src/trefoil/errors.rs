//! `/trefoil/api/v1/errors`: exceptions and error lines in groups.

use super::findings::filter;
use super::marks;
use crate::QueryRequest;
use crate::limits::clamp_range;
use api_common::error::HttpResult;
use api_common::response::json_text;
use axum::extract::Path;
use base::Error;
use error_groups::{CacheAccess, Reader, Request, Subject};
use model::{PerSignal, TimeRange};
use serde::Serialize;
use serde_json::Value;
use std::sync::Arc;

/// Returns the groups that occur in the range.
pub async fn list(request: QueryRequest) -> HttpResult {
    let answer = groups(&request, request.params.forward_range(request.now_ns)?).await?;
    request.json_with_warnings(json_text(&answer)?)
}

/// Returns one group with its stack trace and its latest occurrences.
pub async fn detail(Path(id): Path<String>, request: QueryRequest) -> HttpResult {
    marks::check_id(&id)?;
    let subject = subject(&request, request.params.forward_range(request.now_ns)?)?;
    let (states, note) = marks::of_query(&request, Subject::Error).await;
    let detail = reader(&request)?.detail(&id, &subject, &states).await?;
    request.json_with_warnings(json_text(&with_notes(&request, &detail, note)?)?)
}

/// The body of [`list`] for `range`, and the filters that the request names.
pub(super) async fn groups(request: &QueryRequest, range: TimeRange) -> HttpResult<Value> {
    let subject = subject(request, range)?;
    let (states, note) = marks::of_query(request, Subject::Error).await;
    let list = reader(request)?.list(&subject, &states).await?;
    marks::settle(request, &list.settled).await;
    with_notes(request, &list, note)
}

fn subject(request: &QueryRequest, range: TimeRange) -> HttpResult<Request> {
    let mut subject = Request::new(clamp_range(range, &request.limits(), request.now_ns)?);
    subject.service = filter(request, "service")?;
    subject.environment = filter(request, "environment")?;
    subject.namespace = filter(request, "namespace")?;
    subject.cluster = filter(request, "cluster")?;
    subject.search = filter(request, "search")?;
    subject.state = match filter(request, "state")?.as_str() {
        "" => None,
        state => Some(state.parse()?),
    };
    Ok(subject)
}

fn reader(request: &QueryRequest) -> HttpResult<Reader> {
    Ok(Reader {
        stores: PerSignal::new(|signal| request.store(signal)),
        pool: request.resources.pool.clone(),
        clock: request.context.clock().clone(),
        tenants: request.tenants.all().to_vec(),
        limits: request.limits(),
        memory: request.resources.memory.clone(),
        cache: cache_access(request)?,
    })
}

/// Returns the request's access to the cache of error summaries, if the server has one. Readers share
/// summaries only if they have the same policy in each tenant.
pub(super) fn cache_access(request: &QueryRequest) -> HttpResult<Option<CacheAccess>> {
    let Some(cache) = request.context.services().error_cache.clone() else { return Ok(None) };
    let policies: Vec<_> =
        request.tenants.all().iter().map(|tenant| request.tenants.policy(tenant)).collect();
    let view = serde_json::to_string(&policies)
        .map_err(|e| Error::bug("a policy cannot be written as JSON").with_source(e))?;
    let missing = request.missing.clone();
    let is_complete = Arc::new(move || missing.require_none().is_ok());
    Ok(Some(CacheAccess { cache, view: view.into(), is_complete }))
}

/// Converts `answer` to JSON, and appends `note` to its field `notes`. For an incident file it also notes that errors may be older than
/// shown.
fn with_notes(request: &QueryRequest, answer: &impl Serialize, note: Option<String>) -> HttpResult<Value> {
    let mut answer = serde_json::to_value(answer)
        .map_err(|e| Error::bug("errors cannot be written as JSON").with_source(e))?;
    let notes =
        answer.as_object_mut().map(|fields| fields.entry("notes").or_insert(Value::Array(Vec::new())));
    if let Some(Value::Array(notes)) = notes {
        notes.extend(note.map(Value::from));
        if request.context.services().incidents.opened.is_some() {
            notes.push("This file has only its own range, so errors may be older than shown.".into());
        }
    }
    Ok(answer)
}
