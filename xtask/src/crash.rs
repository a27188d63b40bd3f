//! `cargo x crash [ROUNDS]`: runs the crash tests of the release binary with many kills. `cargo x agent [ROUNDS] [LINES]`: runs only
//! that of an agent, until it has at least this many lines.

use crate::command;
use std::process::Command;

/// Default number of kills in each test.
const ROUNDS: &str = "200";

/// Runs the crash test of an agent. `args` are the number of faults and that of lines.
pub fn run_agent(args: &[String]) -> Result<(), String> {
    run_tests(args, "crash::agent::")
}

/// Runs the crash tests. The first of `args` is the number of kills in each test.
pub fn run(args: &[String]) -> Result<(), String> {
    run_tests(args, "crash::")
}

/// Runs the tests whose names contain `filter`.
fn run_tests(args: &[String], filter: &str) -> Result<(), String> {
    let rounds = args.first().map_or(ROUNDS, String::as_str);
    let lines = args.get(1).map_or("0", String::as_str);
    let program = command::build_release()?;
    command::run(
        Command::new("cargo")
            .args([
                "test",
                "-p",
                "trefoil",
                "--test",
                "process",
                "--",
                "--nocapture",
                "--test-threads",
                "1",
                filter,
            ])
            // The tests of a full disk are ignored, because they need root.
            .args(command::is_root().then_some("--include-ignored"))
            .env("TREFOIL_CRASH_ROUNDS", rounds)
            .env("TREFOIL_CRASH_LINES", lines)
            .env("TREFOIL_BINARY", program),
    )
}
