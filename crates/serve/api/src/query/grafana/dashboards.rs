//! `/api/dashboards`: dashboards, as Terraform and scripts write them.

use super::catalogue::{
    self, Item, dashboard_of, free_uid, is_object, members, name_of, number_of, slug, text, valid_uid,
};
use super::{json, read_json};
use crate::audit_middleware::author_of;
use crate::context::Context;
use crate::error::{HttpError, HttpResult};
use crate::tenant::Tenants;
use auth::token::Token;
use axum::Extension;
use axum::body::Body;
use axum::extract::{Path, State};
use dashboards::{FOLDER_ANNOTATION, Kind, Summary};
use http::StatusCode;
use model::time::rfc3339;
use serde_json::{Value, json};
use std::sync::Arc;

/// Time that Grafana writes where there is none.
const NO_TIME: &str = "0001-01-01T00:00:00Z";

fn address(uid: &str, title: &str) -> String {
    format!("/d/{uid}/{}", slug(title))
}

fn precondition(text: impl Into<String>) -> HttpError {
    HttpError::new(StatusCode::PRECONDITION_FAILED, text)
}

/// Checks that a client has seen the dashboard that it replaces.
///
/// # Errors
/// 412 if it has not.
fn check_seen(present: &Item, dashboard: &Value) -> HttpResult<()> {
    let uid = &present.uid;
    if dashboard["id"].as_u64() != Some(number_of(uid).into()) && dashboard["version"].is_null() {
        return Err(precondition(format!("a dashboard with the uid {uid:?} exists already; set overwrite")));
    }
    if dashboard["version"].as_u64().is_some_and(|version| version != present.version) {
        return Err(precondition(format!("somebody else changed the dashboard {uid:?}; read it again")));
    }
    Ok(())
}

/// The document for a dashboard in `folder`. Numbers that Grafana gives are left out.
fn stored(dashboard: Value, uid: &str, folder: &str) -> Value {
    if is_object(&dashboard) {
        let mut dashboard = dashboard;
        dashboard["metadata"]["name"] = uid.into();
        dashboard["metadata"]["annotations"][FOLDER_ANNOTATION] = folder.into();
        return dashboard;
    }
    let mut dashboard = members(dashboard);
    for name in ["id", "version", "folder"] {
        dashboard.remove(name);
    }
    dashboard.insert("uid".to_owned(), uid.into());
    if !folder.is_empty() {
        dashboard.insert("folder".to_owned(), folder.into());
    }
    dashboard.into()
}

/// Creates or replaces a dashboard.
pub async fn save(
    State(context): State<Context>,
    tenants: Tenants,
    token: Option<Extension<Arc<Token>>>,
    body: Body,
) -> HttpResult {
    let documents = context.dashboards_of(tenants.single()?)?;
    let mut body = read_json(body).await?;
    let dashboard = body["dashboard"].take();
    let summary = Summary::of(dashboard.to_string().as_bytes());
    if summary.title.trim().is_empty() {
        return Err(HttpError::bad_request("a dashboard must have a title"));
    }
    let uid = match summary.uid.as_str() {
        "" => free_uid(&documents, Kind::Dashboard, &summary.title).await?,
        uid => valid_uid(uid)?.to_owned(),
    };
    let folder = text(&body, "folderUid");
    if !folder.is_empty() && catalogue::find(&documents, Kind::Folder, folder).await?.is_none() {
        return Err(HttpError::bad_request(format!("there is no folder with the uid {folder:?}")));
    }
    let present = catalogue::find(&documents, Kind::Dashboard, &uid).await?;
    if let Some(present) = present.as_ref().filter(|_| body["overwrite"] != true) {
        check_seen(present, &dashboard)?;
    }
    let (name, expected) = match present {
        Some(present) => (present.name, present.version),
        None => (name_of(&uid), 0),
    };
    let author = author_of(token, text(&body, "message"));
    let content = stored(dashboard, &uid, folder);
    let version =
        catalogue::write(&documents, Kind::Dashboard, &name, Some(expected), &content, author).await?;
    json(&json!({
        "id": number_of(&uid),
        "uid": uid,
        "url": address(&uid, &summary.title),
        "slug": slug(&summary.title),
        "status": "success",
        "version": version,
        "folderUid": folder,
    }))
}

