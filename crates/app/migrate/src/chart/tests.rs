use super::*;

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
    let targets = COMMON.iter().filter_map(|(_, found)| match found {
        KeyEffect::UsedAs(target) => Some(target.as_ref()),
        _ => None,
    });
    for target in targets.chain(LIFTED.iter().map(|(_, target)| *target)) {
        assert!(tree::has_key(&schema, target), "{target}");
    }
    for (_, role) in PODS.iter().filter(|(_, role)| !matches!(*role, "" | tables::NO_PODS)) {
        assert!(tree::has_key(&schema, &format!("roles.{role}.replicas")), "{role}");
    }
    for name in ["loki", "loki-distributed", "mimir-distributed", "tempo-distributed"] {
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
replicas: 3
replicationFactor: 3
multiTenant: false
bucket: {type: s3, name: acme-loki, region: eu-central-1}
persistence: {size: 50Gi, storageClass: gp3}
resources: {requests: {cpu: "2", memory: 4Gi}, limits: {memory: 8Gi}}
runtimeConfig: {overrides: {shop: {ingestion_rate_mb: 50}}}
serviceAccount: {annotations: {eks.amazonaws.com/role-arn: "arn:aws:iam::123456789012:role/loki"}}
monitoring: {serviceMonitor: true}
config:
  common: {storage: {s3: {s3forcepathstyle: false, insecure: false}}}
  compactor: {retention_enabled: true}
  limits_config: {retention_period: 744h, ingestion_rate_mb: 20, ingestion_burst_size_mb: 40}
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
    assert_eq!(values["persistence"], parse("{size: 500Gi, storageClass: fast}"));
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
        ("{ingester: {persistence: {size: 1Gi}}}", Chart::LokiDistributed),
        ("{store_gateway: {replicas: 1}}", Chart::Mimir),
        ("{storage: {trace: {}}, querier: {resources: {}}}", Chart::Tempo),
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

const STORE_CHARTS: [Chart; 4] = [Chart::Loki, Chart::LokiDistributed, Chart::Mimir, Chart::Tempo];

#[test]
fn an_ingress_for_some_paths_stays_off_and_keeps_its_host_and_certificate() {
    let file = parse(
        r"
deploymentMode: SingleBinary
loki: {auth_enabled: false, storage: {type: filesystem}}
singleBinary: {replicas: 1}
ingress:
  enabled: true
  ingressClassName: nginx
  hosts: [logs.internal.example]
  tls: [{secretName: logs-certificate, hosts: [logs.internal.example]}]
  paths: {singleBinary: [/loki/api/v1/push]}
",
    );
    let TranslatedValues { values, effects, .. } = translate(Chart::of(&file).unwrap(), &file);
    let expected =
        "{enabled: false, className: nginx, host: logs.internal.example, tlsSecret: logs-certificate}";
    assert_eq!(values["ingress"], parse(expected));
    assert_eq!(ignored_keys(&effects), ["ingress.enabled", "ingress.paths"]);
}

#[test]
fn the_ingress_of_any_pods_stays_off_and_keeps_its_authentication() {
    let ingress = parse(
        r"
enabled: true
annotations: {nginx.ingress.kubernetes.io/auth-secret: passwords}
hosts: [{host: a.example, paths: [{path: /}]}]
tls: [{secretName: other, hosts: [b.example]}, {secretName: own, hosts: [a.example]}]
",
    );
    let expected = parse(
        "{enabled: false, host: a.example, tlsSecret: own, annotations: {nginx.ingress.kubernetes.io/auth-secret: passwords}}",
    );
    let schema = read("chart/values.yaml");
    for chart in STORE_CHARTS {
        for place in ["ingress", "gateway.ingress", "nginx.ingress", "queryFrontend.ingress"] {
            let mut file = parse("{ingress: {enabled: false, ingressClassName: unused}}");
            tree::set(&mut file, place, ingress.clone());
            let TranslatedValues { values, effects, .. } = translate(chart, &file);
            assert_eq!(values["ingress"], expected, "{chart}: {place}");
            assert_eq!(ignored_keys(&effects), [format!("{place}.enabled")], "{chart}");
            for (_, effect) in &effects {
                assert!(
                    !matches!(effect, KeyEffect::UsedAs(target) if !exists(&schema, target)),
                    "{effect:?}"
                );
            }
        }
    }
}

#[test]
fn what_one_ingress_of_one_host_cannot_express_is_reported() {
    for (text, expected, reported) in [
        ("ingress: {enabled: true, hosts: [a, b]}", "host: a", "ingress.hosts"),
        ("ingress: {enabled: true, hosts: ['{{ .Values.host }}']}", "", "ingress.hosts"),
        ("ingress: {enabled: true, tls: [{secretName: a}]}", "", "ingress.tls"),
        ("ingress: {enabled: true, hosts: [a], tls: [{hosts: [a]}]}", "host: a", "ingress.tls"),
        (
            "ingress: {enabled: true, hosts: [a], tls: [{secretName: b, hosts: [b]}]}",
            "host: a",
            "ingress.tls",
        ),
        (
            "{ingress: {enabled: true}, gateway: {ingress: {enabled: true, hosts: [a]}}}",
            "",
            "gateway.ingress",
        ),
    ] {
        let TranslatedValues { values, effects, .. } = translate(Chart::Loki, &parse(text));
        assert_eq!(values["ingress"], parse(&format!("{{enabled: false, {expected}}}")), "{text}");
        assert_eq!(ignored_keys(&effects), ["ingress.enabled", reported], "{text}");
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
            translate(chart, &parse(&format!("{pods}: {{{value}}}")));
        assert_eq!((values.get("service"), values.get("ingress")), (None, None), "{chart}");
        let (key, _) = value.split_once(':').unwrap();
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
    assert_eq!(refused(Chart::Tempo, &of_tempo(false)), "networkPolicy.allowExternal");
    assert_eq!(refused(Chart::Tempo, &of_tempo(true)), "");
}
