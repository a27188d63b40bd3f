use super::tables::{COMMON, LIFTED, LOKI_STACK, PODS};
use super::*;
use crate::tree::take;

fn read(path: &str) -> Value {
    let path = format!("{}/../../../deploy/{path}", env!("CARGO_MANIFEST_DIR"));
    config::yaml::parse(&std::fs::read_to_string(path).unwrap()).unwrap()
}

/// Translates one of the examples, which the tests of the chart render, too.
fn example(name: &str) -> TranslatedValues {
    let file = read(&format!("tests/values/{name}.yaml"));
    let chart = Chart::of(&file).unwrap();
    assert_eq!(chart.to_string(), name);
    translate(chart, &file)
}

fn parse(text: &str) -> Value {
    config::yaml::parse(text).unwrap()
}

/// Whether the chart has the value `path`. Roles also have what stands for all pods.
fn exists(values: &Value, path: &str) -> bool {
    let common = path.strip_prefix("roles.").and_then(|path| path.split_once('.'));
    tree::has_key(values, path) || common.is_some_and(|(_, value)| tree::has_key(values, value))
}

#[test]
fn every_value_exists_in_the_chart() {
    let schema = read("chart/values.yaml");
    let targets = COMMON.iter().chain(LOKI_STACK).filter_map(|(_, found)| match found {
        KeyEffect::UsedAs(target) => Some(target.as_ref()),
        _ => None,
    });
    for target in targets.chain(LIFTED.iter().map(|(_, target)| *target)) {
        assert!(tree::has_key(&schema, target), "{target}");
    }
    for (_, role) in PODS.iter().filter(|(_, role)| !matches!(*role, "" | tables::NO_PODS)) {
        assert!(tree::has_key(&schema, &format!("roles.{role}.replicas")), "{role}");
    }
    for name in ["loki", "loki-stack", "loki-distributed", "mimir-distributed", "tempo", "tempo-distributed"]
    {
        for (path, effect) in example(name).effects {
            if let KeyEffect::UsedAs(target) = &effect {
                assert!(exists(&schema, target), "{name}: {path} as {target}");
            }
            assert!(!matches!(effect, KeyEffect::Refused(_)), "{name}: {path}");
        }
    }
}

#[test]
fn equal_pods_take_the_place_of_read_and_write() {
    let expected = parse(
        r#"
agent: {enabled: false}
replicas: 3
replicationFactor: 3
multiTenant: false
bucket: {type: s3, name: acme-loki, region: eu-central-1}
persistence: {size: 50Gi, storageClass: gp3}
resources: {requests: {cpu: "2", memory: 4Gi}, limits: {memory: 8Gi}}
runtimeConfig: {overrides: {shop: {ingestion_rate_mb: 50}}}
serviceAccount: {annotations: {eks.amazonaws.com/role-arn: "arn:aws:iam::123456789012:role/loki"}}
monitoring: {serviceMonitor: true}
serviceAliases:
  enabled: false
  services: {loki-gateway: [80], loki-write: [3100], loki-read: [3100], loki-backend: [3100]}
config:
  common: {storage: {s3: {s3forcepathstyle: false, insecure: false}}}
  compactor: {retention_enabled: true}
  limits_config: {
    retention_period: 744h, ingestion_rate_mb: 20, ingestion_burst_size_mb: 40, query_timeout: 300s, max_line_size: 256KB,
    max_label_names_per_series: 15, max_label_value_length: 2048, max_structured_metadata_entries_count: 128, reject_old_samples_max_age: 1w
  }
  trefoil: {anonymous_permissions: [loki]}
"#,
    );
    let translated = example("loki");
    let mut values = translated.values;
    // Keys that Loki needs and Trefoil accepts may stay.
    for path in ["config.compactor.delete_request_store", "config.limits_config.allow_structured_metadata"] {
        take(&mut values, path);
    }
    assert_eq!(values, expected);
}

#[test]
fn roles_keep_their_pods() {
    let values = example("loki-distributed").values;
    for (path, value) in [
        ("mode", Value::from("distributed")),
        ("bucket.type", "gcs".into()),
        ("bucket.name", "acme-logs".into()),
        ("persistence.size", "100Gi".into()),
        ("roles.ingester.replicas", 6.into()),
        ("roles.ingester.resources.limits.memory", "8Gi".into()),
        ("roles.distributor.autoscaling.cpuPercent", 60.into()),
        ("roles.query-frontend.replicas", 2.into()),
        ("roles.querier.nodeSelector.disk", "ssd".into()),
        ("config.ingester.max_chunk_age", "2h".into()),
    ] {
        assert_eq!(tree::at(&values, path), Some(&value), "{path}");
    }
    assert_eq!(tree::at(&values, "roles.ruler.replicas"), None);
    assert_eq!(tree::at(&values, "multiTenant"), None);
}

