//! The budget of CPU time. Processors differ in speed, so times are scaled by that of a fixed compilation.

use super::times;
use crate::{command, source, test_run};
use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

const BUDGET_FILE: &str = ".ci/cpu-budget";
/// Share by which a run may exceed the budget, because no calibration resembles all of the work.
const MARGIN: f64 = 0.2;
const CALIBRATION_INTERVAL: Duration = Duration::from_secs(60);

/// The figures of the budget's file.
#[derive(Debug, PartialEq)]
pub struct Budget {
    cpu_seconds: f64,
    /// CPU time of the calibration on the processor for which the budget is stated.
    calibration_seconds: f64,
}

impl Budget {
    pub fn read() -> Result<Self, String> {
        let text = fs::read_to_string(source::root().join(BUDGET_FILE));
        Self::parse(&text.map_err(|error| format!("{BUDGET_FILE}: {error}"))?)
    }

    fn parse(text: &str) -> Result<Self, String> {
        let seconds = |key: &str| {
            let value = text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(" = "));
            let number = value.and_then(|value| value.trim().parse().ok()).filter(|number| *number > 0.0);
            number
                .ok_or_else(|| format!("{BUDGET_FILE} needs a line `{key} = NUMBER` with a positive number"))
        };
        Ok(Self {
            cpu_seconds: seconds("budget_seconds")?,
            calibration_seconds: seconds("calibration_seconds")?,
        })
    }

    /// Compares a run on this machine with the budget. Both results describe the comparison.
    pub fn check(&self, cpu_seconds: f64, calibration_seconds: f64) -> Result<String, String> {
        let scaled_seconds = cpu_seconds * self.calibration_seconds / calibration_seconds;
        let limit_seconds = self.cpu_seconds * (1.0 + MARGIN);
        let figures = format!(
            "The run took {cpu_seconds:.0} own CPU seconds, and the calibration {calibration_seconds:.3}. On the processor of \
             {BUDGET_FILE} that is {scaled_seconds:.0}; the budget is {:.0}, or {limit_seconds:.0} with its margin.",
            self.cpu_seconds
        );
        if scaled_seconds <= limit_seconds {
            return Ok(figures);
        }
        Err(format!(
            "{figures}\nMake the slowest tests or crates cheaper. docs/internals/design/build.md says when the budget may be raised."
        ))
    }
}

/// Compiles a fixed file now and then during the run. A core is slower while its neighbours are busy, so a measurement before the run
/// would not do.
pub struct Calibration {
    stop: Sender<()>,
    thread: JoinHandle<Result<f64, String>>,
}

impl Calibration {
    /// Starts the measurements, with their files in `folder`.
    pub fn start(folder: &Path) -> Self {
        let (stop, stopped) = mpsc::channel();
        let (object, times_file) = (folder.join("calibration.o"), folder.join("calibration.times"));
        let mut compile = Command::new(source::root().join(".ci/measure"));
        compile.args(["rustc", "--edition=2024", "--crate-type=lib", "--emit=obj", "-Ccodegen-units=1"]);
        compile.args([".ci/calibration.rs", "-o"]).arg(object).env(test_run::TIMES_VARIABLE, &times_file);
        let thread = thread::spawn(move || {
            command::run(&mut compile)?;
            while stopped.recv_timeout(CALIBRATION_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                command::run(&mut compile)?;
            }
            let text =
                fs::read_to_string(&times_file).map_err(|error| format!("the calibration: {error}"))?;
            median(times::parse(&text).iter().filter_map(|timing| timing.cpu_seconds).collect())
        });
        Self { stop, thread }
    }

    /// The median of the CPU seconds of a compilation.
    pub fn finish(self) -> Result<f64, String> {
        drop(self.stop);
        self.thread.join().map_err(|_| "the calibration has panicked")?
    }
}

fn median(mut seconds: Vec<f64>) -> Result<f64, String> {
    seconds.sort_by(f64::total_cmp);
    seconds.get(seconds.len() / 2).copied().ok_or_else(|| "the calibration has recorded no time".to_owned())
}

#[cfg(test)]
mod tests;
