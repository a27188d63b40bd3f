//! `cargo x ci [OPTIONS] [NAMES...]`: chooses the steps of continuous integration, and runs them in a copy of the checkout.

mod base;
mod execution;
mod job;
mod plan;
mod report;
mod scheduler;
pub mod steps;
mod times;
mod workspace;

pub use execution::run_tasks;

use crate::records::Records;
use crate::{command, git, source};
use base::{Base, CheckedCommits};
use plan::Plan;
use std::path::PathBuf;
use std::process::Command;
use workspace::Workspace;

/// The command of `cargo x` that runs the named steps and suites in the copy.
pub const EXECUTE_COMMAND: &str = "ci-execute";

const USAGE: &str = "\
cargo x ci [OPTIONS] [NAMES...]: runs the tests, the lints and the type checks, the suites that the changes select, and one in rotation
  NAMES             run only these steps or suites
  --all             run every suite
  --since=REVISION  select the suites by the changes since this revision
  --part=PART       run only one part: checks, tests, suites or busy-suites
  --again           remove all records of what has passed before
  --plan            only print what would run";

#[derive(Default)]
struct Options<'a> {
    names: Vec<String>,
    since: Option<&'a str>,
    part: Option<&'a str>,
    is_all: bool,
    is_again: bool,
    is_plan: bool,
}

impl<'a> Options<'a> {
    fn parse(args: &'a [String]) -> Result<Self, String> {
        let mut options = Self::default();
        for arg in args {
            match arg.split_once('=').unwrap_or((arg, "")) {
                ("--all", "") => options.is_all = true,
                ("--again", "") => options.is_again = true,
                ("--plan", "") => options.is_plan = true,
                ("--since", revision) if !revision.is_empty() => options.since = Some(revision),
                ("--part", part) if !part.is_empty() => options.part = Some(part),
                _ if arg.starts_with('-') => return Err(format!("unknown option {arg}\n{USAGE}")),
                _ => options.names.push(arg.clone()),
            }
        }
        if [options.is_all, options.since.is_some(), !options.names.is_empty()]
            .iter()
            .filter(|is| **is)
            .count()
            > 1
        {
            return Err(format!("--all, --since and names exclude each other\n{USAGE}"));
        }
        if options.part.is_some() && !options.names.is_empty() {
            return Err(format!("--part and names exclude each other\n{USAGE}"));
        }
        Ok(options)
    }
}

/// Prints the plan for `args`, and runs it.
pub fn run(args: &[String]) -> Result<(), String> {
    if args.iter().any(|arg| arg == "--help") {
        println!("{USAGE}");
        return Ok(());
    }
    let options = Options::parse(args)?;
    let checkout = source::root();
    let cache = cache_folder()?;
    let checked = CheckedCommits::new(&cache, &checkout);
    let is_for_changes = !options.is_all && options.names.is_empty();
    let base = is_for_changes.then(|| checked.base(options.since)).transpose()?;
    let mut plan = match &base {
        Some(base) => plan_for_changes(base)?,
        None if options.is_all => Plan::everything(),
        None => Plan::named(&options.names)?,
    };
    if let Some(part) = options.part {
        plan.keep_part(part)?;
    }
    print!("{plan}");
    if options.is_plan {
        return Ok(());
    }
    base.map_or(Ok(()), |base| checked.add_base(&base))?;
    // Another base, or a part of the steps, says nothing about the whole commit.
    let is_whole = options.names.is_empty() && options.part.is_none() && options.since.is_none();
    let commit = checked.unchanged_head().filter(|_| is_whole);
    let workspace = Workspace::update(&cache, &checkout)?;
    if options.is_again && records_folder()?.exists() {
        std::fs::remove_dir_all(records_folder()?)
            .map_err(|error| format!("the records cannot be removed: {error}"))?;
    }
    let mut execute = Command::new("cargo");
    execute.args(["x", EXECUTE_COMMAND]).args(plan.names());
    execute.env("CARGO_TARGET_DIR", workspace.folder.join("target")).env(CACHE_VARIABLE, &cache);
    command::run_in(&mut execute, &workspace.folder).map_err(|_| "CI has not passed".to_owned())?;
    commit.map_or(Ok(()), |commit| checked.add_passed(&commit))
}

/// Runs the steps and suites in `names` in this checkout, except those that have passed with the same inputs.
pub fn execute(names: &[String]) -> Result<(), String> {
    execution::run_recorded(Plan::named(names)?.tasks(), &Records::create(&records_folder()?)?)
}

fn plan_for_changes(base: &Base) -> Result<Plan, String> {
    let checkout = source::root();
    let files = git::files_changed_since(&checkout, &base.commit)?;
    println!("{} files have changed since {:.9}, {}.", files.len(), base.commit, base.reason);
    git::print_files(&files);
    let read = |file: &str| std::fs::read_to_string(checkout.join(file)).unwrap_or_default();
    let changes = files
        .iter()
        .map(|file| (file.as_str(), if file.ends_with(".rs") { read(file) } else { String::new() }));
    // A repair of a failed run has the same base, and so meets the same suite.
    let commits = git::output(&checkout, &["rev-list", "--count", &base.commit])?;
    Ok(Plan::for_changes(&changes.collect::<Vec<_>>(), commits.parse().unwrap_or_default()))
}

const CACHE_VARIABLE: &str = "TREFOIL_CI_CACHE";

/// The folder with the tools, the copy of the checkout and the records. `.ci/tools.sh` has the same default.
fn cache_folder() -> Result<PathBuf, String> {
    let default = || Some(std::env::home_dir()?.join(".cache/trefoil-ci"));
    let folder = std::env::var_os(CACHE_VARIABLE).map(PathBuf::from).or_else(default);
    let folder = folder.and_then(|folder| std::path::absolute(folder).ok());
    folder.ok_or_else(|| format!("name a folder for the cache in {CACHE_VARIABLE}"))
}

fn records_folder() -> Result<PathBuf, String> {
    Ok(cache_folder()?.join("records"))
}
