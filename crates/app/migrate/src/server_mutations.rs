//! Mutation tests of the files of servers, of Helm values and of Grafana's alerting: an unknown key at any level, and a change of
//! any value, either changes the result or is reported as having no effect.

use crate::chart::{self, Chart};
use crate::effect::{Effects, KeyEffect};
use crate::product::{self, Product};
use crate::{Sources, grafana};
use serde_json::{Value, json};

const LOKI: &str = "
auth_enabled: false
server: {http_listen_port: 3100}
common: {path_prefix: /loki, ring: {kvstore: {store: inmemory}}}
limits_config: {retention_period: 30d, retention_stream: [{selector: '{a=\"b\"}', period: 2d, priority: 1}]}
compactor: {retention_enabled: true, working_directory: /tmp}
schema_config: {configs: [{object_store: main}]}
storage_config: {named_stores: {aws: {main: {bucketnames: logs, region: eu, http_config: {insecure_skip_verify: true}}}}}";
const LOKI_THANOS: &str = "
schema_config: {configs: [{object_store: s3}]}
storage_config: {use_thanos_objstore: true, object_store: {s3: {bucket_name: logs, http: {insecure_skip_verify: true}}}}";
const MIMIR: &str = "
multitenancy_enabled: false
blocks_storage: {backend: s3, s3: {bucket_name: metrics, region: eu}, tsdb: {dir: /data}}
limits: {compactor_blocks_retention_period: 30d, ingestion_rate: 1000}
ingester: {ring: {replication_factor: 1}}
distributor: {ha_tracker: {enable_ha_tracker: true}}";
const TEMPO: &str = "
distributor: {receivers: {otlp: {protocols: {grpc: {endpoint: '127.0.0.1:431'}}}}}
storage: {trace: {backend: s3, s3: {bucket: traces, insecure: true}, wal: {path: /wal}}}
compactor: {compaction: {block_retention: 48h}}
overrides: {defaults: {metrics_generator: {processors: [span-metrics]}}}";
const PROMETHEUS: &str = "
global: {scrape_interval: 15s, external_labels: {site: a}}
alerting: {alertmanagers: [{static_configs: [{targets: ['127.0.0.1:9']}]}]}
remote_write: [{url: 'http://127.0.0.1:9', write_relabel_configs: [{action: drop, source_labels: [a], regex: b}]}]
storage: {tsdb: {retention: {time: 3d}}}
scrape_configs:
  - {job_name: a, basic_auth: {username: u}, tls_config: {server_name: s}, kubernetes_sd_configs: [{role: pod, namespaces: {names: [n]}}]}";
const GRAFANA: &str = "
groups:
  - name: g
    folder: f
    interval: 30s
    rules:
      - title: t
        condition: C
        for: 5m
        noDataState: OK
        isPaused: false
        labels: {a: b}
        notification_settings: {receiver: team}
        data:
          - {refId: A, relativeTimeRange: {from: 600, to: 60}, model: {expr: up, intervalMs: 60000, datasource: {type: ''}}}
          - {refId: B, datasourceUid: __expr__, model: {type: reduce, expression: A, reducer: max}}
          - {refId: C, datasourceUid: __expr__, model: {type: threshold, expression: B, conditions: [{evaluator: {type: gt, params: [1]}}]}}
contactPoints: [{name: team, receivers: [{type: webhook, disableResolveMessage: true, settings: {url: 'http://127.0.0.1:9'}}]}]
policies: [{receiver: team, routes: [{continue: true, object_matchers: [[a, '=', b]], mute_time_intervals: [nights]}]}]
muteTimes: [{name: nights, time_intervals: [{weekdays: [sunday]}]}]";

/// Returns copies of `value` with one change each, and the dotted path of the change.
fn mutations(value: &Value, path: &str) -> Vec<(String, Value)> {
    let mut all = Vec::new();
    match value {
        Value::Object(keys) => {
            let unknown = [(crate::tree::joined(path, "qzx"), "qzx", json!("qzx"))];
            let known = keys.iter().flat_map(|(key, below)| {
                let changes = mutations(below, &crate::tree::joined(path, key)).into_iter();
                changes.map(move |(path, changed)| (path, key.as_str(), changed))
            });
            for (path, key, changed) in known.chain(unknown) {
                let mut copy = value.clone();
                copy[key] = changed;
                all.push((path, copy));
            }
        }
        Value::Array(items) => {
            for (at, item) in items.iter().enumerate() {
                for (path, changed) in mutations(item, path) {
                    let mut copy = value.clone();
                    copy[at] = changed;
                    all.push((path, copy));
                }
            }
        }
        Value::Bool(flag) => all.push((path.to_owned(), (!flag).into())),
        Value::Number(number) => all.push((path.to_owned(), (number.as_i64().unwrap_or(0) * 2 + 1).into())),
        Value::String(text) => all.push((path.to_owned(), format!("1{text}").into())),
        Value::Null => {}
    }
    all
}

