//! `cargo x ci [STEPS...]`: runs the checks of continuous integration and stops at the first failure.

use crate::command;
use std::process::Command;
use std::time::Instant;

/// Name and command of each step.
const STEPS: &[(&str, &[&str])] = &[
    ("format", &["cargo", "fmt", "--all", "--check"]),
    (
        "lints",
        &[
            "cargo",
            "clippy",
            "--workspace",
            "--all-targets",
            "--features",
            "bench/programs",
            "--",
            "-D",
            "warnings",
        ],
    ),
    // They are a workspace of their own, for which no other step looks.
    ("fuzz-targets", &["cargo", "check", "--manifest-path", "fuzz/Cargo.toml"]),
    ("code-size", &["cargo", "x", "code-size"]),
    ("tests", &["cargo", "test", "--workspace"]),
];

/// Runs the steps with the given names, or all if there is none.
pub fn run(chosen: &[String]) -> Result<(), String> {
    let names: Vec<&str> = STEPS.iter().map(|(name, _)| *name).collect();
    if let Some(unknown) = chosen.iter().find(|one| !names.contains(&one.as_str())) {
        return Err(format!("there is no step `{unknown}`; choose among {}", names.join(", ")));
    }
    for (name, step) in STEPS {
        if !chosen.is_empty() && !chosen.iter().any(|one| one == name) {
            continue;
        }
        let started = Instant::now();
        eprintln!("== {name}: {}", step.join(" "));
        let (program, args) = step.split_first().ok_or("a step without a command")?;
        command::run(Command::new(program).args(args)).map_err(|error| format!("{name} failed: {error}"))?;
        eprintln!("== {name}: done in {:.0}s", started.elapsed().as_secs_f64());
    }
    Ok(())
}

#[cfg(test)]
mod tests;
