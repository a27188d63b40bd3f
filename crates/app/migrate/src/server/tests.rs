use super::*;
use crate::{parse_overrides, to_yaml};
use base::unit::DAY_NS;
use config::Limits;

/// Loads a file with `text`, and `set` as `--set` flags.
fn load_text(text: &str, set: &[&str]) -> Result<LoadedConfig> {
    let dir = tempfile::tempdir()?;
    let file = dir.path().join("config.yaml");
    std::fs::write(&file, text)?;
    let set: Vec<String> = set.iter().map(|s| (*s).to_owned()).collect();
    load(Sources { file: Some(&file), set: &set, ..Sources::default() })
}

#[test]
fn an_empty_file_gives_the_defaults() {
    let loaded = load_text("", &[]).unwrap();
    assert_eq!(loaded.config, Config::default());
    assert!(loaded.warnings.is_empty());
}

#[test]
fn known_keys_are_used_and_others_reported_once() {
    let loaded = load_text(
        "auth_enabled: true\n\
         server: {http_listen_port: 3200, grpc_listen_port: 9096}\n\
         common: {path_prefix: /srv, ring: {heartbeat_timeout: 1m, kvstore: {store: inmemory}}}\n\
         limits_config: {max_line_size: 1KB, retention_period: 744h, split_metadata_queries_by_interval: 1d}\n\
         nonsense: {a: 1, b: 2}\n",
        &["ingester.wal.dir=/wal"],
    )
    .unwrap();
    let config = &loaded.config;
    assert!(config.auth_enabled);
    assert_eq!(config.server.http_listen_port, 3200);
    assert_eq!(config.limits_config.max_line_size.0, 1024);
    assert_eq!(config.limits_config.retention_period.ns(), 31 * base::unit::DAY_NS);
    assert_eq!(config.ingester.wal.dir, "/wal");
    let named: Vec<&str> = loaded.warnings.iter().filter_map(|w| w.split(':').next()).collect();
    for name in
        ["common.ring.heartbeat_timeout", "limits_config.split_metadata_queries_by_interval", "nonsense"]
    {
        assert!(named.contains(&name), "{name} is not named in {:?}", loaded.warnings);
    }
    assert_eq!(named.len(), 3, "{:?}", loaded.warnings);
}

#[test]
fn a_receiver_of_otlp_closes_only_the_default_port() {
    let file = "distributor: {receivers: {otlp: {protocols: {http: {endpoint: ':5318'}}}}}\n";
    for (set, ports) in [
        (&[] as &[&str], (4317, 0)),
        (&["server.otlp_http_port=6318", "server.otlp_grpc_port=0"], (0, 6318)),
        (&["server.otlp_http_port=4318"], (4317, 4318)),
    ] {
        let server = load_text(file, set).unwrap().config.server;
        assert_eq!((server.otlp_grpc_port, server.otlp_http_port), ports, "{set:?}");
    }
}

