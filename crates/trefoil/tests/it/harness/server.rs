//! A server: its directory, its ports, and its start and end. `config.rs` has the usual configurations, and `requests.rs` the calls.

use super::in_process::InProcess;
use super::{Client, Log, Process, clock, free_ports, program, wait_for};
use rustix::process::Signal;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// A single server or a node of a cluster. It is killed, and its directory is removed, when this is dropped.
///
/// It runs as a child process, or inside this one if the test has a [`super::TestClock`]. Only a child process can be killed or get
/// signals, flags, an environment and a control group.
pub struct Server {
    pub http_port: u16,
    /// 0 if the configuration does not open it.
    pub otlp_http_port: u16,
    /// 0 if the configuration does not open it.
    pub otlp_grpc_port: u16,
    /// Program of the next child process.
    pub program: PathBuf,
    /// Additional command line arguments.
    pub flags: Vec<String>,
    /// Name of the configuration file; `None` starts the server without `-config.file`.
    pub config_name: Option<&'static str>,
    /// Additional environment variables.
    pub environment: Vec<(&'static str, String)>,
    /// Directory of a control group in which it runs.
    pub cgroup: Option<PathBuf>,
    /// `None` unless the server requires tokens.
    pub(super) admin: Option<Client>,
    /// Sum of the steps of its wall clock.
    clock_ahead_ns: i64,
    // Fields are dropped in this order, and the process and the log need the directory.
    /// `None` while the server is stopped.
    running: Option<Running>,
    log: Log,
    dir: tempfile::TempDir,
}

const CONFIG_NAME: &str = "trefoil.yaml";

enum Running {
    Child(Process),
    InProcess(InProcess),
}

impl Server {
    /// A server whose configuration file the caller writes. It must listen on `http_port`.
    pub fn unconfigured() -> Self {
        let [http_port] = free_ports();
        let dir = tempfile::tempdir().unwrap();
        Self {
            http_port,
            otlp_http_port: 0,
            otlp_grpc_port: 0,
            program: program(),
            flags: Vec::new(),
            config_name: Some(CONFIG_NAME),
            environment: Vec::new(),
            cgroup: None,
            admin: None,
            clock_ahead_ns: 0,
            running: None,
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
        self.dir().join(self.config_name.unwrap_or(CONFIG_NAME))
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
            assert!(!self.has_ended(), "the server exited at its start");
            self.is_ready().await
        })
        .await;
    }

    /// Starts a server that must refuse to run, and returns what it logs.
    pub async fn refusal(&mut self) -> String {
        let earlier_bytes = self.log.text().len();
        self.spawn();
        wait_for("the server refuses to start", async || self.has_ended()).await;
        self.running = None;
        self.log.text().split_off(earlier_bytes)
    }

    /// Starts the server without waiting for it.
    pub fn spawn(&mut self) {
        assert!(self.running.is_none(), "the server runs already");
        self.running = Some(if clock::exists() {
            Running::InProcess(self.spawn_in_process())
        } else {
            Running::Child(self.spawn_child())
        });
    }

    fn spawn_in_process(&self) -> InProcess {
        let needs_process = !self.flags.is_empty() || !self.environment.is_empty() || self.cgroup.is_some();
        assert!(!needs_process, "a server under a test clock has no process of its own");
        let own_clock = clock::for_server();
        own_clock.step(self.clock_ahead_ns);
        let (server, time) = InProcess::spawn(self.config(), own_clock, &self.log);
        clock::add(time);
        server
    }

    fn spawn_child(&self) -> Process {
        let mut command = Command::new(&self.program);
        if let Some(cgroup) = &self.cgroup {
            command = Command::new("sh");
            command.args(["-c", r#"echo $$ >"$0/cgroup.procs" && exec "$@""#]).arg(cgroup).arg(&self.program);
        }
        command
            .current_dir(self.dir())
            .args(self.config_name.map(|_| format!("-config.file={}", self.config().display())))
            .args(&self.flags)
            .envs(self.environment.iter().map(|(name, value)| (name, value)))
            .stdout(Stdio::null())
            .stderr(self.log.open());
        Process::spawn(&mut command)
    }

    /// Asks the server to end, and waits until it has.
    pub async fn terminate(&mut self) {
        match self.running.as_mut().expect("the server does not run") {
            Running::Child(process) => {
                process.terminate().await;
            }
            Running::InProcess(server) => {
                server.stop();
                wait_for("the server ends", async || server.has_ended()).await;
            }
        }
        self.running = None;
    }

    /// `kill -9`.
    pub fn kill(&mut self) {
        assert!(!clock::exists(), "a server under a test clock cannot be killed");
        self.running = None;
    }

    /// Sets the wall clock of this server forward or back, also for its later starts. The test must have a [`super::TestClock`].
    pub fn step_clock(&mut self, by_ns: i64) {
        assert!(clock::exists(), "the clock of a child process cannot be set");
        self.clock_ahead_ns += by_ns;
        if let Some(Running::InProcess(server)) = &self.running {
            server.clock().step(by_ns);
        }
    }

    pub fn signal(&self, signal: Signal) {
        self.process().signal(signal);
    }

    /// The file `name` about the server's process below `/proc`.
    pub fn proc_file(&self, name: &str) -> String {
        self.process().proc_file(name)
    }

    fn process(&self) -> &Process {
        let Some(Running::Child(process)) = &self.running else { panic!("the server has no process") };
        process
    }

    pub fn has_ended(&mut self) -> bool {
        match self.running.as_mut().expect("the server does not run") {
            Running::Child(process) => process.exit_status().is_some(),
            Running::InProcess(server) => server.has_ended(),
        }
    }
}
