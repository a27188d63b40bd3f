//! Data in S3, Azure Blob Storage and Google Cloud Storage survives the loss of the server and its disk.

use crate::harness::{Server, run, trefoil};
use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

/// Bucket and credentials of the servers that `.ci/servers` starts; not secret.
const BUCKET: &str = "trefoil-test";
const S3: &str = "access_key_id: trefoil, secret_access_key: trefoil-secret, s3forcepathstyle: true";
const AZURE: &str = "AccountName=devstoreaccount1;\
    AccountKey=Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw==";

fn endpoint_from_env(variable: &str) -> String {
    let address = std::env::var(variable).ok().filter(|address| !address.is_empty());
    address.unwrap_or_else(|| panic!("{variable} is not set (see .ci/servers)"))
}

#[tokio::test]
#[ignore = "needs an S3 server"]
async fn lines_in_s3_survive_the_loss_of_the_server() {
    let endpoint = endpoint_from_env("TREFOIL_TEST_S3_ENDPOINT");
    let s3 = format!("s3: {{endpoint: '{endpoint}', bucketnames: {BUCKET}, {S3}}}");
    let s3 = format!("storage: {{{}, {s3}}}", own_prefix("s3"));
    survives_loss_of_server(Server::new(&s3)).await;
}

#[tokio::test]
#[ignore = "needs SeaweedFS"]
async fn lines_in_seaweedfs_survive_the_loss_of_the_server() {
    let endpoint = endpoint_from_env("TREFOIL_TEST_SEAWEEDFS_ENDPOINT");
    let s3 = format!("s3: {{endpoint: '{endpoint}', bucketnames: {BUCKET}, {S3}}}");
    survives_loss_of_server(Server::new(&format!("storage: {{{}, {s3}}}", own_prefix("seaweedfs")))).await;
}

#[tokio::test]
#[ignore = "needs an S3 server"]
async fn a_profile_in_the_files_of_amazon_opens_the_bucket() {
    let endpoint = endpoint_from_env("TREFOIL_TEST_S3_ENDPOINT");
    let s3 = format!("endpoint: '{endpoint}', bucketnames: {BUCKET}, s3forcepathstyle: true");
    let mut server = Server::new(&format!("storage: {{{}, s3: {{{s3}}}}}", own_prefix("profile")));
    let keys = server.dir().join("keys");
    let profiles = "[default]\naws_access_key_id = other\naws_secret_access_key = wrong\n\
                    [logs]\naws_access_key_id = trefoil\naws_secret_access_key = trefoil-secret\n";
    std::fs::write(&keys, profiles).unwrap();
    server.environment = vec![
        ("AWS_SHARED_CREDENTIALS_FILE", keys.display().to_string()),
        ("AWS_PROFILE", "logs".to_owned()),
        ("AWS_ACCESS_KEY_ID", String::new()),
        ("AWS_METADATA_ENDPOINT", "http://127.0.0.1:9".to_owned()),
    ];
    server.start().await;
    let stream = Stream::generate("profile", &crate::harness::now_ns().to_string());
    server.push(&stream.body()).await;
    server.flush().await;
    assert!(stream.read(&server).await == stream.rows);
}

#[tokio::test]
#[ignore = "needs Azurite"]
async fn lines_in_azure_survive_the_loss_of_the_server() {
    let endpoint = endpoint_from_env("TREFOIL_TEST_AZURITE_ENDPOINT");
    let connection = format!("{AZURE};BlobEndpoint={endpoint};");
    let azure = format!("azure: {{connection_string: '{connection}', container_name: {BUCKET}}}");
    let azure = format!("storage: {{{}, {azure}}}", own_prefix("azure"));
    survives_loss_of_server(Server::new(&azure)).await;
}

#[test]
#[ignore = "needs Azurite"]
fn a_missing_bucket_is_named_at_the_start() {
    let endpoint = endpoint_from_env("TREFOIL_TEST_AZURITE_ENDPOINT");
    let connection = format!("{AZURE};BlobEndpoint={endpoint};");
    let azure =
        format!("storage: {{azure: {{connection_string: '{connection}', container_name: no-such-bucket}}}}");
    names_the_missing_bucket(&Server::new(&azure));
}

fn gcs(bucket: &str) -> String {
    let account = endpoint_from_env("TREFOIL_TEST_GCS_ACCOUNT");
    format!(
        "storage: {{{}, gcs: {{service_account: '{account}', bucket_name: {bucket}}}}}",
        own_prefix("gcs")
    )
}

