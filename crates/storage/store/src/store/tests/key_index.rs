//! Key indexes leave out blocks, and never a row.

mod emitted;

use super::*;
use base::unit::{DAY_NS, HOUR_NS};
use model::{FieldValue, LineFilter, Needle, Predicate};
use xxhash_rust::xxh3::xxh3_128;

const DAYS: i64 = 24;

fn id(day: i64, kind: u8) -> String {
    format!("{:032x}", xxh3_128(&[day as u8, kind]) | 1 << 124)
}

/// Lines of a day, with ids of several lengths. Each third day has so many long ones that their short parts get no keys.
fn lines(day: i64) -> Vec<String> {
    let mut lines = vec![
        format!("request={} done", &id(day, 0)[..16]),
        format!("Trace {}.", id(day, 1).to_uppercase()),
        format!("order-{}-{}x", id(day, 2), id(day, 3)),
        format!(
            "{}Exception",
            ["Quota", "Timeout", "Unknown"][day as usize % 3].repeat(1 + day as usize / 20)
        ),
    ];
    lines.push(format!("paid order={} ", 7_000_000 + day));
    lines.extend((10..if day % 3 == 0 { 200 } else { 0 }).map(|kind| id(day, kind)));
    // Numbers that make the block large enough for the keys of a few ids.
    lines.extend((0..=255).map(|kind| (xxh3_128(&[day as u8, kind, 0]) % 10u128.pow(14)).to_string() + "s"));
    lines
}

/// Writes a block for each of `days`.
async fn write(store: &Store, days: std::ops::Range<i64>) {
    for day in days {
        let lines = lines(day);
        let metadata = Labels::from_pairs([(&*format!("name{}", day % 5), &*id(day, 4))]);
        let rows = (0..).zip(&lines).map(|(at, line)| RowRef {
            ts_ns: NOW_NS - day * DAY_NS + at,
            body: line.as_bytes(),
            metadata: metadata.as_ref(),
        });
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, NOW_NS);
        batch.add_rows(Labels::from_pairs([("app", &*format!("app{day}"))]).as_ref(), rows);
        assert_eq!(store.append(batch.build()).await.unwrap().rejected, []);
        store.flush(None).await.unwrap();
    }
}

/// A setup without background work, which would change the indexes between the steps of a test.
fn setup() -> TestSetup {
    let mut setup = TestSetup::new();
    setup.config.compactor.compaction_interval = Period(0);
    setup
}

fn containing(texts: &[&str], negated: bool) -> Selection {
    let any = texts.iter().map(|text| Needle::text(text.as_bytes())).collect();
    Selection {
        predicates: vec![Predicate::Line(LineFilter { negated, any })],
        ..selection(Direction::Backward)
    }
}

fn with_metadata(name: &str, op: MatchOp, value: &str) -> Selection {
    let predicates = vec![Predicate::Metadata(Matcher::new(name, op, value).unwrap())];
    Selection { predicates, ..selection(Direction::Backward) }
}

/// Returns the number of rows and of the blocks with matching streams that were opened.
async fn cost(store: &Store, selection: Selection) -> (usize, u64) {
    let stats = selection.stats.clone();
    let rows = rows_of(&runs(store, selection).await).len();
    (rows, stats.blocks.load(std::sync::atomic::Ordering::Relaxed))
}

/// Compares searches for parts of lines with a search in the lines of `days` themselves.
async fn check(store: &Store, days: std::ops::Range<i64>) {
    let all: Vec<String> = days.flat_map(lines).collect();
    for day in [0, 1, 9, 22] {
        for line in lines(day).iter().take(5) {
            for (start, len) in [(0, 99), (1, 16), (8, 16), (7, 31), (6, 32), (20, 33), (3, 6)] {
                let Some(part) = line.get(start..line.len().min(start + len)) else { continue };
                let expected = all.iter().filter(|line| line.contains(part)).count();
                assert_eq!(cost(store, containing(&[part], false)).await.0, expected, "{part}");
            }
        }
    }
    let one = id(1, 2);
    let other = id(22, 3);
    let either = all.iter().filter(|line| line.contains(&one) || line.contains(&other)).count();
    assert_eq!(cost(store, containing(&[&one, &other], false)).await.0, either);
    assert_eq!(cost(store, containing(&[&one, &other], true)).await.0, all.len() - either);
    assert_eq!(
        cost(store, containing(&[&one, " "], false)).await.0,
        all.iter().filter(|line| line.contains(&one) || line.contains(' ')).count()
    );
    assert_eq!(cost(store, with_metadata("name1", MatchOp::NotEqual, "x")).await.0, all.len());
}

