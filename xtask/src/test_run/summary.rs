//! The progress of a run, and its result.

use super::{FULL, SLOW, Test};
use crate::needs;
use std::io::{IsTerminal as _, Write as _, stdout};
use std::time::{Duration, Instant};

/// A terminal redraws one line, and a log gets a new one each time.
const TERMINAL_INTERVAL: Duration = Duration::from_millis(200);
const LOG_INTERVAL: Duration = Duration::from_secs(20);

const BAR_COLUMNS: usize = 16;
/// A line that wraps cannot be redrawn.
const LINE_COLUMNS: usize = 79;
const CLEAR_LINE: &str = "\r\x1b[K";

pub struct Summary {
    total: usize,
    passed: usize,
    failed: Vec<Test>,
    skipped: Vec<Test>,
    started: Instant,
    shown: Instant,
}

impl Summary {
    /// Starts a run of `waiting` tests. Tests that have `passed_before` count as passed.
    pub fn new(waiting: usize, passed_before: usize, skipped: Vec<Test>) -> Self {
        if passed_before > 0 {
            println!("{passed_before} tests have passed before with the same inputs, and are not repeated.");
        }
        println!("Running {waiting} tests, the slowest first.");
        let total = waiting + passed_before;
        let now = Instant::now();
        Self { total, passed: passed_before, failed: Vec::new(), skipped, started: now, shown: now }
    }

    /// Counts the result of `test`. A failure is printed at once.
    pub fn add(&mut self, test: &Test, result: Result<(), String>) {
        match result {
            Ok(()) => self.passed += 1,
            Err(output) => {
                println!("{}FAIL {test}\n{output}\n", clear_line());
                self.failed.push(test.clone());
            }
        }
    }

    /// `oldest` has run longest among the running tests.
    pub fn show_progress(&mut self, oldest: &Test) {
        let is_terminal = stdout().is_terminal();
        if self.shown.elapsed() < if is_terminal { TERMINAL_INTERVAL } else { LOG_INTERVAL } {
            return;
        }
        self.shown = Instant::now();
        let failed = self.failed.len();
        let total = self.total;
        let seconds = self.started.elapsed().as_secs();
        let done = self.passed + failed;
        let bar = "=".repeat(done * BAR_COLUMNS / total);
        let clock = format!("{:02}:{:02}", seconds / 60, seconds % 60);
        let line = format!("{clock} [{bar:BAR_COLUMNS$}] {done}/{total}, {failed} failed: {oldest}");
        if is_terminal {
            print!("{CLEAR_LINE}{line:.LINE_COLUMNS$}");
            let _ = stdout().flush();
        } else {
            println!("{line}");
        }
    }

    /// Prints the skipped tests and the counts. After a failure, the counts are the end of the error.
    pub fn finish(self) -> Result<(), String> {
        print!("{}", clear_line());
        let slow_count = self.skipped.iter().filter(|test| test.need.is_none()).count();
        if slow_count > 0 {
            println!(
                "Skipped {slow_count} slow tests; {SLOW} runs them, and so does continuous integration."
            );
        }
        if self.skipped.len() > slow_count {
            println!(
                "Skipped; --include-ignored runs those that need a package, and tests/README.md explains the rest:\n{}",
                needs::count(self.skipped.iter().filter_map(|test| test.need))
            );
        }
        let counts =
            format!("{} passed, {} failed, {} skipped", self.passed, self.failed.len(), self.skipped.len());
        if self.total == 0 {
            return Err(format!("No test has run.\n{counts}"));
        }
        if self.failed.is_empty() {
            println!("{counts}");
            return Ok(());
        }
        let command = |test: &Test| {
            let option = if test.is_full { format!(" {FULL}") } else { String::new() };
            format!("  cargo x test{option} {test}")
        };
        let commands: Vec<_> = self.failed.iter().map(command).collect();
        Err(format!("Failed; these commands repeat them:\n{}\n{counts}", commands.join("\n")))
    }
}

fn clear_line() -> &'static str {
    if stdout().is_terminal() { CLEAR_LINE } else { "" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_that_skips_every_test_fails() {
        assert!(Summary::new(0, 0, vec![Test::named("wal/c")]).finish().is_err());
        assert!(Summary::new(0, 1, Vec::new()).finish().is_ok());
    }

    #[test]
    fn a_failure_ends_with_its_command_and_the_counts() {
        let mut summary = Summary::new(2, 3, vec![Test::named("wal/c")]);
        let mut campaign = Test::named("wal/b::c");
        campaign.is_full = true;
        summary.add(&Test::named("wal/a"), Ok(()));
        summary.add(&campaign, Err(String::new()));
        assert!(
            summary
                .finish()
                .unwrap_err()
                .ends_with("  cargo x test --full wal/b::c\n4 passed, 1 failed, 1 skipped")
        );
    }
}
