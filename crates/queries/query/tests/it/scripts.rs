//! Runs the scripts in `tests/scripts/logql/eval`, which load lines, run queries and state the answers. Each
//! query also runs on the same lines in other runs and in another order, which must not change the answer.
//!
//! `tests/scripts/logql/README.md` describes the scripts. With `BLESS=1` the test writes the current answers
//! into them.

mod render;
mod script;

use base::Pool;
use limits::Limits;
use model::Append;
use model::memory_store::MemoryStore;
use query::logql::run::LogEngine;
use script::{Block, Request};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Number of random placements of the lines for each query.
const PLACEMENTS: u64 = 6;

fn scripts() -> Vec<PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/scripts/logql/eval");
    let mut scripts: Vec<PathBuf> = std::fs::read_dir(folder)
        .expect("the folder of scripts")
        .map(|entry| entry.expect("an entry").path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "test"))
        .collect();
    scripts.sort();
    scripts
}

/// Answer to `request` over `store`, as scripts write it.
fn answer(
    runtime: &tokio::runtime::Runtime,
    pool: &Pool,
    store: MemoryStore,
    request: &Request,
    limits: &Limits,
) -> String {
    let engine = LogEngine::new(Arc::new(store), pool.clone());
    let outcome = match request {
        Request::Range(query) => runtime.block_on(engine.range(query.clone(), limits)),
        Request::Instant(query) => runtime.block_on(engine.instant(query.clone(), limits)),
    };
    match outcome {
        Ok(outcome) => render::answer(&outcome.answer),
        Err(error) => render::error(&error),
    }
}

fn run(path: &Path) -> Vec<String> {
    let text = std::fs::read_to_string(path).expect("a readable script");
    let blocks = script::parse(&text).unwrap_or_else(|wrong| panic!("{}: {wrong}", path.display()));
    let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
    let pool = Pool::new(2).expect("threads");
    let mut store = MemoryStore::new();
    let mut limits = Limits::default();
    let mut failures = Vec::new();
    let mut blessed = String::new();
    for block in &blocks {
        match block {
            Block::Text(text) => blessed.push_str(text),
            Block::Clear(text) => {
                (store, limits) = (MemoryStore::new(), Limits::default());
                blessed.push_str(text);
            }
            Block::Limits(text, map) => {
                limits = config::with_overrides(&limits, map.clone()).expect("known limits");
                blessed.push_str(text);
            }
            Block::Load(text, batches) => {
                for batch in batches {
                    runtime.block_on(store.append(batch.clone())).expect("the store takes all");
                }
                blessed.push_str(text);
            }
            Block::Query { text, line, request, expected } => {
                let actual = answer(&runtime, &pool, store.clone(), request, &limits);
                if actual != *expected {
                    failures.push(format!(
                        "{}:{line}: expected\n{expected}actual\n{actual}",
                        path.file_name().unwrap_or_default().display()
                    ));
                }
                for seed in 0..PLACEMENTS {
                    let again = answer(&runtime, &pool, store.shuffled(seed), request, &limits);
                    assert_eq!(
                        actual,
                        again,
                        "{}:{line}: placement {seed} changes the answer",
                        path.display()
                    );
                }
                blessed.push_str(text);
                blessed.push_str(&actual);
            }
        }
    }
    if std::env::var_os("BLESS").is_some() {
        std::fs::write(path, blessed).expect("a writable script");
    }
    failures
}

#[test]
fn queries_have_the_answers_in_the_scripts() {
    let paths = scripts();
    assert!(!paths.is_empty(), "no scripts");
    let failures: Vec<String> = paths.iter().flat_map(|path| run(path)).collect();
    assert!(failures.is_empty(), "{} of the answers differ\n\n{}", failures.len(), failures.join("\n"));
}
