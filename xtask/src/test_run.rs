//! `cargo x test [--full] [PARTS...]`: runs the Rust tests from one queue, each in a process of its own.
//!
//! Every run builds the whole workspace, so that libraries keep their features. Cargo compiles only what has changed.

mod load;
mod parts;
mod process;
mod queue;
mod summary;

pub use process::Test;

use crate::needs::Need;
use crate::{packages, test_build};
use parts::Parts;
use summary::Summary;

/// The variable that names the file to which `.ci/measure` adds its lines. Tests are measured if it is set.
pub const TIMES_VARIABLE: &str = "TREFOIL_CI_TIMES";
/// The package of the program.
pub const PROGRAM: &str = "trefoil";
/// The tests that start the program as a process. They take long, so their modules can be chosen one by one.
pub const PROCESS_TESTS: &str = "crates/trefoil/tests/it/";

/// Gives campaigns their full length.
const FULL: &str = "--full";
/// Also runs the ignored tests whose needs come from packages, as continuous integration does.
const INCLUDE_IGNORED: &str = "--include-ignored";
const LIST: &str = "--list";

const USAGE: &str = "\
cargo x test [OPTIONS] [PARTS...]: runs all tests, or each PACKAGE, PACKAGE/MODULE or PACKAGE/MODULE::TEST
  --list             only print their names
  --full             give campaigns their full length
  --include-ignored  also run the tests that need other programs, as CI does";

/// Runs all tests, or the parts in `args`.
pub fn run(args: &[String]) -> Result<(), String> {
    let (options, parts): (Vec<&str>, Vec<&str>) =
        args.iter().map(String::as_str).partition(|arg| arg.starts_with('-'));
    if options.contains(&"--help") {
        println!("{USAGE}");
        return Ok(());
    }
    if let Some(unknown) = options.iter().find(|option| ![FULL, INCLUDE_IGNORED, LIST].contains(option)) {
        return Err(format!("unknown option {unknown}\n{USAGE}"));
    }
    let parts = Parts::parse(&parts, &packages::all())?;
    let mut tests = all_tests(|package| parts.has_package(package))?;
    parts.keep_chosen(&mut tests)?;
    if options.contains(&LIST) {
        tests.iter().for_each(|test| println!("{}/{}", test.package, test.name));
        return Ok(());
    }
    let is_provided = |need: Need| options.contains(&INCLUDE_IGNORED) && need.is_provided_in_ci();
    let (chosen, skipped) =
        tests.into_iter().partition(|test| test.need.is_none_or(is_provided) || parts.names(test));
    run_tests(chosen, skipped, !options.is_empty())
}

/// Builds the test programs, and lists the tests of the packages that are `chosen`.
pub fn all_tests(chosen: impl Fn(&str) -> bool) -> Result<Vec<Test>, String> {
    let mut tests = Vec::new();
    for program in test_build::programs()? {
        if program.has_tests && chosen(&program.package_name()) {
            tests.extend(Test::all_of(&program)?);
        }
    }
    let documented =
        packages::all().into_iter().filter(|package| package.has_doc_tests && chosen(&package.name));
    tests.extend(documented.map(|package| Test::examples_of(package.name)));
    Ok(tests)
}

/// Runs `tests`. The last line, which is the error if one fails, counts them and those that are `skipped`.
pub fn run_tests(tests: Vec<Test>, skipped: Vec<Test>, is_full: bool) -> Result<(), String> {
    let mut summary = Summary::new(tests.len(), skipped, is_full);
    queue::run(tests, is_full, &mut summary);
    summary.finish()
}