#[tokio::test]
#[ignore = "needs the storage testbench"]
async fn lines_in_gcs_survive_the_loss_of_the_server() {
    survives_loss_of_server(Server::new(&gcs(BUCKET))).await;
}

#[test]
#[ignore = "needs the storage testbench"]
fn a_missing_bucket_of_gcs_is_named_at_the_start() {
    names_the_missing_bucket(&Server::new(&gcs("no-such-bucket")));
}

fn names_the_missing_bucket(server: &Server) {
    let flag = format!("-config.file={}", server.config().display());
    let done = Command::new("timeout").args(["60", env!("CARGO_BIN_EXE_trefoil"), &flag]).output().unwrap();
    let err = String::from_utf8(done.stderr).unwrap();
    assert_eq!(done.status.code(), Some(1), "{err}");
    assert!(err.contains("no-such-bucket") && err.contains("does not exist; create it"), "{err}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an S3 server"]
async fn an_idle_server_does_not_list_its_bucket_and_sees_a_restore() {
    let endpoint = endpoint_from_env("TREFOIL_TEST_S3_ENDPOINT");
    let s3 = format!("s3: {{endpoint: '{endpoint}', bucketnames: {BUCKET}, {S3}}}");
    let mut server = Server::new(&format!("storage: {{{}, {s3}}}", own_prefix("idle")));
    let mut source = Server::new("");
    server.add_config("alertmanager: {poll_interval: 1s}\nruler: {enable_api: true, poll_interval: 1s}\n");
    tokio::join!(server.start(), source.start());
    let stream = Stream::generate("restored", &crate::harness::now_ns().to_string());
    source.push(&stream.body()).await;
    source.flush().await;
    let folder = source.dir().join("backup");
    let config = |of: &Server| format!("-config.file={}", of.config().display());
    run(trefoil(&["backup"]).arg(&folder).arg(config(&source)));

    // Rules and silences are looked for twice a second, and other things once each at first.
    let listings =
        async || server.metric("loki_objstore_bucket_operations_total", "operation=\"iter\"").await;
    let mut known = listings().await;
    let mut since = Instant::now();
    let began = Instant::now();
    while since.elapsed() < Duration::from_secs(5) {
        assert!(began.elapsed() < Duration::from_secs(60), "the server goes on listing: {known}");
        tokio::time::sleep(Duration::from_millis(200)).await;
        let count = listings().await;
        if std::mem::replace(&mut known, count) != count {
            since = Instant::now();
        }
    }
    run(trefoil(&["restore"]).arg(&folder).arg(config(&server)));
    let began = Instant::now();
    while stream.read(&server).await != stream.rows {
        assert!(began.elapsed() < Duration::from_secs(150), "the restored lines are missing");
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

/// Setting for objects apart from those of other tests and runs: a server that compacts theirs reads more than its own.
fn own_prefix(name: &str) -> String {
    format!("object_store: {{storage_prefix: {name}-{}}}", crate::harness::now_ns())
}

async fn survives_loss_of_server(mut server: Server) {
    let run = crate::harness::now_ns().to_string();
    let streams: Vec<Stream> =
        ["web", "db", "odd"].into_iter().map(|app| Stream::generate(app, &run)).collect();
    server.start().await;
    for stream in &streams {
        server.push(&stream.body()).await;
    }
    server.flush().await;
    server.kill();
    std::fs::remove_dir_all(server.data()).unwrap();

    server.start().await;
    let first_read = read_costs(&server, &streams).await;
    assert!(first_read.fetched_bytes > 0.0 && first_read.cache_misses > 0.0, "{first_read:?}");
    let second_read = read_costs(&server, &streams).await;
    assert_eq!(
        second_read.fetched_bytes, first_read.fetched_bytes,
        "the second read is served from the cache"
    );
    server.kill();

    // The cache survives a crash, but the server works without it.
    server.start().await;
    let after_crash = read_costs(&server, &streams).await;
    assert_eq!(after_crash.cache_misses, 0.0, "the cache survives a kill: {after_crash:?}");
    server.kill();
    let damaged_files = damage_files(&server.data().join("cache"));
    assert!(damaged_files > 0, "the cache has files");
    server.start().await;
    let after_damage = read_costs(&server, &streams).await;
    assert!(after_damage.fetched_bytes > 0.0, "damaged pages are fetched again: {after_damage:?}");
    server.kill();
    std::fs::remove_dir_all(server.data().join("cache")).unwrap();
    server.start().await;
    let after_loss = read_costs(&server, &streams).await;
    assert!(after_loss.cache_misses > 0.0, "a lost cache is filled again: {after_loss:?}");
    let refilled = read_costs(&server, &streams).await;
    assert_eq!(refilled.fetched_bytes, after_loss.fetched_bytes, "the cache is used again");
}

/// Reads of the bucket since the server started, also those for its own work.
#[derive(Debug)]
struct ReadCosts {
    fetched_bytes: f64,
    cache_misses: f64,
}

/// Costs after all lines were read once more.
async fn read_costs(server: &Server, streams: &[Stream]) -> ReadCosts {
    for stream in streams {
        assert!(stream.read(server).await == stream.rows, "{} differs from what was pushed", stream.app);
    }
    ReadCosts {
        fetched_bytes: server.metric("trefoil_bucket_moved_bytes_total", "operation=\"get_range\"").await,
        cache_misses: server.metric("trefoil_bucket_cache_misses_total", "").await,
    }
}

/// Damages a byte in the middle of every file below `dir` and returns the number of files.
fn damage_files(dir: &Path) -> usize {
    let mut files = 0;
    for entry in std::fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files += damage_files(&path);
        } else if let Ok(mut bytes) = std::fs::read(&path)
            && !bytes.is_empty()
        {
            let middle = bytes.len() / 2;
            bytes[middle] ^= 0xff;
            std::fs::write(&path, bytes).unwrap();
            files += 1;
        }
    }
    files
}

/// A stream of test lines.
struct Stream {
    app: &'static str,
    run: String,
    /// Timestamp, text and metadata of each line, oldest first.
    rows: Vec<(i64, String, Value)>,
}

const ROWS: usize = 1500;

impl Stream {
    fn generate(app: &'static str, run: &str) -> Self {
        let first_ns = run.parse::<i64>().unwrap() - 60 * base::unit::SECOND_NS;
        let rows = (0..ROWS).map(|n| {
            let ts_ns = first_ns + n as i64 / 3 * 1000;
            let metadata = if n % 4 == 0 { json!({ "trace_id": format!("{n:032x}") }) } else { json!({}) };
            (ts_ns, text(app, n), metadata)
        });
        Self { app, run: run.to_owned(), rows: rows.collect() }
    }

    fn body(&self) -> Value {
        let values: Vec<Value> =
            self.rows.iter().map(|(ts, text, metadata)| json!([ts.to_string(), text, metadata])).collect();
        json!({ "streams": [{ "stream": { "app": self.app, "run": self.run }, "values": values }] })
    }

    async fn read(&self, server: &Server) -> Vec<(i64, String, Value)> {
        let query = format!("{{app=\"{}\",run=\"{}\"}} | drop detected_level", self.app, self.run);
        let start = self.rows[0].0;
        let end = self.rows[ROWS - 1].0 + 1;
        let params = [
            ("query", query.as_str()),
            ("start", &start.to_string()),
            ("end", &end.to_string()),
            ("limit", "5000"),
            ("direction", "forward"),
        ];
        let data = server.get("/loki/api/v1/query_range", &params).await;
        let result = data["result"].as_array().unwrap();
        let values = result.iter().flat_map(|stream| stream["values"].as_array().unwrap());
        let mut rows: Vec<(i64, String, Value)> = values
            .map(|value| {
                let metadata = value[2].get("structuredMetadata").cloned().unwrap_or_else(|| json!({}));
                (value[0].as_str().unwrap().parse().unwrap(), value[1].as_str().unwrap().to_owned(), metadata)
            })
            .collect();
        rows.sort_by_key(|(ts, text, _)| (*ts, self.index(text)));
        rows
    }

    /// Index of a line. Lines with equal timestamps may be returned in several groups.
    fn index(&self, text: &str) -> Option<usize> {
        self.rows.iter().position(|row| row.1 == text)
    }
}

/// Distinct texts. Those of `odd` contain special characters and line breaks.
fn text(app: &str, n: usize) -> String {
    match (app, n % 7) {
        ("odd", 0) => format!("{n}\t\"quoted\" \\ \u{1}\u{7f} naïve 日本語 🦀 \u{fffd}"),
        ("odd", 1) => format!("{n}{}", " ".repeat(n)),
        ("odd", 2) => format!("\r\n{n}\r\nsecond line\n"),
        ("odd", 3) => format!("{n:x}").repeat(700),
        ("db", _) => format!("{{\"level\":\"info\",\"n\":{n},\"took\":\"{}.{:03}s\"}}", n % 5, n * 37 % 1000),
        _ => format!("10.0.{}.{} - - \"GET /item/{n} HTTP/1.1\" 200 {}", n % 9, n % 200, n * 7919 % 50_000),
    }
}
