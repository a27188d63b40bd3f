//! `/api/dashboards`: dashboards, as Terraform and scripts write them.

use super::catalogue::{self, choose_uid, dashboard_of, is_object, slug, valid_uid};
use super::{json, parse, rewrite};
use crate::trefoil::documents::list_reply;
use api_common::context::Context;
use api_common::dashboard_access::author_of;
use api_common::error::{HttpError, HttpResult};
use api_common::params::Params;
use api_common::response::json_response;
use api_common::tenant::Tenants;
use api_common::unanswered::Delivery;
use axum::Extension;
use axum::extract::{Path, State};
use base::ErrorKind;
use bytes::Bytes;
use dashboards::{
    Entry, FOLDER_ANNOTATION, Json, Kind, Summary, TenantDashboards, Version, WriteError, name_of, number_of,
};
use http::StatusCode;
use model::time::rfc3339;
use serde_json::{Value, json};

/// The timestamp that Grafana writes for a missing time.
const NO_TIME: &str = "0001-01-01T00:00:00Z";

fn address(uid: &str, title: &str) -> String {
    format!("/d/{uid}/{}", slug(title))
}

fn precondition(text: impl Into<String>) -> HttpError {
    HttpError::new(StatusCode::PRECONDITION_FAILED, text)
}

/// A request to save a dashboard, without the dashboard.
struct SaveRequest {
    summary: Summary,
    /// The id and the version by which the client identifies the dashboard that it has seen.
    id: Option<u64>,
    version: Option<u64>,
    has_version: bool,
    folder: String,
    /// Numeric id of the folder, which counts only without a uid. 0 is the top level.
    folder_id: u64,
    overwrite: bool,
    message: String,
}

impl SaveRequest {
    fn of(body: Json<'_>) -> Self {
        let [dashboard, folder, folder_id, overwrite, message] =
            body.pick(["dashboard", "folderUid", "folderId", "overwrite", "message"]);
        let [id, version] = dashboard.pick(["id", "version"]);
        Self {
            summary: Summary::of(dashboard),
            id: id.number(),
            version: version.number(),
            has_version: version != Json::NULL,
            folder: folder.text().into_owned(),
            folder_id: folder_id.number().or_else(|| folder_id.text().parse().ok()).unwrap_or(0),
            overwrite: overwrite.is_true(),
            message: message.text().into_owned(),
        }
    }

    /// Finds the uid of the dashboard's folder, which is empty for the top level.
    ///
    /// # Errors
    /// 400 if the folder does not exist.
    async fn folder_uid(&self, documents: &TenantDashboards) -> HttpResult<String> {
        match (self.folder.as_str(), self.folder_id) {
            ("", 0) => Ok(String::new()),
            ("", id) => match catalogue::find_by_id(documents, Kind::Folder, id).await? {
                Some(folder) => Ok(folder.uid().to_owned()),
                None => Err(HttpError::bad_request(format!("there is no folder with the id {id}"))),
            },
            (uid, _) => match catalogue::find(documents, Kind::Folder, uid).await? {
                Some(_) => Ok(uid.to_owned()),
                None => Err(HttpError::bad_request(format!("there is no folder with the uid {uid:?}"))),
            },
        }
    }

    /// Checks that the client has seen the dashboard that it replaces.
    ///
    /// # Errors
    /// 412 if it has not.
    fn check_seen(&self, present: &Entry) -> HttpResult<()> {
        let uid = present.uid();
        if self.id != Some(number_of(uid).into()) && !self.has_version {
            return Err(precondition(format!(
                "a dashboard with the uid {uid:?} exists already; set overwrite"
            )));
        }
        if self.version.is_some_and(|version| version != present.version) {
            return Err(precondition(format!("somebody else changed the dashboard {uid:?}; read it again")));
        }
        Ok(())
    }
}

