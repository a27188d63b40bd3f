//! Pushing a label filter down to the store does not change the answer, whether the label belongs to the
//! stream, to the metadata, to both or to neither.

use base::Pool;
use limits::Limits;
use model::memory_store::MemoryStore;
use model::{Append as _, BatchBuilder, Direction, Labels, QueryResult, RowRef, Signal, Tenant};
use proptest::prelude::*;
use query::logql::run::{LogEngine, RangeQuery};
use std::sync::Arc;

const MS_NS: i64 = 1_000_000;

fn request(query: String, tenants: &[Tenant]) -> RangeQuery {
    RangeQuery {
        tenants: tenants.to_vec(),
        query,
        start_ns: 0,
        end_ns: 100 * MS_NS,
        step_ns: 10 * MS_NS,
        interval_ns: 0,
        limit: 7,
        direction: Direction::Backward,
        categorize: true,
        align: true,
        cursor: None,
        partial: None,
        now_ns: 0,
    }
}

/// Labels `a`, `b`, `c` with values `1` and `2`, some missing.
fn labels() -> impl Strategy<Value = Labels> {
    prop::array::uniform3(0u8..4).prop_map(|values| {
        let pairs = ["a", "b", "c"].into_iter().zip(values).filter(|(_, value)| *value < 3);
        let pairs: Vec<(&str, &str)> =
            pairs.map(|(name, value)| (name, ["", "1", "2"][value as usize])).collect();
        Labels::from_pairs(pairs)
    })
}

fn filter() -> impl Strategy<Value = String> {
    let one = ("[abc]", prop_oneof!["=", "!=", "=~", "!~"], "[12]?")
        .prop_map(|(name, op, value)| format!("{name}{op}`{value}`"));
    prop::collection::vec((one, prop_oneof![" | ", " and "]), 1..5).prop_map(|filters| {
        let mut text = String::new();
        for (at, (filter, between)) in filters.iter().enumerate() {
            text += if at == 0 { "" } else { between };
            text += filter;
        }
        text
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, failure_persistence: None, ..ProptestConfig::default() })]
    #[test]
    fn pushdown_does_not_change_the_answer(
        streams in prop::collection::vec((labels(), prop::collection::vec((0i64..30, labels()), 1..6)), 1..5),
        filter in filter(), seed: u64, several: bool,
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        runtime.block_on(async {
            let tenants = [Tenant::single(), Tenant::new("other").unwrap()];
            let store = MemoryStore::new();
            for (at, (labels, rows)) in streams.iter().enumerate() {
                let mut all: Vec<(&str, &str)> = labels.iter().filter(|pair| !pair.1.is_empty()).collect();
                all.push(("app", "x"));
                let mut batch = BatchBuilder::new(tenants[at % 2].clone(), Signal::Line, 0);
                batch.add_rows(Labels::from_pairs(all).as_ref(), rows.iter().map(|(ts_ns, metadata)| RowRef {
                    ts_ns: *ts_ns * MS_NS,
                    body: b"line",
                    metadata: metadata.as_ref(),
                }));
                store.append(batch.build()).await.unwrap();
            }
            let tenants = if several { &tenants[..] } else { &tenants[..1] };
            let engine = LogEngine::new(Arc::new(store.shuffled(seed)), Pool::new(1).unwrap());
            let answer = async |query: String| -> QueryResult {
                engine.range(request(query, tenants), &Limits::default()).await.unwrap().answer
            };
            // A label filter after `drop` is not pushed down.
            let pushed = format!("| {filter}");
            let not_pushed = format!("| drop nothing | {filter}");
            for around in [("", ""), ("count_over_time(", "[20ms])"), ("sum by (a, b) (bytes_over_time(", "[20ms]))")] {
                let query = |stages: &str| format!(r#"{}{{app="x"}} {stages}{}"#, around.0, around.1);
                assert_eq!(answer(query(&pushed)).await, answer(query(&not_pushed)).await, "{}", query(&pushed));
            }
        });
    }
}

#[test]
fn the_search_for_the_value_of_a_field_does_not_change_the_answer() {
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    runtime.block_on(async {
        let lines = [
            r#"{"id":"ab1234"}"#,
            r#"{"id":"\u0061b1234"}"#,
            r#"id="a\u00621234""#,
            "id=ab1234",
            "id=ab12345",
            "other=ab1234",
            "no",
        ];
        let sets = [vec![], vec![("id", "ab1234")], vec![("id", "x")]];
        let store = MemoryStore::new();
        for labels in &sets {
            let metadata = sets.clone().map(Labels::from_pairs);
            let rows =
                metadata.iter().flat_map(|metadata| lines.map(|line| (metadata.as_ref(), line.as_bytes())));
            let rows =
                (1..).zip(rows).map(|(ms, (metadata, body))| RowRef { ts_ns: ms * MS_NS, body, metadata });
            let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
            batch.add_rows(Labels::from_pairs(labels.iter().copied().chain([("app", "x")])).as_ref(), rows);
            store.append(batch.build()).await.unwrap();
        }
        let engine = LogEngine::new(Arc::new(store), Pool::new(1).unwrap());
        let answer = async |query: String| {
            let request = RangeQuery { limit: 100, ..request(query, &[Tenant::single()]) };
            engine.range(request, &Limits::default()).await.unwrap().answer
        };
        for parser in ["json", "logfmt", "json id", r#"logfmt id="other""#] {
            for (before, after) in [("", ""), ("sum(count_over_time(", r#"| __error__="" [20ms]))"#)] {
                // A filter after `drop` is left to the engine.
                let query =
                    |between| format!(r#"{before}{{app="x"}} | {parser} {between} | id="ab1234" {after}"#);
                let found = answer(query("")).await;
                assert_eq!(found, answer(query("| drop nothing")).await, "{}", query(""));
                assert!(!matches!(&found, QueryResult::Streams(streams) if streams.is_empty()));
            }
        }
    });
}
