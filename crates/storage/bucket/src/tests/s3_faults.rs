//! Rejections of S3 and of services that are compatible to it.

use super::s3_server::S3Server;
use super::*;

async fn start() -> (S3Server, Bucket) {
    let server = S3Server::start().await;
    let bucket = open(&s3_config(server.url.clone()));
    bucket.check().await.unwrap();
    server.requests();
    (server, bucket)
}

#[tokio::test]
async fn a_conflict_asks_to_repeat_the_put() {
    let (server, bucket) = start().await;
    server.refuse("PUT", 409, "ConditionalRequestConflict", 2);
    assert!(bucket.create("a", Bytes::from_static(b"mine")).await.unwrap());
    assert_eq!(server.requests().len(), 3, "two refusals and a put");
    assert!(!bucket.create("a", Bytes::from_static(b"other")).await.unwrap());
    bucket.put("a", Bytes::from_static(b"mine")).await.unwrap();

    server.refuse("PUT", 409, "ConditionalRequestConflict", 3);
    let refused = bucket.create("b", Bytes::from_static(b"mine")).await.unwrap_err();
    assert_eq!(refused.kind(), ErrorKind::Unavailable, "{refused}");
}

#[tokio::test]
async fn a_failed_create_looks_for_its_object() {
    let (server, bucket) = start().await;
    bucket.put("a", Bytes::from_static(b"mine")).await.unwrap();
    server.refuse("PUT", 502, "BadGateway", usize::MAX);
    bucket.put("a", Bytes::from_static(b"mine")).await.unwrap();
    assert!(bucket.create("a", Bytes::from_static(b"mine")).await.unwrap());
    assert!(!bucket.create("a", Bytes::from_static(b"other")).await.unwrap());
    assert!(bucket.create_unless_taken("a", Bytes::from_static(b"mine")).await.unwrap());
    assert!(!bucket.create_unless_taken("a", Bytes::from_static(b"other")).await.unwrap());
    for (name, content) in [("a", "longer"), ("b", "mine")] {
        assert_eq!(bucket.put(name, content.into()).await.unwrap_err().kind(), ErrorKind::Unavailable);
    }
}

#[tokio::test]
async fn a_store_that_is_too_busy_gets_a_pause() {
    let (server, bucket) = start().await;
    server.refuse("PUT", 503, "SlowDown", 1);
    let started = std::time::Instant::now();
    bucket.put("a", Bytes::from_static(b"x")).await.unwrap();
    assert!(started.elapsed() > Duration::from_millis(1500), "{:?}", started.elapsed());
}

#[tokio::test]
async fn objects_are_deleted_one_at_a_time() {
    let (server, bucket) = start().await;
    bucket.put("a", Bytes::from_static(b"x")).await.unwrap();
    server.requests();
    bucket.delete("a").await.unwrap();
    assert_eq!(server.requests(), ["DELETE /trefoil-test/a"]);
    assert_eq!(bucket.get("a").await.unwrap_err().kind(), ErrorKind::Missing);
}

#[tokio::test]
async fn checksums_are_sent_once_the_bucket_demands_them() {
    let (server, bucket) = start().await;
    let requests_for = async |name: &str| {
        assert!(bucket.create(name, Bytes::from_static(b"x")).await.unwrap());
        server.requests().len()
    };
    assert_eq!(requests_for("a").await, 1);
    server.enable_object_lock();
    assert_eq!([requests_for("b").await, requests_for("c").await], [2, 1]);
    assert!(!bucket.create("b", Bytes::from_static(b"other")).await.unwrap());
}

#[tokio::test]
async fn a_proxy_that_answers_404_to_everything_is_an_outage() {
    let (server, bucket) = start().await;
    bucket.put("a", Bytes::from_static(b"x")).await.unwrap();
    server.refuse("", 404, "NotFound", usize::MAX);
    let error = bucket.unless_away(bucket.list("catalogue")).await.unwrap_err();
    assert!(bucket.is_outage(&error), "{error}");
    for error in [bucket.get("a").await.unwrap_err(), bucket.delete("a").await.unwrap_err()] {
        assert!(bucket.is_outage(&error), "{error}");
    }
    bucket.put("b", Bytes::from_static(b"x")).await.unwrap_err();
    assert!(bucket.outage().is_some());

    server.recover();
    bucket.get("a").await.unwrap();
    assert_eq!(bucket.get("b").await.unwrap_err().kind(), ErrorKind::Missing);
    assert_eq!(bucket.outage(), None);
}

#[tokio::test]
async fn a_throttled_catalogue_does_not_end_a_slow_read() {
    let (server, bucket) = start().await;
    server.refuse("GET /trefoil-test?list-type=2&prefix=catalogue", 503, "SlowDown", usize::MAX);
    let slow_read = async {
        tokio::time::sleep(Duration::from_millis(3500)).await;
        Ok(())
    };
    bucket.unless_away(Box::pin(slow_read)).await.unwrap();
    assert_eq!(bucket.outage(), None);
}

#[tokio::test]
async fn an_archived_object_is_told_from_a_missing_one_and_from_an_outage() {
    let (server, bucket) = start().await;
    server.refuse("GET /trefoil-test/archived", 403, "InvalidObjectState", usize::MAX);
    assert!(bucket.refuses_to_read("archived").await);
    assert!(!bucket.refuses_to_read("missing").await);
    server.refuse("", 403, "ExpiredToken", usize::MAX);
    assert!(!bucket.refuses_to_read("archived").await);
}