/// Builds the stored document for a dashboard with this uid and folder. The `id` and `version` that Grafana assigns are omitted.
fn stored(dashboard: Json<'_>, uid: &str, folder: &str, metadata: Option<&str>) -> String {
    let uid = Json::quote(uid);
    let quoted_folder = Json::quote(folder);
    if is_object(dashboard) {
        let metadata = dashboard.get("metadata");
        let annotations = metadata.get("annotations").edit(&[], &[(FOLDER_ANNOTATION, &quoted_folder)]);
        let metadata = metadata.edit(&[], &[("name", &uid), ("annotations", &annotations)]);
        return dashboard.edit(&[], &[("metadata", &metadata)]);
    }
    let mut known = vec![("uid", uid.as_str())];
    known.extend((!folder.is_empty()).then_some(("folder", quoted_folder.as_str())));
    known.extend(metadata.map(|metadata| ("metadata", metadata)));
    dashboard.edit(&["id", "version", "folder"], &known)
}

/// Returns the labels that were set on a dashboard through `/apis`, as the JSON of a `metadata` field. The legacy API cannot send labels,
/// so saving must preserve them.
async fn label_metadata(documents: &TenantDashboards, name: &str) -> HttpResult<Option<String>> {
    let Some(document) = documents.read(Kind::Dashboard, name).await? else { return Ok(None) };
    let metadata = base::task::run_blocking(move || {
        let labels = Json::of(&document.content).get("metadata").get("labels");
        labels.is_object().then(|| Json::NULL.edit(&[], &[("labels", labels.raw())]))
    });
    Ok(metadata.await)
}

/// Creates or replaces a dashboard.
pub async fn save(
    State(context): State<Context>,
    tenants: Tenants,
    Extension(delivery): Extension<Delivery>,
    body: Bytes,
) -> HttpResult {
    let documents = context.dashboards_of(&tenants)?;
    let request = parse(&body, SaveRequest::of).await?;
    let summary = &request.summary;
    if summary.title.trim().is_empty() {
        return Err(HttpError::bad_request("a dashboard must have a title"));
    }
    // If the JSON has no uid, Terraform identifies the dashboard that it updates by its numeric id.
    let numbered = match request.id.filter(|id| *id > 0 && summary.uid.is_empty()) {
        Some(id) => catalogue::find_by_id(&documents, Kind::Dashboard, id).await?,
        None => None,
    };
    let (uid, present) = match (summary.uid.as_str(), numbered) {
        (_, Some(entry)) => (entry.uid().to_owned(), Some(Entry::clone(&entry))),
        ("", None) => {
            let uid =
                choose_uid(&context, (&tenants, &delivery), (Kind::Dashboard, &summary.title), &body).await?;
            return match catalogue::find(&documents, Kind::Dashboard, &uid).await? {
                Some(created) => {
                    saved(&uid, &created.summary.title, created.version, &created.summary.folder)
                }
                None => store(&documents, &tenants, (uid.clone(), None), &request, body).await,
            };
        }
        (uid, None) => (valid_uid(uid)?.to_owned(), catalogue::find(&documents, Kind::Dashboard, uid).await?),
    };
    store(&documents, &tenants, (uid, present), &request, body).await
}

/// Writes the dashboard in `body` as `uid`, over `present`.
async fn store(
    documents: &TenantDashboards,
    tenants: &Tenants,
    (uid, present): (String, Option<Entry>),
    request: &SaveRequest,
    body: Bytes,
) -> HttpResult {
    let folder = request.folder_uid(documents).await?;
    if let Some(present) = present.as_ref().filter(|_| !request.overwrite) {
        request.check_seen(present)?;
    }
    // The expected version 0 means that the document must not exist yet.
    let (name, expected) =
        present.map_or_else(|| (name_of(&uid), 0), |present| (present.name, present.version));
    let metadata = if expected > 0 { label_metadata(documents, &name).await? } else { None };
    let author = author_of(tenants, &request.message);
    let own_uid = uid.clone();
    let own_folder = folder.clone();
    let content = rewrite(documents, body, move |body| {
        stored(body.get("dashboard"), &own_uid, &own_folder, metadata.as_deref())
    })
    .await?;
    let version =
        match documents.write(Kind::Dashboard, &name, Some(expected), &content, author.clone()).await {
            // Another client has just saved this document. Look the dashboard up by its uid again, because
            // the document name may now belong to another uid.
            Err(outdated @ WriteError::Outdated(_)) if request.overwrite => {
                let present = catalogue::find(documents, Kind::Dashboard, &uid).await?.ok_or(outdated)?;
                documents.write(Kind::Dashboard, &present.name, None, &content, author).await?
            }
            written => written?,
        };
    saved(&uid, &request.summary.title, version, &folder)
}

