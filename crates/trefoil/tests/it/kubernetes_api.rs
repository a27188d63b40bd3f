//! An API server of Kubernetes for tests: the real one in `TREFOIL_TEST_KUBECONFIG`, or a stand-in with its habits. Lists come in pages,
//! watches get bookmarks and end, old versions are gone, writes of an old version conflict, and kinds of the operator exist only with their
//! definition.

use axum::body::{Body, Bytes};
use axum::extract::{Query, State};
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use config::discovery::KubernetesDiscoveryConfig;
use kubernetes::KubernetesApi;
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

/// Objects in a page. The real server may send fewer than are asked for, too.
const PAGE_OBJECTS: usize = 2;
/// Looks of a watch for changes, after which it ends.
const WATCH_ROUNDS: usize = 20;
/// Namespace in which everything is forbidden.
pub const FORBIDDEN: &str = "forbidden";
const DEFINITIONS: &str = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";

type Parameters = BTreeMap<String, String>;
/// Plural of the kind, namespace and name.
type Key = (String, String, String);

#[derive(Default)]
struct Storage {
    objects: BTreeMap<Key, Value>,
    /// Each change, with the object before and after it. Its version is its number, from 1 on.
    changes: Vec<(Key, Option<Value>, Option<Value>)>,
    /// Watches cannot begin before this version.
    compacted: usize,
    token: String,
}

impl Storage {
    fn set(&mut self, key: Key, mut object: Option<Value>) -> Value {
        if let Some(object) = &mut object {
            object["metadata"]["resourceVersion"] = (self.changes.len() + 1).to_string().into();
            object["metadata"]["namespace"] = key.1.clone().into();
        }
        let old = match object.clone() {
            Some(object) => self.objects.insert(key.clone(), object),
            None => self.objects.remove(&key),
        };
        self.changes.push((key, old, object.clone()));
        object.unwrap_or_else(|| json!({"kind": "Status"}))
    }
}

/// Whether a list of `wanted` with these parameters has an object.
fn is_listed(wanted: &Key, parameters: &Parameters, key: &Key, object: &Value) -> bool {
    let labels = &object["metadata"]["labels"];
    let has = |part: &str| {
        part.split_once('=').map_or(!labels[part].is_null(), |(name, value)| labels[name] == value)
    };
    key.0 == wanted.0
        && (wanted.1.is_empty() || key.1 == wanted.1)
        && parameters.get("labelSelector").is_none_or(|selector| selector.split(',').all(has))
        && parameters
            .get("fieldSelector")
            .is_none_or(|selector| *selector == format!("metadata.name={}", key.2))
}

fn key_of(path: &str) -> Key {
    let parts: Vec<&str> = path.split('/').skip(if path.starts_with("/apis/") { 4 } else { 3 }).collect();
    let (namespace, rest) = match parts.as_slice() {
        ["namespaces", namespace, rest @ ..] if !rest.is_empty() => (*namespace, rest),
        rest => ("", rest),
    };
    (rest[0].to_owned(), namespace.to_owned(), rest.get(1).copied().unwrap_or_default().to_owned())
}

async fn answer(
    State(shared): State<Arc<Mutex<Storage>>>,
    (method, uri, headers): (Method, Uri, HeaderMap),
    Query(parameters): Query<Parameters>,
    body: Bytes,
) -> Response {
    let mut key = key_of(uri.path());
    let mut storage = shared.lock();
    let definition =
        ("customresourcedefinitions".to_owned(), String::new(), format!("{}.monitoring.coreos.com", key.0));
    if headers.get("authorization").is_none_or(|header| *header != format!("Bearer {}", storage.token)) {
        return StatusCode::UNAUTHORIZED.into_response();
    } else if key.1 == FORBIDDEN {
        return StatusCode::FORBIDDEN.into_response();
    } else if uri.path().contains("monitoring.coreos.com/") && !storage.objects.contains_key(&definition) {
        return StatusCode::NOT_FOUND.into_response();
    } else if parameters.contains_key("watch") {
        return watch(shared.clone(), key, parameters);
    } else if key.0 == "serviceaccounts" && uri.path().ends_with("/token") {
        let answer = json!({"status": {"token": format!("token-of-{}", key.2)}});
        return (StatusCode::CREATED, axum::Json(answer)).into_response();
    }
    let new: Value = serde_json::from_slice(&body).unwrap_or_default();
    if method == Method::POST {
        new["metadata"]["name"].as_str().unwrap().clone_into(&mut key.2);
    }
    let version = |object: &Value| object["metadata"]["resourceVersion"].clone();
    let object = match (method.as_str(), storage.objects.get(&key).cloned()) {
        ("GET", _) if key.2.is_empty() => page(&storage, &key, &parameters),
        ("POST", None) => {
            return (StatusCode::CREATED, axum::Json(storage.set(key, Some(new)))).into_response();
        }
        (_, None) => return StatusCode::NOT_FOUND.into_response(),
        ("GET", Some(old)) => old,
        ("DELETE", Some(_)) => storage.set(key, None),
        ("PUT", Some(old)) if version(&old) == version(&new) => storage.set(key, Some(new)),
        ("PATCH", Some(mut old)) => {
            merge(&mut old, new);
            storage.set(key, Some(old))
        }
        _ => return StatusCode::CONFLICT.into_response(),
    };
    axum::Json(object).into_response()
}

