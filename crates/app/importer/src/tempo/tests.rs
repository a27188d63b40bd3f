use crate::{Import, Options, Product, Progress, Server};
use base::Result;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::fs;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

const GOLDEN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/golden/tempo_files/bucket/v4");
const ALL: Range<i64> = i64::MIN..i64::MAX;

/// Records the starts of the pushed spans.
#[derive(Default)]
struct FakeServer {
    starts: Mutex<Vec<i64>>,
    next_status: Mutex<Option<u16>>,
}

impl Server for FakeServer {
    fn address(&self) -> String {
        "server".to_owned()
    }

    fn request<'a>(
        &'a self,
        tenant: &'a str,
        _: &'a str,
        body: Option<Bytes>,
    ) -> BoxFuture<'a, Result<(u16, String)>> {
        Box::pin(async move {
            let Some(body) = body else { return Ok((200, json!({"tenant": tenant}).to_string())) };
            let status = self.next_status.lock().take().unwrap_or(200);
            if status == 200 {
                let message = snap::raw::Decoder::new().decompress_vec(&body).unwrap();
                for scope in wire::otlp::traces::proto::traces(&message).unwrap().scopes {
                    self.starts.lock().extend(scope.spans.iter().map(|span| span.start_ns));
                }
            }
            Ok((status, json!({"rejected": 0}).to_string()))
        })
    }
}

struct Setup {
    folder: tempfile::TempDir,
    server: Arc<FakeServer>,
    warnings: Arc<Mutex<String>>,
}

impl Setup {
    fn new() -> Self {
        Self { folder: tempfile::tempdir().unwrap(), server: Arc::default(), warnings: Arc::default() }
    }

    /// Copies a golden block that has two row groups, with `changes` to its description.
    fn add(&self, number: u8, changes: Value) -> PathBuf {
        let block = self.folder.path().join(format!("bucket/shop/00000000-0000-0000-0000-{number:012}"));
        fs::create_dir_all(&block).unwrap();
        for golden in fs::read_dir(GOLDEN).unwrap().map(|entry| entry.unwrap().path()) {
            let mut meta: Value =
                serde_json::from_slice(&fs::read(golden.join("meta.json")).unwrap()).unwrap();
            if meta["compactionLevel"] == 0 {
                meta.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
                fs::write(block.join("meta.json"), meta.to_string()).unwrap();
                fs::copy(golden.join("data.parquet"), block.join("data.parquet")).unwrap();
            }
        }
        block
    }

    async fn plan(&self, range: Range<i64>) -> Import {
        let options = Options {
            product: Product::Tempo,
            location: self.folder.path().join("bucket").display().to_string(),
            expand_env: false,
            tenants: Vec::new(),
            org_id: None,
            range,
            rate_bytes: 0,
            workers: 1,
            state_directory: self.folder.path().join("state"),
            again: false,
            restores_deleted: false,
        };
        let warnings = self.warnings.clone();
        let progress = Progress::new(Box::new(move |text| warnings.lock().push_str(text)));
        Import::plan(options, self.server.clone(), Arc::new(progress)).await.unwrap()
    }

    /// Returns the starts of the spans that arrived.
    async fn run(&self, import: Import, problems: u64) -> Vec<i64> {
        let progress = import.context.progress.clone();
        let pending = import.plan.total(|tenant| tenant.pending);
        import.run().await.unwrap();
        let totals = progress.totals();
        assert_eq!((totals.objects, totals.stored_bytes), (pending.objects, pending.stored_bytes));
        assert_eq!(totals.problems, problems, "{}", self.warnings.lock());
        std::mem::take(&mut *self.server.starts.lock())
    }

    async fn import(&self, range: Range<i64>) -> Vec<i64> {
        self.run(self.plan(range).await, 0).await
    }
}

async fn whole_block() -> Vec<i64> {
    let setup = Setup::new();
    setup.add(0, json!({}));
    let starts = setup.import(ALL).await;
    assert!(starts.len() > 10);
    starts
}

