//! The results of the steps, and the tables at the end of a run.

use super::steps::{Kind, Step};
use super::times::Timing;
use crate::source;
use std::time::Instant;

/// Rows of each list of the slowest tests or crates.
const SLOWEST_COUNT: usize = 10;
/// Tests and crates below this are not worth a row.
const SLOW_SECONDS: f64 = 2.0;

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Outcome {
    Passed,
    /// An earlier run has passed it with the same inputs.
    PassedBefore,
    Failed,
    TimedOut,
    /// A step that it needs has not passed.
    Skipped,
}

impl Outcome {
    fn text(self) -> &'static str {
        match self {
            Self::Passed => "passed",
            Self::PassedBefore => "passed before",
            Self::Failed => "FAILED",
            Self::TimedOut => "TIMED OUT",
            Self::Skipped => "NOT RUN",
        }
    }
}

/// The outcome and the times of a step.
pub struct StepResult {
    pub step: Step,
    pub outcome: Outcome,
    pub wall_seconds: f64,
    /// User and system time of the step's processes, as far as their parents have waited for them.
    pub cpu_seconds: f64,
    /// Its tests, or the crates that it has compiled.
    pub parts: Vec<Timing>,
}

impl StepResult {
    /// The result of a step that this run does not start.
    pub fn not_started(step: Step, outcome: Outcome) -> Self {
        Self { step, outcome, wall_seconds: 0.0, cpu_seconds: 0.0, parts: Vec::new() }
    }

    /// The CPU time without installs and libraries, which depend on what the machine has cached.
    fn own_cpu_seconds(&self) -> f64 {
        match self.step.kind {
            Kind::Install => 0.0,
            Kind::Compile { .. } => {
                let root = source::root();
                let own_crates = self.parts.iter().filter(|part| part.package.starts_with(&root));
                own_crates.filter_map(|part| part.cpu_seconds).fold(0.0, |sum, seconds| sum + seconds)
            }
            Kind::Check | Kind::Suite { .. } => self.cpu_seconds,
        }
    }

    /// Prints the parts with the most wall time or the most CPU time. The wall time of a compiler says little.
    fn print_slowest(&self) {
        let by_wall = |part: &Timing| part.wall_seconds;
        if !matches!(self.step.kind, Kind::Compile { .. }) {
            self.print_parts("wall time", by_wall);
        }
        self.print_parts("CPU time", |part| part.cpu_seconds.unwrap_or_default());
    }

    fn print_parts(&self, measure: &str, seconds: fn(&Timing) -> f64) {
        let mut parts: Vec<&Timing> =
            self.parts.iter().filter(|part| seconds(part) >= SLOW_SECONDS).collect();
        if parts.is_empty() {
            return;
        }
        parts.sort_by(|a, b| seconds(b).total_cmp(&seconds(a)));
        println!("\n{:>8}{:>8}  the most {measure} in {}", "wall s", "CPU s", self.step.name);
        for part in parts.into_iter().take(SLOWEST_COUNT) {
            let cpu = part.cpu_seconds.map_or("-".to_owned(), |seconds| format!("{seconds:.1}"));
            let package = part.package.file_name().map(|name| format!(" ({})", name.display()));
            println!("{:>8.1}{cpu:>8}  {}{}", part.wall_seconds, part.name, package.unwrap_or_default());
        }
    }
}

/// The results of a run, in the order in which its steps have ended.
pub struct Report {
    started: Instant,
    /// Each with the time of its end.
    results: Vec<(StepResult, String)>,
}

impl Report {
    pub fn start() -> Self {
        Self { started: Instant::now(), results: Vec::new() }
    }

    /// Minutes and seconds since the start.
    pub fn clock(&self) -> String {
        let seconds = self.started.elapsed().as_secs();
        format!("{:02}:{:02}", seconds / 60, seconds % 60)
    }

    /// Records and announces the end of a step.
    pub fn add(&mut self, result: StepResult) {
        let clock = self.clock();
        let name = result.step.name;
        let outcome = result.outcome.text();
        match result.outcome {
            Outcome::Skipped => {
                println!("== {clock} {name} {outcome}: it needs {}", result.step.needs.join(", "));
            }
            Outcome::PassedBefore => println!("== {clock} {name} {outcome}, with the same inputs"),
            _ => println!("== {clock} {name} {outcome} after {:.0} s", result.wall_seconds),
        }
        self.results.push((result, clock));
    }

    /// The CPU time of all steps, without installs and libraries.
    fn own_cpu_seconds(&self) -> f64 {
        self.results.iter().map(|(result, _)| result.own_cpu_seconds()).sum()
    }

    /// Prints the slowest tests and crates, and the times of the steps.
    pub fn print(&self) {
        self.results.iter().for_each(|(result, _)| result.print_slowest());
        println!("\n{:<20}{:>8}{:>8}{:>8}{:>12}  outcome", "step", "end", "wall s", "CPU s", "own CPU s");
        let print_row = |name: &str, end: &str, [wall, cpu, own]: [f64; 3], outcome: &str| {
            println!("{name:<20}{end:>8}{wall:>8.0}{cpu:>8.0}{own:>12.0}  {outcome}");
        };
        for (result, end) in &self.results {
            let seconds = [result.wall_seconds, result.cpu_seconds, result.own_cpu_seconds()];
            print_row(result.step.name, end, seconds, result.outcome.text());
        }
        let cpu_seconds = self.results.iter().map(|(result, _)| result.cpu_seconds).sum();
        let seconds = [self.started.elapsed().as_secs_f64(), cpu_seconds, self.own_cpu_seconds()];
        print_row(
            "all",
            &self.clock(),
            seconds,
            self.verdict().map_or(Outcome::Failed, |()| Outcome::Passed).text(),
        );
        println!("Own CPU time leaves out installs and libraries. The machine has {}.", processors());
    }

    /// Fails unless every step has passed.
    pub fn verdict(&self) -> Result<(), String> {
        let has_passed = |outcome| matches!(outcome, Outcome::Passed | Outcome::PassedBefore);
        let failed = self.results.iter().filter(|(result, _)| !has_passed(result.outcome));
        let names: Vec<&str> = failed.map(|(result, _)| result.step.name).collect();
        if names.is_empty() {
            Ok(())
        } else {
            Err(format!("these steps have not passed: {}", names.join(", ")))
        }
    }
}

/// The number of cores, and their model where Linux names it.
fn processors() -> String {
    let cores = crate::command::cores();
    let info = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = info.lines().find_map(|line| Some(line.strip_prefix("model name")?.split_once(": ")?.1));
    model.map_or(format!("{cores} cores"), |model| format!("{cores} cores of {model}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ci::{steps, times};

    #[test]
    fn installs_and_libraries_are_not_own_time() {
        let crates = format!(
            "9\t3\t1\tbase\t{}/crates/core/base\n9\t20\t2\ttokio\t/registry/tokio\n",
            source::root().display()
        );
        let mut report = Report::start();
        for (name, cpu_seconds, parts) in
            [("install-web", 1000.0, ""), ("program", 30.0, &crates), ("guides", 100.0, "")]
        {
            let step = *steps::find(name).unwrap();
            let parts = times::parse(parts);
            report.add(StepResult { step, outcome: Outcome::Passed, wall_seconds: 1.0, cpu_seconds, parts });
        }
        assert_eq!((report.own_cpu_seconds(), report.verdict()), (104.0, Ok(())));
        report.add(StepResult::not_started(*steps::find("tests").unwrap(), Outcome::Skipped));
        assert_eq!(report.verdict(), Err("these steps have not passed: tests".to_owned()));
    }
}
