//! Servers with small blocks for these tests, and a small disk that can be filled.

use crate::harness::{Server, free_ports, http_client};
use crate::traffic::QueryTarget;
use serde_json::json;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Location of the data directory.
pub enum DataLocation {
    /// A temporary directory.
    Temporary,
    /// A subdirectory of this one.
    Below(PathBuf),
}

/// Configures a single server. `trefoil_keys` are added to the section `trefoil`. No metrics are made of spans, because each span has a
/// name of its own and would be a series.
pub fn single_server(trefoil_keys: &str, location: DataLocation) -> Server {
    let server = Server::unconfigured();
    let data = match location {
        DataLocation::Temporary => server.data(),
        DataLocation::Below(path) => path.join("data"),
    };
    server.write_config(&format!(
        "server: {{http_listen_address: 127.0.0.1, http_listen_port: {}, otlp_http_port: 0, otlp_grpc_port: 0, log_level: warn}}\n\
         common: {{path_prefix: {}}}\n\
         limits_config: {{ingestion_rate_mb: 1000, ingestion_burst_size_mb: 1000, per_stream_rate_limit: 1GB, per_stream_rate_limit_burst: 1GB, query_timeout: 5m, metrics_generator_processors: []}}\n\
         trefoil:\n  flush_bytes: 300KB\n{trefoil_keys}",
        server.http_port,
        data.display()
    ));
    server
}

/// Configures the nodes of a cluster, whose blocks are in `bucket`. Each row is in the logs of three nodes.
pub fn cluster_nodes<const N: usize>(bucket: &Path) -> [Server; N] {
    let join_ports = free_ports::<N>();
    let join = join_ports.map(|port| format!("127.0.0.1:{port}"));
    join_ports.map(|join_port| {
        let node = Server::node(&format!("node-{join_port}"), "all", bucket, join_port, &join);
        node.change_config(|config| {
            config["auth_enabled"] = json!(false);
            config["server"]["log_level"] = json!("warn");
            config["limits_config"] = json!({
                "ingestion_rate_mb": 1000, "ingestion_burst_size_mb": 1000, "per_stream_rate_limit": "1GB",
                "per_stream_rate_limit_burst": "1GB", "query_timeout": "5m", "metrics_generator_processors": [],
            });
            config["trefoil"] = json!({"flush_bytes": "300KB"});
        });
        node
    })
}

/// Starts to write all rows in memory to blocks.
pub fn start_flush(server: &Server) {
    let url = format!("{}/flush", server.url());
    tokio::spawn(async move { http_client().post(url).send().await });
}

impl QueryTarget for Server {
    async fn get(&self, path: &str, params: &[(&str, String)]) -> Option<serde_json::Value> {
        for _ in 0..50 {
            // Queries can fail because of injected faults.
            let url = format!("{}{path}", self.url());
            let answer = http_client().get(&url).query(params).send().await.unwrap();
            let status = answer.status();
            let text = answer.text().await.unwrap();
            match status.as_u16() {
                200 => return Some(serde_json::from_str(&text).unwrap()),
                404 => return None,
                _ => assert!(status.is_server_error(), "{path} {params:?}: {status}: {text}"),
            }
        }
        panic!("{path} {params:?} failed 50 times:\n{}", self.log_tail());
    }
}

/// A small file system in memory. It is unmounted when this is dropped.
pub struct Tmpfs(tempfile::TempDir);

impl Tmpfs {
    /// Mounts a file system of `mib` MiB. `None` without the permission to mount.
    pub fn mount(mib: u32) -> Option<Self> {
        let dir = tempfile::tempdir().unwrap();
        let size = format!("size={mib}m");
        let status =
            Command::new("mount").args(["-t", "tmpfs", "-o", &size, "tmpfs"]).arg(dir.path()).status();
        status.is_ok_and(|status| status.success()).then(|| Self(dir))
    }

    pub fn path(&self) -> &Path {
        self.0.path()
    }

    /// Writes to the file `ballast` until the disk is full.
    pub fn fill(&self, ballast: &Path) {
        let mut file = std::fs::File::create(ballast).unwrap();
        let block = vec![7u8; 1 << 16];
        while file.write_all(&block).is_ok() {}
        while file.write_all(&block[..512]).is_ok() {}
    }
}

impl Drop for Tmpfs {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg("-l").arg(self.0.path()).status();
    }
}
