//! Limits that come from the memory, and from the files and flags of other products.

use super::*;
use crate::{flags, parse_overrides};
use base::unit::{DAY_NS, MINUTE_NS};

/// Loads a file with `text` and the flags of other products in `args`, on a host with 16 GiB.
fn load_on_host(text: &str, args: &[&str]) -> LoadedConfig {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("config.yaml");
    std::fs::write(&file, text).unwrap();
    let options = flags::translate(args.iter().map(|arg| (*arg).to_owned()).collect());
    let flags: Vec<String> = options.iter().map(|option| option.replace("--loki-flag=", "")).collect();
    let sources =
        Sources { file: Some(&file), flags: &flags, available_bytes: 16 << 30, ..Sources::default() };
    let mut loaded = load(sources).unwrap();
    if !loaded.config.has_default_tenant() {
        loaded.share_limits();
    }
    loaded
}

#[test]
fn limits_that_are_set_keep_their_values() {
    let text = "limits_config: {max_global_series_per_user: 150000, ingestion_rate_limit_bytes: 0, ingestion_rate_mb: }";
    let loaded = load_on_host(text, &["-ingester.max-global-streams-per-user=5000"]);
    let limits = &loaded.config.limits_config;
    assert_eq!((limits.max_global_series_per_user, limits.max_global_streams_per_user), (150_000, 5000));
    assert_eq!((limits.ingestion_rate_limit_bytes.0, limits.ingestion_rate_mb), (0, 96.0));
    assert_eq!(loaded.derived_limits.len(), 4);
    let (tenants, _) = parse_overrides("overrides: {a: {ingestion_rate_mb: 4}}", limits).unwrap();
    assert_eq!((tenants["a"].ingestion_rate_mb, tenants["a"].ingestion_burst_size_mb), (4.0, 192.0));
}

#[test]
fn files_of_other_products_get_the_higher_default() {
    for (text, expected) in [
        ("{}", (1_500_000, 300_000, 500, 1)),
        ("{schema_config: {}}", (500_000, 100_000, 500, 1)),
        ("{schema_config: {}, auth_enabled: false}", (1_500_000, 300_000, 500, 1)),
        ("{limits: {}}", (500_000, 100_000, 500, 2)),
        ("{limits: {max_global_series_per_user: 150000}, querier: {timeout: 3m}}", (150_000, 30_000, 500, 3)),
        ("{global: {}, scrape_configs: []}", (0, 300_000, 500, 2)),
        ("{query_frontend: {}}", (1_500_000, 0, 0, 1)),
        ("{query_frontend: {}, multitenancy_enabled: true}", (500_000, 100_000, 0, 1)),
        ("{overrides: {defaults: {metrics_generator: {max_active_series: 7}}}}", (1_500_000, 7, 0, 1)),
    ] {
        let limits = load_on_host(text, &[]).config.limits_config;
        let found = (
            limits.max_global_series_per_user,
            limits.metrics_generator_max_active_series,
            limits.max_query_series,
            limits.query_timeout.ns() / MINUTE_NS,
        );
        assert_eq!(found, expected, "{text}");
    }
}

#[test]
fn limits_of_lines_reject_only_if_a_file_states_or_implies_them() {
    let summary = |limits: &config::Limits| {
        (
            limits.truncates_lines(),
            limits.reject_old_samples_max_age.ns() / DAY_NS,
            limits.stream_labels_max(),
        )
    };
    for (text, expected) in [
        ("{}", (true, 0, 256)),
        ("{schema_config: {}}", (false, 7, 15)),
        ("{schema_config: {}, limits_config: {max_line_size_truncate: true}}", (true, 7, 15)),
        ("limits_config: {max_line_size: 1MB, reject_old_samples: true}", (false, 7, 256)),
        ("limits_config: {max_line_size: 1MB, shorten_long_lines: true}", (true, 0, 256)),
        ("limits_config: {max_line_size_truncate: false, max_label_names_per_series: 9}", (false, 0, 9)),
    ] {
        assert_eq!(summary(&load_on_host(text, &[]).config.limits_config), expected, "{text}");
    }
    let overrides = "overrides: {a: {max_line_size: 10, reject_old_samples: true}, b: {max_query_series: 1}}";
    let (tenants, _) = parse_overrides(overrides, &config::Limits::default()).unwrap();
    assert_eq!([summary(&tenants["a"]), summary(&tenants["b"])], [(false, 7, 256), (true, 0, 256)]);
}