#[tokio::test]
async fn the_plan_names_the_blocks_that_it_leaves_out() {
    let setup = Setup::new();
    let [_, compacted, incomplete, damaged] = [0, 1, 2, 3].map(|number| setup.add(number, json!({})));
    fs::rename(compacted.join("meta.json"), compacted.join("meta.compacted.json")).unwrap();
    fs::remove_file(incomplete.join("meta.json")).unwrap();
    fs::write(damaged.join("meta.json"), "{").unwrap();
    setup.add(4, json!({"format": "vParquet2"}));
    fs::create_dir_all(setup.folder.path().join("bucket/overrides/shop")).unwrap();
    let import = setup.plan(ALL).await;
    let text = import.plan.notes.concat() + &import.plan.problems.texts.concat();
    for part in [
        "expired are left out: 1",
        "02. If Tempo",
        "03: meta.json is damaged",
        "04: its format is \"vParquet2\"",
    ] {
        assert!(text.contains(part), "{text}");
    }
    assert_eq!((import.plan.tenants.len(), import.plan.problems.count), (1, 2));
    assert_eq!(setup.run(import, 0).await, whole_block().await);
}

#[tokio::test]
async fn a_repetition_sends_only_the_row_group_that_was_damaged_or_rejected() {
    let setup = Setup::new();
    let path = setup.add(0, json!({})).join("data.parquet");
    let intact = fs::read(&path).unwrap();
    fs::write(&path, [&[0; 100], &intact[100..]].concat()).unwrap();
    let second = setup.run(setup.plan(ALL).await, 1).await;
    assert!(!second.is_empty() && setup.warnings.lock().contains("row group 1 of 2: column TraceID"));
    fs::write(&path, intact).unwrap();
    *setup.server.next_status.lock() = Some(400);
    assert!(setup.import(ALL).await.is_empty());
    assert_eq!([setup.import(ALL).await, second].concat(), whole_block().await);
    assert_eq!(setup.plan(ALL).await.plan.tenants[0].done.objects, 1);
}

#[tokio::test]
async fn blocks_that_are_compacted_after_the_plan_are_replaced_once() {
    let setup = Setup::new();
    let inputs = [0, 1].map(|number| setup.add(number, json!({})));
    let import = setup.plan(ALL).await;
    setup.add(2, json!({"compactionLevel": 2}));
    inputs.iter().for_each(|block| fs::remove_dir_all(block).unwrap());
    assert_eq!(setup.run(import, 0).await, whole_block().await);
    assert!(setup.import(ALL).await.is_empty());
}

#[tokio::test]
async fn lost_blocks_are_named_newest_first() {
    let setup = Setup::new();
    let older = setup.add(0, json!({}));
    let newer = setup.add(1, json!({"endTime": "2024-01-01T00:00:00Z"}));
    // This block existed before, so it replaces neither.
    setup.add(2, json!({"compactionLevel": 2}));
    let import = setup.plan(ALL).await;
    fs::remove_dir_all(older).unwrap();
    fs::remove_file(newer.join("data.parquet")).unwrap();
    setup.run(import, 2).await;
    let text = setup.warnings.lock();
    assert!(text.find("01: data.parquet is missing").unwrap() < text.find("00 was deleted").unwrap());
}

#[tokio::test]
async fn adjacent_ranges_take_each_span_once() {
    let mut expected = whole_block().await;
    expected.sort_unstable();
    let late = json!({"startTime": "2024-01-01T00:00:00Z", "endTime": "2024-01-01T00:00:00Z"});
    for (changes, earlier) in [(json!({}), 5), (late, 0)] {
        let setup = Setup::new();
        setup.add(0, changes);
        let mut found = setup.import(i64::MIN..expected[5]).await;
        assert_eq!(found.len(), earlier);
        found.extend(setup.import(expected[5]..i64::MAX).await);
        found.sort_unstable();
        assert_eq!(found, expected);
    }
}
