//! `cargo x test [--include-ignored | PARTS...]`: runs the Rust tests, with cargo-nextest if that is installed.
//!
//! Every run builds the whole workspace, so that libraries keep their features. Cargo compiles only what has changed.

use crate::ignored::{self, Group};
use crate::packages::{self, Package};
use crate::test_build::{self, NO_METADATA_SERVICE};
use crate::{command, junit, source};
use std::fs;
use std::process::{Command, Stdio};

/// The variable that names the file to which `.ci/measure` adds its lines. Tests are measured if it is set.
pub const TIMES_VARIABLE: &str = "TREFOIL_CI_TIMES";
/// The package of the program.
pub const PROGRAM: &str = "trefoil";
/// The tests that start the program as a process. They take long, so their modules can be chosen one by one.
pub const PROCESS_TESTS: &str = "crates/trefoil/tests/it/";

/// Many tests wait more than they compute.
const SLOTS_PER_CORE: usize = 3;
/// Nextest writes it below the root, whichever target folder cargo has.
const JUNIT_REPORT: &str = "target/nextest/default/junit.xml";

/// Runs all tests, or the parts in `args`: a package, or `trefoil/MODULE` for a module of process tests with the program's unit tests.
pub fn run(args: &[String]) -> Result<(), String> {
    let (packages, includes_ignored) = (packages::all(), args == ["--include-ignored"]);
    let parts = Parts::parse(if includes_ignored { &[] } else { args }, &packages)?;
    let mut version = Command::new("cargo");
    version.args(["nextest", "--version"]).stdout(Stdio::null()).stderr(Stdio::null());
    let results = match (command::run(&mut version).is_ok(), parts.is_all()) {
        (true, _) if includes_ignored => vec![run_doc_tests(&parts, &packages), run_with_ignored()],
        (true, _) => {
            vec![run_doc_tests(&parts, &packages), run_queue(&parts)]
        }
        (false, false) => vec![run_doc_tests(&parts, &packages), run_programs(&parts)],
        (false, true) => {
            let result = command::run(cargo().args(["test", "--workspace", "--no-fail-fast"]));
            vec![result, if includes_ignored { ignored::run(&[]) } else { Ok(()) }]
        }
    };
    all_passed(results)
}

/// The tests to run. Without any package, all run.
#[derive(Debug, Default)]
struct Parts {
    packages: Vec<String>,
    /// Modules of the process tests. Without any, all run if the program is among the packages.
    modules: Vec<String>,
}

impl Parts {
    fn parse(args: &[String], packages: &[Package]) -> Result<Self, String> {
        let mut parts = Self::default();
        let is_module = |name: &str| source::root().join(format!("{PROCESS_TESTS}{name}.rs")).exists();
        for arg in args {
            match arg.split_once('/') {
                Some((PROGRAM, module)) if is_module(module) => parts.modules.push(module.to_owned()),
                None if packages.iter().any(|package| package.name == *arg) => {
                    parts.packages.push(arg.clone());
                }
                _ => {
                    return Err(format!(
                        "{arg} is neither a package nor {PROGRAM}/MODULE with a module of {PROCESS_TESTS}"
                    ));
                }
            }
        }
        if parts.packages.iter().any(|name| name == PROGRAM) {
            parts.modules.clear();
        } else if !parts.modules.is_empty() {
            parts.packages.push(PROGRAM.to_owned());
        }
        Ok(parts)
    }

    fn is_all(&self) -> bool {
        self.packages.is_empty()
    }

    fn contains(&self, package: &str) -> bool {
        self.is_all() || self.packages.iter().any(|name| name == package)
    }

    /// The same choice as a filterset of nextest.
    fn filter(&self) -> String {
        let packages: Vec<String> = self.packages.iter().map(|name| format!("package(={name})")).collect();
        match (packages.join(" | "), self.modules.join("|")) {
            _ if self.is_all() => "all()".to_owned(),
            (packages, modules) if modules.is_empty() => packages,
            (packages, modules) => {
                format!("({packages}) & (not binary_id(={PROGRAM}::it) | test(/^({modules})::/))")
            }
        }
    }
}

fn cargo() -> Command {
    let mut cargo = Command::new("cargo");
    cargo.envs([NO_METADATA_SERVICE]);
    cargo
}

