//! Objects of the Prometheus operator that say what an agent scrapes.

use super::SendTo;
use crate::alerting::RelabelConfig;
use crate::client::client_settings;
use crate::discovery::KubernetesDiscoveryConfig;
use crate::kubernetes::{ObjectSelection, cluster_settings, selection_settings};
use base::setting::settings;
use base::unit::Period;

cluster_settings! {
    /// Objects of the Prometheus operator that say what is scraped. Their jobs have the defaults of `prometheus.global`.
    pub struct PrometheusOperatorConfig {
        /// Follow them. The operator itself need not run.
        enabled: bool = false,
        /// Objects of the kind ServiceMonitor.
        service_monitors: MonitorsConfig,
        /// Objects of the kind PodMonitor.
        pod_monitors: MonitorsConfig,
        /// Objects of the kind Probe.
        probes: MonitorsConfig,
        /// Objects of the kind ScrapeConfig.
        scrape_configs: MonitorsConfig,
        /// Objects with the addresses behind services, unless a ServiceMonitor names them: `endpoints` or `endpointslice`.
        service_discovery_role: String = "endpoints".to_owned(),
        /// Let objects find targets only in their own namespace, whatever their `namespaceSelector` says.
        ignore_namespace_selectors: bool = false,
        /// Label that all series get, with the namespace of the object that has them scraped. Empty: none.
        enforced_namespace_label: String = String::new(),
        /// Files and folders of the agent that objects may name, as in `bearerTokenFile`. Whoever can write such an object can read them.
        allowed_files: Vec<String> = vec!["/var/run/secrets/kubernetes.io/serviceaccount/ca.crt".to_owned()],
        /// Service account as `NAMESPACE/NAME`. Objects that name the file with the agent's own token get a token of this account, unless
        /// `allowed_files` has that file. Whoever can write such an object has its permissions. Empty: they are left out.
        service_account: String = String::new(),
        /// Prober for each Probe whose own prober has no address in DNS: `HOST:PORT`, or `self` for the modules in `probes`. Empty: none.
        local_prober: String = String::new(),
        /// Time after which Secrets and ConfigMaps that objects name are read again.
        secret_refresh_interval: Period = Period::seconds(60),
    }
}

selection_settings! {
    /// Objects of one kind that say what is scraped.
    pub struct MonitorsConfig("") {
        /// Follow this kind.
        enabled: bool = true,
        /// Divide the targets among the members of `kubernetes_group`. Otherwise this agent scrapes all.
        divided: bool = true,
        /// Time between two scrapes, unless an object names it.
        scrape_interval: Option<Period> = None,
        /// Time for a scrape, unless an object names it.
        scrape_timeout: Option<Period> = None,
        /// Maximum number of samples in a scrape, unless an object names it.
        sample_limit: Option<u64> = None,
        /// Store native histograms, unless an object says otherwise.
        scrape_native_histograms: Option<bool> = None,
        /// Changes of the labels of all targets, before those in the objects.
        relabel_configs: Vec<RelabelConfig> = Vec::new(),
        /// Names of the clients and processors that get the samples. By default all clients do.
        send_to: Option<SendTo> = None,
    }
}