#[test]
fn the_configurations_of_mimir_and_tempo_are_translated() {
    let mimir = example("mimir-distributed").values;
    for (path, value) in [
        ("multiTenant", Value::from(false)),
        ("bucket.name", "mimir-blocks".into()),
        ("bucket.endpoint", "minio.storage.svc:9000".into()),
        ("config.common.storage.s3.access_key_id", "${AWS_ACCESS_KEY_ID}".into()),
        ("config.limits_config.ingestion_rate", 200_000.into()),
        ("runtimeConfig.overrides.shop.ingestion_rate", 500_000.into()),
        ("roles.index-gateway.replicas", 3.into()),
    ] {
        assert_eq!(tree::at(&mimir, path), Some(&value), "{path}");
    }
    assert_eq!(tree::at(&mimir, "config.server"), None);
    let tempo = example("tempo-distributed").values;
    for (path, value) in [
        ("multiTenant", Value::from(true)),
        ("bucket.type", "azure".into()),
        ("bucket.region", "acme".into()),
        ("config.limits_config.ingestion_rate_limit_bytes", 30_000_000.into()),
        ("config.limits_config.block_retention", "336h".into()),
    ] {
        assert_eq!(tree::at(&tempo, path), Some(&value), "{path}");
    }
}

#[test]
fn volumes_and_receivers_are_kept() {
    let file = parse(
        r"
loki: {storageConfig: {}}
ingester:
  persistence: {enabled: true, claims: [{name: wal, size: 10Gi}, {name: data, size: 500Gi, storageClass: fast}]}
  extraVolumes: [{name: ca, secret: {secretName: ca}}]
alertmanager:
  fallbackConfig: 'route: {receiver: team}'
",
    );
    let TranslatedValues { values, effects, .. } = translate(Chart::LokiDistributed, &file);
    assert_eq!(values["persistence"], parse("{enabled: true, size: 500Gi, storageClass: fast}"));
    assert_eq!(values["roles"]["ingester"]["extraVolumes"][0]["name"], "ca");
    assert_eq!(values["alertmanager"]["route"]["receiver"], "team");
    let effect_of = |name: &str| effects.iter().find(|(path, _)| path == name).map(|(_, effect)| effect);
    assert!(matches!(effect_of("ingester.persistence.claims"), Some(KeyEffect::UsedAs(_))), "{effects:?}");
    assert!(matches!(effect_of("alertmanager.fallbackConfig"), Some(KeyEffect::UsedAs(_))), "{effects:?}");
}

#[test]
fn a_template_is_not_guessed() {
    let file = parse("{mimir: {config: 'limits: {{ .Values.limits }}'}}");
    let effects = translate(Chart::Mimir, &file).effects;
    assert!(matches!(&effects[..], [(path, KeyEffect::Ignored(_))] if path == "mimir.config"), "{effects:?}");
}

#[test]
fn several_pods_need_a_bucket() {
    let lacks_bucket = |text: &str| {
        let file = parse(text);
        translate(Chart::of(&file).unwrap(), &file).lacks_bucket()
    };
    assert!(lacks_bucket("{deploymentMode: SimpleScalable, minio: {enabled: true}}"));
    assert!(lacks_bucket("{mimir: {structuredConfig: {}}}"));
    assert!(!lacks_bucket("{deploymentMode: SingleBinary, loki: {storage: {type: filesystem}}}"));
    assert!(!lacks_bucket("{deploymentMode: Distributed, loki: {storage: {bucketNames: {chunks: a}}}}"));
}

#[test]
fn configurations_are_no_values() {
    for text in ["{}", "{schema_config: {}}", "{storage: {trace: {}}, ingester: {}}", "{blocks_storage: {}}"]
    {
        assert_eq!(Chart::of(&parse(text)), None, "{text}");
    }
}

#[test]
fn passwords_that_would_protect_nothing_are_refused() {
    for text in [
        "{deploymentMode: SimpleScalable, gateway: {basicAuth: {enabled: true, username: a}}}",
        "{loki: {storageConfig: {a: 1}}, gateway: {basicAuth: {enabled: true}}}",
    ] {
        let file = config::yaml::parse(text).unwrap();
        let effects = translate(Chart::of(&file).unwrap(), &file).effects;
        let refused = effects.iter().filter(|(_, effect)| matches!(effect, KeyEffect::Refused(_)));
        assert_eq!(refused.map(|(key, _)| key.as_str()).collect::<Vec<_>>(), ["gateway.basicAuth.enabled"]);
        let off = config::yaml::parse(&text.replace("true", "false")).unwrap();
        let effects = translate(Chart::of(&off).unwrap(), &off).effects;
        assert!(!effects.iter().any(|(_, effect)| matches!(effect, KeyEffect::Refused(_))), "{effects:?}");
    }
}

