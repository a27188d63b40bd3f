//! A cluster of the previous release is upgraded one node at a time while clients write, and one node is rolled back.
//!
//! ```sh
//! TREFOIL_PREVIOUS_BINARY=<program> cargo test -p trefoil --test process chaos::upgrade -- --ignored --nocapture
//! ```

use super::LONGEST_WAIT;
use super::client::ClusterClient;
use super::health::Status;
use super::load::{self, Load};
use crate::harness::{Server, TIMEOUT, free_ports, program, wait_for};
use futures_util::future::join_all;
use serde_json::json;
use std::path::Path;

const NODES: usize = 3;
/// Tenants of the load, whose rows are led by different nodes.
const TENANTS: u64 = 4;
/// Rows that are acknowledged in each phase of a step. They are enough for a push of each signal to each tenant.
const PHASE_ROWS: usize = 300;

/// The nodes, and the clients that write to them.
struct Rollout {
    // Fields are dropped in this order, so that the clients end before the nodes.
    load: Load,
    /// All nodes behind one name. It keeps a node that is down, so clients have to repeat their pushes.
    balancer: ClusterClient,
    nodes: Vec<Server>,
}

fn client_of(node: &Server) -> ClusterClient {
    ClusterClient::new(vec![node.url()], TIMEOUT)
}

impl Rollout {
    /// Founds a cluster with `program` over `bucket`, and starts the clients.
    async fn start(program: &Path, bucket: &Path) -> Self {
        let ports: [u16; NODES] = free_ports();
        let join = ports.map(|port| format!("127.0.0.1:{port}"));
        let mut nodes = Vec::new();
        for (number, port) in ports.into_iter().enumerate() {
            let mut node = Server::node(&format!("node-{number}"), "all", bucket, port, &join);
            node.program = program.to_owned();
            // Each span has a name of its own, so span metrics would be most of the work.
            node.change_config(|config| {
                config["limits_config"] = json!({"metrics_generator_processors": []})
            });
            nodes.push(node);
        }
        join_all(nodes.iter_mut().map(Server::start)).await;
        let balancer = ClusterClient::new(nodes.iter().map(Server::url).collect(), TIMEOUT);
        Self { load: Load::start(balancer.clone(), TENANTS), balancer, nodes }
    }

    /// Restarts the node `number` with `program`, and checks the cluster afterwards.
    async fn replace_program(&mut self, number: usize, program: &Path) {
        eprintln!("node-{number} gets {}", program.display());
        self.load.begin_epoch();
        self.nodes[number].terminate().await;
        self.wait_for_writes().await;
        self.nodes[number].program = program.to_owned();
        self.nodes[number].start().await;
        self.check().await;
    }

    /// Checks that each node returns each acknowledged row once. Some of the rows are in blocks, and newer ones only in memory.
    async fn check(&self) {
        self.wait_until_healthy().await;
        self.wait_for_writes().await;
        self.balancer.flush().await;
        self.wait_for_writes().await;
        self.check_rows().await;
    }

    async fn check_rows(&self) {
        let acknowledged = self.load.acknowledged();
        for node in &self.nodes {
            self.load.verify(&client_of(node), load::ALL_EPOCHS).await;
        }
        eprintln!("each node returns each of {acknowledged} rows once");
    }

    async fn wait_until_healthy(&self) {
        for node in &self.nodes {
            let client = client_of(node);
            wait_for("the cluster is healthy", async || {
                let status = Status::ask(&client).await;
                let is_whole = status.is_healthy && status.active == NODES;
                if is_whole { Ok(()) } else { Err(status.to_string()) }
            })
            .await;
        }
    }

    async fn wait_for_writes(&self) {
        let wanted = self.load.acknowledged() + PHASE_ROWS;
        wait_for("pushes are acknowledged", async || self.load.acknowledged() >= wanted).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the program of the previous release"]
async fn a_cluster_of_the_previous_release_is_upgraded_under_writes() {
    let previous = std::env::var_os("TREFOIL_PREVIOUS_BINARY").expect("TREFOIL_PREVIOUS_BINARY is not set");
    // Nodes run in directories of their own.
    let previous = std::path::absolute(previous).unwrap();
    let current = program();
    let bucket = tempfile::tempdir().unwrap();
    let mut rollout = Rollout::start(&previous, bucket.path()).await;
    rollout.check().await;
    for number in 0..NODES {
        rollout.replace_program(number, &current).await;
    }
    rollout.replace_program(0, &previous).await;
    rollout.replace_program(0, &current).await;

    // This fails if the client of any signal has ended in a panic, or cannot deliver its push.
    let longest =
        tokio::time::timeout(TIMEOUT, rollout.load.stop()).await.expect("a push is not acknowledged");
    rollout.check_rows().await;
    eprintln!("the longest push took {longest:.1?}");
    assert!(longest < LONGEST_WAIT, "a push has waited for longer than {LONGEST_WAIT:?}");
}
