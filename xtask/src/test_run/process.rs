//! One test, and the process that runs it.

use super::TIMES_VARIABLE;
use crate::needs::{self, Need};
use crate::packages::PROGRAM;
use crate::test_build::{NO_METADATA_SERVICE, Program};
use crate::{command, source};
use std::ffi::OsString;
use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};
use std::{fmt, io};
use testkit::ChildGuard;

/// A test that runs this long hangs, unless it is one of those that are started by hand.
const TIMEOUT: Duration = Duration::from_mins(20);

/// Pauses between two looks at a process. Most tests end within milliseconds.
const SHORTEST_PAUSE: Duration = Duration::from_millis(2);
const LONGEST_PAUSE: Duration = Duration::from_millis(100);

#[derive(Clone, Debug)]
pub struct Test {
    pub package: String,
    /// Its path in its program.
    pub name: String,
    /// The reason for which it is ignored.
    pub need: Option<Need>,
    /// Whether it runs with the full length, if it is a campaign.
    pub is_full: bool,
    /// `None` for the examples in the doc comments of the package, which count as one test.
    program: Option<Program>,
}

impl Test {
    /// Asks `program` for its tests.
    pub fn all_of(program: &Program) -> Result<Vec<Self>, String> {
        let needs = needs::of_program(program)?;
        let test = |name: String| Self {
            package: program.package_name(),
            need: needs.get(&name).copied(),
            name,
            is_full: false,
            program: Some(program.clone()),
        };
        Ok(program.list_tests(&[])?.into_iter().map(test).collect())
    }

    pub fn examples_of(package: String) -> Self {
        Self { package, name: "doc".to_owned(), need: None, is_full: false, program: None }
    }

    /// Whether it is in the folder `tests/it` of its package.
    pub fn is_integration_test(&self) -> bool {
        matches!(self.program_name().as_str(), "it" | "process")
    }

    /// The name of its program, without the hash. Two programs of a package can have tests with the same name.
    pub fn program_name(&self) -> String {
        let file = self.program.as_ref().and_then(|program| program.path.file_name());
        file.unwrap_or_default().to_string_lossy().split('-').next().unwrap_or_default().to_owned()
    }

    /// Whether `path` is this test or a module around it.
    pub fn is_within(&self, path: &str) -> bool {
        self.name.strip_prefix(path).is_some_and(|rest| rest.is_empty() || rest.starts_with("::"))
    }

    /// Runs the test with its output in the file `log`; a pipe would stay open while a server that it has left behind runs. The error
    /// has that output.
    pub fn run(&self, log: &Path) -> Result<(), String> {
        let timeout = if self.need.is_none_or(Need::is_provided_in_ci) { TIMEOUT } else { Duration::MAX };
        let status = run_with_timeout(&mut self.command(), log, timeout);
        let output = String::from_utf8_lossy(&fs::read(log).unwrap_or_default()).into_owned();
        let _ = fs::remove_file(log);
        let passed = if self.program.is_some() { "test result: ok. 1 passed;" } else { "test result: ok." };
        let failure = match status {
            Ok(status) if status.success() && output.contains(passed) => return Ok(()),
            Ok(status) if status.success() => "the program ended without running the test".to_owned(),
            Ok(status) => format!("the test ended with {status}"),
            Err(error) => error.to_string(),
        };
        Err(format!("{}\n{failure}", output.trim()))
    }

    fn command(&self) -> Command {
        let Some(program) = &self.program else {
            // With the program among the packages, libraries have the features of the whole workspace.
            let mut cargo = Command::new("cargo");
            cargo.args(["test", "--doc", "-p", PROGRAM, "-p", &self.package]).current_dir(source::root());
            return cargo;
        };
        let mut words: Vec<OsString> = Vec::new();
        if std::env::var_os(TIMES_VARIABLE).is_some() {
            words.push(source::root().join(".ci/measure").into());
        }
        if cfg!(target_os = "macos") {
            // A shell there allows 256 open files, which tests with many connections use up.
            words.extend(["sh", "-c", r#"ulimit -n 10240; exec "$@""#, "sh"].map(OsString::from));
        }
        if self.need.is_some_and(Need::is_file_permissions) && command::is_root() {
            let rights = "-dac_override,-dac_read_search";
            let setpriv =
                ["setpriv".to_owned(), format!("--bounding-set={rights}"), format!("--inh-caps={rights}")];
            words.extend(setpriv.map(OsString::from));
        }
        words.push(program.path.clone().into());
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]).args([
            "--color=never",
            "--nocapture",
            "--include-ignored",
            "--exact",
            &self.name,
        ]);
        command.current_dir(&program.package).env("CARGO_MANIFEST_DIR", &program.package);
        command.envs([NO_METADATA_SERVICE, ("TREFOIL_TEST_NAME", &self.name)]);
        // Tests compare paths, and the temporary folder of macOS is behind a link.
        command.envs(std::env::temp_dir().canonicalize().ok().map(|folder| ("TMPDIR", folder)));
        command.envs(self.is_full.then_some((testkit::FULL_CAMPAIGNS_VARIABLE, "1")));
        command
    }

    /// A test without a program, from its text.
    #[cfg(test)]
    pub fn named(text: &str) -> Self {
        let (package, name) = text.split_once('/').unwrap();
        Self { name: name.to_owned(), ..Self::examples_of(package.to_owned()) }
    }
}

/// Writes the argument of `cargo x test` that runs the test.
impl fmt::Display for Test {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.package, self.name)
    }
}

fn run_with_timeout(command: &mut Command, log: &Path, timeout: Duration) -> io::Result<ExitStatus> {
    let log = File::create(log)?;
    let started = Instant::now();
    // The test stays in this process group, so that Ctrl-C ends it and its servers.
    let mut child = ChildGuard::spawn(command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log))?;
    while started.elapsed() < timeout {
        if let Some(status) = child.try_wait()? {
            return Ok(status);
        }
        std::thread::sleep((started.elapsed() / 8).clamp(SHORTEST_PAUSE, LONGEST_PAUSE));
    }
    // A killed test cannot end its servers itself.
    let _ = Command::new("pkill").args(["-KILL", "-P", &child.id().to_string()]).status();
    Err(io::Error::other(format!("the test was killed after {timeout:?}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(name: &str) -> std::path::PathBuf {
        std::env::temp_dir().join(format!("trefoil-{name}-{}.log", std::process::id()))
    }

    #[test]
    fn only_a_test_that_has_run_and_succeeded_passes() {
        let own = std::env::current_exe().unwrap();
        let run = |path: &Path, name: &str| {
            let program = Program { path: path.to_owned(), package: source::root(), has_tests: true };
            Test { program: Some(program), ..Test::named(name) }.run(&log("outcome"))
        };
        assert_eq!(run(&own, "xtask/junit::tests::skipped_tests_have_not_run"), Ok(()));
        assert!(run(&own, "xtask/missing").unwrap_err().ends_with("without running the test"));
        assert!(run(Path::new("false"), "xtask/any").unwrap_err().ends_with("exit status: 1"));
    }

    #[test]
    fn a_test_that_hangs_is_killed() {
        let status =
            run_with_timeout(Command::new("sleep").arg("600"), &log("timeout"), Duration::from_millis(20));
        fs::remove_file(log("timeout")).unwrap();
        assert_eq!(status.unwrap_err().to_string(), "the test was killed after 20ms");
    }
}
