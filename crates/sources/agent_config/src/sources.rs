//! Sources of lines: the entries of `scrape_configs`.

use crate::{SendTo, TextMap};
use base::setting::settings;
use base::unit::{ByteSize, HOUR_NS, Period};
use config::alerting::RelabelConfig;
use config::client::client_settings;
use config::discovery::{FilterConfig, KubernetesNamespacesConfig, KubernetesSelectorConfig};
use config::tls::TlsConfig;

settings! {
    /// A source of lines. One of `static_configs`, `file_sd_configs`, `kubernetes_sd_configs`, `docker_sd_configs`, `journal`,
    /// `syslog`, `loki_push_api`, `kafka`, `kubernetes_logs`, `kubernetes_events`, `command`, `stdin` and `receiver` says where they come from.
    pub struct LogSourceConfig {
        /// Name in metrics and in the status. Positions belong to this name, so a job that gets an earlier name back may send lines again.
        job_name: String = String::new(),
        /// Stages that parse and change lines, in this order.
        pipeline_stages: Vec<serde_json::Value> = Vec::new(),
        /// Relabelling rules that run before the stages, and can also drop a source.
        relabel_configs: Vec<RelabelConfig> = Vec::new(),
        /// Relabelling rules for each matched file, with its path in `__path__`. They can also drop the file.
        file_relabel_configs: Vec<RelabelConfig> = Vec::new(),
        /// Do not open files that were last modified longer ago. 0: no limit.
        ignore_older_than: Period = Period(0),
        /// If targets with different labels match the same file, send it once for each target. Otherwise the last target wins.
        keep_all_targets: bool = false,
        /// Positions file of Promtail or Grafana Agent, from which the job continues at its first start.
        legacy_positions_file: String = String::new(),
        /// A log receiver of the OpenTelemetry Collector. Such a job has no stages or labels, and sends OTLP log records.
        receiver: Option<LogReceiverConfig> = None,
        /// Files on this host.
        static_configs: Vec<StaticLogsConfig> = Vec::new(),
        /// Files that list sources, in YAML or JSON.
        file_sd_configs: Vec<TargetFilesConfig> = Vec::new(),
        /// Pods of this node, found by their log files, with the labels that the API server knows.
        kubernetes_sd_configs: Vec<KubernetesLogsConfig> = Vec::new(),
        /// Docker containers of this host, found by their log files.
        docker_sd_configs: Vec<DockerLogsConfig> = Vec::new(),
        /// Docker containers, read over the Docker API.
        docker_source: Option<crate::DockerSourceConfig> = None,
        /// The journal of systemd.
        journal: Option<JournalConfig> = None,
        /// Messages in syslog's formats.
        syslog: Option<SyslogConfig> = None,
        /// Pushes of other agents.
        loki_push_api: Option<LokiPushConfig> = None,
        /// Records of Kafka, each a line.
        kafka: Option<config::kafka::KafkaLinesConfig> = None,
        /// Events of a Kubernetes cluster.
        kubernetes_events: Option<KubernetesEventsConfig> = None,
        /// Logs of pods, read through the API server instead of their files.
        kubernetes_logs: Option<PodLogsConfig> = None,
        /// Output of a command.
        command: Option<CommandConfig> = None,
        /// Labels of lines from standard input.
        stdin: Option<TextMap> = None,
        /// Compressed files.
        decompression: DecompressionConfig,
        /// Encoding of files, such as `windows-1252`. Empty: detected.
        encoding: String = String::new(),
        /// Detect the timestamps of usual log formats, and join stack traces. Otherwise lines get the time at which they
        /// are read, unless a stage sets it. Lines of containers keep the time of their runtime.
        find_times: bool = false,
        /// Skip the existing content of files that the agent finds in its first search.
        start_at_end: bool = false,
        /// Importance when the disk buffer is full: `low`, `normal` or `high`. Lines of less important sources are dropped first.
        importance: String = "normal".to_owned(),
        /// Names of the clients and processors that get the lines. By default all clients do.
        send_to: Option<SendTo> = None,
    }
}

settings! {
    /// A log receiver of the OpenTelemetry Collector.
    pub struct LogReceiverConfig {
        /// `filelog`, `syslog` or `journald`.
        r#type: String = String::new(),
        /// The keys of that receiver in the Collector.
        settings: serde_json::Value = serde_json::Value::Null,
    }
}

settings! {
    /// Files with common labels.
    pub struct StaticLogsConfig {
        /// Ignored; files are always those of this host.
        targets: Vec<String> = Vec::new(),
        /// Labels of all log lines. `__path__` is a file, a folder or a pattern, `__path_exclude__` a pattern of files to omit.
        labels: TextMap = TextMap::default(),
    }
}

settings! {
    /// Files that list sources.
    pub struct TargetFilesConfig {
        /// Paths and patterns.
        files: Vec<String> = Vec::new(),
        /// Interval at which the files are read again.
        refresh_interval: Period = Period::seconds(300),
    }
}

client_settings! {
    /// Pods of this node. Names of namespaces, pods and containers are read from the paths of their log files. Labels and annotations
    /// of pods come from the API server, if there is one.
    pub struct KubernetesLogsConfig {
        /// Only `pod` is useful for logs.
        role: String = "pod".to_owned(),
        /// Folder with the log files of pods.
        directory: String = "/var/log/pods".to_owned(),
        /// URL of the API server, which knows the labels and annotations of pods. Empty: that of the cluster in which the agent runs.
        api_server: String = String::new(),
        /// File with the address and credentials of the API server.
        kubeconfig_file: String = String::new(),
        /// Namespaces whose pods are read.
        namespaces: KubernetesNamespacesConfig = KubernetesNamespacesConfig::default(),
        /// Selectors for the pods whose labels are fetched. Empty: the pods of this node.
        selectors: Vec<KubernetesSelectorConfig> = Vec::new(),
    }
}

