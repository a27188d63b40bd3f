//! Nodes as processes in their namespaces, each with a small disk.

use super::client::ClusterClient;
use super::clock::NodeClock;
use super::machine::{ProcessorTime, check_time};
use super::network::{address, namespace, run};
use crate::harness::{Process, program};
use rustix::process::Signal;
use serde_json::{Value, json};
use std::io::ErrorKind;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// Longest wait until a node is ready. The host may be busy.
const START_TIMEOUT: Duration = Duration::from_secs(180);
/// Longest wait for an answer to a query, with repetitions.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(90);
const PAUSE: Duration = Duration::from_millis(100);
/// Size of a disk in MiB.
const DISK_MIB: u32 = 512;
/// Lines of a node's log that a failed test prints.
const LOG_LINES: usize = 60;

/// A place for a node: an address and a disk. The process is killed when this is dropped.
pub struct Node {
    pub number: usize,
    /// Name of the node among the others.
    pub name: String,
    /// Roles of the node.
    pub target: &'static str,
    /// Program of the next process.
    pub program: PathBuf,
    server: ClusterClient,
    dir: PathBuf,
    /// `None` if it cannot jump.
    clock: Option<NodeClock>,
    process: Option<Process>,
}

impl Deref for Node {
    type Target = ClusterClient;

    fn deref(&self) -> &ClusterClient {
        &self.server
    }
}

/// Settings that the configurations of all nodes have in common.
pub struct SharedSettings {
    /// Directory of the bucket.
    pub bucket: PathBuf,
    pub join: Vec<String>,
    /// Size at which the rows of a tenant are written to a block.
    pub flush_bytes: &'static str,
    /// Changes of the configuration, in which null removes a key.
    pub overrides: Value,
}

impl SharedSettings {
    fn configuration(&self, node: &Node) -> Value {
        let address = address(node.number);
        let mut configuration = json!({
            "target": node.target,
            "auth_enabled": true,
            "server": {
                "http_listen_address": address, "grpc_listen_address": address, "otlp_http_port": 0, "otlp_grpc_port": 0,
                "log_level": "info",
            },
            "common": {
                "path_prefix": node.data(),
                "replication_factor": 3,
                "ring": {"instance_id": node.name},
                "storage": {"filesystem": {"chunks_directory": self.bucket}},
            },
            "memberlist": {"join_members": self.join},
            "limits_config": {
                "ingestion_rate_mb": 1000, "ingestion_burst_size_mb": 1000, "per_stream_rate_limit": "1GB",
                "per_stream_rate_limit_burst": "1GB", "query_timeout": "5m",
            },
            "trefoil": {
                "flush_bytes": self.flush_bytes,
                "cluster_secret": "a secret for this test",
                "bucket_faults": {"fail_percent": 2, "hang_percent": 1, "hang": "300ms"},
            },
        });
        merge(&mut configuration, &self.overrides);
        configuration
    }
}

/// Applies `patch` as a JSON merge patch.
fn merge(target: &mut Value, patch: &Value) {
    let (Some(fields), Some(changes)) = (target.as_object_mut(), patch.as_object()) else {
        return target.clone_from(patch);
    };
    for (key, change) in changes {
        match change {
            Value::Null => drop(fields.remove(key)),
            _ => merge(fields.entry(key).or_insert(Value::Null), change),
        }
    }
}

impl Node {
    /// Prepares the disk in `dir`, which must not exist.
    pub fn new(number: usize, dir: PathBuf, clock_library: Option<PathBuf>) -> Self {
        std::fs::create_dir(&dir).unwrap();
        let clock = clock_library.map(|library| NodeClock::new(library, &dir));
        let server = ClusterClient::new(vec![format!("http://{}:3100", address(number))], ANSWER_TIMEOUT);
        let name = String::new();
        let program = program();
        let node = Self { number, name, target: "all", program, server, dir, clock, process: None };
        std::fs::create_dir(node.disk()).unwrap();
        let size = format!("size={DISK_MIB}m");
        run("mount", &["-t", "tmpfs", "-o", &size, "tmpfs", node.disk().to_str().unwrap()]);
        node
    }

    /// Gives the next process the name `name`.
    pub fn configure(&mut self, name: String, shared: &SharedSettings) {
        self.name = name;
        // JSON is YAML.
        std::fs::write(self.config(), shared.configuration(self).to_string()).unwrap();
    }

