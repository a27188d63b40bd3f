//! The receiver `kubeletstats`: its settings, and its requests to the kubelet and the API server.

mod summary;

use crate::json::{items, text};
use crate::metrics::{Catalog, Resource};
use crate::settings::{ApiAccess, Schedule, choice, choices, scrape_timeout};
use crate::{Output, Receiver};
use base::platform::host_name;
use base::{Error, Result};
use config::discovery::KubernetesDiscoveryConfig;
use config::keys::Keys;
use kubernetes::{KubernetesApi, SERVICE_ACCOUNT, is_object_name};
use model::BoxFuture;
use serde_json::Value;
use std::time::Duration;
use summary::{Metadata, Selection};

/// Measures the node, pods, containers and volumes of one kubelet.
pub struct KubeletReceiver {
    /// Address and credentials of the kubelet; `None` if requests go through the API server.
    direct: Option<KubernetesDiscoveryConfig>,
    endpoint: String,
    api: Option<ApiAccess>,
    node: String,
    schedule: Schedule,
    timeout: Duration,
    selection: Selection,
    catalog: Catalog,
}

impl KubeletReceiver {
    /// Takes the settings, and notes their errors in `keys`.
    pub fn new(keys: &Keys) -> Self {
        let catalog = summary::catalog(keys);
        let node = keys.text("node").unwrap_or_default();
        let api = keys.has("k8s_api_config").then(|| ApiAccess::read(&keys.section("k8s_api_config")));
        if catalog.wants(".node.utilization") && (api.is_none() || node.is_empty()) {
            keys.refuse("node", "the metrics *.node.utilization need both node and k8s_api_config");
        }
        let labels = choices(keys, "extra_metadata_labels", &["container.id", "k8s.volume.type"]);
        let interfaces = keys.section("collect_all_network_interfaces");
        let groups = choices(keys, "metric_groups", &["node", "pod", "container", "volume"]);
        let selection = Selection {
            groups: if keys.peek()["metric_groups"].is_null() {
                vec!["node", "pod", "container"]
            } else {
                groups
            },
            all_interfaces: ["node", "pod"]
                .into_iter()
                .filter(|group| interfaces.flag(group).unwrap_or(false))
                .collect(),
            has_container_id: labels.contains(&"container.id"),
            has_volume_type: labels.contains(&"k8s.volume.type"),
        };
        let endpoint = keys.text("endpoint").unwrap_or_default();
        let schedule = Schedule::read(keys, 10);
        let timeout = scrape_timeout(keys);
        Self {
            direct: direct_access(keys, &endpoint),
            endpoint,
            api,
            node,
            schedule,
            timeout,
            selection,
            catalog,
        }
    }

    async fn scrape(
        &self,
        kubelet: &KubernetesApi,
        api: Option<&KubernetesApi>,
        metadata: &mut Metadata,
        output: &dyn Output,
    ) -> Result<Vec<Resource>> {
        let prefix = if self.direct.is_some() {
            String::new()
        } else {
            format!("/api/v1/nodes/{}/proxy", self.endpoint)
        };
        let summary = kubelet.read(&format!("{prefix}/stats/summary")).await?;
        let needs_pods = self.selection.has_container_id
            || self.selection.has_volume_type
            || self.catalog.wants("_utilization");
        let pods = if needs_pods { kubelet.read(&format!("{prefix}/pods")).await? } else { Value::Null };
        if let Some(api) = api
            && let Err(error) = self.update(metadata, api, &pods).await
        {
            output.report(&error.to_string());
        }
        let mut resources = summary::measure(&summary, &pods, &self.selection, metadata, output.now_ns());
        self.catalog.select(&mut resources);
        Ok(resources)
    }

