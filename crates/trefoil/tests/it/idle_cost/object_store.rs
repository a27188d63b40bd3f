//! A stand-in for S3 in memory that counts its requests.

use axum::body::Bytes;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

const OBJECT_HEADERS: [(&str, &str); 2] =
    [("etag", "\"x\""), ("last-modified", "Wed, 01 Jan 2025 00:00:00 GMT")];

/// Numbers of requests by operation, and by bucket and first folder.
pub type Requests = BTreeMap<(String, String), u32>;

pub struct ObjectStore {
    endpoint: String,
    content: Arc<Mutex<Content>>,
}

#[derive(Default)]
struct Content {
    /// By bucket and key, with a `/` between them.
    objects: BTreeMap<String, Bytes>,
    requests: Requests,
    refusal: Option<StatusCode>,
    ignores_conditions: bool,
    quota_bytes: Option<usize>,
    /// Part of the name of the object whose put begins an outage.
    last_put: Option<&'static str>,
}

impl ObjectStore {
    /// Starts the store on the runtime of the test.
    pub async fn start() -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let endpoint = format!("http://{}", listener.local_addr().unwrap());
        let content = Arc::default();
        let router = axum::Router::new().fallback(answer).with_state(Arc::clone(&content));
        tokio::spawn(async move { axum::serve(listener, router).await });
        Self { endpoint, content }
    }

    /// The section `s3` for `bucket`.
    pub fn settings(&self, bucket: &str) -> Value {
        json!({
            "endpoint": self.endpoint, "bucketnames": bucket, "region": "us-east-1", "s3forcepathstyle": true,
            "access_key_id": "key", "secret_access_key": "secret",
        })
    }

    /// Lets all requests fail, or work again.
    pub fn set_down(&self, is_down: bool) {
        self.set_refusal(is_down.then_some(502));
    }

    /// Answers all requests with `status` from now on, or works again.
    pub fn set_refusal(&self, status: Option<u16>) {
        self.content.lock().unwrap().refusal = status.map(|status| StatusCode::from_u16(status).unwrap());
    }

    /// Overwrites objects in spite of `If-None-Match: *`, as Garage does.
    pub fn ignore_conditions(&self) {
        self.content.lock().unwrap().ignores_conditions = true;
    }

    /// Stores the next object with `part` in its name, but goes down before it answers.
    pub fn fail_after_put(&self, part: &'static str) {
        self.content.lock().unwrap().last_put = Some(part);
    }

    /// Ends the outage of [`Self::fail_after_put`], or keeps it from beginning.
    pub fn end_failures(&self) {
        let mut content = self.content.lock().unwrap();
        (content.refusal, content.last_put) = (None, None);
    }

    /// Deletes the objects with `part` in their names.
    pub fn delete_objects(&self, part: &str) {
        self.content.lock().unwrap().objects.retain(|name, _| !name.contains(part));
    }

    /// Rejects puts while the objects have more than `bytes`, as Ceph does.
    pub fn set_quota(&self, bytes: usize) {
        self.content.lock().unwrap().quota_bytes = Some(bytes);
    }

    /// The sizes of the objects that are blocks.
    pub fn block_sizes(&self) -> Vec<usize> {
        let content = self.content.lock().unwrap();
        content
            .objects
            .iter()
            .filter(|(name, _)| name.contains(".block"))
            .map(|(_, bytes)| bytes.len())
            .collect()
    }

    /// The requests since the last call.
    pub fn take_requests(&self) -> Requests {
        std::mem::take(&mut self.content.lock().unwrap().requests)
    }
}

async fn answer(
    State(content): State<Arc<Mutex<Content>>>,
    Query(query): Query<BTreeMap<String, String>>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    let Content { objects, requests, refusal, ignores_conditions, quota_bytes, last_put } =
        &mut *content.lock().unwrap();
    if let Some(status) = refusal {
        return status.into_response();
    }
    let path = uri.path().trim_matches('/').replace("%3D", "=").replace("%40", "@");
    let (operation, name) = if query.contains_key("list-type") {
        ("LIST", format!("{path}/{}", query.get("prefix").map_or("", String::as_str)))
    } else {
        (method.as_str(), path)
    };
    let folder = name.split('/').take(2).collect::<Vec<_>>().join("/");
    *requests.entry((operation.to_owned(), folder)).or_default() += 1;
    match (operation, objects.get(&name)) {
        ("LIST", _) => list(objects, &name, query.contains_key("delimiter")).into_response(),
        ("PUT", Some(_)) if headers.contains_key("if-none-match") && !*ignores_conditions => {
            StatusCode::PRECONDITION_FAILED.into_response()
        }
        ("PUT", _)
            if quota_bytes.is_some_and(|quota| objects.values().map(Bytes::len).sum::<usize>() > quota) =>
        {
            (StatusCode::FORBIDDEN, "<Error><Code>QuotaExceeded</Code></Error>").into_response()
        }
        ("PUT", _) => {
            *refusal = last_put.take_if(|part| name.contains(*part)).map(|_| StatusCode::BAD_GATEWAY);
            objects.insert(name, body);
            (refusal.unwrap_or_default(), OBJECT_HEADERS).into_response()
        }
        ("DELETE", _) => {
            objects.remove(&name);
            StatusCode::NO_CONTENT.into_response()
        }
        (_, Some(object)) => read(object, &headers),
        (_, None) => StatusCode::NOT_FOUND.into_response(),
    }
}

fn read(object: &Bytes, headers: &HeaderMap) -> Response {
    let Some(range) = headers.get("range") else { return (OBJECT_HEADERS, object.clone()).into_response() };
    let (first, last) = range.to_str().unwrap().trim_start_matches("bytes=").split_once('-').unwrap();
    let [first, last] = [first, last].map(|position| position.parse::<usize>().unwrap());
    let range = [("content-range", format!("bytes {first}-{last}/{}", object.len()))];
    (StatusCode::PARTIAL_CONTENT, OBJECT_HEADERS, range, object.slice(first..=last)).into_response()
}

/// Lists the objects whose paths begin with `start`, in one page.
fn list(objects: &BTreeMap<String, Bytes>, start: &str, has_folders: bool) -> String {
    let prefix = start.split_once('/').unwrap().1;
    let row = |(path, object): (&String, &Bytes)| {
        let rest = path.strip_prefix(start)?;
        Some(match rest.split_once('/').filter(|_| has_folders) {
            Some((folder, _)) => {
                format!("<CommonPrefixes><Prefix>{prefix}{folder}/</Prefix></CommonPrefixes>")
            }
            None => format!(
                "<Contents><Key>{prefix}{rest}</Key><Size>{}</Size><LastModified>2025-01-01T00:00:00Z</LastModified></Contents>",
                object.len()
            ),
        })
    };
    let rows: BTreeSet<String> = objects.iter().filter_map(row).collect();
    format!("<ListBucketResult>{}</ListBucketResult>", String::from_iter(rows))
}