fn merge(old: &mut Value, new: Value) {
    match new {
        Value::Object(fields) => fields.into_iter().for_each(|(name, value)| merge(&mut old[name], value)),
        other => *old = other,
    }
}

/// A page of the objects as they were at the first one.
fn page(storage: &Storage, wanted: &Key, parameters: &Parameters) -> Value {
    let token = parameters.get("continue").and_then(|token| token.split_once('-'));
    let (version, first) =
        token.map_or((storage.changes.len(), 0), |(a, b)| (a.parse().unwrap(), b.parse().unwrap()));
    let objects: BTreeMap<_, _> = storage.changes[..version].iter().map(|(key, _, new)| (key, new)).collect();
    let objects = objects
        .into_iter()
        .filter_map(|(key, new)| new.as_ref().filter(|new| is_listed(wanted, parameters, key, new)));
    let rest: Vec<_> = objects.skip(first).collect();
    let next =
        if rest.len() > PAGE_OBJECTS { format!("{version}-{}", first + PAGE_OBJECTS) } else { String::new() };
    json!({"metadata": {"resourceVersion": version.to_string(), "continue": next}, "items": rest[..rest.len().min(PAGE_OBJECTS)]})
}

fn watch(shared: Arc<Mutex<Storage>>, wanted: Key, parameters: Parameters) -> Response {
    let begin: usize = parameters["resourceVersion"].parse().unwrap();
    let messages = move |seen: usize, is_last: bool| {
        let storage = shared.lock();
        if seen < storage.compacted {
            return (
                format!("{}\n", json!({"type": "ERROR", "object": {"kind": "Status", "code": 410}})),
                None,
            );
        }
        let mut text = String::new();
        for (at, (key, old, new)) in storage.changes.iter().enumerate().skip(seen) {
            let listed = |object: &Option<Value>| {
                object.clone().filter(|object| is_listed(&wanted, &parameters, key, object))
            };
            let (kind, mut object) = match (listed(old), listed(new)) {
                (None, None) => continue,
                (Some(old), None) => ("DELETED", old),
                (old, Some(new)) => (if old.is_some() { "MODIFIED" } else { "ADDED" }, new),
            };
            object["metadata"]["resourceVersion"] = (at + 1).to_string().into();
            text += &format!("{}\n", json!({"type": kind, "object": object}));
        }
        if is_last {
            let bookmark = json!({"metadata": {"resourceVersion": storage.changes.len().to_string()}});
            text += &format!("{}\n", json!({"type": "BOOKMARK", "object": bookmark}));
        }
        (text, (!is_last).then_some(storage.changes.len()))
    };
    let stream =
        futures_util::stream::unfold((Some(begin), 1, messages), |(seen, round, messages)| async move {
            let seen = seen?;
            tokio::time::sleep(Duration::from_millis(100)).await;
            let (text, seen) = messages(seen, round == WATCH_ROUNDS);
            Some((Ok::<_, Infallible>(text), (seen, round + 1, messages)))
        });
    Body::from_stream(stream).into_response()
}

/// An API server with a namespace for one test.
pub struct TestCluster {
    pub kubeconfig: String,
    pub namespace: String,
    pub api: KubernetesApi,
    /// `None` for the real server.
    storage: Option<Arc<Mutex<Storage>>>,
    folder: tempfile::TempDir,
}