    /// Fetches what `metadata` lacks from the API server: the node's capacity, and the persistent volumes
    /// that the pods' claims are bound to.
    async fn update(&self, metadata: &mut Metadata, api: &KubernetesApi, pods: &Value) -> Result<()> {
        if metadata.capacity.is_null() && self.catalog.wants(".node.utilization") {
            metadata.capacity =
                api.read(&format!("/api/v1/nodes/{}", self.node)).await?["status"]["capacity"].clone();
        }
        if !self.selection.has_volume_type || !self.selection.groups.contains(&"volume") {
            return Ok(());
        }
        let pods = items(&pods["items"]);
        metadata.volumes.retain(|(uid, _), _| pods.iter().any(|pod| pod["metadata"]["uid"] == *uid));
        for pod in pods {
            for volume in items(&pod["spec"]["volumes"]) {
                let claim = text(&volume["persistentVolumeClaim"]["claimName"]);
                let namespace = text(&pod["metadata"]["namespace"]);
                let key = (text(&pod["metadata"]["uid"]).to_owned(), claim.to_owned());
                if !is_object_name(claim) || !is_object_name(namespace) || metadata.volumes.contains_key(&key)
                {
                    continue;
                }
                let claim = api
                    .get(&format!("/api/v1/namespaces/{namespace}/persistentvolumeclaims/{claim}"))
                    .await?
                    .unwrap_or_default();
                let name = text(&claim["spec"]["volumeName"]);
                if is_object_name(name)
                    && let Some(volume) = api.get(&format!("/api/v1/persistentvolumes/{name}")).await?
                {
                    metadata.volumes.insert(key, volume["spec"].clone());
                }
            }
        }
        Ok(())
    }
}

/// Returns the settings for connecting directly to the kubelet, or `None` with `auth_type: kubeConfig`, which
/// goes through the API server.
fn direct_access(keys: &Keys, endpoint: &str) -> Option<KubernetesDiscoveryConfig> {
    ApiAccess::read_options(keys);
    let auth = choice(keys, "auth_type", &["tls", "serviceAccount", "kubeConfig", "none"]);
    if auth == "kubeConfig" {
        if endpoint.is_empty() || endpoint.contains('/') {
            keys.refuse("endpoint", "with auth_type kubeConfig, set it to the name of the node");
        }
        keys.allow(&[("insecure_skip_verify", "the kubeconfig file says how the API server is verified")]);
        return None;
    }
    let (scheme, port) = if auth == "none" { ("http", 10255) } else { ("https", 10250) };
    let api_server = match endpoint {
        "" => format!("{scheme}://{}:{port}", host_name()),
        url if url.contains("://") => url.to_owned(),
        address => format!("{scheme}://{address}"),
    };
    let mut config = KubernetesDiscoveryConfig { api_server, ..KubernetesDiscoveryConfig::default() };
    let [mut ca, cert, key] =
        ["ca_file", "cert_file", "key_file"].map(|key| keys.text(key).unwrap_or_default());
    if auth == "tls" && (cert.is_empty() || key.is_empty()) {
        keys.refuse(
            "auth_type",
            "tls, which is the default, needs cert_file and key_file; in a pod, use serviceAccount",
        );
    }
    if auth == "serviceAccount" {
        config.authorization.credentials_file = format!("{SERVICE_ACCOUNT}/token").into();
        if ca.is_empty() {
            ca = format!("{SERVICE_ACCOUNT}/ca.crt");
        }
    }
    let tls = &mut config.tls_config;
    (tls.ca_file, tls.cert_file, tls.key_file) = (ca.into(), cert.into(), key.into());
    tls.insecure_skip_verify = keys.flag("insecure_skip_verify").unwrap_or(false);
    Some(config)
}

impl Receiver for KubeletReceiver {
    fn collect<'a>(&'a self, output: &'a dyn Output) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let kubelet =
                self.direct.as_ref().map_or_else(|| ApiAccess::KubeConfig.connect(), KubernetesApi::new)?;
            let api = self.api.map(ApiAccess::connect).transpose()?;
            let mut ticks = self.schedule.ticks();
            let mut metadata = Metadata::default();
            let start_ns = output.now_ns();
            loop {
                ticks.tick().await;
                let scraped = tokio::time::timeout(
                    self.timeout,
                    self.scrape(&kubelet, api.as_ref(), &mut metadata, output),
                )
                .await;
                match scraped.unwrap_or_else(|_| {
                    Err(Error::unavailable(format!("no answer within the timeout of {:?}", self.timeout)))
                }) {
                    Ok(resources) => self.catalog.emit(resources.iter().collect(), start_ns, output).await?,
                    Err(error) => output.report(&format!("kubelet: {error}")),
                }
            }
        })
    }
}