#[test]
fn long_label_values_are_rejected_only_if_a_file_states_or_implies_a_limit() {
    let accepts = |text| load_on_host(text, &[]).config.limits_config.accepts_long_values();
    assert!(accepts("{}"));
    for text in ["{schema_config: {}}", "{limits: {}}", "limits_config: {max_label_value_length: 2048}"] {
        assert!(!accepts(text), "{text}");
    }
}

#[test]
fn files_of_mimir_and_tempo_imply_their_limits() {
    assert_eq!(load_on_host("{limits: {}}", &[]).config.limits_config.max_label_names_per_metric_series, 30);
    let tempo = load_on_host("{query_frontend: {}}", &[]).config.limits_config;
    assert_eq!((tempo.ingestion_max_attribute_bytes.0, tempo.max_bytes_per_trace.0), (2048, 5_000_000));
}

#[test]
fn query_ranges_that_are_set_keep_their_values() {
    let frontend = "query_frontend: {search: {max_duration: 48h}, metrics: {max_duration: 24h}}";
    let overrides = |read: &str| format!("{{{frontend}, overrides: {{defaults: {{read: {{{read}}}}}}}}}");
    for (text, expected_days) in [
        ("{}".to_owned(), [732; 3]),
        ("{schema_config: {}, limits_config: {max_query_length: 721h}}".to_owned(), [30, 732, 732]),
        ("{limits: {max_total_query_length: 24h}}".to_owned(), [732; 3]),
        (overrides("max_search_duration: 0s, max_metrics_duration: 0s"), [732, 2, 1]),
        (overrides("max_search_duration: 72h, max_metrics_duration: 96h"), [732, 3, 4]),
    ] {
        let limits = load_on_host(&text, &[]).config.limits_config;
        let ranges = [limits.max_query_length, limits.max_search_duration, limits.max_metrics_duration];
        assert_eq!(ranges.map(|range| range.ns() / DAY_NS), expected_days, "{text}");
    }
}

#[test]
fn query_limits_of_mimir_and_tempo_are_read() {
    let mimir = "{querier: {max_samples: 1}, limits: {max_fetched_series_per_query: 2, max_series_query_limit: 3, \
                 max_query_expression_size_bytes: 4, max_labels_query_length: 5d, max_total_query_length: 6d}}";
    let LoadedConfig { config: Config { limits_config: limits, .. }, warnings, .. } =
        load_on_host(mimir, &[]);
    assert_eq!(warnings, [""; 0]);
    assert_eq!((limits.max_query_samples, limits.max_fetched_series_per_query), (1, 2));
    assert_eq!((limits.max_series_query_limit, limits.max_query_expression_size_bytes.0), (3, 4));
    let ranges = [limits.max_labels_query_length, limits.max_total_query_length];
    assert_eq!(ranges.map(|range| range.ns() / DAY_NS), [5, 6]);

    let tempo = "query_frontend: {search: {default_result_limit: 1, max_result_limit: 2, default_spans_per_span_set: 4, \
                 max_spans_per_span_set: 5}, metrics: {max_response_series: 6, max_exemplars: 7}, max_query_expression_size_bytes: 8}";
    let LoadedConfig { config: Config { limits_config: limits, .. }, warnings, .. } =
        load_on_host(tempo, &[]);
    assert_eq!(warnings, [""; 0]);
    assert_eq!((limits.search_default_result_limit, limits.search_max_result_limit), (1, 2));
    assert_eq!((limits.search_default_spans_per_span_set, limits.search_max_spans_per_span_set), (4, 5));
    assert_eq!((limits.max_query_series, limits.max_metrics_exemplars), (6, 7));
    assert_eq!(limits.max_query_expression_size_bytes.0, 8);
}

#[test]
fn query_limits_in_flags_are_read() {
    for args in [
        ["--query.max-samples=7", "--query.timeout=3m", "--query.max-concurrency=5"],
        ["-querier.max-samples=7", "-querier.timeout=3m", "-querier.max-concurrent=5"],
    ] {
        let config = load_on_host("{}", &args).config;
        let limits = &config.limits_config;
        let found = (limits.max_query_samples, limits.query_timeout.ns(), config.querier.max_concurrent);
        assert_eq!(found, (7, 3 * MINUTE_NS, 5), "{args:?}");
    }
}

