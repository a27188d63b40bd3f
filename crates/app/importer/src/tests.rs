use super::*;
use crate::loki_files::{Entry, Layout, Series, write};
use base::unit::{DAY_NS, SECOND_NS};
use bucket::Bucket;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use model::Labels;
use parking_lot::Mutex;
use serde_json::{Value, json};

/// Records the pushed lines, and also answers as Loki's compactor.
#[derive(Default)]
struct FakeServer {
    description: Mutex<Value>,
    deletes: Mutex<Value>,
    /// Statuses of the next pushes, the last one first.
    statuses: Mutex<Vec<u16>>,
    lines: Mutex<Vec<String>>,
}

impl FakeServer {
    fn respond(&self, tenant: &str, path: &str, body: Option<Bytes>) -> (u16, String) {
        if path.ends_with("/delete") {
            return (200, self.deletes.lock().to_string());
        }
        let Some(body) = body else {
            let mut description = self.description.lock().clone();
            if description["tenant"].is_null() {
                description["tenant"] = tenant.into();
            }
            return (200, description.to_string());
        };
        if let Some(status) = self.statuses.lock().pop() {
            return (status, "no".to_owned());
        }
        let message = snap::raw::Decoder::new().decompress_vec(&body).unwrap();
        let push = wire::loki::proto::push(&message).unwrap();
        for stream in push.streams() {
            self.lines
                .lock()
                .extend(push.entries(stream).map(|entry| String::from_utf8_lossy(entry.line).into_owned()));
        }
        (200, r#"{"rejected": 0}"#.to_owned())
    }
}

impl Server for FakeServer {
    fn address(&self) -> String {
        "server".to_owned()
    }

    fn request<'a>(
        &'a self,
        tenant: &'a str,
        path: &'a str,
        body: Option<Bytes>,
    ) -> BoxFuture<'a, Result<(u16, String)>> {
        Box::pin(async move { Ok(self.respond(tenant, path, body)) })
    }
}

struct Setup {
    bucket: Bucket,
    file: Value,
    server: Arc<FakeServer>,
    state: tempfile::TempDir,
}

#[derive(Debug)]
struct Run {
    plan: Plan,
    totals: Totals,
    lines: Vec<String>,
    warnings: String,
}

const DAY: i64 = 20_000;
const START_S: i64 = DAY * 86_400;

impl Setup {
    fn new() -> Self {
        let server = Arc::new(FakeServer { deletes: Mutex::new(json!([])), ..FakeServer::default() });
        Self { bucket: Bucket::memory(), file: Value::Null, server, state: tempfile::tempdir().unwrap() }
    }

    /// Stores a chunk with `lines` at seconds after [`START_S`], and an index file for it. Returns the names of both.
    async fn add(&self, tenant: &str, label: &str, lines: &[(i64, &str)]) -> [String; 2] {
        let entries: Vec<_> = lines
            .iter()
            .map(|(second, text)| Entry {
                time_ns: (START_S + second) * SECOND_NS,
                line: text.as_bytes(),
                metadata: &[("user", "u")],
            })
            .collect();
        let labels = [(label, "x")];
        let (entry, bytes) =
            write::chunk(tenant, &Labels::from_pairs(labels), &entries, write::Format::default()).unwrap();
        let index =
            write::index(3, &[Series { tenant: Some(tenant), labels: &labels, chunks: &[entry] }]).unwrap();
        let table = entries[0].time_ns / DAY_NS;
        let names = [
            Layout::V12.name(tenant, entry.chunk),
            format!("index/index_{table}/{}-node.tsdb.gz", entry.chunk.checksum),
        ];
        self.bucket.put(&names[0], bytes.into()).await.unwrap();
        self.bucket.put(&names[1], index.into()).await.unwrap();
        names
    }

    async fn add_unindexed(&self, label: &str, lines: &[(i64, &str)]) {
        self.bucket.delete(&self.add("a", label, lines).await[1]).await.unwrap();
    }

