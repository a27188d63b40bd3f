//! Pinned rows outlive every kind of retention.

use super::*;
use base::unit::{DAY_NS, HOUR_NS};
use limits::StreamRetention;
use model::{LineFilter, Needle, PinnedRows, PinnedSelection, Predicate, ReadPins};
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};

#[derive(Clone, Debug)]
struct TestPin {
    app: &'static str,
    range: TimeRange,
    text: Option<&'static str>,
    expires_ns: i64,
}

struct TestPins {
    pins: Vec<TestPin>,
    is_unreadable: AtomicBool,
}

impl ReadPins for TestPins {
    fn pinned_rows<'a>(&'a self, _: &'a Tenant, _: Signal, now_ns: i64) -> BoxFuture<'a, Result<PinnedRows>> {
        let contains = |text: &str| {
            Predicate::Line(LineFilter { negated: false, any: vec![Needle::text(text.as_bytes())] })
        };
        let selections = self.pins.iter().filter(|pin| now_ns < pin.expires_ns).map(|pin| PinnedSelection {
            hash: model::stream::fingerprint(format!("{pin:?}").as_bytes()),
            range: pin.range,
            matchers: vec![Matcher::new("app", MatchOp::Equal, pin.app).unwrap()],
            predicate: pin.text.map(contains),
        });
        Box::pin(std::future::ready(if self.is_unreadable.load(Ordering::Relaxed) {
            Err(base::Error::corrupt("the pins are damaged"))
        } else {
            Ok(PinnedRows(selections.map(Arc::new).collect()))
        }))
    }
}

async fn open(setup: &TestSetup, pins: Vec<TestPin>) -> (Store, Arc<TestPins>) {
    let pins = Arc::new(TestPins { pins, is_unreadable: AtomicBool::new(false) });
    let store = Store::open(Signal::Line, setup.shared().with_pins(pins.clone())).await.unwrap();
    store.started().await.unwrap();
    (store, pins)
}

fn rule(selector: &str, days: i64) -> StreamRetention {
    StreamRetention { selector: selector.to_owned(), period: Period(days * DAY_NS), ..Default::default() }
}

async fn stored(store: &Store) -> BTreeSet<(String, i64, String)> {
    rows_of(&runs(store, selection(Direction::Forward)).await).into_iter().collect()
}

