//! The check of a store, the settings that it proves wrong, and stores without conditional puts.

use super::s3_server::{Conditions, S3Server};
use super::*;

fn config_for(server: &S3Server, writers: Writers) -> Config {
    let mut config = s3_config(server.url.clone());
    config.trefoil.single_writer = writers == Writers::SingleWriter;
    if writers == Writers::Cluster {
        config.memberlist.join_members = vec!["bucket".to_owned()];
    }
    config
}

fn open_for(server: &S3Server, writers: Writers) -> Bucket {
    let bucket = open(&config_for(server, writers));
    bucket.become_writer();
    bucket
}

/// Each kind of store, the most that it is safe for, and a part of the refusal for more.
const STORES: [(Conditions, Writers, &str); 4] = [
    (Conditions::Atomic, Writers::Cluster, ""),
    (Conditions::NotAtomic, Writers::SingleServer, "If-None-Match: * is not atomic"),
    (Conditions::Ignored, Writers::SingleWriter, "If-None-Match: * is ignored"),
    (Conditions::Rejected, Writers::SingleWriter, "If-None-Match: *; the bucket answers 501"),
];

#[tokio::test]
async fn a_store_gets_data_only_if_it_is_safe_however_late_it_answers() {
    let case = async |(conditions, safe_for, refusal): (Conditions, Writers, &str), writers, is_late| {
        let server = S3Server::start().await;
        server.set_conditions(conditions);
        let bucket = open_for(&server, writers);
        let case = format!("{conditions:?} {writers:?} {is_late}");
        if is_late {
            server.refuse("", 500, "InternalError", usize::MAX);
            assert_eq!(bucket.put("data", "x".into()).await.unwrap_err().kind(), ErrorKind::Unavailable);
            assert_eq!((bucket.verdict().borrow().clone(), bucket.passed_check()), (Verdict::Pending, None));
            server.recover();
        }
        let put = bucket.put("data", "x".into()).await;
        let is_safe = writers as u8 <= safe_for as u8;
        let is_sent = server.requests().contains(&"PUT /trefoil-test/data".to_owned());
        assert_eq!([put.is_ok(), is_sent, bucket.passed_check().is_some()], [is_safe; 3], "{case}: {put:?}");
        if let Err(error) = put {
            assert_eq!(error.kind(), ErrorKind::Unavailable, "the caller keeps its data: {case}");
            assert!(bucket.refusal().await.message().contains(refusal), "{case}: {error}");
            let restarted = open_for(&server, writers).check().await.unwrap_err();
            assert_eq!(restarted.to_string(), error.to_string(), "{case}");
        }
    };
    let mut cases = Vec::new();
    for store in STORES {
        for writers in [Writers::SingleWriter, Writers::SingleServer, Writers::Cluster] {
            cases.extend([false, true].map(|is_late| case(store, writers, is_late)));
        }
    }
    futures_util::future::join_all(cases).await;
}

#[tokio::test]
async fn a_trial_tells_what_a_store_is_safe_for_and_leaves_nothing() {
    for (conditions, safe_for, _) in STORES {
        let server = S3Server::start().await;
        server.set_conditions(conditions);
        let config = config_for(&server, Writers::SingleServer);
        let trial = Trial::run(&config).await.unwrap();
        assert_eq!(trial.safe_for, Some(safe_for), "{trial:?}");
        assert_eq!(open(&config).list("").await.unwrap(), []);
        server.refuse("DELETE", 403, "AccessDenied", usize::MAX);
        assert_eq!(Trial::run(&config).await.unwrap().safe_for, None);
    }
}

#[tokio::test]
async fn reads_write_nothing_and_a_later_start_makes_three_requests() {
    let server = S3Server::start().await;
    let bucket = open_for(&server, Writers::Cluster);
    bucket.list("").await.unwrap();
    bucket.get("a").await.unwrap_err();
    assert!(server.requests().iter().all(|request| request.starts_with("GET")));
    bucket.check().await.unwrap();
    assert!(server.requests().len() > 16, "two races");

    let restarted = open_for(&server, Writers::Cluster);
    let (a, b) = tokio::join!(restarted.put("a", "1".into()), restarted.put("b", "2".into()));
    a.and(b).unwrap();
    assert_eq!(server.requests().len(), 3 + 2, "the puts share one check");
}

#[tokio::test]
async fn only_the_verdict_about_the_same_store_is_adopted() {
    let first = S3Server::start().await;
    let second = S3Server::start().await;
    let passed = open_for(&first, Writers::Cluster);
    passed.check().await.unwrap();
    second.set_conditions(Conditions::NotAtomic);
    let other = open_for(&second, Writers::Cluster);
    for object in passed.list("").await.unwrap() {
        other.send_put(&object.name, "copy".into(), PutMode::Overwrite).await.unwrap();
    }
    other.adopt_passed_check(&passed.passed_check().unwrap());
    assert_eq!(other.check().await.unwrap_err().kind(), ErrorKind::Invalid);

    let restarted = open_for(&first, Writers::Cluster);
    restarted.adopt_passed_check(&passed.passed_check().unwrap());
    first.requests();
    restarted.check().await.unwrap();
    assert_eq!(first.requests().len(), 2, "one conditional put, and the look for a move");
}

