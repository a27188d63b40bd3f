//! The usual configurations of a server. None of these functions starts it.

use super::{Server, free_ports};
use serde_json::{Value, json};
use std::path::Path;

impl Server {
    /// Configures a single server that has only its directory and its ports set.
    pub fn with_defaults() -> Self {
        let server = Self::unconfigured();
        server.write_config(&format!(
            "server: {{http_listen_address: 127.0.0.1, http_listen_port: {}, otlp_http_port: 0, otlp_grpc_port: 0}}\n\
             common: {{path_prefix: {}}}\n",
            server.http_port,
            server.data().display()
        ));
        server
    }

    /// Configures a single server with all ports. `common` is added to the section `common`, in YAML's flow style.
    pub fn new(common: &str) -> Self {
        Self::single(common, "")
    }

    /// Configures a single server with additional keys of `limits_config`, in YAML's flow style.
    pub fn with_limits(limits: &str) -> Self {
        Self::single("", limits)
    }

    fn single(common: &str, limits: &str) -> Self {
        let mut server = Self::unconfigured();
        let [otlp_http_port, otlp_grpc_port] = free_ports();
        (server.otlp_http_port, server.otlp_grpc_port) = (otlp_http_port, otlp_grpc_port);
        server.write_config(&format!(
            "server: {{http_listen_address: 127.0.0.1, http_listen_port: {}, \
             otlp_http_port: {otlp_http_port}, otlp_grpc_port: {otlp_grpc_port}, log_level: warn}}\n\
             common: {{path_prefix: {}, {common}}}\n\
             limits_config: {{ingestion_rate_mb: 1000, ingestion_burst_size_mb: 1000, \
             per_stream_rate_limit: 1GB, per_stream_rate_limit_burst: 1GB, {limits}}}\n",
            server.http_port,
            server.data().display()
        ));
        server
    }

    /// Configures a node of a cluster with the roles of `target`. Starting nodes find it at `join_port`.
    pub fn node(name: &str, target: &str, bucket: &Path, join_port: u16, join_members: &[String]) -> Self {
        let node = Self::unconfigured();
        let [grpc_port] = free_ports();
        let config = json!({
            "target": target,
            "auth_enabled": true,
            "server": {
                "http_listen_address": "127.0.0.1", "http_listen_port": node.http_port, "grpc_listen_port": grpc_port,
                "otlp_http_port": 0, "otlp_grpc_port": 0,
            },
            "common": {
                "path_prefix": node.data(),
                "ring": {"instance_id": name},
                "storage": {"filesystem": {"chunks_directory": bucket}},
            },
            "memberlist": {"bind_port": join_port, "join_members": join_members},
            "trefoil": {"cluster_secret": "a secret for this test"},
        });
        // JSON is YAML.
        node.write_config(&config.to_string());
        node
    }

    /// Replaces the configuration.
    pub fn write_config(&self, text: &str) {
        std::fs::write(self.config(), text).unwrap();
    }

    /// Adds sections to a configuration in YAML. They must not be there yet.
    pub fn add_config(&self, text: &str) {
        self.write_config(&(std::fs::read_to_string(self.config()).unwrap() + text));
    }

    /// Changes a configuration in JSON, such as that of a node.
    pub fn change_config(&self, change: impl FnOnce(&mut Value)) {
        let mut config = serde_json::from_slice(&std::fs::read(self.config()).unwrap()).unwrap();
        change(&mut config);
        self.write_config(&config.to_string());
    }
}
