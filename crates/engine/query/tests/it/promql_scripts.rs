//! Runs the scripts in `tests/scripts/promql/eval`, which load samples and compare the results of queries. Their format
//! is that of promqltest, the test framework of Prometheus (`tests/scripts/promql/README.md`).
//!
//! Every query is evaluated again with the same samples in other runs and another order. An instant query is also
//! evaluated as the middle step of a range query. The results must be equal.
//!
//! If `TREFOIL_PROMQLTEST` names a folder, its scripts are run too, and the number of passed queries is printed for
//! each file.

mod compare;
mod script;

use base::{Error, Pool};
use model::memory_store::MemoryStore;
use model::{Append as _, Limits, Tenant};
use query::promql::query::{LOOKBACK_NS, MetricQuery};
use query::promql::run::{MetricAnswer, MetricEngine, MetricOutcome};
use query::shared::eval::window::Steps;
use script::{Command, Eval};
use std::path::{Path, PathBuf};
use std::sync::Arc;

const MINUTE_NS: i64 = 60_000_000_000;

/// Scripts of Prometheus whose results may differ, with the reason.
const EXCEPTIONS: &[(&str, &str)] = &[(
    "start_timestamps.test",
    "samples have no start time; a counter that began within the request has a sample of 0 there instead",
)];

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
        let engine = MetricEngine::new(Arc::new(store), self.pool.clone());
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
        self.check_range(eval, &outcome)
    }

    /// Compares the result of an instant query with the middle step of a range query.
    fn check_range(&self, eval: &Eval, instant: &MetricOutcome) -> Result<(), String> {
        let MetricAnswer::Vector(series) = &instant.answer else { return Ok(()) };
        if eval.ordered || eval.depends_on_range() {
            return Ok(());
        }
        let at_ns = eval.steps.start_ns;
        let steps = Steps { start_ns: at_ns - MINUTE_NS, end_ns: at_ns + MINUTE_NS, step_ns: MINUTE_NS };
        let Ok(range) = self.evaluate(self.store.clone(), &eval.query, steps, false) else { return Ok(()) };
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

    /// Runs a script. Returns the number of queries and the failures.
    fn run(&mut self, path: &Path) -> (usize, Vec<String>) {
        let text = std::fs::read_to_string(path).expect("a readable script");
        let name = path.file_name().unwrap_or_default().display().to_string();
        let (mut query_count, mut failures) = (0, Vec::new());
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
                        failures.push(format!("{name}:{}: {}\n    {error}", eval.line, eval.query));
                    }
                }
                Err(error) => {
                    query_count += 1;
                    failures.push(format!("{name}:{error}"));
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
    let failures: Vec<String> = paths.iter().flat_map(|path| runner.run(path).1).collect();
    assert!(failures.is_empty(), "{} results differ\n{}", failures.len(), failures.join("\n"));
}

#[test]
#[ignore = "needs Prometheus' test scripts"]
fn scripts_of_prometheus() {
    let folder = std::env::var_os("TREFOIL_PROMQLTEST").expect("TREFOIL_PROMQLTEST is not set");
    let paths = scripts(Path::new(&folder));
    assert!(!paths.is_empty(), "no scripts in TREFOIL_PROMQLTEST");
    let (mut runner, mut unexpected) = (Runner::new(), Vec::new());
    for path in paths {
        let (query_count, failures) = runner.run(&path);
        let name = path.file_name().unwrap_or_default().display().to_string();
        println!("{name}: {} of {query_count} pass", query_count - failures.len());
        match EXCEPTIONS.iter().find(|(exception, _)| *exception == name) {
            Some((_, reason)) => println!("  {} may differ: {reason}", failures.len()),
            None => unexpected.extend(failures),
        }
    }
    assert!(unexpected.is_empty(), "{} results differ\n{}", unexpected.len(), unexpected.join("\n"));
}