async fn objects(setup: &TestSetup, ending: &str) -> Vec<String> {
    let names = setup.bucket.list("keys").await.unwrap().into_iter().map(|object| object.name);
    names.filter(|name| name.ends_with(ending)).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_opens_only_the_blocks_with_its_keys() {
    let setup = setup();
    let store = setup.open().await;
    write(&store, 0..DAYS).await;
    assert_eq!(cost(&store, containing(&[&id(7, 2)], false)).await, (1, DAYS as u64));
    store.compact_now().await.unwrap();
    kill(store).await;
    let store = setup.open().await;
    assert_eq!(cost(&store, containing(&[&id(7, 2)], false)).await, (1, 1));
    // The days with many long ids may have a short one as a part.
    assert_eq!(cost(&store, containing(&[&id(7, 0)[..16]], false)).await, (1, 1 + DAYS as u64 / 3));
    assert_eq!(cost(&store, containing(&["QuotaQuota"], false)).await, (1, 1));
    assert_eq!(cost(&store, with_metadata("name2", MatchOp::Equal, &id(7, 4))).await, (lines(7).len(), 1));
    let search = |word: &str| {
        let filter = model::RecordFilter::of_words(&[word], false).unwrap();
        Selection { predicates: vec![Predicate::Record(filter.into())], ..selection(Direction::Backward) }
    };
    assert_eq!(cost(&store, search("quotaquota")).await, (1, 1));
    assert_eq!(cost(&store, search(&id(7, 4))).await, (lines(7).len(), 1));
    assert_eq!(cost(&store, with_metadata("name4", MatchOp::Regex, ".+")).await.1, 4);
    assert_eq!(cost(&store, containing(&["order=7000003 "], false)).await, (1, 1));
    let fields = vec![FieldValue { name: "order".to_owned(), value: "7000003".to_owned() }];
    assert_eq!(
        cost(&store, Selection { fields, ..selection(Direction::Backward) }).await,
        (lines(3).len(), 1)
    );
    let matchers = vec![Matcher::new("app", MatchOp::Equal, "app8").unwrap()];
    let found = crate::key_index::find_blocks(
        &store.engine,
        (&Tenant::single(), TimeRange::ALL),
        crate::key_index::RowConditions::streams(&matchers),
        &ScanStats::default(),
        &model::Completeness::REQUIRED,
    )
    .await
    .unwrap();
    assert_eq!(found.iter().map(|meta| meta.min_ns).collect::<Vec<_>>(), [NOW_NS - 8 * DAY_NS]);
    check(&store, 0..DAYS).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn indexes_follow_new_and_removed_blocks() {
    let mut setup = setup();
    setup.limits = Limits { retention_period: Period(30 * DAY_NS), ..Limits::default() }.fixed();
    let store = setup.open().await;
    for end in (3..=DAYS).step_by(3) {
        write(&store, end - 3..end).await;
        assert_eq!(cost(&store, containing(&[&id(end - 1, 2)], false)).await.0, 1);
        store.compact_now().await.unwrap();
        assert!(objects(&setup, ".manifest").await.len() <= 2);
    }
    check(&store, 0..DAYS).await;
    store.retain(NOW_NS + 20 * DAY_NS + HOUR_NS).await.unwrap();
    check(&store, 0..10).await;
    store.compact_now().await.unwrap();
    check(&store, 0..10).await;
    store.retain(NOW_NS + 40 * DAY_NS).await.unwrap();
    for _ in 0..2 {
        store.compact_now().await.unwrap();
        setup.clock.advance(HOUR_NS);
    }
    assert_eq!(objects(&setup, "").await, [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_index_hides_no_row_and_is_written_again() {
    let setup = setup();
    let mut store = setup.open().await;
    write(&store, 0..10).await;
    store.compact_now().await.unwrap();
    for (ending, is_deleted) in [(".keys", false), (".keys", true), (".manifest", false), (".manifest", true)]
    {
        kill(store).await;
        for name in objects(&setup, ending).await {
            let mut bytes = setup.bucket.get(&name).await.unwrap().to_vec();
            bytes[10] ^= 1;
            setup.bucket.delete(&name).await.unwrap();
            if !is_deleted {
                setup.bucket.put(&name, bytes.into()).await.unwrap();
            }
        }
        store = setup.open().await;
        assert_eq!(cost(&store, containing(&[&id(7, 2)], false)).await, (1, 10));
        store.compact_now().await.unwrap();
        assert_eq!(cost(&store, containing(&[&id(7, 2)], false)).await, (1, 1));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_background_work_indexes_small_blocks_after_a_day() {
    let setup = setup();
    let store = setup.open().await;
    write(&store, 0..10).await;
    for (wait_ns, opened) in [(HOUR_NS, 10), (DAY_NS, 1)] {
        setup.clock.advance(wait_ns);
        store.engine.maintain_key_indexes(CompactionMode::Background).await.unwrap();
        assert_eq!(cost(&store, containing(&[&id(7, 2)], false)).await, (1, opened));
    }
}

/// Checks the values of the label `app` in `days`. Returns the number of blocks that this has to open.
async fn check_apps(store: &Store, days: std::ops::Range<i64>, stored_days: i64) -> usize {
    let range = TimeRange::new(NOW_NS - (days.end - 1) * DAY_NS, NOW_NS - days.start * DAY_NS + HOUR_NS);
    let Selection { tenant, signal, budget, .. } = selection(Direction::Forward);
    let query = StreamQuery {
        tenant,
        signal,
        range,
        matchers: Vec::new(),
        completeness: model::Completeness::REQUIRED,
        budget,
        arrived_within_ns: None,
        keeps_runs: false,
    };
    let mut expected: Vec<_> =
        (days.start..days.end.min(stored_days)).map(|day| format!("app{day}")).collect();
    expected.sort();
    assert_eq!(store.label_values(query.clone(), "app").await.unwrap(), expected);
    assert_eq!(store.label_names(query.clone()).await.unwrap(), ["app"]);
    let part = Arc::new(crate::label_set::LabelPart::Values("app".to_owned()));
    let texts = Arc::default();
    crate::key_index::find_label_texts(
        &store.engine,
        (&query.tenant, range),
        &part,
        &texts,
        &query.completeness,
    )
    .await
    .unwrap()
    .len()
}

#[tokio::test(flavor = "multi_thread")]
async fn labels_come_from_summaries_of_exactly_the_blocks_in_the_range() {
    let mut setup = setup();
    setup.limits = Limits { retention_period: Period(30 * DAY_NS), ..Limits::default() }.fixed();
    let store = setup.open().await;
    for days in [0..10, 10..20] {
        write(&store, days).await;
        store.compact_now().await.unwrap();
    }
    write(&store, 20..DAYS).await;
    assert_eq!(objects(&setup, ".manifest").await.len(), 1);
    assert_eq!(check_apps(&store, 0..DAYS, DAYS).await, 4);
    assert_eq!(check_apps(&store, 5..15, DAYS).await, 0);
    store.retain(NOW_NS + 18 * DAY_NS + HOUR_NS).await.unwrap();
    assert_eq!(check_apps(&store, 0..DAYS, 12).await, 0);
    // The index stays, because more than half of its blocks do.
    let manifests = objects(&setup, ".manifest").await;
    store.compact_now().await.unwrap();
    assert_eq!(objects(&setup, ".manifest").await, manifests);
    assert_eq!(check_apps(&store, 0..DAYS, 12).await, 0);
    let name = manifests[0].replace("manifests", "labels").replace(".manifest", ".labels");
    let summary = String::from_utf8_lossy(&setup.bucket.get(&name).await.unwrap()).into_owned();
    assert!(summary.contains("app11") && !summary.contains("app12"), "labels of removed blocks stay");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_or_damaged_summary_hides_no_label_and_is_written_again() {
    let setup = setup();
    let mut store = setup.open().await;
    write(&store, 0..10).await;
    store.compact_now().await.unwrap();
    for is_deleted in [true, false] {
        kill(store).await;
        let name = objects(&setup, ".labels").await.remove(0);
        let mut bytes = setup.bucket.get(&name).await.unwrap().to_vec();
        bytes[15] ^= 1;
        setup.bucket.delete(&name).await.unwrap();
        if !is_deleted {
            setup.bucket.put(&name, bytes.into()).await.unwrap();
        }
        store = setup.open().await;
        assert_eq!(check_apps(&store, 0..10, 10).await, 10);
        store.compact_now().await.unwrap();
        assert_eq!(check_apps(&store, 0..10, 10).await, 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn indexes_of_a_newer_program_are_left_alone() {
    let setup = setup();
    let store = setup.open().await;
    write(&store, 0..10).await;
    let folder = format!("keys/logs/{}", Tenant::single());
    let manifest = [&b"TFM\x03"[..], &xxhash_rust::xxh3::xxh3_64(b"TFM\x03").to_le_bytes()].concat();
    let names = [format!("{folder}/manifests/1.manifest"), format!("{folder}/parts/2.keys")];
    for name in &names {
        setup.bucket.put(name, manifest.clone().into()).await.unwrap();
    }
    for _ in 0..2 {
        store.compact_now().await.unwrap();
        setup.clock.advance(HOUR_NS);
    }
    assert_eq!(objects(&setup, "").await, names);
    assert_eq!(cost(&store, containing(&[&id(7, 2)], false)).await, (1, 10));
}

#[tokio::test(flavor = "multi_thread")]
async fn cached_blocks_are_searched_without_indexes_and_filters_during_an_outage() {
    let setup = setup();
    let store = setup.open().await;
    write(&store, 0..9).await;
    store.compact_now().await.unwrap();
    let all = texts(&store).await.len();
    setup.bucket.set_connection(bucket::Connection::Refuses);
    assert_eq!(cost(&store, containing(&[&id(7, 2)], false)).await.0, 1);
    assert_eq!(cost(&store, containing(&[&id(7, 2)], true)).await.0, all - 1);
    let names = store.label_names(selection(Direction::Forward).stream_query()).await.unwrap();
    assert_eq!(names, ["app"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn spans_that_were_indexed_without_periods_are_indexed_once_more() {
    let setup = setup();
    let open = async || {
        let store = Store::open(Signal::Span, setup.shared()).await.unwrap();
        store.started().await.unwrap();
        store
    };
    let store = open().await;
    for day in 2..12u8 {
        let duration_ns = if day == 9 { 10 * DAY_NS } else { 1 };
        let mut body = Vec::new();
        model::span::Span { trace_id: [day; 16], duration_ns, ..Default::default() }.encode_body(&mut body);
        let row = RowRef { ts_ns: NOW_NS - i64::from(day) * DAY_NS, body: &body, metadata: LabelsRef::EMPTY };
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Span, NOW_NS);
        batch.add_rows(Labels::from_pairs([("app", "a")]).as_ref(), [row]);
        assert_eq!(store.append(batch.build()).await.unwrap().rejected, []);
        store.flush(None).await.unwrap();
    }
    store.compact_now().await.unwrap();
    kill(store).await;
    for name in objects(&setup, ".manifest").await {
        let mut old = index::keys::Manifest::decode(&setup.bucket.get(&name).await.unwrap()).unwrap();
        old.blocks.iter_mut().for_each(|block| block.missing_classes |= crate::loaded_indexes::PERIOD_KEYS);
        old.parts.clear();
        setup.bucket.delete(&name).await.unwrap();
        setup.bucket.put(&name, old.encode().into()).await.unwrap();
    }
    let store = open().await;
    let running =
        || Selection { signal: Signal::Span, running_at_ns: Some(NOW_NS), ..selection(Direction::Forward) };
    assert_eq!(cost(&store, running()).await, (0, 0));
    let mut manifests = Vec::new();
    for mode in [CompactionMode::Background, CompactionMode::Forced, CompactionMode::Forced] {
        setup.clock.advance(HOUR_NS);
        store.engine.maintain_key_indexes(mode).await.unwrap();
        assert_eq!(cost(&store, running()).await, (1, 1));
        manifests.push(objects(&setup, ".manifest").await);
    }
    assert_eq!((manifests[1].len(), &manifests[1]), (1, &manifests[2]));
}