    async fn replace(&self, name: &str, bytes: Bytes) -> Bytes {
        let old = self.bucket.get(name).await.unwrap();
        self.bucket.delete(name).await.unwrap();
        self.bucket.put(name, bytes).await.unwrap();
        old
    }

    async fn run(&self) -> Run {
        self.run_with(&|_, _| {}).await.unwrap()
    }

    async fn run_with(&self, change: &dyn Fn(&mut Options, &mut LokiOptions)) -> Result<Run> {
        let mut loki =
            LokiOptions { deletes: DeleteSource::Api(self.server.clone()), ..LokiOptions::default() };
        let mut options = Options {
            product: Product::Tempo,
            location: String::new(),
            expand_env: false,
            tenants: Vec::new(),
            org_id: None,
            range: i64::MIN..i64::MAX,
            rate_bytes: 0,
            workers: 1,
            state_directory: self.state.path().into(),
            again: false,
            restores_deleted: false,
        };
        change(&mut options, &mut loki);
        options.product = Product::Loki(loki);
        let warnings = Arc::new(Mutex::new(String::new()));
        let collected = warnings.clone();
        let progress = Arc::new(Progress::new(Box::new(move |text| collected.lock().push_str(text))));
        let location =
            location::Location { buckets: vec![self.bucket.clone().into()], file: self.file.clone() };
        let mut import =
            Import::plan_in(Context::new(options, location, self.server.clone(), progress.clone())?).await?;
        let plan = std::mem::take(&mut import.plan);
        import.run().await?;
        let lines = std::mem::take(&mut *self.server.lines.lock());
        let warnings = warnings.lock().clone();
        Ok(Run { plan, totals: progress.totals(), lines, warnings })
    }

    async fn error(&self, change: &dyn Fn(&mut Options, &mut LokiOptions)) -> String {
        let error = self.run_with(change).await.unwrap_err();
        assert!(self.server.lines.lock().is_empty());
        error.to_string()
    }

    fn request_deletion(&self, query: &str, status: &str) {
        *self.server.deletes.lock() = json!([{
            "request_id": "r1", "query": query, "status": status, "start_time": START_S + 1, "end_time": START_S + 3, "created_at": START_S,
        }]);
    }
}

#[tokio::test]
async fn the_newest_day_comes_first_and_a_repetition_takes_only_late_chunks() {
    let setup = Setup::new();
    setup.add("a", "app", &[(1, "one"), (2, "two"), (2, "other")]).await;
    setup.add("a", "app", &[(2, "two"), (3, "three")]).await;
    setup.add("b", "app", &[(90_000, "newest")]).await;
    setup.add("a", "__pattern__", &[(1, "internal")]).await;
    let run = setup.run().await;
    assert_eq!(run.lines, ["newest", "one", "two", "other", "three"]);
    assert_eq!((run.plan.requests, run.totals.rows, run.totals.duplicate_rows), (3, 5, 1));
    setup.add("a", "app", &[(0, "late")]).await;
    assert_eq!(setup.run().await.lines, ["late"]);
    assert_eq!(setup.run().await.plan.requests, 0);
    assert!(setup.error(&|_, loki| loki.detection = Detection::Off).await.contains("--detection"));
    assert_eq!(setup.run_with(&|options, _| options.again = true).await.unwrap().lines.len(), 6);
}

#[tokio::test]
async fn random_replicas_give_each_line_once() {
    let setup = Setup::new();
    let mut expected = std::collections::BTreeSet::new();
    for seed in 0..40u8 {
        let [stream, start, length, ..] = source::work_id(&[&[seed]]).to_le_bytes().map(i64::from);
        let label = format!("s{}", stream % 3);
        let texts: Vec<_> =
            (start..=start + length / 4).map(|second| (second, format!("{label} {second}"))).collect();
        setup
            .add(
                "a",
                &label,
                &texts.iter().map(|(second, text)| (*second, text.as_str())).collect::<Vec<_>>(),
            )
            .await;
        expected.extend(texts.into_iter().map(|(_, text)| text));
    }
    let mut lines = setup.run().await.lines;
    lines.sort();
    assert_eq!(lines, Vec::from_iter(expected));
}

