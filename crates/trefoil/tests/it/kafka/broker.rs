//! The brokers of these tests.
//!
//! The usual broker is the mock cluster of librdkafka, which `kcat` runs. Tests of kills, credentials and leaders need Apache Kafka,
//! which `.ci/kafka` downloads and runs.

use crate::harness::{Log, Process, wait_for};
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};

/// A cluster of brokers that ends with the test.
pub struct Broker {
    port: u16,
    process: Process,
    log: Log,
    _folder: tempfile::TempDir,
}

impl Broker {
    fn spawn(folder: tempfile::TempDir, command: &mut Command) -> Self {
        let log = Log::new("the broker", folder.path().join("log"));
        let process = Process::spawn(command.stdin(Stdio::piped()).stderr(log.open()));
        Self { port: 0, process, log, _folder: folder }
    }

    /// Starts a mock cluster of three brokers, whose topics come with four partitions.
    pub async fn mock() -> Self {
        // The address is not used.
        let args = ["-P", "-t", "unused", "-b", "127.0.0.1:9", "-X", "test.mock.num.brokers=3"];
        let mut broker =
            Self::spawn(tempfile::tempdir().unwrap(), Command::new(kcat()).args(args).stdout(Stdio::null()));
        broker.port = wait_for("the address of the mock cluster", async || {
            let log = broker.log.text();
            log.split_once("replaced with 127.0.0.1:")?.1.split_once(',')?.0.parse::<u16>().ok()
        })
        .await;
        broker
    }

    /// Starts `nodes` of Apache Kafka, with `topics` of four partitions on all of them.
    pub fn apache_kafka(nodes: usize, topics: &[&str]) -> Self {
        crate::suite::wait_for_turn();
        let folder = tempfile::tempdir().unwrap();
        let mut command = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../.ci/kafka"));
        command.arg("cluster").arg(folder.path()).arg(nodes.to_string()).stdout(Stdio::piped());
        let mut broker = Self::spawn(folder, &mut command);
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
        let mut answer = String::new();
        writeln!(self.process.stdin(), "{command}").unwrap();
        BufReader::new(self.process.stdout()).read_line(&mut answer).unwrap();
        assert!(!answer.is_empty(), "Kafka has failed at {command:?}");
        answer.trim().to_owned()
    }

    /// Lets [`Broker::address`] name a listener of Apache Kafka.
    pub fn use_listener(&mut self, name: &str) {
        self.port = self.execute(&format!("port {name}")).parse().unwrap();
    }

    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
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
        let log = self.log.text();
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

/// The program `kcat`.
pub fn kcat() -> &'static Path {
    Command::new("kcat").arg("-V").output().expect("kcat is not installed (see .ci/servers)");
    Path::new("kcat")
}
