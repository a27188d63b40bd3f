//! Exporters of the Collector as clients of the agent. Alloy's `otelcol.exporter.*` have the same keys, partly in a block `client`.

use super::super::network::{Kind, LOCAL, Network};
use super::super::translation::{Endpoint, NAMED_CLIENT};
use super::servers::{self, Options};
use crate::effect::{KeyEffect, refused, used_as};
use config::keys::{Harmless, Keys};
use model::{PerSignal, Signal};
use serde_json::{Value, json};

const OTHER_STORE: KeyEffect = refused(
    "the agent has no such exporter; run a Collector with this exporter beside the agent, and send the data to it with the exporter otlp",
);

const BUFFERED: &str = "data wait in the agent's disk buffer until the server accepts or rejects them";
const TUNING: &str = "it only tunes connections, which the agent manages itself";

const QUEUE: Harmless = &[("sending_queue", BUFFERED), ("retry_on_failure", BUFFERED)];
const HTTP: Harmless = &[
    ("read_buffer_size", TUNING),
    ("write_buffer_size", TUNING),
    ("max_idle_conns", TUNING),
    ("max_idle_conns_per_host", TUNING),
    ("max_conns_per_host", TUNING),
    ("idle_conn_timeout", TUNING),
    ("disable_keep_alives", TUNING),
    ("http2_read_idle_timeout", TUNING),
    ("http2_ping_timeout", TUNING),
    ("force_attempt_http2", TUNING),
    ("compression_params", "the level of compression does not change the data"),
    ("tls.insecure", "the scheme of the URL decides whether HTTP uses TLS"),
];
const GRPC: Harmless = &[
    ("read_buffer_size", TUNING),
    ("write_buffer_size", TUNING),
    ("keepalive", TUNING),
    ("wait_for_ready", BUFFERED),
    ("balancer_name", "the agent uses one address of the endpoint at a time"),
];
const REMOTE_WRITE: Harmless = &[
    ("remote_write_queue", BUFFERED),
    ("wal", BUFFERED),
    ("max_batch_request_parallelism", "the agent sends one request at a time, which keeps the order"),
    (
        "max_batch_size_bytes",
        "a request has at most 10,000 series, and is split if the server finds it too large",
    ),
    ("compression", "remote write is always compressed with snappy"),
];

/// Adds the exporter `name` as the part `exporters.NAME`. `extensions` is the section with the authenticators.
pub fn add(network: &mut Network, name: &str, keys: &Keys, extensions: &Keys) -> KeyEffect {
    let part = format!("exporters.{name}");
    let options = || {
        let mut options = servers::connection(keys);
        servers::add_authenticator(&mut options, &keys.section("auth"), extensions);
        options
    };
    match name.split('/').next().unwrap_or(name) {
        "otlp" | "otlp_grpc" => add_servers(network, part, grpc(keys, keys, options())),
        "otlphttp" | "otlp_http" => add_servers(network, part, otlp_http(keys, keys, options())),
        "prometheusremotewrite" | "prometheus_remote_write" => remote_write(network, part, keys, options()),
        "loki" => loki(network, part, keys, options()),
        "prometheus" => prometheus(network, part, keys),
        "file" => file(network, part, keys),
        other => {
            keys.take_all();
            network.add(part, Kind::End, PerSignal::default());
            if ["debug", "logging", "nop"].contains(&other) { LOCAL } else { OTHER_STORE }
        }
    }
}

/// Adds a part that sends to `servers`.
pub fn add_servers(network: &mut Network, part: String, servers: Vec<Endpoint>) -> KeyEffect {
    let effect = servers.first().map_or(refused("it has no `endpoint`"), Endpoint::effect);
    network.add(part, Kind::Server(servers), PerSignal::default());
    effect
}

/// The server of an exporter for OTLP over gRPC. `client` is the section with the connection.
pub fn grpc(keys: &Keys, client: &Keys, mut options: Options) -> Vec<Endpoint> {
    keys.allow(QUEUE);
    client.allow(GRPC);
    client.only(
        "authority",
        &json!(""),
        "the authority is the endpoint, or the server name of `tls`; use one of these",
    );
    if let Some(agent) = client.text("user_agent") {
        servers::set_header(&mut options, "user-agent", Some(agent.into()));
    }
    timeout(keys, &mut options);
    compression(client, &mut options);
    // Setting a CA turns TLS on, even with `insecure`.
    let has_ca = options.get("tls_config").is_some_and(|tls| tls.get("ca").or(tls.get("ca_file")).is_some());
    let is_plain = client.section("tls").flag("insecure").unwrap_or(false) && !has_ca;
    let Some(endpoint) = endpoint(client, "endpoint") else { return Vec::new() };
    if ["unix:", "unix-abstract:", "xds:"].iter().any(|scheme| endpoint.starts_with(scheme)) {
        client.refuse("endpoint", "the agent connects by TCP; write a host and a port");
    }
    vec![Endpoint::of_grpc(&endpoint, is_plain, options)]
}

