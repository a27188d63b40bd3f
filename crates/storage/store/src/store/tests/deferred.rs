//! Compares counts over the local disk, which fetch large sections only on demand, with those over a remote bucket.

use super::*;
use model::fields::LineFormat;
use model::{FieldProjection, LineFilter, Needle, Predicate, Reduction, ScanCounts, TimeGrid};
use std::collections::BTreeMap;

/// Number of lines. Each field of two random bytes then has a section that is large enough to be deferred.
const ROWS: u64 = 10_000;

async fn fill(setup: &TestSetup) {
    fill_with(setup, |_| String::new()).await;
}

/// Pushes and flushes lines that end with the `suffix` of their number.
async fn fill_with(setup: &TestSetup, suffix: impl Fn(u64) -> String) {
    let store = setup.open().await;
    let line = |row: u64| {
        let random = xxhash_rust::xxh3::xxh3_128(&row.to_le_bytes());
        let [a, b, c, d] = [0, 16, 32, 48].map(|shift| (random >> shift) as u16);
        let id = xxhash_rust::xxh3::xxh3_128(&random.to_le_bytes());
        let level = ["info", "warn"][a as usize % 2];
        let ts_ns = NOW_NS + (row << 20) as i64 + i64::from(b);
        (ts_ns, format!("level={level} id={id:032x} a={a} b={b} c={c} d={d}{}", suffix(row)))
    };
    let lines: Vec<(i64, String)> = (0..ROWS).map(line).collect();
    let lines: Vec<(i64, &str)> = lines.iter().map(|(ts_ns, text)| (*ts_ns, text.as_str())).collect();
    push(&store, "shop", &lines).await;
    store.flush(None).await.unwrap();
    kill(store).await;
}

/// Selection that counts lines by `fields` in cells of `width_ns`, if they contain `text`.
fn counting(fields: &[&str], text: Option<&str>, width_ns: i64) -> Selection {
    let names = fields.iter().map(|name| (*name).to_owned()).collect();
    let reduction = Reduction {
        fields: (!fields.is_empty()).then(|| FieldProjection::new(LineFormat::Logfmt, names)),
        names: Some(Vec::new()),
        grid: Some(TimeGrid { edge_ns: NOW_NS - 1, width_ns }),
        ..Reduction::default()
    };
    let filter = |text: &str| LineFilter { negated: false, any: vec![Needle::text(text.as_bytes())] };
    Selection {
        predicates: text.map(filter).map(Predicate::Line).into_iter().collect(),
        projection: Projection { body: !fields.is_empty(), metadata: false },
        reduction: Some(Arc::new(reduction)),
        ..selection(Direction::Forward)
    }
}

/// Number of rows by time and body, and the work for them.
async fn counts(store: &Store, selection: &Selection) -> (BTreeMap<(i64, Vec<u8>), u32>, ScanCounts) {
    let selection = Selection { stats: Arc::default(), ..selection.clone() };
    let mut counts = BTreeMap::new();
    let stats = selection.stats.clone();
    for run in runs(store, selection).await {
        let rows = run.rows.as_ref();
        for (at, row) in rows.rows().enumerate() {
            *counts.entry((row.ts_ns, row.body.to_vec())).or_default() += rows.count(at);
        }
    }
    (counts, ScanCounts::from(&*stats))
}