fn nextest() -> Command {
    let mut nextest = cargo();
    let slots = (SLOTS_PER_CORE * command::cores()).to_string();
    nextest.args(["nextest", "run", "--workspace", "--profile", "default", "--test-threads", &slots]);
    if std::env::var_os(TIMES_VARIABLE).is_some() {
        let runner = source::root().join(".ci/measure");
        nextest.arg("--config").arg(format!("target.'cfg(unix)'.runner = [{runner:?}]"));
    }
    nextest
}

/// Runs the examples in doc comments, which nextest leaves out. `--workspace` would disregard `doctest = false`.
fn run_doc_tests(parts: &Parts, packages: &[Package]) -> Result<(), String> {
    let chosen = packages.iter().filter(|package| package.has_doc_tests && parts.contains(&package.name));
    let options: Vec<&str> = chosen.flat_map(|package| ["-p", &package.name]).collect();
    if options.is_empty() {
        return Ok(());
    }
    // With the program among the packages, libraries have the features of the whole workspace.
    command::run(cargo().args(["test", "--doc", "--no-fail-fast", "-p", PROGRAM]).args(options))
}

fn run_queue(parts: &Parts) -> Result<(), String> {
    // Some packages, such as that of the benchmarks, have no tests.
    let without_tests = if parts.is_all() { "fail" } else { "warn" };
    command::run(nextest().args(["-E", &parts.filter(), "--no-tests", without_tests]))
}

/// Runs the test programs of `parts` one after the other, as `cargo test` would.
fn run_programs(parts: &Parts) -> Result<(), String> {
    let mut results = Vec::new();
    for program in test_build::programs()? {
        if !program.has_tests || !parts.contains(&program.package_name()) {
            continue;
        }
        let mut run = Command::new(&program.path);
        let is_it = program.path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("it-"));
        if is_it && program.package_name() == PROGRAM {
            run.args(parts.modules.iter().map(|module| format!("{module}::")));
        }
        results.push(command::run_in(run.envs([NO_METADATA_SERVICE]), &program.package));
    }
    all_passed(results)
}

/// Runs all tests from one queue, also the ignored ones whose needs come from packages.
fn run_with_ignored() -> Result<(), String> {
    let groups = ignored::groups()?;
    let is_queued = |group: &Group| group.reason_to_skip().is_none() && !group.drops_file_rights();
    let mut filter = "all()".to_owned();
    for group in groups.iter().filter(|group| !is_queued(group)) {
        let package = group.program.package_name();
        filter.extend(group.tests.iter().map(|test| format!(" & not (package(={package}) & test(={test}))")));
    }
    let path = source::root().join(JUNIT_REPORT);
    if path.exists() {
        fs::remove_file(&path).map_err(|error| format!("{JUNIT_REPORT}: {error}"))?;
    }
    // The shortest run goes first, so that the output ends with the summary of the queue.
    let separate =
        groups.iter().filter(|group| group.reason_to_skip().is_none() && group.drops_file_rights());
    let mut results: Vec<_> = separate.map(Group::run).collect();
    results.push(
        command::run(nextest().args(["--run-ignored", "all", "-E", &filter]))
            .map_err(|_| "nextest has failed".to_owned()),
    );
    let report = fs::read_to_string(&path).map_err(|error| format!("{JUNIT_REPORT}: {error}"))?;
    let cases = junit::test_cases(&report);
    for group in groups.iter().filter(|group| is_queued(group)) {
        results.push(check_ran(&group.program.package_name(), &group.tests, &cases));
    }
    ignored::print_summary(groups.iter().map(|group| (group.reason_to_skip().unwrap_or("selected"), group)));
    all_passed(results)
}

/// Fails unless all `tests` of `package` are among `cases`.
fn check_ran(package: &str, tests: &[String], cases: &[junit::TestCase]) -> Result<(), String> {
    let has_run = |test: &&String| {
        cases.iter().any(|case| case.name == **test && case.class.split("::").next() == Some(package))
    };
    match tests.iter().find(|test| !has_run(test)) {
        Some(test) => Err(format!("{test} of {package} was selected, but has not run")),
        None => Ok(()),
    }
}

fn all_passed(results: Vec<Result<(), String>>) -> Result<(), String> {
    let errors: Vec<String> = results.into_iter().filter_map(Result::err).collect();
    if errors.is_empty() { Ok(()) } else { Err(errors.join("\n")) }
}

#[cfg(test)]
mod tests;
