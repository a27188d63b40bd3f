//! `cargo x simulate [SEEDS]`: runs random histories of clusters in simulated time.

use crate::command;
use std::process::Command;

/// Default number of histories.
const SEEDS: &str = "100000";

/// Runs the histories. The first of `args` is their number.
pub fn run(args: &[String]) -> Result<(), String> {
    let seeds = args.first().map_or(SEEDS, String::as_str);
    let mut test = Command::new("cargo");
    test.args(["test", "--release", "-p", "cluster", "--test", "it"]);
    test.args(["--", "--include-ignored", "simulation::", "invariants::"]);
    command::run(test.env("TREFOIL_SIMULATION_SEEDS", seeds))
}
