//! Brokers and agents of these tests.
//!
//! The usual broker is the mock cluster of librdkafka, which `kcat` runs. Tests of kills, credentials and leaders need Apache Kafka,
//! which `.ci/kafka` downloads and runs.

use crate::process::{free_ports, program};
use serde_json::{Value, json};
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

const TIMEOUT: Duration = Duration::from_secs(90);

/// Waits until `probe` gives `expected`.
pub async fn wait_for<T: PartialEq + std::fmt::Debug>(what: &str, expected: T, probe: impl AsyncFn() -> T) {
    let started = Instant::now();
    loop {
        let found = probe().await;
        if found == expected {
            return;
        }
        assert!(started.elapsed() < TIMEOUT, "{what}: {found:?} instead of {expected:?}");
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

/// A process that can be killed and started again, and ends with the test.
pub struct Program {
    folder: tempfile::TempDir,
    path: PathBuf,
    args: Vec<String>,
    /// Port on which it listens when it is ready; 0 for none.
    pub port: u16,
    child: Option<Child>,
}

impl Program {
    fn new(path: impl Into<PathBuf>, port: u16) -> Self {
        Self { folder: tempfile::tempdir().unwrap(), path: path.into(), args: Vec::new(), port, child: None }
    }

    /// Starts an agent with `config`, its outbox in a temporary folder, and its metrics on `port`.
    pub async fn agent(mut config: Value) -> Self {
        let mut agent = Self::new(program(), free_ports::<1>()[0]);
        config["server"] = json!({"http_listen_address": "127.0.0.1", "http_listen_port": agent.port});
        config["outbox"] = json!({"directory": agent.folder.path().join("outbox")});
        let file = agent.folder.path().join("agent.yaml");
        std::fs::write(&file, config.to_string()).unwrap();
        agent.args = vec!["agent".to_owned(), format!("-config.file={}", file.display())];
        agent.start().await;
        agent
    }

    /// Starts an agent with the file of another program, whose name says which.
    pub async fn agent_with_file(name: &str, text: &str) -> Self {
        let mut agent = Self::new(program(), 0);
        let (file, data) = (agent.folder.path().join(name), agent.folder.path().join("data"));
        std::fs::write(&file, text).unwrap();
        let (file, data) = (format!("-config.file={}", file.display()), format!("--data={}", data.display()));
        agent.args = ["agent", &file, &data, "--set=server.disable=true"].map(str::to_owned).to_vec();
        agent.start().await;
        agent
    }

    /// Starts a mock cluster of three brokers, whose topics come with four partitions.
    pub async fn mock_broker() -> Self {
        let mut broker = Self::new(kcat(), 0);
        // The address is not used.
        let args = ["-P", "-t", "unused", "-b", "127.0.0.1:9", "-X", "test.mock.num.brokers=3"];
        broker.args = args.map(str::to_owned).to_vec();
        broker.start().await;
        let port = || {
            let log = broker.log();
            log.split_once("replaced with 127.0.0.1:")?.1.split_once(',')?.0.parse().ok()
        };
        wait_for("the address of the mock cluster", true, async || port().is_some()).await;
        broker.port = port().unwrap();
        broker
    }

    /// Starts `nodes` of Apache Kafka, with `topics` of four partitions on all of them.
    pub fn apache_kafka(nodes: usize, topics: &[&str]) -> Self {
        crate::suite::wait_for_turn();
        let mut broker = Self::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../.ci/kafka"), 0);
        broker.args =
            vec!["cluster".to_owned(), broker.folder.path().display().to_string(), nodes.to_string()];
        broker.spawn(Stdio::piped());
        broker.use_listener("OPEN");
        let replicas = [0, 1, 2, 3]
            .map(|first| (0..nodes).map(|at| ((first + at) % nodes + 1).to_string()).collect::<String>());
        for topic in topics {
            broker.execute(&format!("create {topic} {}", replicas.join(",")));
        }
        broker
    }

    /// Runs a command of `tests/kafka/Cluster.java`, and returns its answer.
    pub fn execute(&mut self, command: &str) -> String {
        let (child, mut answer) = (self.child.as_mut().unwrap(), String::new());
        writeln!(child.stdin.as_mut().unwrap(), "{command}").unwrap();
        BufReader::new(child.stdout.as_mut().unwrap()).read_line(&mut answer).unwrap();
        assert!(!answer.is_empty(), "Kafka has failed at {command:?}");
        answer.trim().to_owned()
    }

    /// Lets [`Program::address`] name a listener of Apache Kafka.
    pub fn use_listener(&mut self, name: &str) {
        self.port = self.execute(&format!("port {name}")).parse().unwrap();
    }

    fn spawn(&mut self, stdout: Stdio) {
        let log = std::fs::OpenOptions::new()
            .create(true)
            .append(true)
            .open(self.folder.path().join("log"))
            .unwrap();
        let mut command = Command::new(&self.path);
        self.child =
            Some(command.args(&self.args).stdin(Stdio::piped()).stdout(stdout).stderr(log).spawn().unwrap());
    }

    pub async fn start(&mut self) {
        self.spawn(Stdio::null());
        let is_ready =
            async || self.port == 0 || tokio::net::TcpStream::connect(self.address()).await.is_ok();
        wait_for("a program listens", true, is_ready).await;
    }

    pub fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            child.kill().unwrap();
            child.wait().unwrap();
        }
    }

    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    pub fn log(&self) -> String {
        std::fs::read_to_string(self.folder.path().join("log")).unwrap_or_default()
    }

    /// Seconds of CPU that the process has used.
    pub fn cpu_seconds(&self) -> f64 {
        let stat =
            std::fs::read_to_string(format!("/proc/{}/stat", self.child.as_ref().unwrap().id())).unwrap();
        let fields = stat.rsplit_once(')').unwrap().1.split_whitespace();
        fields.skip(11).take(2).map(|ticks| ticks.parse::<f64>().unwrap() / 100.0).sum()
    }

    /// Lets librdkafka write each of the lines of `input` as a record.
    pub fn produce(&self, topic: &str, flags: &[&str], input: &[u8]) {
        let mut command = Command::new("kcat");
        let mut child = command
            .args(["-P", "-b", &self.address(), "-t", topic])
            .args(flags)
            .stdin(Stdio::piped())
            .spawn()
            .unwrap();
        child.stdin.take().unwrap().write_all(input).unwrap();
        assert!(child.wait().unwrap().success());
    }

    /// Offset that the group `trefoil` has committed for a partition at the mock cluster; -1 if there is none. `kcat` cannot tell it
    /// without committing one itself.
    pub fn committed(&self, topic: &str, partition: i32) -> i64 {
        let text = |text: &str| [&(text.len() as i16).to_be_bytes(), text.as_bytes()].concat();
        let one = 1i32.to_be_bytes();
        // OffsetFetch in version 1, for one topic and one partition.
        let header = [0, 9, 0, 1, 0, 0, 0, 0];
        let request = [
            &header[..],
            &text("test"),
            &text("trefoil"),
            &one,
            &text(topic),
            &one,
            &partition.to_be_bytes(),
        ]
        .concat();
        let ask = |address: &str| {
            let mut broker = std::net::TcpStream::connect(address).unwrap();
            broker.write_all(&[&(request.len() as i32).to_be_bytes(), &request[..]].concat()).unwrap();
            // Size, number of the request, the topic and the partition stand before the offset.
            let mut answer = vec![0; 4 + 4 + 4 + text(topic).len() + 4 + 4 + 8];
            std::io::Read::read_exact(&mut broker, &mut answer).unwrap();
            i64::from_be_bytes(*answer.last_chunk().unwrap())
        };
        // Only the coordinator knows it.
        let log = self.log();
        let brokers = log.split_once("replaced with ").unwrap().1.lines().next().unwrap();
        brokers.split(',').map(ask).max().unwrap()
    }

    /// Lets librdkafka read all records of `topic`, each printed in `format`.
    pub fn consume(&self, topic: &str, format: &str) -> String {
        let args =
            ["-C", "-e", "-q", "-X", "check.crcs=true", "-b", &self.address(), "-t", topic, "-f", format];
        let output = Command::new("kcat").args(args).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).into_owned()
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let log = self.log();
            let last: Vec<&str> = log.lines().rev().take(20).collect();
            eprintln!("the log of {}, newest first:\n{}", self.path.display(), last.join("\n"));
        }
        self.kill();
    }
}

/// The program `kcat`.
pub fn kcat() -> &'static Path {
    Command::new("kcat").arg("-V").output().expect("kcat is not installed (see .ci/servers)");
    Path::new("kcat")
}
