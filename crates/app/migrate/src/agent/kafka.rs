//! Translates Kafka receivers and exporters into the agent's settings. The Collector and Alloy use nearly the same keys for them.

use super::collector::servers;
use super::network::Kind;
use super::translation::{Endpoint, NAMED_CLIENT};
use crate::effect::{KeyEffect, used_as};
use crate::tree;
use config::keys::{Harmless, Keys};
use model::Signal;
use serde_json::{Map, Value, json};

/// Protocol of a receiver that reads topics.
pub const PROTOCOL: &str = "kafka";
/// The default client id and consumer group name.
const DEFAULT_NAME: &str = "otel-collector";

/// Keys that the agent does not support, and that cannot be ignored because data would go elsewhere or be incomplete.
const MISSING: &[&str] = &[
    "/auth/kerberos",
    "/authentication/kerberos",
    "/topic_from_attribute",
    "/logs/topic_from_metadata_key",
    "/metrics/topic_from_metadata_key",
    "/traces/topic_from_metadata_key",
    "/header_extraction/extract_headers",
];

const TUNING: &str = "it only tunes requests to the brokers, which the agent manages itself";
const VERSIONS: &str = "the agent asks the brokers for their versions";
const COMMITS: &str = "the agent commits an offset when the message is in its disk buffer";
const BUFFERED: &str = "data wait in the agent's disk buffer until the brokers accept them";
const PARTITIONS: &str = "the agent chooses the partitions itself; the topic gets the same data";
const CONNECTION: Harmless = &[
    ("auth.sasl.version", VERSIONS),
    ("authentication.sasl.version", VERSIONS),
    ("conn_idle_timeout", TUNING),
    ("metadata", TUNING),
    ("profiles", "the agent has no pipelines of profiles"),
    ("protocol_version", VERSIONS),
    ("rack_id", TUNING),
    ("resolve_canonical_bootstrap_servers_only", TUNING),
    ("use_leader_epoch", TUNING),
];
const CONSUMER: Harmless = &[
    ("autocommit", COMMITS),
    ("default_fetch_size", TUNING),
    ("error_backoff", COMMITS),
    ("group_instance_id", "it only avoids a rebalance at a restart"),
    ("header_extraction.headers", "it has no effect without extract_headers"),
    ("max_partition_fetch_size", TUNING),
    ("message_marking", COMMITS),
    ("min_fetch_size", TUNING),
    ("telemetry", "it is about the Collector's own metrics"),
];
const PRODUCER: Harmless = &[
    ("partition_logs_by_resource_attributes", PARTITIONS),
    ("partition_logs_by_trace_id", PARTITIONS),
    ("record_partitioner", PARTITIONS),
    ("partition_metrics_by_resource_attributes", PARTITIONS),
    ("partition_traces_by_id", PARTITIONS),
    ("producer.compression_params", "the level of compression does not change the data"),
    ("producer.flush_max_messages", TUNING),
    ("producer.linger", TUNING),
    ("producer.required_acks", "the agent always waits for all in-sync replicas"),
    ("retry_on_failure", BUFFERED),
    ("sending_queue", BUFFERED),
    ("timeout", BUFFERED),
];

/// The key at a path such as `/auth/sasl`.
fn at(keys: &Keys, path: &str) -> Keys {
    path.split('/').skip(1).fold(keys.clone(), |section, key| section.child(key))
}

/// Takes all `paths`, which are alternative names of one setting in order of precedence, and returns the
/// first value that is not empty.
fn first(keys: &Keys, paths: &[&str]) -> Option<Value> {
    let values: Vec<Value> = paths.iter().map(|path| at(keys, path).take_all()).collect();
    values.into_iter().find(|value| !tree::is_empty(value))
}

/// Opens the sections at `paths`, and returns the first that is present.
fn first_section(keys: &Keys, paths: &[&str]) -> Option<Keys> {
    let sections: Vec<Keys> =
        paths.iter().map(|path| at(keys, path)).inspect(|section| _ = section.entries()).collect();
    sections.into_iter().find(|section| !section.peek().is_null())
}

