use super::*;
use crate::installation::Standing;

async fn identity(bucket: &Bucket, label: &str) -> Result<Identity> {
    Identity::new(bucket, label).complete(bucket).await
}

#[tokio::test]
async fn nodes_with_one_bucket_belong_together() {
    let shared = Bucket::memory();
    let other = Bucket::memory();
    let (a, b) = tokio::join!(identity(&shared, ""), identity(&shared, ""));
    let a = a.unwrap();
    let b = b.unwrap();
    assert_eq!(a.id, b.id);
    assert!(a.is_new() != b.is_new(), "one of them has created the id");
    a.check("a", &b, "b").unwrap();
    let error = a.check("a", &identity(&other, "").await.unwrap(), "c").unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Conflict);
    assert!(error.to_string().contains("common.storage") && error.to_string().contains("\"c\""), "{error}");
    a.check("a", &Identity::new(&other, ""), "d").unwrap();
}

#[tokio::test]
async fn a_bucket_belongs_to_one_cluster() {
    let bucket = Bucket::memory();
    let first = identity(&bucket, "eu").await.unwrap();
    identity(&bucket, "").await.unwrap();
    let error = identity(&bucket, "us").await.unwrap_err().to_string();
    assert!(error.contains("\"eu\"") && error.contains("storage_prefix"), "{error}");
    let error = first.check("a", &Identity::new(&bucket, "us"), "b").unwrap_err().to_string();
    assert!(error.contains("memberlist.cluster_label"), "{error}");
}

#[test]
fn the_stored_id_stays_readable() {
    let text = br#"{"format":"trefoil cluster","version":1,"id":"00ff","label":"eu"}"#;
    let object = IdObject::decode(text).unwrap();
    assert_eq!((object.id.as_str(), object.label.as_str()), ("00ff", "eu"));
    assert_eq!(object.encode().unwrap(), text);
    assert_eq!(IdObject::decode(b"{}").unwrap_err().kind(), ErrorKind::Corrupt);
}

#[tokio::test]
async fn a_copy_of_the_bucket_is_told_from_the_bucket() {
    let shared = Bucket::memory();
    let copy = Bucket::memory();
    let a = identity(&shared, "").await.unwrap();
    let b = identity(&shared, "").await.unwrap();
    for object in shared.list("").await.unwrap() {
        copy.put(&object.name, shared.get(&object.name).await.unwrap()).await.unwrap();
    }
    let moved = identity(&copy, "").await.unwrap();
    a.check("a", &moved, "b").unwrap();
    let b = b.with_mark(&shared, "b").await;
    let moved = moved.with_mark(&copy, "b").await;
    a.check_mark("a", &b, "b", &shared).await.unwrap();
    let error = a.check_mark("a", &moved, "b", &shared).await.unwrap_err();
    assert!(
        error.kind() == ErrorKind::Conflict && error.to_string().contains("trefoil.previous_storage"),
        "{error}"
    );
    b.without_mark(&shared, "b").await;
    assert_eq!(shared.list(MARKS).await.unwrap(), []);
}

#[tokio::test]
async fn a_data_directory_stays_with_its_bucket() {
    let directory = tempfile::tempdir().unwrap();
    let bucket = Bucket::memory();
    let other = bucket.with_prefix("other").unwrap();
    let at_home = |bucket: &Bucket| Identity::new(bucket, "").with_home(directory.path());
    assert!(!at_home(&other).read(&other).await.unwrap().is_complete());
    let first = at_home(&bucket).complete(&bucket).await.unwrap();
    assert_eq!(at_home(&bucket).complete(&bucket).await.unwrap().id, first.id);
    let empty = at_home(&other).complete(&other).await.unwrap_err().to_string();
    assert_eq!(other.list("").await.unwrap(), [], "objects can be copied there without a conflict");
    identity(&other, "").await.unwrap();
    let foreign = at_home(&other).complete(&other).await.unwrap_err().to_string();
    for error in [empty, foreign] {
        assert!(error.contains("trefoil.previous_storage") && error.contains("cluster.json"), "{error}");
    }
}

#[tokio::test]
async fn a_data_directory_follows_a_restore_of_its_own_cluster_only() {
    let directory = tempfile::tempdir().unwrap();
    let bucket = Bucket::memory();
    let start =
        async |bucket: &Bucket| Identity::new(bucket, "").with_home(directory.path()).complete(bucket).await;
    let id = start(&bucket).await.unwrap().id.unwrap();
    let [own, foreign] = ["own", "foreign"].map(|prefix| bucket.with_prefix(prefix).unwrap());
    foreign.put(RESTORED_COPY, "00ff".into()).await.unwrap();
    assert_eq!(start(&foreign).await.unwrap_err().kind(), ErrorKind::Conflict);
    own.put(RESTORED_COPY, id.clone().into()).await.unwrap();
    start(&own).await.unwrap();
    assert_eq!(stored_id(&own).await.unwrap(), Some(id));
    assert!(own.repairs().is_empty());
}

#[tokio::test]
async fn a_note_of_an_earlier_program_puts_the_id_back_unless_the_bucket_is_empty() {
    let directory = tempfile::tempdir().unwrap();
    let bucket = Bucket::memory();
    std::fs::write(directory.path().join("cluster.json"), r#"{"version":1,"id":"00ff","bucket":"memory"}"#)
        .unwrap();
    let start = || Identity::new(&bucket, "").with_home(directory.path()).complete(&bucket);
    let error = start().await.unwrap_err().to_string();
    assert!(error.contains("memory, which is empty now"), "{error}");
    bucket.put("catalogue/1", "entry".into()).await.unwrap();
    assert!(!start().await.unwrap().is_new());
    assert_eq!(identity(&bucket, "").await.unwrap().id.as_deref(), Some("00ff"));
}

#[test]
fn messages_of_earlier_programs_are_understood() {
    let text = r#"{"label":"eu","id":"00ff","bucket":"s3 bucket logs"}"#;
    let identity: Identity = serde_json::from_str(text).unwrap();
    assert_eq!(serde_json::to_string(&identity).unwrap(), text);
}

#[tokio::test]
async fn a_new_disk_is_a_guest_once_the_bucket_has_blocks() {
    let bucket = Bucket::memory();
    let start = async || {
        let disk = DiskFacts { is_new: true, owned: Some(Vec::new()) };
        Identity::new(&bucket, "").with_disk(disk).complete(&bucket).await.unwrap()
    };
    let first = start().await;
    assert_eq!(first.start(), Some(Start::First));
    let second = start().await;
    assert_eq!(second.start(), Some(Start::First));
    assert_eq!(second.confirmed_id(), first.confirmed_id());
    bucket.put("catalogue/1", "entry".into()).await.unwrap();
    assert_eq!(start().await.start(), Some(Start::Join(Standing::Guest)));
    assert_eq!(
        first.complete(&bucket).await.unwrap().start(),
        Some(Start::First),
        "a later check changes nothing"
    );
}