/// The servers of an exporter for OTLP over HTTP. `client` is the section with the connection.
pub fn otlp_http(keys: &Keys, client: &Keys, mut options: Options) -> Vec<Endpoint> {
    http(keys, client, &mut options);
    compression(client, &mut options);
    keys.allow(&[("profiles_endpoint", "the agent has no pipelines of profiles")]);
    match keys.text("encoding").as_deref() {
        None | Some("proto") => {}
        Some("json") => _ = options.insert("otlp_protocol".to_owned(), "http/json".into()),
        Some(other) => keys.refuse("encoding", &format!("it must be proto or json, not {other:?}")),
    }
    let common = endpoint(client, "endpoint");
    let server = |signal: Signal| match endpoint(keys, &format!("{}_endpoint", signal.name())) {
        Some(url) => Some(Endpoint::of_exact_otlp(&url, signal, options.clone())),
        None => Some(Endpoint::of_otlp(common.as_ref()?, &[signal], options.clone())),
    };
    Signal::ALL.into_iter().filter_map(server).collect()
}

fn endpoint(keys: &Keys, key: &str) -> Option<String> {
    keys.text(key).filter(|endpoint| !endpoint.is_empty())
}

fn http(keys: &Keys, client: &Keys, options: &mut Options) {
    keys.allow(QUEUE);
    client.allow(HTTP);
    if client.has("cookies") && client.section("cookies").flag("enabled") != Some(false) {
        client
            .refuse("cookies", "the agent stores no cookies; remove the key, or set the cookie in `headers`");
    }
    options.extend(client.renamed(&["proxy_url"]));
    timeout(client, options);
}

fn timeout(keys: &Keys, options: &mut Options) {
    // Zero means no timeout, but then one unresponsive connection would block the client forever.
    let limit = |timeout: String| if ["0", "0s"].contains(&&*timeout) { "10m".to_owned() } else { timeout };
    options.extend(keys.text("timeout").map(|timeout| ("timeout".to_owned(), limit(timeout).into())));
}

fn compression(keys: &Keys, options: &mut Options) {
    if matches!(keys.peek()["compression"].as_str(), Some("zlib" | "deflate" | "lz4" | "x-snappy-framed")) {
        return keys
            .allow(&[("compression", "the agent uses gzip instead, which every OTLP server must accept")]);
    }
    if let Some(name) = keys.text("compression").filter(|name| name != "gzip") {
        options.insert("otlp_compression".to_owned(), if name.is_empty() { "none" } else { &name }.into());
    }
}

/// Adds a step that sends `signal` to the part `next`.
fn add_step(network: &mut Network, part: String, step: Kind, signal: Signal, next: String) {
    let mut to = PerSignal::<Vec<String>>::default();
    to[signal].push(next);
    network.add(part, step, to);
}

fn loki(network: &mut Network, part: String, keys: &Keys, mut options: Options) -> KeyEffect {
    http(keys, keys, &mut options);
    keys.allow(&[("compression", "pushes to Loki are always compressed with snappy")]);
    let settings = keys.renamed(&["default_labels_enabled"]);
    let server = endpoint(keys, "endpoint").map(|url| Endpoint::of_signal(Signal::Line, &url, options));
    let next = format!("{part} (server)");
    let effect = add_servers(network, next.clone(), server.into_iter().collect());
    add_step(network, part, Kind::Step("loki", settings.into()), Signal::Line, next);
    effect
}

/// Takes the naming and label settings that both Prometheus exporters share.
fn series_settings(keys: &Keys) -> Options {
    let mut settings = keys.renamed(&["namespace", "add_metric_suffixes", "translation_strategy"]);
    let conversion = keys.section("resource_to_telemetry_conversion");
    settings.extend(
        conversion.renamed(&["enabled=resource_to_telemetry_conversion", "exclude_service_attributes"]),
    );
    settings
}

