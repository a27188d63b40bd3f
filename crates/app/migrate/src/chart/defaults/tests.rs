use super::*;
use crate::chart::translate;

const DELETES: &str = "config.compactor.retention_enabled";
const RETENTION: &str =
    "loki: {structuredConfig: {compactor: {retention_enabled: true}, limits_config: {retention_period: 9d}}}";

fn parse(text: &str) -> Value {
    config::yaml::parse(text).unwrap()
}

#[track_caller]
fn assert_value(chart: Chart, file: &str, path: &str, expected: &str) {
    let values = translate(chart, &parse(file)).values;
    let expected = parse(&format!("value: {expected}"));
    assert_eq!(tree::at(&values, path), tree::at(&expected, "value"), "{chart}: {file}");
}

#[test]
fn every_default_feature_of_the_own_chart_is_known() {
    let values = parse(&std::fs::read_to_string("../../../deploy/chart/values.yaml").unwrap());
    assert_eq!(values["persistence"]["size"], VOLUME_SIZE);
    for path in tree::paths(&values["agent"]) {
        let is_on = tree::at(&values["agent"], &path) == Some(&true.into())
            && path.rsplit('.').next() != Some("create");
        assert!(!is_on || FEATURES.split_whitespace().any(|known| known == path), "{path}");
    }
}

#[test]
fn the_agent_has_only_the_features_of_the_original() {
    let reduced = "{kubelet: {enabled: false}, grafana: {enabled: false}, defaultRules: {create: false}, alertmanager: {enabled: false}, \
                   kubernetesServiceMonitors: {enabled: false}}";
    let all = "hostMetrics containers state kubelet apiServer operator operator.alertmanagerConfigs dashboards rules.alerts rules.records";
    for (chart, file, expected) in [
        (Chart::PrometheusStack, "{}", all),
        (Chart::PrometheusStack, reduced, "hostMetrics state operator"),
        (Chart::LokiStack, "{}", "logs"),
        (Chart::K8sMonitoring, "{}", ""),
        (Chart::K8sMonitoring, "hostMetrics: {enabled: true, windowsHosts: {enabled: true}}", ""),
        (Chart::K8sMonitoring, "hostMetrics: {enabled: true, linuxHosts: {enabled: true}}", "hostMetrics"),
        (Chart::K8sMonitoring, "clusterMetrics: {controlPlane: {enabled: true}}", ""),
    ] {
        let agent = translate(chart, &parse(file)).values["agent"].take();
        let on = FEATURES.split_whitespace().filter(|path| tree::at(&agent, path) != Some(&false.into()));
        assert_eq!(Vec::from_iter(on).join(" ").replace(".enabled", ""), expected, "{chart}: {file}");
    }
}

#[test]
fn an_empty_file_has_no_verdicts() {
    for chart in Chart::ALL {
        assert!(of(chart).is_object(), "{chart}");
        assert_eq!(translate(chart, &tree::empty()).effects, [], "{chart}");
    }
}

#[test]
fn only_what_the_original_deleted_is_deleted() {
    for (chart, pods, deletes) in [
        (Chart::Loki, "", "true"),
        (Chart::Loki, "deploymentMode: Distributed", "false"),
        (Chart::Loki, "deploymentMode: Distributed\ncompactor: {replicas: 1}", "true"),
        (Chart::LokiDistributed, "", "false"),
        (Chart::LokiDistributed, "compactor: {enabled: true}", "true"),
    ] {
        assert_value(chart, &format!("{RETENTION}\n{pods}"), DELETES, deletes);
    }
    let tables = "retention_deletes_enabled: true, retention_period: 7d";
    assert_value(Chart::Loki, &format!("tableManager: {{{tables}}}"), DELETES, "null");
    assert_value(Chart::Loki, &format!("tableManager: {{enabled: true, {tables}}}"), DELETES, "true");
    assert_value(Chart::Mimir, "{}", DELETES, "true");
    assert_value(Chart::PrometheusStack, "{}", "config.trefoil.enable_admin_api", "false");
}