/// Returns the paths of the mutations that `translate` neither reflects in its result nor reports.
pub fn silent(text: &str, translate: &dyn Fn(&Value) -> (String, Effects)) -> Vec<String> {
    let file = config::yaml::parse(text).unwrap();
    let original = translate(&file).0;
    assert!(original.starts_with("Ok("), "{original}");
    let is_silent = |(path, changed): &(String, Value)| {
        let (result, effects) = translate(changed);
        let reports = |(key, effect): &(String, KeyEffect)| {
            let is_above = format!("{path}.").starts_with(&format!("{}.", key.replace("[0]", "")));
            is_above && !matches!(effect, KeyEffect::Used | KeyEffect::UsedAs(_))
        };
        result == original && !effects.iter().any(reports)
    };
    mutations(&file, "").into_iter().filter(is_silent).map(|(path, _)| path).collect()
}

fn load(file: &Value) -> (String, Effects) {
    let saved = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(saved.path(), file.to_string()).unwrap();
    let loaded = crate::load(Sources { file: Some(saved.path()), ..Sources::default() });
    (format!("{:?}", loaded.map(|loaded| loaded.config)), product::translate(Product::of(file), file).effects)
}

#[test]
fn no_key_of_a_server_is_dropped_in_silence() {
    let found = [LOKI, LOKI_THANOS, MIMIR, TEMPO, PROMETHEUS].map(|text| silent(text, &load));
    assert_eq!(found.concat(), [""; 0]);
}

#[test]
fn no_value_of_a_chart_is_dropped_in_silence() {
    let mut found = Vec::new();
    for file in std::fs::read_dir("../../../deploy/tests/values").unwrap() {
        let text = std::fs::read_to_string(file.unwrap().path()).unwrap();
        let chart = Chart::of(&config::yaml::parse(&text).unwrap()).unwrap();
        found.extend(silent(&text, &|file| {
            let translated = chart::translate(chart, file);
            (format!("Ok({})", translated.values), translated.effects)
        }));
    }
    assert_eq!(found, [""; 0]);
}

#[test]
fn no_key_of_grafana_is_dropped_in_silence() {
    let found = silent(GRAFANA, &|file| {
        let mut file = file.clone();
        file["apiVersion"] = 1.into();
        (format!("{:?}", grafana::translate(&[file], &|_| Ok(()), &|_| None)), Vec::new())
    });
    assert_eq!(found, [""; 0]);
}

#[test]
fn a_misspelt_key_that_keeps_or_selects_data_stops_the_start() {
    for (text, right, wrong) in [
        (LOKI, "retention_stream", "retention_streams"),
        (LOKI, "limits_config", "limit_config"),
        (LOKI, "path_prefix", "path_prefx"),
        (MIMIR, "retention_period", "retension_period"),
        (TEMPO, "block_retention", "blocks_retention"),
        (PROMETHEUS, "retention", "retentions"),
    ] {
        let (result, _) = load(&config::yaml::parse(&text.replace(right, wrong)).unwrap());
        assert!(result.starts_with("Err(") && result.contains(wrong) && result.contains(right), "{wrong}");
    }
}

#[test]
fn values_that_select_data_or_hide_in_a_text_are_refused() {
    for (chart, file, key) in [
        (Chart::Loki, json!({"loki": {"config": "auth_enabeld: true"}}), "loki.config.auth_enabeld"),
        (
            Chart::K8sMonitoring,
            json!({"clusterMetrics": {"enabled": true, "kubelet": {"metricsTuning": {"excludeMetrics": ["a"]}}}}),
            "clusterMetrics.kubelet.metricsTuning",
        ),
    ] {
        let effects = chart::translate(chart, &file).effects;
        assert!(
            effects.iter().any(|(path, effect)| path == key && matches!(effect, KeyEffect::Refused(_))),
            "{effects:?}"
        );
    }
}

#[test]
fn a_server_names_the_deletions_of_its_product_that_it_leaves_out() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("a.yaml");
    let runtime = directory.path().join("runtime.yaml");
    std::fs::write(&runtime, "overrides: {shop: {compactor_blocks_retention_period: 9d}}").unwrap();
    for (file, note) in [
        (json!({"storage": {"trace": {"backend": "local"}}}), "Tempo's default of 14 days"),
        (
            json!({"limits": {}, "runtime_config": {"file": runtime}}),
            "overrides.shop.compactor_blocks_retention_period: ",
        ),
    ] {
        std::fs::write(&path, file.to_string()).unwrap();
        let loaded = crate::load(Sources { file: Some(&path), ..Sources::default() }).unwrap();
        assert!(
            !loaded.config.compactor.retention_enabled && loaded.notes.concat().contains(note),
            "{:?}",
            loaded.notes
        );
    }
}