#[tokio::test(flavor = "multi_thread")]
async fn counts_over_a_directory_fetch_only_the_large_sections_that_they_read() {
    let mut local = TestSetup::new();
    local.bucket = Bucket::open(&local.config, &Registry::default()).unwrap();
    assert!(local.bucket.local_directory().is_some());
    check_sections(&local).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn counts_over_the_disk_cache_fetch_only_the_large_sections_that_they_read() {
    let mut local = TestSetup::new();
    let cache = tempfile::tempdir().unwrap();
    local.bucket = local.bucket.reconnect_with_cache(cache.path()).unwrap();
    check_sections(&local).await;
}

/// The bucket of `local` has the blocks that it writes on the local disk.
async fn check_sections(local: &TestSetup) {
    let remote = TestSetup::new();
    fill(&remote).await;
    fill(local).await;
    let remote = remote.open().await;
    let day_ns = 86_400 * SECOND_NS;
    let everything = counts(&remote, &selection(Direction::Forward)).await;
    // Each with the greatest percentage of the page that it may fetch.
    for (selection, percent_max) in [
        (counting(&["level"], None, day_ns), 5),
        (counting(&["level"], None, SECOND_NS), 15),
        (counting(&["a", "c"], None, day_ns), 30),
        (counting(&[], Some("level=warn"), SECOND_NS), 30),
        (counting(&["b"], Some(" d=12"), day_ns), 40),
        (counting(&["id"], Some("ffff"), day_ns), 100),
        // More sections than attempts.
        (counting(&["a", "b", "c", "d"], None, day_ns), 100),
    ] {
        let (expected, expected_work) = counts(&remote, &selection).await;
        assert!(!expected.is_empty());
        let store = local.open().await;
        // This loads the tail and the filters.
        store.estimate(Selection { stats: Arc::default(), ..selection.clone() }).await.unwrap();
        let (found, work) = counts(&store, &selection).await;
        assert_eq!(found, expected);
        let rows = |work: ScanCounts| (work.pages_read, work.block_rows, work.rows_passed);
        assert_eq!(rows(work), rows(expected_work));
        assert!(
            work.fetched_bytes * 100 <= everything.1.fetched_bytes * percent_max,
            "{work:?} of {percent_max} %"
        );
        let (again, work) = counts(&store, &selection).await;
        assert_eq!((again, work.fetched_bytes), (expected, 0));
        // Other queries complete the page in the cache.
        let by_d = counting(&["d"], None, SECOND_NS);
        assert_eq!(counts(&store, &by_d).await.0, counts(&remote, &by_d).await.0);
        assert_eq!(counts(&store, &super::selection(Direction::Forward)).await.0, everything.0);
        kill(store).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_for_words_in_a_directory_fetches_no_filter_of_ids() {
    let mut setup = TestSetup::new();
    setup.bucket = Bucket::open(&setup.config, &Registry::default()).unwrap();
    // Each line has other words, so the block gets no template index.
    fill_with(&setup, |row| format!("{row:b}").replace('0', " off").replace('1', " on")).await;
    let search = async |store: &Store, text: &str| counts(store, &counting(&[], Some(text), SECOND_NS)).await;
    let store = setup.open().await;
    let (found, work) = search(&store, "absent").await;
    assert_eq!((found.len(), work.pages_skipped), (0, 1));
    assert!(work.fetched_bytes < 1000, "{work:?}");
    let warnings = search(&store, "warn").await.0;
    assert!(!warnings.is_empty());
    // The filters of words in the cache do not stand for those of ids.
    let (found, work) = search(&store, "0123456789abcdef0123456789abcdef").await;
    assert_eq!((found.len(), work.pages_skipped), (0, 1));
    // A damaged filter excludes nothing.
    let meta = store.engine.catalogue.state().all_blocks().next().unwrap().clone();
    let block =
        store.engine.block_cache.get(&meta, &ScanStats::default(), &Default::default()).await.unwrap();
    let filter = block.word_filter_ranges().remove(0);
    kill(store).await;
    let file = setup.bucket.local_directory().unwrap().join(&meta.name);
    let mut bytes = std::fs::read(&file).unwrap();
    bytes[filter.start as usize..filter.end as usize].fill(0);
    std::fs::write(file, bytes).unwrap();
    let store = setup.open().await;
    assert_eq!(search(&store, "warn").await.0, warnings);
    assert_eq!(search(&store, "absent").await.1.pages_skipped, 0);
}
