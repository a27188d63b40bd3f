//! Adds the defaults of Promtail, Alloy and the Collector for keys whose default differs in the agent.
//!
//! They are added after the translation is complete, because exporters with equal options share a client, and therefore a queue in the disk
//! buffer. Defaults that only tune connections, and timeouts shorter than the agent's, are not carried over.

use super::Collector;
use crate::tree;
use agent_config::AgentConfig;
use serde_json::{Value, json};

/// The filters of `prometheus.exporter.unix` on Linux. The agent's own also leave out NFS, CIFS, zram and the volumes of pods.
const HOST_FILTERS: [(&str, &str); 3] = [
    ("mount_points_exclude", "^/(dev|proc|run/credentials/.+|sys|var/lib/docker/.+)($|/)"),
    (
        "fs_types_exclude",
        "^(autofs|binfmt_misc|bpf|cgroup2?|configfs|debugfs|devpts|devtmpfs|fusectl|hugetlbfs|iso9660|mqueue|nsfs|overlay|proc|\
         procfs|pstore|rpc_pipefs|securityfs|selinuxfs|squashfs|sysfs|tracefs)$",
    ),
    ("disk_devices_exclude", r"^(ram|loop|fd|(h|s|v|xv)d[a-z]|nvme\d+n\d+p)\d+$"),
];

/// The longest message of syslog that Promtail and Alloy take whole.
const SYSLOG_MESSAGE_BYTES: u64 = 8192;

/// Completes `settings`, which are the translation of a file for `original`.
pub fn add(original: Collector, settings: &mut Value) {
    for client in sections(settings, "/clients") {
        let is_otlp_http = client.get("otlp_url").is_some() && client["otlp_protocol"] != "grpc";
        let is_remote_write = client.get("otlp_url").is_none() && client.get("metrics_url").is_some();
        if is_otlp_http || is_remote_write && original == Collector::Alloy {
            tree::set_default(client, "timeout", "30s".into());
        }
    }
    for step in sections(settings, "/processors").filter(|step| step["type"] == "k8sattributes") {
        // These pods forward spans from other pods, and those spans must not get the forwarding pod's metadata.
        let pods = json!({"pods": [{"name": "jaeger-agent"}, {"name": "jaeger-collector"}]});
        tree::set_default(step, "settings.exclude", pods);
    }
    if original == Collector::Alloy {
        add_of_alloy(settings);
    }
}

fn add_of_alloy(settings: &mut Value) {
    const NAMES: &str = "metric_name_validation_scheme";
    for list in ["/host_metrics", "/host_metrics_jobs"] {
        for host in sections(settings, list) {
            HOST_FILTERS.iter().for_each(|(key, filter)| tree::set_default(host, key, (*filter).into()));
        }
    }
    let syslog_ports = sections(settings, "/scrape_configs").filter_map(|job| job.get_mut("syslog"));
    for syslog in syslog_ports {
        tree::set_default(syslog, "keep_header", false.into());
        tree::set_default(syslog, "max_message_length", SYSLOG_MESSAGE_BYTES.into());
    }
    // Alloy asks targets for names with underscores in place of dots.
    for job in sections(settings, "/prometheus/scrape_configs") {
        if job["metric_name_escaping_scheme"] != "allow-utf-8" {
            tree::set_default(job, NAMES, "legacy".into());
        }
    }
    if settings.get("prometheus_operator").is_some() {
        tree::set_default(settings, &format!("prometheus.global.{NAMES}"), "legacy".into());
    }
}

/// Completes `config`, which was read from the `keys` of a file of Promtail. Promtail listens on all addresses unless one is named.
pub fn add_of_promtail(keys: &Value, config: &mut AgentConfig) {
    let names_port = tree::at(keys, "server.http_listen_port").is_some();
    // Without a port Promtail takes port 80, so none of its clients looks for the agent's default port.
    if names_port && tree::at(keys, "server.http_listen_address").is_none() {
        config.server.http_listen_address.clear();
    }
    let written_jobs = keys["scrape_configs"].as_array().into_iter().flatten();
    for (job, written) in config.scrape_configs.iter_mut().zip(written_jobs) {
        if let Some(push) = &mut job.loki_push_api
            && tree::at(written, "loki_push_api.server.http_listen_address").is_none()
        {
            push.server.http_listen_address.clear();
        }
        if let Some(syslog) = &mut job.syslog {
            syslog.keep_header = written["syslog"]["keep_header"] == true;
            if written["syslog"]["max_message_length"].is_null() {
                syslog.max_message_length.0 = SYSLOG_MESSAGE_BYTES;
            }
        }
    }
}

