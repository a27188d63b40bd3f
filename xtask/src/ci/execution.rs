//! Runs steps side by side, and reports their failures and times.

use super::job::Job;
use super::report::{Outcome, Report, StepResult};
use super::scheduler::Scheduler;
use super::steps::{self, Task};
use crate::command;
use crate::inputs::Inputs;
use crate::records::{Record, Records};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
const PROGRESS_INTERVAL: Duration = Duration::from_secs(60);
/// The line in the record of a step.
const PASSED: &str = "passed";

/// Runs `tasks` and the steps that they need.
pub fn run_tasks(tasks: Vec<Task>) -> Result<(), String> {
    let mut run = Run::create(None)?;
    run.execute(&steps::with_needs(tasks)?)?;
    run.report.verdict()
}

/// Runs those of `tasks` that `records` lack, and records them as they pass.
pub fn run_recorded(tasks: Vec<Task>, records: &Records) -> Result<(), String> {
    let mut run = Run::create(Some(records))?;
    let inputs = Inputs::read()?;
    let mut waiting = Vec::new();
    for task in tasks {
        let record = task.subject(&inputs).map(|subject| records.open(&subject)).transpose()?;
        if record.as_ref().is_some_and(|record| record.contains(PASSED)) {
            run.report.add(StepResult::not_started(task.step, Outcome::PassedBefore));
            continue;
        }
        run.step_records.extend(record.map(|record| (task.step.name, record)));
        waiting.push(task);
    }
    run.execute(&steps::with_needs(waiting)?)?;
    run.report.verdict()
}

struct Run<'a> {
    /// It has the logs and times of the steps, and their copy of the program. It stays until the next run.
    folder: PathBuf,
    _lock: File,
    report: Report,
    records: Option<&'a Records>,
    /// The records of the steps that have one, by their names.
    step_records: BTreeMap<&'static str, Record>,
}

impl<'a> Run<'a> {
    fn create(records: Option<&'a Records>) -> Result<Self, String> {
        let folder = command::target_folder().join("ci");
        let failed = |error: std::io::Error| format!("{}: {error}", folder.display());
        fs::create_dir_all(&folder).map_err(failed)?;
        let lock = File::create(folder.with_extension("lock")).map_err(failed)?;
        lock.try_lock().map_err(|error| format!("another run seems to use {}: {error}", folder.display()))?;
        fs::remove_dir_all(&folder).and_then(|()| fs::create_dir(&folder)).map_err(failed)?;
        Ok(Self { folder, _lock: lock, report: Report::start(), records, step_records: BTreeMap::new() })
    }

    /// Runs every task whose needs pass. Prints the log of each when it ends, and the report after the last.
    fn execute(&mut self, tasks: &[Task]) -> Result<(), String> {
        println!("The logs of running steps are in {}.", self.folder.display());
        let mut scheduler = Scheduler::new(tasks.iter().map(|task| task.step));
        let report = &mut self.report;
        let mut jobs = Vec::new();
        let mut last_progress = Instant::now();
        loop {
            while let Some(index) = scheduler.start_next() {
                println!("== {} {} starts", report.clock(), tasks[index].step.name);
                jobs.push((index, Job::start(&tasks[index], &self.folder, self.records)?));
            }
            if jobs.is_empty() {
                report.print();
                return Ok(());
            }
            thread::sleep(POLL_INTERVAL);
            for (index, mut job) in std::mem::take(&mut jobs) {
                let Some(result) = job.poll()? else {
                    job.new_failures().iter().for_each(|line| println!("== {} {line}", report.clock()));
                    jobs.push((index, job));
                    continue;
                };
                let has_passed = result.outcome == Outcome::Passed;
                if has_passed && let Some(record) = self.step_records.get(result.step.name) {
                    record.add(PASSED);
                }
                print!("{}", job.titled_log());
                report.add(result);
                for step in scheduler.finish(index, has_passed) {
                    report.add(StepResult::not_started(step, Outcome::Skipped));
                }
            }
            if last_progress.elapsed() >= PROGRESS_INTERVAL {
                last_progress = Instant::now();
                for (_, job) in &jobs {
                    println!("== {} {}", report.clock(), job.progress());
                }
            }
        }
    }
}
