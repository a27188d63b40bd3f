mod outage;

use super::*;

#[tokio::test]
async fn each_version_is_replaced_once() {
    let documents = Documents::in_memory(StateKind::RuleGroups);
    assert_eq!(documents.read("a/x").await.unwrap(), None);
    assert!(documents.replace("a/x", 0, b"one").await.unwrap());
    assert!(!documents.replace("a/x", 0, b"other").await.unwrap(), "another writer was first");
    assert!(documents.replace("a/x", 1, b"two").await.unwrap());
    assert!(documents.replace("a/x", 2, b"three").await.unwrap());
    let document = documents.read("a/x").await.unwrap().unwrap();
    assert_eq!((document.version, &*document.content), (3, b"three".as_slice()));
    assert!(documents.replace("b/y", 0, b"").await.unwrap());
    assert_eq!(documents.versions("").await.unwrap(), [("a/x".to_owned(), 3), ("b/y".to_owned(), 1)].into());
    assert_eq!(documents.versions("a").await.unwrap().len(), 1);
}

#[tokio::test]
async fn a_writer_that_is_far_behind_does_not_win() {
    let documents = Documents::in_memory(StateKind::RuleGroups);
    for version in 0..5 {
        assert!(documents.replace("x", version, version.to_string().as_bytes()).await.unwrap());
    }
    for version in 0..5 {
        assert!(!documents.replace("x", version, b"lost").await.unwrap(), "version {version}");
    }
    assert!(documents.replace("x", 5, b"next").await.unwrap());
    assert_eq!(documents.stored_versions("x").await.unwrap(), [5, 6]);
}

#[tokio::test]
async fn the_equal_version_of_another_writer_is_a_conflict() {
    let documents = Documents::in_memory(StateKind::RuleGroups);
    for (version, content) in [(0, "rule"), (1, ""), (2, "new rule")] {
        assert!(documents.replace("x", version, content.as_bytes()).await.unwrap());
    }
    assert!(!documents.replace("x", 1, b"").await.unwrap(), "the deletion would leave the new rule");
    assert!(!documents.replace("x", 2, b"new rule").await.unwrap(), "two writers would win one version");
}

#[tokio::test(start_paused = true)]
async fn a_write_whose_response_is_lost_counts() {
    let faults = config::storage::FaultInjectionConfig { fail_percent: 30, ..Default::default() };
    let documents = Documents::open(&Bucket::faulty_memory(&faults, 20), StateKind::RuleGroups);
    for version in 0..50 {
        assert!(documents.replace("x", version, b"same").await.unwrap(), "version {version}");
    }
}

#[test]
fn the_stored_form_stays_readable() {
    let golden = Bytes::from_static(include_bytes!("golden/version-1"));
    let (format, content) = decode(golden.clone()).unwrap();
    assert_eq!(&*content, b"groups: []\n");
    assert_eq!(encode(format, &content), golden);
    let mut damaged = golden.to_vec();
    *damaged.last_mut().unwrap() ^= 1;
    assert_eq!(decode(damaged.into()), Err("the checksum is wrong"));
    assert!(decode(Bytes::from_static(b"trefoil document 3 00\n")).is_err());
}

#[tokio::test(start_paused = true)]
async fn a_document_is_stored_even_if_its_old_version_cannot_be_deleted() {
    let bucket = Bucket::memory();
    bucket.set_connection(bucket::Connection::RefusesDeletions);
    let documents = Documents::open(&bucket, StateKind::RuleGroups);
    for version in 0..3 {
        assert!(documents.replace("x", version, version.to_string().as_bytes()).await.unwrap());
    }
    let newest = documents.read("x").await.unwrap().unwrap();
    assert_eq!((newest.version, &*newest.content), (3, b"2".as_slice()));
    assert_eq!(documents.stored_versions("x").await.unwrap(), [1, 2, 3]);
    let error = documents.erase_history("x").await.unwrap_err();
    assert!(error.message().contains("version 1 of"), "{error}");
}