#[test]
fn a_complete_text_has_the_defaults_of_its_product() {
    assert_value(
        Chart::Tempo,
        "{config: 'server: {}', tempo: {retention: 1h}}",
        "config.limits_config.block_retention",
        "14d",
    );
    assert_value(Chart::LokiDistributed, "loki: {config: 'server: {}'}", "multiTenant", "true");
}

#[test]
fn a_default_holds_until_it_is_replaced_or_removed() {
    let processors = "overrides: {defaults: {metrics_generator: {processors: [span-metrics]}}}";
    let path = "config.limits_config.metrics_generator_processors";
    assert_value(Chart::TempoDistributed, processors, path, "[]");
    assert_value(
        Chart::TempoDistributed,
        &format!("{processors}\nmetricsGenerator: {{enabled: true}}"),
        path,
        "[span-metrics]",
    );
    let path = "config.limits_config.max_total_query_length";
    assert_value(Chart::Mimir, "{}", path, "12000h");
    assert_value(Chart::Mimir, "mimir: {config: 'server: {}'}", path, "null");
    let path = "config.alertmanager.enable_api";
    assert_value(Chart::Mimir, "{}", path, "true");
    assert_value(Chart::Mimir, "alertmanager: {enabled: false}", path, "false");
    let path = "config.distributor.receivers.jaeger.protocols.grpc.endpoint";
    assert_value(Chart::Tempo, "{}", path, "':14250'");
    assert_value(Chart::Tempo, "tempo: {receivers: {jaeger: {protocols: {grpc: null}}}}", path, "null");
    let path = "alertmanager.inhibit_rules";
    let rules = &of(Chart::PrometheusStack)["alertmanager"]["inhibit_rules"];
    assert_value(
        Chart::PrometheusStack,
        "alertmanager: {config: {route: {receiver: a}}}",
        path,
        &rules.to_string(),
    );
    assert_value(Chart::PrometheusStack, "alertmanager: {config: {inhibit_rules: []}}", path, "[]");
}

#[test]
fn rules_and_blocks_stay_where_the_original_had_them() {
    let mount = |folder| {
        format!("extraVolumes: [{{name: a}}], extraVolumeMounts: [{{name: a, mountPath: {folder}/fake}}]")
    };
    let file = format!(
        "{{loki: {{storage: {{type: filesystem}}}}, singleBinary: {{{}}}}}",
        mount("/var/loki/rules")
    );
    assert_value(Chart::Loki, &file, "config.common.storage.filesystem.rules_directory", "/var/loki/rules");
    let file = format!("ruler: {{enabled: true, {}}}", mount("/etc/loki/rules"));
    assert_value(Chart::LokiDistributed, &file, "config.ruler.storage.local.directory", "/etc/loki/rules");
    assert_value(Chart::Loki, "loki: {storage: {object_store: {storage_prefix: a}}}", "bucket.prefix", "a");
    let both =
        "loki: {commonConfig: {storage: {s3: {bucketnames: a}}}, storage_config: {aws: {bucketnames: b}}}";
    assert_value(Chart::Loki, both, "bucket.name", "b");
    let minio = "{minio: {enabled: true}, singleBinary: {replicas: 1, persistence: {enabled: false}}}";
    assert_value(Chart::Loki, minio, "persistence.enabled", "true");
}