#[tokio::test]
async fn a_wider_range_imports_the_rest_of_a_chunk() {
    let setup = Setup::new();
    setup.add("a", "app", &[(1, "one"), (2, "two"), (3, "three")]).await;
    let range = (START_S + 2) * SECOND_NS..(START_S + 3) * SECOND_NS;
    assert_eq!(setup.run_with(&|options, _| options.range = range.clone()).await.unwrap().lines, ["two"]);
    assert_eq!(setup.run().await.lines, ["one", "two", "three"]);
}

#[tokio::test]
async fn damaged_and_missing_chunks_are_named_and_retried_with_a_large_state() {
    let setup = Setup::new();
    setup.add("a", "app", &[(0, "first")]).await;
    setup.run().await;
    // From this size on, only jobs are recorded. The last bytes are a torn id.
    let state = std::fs::read_dir(setup.state.path()).unwrap().next().unwrap().unwrap().path();
    std::fs::write(state, vec![0; 8 * state::DETAILED_IDS_MAX + 3]).unwrap();
    let [damaged, _] = setup.add("a", "app", &[(1, "repaired")]).await;
    let [missing, _] = setup.add("a", "app", &[(2, "missing")]).await;
    setup.add("a", "app", &[(3, "last")]).await;
    setup.bucket.delete(&missing).await.unwrap();
    let sound = setup.replace(&damaged, "rubbish".into()).await;
    let run = setup.run().await;
    assert_eq!(run.lines, ["first", "last"]);
    assert!(run.warnings.contains(&damaged) && run.plan.problems.texts[0].contains(&missing), "{run:?}");
    assert_eq!((run.totals.problems, run.plan.problems.count), (1, 1));
    setup.replace(&damaged, sound).await;
    assert_eq!(setup.run().await.lines, ["repaired"]);
    assert_eq!(setup.run().await.plan.requests, 0);
}

