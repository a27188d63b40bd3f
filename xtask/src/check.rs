//! `cargo x check [--plan] [BASE]`: runs the steps and tests that the changed files can have broken.

mod selection;

use crate::ci::steps::{self, Kind, STEPS, Step, Task};
use crate::{ci, command, packages, source};
use selection::{Project, Scope, Selection};
use std::collections::BTreeSet;
use std::process::Command;

/// Changed files that the plan lists by name.
const LISTED_FILES: usize = 12;

/// Prints the plan for the changes since the merge base with the revision in `args`, and runs it unless `args` has `--plan`.
pub fn run(args: &[String]) -> Result<(), String> {
    let (options, bases): (Vec<&String>, Vec<&String>) = args.iter().partition(|arg| arg.starts_with('-'));
    if options.iter().any(|option| *option != "--plan") || bases.len() > 1 {
        return Err("usage: cargo x check [--plan] [BASE]".to_owned());
    }
    let files = changed_files(bases.first().map(|base| base.as_str()))?;
    files.iter().take(LISTED_FILES).for_each(|file| println!("  {file}"));
    if files.len() > LISTED_FILES {
        println!("  and {} more", files.len() - LISTED_FILES);
    }
    let project = Project {
        packages: packages::all(),
        sources: source::all(),
        exists: |path| source::root().join(path).exists(),
    };
    let selection = Selection::of(&files, &project);
    print_plan(&selection);
    let tasks: Vec<Task> =
        selection.steps.into_iter().map(|(name, scope)| task(name, scope)).collect::<Result<_, _>>()?;
    for Task { step, .. } in steps::with_needs(tasks.clone())? {
        if step.kind == Kind::Install {
            println!("It first installs what is missing with `{}`, which may need root.", step.command);
        }
    }
    if !options.is_empty() {
        return Ok(());
    }
    ci::run_tasks(tasks)
}

fn task(name: &str, scope: Scope) -> Result<Task, String> {
    let step = match *steps::find(name)? {
        // Without the ignored tests, nothing has to be installed.
        step if name == "tests" => Step { command: "cargo x test", needs: &["test-programs"], ..step },
        step => step,
    };
    let args = match scope {
        Scope::All => Vec::new(),
        Scope::Parts(parts) => parts.into_iter().collect(),
    };
    Ok(Task { step, args })
}

fn print_plan(selection: &Selection) {
    if !selection.unknown_files.is_empty() {
        println!("Every step runs, because no rule knows {}.", selection.unknown_files.join(", "));
    }
    println!("This check runs:");
    let mut left = vec!["the ignored tests".to_owned()];
    for Step { name, kind, .. } in STEPS {
        match selection.steps.get(name) {
            Some(Scope::All) => println!("  {name}"),
            Some(Scope::Parts(parts)) => {
                println!("  {name}: {}", Vec::from_iter(parts.iter().map(String::as_str)).join(" "));
                left.push(format!("the rest of {name}"));
            }
            None if *kind == Kind::Install || STEPS.iter().any(|step| step.needs.contains(name)) => {}
            None => left.push((*name).to_owned()),
        }
    }
    println!("It leaves to .ci/run: {}.", left.join(", "));
}

/// The files in which the working tree differs from the merge base with `base`. By default that is `main`, or else the last commit's
/// parent.
fn changed_files(base: Option<&str>) -> Result<BTreeSet<String>, String> {
    let branch = base.unwrap_or("main");
    let merge_base = git(&["merge-base", branch, "HEAD"])
        .map_err(|error| format!("{error}\nName the revision to compare with: cargo x check BASE"))?;
    let files = files_changed_since(merge_base.trim())?;
    if files.is_empty() && base.is_none() {
        println!("Nothing differs from {branch}. The last commit has changed:");
        return files_changed_since("HEAD~");
    }
    println!("Changed since the merge base with {branch}:");
    Ok(files)
}

fn files_changed_since(revision: &str) -> Result<BTreeSet<String>, String> {
    // A moved file concerns both of its places.
    let tracked = git(&["diff", "--name-only", "--no-renames", "-z", revision, "--"])?;
    let untracked = git(&["ls-files", "--others", "--exclude-standard", "-z"])?;
    Ok((tracked + &untracked).split_terminator('\0').map(str::to_owned).collect())
}

fn git(args: &[&str]) -> Result<String, String> {
    command::output(Command::new("git").args(args).current_dir(source::root()))
}
