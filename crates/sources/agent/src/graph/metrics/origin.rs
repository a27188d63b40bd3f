//! Builds the OTLP resource, scope and description of scraped series, as the Prometheus receivers of the
//! Collector and of Alloy do.

use super::{SeriesRow, own_labels, set, set_text};
use base::Result;
use config::keys::Keys;
use otel_processors::data::{FieldContent, RESOURCE, Record, SCOPE, ScopeGroup, set_attribute};
use serde_json::Value;
use std::net::IpAddr;
use wire::otlp::value::AnyValue;
use wire::series::MetricType;

/// Scope name for scraped series that have none. Processor rules use it to select these series.
pub const SCRAPE_SCOPE: &str =
    "github.com/open-telemetry/opentelemetry-collector-contrib/receiver/prometheusreceiver";
const ALLOY_SCOPE: &str = "otelcol/prometheusreceiver";

/// Discovery labels, without their prefix `__meta_kubernetes_`, and the resource attributes that they become.
const KUBERNETES: [(&str, &str); 7] = [
    ("pod_name", "k8s.pod.name"),
    ("pod_uid", "k8s.pod.uid"),
    ("pod_container_name", "k8s.container.name"),
    ("namespace", "k8s.namespace.name"),
    ("pod_node_name", "k8s.node.name"),
    ("node_name", "k8s.node.name"),
    ("endpoint_node_name", "k8s.node.name"),
];

/// The series that report on the scrape itself, with their descriptions.
const REPORT: [(&str, &str); 5] = [
    ("up", "The scraping was successful"),
    ("scrape_duration_seconds", "Duration of the scrape"),
    ("scrape_samples_scraped", "The number of samples the target exposed"),
    ("scrape_series_added", "The approximate number of new series in this scrape"),
    (
        "scrape_samples_post_metric_relabeling",
        "The number of samples remaining after metric relabeling was applied",
    ),
];

/// Pairs of a Prometheus unit and its UCUM symbol, which OTLP uses.
const UNITS: &[(&str, &str)] = &[
    ("days", "d"),
    ("hours", "h"),
    ("minutes", "min"),
    ("seconds", "s"),
    ("milliseconds", "ms"),
    ("microseconds", "us"),
    ("nanoseconds", "ns"),
    ("bytes", "By"),
    ("kibibytes", "KiBy"),
    ("mebibytes", "MiBy"),
    ("gibibytes", "GiBy"),
    ("kilobytes", "KBy"),
    ("megabytes", "MBy"),
    ("gigabytes", "GBy"),
    ("bytes_per_second", "By/s"),
    ("meters", "m"),
    ("volts", "V"),
    ("amperes", "A"),
    ("joules", "J"),
    ("watts", "W"),
    ("grams", "g"),
    ("celsius", "Cel"),
    ("hertz", "Hz"),
    ("ratio", "1"),
    ("percent", "%"),
];

/// Converts an OTLP unit into the unit for Prometheus metadata, such as `By` into `bytes`. The unit `1` and
/// annotations such as `{request}` become empty.
pub fn unit_word(unit: &str) -> &str {
    if unit == "1" || unit.starts_with('{') {
        return "";
    }
    UNITS.iter().find(|(_, symbol)| *symbol == unit).map_or(unit, |(word, _)| word)
}

/// Rules by which series become metrics. By default, the Collector's rules apply.
#[derive(Clone, Copy, Debug, Default)]
pub struct MetricOptions {
    is_alloy: bool,
    /// Whether all series count as gauges without a description.
    pub(super) ignores_metadata: bool,
}

impl MetricOptions {
    /// Reads the settings of a step `otlp`.
    ///
    /// # Errors
    /// A setting that the agent does not have.
    pub fn new(settings: &Value) -> Result<Self> {
        let keys = Keys::new("", settings);
        let conventions = keys.text("conventions");
        if conventions.as_deref().is_some_and(|name| name != "alloy" && name != "collector") {
            keys.refuse("conventions", "it must be alloy or collector");
        }
        let is_alloy = conventions.as_deref() == Some("alloy");
        let ignores_metadata = !keys.flag("honor_metadata").unwrap_or(!is_alloy);
        keys.finish().map(|()| Self { is_alloy, ignores_metadata })
    }

