//! The table of steps that `cargo x ci` and `cargo x check` share. `suites::SUITES` says which changes select the slow ones.

use crate::inputs::{self, Inputs};
use crate::suites;

/// A command that checks something, or prepares another step.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Step {
    pub name: &'static str,
    /// Words separated by spaces, run in the root of the project. `$TARGET` is cargo's target folder, and `$PROGRAM` the copy of the
    /// debug program, which steps that need `program` also find in `TREFOIL_BINARY`.
    pub command: &'static str,
    /// Earlier steps that must have passed.
    pub needs: &'static [&'static str],
    /// The starts of the paths of all files that a check reads. `cargo x check` runs it when one has changed, and `cargo x ci` does not
    /// repeat it until then. A step without any is a suite, is quick, or finds out by itself what it must repeat.
    pub paths: &'static [&'static str],
    pub kind: Kind,
    pub timeout_seconds: u64,
}

/// How a step shares the machine, and which part of its CPU time counts as the project's own.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Kind {
    /// Its time does not count.
    Install,
    /// Only the time of the project's crates counts. With a high niceness, it gets the CPU that suites leave.
    Compile { niceness: u8 },
    /// It has no time limits of its own, so it runs beside anything.
    Check,
    /// It has time limits, so it waits for some of the [`SUITE_SLOTS`].
    Suite { slots: usize },
}

/// A step with further arguments, which narrow it to a part.
#[derive(Clone, Debug, PartialEq)]
pub struct Task {
    pub step: Step,
    pub args: Vec<String>,
}

impl Step {
    /// Whether it runs only for the steps that need it.
    pub fn is_preparation(&self) -> bool {
        self.kind == Kind::Install || STEPS.iter().any(|step| step.needs.contains(&self.name))
    }

    /// The step `tests` with the servers and clients that its suites need.
    pub fn with_other_programs(self) -> Self {
        let needs = &["test-programs", "install-servers", "install-clients", "install-kafka", "install-web"];
        Self { command: ".ci/tests", needs, ..self }
    }
}

impl Task {
    /// The command and the files on which its result depends, or `None` if it has no record.
    pub fn subject(&self, inputs: &Inputs) -> Option<String> {
        let files = match suites::find(self.step.name) {
            // A suite runs the program, which any crate can change.
            Some(suite) => inputs.list(|file| suite.has_path(file) || !inputs::is_documentation(file)),
            None if self.step.paths.is_empty() => return None,
            None => inputs.list(|file| inputs::starts_with_any(file, self.step.paths)),
        };
        Some(format!("{} {:?}\n{files}", self.step.command, self.args))
    }
}

/// The step that runs the README's test command, with the slow tests.
pub const TESTS: &str = "tests";

/// A suite takes one slot if it mostly waits, and all if it keeps two cores busy.
pub const SUITE_SLOTS: usize = 2;

const MINUTE: u64 = 60;
const INSTALL: Step =
    Step { name: "", command: "", needs: &[], paths: &[], kind: Kind::Install, timeout_seconds: 30 * MINUTE };
pub const CHECK: Step = Step { kind: Kind::Check, timeout_seconds: 20 * MINUTE, ..INSTALL };
const WEB_CHECK: Step = Step { needs: &["install-web"], paths: &["ui/", ".ci/web", ".ci/tools.sh"], ..CHECK };
const SUITE: Step = Step { kind: Kind::Suite { slots: 1 }, ..CHECK };
const BUSY_SUITE: Step =
    Step { kind: Kind::Suite { slots: SUITE_SLOTS }, timeout_seconds: 30 * MINUTE, ..CHECK };
/// A compiler in the background may get little CPU until the last suite has ended, so it has the time of a whole run.
const BACKGROUND: Step =
    Step { kind: Kind::Compile { niceness: 19 }, timeout_seconds: 89 * MINUTE, ..INSTALL };

