//! Discovers the pods on this node from their log folders. Their labels and annotations come from the API
//! server.

use super::folders::NamedFolder;
use super::targets::{LABELS_PENDING, PATH};
use crate::hostname::hostname;
use agent_config::KubernetesLogsConfig;
use base::Result;
use config::discovery::{DiscoveryOptions, KubernetesDiscoveryConfig, KubernetesSelectorConfig};
use config::kubernetes::with_credentials;
use discovery::Discovery;
use model::{Labels, LabelsBuilder};
use std::collections::HashMap;
use std::fs::{self, DirEntry};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Time to wait for the API server at startup. Until it responds, pods have only the labels in their paths.
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// Files of a new pod wait this long for its labels, so that no stream begins without them.
const LABELS_WAIT: Duration = Duration::from_secs(30);
/// Prefix of the labels of pods.
const META: &str = "__meta_kubernetes_";

/// The pods of one section of `kubernetes_sd_configs`.
pub struct Pods {
    config: KubernetesLogsConfig,
    directory: NamedFolder,
    discovery: Option<Discovery>,
    waits_for_labels: AtomicBool,
}

/// Namespace and name of a pod.
type PodKey = (String, String);

impl Pods {
    /// The pods of `config`. The API server is not queried yet.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for settings that cannot be used.
    pub fn new(config: &KubernetesLogsConfig) -> Result<Self> {
        if let Some(cluster) = cluster_of(config) {
            Discovery::check(&DiscoveryOptions {
                kubernetes_sd_configs: vec![cluster],
                ..DiscoveryOptions::default()
            })?;
        }
        let directory = NamedFolder::new(&config.directory);
        Ok(Self {
            config: config.clone(),
            directory,
            discovery: None,
            waits_for_labels: AtomicBool::new(false),
        })
    }

    /// Begins to watch the API server, and waits a moment for its first answer.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for settings that cannot be used.
    pub async fn watch(&mut self) -> Result<()> {
        let Some(cluster) = cluster_of(&self.config) else { return Ok(()) };
        let mut discovery = Discovery::of_log_files(&cluster)?;
        if tokio::time::timeout(FIRST_ANSWER_TIMEOUT, discovery.ready()).await.is_err() {
            tracing::warn!(
                "the Kubernetes API does not answer; pods have only the labels in their paths so far"
            );
        }
        self.discovery = Some(discovery);
        Ok(())
    }

    /// Returns the labels of all containers that have a log folder. The folders are named
    /// `NAMESPACE_POD_UID/CONTAINER`.
    pub fn containers(&self) -> Vec<LabelsBuilder> {
        let has_server = self.discovery.as_ref().is_some_and(Discovery::has_answers);
        let known = self.known_labels();
        let namespaces = &self.config.namespaces.names;
        // With these settings, only the API server can tell which pods are wanted.
        let is_restricted = self.config.namespaces.own_namespace || !self.config.selectors.is_empty();
        let mut found = Vec::new();
        let mut waits_for_labels = false;
        for folder in self.directory.entries() {
            let name = folder.file_name().to_string_lossy().into_owned();
            let mut parts = name.splitn(3, '_');
            let (Some(namespace), Some(pod), Some(uid)) = (parts.next(), parts.next(), parts.next()) else {
                continue;
            };
            if !namespaces.is_empty() && !namespaces.iter().any(|name| name == namespace) && !is_restricted {
                continue;
            }
            for container_folder in entries(folder.path()) {
                let container = container_folder.file_name().to_string_lossy().into_owned();
                // Prefer the pod with the folder's UID. If the API server has not reported it, a new folder
                // waits for its labels, and any other takes those of a pod with the same name.
                let namesakes = known.get(&(namespace.to_owned(), pod.to_owned())).into_iter().flatten();
                let own = closest(namesakes.clone().filter(|labels| has_uid(labels, uid)), &container);
                let is_pending = own.is_none() && has_server && is_new(&container_folder);
                waits_for_labels |= is_pending;
                let labels = own.or_else(|| closest(namesakes, &container).filter(|_| !is_pending));
                if labels.is_none() && is_restricted {
                    continue;
                }
                let path = format!("{}/*.log", container_folder.path().display());
                let mut labels = labels_of(&path, [namespace, pod, uid, &container], labels);
                if is_pending {
                    labels.set(LABELS_PENDING, "true");
                }
                found.push(labels);
            }
        }
        self.waits_for_labels.store(waits_for_labels, Ordering::Relaxed);
        found
    }

