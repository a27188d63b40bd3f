//! `/api/folders`: folders of dashboards.

use super::catalogue::{self, choose_uid, slug, valid_uid};
use super::{json, parse, rewrite};
use crate::trefoil::documents::list_reply;
use api_common::context::Context;
use api_common::dashboard_access::author_of;
use api_common::error::{HttpError, HttpResult};
use api_common::params::Params;
use api_common::tenant::Tenants;
use api_common::unanswered::Delivery;
use axum::Extension;
use axum::extract::{Path, RawQuery, State};
use bytes::Bytes;
use dashboards::{Author, Entry, Json, Kind, TenantDashboards, name_of, number_of};
use http::StatusCode;
use serde_json::{Value, json};
use std::collections::HashMap;
use std::sync::Arc;

/// Maximum nesting depth of folders.
const DEPTH_MAX: usize = 8;

/// A folder as the API describes it.
fn described(entry: &Entry) -> Value {
    let uid = entry.uid();
    let title = &entry.summary.title;
    json!({
        "id": number_of(uid),
        "uid": uid,
        "orgId": 1,
        "title": title,
        "url": format!("/dashboards/f/{uid}/{}", slug(title)),
        "parentUid": entry.summary.folder,
        "version": entry.version,
        "hasAcl": false,
        "canSave": true,
        "canEdit": true,
        "canAdmin": true,
        "canDelete": true,
    })
}

/// Lists the folders inside `parentUid`, or the top-level folders if it is missing.
pub async fn list(State(context): State<Context>, tenants: Tenants, RawQuery(query): RawQuery) -> HttpResult {
    let params = Params::parse(&query.unwrap_or_default())?;
    let entries = context.dashboards_of(&tenants)?.list(Kind::Folder).await?;
    let page = super::search::page(&params)?;
    let reply = list_reply(&context, &tenants, entries.len())?;
    let inside = entries.into_iter().filter(move |entry| entry.summary.folder == params.get("parentUid"));
    let folders = inside.skip(page.start).take(page.len()).map(|entry| {
        let uid = entry.uid();
        json!({"id": number_of(uid), "uid": uid, "title": entry.summary.title, "parentUid": entry.summary.folder})
    });
    reply.json("[", folders, "]").await
}

/// Returns a folder.
pub async fn read(State(context): State<Context>, tenants: Tenants, Path(uid): Path<String>) -> HttpResult {
    let documents = context.dashboards_of(&tenants)?;
    json(&described(&catalogue::get(&documents, Kind::Folder, &uid).await?.0))
}

/// Returns a folder by its numeric id.
pub async fn read_by_id(
    State(context): State<Context>,
    tenants: Tenants,
    Path(id): Path<String>,
) -> HttpResult {
    let documents = context.dashboards_of(&tenants)?;
    let missing = || HttpError::new(StatusCode::NOT_FOUND, format!("there is no folder with the id {id:?}"));
    let number = id.parse().map_err(|_| missing())?;
    let folder = catalogue::find_by_id(&documents, Kind::Folder, number).await?.ok_or_else(missing)?;
    json(&described(&folder))
}

/// Checks that the folder `uid` may be in the folder `parent`. An empty `parent` is the top level.
///
/// # Errors
/// 400 if `parent` does not exist or is inside the folder itself, or if the folder or one of its subfolders would be nested too deeply.
pub(crate) async fn check_parent(documents: &TenantDashboards, uid: &str, parent: &str) -> HttpResult<()> {
    let level = level_in(documents, uid, parent).await?;
    let folders = documents.list(Kind::Folder).await?;
    // Skip the depth check for subfolders if the parent is unchanged. The document API does not limit the
    // depth, and a folder in a tree that is too deep must remain renamable.
    if folders.iter().any(|folder| folder.uid() == uid && folder.summary.folder == parent) {
        return Ok(());
    }
    let deepest_level = level + subtree(&folders, uid).into_values().max().unwrap_or(0);
    if deepest_level > DEPTH_MAX {
        return Err(HttpError::bad_request(format!(
            "subfolders of {uid:?} would be nested {deepest_level} levels deep, but the limit is {DEPTH_MAX}; move them first, \
             or choose a parent closer to the top level"
        )));
    }
    Ok(())
}