#[test]
fn values_are_known_by_their_pods_too() {
    for (text, chart) in [
        ("{loki: {}, ingester: {persistence: {size: 1Gi}}}", Chart::LokiDistributed),
        ("{store_gateway: {replicas: 1}}", Chart::Mimir),
        ("{storage: {trace: {}}, querier: {resources: {}}}", Chart::TempoDistributed),
    ] {
        assert_eq!(Chart::of(&parse(text)), Some(chart), "{text}");
    }
}

#[test]
fn zones_and_receivers_that_would_be_lost_are_refused() {
    let refused = |text: &str| {
        let effects = translate(Chart::Mimir, &parse(text)).effects.into_iter();
        effects
            .filter(|(_, effect)| matches!(effect, KeyEffect::Refused(_)))
            .map(|(key, _)| key)
            .collect::<String>()
    };
    for (zones, expected) in [
        ("zones: [{name: a, nodeSelector: {zone: a}}]", "ingester.zoneAwareReplication"),
        ("zoneA: {nodeSelector: {zone: a}}", "ingester.zoneAwareReplication"),
        ("enabled: false, zones: [{name: a, nodeSelector: {zone: a}}]", ""),
        ("enabled: true, zones: [{name: a, nodeSelector: null}]", ""),
    ] {
        assert_eq!(refused(&format!("ingester: {{zoneAwareReplication: {{{zones}}}}}")), expected, "{zones}");
    }
    assert_eq!(
        refused("alertmanager: {fallbackConfig: '{{ include \"own\" . }} {'}"),
        "alertmanager.fallbackConfig"
    );
}

/// The keys whose effect passes `is_wanted`.
fn keys_with(effects: &Effects, is_wanted: fn(&KeyEffect) -> bool) -> Vec<&str> {
    effects.iter().filter(|(_, effect)| is_wanted(effect)).map(|(key, _)| key.as_str()).collect()
}

fn ignored_keys(effects: &Effects) -> Vec<&str> {
    keys_with(effects, |effect| matches!(effect, KeyEffect::Ignored(_)))
}

const STORE_CHARTS: [Chart; 4] = [Chart::Loki, Chart::LokiDistributed, Chart::Mimir, Chart::TempoDistributed];

