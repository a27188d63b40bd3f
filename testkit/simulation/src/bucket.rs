//! The part of S3 that the servers use, in memory.

use crate::history::{FaultKind, Host, NodeId};
use crate::http::{self, response};
use crate::world::{Check, World};
use bytes::Bytes;
use hyper::{Method, Request, Response, StatusCode};
use jiff::Timestamp;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

pub const NAME: &str = "data";
/// The bucket to which a move leads. It is in the same store, so faults hit both.
pub const NEW_NAME: &str = "moved";

/// Beginnings of the only keys that a second installation may write or delete. It needs them to check the store and to find the first.
const OPEN_KEYS: [&str; 4] = ["create-only-", "cluster/marks/", "cluster/presence/", "cluster/secret"];

/// Entries in a page of a listing. It is small, so that listings have several pages.
const PAGE_ENTRIES: usize = 30;

struct Bucket {
    world: Rc<World>,
    name: &'static str,
    objects: BTreeMap<String, Object>,
    random: fastrand::Rng,
}

struct Object {
    content: Bytes,
    modified: Timestamp,
}

/// Serves the buckets for the rest of the run. Returns after their last loss of objects.
pub async fn run(world: Rc<World>) {
    let bucket = |name| Bucket {
        world: world.clone(),
        name,
        objects: BTreeMap::new(),
        random: world.random("bucket"),
    };
    let buckets = Rc::new(RefCell::new([NAME, NEW_NAME].map(bucket)));
    let served = buckets.clone();
    let answer = move |client, request: Request<Bytes>| {
        let name = request.uri().path().split('/').nth(1);
        match served.borrow_mut().iter_mut().find(|bucket| name == Some(bucket.name) && bucket.exists()) {
            Some(bucket) => bucket.answer(client, &request),
            None => response(StatusCode::NOT_FOUND, &[], "<Error><Code>NoSuchBucket</Code></Error>"),
        }
    };
    http::serve(&world, Host::Bucket, Rc::new(answer));
    for fault in &world.history.faults {
        if let FaultKind::LostObjects { prefix } = &fault.kind {
            world.sleep_until(fault.time.start).await;
            for bucket in &mut *buckets.borrow_mut() {
                bucket.objects.retain(|key, _| !key.starts_with(prefix));
            }
        }
    }
}

impl Bucket {
    fn exists(&self) -> bool {
        self.name == NEW_NAME || !self.world.has_moved.get()
    }

    fn answer(&mut self, client: Host, request: &Request<Bytes>) -> Response<Bytes> {
        let key = decode(request.uri().path().get(self.name.len() + 2..).unwrap_or_default());
        let prefix = parameter(request, "prefix");
        let response = if self.throttles(if key.is_empty() { &prefix } else { &key }) {
            response(StatusCode::SERVICE_UNAVAILABLE, &[], "<Error><Code>SlowDown</Code></Error>")
        } else if key.is_empty() {
            response(StatusCode::OK, &[], self.list(&prefix, request))
        } else if request.method().is_safe() && self.withholds(&key) {
            no_such_key()
        } else {
            self.access(&key, request)
        };
        if !request.method().is_safe() {
            let is_intruder = client == Host::Node(NodeId::STRANGER)
                && !self.world.history.has_had_stand_in(self.world.now());
            if is_intruder && !OPEN_KEYS.iter().any(|open| key.starts_with(open)) {
                self.world.fail(Check::Intrusion, format!("the second installation changes {key}"));
            }
            self.world.log(format_args!(
                "bucket {}: {} {key} by {client:?}: {}",
                self.name,
                request.method(),
                response.status()
            ));
        }
        response
    }

    fn throttles(&mut self, key: &str) -> bool {
        self.world.history.faults_at(self.world.now()).any(|fault| match fault {
            FaultKind::Throttle { prefix, percent } => {
                key.starts_with(prefix) && self.random.u8(..100) < *percent
            }
            _ => false,
        })
    }

