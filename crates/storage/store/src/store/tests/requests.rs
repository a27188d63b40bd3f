//! Tests of single requests: append, select, streams, follow, flush, retention.

use super::*;
use model::append::UsedBy;
use model::fields::LineFormat;
use model::{
    DETECTED_LEVEL, FieldProjection, LineFilter, Needle, Predicate, Reduction, RejectReason, TimeGrid,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

fn all_streams() -> StreamQuery {
    StreamQuery {
        tenant: Tenant::single(),
        signal: Signal::Line,
        range: TimeRange::ALL,
        matchers: Vec::new(),
        completeness: model::Completeness::REQUIRED,
        budget: ByteBudget::unbounded("streams"),
        arrived_within_ns: None,
        keeps_runs: false,
    }
}

/// Batch of another tenant with one row at `ts_ns`.
fn batch_of(tenant: &Tenant, ts_ns: i64) -> Batch {
    let mut batch = BatchBuilder::new(tenant.clone(), Signal::Line, NOW_NS);
    let row = RowRef { ts_ns, body: b"theirs", metadata: LabelsRef::EMPTY };
    batch.add_rows(Labels::from_pairs([("app", "b")]).as_ref(), [row]);
    batch.build()
}

/// Bucket that fails every request.
fn failing_bucket() -> Bucket {
    let faults = FaultInjectionConfig { fail_percent: 100, ..Default::default() };
    Bucket::faulty_memory(&faults, 0)
}

#[tokio::test]
async fn an_acknowledged_row_is_returned_once_from_head_and_block() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    push(&store, "a", &[(1, "one"), (2, "two")]).await;
    assert_eq!(texts(&store).await, ["one", "two"]);
    store.flush(None).await.unwrap();
    assert_eq!((blocks(&store), memory_rows(&store)), (1, 0));
    assert_eq!(texts(&store).await, ["one", "two"]);
    push(&store, "a", &[(2, "two"), (3, "three")]).await;
    assert_eq!(texts(&store).await, ["one", "two", "three"], "what is sent again is there once");
    let stats = store.streams(all_streams()).await.unwrap();
    assert_eq!(stats.len(), 1);
    assert_eq!(stats[0].runs.iter().map(|run| run.rows).sum::<u64>(), 4);
}

#[tokio::test]
async fn duplicates_are_removed_even_if_bodies_are_not_selected() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    push(&store, "a", &[(1, "one"), (2, "two"), (2, "zwei")]).await;
    push(&store, "b", &[(1, "one"), (1, "eins")]).await;
    store.flush(None).await.unwrap();
    push(&store, "a", &[(2, "two")]).await;
    let mut query = selection(Direction::Backward);
    query.projection = Projection { body: false, metadata: false };
    let stats = query.stats.clone();
    let runs = runs(&store, query).await;
    let count: usize = runs.iter().map(|run| run.rows.len()).sum();
    assert_eq!(count, 5);
    assert_eq!(stats.duplicates.load(Ordering::Relaxed), 1);
    let lines = runs[0].rows.as_ref();
    assert!(lines.row(0).body.is_empty() && lines.body_len(0) > 0);
}

