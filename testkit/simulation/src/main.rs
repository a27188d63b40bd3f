//! Runs random histories of whole servers in simulated time. `docs/internals/design/testing.md#the-simulation` has the design.
//!
//! | modules | contain |
//! |---|---|
//! | `history`, `reduce` | the plan of a run, how a seed draws it, the planted bugs, and how a failing one is made smaller |
//! | `run`, `world`, `system` | one run, with its time and its trace |
//! | `node`, `disk`, `configuration` | the host of each server |
//! | `network`, `http`, `bucket` | the surroundings of the hosts |
//! | `checks`, `client`, `pushes` | senders, readers and receivers, and the laws that they check |
//! | `known_issues` | the violations that are expected |

mod bucket;
mod checks;
mod client;
mod configuration;
mod disk;
mod history;
mod http;
mod known_issues;
mod network;
mod node;
mod pushes;
mod reduce;
mod run;
mod system;
mod world;

use anyhow::{Context as _, Result};
use clap::Parser;
use history::{CI_SEEDS, History, PlantedBug, Workload};
use node::Programs;
use run::Outcome;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::{Mutex, mpsc};
use world::{Check, Violation};

/// Runs random histories of whole servers in simulated time, and fails if a check does.
#[derive(Parser)]
#[command(name = "cargo x simulate", bin_name = "cargo x simulate")]
struct Options {
    /// Number of histories.
    #[arg(default_value_t = 20, value_parser = clap::value_parser!(u64).range(1..))]
    count: u64,
    /// Seed of the first history.
    #[arg(long, default_value_t = 0, value_name = "SEED")]
    first: u64,
    /// Run these seeds, separated by commas.
    #[arg(long, value_delimiter = ',', conflicts_with_all = ["count", "first", "replay"])]
    seeds: Vec<u64>,
    /// Skip the seeds that do not compare a history with and without its interruptions.
    #[arg(long, conflicts_with_all = ["seeds", "replay"])]
    comparisons: bool,
    /// Run the seeds that cover every kind of fault, and require that the checks find the planted bugs.
    #[arg(long, conflicts_with_all = ["count", "first", "seeds", "comparisons", "replay"])]
    ci: bool,
    /// Run the history of a seed, a file or a planted bug, and print its events and the logs of its servers.
    #[arg(long, value_name = "HISTORY", conflicts_with_all = ["count", "first"])]
    replay: Option<String>,
    /// Count the violations of known issues as failures.
    #[arg(long)]
    strict: bool,
    /// Run all histories, and reduce none. Otherwise the first failure ends the run, and is reduced.
    #[arg(long)]
    keep_going: bool,
    /// The server's program, such as a release build [default: the debug build].
    #[arg(long, value_name = "PATH")]
    trefoil: Option<PathBuf>,
    /// Number of histories that run side by side [default: one for each core].
    #[arg(long)]
    jobs: Option<std::num::NonZero<usize>>,
}

struct Campaign {
    options: Options,
    programs: Programs,
    /// The folder in which cargo has built this program.
    folder: PathBuf,
}

