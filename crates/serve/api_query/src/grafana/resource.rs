//! The resource kinds of Grafana's Kubernetes-style API, and conversion between an API object and its stored document.

use super::catalogue::{dashboard_of, is_object};
use super::dashboards::time;
use super::folders;
use super::server::NAMESPACE;
use api_common::error::{HttpError, HttpResult};
use dashboards::{FOLDER_ANNOTATION, Json, Kind, Version};
use http::StatusCode;
use serde_json::json;

/// A resource kind, such as dashboards or folders.
pub struct Resource {
    pub kind: Kind,
    pub group: &'static str,
    /// Versions of the schema, the preferred one first.
    pub versions: &'static [&'static str],
    pub name: &'static str,
    pub plural: &'static str,
}

pub static RESOURCES: [Resource; 2] = [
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

/// The API version for Grafana's classic dashboard schema.
const CLASSIC: &str = "v1";

impl Resource {
    /// # Errors
    /// 404 for an unknown group or version.
    pub fn find(group: &str, version: &str) -> HttpResult<&'static Self> {
        let found = RESOURCES.iter().find(|one| one.group == group && one.versions.contains(&version));
        found.ok_or_else(|| {
            HttpError::new(StatusCode::NOT_FOUND, format!("there are no objects of {group}/{version}"))
        })
    }

    /// # Errors
    /// 404 for an unknown group, version or plural.
    pub fn of_path(group: &str, version: &str, plural: &str) -> HttpResult<&'static Self> {
        Self::find(group, version).and_then(|resource| {
            if resource.plural == plural {
                Ok(resource)
            } else {
                Err(HttpError::new(StatusCode::NOT_FOUND, format!("there are no objects called {plural:?}")))
            }
        })
    }

    pub fn group_version(&self, version: &str) -> String {
        format!("{}/{version}", self.group)
    }

    /// Converts the stored document `content` into an API object of the schema `version`.
    pub fn object(&self, content: Json<'_>, uid: &str, revision: u64, version: &str) -> String {
        let [metadata, api_version, spec, title, description, folder] =
            content.pick(["metadata", "apiVersion", "spec", "title", "description", "folder"]);
        let api_version = api_version.text();
        let mut stored = CLASSIC;
        let (spec, folder) = match self.kind {
            Kind::Folder => {
                let description = if description.is_text() { description.raw() } else { "\"\"" };
                (Json::NULL.edit(&[], &[("title", title.raw()), ("description", description)]), folder)
            }
            _ if is_object(content) => {
                stored = api_version.rsplit('/').next().unwrap_or_default();
                (spec.raw().to_owned(), Json::NULL)
            }
            _ => {
                let dashboard = dashboard_of(content);
                // The folder and the uid move to the metadata of the object.
                (dashboard.edit(&["folder", "uid", "metadata"], &[]), dashboard.get("folder"))
            }
        };
        let uid = Json::quote(uid);
        let generation = revision.to_string();
        let namespace = Json::quote(NAMESPACE);
        let resource_version = Json::quote(&generation);
        let mut known = vec![
            ("name", uid.as_str()),
            ("namespace", &namespace),
            ("uid", &uid),
            ("resourceVersion", &resource_version),
            ("generation", &generation),
        ];
        let annotations = (!folder.text().is_empty())
            .then(|| metadata.get("annotations").edit(&[], &[(FOLDER_ANNOTATION, folder.raw())]));
        known.extend(annotations.as_deref().map(|annotations| ("annotations", annotations)));
        // The old and the new schema are not converted into each other. This status makes clients request the stored version
        // instead.
        let status = (stored.starts_with("v2") != version.starts_with("v2")).then(|| {
            let error = format!("the dashboard is stored in {stored}");
            json!({"conversion": {"failed": true, "storedVersion": stored, "error": error}}).to_string()
        });
        self.envelope(version, &metadata.edit(&[], &known), &spec, status.as_deref())
    }

    /// Converts an API object into the document to store. [`SubmittedObject::check`] must have accepted the
    /// object.
    pub fn document(&self, object: Json<'_>, uid: &str, version: &str) -> String {
        let [metadata, spec] = object.pick(["metadata", "spec"]);
        let [annotations, labels] = metadata.pick(["annotations", "labels"]);
        let kept =
            [("name", &*Json::quote(uid)), ("annotations", annotations.raw()), ("labels", labels.raw())];
        let metadata = Json::NULL.edit(&[], &kept);
        if self.kind == Kind::Folder {
            let [title, description] = spec.pick(["title", "description"]);
            let more = [("description", description.raw()), ("metadata", &metadata)];
            return folders::content(uid, title, &annotations.get(FOLDER_ANNOTATION).text(), &more);
        }
        self.envelope(version, &metadata, spec.raw(), None)
    }

    fn envelope(&self, version: &str, metadata: &str, spec: &str, status: Option<&str>) -> String {
        let kind = Json::quote(self.name);
        let api_version = Json::quote(&self.group_version(version));
        let mut members = vec![
            ("kind", kind.as_str()),
            ("apiVersion", &api_version),
            ("metadata", metadata),
            ("spec", spec),
        ];
        members.extend(status.map(|status| ("status", status)));
        Json::NULL.edit(&[], &members)
    }
}

/// Annotation with the reason for a change.
const MESSAGE_ANNOTATION: &str = "grafana.app/message";

/// Annotates an object with the time, author and message of its version.
pub fn with_authorship(object: Json<'_>, version: &Version) -> String {
    let metadata = object.get("metadata");
    let saved = Json::quote(&time(version.saved_ms));
    let by = Json::quote(&version.by);
    let message = Json::quote(&version.message);
    let known = [
        ("grafana.app/updatedTimestamp", saved.as_str()),
        ("grafana.app/updatedBy", &by),
        (MESSAGE_ANNOTATION, &message),
    ];
    let annotations = metadata.get("annotations").edit(&[], &known);
    object.edit(&[], &[("metadata", &metadata.edit(&[], &[("annotations", &annotations)]))])
}

/// The fields of an object that are checked before it is written.
pub struct SubmittedObject {
    kind: String,
    pub name: String,
    pub title: String,
    pub folder: String,
    pub resource_version: String,
    pub message: String,
}

impl SubmittedObject {
    pub fn of(object: Json<'_>) -> Self {
        let [kind, metadata, spec] = object.pick(["kind", "metadata", "spec"]);
        let [name, annotations, resource_version] = metadata.pick(["name", "annotations", "resourceVersion"]);
        let [kind, name, title, folder, resource_version] =
            [kind, name, spec.get("title"), annotations.get(FOLDER_ANNOTATION), resource_version]
                .map(|value| value.text().into_owned());
        let message = annotations.get(MESSAGE_ANNOTATION).text().into_owned();
        Self { kind, name, title, folder, resource_version, message }
    }

    /// # Errors
    /// 400 for an object that is not of the kind of `resource`, or has no title.
    pub fn check(&self, resource: &Resource) -> HttpResult<()> {
        if self.kind != resource.name {
            return Err(HttpError::bad_request(format!(
                "the kind is {:?}, must be {:?}",
                self.kind, resource.name
            )));
        }
        if self.title.trim().is_empty() {
            return Err(HttpError::bad_request("spec.title must not be empty"));
        }
        Ok(())
    }
}