/// The answer to a save.
fn saved(uid: &str, title: &str, version: u64, folder: &str) -> HttpResult {
    json(&json!({
        "id": number_of(uid),
        "uid": uid,
        "url": address(uid, title),
        "slug": slug(title),
        "status": "success",
        "version": version,
        "folderUid": folder,
    }))
}

/// Returns a dashboard with what the server knows about it.
pub async fn read(State(context): State<Context>, tenants: Tenants, Path(uid): Path<String>) -> HttpResult {
    let documents = context.dashboards_of(&tenants)?;
    let (entry, content) = catalogue::get(&documents, Kind::Dashboard, &uid).await?;
    let folder = match entry.summary.folder.as_str() {
        "" => None,
        folder => catalogue::find(&documents, Kind::Folder, folder).await?,
    };
    let versions = match documents.versions(&entry.name).await {
        // A dashboard from a file may have a name that is invalid for a history. A damaged history must not hide the dashboard
        // either, since it provides only metadata.
        Err(error) if matches!(error.kind(), ErrorKind::Invalid | ErrorKind::Corrupt) => Vec::new(),
        versions => versions?,
    };
    let meta = meta(&entry, folder.as_ref(), &versions);
    drop(versions);
    let answer = rewrite(&documents, content, move |content| {
        let id = number_of(&uid).to_string();
        let version = entry.version.to_string();
        let known = [("id", &*id), ("uid", &Json::quote(&uid)), ("version", &version)];
        let dashboard = dashboard_of(content).edit(&["folder", "metadata"], &known);
        Json::NULL.edit(&[], &[("meta", &meta), ("dashboard", &dashboard)])
    });
    Ok(json_response(answer.await?))
}

/// The metadata of a dashboard, as JSON.
fn meta(entry: &Entry, folder: Option<&Entry>, versions: &[Version]) -> String {
    let summary = &entry.summary;
    let first = versions.last();
    let last = versions.first();
    let by = |version: Option<&Version>| version.map(|one| one.by.clone()).unwrap_or_default();
    let meta = json!({
        "type": "db",
        "isFolder": false,
        "slug": slug(&summary.title),
        "url": address(entry.uid(), &summary.title),
        "version": entry.version,
        "created": time(first.and_then(|one| one.saved_ms)),
        "createdBy": by(first),
        "updated": time(last.and_then(|one| one.saved_ms)),
        "updatedBy": by(last),
        "expires": NO_TIME,
        "folderId": if folder.is_some() { number_of(&summary.folder) } else { 0 },
        "folderUid": summary.folder,
        "folderTitle": folder.map_or("General", |folder| &folder.summary.title),
        "provisioned": entry.read_only,
        "canSave": !entry.read_only,
        "canEdit": !entry.read_only,
        "canDelete": !entry.read_only,
        "canAdmin": !entry.read_only,
        "canStar": false,
        "hasAcl": false,
    });
    meta.to_string()
}

/// Formats Unix milliseconds as Grafana does.
pub(crate) fn time(ms: Option<i64>) -> String {
    ms.map_or_else(|| NO_TIME.to_owned(), |ms| rfc3339(ms * 1_000_000))
}

/// Deletes a dashboard.
pub async fn delete(State(context): State<Context>, tenants: Tenants, Path(uid): Path<String>) -> HttpResult {
    let documents = context.dashboards_of(&tenants)?;
    let entry = catalogue::get_to_delete(&documents, Kind::Dashboard, &uid).await?;
    let title = entry.summary.title;
    documents.write(Kind::Dashboard, &entry.name, None, &Bytes::new(), author_of(&tenants, "")).await?;
    json(&json!({"id": number_of(&uid), "title": title, "message": format!("Dashboard {title} deleted")}))
}

