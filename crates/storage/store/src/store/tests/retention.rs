//! Retention periods of single streams.

use super::compact::kill_at;
use super::*;
use crate::sync_points::SyncPoint;
use base::unit::{DAY_NS, HOUR_NS};
use limits::StreamRetention;

/// Lines are kept for a day, those of the stream `audit` for 30 days.
fn setup() -> TestSetup {
    let mut setup = TestSetup::new();
    let audit = StreamRetention {
        selector: r#"{app="audit"}"#.to_owned(),
        priority: 1,
        period: Period(30 * DAY_NS),
        ..Default::default()
    };
    let limits =
        Limits { retention_period: Period(DAY_NS), retention_stream: vec![audit], ..Limits::default() };
    setup.limits = limits.fixed();
    setup
}

/// Store with one block that has three streams.
async fn with_block(setup: &TestSetup) -> Store {
    let store = setup.open().await;
    for app in ["a", "audit", "z"] {
        push(&store, app, &[(NOW_NS, app), (NOW_NS + HOUR_NS, app)]).await;
    }
    store.flush(None).await.unwrap();
    store
}

/// Texts in the blocks of the bucket, found without the catalogue.
async fn stored_texts(setup: &TestSetup) -> Vec<String> {
    let mut other = TestSetup::new();
    other.bucket = setup.bucket.clone();
    let store = other.open().await;
    store.rebuild_catalogue().await.unwrap();
    texts(&store).await
}

