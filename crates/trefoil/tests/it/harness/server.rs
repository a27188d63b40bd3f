//! A server: its directory, its ports, and its start and end. `config.rs` has the usual configurations, and `requests.rs` the calls.

use super::{Client, Log, Process, free_ports, program, wait_for};
use rustix::process::Signal;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// A single server or a node of a cluster. It is killed, and its directory is removed, when this is dropped.
pub struct Server {
    pub http_port: u16,
    /// 0 if the configuration does not open it.
    pub otlp_http_port: u16,
    /// 0 if the configuration does not open it.
    pub otlp_grpc_port: u16,
    /// Additional command line arguments.
    pub flags: Vec<String>,
    /// Additional environment variables.
    pub environment: Vec<(&'static str, String)>,
    /// Directory of a control group in which it runs.
    pub cgroup: Option<PathBuf>,
    /// `None` unless the server requires tokens.
    pub(super) admin: Option<Client>,
    // Fields are dropped in this order, and the process and the log need the directory.
    /// `None` while the server is stopped.
    process: Option<Process>,
    log: Log,
    dir: tempfile::TempDir,
}

impl Server {
    /// A server whose configuration file the caller writes. It must listen on `http_port`.
    pub fn unconfigured() -> Self {
        let ([http_port], dir) = (free_ports(), tempfile::tempdir().unwrap());
        Self {
            http_port,
            otlp_http_port: 0,
            otlp_grpc_port: 0,
            flags: Vec::new(),
            environment: Vec::new(),
            cgroup: None,
            admin: None,
            process: None,
            log: Log::new("the server", dir.path().join("stderr")),
            dir,
        }
    }

    /// Temporary directory of the server.
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// The data directory.
    pub fn data(&self) -> PathBuf {
        self.dir().join("data")
    }

    /// Path of the configuration file.
    pub fn config(&self) -> PathBuf {
        self.dir().join("trefoil.yaml")
    }

    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.http_port)
    }

    /// The last lines of the server's log.
    pub fn log_tail(&self) -> String {
        self.log.tail()
    }

    /// Starts the server and waits until it is ready.
    pub async fn start(&mut self) {
        self.spawn();
        wait_for("the server is ready", async || {
            assert_eq!(self.process_mut().exit_status(), None, "the server exited at its start");
            self.is_ready().await
        })
        .await;
    }

    /// Starts a server that must refuse to run, and returns what it logs.
    pub async fn refusal(&mut self) -> String {
        let earlier_bytes = self.log.text().len();
        self.spawn();
        wait_for("the server refuses to start", async || self.process_mut().exit_status()).await;
        self.process = None;
        self.log.text().split_off(earlier_bytes)
    }

    /// Starts the server without waiting for it.
    pub fn spawn(&mut self) {
        assert!(self.process.is_none(), "the server runs already");
        let mut command = Command::new(program());
        if let Some(cgroup) = &self.cgroup {
            command = Command::new("sh");
            command.args(["-c", r#"echo $$ >"$0/cgroup.procs" && exec "$@""#]).arg(cgroup).arg(program());
        }
        command
            .arg(format!("-config.file={}", self.config().display()))
            .args(&self.flags)
            .envs(self.environment.iter().map(|(name, value)| (name, value)))
            .stdout(Stdio::null())
            .stderr(self.log.open());
        self.process = Some(Process::spawn(&mut command));
    }

    /// Asks the server to end, and waits until it has.
    pub async fn terminate(&mut self) {
        self.process_mut().terminate().await;
        self.process = None;
    }

    /// `kill -9`.
    pub fn kill(&mut self) {
        self.process = None;
    }

    pub fn signal(&self, signal: Signal) {
        self.process().signal(signal);
    }

    /// The file `name` about the server's process below `/proc`.
    pub fn proc_file(&self, name: &str) -> String {
        self.process().proc_file(name)
    }

    fn process(&self) -> &Process {
        self.process.as_ref().expect("the server does not run")
    }

    fn process_mut(&mut self) -> &mut Process {
        self.process.as_mut().expect("the server does not run")
    }
}
