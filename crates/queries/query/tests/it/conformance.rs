//! Compares the engine, over the in-memory store, with recorded answers of Loki.
//!
//! `TREFOIL_LOKI_ANSWERS` names the corpus, whose programs need Python with PyYAML. `PLACEMENT=7` distributes the data over
//! runs by that seed.

mod compare;

use base::{Clock, Pool};
use compare::{Verdict, compare};
use limits::Limits;
use model::memory_store::MemoryStore;
use model::{Append, BatchBuilder, Direction, Labels, RowRef, Signal, Tenant};
use query::logql::run::{InstantQuery, LogEngine, RangeQuery};
use serde_json::Value;
use std::path::Path;
use std::sync::Arc;
use testkit::{Corpus, Exception};

/// Calls whose answers differ, by their ids.
const EXCEPTIONS: &[Exception] = &[
    Exception {
        reason: "Loki loses a label that logfmt extracts under another name in a sum by that label",
        cases: &["c2689762505f"],
    },
    Exception { reason: "Loki fails on a label name that is not ASCII", cases: &["c78002de7f7b"] },
    Exception {
        reason: "the limit on series counts only the final result",
        cases: &["899c16a0bbd9", "0f7fb15a11fa"],
    },
    Exception {
        reason: "the HTTP API rejects a negative step before the engine does, with the words of Loki",
        cases: &["6aecf4012810"],
    },
    Exception { reason: "a range includes its start, even if it ends there too", cases: &["fe4c7f74a8b8"] },
    Exception { reason: "Loki loses the series of a sum that selects a tenant", cases: &["dfd7db667fa5"] },
];

/// Reads the rows and calls of the corpus with `conformance/dump.py`.
fn dump(folder: &Path) -> (Vec<Value>, Vec<Value>) {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it/conformance/dump.py");
    let output = testkit::python().arg(script).arg(folder).output().expect("Python starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let mut rows = Vec::new();
    let mut calls = Vec::new();
    for line in String::from_utf8_lossy(&output.stdout).lines() {
        let mut item: Value = serde_json::from_str(line).expect("a line of JSON");
        match item.get_mut("row").map(Value::take) {
            Some(row) => rows.push(row),
            None => calls.push(item["call"].take()),
        }
    }
    (rows, calls)
}

fn labels(object: &Value) -> Labels {
    let pairs = object.as_object().into_iter().flatten();
    Labels::from_pairs(pairs.map(|(name, value)| (name.as_str(), value.as_str().unwrap_or(""))))
}

fn load(runtime: &tokio::runtime::Runtime, rows: &[Value]) -> MemoryStore {
    let store = MemoryStore::new();
    for row in rows {
        let tenant = Tenant::new(row["tenant"].as_str().unwrap_or("")).expect("a tenant");
        let metadata = labels(&row["metadata"]);
        let line = RowRef {
            ts_ns: row["ts"].as_i64().expect("a time"),
            body: row["line"].as_str().unwrap_or("").as_bytes(),
            metadata: metadata.as_ref(),
        };
        let mut batch = BatchBuilder::new(tenant, Signal::Line, 0);
        batch.add_rows(labels(&row["labels"]).as_ref(), [line]);
        runtime.block_on(store.append(batch.build())).expect("the store takes all");
    }
    store
}

/// Limits of a tenant of the corpus.
fn limits_of(tenant: &str) -> Limits {
    let overrides = match tenant {
        "qlimits" => {
            r#"{"max_query_series": 3, "max_entries_limit_per_query": 50, "max_query_length": "12h",
                "max_query_range": "1h", "max_streams_matchers_per_query": 4}"#
        }
        _ => r#"{"max_query_length": "721h"}"#,
    };
    config::with_overrides(&Limits::default(), serde_json::from_str(overrides).expect("JSON"))
        .expect("known limits")
}

/// Time in whole nanoseconds. Other forms are tested with the HTTP API.
fn ns(call: &Value, name: &str) -> Option<i64> {
    call["params"][name].as_str()?.parse().ok().filter(|ns| *ns > 1_000_000_000_000_000)
}

fn period(call: &Value, name: &str) -> Option<i64> {
    let text = call["params"][name].as_str()?;
    let seconds = text.parse::<f64>().map(|seconds| (seconds * 1e9) as i64);
    seconds.ok().or_else(|| text.parse::<base::unit::Period>().ok().map(|period| period.ns()))
}

enum Request {
    Range(RangeQuery),
    Instant(InstantQuery),
}

/// Request for a call; `None` if its parameters have other forms.
fn request(call: &Value) -> Option<Request> {
    let tenants: Option<Vec<Tenant>> =
        call["tenant"].as_str()?.split('|').map(|tenant| Tenant::new(tenant).ok()).collect();
    let tenants = tenants?;
    let query = call["params"]["query"].as_str()?.to_owned();
    let now_ns = Clock::System.now_ns();
    if call["path"] == "query" {
        return Some(Request::Instant(InstantQuery {
            tenants,
            query,
            time_ns: ns(call, "time")?,
            partial: None,
            now_ns,
        }));
    }
    let start_ns = ns(call, "start")?;
    let end_ns = ns(call, "end")?;
    let param = |name: &str| call["params"][name].as_str().filter(|text| !text.is_empty());
    let default_step = ((end_ns - start_ns) / 1_000_000_000 / 250).max(1) * 1_000_000_000;
    let direction = match param("direction").unwrap_or("backward").to_ascii_lowercase().as_str() {
        "forward" => Direction::Forward,
        "backward" => Direction::Backward,
        _ => return None,
    };
    (end_ns >= start_ns).then_some(Request::Range(RangeQuery {
        tenants,
        query,
        start_ns,
        end_ns,
        step_ns: if param("step").is_some() { period(call, "step")? } else { default_step },
        interval_ns: if param("interval").is_some() { period(call, "interval")? } else { 0 },
        limit: param("limit").map_or(Some(100), |limit| limit.parse().ok())?,
        direction,
        categorize: call["categorize"].as_bool()?,
        align: true,
        cursor: None,
        partial: None,
        now_ns,
    }))
}

#[test]
#[ignore = "needs Loki's recorded answers"]
fn answers_equal_those_of_loki() {
    let (rows, calls) = dump(&Corpus::LokiAnswers.folder().unwrap());
    let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
    let store = load(&runtime, &rows);
    let store = match std::env::var("PLACEMENT").ok().and_then(|seed| seed.parse().ok()) {
        Some(seed) => store.shuffled(seed),
        None => store,
    };
    let engine = LogEngine::new(Arc::new(store), Pool::new(0).expect("threads"));
    let mut compared = 0;
    let mut differences = Vec::new();
    for call in &calls {
        let Some(request) = request(call) else { continue };
        let limits = limits_of(call["tenant"].as_str().unwrap_or(""));
        let outcome = match request {
            Request::Range(query) => runtime.block_on(engine.range(query, &limits)),
            Request::Instant(query) => runtime.block_on(engine.instant(query, &limits)),
        };
        compared += 1;
        if let Verdict::Different(how) = compare(call, &outcome) {
            let id = call["id"].as_str().expect("an id").to_owned();
            differences.push((id, format!("{} {}\n    {how}", call["cat"], call["params"])));
        }
    }
    println!("{} of {compared} answers differ", differences.len());
    assert!(compared > 2300, "only {compared} calls were compared");
    testkit::assert_only_exceptions_differ(&differences, EXCEPTIONS);
}
