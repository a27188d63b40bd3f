//! Runs Loki's own test scripts (`pkg/logql/internal/logqltest/testdata`) from the folder that `TREFOIL_LOGQLTEST` names, and
//! prints the number of passed queries for each file.

mod compare;
mod script;

use base::{Error, Pool};
use limits::Limits;
use model::memory_store::MemoryStore;
use model::{Append as _, Direction, QueryResult, Tenant};
use query::logql::run::{InstantQuery, LogEngine, RangeQuery};
use script::{Command, EPOCH_NS, Eval, Times};
use std::path::Path;
use std::sync::Arc;
use testkit::{Corpus, Exception};

/// Queries whose answers differ on purpose. `docs/reference/differences-from-loki.md` explains them.
const EXCEPTIONS: &[Exception] = &[
    Exception {
        reason: "metadata without a value is no label",
        cases: &[
            r#"count_over_time({app="m"} | name="" [1m])"#,
            r#"count_over_time({app="m"} | name=~".*" [1m])"#,
        ],
    },
    Exception {
        reason: "the details of an error can be filtered",
        cases: &[r#"count_over_time({app="a"} | logfmt | __error_details__="" | took > 1s [1m])"#],
    },
];

/// Evaluates a query over `store`.
fn answer(
    runtime: &tokio::runtime::Runtime,
    pool: &Pool,
    store: MemoryStore,
    eval: &Eval,
) -> Result<QueryResult, Error> {
    let engine = LogEngine::new(Arc::new(store), pool.clone());
    let tenants = vec![Tenant::single()];
    let query = eval.query.clone();
    let limits = Limits::default();
    let now_ns = EPOCH_NS + base::unit::DAY_NS;
    let outcome = match eval.times {
        Times::Instant(time_ns) => {
            let query = InstantQuery { tenants, query, time_ns, partial: None, now_ns };
            runtime.block_on(engine.instant(query, &limits))
        }
        Times::Range(steps) => {
            let query = RangeQuery {
                tenants,
                query,
                start_ns: steps.start_ns,
                end_ns: steps.end_ns,
                step_ns: steps.step_ns,
                interval_ns: 0,
                limit: 1000,
                direction: Direction::Forward,
                categorize: false,
                align: false,
                cursor: None,
                partial: None,
                now_ns,
            };
            runtime.block_on(engine.range(query, &limits))
        }
    };
    outcome.map(|outcome| outcome.answer)
}

/// Runs a script. Returns the number of queries and the failures, each with its query.
fn run(path: &Path) -> (usize, Vec<(String, String)>) {
    let text = std::fs::read_to_string(path).expect("a readable script");
    let name = path.file_name().unwrap_or_default().display().to_string();
    let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
    let pool = Pool::new(2).expect("threads");
    let mut store = MemoryStore::new();
    let mut query_count = 0;
    let mut failures = Vec::new();
    for (line, command) in script::parse(&text) {
        match command {
            Ok(Command::Clear) => store = MemoryStore::new(),
            Ok(Command::Load(batch)) => {
                runtime.block_on(store.append(batch)).expect("the store accepts the lines");
            }
            Ok(Command::Eval(eval)) => {
                query_count += 1;
                if let Err(error) = compare::check(&eval, answer(&runtime, &pool, store.clone(), &eval)) {
                    failures.push((eval.query.clone(), format!("{name}:{line}\n    {error}")));
                }
            }
            Err(error) => {
                query_count += 1;
                failures.push((format!("{name}:{line}"), error));
            }
        }
    }
    (query_count, failures)
}

#[test]
#[ignore = "needs Loki's test scripts"]
fn scripts_of_loki() {
    let mut differences = Vec::new();
    for path in Corpus::LokiScripts.files("logqltest").unwrap() {
        let (query_count, failures) = run(&path);
        let name = path.file_name().unwrap_or_default().display();
        println!("{name}: {} of {query_count} pass", query_count - failures.len());
        differences.extend(failures);
    }
    testkit::assert_only_exceptions_differ(&differences, EXCEPTIONS);
}
