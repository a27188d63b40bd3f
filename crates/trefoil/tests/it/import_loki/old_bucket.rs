//! A generated bucket of Loki behind a small S3 server that only reads.

use crate::harness::{Server, program};
use axum::extract::Query;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use importer::loki_files::{Encoding, Entry, IndexEntry, Layout, Series, write};
use model::Labels;
use std::collections::BTreeMap;
use std::ops::Bound;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

type Objects = BTreeMap<String, Bytes>;
type Params = BTreeMap<String, String>;

pub struct OldBucket {
    encoding: Encoding,
    objects: Objects,
    /// Index entries by the name of their file.
    index: BTreeMap<String, Vec<(Labels, IndexEntry)>>,
}

impl OldBucket {
    pub fn new(encoding: Encoding) -> Self {
        Self { encoding, objects: Objects::new(), index: BTreeMap::new() }
    }

    /// Adds a chunk and its index entry.
    pub fn add(&mut self, tenant: &str, labels: &[(&str, &str)], lines: &[(i64, &str)]) {
        let entries: Vec<_> = lines
            .iter()
            .map(|(time_ns, text)| Entry { time_ns: *time_ns, line: text.as_bytes(), metadata: &[] })
            .collect();
        let labels = Labels::from_pairs(labels.iter().copied());
        let format = write::Format { encoding: self.encoding, ..write::Format::default() };
        let (entry, bytes) = write::chunk(tenant, &labels, &entries, format).unwrap();
        self.objects.insert(Layout::V12.name(tenant, entry.chunk), bytes.into());
        let file =
            format!("index/index_{}/{tenant}/1-compactor-0-0-0.tsdb.gz", lines[0].0 / base::unit::DAY_NS);
        self.index.entry(file).or_default().push((labels, entry));
    }

    /// Serves the bucket, and answers each request after `latency`.
    pub async fn serve(mut self, latency: Duration) -> ServedBucket {
        for (file, entries) in &self.index {
            let pairs: Vec<(Vec<_>, _)> =
                entries.iter().map(|(labels, entry)| (labels.iter().collect(), [*entry])).collect();
            let series: Vec<_> =
                pairs.iter().map(|(labels, chunks)| Series { tenant: None, labels, chunks }).collect();
            self.objects.insert(file.clone(), write::index(3, &series).unwrap().into());
        }
        let objects = Arc::new(self.objects);
        let was_written = Arc::new(AtomicBool::new(false));
        let socket = tokio::net::TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let listener = socket.listen(1024).unwrap();
        let endpoint = format!("http://{}", listener.local_addr().unwrap());
        let served = ServedBucket { endpoint, was_written: was_written.clone() };
        let handler = move |method: Method, uri: Uri, headers: HeaderMap, Query(params): Query<Params>| async move {
            was_written.fetch_or(!method.is_safe(), Ordering::Relaxed);
            tokio::time::sleep(latency).await;
            if params.contains_key("list-type") {
                list(&objects, &params).into_response()
            } else {
                get(&objects, &uri, &headers)
            }
        };
        base::task::spawn_job("old_bucket", async move {
            axum::serve(listener, axum::Router::new().fallback(handler)).await
        });
        served
    }
}

fn list(objects: &Objects, params: &Params) -> String {
    let param = |name: &str| params.get(name).map_or("", String::as_str);
    let after = param("prefix").max(param("start-after")).max(param("continuation-token"));
    let names = objects.range::<str, _>((Bound::Excluded(after), Bound::Unbounded));
    let mut text = String::new();
    for (at, (name, bytes)) in
        names.take_while(|(name, _)| name.starts_with(param("prefix"))).take(1000).enumerate()
    {
        let size = bytes.len();
        text += &format!(
            "<Contents><Key>{name}</Key><Size>{size}</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>"
        );
        if at == 999 {
            text += &format!("<NextContinuationToken>{name}</NextContinuationToken>");
        }
    }
    format!("<ListBucketResult>{text}</ListBucketResult>")
}

fn get(objects: &Objects, uri: &Uri, headers: &HeaderMap) -> Response {
    let Some(bytes) = objects.get(&uri.path().trim_start_matches("/old/").replace("%3A", ":")) else {
        return StatusCode::NOT_FOUND.into_response();
    };
    let Some(range) = headers.get("range") else { return bytes.clone().into_response() };
    let (first, last) = range.to_str().unwrap().trim_start_matches("bytes=").split_once('-').unwrap();
    let part = bytes.slice(first.parse::<usize>().unwrap()..=last.parse().unwrap());
    (StatusCode::PARTIAL_CONTENT, [("content-range", format!("bytes {first}-{last}/{}", bytes.len()))], part)
        .into_response()
}

pub struct ServedBucket {
    endpoint: String,
    was_written: Arc<AtomicBool>,
}

impl ServedBucket {
    /// Returns the command that imports the bucket into `server`.
    pub fn import(&self, server: &Server) -> Command {
        let mut command = Command::new(program());
        command.args(["import", "--loki", "s3://old", "--addr", &server.url()]).env_clear();
        command.env("XDG_STATE_HOME", server.dir()).envs([
            ("AWS_ENDPOINT_URL", self.endpoint.as_str()),
            ("AWS_ACCESS_KEY_ID", "key"),
            ("AWS_SECRET_ACCESS_KEY", "secret"),
            ("AWS_METADATA_ENDPOINT", "http://127.0.0.1:9"),
        ]);
        command
    }
}

impl Drop for ServedBucket {
    fn drop(&mut self) {
        assert!(
            std::thread::panicking() || !self.was_written.load(Ordering::Relaxed),
            "the import tried to write"
        );
    }
}
