//! A store that starts from an outline of its catalogue finds all rows, and removes none.

use super::*;
use crate::block::BlockMeta;
use crate::catalogue::{Catalogue, Change, OUTLINE_ENTRIES, PartPolicy};
use base::unit::HOUR_NS;

/// Opens a store with one row, which is older than thousands of blocks of another tenant.
async fn started_from_outline(setup: &TestSetup) -> Store {
    let store = setup.open().await;
    let catalogue = &store.engine.catalogue;
    if catalogue.state().sequence < OUTLINE_ENTRIES {
        push(&store, "a", &[(NOW_NS - HOUR_NS, "old")]).await;
        store.flush(None).await.unwrap();
        let real = catalogue.state().all_blocks().next().cloned().unwrap();
        let other = |at: i64| BlockMeta {
            name: format!("other/logs/day/{at}.block"),
            tenant: Tenant::new("other").unwrap(),
            max_ns: NOW_NS + at,
            raw_bytes: 1 << 30,
            ..(*real).clone()
        };
        catalogue
            .commit(&Change { added: (0..5000).map(other).collect(), ..Change::default() })
            .await
            .unwrap();
        while catalogue.state().sequence < OUTLINE_ENTRIES {
            catalogue.commit(&Change::default()).await.unwrap();
        }
        kill(store).await;
        return Box::pin(started_from_outline(setup)).await;
    }
    assert!(!catalogue.state().is_complete());
    store
}

#[tokio::test(flavor = "multi_thread")]
async fn each_question_and_each_operation_sees_the_older_blocks() {
    let setup = TestSetup::new();
    for case in 0..6 {
        let store = started_from_outline(&setup).await;
        let Selection { tenant, signal, range, matchers, budget, .. } = selection(Direction::Forward);
        let query = StreamQuery {
            tenant,
            signal,
            range,
            matchers,
            completeness: model::Completeness::REQUIRED,
            budget,
            arrived_within_ns: None,
            keeps_runs: false,
        };
        match case {
            0 => assert_eq!(rows_of(&runs(&store, selection(Direction::Forward)).await).len(), 1),
            1 => assert_eq!(store.streams(query).await.unwrap().len(), 1),
            2 => assert_eq!(
                store.label_values(StreamQuery { matchers: Vec::new(), ..query }, "app").await.unwrap(),
                ["a"]
            ),
            3 => assert_eq!(store.estimate(selection(Direction::Forward)).await.unwrap().streams, 1),
            4 => assert_eq!(store.retain(NOW_NS).await.unwrap().removed, 0),
            _ => Store::clean_caches(&[&store]).await.unwrap(),
        }
        assert_eq!(store.engine.catalogue.state().all_blocks().count(), 5001);
        kill(store).await;
    }
}

#[tokio::test]
async fn a_store_reads_all_parts_only_when_it_maintains_them() {
    use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
    let setup = TestSetup::new();
    kill(started_from_outline(&setup).await).await;
    let policy = PartPolicy { may_begin_parts: true, large_blocks: 0, ..PartPolicy::default() };
    let writer = Catalogue::new(setup.bucket.clone(), Signal::Line, "w".to_owned(), setup.clock.clone());
    let writer = writer.with_policy(policy);
    for _ in 0..OUTLINE_ENTRIES + 1 {
        writer.commit(&Change::default()).await.unwrap();
    }
    let maintains = Arc::new(AtomicBool::new(false));
    let shared = maintains.clone();
    let rank_for = Arc::new(move |_: &str| shared.load(Relaxed).then_some(crate::Rank::ALONE));
    let shared = setup.shared().with_division(crate::Division::new(rank_for));
    let store = Store::open(Signal::Line, shared).await.unwrap();
    store.started().await.unwrap();
    assert_eq!(texts(&store).await, ["old"]);
    Store::clean_caches(&[&store]).await.unwrap();
    tokio::time::pause();
    tokio::time::sleep(std::time::Duration::from_secs(25)).await;
    let catalogue = &store.engine.catalogue;
    assert!(!catalogue.state().is_complete());
    assert_eq!((store.tenants_with_blocks().len(), catalogue.block_count()), (2, 5001));
    maintains.store(true, Relaxed);
    for _ in 0..100 {
        tokio::time::sleep(setup.config.tuning.tick.duration()).await;
    }
    assert_eq!(blocks(&store), 5001);
}

#[tokio::test(flavor = "multi_thread")]
async fn older_blocks_are_reported_as_missing_while_the_bucket_is_away() {
    // With a limit on streams, the push would read the older blocks to find the active streams.
    let limits = Limits { max_global_streams_per_user: 0, ..Limits::default() }.fixed();
    let setup = TestSetup { limits, ..TestSetup::new() };
    let store = started_from_outline(&setup).await;
    push(&store, "a", &[(NOW_NS + 4000, "new")]).await;
    store.flush(None).await.unwrap();
    let bucket = &store.engine.bucket;
    bucket.set_connection(bucket::Connection::Refuses);
    while bucket.outage().is_none() {
        assert!(bucket.unless_away(bucket.get("any")).await.is_err());
    }
    let partial = model::PartialResponse::default();
    let all = Selection { completeness: partial.completeness(), ..selection(Direction::Forward) };
    let query = StreamQuery { matchers: Vec::new(), ..all.stream_query() };
    runs(&store, all).await;
    store.label_values(query, "app").await.unwrap();
    let reasons = partial.reasons();
    assert!(reasons.iter().any(|reason| reason.contains("the list of older blocks")), "{reasons:?}");
}
