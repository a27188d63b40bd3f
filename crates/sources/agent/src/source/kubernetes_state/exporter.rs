//! Finds kube-state-metrics in the cluster, and scrapes it.

use super::metric::{items, text};
use agent_config::KubernetesStateConfig;
use config::discovery::StaticTargetsConfig;
use config::scrape::{GlobalConfig, ScrapeConfig};
use kubernetes::{KubernetesApi, ObjectQuery, ObjectWatcher};
use scrape::{Health, Scraper};
use serde_json::Value;
use std::collections::BTreeSet;

/// The label by which the Helm chart and manifests of kube-state-metrics mark its Service, and that label's
/// value.
const NAME_LABEL: &str = "app.kubernetes.io/name";
pub const NAME: &str = "kube-state-metrics";
/// Names of the exporter's port without TLS. Other ports require a token, which must not be sent to a pod
/// that anybody could have labelled.
const PORTS: [&str; 2] = ["http", "http-metrics"];

/// Ready pods behind a Service.
#[derive(Debug, PartialEq)]
pub struct Endpoints {
    /// Pods that can be scraped, as `HOST:PORT`.
    pub addresses: Vec<String>,
}

impl Endpoints {
    /// Reads an `EndpointSlice`; `None` if no pod is ready.
    pub fn new(slice: &Value) -> Option<Self> {
        let ready = items(slice, "endpoints").into_iter().filter(|pod| pod["conditions"]["ready"] != false);
        let hosts: Vec<&str> = ready.filter_map(|pod| pod["addresses"][0].as_str()).collect();
        let port = items(slice, "ports").into_iter().find(|port| PORTS.contains(&&*text(&port["name"])));
        let addresses = hosts.iter().filter_map(|host| {
            let port = port?["port"].as_u64()?;
            Some(if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
        });
        (!hosts.is_empty()).then(|| Self { addresses: addresses.collect() })
    }
}

/// The exporter in a cluster, if there is one.
pub struct Exporter {
    slices: ObjectWatcher<Endpoints>,
    /// The `ServiceMonitor` objects that select the exporter; `None` unless the agents follow
    /// ServiceMonitors.
    monitors: Option<ObjectWatcher<()>>,
    /// Addresses that are scraped.
    scraped: Vec<String>,
}

impl Exporter {
    /// Looks for the exporter. `monitors` are the objects of the kind `ServiceMonitor` that the agents follow.
    pub async fn find(
        api: &KubernetesApi,
        config: &KubernetesStateConfig,
        monitors: Option<&ObjectQuery>,
    ) -> Self {
        let query = ObjectQuery {
            namespaces: config.namespaces.clone(),
            label_selector: format!("{NAME_LABEL}={NAME}"),
            ..ObjectQuery::new("discovery.k8s.io/v1", "endpointslices")
        };
        let mut slices = ObjectWatcher::start(api, &query, |slice| Endpoints::new(&slice));
        let selects =
            |monitor: Value| (monitor["spec"]["selector"]["matchLabels"][NAME_LABEL] == NAME).then_some(());
        let mut monitors = monitors.map(|query| ObjectWatcher::start(api, query, selects));
        slices.ready().await;
        if let Some(monitors) = &mut monitors {
            monitors.ready().await;
        }
        Self { slices, monitors, scraped: Vec::new() }
    }

    /// Updates the scrape targets to the exporter's current pods. Returns a description of where its series
    /// come from, or `None` if they are not being collected.
    pub fn follow(
        &mut self,
        scraper: &Scraper,
        config: &KubernetesStateConfig,
        agent_makes_series: bool,
    ) -> Option<String> {
        let is_monitored =
            !self.slices.all().is_empty() && self.monitors.as_ref().is_some_and(|all| !all.all().is_empty());
        if is_monitored {
            self.scrape(scraper, config, Vec::new());
            return Some(format!("{NAME}, by its ServiceMonitor"));
        }
        self.scrape(scraper, config, self.pod_addresses());
        let targets: Vec<_> = scraper.status().into_iter().flat_map(|job| job.active).collect();
        let count = |health| targets.iter().filter(|target| target.health == health).count();
        // Unless the agent already makes the series itself, a pod that has not been scraped yet counts as
        // working, because the previous leader's samples are still valid.
        let may_still_answer = !agent_makes_series && count(Health::Down) < self.scraped.len();
        (count(Health::Up) > 0 || may_still_answer).then(|| format!("{NAME} at {}", self.scraped.join(", ")))
    }

    /// Returns the sorted addresses of the exporter's pods. A dual-stack Service lists each pod twice, so IPv6
    /// addresses are used only if there is no IPv4 address.
    fn pod_addresses(&self) -> Vec<String> {
        let slices = self.slices.all();
        let all: BTreeSet<&String> = slices.iter().flat_map(|slice| &slice.addresses).collect();
        let (ipv6, ipv4): (Vec<String>, Vec<String>) =
            all.into_iter().cloned().partition(|address| address.starts_with('['));
        if ipv4.is_empty() { ipv6 } else { ipv4 }
    }

    /// Makes `addresses` the targets of the scraper.
    fn scrape(&mut self, scraper: &Scraper, config: &KubernetesStateConfig, addresses: Vec<String>) {
        if addresses == self.scraped {
            return;
        }
        self.scraped = addresses;
        if let Err(error) = scraper.apply(&GlobalConfig::default(), &[job(config, &self.scraped)]) {
            tracing::warn!(%error, "cannot scrape {NAME}");
            self.scraped.clear();
        }
    }
}

/// Returns the job that scrapes the exporter. Its series carry the namespace and pod that they describe, so
/// the target adds neither label.
pub fn job(config: &KubernetesStateConfig, addresses: &[String]) -> ScrapeConfig {
    ScrapeConfig {
        job_name: NAME.to_owned(),
        scrape_interval: Some(config.interval),
        scrape_timeout: Some(config.interval),
        honor_labels: true,
        static_configs: vec![StaticTargetsConfig {
            targets: addresses.to_vec(),
            labels: config.labels.0.clone(),
        }],
        ..ScrapeConfig::default()
    }
}