    /// Returns the labels of the container that wrote the removed `file`; `None` unless the API server has
    /// reported its pod.
    pub fn container_of(&self, file: &Path) -> Option<LabelsBuilder> {
        let folder = file.parent()?;
        let container = folder.file_name()?.to_str()?;
        let mut parts = folder.parent()?.file_name()?.to_str()?.splitn(3, '_');
        let namespace = parts.next()?;
        let pod = parts.next()?;
        let uid = parts.next()?;
        let known = self.known_labels();
        let namesakes = known.get(&(namespace.to_owned(), pod.to_owned()))?;
        let own = closest(namesakes.iter().filter(|labels| has_uid(labels, uid)), container)?;
        Some(labels_of(&format!("{}/*.log", folder.display()), [namespace, pod, uid, container], Some(own)))
    }

    /// Whether the last call of [`Pods::containers`] saw a new pod that the API server had not reported yet.
    pub fn waits_for_labels(&self) -> bool {
        self.waits_for_labels.load(Ordering::Relaxed)
    }

    /// Folders of all pods and containers. They are empty while an image is pulled.
    pub fn folders(&self) -> Vec<PathBuf> {
        let pods = self.directory.entries();
        let containers = pods.iter().flat_map(|pod| entries(pod.path())).map(|container| container.path());
        containers.chain(pods.iter().map(DirEntry::path)).collect()
    }

    /// Labels of the containers that the API server knows. A deleted pod and its successor can have the same name.
    fn known_labels(&self) -> HashMap<PodKey, Vec<Labels>> {
        let targets = self.discovery.as_ref().map(Discovery::targets).unwrap_or_default();
        let key = |labels: &Labels| {
            let text = |name: &str| Some(labels.get(&format!("{META}{name}"))?.to_owned());
            Some((text("namespace")?, text("pod_name")?))
        };
        let mut known = HashMap::<_, Vec<_>>::new();
        for (key, labels) in targets.into_iter().filter_map(|labels| Some((key(&labels)?, labels))) {
            known.entry(key).or_default().push(labels);
        }
        known
    }
}

/// Chooses the labels of `container`, or else those of another container of its pod: discovery omits ephemeral containers.
fn closest<'l>(containers: impl Iterator<Item = &'l Labels>, container: &str) -> Option<&'l Labels> {
    containers.min_by_key(|labels| !is_of_container(labels, container))
}

fn is_of_container(labels: &Labels, container: &str) -> bool {
    labels.get("__meta_kubernetes_pod_container_name") == Some(container)
}

/// Whether a log folder with `uid` belongs to the pod with `labels`. The folder of a static pod is named
/// after the hash of its manifest instead of its UID.
fn has_uid(labels: &Labels, uid: &str) -> bool {
    let names = ["pod_uid", "pod_annotation_kubernetes_io_config_hash"];
    names.iter().any(|name| labels.get(&format!("{META}{name}")) == Some(uid))
}

/// Labels of a container: those that the API server knows, and those in the path of its log.
fn labels_of(
    path: &str,
    [namespace, pod, uid, container]: [&str; 4],
    known: Option<&Labels>,
) -> LabelsBuilder {
    let mut labels = LabelsBuilder::default();
    for (name, value) in [
        ("pod_controller_name", controller_of(pod)),
        ("pod_node_name", &hostname()),
        ("namespace", namespace),
        ("pod_name", pod),
        ("pod_uid", uid),
        ("pod_container_name", container),
    ] {
        labels.set(&format!("{META}{name}"), value);
    }
    let is_own = known.is_some_and(|known| is_of_container(known, container));
    // If `known` belongs to another container of the pod, none of its container labels apply.
    let omitted = if is_own { "pod_container_port_" } else { "pod_container_" };
    let is_useful = |name: &str| name.strip_prefix(META).is_some_and(|name| !name.starts_with(omitted));
    for (name, value) in known.into_iter().flat_map(Labels::iter).filter(|(name, _)| is_useful(name)) {
        labels.set(name, value);
    }
    labels.set(PATH, path);
    labels
}

/// Returns the discovery settings for querying the API server; `None` outside a cluster, unless `config`
/// names a server.
fn cluster_of(config: &KubernetesLogsConfig) -> Option<KubernetesDiscoveryConfig> {
    let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
    let is_named = !config.api_server.is_empty() || !config.kubeconfig_file.is_empty();
    if !is_named && variable("KUBERNETES_SERVICE_HOST").is_none() {
        return None;
    }
    let mut selectors = config.selectors.clone();
    if let (true, Some(node)) = (selectors.is_empty(), variable("NODE_NAME")) {
        let field = format!("spec.nodeName={node}");
        selectors.push(KubernetesSelectorConfig { role: "pod".to_owned(), field, label: String::new() });
    }
    Some(KubernetesDiscoveryConfig {
        api_server: config.api_server.clone(),
        role: "pod".to_owned(),
        kubeconfig_file: config.kubeconfig_file.clone(),
        namespaces: config.namespaces.clone(),
        selectors,
        ..with_credentials(config.client_options())
    })
}

