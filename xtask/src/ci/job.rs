//! The processes of a running step.

use super::report::{Outcome, StepResult};
use super::steps::{Kind, Step, Task};
use super::times::{self, Timing};
use crate::records::Records;
use crate::{command, source, test_build, test_run};
use std::ffi::OsString;
use std::fs::{self, File};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Instant;

/// Characters of the log's last line that a progress line shows.
const PROGRESS_CHARACTERS: usize = 120;
/// Starts of the lines in which the Rust tests, the guides, vitest and the compiler report a failure while they go on. Only the exit status
/// decides the outcome of a step.
const FAILURE_STARTS: &[&str] = &["FAIL ", "FALSE ", "× ", "error: could not compile"];

/// A step under `.ci/supervise`, which ends all of its processes when this is dropped.
pub struct Job {
    step: Step,
    supervisor: Child,
    started: Instant,
    announced_failures: usize,
    /// The step's files have this path, with an extension each.
    stem: PathBuf,
}

impl Job {
    /// Starts `task`, with its files in `folder`. Rust tests that have passed with the same inputs in `records` are not repeated.
    pub fn start(task: &Task, folder: &Path, records: Option<&Records>) -> Result<Self, String> {
        let step = task.step;
        let stem = folder.join(task.step.name);
        let program = folder.join("trefoil");
        let failed = |error: std::io::Error| format!("the step {} cannot be started: {error}", step.name);
        let log = File::create(stem.with_extension("log")).map_err(failed)?;
        let niceness = if let Kind::Compile { niceness } = step.kind { niceness } else { 0 };
        let mut command = supervisor();
        command.arg(niceness.to_string()).arg(stem.with_extension("total"));
        command.args(words(step.command, &program).map_err(failed)?).args(&task.args);
        command.env(test_run::TIMES_VARIABLE, stem.with_extension("times"));
        command.env("TREFOIL_CI_JUNIT", stem.with_extension("xml"));
        command.envs([test_build::NO_METADATA_SERVICE]);
        command.envs(records.map(Records::variable));
        if matches!(step.kind, Kind::Compile { .. }) {
            command.env("RUSTC_WRAPPER", source::root().join(".ci/measure"));
        } else if step.needs.contains(&"program") {
            command.env("TREFOIL_BINARY", program);
        }
        command.stdin(Stdio::piped()).stdout(log.try_clone().map_err(failed)?).stderr(log);
        let supervisor = command.current_dir(source::root()).spawn().map_err(failed)?;
        Ok(Self { step, supervisor, started: Instant::now(), announced_failures: 0, stem })
    }

    /// The result, once the step has ended. Ends a step that has used up its time.
    pub fn poll(&mut self) -> Result<Option<StepResult>, String> {
        let status = self.supervisor.try_wait().map_err(|error| format!("{}: {error}", self.step.name))?;
        let Some(status) = status else {
            if self.started.elapsed().as_secs() >= self.step.timeout_seconds {
                self.supervisor.stdin = None;
            }
            return Ok(None);
        };
        let outcome = match (&self.supervisor.stdin, status.success()) {
            (None, _) => Outcome::TimedOut,
            (Some(_), true) => Outcome::Passed,
            (Some(_), false) => Outcome::Failed,
        };
        let mut parts = self.measured_parts();
        parts.extend(times::parse_junit(&self.read("xml")));
        let total = times::parse(&self.read("total")).pop();
        Ok(Some(StepResult {
            step: self.step,
            outcome,
            wall_seconds: self.started.elapsed().as_secs_f64(),
            cpu_seconds: total.and_then(|total| total.cpu_seconds).unwrap_or_default(),
            parts,
        }))
    }

    /// All output of the step below a title, or nothing if there is none.
    pub fn titled_log(&self) -> String {
        match self.read("log").trim_end() {
            "" => String::new(),
            log => format!("-- the log of {}\n{log}\n", self.step.name),
        }
    }

    /// One line that shows how far the step has come.
    pub fn progress(&self) -> String {
        let log = self.read("log");
        let last_line = log.lines().rfind(|line| !line.trim().is_empty()).unwrap_or_default();
        let last_line: String = last_line.trim().chars().take(PROGRESS_CHARACTERS).collect();
        let count = match self.measured_parts().len() {
            0 => String::new(),
            count => format!(" and finished {count} tests or crates"),
        };
        format!("{} has run for {} s{count}: {last_line}", self.step.name, self.started.elapsed().as_secs())
    }

    /// The lines about failed tests and compile errors that the log has gained since the last call.
    pub fn new_failures(&mut self) -> Vec<String> {
        let log = self.read("log");
        let lines = log.lines().map(str::trim);
        let failures = lines.filter(|line| FAILURE_STARTS.iter().any(|start| line.starts_with(start)));
        let announce = |line| format!("{} reports: {line}", self.step.name);
        let new: Vec<String> = failures.skip(self.announced_failures).map(announce).collect();
        self.announced_failures += new.len();
        new
    }

    fn measured_parts(&self) -> Vec<Timing> {
        let mut parts = times::parse(&self.read("times"));
        // Cargo asks the compiler for its version.
        parts.retain(|part| !part.name.is_empty());
        parts
    }

    /// A file of the step. Most steps write only some of them.
    fn read(&self, extension: &str) -> String {
        let bytes = fs::read(self.stem.with_extension(extension)).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    }
}

/// The command for `.ci/supervise`, as the leader of a new session or process group.
fn supervisor() -> Command {
    let script = source::root().join(".ci/supervise");
    if cfg!(target_os = "linux") {
        let mut command = Command::new("setsid");
        command.arg(script);
        return command;
    }
    let mut command = Command::new(script);
    command.process_group(0);
    command
}

/// The words of a step's command, with the values of its placeholders.
fn words(line: &str, program: &Path) -> std::io::Result<Vec<OsString>> {
    // `cargo x` would wait for the lock of a running build.
    let (mut words, line) = match line.strip_prefix("cargo x ") {
        Some(task) => (vec![std::env::current_exe()?.into()], task),
        None => (Vec::new(), line),
    };
    words.extend(line.split_whitespace().map(|word| match word.strip_prefix("$TARGET/") {
        Some(folder) => command::target_folder().join(folder).into(),
        None if word == "$PROGRAM" => program.into(),
        None => OsString::from(word),
    }));
    Ok(words)
}

#[cfg(test)]
mod tests;
