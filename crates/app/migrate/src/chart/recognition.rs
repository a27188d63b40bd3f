//! Detects the chart from the keys of a values file. Keys that several charts share are not used, because a wrong guess changes the number
//! of pods and loses the retention settings.

use super::tables::PODS;
use super::{Chart, TranslatedValues, stacks};
use crate::effect::KeyEffect;
use serde_json::Value;

/// Keys that only one chart has, separated by spaces.
const OWN_KEYS: [(Chart, &str); 6] = [
    (
        Chart::Loki,
        "/deploymentMode /singleBinary /write /read/replicas /backend/replicas /lokiCanary /chunksCache /resultsCache \
         /loki/storage /loki/commonConfig /loki/useTestSchema /loki/auth_enabled /loki/limits_config /loki/storage_config \
         /loki/rulerConfig /monitoring/selfMonitoring",
    ),
    (
        Chart::LokiStack,
        "/promtail/enabled /promtail/config /fluent-bit/enabled /filebeat/enabled /logstash/enabled /test_pod /loki/isDefault \
         /loki/persistence /loki/alerting_groups /loki/config/table_manager /loki/config/limits_config \
         /loki/config/schema_config /loki/config/compactor /loki/config/storage_config",
    ),
    (
        Chart::LokiDistributed,
        "/loki/storageConfig /memcachedChunks /memcachedFrontend /memcachedIndexQueries /memcachedIndexWrites",
    ),
    (
        Chart::Mimir,
        "/mimir /chunks-cache /index-cache /metadata-cache /results-cache /ingester/persistentVolume \
         /compactor/persistentVolume /store_gateway/replicas /store_gateway/resources /store_gateway/persistentVolume \
         /store_gateway/zoneAwareReplication /store_gateway/nodeSelector \
         /overrides_exporter/replicas /alertmanager/fallbackConfig /nginx/replicas /nginx/ingress /nginx/enabled",
    ),
    (
        Chart::Tempo,
        "/tempoQuery /tempo/retention /tempo/receivers /tempo/storage /tempo/metricsGenerator /tempo/resources \
         /tempo/multitenancyEnabled /tempo/repository /tempo/tag /tempo/server /tempo/overrides /tempo/global_overrides \
         /tempo/reportingEnabled /tempo/extraArgs",
    ),
    (
        Chart::TempoDistributed,
        "/traces /metricsGenerator /multitenancyEnabled /global_overrides /tempo/structuredConfig /blockBuilder /liveStore \
         /compactor/config /ingester/config /distributor/config",
    ),
];

/// Top-level keys that many charts have, but that no product configuration has.
const COMMON_VALUES: &str = "replicas replicaCount image resources persistence service serviceAccount serviceMonitor ingress gateway \
                             minio grafana nameOverride fullnameOverride nodeSelector tolerations";

/// Returns the chart that `file` has values for, if its keys leave no doubt. The chart must have more than
/// twice as many of its `OWN_KEYS` in the file as any other chart.
pub fn chart_of(file: &Value) -> Option<Chart> {
    if let Some(chart) = stacks::chart_of(file) {
        return Some(chart);
    }
    let mut counts = OWN_KEYS.map(|(chart, keys)| (count(file, keys), chart));
    counts.sort_by_key(|(count, _)| std::cmp::Reverse(*count));
    match counts {
        // Helm ignores keys that a chart does not have, so files often have a few of another chart.
        [(most, chart), (second, _), ..] if most > 2 * second => Some(chart),
        [(0, _), ..] if has_pods(file) && file.pointer("/storage/trace").is_some() => {
            Some(Chart::TempoDistributed)
        }
        [(0, _), ..] if has_pods(file) && file.get("loki").is_some() => Some(Chart::LokiDistributed),
        _ => None,
    }
}

/// Whether `file` has values for a Loki, Mimir or Tempo chart, but its keys do not identify which chart.
pub fn is_undecided(file: &Value) -> bool {
    let has_own_keys = OWN_KEYS.iter().any(|(_, keys)| count(file, keys) > 0);
    (has_own_keys || has_pods(file) || count(file, "/loki /tempo") > 0) && chart_of(file).is_none()
}

/// Whether `file` has keys that are usual among the values of any chart.
pub fn has_common_values(file: &Value) -> bool {
    COMMON_VALUES.split_whitespace().any(|key| file.get(key).is_some())
}

/// Whether `file` says something about pods. Configurations have sections of the same names, but none of these keys in them.
pub fn has_pods(file: &Value) -> bool {
    let keys = "replicas resources persistence persistentVolume zoneAwareReplication extraArgs extraEnv extraVolumes nodeSelector \
                tolerations affinity ingress basicAuth";
    PODS.iter().any(|(pods, _)| keys.split_whitespace().any(|key| file[pods].get(key).is_some()))
}

/// Rejects the chart that the user named if `file` clearly belongs to another product's chart. Any other mismatch is only reported.
pub fn judge(file: &Value, translated: &mut TranslatedValues) {
    let named = translated.chart;
    match chart_of(file).filter(|found| *found != named) {
        Some(found) if found.product() != named.product() => {
            let reason = format!(
                "the values are those of the chart {found}, not of {named}; correct or remove the option"
            );
            translated.report("--from", KeyEffect::Refused(reason.into()));
        }
        Some(found) => translated
            .notes
            .push(format!("The values look like those of the chart {found}, but are read as {named}.")),
        None => {}
    }
}

fn count(file: &Value, pointers: &str) -> usize {
    pointers.split_whitespace().filter(|pointer| file.pointer(pointer).is_some()).count()
}
