//! `/api/folders`: folders of dashboards.

use super::catalogue::{self, Item, free_uid, name_of, number_of, slug, text, valid_uid};
use super::{json, read_json};
use crate::audit_middleware::author_of;
use crate::context::Context;
use crate::error::{HttpError, HttpResult};
use crate::params::Params;
use crate::tenant::Tenants;
use auth::token::Token;
use axum::Extension;
use axum::body::Body;
use axum::extract::{Path, RawQuery, State};
use dashboards::{Author, Kind, TenantDashboards};
use http::StatusCode;
use serde_json::{Value, json};
use std::sync::Arc;

/// Most folders above each other.
const DEPTH_MAX: usize = 8;

/// A folder as the API describes it.
fn described(item: &Item) -> Value {
    let title = text(&item.content, "title");
    json!({
        "id": number_of(&item.uid),
        "uid": item.uid,
        "orgId": 1,
        "title": title,
        "url": format!("/dashboards/f/{}/{}", item.uid, slug(title)),
        "parentUid": text(&item.content, "folder"),
        "version": item.version,
        "hasAcl": false,
        "canSave": true,
        "canEdit": true,
        "canAdmin": true,
        "canDelete": true,
    })
}

/// Lists the folders in `parentUid`, or those above all others.
pub async fn list(State(context): State<Context>, tenants: Tenants, RawQuery(query): RawQuery) -> HttpResult {
    let params = Params::parse(&query.unwrap_or_default())?;
    let entries = context.dashboards_of(tenants.single()?)?.list(Kind::Folder).await?;
    let page = super::search::page(&params)?;
    let inside = entries.iter().filter(|entry| entry.summary.folder == params.get("parentUid"));
    let folders = inside.skip(page.start).take(page.len()).map(|entry| {
        let uid = catalogue::uid_of(entry);
        json!({"id": number_of(uid), "uid": uid, "title": entry.summary.title, "parentUid": entry.summary.folder})
    });
    json(&folders.collect())
}

/// Returns a folder.
pub async fn read(State(context): State<Context>, tenants: Tenants, Path(uid): Path<String>) -> HttpResult {
    let documents = context.dashboards_of(tenants.single()?)?;
    json(&described(&catalogue::get(&documents, Kind::Folder, &uid).await?))
}

/// Checks that a folder may lie in `parent`.
///
/// # Errors
/// 400 if `parent` does not exist, lies in the folder itself, or has too many above it.
async fn check_parent(documents: &TenantDashboards, uid: &str, parent: &str) -> HttpResult<()> {
    let mut above = parent.to_owned();
    for _ in 0..DEPTH_MAX {
        if above.is_empty() {
            return Ok(());
        }
        if above == uid {
            return Err(HttpError::bad_request(format!("the folder {uid:?} cannot lie in itself")));
        }
        let Some(item) = catalogue::find(documents, Kind::Folder, &above).await? else {
            return Err(HttpError::bad_request(format!("there is no folder with the uid {above:?}")));
        };
        above = text(&item.content, "folder").to_owned();
    }
    Err(HttpError::bad_request(format!(
        "the folder {parent:?} lies too deep: at most {DEPTH_MAX} folders can lie in each other"
    )))
}

/// The content of a folder.
pub fn content(uid: &str, title: &str, parent: &str) -> HttpResult<Value> {
    if title.trim().is_empty() {
        return Err(HttpError::bad_request("a folder must have a title"));
    }
    let mut content = json!({"uid": uid, "title": title});
    if !parent.is_empty() {
        content["folder"] = parent.into();
    }
    Ok(content)
}

/// Writes a folder after its checks. `version` is the one that it replaces, and 0 stands for a new folder.
pub async fn store(
    documents: &TenantDashboards,
    name: &str,
    version: Option<u64>,
    folder: &Value,
    author: Author,
) -> HttpResult<u64> {
    check_parent(documents, text(folder, "uid"), text(folder, "folder")).await?;
    catalogue::write(documents, Kind::Folder, name, version, folder, author).await
}

