//! Runs the scripts in `tests/scripts/promql/eval`, which load samples and compare the results of queries. Their format
//! is that of promqltest, the test framework of Prometheus (`tests/scripts/promql/README.md`).
//!
//! Every query is evaluated again with the same samples in other runs and another order, and in parts as a heavy one. An instant
//! query is also evaluated as the middle step of a range query. The results must be equal.
//!
//! Prometheus' own scripts are run in the same way from the folder that `TREFOIL_PROMQLTEST` names.

mod compare;
mod script;

use base::{Error, Pool};
use limits::Limits;
use model::memory_store::MemoryStore;
use model::{Append as _, Tenant};
use query::promql::query::{LOOKBACK_NS, MetricQuery};
use query::promql::run::{MetricAnswer, MetricEngine, MetricOutcome};
use query::shared::eval::window::Steps;
use script::{Command, Eval};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use testkit::{Corpus, Exception};

const MINUTE_NS: i64 = 60_000_000_000;

/// Queries in the scripts of Prometheus 3.14.0 whose results differ, by file and line.
const EXCEPTIONS: &[Exception] = &[
    Exception {
        reason: "samples have no start time; a counter that began within the request has a sample of 0 there instead",
        cases: &[
            "start_timestamps.test:8",
            "start_timestamps.test:13",
            "start_timestamps.test:18",
            "start_timestamps.test:24",
            "start_timestamps.test:42",
            "start_timestamps.test:66",
            "start_timestamps.test:74",
            "start_timestamps.test:82",
            "start_timestamps.test:144",
            "start_timestamps.test:169",
            "start_timestamps.test:189",
            "start_timestamps.test:207",
            "start_timestamps.test:210",
            "start_timestamps.test:213",
            "start_timestamps.test:217",
            "start_timestamps.test:234",
            "start_timestamps.test:240",
            "start_timestamps.test:246",
            "start_timestamps.test:259",
            "start_timestamps.test:276",
            "start_timestamps.test:284",
            "start_timestamps.test:289",
        ],
    },
    Exception {
        reason: "the function start_timestamp is not supported",
        cases: &["start_timestamps.test:305", "start_timestamps.test:310"],
    },
];

/// Number of random partitions of the samples with which each query is evaluated.
const SCATTER_SEEDS: u64 = 3;

fn scripts(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).expect("the folder of scripts");
    let paths = entries.map(|entry| entry.expect("an entry").path());
    let mut scripts: Vec<PathBuf> =
        paths.filter(|path| path.extension().is_some_and(|extension| extension == "test")).collect();
    scripts.sort();
    scripts
}

struct Runner {
    runtime: tokio::runtime::Runtime,
    pool: Pool,
    store: MemoryStore,
}

impl Runner {
    fn new() -> Self {
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
        Self { runtime, pool: Pool::new(2).expect("threads"), store: MemoryStore::new() }
    }

    fn evaluate(
        &self,
        store: MemoryStore,
        query: &str,
        steps: Steps,
        instant: bool,
    ) -> Result<MetricOutcome, Error> {
        self.evaluate_with(&MetricEngine::new(Arc::new(store), self.pool.clone()), query, steps, instant)
    }

    fn evaluate_with(
        &self,
        engine: &MetricEngine,
        query: &str,
        steps: Steps,
        instant: bool,
    ) -> Result<MetricOutcome, Error> {
        let query = MetricQuery {
            tenants: vec![Tenant::single()],
            text: query.to_owned(),
            expr: query::promql::parse(query)?,
            steps,
            instant,
            lookback_ns: LOOKBACK_NS,
        };
        self.runtime.block_on(engine.metrics(query, &Limits::default()))
    }

    /// Evaluates a query and compares the result with the expected one.
    fn check(&self, eval: &Eval) -> Result<(), String> {
        let outcome = self.evaluate(self.store.clone(), &eval.query, eval.steps, eval.instant);
        compare::check(eval, &outcome)?;
        let Ok(outcome) = outcome else { return Ok(()) };
        for seed in 0..SCATTER_SEEDS {
            let scattered = self.evaluate(self.store.shuffled(seed), &eval.query, eval.steps, eval.instant);
            let scattered =
                scattered.map_err(|error| format!("fails with scattered samples (seed {seed}): {error}"))?;
            if !compare::is_same_answer(&outcome.answer, &scattered.answer)
                || outcome.annotations != scattered.annotations
            {
                return Err(format!("differs with scattered samples (seed {seed})"));
            }
        }
        self.check_parts(eval, &outcome)?;
        self.check_range(eval, &outcome)
    }