/// The level that the folder `uid` would have in `parent`. The top level is 1.
async fn level_in(documents: &TenantDashboards, uid: &str, parent: &str) -> HttpResult<usize> {
    let mut above = parent.to_owned();
    for level in 1..=DEPTH_MAX {
        if above.is_empty() {
            return Ok(level);
        }
        if above == uid {
            return Err(HttpError::bad_request(format!("the folder {uid:?} cannot lie in itself")));
        }
        let Some(entry) = catalogue::find(documents, Kind::Folder, &above).await? else {
            return Err(HttpError::bad_request(format!("there is no folder with the uid {above:?}")));
        };
        above = entry.summary.folder;
    }
    Err(HttpError::bad_request(format!(
        "the folder {parent:?} lies too deep: at most {DEPTH_MAX} folders can lie in each other"
    )))
}

/// The uids of the folder `root` and of all folders below it, each with its distance from `root`: 0 for `root`, 1 for its children.
fn subtree<'a>(folders: &'a [Arc<Entry>], root: &'a str) -> HashMap<&'a str, usize> {
    let mut children: HashMap<&str, Vec<&str>> = HashMap::new();
    for folder in folders {
        children.entry(folder.summary.folder.as_str()).or_default().push(folder.uid());
    }
    let mut distances = HashMap::new();
    let mut unvisited = vec![(root, 0)];
    while let Some((uid, distance)) = unvisited.pop() {
        distances.entry(uid).or_insert(distance);
        // Each list of children is used once, so the walk also ends if stored folders form a cycle.
        unvisited.extend(children.remove(uid).into_iter().flatten().map(|child| (child, distance + 1)));
    }
    distances
}

/// The content of a folder, with `more` members.
pub(crate) fn content(uid: &str, title: Json<'_>, parent: &str, more: &[(&str, &str)]) -> String {
    let uid = Json::quote(uid);
    let quoted_parent = Json::quote(parent);
    let mut members = vec![("uid", uid.as_str()), ("title", title.raw())];
    members.extend((!parent.is_empty()).then_some(("folder", quoted_parent.as_str())));
    members.extend(more);
    Json::NULL.edit(&[], &members)
}

/// A request to create, rename or move a folder.
struct FolderRequest {
    uid: String,
    title: String,
    parent: String,
    version: Option<u64>,
    overwrite: bool,
}

impl FolderRequest {
    fn of(body: Json<'_>) -> Self {
        let [uid, title, parent, version, overwrite] =
            body.pick(["uid", "title", "parentUid", "version", "overwrite"]);
        let [uid, title, parent] = [uid, title, parent].map(|value| value.text().into_owned());
        Self { uid, title, parent, version: version.number(), overwrite: overwrite.is_true() }
    }

    fn check_title(&self) -> HttpResult<()> {
        if self.title.trim().is_empty() {
            return Err(HttpError::bad_request("a folder must have a title"));
        }
        Ok(())
    }
}

/// Writes the folder `uid`, replacing `present`, with the title from the JSON object `titled`. Responds with the folder.
async fn store(
    documents: &TenantDashboards,
    uid: &str,
    present: Option<&Entry>,
    (titled, parent): (Bytes, &str),
    author: Author,
) -> HttpResult {
    check_parent(documents, uid, parent).await?;
    let own_uid = uid.to_owned();
    let parent = parent.to_owned();
    let folder =
        rewrite(documents, titled, move |titled| content(&own_uid, titled.get("title"), &parent, &[]))
            .await?;
    let (name, version) =
        present.map_or_else(|| (name_of(uid), 0), |entry| (entry.name.clone(), entry.version));
    documents.write(Kind::Folder, &name, Some(version), &folder, author).await?;
    json(&described(&catalogue::get(documents, Kind::Folder, uid).await?.0))
}

