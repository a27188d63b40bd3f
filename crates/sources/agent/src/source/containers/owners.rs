//! Names of the pods and containers behind cgroups.

use super::hierarchy::{Cgroup, CgroupKind};
use crate::hostname::hostname;
use crate::source::kernel::{NamePattern, text};
use crate::source::series_writer::Pairs;
use agent_config::ContainerMetricsConfig;
use base::Result;
use config::discovery::KubernetesDiscoveryConfig;
use config::kubernetes::with_credentials;
use kubernetes::{KubernetesApi, ObjectQuery, ObjectWatcher};
use model::LabelsBuilder;
use serde_json::Value;
use std::collections::{HashMap, HashSet};
use std::path::PathBuf;
use std::sync::Arc;

/// A pod of this node.
#[derive(Debug, PartialEq)]
pub struct Pod {
    namespace: String,
    name: String,
    /// UID under which the kubelet knows it.
    uid: String,
    containers: Vec<Container>,
}

/// A container that has been started.
#[derive(Debug, PartialEq)]
struct Container {
    id: String,
    name: String,
    image: String,
}

impl Pod {
    /// Takes the names and ids from an object of the API server.
    pub fn new(object: &Value) -> Self {
        let metadata = &object["metadata"];
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        // The API server has only a mirror of a static pod, with another UID.
        let uid = metadata["annotations"].get("kubernetes.io/config.mirror").unwrap_or(&metadata["uid"]);
        let lists = ["containerStatuses", "initContainerStatuses", "ephemeralContainerStatuses"];
        let statuses = lists.iter().filter_map(|list| object["status"][list].as_array()).flatten();
        let containers = statuses.filter_map(|status| {
            // Such as `containerd://ID`.
            let id = status["containerID"].as_str()?.rsplit('/').next()?.to_owned();
            Some(Container { id, name: text(&status["name"]), image: text(&status["image"]) })
        });
        let namespace = text(&metadata["namespace"]);
        let name = text(&metadata["name"]);
        Self { namespace, name, uid: text(uid), containers: containers.collect() }
    }
}

/// Begins to watch the pods of this node; `None` outside of a cluster, unless the settings name a server.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for credentials that cannot be used.
pub fn watch_pods(config: &ContainerMetricsConfig) -> Result<Option<ObjectWatcher<Pod>>> {
    let is_named = !config.api_server.is_empty() || !config.kubeconfig_file.is_empty();
    if !is_named && std::env::var("KUBERNETES_SERVICE_HOST").unwrap_or_default().is_empty() {
        return Ok(None);
    }
    let api = KubernetesApi::new(&KubernetesDiscoveryConfig {
        api_server: config.api_server.clone(),
        kubeconfig_file: config.kubeconfig_file.clone(),
        ..with_credentials(config.client_options())
    })?;
    let field_selector = format!("spec.nodeName={}", hostname());
    let query = ObjectQuery { field_selector, ..ObjectQuery::new("v1", "pods") };
    Ok(Some(ObjectWatcher::start(&api, &query, |object| Some(Pod::new(&object)))))
}

/// The pods of this node, indexed by the UIDs and container ids that appear in the names of cgroups.
pub struct PodIndex<'p> {
    by_uid: HashMap<&'p str, &'p Pod>,
    by_container_id: HashMap<&'p str, (&'p Pod, &'p Container)>,
}

impl<'p> PodIndex<'p> {
    /// Indexes `pods`.
    pub fn new(pods: &'p [Arc<Pod>]) -> Self {
        let mut index = Self { by_uid: HashMap::new(), by_container_id: HashMap::new() };
        for pod in pods {
            index.by_uid.insert(&pod.uid, pod);
            index
                .by_container_id
                .extend(pod.containers.iter().map(|container| (&*container.id, (&**pod, container))));
        }
        index
    }

    /// Adds the labels of a pod, if it is known.
    pub fn add_pod(&self, labels: &mut LabelsBuilder, uid: &str) -> Option<()> {
        let pod = self.by_uid.get(uid)?;
        labels.set("namespace", &pod.namespace).set("pod", &pod.name);
        Some(())
    }

    /// Adds the labels of a container; `None` if it is unknown, as a pod's sandbox (pause) container always
    /// is.
    pub fn add_container(&self, labels: &mut LabelsBuilder, id: &str) -> Option<()> {
        let (pod, container) = self.by_container_id.get(id)?;
        labels.set("name", id).set("container", &container.name).set("image", &container.image);
        self.add_pod(labels, &pod.uid)
    }
}

/// The files in which Docker describes its containers.
pub struct DockerFiles {
    directory: PathBuf,
    wanted_labels: NamePattern,
    known: HashMap<String, Pairs>,
}

impl DockerFiles {
    /// The files below `directory`.
    pub fn new(directory: PathBuf, wanted_labels: NamePattern) -> Self {
        Self { directory, wanted_labels, known: HashMap::new() }
    }

    /// Adds the labels of a container. If Docker does not know the container, its id is used as its name.
    pub fn add_container(&mut self, labels: &mut LabelsBuilder, id: &str) {
        if !self.known.contains_key(id) {
            self.known.extend(self.read(id).map(|pairs| (id.to_owned(), pairs)));
        }
        labels.set("name", id);
        for (name, value) in self.known.get(id).into_iter().flatten() {
            labels.set(name, value);
        }
    }

    /// Forgets the containers that are not among `cgroups`.
    pub fn forget_others(&mut self, cgroups: &[Cgroup]) {
        let running = cgroups.iter().filter_map(|cgroup| match &cgroup.kind {
            CgroupKind::Container { id, .. } => Some(id),
            _ => None,
        });
        let running: HashSet<&String> = running.collect();
        self.known.retain(|id, _| running.contains(id));
    }

    fn read(&self, id: &str) -> Option<Pairs> {
        let file = self.directory.join("containers").join(id).join("config.v2.json");
        let container: Value = serde_json::from_str(&text(file)).ok()?;
        let mut pairs = vec![
            ("name".to_owned(), container["Name"].as_str()?.trim_start_matches('/').to_owned()),
            ("image".to_owned(), container["Config"]["Image"].as_str()?.to_owned()),
        ];
        for (name, value) in container["Config"]["Labels"].as_object().into_iter().flatten() {
            if self.wanted_labels.matches(name) {
                let name = name.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
                pairs
                    .push((format!("container_label_{name}"), value.as_str().unwrap_or_default().to_owned()));
            }
        }
        Some(pairs)
    }
}
