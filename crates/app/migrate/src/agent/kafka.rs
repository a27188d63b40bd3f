//! Receivers and exporters for Kafka of the Collector and of Alloy, whose keys are nearly the same, in the keys of the agent.

use super::collector::servers::client_options;
use super::network::Kind;
use super::translation::{Endpoint, NAMED_CLIENT};
use crate::effect::{KeyEffect, used_as};
use crate::tree;
use base::{Error, Result};
use model::Signal;
use serde_json::{Map, Value, json};

/// Protocol of a receiver that reads topics.
pub const PROTOCOL: &str = "kafka";
/// Name of client and group unless the file has others.
const DEFAULT_NAME: &str = "otel-collector";

/// Keys that the agent does not have, and without which data would go elsewhere or lack something.
const MISSING: &[&str] = &[
    "/auth/kerberos",
    "/authentication/kerberos",
    "/topic_from_attribute",
    "/logs/topic_from_metadata_key",
    "/metrics/topic_from_metadata_key",
    "/traces/topic_from_metadata_key",
    "/header_extraction/extract_headers",
];

/// The first of the values at `paths` that is set.
fn first<'s>(settings: &'s Value, paths: &[&str]) -> Option<&'s Value> {
    let is_set = |value: &&Value| !value.is_null() && *value != "" && *value != &json!([]);
    paths.iter().filter_map(|path| settings.pointer(path)).find(is_set)
}

/// Sets keys of `target` to the values at their paths in `settings`.
fn copy(target: &mut Value, settings: &Value, keys: &[(&str, &[&str])]) {
    for (key, paths) in keys {
        if let Some(value) = first(settings, paths) {
            target[*key] = value.clone();
        }
    }
}

/// A text or a list as a list.
fn list(value: &Value) -> Value {
    if value.is_array() { value.clone() } else { json!([value]) }
}

/// Turns the reason why a component cannot be translated into its effect.
fn outcome(result: Result<Kind>, key: &'static str) -> (Kind, KeyEffect) {
    match result {
        Ok(kind) => (kind, used_as(key)),
        Err(reason) => (Kind::End, KeyEffect::Refused(reason.to_string().into())),
    }
}

/// Brokers, TLS and credentials. `file` has the extensions of the Collector.
fn connection(settings: &Value, file: &Value) -> Result<Value> {
    let is_used = |path: &&&str| {
        first(settings, &[path]).is_some_and(|value| *value != false && !tree::is_empty(value))
    };
    if let Some(path) = MISSING.iter().find(is_used) {
        return Err(Error::invalid(format!(
            "the agent has no {}, and would not do what the file says; remove it",
            path[1..].replace('/', ".")
        )));
    }
    let brokers = first(settings, &["/brokers"]).map_or(json!(["localhost:9092"]), list);
    let mut keys = json!({"brokers": brokers, "client_id": DEFAULT_NAME});
    copy(&mut keys, settings, &[("client_id", &["/client_id"])]);
    let is_on = |value: &Value| config::yaml::read::<bool>(value.clone()).unwrap_or(false);
    let tls = first(settings, &["/tls", "/auth/tls", "/authentication/tls"]);
    // An authority turns TLS on in spite of `insecure`.
    let tls = tls.filter(|tls| !is_on(&tls["insecure"]) || first(tls, &["/ca_file", "/ca_pem"]).is_some());
    let mut authentication = json!({"type": if tls.is_some() { "ssl" } else { "none" }});
    if let Some(tls) =
        client_options(&json!({"tls": tls}), file).ok().and_then(|mut options| options.remove("tls_config"))
    {
        authentication["tls_config"] = tls;
    }
    // Alloy's names.
    let of_alloy: [(&str, &[&str]); 4] = [
        ("server_name", &["/server_name"]),
        ("ca_file", &["/ca_pem_file"]),
        ("cert_file", &["/cert_pem_file"]),
        ("key_file", &["/key_pem_file"]),
    ];
    if let Some(tls) = tls.filter(|tls| of_alloy.iter().any(|(_, paths)| first(tls, paths).is_some())) {
        copy(&mut authentication["tls_config"], tls, &of_alloy);
    }
    let paths = ["/auth/sasl", "/authentication/sasl", "/auth/plain_text", "/authentication/plaintext"];
    if let Some(credentials) = first(settings, &paths) {
        authentication["type"] = "sasl".into();
        authentication["sasl_config"] = sasl(credentials, tls.is_some(), file)?;
    }
    keys["authentication"] = authentication;
    Ok(keys)
}