/// Stores blocks of an hour, a day and a week, at random times of the last ten days.
async fn write_random_blocks(store: &Store, random: &mut impl FnMut(u64) -> i64) {
    let text = noise(1 << 18);
    for _ in 0..=random(4) {
        let newest_ns = NOW_NS - random(72) * HOUR_NS;
        let minutes = [60, 1440, 10_080][random(3) as usize];
        for app in ["a", "b"] {
            let row =
                |_| (newest_ns - random(minutes) * 60 * SECOND_NS, &text[random(250_000) as usize..][..1000]);
            push(store, app, &Vec::from_iter((0..30).map(row))).await;
        }
        store.flush(None).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_preview_equals_the_deletion() {
    let mut estimates = 0;
    let mut misses = 0;
    for seed in 0..48u64 {
        let mut state = seed;
        let mut random = |end: u64| {
            state = model::stream::fingerprint(&state.to_le_bytes());
            (state % end) as i64
        };
        let mut setup = TestSetup::new();
        let selector =
            [r#"{app="a"}"#, r#"{app="a"} | level="""#, r#"{app=~".+"} | hold="yes""#][random(3) as usize];
        let retention_stream = Vec::from_iter((random(2) == 0).then(|| rule(selector, 1 + random(12))));
        let retention_period = Period([0, 2, 5][random(3) as usize] * DAY_NS);
        setup.limits = Limits { retention_period, retention_stream, ..Limits::default() }.fixed();
        let size_max = [0, 10_000, 30_000, 80_000][random(4) as usize];
        setup.config.compactor.logs_retention_size = ByteSize(size_max);
        let range = TimeRange::new(NOW_NS - (2 + random(6)) * DAY_NS, NOW_NS - 2 * DAY_NS + HOUR_NS);
        let pin = (random(3) == 0).then_some(TestPin { app: "b", range, text: None, expires_ns: i64::MAX });
        let (store, pins) = open(&setup, Vec::from_iter(pin)).await;
        write_random_blocks(&store, &mut random).await;

        let settings = (&setup.config, &setup.limits);
        let parse = row_selector::parse_row_selector;
        let found = crate::expired_rows(&setup.bucket, Signal::Line, settings, parse, Some(&*pins), NOW_NS);
        let found = found.await.unwrap().pop();
        let (predicted, is_estimate) = found.map_or((0, false), |found| (found.rows, found.is_estimate));
        let mut bounds = vec![predicted];
        if is_estimate {
            estimates += 1;
            // The estimated sizes of blocks may be off by this much, because a few rows compress worse than many.
            for percent in [90, 110] {
                setup.config.compactor.logs_retention_size = ByteSize(size_max * percent / 100);
                bounds.push(expired_rows(&setup, Signal::Line, Some(&*pins), NOW_NS).await);
            }
        }
        let before = block_rows(&store);
        // A server removes whole blocks while it still rewrites the others.
        store.engine.retain(NOW_NS).await.unwrap();
        for _ in 0..12 {
            store.retain(NOW_NS).await.unwrap();
        }
        let deleted = before - block_rows(&store);
        misses += u32::from(deleted != predicted);
        assert!(bounds.contains(&deleted), "seed {seed}: {deleted} of {before} rows instead of {bounds:?}");
    }
    assert!((5..40).contains(&estimates) && misses <= 1, "{estimates}, {misses}");
}

#[tokio::test(flavor = "multi_thread")]
async fn retention_keeps_the_rows_that_a_check_of_each_row_keeps() {
    const APPS: [&str; 3] = ["a", "b", "c"];
    let mut outlived = 0;
    for seed in 0..12u64 {
        let mut state = seed;
        let mut random = |end: u64| {
            state = model::stream::fingerprint(&state.to_le_bytes());
            (state % end) as i64
        };
        let (retention_stream, days) = match seed % 3 {
            0 => (Vec::new(), [3, 3, 3]),
            1 => (vec![rule(r#"{app="a"}"#, 1), rule(r#"{app="b"}"#, 6)], [1, 6, 3]),
            _ => (vec![rule(r#"{app="a"} | level="""#, 1)], [1, 3, 3]),
        };
        let mut setup = TestSetup::new();
        setup.limits =
            Limits { retention_period: Period(3 * DAY_NS), retention_stream, ..Limits::default() }.fixed();
        let pins = Vec::from_iter((0..4).map(|_| {
            let start_ns = NOW_NS - random(72) * HOUR_NS;
            TestPin {
                app: APPS[random(3) as usize],
                range: TimeRange::new(start_ns, start_ns + (1 + random(24)) * HOUR_NS),
                text: (random(3) == 0).then_some("x"),
                expires_ns: NOW_NS + random(10) * DAY_NS,
            }
        }));
        let (store, read_pins) = open(&setup, pins.clone()).await;
        for hours in [3, 72] {
            for app in APPS {
                let row = |_| (NOW_NS - random(hours) * HOUR_NS, ["x", "y"][random(2) as usize]);
                push(&store, app, &Vec::from_iter((0..40).map(row))).await;
            }
            store.flush(None).await.unwrap();
        }
        let all = stored(&store).await;
        for now_ns in (0..36).map(|step| NOW_NS + step * 7 * HOUR_NS) {
            let predicted =
                block_rows(&store) - expired_rows(&setup, Signal::Line, Some(&*read_pins), now_ns).await;
            store.retain(now_ns).await.unwrap();
            assert_eq!(block_rows(&store), predicted, "seed {seed}, {now_ns}: the preview");
            let remaining = stored(&store).await;
            for row @ (app, ts_ns, text) in &all {
                let is_pinned = pins.iter().any(|pin| {
                    let has_text = pin.text.is_none_or(|wanted| text.contains(wanted));
                    now_ns < pin.expires_ns && pin.app == app && pin.range.contains(*ts_ns) && has_text
                });
                let overdue_ns =
                    now_ns - ts_ns - days[APPS.iter().position(|one| one == app).unwrap()] * DAY_NS;
                if is_pinned || !(1..=DAY_NS).contains(&overdue_ns) {
                    assert_eq!(
                        remaining.contains(row),
                        is_pinned || overdue_ns <= 0,
                        "seed {seed}, {now_ns}: {row:?}"
                    );
                }
                outlived += usize::from(is_pinned && overdue_ns > DAY_NS);
            }
        }
        assert_eq!(blocks(&store), 0);
    }
    assert!(outlived > 500, "{outlived}");
}

/// A pin of the stream `a` in the hour from [`NOW_NS`], for 100 days.
fn first_hour() -> Vec<TestPin> {
    let range = TimeRange::new(NOW_NS, NOW_NS + HOUR_NS);
    vec![TestPin { app: "a", range, text: None, expires_ns: NOW_NS + 100 * DAY_NS }]
}

#[tokio::test(flavor = "multi_thread")]
async fn age_size_and_free_space_leave_only_pinned_rows_and_wait_for_unreadable_pins() {
    for reason in ["age", "selector", "metadata", "size", "free space"] {
        let mut setup = TestSetup::new();
        let mut limits = Limits::default();
        match reason {
            "age" => limits.retention_period = Period(DAY_NS),
            "selector" => limits.retention_stream = vec![rule(r#"{app=~".+"}"#, 1)],
            "metadata" => limits.retention_stream = vec![rule(r#"{app=~".+"} | level="""#, 1)],
            "size" => setup.config.compactor.logs_retention_size = ByteSize(1),
            _ => {}
        }
        setup.limits = limits.fixed();
        let (store, pins) = open(&setup, first_hour()).await;
        push(&store, "a", &[(NOW_NS, "pinned"), (NOW_NS + 2 * HOUR_NS - 1, "later")]).await;
        push(&store, "b", &[(NOW_NS, "other")]).await;
        store.flush(None).await.unwrap();
        let after_days = async |days: i64| {
            setup.clock.advance(days * DAY_NS);
            if reason == "free space" {
                crate::disk_space::free(&[&store.engine], u64::MAX).await.unwrap();
            }
            store.retain(setup.clock.now_ns()).await.unwrap();
            texts(&store).await
        };
        if reason != "free space" {
            assert_eq!(
                expired_rows(&setup, Signal::Line, Some(&*pins), NOW_NS + 3 * DAY_NS).await,
                2,
                "{reason}"
            );
        }
        pins.is_unreadable.store(true, Ordering::Relaxed);
        assert_eq!(after_days(3).await.len(), 3, "{reason}");
        pins.is_unreadable.store(false, Ordering::Relaxed);
        for _ in 0..3 {
            assert_eq!(after_days(1).await, ["pinned"], "{reason}");
            assert_eq!(store.engine.metrics.blocks_rewritten.get(), 1.0, "{reason}");
        }
        assert_eq!(after_days(100).await, [""; 0], "{reason}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_block_is_lost_unless_it_has_expired_and_has_no_pin() {
    for (days, size_max, has_pin, is_lost) in [
        (1, 0, false, false),
        (0, 1, false, false),
        (1, 0, true, true),
        (0, 1, true, true),
        (9, 1 << 20, false, true),
    ] {
        let mut setup = TestSetup::new();
        setup.limits = Limits { retention_period: Period(days * DAY_NS), ..Limits::default() }.fixed();
        setup.config.compactor.retention_enabled = true;
        setup.config.compactor.compaction_interval = Period(0);
        setup.config.compactor.logs_retention_size = ByteSize(size_max);
        let old_ns = NOW_NS - 3 * DAY_NS;
        let pin =
            TestPin { app: "a", range: TimeRange::new(old_ns, NOW_NS), text: None, expires_ns: i64::MAX };
        let (store, _) = open(&setup, Vec::from_iter(has_pin.then_some(pin))).await;
        push(&store, "a", &[(old_ns, "x")]).await;
        store.flush(None).await.unwrap();
        let state = store.engine.catalogue.state();
        let meta = state.all_blocks().next().unwrap();
        setup.bucket.delete(&meta.name).await.unwrap();

        let error = base::Error::corrupt("missing");
        let completeness = model::Completeness::REQUIRED;
        let is_reported = store.engine.skip_unreadable(meta, error, &completeness).await.is_err();
        store.engine.lost_blocks.note_listing(&state, &[]);
        store.engine.check_lost_blocks().await.unwrap();
        let is_listed = store.engine.lost_blocks.findings.lock().summary().is_some();
        assert_eq!([is_reported, is_listed], [is_lost; 2], "{days} days, {size_max} bytes, {has_pin}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_total_limit_deletes_only_beyond_itself_and_keeps_pinned_rows() {
    for (total_bytes, remaining) in [(1 << 30, 3), (1, 1)] {
        let mut setup = TestSetup::new();
        setup.config.compactor.retention_enabled = true;
        setup.config.compactor.compaction_interval = Period(0);
        setup.config.retention.total = Some(ByteSize(total_bytes));
        let (store, pins) = open(&setup, first_hour()).await;
        push(&store, "a", &[(NOW_NS, "pinned"), (NOW_NS + 2 * HOUR_NS - 1, "later")]).await;
        push(&store, "b", &[(NOW_NS, "other")]).await;
        store.flush(None).await.unwrap();
        assert_eq!(expired_rows(&setup, Signal::Line, Some(&*pins), NOW_NS).await, 3 - remaining);

        Store::make_room(&[&store]).await.unwrap();
        assert_eq!(texts(&store).await.len(), 3, "a mistake can be corrected for one interval");
        setup.clock.advance(3 * DAY_NS);
        Store::make_room(&[&store]).await.unwrap();
        // Another program fills the disk.
        store
            .engine
            .block_disk
            .set_space(Some(base::disk::DiskSpace { free_bytes: 0, total_bytes: 1 << 40 }));
        Store::make_room(&[&store]).await.unwrap();
        let texts = texts(&store).await;
        assert!(texts.len() as u64 == remaining && texts.iter().any(|text| text == "pinned"), "{texts:?}");
        kill(store).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_block_with_a_pin_is_rewritten_once_a_day() {
    let mut setup = TestSetup::new();
    setup.limits = Limits { retention_period: Period(DAY_NS), ..Limits::default() }.fixed();
    let (store, _) = open(&setup, first_hour()).await;
    push(&store, "a", &Vec::from_iter((0..240).map(|hour| (NOW_NS + hour * HOUR_NS, "x")))).await;
    store.flush(None).await.unwrap();
    let mut rewritten = 0;
    for hour in 72..=120 {
        rewritten += store.retain(NOW_NS + hour * HOUR_NS).await.unwrap().rewritten;
    }
    assert_eq!(rewritten, 3);
}