/// Creates a folder.
pub async fn create(
    State(context): State<Context>,
    tenants: Tenants,
    Extension(delivery): Extension<Delivery>,
    body: Bytes,
) -> HttpResult {
    let documents = context.dashboards_of(&tenants)?;
    let request = parse(&body, FolderRequest::of).await?;
    let chosen = match request.uid.as_str() {
        "" => Some(choose_uid(&context, (&tenants, &delivery), (Kind::Folder, &request.title), &body).await?),
        _ => None,
    };
    let uid = valid_uid(chosen.as_deref().unwrap_or(&request.uid))?;
    match catalogue::find(&documents, Kind::Folder, uid).await? {
        Some(created) if chosen.is_some() => json(&described(&created)),
        Some(_) => {
            let text = format!("a folder with the uid {uid:?} exists already");
            Err(HttpError::new(StatusCode::CONFLICT, text))
        }
        None => {
            request.check_title()?;
            store(&documents, uid, None, (body, &request.parent), author_of(&tenants, "")).await
        }
    }
}

/// Gives a folder another title.
pub async fn update(
    State(context): State<Context>,
    tenants: Tenants,
    Path(uid): Path<String>,
    body: Bytes,
) -> HttpResult {
    let documents = context.dashboards_of(&tenants)?;
    let request = parse(&body, FolderRequest::of).await?;
    let entry = catalogue::get(&documents, Kind::Folder, &uid).await?.0;
    if request.version.is_some_and(|version| version != entry.version) && !request.overwrite {
        let text = format!("somebody else changed the folder {uid:?}; read it again, or set overwrite");
        return Err(HttpError::new(StatusCode::PRECONDITION_FAILED, text));
    }
    request.check_title()?;
    store(&documents, &uid, Some(&entry), (body, &entry.summary.folder), author_of(&tenants, "")).await
}

/// Puts a folder into another one.
pub async fn relocate(
    State(context): State<Context>,
    tenants: Tenants,
    Path(uid): Path<String>,
    body: Bytes,
) -> HttpResult {
    let documents = context.dashboards_of(&tenants)?;
    let request = parse(&body, FolderRequest::of).await?;
    let (entry, content) = catalogue::get(&documents, Kind::Folder, &uid).await?;
    store(&documents, &uid, Some(&entry), (content, &request.parent), author_of(&tenants, "")).await
}

/// Deletes a folder with all dashboards and folders in it, as Grafana does.
pub(crate) async fn remove(documents: &TenantDashboards, uid: &str, author: &Author) -> HttpResult<Entry> {
    let entry = catalogue::get(documents, Kind::Folder, uid).await?.0;
    // Without this check, a rejected request would still delete the subfolders that the caller may edit.
    documents.check_writable(Kind::Folder, &entry).await?;
    let folders = documents.list(Kind::Folder).await?;
    let removed = subtree(&folders, uid);
    for dashboard in documents.list(Kind::Dashboard).await? {
        if !dashboard.read_only && removed.contains_key(dashboard.summary.folder.as_str()) {
            documents.write(Kind::Dashboard, &dashboard.name, None, &Bytes::new(), author.clone()).await?;
        }
    }
    for folder in &folders {
        if removed.contains_key(folder.uid()) {
            documents.write(Kind::Folder, &folder.name, None, &Bytes::new(), author.clone()).await?;
        }
    }
    Ok(entry)
}

/// Deletes a folder.
pub async fn delete(State(context): State<Context>, tenants: Tenants, Path(uid): Path<String>) -> HttpResult {
    let documents = context.dashboards_of(&tenants)?;
    let entry = remove(&documents, &uid, &author_of(&tenants, "")).await?;
    let title = entry.summary.title;
    json(&json!({"id": number_of(&uid), "title": title, "message": format!("Folder {title} deleted")}))
}