/// Copies settings into `target`. Each item of `names` is a key of `target`, and the alternative paths in
/// `keys` that can supply its value.
fn copy(target: &mut Value, keys: &Keys, names: &[(&str, &[&str])]) {
    for (key, paths) in names {
        if let Some(value) = first(keys, paths) {
            target[*key] = value;
        }
    }
}

/// Wraps a single value in a list. A list is returned unchanged.
fn list(value: &Value) -> Value {
    if value.is_array() { value.clone() } else { json!([value]) }
}

/// Takes brokers, TLS and credentials.
fn connection(keys: &Keys, extensions: &Keys) -> Value {
    keys.allow(CONNECTION);
    for key in MISSING.iter().map(|path| at(keys, path)).filter(|key| !tree::is_off(&key.take_all())) {
        key.refuse(
            "",
            "the agent does not have this setting, and would not do what the file says; remove it",
        );
    }
    let brokers = first(keys, &["/brokers"]).as_ref().map_or(json!(["localhost:9092"]), list);
    let mut connection = json!({"brokers": brokers, "client_id": DEFAULT_NAME});
    copy(&mut connection, keys, &[("client_id", &["/client_id"])]);
    let tls = first_section(keys, &["/tls", "/auth/tls", "/authentication/tls"]).and_then(|section| {
        let tls = servers::tls(&section);
        let is_plain = section.flag("insecure").unwrap_or(false);
        // Setting a CA turns TLS on, even with `insecure`.
        (!is_plain || tls.contains_key("ca") || tls.contains_key("ca_file")).then_some(tls)
    });
    let mut authentication = json!({"type": if tls.is_some() { "ssl" } else { "none" }});
    let paths = ["/auth/sasl", "/authentication/sasl", "/auth/plain_text", "/authentication/plaintext"];
    if let Some(credentials) = first_section(keys, &paths) {
        authentication["type"] = "sasl".into();
        authentication["sasl_config"] = sasl(&credentials, tls.is_some(), extensions);
    }
    if let Some(tls) = tls.filter(|tls| !tls.is_empty()) {
        authentication["tls_config"] = tls.into();
    }
    connection["authentication"] = authentication;
    connection
}

fn sasl(keys: &Keys, use_tls: bool, extensions: &Keys) -> Value {
    const SOURCE: &str = "oauthbearer_token_source";
    let mut sasl = keys.renamed(&["mechanism", "username=user", "password", "password_file"]);
    sasl.retain(|_, value| value != "");
    sasl.insert("use_tls".to_owned(), use_tls.into());
    match keys.text(SOURCE).filter(|name| !name.is_empty()) {
        Some(name) if name.starts_with("oauth2") && extensions.has(&name) => {
            sasl.insert("oauth2".to_owned(), servers::oauth2_client(&extensions.section(&name)));
        }
        Some(name) => {
            keys.refuse(SOURCE, &format!("name an oauth2client that `extensions` defines, not {name:?}"));
        }
        None => {}
    }
    sasl.into()
}

/// Returns the section for `signal`, including `topic` and `encoding`. Older files have these two keys outside the per-signal sections.
fn section(settings: &Keys, signal: Signal) -> Value {
    let name = signal.name();
    let topic = match signal {
        Signal::Line => "otlp_logs",
        Signal::Sample => "otlp_metrics",
        Signal::Span => "otlp_spans",
    };
    let mut section = json!({"topic": topic, "encoding": "otlp_proto"});
    let topics = format!("/{name}/topics");
    let topic = format!("/{name}/topic");
    let encoding = format!("/{name}/encoding");
    copy(
        &mut section,
        settings,
        &[("topic", &[&topics, &topic, "/topic"]), ("encoding", &[&encoding, "/encoding"])],
    );
    section
}

