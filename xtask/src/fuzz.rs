//! `cargo x fuzz [SECONDS] [TARGETS...]`: runs the fuzz targets, two side by side, and reports what they found. Needs `cargo-fuzz`.

mod seeds;

use crate::{command, source};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::thread;

/// Time for each target when none is given.
const SECONDS: u64 = 120;
/// Targets that run at the same time.
const SIDE_BY_SIDE: usize = 2;
/// Seconds after which one input counts as a hang.
const INPUT_SECONDS_MAX: u32 = 10;
/// Memory after which one input counts as a leak.
const MEMORY_MB_MAX: u32 = 2048;

/// Lines of the output that are shown of a failure.
const ERROR_LINES: usize = 20;

/// Findings of a run of one target.
struct Outcome {
    target: String,
    /// Inputs that were tried.
    inputs: String,
    /// Places in the code that the inputs reached. A few dozen mean that the decoder rejects all.
    coverage: String,
    /// Files with inputs that make the target fail.
    failures: Vec<PathBuf>,
    /// Lines about the failure of a run.
    error: Option<String>,
}

/// Runs the targets in `args`, or all, each for the seconds that the first of `args` names.
pub fn run(args: &[String]) -> Result<(), String> {
    let seconds = args.first().and_then(|first| first.parse().ok());
    let named = &args[usize::from(seconds.is_some())..];
    let seconds = seconds.unwrap_or(SECONDS);
    let all = targets()?;
    if let Some(unknown) = named.iter().find(|name| !all.contains(name)) {
        return Err(format!("there is no target {unknown}; `cargo fuzz list` prints all"));
    }
    let chosen = if named.is_empty() { all } else { named.to_vec() };
    chosen.iter().try_for_each(|target| seeds::write(target))?;
    let waiting = Mutex::new(chosen);
    // Once for all targets, so that none waits for the compiler in its time.
    command::run(cargo_fuzz("build").args(BUILD_OPTIONS))?;
    let outcomes = Mutex::new(Vec::new());
    thread::scope(|scope| {
        for _ in 0..SIDE_BY_SIDE {
            scope.spawn(|| {
                while let Some(target) = take(&waiting) {
                    let outcome = fuzz(target, seconds);
                    println!("{}", outcome.summary());
                    outcomes.lock().expect("no thread panics").push(outcome);
                }
            });
        }
    });
    let outcomes = outcomes.into_inner().expect("no thread panics");
    let failed: Vec<_> =
        outcomes.iter().filter(|outcome| outcome.error.is_some()).map(|outcome| &*outcome.target).collect();
    match failed[..] {
        [] => {
            println!("{} targets ran for {seconds} s each and found nothing", outcomes.len());
            Ok(())
        }
        _ => Err(format!("{} of {} targets failed: {}", failed.len(), outcomes.len(), failed.join(", "))),
    }
}

fn take(waiting: &Mutex<Vec<String>>) -> Option<String> {
    let mut waiting = waiting.lock().expect("no thread panics");
    (!waiting.is_empty()).then(|| waiting.remove(0))
}

const BUILD_OPTIONS: [&str; 4] = ["-s", "none", "--features", "targets"];

/// `cargo fuzz`, which needs options of the compiler that are not stable.
fn cargo_fuzz(command: &str) -> Command {
    let mut cargo = Command::new("cargo");
    cargo.env("RUSTC_BOOTSTRAP", "1").args(["fuzz", command]);
    cargo
}

/// Names of all targets.
fn targets() -> Result<Vec<String>, String> {
    let output = cargo_fuzz("list").current_dir(source::root()).output();
    let output = output.map_err(|error| format!("cargo cannot be started: {error}"))?;
    if !output.status.success() {
        let error = String::from_utf8_lossy(&output.stderr);
        return Err(format!("{}\n`cargo install cargo-fuzz` installs the command", error.trim()));
    }
    Ok(String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect())
}

/// Runs one target.
fn fuzz(target: String, seconds: u64) -> Outcome {
    let artifacts = source::root().join("fuzz/artifacts").join(&target);
    let before = files(&artifacts);
    let mut command = cargo_fuzz("run");
    command.args(BUILD_OPTIONS).args([&target, "--"]).arg(format!("-max_total_time={seconds}"));
    command.arg(format!("-timeout={INPUT_SECONDS_MAX}")).arg(format!("-rss_limit_mb={MEMORY_MB_MAX}"));
    command.arg("-print_final_stats=1").current_dir(source::root()).stdin(Stdio::null());
    let (log, is_success) = match command.output() {
        Ok(output) => (String::from_utf8_lossy(&output.stderr).into_owned(), output.status.success()),
        Err(error) => (error.to_string(), false),
    };
    let inputs = log.lines().find_map(|line| line.strip_prefix("stat::number_of_executed_units:"));
    let coverage = log.lines().filter_map(|line| line.split_once(" cov: ")?.1.split(' ').next()).next_back();
    let failures = files(&artifacts).into_iter().filter(|file| !before.contains(file)).collect();
    let lines: Vec<&str> = log.lines().collect();
    let cause =
        lines.iter().position(|line| line.contains("panicked at") || line.contains("ERROR: libFuzzer"));
    let shown = lines.iter().skip(cause.unwrap_or(lines.len().saturating_sub(ERROR_LINES))).take(ERROR_LINES);
    let error = (!is_success).then(|| shown.copied().collect::<Vec<_>>().join("\n"));
    let inputs = inputs.unwrap_or("no").trim().to_owned();
    let coverage = coverage.unwrap_or("0").to_owned();
    Outcome { target, inputs, coverage, failures, error }
}

fn files(folder: &std::path::Path) -> Vec<PathBuf> {
    std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}

impl Outcome {
    fn summary(&self) -> String {
        let Self { target, inputs, coverage, failures, error } = self;
        let counts = format!("{target}: {inputs} inputs, coverage {coverage}");
        let Some(error) = error else { return format!("{counts}, nothing found") };
        let files: String = failures.iter().map(|file| format!("\n  {}", file.display())).collect();
        format!("{counts}, FAILED{files}\n{error}")
    }
}
