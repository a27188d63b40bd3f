//! Detects the kind of a file from its keys.

use crate::agent::Collector;
use crate::chart::{self, Chart, umbrella};
use crate::effect::KeyEffect;
use crate::product::{self, Product};
use config::Config;
use serde_json::Value;
use std::fmt;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    /// Configuration of a server.
    Server(Product),
    /// Configuration of the agent or another collector.
    Collector(Collector),
    /// Per-tenant limits.
    Runtime,
    /// Alerting and recording rules.
    Rules,
    /// A dashboard in one of Grafana's schemas.
    Dashboard,
    /// Values for a Helm chart.
    Values(Chart),
    /// Values for a Helm chart that cannot be identified from the keys.
    UnknownValues,
    /// Values for a Helm chart that installs others.
    Umbrella,
    /// Some other kind of file. The text describes it and gives advice.
    Other(&'static str),
}

/// Keys of a runtime file.
const RUNTIME: [&str; 4] = ["overrides", "configs", "multi_kv_config", "ingester_limits"];

/// Keys of which each identifies a dashboard: alone, in the envelope of Grafana's API, or as an object with metadata.
const DASHBOARD: [&str; 5] = ["/panels", "/elements", "/dashboard/panels", "/spec/panels", "/spec/elements"];

/// Kinds of files that are not configurations of Trefoil: the keys that together identify each kind, and its description.
const OTHERS: &[(&[&str], &str)] = &[
    (&["/apiVersion", "/groups"], GRAFANA_ALERTING),
    (&["/apiVersion", "/contactPoints"], GRAFANA_ALERTING),
    (&["/apiVersion", "/policies"], GRAFANA_ALERTING),
    (&["/basic_auth_users"], WEB_CONFIG),
    (&["/tls_server_config"], WEB_CONFIG),
    (&["/apiVersion", "/kind"], "an object of Kubernetes; check the configuration that stands in it"),
    (&["/apiVersion", "/datasources"], "a file of Grafana with data sources"),
    (
        &["/sources", "/sinks"],
        "a configuration of Vector, which the agent does not read; let Vector send to Trefoil with its sink loki",
    ),
    (&["/metrics/configs"], GRAFANA_AGENT),
    (&["/logs/configs"], GRAFANA_AGENT),
    (&["/traces/configs"], GRAFANA_AGENT),
    (&["/services"], "a file of Docker Compose; translate it with `trefoil compose`"),
    (&["/cluster", "/externalServices"], K8S_MONITORING),
    (
        &["/alloy/configMap"],
        "values for the Helm chart alloy; write alloy.configMap.content to a file whose name ends with .alloy",
    ),
    (&["/config/clients"], PROMTAIL),
    (&["/config/snippets"], PROMTAIL),
    (
        &["/config/receivers"],
        "values for the Helm chart opentelemetry-collector; write its `config` to a file",
    ),
    (
        &["/serverFiles"],
        "values for the Helm chart prometheus; write serverFiles.\"prometheus.yml\" to a file",
    ),
];
const GRAFANA_ALERTING: &str = "a file of Grafana's alerting; translate it with `trefoil rules import`";
const GRAFANA_AGENT: &str = "a configuration of Grafana Agent; convert it with `alloy convert --source-format=static`, and check the result";
const WEB_CONFIG: &str = "the file of --web.config.file";
const K8S_MONITORING: &str = "values for version 1 of the Helm chart k8s-monitoring; run `helm template`, and check the configurations in its ConfigMaps";
const PROMTAIL: &str =
    "values for the Helm chart promtail; run `helm template`, and check the configuration in its Secret";

impl FileKind {
    /// The kind of a file with the keys of `file`.
    pub fn of(file: &Value) -> Self {
        let has = |path: &&str| file.pointer(path).is_some();
        let mut keys = file.as_object().into_iter().flat_map(serde_json::Map::keys);
        let product = Product::of(file);
        if let Some(collector) = Collector::of(file) {
            Self::Collector(collector)
        } else if has(&"/groups") && !has(&"/apiVersion") {
            Self::Rules
        } else if DASHBOARD.iter().any(has) {
            Self::Dashboard
        } else if let Some((_, name)) = OTHERS.iter().find(|(keys, _)| keys.iter().all(has))
            // If the file also has a server section, these keys are misplaced, and the key review explains that.
            && (*name != WEB_CONFIG || !has_own_section(file))
        {
            Self::Other(name)
        } else if !umbrella::parts(file).is_empty() {
            Self::Umbrella
        } else if let Some(chart) = Chart::of(file) {
            Self::Values(chart)
        } else if chart::is_undecided(file) || chart::has_common_values(file) && has_no_known_key(file) {
            Self::UnknownValues
        } else if has(&"/overrides")
            && keys.all(|key| RUNTIME.contains(&key.as_str()))
            && product != Product::Tempo
        {
            Self::Runtime
        } else if product == Product::Trefoil && has_no_known_key(file) {
            Self::Other("no configuration: none of its keys is known")
        } else {
            Self::Server(product)
        }
    }

    /// Whether the file has values for a chart that may be translated.
    pub fn has_values(self) -> bool {
        matches!(self, Self::Values(_) | Self::UnknownValues | Self::Umbrella)
    }
}

fn has_own_section(file: &Value) -> bool {
    Config::SETTINGS.iter().any(|setting| file.get(setting.name).is_some())
}

/// Whether `file` has keys, but none that a server knows.
fn has_no_known_key(file: &Value) -> bool {
    let effects = product::translate(Product::Trefoil, file).effects;
    let is_unknown = |(_, effect): &(String, KeyEffect)| {
        matches!(effect, KeyEffect::Ignored(_)) && effect.is_unknown_key()
    };
    !effects.is_empty() && effects.iter().all(is_unknown)
}

impl fmt::Display for FileKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Server(product) => write!(f, "a configuration of {product}"),
            Self::Collector(collector) => write!(f, "a configuration of {collector}"),
            Self::Runtime => {
                f.write_str("a runtime file with limits of tenants; name it in runtime_config.file")
            }
            Self::Rules => f.write_str("a file of rules; name it in rule_files"),
            Self::Dashboard => {
                f.write_str("a dashboard; import it in the UI with Dashboards → Import from Grafana")
            }
            Self::Values(chart) => write!(f, "values for the Helm chart {chart}"),
            Self::UnknownValues => write!(
                f,
                "values for a Helm chart, but its keys do not tell for which; name the chart with --from. These are translated: {}",
                Chart::ALL.map(Chart::name).join(", ")
            ),
            Self::Umbrella => f.write_str("values for a Helm chart that installs others"),
            Self::Other(name) => f.write_str(name),
        }
    }
}

#[cfg(test)]
mod tests;
