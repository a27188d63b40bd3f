//! The receiver `k8s_objects`, which turns objects and their changes into log records.

use crate::election::Election;
use crate::json::{items, text};
use crate::metrics::{pair, put_scope};
use crate::settings::{ApiAccess, Filter, Pattern, Schedule, choice, choices, duration};
use crate::{Output, REQUEST_BYTES, Receiver, SCOPE_PREFIX};
use base::{Error, Result};
use config::keys::Keys;
use futures_util::FutureExt as _;
use futures_util::future::join_all;
use kubernetes::{Change, KubernetesApi, ObjectQuery};
use model::{BoxFuture, Signal};
use otel_operators::{LogRecord, from_json, put_attributes};
use serde_json::{Value, json};
use std::time::Duration;
use wire::protobuf::put_message;

const DEFAULT_INTERVAL: Duration = Duration::from_secs(3600);
/// Shortest time between two watches of the same objects.
const WATCH_PAUSE: Duration = Duration::from_secs(1);
const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// Pause before a kind that the cluster lacks is looked up again.
const LOOKUP_PAUSE: Duration = Duration::from_secs(60);
/// The version of the core API, which has no group and is served under `/api`.
const CORE_VERSION: &str = "v1";

// Field numbers in the protobuf messages of OTLP, each named after its message and its field.
const REQUEST_RESOURCE_LOGS: u32 = 1;
const RESOURCE_LOGS_RESOURCE: u32 = 1;
const RESOURCE_LOGS_SCOPE_LOGS: u32 = 2;
const RESOURCE_ATTRIBUTES: u32 = 1;
const SCOPE_LOGS_LOG_RECORDS: u32 = 2;

/// Pulls or watches objects of any kind.
pub struct ObjectsReceiver {
    access: ApiAccess,
    election: Option<Election>,
    selections: Vec<Selection>,
    is_silent: bool,
    has_initial_state: bool,
    stores_versions: bool,
}

/// An entry of `objects`.
struct Selection {
    /// Its `api_version` is looked up when the receiver runs.
    query: ObjectQuery,
    group: String,
    namespaces: Filter,
    /// `None` in the mode `watch`.
    schedule: Option<Schedule>,
    first_version: Option<String>,
    excluded_types: Vec<&'static str>,
}

impl ObjectsReceiver {
    /// Takes the settings, and notes their errors in `keys`.
    pub fn new(keys: &Keys) -> Self {
        let interval =
            duration(keys, "interval").filter(|interval| !interval.is_zero()).unwrap_or(DEFAULT_INTERVAL);
        let selections: Vec<_> =
            keys.items("objects").iter().map(|keys| Selection::read(keys, interval)).collect();
        if selections.is_empty() {
            keys.refuse("objects", "name at least one kind of object");
        }
        keys.allow(&[("cache_sync_timeout", "the agent keeps no cache of these objects")]);
        Self {
            access: ApiAccess::read(keys),
            election: Election::read(keys),
            selections,
            is_silent: choice(keys, "error_mode", &["propagate", "ignore", "silent"]) == "silent",
            has_initial_state: keys.flag("include_initial_state").unwrap_or(false),
            stores_versions: keys.text("storage").is_some(),
        }
    }

    async fn follow(&self, selection: &Selection, api: &KubernetesApi, output: &dyn Output) {
        let query = loop {
            match selection.look_up(api).await {
                Ok(Some(query)) => break query,
                Ok(None) => {
                    if !self.is_silent {
                        output.report(&format!(
                            "the cluster has no resource {:?}; check its name and group with \
                             `kubectl api-resources`",
                            selection.query.plural
                        ));
                    }
                    tokio::time::sleep(LOOKUP_PAUSE).await;
                }
                Err(error) => {
                    output.report(&error.to_string());
                    tokio::time::sleep(RETRY_PAUSE).await;
                }
            }
        };
        join_all(
            query
                .urls("")
                .into_iter()
                .map(|path| ObjectReader { receiver: self, selection, api, output, path }.run()),
        )
        .await;
    }
}

impl Receiver for ObjectsReceiver {
    fn collect<'a>(&'a self, output: &'a dyn Output) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let api = self.access.connect()?;
            join_all(self.selections.iter().map(|selection| self.follow(selection, &api, output))).await;
            Ok(())
        })
    }

    fn election(&self) -> Option<&Election> {
        self.election.as_ref()
    }
}

