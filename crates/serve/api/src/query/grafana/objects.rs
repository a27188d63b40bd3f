//! `/apis`: dashboards and folders as objects with metadata, like those of Kubernetes. `grafanactl` and newer resources of Terraform use
//! them. An object keeps the version of the schema in which it was written.

use super::catalogue::{
    self, Item, dashboard_of, free_uid, is_object, members, name_of, text, uid_of, valid_uid,
};
use super::server::NAMESPACE;
use super::{folders, json, read_json};
use crate::audit_middleware::author_of;
use crate::context::Context;
use crate::error::{HttpError, HttpResult};
use crate::params::Params;
use crate::query::envelope;
use crate::tenant::Tenants;
use auth::token::Token;
use axum::Extension;
use axum::body::Body;
use axum::extract::{Path, RawQuery, Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use dashboards::{Author, FOLDER_ANNOTATION, Kind, TenantDashboards};
use futures_util::{StreamExt as _, TryStreamExt as _};
use http::StatusCode;
use serde_json::{Map, Value, json};
use std::sync::Arc;

/// Objects that are read at a time for a list.
const READS_AT_ONCE: usize = 16;

/// A kind of objects.
struct Resource {
    kind: Kind,
    group: &'static str,
    /// Versions of the schema, the preferred one first.
    versions: &'static [&'static str],
    name: &'static str,
    plural: &'static str,
}

const RESOURCES: [Resource; 2] = [
    Resource {
        kind: Kind::Dashboard,
        group: "dashboard.grafana.app",
        versions: &["v1", "v1beta1", "v0alpha1", "v2", "v2beta1", "v2alpha1"],
        name: "Dashboard",
        plural: "dashboards",
    },
    Resource {
        kind: Kind::Folder,
        group: "folder.grafana.app",
        versions: &["v1", "v1beta1"],
        name: "Folder",
        plural: "folders",
    },
];

/// Version of the schema of dashboards in the older form.
const CLASSIC: &str = "v1";

/// Path of an object or a list: group, version, namespace, plural, and name.
type ListPath = Path<(String, String, String, String)>;
type ObjectPath = Path<(String, String, String, String, String)>;

impl Resource {
    /// # Errors
    /// 404 for an unknown group or version.
    fn find(group: &str, version: &str) -> HttpResult<&'static Self> {
        let found = RESOURCES.iter().find(|one| one.group == group && one.versions.contains(&version));
        found.ok_or_else(|| {
            HttpError::new(StatusCode::NOT_FOUND, format!("there are no objects of {group}/{version}"))
        })
    }

    /// # Errors
    /// 404 for an unknown group, version or plural.
    fn of_path(group: &str, version: &str, plural: &str) -> HttpResult<&'static Self> {
        Self::find(group, version).and_then(|resource| match resource.plural == plural {
            true => Ok(resource),
            false => {
                Err(HttpError::new(StatusCode::NOT_FOUND, format!("there are no objects called {plural:?}")))
            }
        })
    }

    fn group_version(&self, version: &str) -> String {
        format!("{}/{version}", self.group)
    }

    /// An item as an object in a version of the schema.
    fn object(&self, item: Item, version: &str) -> Value {
        let Item { uid, version: revision, mut content, .. } = item;
        let mut metadata = members(content.get_mut("metadata").map(Value::take).unwrap_or_default());
        let mut stored = CLASSIC.to_owned();
        let spec = match self.kind {
            Kind::Folder => {
                let folder = text(&content, "folder").to_owned();
                annotate(&mut metadata, &folder);
                json!({"title": content["title"], "description": text(&content, "description")})
            }
            _ if is_object(&content) => {
                let version = text(&content, "apiVersion").rsplit('/').next().unwrap_or_default();
                stored = version.to_owned();
                content["spec"].take()
            }
            _ => {
                let mut dashboard = dashboard_of(content);
                let folder = dashboard.remove("folder").unwrap_or_default();
                annotate(&mut metadata, folder.as_str().unwrap_or_default());
                // They are in the metadata.
                dashboard.remove("uid");
                dashboard.into()
            }
        };
        for (name, value) in [
            ("name", uid.as_str().into()),
            ("namespace", NAMESPACE.into()),
            ("uid", uid.as_str().into()),
            ("resourceVersion", revision.to_string().into()),
            ("generation", revision.into()),
        ] {
            metadata.insert(name.to_owned(), value);
        }
        let mut object = json!({
            "kind": self.name,
            "apiVersion": self.group_version(version),
            "metadata": metadata,
            "spec": spec,
        });
        // Dashboards of the old and the new schema differ. Clients ask again for the version that is stored.
        if stored.starts_with("v2") != version.starts_with("v2") {
            let error = format!("the dashboard is stored in {stored}");
            object["status"] =
                json!({"conversion": {"failed": true, "storedVersion": stored, "error": error}});
        }
        object
    }

    /// The document for an object.
    ///
    /// # Errors
    /// 400 for an object that is not of this kind, or has no title.
    fn document(&self, object: Value, uid: &str, version: &str) -> HttpResult<Value> {
        if text(&object, "kind") != self.name {
            let text = format!("the kind is {}, must be {:?}", object["kind"], self.name);
            return Err(HttpError::bad_request(text));
        }
        let title = text(&object["spec"], "title");
        if title.trim().is_empty() {
            return Err(HttpError::bad_request("spec.title must not be empty"));
        }
        let annotations = &object["metadata"]["annotations"];
        let metadata = json!({
            "name": uid,
            "annotations": annotations,
            "labels": object["metadata"]["labels"],
        });
        if self.kind == Kind::Folder {
            let mut folder = folders::content(uid, title, text(annotations, FOLDER_ANNOTATION))?;
            folder["description"] = object["spec"]["description"].clone();
            folder["metadata"] = metadata;
            return Ok(folder);
        }
        Ok(json!({
            "kind": self.name,
            "apiVersion": self.group_version(version),
            "metadata": metadata,
            "spec": object["spec"],
        }))
    }

    async fn write(
        &self,
        documents: &TenantDashboards,
        name: &str,
        expected: Option<u64>,
        document: &Value,
        author: Author,
    ) -> HttpResult<u64> {
        if self.kind == Kind::Folder {
            return folders::store(documents, name, expected, document, author).await;
        }
        catalogue::write(documents, self.kind, name, expected, document, author).await
    }
}

