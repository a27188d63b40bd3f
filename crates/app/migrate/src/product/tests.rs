use super::*;

fn parse(text: &str) -> Value {
    config::yaml::parse(text).unwrap()
}

fn translated(text: &str) -> Value {
    let file = parse(text);
    translate(Product::of(&file), &file).file
}

/// Effect of the key `path` in the file `text`.
fn effect(text: &str, path: &str) -> KeyEffect {
    let file = parse(text);
    let effects = translate(Product::of(&file), &file).effects;
    let found = effects.iter().find(|(key, _)| key == path);
    found.unwrap_or_else(|| panic!("{path} is not among {effects:?}")).1.clone()
}

#[test]
fn products_are_told_apart() {
    for (text, product) in [
        ("{}", Product::Trefoil),
        ("{server: {http_listen_port: 1}, common: {path_prefix: /a}}", Product::Trefoil),
        ("{trefoil: {}, schema_config: {}}", Product::Trefoil),
        ("{limits_config: {}}", Product::Trefoil),
        ("{schema_config: {}, server: {}}", Product::Loki),
        ("{common: {storage: {backend: s3}}, blocks_storage: {s3: {}}, limits: {}}", Product::Mimir),
        ("{multitenancy_enabled: false, ingester: {}}", Product::Mimir),
        ("{multitenancy_enabled: false, storage: {trace: {backend: local}}}", Product::Tempo),
        ("{overrides: {defaults: {}}}", Product::Tempo),
        ("{auth_enabled: false, storage: {trace: {backend: s3}}}", Product::Tempo),
        ("{auth_enabled: false, server: {}}", Product::Trefoil),
        ("{global: {scrape_interval: 15s}, scrape_configs: []}", Product::Prometheus),
        ("{global: {}, remote_write: []}", Product::Prometheus),
        ("{server: {}, scrape_configs: []}", Product::Trefoil),
        ("{rule_files: [a], alerting: {}}", Product::Trefoil),
        ("{global: {resolve_timeout: 5m}, route: {}, receivers: []}", Product::Alertmanager),
    ] {
        assert_eq!(Product::of(&parse(text)), product, "{text}");
    }
}

const MIMIR: &str = "
multitenancy_enabled: false
server: {grpc_listen_port: 9095, http_listen_port: 9009, tls_cipher_suites: x}
common: {storage: {backend: s3, s3: {endpoint: minio.example, region: eu, bucket_name: shared}}}
blocks_storage: {s3: {bucket_name: blocks, bucket_lookup_type: path}, gcs: {bucket_name: other}, tsdb: {dir: /data/tsdb, retention_period: 24h}}
limits: {ingestion_rate: 5, max_label_names_per_series: 40, compactor_blocks_retention_period: 1y, max_fetched_series_per_query: 3}
ruler: {evaluation_interval: 1m}
alertmanager: {data_dir: /a}
ingester: {ring: {replication_factor: 3}}
";

#[test]
fn a_file_of_mimir_is_translated() {
    let file = translated(MIMIR);
    for (path, value) in [
        ("auth_enabled", Value::from(false)),
        ("server.http_listen_port", 9009.into()),
        ("common.path_prefix", "/data/tsdb".into()),
        ("common.storage.s3.bucketnames", "blocks".into()),
        ("common.storage.s3.endpoint", "minio.example".into()),
        ("common.storage.s3.s3forcepathstyle", true.into()),
        ("limits_config.ingestion_rate", 5.into()),
        ("limits_config.max_label_names_per_metric_series", 40.into()),
        ("limits_config.compactor_blocks_retention_period", "1y".into()),
        ("compactor.retention_enabled", true.into()),
        ("alertmanager.enable_api", true.into()),
    ] {
        assert_eq!(tree::at(&file, path), Some(&value), "{path}");
    }
    assert_eq!(file.pointer("/common/storage/gcs"), None, "the backend is s3");
    assert_eq!(translated("{limits: {}}")["auth_enabled"], true, "Mimir's default");
}

