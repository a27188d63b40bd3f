//! Queries find the rows of all nodes, wherever they were written and while they are moved to blocks.

use super::cluster::{Cluster, batch, selection};
use base::ByteBudget;
use base::unit::HOUR_NS;
use cluster::gather::{COUNT, RECENT};
use cluster::memory_network::Fault;
use futures_util::{StreamExt as _, TryStreamExt as _};
use model::{
    Completeness, Direction, FollowEvent, Predicate, Projection, RecordFilter, Reduction, Run, Select as _,
    Selection, Signal, StreamQuery, Tenant, TimeGrid, TimeRange,
};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

#[tokio::test(flavor = "multi_thread")]
async fn rows_of_all_nodes_are_found_once() {
    let cluster = Cluster::start(3, 1).await;
    cluster.push_to(0, "a", &[(1, "one"), (4, "four")]).await;
    cluster.push_to(1, "a", &[(2, "two"), (4, "four")]).await;
    cluster.push_to(2, "b", &[(3, "three")]).await;
    for flushed in [None, Some(1), Some(0), Some(2)] {
        if let Some(node) = flushed {
            cluster.flush(node).await;
        }
        for node in 0..3 {
            let (texts, warnings) = cluster.texts(node).await;
            assert_eq!(texts, ["one", "two", "three", "four"], "node {node} after the flush of {flushed:?}");
            assert_eq!(warnings, [] as [&str; 0]);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_newest_rows_move_little() {
    let cluster = Cluster::start(2, 1).await;
    let text = "x".repeat(1000);
    for ts_ns in 0..5000 {
        let text = format!("{ts_ns:04} {text}");
        cluster.push_to(1, if ts_ns % 7 == 0 { "a" } else { "b" }, &[(ts_ns, text.as_str())]).await;
    }
    let newest = Selection { row_limit: Some(10), limit_hint: Some(10), ..selection(Direction::Backward) };
    let (texts, _) = cluster.query(0, newest).await;
    let numbers: Vec<&str> = texts.iter().take(10).map(|text| &text[..4]).collect();
    assert_eq!(numbers, ["4999", "4998", "4997", "4996", "4995", "4994", "4993", "4992", "4991", "4990"]);
    let traffic = cluster.network.traffic(RECENT);
    assert!(traffic.requests == 1 && traffic.answered_bytes < 50_000, "{traffic:?}");
    // Without a number of rows, they come in parts.
    for direction in [Direction::Backward, Direction::Forward] {
        let all = Selection { limit_hint: Some(10), ..selection(direction) };
        let (texts, _) = cluster.query(0, all).await;
        assert_eq!(texts.len(), 5000);
    }
    assert!(cluster.network.traffic(RECENT).requests > 5);
}

#[tokio::test(flavor = "multi_thread")]
async fn counting_moves_no_lines() {
    let cluster = Cluster::start(3, 1).await;
    let text = "x".repeat(1000);
    for ts_ns in 0..1000 {
        let text = format!("{ts_ns} {text}");
        // Every tenth row is on two nodes, and half of the rows are in blocks later.
        cluster.push_to(1, "a", &[(ts_ns, text.as_str())]).await;
        if ts_ns % 10 == 0 {
            cluster.push_to(ts_ns as usize % 4 / 2 * 2, "a", &[(ts_ns, text.as_str())]).await;
        }
        if ts_ns == 500 {
            cluster.flush(1).await;
        }
    }
    let grid = Some(TimeGrid { edge_ns: 0, width_ns: 100 });
    let counted = Selection {
        range: TimeRange::new(1, 901),
        projection: Projection { body: false, metadata: false },
        reduction: Some(Arc::new(Reduction { names: Some(Vec::new()), grid, ..Reduction::default() })),
        ..selection(Direction::Forward)
    };
    for node in 0..3 {
        let runs: Vec<Run> = cluster.process(node).store.select(counted.clone()).try_collect().await.unwrap();
        let rows = runs.iter().map(|run| run.rows.as_ref());
        let count: usize = rows.map(|rows| rows.count_in(0..rows.len())).sum();
        assert_eq!(count, 900, "node {node}");
    }
    let traffic = cluster.network.traffic(RECENT);
    assert!(traffic.answered_bytes < 60_000, "{traffic:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn queriers_share_the_counting_of_a_long_time() {
    const HOURS: i64 = 24;
    let mut cluster = Cluster::start(3, 3).await;
    let text = "x".repeat(1000);
    for number in 0..10 * HOURS {
        let ts_ns = number * HOUR_NS / 10 + 1;
        let text = format!("{number} {text}");
        cluster.push_to(1, ["a", "b"][number as usize % 2], &[(ts_ns, text.as_str())]).await;
        if number % 10 == 9 {
            cluster.flush(1).await;
        }
    }
    // The node learns of the blocks.
    assert_eq!(cluster.texts(0).await.0.len(), 240);
    let grid = Some(TimeGrid { edge_ns: 0, width_ns: 5 * HOUR_NS });
    let counted = |names: &[&str]| Selection {
        range: TimeRange::new(1, HOURS * HOUR_NS + 1),
        projection: Projection { body: false, metadata: false },
        reduction: Some(Arc::new(Reduction {
            names: Some(names.iter().map(|name| (*name).to_owned()).collect()),
            grid,
            ..Reduction::default()
        })),
        ..selection(Direction::Forward)
    };
    for is_dead in [false, true] {
        if is_dead {
            cluster.kill(2);
        }
        let before = cluster.network.traffic(COUNT).requests;
        let selection = counted(&["app"]);
        let runs: Vec<Run> = cluster.process(0).store.select(selection).try_collect().await.unwrap();
        let mut by_app = BTreeMap::new();
        for run in &runs {
            let rows = run.rows.as_ref();
            *by_app.entry(run.stream.labels.to_string()).or_insert(0) += rows.count_in(0..rows.len());
        }
        let expected = [("{app=\"a\"}", 120), ("{app=\"b\"}", 120)];
        assert_eq!(by_app, expected.map(|(app, count)| (app.to_owned(), count)).into());
        assert_eq!(runs.iter().map(|run| run.new_streams).sum::<u32>(), 2);
        assert!(cluster.network.traffic(COUNT).requests > before, "nobody else has counted");
    }
}

/// Number of rows in eight hours, and of blocks that were read for it.
async fn count_eight_hours(cluster: &Cluster) -> (usize, u64) {
    let grid = Some(TimeGrid { edge_ns: 0, width_ns: HOUR_NS });
    let selection = Selection {
        range: TimeRange::new(0, 8 * HOUR_NS),
        projection: Projection { body: false, metadata: false },
        reduction: Some(Arc::new(Reduction { names: Some(Vec::new()), grid, ..Reduction::default() })),
        ..selection(Direction::Forward)
    };
    let stats = selection.stats.clone();
    let runs: Vec<Run> = cluster.process(0).store.select(selection).try_collect().await.unwrap();
    let rows = runs.iter().map(|run| run.rows.as_ref());
    (rows.map(|rows| rows.count_in(0..rows.len())).sum(), stats.blocks.load(Relaxed))
}

#[tokio::test(flavor = "multi_thread")]
async fn counts_are_cached_and_never_outdated() {
    let mut cluster = Cluster::start(2, 1).await;
    let text = "x".repeat(1000);
    for number in 0..80 {
        let text = format!("{number} {text}");
        cluster.push_to(1, "a", &[(number * HOUR_NS / 10 + 1, text.as_str())]).await;
        if number % 10 == 9 {
            cluster.flush(1).await;
        }
    }
    // The node learns of the blocks.
    assert_eq!(cluster.texts(0).await.0.len(), 80);
    let (count, blocks) = count_eight_hours(&cluster).await;
    assert!(count == 80 && blocks >= 8, "{count} rows, {blocks} blocks");
    assert_eq!(count_eight_hours(&cluster).await, (80, 0));
    // A late row is found in memory and in its block.
    cluster.push_to(1, "a", &[(2 * HOUR_NS + 5, "late")]).await;
    assert_eq!(count_eight_hours(&cluster).await.0, 81);
    cluster.flush(1).await;
    for _ in 0..2 {
        assert_eq!(count_eight_hours(&cluster).await.0, 81);
    }
    // Without the cache, a repeated count reads the blocks again.
    cluster.caches_results = false;
    for number in 0..2 {
        cluster.kill(number);
        cluster.start_node(number).await;
    }
    cluster.notice(&[]);
    for _ in 0..3 {
        let (count, blocks) = count_eight_hours(&cluster).await;
        assert!(count == 81 && blocks >= 8, "{count} rows, {blocks} blocks");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_ingester_is_named() {
    let mut cluster = Cluster::start(3, 1).await;
    cluster.push_to(0, "a", &[(1, "one")]).await;
    cluster.push_to(1, "a", &[(2, "two")]).await;
    cluster.kill(1);
    for _ in 0..2 {
        let (texts, warnings) = cluster.texts(0).await;
        assert_eq!(texts, ["one"]);
        assert!(warnings[0].contains("node-1") && !warnings[0].contains("node-2"), "{warnings:?}");
        cluster.notice(&[1]);
    }
    cluster.start_node(1).await;
    cluster.notice(&[]);
    assert_eq!(cluster.texts(0).await, (vec!["one".to_owned(), "two".to_owned()], vec![]));
}

#[tokio::test(flavor = "multi_thread")]
async fn streams_and_estimates_include_all_nodes() {
    let cluster = Cluster::start(3, 1).await;
    cluster.push_to(0, "a", &[(1, "one")]).await;
    cluster.push_to(1, "b", &[(2, "two"), (5, "five")]).await;
    cluster.push_to(2, "a", &[(3, "three")]).await;
    cluster.flush(2).await;
    let store = &cluster.process(0).store;
    let query = StreamQuery {
        tenant: Tenant::single(),
        signal: Signal::Line,
        range: TimeRange::ALL,
        matchers: vec![],
        completeness: Completeness::REQUIRED,
        budget: ByteBudget::unbounded("streams"),
        arrived_within_ns: None,
        keeps_runs: false,
    };
    let mut streams = store.streams(query).await.unwrap();
    streams.sort_by_key(|stream| stream.stream.labels.clone());
    let found: Vec<_> = streams
        .iter()
        .map(|stream| (stream.stream.labels.to_string(), stream.runs.iter().map(|run| run.rows).sum::<u64>()))
        .collect();
    assert_eq!(found, [("{app=\"a\"}".to_owned(), 2), ("{app=\"b\"}".to_owned(), 2)]);
    let estimate = store.estimate(selection(Direction::Forward)).await.unwrap();
    assert_eq!((estimate.streams, estimate.heads.rows, estimate.blocks), (2, 3, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn pushed_rows_are_found_on_every_node() {
    let cluster = Cluster::start(3, 1).await;
    for node in 0..3 {
        let text = format!("from {node}");
        let rows = [(node as i64, text.as_str())];
        cluster.process(node).joined.append(Signal::Line).append(batch("a", &rows)).await.unwrap();
    }
    for node in 0..3 {
        assert_eq!(cluster.texts(node).await.0, ["from 0", "from 1", "from 2"]);
    }
    // A leader that does not answer the distributor loses no rows.
    for (from, to) in [(0, 1), (0, 2)] {
        cluster.fail(from, to, Some(Fault::Refuses));
    }
    cluster.process(0).joined.append(Signal::Line).append(batch("a", &[(9, "kept here")])).await.unwrap();
    assert_eq!(cluster.texts(1).await.0.len(), 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn tails_and_flushes_reach_all_nodes() {
    let cluster = Cluster::start(3, 1).await;
    let process = cluster.process(0);
    let mut events = process.joined.follow(Signal::Line).follow(&Tenant::single());
    // Other nodes subscribe with the first poll, so rows are pushed until all of them have arrived.
    let mut apps = std::collections::BTreeSet::new();
    while apps.len() < 3 {
        for (node, app) in ["a", "b", "c"].into_iter().enumerate() {
            cluster.push_to(node, app, &[(1, "x")]).await;
        }
        while let Ok(Some(event)) =
            tokio::time::timeout(std::time::Duration::from_millis(50), events.next()).await
        {
            let FollowEvent::Batch(batch) = event else { panic!("missed batches") };
            apps.extend(batch.streams().map(|stream| stream.labels.to_string()));
        }
    }
    process.joined.operate(Signal::Line).flush(None).await.unwrap();
    let estimate = process.store.estimate(selection(Direction::Forward)).await.unwrap();
    assert_eq!((estimate.heads.rows, estimate.blocks), (0, 3));
}

#[tokio::test(flavor = "multi_thread")]
async fn replaced_blocks_outlive_running_queries_although_their_tombstones_look_old() {
    use base::unit::{DAY_NS, MINUTE_NS};
    let mut cluster = Cluster::start(2, 1).await;
    for row in [(1, "first"), (2, "second")] {
        cluster.push_to(0, "a", &[row]).await;
        cluster.flush(0).await;
    }
    cluster.process(0).store.compact_now().await.unwrap();
    cluster.kill(1);
    cluster.clock = base::Clock::manual(cluster.clock.now_ns() + DAY_NS);
    cluster.start_node(1).await;
    for (minutes, blocks) in [(0, 3), (14, 3), (1, 1)] {
        cluster.clock.advance(minutes * MINUTE_NS);
        model::Operate::compact(&cluster.process(1).store).await.unwrap();
        let objects = cluster.bucket.list("").await.unwrap();
        assert_eq!(objects.iter().filter(|object| object.name.ends_with(".block")).count(), blocks);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn other_nodes_search_text_and_metadata() {
    let cluster = Cluster::start(3, 1).await;
    let padding = "x".repeat(1000);
    let mut expected = Vec::new();
    for ts_ns in 1..=600 {
        let text = format!("{ts_ns} {} {padding}", if ts_ns % 50 == 0 { "Timeout" } else { "fine" });
        cluster.push_to(1, "a", &[(ts_ns, text.as_str())]).await;
        if ts_ns % 100 == 0 {
            cluster.push_to(0, "a", &[(ts_ns, text.as_str())]).await;
        }
        expected.extend((ts_ns % 50 == 0).then_some(text));
    }
    let predicates = vec![Predicate::Record(Arc::new(RecordFilter::of_words(&["timeout"], false).unwrap()))];
    let search = Selection { predicates, ..selection(Direction::Forward) };
    assert_eq!(cluster.query(0, search.clone()).await, (expected.clone(), Vec::new()));
    let first = Selection { row_limit: Some(5), limit_hint: Some(5), ..search.clone() };
    assert_eq!(cluster.query(0, first).await.0[..5], expected[..5]);
    let grid = Some(TimeGrid { edge_ns: 0, width_ns: 100 });
    let counted = Selection {
        range: TimeRange::new(1, 601),
        projection: Projection { body: false, metadata: false },
        reduction: Some(Arc::new(Reduction { names: Some(Vec::new()), grid, ..Reduction::default() })),
        ..search
    };
    let runs: Vec<Run> = cluster.process(0).store.select(counted).try_collect().await.unwrap();
    let rows = runs.iter().map(|run| run.rows.as_ref());
    assert_eq!(rows.map(|rows| rows.count_in(0..rows.len())).sum::<usize>(), expected.len());
}