#[tokio::test]
async fn a_repair_of_the_catalogue_repeats_the_check() {
    for conditions in [Conditions::Ignored, Conditions::NotAtomic] {
        let server = S3Server::start().await;
        let bucket = open_for(&server, Writers::Cluster);
        bucket.put("a", "1".into()).await.unwrap();
        server.set_conditions(conditions);
        bucket.note_repair(RepairKind::Catalogue, "catalogue/1");
        bucket.put("b", "2".into()).await.unwrap_err();
        assert!(bucket.refusal().await.message().contains("If-None-Match"));
        open_for(&server, Writers::Cluster).check().await.unwrap_err();
    }
}

#[tokio::test]
async fn a_wrong_setting_is_an_error_unless_it_has_worked_or_the_store_has_just_come_up() {
    let case = async |(status, code, advice): (u16, &'static str, &str), writers| {
        let server = S3Server::start().await;
        let [new, used, late] = [(); 3].map(|()| open_for(&server, writers));
        used.set_local_copy(Bucket::memory());
        used.local_copy().unwrap().put("catalogue/logs", "x".into()).await.unwrap();
        server.refuse("", 500, "InternalError", usize::MAX);
        late.check().await.unwrap_err();
        server.recover();
        server.refuse("", status, code, usize::MAX);
        let refused = new.check().await.unwrap_err();
        assert!(refused.kind() == ErrorKind::Invalid && refused.message().contains(advice), "{refused}");
        for bucket in [&used, &late] {
            assert_eq!(bucket.check().await.unwrap_err().kind(), ErrorKind::Unavailable, "{code}");
            bucket.end_setup_time();
        }
        assert_eq!(late.check().await.unwrap_err().kind(), ErrorKind::Invalid, "{code}");
        let error = used.unless_away(used.check()).await.unwrap_err();
        assert!(used.is_outage(&error), "{error}");
    };
    let answers = [
        (404, "NoSuchBucket", "does not exist; create it"),
        (403, "InvalidAccessKeyId", "correct the access key"),
        (400, "AuthorizationHeaderMalformed", "correct the keys region"),
    ];
    let cases = [Writers::SingleServer, Writers::SingleWriter]
        .map(|writers| answers.map(|answer| case(answer, writers)));
    futures_util::future::join_all(cases.into_iter().flatten()).await;
}

#[tokio::test]
async fn credentials_that_may_only_read_are_no_wrong_setting() {
    let server = S3Server::start().await;
    server.refuse("PUT", 403, "AccessDenied", usize::MAX);
    assert_eq!(open_for(&server, Writers::Cluster).check().await.unwrap_err().kind(), ErrorKind::Unavailable);
}

#[tokio::test]
async fn the_region_that_the_store_names_is_used_unless_another_is_configured() {
    for status in [400, 301] {
        let server = S3Server::start().await;
        server.set_region("eu-central-1", status);
        server.enable_object_lock();
        let mut config = config_for(&server, Writers::SingleServer);
        let refused = open(&config).check().await.unwrap_err();
        assert!(
            refused.kind() == ErrorKind::Invalid && refused.message().contains("eu-central-1"),
            "{refused}"
        );
        config.common.storage.s3.region.clear();
        open(&config).put("a", "1".into()).await.unwrap();
        assert_eq!(open(&config).get("a").await.unwrap(), "1");
        assert_eq!(open(&config).list("").await.unwrap().len(), 2);
    }
}

#[test]
fn the_endpoint_of_google_is_pointed_to_its_own_section() {
    let advice = |address| create_only::Flaw::Overwrites.advice(address);
    assert!(advice("s3 bucket logs at https://logs.storage.googleapis.com").contains("section gcs"));
    assert!(advice("s3 bucket logs at http://garage:3900").contains("trefoil.single_writer"));
}

#[tokio::test]
async fn a_single_writer_creates_each_object_once() {
    for conditions in [Conditions::Ignored, Conditions::Rejected] {
        let server = S3Server::start().await;
        server.set_conditions(conditions);
        suite::concurrent_creations(&open_for(&server, Writers::SingleWriter)).await;
    }
    let directory = tempfile::tempdir().unwrap();
    let mut config = directory_config(directory.path());
    config.trefoil.single_writer = true;
    let bucket = open(&config);
    bucket.become_writer();
    suite::all(&bucket).await;
}

#[tokio::test]
async fn a_put_without_an_answer_cannot_replace_a_later_object() {
    let server = S3Server::start().await;
    let bucket = open_for(&server, Writers::SingleWriter);
    bucket.check().await.unwrap();
    server.refuse("PUT", 504, "GatewayTimeout", usize::MAX);
    for name in ["entry", "deleted"] {
        bucket.create(name, "may still arrive".into()).await.unwrap_err();
    }
    server.recover();
    assert!(!bucket.create("entry", "later".into()).await.unwrap());
    assert_eq!(bucket.get("entry").await.unwrap(), "may still arrive");
    bucket.delete("deleted").await.unwrap();
    assert!(bucket.create("deleted", "later".into()).await.unwrap());
}

#[tokio::test]
async fn only_the_single_writer_changes_its_bucket() {
    let server = S3Server::start().await;
    let command = open(&config_for(&server, Writers::SingleWriter));
    for error in [command.put("a", "1".into()).await.unwrap_err(), command.delete("a").await.unwrap_err()] {
        assert!(error.message().contains("trefoil.single_writer"), "{error}");
    }
    assert_eq!(server.requests(), [""; 0]);
    let mut config = config_for(&server, Writers::Cluster);
    config.trefoil.single_writer = true;
    assert_eq!(Bucket::open(&config, &Registry::default()).unwrap_err().kind(), ErrorKind::Invalid);
}
