//! A child process of a test.

use super::wait_for;
use rustix::process::{Pid, Signal, kill_process};
use std::process::{ChildStdin, ChildStdout, Command, ExitStatus};
use testkit::ChildGuard;

/// Unit of the times in `/proc/<pid>/stat`.
const TICKS_PER_SECOND: f64 = 100.0;

/// A running program. It gets SIGKILL when this is dropped.
pub struct Process(ChildGuard);

impl Process {
    pub fn spawn(command: &mut Command) -> Self {
        Self(ChildGuard::spawn(command).unwrap())
    }

    pub fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.0), signal).unwrap();
    }

    /// `None` while the process runs.
    pub fn exit_status(&mut self) -> Option<ExitStatus> {
        self.0.try_wait().unwrap()
    }

    /// Asks the process to end, and waits until it has.
    pub async fn terminate(&mut self) -> ExitStatus {
        self.signal(Signal::TERM);
        wait_for("the process ends", async || self.exit_status()).await
    }

    /// Standard input, which must be piped.
    pub fn stdin(&mut self) -> &mut ChildStdin {
        self.0.stdin.as_mut().unwrap()
    }

    /// Standard output, which must be piped.
    pub fn stdout(&mut self) -> &mut ChildStdout {
        self.0.stdout.as_mut().unwrap()
    }

    /// The file `name` about the process below `/proc`.
    pub fn proc_file(&self, name: &str) -> String {
        std::fs::read_to_string(format!("/proc/{}/{name}", self.0.id())).unwrap()
    }

    /// CPU time that the process has used, in user and kernel mode.
    pub fn cpu_seconds(&self) -> f64 {
        let stat = self.proc_file("stat");
        let fields = stat.rsplit_once(')').unwrap().1.split_whitespace();
        fields.skip(11).take(2).map(|ticks| ticks.parse::<f64>().unwrap() / TICKS_PER_SECOND).sum()
    }
}
