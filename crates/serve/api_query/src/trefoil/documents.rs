//! `/trefoil/api/v1/documents/{kind}` and `/trefoil/api/v1/documents/{kind}/{name}`: dashboards with their folders, and saved views
//! of the UI, as JSON objects with a `title`. `/trefoil/api/v1/versions/dashboard/{name}` has the versions of a dashboard.

use api_common::context::Context;
use api_common::dashboard_access::author_of;
use api_common::error::{HttpError, HttpResult};
use api_common::list_reply::ListReply;
use api_common::missing_data::MissingData;
use api_common::response::json_response;
use api_common::tenant::Tenants;
use axum::extract::{Path, State};
use axum::response::IntoResponse as _;
use bytes::Bytes;
use dashboards::{Entry, Json, Kind};
use http::{HeaderMap, HeaderValue, StatusCode, header};
use serde::Serialize;
use std::sync::Arc;

/// Content type of lists.
pub(crate) const JSON: &str = "application/json";

/// Memory that a listing holds per entry: a few pointers.
const LISTED_BYTES: u64 = 32;

/// Entry of a list.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct DocumentEntry {
    name: String,
    title: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    uid: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    tags: Vec<String>,
    #[serde(skip_serializing_if = "String::is_empty")]
    folder: String,
    /// Whether the document comes from a file of the operator or from an integration.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    read_only: bool,
}

impl From<Arc<Entry>> for DocumentEntry {
    fn from(entry: Arc<Entry>) -> Self {
        let Entry { name, summary, read_only, .. } = Arc::unwrap_or_clone(entry);
        let dashboards::Summary { title, uid, tags, folder } = summary;
        Self { name, title, uid, tags, folder, read_only }
    }
}

/// One entry in a dashboard's version history.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct VersionEntry {
    version: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    saved_ms: Option<i64>,
    #[serde(skip_serializing_if = "String::is_empty")]
    by: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    issuer: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    subject: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    message: String,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_deleted: bool,
}

/// Reserves the memory for a reply that holds `entries` entries of documents.
pub(crate) fn list_reply(context: &Context, tenants: &Tenants, entries: usize) -> HttpResult<ListReply> {
    ListReply::new(context, tenants.single()?, entries as u64 * LISTED_BYTES)
}

/// Parses the kind in a path.
fn parse_kind(name: &str) -> HttpResult<Kind> {
    match name {
        "dashboard" => Ok(Kind::Dashboard),
        "folder" => Ok(Kind::Folder),
        "view" => Ok(Kind::View),
        _ => {
            let text = format!("there are no documents of the kind {name:?}; use dashboard, folder or view");
            Err(HttpError::new(StatusCode::NOT_FOUND, text))
        }
    }
}

/// Returns names and titles, sorted by title.
pub async fn list(
    State(context): State<Context>,
    tenants: Tenants,
    missing: MissingData,
    Path(kind): Path<String>,
) -> HttpResult {
    let entries = context.dashboards_reporting_to(&tenants, &missing)?.list(parse_kind(&kind)?).await?;
    let reply = list_reply(&context, &tenants, entries.len())?;
    let close = match missing.tell().as_slice() {
        [] => "]}".to_owned(),
        warnings => format!(r#"],"warnings":{}}}"#, serde_json::json!(warnings)),
    };
    reply.json(r#"{"documents":["#, entries.into_iter().map(DocumentEntry::from), close).await
}

/// Returns a document with its version as `ETag`.
pub async fn read(
    State(context): State<Context>,
    tenants: Tenants,
    missing: MissingData,
    Path((kind, name)): Path<(String, String)>,
) -> HttpResult {
    let documents = context.dashboards_reporting_to(&tenants, &missing)?;
    let kind = parse_kind(&kind)?;
    let Some(document) = documents.read(kind, &name).await? else {
        return Err(HttpError::new(StatusCode::NOT_FOUND, format!("there is no {} {name:?}", kind.noun())));
    };
    missing.tell_in_header();
    let mut response = json_response(document.content);
    // Files of the operator cannot be changed, so they have no version.
    if document.version > 0 {
        response.headers_mut().insert(header::ETAG, etag(document.version));
    }
    Ok(response)
}

/// Writes a document. With `If-Match` only if it still has this version.
pub async fn write(
    State(context): State<Context>,
    tenants: Tenants,
    Path((kind, name)): Path<(String, String)>,
    headers: HeaderMap,
    body: Bytes,
) -> HttpResult {
    let content = base::task::run_blocking(move || Json::object(&body).map(|_| body.clone())).await?;
    let version = replace(&context, &tenants, &kind, &name, &headers, content).await?;
    Ok(([(header::ETAG, etag(version))], StatusCode::NO_CONTENT).into_response())
}

/// Deletes a document by writing an empty final version.
pub async fn delete(
    State(context): State<Context>,
    tenants: Tenants,
    Path((kind, name)): Path<(String, String)>,
    headers: HeaderMap,
) -> HttpResult {
    replace(&context, &tenants, &kind, &name, &headers, Bytes::new()).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Lists the versions of a dashboard that are kept, newest first.
pub async fn versions(
    State(context): State<Context>,
    tenants: Tenants,
    Path(name): Path<String>,
) -> HttpResult {
    let versions = context.dashboards_of(&tenants)?.versions(&name).await?;
    let entries = versions.into_iter().map(|one| VersionEntry {
        version: one.version,
        saved_ms: one.saved_ms,
        by: one.by,
        issuer: one.issuer,
        subject: one.subject,
        message: one.message,
        is_deleted: one.content.is_none(),
    });
    list_reply(&context, &tenants, 0)?.json(r#"{"versions":["#, entries, "]}").await
}

/// Returns a version of a dashboard.
pub async fn version(
    State(context): State<Context>,
    tenants: Tenants,
    Path((name, version)): Path<(String, u64)>,
) -> HttpResult {
    let versions = context.dashboards_of(&tenants)?.versions(&name).await?;
    let found = versions.into_iter().find(|one| one.version == version);
    match found.and_then(|one| one.content) {
        Some(content) => Ok(json_response(content)),
        None => {
            let text = format!("the version {version} of the dashboard {name:?} is not kept");
            Err(HttpError::new(StatusCode::NOT_FOUND, text))
        }
    }
}

/// Replaces the version that `If-Match` names, or the newest one. Returns the new version.
async fn replace(
    context: &Context,
    tenants: &Tenants,
    kind: &str,
    name: &str,
    headers: &HeaderMap,
    content: Bytes,
) -> HttpResult<u64> {
    // A value that is not a number becomes a version that no document has, so the condition fails.
    let version = |value: &HeaderValue| {
        let text = value.to_str().unwrap_or_default();
        text.trim_matches('"').parse().unwrap_or(u64::MAX)
    };
    let expected = headers.get(header::IF_MATCH).map(version);
    let author = author_of(tenants, "");
    let documents = context.dashboards_of(tenants)?;
    Ok(documents.write(parse_kind(kind)?, name, expected, &content, author).await?)
}

fn etag(version: u64) -> HeaderValue {
    // Digits in quotes are always a valid value.
    HeaderValue::from_str(&format!("\"{version}\"")).unwrap_or_else(|_| HeaderValue::from_static("\"0\""))
}