#[test]
fn every_key_has_an_effect_with_a_reason() {
    let used_as = |key: &str| KeyEffect::UsedAs(key.to_owned().into());
    assert_eq!(effect(MIMIR, "server.http_listen_port"), KeyEffect::Used);
    assert_eq!(
        effect(MIMIR, "limits.max_label_names_per_series"),
        used_as("limits_config.max_label_names_per_metric_series")
    );
    assert!(matches!(effect(MIMIR, "ingester.ring.replication_factor"), KeyEffect::NotNeeded(_)));
    assert!(matches!(effect(MIMIR, "alertmanager.data_dir"), KeyEffect::NotNeeded(_)));
    assert!(matches!(effect(MIMIR, "server.tls_cipher_suites"), KeyEffect::NotNeeded(_)));
    assert_eq!(
        effect(MIMIR, "limits.max_fetched_series_per_query"),
        used_as("limits_config.max_fetched_series_per_query")
    );
    assert_eq!(effect(MIMIR, "ruler.evaluation_interval"), KeyEffect::Used);
    let swift = "{blocks_storage: {backend: swift, swift: {container_name: a}}}";
    assert!(matches!(effect(swift, "blocks_storage.swift"), KeyEffect::Refused(_)));
    assert!(matches!(effect("{route: {receiver: a}}", "route"), KeyEffect::NotNeeded(_)));
    assert_eq!(effect("{global: {}, rule_files: [a]}", "rule_files"), KeyEffect::Used);
    let global = "{global: {scrape_interval: 5s, external_labels: {a: b}}}";
    assert_eq!(effect(global, "global.external_labels"), KeyEffect::Used);
    assert_eq!(
        translated("{global: {rule_query_offset: 2m}, scrape_configs: []}")["limits_config"]["ruler_evaluation_delay_duration"],
        "2m"
    );
    assert!(matches!(effect("{limits: {}, typo: 1}", "typo"), KeyEffect::Ignored(_)));
}

#[test]
fn a_file_of_tempo_is_translated() {
    let text = "
storage: {trace: {backend: s3, s3: {bucket: traces, endpoint: 's3.eu.amazonaws.com', access_key: k, sse: {type: SSE-S3}}, wal: {path: /data/wal}}}
distributor: {receivers: {otlp: {protocols: {grpc: {endpoint: '0.0.0.0:5317'}, http: {cors: {allowed_origins: ['*']}}}}, zipkin: {}, jaeger: {protocols: {thrift_http: , grpc: {endpoint: '1.2.3.4:5'}}}}}
compactor: {compaction: {block_retention: 48h}}
metrics_generator: {processor: {service_graphs: {wait: 5s}}, storage: {path: /x}}
overrides: {defaults: {ingestion: {rate_limit_bytes: 7}, metrics_generator: {processors: [span-metrics]}}, per_tenant_override_config: /limits.yaml}
";
    let file = translated(text);
    for (path, value) in [
        ("server.http_listen_port", Value::from(3200)),
        ("distributor.receivers.otlp.protocols.grpc.endpoint", "0.0.0.0:5317".into()),
        ("trefoil.allowed_origins", serde_json::json!(["*"])),
        ("distributor.receivers.zipkin.endpoint", ":9411".into()),
        ("distributor.receivers.jaeger.protocols.thrift_http.endpoint", ":14268".into()),
        ("distributor.receivers.jaeger.protocols.grpc.endpoint", "1.2.3.4:5".into()),
        ("common.storage.s3.bucketnames", "traces".into()),
        ("common.storage.s3.sse.type", "SSE-S3".into()),
        ("limits_config.block_retention", "48h".into()),
        ("compactor.retention_enabled", true.into()),
        ("limits_config.ingestion_rate_limit_bytes", 7.into()),
        ("runtime_config.file", "/limits.yaml".into()),
        ("limits_config.metrics_generator_processors", serde_json::json!(["span-metrics"])),
        ("limits_config.metrics_generator_processor_service_graphs_wait", "5s".into()),
    ] {
        assert_eq!(tree::at(&file, path), Some(&value), "{path}");
    }
    let open = "distributor.receivers.jaeger.protocols.thrift_http.endpoint";
    assert_eq!(effect(text, open), KeyEffect::Used, "it opens the port without a value");
    assert_eq!(file.pointer("/distributor/receivers/jaeger/protocols/thrift_binary"), None);
    assert_eq!(
        file.pointer("/common/storage/s3/s3forcepathstyle"),
        None,
        "Amazon has the bucket in the host name"
    );
    let tls = "{storage: {trace: {}}, distributor: {receivers: {otlp: {protocols: {grpc: {tls: {cert_file: a}}}}}}}";
    let key = "distributor.receivers.otlp.protocols.grpc.tls";
    assert!(matches!(effect(tls, key), KeyEffect::Refused(_)));
}