#[tokio::test]
async fn fields_are_projected_unless_duplicates_are_possible() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    let line = |n: i64| format!(r#"{{"id":"request-{n}","path":"/api/items/{n}","ms":{}}}"#, n % 7);
    let lines: Vec<String> = (0..2000).map(line).collect();
    let rows: Vec<(i64, &str)> = (0..).zip(lines.iter().map(String::as_str)).collect();
    push(&store, "a", &rows).await;
    store.flush(None).await.unwrap();
    let fields = FieldProjection::new(LineFormat::Json, vec!["ms".to_owned()]);
    let reduction = Arc::new(Reduction { fields: Some(fields), ..Reduction::default() });
    let query = || Selection { reduction: Some(reduction.clone()), ..selection(Direction::Forward) };
    let texts = async || {
        let found = rows_of(&runs(&store, query()).await).into_iter();
        found.map(|(_, _, text)| text.trim_end_matches("{}").to_owned()).collect::<Vec<_>>()
    };
    let short: Vec<String> = (0..2000).map(|n| format!(r#"{{"ms":{}}}"#, n % 7)).collect();
    assert_eq!(texts().await, short);
    push(&store, "a", &rows[1990..]).await;
    assert_eq!(texts().await, lines, "rows in a block and in memory are compared");
}

/// Numbers of rows by minute and level.
fn by_minute_and_level(runs: &[Run]) -> BTreeMap<(i64, String), u64> {
    let mut sums = BTreeMap::new();
    for rows in runs.iter().map(|run| run.rows.as_ref()) {
        for (at, row) in rows.rows().enumerate() {
            let minute = (row.ts_ns - 1).div_euclid(60 * SECOND_NS);
            let level = row.metadata.get(DETECTED_LEVEL).unwrap_or("").to_owned();
            *sums.entry((minute, level)).or_default() += u64::from(rows.count(at));
        }
    }
    sums
}

#[tokio::test]
async fn rows_are_counted_without_reading_them_unless_duplicates_are_possible() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    let append = async |from: i64, to: i64| {
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, NOW_NS);
        let sets = ["info", "warn", "error"].map(|level| Labels::from_pairs([(DETECTED_LEVEL, level)]));
        let texts: Vec<String> =
            (from..to).map(|n| format!("request {:08x} done", n * 7_919 % 65_537)).collect();
        for app in ["a", "b"] {
            let rows = (from..to).zip(&texts).map(|(n, text)| RowRef {
                ts_ns: n * SECOND_NS / 50,
                body: text.as_bytes(),
                metadata: sets[(n * n % 3) as usize].as_ref(),
            });
            batch.add_rows(Labels::from_pairs([("app", app)]).as_ref(), rows);
        }
        store.append(batch.build()).await.unwrap();
    };
    append(0, 30_000).await;
    store.flush(None).await.unwrap();
    let ask = async |reduction: Option<Reduction>| {
        let mut query = selection(Direction::Forward);
        query.projection = Projection { body: false, metadata: true };
        query.range = TimeRange::new(1, 420 * SECOND_NS + 1);
        query.reduction = reduction.map(Arc::new);
        let stats = query.stats.clone();
        let runs = runs(&store, query).await;
        let count = |count: &AtomicU64| count.load(Ordering::Relaxed);
        (by_minute_and_level(&runs), count(&stats.pages_counted), count(&stats.pages_read))
    };
    let reduction = || {
        let grid = TimeGrid { edge_ns: 0, width_ns: 60 * SECOND_NS };
        Some(Reduction {
            names: Some(vec![DETECTED_LEVEL.to_owned()]),
            grid: Some(grid),
            ..Reduction::default()
        })
    };
    let whole = ask(None).await;
    assert!(whole.1 == 0 && whole.2 > 0 && whole.0.len() == 14, "{whole:?}");
    let pages = whole.2;
    assert_eq!(ask(reduction()).await, (whole.0.clone(), pages, 0));
    assert_eq!(ask(reduction()).await, (whole.0.clone(), pages, 0), "what was read is kept");
    let mut by_pod = reduction();
    by_pod.iter_mut().for_each(|reduction| reduction.names = Some(vec!["pod".to_owned()]));
    let sums = ask(by_pod).await;
    assert_eq!((sums.0.values().sum::<u64>(), sums.2), (whole.0.values().sum(), 0));
    append(20_000, 21_000).await;
    let (again, counted, read) = ask(reduction()).await;
    assert_eq!(again, whole.0);
    assert_eq!(
        (counted, read),
        (0, 2 * pages),
        "each page is read for the overlap, and for the time before it"
    );
}