fn entries(folder: PathBuf) -> impl Iterator<Item = DirEntry> {
    fs::read_dir(folder).into_iter().flatten().flatten()
}

/// Whether a folder was created less than `LABELS_WAIT` ago.
fn is_new(folder: &DirEntry) -> bool {
    let Ok(metadata) = folder.metadata() else { return false };
    // Each rotation modifies the folder, and some file systems know no time of creation.
    let made = [metadata.created(), metadata.modified()].into_iter().flatten().min();
    made.and_then(|time| time.elapsed().ok()).is_some_and(|age| age < LABELS_WAIT)
}

/// Guesses the name of a pod's controller by removing the random suffix or the ordinal from the pod's name.
fn controller_of(pod: &str) -> &str {
    // Random suffixes in Kubernetes have no vowels, so that they cannot form words.
    let is_random =
        |end: &str| end.len() == 5 && end.chars().all(|c| "bcdfghjklmnpqrstvwxz2456789".contains(c));
    match pod.rsplit_once('-') {
        Some((name, end)) if is_random(end) || end.bytes().all(|byte| byte.is_ascii_digit()) => name,
        _ => pod,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::http::Uri;
    use axum::routing::get;
    use axum::{Json, Router};
    use serde_json::{Value, json};
    use std::path::Path;

    /// An API server with the pod `web-1`.
    async fn api_server() -> String {
        let pods = |uri: Uri| async move {
            if uri.query().is_some_and(|query| query.contains("watch=1")) {
                std::future::pending::<()>().await;
            }
            let metadata = json!({
                "name": "web-1", "namespace": "shop", "uid": "u1", "labels": {"app": "web"}, "annotations": {"team": "a"},
            });
            let container = json!({"name": "nginx", "ports": [{"containerPort": 80}, {"containerPort": 81}]});
            let pod = json!({"metadata": metadata, "spec": {"containers": [container]}});
            Json::<Value>(json!({"metadata": {"resourceVersion": "1"}, "items": [pod]}))
        };
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(
            async move { axum::serve(listener, Router::new().route("/api/v1/pods", get(pods))).await },
        );
        url
    }

    fn labels(pods: &Pods) -> Vec<String> {
        pods.containers().into_iter().map(|mut labels| labels.build().to_string()).collect()
    }

    #[tokio::test]
    async fn pods_have_the_labels_that_the_api_server_knows() {
        let dir = tempfile::tempdir().unwrap();
        let add = |pod: &str| std::fs::create_dir_all(dir.path().join(pod)).unwrap();
        add("shop_web-1_u1/nginx");
        let config = |url: String, directory: &Path| KubernetesLogsConfig {
            api_server: url,
            directory: directory.to_string_lossy().into_owned(),
            ..KubernetesLogsConfig::default()
        };
        let mut pods = Pods::new(&config(api_server().await, dir.path())).unwrap();
        pods.watch().await.unwrap();
        let found = labels(&pods);
        assert!(
            found.len() == 1
                && found[0].contains(r#"__meta_kubernetes_pod_label_app="web""#)
                && found[0].contains(r#"__meta_kubernetes_pod_annotation_team="a""#),
            "{found:?}"
        );
        add("shop_web-2_u2/nginx");
        let ready = |pods: &Pods| labels(pods).iter().filter(|text| !text.contains(LABELS_PENDING)).count();
        assert_eq!((ready(&pods), labels(&pods).len()), (1, 2), "a new pod waits for its labels");
        let without_server = Pods::new(&config(String::new(), dir.path())).unwrap();
        assert_eq!(ready(&without_server), 2, "without a server there is nothing to wait for");
    }

    #[tokio::test]
    async fn an_ephemeral_container_has_the_labels_of_its_pod() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(dir.path().join("shop_web-1_u1/debugger")).unwrap();
        let config = KubernetesLogsConfig {
            api_server: api_server().await,
            directory: dir.path().to_string_lossy().into_owned(),
            ..KubernetesLogsConfig::default()
        };
        let mut pods = Pods::new(&config).unwrap();
        pods.watch().await.unwrap();
        let found = labels(&pods).concat();
        assert!(
            found.contains(r#"pod_label_app="web""#) && found.contains(r#"container_name="debugger""#),
            "{found}"
        );
        assert!(!found.contains("nginx") && !found.contains(LABELS_PENDING), "{found}");
    }
}
