//! `cargo x ignored [NEEDS...]`: runs the tests that `cargo test` leaves out. Each has `#[ignore = "needs X"]`, where X is a row of
//! [`NEEDS`]. The reasons come from the test programs themselves, so no test can be overlooked: an unknown reason fails, and so does
//! a selected test that did not run.

use crate::command;
use crate::test_build::{self, Program};
use std::collections::BTreeMap;
use std::process::Command;

/// When the tests with a need run.
#[derive(Clone, Copy, Debug, PartialEq)]
enum When {
    /// Packages provide it; `.ci/servers` and `.ci/clients` install them.
    Always,
    AsRoot,
    /// Root gives up its right to read every file.
    WithFilePermissions,
    /// Only when the need is named: it is an outside test set, a program built from source, or much time.
    ByHand,
}

const NEEDS: &[(&str, When)] = &[
    ("an S3 server", When::Always),
    ("Azurite", When::Always),
    ("Prometheus", When::Always),
    ("Alertmanager", When::Always),
    ("etcd", When::Always),
    ("slapd", When::Always),
    ("kcat", When::Always),
    ("Apache Kafka", When::Always),
    ("git", When::Always),
    ("the Python clients", When::Always),
    ("the Node clients", When::Always),
    ("nftables and user namespaces", When::Always),
    ("MinIO, nftables and user namespaces", When::Always),
    ("a file system with creation times", When::Always),
    ("root", When::AsRoot),
    ("a user who cannot read every file", When::WithFilePermissions),
    ("the shared test data", When::ByHand),
    ("public calendars", When::ByHand),
    ("Loki's test scripts", When::ByHand),
    ("Prometheus' test scripts", When::ByHand),
    ("a Kubernetes API server", When::ByHand),
    ("a control group of 1 GB", When::ByHand),
    ("an optimised program in TREFOIL_BINARY", When::ByHand),
    ("the program of a new release", When::ByHand),
    ("three nodes of Apache Kafka", When::ByHand),
    ("a long run: cargo x kafka", When::ByHand),
    ("a long run: cargo x chaos --replace", When::ByHand),
];

/// Names of tests by their row in [`NEEDS`].
type TestsByNeed = BTreeMap<usize, Vec<String>>;

/// Runs the tests with the needs in `args`, by default those of continuous integration. `--list` runs none.
pub fn run(args: &[String]) -> Result<(), String> {
    let named: Vec<usize> =
        args.iter().filter(|arg| *arg != "--list").map(|arg| find_need(arg)).collect::<Result<_, _>>()?;
    let (is_root, is_listing) = (command::is_root(), named.len() < args.len());
    let mut groups = Vec::new();
    let programs = test_build::programs()?;
    for program in programs.iter().filter(|program| program.has_tests) {
        groups.extend(ignored_tests(program)?.into_iter().map(|(row, tests)| (row, program, tests)));
    }
    let (mut summary, mut has_failed) = (Vec::new(), false);
    for (row, program, tests) in groups {
        let (need, when) = NEEDS[row];
        let outcome = match when {
            _ if !named.is_empty() && !named.contains(&row) => continue,
            When::ByHand if named.is_empty() => "not run: by hand",
            When::AsRoot if named.is_empty() && !is_root => "not run: not root",
            _ if is_listing => "would run",
            _ => match run_tests(program, &tests, is_root && when == When::WithFilePermissions) {
                Ok(()) => "passed",
                Err(error) => {
                    eprintln!("{error}");
                    has_failed = true;
                    "FAILED"
                }
            },
        };
        let package = program.package.file_name().unwrap_or_default().display();
        summary.push(format!("{outcome:<18}{:>3} in {package}: needs {need}", tests.len()));
    }
    summary.sort_unstable();
    println!("{}", summary.join("\n"));
    if has_failed {
        Err("ignored tests failed; .ci/servers and .ci/clients provide what they need".to_owned())
    } else {
        Ok(())
    }
}

fn find_need(need: &str) -> Result<usize, String> {
    NEEDS.iter().position(|(known, _)| *known == need).ok_or_else(|| {
        let known: Vec<&str> = NEEDS.iter().map(|(known, _)| *known).collect();
        format!("unknown need {need:?}; NEEDS in xtask/src/ignored.rs has {known:?}")
    })
}

fn ignored_tests(program: &Program) -> Result<TestsByNeed, String> {
    let list = command::output(Command::new(&program.path).args(["--list", "--ignored"]))?;
    let names: Vec<&str> = list.lines().filter_map(|line| line.strip_suffix(": test")).collect();
    if names.is_empty() {
        return Ok(TestsByNeed::new());
    }
    // The list has no reasons, but a run that ignores the tests prints them.
    let report =
        command::output(Command::new(&program.path).args(["--color=never", "--exact"]).args(&names))?;
    group_by_need(&names, &report)
}

fn group_by_need(names: &[&str], report: &str) -> Result<TestsByNeed, String> {
    let mut tests = TestsByNeed::new();
    for name in names {
        let start = format!("test {name} ... ignored, needs ");
        let need = report.lines().find_map(|line| line.strip_prefix(&start));
        let need =
            need.ok_or_else(|| format!("{name}: the reason of #[ignore] must begin with \"needs \""))?;
        tests
            .entry(find_need(need).map_err(|e| format!("{name}: {e}"))?)
            .or_default()
            .push((*name).to_owned());
    }
    Ok(tests)
}

fn run_tests(program: &Program, tests: &[String], drops_file_rights: bool) -> Result<(), String> {
    let mut run = Command::new(&program.path);
    if drops_file_rights {
        run = Command::new("setpriv");
        let rights = "-dac_override,-dac_read_search";
        run.args([format!("--bounding-set={rights}"), format!("--inh-caps={rights}")]).arg(&program.path);
    }
    run.args(["--color=never", "--ignored", "--exact"]).args(tests).current_dir(&program.package);
    let report = command::output(&mut run)?;
    print!("{report}");
    check_passed(&report, tests.len())
}

fn check_passed(report: &str, count: usize) -> Result<(), String> {
    let result = report.lines().rfind(|line| line.starts_with("test result: ")).unwrap_or_default();
    if result.starts_with(&format!("test result: ok. {count} passed;")) {
        return Ok(());
    }
    Err(format!("{count} tests were selected, but not all of them ran: {result}"))
}

#[cfg(test)]
mod tests;