impl Selection {
    fn read(keys: &Keys, default_interval: Duration) -> Self {
        let [plural, group, label_selector, field_selector, version] =
            ["name", "group", "label_selector", "field_selector", "resource_version"]
                .map(|key| keys.text(key).unwrap_or_default());
        if plural.is_empty() {
            keys.refuse("name", "name a resource, such as pods");
        }
        let schedule = (choice(keys, "mode", &["pull", "watch"]) == "pull").then(|| Schedule {
            delay: duration(keys, "initial_delay").unwrap_or_default(),
            interval: duration(keys, "interval")
                .filter(|interval| !interval.is_zero())
                .unwrap_or(default_interval),
        });
        keys.allow(&[("interval", "it only applies to the mode pull")]);
        let excluded_types =
            choices(keys, "exclude_watch_type", &["ADDED", "MODIFIED", "DELETED", "BOOKMARK", "ERROR"]);
        let first_version = Some(version).filter(|version| !matches!(version.as_str(), "" | "0"));
        if schedule.is_some() && (first_version.is_some() || !excluded_types.is_empty()) {
            keys.refuse("mode", "exclude_watch_type and resource_version need the mode watch");
        }
        let query = ObjectQuery {
            api_version: String::new(),
            plural,
            namespaces: keys.texts("namespaces"),
            label_selector,
            field_selector,
        };
        let namespaces = Filter { include: Vec::new(), exclude: Pattern::list(keys, "exclude_namespaces") };
        Self { query, group, namespaces, schedule, first_version, excluded_types }
    }

    /// Finds the version of the API that serves the resource.
    async fn look_up(&self, api: &KubernetesApi) -> Result<Option<ObjectQuery>> {
        let groups = api.read("/apis").await?;
        let mut failure = None;
        for version in self.candidate_versions(&groups) {
            match self.is_served_by(api, version).await {
                Ok(true) => {
                    return Ok(Some(ObjectQuery { api_version: version.to_owned(), ..self.query.clone() }));
                }
                Ok(false) => {}
                Err(error) if version == CORE_VERSION || self.is_in_group(version) => return Err(error),
                // An aggregated API that is down must not hide the others.
                Err(error) => failure = Some(error),
            }
        }
        failure.map_or(Ok(None), Err)
    }

    /// Returns the API versions to try: those of the named group first, and otherwise in the server's order
    /// of preference. As in the Collector, other groups count if the named one lacks the resource, so that
    /// `group: core` works.
    fn candidate_versions<'a>(&self, groups: &'a Value) -> Vec<&'a str> {
        let mut versions = vec![CORE_VERSION];
        for group in items(&groups["groups"]) {
            versions.extend(items(&group["versions"]).iter().map(|version| text(&version["groupVersion"])));
        }
        versions.sort_by_key(|version| !self.is_in_group(version));
        versions
    }

    /// Whether an API version such as `apps/v1` belongs to the group that the settings name.
    fn is_in_group(&self, version: &str) -> bool {
        version.split('/').next() == Some(self.group.as_str())
    }

    /// Asks the server whether the API `version` has the resource.
    async fn is_served_by(&self, api: &KubernetesApi, version: &str) -> Result<bool> {
        let root = if version == CORE_VERSION { "api" } else { "apis" };
        let path = format!("/{root}/{version}");
        let list = api.read(&path).await?;
        Ok(items(&list["resources"]).iter().any(|found| found["name"] == self.query.plural))
    }
}

/// Pulls or watches the objects of a selection in one namespace, or in all.
struct ObjectReader<'a> {
    receiver: &'a ObjectsReceiver,
    selection: &'a Selection,
    api: &'a KubernetesApi,
    output: &'a dyn Output,
    path: String,
}