impl TestCluster {
    pub async fn stand_in() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let storage = Arc::new(Mutex::new(Storage::default()));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let kubeconfig = json!({
            "current-context": "a", "contexts": [{"name": "a", "context": {"cluster": "a", "user": "a"}}],
            "clusters": [{"name": "a", "cluster": {"server": format!("http://{}", listener.local_addr().unwrap())}}],
            "users": [{"name": "a", "user": {"tokenFile": "token"}}],
        });
        let file = folder.path().join("kubeconfig");
        std::fs::write(&file, kubeconfig.to_string()).unwrap();
        std::fs::write(folder.path().join("token"), "first").unwrap();
        "first".clone_into(&mut storage.lock().token);
        let app = axum::Router::new().fallback(answer).with_state(storage.clone());
        tokio::spawn(async { axum::serve(listener, app).await });
        Self::open(file.display().to_string(), Some(storage), folder).await
    }

    /// A real API server. The test leaves its namespace and the definitions of the operator's kinds there.
    pub async fn real() -> Self {
        let kubeconfig = std::env::var("TREFOIL_TEST_KUBECONFIG")
            .expect("TREFOIL_TEST_KUBECONFIG names no API server of Kubernetes");
        Self::open(kubeconfig, None, tempfile::tempdir().unwrap()).await
    }

    async fn open(
        kubeconfig: String,
        storage: Option<Arc<Mutex<Storage>>>,
        folder: tempfile::TempDir,
    ) -> Self {
        let config = KubernetesDiscoveryConfig { kubeconfig_file: kubeconfig.clone(), ..Default::default() };
        let namespace = format!("trefoil-test-{}", crate::harness::now_ns());
        let cluster =
            Self { kubeconfig, namespace, api: KubernetesApi::new(&config).unwrap(), storage, folder };
        let object = json!({"metadata": {"name": cluster.namespace, "labels": {"test": cluster.namespace}}});
        assert_eq!(cluster.send(Method::POST, "/api/v1/namespaces", &object).await, 201);
        cluster
    }

    async fn send(&self, method: Method, path: &str, body: &Value) -> u16 {
        let kind = if method == Method::PATCH { "application/merge-patch+json" } else { "application/json" };
        let request = self.api.client().request(method, &format!("{}{path}", self.api.url())).unwrap();
        let request = request.header("content-type", kind).body(body.to_string());
        self.api.client().send(request).await.unwrap().status().as_u16()
    }

    /// Defines a kind of the operator, unless it is there.
    pub async fn define(&self, kind: &str) {
        let plural = plural(kind);
        let version = api_version(kind).rsplit('/').next();
        let schema =
            json!({"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}});
        let spec = json!({
            "group": "monitoring.coreos.com", "scope": "Namespaced", "names": {"kind": kind, "plural": plural},
            "versions": [{"name": version, "served": true, "storage": true, "schema": schema}],
        });
        let object = json!({"metadata": {"name": format!("{plural}.monitoring.coreos.com")}, "spec": spec});
        assert!([201, 409].contains(&self.send(Method::POST, DEFINITIONS, &object).await));
        while self.api.get(&self.path(kind, "")).await.unwrap().is_none() {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    pub fn path(&self, kind: &str, name: &str) -> String {
        let root = if api_version(kind) == "v1" { "api" } else { "apis" };
        let path =
            format!("/{root}/{}/namespaces/{}/{}/{name}", api_version(kind), self.namespace, plural(kind));
        path.trim_end_matches('/').to_owned()
    }

    /// Creates an object, or merges `fields` into it.
    pub async fn apply(&self, kind: &str, name: &str, mut fields: Value) {
        merge(
            &mut fields,
            json!({"apiVersion": api_version(kind), "kind": kind, "metadata": {"name": name}}),
        );
        match self.send(Method::PATCH, &self.path(kind, name), &fields).await {
            404 => assert_eq!(self.send(Method::POST, &self.path(kind, ""), &fields).await, 201, "{fields}"),
            status => assert_eq!(status, 200, "{fields}"),
        }
        if !fields["status"].is_null() {
            assert_eq!(self.send(Method::PATCH, &(self.path(kind, name) + "/status"), &fields).await, 200);
        }
    }

    pub async fn delete(&self, kind: &str, name: &str) {
        assert_eq!(self.send(Method::DELETE, &self.path(kind, name), &json!({})).await, 200);
    }

    /// Lets all further requests to the stand-in fail.
    pub fn fail_requests(&self) {
        self.storage.as_ref().unwrap().lock().token.push_str("-unknown");
    }

    /// Deletes an object. The stand-in does not tell its watches, which are too old then, and takes only a new token.
    pub async fn delete_unseen(&self, kind: &str, name: &str) {
        let Some(storage) = &self.storage else { return self.delete(kind, name).await };
        let mut storage = storage.lock();
        storage.set(key_of(&self.path(kind, name)), None);
        storage.compacted = storage.changes.len();
        storage.token.push('2');
        std::fs::write(self.folder.path().join("token"), &storage.token).unwrap();
    }
}

fn api_version(kind: &str) -> &'static str {
    match kind {
        "ServiceMonitor" | "PodMonitor" | "Probe" | "PrometheusRule" => "monitoring.coreos.com/v1",
        "ScrapeConfig" | "AlertmanagerConfig" => "monitoring.coreos.com/v1alpha1",
        "Lease" => "coordination.k8s.io/v1",
        _ => "v1",
    }
}

fn plural(kind: &str) -> String {
    format!("{}s", kind.to_lowercase().trim_end_matches('s'))
}