fn sasl(credentials: &Value, use_tls: bool, file: &Value) -> Result<Value> {
    let mut sasl = json!({"use_tls": use_tls});
    let keys: [(&str, &[&str]); 4] = [
        ("mechanism", &["/mechanism"]),
        ("user", &["/username"]),
        ("password", &["/password"]),
        ("password_file", &["/password_file"]),
    ];
    copy(&mut sasl, credentials, &keys);
    if let Some(name) = first(credentials, &["/oauthbearer_token_source"]) {
        let source = json!({"auth": {"authenticator": name}});
        let oauth2 = client_options(&source, file).ok().and_then(|mut options| options.remove("oauth2"));
        sasl["oauth2"] = oauth2.ok_or_else(|| {
            Error::invalid(format!("the agent takes tokens from oauth2client, not from {name}"))
        })?;
    }
    Ok(sasl)
}

/// The section of `signal` with the keys `topic` and `encoding`, which older files have beside the sections.
fn section(settings: &Value, signal: Signal) -> Value {
    let name = signal.name();
    let topic = if signal == Signal::Span { "otlp_spans".to_owned() } else { format!("otlp_{name}") };
    let mut section = json!({"topic": topic, "encoding": "otlp_proto"});
    let (topics, topic, encoding) =
        (format!("/{name}/topics"), format!("/{name}/topic"), format!("/{name}/encoding"));
    copy(
        &mut section,
        settings,
        &[("topic", &[&topics, &topic, "/topic"]), ("encoding", &[&encoding, "/encoding"])],
    );
    section
}

/// A receiver. Its settings are those of `kafka_consumer`, with the topics of all signals.
pub fn receiver(settings: &Value, file: &Value) -> (Kind, KeyEffect) {
    let kind = connection(settings, file).map(|mut consumer| {
        (consumer["group_id"], consumer["initial_offset"]) = (DEFAULT_NAME.into(), "latest".into());
        let keys: [(&str, &[&str]); 7] = [
            ("group_id", &["/group_id"]),
            ("initial_offset", &["/initial_offset"]),
            ("assignor", &["/group_rebalance_strategies/0", "/group_rebalance_strategy"]),
            ("session_timeout", &["/session_timeout"]),
            ("heartbeat_interval", &["/heartbeat_interval"]),
            ("max_fetch_size", &["/max_fetch_size"]),
            ("max_fetch_wait", &["/max_fetch_wait"]),
        ];
        copy(&mut consumer, settings, &keys);
        // Older versions mean no limit by it.
        if let Some(consumer) = consumer
            .as_object_mut()
            .filter(|keys| keys.get("max_fetch_size").is_some_and(|size| size == 0 || size == "0"))
        {
            consumer.remove("max_fetch_size");
        }
        for signal in Signal::ALL {
            let (name, section) = (signal.name(), section(settings, signal));
            consumer[name] = json!({"topics": list(&section["topic"]), "encoding": section["encoding"]});
            if let Some(excluded) = first(&settings[name], &["/exclude_topics", "/exclude_topic"]) {
                consumer[name]["exclude_topics"] = list(excluded);
            }
        }
        Kind::Receiver { protocol: PROTOCOL, settings: consumer, default_host: "" }
    });
    outcome(kind, "receivers.kafka_consumer")
}

/// The exporter `name`.
pub fn exporter(name: &str, settings: &Value, file: &Value) -> (Kind, KeyEffect) {
    let kind = connection(settings, file).and_then(|mut producer| {
        let mut passed =
            settings["include_metadata_keys"].as_array().into_iter().flatten().filter_map(Value::as_str);
        if let Some(key) = passed.find(|key| !key.eq_ignore_ascii_case("x-scope-orgid")) {
            return Err(Error::invalid(format!(
                "the agent passes on the tenant, but not {key:?}; remove it from include_metadata_keys"
            )));
        }
        producer["compression"] = "none".into();
        let keys: [(&str, &[&str]); 3] = [
            ("compression", &["/producer/compression"]),
            ("max_message_bytes", &["/producer/max_message_bytes"]),
            (
                "allow_auto_topic_creation",
                &["/producer/allow_auto_topic_creation", "/allow_auto_topic_creation"],
            ),
        ];
        copy(&mut producer, settings, &keys);
        for signal in Signal::ALL {
            producer[signal.name()] = section(settings, signal);
            // Beside the sections it is meant for logs.
            if signal != Signal::Line && producer[signal.name()]["encoding"] == "raw" {
                producer[signal.name()]["encoding"] = "otlp_proto".into();
            }
        }
        let mut options = Map::from_iter([("kafka_producer".to_owned(), producer)]);
        options.extend(
            first(settings, &["/record_headers"]).map(|headers| ("headers".to_owned(), pairs(headers))),
        );
        let server = Endpoint {
            key: NAMED_CLIENT,
            url: name.to_owned(),
            signals: Signal::ALL.to_vec(),
            options,
            note: "",
        };
        Ok(Kind::Server(vec![server]))
    });
    outcome(kind, "clients.kafka_producer")
}

/// Headers as a map. They may be a list of names and values.
fn pairs(headers: &Value) -> Value {
    let Some(items) = headers.as_array() else { return headers.clone() };
    items.iter().filter_map(|item| Some((item["name"].as_str()?.to_owned(), item["value"].clone()))).collect()
}

#[cfg(test)]
mod tests;