#[tokio::test]
async fn pending_delete_requests_apply_until_they_are_cancelled() {
    let setup = Setup::new();
    setup.add("a", "app", &[(0, "card 0"), (1, "card 1"), (2, "plain"), (3, "card 3"), (4, "card 4")]).await;
    setup.add("a", "other", &[(-1, "before"), (2, "card")]).await;
    setup.request_deletion(r#"{app="x"} | nonsense("#, "received");
    assert!(setup.error(&|_, _| {}).await.contains("delete request r1"));
    setup.bucket.put("elsewhere/delete_requests/delete_requests.gz", "rubbish".into()).await.unwrap();
    assert!(
        setup.error(&|_, loki| loki.deletes = DeleteSource::Bucket).await.contains("nothing is imported")
    );
    setup.request_deletion(r#"{app="x"} |= "card" | user="u""#, "received");
    let mut lines = setup.run().await.lines;
    lines.sort();
    assert_eq!(lines, ["before", "card", "card 0", "card 4", "plain"]);
    assert_eq!(setup.run().await.plan.requests, 0);
    *setup.server.deletes.lock() = json!([]);
    assert_eq!(setup.run().await.lines, ["card 0", "card 1", "plain", "card 3", "card 4"]);
}

#[tokio::test]
async fn unindexed_chunks_need_the_flag_and_obey_what_loki_has_deleted() {
    let mut setup = Setup::new();
    setup.add_unindexed("app", &[(2, "deleted"), (5, "rescued")]).await;
    setup.add_unindexed("brief", &[(9, "expired")]).await;
    assert!(setup.run().await.plan.problems.texts[0].contains("no TSDB index"));
    setup.add("a", "app", &[(1, "ingested after the deletion")]).await;
    setup.request_deletion(r#"{app="x"}"#, "processed");
    let run = setup.run().await;
    assert_eq!((run.lines.len(), run.plan.problems.count), (1, 0));
    assert!(run.plan.notes.concat().contains("without an index entry: 2."));
    let rule = json!({"selector": r#"{brief="x"}"#, "period": "24h"});
    setup.file = json!({"compactor": {"retention_enabled": true}, "limits_config": {"retention_period": 0, "retention_stream": [rule]}});
    let run =
        setup.run_with(&|options, loki| (options.again, loki.list_chunks) = (true, true)).await.unwrap();
    assert_eq!(run.lines, ["ingested after the deletion", "rescued"]);
}

#[tokio::test]
async fn tenants_are_merged_only_on_request() {
    let setup = Setup::new();
    *setup.server.description.lock() = json!({"tenant": "fake"});
    setup.add("a", "app", &[(1, "of a")]).await;
    setup.add("b", "app", &[(1, "of b")]).await;
    let only = |name: &'static str| {
        move |options: &mut Options, _: &mut LokiOptions| options.tenants = vec![name.into()]
    };
    assert!(setup.error(&|_, _| {}).await.contains("would be merged"));
    assert!(setup.error(&only("c")).await.contains("include a, b"));
    assert_eq!(setup.run_with(&only("a")).await.unwrap().lines, ["of a"]);
    assert!(setup.error(&only("b")).await.contains("an earlier run"));
    assert_eq!(setup.run_with(&only("b=fake")).await.unwrap().lines, ["of b"]);
}

#[tokio::test]
async fn chunks_beyond_the_retention_of_their_stream_are_left_out() {
    let setup = Setup::new();
    *setup.server.description.lock() = json!({
        "now_ns": (DAY + 10) * DAY_NS, "retention_period": "5d", "discover_service_name": ["app"],
        "retention_stream": [{"selector": r#"{service_name="x"}"#, "period": "30d"}],
    });
    setup.add("a", "app", &[(1, "kept")]).await;
    setup.add("a", "other", &[(1, "expired")]).await;
    let run = setup.run().await;
    assert_eq!((run.lines, run.plan.tenants[0].expired.objects), (vec!["kept".to_owned()], 1));
}

#[tokio::test]
async fn only_accepted_pushes_count_as_finished_and_the_rate_is_limited() {
    let setup = Setup::new();
    setup.add("a", "app", &[(1, "one")]).await;
    *setup.server.statuses.lock() = vec![400, 503, 403];
    assert!(setup.error(&|_, _| {}).await.contains("status 403"));
    assert_eq!(setup.run().await.totals.rejected_rows, 1);
    let started = std::time::Instant::now();
    let run = setup.run_with(&|options, _| options.rate_bytes = 200).await.unwrap();
    assert_eq!(run.lines, ["one"]);
    assert!(started.elapsed().as_secs_f64() >= run.totals.bytes as f64 / 200.0);
}

#[test]
fn urls_and_configuration_files_name_their_stores() {
    let store = location::parse("gs://logs/a/b").unwrap();
    assert_eq!((&*store.gcs.bucket_name, &*store.object_store.storage_prefix), ("logs", "a/b"));
    assert!(!location::parse("s3://key:hunter2@host/logs").unwrap_err().to_string().contains("hunter2"));
    let loki = json!({
        "common": {"path_prefix": "/loki", "storage": {"s3": {"bucketnames": "one, two", "region": "eu"}}},
        "storage_config": {"aws": {"region": "us"}, "named_stores": {"gcs": {"new": {"bucket_name": "three"}}}},
        "schema_config": {"configs": (["filesystem", "s3", "s3", "new"].map(|store| json!({"object_store": store})))},
    });
    let stores = migrate::source_stores::of_loki(&loki).unwrap();
    let names: Vec<_> = stores
        .iter()
        .map(|store| [&*store.s3.bucketnames, &store.s3.region, &store.gcs.bucket_name].concat())
        .collect();
    assert_eq!(names, ["", "oneus", "twous", "three"]);
    assert_eq!(stores[0].filesystem.chunks_directory, "/loki/chunks");
    let tempo = json!({"storage": {"trace": {"backend": "s3", "s3": {"bucket": "traces", "prefix": "p"}}}});
    let store = migrate::source_stores::of_tempo(&tempo).unwrap();
    assert_eq!((&*store.s3.bucketnames, &*store.object_store.storage_prefix), ("traces", "p"));
}