#[test]
fn overrides_of_tempo_decide_over_its_components() {
    let text = "
compactor: {compaction: {block_retention: 336h}}
metrics_generator: {processor: {service_graphs: {wait: 5s}, span_metrics: {dimensions: [a]}}}
overrides: {defaults: {compaction: {block_retention: 720h}, metrics_generator: {processor: {span_metrics: {dimensions: [b]}}}}}
";
    let file = translated(text);
    for (path, value) in [
        ("limits_config.block_retention", Value::from("720h")),
        ("limits_config.metrics_generator_processor_span_metrics_dimensions", serde_json::json!(["b"])),
        ("limits_config.metrics_generator_processor_service_graphs_wait", "5s".into()),
    ] {
        assert_eq!(tree::at(&file, path), Some(&value), "{path}");
    }
    let file = translated(&text.replace("720h", "0s"));
    assert_eq!(file["limits_config"]["block_retention"], "336h");
}

#[test]
fn mimir_can_leave_out_the_results_of_rules() {
    let key = "ruler.rule_evaluation_write_enabled";
    for (text, expected) in [
        ("{limits: {}, ruler: {rule_evaluation_write_enabled: false, evaluation_interval: 5s}}", Some(false)),
        ("{limits: {}, ruler: {rule_evaluation_write_enabled: true, evaluation_interval: 5s}}", None),
    ] {
        let file = translated(text);
        let evaluated = tree::at(&file, "limits_config.ruler_recording_rules_evaluation_enabled");
        assert_eq!(evaluated.and_then(Value::as_bool), expected);
        assert_eq!(file["ruler"]["evaluation_interval"], "5s");
        assert_eq!(effect(text, key), KeyEffect::Used);
    }
}

#[test]
fn choices_that_would_have_no_effect_are_refused() {
    for (text, key) in [
        ("{limits: {}, compactor: {enabled_tenants: 'a,b'}}", "compactor.enabled_tenants"),
        ("{limits: {}, compactor: {disabled_tenants: a}}", "compactor.disabled_tenants"),
    ] {
        assert!(matches!(effect(text, key), KeyEffect::Refused(_)), "{key}");
    }
    let none = effect("{limits: {}, compactor: {enabled_tenants: ''}}", "compactor.enabled_tenants");
    assert!(matches!(none, KeyEffect::NotNeeded(_)));
}

/// A target that does not exist would be reported as ignored, although the table says that it is used.
#[test]
fn every_target_is_a_key_of_trefoil() {
    let schema = serde_json::to_value(Config::default()).unwrap();
    for (key, target) in [mimir::KEYS, tempo::KEYS, prometheus::KEYS, loki::OTHER_KEYS].concat() {
        if let KeyEffect::UsedAs(target) = target {
            assert!(tree::has_key(&schema, &target), "{key} is {target}");
        }
    }
}

#[test]
fn limits_of_tempos_tenants_lose_their_groups() {
    let limits = parse(
        "{ingestion: {rate_limit_bytes: 1}, metrics_generator: {processors: [a], processor: {span_metrics: {dimensions: [b]}}}, \
         max_search_duration: 1h, other: {a: 1}}",
    );
    let expected = serde_json::json!({
        "ingestion_rate_limit_bytes": 1,
        "metrics_generator_processors": ["a"],
        "metrics_generator_processor_span_metrics_dimensions": ["b"],
        "max_search_duration": "1h",
    });
    assert_eq!(translate_limits(&limits).file, expected);
}

#[test]
fn the_result_cache_can_be_turned_off() {
    for file in [
        "{schema_config: {}, query_range: {cache_results: false}}",
        "{blocks_storage: {}, frontend: {cache_results: false}}",
    ] {
        assert_eq!(translated(file)["query_range"]["cache_results"], false, "{file}");
    }
}

