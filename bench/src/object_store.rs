//! Stand-in for S3 over a folder, with the requests that a server needs. It counts requests and bytes, and can answer late.

use anyhow::Result;
use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, Query, State};
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use model::Signal;
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

/// Objects in one answer of S3's listing. Longer listings count as several requests.
const LISTED_MAX: usize = 1000;

/// Requests and their bytes.
#[derive(Clone, Copy, Default)]
pub struct Traffic {
    /// Puts and listings, which have the higher price.
    pub writes: u64,
    /// All other requests.
    pub reads: u64,
    pub bytes: u64,
}

impl std::ops::AddAssign for Traffic {
    fn add_assign(&mut self, other: Self) {
        *self = Self {
            writes: self.writes + other.writes,
            reads: self.reads + other.reads,
            bytes: self.bytes + other.bytes,
        };
    }
}

pub struct ObjectStore {
    pub folder: PathBuf,
    pub latency: Mutex<Duration>,
    /// Traffic by the signal in the names of the objects; "" for the others.
    pub traffic: Mutex<BTreeMap<&'static str, Traffic>>,
    /// Length of the longest chain of requests of which each began after the one before had ended.
    pub round_trips: AtomicU64,
}

impl ObjectStore {
    /// Serves `folder` as a bucket of any name. Returns also the port.
    pub async fn start(folder: &Path) -> Result<(Arc<Self>, u16)> {
        std::fs::create_dir_all(folder)?;
        let store = Arc::new(Self {
            folder: folder.into(),
            latency: Mutex::default(),
            traffic: Mutex::default(),
            round_trips: AtomicU64::new(0),
        });
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
        let port = listener.local_addr()?.port();
        let router = axum::Router::new().fallback(answer).layer(DefaultBodyLimit::disable());
        let listener =
            axum::serve::ListenerExt::tap_io(listener, |connection| drop(connection.set_nodelay(true)));
        tokio::spawn(axum::serve(listener, router.with_state(store.clone())).into_future());
        Ok((store, port))
    }

    fn count(&self, name: &str, writes: usize, bytes: usize) {
        let is_named = |signal: &&str| name.split('/').nth(1) == Some(signal);
        let signal = Signal::ALL.map(Signal::name).into_iter().find(is_named).unwrap_or_default();
        *self.traffic.lock().entry(signal).or_default() +=
            Traffic { writes: writes as u64, reads: u64::from(writes == 0), bytes: bytes as u64 };
    }

    fn list(&self, prefix: &str, after: &str, is_flat: bool) -> std::io::Result<Response> {
        let mut folders = vec![prefix.to_owned()];
        let mut items = Vec::new();
        while let Some(folder) = folders.pop() {
            for entry in std::fs::read_dir(self.folder.join(&folder)).into_iter().flatten().flatten() {
                let name = format!("{folder}{}", entry.file_name().display());
                let metadata = entry.metadata()?;
                match (metadata.is_dir(), is_flat) {
                    (true, true) => items.push(format!("<CommonPrefixes><Prefix>{name}/</Prefix></CommonPrefixes>")),
                    (true, false) => folders.push(format!("{name}/")),
                    (false, _) if name.as_str() <= after => {}
                    (false, _) => items.push(format!(
                        "<Contents><Key>{name}</Key><Size>{}</Size><LastModified>2100-01-01T00:00:00Z</LastModified></Contents>",
                        metadata.len()
                    )),
                }
            }
        }
        items.sort();
        let body = format!("<ListBucketResult>{}</ListBucketResult>", items.concat());
        self.count(prefix, items.len().div_ceil(LISTED_MAX).max(1), body.len());
        Ok(body.into_response())
    }

    fn get(&self, name: &str, range: Option<&str>) -> std::io::Result<Response> {
        let file = std::fs::File::open(self.folder.join(name))?;
        let size = file.metadata()?.len();
        let bounds = range.and_then(|range| range.strip_prefix("bytes=")?.split_once('-'));
        let bounds =
            bounds.and_then(|(first, last)| Some((first.parse().ok()?, last.parse::<u64>().ok()? + 1)));
        let (start, end) = bounds.unwrap_or((0, size));
        let mut bytes = vec![0; end.min(size).saturating_sub(start) as usize];
        file.read_exact_at(&mut bytes, start)?;
        self.count(name, 0, bytes.len());
        let headers = [
            ("content-range", format!("bytes {start}-{}/{size}", end.min(size).saturating_sub(1))),
            ("last-modified", "Fri, 01 Jan 2100 00:00:00 GMT".to_owned()),
            ("etag", "\"1\"".to_owned()),
        ];
        Ok((if bounds.is_some() { StatusCode::PARTIAL_CONTENT } else { StatusCode::OK }, headers, bytes)
            .into_response())
    }

    fn put(&self, name: &str, body: &[u8]) -> std::io::Result<Response> {
        self.count(name, 1, body.len());
        let path = self.folder.join(name);
        std::fs::create_dir_all(path.parent().unwrap_or(&self.folder))?;
        std::io::Write::write_all(&mut std::fs::File::create_new(path)?, body)?;
        Ok([("etag", "\"1\"")].into_response())
    }
}

async fn answer(
    State(store): State<Arc<ObjectStore>>,
    Query(query): Query<HashMap<String, String>>,
    (method, uri, headers): (Method, Uri, HeaderMap),
    body: Bytes,
) -> Response {
    let latency = *store.latency.lock();
    let earlier_trips = store.round_trips.load(Relaxed);
    if !latency.is_zero() {
        tokio::time::sleep(latency).await;
    }
    let name = uri.path().splitn(3, '/').nth(2).unwrap_or_default();
    let answered = match method {
        Method::PUT => store.put(name, &body),
        Method::DELETE => {
            store.count(name, 0, 0);
            std::fs::remove_file(store.folder.join(name)).map(|()| StatusCode::NO_CONTENT.into_response())
        }
        _ if name.is_empty() => {
            let text = |name: &str| query.get(name).map_or("", String::as_str);
            store.list(text("prefix"), text("start-after"), query.contains_key("delimiter"))
        }
        _ => {
            let range = headers.get("range").and_then(|range| range.to_str().ok());
            store.get(name, range).inspect_err(|_| store.count(name, 0, 0))
        }
    };
    store.round_trips.fetch_max(earlier_trips + 1, Relaxed);
    answered.unwrap_or_else(|error| match error.kind() {
        std::io::ErrorKind::NotFound => StatusCode::NOT_FOUND.into_response(),
        std::io::ErrorKind::AlreadyExists => StatusCode::PRECONDITION_FAILED.into_response(),
        _ => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    })
}
