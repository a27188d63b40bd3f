//! `cargo x bench` and `cargo x rules`: run the programs of the package `bench` in release mode.

use crate::command;
use std::process::Command;

/// Benchmarks of a server that the first option selects, such as `--metrics`.
const OF_A_SERVER: &[&str] = &["peers", "metrics", "traces", "memory", "policy", "ingest-rules"];
/// Benchmarks of a library that the first option selects.
const OF_A_LIBRARY: &[&str] =
    &["fields", "line-pages", "push-rate", "sample-pages", "span-pages", "write-stages"];
/// Options of the benchmark of growth, which it reads itself.
const OF_GROWTH: &[&str] = &["growth", "bill", "scale"];

/// Runs the benchmark that the first of `args` selects, by default that of logs.
pub fn run(args: &[String]) -> Result<(), String> {
    match args.first().and_then(|first| first.strip_prefix("--")) {
        Some(name) if OF_A_SERVER.contains(&name) || OF_A_LIBRARY.contains(&name) => {
            run_program(name, &args[1..])
        }
        Some(name) if OF_GROWTH.contains(&name) => run_program("growth", args),
        _ => run_program("logs", args),
    }
}

/// Builds and runs the benchmark `name` with `args`.
pub fn run_program(name: &str, args: &[String]) -> Result<(), String> {
    let program = format!("bench-{name}");
    let mut build = Command::new("cargo");
    // With the package of the server, libraries get the features that they have in a build of the server alone.
    build.args(["build", "--release", "--quiet", "-p", "trefoil", "-p", "bench"]);
    build.args(["--features", "bench/programs", "--bin", &program]);
    if !OF_A_LIBRARY.contains(&name) && !args.iter().any(|arg| arg == "--trefoil") {
        build.args(["--bin", "trefoil"]);
    }
    command::run(&mut build)?;
    command::run(Command::new(command::target_folder().join("release").join(program)).args(args))
}