fn remote_write(network: &mut Network, part: String, keys: &Keys, mut options: Options) -> KeyEffect {
    const CLASSIC: &str = "the agent sends explicit buckets as classic histograms; remove the key";
    http(keys, keys, &mut options);
    keys.allow(REMOTE_WRITE);
    options.extend(keys.renamed(&["protobuf_message"]));
    keys.only("convert_explicit_histograms_to_nhcb", &json!(false), CLASSIC);
    keys.allow(&[("keep_classic_histograms", "the agent always sends classic histograms")]);
    let created = keys.section("export_created_metric");
    created.only("enabled", &json!(false), "the agent makes no _created series; remove the key");
    for name in keys.texts("include_metadata_keys") {
        if name.eq_ignore_ascii_case(servers::TENANT_HEADER) {
            _ = options.remove("forward_tenant");
        } else {
            keys.refuse("include_metadata_keys", servers::ONLY_TENANT);
        }
    }
    let mut settings = series_settings(keys);
    settings.insert("conventions".to_owned(), "collector".into());
    settings.extend(keys.renamed(&["external_labels", "send_metadata"]));
    // In remote write 2.0, the Collector always sends metadata.
    if options.get("protobuf_message").is_some_and(|name| name == "io.prometheus.write.v2.Request") {
        settings.insert("send_metadata".to_owned(), true.into());
    }
    settings.extend(keys.section("target_info").renamed(&["enabled=include_target_info"]));
    settings.extend(
        keys.flag("disable_scope_info").map(|off| ("include_scope_labels".to_owned(), (!off).into())),
    );
    let server = endpoint(keys, "endpoint").map(|url| Endpoint::of_signal(Signal::Sample, &url, options));
    let name = format!("{part} (server)");
    let series = format!("series for {part}");
    let effect = add_servers(network, name.clone(), server.into_iter().collect());
    add_step(network, series.clone(), Kind::Step("prometheus", settings.into()), Signal::Sample, name);
    // Scraped series pass through OTLP in the Collector, which gives them `target_info`, suffixes and the labels of a scope.
    add_step(network, part, Kind::Step("otlp", Value::Null), Signal::Sample, series);
    effect
}

fn prometheus(network: &mut Network, part: String, keys: &Keys) -> KeyEffect {
    keys.allow(&[
        ("sending_queue", "metrics pass through the agent's disk buffer"),
        ("read_timeout", TUNING),
        ("read_header_timeout", TUNING),
        ("write_timeout", TUNING),
        ("idle_timeout", TUNING),
        ("keep_alives_enabled", TUNING),
    ]);
    for key in ["tls", "auth"] {
        if keys.take(key).is_some() {
            keys.refuse(key, "the agent's port would be open to everybody; remove the key, and let a proxy protect the port");
        }
    }
    let mut settings = series_settings(keys);
    settings.extend(keys.renamed(&[
        "endpoint",
        "const_labels",
        "send_timestamps",
        "metric_expiration",
        "enable_open_metrics",
        "without_scope_info",
    ]));
    add_local(network, part, "prometheus_exporter", settings, &[Signal::Sample]);
    used_as("clients.prometheus_exporter")
}

/// Adds an exporter that writes to a file.
pub fn file(network: &mut Network, part: String, keys: &Keys) -> KeyEffect {
    keys.allow(&[
        ("flush_interval", "the agent writes each batch to the disk at once"),
        ("compression_params", "the level of compression does not change the data"),
        ("group_by.resource_attribute", "it has no effect unless group_by is enabled"),
        ("group_by.max_open_files", "it has no effect unless group_by is enabled"),
    ]);
    keys.only(
        "encoding",
        &json!(""),
        "the agent has no encoding extensions; use `format` with json or proto",
    );
    let reason = "the agent writes one file for each exporter; route the data to several exporters";
    keys.section("group_by").only("enabled", &json!(false), reason);
    let mut settings = keys.renamed(&[
        "path",
        "append",
        "format",
        "compression",
        "create_directory",
        "directory_permissions",
    ]);
    if keys.has("rotation") {
        let rotation =
            keys.section("rotation").renamed(&["max_megabytes", "max_days", "max_backups", "localtime"]);
        settings.insert("rotation".to_owned(), rotation.into());
    }
    add_local(network, part, "file_exporter", settings, &Signal::ALL);
    used_as("clients.file_exporter")
}

/// Adds a client that has the section `key` instead of a URL.
fn add_local(network: &mut Network, part: String, key: &str, settings: Options, signals: &[Signal]) {
    let options =
        Options::from_iter([(key.to_owned(), settings.into()), ("batchwait".to_owned(), "100ms".into())]);
    let server =
        Endpoint { key: NAMED_CLIENT, url: part.clone(), signals: signals.to_vec(), options, note: "" };
    network.add(part, Kind::Server(vec![server]), PerSignal::default());
}
