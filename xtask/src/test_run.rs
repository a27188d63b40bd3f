//! `cargo x test [OPTIONS] [PARTS...]`: runs the Rust tests from one queue, each in a process of its own.

mod load;
mod parts;
mod passed;
mod process;
mod queue;
mod summary;

pub use process::Test;

use crate::needs::Need;
use crate::packages::{self, Package};
use crate::suites::{self, Suite};
use crate::test_build;
use parts::Parts;
use passed::PassedTests;
use summary::Summary;

/// The variable that names the file to which `.ci/measure` adds its lines. Tests are measured if it is set.
pub const TIMES_VARIABLE: &str = "TREFOIL_CI_TIMES";
/// The tests that start the program as a process. They take long, so their modules can be chosen one by one.
pub const PROCESS_TESTS: &str = "crates/trefoil/tests/it/";

/// Gives campaigns their full length.
const FULL: &str = "--full";
/// Adds the ignored tests and the full campaigns of the suite whose name follows.
pub const WITH_SUITE: &str = "--with=";
/// Adds those of all suites.
const INCLUDE_IGNORED: &str = "--include-ignored";
const LIST: &str = "--list";

const USAGE: &str = "\
cargo x test [OPTIONS] [PARTS...]: runs all tests, or each PACKAGE, PACKAGE/MODULE or PACKAGE/MODULE::TEST
  --list             only print their names
  --full             give campaigns their full length
  --with=SUITE       also run the ignored tests and the full campaigns of a suite in xtask/src/suites.rs
  --include-ignored  also run those of all suites";

/// Runs all tests, or the parts in `args`.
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
            None if [FULL, LIST].contains(option) => {}
            None => return Err(format!("unknown option {option}\n{USAGE}")),
        }
    }
    let packages = packages::all();
    let parts = Parts::parse(&parts, &packages)?;
    let mut tests = tests_of(&parts.packages(&packages))?;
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
    let (chosen, skipped) =
        tests.into_iter().partition(|test| test.need.is_none_or(is_provided) || parts.names(test));
    run_tests(chosen, skipped)
}

/// Builds and lists the tests of the `chosen` packages, or of all if there are none.
pub fn tests_of(chosen: &[&Package]) -> Result<Vec<Test>, String> {
    let programs =
        if chosen.is_empty() { test_build::all_programs() } else { test_build::programs_of(chosen) };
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
