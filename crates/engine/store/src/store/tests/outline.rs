//! A store that starts from an outline of its catalogue finds all rows, and removes none.

use super::*;
use crate::block::BlockMeta;
use crate::catalogue::{Change, OUTLINE_ENTRIES};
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

#[tokio::test(flavor = "multi_thread")]
async fn older_blocks_are_reported_as_missing_while_the_bucket_is_away() {
    let setup = TestSetup::new();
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