#[tokio::test]
async fn a_count_compares_rows_only_where_blocks_overlap() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    let level = Labels::from_pairs([(DETECTED_LEVEL, "info")]);
    // Hundreds of rows have the same time, also at the borders of pages.
    for numbers in [0..30_000, 29_500..60_000] {
        let texts: Vec<String> = numbers.clone().map(|number| format!("0 {number:<498}")).collect();
        let rows = numbers.zip(&texts).map(|(number, text)| RowRef {
            ts_ns: 1 + number / 300 * SECOND_NS,
            body: text.as_bytes(),
            metadata: level.as_ref(),
        });
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, NOW_NS);
        batch.add_rows(Labels::from_pairs([("app", "a")]).as_ref(), rows);
        assert_eq!(store.append(batch.build()).await.unwrap().rejected, []);
        store.flush(None).await.unwrap();
    }
    for (text, width_ns) in
        [(None, 600 * SECOND_NS), (None, SECOND_NS), (Some("0"), 600 * SECOND_NS), (Some("0"), SECOND_NS)]
    {
        let mut query = selection(Direction::Forward);
        let any = text.map(|text: &str| vec![model::Needle::text(text.as_bytes())]);
        query
            .predicates
            .extend(any.map(|any| model::Predicate::Line(model::LineFilter { negated: false, any })));
        query.projection = Projection { body: false, metadata: true };
        let names = Some(Vec::new());
        let grid = Some(TimeGrid { edge_ns: 0, width_ns });
        query.reduction = Some(Arc::new(Reduction { names, grid, ..Reduction::default() }));
        let stats = query.stats.clone();
        let runs = runs(&store, query).await;
        let rows = runs.iter().map(|run| run.rows.as_ref().count_in(0..run.rows.len())).sum::<usize>();
        assert_eq!((rows, stats.duplicates.load(Ordering::Relaxed)), (60_000, 500), "{text:?} {width_ns}");
        let single_rows: usize = runs.iter().map(|run| run.rows.len()).sum();
        assert!(single_rows < 15_000, "{single_rows} rows were compared");
    }
}

#[tokio::test]
async fn counted_streams_are_grouped_by_the_requested_labels() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, NOW_NS);
    for pod in 0..20 {
        let app = ["a", "b"][pod % 2];
        let pod = pod.to_string();
        let rows = (1..=50).map(|n| RowRef { ts_ns: n * SECOND_NS, body: b"x", metadata: LabelsRef::EMPTY });
        batch.add_rows(Labels::from_pairs([("app", app), ("pod", &pod)]).as_ref(), rows);
    }
    store.append(batch.build()).await.unwrap();
    store.flush(None).await.unwrap();
    for (name, alike) in [(Some("app"), 2), (Some("pod"), 20), (Some("other"), 1), (None, 20)] {
        let mut query = selection(Direction::Forward);
        query.projection = Projection { body: false, metadata: true };
        let grid = Some(TimeGrid { edge_ns: 0, width_ns: 60 * SECOND_NS });
        let names = name.map(|name| vec![name.to_owned()]);
        query.reduction = Some(Arc::new(Reduction { names, grid, ..Reduction::default() }));
        let runs = runs(&store, query).await;
        let streams: BTreeSet<_> = runs.iter().map(|run| run.stream.labels.clone()).collect();
        assert_eq!((streams.len(), runs.len()), (alike, alike), "{name:?}");
        assert_eq!(runs.iter().map(|run| run.new_streams).sum::<u32>(), 20, "{name:?}");
        let rows = runs.iter().map(|run| run.rows.as_ref().count_in(0..run.rows.len()));
        assert_eq!(rows.sum::<usize>(), 1000, "{name:?}");
    }
}

