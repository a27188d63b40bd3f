//! Keys of Promtail that the agent does not have, or has under another name.

use crate::effect::{KeyEffect, ignored, not_needed, refused, used_as};
use crate::walk::Table;

const NOT_NEEDED: KeyEffect = not_needed("the agent needs no such setting");
const NO_TLS: KeyEffect = refused(
    "the agent's port has no TLS; let it listen on 127.0.0.1 behind a proxy that has it, and remove the key",
);
const UNKNOWN_OF_KAFKA: KeyEffect =
    refused("unknown key, without which other topics or less protection might be used");
const LOCAL_FILES: KeyEffect = ignored("sources are files of this machine; use `static_configs`");

/// Effects of the keys.
pub const OTHER_KEYS: &Table<'_> = &[
    ("server.grpc_listen_port|grpc_listen_address", not_needed("the agent has no port for gRPC")),
    ("server.log_format", not_needed("the log is always logfmt")),
    ("server|options", NOT_NEEDED),
    ("tracing", not_needed("the agent sends no traces of its own")),
    ("positions.ignore_invalid_yaml", not_needed("a damaged file is never an obstacle")),
    (
        "clients.backoff_config.max_retries",
        not_needed("lines wait in the outbox until the server takes them"),
    ),
    ("scrape_configs.windows_events", ignored("the agent does not run on Windows")),
    ("scrape_configs.kafka.version", not_needed("the agent asks the brokers for their versions")),
    ("scrape_configs.kafka.authentication", UNKNOWN_OF_KAFKA),
    ("receivers.kafka_consumer", UNKNOWN_OF_KAFKA),
    ("otlp.kafka_consumer", UNKNOWN_OF_KAFKA),
    ("clients.kafka_producer", UNKNOWN_OF_KAFKA),
    ("scrape_configs.gcplog", ignored("the agent does not read logs of Google Cloud")),
    (
        "scrape_configs.azure_event_hub|azure_event_hubs",
        ignored("the agent does not read from Azure Event Hubs"),
    ),
    ("scrape_configs.gelf", ignored("the agent does not receive GELF")),
    ("scrape_configs.cloudflare", ignored("the agent does not read logs of Cloudflare")),
    ("scrape_configs.heroku_drain", ignored("the agent does not receive logs of Heroku")),
    ("scrape_configs.consul_sd_configs|ec2_sd_configs|consulagent_sd_configs", LOCAL_FILES),
    (
        "scrape_configs.kubernetes_sd_configs",
        not_needed("pods are found by their log files, without the API server"),
    ),
    (
        "scrape_configs.docker_sd_configs",
        not_needed("containers are found by their log files, without the daemon"),
    ),
    ("scrape_configs.loki_push_api.server", NOT_NEEDED),
    ("scrape_configs.loki_push_api.server.http_tls_config", NO_TLS),
    ("server.http_tls_config", NO_TLS),
    // Authority of clients.
    ("scrape_configs.syslog.tls_config.ca_file", used_as("scrape_configs.syslog.tls_config.client_ca_file")),
    (
        "scrape_configs.syslog.tls_config",
        refused("unknown key, without which the port might be open to everybody"),
    ),
];
