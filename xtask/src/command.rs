//! Running of other programs.

use crate::source;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use testkit::ChildGuard;

/// Runs `command` in the folder of the project. Fails if it does.
pub fn run(command: &mut Command) -> Result<(), String> {
    run_in(command, &source::root())
}

/// Runs `command` in `folder`. Fails if it does.
pub fn run_in(command: &mut Command, folder: &Path) -> Result<(), String> {
    match command.current_dir(folder).status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("{command:?} ended with {status}")),
        Err(error) => Err(format!("{command:?} cannot be started: {error}")),
    }
}

/// Builds the server without optimisation and returns its path.
pub fn build_debug() -> Result<PathBuf, String> {
    Ok(build_debug_programs(&["trefoil"])?.join("trefoil"))
}

/// Builds the programs with `names` as the tests need them, and returns their folder.
pub fn build_debug_programs(names: &[&str]) -> Result<PathBuf, String> {
    let programs = names.iter().flat_map(|name| ["--bin", name]);
    // There are no examples. Asking for them turns on the features of dev-dependencies, so the test build compiles nothing again.
    run(Command::new("cargo").args(["build", "--workspace", "--examples"]).args(programs))?;
    Ok(target_folder().join("debug"))
}

/// Builds the optimised server and returns its path.
pub fn build_release() -> Result<PathBuf, String> {
    run(Command::new("cargo").args(["build", "-p", "trefoil", "--release"]))?;
    Ok(target_folder().join("release/trefoil"))
}

/// Folder in which cargo builds.
pub fn target_folder() -> PathBuf {
    source::root().join(std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into()))
}

/// Runs `command` and returns its standard output. Fails if it does, with that output in the message.
pub fn output(command: &mut Command) -> Result<String, String> {
    let done = command.stderr(Stdio::inherit()).output();
    text_of(done, command)
}

/// Runs `command` with `input` as its standard input, and returns its standard output.
pub fn filter(command: &mut Command, input: &str) -> Result<String, String> {
    let child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
    let done = child.and_then(|mut child| {
        let stdin = child.stdin.take();
        std::thread::scope(|scope| {
            // A command that stops reading says why by its status.
            scope.spawn(|| stdin.map(|mut stdin| stdin.write_all(input.as_bytes())));
            child.wait_with_output()
        })
    });
    text_of(done, command)
}

fn text_of(done: io::Result<Output>, command: &Command) -> Result<String, String> {
    let done = done.map_err(|error| format!("{command:?} cannot be started: {error}"))?;
    let text = String::from_utf8_lossy(&done.stdout).into_owned();
    if done.status.success() {
        Ok(text)
    } else {
        Err(format!("{text}{command:?} ended with {}", done.status))
    }
}

/// Whether this process runs as root.
pub fn is_root() -> bool {
    output(Command::new("id").arg("-u")).is_ok_and(|user| user.trim() == "0")
}

/// Number of cores that this process may use.
pub fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// A server process. It is killed when this is dropped.
pub struct Server {
    _child: ChildGuard,
}

impl Server {
    /// Starts `command`.
    pub fn start(command: &mut Command) -> Result<Self, String> {
        Ok(Self { _child: ChildGuard::spawn(command).map_err(|error| error.to_string())? })
    }
}