/// Checks counts against rows for blocks that follow each other in time, that overlap without common streams,
/// and that have duplicates.
#[tokio::test]
async fn counts_of_blocks_equal_the_number_of_their_rows() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    let append = async |pods: std::ops::Range<usize>, from: i64, to: i64| {
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, NOW_NS);
        let sets = ["info", "warn"].map(|level| Labels::from_pairs([(DETECTED_LEVEL, level)]));
        for pod in pods {
            let id = |n: i64| (n as u64 * 97 + pod as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15);
            let texts: Vec<String> = (2 * from..2 * to).map(|n| format!("{:016x}", id(n))).collect();
            let app = ["a", "b"][pod / 20];
            let pod = format!("pod-{pod:02}");
            let rows = (2 * from..2 * to).zip(&texts).map(|(n, text)| RowRef {
                ts_ns: n * SECOND_NS / 2,
                body: text.as_bytes(),
                metadata: sets[(n * n % 3 % 2) as usize].as_ref(),
            });
            batch.add_rows(Labels::from_pairs([("app", app), ("pod", &pod)]).as_ref(), rows);
        }
        store.append(batch.build()).await.unwrap();
    };
    let ask = async |name: Option<&str>| {
        let mut query = selection(Direction::Forward);
        query.projection = Projection { body: false, metadata: true };
        query.range = TimeRange::new(1, 1200 * SECOND_NS + 1);
        let grid = Some(TimeGrid { edge_ns: 0, width_ns: 60 * SECOND_NS });
        let names = name.map(|name| vec![name.to_owned(), DETECTED_LEVEL.to_owned()]);
        query.reduction =
            names.map(|names| Arc::new(Reduction { names: Some(names), grid, ..Reduction::default() }));
        let stats = query.stats.clone();
        let runs = runs(&store, query).await;
        let streams: u32 = runs.iter().map(|run| run.new_streams).sum();
        let rows: usize = runs.iter().map(|run| run.rows.len()).sum();
        (by_minute_and_level(&runs), streams, rows, stats.pages_read.load(Ordering::Relaxed))
    };
    let check = async |reads: bool| {
        let whole = ask(None).await;
        // The first query caches the grouped counts, the second one uses them.
        for name in ["app", "none", "app", "none"] {
            let (sums, streams, _, read) = ask(Some(name)).await;
            assert_eq!((&sums, streams, read > 0), (&whole.0, whole.1, reads), "{name}");
        }
    };
    append(0..40, 1, 301).await;
    store.flush(None).await.unwrap();
    check(false).await;
    let (sums, _, rows, _) = ask(Some("none")).await;
    assert_eq!(rows, sums.len(), "all pages are put together");
    append(0..40, 301, 601).await;
    store.flush(None).await.unwrap();
    check(false).await;
    // Half of the streams continue in another block than the others.
    append(0..20, 601, 901).await;
    store.flush(None).await.unwrap();
    append(20..40, 601, 901).await;
    store.flush(None).await.unwrap();
    check(false).await;
    append(3..5, 890, 910).await;
    check(true).await;
    store.flush(None).await.unwrap();
    check(true).await;
}

#[tokio::test]
async fn streams_above_the_limit_are_rejected_and_the_others_are_stored() {
    let mut setup = TestSetup::new();
    setup.limits = Limits { max_global_streams_per_user: 1, ..Limits::default() }.fixed();
    let store = setup.open().await;
    push(&store, "a", &[(1, "one")]).await;
    let mut both = BatchBuilder::new(Tenant::single(), Signal::Line, NOW_NS);
    for app in ["b", "a"] {
        let row = RowRef { ts_ns: 2, body: b"two", metadata: LabelsRef::EMPTY };
        both.add_rows(Labels::from_pairs([("app", app)]).as_ref(), [row]);
    }
    let ack = store.append(both.build()).await.unwrap();
    assert_eq!(ack.rejected.len(), 1);
    assert_eq!(
        (ack.rejected[0].stream, &ack.rejected[0].reason),
        (0, &RejectReason::StreamLimit { limit: 1, used_by: UsedBy::All })
    );
    assert_eq!(texts(&store).await, ["one", "two"]);
}

#[tokio::test]
async fn an_append_waits_for_memory_and_fails_after_a_while() {
    let mut setup = TestSetup::new();
    setup.config.trefoil.head_memory = ByteSize(200_000);
    let store = setup.open().await;
    // A stopped flush keeps its frozen head in memory.
    store.engine.sync_points.stop_at(Some(crate::sync_points::SyncPoint::HeadFrozen));
    let large = "x".repeat(50_000);
    let mut kept = 0;
    let refused = loop {
        match store.append(batch("a", &[(kept, large.as_str())])).await {
            Ok(_) => kept += 1,
            Err(error) => break error,
        }
    };
    assert_eq!(refused.kind(), ErrorKind::Busy);
    assert!((1..4).contains(&kept), "{kept}");
    let too_large = "x".repeat(300_000);
    assert_eq!(
        store.append(batch("a", &[(0, too_large.as_str())])).await.unwrap_err().kind(),
        ErrorKind::Limit
    );
    kill(store).await;
    assert_eq!(texts(&setup.open().await).await.len() as i64, kept);
}

