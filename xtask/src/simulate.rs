//! `cargo x simulate [OPTIONS...]`: runs random histories of whole servers in simulated time.

use crate::command;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

/// Replaces this process by the simulator, which gets `args`.
pub fn run(args: &[String]) -> Result<(), String> {
    let simulator = command::build_debug_programs(&["trefoil", "simulation"])?.join("simulation");
    let error = Command::new(&simulator).args(args).exec();
    Err(format!("{} cannot be started: {error}", simulator.display()))
}