/// The section at `pointer`, or the items of the list there.
fn sections<'s>(settings: &'s mut Value, pointer: &str) -> std::slice::IterMut<'s, Value> {
    match settings.pointer_mut(pointer) {
        Some(Value::Array(items)) => items.iter_mut(),
        Some(section) => std::slice::from_mut(section).iter_mut(),
        None => std::slice::IterMut::default(),
    }
}

#[cfg(test)]
mod tests {
    use crate::agent::{Sources, load};
    use agent_config::AgentConfig;

    const ALLOY: &str = r#"
prometheus.exporter.unix "a" { @host }
prometheus.scrape "a" {
    targets = array.concat(prometheus.exporter.unix.a.targets, [{__address__ = "a:1"}])
    forward_to = [prometheus.remote_write.a.receiver]
    @scrape
}
prometheus.remote_write "a" { endpoint { url = "http://a/api/v1/push" } }
loki.source.file "a" {
    targets = [{__path__ = "/a"}]
    forward_to = [loki.process.a.receiver]
}
loki.process "a" {
    stage.metrics { metric.counter {
        name = "lines_total"
        action = "inc"
        @metric
    } }
    forward_to = [loki.write.a.receiver]
}
loki.write "a" { endpoint { url = "http://a/loki/api/v1/push" } }
"#;

    fn loaded(name: &str, text: &str) -> AgentConfig {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join(name);
        std::fs::write(&file, text).unwrap();
        let config = load(Sources { file: Some(&file), ..Sources::default() }).unwrap().config;
        agent::runtime::check(&config, agent::stage::reject_filters).unwrap();
        config
    }

    fn alloy(host: &str, scrape: &str, metric: &str) -> AgentConfig {
        loaded("a.alloy", &ALLOY.replace("@host", host).replace("@scrape", scrape).replace("@metric", metric))
    }