impl ObjectReader<'_> {
    async fn run(self) {
        let report = |error: Error| self.output.report(&format!("{}: {error}", self.path));
        if let Some(schedule) = &self.selection.schedule {
            let mut ticks = schedule.ticks();
            loop {
                ticks.tick().await;
                self.pull(None).await.map(drop).unwrap_or_else(report);
            }
        }
        let stored = self.output.position(&self.path).filter(|_| self.receiver.stores_versions);
        let mut version = stored.or_else(|| self.selection.first_version.clone());
        loop {
            let pause = tokio::time::sleep(WATCH_PAUSE);
            if let Err(error) = self.watch(&mut version).await {
                report(error);
                tokio::time::sleep(kubernetes::jittered(RETRY_PAUSE)).await;
            }
            pause.await;
        }
    }

    /// Lists and sends all objects, and returns the resource version of the list. With `change`, each object
    /// is sent as a watch event of that type.
    async fn pull(&self, change: Option<&str>) -> Result<String> {
        let mut pages = self.api.pages(&self.path);
        let mut body = Vec::new();
        while let Some(object) = pages.next_object().await? {
            self.encode(change, &object, &mut body);
            if body.len() >= REQUEST_BYTES {
                self.emit(std::mem::take(&mut body)).await?;
            }
        }
        self.emit(body).await?;
        Ok(pages.version().to_owned())
    }

    /// Sends the changes of one watch. `version` only advances past changes that are stored.
    async fn watch(&self, version: &mut Option<String>) -> Result<()> {
        let mut latest = match version.clone() {
            Some(version) => version,
            None if self.receiver.has_initial_state => self.pull(Some("ADDED")).await?,
            None => self.api.list_version(&self.path).await?,
        };
        *version = Some(latest.clone());
        let mut changes = self.api.changes(&self.path, &latest).await?;
        let mut body = Vec::new();
        loop {
            // Changes that have already arrived are batched into one write to disk. The batch is stored when
            // it is full, or when no further change is ready.
            let ready = changes.next_change().now_or_never();
            if body.len() >= REQUEST_BYTES || !matches!(ready, Some(Ok(Change::Object(..)))) {
                self.emit(std::mem::take(&mut body)).await?;
                *version = Some(latest.clone());
                if self.receiver.stores_versions {
                    self.output.store_position(&self.path, latest.clone()).await;
                }
            }
            let change = if let Some(change) = ready { change } else { changes.next_change().await };
            match change? {
                Change::Object(kind, object) => {
                    latest = text(&object["metadata"]["resourceVersion"]).to_owned();
                    self.encode(Some(&kind), &object, &mut body);
                }
                Change::End => return Ok(()),
                Change::Expired => {
                    *version = None;
                    self.output.report(&format!(
                        "{}: the API server no longer has the changes after version {latest}; \
                         continuing from now",
                        self.path
                    ));
                    return Ok(());
                }
            }
        }
    }

    async fn emit(&self, body: Vec<u8>) -> Result<()> {
        if body.is_empty() { Ok(()) } else { self.output.emit(Signal::Line, body).await }
    }

    /// Appends a `ResourceLogs` with one record, unless the settings exclude it.
    fn encode(&self, change: Option<&str>, object: &Value, out: &mut Vec<u8>) {
        let namespace = object["metadata"]["namespace"].as_str();
        if change.is_some_and(|kind| kind == "BOOKMARK" || self.selection.excluded_types.contains(&kind))
            || namespace.is_some_and(|name| !self.selection.namespaces.accepts(name))
        {
            return;
        }
        let mut attributes = vec![pair("k8s.resource.name", &self.selection.query.plural)];
        if change.is_some() {
            attributes
                .extend([pair("event.domain", "k8s"), pair("event.name", text(&object["metadata"]["name"]))]);
        }
        let body = change
            .map_or_else(|| from_json(object), |kind| from_json(&json!({"type": kind, "object": object})));
        let record =
            LogRecord { body, attributes, observed_ns: self.output.now_ns(), ..LogRecord::default() };
        put_message(out, REQUEST_RESOURCE_LOGS, |out| {
            put_message(out, RESOURCE_LOGS_RESOURCE, |out| {
                let attribute = namespace.map(|name| pair("k8s.namespace.name", name));
                put_attributes(out, RESOURCE_ATTRIBUTES, attribute.as_slice());
            });
            put_message(out, RESOURCE_LOGS_SCOPE_LOGS, |out| {
                put_scope(out, &format!("{SCOPE_PREFIX}k8sobjectsreceiver"));
                put_message(out, SCOPE_LOGS_LOG_RECORDS, |out| record.encode(out));
            });
        });
    }
}

#[cfg(test)]
mod tests;
