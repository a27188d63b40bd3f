//! The servers of a history: their settings, the passing of time, and their backups.

use super::episode::{AGGREGATED, DOWNSAMPLED};
use crate::harness::{HOUR, MINUTE, Server, TestClock, free_ports, http_client};
use backup::restore::{Options, Report, restore};
use backup::{Destination, RunOptions, State, back_up};
use base::metrics::Registry;
use base::unit::{DAY_NS, MINUTE_NS};
use bucket::Bucket;
use reqwest::Method;
use serde_json::{Value, json};
use server::ConfigSource;
use std::time::Duration;

const TENANT: &str = "fake";
/// Age at which data is first downsampled, aggregated or sampled.
pub const REWRITE_AFTER_NS: i64 = DAY_NS;
pub const RETENTION_NS: i64 = 3 * DAY_NS;
pub const DOWNSAMPLING_INTERVAL_NS: i64 = 5 * MINUTE_NS;
pub const SAMPLED_SHARE: f64 = 0.25;

/// Time between two rounds of background work. The nodes of a cluster stay together during such a step.
const ROUND: Duration = Duration::from_secs(6);

const NODE_NAMES: [&str; 3] = ["a", "b", "c"];

pub struct Deployment {
    pub nodes: Vec<Server>,
    /// Has the bucket and the backup.
    folder: tempfile::TempDir,
    clock: TestClock,
}

/// Sends a request of the tenant, and returns the status and the body, which is `null` unless it is JSON.
pub async fn send(
    server: &Server,
    method: Method,
    path: &str,
    query: &[(&str, &str)],
    body: &Value,
) -> (u16, Value) {
    let mut request = http_client().request(method, format!("{}{path}", server.url())).query(query);
    if !body.is_null() {
        request = request.header("content-type", "application/json").body(body.to_string());
    }
    let response =
        request.header("x-scope-orgid", TENANT).header("accept", "application/json").send().await.unwrap();
    let status = response.status().as_u16();
    let text = response.text().await.unwrap();
    (status, serde_json::from_str(&text).unwrap_or(Value::String(text)))
}

/// Sends a request that must succeed, and returns the body.
pub async fn call(
    server: &Server,
    method: Method,
    path: &str,
    query: &[(&str, &str)],
    body: &Value,
) -> Value {
    let (status, answer) = send(server, method, path, query, body).await;
    assert!((200..300).contains(&status), "{path} {query:?}: {status} {answer}");
    answer
}

pub async fn get(server: &Server, path: &str, query: &[(&str, &str)]) -> Value {
    call(server, Method::GET, path, query, &Value::Null).await
}

/// The items of a JSON array, which may be absent.
pub fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn add_life_cycle(config: &mut Value) {
    let [after, retention, interval] =
        [REWRITE_AFTER_NS, RETENTION_NS, DOWNSAMPLING_INTERVAL_NS].map(|ns| format!("{}m", ns / MINUTE_NS));
    config["compactor"] =
        json!({"retention_enabled": true, "compaction_interval": format!("{}s", ROUND.as_secs())});
    config["limits_config"] = json!({
        "retention_period": retention, "compactor_blocks_retention_period": retention, "block_retention": retention,
        "max_pinned_size_bytes": "1GB",
        "trace_sampling_after": after, "trace_sampling_share": SAMPLED_SHARE,
        "downsampling": [{"selector": format!(r#"{{job="{DOWNSAMPLED}"}}"#), "after": after, "interval": interval}],
        "label_aggregation": [{"selector": format!(r#"{{job="{AGGREGATED}"}}"#), "after": after, "without": ["pod"]}],
    });
}

impl Deployment {
    pub async fn start(clock: TestClock, node_count: usize) -> Self {
        // Days decide which blocks are rewritten together, so a seed repeats its history only from the same time of day.
        let until_noon_ns = DAY_NS + DAY_NS / 2 - crate::harness::now_ns() % DAY_NS;
        clock.advance_in_steps(Duration::from_nanos(until_noon_ns as u64), 48 * HOUR).await;
        let folder = tempfile::tempdir().unwrap();
        let ports = free_ports::<3>();
        let join = ports.map(|port| format!("127.0.0.1:{port}"));
        let node = |at: usize| {
            let node = Server::node(NODE_NAMES[at], "all", &folder.path().join("bucket"), ports[at], &join);
            node.change_config(|config| {
                add_life_cycle(config);
                if node_count == 1 {
                    config.as_object_mut().unwrap().retain(|key, _| key != "memberlist" && key != "trefoil");
                }
            });
            node
        };
        let mut deployment = Self { nodes: (0..node_count).map(node).collect(), folder, clock };
        deployment.start_nodes().await;
        deployment
    }

    fn is_cluster(&self) -> bool {
        self.nodes.len() > 1
    }

    async fn start_nodes(&mut self) {
        for node in &mut self.nodes {
            node.start().await;
        }
        for node in self.nodes.iter().filter(|_| self.is_cluster()) {
            node.wait_for_ring(&NODE_NAMES.map(|name| (name, "ACTIVE"))).await;
        }
    }

    /// Lets `duration` pass, and then enough rounds for the work that has become due. A cluster is stopped meanwhile, because its
    /// nodes would lose each other.
    pub async fn pass(&mut self, duration: Duration) {
        if self.is_cluster() {
            for node in &mut self.nodes {
                node.terminate().await;
            }
        }
        self.clock.advance_in_steps(duration, duration).await;
        if self.is_cluster() {
            self.start_nodes().await;
        }
        self.clock.advance_in_steps(MINUTE, ROUND).await;
    }

    /// Waits as long as the nodes may take to learn of each other's changes.
    pub async fn settle(&self) {
        self.clock.advance_in_steps(2 * ROUND, ROUND).await;
    }

    /// Waits as long as running servers may take to find restored data.
    pub async fn settle_after_restore(&self) {
        self.clock.advance_in_steps(MINUTE + ROUND, ROUND).await;
    }

    /// The storage of `server`, as a command opens it.
    fn storage(&self, server: &Server) -> Bucket {
        let source = ConfigSource { config_file: Some(server.config()), ..ConfigSource::default() };
        let storage = Bucket::open(&source.load().unwrap().config, &Registry::default()).unwrap();
        storage.set_clock(self.clock.current());
        storage
    }

    fn backup_folder(&self) -> Destination {
        Destination::folder(&self.folder.path().join("backup"))
    }

    /// Makes a backup, and returns the id of its state.
    pub async fn back_up(&self) -> String {
        let storage = self.storage(&self.nodes[0]);
        let outcome = back_up(&storage, &self.backup_folder(), &RunOptions::default(), &mut |_, _, _| {})
            .await
            .unwrap();
        assert!(outcome.lost.is_empty(), "{outcome:?}");
        outcome.state.to_string()
    }

    /// Restores the state `id` to the storage of `server`. If that has data, the restore pauses for running servers in real time.
    pub async fn restore(&self, id: &str, server: &Server) -> Report {
        let state = State::open(&self.backup_folder(), Some(id), None).await.unwrap();
        restore(&state, &self.storage(server), &Options::default(), &mut |_| {}).await.unwrap()
    }
}