client_settings! {
    /// Events of a Kubernetes cluster, one line each. With `kubernetes_group`, only the elected agent reads them.
    pub struct KubernetesEventsConfig {
        /// `logfmt` or `json`.
        format: String = "logfmt".to_owned(),
        /// Namespaces whose events are read. Empty: all.
        namespaces: Vec<String> = Vec::new(),
        /// Labels of all log lines. `namespace` is that of the event.
        labels: TextMap = TextMap::default(),
        /// URL of the API server. Empty: that of the cluster in which the agent runs.
        api_server: String = String::new(),
        /// File with the address and credentials of the API server.
        kubeconfig_file: String = String::new(),
    }
}

client_settings! {
    /// Logs of pods, read through the API server: those of the node in the variable `NODE_NAME`, or of the whole cluster without it.
    /// The agent needs the verbs `list` and `watch` for `pods`, and `get` for `pods/log`.
    pub struct PodLogsConfig {
        /// Namespaces whose pods are read. Empty: all.
        namespaces: Vec<String> = Vec::new(),
        /// Labels that the pods must have, such as `app=shop,tier!=test`.
        label_selector: String = String::new(),
        /// Labels of all log lines. Without `relabel_configs`, they also have `namespace`, `pod` and `container`.
        labels: TextMap = TextMap::default(),
        /// URL of the API server. Empty: that of the cluster in which the agent runs.
        api_server: String = String::new(),
        /// File with the address and credentials of the API server.
        kubeconfig_file: String = String::new(),
    }
}

settings! {
    /// Docker containers of this host.
    pub struct DockerLogsConfig {
        /// Address of this host's daemon, from which containers with another log driver than `json-file` are read.
        host: String = String::new(),
        /// Folder with the files of containers.
        directory: String = "/var/lib/docker/containers".to_owned(),
        /// Conditions on containers, as in `docker ps --filter`: `label`, `name`, `id`, `status` and `network`. All must hold.
        filters: Vec<FilterConfig> = Vec::new(),
        /// Interval between searches for containers.
        refresh_interval: Period = Period::seconds(60),
    }
}

settings! {
    /// Compressed files.
    pub struct DecompressionConfig {
        /// Read compressed files that the patterns name.
        enabled: bool = false,
        /// Wait this long after the last change of a compressed file.
        initial_delay: Period = Period(0),
        /// Ignored; the format is detected.
        format: String = String::new(),
    }
}

settings! {
    /// The journal of systemd, read by `journalctl`. All fields of an entry are labels such as `__journal__systemd_unit` during
    /// relabelling.
    pub struct JournalConfig {
        /// Send all fields of an entry as JSON instead of its text.
        json: bool = false,
        /// Age of the oldest entries at the first start.
        max_age: Period = Period(7 * HOUR_NS),
        /// Labels of all log lines.
        labels: TextMap = TextMap::default(),
        /// Folder of the journal. Empty: that of this host.
        path: String = String::new(),
        /// Filters such as `_TRANSPORT=kernel`, separated by spaces.
        matches: String = String::new(),
    }
}

settings! {
    /// Messages in syslog's formats.
    pub struct SyslogConfig {
        /// Address and port to listen on.
        listen_address: String = String::new(),
        /// `tcp` or `udp`.
        listen_protocol: String = "tcp".to_owned(),
        /// TLS of TCP connections.
        tls_config: TlsConfig,
        /// Time after which idle connections are closed.
        idle_timeout: Period = Period::seconds(120),
        /// Convert structured data to labels such as `__syslog_message_sd_example_99999_test`.
        label_structured_data: bool = false,
        /// Labels of all log lines.
        labels: TextMap = TextMap::default(),
        /// Use the time in the message.
        use_incoming_timestamp: bool = false,
        /// Send the whole message instead of its text.
        use_rfc5424_message: bool = false,
        /// Maximum length of a message over TCP: 64KB by default, and 8KB in files of Promtail and Alloy. Longer messages are truncated, which the status counts.
        max_message_length: ByteSize = ByteSize(64 << 10),
        /// Store the fields of the header that no label has as metadata. True by default, but false in files of Promtail and Alloy.
        keep_header: bool = true,
        /// `raw` keeps everything behind the priority as the line. With `rfc5424` or `rfc3164`, both formats and Cisco's are recognised.
        syslog_format: String = "rfc5424".to_owned(),
        /// With the format `raw`, only a zero byte ends a message, so that it can have several lines.
        use_null_terminator_delimiter: bool = false,
    }
}

settings! {
    /// Pushes of other agents, on a port of their own.
    pub struct LokiPushConfig {
        /// Address and port.
        server: PushServerConfig,
        /// Labels of all log lines.
        labels: TextMap = TextMap::default(),
        /// Keep the timestamps of incoming log lines.
        use_incoming_timestamp: bool = false,
    }
}

settings! {
    /// Address and port for pushes.
    pub struct PushServerConfig {
        /// Address to listen on. The default is `localhost`, and all addresses in a file of Promtail or Alloy.
        /// Empty or `::`: all addresses, IPv4 and IPv6.
        http_listen_address: String = "localhost".to_owned(),
        /// Port.
        http_listen_port: u16 = 3500,
    }
}

settings! {
    /// Output of a command.
    pub struct CommandConfig {
        /// Program with its arguments. It runs without a shell.
        run: Vec<String> = Vec::new(),
        /// Labels of all log lines; `stream` is added.
        labels: TextMap = TextMap::default(),
        /// Time between the end of the command and its next start.
        interval: Period = Period::seconds(60),
    }
}
