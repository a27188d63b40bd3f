//! An agent.

use super::command::without_user_variables;
use super::{Log, Process, program, wait_for};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// `trefoil agent` with a temporary working directory. It is killed, and the directory is removed, when this is dropped.
pub struct Agent {
    /// The command that each start runs. Its standard input is a pipe.
    pub command: Command,
    /// Port on which it listens when it is ready. Without one, a start waits for nothing.
    pub port: Option<u16>,
    // Fields are dropped in this order, and the process and the log need the directory.
    /// `None` while the agent is stopped.
    process: Option<Process>,
    log: Log,
    dir: tempfile::TempDir,
}

impl Agent {
    /// An agent with `config` in its configuration file. It is not started.
    pub fn new(config: &Value) -> Self {
        let mut agent = Self::with_args(&[]);
        agent.write_config(config);
        let flag = format!("-config.file={}", agent.config().display());
        agent.command.arg(flag);
        agent
    }

    /// An agent that gets its configuration from `args`. It is not started.
    pub fn with_args(args: &[&str]) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let mut command = without_user_variables(&program());
        command.arg("agent").args(args).current_dir(&dir).stdin(Stdio::piped()).stdout(Stdio::null());
        command.env("XDG_STATE_HOME", dir.path().join("state"));
        Self {
            command,
            port: None,
            process: None,
            log: Log::new("the agent", dir.path().join("stderr")),
            dir,
        }
    }

    /// Starts an agent with `config`, and waits until it listens on `port`.
    pub async fn listening(config: &Value, port: u16) -> Self {
        let mut agent = Self::new(config);
        agent.port = Some(port);
        agent.start().await;
        agent
    }

    /// Temporary directory of the agent.
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    fn config(&self) -> PathBuf {
        self.dir().join("agent.yaml")
    }

    /// Replaces the configuration.
    pub fn write_config(&self, config: &Value) {
        // JSON is YAML. A reload must not see half of the file.
        let draft = self.config().with_extension("new");
        std::fs::write(&draft, config.to_string()).unwrap();
        std::fs::rename(draft, self.config()).unwrap();
    }

    /// The log of all its starts.
    pub fn log(&self) -> String {
        self.log.text()
    }

    /// Starts the agent, and waits until it listens on its port.
    pub async fn start(&mut self) {
        self.spawn();
        let Some(port) = self.port else { return };
        wait_for("the agent listens", async || {
            assert_eq!(self.process_mut().exit_status(), None, "the agent exited at its start");
            tokio::net::TcpStream::connect(("127.0.0.1", port)).await.is_ok()
        })
        .await;
    }

    /// Starts the agent without waiting for it.
    pub fn spawn(&mut self) {
        assert!(self.process.is_none(), "the agent runs already");
        self.process = Some(Process::spawn(self.command.stderr(self.log.open())));
    }

    /// `kill -9`.
    pub fn kill(&mut self) {
        self.process = None;
    }

    pub fn process(&self) -> &Process {
        self.process.as_ref().expect("the agent does not run")
    }

    pub fn process_mut(&mut self) -> &mut Process {
        self.process.as_mut().expect("the agent does not run")
    }
}