#[test]
fn differences_are_named_where_they_apply() {
    let rule = |le| {
        format!(
            "additionalPrometheusRulesMap: {{a: {{groups: [{{rules: [{{expr: 'b{{le=\"{le}\"}}'}}]}}]}}}}"
        )
    };
    let tables = "loki: {config: {table_manager: {retention_deletes_enabled: true, retention_period: 7d}}}";
    let selector = "prometheus: {prometheusSpec: {ruleSelector: {matchLabels: {a: b}}}}";
    for (chart, with, without, note) in [
        (Chart::PrometheusStack, "{}", "coreDns: {enabled: false}", "coreDns"),
        (Chart::PrometheusStack, "{}", selector, "ruleSelectorNil"),
        (Chart::PrometheusStack, &rule("1"), &rule("1.0"), "may match nothing"),
        (Chart::Loki, "{}", "loki: {storage: {type: filesystem}}", "has stored are not read"),
        (Chart::Loki, "{}", "write: {persistence: {size: 1Gi}}", "has a volume of 10Gi"),
        (
            Chart::Loki,
            "loki: {runtimeConfig: {overrides: {a: {retention_period: 9d}}}}",
            RETENTION,
            "no effect without",
        ),
        (Chart::K8sMonitoring, "clusterMetrics: {enabled: true}", "{}", "kubeletResource"),
        (
            Chart::K8sMonitoring,
            "clusterMetrics: {enabled: true, controlPlane: {enabled: true}}",
            "clusterMetrics: {enabled: true}",
            "kubeScheduler",
        ),
        (Chart::LokiStack, tables, "{}", "table_manager deletes"),
        (
            Chart::Tempo,
            "persistence: {size: 1Gi}",
            "persistence: {enabled: true, size: 1Gi}",
            "has no volume",
        ),
        (Chart::Tempo, "persistence: {storageClass: a}", "persistence: {storageClassName: a}", "ignores it"),
        (Chart::Tempo, "{}", "tempo: {retention: 1h}", "Traces are deleted after"),
    ] {
        let notes = [with, without].map(|file| translate(chart, &parse(file)).notes.concat());
        assert!(notes[0].contains(note) && !notes[1].contains(note), "{note}: {notes:?}");
    }
}

#[test]
fn a_value_that_changes_nothing_is_not_used() {
    let overridden = "loki: {limits_config: {query_timeout: 300s, max_query_series: 1}, structuredConfig: {limits_config: {max_query_series: 2}}}";
    for (chart, text, expected) in [
        (Chart::Loki, RETENTION, ""),
        (Chart::Loki, overridden, "loki.limits_config.max_query_series"),
        (Chart::Loki, "loki: {limits_config: {retention_period: 9d}}", "loki.limits_config.retention_period"),
        (
            Chart::Tempo,
            "tempo: {storage: {trace: {backend: local, s3: {bucket: a}}}}",
            "tempo.storage.trace.s3.bucket",
        ),
        (
            Chart::Loki,
            "gateway: {ingress: {enabled: true, hosts: [{host: a, paths: [{path: /, pathType: Prefix}]}]}}",
            "",
        ),
        (
            Chart::PrometheusStack,
            "prometheus: {enabled: true, prometheusSpec: {replicas: 1, retention: 10d}}",
            "",
        ),
    ] {
        let file = parse(text);
        let mut translated = translate(chart, &file);
        crate::verdicts::verify_values(&file, &mut translated);
        translated.effects.retain(|(_, effect)| matches!(effect, KeyEffect::Ignored(_)));
        assert_eq!(
            String::from_iter(translated.effects.into_iter().map(|(path, _)| path)),
            expected,
            "{text}"
        );
    }
}

#[test]
fn an_annotation_still_keeps_the_logs_of_a_pod_out() {
    for (keys, name, regex) in [
        ("", "logs_grafana_com_pods_enabled", "false|no|skip"),
        (", discoveryMethod: annotation, annotationSelector: a/b", "a_b", "false|no|skip|"),
    ] {
        let rules = format!(
            "[{{source_labels: [__meta_kubernetes_pod_annotation_{name}], regex: '{regex}', action: drop}}]"
        );
        assert_value(
            Chart::K8sMonitoring,
            &format!("podLogsViaLoki: {{enabled: true{keys}}}"),
            "agent.logs.relabelConfigs",
            &rules,
        );
    }
}
