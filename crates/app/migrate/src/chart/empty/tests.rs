use super::*;
use crate::chart::{Chart, translate};
use serde_json::json;

fn parse(text: &str) -> Value {
    config::yaml::parse(text).unwrap()
}

fn with(file: &str, path: &str, value: &Value) -> Value {
    let mut file = parse(file);
    tree::set(&mut file, path, value.clone());
    file
}

/// Whether the user is told about the value at `path`.
fn is_reported(translated: &TranslatedValues, path: &str) -> bool {
    let is_unused = |effect: &KeyEffect| effect.target(path).is_none();
    translated.notes.iter().any(|note| note.contains(path))
        || translated.effects.iter().any(|(key, effect)| is_within(path, key) && is_unused(effect))
}

#[test]
fn an_empty_value_stays_empty_in_the_installed_chart_or_is_reported() {
    let own = parse(&std::fs::read_to_string("../../../deploy/chart/values.yaml").unwrap());
    let mut tested = 0;
    let mut failures = Vec::new();
    for (chart, file) in [
        (Chart::Loki, "deploymentMode: SingleBinary"),
        (Chart::LokiStack, "{}"),
        (Chart::Tempo, "{}"),
        (Chart::Mimir, "{}"),
        (Chart::PrometheusStack, "alertmanager: {config: {route: {group_wait: 1s}}}"),
        (Chart::K8sMonitoring, "{clusterMetrics: {enabled: true}, podLogs: {enabled: true}}"),
    ] {
        let harmless = texts(defaults::of(chart), "harmless_if_empty");
        let mut targets = translate(chart, &parse(file)).targets;
        // The other roles have the same rows as these two.
        targets.retain(|(path, target)| {
            !harmless.iter().any(|(_, other)| other == path)
                && (!target.starts_with("roles.")
                    || path.starts_with("ingester.")
                    || path.starts_with("querier."))
        });
        for (path, target) in targets {
            let empty = [json!([]), json!({}), Value::Null, json!("")];
            // A section of the configuration is neither a switch nor a number.
            let off = [json!(false), json!(0)].into_iter().filter(|_| target != "config");
            for value in empty.into_iter().chain(off) {
                let translated = translate(chart, &with(file, &path, &value));
                let installed = defaults::effective(&own, &translated.values);
                if !tree::at(&installed, &target).is_none_or(is_unset) && !is_reported(&translated, &path) {
                    failures.push(format!("{chart}: {path}: {value} leaves a value in {target}"));
                }
                tested += 1;
            }
        }
    }
    assert!(failures.is_empty() && tested > 1000, "of {tested}:\n{}", failures.join("\n"));
}

#[test]
fn an_empty_limit_replaces_the_default_or_is_reported() {
    let limits = Config::default_keys()["limits_config"].take();
    let mut lists = 0;
    for (key, default) in limits.as_object().unwrap().iter().filter(|(_, default)| !is_unset(default)) {
        let empty = match default {
            Value::Array(_) => json!([]),
            Value::String(_) => json!(""),
            _ => continue,
        };
        let path = format!("loki.limits_config.{key}");
        let translated = translate(Chart::Loki, &with("{}", &path, &empty));
        let is_kept = translated.values["config"]["limits_config"][key] == empty;
        assert!(is_kept || empty.is_string() && is_reported(&translated, &path), "{key}");
        lists += usize::from(empty.is_array());
    }
    assert!(lists > 1);
}

#[test]
fn empty_values_with_a_meaning_are_kept() {
    let claim = "prometheus.prometheusSpec.storageSpec.volumeClaimTemplate.spec.storageClassName";
    for (chart, path, value, target, expected) in [
        (Chart::LokiStack, "promtail.tolerations", "[]", "agent.tolerations", "[]"),
        (Chart::Loki, "write.nodeSelector", "{a.io/worker: ''}", "nodeSelector", "{a.io/worker: ''}"),
        (
            Chart::Loki,
            "loki.runtimeConfig.overrides.a",
            "{retention_stream: []}",
            "runtimeConfig.overrides.a.retention_stream",
            "[]",
        ),
        (Chart::PrometheusStack, claim, "''", "persistence.storageClass", "'-'"),
    ] {
        let [value, expected] = [value, expected].map(|text| parse(&format!("a: {text}"))["a"].take());
        assert_eq!(
            tree::at(&translate(chart, &with("{}", path, &value)).values, target),
            Some(&expected),
            "{path}"
        );
    }
}

#[test]
fn an_empty_value_is_reported_only_where_its_meaning_changes() {
    for (chart, path, changed, same) in [
        (Chart::LokiStack, "promtail.config.snippets.pipelineStages", json!([]), json!([{"cri": {}}])),
        (Chart::LokiStack, "promtail.tolerations", Value::Null, json!([])),
        (Chart::Loki, "write.replicas", json!(0), json!(1)),
        (Chart::Tempo, "tempo.retention", Value::Null, json!("1h")),
        (Chart::PrometheusStack, "prometheus.prometheusSpec.retention", json!(""), json!("1d")),
        (
            Chart::PrometheusStack,
            "prometheus.prometheusSpec.scrapeConfigNamespaceSelector",
            Value::Null,
            json!({}),
        ),
    ] {
        let reported =
            [changed, same].map(|value| is_reported(&translate(chart, &with("{}", path, &value)), path));
        assert_eq!(reported, [true, false], "{path}");
    }
    let harmless = "{prometheus: {prometheusSpec: {scrapeInterval: '', tolerations: [], retentionSize: ''}}, \
                    grafana: {enabled: false, sidecar: {dashboards: {label: ''}}}}";
    assert!(!translate(Chart::PrometheusStack, &parse(harmless)).notes.concat().contains("are empty"));
}