#[tokio::test(flavor = "multi_thread")]
async fn expired_streams_leave_the_block_and_others_stay() {
    let setup = setup();
    let store = with_block(&setup).await;
    let after = |ns: i64| NOW_NS + HOUR_NS + ns;
    let retained = |removed, rewritten, deleted| RetentionStats { removed, rewritten, deleted };
    let expired = async |now_ns: i64| expired_rows(&setup, Signal::Line, None, now_ns).await;
    assert_eq!((expired(after(DAY_NS)).await, expired(after(DAY_NS + 1)).await), (0, 4));
    assert_eq!(expired(after(30 * DAY_NS + 1)).await, 6);
    assert_eq!(store.retain(after(DAY_NS)).await.unwrap(), retained(0, 0, 0));
    assert_eq!(store.retain(after(DAY_NS + 1)).await.unwrap(), retained(0, 1, 1));
    assert_eq!(texts(&store).await, ["audit", "audit"]);
    assert_eq!(stored_texts(&setup).await, ["audit", "audit"]);
    assert_eq!(store.retain(after(30 * DAY_NS)).await.unwrap(), retained(0, 0, 0));
    assert_eq!(store.retain(after(30 * DAY_NS + 1)).await.unwrap(), retained(1, 0, 0));
    assert_eq!(store.retain(after(30 * DAY_NS + HOUR_NS)).await.unwrap(), retained(0, 0, 1));
    assert_eq!(stored_texts(&setup).await, [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_crash_while_a_block_is_rewritten_loses_nothing() {
    for point in [SyncPoint::BlockPut, SyncPoint::Committed] {
        let setup = setup();
        let store = with_block(&setup).await;
        let engine = store.engine.clone();
        let now_ns = NOW_NS + 2 * DAY_NS;
        let work = async move { engine.drop_expired_streams(now_ns, CompactionMode::Forced).await };
        assert!(kill_at(store, point, work).await, "{point:?}");
        let store = setup.open().await;
        let rows = if point == SyncPoint::BlockPut { 6 } else { 2 };
        assert_eq!(texts(&store).await.len(), rows, "{point:?}");
        store.retain(now_ns).await.unwrap();
        assert_eq!(texts(&store).await, ["audit", "audit"], "{point:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_deleted_with_invalid_rules() {
    let mut setup = setup();
    let mut limits = (*(setup.limits)(&Tenant::single())).clone();
    limits.retention_stream[0].selector = "{app=".to_owned();
    setup.limits = limits.fixed();
    let store = with_block(&setup).await;
    store.retain(NOW_NS + 100 * DAY_NS).await.unwrap();
    assert_eq!(texts(&store).await.len(), 6);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_oldest_blocks_of_metrics_are_removed_beyond_their_size() {
    let mut setup = TestSetup::new();
    let open = async |setup: &TestSetup| {
        let store = Store::open(Signal::Sample, setup.shared()).await.unwrap();
        store.started().await.unwrap();
        store
    };
    let stored = |store: &Store| {
        let state = store.engine.catalogue.state();
        let mut times: Vec<_> = state.all_blocks().map(|meta| (meta.min_ns, meta.size_bytes)).collect();
        times.sort_unstable();
        times
    };
    let store = open(&setup).await;
    for day in 0..4 {
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, NOW_NS);
        let body = model::sample::float_body(day as f64);
        batch.add_row(RowRef { ts_ns: NOW_NS + day * DAY_NS, body: &body, metadata: LabelsRef::EMPTY });
        batch.end_stream(Labels::from_pairs([("__name__", "up")]).as_ref());
        store.append(batch.build()).await.unwrap();
        store.flush(None).await.unwrap();
    }
    let blocks = stored(&store);
    kill(store).await;
    let newest_bytes: u64 = blocks[1..].iter().map(|(_, bytes)| bytes).sum();
    for (size_max, kept) in
        [(0, &blocks[..]), (newest_bytes, &blocks[1..]), (newest_bytes - 1, &blocks[2..]), (1, &blocks[4..])]
    {
        setup.config.compactor.blocks_retention_size = ByteSize(size_max);
        let store = open(&setup).await;
        store.retain(NOW_NS + 4 * DAY_NS).await.unwrap();
        assert_eq!(stored(&store), kept, "{size_max}");
        kill(store).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_size_limit_removes_imported_history_before_the_current_rows_of_its_block() {
    let mut setup = TestSetup::new();
    let store = setup.open().await;
    let texts: Vec<String> =
        (0..400_u64).map(|day| format!("{:x}", day.wrapping_mul(u64::MAX / 409))).collect();
    let history: Vec<_> =
        (0..).zip(&texts).map(|(day, text)| (NOW_NS - day * DAY_NS, text.as_str())).collect();
    push(&store, "a", &history).await;
    store.flush(None).await.unwrap();
    let size =
        |store: &Store| store.engine.catalogue.state().all_blocks().map(|meta| meta.size_bytes).sum::<u64>();
    let size_max = size(&store) / 3;
    kill(store).await;

    setup.config.compactor.logs_retention_size = ByteSize(size_max);
    let store = setup.open().await;
    for _ in 0..10 {
        store.retain(NOW_NS).await.unwrap();
        store.engine.drop_expired_streams(NOW_NS, CompactionMode::Forced).await.unwrap();
    }
    let days: Vec<i64> =
        stored_days(&store, Signal::Line, "app").await.into_iter().map(|(_, day)| day).collect();
    assert!(size(&store) <= size_max && days.len() >= 25, "{} bytes, {} days", size(&store), days.len());
    assert_eq!(days, Vec::from_iter(1 - days.len() as i64..=0), "the newest days stay");
}

#[tokio::test(flavor = "multi_thread")]
async fn single_rows_have_periods_by_their_metadata() {
    let rule = |selector: &str, priority, days| StreamRetention {
        selector: selector.to_owned(),
        priority,
        period: Period(days * DAY_NS),
        ..Default::default()
    };
    let retention_stream = vec![
        rule(r#"{app="a"} | detected_level="debug""#, 1, 1),
        rule(r#"{app=~".+"} | hold="yes" | detected_level=~"debug|info""#, 2, 365),
    ];
    let mut setup = TestSetup::new();
    let limits = Limits { retention_period: Period(30 * DAY_NS), retention_stream, ..Limits::default() };
    setup.limits = limits.fixed();
    let store = setup.open().await;
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, NOW_NS);
    for app in ["a", "b"] {
        let row = |metadata: &[(&str, &str)], text: &'static str| {
            let metadata = Labels::from_pairs(metadata.iter().copied());
            (metadata, text)
        };
        let rows = [
            row(&[("detected_level", "debug")], "debug"),
            row(&[("detected_level", "info")], "info"),
            row(&[("detected_level", "debug"), ("hold", "yes")], "held"),
        ];
        let rows = rows.iter().map(|(metadata, text)| RowRef {
            ts_ns: NOW_NS,
            body: text.as_bytes(),
            metadata: metadata.as_ref(),
        });
        batch.add_rows(Labels::from_pairs([("app", app)]).as_ref(), rows);
    }
    store.append(batch.build()).await.unwrap();
    store.flush(None).await.unwrap();
    let left = async |days: i64| {
        let done = store.retain(NOW_NS + days * DAY_NS + 1).await.unwrap();
        let again = store.retain(NOW_NS + days * DAY_NS + 1).await.unwrap();
        assert_eq!((again.removed, again.rewritten), (0, 0), "each block is rewritten once for a period");
        let rows = rows_of(&runs(&store, selection(Direction::Forward)).await);
        let texts =
            rows.into_iter().map(|(app, _, text)| format!("{app} {}", text.split('{').next().unwrap()));
        let mut texts: Vec<String> = texts.collect();
        texts.sort();
        (done.rewritten, texts)
    };
    assert_eq!(left(0).await.1.len(), 6);
    assert_eq!(
        left(1).await,
        (1, ["a held", "a info", "b debug", "b held", "b info"].map(str::to_owned).to_vec())
    );
    assert_eq!(left(30).await, (1, ["a held", "b held"].map(str::to_owned).to_vec()));
    assert_eq!(left(365).await.1, [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_oldest_blocks_of_all_signals_make_room_on_a_disk() {
    let mut setup = TestSetup::new();
    let mut stores = Vec::new();
    for signal in [Signal::Line, Signal::Span] {
        let store = Store::open(signal, setup.shared()).await.unwrap();
        store.started().await.unwrap();
        for day in 0..3 {
            let mut batch = BatchBuilder::new(Tenant::single(), signal, NOW_NS);
            let ts_ns = NOW_NS + day * DAY_NS + i64::from(signal == Signal::Span);
            batch.add_row(RowRef { ts_ns, body: b"row", metadata: LabelsRef::EMPTY });
            batch.end_stream(Labels::from_pairs([("app", "a")]).as_ref());
            store.append(batch.build()).await.unwrap();
            store.flush(None).await.unwrap();
        }
        stores.push(store);
    }
    let engines: Vec<_> = stores.iter().map(|store| &store.engine).collect();
    let sizes = || stores.iter().map(blocks).collect::<Vec<_>>();
    setup.clock.advance(3 * DAY_NS);
    crate::disk_space::free(&engines, 1).await.unwrap();
    assert_eq!(sizes(), [2, 3], "the oldest one");
    crate::disk_space::free(&engines, 1).await.unwrap();
    assert_eq!(sizes(), [2, 3], "it will be deleted soon");
    setup.clock.advance(HOUR_NS / 30);
    crate::disk_space::free(&engines, 1).await.unwrap();
    assert_eq!(sizes(), [2, 3], "it was deleted now, and was there when the space was missing");
    crate::disk_space::free(&engines, 1).await.unwrap();
    assert_eq!(sizes(), [2, 2], "more space is needed");
    crate::disk_space::free(&engines, u64::MAX).await.unwrap();
    assert_eq!(sizes(), [0, 0], "all are older than a day");

    push(&stores[0], "a", &[(NOW_NS + 3 * DAY_NS, "new")]).await;
    stores[0].flush(None).await.unwrap();
    crate::disk_space::free(&engines, u64::MAX).await.unwrap();
    assert_eq!(sizes(), [1, 0], "rows of the last day stay");
    let newest: u64 = stores[0].engine.catalogue.state().all_blocks().map(|meta| meta.size_bytes).sum();
    for stored in stores {
        kill(stored).await;
    }

    setup.config.compactor.logs_retention_size = ByteSize(newest - 1);
    let store = setup.open().await;
    store.retain(NOW_NS + 3 * DAY_NS).await.unwrap();
    assert_eq!(blocks(&store), 0, "logs have a limit of their own");
}

/// Stream and day of each stored row of `signal`.
async fn stored_days(store: &Store, signal: Signal, label: &str) -> Vec<(String, i64)> {
    let runs = runs(store, Selection { signal, matchers: Vec::new(), ..selection(Direction::Forward) }).await;
    let of_run = |run: &model::Run| {
        let name = run.stream.labels.get(label).unwrap().to_owned();
        run.rows.rows().map(|row| (name.clone(), (row.ts_ns - NOW_NS) / DAY_NS)).collect::<Vec<_>>()
    };
    let mut days: Vec<_> = runs.iter().flat_map(of_run).collect();
    days.sort();
    days
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_of_all_signals_leave_within_a_day_whatever_shares_their_block() {
    let rule = |signal: &str, selector: &str, days| StreamRetention {
        signal: signal.to_owned(),
        selector: selector.to_owned(),
        priority: 0,
        period: Period(days * DAY_NS),
    };
    let rules = vec![
        rule("logs", r#"{app="a"}"#, 2),
        rule("logs", r#"{app="b"} | level="debug""#, 3),
        rule("metrics", r#"{app="b"}"#, 20),
        rule("traces", r#"{ resource.service.name =~ "b|c" }"#, 4),
    ];
    // The days for which the streams `a` and `b` are kept.
    for (signal, label, retention_stream, periods) in [
        (Signal::Line, "app", rules.clone(), [2, 3]),
        (Signal::Sample, "app", rules.clone(), [7, 20]),
        (Signal::Span, "resource.service.name", rules, [7, 4]),
        (Signal::Line, "app", Vec::new(), [7, 7]),
    ] {
        let mut setup = TestSetup::new();
        let week = Period(7 * DAY_NS);
        let limits = Limits { retention_period: week, block_retention: week, ..Limits::default() };
        setup.limits = Limits { compactor_blocks_retention_period: week, retention_stream, ..limits }.fixed();
        let store = Store::open(signal, setup.shared()).await.unwrap();
        store.started().await.unwrap();
        let mut batch = BatchBuilder::new(Tenant::single(), signal, NOW_NS);
        let body = model::sample::float_body(1.0);
        let debug = Labels::from_pairs([("level", "debug")]);
        let metadata = if signal == Signal::Line { debug.as_ref() } else { LabelsRef::EMPTY };
        for name in ["a", "b"] {
            let rows = (-9..=0).map(|day| RowRef { ts_ns: NOW_NS + day * DAY_NS, body: &body, metadata });
            batch.add_rows(Labels::from_pairs([(label, name)]).as_ref(), rows);
        }
        store.append(batch.build()).await.unwrap();
        store.flush(None).await.unwrap();
        assert_eq!(blocks(&store), 1);
        let expired = expired_rows(&setup, signal, None, NOW_NS + 1).await;
        let old_rows: i64 = periods.iter().map(|period| (10 - period).max(0)).sum();
        assert_eq!(expired, old_rows as u64, "{signal:?}: the preview finds the old rows");
        for today in 0..=22 {
            let now_ns = NOW_NS + today * DAY_NS + 1;
            let predicted = block_rows(&store) - expired_rows(&setup, signal, None, now_ns).await;
            store.retain(now_ns).await.unwrap();
            assert_eq!(block_rows(&store), predicted, "{signal:?}, day {today}");
            let again = store.retain(now_ns + HOUR_NS).await.unwrap();
            assert_eq!((again.removed, again.rewritten), (0, 0), "{signal:?}, day {today}");
            let stored = stored_days(&store, signal, label).await;
            for ((name, period), day) in
                ["a", "b"].into_iter().zip(periods).flat_map(|one| (-9..=0).map(move |day| (one, day)))
            {
                let is_stored = stored.contains(&(name.to_owned(), day));
                let overdue = today - day - period;
                assert!(
                    overdue == 0 || is_stored == (overdue < 0),
                    "{signal:?}, day {today}: {name} of day {day}"
                );
            }
        }
        assert_eq!(blocks(&store), 0);
    }
}
