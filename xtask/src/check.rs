//! `cargo x check [--plan] [BASE]`: runs the steps and tests that the changed files can have broken.

mod selection;

use crate::ci::steps::{self, Kind, STEPS, Step, TESTS, Task};
use crate::{ci, git, packages, source};
use selection::{Project, Scope, Selection};
use std::collections::BTreeSet;

/// The lints for this system, which need no second toolchain. Cargo locks its target folder, so they have their own.
const HOST_LINTS: &str = "cargo clippy --workspace --all-targets --features bench/programs,fuzz/targets --keep-going \
                          --target-dir $TARGET/lints -- -D warnings";
/// The steps that need neither Linux nor its packages.
const PORTABLE_STEPS: &[&str] = &["format", "tidy", "lints", TESTS];

/// Prints the plan for the changes since the merge base with the revision in `args`, and runs it unless `args` has `--plan`.
pub fn run(args: &[String]) -> Result<(), String> {
    let (options, bases): (Vec<&String>, Vec<&String>) = args.iter().partition(|arg| arg.starts_with('-'));
    if options.iter().any(|option| *option != "--plan") || bases.len() > 1 {
        return Err("usage: cargo x check [--plan] [BASE]".to_owned());
    }
    let files = changed_files(bases.first().map(|base| base.as_str()))?;
    git::print_files(&files);
    let project = Project {
        packages: packages::all(),
        sources: source::all(),
        exists: |path| source::root().join(path).exists(),
    };
    let mut selection = Selection::of(&files, &project);
    if std::env::consts::OS != "linux" {
        selection.steps.retain(|name, _| PORTABLE_STEPS.contains(name));
    }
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
        // The test command compiles only the packages that it gets.
        step if name == TESTS => Step { needs: &[], ..step },
        step if name == "lints" => Step { command: HOST_LINTS, needs: &[], ..step },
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
    let mut left = vec!["the ignored tests".to_owned(), "the full campaigns".to_owned()];
    for step @ Step { name, .. } in STEPS {
        match selection.steps.get(name) {
            Some(Scope::All) => println!("  {name}"),
            Some(Scope::Parts(parts)) => {
                println!("  {name}: {}", Vec::from_iter(parts.iter().map(String::as_str)).join(" "));
                left.push(format!("the rest of {name}"));
            }
            None if step.is_preparation() => {}
            None => left.push((*name).to_owned()),
        }
    }
    println!("It leaves to CI: {}.", left.join(", "));
}

/// The files in which the working tree differs from the merge base with `base`. By default that is `main`, or else the last commit's
/// parent.
fn changed_files(base: Option<&str>) -> Result<BTreeSet<String>, String> {
    let branch = base.unwrap_or("main");
    let root = source::root();
    let merge_base = git::output(&root, &["merge-base", branch, "HEAD"])
        .map_err(|error| format!("{error}\nName the revision to compare with: cargo x check BASE"))?;
    let files = git::files_changed_since(&root, &merge_base)?;
    if files.is_empty() && base.is_none() {
        println!("Nothing differs from {branch}. The last commit has changed:");
        return git::files_changed_since(&root, "HEAD~");
    }
    println!("Changed since the merge base with {branch}:");
    Ok(files)
}