    #[test]
    fn the_version_of_remote_write_changes_nothing_else_in_the_clients() {
        const V2: &str = "io.prometheus.write.v2.Request";
        let collector = "{receivers: {otlp: {protocols: {grpc: }}}, exporters: {prometheusremotewrite: {endpoint: 'http://a/push' @}}, \
                         service: {pipelines: {metrics: {receivers: [otlp], exporters: [prometheusremotewrite]}}}}";
        let alloy = ALLOY.replace("@host", "").replace("@scrape", "").replace("@metric", "");
        let alloy = alloy.replace(r#""http://a/api/v1/push""#, "\"http://a/api/v1/push\"\n@\n");
        let files = [
            ("a.yaml", collector, format!(", protobuf_message: {V2}")),
            ("a.alloy", &alloy, format!("protobuf_message = {V2:?}")),
        ];
        for (name, file, key) in files {
            let [mut expected, found] = ["", &key].map(|key| loaded(name, &file.replace('@', key)).clients);
            expected.iter_mut().find(|client| !client.metrics_url.is_empty()).unwrap().protobuf_message =
                V2.to_owned();
            assert_eq!(found, expected, "{name}");
        }
    }

    fn prefixes(config: &AgentConfig) -> Vec<&str> {
        let stages = config.scrape_configs[0].pipeline_stages.iter();
        stages.map(|stage| stage["metrics"]["lines_total"]["prefix"].as_str().unwrap()).collect()
    }

    #[test]
    fn a_file_of_alloy_has_the_defaults_of_alloy() {
        let config = alloy("", "", "");
        assert_eq!(prefixes(&config), ["loki_process_custom_"]);
        assert_eq!(prefixes(&alloy("", "", "prefix = \"\"")), ["loki_process_custom_"]);
        assert_eq!(config.prometheus.scrape_configs[0].metric_name_validation_scheme, "legacy");
        assert!(!config.host_metrics.fs_types_exclude.contains("nfs"));
        let timeouts = Vec::from_iter(config.clients.iter().map(|client| client.timeout.to_string()));
        assert_eq!(timeouts, ["30s"], "both components still share one client");
    }

    /// The addresses of the status port and of the first job's port for pushes. An empty one means all addresses.
    fn listen_addresses(config: AgentConfig) -> [String; 2] {
        let push = config.scrape_configs[0].loki_push_api.clone().unwrap();
        [config.server.http_listen_address, push.server.http_listen_address]
    }

    #[test]
    fn ports_are_on_loopback_unless_the_file_or_its_product_says_otherwise() {
        let port = "server: {http_listen_port: 9081}";
        let address = "server: {http_listen_port: 9081, http_listen_address: 127.0.0.2}";
        let own_file = format!("{port}\ndisk_buffer: {{max_size: 1GB}}");
        for (sections, push, expected) in [
            (own_file.as_str(), port, ["localhost", "localhost"]),
            (own_file.as_str(), address, ["localhost", "127.0.0.2"]),
            (port, port, ["", ""]),
            ("", port, ["localhost", ""]),
            (address, address, ["127.0.0.2", "127.0.0.2"]),
        ] {
            let job = format!("{{job_name: push, loki_push_api: {{{push}}}}}");
            let file = format!("{sections}\nclients: [{{url: 'http://a'}}]\nscrape_configs: [{job}]");
            assert_eq!(listen_addresses(loaded("a.yaml", &file)), expected, "{file}");
        }
        let of_alloy = r#"
loki.source.api "a" {
    http { listen_port = 3500 }
    forward_to = [loki.write.a.receiver]
}
loki.write "a" { endpoint { url = "http://a/loki/api/v1/push" } }
"#;
        assert_eq!(listen_addresses(loaded("a.alloy", of_alloy)), ["localhost", "::"]);
    }

    #[test]
    fn only_the_agents_own_file_keeps_the_header_and_long_messages_of_syslog() {
        let of_promtail =
            "clients: [{url: 'http://a'}]\nscrape_configs: [{syslog: {listen_address: '127.0.0.1:1514'}}]";
        let own_file = format!("{of_promtail}\ndisk_buffer: {{max_size: 1GB}}");
        let of_alloy = r#"
loki.source.syslog "a" {
    listener { address = "127.0.0.1:1514" }
    forward_to = [loki.write.a.receiver]
}
loki.write "a" { endpoint { url = "http://a/loki/api/v1/push" } }
"#;
        for (name, file, expected) in [
            ("a.yaml", own_file.as_str(), (true, 65_536)),
            ("a.yaml", of_promtail, (false, 8192)),
            ("a.alloy", of_alloy, (false, 8192)),
        ] {
            let syslog = loaded(name, file).scrape_configs[0].syslog.clone().unwrap();
            assert_eq!((syslog.keep_header, syslog.max_message_length.0), expected, "{file}");
        }
    }

    #[test]
    fn written_values_win() {
        let host = "filesystem { fs_types_exclude = \"nfs\" }";
        let config = alloy(host, "metric_name_validation_scheme = \"utf8\"", "prefix = \"a_\"");
        assert_eq!(prefixes(&config), ["a_"]);
        assert_eq!(config.prometheus.scrape_configs[0].metric_name_validation_scheme, "utf8");
        assert_eq!(config.host_metrics.fs_types_exclude, "nfs");
    }

    #[test]
    fn a_file_of_the_collector_has_the_defaults_of_the_collector() {
        let file = "{receivers: {otlp: {protocols: {grpc: }}}, processors: {k8sattributes: }, exporters: {otlphttp: {endpoint: 'http://a'}}, \
                    service: {pipelines: {traces: {receivers: [otlp], processors: [k8sattributes], exporters: [otlphttp]}}}}";
        let config = loaded("a.yaml", file);
        assert_eq!(config.clients[0].timeout.to_string(), "30s");
        assert_eq!(config.processors[0].settings["exclude"]["pods"][0]["name"], "jaeger-agent");
    }
}