#[test]
fn either_key_of_tempo_separates_tenants() {
    for (auth, multitenancy, expected) in [(false, true, true), (true, false, true), (false, false, false)] {
        let text = format!(
            "{{auth_enabled: {auth}, multitenancy_enabled: {multitenancy}, storage: {{trace: {{}}}}}}"
        );
        assert_eq!(translated(&text)["auth_enabled"], expected, "{text}");
    }
}

#[test]
fn only_span_metrics_are_sent_where_tempo_sent_them() {
    const KEY: &str = "metrics_generator.storage.remote_write";
    let generator = "
metrics_generator:
  registry: {external_labels: {source: $tempo}}
  storage: {remote_write: [{url: 'http://a/write', write_relabel_configs: [{action: labeldrop, regex: b}]}]}
";
    let text = format!("{generator}overrides: {{metrics_generator_processors: [span-metrics]}}\n");
    let expected = serde_json::json!([{"url": "http://a/write", "write_relabel_configs": [
        {"action": "keep", "source_labels": ["__name__"], "regex": SPAN_METRICS},
        {"target_label": "source", "replacement": "$$tempo"},
        {"action": "labeldrop", "regex": "b"},
    ]}]);
    assert_eq!(translated(&text)["remote_write"], expected);
    assert_eq!(translated(generator).get("remote_write"), None, "Tempo has sent nothing without a processor");
    assert!(matches!(effect(generator, KEY), KeyEffect::NotNeeded(_)));
    assert!(matches!(effect(&format!("{text}multitenancy_enabled: true"), KEY), KeyEffect::Refused(_)));
}

#[test]
fn keys_below_the_sections_of_components_are_named() {
    for (start, sections) in [
        (
            "overrides: {defaults: {}}",
            "distributor ingester querier query_frontend.search compactor.compaction storage.trace.s3",
        ),
        ("overrides: {defaults: {}}", "metrics_generator.storage storage.trace"),
        ("limits: {}", "distributor ingester querier frontend compactor store_gateway blocks_storage.tsdb"),
        ("schema_config: {}", "frontend query_range query_scheduler"),
        ("scrape_configs: []", "storage.tsdb"),
    ] {
        for section in sections.split(' ') {
            let mut file = parse(start);
            let key = format!("{section}.qzx");
            tree::set(&mut file, &key, 1.into());
            assert!(matches!(effect(&file.to_string(), &key), KeyEffect::Ignored(_)), "{start}: {key}");
        }
    }
}

#[test]
fn targets_and_limits_of_mimirs_examples_are_known() {
    let text = "{target: 'all,alertmanager,overrides-exporter', limits: {max_global_exemplars_per_user: 5}}";
    assert!(matches!(effect(text, "limits.max_global_exemplars_per_user"), KeyEffect::NotNeeded(_)));
    assert!(matches!(effect(text, "target overrides-exporter"), KeyEffect::Ignored(_)));
    assert_eq!(target_warning("all,alertmanager"), None);
    for target in ["all,alertmanager,overrides-exporter", "scalable-single-binary"] {
        assert_eq!(config::Role::of_target(target).unwrap().len(), config::Role::ALL.len(), "{target}");
    }
}

#[test]
fn a_backend_without_its_bucket_is_refused() {
    let load = |text: &str, set: &[String]| {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), text).unwrap();
        crate::load(crate::Sources { file: Some(file.path()), set, ..crate::Sources::default() }).map(drop)
    };
    for (text, key) in [
        ("storage: {trace: {backend: s3}}", "storage.trace.backend"),
        ("storage: {trace: {backend: cos}}", "storage.trace.backend"),
        (
            "{trefoil: {threads: 1}, storage: {trace: {backend: gcs, gcs: {bucket_name: a}}}}",
            "storage.trace.backend",
        ),
        ("blocks_storage: {backend: azure}", "blocks_storage.backend"),
        (
            "{auth_enabled: false, blocks_storage: {backend: s3, s3: {bucket_name: a}}}",
            "blocks_storage.backend",
        ),
    ] {
        let error = load(text, &[]).unwrap_err().to_string();
        assert!(error.starts_with(key) && error.contains("local disk"), "{text}: {error}");
    }
    load("storage: {trace: {backend: s3}}", &["common.storage.s3.bucketnames=a".to_owned()]).unwrap();
}