    /// Builds the resource for the series of one `job` and `instance`. Its attributes come from these two
    /// labels, the host and port in `instance`, the target's discovery labels, and finally the labels of
    /// `target_info`.
    pub(super) fn resource(self, job: &str, instance: &str, rows: &[&SeriesRow]) -> Record<'static> {
        let mut resource = Record::new(&RESOURCE);
        let attributes = resource.attributes_mut();
        set(attributes, "service.name", job);
        set(attributes, "service.instance.id", instance);
        let target = rows.iter().find_map(|row| row.target.as_ref());
        let discovered = |name: &str| {
            target.filter(|_| !self.ignores_metadata).and_then(|target| target.get(name)).unwrap_or_default()
        };
        let address = instance.rsplit_once(':');
        let (host, port) =
            address.map_or((instance, ""), |(host, port)| (host.trim_matches(['[', ']']), port));
        if target.is_some() || self.is_alloy {
            let is_local = host == "localhost"
                || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback() || ip.is_unspecified());
            set(attributes, "server.address", if is_local { "" } else { host });
            set(attributes, "net.host.name", if is_local || !self.is_alloy { "" } else { host });
            let scheme =
                if self.ignores_metadata || target.is_none() { "http" } else { discovered("__scheme__") };
            let older =
                [("net.host.port", port), ("http.scheme", scheme)].into_iter().filter(|_| self.is_alloy);
            // These attributes are set even if their values are empty.
            for (name, value) in [("server.port", port), ("url.scheme", scheme)].into_iter().chain(older) {
                set_attribute(
                    attributes,
                    name.as_bytes().into(),
                    AnyValue::String(value.as_bytes().to_vec().into()),
                );
            }
        } else if address.is_some() {
            set(attributes, "server.address", host);
            set(attributes, "server.port", port);
        }
        let meta = |name: &str| discovered(&format!("__meta_kubernetes_{name}"));
        KUBERNETES.iter().for_each(|(label, name)| set(attributes, name, meta(label)));
        if let kind @ ("ReplicaSet" | "DaemonSet" | "StatefulSet" | "Job" | "CronJob") =
            meta("pod_controller_kind")
        {
            set(attributes, &format!("k8s.{}.name", kind.to_lowercase()), meta("pod_controller_name"));
        }
        let infos = rows.iter().filter(|row| row.name() == "target_info");
        infos.flat_map(|row| own_labels(&row.labels)).for_each(|(name, value)| set(attributes, name, value));
        resource
    }

    /// Creates an empty scope group for `rows`. `labels` are their `otel_scope_*` labels, without that
    /// prefix.
    pub(super) fn scope(self, labels: &[(&str, &str)], rows: &[&SeriesRow]) -> ScopeGroup<'static> {
        let mut group = ScopeGroup { scope: Record::new(&SCOPE), items: Vec::new(), others: Vec::new() };
        if labels.is_empty() && (self.is_alloy || rows.iter().any(|row| row.target.is_some())) {
            set_text(&mut group.scope, 1, if self.is_alloy { ALLOY_SCOPE } else { SCRAPE_SCOPE });
        }
        for (name, value) in labels {
            match *name {
                "name" => set_text(&mut group.scope, 1, value),
                "version" => set_text(&mut group.scope, 2, value),
                "schema_url" => group.others.push((3, FieldContent::Bytes(value.as_bytes().to_vec().into()))),
                _ => set(group.scope.attributes_mut(), name, value),
            }
        }
        group
    }

    /// Gives `metric` the description, the unit and the type that the scrape of `row` has reported.
    pub(super) fn describe(self, metric: &mut Record<'static>, row: &SeriesRow) {
        let report = REPORT.iter().find(|(name, _)| *name == row.name());
        let (kind, help, unit) = match (report, &row.description) {
            (Some((name, help)), _) => {
                (MetricType::Gauge, *help, if name.ends_with("seconds") { "s" } else { "" })
            }
            (_, Some(known)) if !self.ignores_metadata => (known.kind, &*known.help, &*known.unit),
            _ if row.target.is_some() || self.ignores_metadata => (MetricType::Unknown, "", ""),
            _ => return,
        };
        // In OTLP's `Metric`, field 2 is the description and field 3 is the unit.
        set_text(metric, 2, help);
        set_text(metric, 3, UNITS.iter().find(|(word, _)| *word == unit).map_or(unit, |(_, symbol)| symbol));
        let kind = if row.histograms.is_empty() { kind } else { MetricType::Histogram };
        set(metric.attributes_mut(), "prometheus.type", kind.name());
    }
}