/// Creates a folder.
pub async fn create(
    State(context): State<Context>,
    tenants: Tenants,
    token: Option<Extension<Arc<Token>>>,
    body: Body,
) -> HttpResult {
    let documents = context.dashboards_of(tenants.single()?)?;
    let body = read_json(body).await?;
    let title = text(&body, "title");
    let uid = match text(&body, "uid") {
        "" => free_uid(&documents, Kind::Folder, title).await?,
        uid => valid_uid(uid)?.to_owned(),
    };
    if catalogue::find(&documents, Kind::Folder, &uid).await?.is_some() {
        let text = format!("a folder with the uid {uid:?} exists already");
        return Err(HttpError::new(StatusCode::CONFLICT, text));
    }
    let folder = content(&uid, title, text(&body, "parentUid"))?;
    store(&documents, &name_of(&uid), Some(0), &folder, author_of(token, "")).await?;
    json(&described(&catalogue::get(&documents, Kind::Folder, &uid).await?))
}

/// Gives a folder another title.
pub async fn update(
    State(context): State<Context>,
    tenants: Tenants,
    Path(uid): Path<String>,
    token: Option<Extension<Arc<Token>>>,
    body: Body,
) -> HttpResult {
    let documents = context.dashboards_of(tenants.single()?)?;
    let body = read_json(body).await?;
    let item = catalogue::get(&documents, Kind::Folder, &uid).await?;
    let is_meant = body["version"].as_u64().is_none_or(|version| version == item.version);
    if !is_meant && body["overwrite"] != true {
        let text = format!("somebody else changed the folder {uid:?}; read it again, or set overwrite");
        return Err(HttpError::new(StatusCode::PRECONDITION_FAILED, text));
    }
    let folder = content(&uid, text(&body, "title"), text(&item.content, "folder"))?;
    store(&documents, &item.name, Some(item.version), &folder, author_of(token, "")).await?;
    json(&described(&catalogue::get(&documents, Kind::Folder, &uid).await?))
}

/// Puts a folder into another one.
pub async fn relocate(
    State(context): State<Context>,
    tenants: Tenants,
    Path(uid): Path<String>,
    token: Option<Extension<Arc<Token>>>,
    body: Body,
) -> HttpResult {
    let documents = context.dashboards_of(tenants.single()?)?;
    let body = read_json(body).await?;
    let item = catalogue::get(&documents, Kind::Folder, &uid).await?;
    let folder = content(&uid, text(&item.content, "title"), text(&body, "parentUid"))?;
    store(&documents, &item.name, Some(item.version), &folder, author_of(token, "")).await?;
    json(&described(&catalogue::get(&documents, Kind::Folder, &uid).await?))
}

/// Deletes a folder with all dashboards and folders in it, as Grafana does.
pub async fn remove(documents: &TenantDashboards, uid: &str, author: &Author) -> HttpResult<Item> {
    let item = catalogue::get(documents, Kind::Folder, uid).await?;
    let folders = documents.list(Kind::Folder).await?;
    let mut removed = vec![uid.to_owned()];
    // Each pass finds those in the folders of the pass before.
    for _ in 0..DEPTH_MAX {
        let inside = folders.iter().filter(|entry| {
            removed.contains(&entry.summary.folder)
                && !removed.iter().any(|uid| uid == catalogue::uid_of(entry))
        });
        let inside: Vec<String> = inside.map(|entry| catalogue::uid_of(entry).to_owned()).collect();
        if inside.is_empty() {
            break;
        }
        removed.extend(inside);
    }
    let dashboards = documents.list(Kind::Dashboard).await?;
    let dashboards =
        dashboards.iter().filter(|entry| !entry.read_only && removed.contains(&entry.summary.folder));
    for entry in dashboards {
        documents.write(Kind::Dashboard, &entry.name, None, &bytes::Bytes::new(), author.clone()).await?;
    }
    let folders = folders.iter().filter(|entry| removed.iter().any(|uid| uid == catalogue::uid_of(entry)));
    for entry in folders {
        documents.write(Kind::Folder, &entry.name, None, &bytes::Bytes::new(), author.clone()).await?;
    }
    Ok(item)
}

/// Deletes a folder.
pub async fn delete(
    State(context): State<Context>,
    tenants: Tenants,
    Path(uid): Path<String>,
    token: Option<Extension<Arc<Token>>>,
) -> HttpResult {
    let documents = context.dashboards_of(tenants.single()?)?;
    let item = remove(&documents, &uid, &author_of(token, "")).await?;
    let title = text(&item.content, "title");
    json(&json!({"id": number_of(&uid), "title": title, "message": format!("Folder {title} deleted")}))
}
