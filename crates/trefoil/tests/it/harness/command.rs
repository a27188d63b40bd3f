//! The command line of the program.

use super::Server;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Environment variables of the user that would change what a command does.
const USER_VARIABLES: &[&str] = &[
    "LOKI_ADDR",
    "LOKI_ORG_ID",
    "LOKI_USERNAME",
    "LOKI_BEARER_TOKEN",
    "TREFOIL_ADDR",
    "TREFOIL_ORG_ID",
    "TREFOIL_CA_CERT",
    "TREFOIL_TOKEN",
    "TREFOIL_CONFIG",
];

/// The program that servers and agents run: that of this build, or the one that `TREFOIL_BINARY` names.
pub fn program() -> PathBuf {
    let path = std::env::var_os("TREFOIL_BINARY").unwrap_or_else(|| env!("CARGO_BIN_EXE_trefoil").into());
    // Agents run in directories of their own.
    std::path::absolute(path).unwrap()
}

/// A command of this build.
pub fn trefoil(args: &[&str]) -> Command {
    let mut command = without_user_variables(env!("CARGO_BIN_EXE_trefoil").as_ref());
    command.args(args);
    command
}

/// A command of `program` that the environment and the profile of the user do not change.
pub fn without_user_variables(program: &Path) -> Command {
    let mut command = Command::new(program);
    for variable in USER_VARIABLES {
        command.env_remove(variable);
    }
    // The user's profile may name a server in production.
    command.env("XDG_CONFIG_HOME", env!("CARGO_TARGET_TMPDIR"));
    command
}

/// Output of a command.
pub struct Output {
    pub out: String,
    pub err: String,
}

/// Runs a command that must succeed.
pub fn run(command: &mut Command) -> Output {
    let done = command.output().unwrap();
    let out = String::from_utf8(done.stdout).unwrap();
    let err = String::from_utf8(done.stderr).unwrap();
    assert!(done.status.success(), "{command:?}: {err}");
    Output { out, err }
}

/// Standard output of a command that uses `server`.
pub fn run_on(server: &Server, args: &[&str]) -> String {
    run(trefoil(args).env("LOKI_ADDR", server.url())).out
}