    fn withholds(&self, key: &str) -> bool {
        let Some(object) = self.objects.get(key).filter(|_| self.name == NAME) else { return false };
        let now = self.world.now();
        self.world.history.faults_during(now..now).any(|fault| match &fault.kind {
            FaultKind::UnreturnedObjects { prefix } => {
                let began = Timestamp::UNIX_EPOCH + self.world.unix_time(fault.time.start);
                key.starts_with(prefix) && object.modified < began
            }
            _ => false,
        })
    }

    fn access(&mut self, key: &str, request: &Request<Bytes>) -> Response<Bytes> {
        match (request.method(), self.objects.get(key)) {
            (&Method::PUT, Some(_)) if request.headers().contains_key("if-none-match") => {
                response(StatusCode::PRECONDITION_FAILED, &[], "")
            }
            (&Method::PUT, _) => {
                let modified = Timestamp::UNIX_EPOCH + self.world.unix_time(self.world.now());
                self.objects.insert(key.to_owned(), Object { content: request.body().clone(), modified });
                response(StatusCode::OK, &[("etag", "\"unused\"")], "")
            }
            (&Method::DELETE, _) => {
                self.objects.remove(key);
                response(StatusCode::NO_CONTENT, &[], "")
            }
            (_, Some(object)) => object.read(request),
            (_, None) => no_such_key(),
        }
    }

    fn list(&self, prefix: &str, request: &Request<Bytes>) -> String {
        let has_folders = !parameter(request, "delimiter").is_empty();
        let after = parameter(request, "continuation-token").max(parameter(request, "start-after"));
        let mut entries = BTreeMap::new();
        for (key, Object { content, modified }) in
            self.objects.iter().filter(|(key, _)| key.starts_with(prefix))
        {
            if let Some(slash) = key[prefix.len()..].find('/').filter(|_| has_folders) {
                let folder = &key[..=prefix.len() + slash];
                entries.insert(folder, format!("<CommonPrefixes><Prefix>{folder}</Prefix></CommonPrefixes>"));
            } else {
                let fields = format!(
                    "<Key>{key}</Key><Size>{}</Size><LastModified>{modified}</LastModified>",
                    content.len()
                );
                entries.insert(key, format!("<Contents>{fields}</Contents>"));
            }
        }
        entries.retain(|name, _| **name > *after);
        let rest = match entries.keys().nth(PAGE_ENTRIES - 1) {
            Some(last) => format!(
                "<IsTruncated>true</IsTruncated><NextContinuationToken>{last}</NextContinuationToken>"
            ),
            None => "<IsTruncated>false</IsTruncated>".to_owned(),
        };
        let page: String = entries.into_values().take(PAGE_ENTRIES).collect();
        format!("<ListBucketResult>{rest}{page}</ListBucketResult>")
    }
}

impl Object {
    fn read(&self, request: &Request<Bytes>) -> Response<Bytes> {
        let size = self.content.len();
        let range = request.headers().get("range").and_then(|range| {
            let (first, last) = range.to_str().ok()?.strip_prefix("bytes=")?.split_once('-')?;
            Some(first.parse().ok()?..size.min(last.parse::<usize>().ok()? + 1))
        });
        let status = if range.is_some() { StatusCode::PARTIAL_CONTENT } else { StatusCode::OK };
        let range = range.unwrap_or(0..size);
        let headers = [
            ("etag", "\"unused\""),
            ("last-modified", &self.modified.strftime("%a, %d %b %Y %T GMT").to_string()),
            ("content-length", &range.len().to_string()),
            ("content-range", &format!("bytes {}-{}/{size}", range.start, range.end.saturating_sub(1))),
        ];
        response(status, &headers, self.content.slice(range))
    }
}

fn no_such_key() -> Response<Bytes> {
    response(StatusCode::NOT_FOUND, &[], "<Error><Code>NoSuchKey</Code></Error>")
}

/// Empty if the request lacks the parameter.
fn parameter(request: &Request<Bytes>, name: &str) -> String {
    let mut pairs = request.uri().query().unwrap_or_default().split('&');
    decode(pairs.find_map(|pair| pair.strip_prefix(name)?.strip_prefix('=')).unwrap_or_default())
}

fn decode(text: &str) -> String {
    percent_encoding::percent_decode_str(text).decode_utf8_lossy().into_owned()
}