/// Names the folder of an object in its metadata.
fn annotate(metadata: &mut Map<String, Value>, folder: &str) {
    if !folder.is_empty() {
        let annotations = metadata.entry("annotations").or_insert_with(|| json!({}));
        if let Value::Object(annotations) = annotations {
            annotations.insert(FOLDER_ANNOTATION.to_owned(), folder.into());
        }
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

/// Like [`catalogue::find`], for a list.
async fn found(documents: &TenantDashboards, kind: Kind, uid: String) -> HttpResult<Option<Item>> {
    catalogue::find(documents, kind, &uid).await
}

/// Lists all objects of a kind.
pub async fn list(
    State(context): State<Context>,
    tenants: Tenants,
    Path((group, version, _namespace, plural)): ListPath,
    RawQuery(query): RawQuery,
) -> HttpResult {
    let resource = Resource::of_path(&group, &version, &plural)?;
    if matches!(Params::parse(&query.unwrap_or_default())?.get("watch"), "true" | "1") {
        return Err(HttpError::new(StatusCode::METHOD_NOT_ALLOWED, "objects cannot be watched; list them"));
    }
    let documents = context.dashboards_of(tenants.single()?)?;
    let entries = documents.list(resource.kind).await?;
    let newest = entries.iter().map(|entry| entry.version).max().unwrap_or_default();
    let uids: Vec<String> = entries.iter().map(|entry| uid_of(entry).to_owned()).collect();
    let items = futures_util::stream::iter(uids).map(|uid| found(&documents, resource.kind, uid));
    let items = items.buffered(READS_AT_ONCE);
    let items: Vec<Option<Item>> = items.try_collect().await?;
    let items = items.into_iter().flatten().map(|item| resource.object(item, &version));
    json(&json!({
        "kind": format!("{}List", resource.name),
        "apiVersion": resource.group_version(&version),
        "metadata": {"resourceVersion": newest.to_string()},
        "items": items.collect::<Value>(),
    }))
}

/// Returns an object.
pub async fn read(
    State(context): State<Context>,
    tenants: Tenants,
    Path((group, version, _namespace, plural, name)): ObjectPath,
) -> HttpResult {
    let resource = Resource::of_path(&group, &version, &plural)?;
    let item = catalogue::get(&context.dashboards_of(tenants.single()?)?, resource.kind, &name).await?;
    json(&resource.object(item, &version))
}

/// Whether a client only wants to know what would happen.
fn is_trial(query: Option<String>) -> HttpResult<bool> {
    Ok(!Params::parse(&query.unwrap_or_default())?.get("dryRun").is_empty())
}

/// Creates an object.
pub async fn create(
    State(context): State<Context>,
    tenants: Tenants,
    Path((group, version, _namespace, plural)): ListPath,
    RawQuery(query): RawQuery,
    token: Option<Extension<Arc<Token>>>,
    body: Body,
) -> HttpResult {
    let resource = Resource::of_path(&group, &version, &plural)?;
    let documents = context.dashboards_of(tenants.single()?)?;
    let body = read_json(body).await?;
    let uid = match text(&body["metadata"], "name") {
        "" => free_uid(&documents, resource.kind, text(&body["spec"], "title")).await?,
        uid => valid_uid(uid)?.to_owned(),
    };
    if catalogue::find(&documents, resource.kind, &uid).await?.is_some() {
        let text = format!("{} {uid:?} exists already", resource.plural);
        return Err(HttpError::new(StatusCode::CONFLICT, text));
    }
    let content = resource.document(body, &uid, &version)?;
    let name = name_of(&uid);
    let revision = match is_trial(query)? {
        true => 0,
        false => resource.write(&documents, &name, Some(0), &content, author_of(token, "")).await?,
    };
    let item = Item { name, uid, version: revision, content };
    Ok((StatusCode::CREATED, json(&resource.object(item, &version))?).into_response())
}

/// Replaces an object. Its `resourceVersion` must be the present one, if it names any.
pub async fn update(
    State(context): State<Context>,
    tenants: Tenants,
    Path((group, version, _namespace, plural, uid)): ObjectPath,
    RawQuery(query): RawQuery,
    token: Option<Extension<Arc<Token>>>,
    body: Body,
) -> HttpResult {
    let resource = Resource::of_path(&group, &version, &plural)?;
    let documents = context.dashboards_of(tenants.single()?)?;
    let body = read_json(body).await?;
    let present = catalogue::get(&documents, resource.kind, &uid).await?;
    let seen = text(&body["metadata"], "resourceVersion");
    if !seen.is_empty() && seen != present.version.to_string() {
        let text = format!("somebody else changed {} {uid:?}; read it again", resource.plural);
        return Err(HttpError::new(StatusCode::CONFLICT, text));
    }
    let content = resource.document(body, &uid, &version)?;
    let expected = Some(present.version);
    let revision = match is_trial(query)? {
        true => present.version,
        false => resource.write(&documents, &present.name, expected, &content, author_of(token, "")).await?,
    };
    json(&resource.object(Item { name: present.name, uid, version: revision, content }, &version))
}

/// Deletes an object; a folder with everything in it.
pub async fn delete(
    State(context): State<Context>,
    tenants: Tenants,
    Path((group, version, _namespace, plural, uid)): ObjectPath,
    RawQuery(query): RawQuery,
    token: Option<Extension<Arc<Token>>>,
) -> HttpResult {
    let resource = Resource::of_path(&group, &version, &plural)?;
    let documents = context.dashboards_of(tenants.single()?)?;
    let item = catalogue::get(&documents, resource.kind, &uid).await?;
    let author = author_of(token, "");
    if !is_trial(query)? {
        if resource.kind == Kind::Folder {
            folders::remove(&documents, &uid, &author).await?;
        } else {
            documents.write(resource.kind, &item.name, None, &bytes::Bytes::new(), author).await?;
        }
    }
    let details = json!({"name": uid, "group": resource.group, "kind": resource.plural});
    json(&json!({"kind": "Status", "apiVersion": "v1", "status": "Success", "details": details}))
}

/// Middleware that writes errors as clients of Kubernetes read them.
pub async fn errors_as_status(request: Request, next: Next) -> Response {
    envelope::errors(request, next, |status, text| {
        // Somebody else was faster.
        let code = if status == StatusCode::PRECONDITION_FAILED { StatusCode::CONFLICT } else { status };
        let reason = match code.as_u16() {
            400 => "BadRequest",
            401 => "Unauthorized",
            403 => "Forbidden",
            404 => "NotFound",
            405 => "MethodNotAllowed",
            409 if text.ends_with("exists already") => "AlreadyExists",
            409 => "Conflict",
            413 => "RequestEntityTooLarge",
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
