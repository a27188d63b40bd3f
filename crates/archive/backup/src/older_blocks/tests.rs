use super::*;
use base::Clock;
use model::{Labels, LabelsRef, PartialResponse, RowColumns, RowRef, Stream, Tenant, TimeRange};
use store::block;
use store::catalogue::{Catalogue, Change};
use tenant_state::{Documents, Edit, StateKind};

const DAY_NS: i64 = base::unit::DAY_NS;

fn catalogue(bucket: &Bucket, signal: Signal) -> Catalogue {
    Catalogue::new(bucket.clone(), signal, "a".to_owned(), Clock::System)
}

/// Adds a block with one row, as the server with the local storage has done.
async fn add(bucket: &Bucket, signal: Signal, ts_ns: i64) {
    let row = RowRef { ts_ns, body: &1f64.to_le_bytes(), metadata: LabelsRef::EMPTY };
    let rows =
        vec![(Arc::new(Stream::new(Labels::from_pairs([("app", "a")]))), RowColumns::from_rows([row]))];
    let (meta, bytes) = block::build(Tenant::single(), signal, rows, ts_ns..=ts_ns).unwrap();
    bucket.put(&meta.name, bytes).await.unwrap();
    catalogue(bucket, signal).commit(&Change { added: vec![meta], ..Change::default() }).await.unwrap();
}

async fn times(bucket: &Bucket, signal: Signal) -> Vec<i64> {
    let catalogue = catalogue(bucket, signal);
    catalogue.refresh().await.unwrap();
    catalogue.state().all_blocks().map(|meta| meta.min_ns).collect()
}

fn warnings(missing: &MissingRows, signal: Signal, days: std::ops::Range<i64>) -> usize {
    let partial = PartialResponse::default();
    missing
        .warn(signal, TimeRange::new(days.start * DAY_NS, days.end * DAY_NS), &partial.completeness())
        .unwrap();
    partial.reasons().len()
}

async fn write_rules(bucket: &Bucket, content: &str) {
    let rules = Documents::open(bucket, StateKind::RuleGroups);
    rules.update("fake/loki", |_| Ok(Edit::Replace(content.into(), ()))).await.unwrap();
}

#[tokio::test]
async fn a_disk_moves_into_an_object_store_once() {
    let folder = tempfile::tempdir().unwrap();
    let bucket = Bucket::memory();
    let local = store::folder_bucket(folder.path()).unwrap();
    for day in [3, 5, 4] {
        add(&local, Signal::Line, day * DAY_NS).await;
    }
    add(&local, Signal::Sample, DAY_NS).await;
    write_rules(&local, "old").await;
    let older = OlderBlocks::find(folder.path(), &bucket, "a").await.unwrap().unwrap();
    let missing = Arc::new(MissingRows::new(&bucket, "a", Vec::new()));
    missing.set_own(Ranges::everything());
    assert_eq!(warnings(&missing, Signal::Line, 4..6), 1);

    older.try_copy(&missing).await.unwrap();
    assert_eq!(warnings(&missing, Signal::Line, 0..9), 0);
    assert_eq!(
        times(&bucket, Signal::Line).await,
        [5, 4, 3].map(|day| day * DAY_NS),
        "the newest day comes first"
    );
    assert_eq!(times(&bucket, Signal::Sample).await, [DAY_NS]);
    let rules = Documents::open(&bucket, StateKind::RuleGroups).read("fake/loki").await.unwrap().unwrap();
    assert_eq!(rules.content, "old");

    add(&local, Signal::Line, 6 * DAY_NS).await;
    assert!(OlderBlocks::find(folder.path(), &bucket, "a").await.unwrap().is_none(), "it is copied once");
    let error = refuse_moved(&local).await.unwrap_err().to_string();
    assert!(error.contains("copied to memory"), "{error}");
    refuse_moved(&bucket).await.unwrap();
}

#[tokio::test]
async fn other_nodes_warn_about_the_times_of_missing_blocks() {
    let bucket = Bucket::memory();
    let other = MissingRows::new(&bucket, "b", Vec::new());
    let range = TimeRange::new(3 * DAY_NS, 5 * DAY_NS + 1);
    publish(&bucket, "a", &Ranges::new([(Signal::Line, range)])).await.unwrap();
    other.refresh().await.unwrap();
    assert_eq!(warnings(&other, Signal::Line, 5..6), 1);
    assert_eq!(warnings(&other, Signal::Line, 6..9), 0);
    assert_eq!(warnings(&other, Signal::Line, 0..3), 0);
    assert_eq!(warnings(&other, Signal::Span, 0..9), 0);
    assert_eq!(other.texts().len(), 1);
    publish(&bucket, "a", &Ranges::default()).await.unwrap();
    other.refresh().await.unwrap();
    assert_eq!((warnings(&other, Signal::Line, 0..9), other.texts().len()), (0, 0));
}

#[tokio::test]
async fn a_copy_ends_for_other_nodes_after_the_bucket_has_lost_its_document() {
    let bucket = Bucket::memory();
    let other = MissingRows::new(&bucket, "b", Vec::new());
    publish(&bucket, "a", &Ranges::everything()).await.unwrap();
    other.refresh().await.unwrap();
    for object in bucket.list("").await.unwrap() {
        bucket.delete(&object.name).await.unwrap();
    }
    other.refresh().await.unwrap();
    assert_eq!(warnings(&other, Signal::Line, 0..9), 1);
    publish(&bucket, "a", &Ranges::default()).await.unwrap();
    other.refresh().await.unwrap();
    assert_eq!(warnings(&other, Signal::Line, 0..9), 0);
}