    fn disk(&self) -> PathBuf {
        self.dir.join("disk")
    }

    /// Directory with all that the node stores.
    pub fn data(&self) -> PathBuf {
        self.disk().join("data")
    }

    fn config(&self) -> PathBuf {
        self.dir.join("trefoil.yaml")
    }

    fn log(&self) -> PathBuf {
        self.dir.join("log")
    }

    /// Whether the node has a process.
    pub fn is_running(&self) -> bool {
        self.process.is_some()
    }

    /// Starts the process.
    pub fn spawn(&mut self) {
        let log = std::fs::OpenOptions::new().create(true).append(true).open(self.log()).unwrap();
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &namespace(self.number)]).arg(&self.program);
        command.arg(format!("-config.file={}", self.config().display())).stdout(Stdio::null()).stderr(log);
        if let Some(clock) = &self.clock {
            clock.apply(&mut command);
        }
        self.process = Some(Process::spawn(&mut command));
    }

    /// Starts the process and waits until it is ready.
    pub async fn start(&mut self) {
        self.spawn();
        let began = ProcessorTime::now();
        while !self.is_ready().await {
            self.check_process();
            check_time(began, START_TIMEOUT, || format!("node {} is not ready", self.number));
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Fails when the process has ended by itself.
    pub fn check_process(&mut self) {
        let ended = self.process.as_mut().and_then(Process::exit_status);
        assert!(
            ended.is_none(),
            "node {} ({}) has ended: {ended:?}: {}",
            self.number,
            self.name,
            self.last_log_line()
        );
    }

    /// The last line of the log, which has the reason when a node refuses to start.
    pub fn last_log_line(&self) -> String {
        std::fs::read_to_string(self.log()).unwrap_or_default().lines().last().unwrap_or_default().to_owned()
    }

    /// Copies the log into `folder`.
    pub fn copy_log(&self, folder: &Path) {
        std::fs::create_dir_all(folder).unwrap();
        std::fs::copy(self.log(), folder.join(format!("node-{}.log", self.number))).unwrap();
    }

    /// `kill -9`.
    pub fn kill(&mut self) {
        self.process = None;
    }

    pub fn signal(&self, signal: Signal) {
        self.process.as_ref().unwrap().signal(signal);
    }

    /// Asks the process to end, and waits until it has.
    pub async fn terminate(&mut self) {
        self.process.take().unwrap().terminate().await;
    }

    /// Asks the process to end, and kills it if it has not after `grace`.
    pub async fn terminate_within(&mut self, grace: Duration) {
        self.signal(Signal::TERM);
        let began = Instant::now();
        while began.elapsed() < grace && self.process.as_mut().unwrap().exit_status().is_none() {
            tokio::time::sleep(PAUSE).await;
        }
        self.kill();
    }

    /// Deletes all that the node has stored.
    pub fn lose_disk(&self) {
        // A node that was ended at once has no directory yet.
        if let Err(error) = std::fs::remove_dir_all(self.data()) {
            assert_eq!(error.kind(), ErrorKind::NotFound, "{error}");
        }
    }

    pub fn can_jump_clock(&self) -> bool {
        self.clock.is_some()
    }

    /// Sets the clock `offset_s` seconds after the right time.
    pub fn jump_clock(&self, offset_s: i64) {
        if let Some(clock) = &self.clock {
            clock.jump(offset_s);
        }
    }

    /// Prints the end of the node's log, and keeps a copy of the whole.
    fn show_log(&self) {
        let text = std::fs::read_to_string(self.log()).unwrap_or_default();
        if text.is_empty() {
            return;
        }
        let lines: Vec<&str> = text.lines().collect();
        let tail = lines[lines.len().saturating_sub(LOG_LINES)..].join("\n");
        let copy = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("chaos-node-{}.log", self.number));
        let kept =
            std::fs::write(&copy, &text).map_or_else(|e| e.to_string(), |()| copy.display().to_string());
        eprintln!("log of node {} ({}), whole in {kept}:\n{tail}", self.number, self.name);
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.show_log();
        }
        self.kill();
        let _ = Command::new("umount").arg("-l").arg(self.disk()).status();
    }
}