/// Returns a dashboard with what the server knows about it.
pub async fn read(State(context): State<Context>, tenants: Tenants, Path(uid): Path<String>) -> HttpResult {
    let documents = context.dashboards_of(tenants.single()?)?;
    let item = catalogue::get(&documents, Kind::Dashboard, &uid).await?;
    let summary = Summary::of(item.content.to_string().as_bytes());
    let folder = match summary.folder.as_str() {
        "" => None,
        folder => catalogue::find(&documents, Kind::Folder, folder).await?,
    };
    let title = folder.as_ref().map_or("General", |folder| text(&folder.content, "title")).to_owned();
    let versions = documents.versions(&item.name).await.unwrap_or_default();
    let time = |ms: Option<i64>| ms.map_or_else(|| NO_TIME.to_owned(), |ms| rfc3339(ms * 1_000_000));
    let (first, last) = (versions.last(), versions.first());
    let by = |version: Option<&dashboards::Version>| version.map(|one| one.by.clone()).unwrap_or_default();
    // Dashboards of the operator are files without versions.
    let is_file = item.version == 0;
    let mut dashboard = dashboard_of(item.content);
    dashboard.remove("folder");
    dashboard.insert("id".to_owned(), number_of(&uid).into());
    dashboard.insert("uid".to_owned(), uid.as_str().into());
    dashboard.insert("version".to_owned(), item.version.into());
    json(&json!({
        "meta": {
            "type": "db",
            "isFolder": false,
            "slug": slug(&summary.title),
            "url": address(&uid, &summary.title),
            "version": item.version,
            "created": time(first.and_then(|one| one.saved_ms)),
            "createdBy": by(first),
            "updated": time(last.and_then(|one| one.saved_ms)),
            "updatedBy": by(last),
            "expires": NO_TIME,
            "folderId": if folder.is_some() { number_of(&summary.folder) } else { 0 },
            "folderUid": summary.folder,
            "folderTitle": title,
            "provisioned": is_file,
            "canSave": !is_file,
            "canEdit": !is_file,
            "canDelete": !is_file,
            "canAdmin": !is_file,
            "canStar": false,
            "hasAcl": false,
        },
        "dashboard": dashboard,
    }))
}

/// Deletes a dashboard.
pub async fn delete(
    State(context): State<Context>,
    tenants: Tenants,
    Path(uid): Path<String>,
    token: Option<Extension<Arc<Token>>>,
) -> HttpResult {
    let documents = context.dashboards_of(tenants.single()?)?;
    let item = catalogue::get(&documents, Kind::Dashboard, &uid).await?;
    let title = Summary::of(item.content.to_string().as_bytes()).title;
    documents.write(Kind::Dashboard, &item.name, None, &bytes::Bytes::new(), author_of(token, "")).await?;
    json(&json!({"id": number_of(&uid), "title": title, "message": format!("Dashboard {title} deleted")}))
}

/// Lists the versions of a dashboard, newest first.
pub async fn versions(
    State(context): State<Context>,
    tenants: Tenants,
    Path(uid): Path<String>,
) -> HttpResult {
    let documents = context.dashboards_of(tenants.single()?)?;
    let item = catalogue::get(&documents, Kind::Dashboard, &uid).await?;
    let versions = documents.versions(&item.name).await?;
    let described = versions.iter().map(|one| {
        json!({
            "id": one.version,
            "dashboardId": number_of(&uid),
            "uid": uid,
            "version": one.version,
            "parentVersion": one.version.saturating_sub(1),
            "created": one.saved_ms.map_or_else(|| NO_TIME.to_owned(), |ms| rfc3339(ms * 1_000_000)),
            "createdBy": one.by,
            "message": one.message,
        })
    });
    json(&json!({"continueToken": "", "versions": described.collect::<Value>()}))
}

/// Makes an earlier version the newest one.
pub async fn restore(
    State(context): State<Context>,
    tenants: Tenants,
    Path(uid): Path<String>,
    token: Option<Extension<Arc<Token>>>,
    body: Body,
) -> HttpResult {
    let documents = context.dashboards_of(tenants.single()?)?;
    let body = read_json(body).await?;
    let item = catalogue::get(&documents, Kind::Dashboard, &uid).await?;
    let wanted = body["version"].as_u64();
    let versions = documents.versions(&item.name).await?;
    let found = versions.into_iter().find(|one| Some(one.version) == wanted).and_then(|one| one.content);
    let Some(content) = found else {
        let text = format!("the version {} of the dashboard {uid:?} is not kept", body["version"]);
        return Err(HttpError::new(StatusCode::NOT_FOUND, text));
    };
    let content = bytes::Bytes::from(String::from(Box::<str>::from(content)));
    let author = author_of(token, &format!("Restored from version {}", body["version"]));
    let version = documents.write(Kind::Dashboard, &item.name, Some(item.version), &content, author).await?;
    let title = Summary::of(&content).title;
    json(&json!({
        "id": number_of(&uid),
        "uid": uid,
        "url": address(&uid, &title),
        "slug": slug(&title),
        "status": "success",
        "version": version,
    }))
}