/// Reason of a flush, seconds to wait, and the setting that causes it.
type FlushCase = (&'static str, i64, fn(&mut Config));

#[tokio::test]
async fn rows_are_flushed_by_size_age_and_idle_time() {
    let cases: [FlushCase; 5] = [
        ("full", 0, |config| config.trefoil.flush_bytes = ByteSize(1)),
        ("max_age", 60, |config| config.ingester.max_chunk_age = Period::seconds(60)),
        ("idle", 60, |config| config.ingester.chunk_idle_period = Period::seconds(60)),
        ("memory", 0, |config| {
            // By default a head is full at a part of this memory.
            config.trefoil.flush_bytes = ByteSize(1 << 20);
            config.trefoil.head_memory = ByteSize(5100);
        }),
        ("wal", 0, |config| config.tuning.wal_size = ByteSize(1)),
    ];
    for (reason, advance_s, change) in cases {
        let mut setup = TestSetup::new();
        change(&mut setup.config);
        let store = setup.open().await;
        push(&store, "a", &[(1, "x".repeat(4000).as_str())]).await;
        setup.clock.advance(advance_s * SECOND_NS);
        let flushed = async {
            while blocks(&store) == 0 || memory_rows(&store) > 0 {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(20), flushed).await.unwrap_or_else(|_| panic!("{reason}"));
        assert_eq!(store.engine.metrics.flushed(reason).get(), 1.0, "{reason}");
        assert_eq!(texts(&store).await.len(), 1);
        kill(store).await;
    }
}

#[tokio::test]
async fn the_log_is_empty_after_a_flush() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    push(&store, "a", &[(1, noise(13_000).as_str())]).await;
    assert!(store.engine.wal.usage().bytes > 10_000);
    store.flush(None).await.unwrap();
    assert!(store.engine.wal.usage().bytes < 1000, "{:?}", store.engine.wal.usage());
    kill(store).await;
    let store = setup.open().await;
    assert_eq!((texts(&store).await.len(), memory_rows(&store)), (1, 0));
}

#[tokio::test]
async fn the_log_keeps_rows_of_tenants_that_were_not_flushed() {
    let mut setup = TestSetup::new();
    setup.config.tuning.wal_segment = ByteSize(100);
    let store = setup.open().await;
    push(&store, "a", &[(1, "kept in memory")]).await;
    let other = Tenant::new("other").unwrap();
    for ts_ns in 0..20 {
        store.append(batch_of(&other, ts_ns)).await.unwrap();
    }
    store.flush(Some(other)).await.unwrap();
    assert!(store.engine.wal.usage().segments > 10);
    kill(store).await;
    let store = setup.open().await;
    assert_eq!(memory_rows(&store), 1, "the other tenant's rows are in a block and not replayed");
    assert_eq!(texts(&store).await, ["kept in memory"]);
    store.flush(None).await.unwrap();
    assert!(store.engine.wal.usage().segments <= 1);
}

#[tokio::test]
async fn retention_removes_a_block_first_and_its_object_later() {
    let mut setup = TestSetup::new();
    setup.limits = Limits { retention_period: Period::seconds(100), ..Limits::default() }.fixed();
    let store = setup.open().await;
    push(&store, "a", &[(NOW_NS, "old")]).await;
    store.flush(None).await.unwrap();
    push(&store, "a", &[(NOW_NS + 90 * SECOND_NS, "new")]).await;
    store.flush(None).await.unwrap();
    let objects = || async { setup.bucket.list("fake").await.unwrap().len() };
    let at = |seconds: i64| NOW_NS + seconds * SECOND_NS;
    let retained = |removed, deleted| RetentionStats { removed, rewritten: 0, deleted };
    assert_eq!(store.retain(at(100)).await.unwrap(), retained(0, 0));
    assert_eq!(store.retain(at(101)).await.unwrap(), retained(1, 0));
    assert_eq!((texts(&store).await, objects().await), (vec!["new".to_owned()], 2));
    let delay = setup.config.compactor.retention_delete_delay.ns() / SECOND_NS;
    assert_eq!(store.retain(at(100 + delay)).await.unwrap(), retained(1, 0));
    assert_eq!(store.retain(at(101 + delay)).await.unwrap(), retained(0, 1));
    assert_eq!((texts(&store).await.len(), objects().await), (0, 1));
    kill(store).await;
    let store = setup.open().await;
    assert_eq!(store.retain(at(100 + 2 * delay)).await.unwrap(), retained(0, 1));
    assert_eq!(objects().await, 0);
}

#[tokio::test]
async fn a_limited_selection_reads_few_pages() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    // Twenty blocks that follow each other in time.
    for number in 0..20 {
        push(&store, "a", &[(number * 10, "row"), (number * 10 + 5, "row")]).await;
        store.flush(None).await.unwrap();
    }
    for direction in [Direction::Backward, Direction::Forward] {
        let mut query = selection(direction);
        query.limit_hint = Some(1);
        let stats = query.stats.clone();
        let mut stream = store.select(query);
        let first = stream.next().await.unwrap().unwrap();
        drop(stream);
        let lines = &first.rows;
        match direction {
            Direction::Backward => {
                assert_eq!((lines.ts_ns(), first.bound_ns), (&[190, 195][..], 185));
            }
            Direction::Forward => assert_eq!((lines.ts_ns(), first.bound_ns), (&[0, 5][..], 10)),
        }
        let read = stats.pages_read.load(Ordering::Relaxed);
        // On a busy host, later pages are read before the first one.
        assert!(read <= 16, "{read} of 20 pages were read");
    }
}