    /// Compares the result with those for which each part has one series, or a few.
    fn check_parts(&self, eval: &Eval, whole: &MetricOutcome) -> Result<(), String> {
        for part_points in [1, 250] {
            let engine = MetricEngine::new(Arc::new(self.store.clone()), self.pool.clone());
            let parts = self.evaluate_with(
                &engine.with_part_points(part_points),
                &eval.query,
                eval.steps,
                eval.instant,
            );
            compare::check(eval, &parts).map_err(|error| format!("in parts of {part_points}: {error}"))?;
            if parts
                .is_ok_and(|parts| parts.samples != whole.samples || parts.annotations != whole.annotations)
            {
                return Err(format!("has other counts or annotations in parts of {part_points}"));
            }
        }
        Ok(())
    }

    /// Compares the result of an instant query with the middle step of a range query.
    fn check_range(&self, eval: &Eval, instant: &MetricOutcome) -> Result<(), String> {
        let MetricAnswer::Vector(series) = &instant.answer else { return Ok(()) };
        if eval.ordered || eval.depends_on_range() {
            return Ok(());
        }
        let at_ns = eval.steps.start_ns;
        let steps = Steps { start_ns: at_ns - MINUTE_NS, end_ns: at_ns + MINUTE_NS, step_ns: MINUTE_NS };
        let range = self.evaluate(self.store.clone(), &eval.query, steps, false);
        let range = range.map_err(|error| format!("fails as a range query: {error}"))?;
        let MetricAnswer::Matrix(matrix) = range.answer else {
            return Err("the range query does not return a matrix".to_owned());
        };
        let middle = matrix.into_iter().map(|mut series| {
            series.points.retain(|point| point.0 == at_ns);
            series
        });
        let middle = MetricAnswer::Vector(middle.filter(|series| !series.points.is_empty()).collect());
        if compare::is_same_answer(&MetricAnswer::Vector(series.clone()), &middle) {
            Ok(())
        } else {
            Err(format!("as a step of a range query: {}", compare::answer_text(&middle)))
        }
    }

    /// Runs a script. Returns the number of queries and the failures, each with its file and line.
    fn run(&mut self, path: &Path) -> (usize, Vec<(String, String)>) {
        let text = std::fs::read_to_string(path).expect("a readable script");
        let name = path.file_name().unwrap_or_default().display().to_string();
        let mut query_count = 0;
        let mut failures = Vec::new();
        self.store = MemoryStore::new();
        for command in script::parse(&text) {
            match command {
                Ok(Command::Clear) => self.store = MemoryStore::new(),
                Ok(Command::Load(batch)) => {
                    self.runtime.block_on(self.store.append(batch)).expect("the store accepts the samples");
                }
                Ok(Command::Eval(eval)) => {
                    query_count += 1;
                    if let Err(error) = self.check(&eval) {
                        failures
                            .push((format!("{name}:{}", eval.line), format!("{}\n    {error}", eval.query)));
                    }
                }
                Err(error) => {
                    query_count += 1;
                    failures.push((name.clone(), error));
                }
            }
        }
        (query_count, failures)
    }
}

#[test]
fn queries_return_the_results_in_the_scripts() {
    let paths = scripts(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/scripts/promql/eval"));
    assert!(!paths.is_empty(), "no scripts");
    let mut runner = Runner::new();
    let failures: Vec<_> = paths.iter().flat_map(|path| runner.run(path).1).collect();
    testkit::assert_only_exceptions_differ(&failures, &[]);
}

#[test]
#[ignore = "needs Prometheus' test scripts"]
fn scripts_of_prometheus() {
    let mut runner = Runner::new();
    let mut differences = Vec::new();
    for path in Corpus::PrometheusScripts.files("test").unwrap() {
        let (query_count, failures) = runner.run(&path);
        let name = path.file_name().unwrap_or_default().display();
        println!("{name}: {} of {query_count} pass", query_count - failures.len());
        differences.extend(failures);
    }
    testkit::assert_only_exceptions_differ(&differences, EXCEPTIONS);
}
