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
    ("Chromium and the packages of the UI", When::Always),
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
    ("the programs of earlier releases", When::ByHand),
    ("three nodes of Apache Kafka", When::ByHand),
    ("a long run: cargo x kafka", When::ByHand),
    ("a long run: cargo x chaos --replace", When::ByHand),
];

/// Names of tests by their row in [`NEEDS`].
type TestsByNeed = BTreeMap<usize, Vec<String>>;

/// The ignored tests of one program that have the same need.
pub struct Group {
    /// Its row in [`NEEDS`].
    need: usize,
    pub program: Program,
    pub tests: Vec<String>,
}

impl Group {
    /// Why the tests do not run unless their need is named.
    pub fn reason_to_skip(&self) -> Option<&'static str> {
        match NEEDS[self.need].1 {
            When::ByHand => Some("not run: by hand"),
            When::AsRoot if !command::is_root() => Some("not run: not root"),
            _ => None,
        }
    }

    /// Whether the tests need a process with fewer rights than this one has.
    pub fn drops_file_rights(&self) -> bool {
        NEEDS[self.need].1 == When::WithFilePermissions && command::is_root()
    }

    /// Runs the tests in one process.
    pub fn run(&self) -> Result<(), String> {
        let mut run = Command::new(&self.program.path);
        if self.drops_file_rights() {
            run = Command::new("setpriv");
            let rights = "-dac_override,-dac_read_search";
            run.args([format!("--bounding-set={rights}"), format!("--inh-caps={rights}")])
                .arg(&self.program.path);
        }
        run.args(["--color=never", "--ignored", "--exact"])
            .args(&self.tests)
            .current_dir(&self.program.package);
        let report = command::output(run.envs([test_build::NO_METADATA_SERVICE]))?;
        print!("{report}");
        check_passed(&report, self.tests.len())
    }
}

/// Runs the tests with the needs in `args`, by default those of continuous integration. `--list` runs none.
pub fn run(args: &[String]) -> Result<(), String> {
    let named: Vec<usize> =
        args.iter().filter(|arg| *arg != "--list").map(|arg| find_need(arg)).collect::<Result<_, _>>()?;
    let (groups, is_listing) = (groups()?, named.len() < args.len());
    let (mut outcomes, mut has_failed) = (Vec::new(), false);
    for group in groups.iter().filter(|group| named.is_empty() || named.contains(&group.need)) {
        let outcome = match group.reason_to_skip() {
            Some(reason) if named.is_empty() => reason,
            _ if is_listing => "would run",
            _ => match group.run() {
                Ok(()) => "passed",
                Err(error) => {
                    eprintln!("{error}");
                    has_failed = true;
                    "FAILED"
                }
            },
        };
        outcomes.push((outcome, group));
    }
    print_summary(outcomes.into_iter());
    if has_failed {
        Err("ignored tests failed; .ci/servers and .ci/clients provide what they need".to_owned())
    } else {
        Ok(())
    }
}

/// Builds the test programs, and asks them for their ignored tests.
pub fn groups() -> Result<Vec<Group>, String> {
    let mut groups = Vec::new();
    for program in test_build::programs()?.into_iter().filter(|program| program.has_tests) {
        let group = |(need, tests)| Group { need, program: program.clone(), tests };
        groups.extend(ignored_tests(&program)?.into_iter().map(group));
    }
    Ok(groups)
}

/// Prints a line for each group with its outcome.
pub fn print_summary<'a>(outcomes: impl Iterator<Item = (&'a str, &'a Group)>) {
    let line = |(outcome, group): (&str, &Group)| {
        let (count, package) = (group.tests.len(), group.program.package_name());
        format!("{outcome:<18}{count:>3} in {package}: needs {}", NEEDS[group.need].0)
    };
    let mut lines: Vec<String> = outcomes.map(line).collect();
    lines.sort_unstable();
    println!("{}", lines.join("\n"));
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

fn check_passed(report: &str, count: usize) -> Result<(), String> {
    let result = report.lines().rfind(|line| line.starts_with("test result: ")).unwrap_or_default();
    if result.starts_with(&format!("test result: ok. {count} passed;")) {
        return Ok(());
    }
    Err(format!("{count} tests were selected, but not all of them ran: {result}"))
}

#[cfg(test)]
mod tests;