#[tokio::test]
async fn a_selection_fails_when_its_memory_budget_is_used_up() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    let large = "x".repeat(100_000);
    push(&store, "a", &[(1, large.as_str()), (2, large.as_str())]).await;
    for _ in 0..2 {
        let mut query = selection(Direction::Backward);
        query.budget = ByteBudget::new("query", 50_000);
        let found: Vec<Result<Run>> = store.select(query).collect().await;
        assert_eq!(found.len(), 1);
        assert_eq!(found[0].as_ref().unwrap_err().kind(), ErrorKind::Limit);
        store.flush(None).await.unwrap();
    }
    let query = selection(Direction::Backward);
    let budget = query.budget.clone();
    assert_eq!(rows_of(&runs(&store, query).await).len(), 2);
    assert_eq!(budget.used_bytes(), 0, "all is given back");
}

#[tokio::test]
async fn filters_exclude_pages_before_they_are_read() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    push(&store, "a", &[(1, "trace 4bf92f3577b34da6a3ce929d0e0e4736 begins")]).await;
    push(&store, "b", &[(1, "nothing here")]).await;
    store.flush(None).await.unwrap();
    let ask = |needle: &str| {
        let any = vec![Needle::text(needle.as_bytes())];
        let mut query = selection(Direction::Backward);
        query.predicates = vec![Predicate::Line(LineFilter { negated: false, any })];
        query
    };
    let found = ask("4bf92f3577b34da6a3ce9");
    let absent = ask("00000000000000000000000");
    let stats = absent.stats.clone();
    assert_eq!(rows_of(&runs(&store, found).await).len(), 1);
    assert_eq!(rows_of(&runs(&store, absent).await).len(), 0);
    let skipped = &stats.pages_skipped;
    let read = &stats.pages_read;
    assert_eq!((skipped.load(Ordering::Relaxed), read.load(Ordering::Relaxed)), (1, 0));
}

#[tokio::test]
async fn requests_are_refused_during_start_and_after_shutdown() {
    let mut setup = TestSetup::new();
    let store = setup.open().await;
    push(&store, "a", &[(1, "one")]).await;
    store.shutdown().await;
    assert!(store.ready().is_err());
    assert_eq!(store.append(batch("a", &[(2, "two")])).await.unwrap_err().kind(), ErrorKind::Unavailable);
    let bucket = std::mem::replace(&mut setup.bucket, failing_bucket());
    let waiting = setup.start_open().await;
    assert_eq!(waiting.ready().unwrap_err().to_string(), "reading the catalogue");
    let found: Vec<Result<Run>> = waiting.select(selection(Direction::Backward)).collect().await;
    assert_eq!(found[0].as_ref().unwrap_err().kind(), ErrorKind::Unavailable);
    kill(waiting).await;
    setup.bucket = bucket;
    assert_eq!(texts(&setup.open().await).await, ["one"]);
}

#[tokio::test]
async fn a_shutdown_flushes_if_configured() {
    let mut setup = TestSetup::new();
    setup.config.ingester.wal.flush_on_shutdown = true;
    let store = setup.open().await;
    push(&store, "a", &[(1, "one")]).await;
    store.shutdown().await;
    assert_eq!(blocks(&store), 1);
    let store = setup.open().await;
    assert_eq!((texts(&store).await.len(), memory_rows(&store)), (1, 0));
}

