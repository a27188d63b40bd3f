//! The table of steps that `cargo x ci` and `cargo x check` share.

/// A command that checks something, or prepares another step.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Step {
    pub name: &'static str,
    /// Words separated by spaces, run in the root of the project. `$TARGET` is cargo's target folder, and `$PROGRAM` the copy of the
    /// debug program, which steps that need `program` also find in `TREFOIL_BINARY`.
    pub command: &'static str,
    /// Earlier steps that must have passed.
    pub needs: &'static [&'static str],
    /// `cargo x check` runs the step when the path of a changed file begins with one of these.
    pub paths: &'static [&'static str],
    pub kind: Kind,
    pub timeout_seconds: u64,
}

/// How a step shares the machine, and which part of its CPU time counts for the budget.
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

/// A suite takes one slot if it mostly waits, and all if it keeps two cores busy.
pub const SUITE_SLOTS: usize = 2;

const MINUTE: u64 = 60;
const INSTALL: Step =
    Step { name: "", command: "", needs: &[], paths: &[], kind: Kind::Install, timeout_seconds: 30 * MINUTE };
const CHECK: Step = Step { kind: Kind::Check, timeout_seconds: 20 * MINUTE, ..INSTALL };
const WEB_CHECK: Step = Step { needs: &["install-web"], paths: &["ui/", ".ci/web"], ..CHECK };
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
    Step { name: "format", command: "cargo fmt --all --check", paths: RUST, ..CHECK },
    // `cargo x check` always runs it.
    Step { name: "tidy", command: "cargo x tidy", ..CHECK },
    Step { name: "web-lints", command: ".ci/web lints", ..WEB_CHECK },
    Step { name: "web-types", command: ".ci/web types", ..WEB_CHECK },
    Step { name: "web-unit", command: ".ci/web unit", ..WEB_CHECK },
    Step {
        name: "web-built",
        command: ".ci/web built",
        paths: &["ui/", ".ci/web", "crates/serve/api/src/web/files"],
        ..WEB_CHECK
    },
    Step {
        name: "script-lints",
        command: ".ci/deploy lints",
        needs: &["install-deploy"],
        paths: &[
            ".ci/deploy",
            ".github/",
            "deploy/",
            "tests/alert_histories/",
            "tests/clients/",
            "tests/grafana/",
            "tests/guides/",
            "tests/harness/",
            "tests/keycloak/",
            "tests/loki/",
            "tests/tempo/",
        ],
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
    // Cargo locks its target folder, so the lints have their own.
    Step {
        name: "lints",
        command: "cargo clippy --workspace --all-targets --features bench/programs,fuzz/targets --keep-going \
                  --target-dir $TARGET/lints -- -D warnings",
        paths: RUST,
        ..BACKGROUND
    },
    Step {
        name: "scenes",
        command: ".ci/web scenes",
        needs: &["program", "install-web"],
        paths: &["ui/", ".ci/web"],
        ..BUSY_SUITE
    },
    Step {
        name: "guides",
        command: ".ci/guides",
        needs: &["program", "install-servers"],
        paths: &["README.md", "docs/guide/", "tests/guides/", "deploy/packages/trefoil.yaml", ".ci/guides"],
        ..SUITE
    },
    Step {
        name: "deploy",
        command: ".ci/deploy tests",
        needs: &["program", "install-servers", "install-deploy"],
        paths: &["deploy/", "tests/harness/", "docs/guide/access/sign-in-kubernetes.md", ".ci/deploy"],
        ..SUITE
    },
    Step {
        name: "pods",
        command: ".ci/deploy pods",
        needs: &["program", "install-servers", "install-deploy"],
        paths: &["deploy/", "tests/harness/", ".ci/deploy"],
        ..SUITE
    },
    Step {
        name: "kafka-trial",
        command: ".ci/kafka trial $PROGRAM",
        needs: &["program", "install-kafka"],
        paths: &["crates/collect/kafka/", "tests/kafka/", ".ci/kafka"],
        timeout_seconds: 10 * MINUTE,
        ..SUITE
    },
    Step {
        name: "keycloak",
        command: ".ci/keycloak",
        needs: &["program", "install-keycloak"],
        paths: &[
            "crates/access/identity/",
            "crates/access/sessions/",
            "docs/guide/access/identity-providers.md",
            "tests/harness/",
            "tests/keycloak/",
            ".ci/keycloak",
        ],
        timeout_seconds: 10 * MINUTE,
        ..SUITE
    },
    Step {
        name: "collectors",
        command: ".ci/collectors",
        needs: &["program", "install-servers", "install-collectors"],
        paths: &[
            "crates/app/migrate/src/agent",
            "crates/collect/operators/",
            "crates/collect/processor/",
            "crates/collect/receivers/",
            "crates/collect/stages/",
            "docs/reference/collectors/",
            "tests/collectors/",
            ".ci/collectors",
        ],
        ..SUITE
    },
    // With `cargo test`, tests share a process. This sample has test clocks beside each other, and suites that take turns.
    Step {
        name: "one-process",
        command: "cargo test --test process -- passing_time::a_clock passing_time::retention alerts::one_rule \
                  crash::logs::kills security::",
        needs: &["test-programs"],
        paths: &["crates/trefoil/tests/it/harness", "crates/trefoil/tests/it/suite.rs"],
        ..SUITE
    },
    // These seeds have many kinds of faults for their cost. The first two are clusters.
    Step {
        name: "simulation",
        command: "$TARGET/debug/simulation --seeds 8,32,12,20,22,23,25,28,49 --keep-going --trefoil $PROGRAM",
        needs: &["program", "test-programs"],
        paths: &["testkit/simulation/"],
        ..BUSY_SUITE
    },
    // `cargo x check` finds the paths of these tests in the manifests and sources.
    Step {
        name: "tests",
        command: ".ci/tests",
        needs: &["test-programs", "install-servers", "install-clients", "install-kafka", "install-web"],
        timeout_seconds: 40 * MINUTE,
        ..BUSY_SUITE
    },
];

/// The settings of the workspace. `cargo x check` finds the folders of its members in the manifest.
const RUST: &[&str] = &[".cargo/", "Cargo.toml", "Cargo.lock", "clippy.toml", "rustfmt.toml"];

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