#[test]
fn an_ingress_gets_only_the_paths_that_the_original_led_to_the_api() {
    let paths = |server: &str, paths: &str| {
        let text =
            format!("{{loki: {{server: {server}}}, ingress: {{enabled: true, hosts: [a], paths: {paths}}}}}");
        let TranslatedValues { values, .. } = translate(Chart::Loki, &parse(&text));
        (values["ingress"]["enabled"] == true).then(|| values["ingress"]["paths"].to_string())
    };
    for (server, original, expected) in [
        ("{}", "{write: [/loki/api/v1/push, /ring]}", Some(r#"["/loki/api/v1/push"]"#)),
        ("{}", "{distributor: [/loki]}", Some(r#"["/loki/api/v1/push"]"#)),
        ("{}", "{read: [/loki/api/v1/label/app]}", Some(r#"["/loki/api/v1/label/app"]"#)),
        ("{}", "{read: [{path: /loki/api, pathType: Exact}]}", None),
        ("{}", "{ingester: [/]}", None),
        ("{http_path_prefix: /logs}", "{write: [/logs/loki]}", Some(r#"["/logs/loki/api/v1/push"]"#)),
    ] {
        assert_eq!(paths(server, original).as_deref(), expected, "{original}");
    }
}

#[test]
fn clients_without_a_token_may_do_what_the_original_allowed() {
    let admin_api = "prometheus: {prometheusSpec: {enableAdminAPI: true}}";
    for (chart, file, expected) in [
        (Chart::Loki, "{}", "[loki]"),
        (Chart::LokiStack, "{}", "[loki]"),
        (Chart::LokiDistributed, "{}", "[loki]"),
        (Chart::Mimir, "{}", "[mimir]"),
        (Chart::Tempo, "{}", "[tempo]"),
        (Chart::TempoDistributed, "{}", "[tempo]"),
        (Chart::PrometheusStack, "{}", "[prometheus, alertmanager]"),
        (Chart::PrometheusStack, "alertmanager: {enabled: false}", "[prometheus]"),
        (Chart::PrometheusStack, admin_api, "[prometheus, alertmanager, admin-api]"),
        (Chart::K8sMonitoring, "{}", "null"),
    ] {
        let values = translate(chart, &parse(file)).values;
        let expected = parse(&format!("names: {expected}"));
        assert_eq!(
            values["config"]["trefoil"]["anonymous_permissions"], expected["names"],
            "{chart}: {file}"
        );
    }
}

#[test]
fn only_an_ingress_that_is_kept_asks_the_chart_to_publish_a_server_without_tokens() {
    for (ingress, expected) in
        [("{enabled: true, hosts: [a]}", Value::from(false)), ("{enabled: true}", Value::Null)]
    {
        let values = translate(Chart::Loki, &parse(&format!("ingress: {ingress}"))).values;
        assert_eq!(values["config"]["trefoil"]["require_token"], expected, "{ingress}");
    }
}

#[test]
fn what_one_ingress_of_one_host_cannot_express_is_reported() {
    for (text, is_on, reported) in [
        ("ingress: {enabled: true, hosts: [a, b]}", true, "ingress.hosts"),
        ("ingress: {enabled: true, hosts: ['{{ .Values.host }}']}", false, "ingress.hosts"),
        ("ingress: {enabled: true, tls: [{secretName: a}]}", false, "ingress.tls"),
        ("ingress: {enabled: true, hosts: [a], tls: [{hosts: [a]}]}", false, "ingress.tls"),
        ("ingress: {enabled: true, hosts: [a], tls: [{secretName: b, hosts: [b]}]}", false, "ingress.tls"),
        (
            "{ingress: {enabled: true}, gateway: {ingress: {enabled: true, hosts: [a]}}}",
            false,
            "gateway.ingress",
        ),
    ] {
        let TranslatedValues { values, effects, .. } = translate(Chart::Loki, &parse(text));
        assert_eq!(values["ingress"]["enabled"], is_on, "{text}");
        let ignored = ignored_keys(&effects);
        assert!(
            ignored.contains(&reported) && ignored.contains(&"ingress.enabled") != is_on,
            "{text}: {ignored:?}"
        );
    }
}

#[test]
fn services_and_the_ingresses_of_the_stack_are_reported_and_not_exposed() {
    let service = "service: {type: LoadBalancer, loadBalancerSourceRanges: [10.0.0.0/8]}";
    let of_stores = STORE_CHARTS.map(|chart| (chart, "gateway", service));
    let of_stack = ["prometheus", "alertmanager"].into_iter().flat_map(|pods| {
        [service, "ingress: {enabled: true}"].map(|value| (Chart::PrometheusStack, pods, value))
    });
    for (chart, pods, value) in of_stores.into_iter().chain(of_stack) {
        let TranslatedValues { values, effects, .. } =
            translate(chart, &parse(&format!("{pods}: {{enabled: true, {value}}}")));
        assert!(values.get("service").is_none() && values["ingress"]["enabled"] != true, "{chart}");
        let key = if value == service { "service" } else { "ingress.enabled" };
        assert_eq!(ignored_keys(&effects), [format!("{pods}.{key}")], "{chart}");
    }
}

#[test]
fn restrictions_of_clients_that_would_be_lost_are_refused() {
    let policy = "networkPolicy: {enabled: true, ingress: {namespaceSelector: {matchLabels: {team: a}}}}";
    let of_stack = [
        ("prometheus: {networkPolicy: {enabled: true}}", "prometheus.networkPolicy.enabled"),
        ("alertmanager: {networkPolicy: {enabled: true}}", "alertmanager.networkPolicy.enabled"),
        ("prometheus: {prometheusSpec: {listenLocal: true}}", "prometheus.prometheusSpec.listenLocal"),
        (
            "alertmanager: {alertmanagerSpec: {listenLocal: true}}",
            "alertmanager.alertmanagerSpec.listenLocal",
        ),
    ];
    let refused = |chart, text: &str| {
        let effects = translate(chart, &parse(text)).effects;
        keys_with(&effects, |effect| matches!(effect, KeyEffect::Refused(_))).concat()
    };
    let of_stores = STORE_CHARTS.map(|chart| (chart, policy, "networkPolicy.ingress"));
    let of_stack = of_stack.map(|(text, key)| (Chart::PrometheusStack, text, key));
    for (chart, text, key) in of_stores.into_iter().chain(of_stack) {
        assert_eq!(refused(chart, text), key, "{chart}");
        assert_eq!(refused(chart, &text.replace("true", "false")), "", "{chart}");
    }
    assert_eq!(refused(Chart::Loki, "networkPolicy: {enabled: true, ingress: {namespaceSelector: {}}}"), "");
    let of_tempo =
        |external| format!("networkPolicy: {{enabled: true, ingress: true, allowExternal: {external}}}");
    assert_eq!(refused(Chart::TempoDistributed, &of_tempo(false)), "networkPolicy.allowExternal");
    assert_eq!(refused(Chart::TempoDistributed, &of_tempo(true)), "");
}

fn refused_keys(chart: Chart, text: &str) -> String {
    keys_with(&translate(chart, &parse(text)).effects, |effect| matches!(effect, KeyEffect::Refused(_)))
        .join(" ")
}

#[test]
fn charts_of_one_pod_keep_their_volume_and_retention() {
    for (name, path, value) in [
        ("tempo", "config.limits_config.block_retention", Value::from("72h")),
        ("tempo", "config.distributor.receivers.zipkin.endpoint", ":9411".into()),
        ("tempo", "persistence.storageClass", "fast".into()),
        ("loki-stack", "config.limits_config.retention_period", "168h".into()),
        ("loki-stack", "agent.logs.stages", parse("[{drop: {expression: healthz}}]")),
        ("loki-stack", "agent.state.enabled", false.into()),
    ] {
        let values = example(name).values;
        assert_eq!(tree::at(&values, path), Some(&value), "{name}: {path}");
        assert_eq!(
            (&values["replicas"], values.get("mode"), values.get("multiTenant")),
            (&1.into(), None, None)
        );
        assert_eq!(values["config"]["compactor"]["retention_enabled"], true);
    }
}

#[test]
fn lines_keep_the_labels_of_promtail_before_the_own_rules() {
    let file = parse("promtail: {config: {snippets: {extraRelabelConfigs: [{target_label: own}]}}}");
    let values = translate(Chart::LokiStack, &file).values;
    let mut labels: Vec<_> =
        items(&values, "agent.logs.relabelConfigs").iter().map(|rule| &rule["target_label"]).collect();
    labels.dedup();
    assert_eq!(labels, ["node_name", "app", "instance", "component", "job", "own"]);
}

#[test]
fn a_chart_is_not_guessed() {
    for text in [
        "{ingester: {replicas: 3}}",
        "{loki: {structuredConfig: {}}}",
        "{persistence: {enabled: true}}",
        "{gateway: {ingress: {enabled: true}}}",
        "{loki: {commonConfig: {}, persistence: {}}}",
    ] {
        assert_eq!(crate::FileKind::of(&parse(text)), crate::FileKind::UnknownValues, "{text}");
    }
    assert_eq!(refused_keys(Chart::Tempo, "{deploymentMode: SingleBinary}"), "--from");
}

#[test]
fn no_section_hides_an_unknown_value() {
    let of_loki =
        "loki write read backend gateway chunksCache rollout_operator sidecar test monitoring minio";
    let of_stack = "prometheusOperator alertmanager alertmanager.alertmanagerSpec prometheus grafana";
    for (chart, sections) in [
        (Chart::Loki, of_loki),
        (Chart::Mimir, "ingester alertmanager query_scheduler nginx kafka"),
        (Chart::TempoDistributed, "traces.otlp.grpc metricsGenerator"),
        (Chart::PrometheusStack, of_stack),
        (Chart::K8sMonitoring, "alloy-metrics collectors"),
    ] {
        for section in sections.split(' ') {
            let mut file = tree::empty();
            tree::set(&mut file, section, parse("{novel: 1}"));
            if section == "metricsGenerator" {
                file[section]["enabled"] = true.into();
            }
            assert_eq!(ignored_keys(&translate(chart, &file).effects).len(), 1, "{chart}: {section}");
        }
    }
    let harmless =
        "{write: {image: {tag: a}, novel: false}, read: {replicas: 2}, minio: {enabled: false, mode: a}}";
    assert_eq!(ignored_keys(&translate(Chart::Loki, &parse(harmless)).effects), [""; 0]);
}

#[test]
fn a_kept_value_that_needs_a_dropped_one_is_refused() {
    let key = "loki: {storage: {s3: {accessKeyId: '${KEY}'}}}";
    let file = "loki: {storage: {s3: {http_config: {ca_file: /certs/ca.pem}}}}";
    let mount = "extraVolumeMounts: [{name: ca, mountPath: /certs}]";
    let call = r#"config: {receivers: [{name: a, slack_configs: [{text: '{{ template "own" . }}'}]}]}"#;
    for (chart, lacking, complete, expected) in [
        (
            Chart::Loki,
            format!("{{{key}}}"),
            format!("{{{key}, backend: {{extraEnv: [{{name: KEY}}]}}}}"),
            "loki.storage.s3.accessKeyId",
        ),
        (
            Chart::LokiDistributed,
            format!("{{{file}}}"),
            format!("{{{file}, ingester: {{{mount}, extraVolumes: [{{name: ca}}]}}}}"),
            "loki.storage.s3.http_config.ca_file",
        ),
        (
            Chart::Loki,
            format!("write: {{{mount}}}"),
            format!("{{write: {{{mount}}}, global: {{extraVolumes: [{{name: ca}}]}}}}"),
            "write.extraVolumeMounts",
        ),
        (
            Chart::PrometheusStack,
            format!("alertmanager: {{{call}}}"),
            format!(
                r#"alertmanager: {{{call}, templateFiles: {{a.tmpl: '{{{{ define "own" }}}}{{{{ end }}}}'}}}}"#
            ),
            "alertmanager.config.receivers.slack_configs.text",
        ),
        (
            Chart::Loki,
            "loki: {rulerConfig: {external_url: 'http://{{ .Release.Name }}'}}".to_owned(),
            "loki: {rulerConfig: {external_url: 'http://a'}}".to_owned(),
            "loki.rulerConfig.external_url",
        ),
        (
            Chart::Loki,
            "write: {resources: {requests: {memory: 2Gi}, limits: {memory: 2000Mi}}}".to_owned(),
            "write: {resources: {requests: {memory: 2Gi}, limits: {memory: 2100Mi}}}".to_owned(),
            "write.resources.requests.memory",
        ),
    ] {
        assert_eq!(refused_keys(chart, &lacking), expected);
        assert_eq!(refused_keys(chart, &complete), "", "{complete}");
    }
}

#[test]
fn variables_volumes_and_objects_are_completed() {
    let file = parse(
        r"
loki: {storage: {s3: {secretAccessKey: 'a$$b'}}}
global: {extraArgs: [-config.expand-env=true], extraEnv: [{name: A, value: a}]}
write:
  extraEnv: [{name: B, valueFrom: {secretKeyRef: {name: keys, key: b}}}, {name: GOMEMLIMIT, value: 1GiB}]
  extraVolumes: [{name: data, emptyDir: {}}]
  extraVolumeMounts: [{name: data, mountPath: /var/loki}]
extraObjects: [{kind: ExternalSecret, spec: {target: {name: keys}}}, {kind: ConfigMap, metadata: {name: other}}]
",
    );
    let TranslatedValues { values, effects, .. } = translate(Chart::Loki, &file);
    let names =
        |list| items(&values, list).iter().map(|item| item["name"].as_str().unwrap()).collect::<Vec<_>>();
    assert_eq!(names("extraEnv"), ["A", "B"]);
    assert_eq!((names("extraVolumes"), names("extraVolumeMounts")), (vec!["extra-data"], vec!["extra-data"]));
    assert_eq!(items(&values, "extraObjects"), &items(&file, "extraObjects")[..1]);
    assert_eq!(ignored_keys(&effects), ["extraObjects"]);
    assert_eq!(values["config"]["common"]["storage"]["s3"]["secret_access_key"], "a$b");
}

#[test]
fn an_empty_value_in_a_list_keeps_its_meaning() {
    let jobs = "[{job_name: a, relabel_configs: [{target_label: b, replacement: ''}]}]";
    let file = parse(&format!("prometheus: {{prometheusSpec: {{additionalScrapeConfigs: {jobs}}}}}"));
    assert_eq!(translate(Chart::PrometheusStack, &file).values["agent"]["scrapeConfigs"], parse(jobs));
}

#[test]
fn the_plain_sections_of_a_template_are_read() {
    let text = "server:\n  {{- toYaml .Values.loki.server | nindent 2 }}\nlimits_config:\n  retention_period: 9d\n\
                {{- if .Values.a }}\nauth_enabled: true\n{{- end }}\n";
    let translated =
        |text: &str| translate(Chart::LokiDistributed, &serde_json::json!({"loki": {"config": text}}));
    let TranslatedValues { values, effects, .. } = translated(text);
    assert_eq!(
        values["config"],
        parse(
            "{limits_config: {retention_period: 9d, max_line_size: 256KB, max_label_names_per_series: 15, \
             max_label_value_length: 2048, max_structured_metadata_entries_count: 128, reject_old_samples_max_age: 1w}, \
             trefoil: {anonymous_permissions: [loki]}}"
        )
    );
    assert_eq!((values.get("multiTenant"), ignored_keys(&effects)), (None, vec!["loki.config"]));
    let hidden = translated(&text.replace("9d\n", "9d\n  a: {{ .Values.a }}\n"));
    assert!(crate::effect::check(&hidden.effects).is_err());
}

#[test]
fn a_volume_does_not_take_the_place_of_a_store_that_is_not_translated() {
    let file = parse("loki: {config: {storage_config: {aws: {s3: 's3://eu-west-1/logs'}}}}");
    assert!(translate(Chart::LokiStack, &file).lacks_bucket());
}

#[test]
fn a_translation_collects_and_generates_only_what_the_original_did() {
    let processors = "config.limits_config.metrics_generator_processors";
    let ruler = "loki: {rulerConfig: {storage: {type: local, local: {directory: /rules}}}}";
    for (chart, file, path, expected) in [
        (Chart::PrometheusStack, "{}", "agent.logs.enabled", "false"),
        (Chart::PrometheusStack, "{}", "agent.events.enabled", "false"),
        (
            Chart::PrometheusStack,
            "alertmanager: {config: {route: {group_by: []}}}",
            "alertmanager.route.group_by",
            "[]",
        ),
        (Chart::Tempo, "{}", processors, "[]"),
        (Chart::TempoDistributed, "{}", processors, "[]"),
        (
            Chart::Tempo,
            "tempo: {metricsGenerator: {enabled: true}}",
            processors,
            "[service-graphs, span-metrics]",
        ),
        (Chart::Loki, "{}", "sidecar", "null"),
        (Chart::Loki, ruler, "sidecar.rules.enabled", "true"),
        (
            Chart::Loki,
            &format!("{ruler}\nsidecar: {{rules: {{folder: /rules/fake}}}}"),
            "sidecar.rules.enabled",
            "true",
        ),
        (
            Chart::Loki,
            &format!("{ruler}\nsidecar: {{rules: {{enabled: false}}}}"),
            "sidecar.rules.enabled",
            "false",
        ),
    ] {
        let values = translate(chart, &parse(file)).values;
        let expected = parse(&format!("value: {expected}"));
        assert_eq!(tree::at(&values, path), tree::at(&expected, "value"), "{chart} {file}");
    }
}

#[test]
fn no_retention_is_dropped() {
    for (file, is_refused) in [
        ("loki: {structuredConfig: {runtime_config: {file: /etc/tenants/limits.yaml}}}", true),
        (
            "loki: {structuredConfig: {runtime_config: {file: /etc/loki/runtime-config/runtime-config.yaml}}}",
            false,
        ),
        ("limits_config: {retention_period: 720h}", true),
        ("loki: {limits_config: {retention_period: 720h}}", false),
    ] {
        let effects = translate(Chart::Loki, &parse(file)).effects;
        assert_eq!(crate::effect::check(&effects).is_err(), is_refused, "{file}: {effects:?}");
    }
}

#[test]
fn the_default_sidecar_does_not_displace_mounted_rules() {
    let file = "
deploymentMode: SingleBinary
loki: {rulerConfig: {storage: {type: local, local: {directory: /rules}}}}
singleBinary:
  replicas: 1
  extraVolumes: [{name: alerts, configMap: {name: alerts}}]
  extraVolumeMounts: [{name: alerts, mountPath: /rules/fake}]
";
    let TranslatedValues { values, notes, .. } = translate(Chart::Loki, &parse(file));
    assert!(texts(&values, "config").iter().any(|(_, text)| *text == "/rules"), "{values}");
    assert!(notes.concat().contains("loki_rule"), "{notes:?}");
}

#[test]
fn a_mounted_runtime_file_is_named() {
    let generated = "/etc/loki/runtime-config/runtime-config.yaml";
    for (chart, pods, file, mount, is_refused) in [
        (Chart::Loki, "write", "/conf/overrides.yaml", "/conf", true),
        (Chart::Loki, "write", "/var/mimir/a/b.yaml", "/var/mimir/", true),
        (Chart::Loki, "write", generated, generated, true),
        (Chart::Loki, "write", "", generated, true),
        (Chart::Loki, "write", generated, "/etc/loki", false),
        (Chart::Loki, "write", "", "/conf", false),
        (Chart::Tempo, "tempo", "", "/conf/overrides.yaml", true),
        (Chart::Tempo, "tempoQuery", "", "/conf", false),
        (Chart::Mimir, "global", "", "/var/mimir/runtime.yaml", true),
    ] {
        let mut values = parse(&format!("{pods}: {{extraVolumeMounts: [{{name: a, mountPath: {mount}}}]}}"));
        if !file.is_empty() {
            tree::set(&mut values, "loki.structuredConfig.runtime_config.file", file.into());
        }
        let effects = translate(chart, &values).effects;
        let is_named = effects.iter().any(|(path, effect)| {
            *path == format!("{pods}.extraVolumeMounts")
                && matches!(effect, KeyEffect::Refused(reason) if reason.as_str().contains("runtimeConfig"))
        });
        assert_eq!(is_named, is_refused, "{values}: {effects:?}");
    }
}

#[test]
fn the_bucket_can_be_named_in_the_section_of_its_store() {
    for (storage, bucket) in [
        ("{s3: {bucketnames: logs}}", "{type: s3, name: logs}"),
        ("{s3: {bucketnames: logs}, bucketNames: {chunks: chunks}}", "{type: s3, name: chunks}"),
        ("{type: gcs, s3: {bucketnames: old}, gcs: {bucket_name: logs}}", "{type: gcs, name: logs}"),
        ("{type: azure, azure: {container_name: logs}}", "{type: azure, name: logs}"),
    ] {
        let translated = translate(Chart::Loki, &parse(&format!("loki: {{storage: {storage}}}")));
        assert_eq!(translated.values["bucket"], parse(bucket), "{storage}");
    }
}

#[test]
fn the_gateway_of_mimir_is_taken_over_only_if_no_client_needs_its_default_tenant() {
    for has_tenants in [true, false] {
        let file = format!("mimir: {{structuredConfig: {{multitenancy_enabled: {has_tenants}}}}}");
        let translated = translate(Chart::Mimir, &parse(&file));
        let has_alias = |name: &str| translated.values["serviceAliases"]["services"].get(name).is_some();
        assert_eq!(
            ["mimir-gateway", "mimir-nginx", "mimir-ruler"].map(has_alias),
            [!has_tenants, !has_tenants, true]
        );
        assert_eq!(translated.notes.concat().contains("add `mimir-gateway: [80,8080]`"), has_tenants);
    }
}

#[test]
fn services_keep_their_names_and_ports() {
    for (chart, file, services) in [
        (Chart::Loki, "{deploymentMode: SingleBinary, gateway: {enabled: false}}", "{loki: [3100]}"),
        (
            Chart::LokiDistributed,
            "{fullnameOverride: logs, gateway: {service: {port: 81}}}",
            "{logs-gateway: [80, 81], logs-distributor: [3100], logs-query-frontend: [3100]}",
        ),
        (Chart::LokiStack, "loki: {nameOverride: a, fullnameOverride: '${NAME}'}", "{loki-a: [3100]}"),
        (
            Chart::TempoDistributed,
            "traces: {zipkin: {enabled: true}}",
            "{tempo-distributor: [4317, 4318, 9411], tempo-query-frontend: [3100, 3200, 9095]}",
        ),
        (
            Chart::TempoDistributed,
            "{gateway: {enabled: true}, traces: {otlp: {grpc: {enabled: true}}}}",
            "{tempo-gateway: [80, 4317], tempo-distributor: [4317, 4318], tempo-query-frontend: [3100, 3200, 9095]}",
        ),
        (
            Chart::Loki,
            "fullnameOverride: a",
            "{a-gateway: [80], loki-write: [3100], loki-read: [3100], loki-backend: [3100]}",
        ),
        (
            Chart::PrometheusStack,
            "{nameOverride: metrics, alertmanager: {enabled: false}}",
            "{kube-prometheus-stack-metr-prometheus: [9090]}",
        ),
    ] {
        let expected = parse(&format!("{{enabled: false, services: {services}}}"));
        assert_eq!(translate(chart, &parse(file)).values["serviceAliases"], expected, "{file}");
    }
}

#[test]
fn nothing_is_deleted_earlier_than_in_the_original() {
    let template = r#"config: "server: {{ .Values.server }}\nlimits_config: {retention_period: 100d}""#;
    for (chart, file, key, expected) in [
        (Chart::Mimir, "compactor: {replicas: 0}", "compactor.retention_enabled", "false"),
        (Chart::TempoDistributed, "compactor: {replicas: 0}", "compactor.retention_enabled", "false"),
        (
            Chart::Tempo,
            "config: 'storage: {{ .Values.tempo.storage }}'",
            "limits_config.block_retention",
            "14d",
        ),
        (
            Chart::Loki,
            &format!("loki: {{limits_config: {{retention_period: 1d}}, {template}}}"),
            "limits_config.retention_period",
            "100d",
        ),
    ] {
        assert_eq!(
            tree::at(&translate(chart, &parse(file)).values["config"], key),
            Some(&parse(expected)),
            "{file}"
        );
    }
    for has_tenants in [false, true] {
        let overrides = "{single-tenant: {compaction: {block_retention: 99d}}}";
        let file =
            format!("tempo: {{multitenancyEnabled: {has_tenants}, per_tenant_overrides: {overrides}}}");
        assert_eq!(
            translate(Chart::Tempo, &parse(&file)).notes.concat().contains("rename the tenant"),
            !has_tenants
        );
    }
}