fn main() -> ExitCode {
    match Campaign::new(Options::parse()).and_then(|campaign| campaign.run()) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

/// Finds the shim below the folder of the programs. Cargo keeps one for each set of build options, and the newest is of the current sources.
fn find_shim(folder: &Path) -> Result<PathBuf> {
    let builds = folder.join("build/simulation_shim");
    let missing = || format!("cannot find the shim below {}", builds.display());
    let shims = std::fs::read_dir(&builds).with_context(missing)?.flatten().filter_map(|build| {
        let shim = build.path().join("out/libsimulation_shim.so");
        Some((shim.metadata().ok()?.modified().ok()?, shim))
    });
    shims.max().map(|(_, shim)| shim).with_context(missing)
}

impl Campaign {
    fn new(options: Options) -> Result<Self> {
        let folder = std::env::current_exe()?.with_file_name("");
        let find =
            |path: &Path| path.canonicalize().with_context(|| format!("cannot find {}", path.display()));
        let server = find(options.trefoil.as_ref().unwrap_or(&folder.join("trefoil")))?;
        let programs = Programs { server, shim: find_shim(&folder)? };
        Ok(Self { options, programs, folder })
    }

    /// Returns whether all histories have passed.
    fn run(&self) -> Result<bool> {
        if let Some(source) = &self.options.replay {
            return self.replay(source);
        }
        let failures = self.run_seeds()?;
        if let Some((history, violation)) = failures.first().filter(|_| !self.options.keep_going) {
            self.reduce(history.clone(), violation)?;
        }
        let skips_bugs = !self.options.ci || !failures.is_empty() && !self.options.keep_going;
        Ok((skips_bugs || self.find_planted_bugs()?) && failures.is_empty())
    }

    fn replay(&self, source: &str) -> Result<bool> {
        let read = || anyhow::Ok(serde_json::from_slice(&std::fs::read(source)?)?);
        let bug = PlantedBug::ALL.into_iter().find(|bug| format!("{bug:?}") == source);
        let history = bug.map(PlantedBug::history).or(source.parse().ok().map(History::generate));
        let history = history
            .map_or_else(read, Ok)
            .with_context(|| format!("{source} is not a seed, a planted bug or the file of a history"))?;
        print!("{history}");
        system::prepare_thread(0)?;
        let outcome = run::run(&history, &self.programs, true)?;
        println!("seed {} trace {:016x}", history.seed, outcome.digest);
        self.print_violations(&history, &outcome);
        let has_passed = self.failures(&history, &outcome).next().is_none();
        println!("{}", if has_passed { "passed" } else { "failed" });
        Ok(has_passed)
    }

    fn seeds(&self) -> Box<dyn Iterator<Item = u64> + Send + '_> {
        let Options { seeds, first, count, comparisons, ci, .. } = &self.options;
        let seeds = if *ci { CI_SEEDS } else { seeds };
        if seeds.is_empty() {
            let is_chosen = |seed: &u64| {
                !*comparisons || History::generate(*seed).workloads.contains(&Workload::Comparison)
            };
            Box::new((*first..u64::MAX).filter(is_chosen).take(*count as usize))
        } else {
            Box::new(seeds.iter().copied())
        }
    }

    /// Returns the first failure of each history.
    fn run_seeds(&self) -> Result<Vec<(History, Violation)>> {
        let mut passed_count = 0;
        let mut expected_count = 0;
        let mut simulated_hours = 0.0;
        let mut failures = Vec::new();
        self.run_side_by_side(self.seeds().map(History::generate), |history, outcome| {
            println!("seed {} trace {:016x}", history.seed, outcome.digest);
            self.print_violations(&history, &outcome);
            simulated_hours += f64::from(outcome.simulated_s) / 3600.0;
            let failure = self.failures(&history, &outcome).next().cloned();
            match failure {
                Some(failure) => failures.push((history, failure)),
                None if outcome.violations.is_empty() => passed_count += 1,
                None => expected_count += 1,
            }
            if failures.is_empty() || self.options.keep_going {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(())
            }
        })?;
        println!(
            "{passed_count} passed, {expected_count} met only known issues, {} failed, in {simulated_hours:.1} simulated hours",
            failures.len()
        );
        Ok(failures)
    }

    /// Returns whether the history of each bug fails the bug's check, and passes without the bug.
    fn find_planted_bugs(&self) -> Result<bool> {
        let with_and_without =
            |bug: PlantedBug| [bug.history(), History { planted_bug: None, ..bug.history() }];
        let mut runs = Vec::new();
        self.run_side_by_side(PlantedBug::ALL.into_iter().flat_map(with_and_without), |history, outcome| {
            runs.push((history, outcome));
            ControlFlow::Continue(())
        })?;
        let mut are_all_found = true;
        for (bug, [(history, with_bug), (_, without_bug)]) in
            PlantedBug::ALL.into_iter().zip(runs.as_chunks::<2>().0)
        {
            let check = Check::meant_for(bug);
            let found = self.failures(history, with_bug).find(|violation| violation.check == check);
            match found {
                _ if !without_bug.violations.is_empty() => {
                    println!("planted bug {bug:?} FAILED: its history does not pass without the bug");
                    self.print_violations(history, without_bug);
                }
                None => println!(
                    "planted bug {bug:?} FAILED: no check reports {check:?}; see `cargo x simulate --replay {bug:?}`"
                ),
                Some(Violation { time, text, .. }) => {
                    println!("planted bug {bug:?} is found: {check:?} at {time} s: {text}");
                    continue;
                }
            }
            are_all_found = false;
        }
        Ok(are_all_found)
    }

    /// Passes the outcomes to `take` in the order of their histories.
    fn run_side_by_side(
        &self,
        histories: impl Iterator<Item = History> + Send,
        mut take: impl FnMut(History, Outcome) -> ControlFlow<()>,
    ) -> Result<()> {
        let histories = Mutex::new(histories.enumerate());
        let (sender, receiver) = mpsc::channel();
        let next_history = || histories.lock().ok()?.next();
        let work = |job, sender: mpsc::Sender<_>| {
            while let Some((position, history)) = next_history() {
                let outcome =
                    system::prepare_thread(job).and_then(|()| run::run(&history, &self.programs, false));
                if sender.send((position, (history, outcome))).is_err() {
                    return;
                }
            }
        };
        std::thread::scope(|scope| {
            let job_count = self.options.jobs.map_or_else(std::thread::available_parallelism, Ok)?.get();
            for (job, sender) in vec![sender; job_count].into_iter().enumerate() {
                scope.spawn(move || work(job, sender));
            }
            let mut early = BTreeMap::new();
            let mut next_position = 0;
            for (position, run) in receiver {
                early.insert(position, run);
                while let Some((history, outcome)) = early.remove(&next_position) {
                    next_position += 1;
                    let outcome = outcome.with_context(|| match history.planted_bug {
                        Some(bug) => format!("planted bug {bug:?}"),
                        None => format!("seed {}", history.seed),
                    })?;
                    if take(history, outcome).is_break() {
                        return Ok(());
                    }
                }
            }
            Ok(())
        })
    }

    /// Prints the first violation of each check and cause.
    fn print_violations(&self, history: &History, outcome: &Outcome) {
        let mut printed = BTreeSet::new();
        for violation @ Violation { check, time, text, .. } in &outcome.violations {
            let issue = self.known_issue(history, violation);
            if printed.insert((*check, issue)) {
                let verdict =
                    issue.map_or("FAILED".to_owned(), |issue| format!("expected failure ({issue})"));
                println!("  {verdict}: {check:?} at {time} s: {text}");
            }
        }
    }

    fn known_issue(&self, history: &History, violation: &Violation) -> Option<&'static str> {
        known_issues::explain(history, violation).filter(|_| !self.options.strict)
    }

    fn failures<'a>(&self, history: &History, outcome: &'a Outcome) -> impl Iterator<Item = &'a Violation> {
        outcome.violations.iter().filter(|violation| self.known_issue(history, violation).is_none())
    }

    fn reduce(&self, history: History, violation: &Violation) -> Result<()> {
        system::prepare_thread(0)?;
        eprint!("Reducing seed {} ", history.seed);
        let reduced = reduce::reduce(history, |part| {
            eprint!(".");
            let outcome = run::run(part, &self.programs, false)?;
            Ok(self.failures(part, &outcome).any(|failure| failure.check == violation.check))
        })?;
        let file = self.folder.join(format!("history-{}.json", reduced.seed));
        std::fs::write(&file, serde_json::to_vec_pretty(&reduced)?)?;
        let program = self
            .options
            .trefoil
            .as_ref()
            .map(|path| format!(" --trefoil {}", path.display()))
            .unwrap_or_default();
        let strict = if self.options.strict { " --strict" } else { "" };
        println!("\n{:?} needs only this:\n{reduced}", violation.check);
        println!(
            "To see it with the servers' logs: cargo x simulate --replay {}{program}{strict}",
            file.display()
        );
        Ok(())
    }
}
