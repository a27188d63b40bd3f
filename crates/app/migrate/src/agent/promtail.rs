//! Keys of Promtail that the agent does not have, or has under another name.

use crate::effect::{Effects, KeyEffect, Reason, ignored, not_needed, refused, used_as};
use crate::tree;
use crate::walk::Table;
use agent_config::STAGES;
use base::setting::Setting;
use serde_json::Value;

/// The effect of a key that is not listed in any table.
pub const UNKNOWN: KeyEffect = KeyEffect::Refused(Reason::unknown_key(
    "unknown key; correct or remove it, see `trefoil agent reference`",
));

const OWN_SERVER: KeyEffect = not_needed("it only tunes Promtail's own server, log or metrics");
const BUFFERED: KeyEffect = not_needed("lines wait in the disk buffer until the server takes them");
const NO_TLS: KeyEffect = refused(
    "the agent's port has no TLS; let it listen on 127.0.0.1 behind a proxy that has it, and remove the key",
);
const UNKNOWN_OF_KAFKA: KeyEffect = KeyEffect::Refused(Reason::unknown_key(
    "unknown key, without which other topics or less protection might be used",
));
const LOCAL_FILES: KeyEffect =
    refused("the agent does not find log files in this way; use `static_configs` or `file_sd_configs`");

/// Effects of the keys.
pub const OTHER_KEYS: &Table<'_> = &[
    ("server.grpc_listen_port|grpc_listen_address", not_needed("the agent has no port for gRPC")),
    ("server.log_format", not_needed("the log is always logfmt")),
    ("options", OWN_SERVER),
    ("wal", BUFFERED),
    ("outbox", refused("the section was renamed; write `disk_buffer`")),
    ("server.http_path_prefix", ignored("the agent's own endpoints have no prefix")),
    (
        "limits_config.max_streams",
        not_needed("it protects Promtail's memory; the agent buffers streams on the disk"),
    ),
    ("target_config.stdin", refused("use the flag -stdin instead")),
    ("clients.stream_lag_labels", OWN_SERVER),
    ("client.stream_lag_labels", OWN_SERVER),
    ("client.backoff_config.max_retries", BUFFERED),
    ("tracing", not_needed("the agent sends no traces of its own")),
    ("positions.ignore_invalid_yaml", not_needed("a damaged positions file never stops the agent")),
    ("clients.backoff_config.max_retries", BUFFERED),
    ("scrape_configs.windows_events", ignored("the agent does not run on Windows")),
    ("scrape_configs.kafka.version", not_needed("the agent asks the brokers for their versions")),
    ("scrape_configs.kafka.authentication", UNKNOWN_OF_KAFKA),
    ("receivers.kafka_consumer", UNKNOWN_OF_KAFKA),
    ("otlp.kafka_consumer", UNKNOWN_OF_KAFKA),
    ("clients.kafka_producer", UNKNOWN_OF_KAFKA),
    (
        "scrape_configs.gcplog",
        refused(
            "the agent does not read logs of Google Cloud; remove the job, or run it in a Promtail beside the agent",
        ),
    ),
    (
        "scrape_configs.azure_event_hub|azure_event_hubs",
        refused(
            "the agent does not read from Azure Event Hubs; remove the job, or run it in a Promtail beside the agent",
        ),
    ),
    (
        "scrape_configs.gelf",
        refused("the agent does not receive GELF; remove the job, or run it in a Promtail beside the agent"),
    ),
    (
        "scrape_configs.cloudflare",
        refused(
            "the agent does not read logs of Cloudflare; remove the job, or run it in a Promtail beside the agent",
        ),
    ),
    (
        "scrape_configs.heroku_drain",
        refused(
            "the agent does not receive logs of Heroku; remove the job, or run it in a Promtail beside the agent",
        ),
    ),
    ("scrape_configs.consul_sd_configs|ec2_sd_configs|consulagent_sd_configs", LOCAL_FILES),
    (
        "scrape_configs.kubernetes_sd_configs.attach_metadata",
        ignored("targets of log files get no labels of their node or namespace"),
    ),
    (
        "scrape_configs.docker_sd_configs.port|host_networking_host|match_first_network",
        not_needed("it only forms the address of a container, which logs do not need"),
    ),
    ("scrape_configs.loki_push_api.server.http_tls_config", NO_TLS),
    ("server.http_tls_config", NO_TLS),
    // The CA that verifies client certificates.
    ("scrape_configs.syslog.tls_config.ca_file", used_as("scrape_configs.syslog.tls_config.client_ca_file")),
    (
        "scrape_configs.syslog.tls_config",
        KeyEffect::Refused(Reason::unknown_key(
            "unknown key, without which the port might be open to everybody",
        )),
    ),
];