#[tokio::test]
async fn an_interrupted_copy_can_be_finished_by_hand() {
    let folder = tempfile::tempdir().unwrap();
    let bucket = Bucket::memory();
    let local = store::folder_bucket(folder.path()).unwrap();
    add(&local, Signal::Line, DAY_NS).await;
    let marker = Marker { target: bucket.address().to_owned(), node: "a".to_owned(), finished_ns: None };
    write_marker(&local, &marker).await.unwrap();
    publish(&bucket, "a", &Ranges::everything()).await.unwrap();
    assert!(OlderBlocks::find(folder.path(), &bucket, "a").await.unwrap().is_some());

    let other = MissingRows::new(&bucket, "b", Vec::new());
    other.refresh().await.unwrap();
    assert_eq!(warnings(&other, Signal::Line, 0..9), 1, "the node is gone, and its blocks are still missing");
    finish_copy(&local, &bucket).await.unwrap();
    other.refresh().await.unwrap();
    assert_eq!(warnings(&other, Signal::Line, 0..9), 0);
    assert!(OlderBlocks::find(folder.path(), &bucket, "a").await.unwrap().is_none());
}

#[tokio::test]
async fn a_copy_that_resumes_under_another_host_name_ends_its_warning() {
    let folder = tempfile::tempdir().unwrap();
    let bucket = Bucket::memory();
    let local = store::folder_bucket(folder.path()).unwrap();
    add(&local, Signal::Line, DAY_NS).await;
    let marker = Marker { target: bucket.address().to_owned(), node: "a".to_owned(), finished_ns: None };
    write_marker(&local, &marker).await.unwrap();
    publish(&bucket, "a", &Ranges::everything()).await.unwrap();

    let older = OlderBlocks::find(folder.path(), &bucket, "renamed").await.unwrap().unwrap();
    let missing = MissingRows::new(&bucket, &older.node, Vec::new());
    older.try_copy(&missing).await.unwrap();
    missing.refresh().await.unwrap();
    assert_eq!((missing.texts(), times(&bucket, Signal::Line).await), (Vec::new(), vec![DAY_NS]));
}

#[tokio::test]
async fn a_finished_copy_is_not_repeated_for_another_address() {
    let folder = tempfile::tempdir().unwrap();
    let bucket = Bucket::memory();
    let local = store::folder_bucket(folder.path()).unwrap();
    add(&local, Signal::Line, DAY_NS).await;
    for (finished_ns, is_copied) in [(None, true), (Some(1), false)] {
        let marker = Marker { target: "an earlier endpoint".to_owned(), node: "a".to_owned(), finished_ns };
        write_marker(&local, &marker).await.unwrap();
        assert_eq!(OlderBlocks::find(folder.path(), &bucket, "a").await.unwrap().is_some(), is_copied);
    }
}

#[tokio::test]
async fn an_unfinished_copy_is_not_reported_as_finished() {
    let folder = tempfile::tempdir().unwrap();
    let local = store::folder_bucket(folder.path()).unwrap();
    let marker = Marker { target: "memory".to_owned(), node: "a".to_owned(), finished_ns: None };
    write_marker(&local, &marker).await.unwrap();
    let error = refuse_moved(&local).await.unwrap_err().to_string();
    assert!(error.contains("has not finished"), "{error}");
}

#[tokio::test]
async fn a_server_without_a_local_storage_copies_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let bucket = Bucket::memory();
    let find = async |folder: &Path| OlderBlocks::find(folder, &bucket, "a").await.unwrap().is_some();
    assert!(!find(&folder.path().join("bucket")).await);
    assert!(!folder.path().join("bucket").exists());
    assert!(!find(folder.path()).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_that_were_loaded_again_after_a_deletion_stay_visible() {
    let directory = tempfile::tempdir().unwrap();
    let bucket = Bucket::memory();
    for received_ns in [1, 2] {
        add(&bucket, Signal::Line, received_ns).await;
    }
    let mut config = Config::for_tests();
    config.common.path_prefix = directory.path().display().to_string();
    let limits = config.limits_config.clone().fixed();
    let pool = base::Pool::new(1).unwrap();
    let clock = Clock::System;
    let registry = base::metrics::Registry::default();
    let shared = store::SharedResources::new(Arc::new(config), bucket.clone(), limits, clock, registry, pool);
    let store = store::Store::open(Signal::Line, shared.clone()).await.unwrap();
    let mut view: Arc<dyn Select> = Arc::new(store.clone());
    Arc::new(MissingRows::new(&bucket, "a", Vec::new())).warn_in(&mut view);
    store.phase().wait_for(|phase| *phase == store::Phase::Ready).await.unwrap();

    let deletion = deletion::deletes::condition::RowDeletion::new(
        Signal::Line,
        &Tenant::single(),
        r#"{app="a"}"#,
        TimeRange::ALL,
    );
    let deletions: model::Deletions = Arc::new([Arc::new(deletion.unwrap().received_until(1)) as _]);
    let query = model::StreamQuery {
        tenant: Tenant::single(),
        signal: Signal::Line,
        range: TimeRange::ALL,
        matchers: Vec::new(),
        completeness: model::Completeness::REQUIRED,
        budget: base::ByteBudget::unbounded("test"),
        arrived_within_ns: None,
    };
    let streams = view.remaining_streams(query, deletions).await.unwrap();
    let times: Vec<i64> = streams.iter().flat_map(|stream| &stream.runs).map(|run| run.min_ns).collect();
    assert_eq!(times, [2]);
}
