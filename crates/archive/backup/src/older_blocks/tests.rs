use super::*;
use base::Clock;
use model::{Labels, LabelsRef, PartialResponse, RowColumns, RowRef, Stream, Tenant};
use std::path::Path;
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
    let mut times: Vec<i64> = catalogue.state().all_blocks().map(|meta| meta.min_ns).collect();
    times.sort_unstable();
    times
}

/// Starts a server of the name `node` on `bucket`, which had its blocks in `folder` before.
async fn start_after(folder: &Path, bucket: &Bucket, node: &str) {
    let mut config = Config::for_tests();
    config.common.storage.filesystem.chunks_directory = folder.display().to_string();
    start(&config, bucket, Vec::new(), Vec::new(), node).await.unwrap();
}

#[tokio::test]
async fn a_directory_is_added_once_to_a_bucket_with_data() {
    let folder = tempfile::tempdir().unwrap();
    let bucket = Bucket::memory();
    let local = store::folder_bucket(folder.path()).unwrap();
    add(&bucket, Signal::Line, 5 * DAY_NS).await;
    add(&local, Signal::Line, 3 * DAY_NS).await;
    let rules = |bucket: &Bucket| Documents::open(bucket, StateKind::RuleGroups);
    let groups = include_str!("../../../../alerting/rules/src/store/golden/owner-v1.yaml");
    rules(&local).update("fake/prometheus", |_| Ok(Edit::Replace(groups.into(), ()))).await.unwrap();
    start_after(folder.path(), &bucket, "a").await;
    assert!(rules(&bucket).read("fake/prometheus").await.unwrap().is_some());
    assert!(crate::restored_copy::read_storage_mark(&bucket).await.unwrap().is_none(), "it goes on alerting");

    add(&local, Signal::Line, 6 * DAY_NS).await;
    start_after(folder.path(), &bucket, "a").await;
    assert_eq!(times(&bucket, Signal::Line).await, [3 * DAY_NS, 5 * DAY_NS]);
    let error = refuse_moved(&local).await.unwrap_err().to_string();
    assert!(error.contains("copied to memory"), "{error}");
    refuse_moved(&bucket).await.unwrap();
}

#[tokio::test]
async fn documents_arrive_before_the_blocks_and_only_once() {
    let folder = tempfile::tempdir().unwrap();
    let bucket = Bucket::memory();
    let local = store::folder_bucket(folder.path()).unwrap();
    let documents = |bucket: &Bucket| Documents::open(bucket, StateKind::People);
    let write = async |bucket: &Bucket, names: &[&str]| {
        let entries = Vec::from_iter(names.iter().map(|name| serde_json::json!({"name": name})));
        let content = serde_json::json!({"version": 1, "entries": entries}).to_string().into_bytes();
        documents(bucket).update("people", |_| Ok(Edit::Replace(content.clone(), ()))).await.unwrap();
    };
    let has_editor = async || {
        let people = documents(&bucket).read("people").await.unwrap().unwrap();
        String::from_utf8_lossy(&people.content).contains("editor")
    };
    write(&local, &["admin", "editor"]).await;
    write(&bucket, &["admin"]).await;
    add(&local, Signal::Line, DAY_NS).await;
    let state = State::of_directory(folder.path()).await.unwrap();
    let older = OlderBlocks {
        folder: folder.path().to_owned(),
        node: "a".to_owned(),
        local: local.clone(),
        bucket: bucket.clone(),
        stores: Vec::new(),
        missing: RwLock::default(),
    };
    bucket.set_connection(bucket::Connection::RefusesFolder("catalogue"));
    tokio::time::pause();
    older.try_restore(&state).await.unwrap_err();
    bucket.set_connection(bucket::Connection::Works);
    assert!(has_editor().await, "the team joins a first administrator");
    assert!(left_marker::begin_copy(&local, &bucket, "a", &Ranges::new()).await.unwrap().has_documents);
}

#[tokio::test]
async fn a_directory_that_has_switched_is_not_restored_without_its_marker() {
    let folder = tempfile::tempdir().unwrap();
    let bucket = Bucket::memory();
    let local = store::folder_bucket(folder.path()).unwrap();
    add(&local, Signal::Line, DAY_NS).await;
    let step = r#"{"step":"switch","claim":"1","to":"memory"}"#;
    local.put("cluster/move/steps/0000000002", step.into()).await.unwrap();
    start_after(folder.path(), &bucket, "a").await;
    assert!(times(&bucket, Signal::Line).await.is_empty());
}

#[test]
fn only_reads_of_the_missing_times_warn() {
    let older = OlderBlocks {
        folder: PathBuf::new(),
        node: "a".to_owned(),
        local: Bucket::memory(),
        bucket: Bucket::memory(),
        stores: Vec::new(),
        missing: RwLock::new(Ranges::from([(Signal::Line.name(), [3, 5])])),
    };
    for (signal, start_ns, count) in [(Signal::Line, 5, 1), (Signal::Line, 6, 0), (Signal::Span, 0, 0)] {
        let partial = PartialResponse::default();
        older.warn(signal, TimeRange::new(start_ns, 9), &partial.completeness()).unwrap();
        assert_eq!(partial.reasons().len(), count);
    }
}

#[tokio::test]
async fn an_interrupted_copy_resumes_under_another_host_name() {
    let folder = tempfile::tempdir().unwrap();
    let bucket = Bucket::memory();
    let local = store::folder_bucket(folder.path()).unwrap();
    add(&local, Signal::Line, DAY_NS).await;
    let ranges = Ranges::from([(Signal::Line.name(), [DAY_NS, DAY_NS])]);
    left_marker::begin_copy(&local, &bucket, "a", &ranges).await.unwrap();
    assert!(left_marker::has_missing_rows(&bucket).await.unwrap());
    let error = refuse_moved(&local).await.unwrap_err().to_string();
    assert!(error.contains("has not finished"), "{error}");

    start_after(folder.path(), &bucket, "renamed").await;
    assert!(!left_marker::has_missing_rows(&bucket).await.unwrap());
    assert_eq!(times(&bucket, Signal::Line).await, [DAY_NS]);
}

#[tokio::test]
async fn a_finished_copy_is_not_repeated_for_another_address() {
    for (finished_ns, copied) in [(None, 1), (Some(1), 0)] {
        let folder = tempfile::tempdir().unwrap();
        let bucket = Bucket::memory();
        let local = store::folder_bucket(folder.path()).unwrap();
        add(&local, Signal::Line, DAY_NS).await;
        let marker = Marker {
            target: "an earlier endpoint".to_owned(),
            node: "a".to_owned(),
            finished_ns,
            has_documents: false,
        };
        left_marker::write(&local, &marker).await.unwrap();
        start_after(folder.path(), &bucket, "a").await;
        assert_eq!(times(&bucket, Signal::Line).await.len(), copied);
    }
}

#[tokio::test]
async fn a_server_without_a_local_storage_copies_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let bucket = Bucket::memory();
    start_after(&folder.path().join("bucket"), &bucket, "a").await;
    start_after(folder.path(), &bucket, "a").await;
    assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0);
    assert!(bucket.list("").await.unwrap().is_empty());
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
    report_missing_in(&mut view, |_, _, _, _| Ok(()));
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
        keeps_runs: false,
    };
    let streams = view.remaining_streams(query, deletions).await.unwrap();
    let times: Vec<i64> = streams.iter().flat_map(|stream| &stream.runs).map(|run| run.min_ns).collect();
    assert_eq!(times, [2]);
}
