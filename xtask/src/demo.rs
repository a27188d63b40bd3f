//! `cargo x demo [OPTIONS...]`: builds the program as the tests need it, and starts its demo.

use crate::command;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

/// Replaces this process by `trefoil demo`, which gets `args`.
pub fn run(args: &[String]) -> Result<(), String> {
    let program = command::build_debug()?;
    let error = Command::new(&program).arg("demo").args(args).exec();
    Err(format!("{} cannot be started: {error}", program.display()))
}
