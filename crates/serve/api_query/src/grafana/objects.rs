//! `/apis`: dashboards and folders as objects with metadata, like those of Kubernetes. `gcx` and newer resources of Terraform use
//! them. An object keeps the version of the schema in which it was written.

use super::catalogue::{self, choose_uid, valid_uid};
use super::resource::{RESOURCES, Resource, SubmittedObject, with_authorship};
use super::selector::Selector;
use super::{folders, json, parse, rewrite};
use crate::envelope;
use crate::trefoil::documents::{JSON, list_reply};
use api_common::context::Context;
use api_common::dashboard_access::author_of;
use api_common::error::{HttpError, HttpResult};
use api_common::missing_data::MissingData;
use api_common::params::Params;
use api_common::response::json_response;
use api_common::tenant::Tenants;
use api_common::unanswered::Delivery;
use axum::Extension;
use axum::extract::{Path, RawQuery, Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use dashboards::{Author, Entry, Kind, TenantDashboards, Version, name_of, reads_at_once};
use futures_util::future::ready;
use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use http::StatusCode;
use serde_json::{Value, json};
use std::sync::Arc;

/// Path parameters of a list: group, version, namespace and plural. `ObjectPath` adds the object's name.
type ListPath = Path<(String, String, String, String)>;
type ObjectPath = Path<(String, String, String, String, String)>;

/// The objects of one kind and tenant, in one version of the schema.
#[derive(Clone)]
struct Objects {
    documents: TenantDashboards,
    resource: &'static Resource,
    version: String,
}

impl Objects {
    fn new(
        context: &Context,
        tenants: &Tenants,
        group: &str,
        version: String,
        plural: &str,
    ) -> HttpResult<Self> {
        let resource = Resource::of_path(group, &version, plural)?;
        Ok(Self { documents: context.dashboards_of(tenants)?, resource, version })
    }

    /// Converts the stored document `content` into an API object.
    async fn render(&self, content: Bytes, uid: &str, revision: u64) -> base::Result<Bytes> {
        let resource = self.resource;
        let uid = uid.to_owned();
        let version = self.version.clone();
        rewrite(&self.documents, content, move |content| resource.object(content, &uid, revision, &version))
            .await
    }

    /// Like `render`, but returns `None` if the document's labels do not match `selector`.
    async fn render_selected(
        &self,
        content: Bytes,
        uid: &str,
        revision: u64,
        selector: Arc<Selector>,
    ) -> base::Result<Option<Bytes>> {
        let resource = self.resource;
        let uid = uid.to_owned();
        let version = self.version.clone();
        let object = rewrite(&self.documents, content, move |content| {
            if selector.matches_labels(content) {
                resource.object(content, &uid, revision, &version)
            } else {
                String::new()
            }
        });
        Ok(Some(object.await?).filter(|object| !object.is_empty()))
    }

    /// The object for an entry of a list; `None` if it is not selected, or was deleted since.
    async fn listed(self, entry: Arc<Entry>, selector: Arc<Selector>) -> base::Result<Option<Bytes>> {
        let Some(document) = self.documents.read_listed(self.resource.kind, &entry).await? else {
            return Ok(None);
        };
        self.render_selected(document.content, entry.uid(), document.version, selector).await
    }

    /// The versions of an object, newest first. Folders and provisioned dashboards have only the present one.
    async fn history(&self, entry: &Entry) -> base::Result<Vec<Version>> {
        let mut versions = Vec::new();
        if self.resource.kind == Kind::Dashboard && !entry.read_only {
            versions = self.documents.versions(&entry.name).await?;
        }
        if versions.is_empty() {
            let present = self.documents.read_listed(self.resource.kind, entry).await?;
            versions.extend(present.map(|one| Version {
                version: one.version,
                content: Some(one.content),
                ..Version::default()
            }));
        }
        Ok(versions)
    }

    /// The object for a version; `None` if it is not selected, or is a deletion.
    async fn listed_version(
        self,
        entry: Arc<Entry>,
        mut version: Version,
        selector: Arc<Selector>,
    ) -> base::Result<Option<Bytes>> {
        let Some(content) = version.content.take() else { return Ok(None) };
        let Some(object) = self.render_selected(content, entry.uid(), version.version, selector).await?
        else {
            return Ok(None);
        };
        rewrite(&self.documents, object, move |object| with_authorship(object, &version)).await.map(Some)
    }

    /// Writes `body`, replacing `present`, and responds with the object. A dry run has no `author` and writes nothing.
    async fn write(
        &self,
        uid: &str,
        present: Option<Entry>,
        (body, submitted): (Bytes, SubmittedObject),
        author: Option<Author>,
    ) -> HttpResult {
        let resource = self.resource;
        let own_uid = uid.to_owned();
        let version = self.version.clone();
        submitted.check(resource)?;
        let content =
            rewrite(&self.documents, body, move |body| resource.document(body, &own_uid, &version)).await?;
        let (name, mut revision) =
            present.map_or_else(|| (name_of(uid), 0), |entry| (entry.name, entry.version));
        if let Some(author) = author {
            if resource.kind == Kind::Folder {
                folders::check_parent(&self.documents, uid, &submitted.folder).await?;
            }
            revision = self.documents.write(resource.kind, &name, Some(revision), &content, author).await?;
        }
        Ok(json_response(self.render(content, uid, revision).await?))
    }
}

/// `/apis`: the groups of objects.
pub async fn groups() -> HttpResult {
    let groups = RESOURCES.iter().map(|resource| {
        let version =
            |version: &&str| json!({"groupVersion": resource.group_version(version), "version": version});
        json!({
            "name": resource.group,
            "versions": resource.versions.iter().map(version).collect::<Value>(),
            "preferredVersion": version(&resource.versions[0]),
        })
    });
    json(&json!({"kind": "APIGroupList", "apiVersion": "v1", "groups": groups.collect::<Value>()}))
}

/// `/apis/{group}/{version}`: the objects of a group.
pub async fn resources(Path((group, version)): Path<(String, String)>) -> HttpResult {
    let resource = Resource::find(&group, &version)?;
    json(&json!({
        "kind": "APIResourceList",
        "apiVersion": "v1",
        "groupVersion": resource.group_version(&version),
        "resources": [{
            "name": resource.plural,
            "singularName": resource.name.to_lowercase(),
            "namespaced": true,
            "kind": resource.name,
            "verbs": ["create", "delete", "get", "list", "update"],
        }],
    }))
}

/// Lists the selected objects of a kind. They are read from the bucket while the client reads the answer.
pub async fn list(
    State(context): State<Context>,
    tenants: Tenants,
    missing: MissingData,
    Path((group, version, _namespace, plural)): ListPath,
    RawQuery(query): RawQuery,
) -> HttpResult {
    let objects = Objects::new(&context, &tenants, &group, version, &plural)?;
    let objects = Objects { documents: context.dashboards_reporting_to(&tenants, &missing)?, ..objects };
    let params = Params::parse(&query.unwrap_or_default())?;
    if matches!(params.get("watch"), "true" | "1") {
        return Err(HttpError::new(StatusCode::METHOD_NOT_ALLOWED, "objects cannot be watched; list them"));
    }
    let selector = Arc::new(Selector::parse(&params)?);
    let mut entries = objects.documents.list(objects.resource.kind).await?;
    missing.tell_in_header();
    entries.retain(|entry| selector.matches_fields(entry));
    let reply = list_reply(&context, &tenants, entries.len())?;
    let open = format!(
        r#"{{"kind":"{}List","apiVersion":"{}","metadata":{{"resourceVersion":"{}"}},"items":["#,
        objects.resource.name,
        objects.resource.group_version(&objects.version),
        entries.iter().map(|entry| entry.version).max().unwrap_or_default(),
    );
    let at_once = reads_at_once(entries.iter().map(|entry| entry.bytes));
    let items = match entries.first().filter(|_| selector.is_history).cloned() {
        Some(entry) => {
            let versions = objects.history(&entry).await?;
            let limit = params.get("limit").parse().ok().filter(|limit| *limit > 0).unwrap_or(usize::MAX);
            let render =
                move |version| objects.clone().listed_version(entry.clone(), version, selector.clone());
            stream::iter(versions).take(limit).then(render).boxed()
        }
        None => {
            let render = move |entry| objects.clone().listed(entry, selector.clone());
            stream::iter(entries).map(render).buffered(at_once).boxed()
        }
    };
    let mut separator = "";
    let items = items.try_filter_map(|item| ready(Ok(item))).map_ok(move |item| {
        stream::iter([Bytes::from(std::mem::replace(&mut separator, ",")), item].map(Ok))
    });
    let text = |text: String| stream::iter([Ok(Bytes::from(text))]);
    reply.pieces(JSON, text(open).chain(items.try_flatten()).chain(text("]}".to_owned())).boxed()).await
}

/// Returns an object.
pub async fn read(
    State(context): State<Context>,
    tenants: Tenants,
    Path((group, version, _namespace, plural, uid)): ObjectPath,
) -> HttpResult {
    let objects = Objects::new(&context, &tenants, &group, version, &plural)?;
    let (entry, content) = catalogue::get(&objects.documents, objects.resource.kind, &uid).await?;
    Ok(json_response(objects.render(content, &uid, entry.version).await?))
}

/// Whether the request is a dry run.
fn is_trial(query: Option<String>) -> HttpResult<bool> {
    Ok(!Params::parse(&query.unwrap_or_default())?.get("dryRun").is_empty())
}

/// Marks the response to a request that creates an existing object. Clients treat it differently from other conflicts.
#[derive(Clone, Copy)]
struct AlreadyExists;

/// Creates an object.
pub async fn create(
    State(context): State<Context>,
    tenants: Tenants,
    Extension(delivery): Extension<Delivery>,
    Path((group, version, _namespace, plural)): ListPath,
    RawQuery(query): RawQuery,
    body: Bytes,
) -> HttpResult {
    let objects = Objects::new(&context, &tenants, &group, version, &plural)?;
    let documents = &objects.documents;
    let resource = objects.resource;
    let submitted = parse(&body, SubmittedObject::of).await?;
    let author = (!is_trial(query)?).then(|| author_of(&tenants, &submitted.message));
    let chosen = match submitted.name.as_str() {
        "" => {
            Some(choose_uid(&context, (&tenants, &delivery), (resource.kind, &submitted.title), &body).await?)
        }
        _ => None,
    };
    let uid = valid_uid(chosen.as_deref().unwrap_or(&submitted.name))?.to_owned();
    let object = match documents.find(resource.kind, &uid).await? {
        Some((created, content)) if chosen.is_some() => {
            json_response(objects.render(content, &uid, created.version).await?)
        }
        Some(_) => {
            let text = format!("{} {uid:?} exists already", resource.plural);
            return Ok((Extension(AlreadyExists), HttpError::new(StatusCode::CONFLICT, text)).into_response());
        }
        None => objects.write(&uid, None, (body, submitted), author).await?,
    };
    Ok((StatusCode::CREATED, object).into_response())
}

/// Replaces an object. Its `resourceVersion` must be the present one, if it names any.
pub async fn update(
    State(context): State<Context>,
    tenants: Tenants,
    Path((group, version, _namespace, plural, uid)): ObjectPath,
    RawQuery(query): RawQuery,
    body: Bytes,
) -> HttpResult {
    let objects = Objects::new(&context, &tenants, &group, version, &plural)?;
    let submitted = parse(&body, SubmittedObject::of).await?;
    let present = catalogue::get(&objects.documents, objects.resource.kind, &uid).await?.0;
    let seen = &submitted.resource_version;
    if !seen.is_empty() && *seen != present.version.to_string() {
        let text = format!("somebody else changed {} {uid:?}; read it again", objects.resource.plural);
        return Err(HttpError::new(StatusCode::CONFLICT, text));
    }
    let author = (!is_trial(query)?).then(|| author_of(&tenants, &submitted.message));
    objects.write(&uid, Some(present), (body, submitted), author).await
}

/// Deletes an object; a folder with everything in it.
pub async fn delete(
    State(context): State<Context>,
    tenants: Tenants,
    Path((group, version, _namespace, plural, uid)): ObjectPath,
    RawQuery(query): RawQuery,
    body: Bytes,
) -> HttpResult {
    let resource = Resource::of_path(&group, &version, &plural)?;
    let documents = context.dashboards_of(&tenants)?;
    let entry = catalogue::get_to_delete(&documents, resource.kind, &uid).await?;
    let author = author_of(&tenants, "");
    // Clients of Kubernetes may also send their options as the body.
    let options: Value = serde_json::from_slice(&body).unwrap_or_default();
    if !is_trial(query)? && options["dryRun"].as_array().is_none_or(Vec::is_empty) {
        if resource.kind == Kind::Folder {
            folders::remove(&documents, &uid, &author).await?;
        } else {
            documents.write(resource.kind, &entry.name, None, &Bytes::new(), author).await?;
        }
    }
    let details = json!({"name": uid, "group": resource.group, "kind": resource.plural});
    json(&json!({"kind": "Status", "apiVersion": "v1", "status": "Success", "details": details}))
}

/// Middleware that writes errors as clients of Kubernetes read them.
pub async fn errors_as_status(request: Request, next: Next) -> Response {
    let response = next.run(request).await;
    let already_exists = response.extensions().get::<AlreadyExists>().is_some();
    envelope::wrap_error(response, move |status, text| {
        // A failed precondition means that a concurrent write won.
        let code = if status == StatusCode::PRECONDITION_FAILED { StatusCode::CONFLICT } else { status };
        let reason = match code.as_u16() {
            400 => "BadRequest",
            401 => "Unauthorized",
            403 => "Forbidden",
            404 => "NotFound",
            405 => "MethodNotAllowed",
            409 if already_exists => "AlreadyExists",
            409 => "Conflict",
            413 => "RequestEntityTooLarge",
            429 => "TooManyRequests",
            503 => "ServiceUnavailable",
            _ => "InternalError",
        };
        let status = json!({
            "kind": "Status",
            "apiVersion": "v1",
            "metadata": {},
            "status": "Failure",
            "message": text,
            "reason": reason,
            "code": code.as_u16(),
        });
        (code, status.to_string().into_bytes())
    })
    .await
}
