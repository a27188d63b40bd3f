//! `cargo x ci [STEPS...]`: runs the steps of continuous integration side by side, and reports their failures and times.

mod budget;
mod job;
mod report;
mod scheduler;
pub mod steps;
mod times;

use crate::command;
use budget::{Budget, Calibration};
use job::Job;
use report::{Outcome, Report, StepResult};
use scheduler::Scheduler;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};
use steps::{STEPS, Step, Task};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
const PROGRESS_INTERVAL: Duration = Duration::from_secs(60);

/// Runs the steps in `names` and those that they need. Without names, all steps run, and their CPU time must be within the budget.
pub fn run(names: &[String]) -> Result<(), String> {
    let task = |step: &Step| Task { step: *step, args: Vec::new() };
    if !names.is_empty() {
        let tasks: Result<_, _> = names.iter().map(|name| steps::find(name).map(task)).collect();
        return run_tasks(tasks?);
    }
    let (budget, folder) = (Budget::read()?, RunFolder::create()?);
    let calibration = Calibration::start(&folder.path);
    let report = execute(&STEPS.iter().map(task).collect::<Vec<_>>(), &folder.path)?;
    report.print();
    let verdict = calibration.finish().and_then(|seconds| budget.check(report.own_cpu_seconds(), seconds));
    match &verdict {
        Ok(text) | Err(text) => println!("{text}"),
    }
    report.verdict()?;
    verdict.map(drop).map_err(|_| "all steps passed, but the check of their CPU time did not".to_owned())
}

/// Runs `tasks` and the steps that they need.
pub fn run_tasks(tasks: Vec<Task>) -> Result<(), String> {
    let folder = RunFolder::create()?;
    let report = execute(&steps::with_needs(tasks)?, &folder.path)?;
    report.print();
    report.verdict()
}

/// The folder with the logs and times of a run, and with its copy of the program. It stays until the next run.
struct RunFolder {
    path: PathBuf,
    _lock: File,
}

impl RunFolder {
    fn create() -> Result<Self, String> {
        let path = command::target_folder().join("ci");
        let failed = |error: std::io::Error| format!("{}: {error}", path.display());
        fs::create_dir_all(&path).map_err(failed)?;
        let lock = File::create(path.with_extension("lock")).map_err(failed)?;
        lock.try_lock().map_err(|error| format!("another run seems to use {}: {error}", path.display()))?;
        fs::remove_dir_all(&path).and_then(|()| fs::create_dir(&path)).map_err(failed)?;
        Ok(Self { path, _lock: lock })
    }
}

/// Runs every task whose needs pass, and prints the log of each when it ends.
fn execute(tasks: &[Task], folder: &Path) -> Result<Report, String> {
    println!("The logs of running steps are in {}.", folder.display());
    let mut scheduler = Scheduler::new(tasks.iter().map(|task| task.step));
    let (mut report, mut jobs, mut last_progress) = (Report::start(), Vec::new(), Instant::now());
    loop {
        while let Some(index) = scheduler.start_next() {
            println!("== {} {} starts", report.clock(), tasks[index].step.name);
            jobs.push((index, Job::start(&tasks[index], folder)?));
        }
        if jobs.is_empty() {
            return Ok(report);
        }
        thread::sleep(POLL_INTERVAL);
        for (index, mut job) in std::mem::take(&mut jobs) {
            let Some(result) = job.poll()? else {
                job.new_failures().iter().for_each(|line| println!("== {} {line}", report.clock()));
                jobs.push((index, job));
                continue;
            };
            let skipped = scheduler.finish(index, result.outcome == Outcome::Passed);
            print!("{}", job.titled_log());
            report.add(result);
            skipped.into_iter().for_each(|step| report.add(StepResult::skipped(step)));
        }
        if last_progress.elapsed() >= PROGRESS_INTERVAL {
            last_progress = Instant::now();
            for (_, job) in &jobs {
                println!("== {} {}", report.clock(), job.progress());
            }
        }
    }
}