fn version_json(uid: &str, one: &Version) -> Value {
    json!({
        "id": one.version,
        "dashboardId": number_of(uid),
        "uid": uid,
        "version": one.version,
        "parentVersion": one.version.saturating_sub(1),
        "created": time(one.saved_ms),
        "createdBy": one.by,
        "message": one.message,
    })
}

/// The parameter `name`; 0 without it.
fn whole_number(params: &Params, name: &str) -> HttpResult<usize> {
    match params.get(name) {
        "" => Ok(0),
        text => text
            .parse()
            .map_err(|_| HttpError::bad_request(format!("{name} is {text:?}; it must be a whole number"))),
    }
}

/// Lists the versions of a dashboard, newest first.
pub async fn versions(
    State(context): State<Context>,
    tenants: Tenants,
    Path(uid): Path<String>,
    params: Params,
) -> HttpResult {
    let start = whole_number(&params, "start")?.max(whole_number(&params, "continueToken")?);
    let end = match whole_number(&params, "limit")? {
        0 => usize::MAX,
        limit => start.saturating_add(limit),
    };
    let documents = context.dashboards_of(&tenants)?;
    let entry = catalogue::get(&documents, Kind::Dashboard, &uid).await?.0;
    let versions = documents.versions(&entry.name).await?;
    let token = if end < versions.len() { end.to_string() } else { String::new() };
    let described = versions.into_iter().take(end).skip(start).map(move |one| version_json(&uid, &one));
    let close = format!(r#"],"continueToken":"{token}"}}"#);
    list_reply(&context, &tenants, 0)?.json(r#"{"versions":["#, described, close).await
}

/// Returns a version with its dashboard as `data`.
pub async fn version(
    State(context): State<Context>,
    tenants: Tenants,
    Path((uid, number)): Path<(String, u64)>,
) -> HttpResult {
    let documents = context.dashboards_of(&tenants)?;
    let entry = catalogue::get(&documents, Kind::Dashboard, &uid).await?.0;
    let (found, content) = kept_version(&documents, &entry, Some(number)).await?;
    let answer = rewrite(&documents, content, move |content| {
        let known = [("uid", &*Json::quote(&uid)), ("version", &number.to_string())];
        let data = dashboard_of(content).edit(&["folder", "metadata"], &known);
        Json::of(version_json(&uid, &found).to_string().as_bytes()).edit(&[], &[("data", &data)])
    });
    Ok(json_response(answer.await?))
}

async fn kept_version(
    documents: &TenantDashboards,
    entry: &Entry,
    number: Option<u64>,
) -> HttpResult<(Version, Bytes)> {
    let found = documents.versions(&entry.name).await?.into_iter().find(|one| Some(one.version) == number);
    found.and_then(|one| one.content.clone().map(|content| (one, content))).ok_or_else(|| {
        let text = format!("the version {} of the dashboard {:?} is not kept", json!(number), entry.uid());
        HttpError::new(StatusCode::NOT_FOUND, text)
    })
}

/// Makes an earlier version the newest one.
pub async fn restore(
    State(context): State<Context>,
    tenants: Tenants,
    Path(uid): Path<String>,
    body: Bytes,
) -> HttpResult {
    let documents = context.dashboards_of(&tenants)?;
    let wanted = parse(&body, |body| body.get("version").number()).await?;
    let entry = catalogue::get(&documents, Kind::Dashboard, &uid).await?.0;
    let (Version { version: number, .. }, content) = kept_version(&documents, &entry, wanted).await?;
    // The folder decides who sees the dashboard, so it is not restored.
    let own_uid = uid.clone();
    let folder = entry.summary.folder.clone();
    let content = rewrite(&documents, content, move |old| {
        let dashboard = if is_object(old) { old } else { dashboard_of(old) };
        stored(dashboard, &own_uid, &folder, None)
    })
    .await?;
    let author = author_of(&tenants, &format!("Restored from version {number}"));
    let version =
        documents.write(Kind::Dashboard, &entry.name, Some(entry.version), &content, author).await?;
    let title = base::task::run_blocking(move || Summary::of(Json::of(&content)).title).await;
    json(&json!({
        "id": number_of(&uid),
        "uid": uid,
        "url": address(&uid, &title),
        "slug": slug(&title),
        "status": "success",
        "version": version,
    }))
}