#[tokio::test]
async fn followers_receive_acknowledged_batches() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    let mut following = store.follow(&Tenant::single());
    push(&store, "a", &[(1, "one")]).await;
    let Some(FollowEvent::Batch(batch)) = following.next().await else { panic!("no batch") };
    assert_eq!(batch.row_count(), 1);
}

#[tokio::test]
async fn all_valid_tenant_names_can_be_stored() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    for name in ["!-_.*'()", "catalogue", "a".repeat(150).as_str()] {
        let tenant = Tenant::new(name).unwrap();
        store.append(batch_of(&tenant, 1)).await.unwrap();
        let flushed = tokio::time::timeout(Duration::from_secs(10), store.flush(Some(tenant.clone())));
        flushed.await.expect(name).unwrap();
        let query = Selection { tenant, ..selection(Direction::Backward) };
        assert_eq!(rows_of(&runs(&store, query).await).len(), 1, "{name}");
    }
    store.rebuild_catalogue().await.unwrap();
    assert_eq!(blocks(&store), 3);
}

#[tokio::test]
async fn a_record_that_holds_no_batch_is_skipped() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    push(&store, "a", &[(1, "one")]).await;
    store.engine.wal.append(bytes::Bytes::from_static(b"no batch")).await.unwrap();
    push(&store, "a", &[(2, "two")]).await;
    kill(store).await;
    let store = setup.open().await;
    assert_eq!(texts(&store).await, ["one", "two"]);
    assert_eq!(store.engine.metrics.replay_corrupt.get(), 1.0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_log_larger_than_memory_is_replayed() {
    let mut setup = TestSetup::new();
    let store = setup.open().await;
    let text = "x".repeat(1000);
    for ts_ns in 0..300 {
        push(&store, "a", &[(ts_ns, text.as_str())]).await;
    }
    kill(store).await;
    setup.config.trefoil.head_memory = ByteSize(30_000);
    let store = setup.open().await;
    assert!(blocks(&store) > 3, "{} blocks", blocks(&store));
    assert_eq!(texts(&store).await.len(), 300);
}

#[tokio::test(flavor = "multi_thread")]
async fn many_tenants_are_flushed_with_few_catalogue_entries() {
    const TENANTS: usize = 300;
    let setup = TestSetup::new();
    let store = setup.open().await;
    let tenants: Vec<Tenant> =
        (0..TENANTS).map(|number| Tenant::new(&format!("t{number}")).unwrap()).collect();
    for tenant in &tenants {
        store.append(batch_of(tenant, 1)).await.unwrap();
    }
    store.flush(None).await.unwrap();
    let state = store.engine.catalogue.state();
    assert_eq!((state.block_count(), memory_rows(&store)), (TENANTS, 0));
    assert!(state.sequence as usize <= TENANTS / 4, "{} entries", state.sequence);
    assert!(store.engine.wal.usage().bytes < 100);
    kill(store).await;
    let store = setup.open().await;
    assert_eq!(memory_rows(&store), 0, "nothing is replayed");
    for tenant in &tenants[..3] {
        let query = Selection { tenant: tenant.clone(), ..selection(Direction::Forward) };
        assert_eq!(rows_of(&runs(&store, query).await).len(), 1);
    }
}

#[tokio::test]
async fn label_lists_have_the_streams_of_the_time_range() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    let values = async |start_ns: i64, end_ns: i64| {
        let query = StreamQuery { range: TimeRange::new(start_ns, end_ns), ..all_streams() };
        store.label_values(query, "app").await.unwrap().join(" ")
    };
    push(&store, "a", &[(10, "row")]).await;
    push(&store, "b", &[(10, "row")]).await;
    assert_eq!((values(0, 100).await, values(0, 10).await), ("a b".to_owned(), String::new()));
    push(&store, "c", &[(20, "row")]).await;
    assert_eq!(values(0, 100).await, "a b c", "new streams are added to the list");
    store.flush(None).await.unwrap();
    push(&store, "d", &[(200, "row")]).await;
    assert_eq!((values(0, 100).await, values(100, 300).await), ("a b c".to_owned(), "d".to_owned()));
    assert_eq!(store.label_names(all_streams()).await.unwrap(), ["app"]);
}
