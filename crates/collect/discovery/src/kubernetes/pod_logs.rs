//! Containers of a cluster, and their logs as the API server passes them on from the kubelets.

use super::api::{Api, Resource};
use super::targets::{Cluster, items};
use super::watch::Objects;
use super::{KubernetesDiscoveryConfig, Role};
use crate::meta_labels::json_text;
use base::{Error, Result};
use model::{Labels, LabelsBuilder};
use reqwest::{Method, Response, StatusCode};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::watch;
use tokio::task::JoinSet;

/// Most bytes of a refusal that an error repeats.
const REASON_BYTES_MAX: usize = 400;

/// Pods that are watched until this is dropped.
pub struct PodLogs {
    api: Arc<Api>,
    cluster: Cluster,
    changes: watch::Receiver<()>,
    _tasks: JoinSet<()>,
}

/// A container that has run, and so has a log.
#[derive(Clone, Debug, PartialEq)]
pub struct LoggingContainer {
    /// Namespace of its pod.
    pub namespace: String,
    /// Name of its pod.
    pub pod: String,
    /// Identity of its pod.
    pub uid: String,
    /// Name in its pod.
    pub name: String,
    /// Identity of its latest run.
    pub run: String,
    /// Whether its log may still grow.
    pub is_running: bool,
    /// Labels of discovery, without those of ports.
    pub labels: Labels,
}

/// Run of a container whose log is asked for. The kubelet keeps no older ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ContainerRun {
    /// The latest run. The answer lasts as long as it does.
    Latest,
    /// The last run that has ended before a restart.
    Previous,
}

impl PodLogs {
    /// Lists the pods in `config`, and begins to watch them.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] without a cluster, and failures of its API server.
    pub async fn start(config: &KubernetesDiscoveryConfig) -> Result<Self> {
        let (api, objects) = (Arc::new(Api::new(config)?), Arc::new(Objects::default()));
        let (changes, mut tasks) = (objects.subscribe(), JoinSet::new());
        for namespace in api.namespaces(Resource::Pods) {
            let path = api.path(Resource::Pods, namespace.as_deref(), &config.selectors);
            let version = objects.list(&api, &path).await?;
            tasks.spawn(objects.clone().watch(api.clone(), path, Some(version)));
        }
        let mut cluster = Cluster::default();
        cluster.add(Resource::Pods, objects);
        Ok(Self { api, cluster, changes, _tasks: tasks })
    }

    /// Tells when pods have changed.
    pub fn changes(&self) -> watch::Receiver<()> {
        self.changes.clone()
    }

    /// The containers that have a log, by `UID/NAME`.
    pub fn containers(&self) -> BTreeMap<String, LoggingContainer> {
        let targets = self.cluster.targets(Role::Pod, &KubernetesDiscoveryConfig::default());
        let containers = targets.iter().filter_map(|target| self.container(target));
        containers.map(|found| (format!("{}/{}", found.uid, found.name), found)).collect()
    }

    fn container(&self, target: &Labels) -> Option<LoggingContainer> {
        let meta = |name: &str| Some(target.get(&format!("__meta_kubernetes_{name}"))?.to_owned());
        let (namespace, pod, name) = (meta("namespace")?, meta("pod_name")?, meta("pod_container_name")?);
        let object = self.cluster.get(Resource::Pods, &namespace, &pod)?;
        let lists = ["containerStatuses", "initContainerStatuses"].map(|key| items(&object["status"][key]));
        let status = lists.into_iter().flatten().find(|status| status["name"] == *name)?;
        let is_running = status["state"]["running"].is_object();
        let has_ended = ["state", "lastState"].iter().any(|key| status[key]["terminated"].is_object());
        let mut labels = LabelsBuilder::from(target.as_ref());
        labels.retain(|name| name != crate::ADDRESS && !name.contains("_container_port_"));
        (is_running || has_ended).then_some(LoggingContainer {
            uid: meta("pod_uid")?,
            run: json_text(&status["containerID"]),
            labels: labels.build(),
            namespace,
            pod,
            name,
            is_running,
        })
    }

    /// Asks for the lines of a run from the time `since` on, each with its time in front. `None` if there is no previous run.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] with the reason of the API server or the kubelet.
    pub async fn open(
        &self,
        container: &LoggingContainer,
        run: ContainerRun,
        since: Option<&str>,
    ) -> Result<Option<Response>> {
        let LoggingContainer { namespace, pod, name, .. } = container;
        let pods = self.api.path(Resource::Pods, Some(namespace), &[]);
        let which = if run == ContainerRun::Latest { "follow" } else { "previous" };
        let since = since.map(|time| format!("&sinceTime={time}")).unwrap_or_default();
        let url = format!("{pods}/{pod}/log?container={name}&timestamps=true&{which}=true{since}");
        let mut answer = self.api.client.send(self.api.client.request(Method::GET, &url)?).await?;
        match answer.status() {
            StatusCode::OK => Ok(Some(answer)),
            StatusCode::BAD_REQUEST if run == ContainerRun::Previous => Ok(None),
            status => {
                let text = answer.chunk().await.ok().flatten().unwrap_or_default();
                let text = String::from_utf8_lossy(&text[..text.len().min(REASON_BYTES_MAX)]).into_owned();
                Err(Error::unavailable(format!("server returned HTTP status {status}: {}", text.trim())))
            }
        }
    }
}
