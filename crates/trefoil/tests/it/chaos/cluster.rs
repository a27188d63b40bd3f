//! The nodes, and what they share.

use super::client::ClusterClient;
use super::node::{Node, SharedSettings};
use super::{clock, network};
use serde_json::json;
use std::time::Duration;
use tempfile::TempDir;

/// Longest wait for a complete answer from any node. The host may be busy.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(300);

/// The nodes, and what they share.
pub struct Cluster {
    /// Places for nodes. Some may have no process.
    pub nodes: Vec<Node>,
    pub shared: SharedSettings,
    /// All nodes behind one name, as a load balancer shows them.
    pub server: ClusterClient,
    /// Names of the nodes that were killed and get no replacement, so that an operator has to forget them.
    pub removed: Vec<String>,
    _dir: TempDir,
}

impl Cluster {
    /// Prepares the network, disks and configuration files of `count` nodes over one bucket directory. Rows of a tenant are written to
    /// blocks when they have `flush_bytes`.
    pub fn new(count: usize, flush_bytes: &'static str) -> Self {
        network::create(count);
        let dir = tempfile::tempdir().unwrap();
        let library = clock::compile(dir.path());
        let join = (0..count).map(|node| format!("{}:7946", network::address(node))).collect();
        let shared =
            SharedSettings { bucket: dir.path().join("bucket"), join, flush_bytes, overrides: json!({}) };
        let node = |number: usize| {
            let mut node = Node::new(number, dir.path().join(format!("node-{number}")), library.clone());
            node.configure(format!("node-{number}"), &shared);
            node
        };
        let nodes: Vec<Node> = (0..count).map(node).collect();
        let server = ClusterClient::new(nodes.iter().map(|node| node.url()).collect(), ANSWER_TIMEOUT);
        Self { nodes, shared, server, removed: Vec::new(), _dir: dir }
    }

    /// Numbers of the nodes that have a process.
    pub fn running(&self) -> Vec<usize> {
        self.nodes.iter().filter(|node| node.is_running()).map(|node| node.number).collect()
    }

    /// Leads requests to the nodes that have a process.
    pub fn update_server(&self) {
        self.server.set_urls(self.running().iter().map(|node| self.nodes[*node].url()).collect());
    }
}