#[test]
fn retention_rules_of_streams_are_checked() {
    let text = |rule: &str| format!("limits_config: {{retention_stream: [{{{rule}}}]}}\n");
    let valid = r#"selector: '{kind="audit"}', priority: 1, period: 8760h"#;
    let loaded = load_text(&text(valid), &[]).unwrap();
    assert_eq!(loaded.config.limits_config.retention_stream[0].period.ns(), 365 * DAY_NS);
    assert!(loaded.warnings.is_empty(), "{:?}", loaded.warnings);
    for (rule, word) in [
        (
            r#"selector: '{kind="audit"', period: 30d"#,
            "limits_config.retention_stream: the selector of rule 1",
        ),
        (
            r#"selector: '{kind="audit"} |= "x"', period: 30d"#,
            "limits_config.retention_stream: the selector of rule 1",
        ),
        (r#"selector: '{detected_level="debug"}', period: 30d"#, "is no label of a stream"),
        (
            r#"selector: '{app="a"} | bytes > 5', period: 30d"#,
            "limits_config.retention_stream: the selector of rule 1",
        ),
        (r#"selector: '{kind="audit"}', period: 1h"#, "limits_config.retention_stream: the period of rule 1"),
        (r#"selector: '{kind="audit"}'"#, "limits_config.retention_stream: the period of rule 1"),
        (r#"selector: '{kind="audit"}', period: 30d, prio: 1"#, "prio"),
        (r#"selector: '{__name__=~"go_.+"}', period: 30d"#, "add `signal: metrics`"),
        (r#"signal: spans, selector: '{a="b"}', period: 30d"#, "it must be logs, metrics or traces"),
        (r#"signal: metrics, selector: '{}', period: 30d"#, "invalid for metrics"),
        (r#"signal: metrics, selector: '{a="b"} | c="d"', period: 30d"#, "invalid for metrics"),
        (r#"signal: traces, selector: '{service_name="a"}', period: 30d"#, "invalid for traces"),
        (r#"signal: traces, selector: '{ status = error }', period: 30d"#, "attributes of resources"),
    ] {
        let error = load_text(&text(rule), &[]).err().map(|e| format!("{e:#}")).unwrap_or_default();
        assert!(error.contains(word), "{rule}: {error}");
    }
    let overrides = format!("overrides: {{t: {{retention_stream: [{{{valid}}}]}}}}");
    let (overrides, _) = parse_overrides(&overrides, &Limits::default()).unwrap();
    assert_eq!(overrides["t"].retention_stream[0].selector, r#"{kind="audit"}"#);
    let wrong = "overrides: {t: {retention_stream: [{selector: '{', period: 30d}]}}";
    let error = format!("{:#}", parse_overrides(wrong, &Limits::default()).unwrap_err());
    assert!(error.contains("tenant t") && error.contains("retention_stream: the selector"), "{error}");
}

#[test]
fn limits_on_what_is_kept_have_an_effect() {
    for key in
        ["blocks_retention_size", "logs_retention_size", "traces_retention_size", "retention_free_space"]
    {
        let text = |is_enabled: bool| format!("compactor: {{retention_enabled: {is_enabled}, {key}: 5GB}}");
        assert!(load_text(&text(true), &[]).is_ok());
        let error = load_text(&text(false), &[]).err().unwrap();
        assert_eq!(error.downcast_ref::<RefusedKey>().unwrap().key, format!("compactor.{key}"));
    }
    let by_metadata = "limits_config: {retention_stream: [{selector: '{app=\"a\"} | detected_level=\"debug\" | user!=\"7\"', period: 1d}]}";
    assert!(load_text(by_metadata, &[]).unwrap().warnings.is_empty());
}

#[test]
fn rules_for_downsampling_are_checked() {
    let text = |rule: &str| format!("limits_config: {{downsampling: [{{{rule}}}]}}\n");
    let loaded = load_text(&text("after: 30d, interval: 5m"), &[]).unwrap();
    assert_eq!(loaded.config.limits_config.downsampling[0].after.ns(), 30 * DAY_NS);
    for (rule, word) in [
        ("selector: '{job=', after: 30d, interval: 5m", "limits_config.downsampling: the selector of rule 1"),
        ("after: 1h, interval: 5m", "`after` of rule 1 is 1h"),
        ("after: 30d", "the interval of rule 1 is 0"),
        ("after: 1d, interval: 2d", "the interval of rule 1"),
        ("after: 30d, interval: 5m, keep: 1", "keep"),
    ] {
        let error = load_text(&text(rule), &[]).err().map(|e| format!("{e:#}")).unwrap_or_default();
        assert!(error.contains(word), "{rule}: {error}");
    }
}

#[test]
fn files_of_loki_keep_tenants_apart() {
    let schema = "schema_config: {configs: [{object_store: filesystem}]}\n";
    assert!(load_text(schema, &[]).unwrap().config.auth_enabled);
    assert!(!load_text(&format!("auth_enabled: false\n{schema}"), &[]).unwrap().config.auth_enabled);
    assert!(!load_text("server: {http_listen_port: 1}", &[]).unwrap().config.auth_enabled);
}

#[test]
fn misspelt_overrides_are_an_error() {
    let error = parse_overrides("override: {t: {max_line_size: 10}}", &Limits::default()).err().unwrap();
    assert!(error.to_string().contains("`override`"), "{error}");
}

#[test]
fn errors_name_key_and_value() {
    for (text, words) in [
        ("server: {http_listen_port: many}", ["server.http_listen_port", "many"]),
        ("server: {http_listen_port: 99999}", ["server.http_listen_port", "99999"]),
        ("server: 3", ["server", "3"]),
        ("limits_config: {max_line_size: 1XB}", ["limits_config.max_line_size", "1XB"]),
        ("limits_config: {query_timeout: soon}", ["limits_config.query_timeout", "soon"]),
        (
            "limits_config: {split_queries_by_interval: -1h}",
            ["limits_config.split_queries_by_interval", "-1h"],
        ),
        ("- a\n- b\n", ["map of sections", ""]),
        ("a: [", ["not valid YAML", ""]),
    ] {
        let error = load_text(text, &[]).err().map(|e| format!("{e:#}")).unwrap_or_default();
        assert!(words.iter().all(|word| error.contains(word)), "{text}: {error}");
    }
}

#[test]
fn storage_keys_are_read_from_both_sections() {
    let loaded = load_text(
        "schema_config: {configs: [{object_store: s3}]}\n\
         storage_config: {aws: {bucketnames: old, region: eu}, filesystem: {directory: /blocks}, \
         object_store: {storage_prefix: eu1}}\n",
        &[],
    )
    .unwrap();
    assert_eq!(loaded.config.common.storage.object_store.storage_prefix, "eu1");
    let storage = &loaded.config.common.storage;
    assert_eq!(storage.s3.bucketnames, "old");
    assert_eq!(storage.filesystem.chunks_directory, "/blocks");
    assert!(loaded.warnings.is_empty(), "{:?}", loaded.warnings);
}

#[test]
fn overrides_replace_single_limits() {
    let defaults = Limits { max_query_series: 7, ..Limits::default() };
    let text = "overrides:\n  a: {max_line_size: 100B, max_line_size_truncate: true}\n  b: {no_such_limit: 1}\nconfigs: {}\n";
    let (overrides, warnings) = parse_overrides(text, &defaults).unwrap();
    assert_eq!((overrides["a"].max_line_size.0, overrides["a"].max_query_series), (100, 7));
    assert_eq!(overrides["b"], defaults);
    assert_eq!(warnings.len(), 2, "{warnings:?}");
    let wrong = parse_overrides("overrides: {a: {max_line_size: much}}", &defaults).unwrap_err();
    assert!(format!("{wrong:#}").contains("tenant a"), "{wrong:#}");
    let wrong = parse_overrides("overrides: {a: {block_retention: -1h}}", &defaults).unwrap_err();
    assert!(format!("{wrong:#}").contains("-1h"), "{wrong:#}");
}

#[test]
fn secrets_are_masked() {
    let mut config = Config::default();
    config.common.storage.s3.secret_access_key = config::Secret::new("hush");
    let text = to_yaml(&config).unwrap();
    assert!(text.contains("secret_access_key") && !text.contains("hush"), "{text}");
}

#[test]
fn each_signal_has_its_retention() {
    let periods = "retention_period: 1d, compactor_blocks_retention_period: 2d, block_retention: 3d";
    let loaded =
        load_text(&format!("limits_config: {{{periods}}}\n"), &["distributor.max_inflight_bytes=1MB"])
            .unwrap();
    let days = model::Signal::ALL.map(|signal| loaded.config.limits_config.retention(signal).ns() / DAY_NS);
    assert_eq!((days, loaded.warnings.len()), ([1, 2, 3], 0));
    assert_eq!(loaded.config.distributor.max_inflight_bytes.0, 1 << 20);
}

#[test]
fn unknown_keys_of_tls_are_refused() {
    let error =
        load_text("server: {http_tls_config: {cert_file: a, key_file: b, client_allowed_sans: [x]}}", &[]);
    let error = error.err().unwrap();
    assert_eq!(error.downcast_ref::<RefusedKey>().unwrap().key, "server.http_tls_config.client_allowed_sans");
}

#[test]
fn retention_of_the_table_manager_applies_unless_there_is_a_newer_key() {
    let older = "table_manager: {retention_deletes_enabled: true, retention_period: 336h}\n";
    let config = load_text(older, &[]).unwrap().config;
    assert_eq!(config.limits_config.retention_period.ns(), 14 * DAY_NS);
    assert!(config.compactor.retention_enabled);
    let newer = load_text(&format!("{older}limits_config: {{retention_period: 0}}"), &[]).unwrap().config;
    assert!(newer.limits_config.retention_period.is_zero() && !newer.compactor.retention_enabled);
}

#[test]
fn runtime_files_of_tempo_are_read() {
    let text = "overrides: {a: {ingestion: {rate_limit_bytes: 7, max_traces_per_user: 1}, global: {max_bytes_per_trace: 8}}}";
    let (overrides, warnings) = parse_overrides(text, &Limits::default()).unwrap();
    let limits = &overrides["a"];
    assert_eq!((limits.ingestion_rate_limit_bytes.0, limits.max_bytes_per_trace.0), (7, 8));
    assert_eq!(warnings.len(), 1, "{warnings:?}");
}

#[test]
fn protection_that_does_not_exist_is_refused() {
    let key = |text: &str| {
        let error = load_text(text, &[]).err()?;
        Some(error.downcast_ref::<RefusedKey>().unwrap().key.clone())
    };
    assert_eq!(key("lbac: {enable: true}").as_deref(), Some("lbac.enable"));
    assert_eq!(key("lbac: {enabled: false}"), None);
    let proxy = "server.proxy_protocol_enabled";
    assert_eq!(key("server: {proxy_protocol_enabled: true}").as_deref(), Some(proxy));
    let sse = "limits_config.s3_sse_type";
    assert_eq!(key("limits_config: {s3_sse_type: SSE-S3}").as_deref(), Some(sse));
    let error = parse_overrides("overrides: {a: {s3_sse_type: SSE-S3}}", &Limits::default()).unwrap_err();
    assert!(format!("{error:#}").contains("overrides.a.s3_sse_type: "), "{error:#}");
}

#[test]
fn unknown_keys_are_refused_in_options_but_not_in_flags_of_loki() {
    let error =
        load_text("", &["server.http_listen_prot=3200"]).err().map(|error| error.to_string()).unwrap();
    assert!(
        error.starts_with("server.http_listen_prot: unknown key in --set") && error.contains("for example"),
        "{error}"
    );
    assert!(load_text("", &["analytics.reporting_enabled=true"]).is_ok());
    let flags = ["ingester.flag_of_tomorrow=1".to_owned()];
    let loaded = load(Sources { flags: &flags, ..Sources::default() }).unwrap();
    assert_eq!(loaded.warnings.len(), 1);
}

#[test]
fn texts_stay_as_they_were_written() {
    let text = "{common: {storage: {s3: {bucketnames: logs, access_key_id: 0123, secret_access_key: 1e5}}}, memberlist: {cluster_label: 7}, \
                limits_config: {block_ingestion_until: 0}, global: {external_labels: {version: 1.10, country: no}}}";
    let config = load_text(text, &["ruler.external_labels.zone=1.20"]).unwrap().config;
    let s3 = &config.common.storage.s3;
    assert_eq!((s3.access_key_id.as_str(), s3.secret_access_key.reveal()), ("0123", "1e5"));
    let texts =
        (config.memberlist.cluster_label.as_str(), config.limits_config.block_ingestion_until.as_str());
    assert_eq!(texts, ("7", ""));
    let labels = &config.global.external_labels;
    assert_eq!((labels["version"].as_str(), labels["country"].as_str()), ("1.10", "no"));
    assert_eq!(config.ruler.external_labels["zone"], "1.20");
}

#[test]
fn ends_of_a_block_have_the_forms_of_loki() {
    let until = |time: &str| {
        let loaded = load_text(&format!("limits_config: {{block_ingestion_until: '{time}'}}"), &[]);
        loaded
            .map(|loaded| loaded.config.limits_config.block_ingestion_until)
            .map_err(|error| error.to_string())
    };
    assert_eq!(until("2099-01-01").unwrap(), "2099-01-01T00:00:00Z");
    assert_eq!(until("2099-01-01T10:00").unwrap(), "2099-01-01T10:00:00Z");
    assert_eq!(until("2099-01-01T10:00:00+01:00").unwrap(), "2099-01-01T10:00:00+01:00");
    assert!(until("tomorrow").unwrap_err().starts_with("limits_config.block_ingestion_until: "));
}

#[test]
fn keys_with_newer_names_have_their_effect() {
    let older = "{limits_config: {per_tenant_override_config: /limits.yaml, per_tenant_override_period: 5s}, \
                 chunk_store_config: {max_look_back_period: 168h}, ruler: {remote_write: {enabled: true, client: {url: 'http://a'}}}}";
    let loaded = load_text(older, &[]).unwrap();
    assert!(loaded.warnings.is_empty(), "{:?}", loaded.warnings);
    let config = loaded.config;
    assert_eq!(
        (config.runtime_config.file.as_str(), config.runtime_config.period.to_string().as_str()),
        ("/limits.yaml", "5s")
    );
    assert_eq!(config.limits_config.max_query_lookback.ns(), 7 * DAY_NS);
    assert_eq!(config.ruler.remote_write.clients["default"].url, "http://a");
}

#[test]
fn protective_keys_that_cannot_be_honoured_are_refused() {
    let tls = "distributor: {receivers: {zipkin: {endpoint: ':1', tls: {cert_file: a}}}}";
    assert!(load_text(tls, &[]).is_err_and(|error| error.is::<RefusedKey>()));
    let filter =
        |policy: &str| format!("metrics_generator_processor_span_metrics_filter_policies: [{policy}]");
    let attribute = |kind: &str, keys: &str| {
        filter(&format!("{{include: {{match_type: {kind}, attributes: [{{{keys}}}]}}}}"))
    };
    for (limits, expected) in [
        (filter("{}").as_str(), "policy 1 needs include"),
        (&filter("{exlude: {}}"), "exlude"),
        (&filter("{include: {}}"), "strict or regex"),
        (&attribute("strict", "key: duration, value: 1"), "must be name, kind"),
        (&attribute("strict", "key: kind, value: server"), "SPAN_KIND_SERVER"),
        (&attribute("strict", "key: span.a"), "needs a value"),
        (&attribute("regex", "key: span.a, value: 1"), "must be a text"),
        (&attribute("regex", "key: name, value: '('"), "include of policy 1"),
        ("policy_stream_mapping: {a: [{selector: app}]}", "policy_stream_mapping.a"),
        ("policy_stream_mapping: {a: [{selector: '{a=\"b\"} | c=\"d\"'}]}", "whole streams"),
        ("block_ingestion_policy_until: {a: soon}", "block_ingestion_policy_until.a"),
        ("policy_override_limits: {a: {max_line_size: 1}}", "max_line_size"),
        ("policy_override_limits: {a: {max_streams_per_user: 1}}", "give the policy a selector"),
        ("policy_override_limits: {a: {ingestion_rate_mb: -1}}", "negative"),
        ("policy_enforced_label: {a: [b]}", "policy_enforced_labels"),
        ("drop_label: [password]", "drop_labels"),
        ("max_pinned_size_bytes: 1GB, max_pin_age: 0", "max_pin_age"),
        ("max_pinned_size_bytes: 1GB, max_pin_age: 2d, max_query_lookback: 1d", "max_query_lookback"),
    ] {
        let of_file = load_text(&format!("limits_config: {{{limits}}}"), &[]).err();
        let of_tenant = parse_overrides(&format!("overrides: {{t: {{{limits}}}}}"), &Limits::default()).err();
        for error in [of_file, of_tenant].map(|error| format!("{:#}", error.expect(limits))) {
            assert!(error.contains(expected), "{limits}: {error}");
        }
    }
}

#[test]
fn relabelling_of_mimir_is_read_from_all_files_and_from_flags() {
    let keys = "{drop_labels: [a], metric_relabel_configs: [{action: labeldrop, regex: b}], metric_relabeling_enabled: false}";
    let of_files = ["blocks_storage: {}\nlimits", "auth_enabled: true\nlimits", "limits_config"]
        .map(|section| load_text(&format!("{section}: {keys}"), &[]).unwrap().config.limits_config);
    let (tenants, _) = parse_overrides(&format!("overrides: {{t: {keys}}}"), &Limits::default()).unwrap();
    for limits in of_files.iter().chain([&tenants["t"]]) {
        assert_eq!(limits.drop_labels, ["a"]);
        assert_eq!((limits.metric_relabel_configs.len(), limits.metric_relabeling_enabled), (1, false));
    }
    let args = ["drop-label=b", "drop-label=c", "metric-relabeling-enabled=false"];
    let flags = crate::flags::translate(args.map(|flag| format!("-distributor.{flag}")).into());
    let flags: Vec<_> = flags.iter().map(|flag| flag.replace("--loki-flag=", "")).collect();
    let set = [r#"limits_config.drop_labels=["a"]"#.to_owned()];
    let limits =
        load(Sources { set: &set, flags: &flags, ..Sources::default() }).unwrap().config.limits_config;
    assert_eq!(limits.drop_labels, ["a", "b", "c"]);
    assert!(!limits.metric_relabeling_enabled);
}

#[test]
fn filter_policies_keep_the_types_of_their_values_in_all_forms() {
    use ::limits::FilterValue::{Bool, Double, Int, Text};
    let values =
        ["1", "'1'", "1.0", "true"].map(|value| format!("{{key: span.a, value: {value}}}")).join(",");
    let list = format!("[{{include_any: {{match_type: strict, attributes: [{values}]}}}}]");
    let names = ["span_metrics", "service_graphs"];
    let grouped = names.map(|name| format!("{name}: {{filter_policies: {list}}}")).join(",");
    let grouped = format!("{{metrics_generator: {{processor: {{{grouped}}}}}}}");
    let flat =
        names.map(|name| format!("metrics_generator_processor_{name}_filter_policies: {list}")).join(",");
    let overrides = |keys: &str| format!("{{metrics_generator: {{}}, overrides: {{{keys}}}}}");
    let files = [grouped.clone(), overrides(&format!("defaults: {grouped}")), overrides(&flat)];
    let of_files = files.map(|text| load_text(&text, &[]).unwrap().config.limits_config);
    let (own, _) =
        parse_overrides(&format!("overrides: {{a: {grouped}, b: {{{flat}}}}}"), &Limits::default()).unwrap();
    let (heirs, _) = parse_overrides("overrides: {c: {ingestion_rate_mb: 1}}", &of_files[0]).unwrap();
    for limits in of_files.iter().chain(own.values()).chain(heirs.values()) {
        let policies = &limits.metrics_generator_processor_span_metrics_filter_policies;
        assert_eq!(*policies, limits.metrics_generator_processor_service_graphs_filter_policies);
        let attributes = policies[0].include_any.clone().unwrap().attributes;
        let values: Vec<_> = attributes.into_iter().filter_map(|attribute| attribute.value).collect();
        assert_eq!(values, [Int(1), Text("1".into()), Double(1.0), Bool(true)]);
    }
}

#[test]
fn a_policy_without_a_selector_gets_a_warning() {
    let text = r#"limits_config: {policy_stream_mapping: {shop: [{selector: '{a="b"}'}]},
                  policy_enforced_labels: {'*': [a], shop: [a], shpo: [a]}}"#;
    let loaded = load_text(text, &[]).unwrap();
    let own = "overrides: {t: {block_ingestion_policy_until: {shop: 2099-01-01, sop: 2099-01-01}}}";
    let (_, of_tenant) = parse_overrides(own, &loaded.config.limits_config).unwrap();
    let keys: Vec<_> =
        loaded.warnings.iter().chain(&of_tenant).filter_map(|text| text.split(':').next()).collect();
    assert_eq!(
        keys,
        ["limits_config.policy_enforced_labels.shpo", "overrides.t.block_ingestion_policy_until.sop"]
    );
}

#[test]
fn a_tenant_inherits_the_ingestion_policies_that_it_does_not_name() {
    let text = "limits_config: {block_ingestion_policy_until: {a.b: 2099-01-01, c: 2099-01-01}, \
                policy_override_limits: {c: {ingestion_rate_mb: 6, shard_streams: {enabled: true}}}}";
    let defaults = load_text(text, &[]).unwrap().config.limits_config;
    let (tenants, _) =
        parse_overrides("overrides: {t: {block_ingestion_policy_until: {c: 0}}}", &defaults).unwrap();
    let until = &tenants["t"].block_ingestion_policy_until;
    assert_eq!((until["a.b"].as_str(), until["c"].as_str()), ("2099-01-01T00:00:00Z", ""));
    assert_eq!(tenants["t"].policy_override_limits["c"].ingestion_rate_mb, Some(6.0));
}

#[test]
fn misspelt_keys_of_prometheus_are_refused() {
    for (text, key) in [
        ("{global: {}, rule_file: [a]}", "rule_file"),
        ("{global: {}, alerting: {alertmanager: [{scheme: http}]}}", "alerting.alertmanager"),
        ("{global: {scrape_interva: 5s}}", "global.scrape_interva"),
        ("{global: {}, alerting: {alertmanager: []}}", "alerting.alertmanager"),
        ("{global: {}, storage: {tsdb: {retention: {percentage: 5}}}}", "storage.tsdb.retention.percentage"),
    ] {
        let error = load_text(text, &[]).err().unwrap();
        assert_eq!(error.downcast_ref::<RefusedKey>().unwrap().key, key);
    }
    let config = load_text("{global: {scrape_interval: 5s}}", &[]).unwrap().config;
    assert!(!config.trefoil.enable_admin_api && Config::default().trefoil.enable_admin_api);
}

#[test]
fn callers_without_identity_get_the_permissions_of_the_product() {
    let stated = "trefoil.anonymous_permissions=dashboards,push";
    for (text, set, expected) in [
        ("{}", &[][..], "trefoil"),
        ("{limits_config: {}, trefoil: {enable_lifecycle: true}}", &[], "trefoil"),
        ("schema_config: {}", &[], "loki"),
        ("schema_config: {}", &[stated], "dashboards push"),
        ("multitenancy_enabled: false", &[], "mimir"),
        ("storage: {trace: {backend: local}}", &[], "tempo"),
        ("scrape_configs: []", &[], "prometheus"),
        ("scrape_configs: []", &["trefoil.enable_admin_api=true"], "prometheus admin-api"),
        ("scrape_configs: []", &["trefoil.enable_lifecycle=true"], "prometheus lifecycle"),
        (
            "scrape_configs: []",
            &["trefoil.enable_admin_api=true", "trefoil.anonymous_permissions=trefoil"],
            "trefoil",
        ),
    ] {
        let config = load_text(text, set).unwrap().config;
        assert_eq!(config.trefoil.anonymous_permissions.join(" "), expected, "{text} {set:?}");
    }
    assert_eq!(load(Sources::default()).unwrap().config.trefoil.anonymous_permissions, ["trefoil"]);
}

#[test]
fn the_product_of_a_file_does_not_depend_on_its_permissions() {
    for (text, permissions, expected) in [
        ("schema_config: {}", "push", "loki"),
        ("storage: {trace: {backend: local}}", "all", "tempo"),
        ("{}", "loki", "trefoil"),
    ] {
        let pair = format!("trefoil.anonymous_permissions={permissions}");
        assert_eq!(load_text(text, &[pair.as_str()]).unwrap().config.file_product, expected, "{text}");
    }
}

#[test]
fn a_replacement_of_prometheus_always_lets_its_visitors_read() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), "scrape_configs: []").unwrap();
    let flags = [format!("{RECEIVER}otlp-receiver")];
    let stated = ["trefoil.anonymous_permissions=push".to_owned()];
    for (set, expected) in [(&[][..], "read otlp-receiver"), (&stated[..], "push otlp-receiver read")] {
        let sources = Sources {
            file: Some(file.path()),
            replaces_prometheus: true,
            set,
            flags: &flags,
            ..Sources::default()
        };
        assert_eq!(load(sources).unwrap().config.trefoil.anonymous_permissions.join(" "), expected);
    }
}

#[test]
fn rules_and_configurations_that_another_product_has_stored_get_a_warning() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("config.yaml");
    let loki = "schema_config: {}, common: {storage: {s3: {bucketnames: b}}}";
    let mimir = "blocks_storage: {}, common: {storage: {backend: s3, s3: {bucket_name: b}}}";
    for (product, keys, expected) in [
        (loki, "ruler: {enable_api: true}", &["ruler.storage"][..]),
        (loki, "ruler: {storage: {type: s3}}", &["ruler.storage"]),
        (loki, "ruler: {storage: {type: local, local: {directory: /r}}}", &[]),
        (loki, "", &[]),
        ("schema_config: {}", "ruler: {enable_api: true}", &[]),
        ("common: {storage: {s3: {bucketnames: b}}}", "ruler: {enable_api: true}", &[]),
        (mimir, "", &["ruler_storage"]),
        (mimir, "ruler_storage: {backend: local, local: {directory: /r}}", &[]),
        (mimir, "target: 'all,alertmanager'", &["ruler_storage", "alertmanager_storage"]),
    ] {
        std::fs::write(&file, format!("{{{product}, {keys}}}")).unwrap();
        let warnings = load(Sources { file: Some(&file), ..Sources::default() }).unwrap().warnings;
        let about_uploads =
            warnings.iter().filter(|warning| warning.contains("copy them with `trefoil import"));
        let named: Vec<_> = about_uploads.filter_map(|warning| warning.split(':').next()).collect();
        assert_eq!(named, expected, "{product}, {keys}");
    }
}

#[test]
fn a_flag_that_overrides_set_gets_a_warning() {
    let key = "limits_config.compactor_blocks_retention_period";
    let flags = [format!("{key}=90d"), "compactor.retention_enabled=true".to_owned()];
    let notes =
        |set: String| load(Sources { set: &[set], flags: &flags, ..Sources::default() }).unwrap().notes;
    assert!(notes(format!("{key}=400d"))[0].starts_with(&format!("--set {key} has no effect")));
    assert!(notes(format!("{key}=90d")).is_empty());
    assert!(notes("limits_config.retention_period=400d".to_owned()).is_empty());
}