/// A receiver. It has the same settings as `kafka_consumer`, with the topics for all signals.
pub fn receiver(settings: &Keys, extensions: &Keys) -> (Kind, KeyEffect) {
    settings.allow(CONSUMER);
    let mut consumer = connection(settings, extensions);
    (consumer["group_id"], consumer["initial_offset"]) = (DEFAULT_NAME.into(), "latest".into());
    let keys: [(&str, &[&str]); 7] = [
        ("group_id", &["/group_id"]),
        ("initial_offset", &["/initial_offset"]),
        ("assignor", &["/group_rebalance_strategy"]),
        ("session_timeout", &["/session_timeout"]),
        ("heartbeat_interval", &["/heartbeat_interval"]),
        ("max_fetch_size", &["/max_fetch_size"]),
        ("max_fetch_wait", &["/max_fetch_wait"]),
    ];
    copy(&mut consumer, settings, &keys);
    if let Some(preferred) = settings.texts("group_rebalance_strategies").into_iter().next() {
        consumer["assignor"] = preferred.into();
    }
    // In older versions, `max_fetch_size: 0` means no limit.
    if let Some(consumer) = consumer
        .as_object_mut()
        .filter(|keys| keys.get("max_fetch_size").is_some_and(|size| size == 0 || size == "0"))
    {
        consumer.remove("max_fetch_size");
    }
    for signal in Signal::ALL {
        let name = signal.name();
        let section = section(settings, signal);
        consumer[name] = json!({"topics": list(&section["topic"]), "encoding": section["encoding"]});
        if let Some(excluded) = first(&settings.child(name), &["/exclude_topics", "/exclude_topic"]) {
            consumer[name]["exclude_topics"] = list(&excluded);
        }
    }
    (Kind::Receiver { protocol: PROTOCOL, settings: consumer }, used_as("receivers.kafka_consumer"))
}

/// The exporter `name`.
pub fn exporter(name: &str, settings: &Keys, extensions: &Keys) -> (Kind, KeyEffect) {
    settings.allow(PRODUCER);
    let mut producer = connection(settings, extensions);
    for key in settings.texts("include_metadata_keys") {
        if !key.eq_ignore_ascii_case(servers::TENANT_HEADER) {
            settings.refuse(
                "include_metadata_keys",
                &format!("the agent passes on the tenant, but not {key:?}; remove it"),
            );
        }
    }
    producer["compression"] = "none".into();
    let keys: [(&str, &[&str]); 3] = [
        ("compression", &["/producer/compression"]),
        ("max_message_bytes", &["/producer/max_message_bytes"]),
        ("allow_auto_topic_creation", &["/producer/allow_auto_topic_creation", "/allow_auto_topic_creation"]),
    ];
    copy(&mut producer, settings, &keys);
    for signal in Signal::ALL {
        producer[signal.name()] = section(settings, signal);
        // The encoding `raw`, when it is set outside the sections of the signals, applies only to logs.
        if !signal.has_text_bodies() && producer[signal.name()]["encoding"] == "raw" {
            producer[signal.name()]["encoding"] = "otlp_proto".into();
        }
    }
    let mut options = Map::from_iter([("kafka_producer".to_owned(), producer)]);
    if settings.has("record_headers") {
        options.insert("headers".to_owned(), headers(settings));
    }
    let server = Endpoint {
        key: NAMED_CLIENT,
        url: name.to_owned(),
        signals: Signal::ALL.to_vec(),
        options,
        note: "",
    };
    (Kind::Server(vec![server]), used_as("clients.kafka_producer"))
}

/// Headers as a map. They may be a list of names and values.
fn headers(keys: &Keys) -> Value {
    if !keys.peek()["record_headers"].is_array() {
        return keys.take("record_headers").unwrap_or_default();
    }
    keys.items("record_headers")
        .iter()
        .filter_map(|item| Some((item.text("name")?, item.child("value").take_all())))
        .collect()
}

#[cfg(test)]
mod tests;