#[test]
fn limits_without_effect_are_named_with_the_setting_that_protects() {
    let assert_named = |warnings: &[String], key: &str, setting: &str| {
        let is_named = |warning: &String| warning.starts_with(key) && warning.contains(setting);
        assert!(warnings.iter().any(is_named), "{key}: {warnings:?}");
    };
    for (key, setting) in [
        ("limits.max_fetched_chunks_per_query", "max_query_memory"),
        ("limits.max_fetched_chunk_bytes_per_query", "max_query_memory"),
        ("limits.max_partial_query_length", "max_total_query_length"),
        ("limits.request_rate", "ingestion_rate"),
        ("query_frontend.api_timeout", "query_timeout"),
        ("query_frontend.metrics.max_intervals", "max_query_memory"),
        ("querier.engine.timeout", "query_timeout"),
        ("limits_config.cardinality_limit", "max_fetched_series_per_query"),
    ] {
        let mut file = tree::empty();
        tree::set(&mut file, key, 5.into());
        assert_named(&load_on_host(&file.to_string(), &[]).warnings, key, setting);
    }
    let blocked = load_on_host("limits: {blocked_queries: [{pattern: up}]}", &[]);
    assert!(!blocked.warnings.concat().contains("blocked_queries"), "{:?}", blocked.warnings);
    let flag = load_on_host("{}", &["--storage.remote.read-sample-limit=5"]);
    assert_named(&flag.warnings, "--storage.remote.read-sample-limit", "max_query_memory");
    let (_, warnings) =
        parse_overrides("overrides: {a: {cardinality_limit: 5}}", &flag.config.limits_config).unwrap();
    assert_named(&warnings, "overrides.a.cardinality_limit", "max_query_memory");
}

#[test]
fn a_duration_of_zero_in_the_grouped_limits_of_a_tenant_is_inherited() {
    let translated = |limits| crate::product::translate_limits(&limits).file;
    let zero = serde_json::json!({"max_search_duration": "0s"});
    assert_eq!(translated(serde_json::json!({"read": zero})), serde_json::json!({}));
    assert_eq!(translated(zero.clone()), zero);
}

#[test]
fn overrides_keep_the_nested_keys_that_they_do_not_name() {
    let text = "
limits_config:
  otlp_config:
    log_attributes: [{action: drop, attributes: [password]}]
    scope_attributes: [{action: drop, attributes: [scope]}]
    resource_attributes: {attributes_config: [{action: index_label, attributes: [team]}]}
  ruler_max_rules_per_rule_group_by_namespace: {a: 1, b: 2}";
    let defaults = load_on_host(text, &[]).config.limits_config;
    let overrides = "
overrides:
  t:
    otlp_config: {scope_attributes: [], log_attributes: , resource_attributes: {ignore_defaults: true}}
    ruler_max_rules_per_rule_group_by_namespace: {b: 3}";
    let mut expected = defaults.clone();
    expected.otlp_config.scope_attributes.clear();
    expected.otlp_config.resource_attributes.ignore_defaults = true;
    expected.ruler_max_rules_per_rule_group_by_namespace.insert("b".to_owned(), 3);
    assert_eq!(parse_overrides(overrides, &defaults).unwrap().0["t"], expected);
}

#[test]
fn types_of_blocked_queries_are_a_list_or_a_text_with_commas() {
    let parse = |types: &str| {
        let text = format!("overrides: {{t: {{blocked_queries: [{{types: {types}}}]}}}}");
        parse_overrides(&text, &config::Limits::default())
    };
    for types in ["'filter, limited'", "[filter, limited]"] {
        assert_eq!(parse(types).unwrap().0["t"].blocked_queries[0].types, ["filter", "limited"]);
    }
    let error = format!("{:#}", parse("{a: b}").unwrap_err());
    assert!(error.contains("blocked_queries[0].types"), "{error}");
}

#[test]
fn a_setting_that_depends_on_another_one_names_it() {
    let switch = "compactor.retention_enabled";
    let retention = "limits_config: {retention_period: 744h}";
    let stores = |name: &str| {
        format!(
            "common: {{storage: {{gcs: {{bucket_name: a}}}}}}\nstorage_config: {{gcs: {{bucket_name: {name}}}}}"
        )
    };
    let tempo = "storage: {trace: {backend: local}}";
    for (text, name, is_named) in [
        (retention, switch, true),
        (&format!("{retention}\ncompactor: {{retention_enabled: true}}"), switch, false),
        (&stores("b"), "storage_config.gcs", true),
        (&stores("a"), "storage_config.gcs", false),
        (tempo, "processors", true),
        (
            &format!("{tempo}\noverrides: {{defaults: {{metrics_generator: {{processors: []}}}}}}"),
            "processors",
            false,
        ),
    ] {
        assert_eq!(load_on_host(text, &[]).notes.concat().contains(name), is_named, "{text}");
    }
}
