//! `cargo x test [OPTIONS] [PARTS...]`: runs the Rust tests from one queue, each in a process of its own.

mod load;
mod parts;
mod passed;
mod process;
mod queue;
mod slow;
mod summary;

pub use process::Test;

use crate::needs::Need;
use crate::packages::{self, Package};
use crate::suites::{self, Suite};
use crate::test_build;
use parts::Parts;
use passed::PassedTests;
use slow::SlowTests;
use summary::Summary;

/// The variable that names the file to which `.ci/measure` adds its lines. Tests are measured if it is set.
pub const TIMES_VARIABLE: &str = "TREFOIL_CI_TIMES";
/// The tests that start the program as a process. They take long, so their modules can be chosen one by one.
pub const PROCESS_TESTS: &str = "crates/trefoil/tests/it/";

/// Adds the slow tests. Every other argument that chooses tests adds them, too.
const SLOW: &str = "--slow";
/// Gives campaigns their full length.
const FULL: &str = "--full";
/// Adds the ignored tests and the full campaigns of the suite whose name follows.
pub const WITH_SUITE: &str = "--with=";
/// Adds those of all suites.
const INCLUDE_IGNORED: &str = "--include-ignored";
const LIST: &str = "--list";

const USAGE: &str = "\
cargo x test [OPTIONS] [PARTS...]: runs the quick tests, or all tests of each PACKAGE, PACKAGE/MODULE or PACKAGE/MODULE::TEST
  --list             only print the names of all tests
  --slow             also run the tests in xtask/slow-tests.txt, as the following options do
  --full             give campaigns their full length
  --with=SUITE       also run the ignored tests and the full campaigns of a suite in xtask/src/suites.rs
  --include-ignored  also run those of all suites";

/// Runs the quick tests, or the parts in `args`.
pub fn run(args: &[String]) -> Result<(), String> {
    let (options, parts): (Vec<&str>, Vec<&str>) =
        args.iter().map(String::as_str).partition(|arg| arg.starts_with('-'));
    if options.contains(&"--help") {
        println!("{USAGE}");
        return Ok(());
    }
    let mut suites: Vec<&Suite> = Vec::new();
    for option in &options {
        match option.strip_prefix(WITH_SUITE) {
            Some(name) => suites.push(suites::find_rust_tests(name)?),
            None if *option == INCLUDE_IGNORED => suites.extend(suites::SUITES),
            None if [SLOW, FULL, LIST].contains(option) => {}
            None => return Err(format!("unknown option {option}\n{USAGE}")),
        }
    }
    let packages = packages::all();
    let is_whole_workspace = parts.is_empty();
    let parts = Parts::parse(&parts, &packages)?;
    let slow_tests = SlowTests::listed();
    let leaves_out_slow = args.is_empty();
    let excluded: &[&str] = if leaves_out_slow { &slow_tests.packages } else { &[] };
    let mut tests = tests_of(&parts.packages(&packages), excluded)?;
    // Some tests exist only on Linux.
    if is_whole_workspace && cfg!(target_os = "linux") {
        slow_tests.check_names(&tests)?;
    }
    parts.keep_chosen(&mut tests)?;
    if options.contains(&LIST) {
        tests.iter().for_each(|test| println!("{test}"));
        return Ok(());
    }
    for test in &mut tests {
        test.is_full =
            options.contains(&FULL) || suites.iter().any(|suite| suite.has_campaign(&test.to_string()));
    }
    let is_provided =
        |need: Need| suites.iter().any(|suite| suite.has_need(need)) && need.is_provided_in_ci();
    let should_run = |test: &Test| match test.need {
        Some(need) => is_provided(need) || parts.names(test),
        None => !(leaves_out_slow && slow_tests.contains(test)),
    };
    let (chosen, skipped) = tests.into_iter().partition(should_run);
    run_tests(chosen, skipped)
}

/// Builds and lists the tests of the `chosen` packages, or if there are none, of all but the `excluded` ones.
pub fn tests_of(chosen: &[&Package], excluded: &[&str]) -> Result<Vec<Test>, String> {
    let programs =
        if chosen.is_empty() { test_build::all_programs(excluded) } else { test_build::programs_of(chosen) };
    let mut tests = Vec::new();
    for program in programs?.iter().filter(|program| program.has_tests) {
        tests.extend(Test::all_of(program)?);
    }
    let is_chosen = |name: &str| chosen.is_empty() || chosen.iter().any(|package| package.name == name);
    let documented =
        packages::all().into_iter().filter(|package| package.has_doc_tests && is_chosen(&package.name));
    tests.extend(documented.map(|package| Test::examples_of(package.name)));
    Ok(tests)
}

/// Runs `tests`. The last line, which is the error if one fails, counts them and those that are `skipped`.
pub fn run_tests(tests: Vec<Test>, skipped: Vec<Test>) -> Result<(), String> {
    let passed = PassedTests::of_environment()?;
    let (passed_before, waiting): (Vec<Test>, Vec<Test>) =
        tests.into_iter().partition(|test| passed.contains(test));
    let mut summary = Summary::new(waiting.len(), passed_before.len(), skipped);
    queue::run(&waiting, &mut summary, |test| passed.add(test));
    summary.finish()
}