/// Steps start in this order, as soon as their needs have passed and their slots are free.
pub const STEPS: &[Step] = &[
    Step {
        name: "program",
        command: ".ci/program $PROGRAM",
        kind: Kind::Compile { niceness: 0 },
        ..BACKGROUND
    },
    Step { name: "install-servers", command: ".ci/servers install", ..INSTALL },
    Step { name: "install-clients", command: ".ci/clients", ..INSTALL },
    Step { name: "install-web", command: ".ci/web install", ..INSTALL },
    Step { name: "install-deploy", command: ".ci/deploy install", ..INSTALL },
    Step { name: "install-collectors", command: ".ci/collectors install", ..INSTALL },
    Step { name: "install-kafka", command: ".ci/kafka install", needs: &["install-servers"], ..INSTALL },
    Step {
        name: "install-keycloak",
        command: ".ci/keycloak install",
        needs: &["install-servers"],
        ..INSTALL
    },
    Step { name: "install-lints", command: ".ci/lints install", ..INSTALL },
    Step { name: "format", command: "cargo fmt --all --check", ..CHECK },
    Step { name: "tidy", command: "cargo x tidy", ..CHECK },
    Step { name: "licences", command: ".ci/deny licenses bans sources", ..CHECK },
    Step { name: "web-lints", command: ".ci/web lints", ..WEB_CHECK },
    Step { name: "web-types", command: ".ci/web types", ..WEB_CHECK },
    Step {
        name: "web-unit",
        command: ".ci/web unit",
        // One test renders the manual.
        paths: &[
            "ui/",
            ".ci/web",
            ".ci/tools.sh",
            "docs/README.md",
            "docs/guide/",
            "docs/images/",
            "docs/reference/",
        ],
        ..WEB_CHECK
    },
    Step {
        name: "web-built",
        command: ".ci/web built",
        paths: &["ui/", ".ci/web", ".ci/tools.sh", "crates/serve/api/src/web/"],
        ..WEB_CHECK
    },
    Step {
        name: "script-lints",
        command: ".ci/deploy lints",
        needs: &["install-deploy"],
        paths: &[
            ".ci/",
            ".github/",
            "deploy/",
            "tests/alert_histories/",
            "tests/clients/",
            "tests/gcs/",
            "tests/grafana/",
            "tests/guides/",
            "tests/harness/",
            "tests/keycloak/",
            "tests/loki/",
            "tests/programs/",
            "tests/shop/",
            "tests/tempo/",
        ],
        ..CHECK
    },
    Step {
        name: "collector-lints",
        command: ".ci/collectors lints",
        needs: &["install-collectors"],
        paths: &["tests/collectors/", "tests/harness/", ".ci/collectors"],
        ..CHECK
    },
    // The tests wait for it, so it goes before the lints.
    Step {
        name: "test-programs",
        command: "cargo test --workspace --no-run",
        needs: &["program"],
        kind: Kind::Compile { niceness: 12 },
        ..BACKGROUND
    },
    Step { name: "lints", command: ".ci/lints", needs: &["install-lints"], ..BACKGROUND },
    Step { name: "scenes", command: ".ci/web scenes", needs: &["program", "install-web"], ..BUSY_SUITE },
    Step { name: "guides", command: ".ci/guides", needs: &["program", "install-servers"], ..SUITE },
    Step {
        name: "deploy",
        command: ".ci/deploy tests",
        needs: &["program", "install-servers", "install-deploy"],
        ..SUITE
    },
    Step {
        name: "pods",
        command: ".ci/deploy pods",
        needs: &["program", "install-servers", "install-deploy"],
        ..SUITE
    },
    Step {
        name: "kafka-trial",
        command: ".ci/kafka trial $PROGRAM",
        needs: &["program", "install-kafka"],
        timeout_seconds: 10 * MINUTE,
        ..SUITE
    },
    Step {
        name: "keycloak",
        command: ".ci/keycloak",
        needs: &["program", "install-keycloak"],
        timeout_seconds: 10 * MINUTE,
        ..SUITE
    },
    Step {
        name: "collectors",
        command: ".ci/collectors",
        needs: &["program", "install-servers", "install-collectors"],
        ..SUITE
    },
    // With `cargo test`, tests share a process. This sample has test clocks beside each other, and suites that take turns.
    Step {
        name: "one-process",
        command: "cargo test --test process -- passing_time::a_clock passing_time::retention alerts::one_rule \
                  crash::logs::kills security::",
        needs: &["test-programs"],
        ..SUITE
    },
    Step {
        name: "simulation",
        command: "$TARGET/debug/simulation --ci --keep-going --trefoil $PROGRAM",
        needs: &["program", "test-programs"],
        ..BUSY_SUITE
    },
    Step {
        name: TESTS,
        command: "cargo x test --slow",
        needs: &["test-programs"],
        timeout_seconds: 60 * MINUTE,
        ..BUSY_SUITE
    },
];

/// The step with this name.
pub fn find(name: &str) -> Result<&'static Step, String> {
    STEPS.iter().find(|step| step.name == name).ok_or_else(|| {
        let names: Vec<&str> = STEPS.iter().map(|step| step.name).collect();
        format!("there is no step `{name}`; choose among {}", names.join(", "))
    })
}

/// Adds the steps that `tasks` need, and puts all in the order of the table.
pub fn with_needs(mut tasks: Vec<Task>) -> Result<Vec<Task>, String> {
    let mut next = 0;
    while let Some(task) = tasks.get(next) {
        for need in task.step.needs {
            if !tasks.iter().any(|task| task.step.name == *need) {
                tasks.push(Task { step: *find(need)?, args: Vec::new() });
            }
        }
        next += 1;
    }
    tasks.sort_by_key(|task| STEPS.iter().position(|step| step.name == task.step.name));
    tasks.dedup();
    Ok(tasks)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_step_can_start_after_earlier_ones() {
        for (index, step) in STEPS.iter().enumerate() {
            let is_earlier = |name: &str| STEPS[..index].iter().any(|earlier| earlier.name == name);
            assert!(!is_earlier(step.name), "{} occurs twice", step.name);
            assert!(step.needs.iter().all(|need| is_earlier(need)), "{} needs no earlier step", step.name);
            assert!(!matches!(step.kind, Kind::Suite { slots } if slots > SUITE_SLOTS), "{}", step.name);
        }
    }

    #[test]
    fn every_path_of_the_table_exists() {
        for path in STEPS.iter().flat_map(|step| step.paths) {
            assert!(crate::source::root().join(path).exists(), "{path}");
        }
    }

    #[test]
    fn a_step_brings_the_needs_of_its_needs() {
        let task = Task { step: *find("kafka-trial").unwrap(), args: Vec::new() };
        let tasks = with_needs(vec![task.clone(), task]).unwrap();
        let names: Vec<&str> = tasks.iter().map(|task| task.step.name).collect();
        assert_eq!(names, ["program", "install-servers", "install-kafka", "kafka-trial"]);
    }
}