/// Prefixes of Promtail server keys that cannot change which lines are accepted over HTTP.
const SERVER_TUNING: &[&str] = &[
    "disable",
    "enable_runtime_reload",
    "external_url",
    "graceful_shutdown_timeout",
    "grpc_",
    "health_check_target",
    "http_listen_conn_limit",
    "http_listen_network",
    "http_log_",
    "http_server_",
    "log_",
    "profiling_enabled",
    "register_instrumentation",
    "report_grpc_",
    "tls_cipher_suites",
    "tls_min_version",
];

/// Accepts the harmless keys that [`OTHER_KEYS`] cannot express.
pub fn review(path: &str, _: &Value, effect: &KeyEffect) -> Option<(String, KeyEffect)> {
    let of_server = path.trim_start_matches("scrape_configs.loki_push_api.").strip_prefix("server.");
    let effect = match of_server {
        _ if *effect != UNKNOWN => return None,
        Some(key) if SERVER_TUNING.iter().any(|start| key.starts_with(start)) => OWN_SERVER,
        None if path.starts_with("x-") => not_needed("a section that begins with x- only holds YAML anchors"),
        _ => return None,
    };
    Some((path.to_owned(), effect))
}

/// Rejects the unknown keys in the stages of all jobs and processors.
pub fn unknown_keys_of_stages(file: &Value) -> Effects {
    let mut effects = Effects::new();
    for job in file["scrape_configs"].as_array().into_iter().flatten() {
        add_stages("scrape_configs.pipeline_stages", &job["pipeline_stages"], &mut effects);
    }
    for step in file["processors"].as_array().into_iter().flatten().filter(|step| step["type"] == "stages") {
        add_stages("processors.settings", &step["settings"], &mut effects);
    }
    effects
}

fn add_stages(path: &str, stages: &Value, effects: &mut Effects) {
    for (name, keys) in stages.as_array().into_iter().flatten().filter_map(Value::as_object).flatten() {
        let path = tree::joined(path, name);
        match (name.as_str(), STAGES.iter().find(|(stage, _)| stage == name)) {
            ("metrics", Some((_, known))) => {
                for (metric, keys) in keys.as_object().into_iter().flatten() {
                    add_unknown(&tree::joined(&path, metric), keys, known, effects);
                }
            }
            (_, Some((_, known))) => add_unknown(&path, keys, known, effects),
            ("docker" | "decolorize", None) => add_unknown(&path, keys, &[], effects),
            // The keys of the other stages are names that the user chooses.
            _ => {}
        }
        if name == "match" {
            add_stages(&tree::joined(&path, "stages"), &keys["stages"], effects);
        }
    }
}

fn add_unknown(path: &str, keys: &Value, known: &[Setting], effects: &mut Effects) {
    for (key, value) in keys.as_object().into_iter().flatten() {
        let path = tree::joined(path, key);
        match known.iter().find(|setting| setting.name == key).map(|setting| setting.section) {
            Some(Some(section)) => add_unknown(&path, value, section.settings, effects),
            Some(None) => {}
            None => effects.push((tree::without_value(&path).to_owned(), UNKNOWN)),
        }
    }
}
