use super::*;
use base::unit::Period;
use bucket::Connection;

use config::storage::FaultInjectionConfig;
use futures_util::future::join_all;
use std::time::Duration;

const GOLDEN: &[u8] = include_bytes!("installation-1.txt");

async fn add(record: &InstallationRecord, name: &str) -> Result<Arc<Revision>> {
    record.change(&|description| _ = description.members.entry(name.into()).or_default()).await
}

fn names(revision: &Revision) -> Vec<&str> {
    revision.description.members.keys().map(|name| &**name).collect()
}

/// Another connection to `bucket`, of a process whose local copy is `disk`.
fn connect(bucket: &Bucket, disk: &Bucket) -> Bucket {
    let connection = bucket.reconnect();
    connection.set_local_copy(disk.clone());
    connection
}

#[tokio::test]
async fn the_golden_file_stays_readable_and_a_change_keeps_unknown_fields() {
    let bucket = Bucket::memory();
    bucket.put(&revisions::object_name(7), GOLDEN.into()).await.unwrap();
    let record = InstallationRecord::open(&bucket).await;
    let read = record.refresh().await.unwrap();
    assert_eq!((read.number, &*read.description.id, names(&read)), (7, "00ff", vec!["a"]));
    add(&record, "b").await.unwrap();
    let written = bucket.get(&revisions::object_name(8)).await.unwrap();
    let written = String::from_utf8_lossy(&written);
    assert!(written.contains(r#""later":[1]"#) && written.contains(r#""later":true"#), "{written}");
    (0..=GOLDEN.len()).for_each(|length| decode_untrusted(&GOLDEN[..length]));
}

#[tokio::test(start_paused = true)]
async fn concurrent_changes_are_all_kept_and_few_objects_stay() {
    let bucket = Bucket::memory();
    let node = async |number: u64| {
        // Requests that hang let the nodes overtake each other.
        let faults = FaultInjectionConfig {
            fail_percent: 10,
            hang_percent: 30,
            hang: Period::seconds(1),
            seed: number,
        };
        let record = InstallationRecord::open(&bucket.reconnect_with(&faults)).await;
        for round in 0..4 {
            while add(&record, &format!("{number}-{round}")).await.is_err() {
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
        }
    };
    join_all((0..6).map(node)).await;
    let newest = InstallationRecord::open(&bucket).await.refresh().await.unwrap();
    assert_eq!(names(&newest).len(), 24);
    assert!(bucket.list("").await.unwrap().len() <= 8);
}

#[tokio::test(start_paused = true)]
async fn the_disk_has_the_record_during_an_outage_and_puts_back_a_lost_one() {
    let bucket = Bucket::memory();
    let disk = Bucket::memory();
    add(&*InstallationRecord::open(&connect(&bucket, &disk)).await, "a").await.unwrap();
    let connection = connect(&bucket, &disk);
    connection.set_connection(Connection::Hangs);
    let record = InstallationRecord::open(&connection).await;
    assert!(record.refresh().await.is_err());
    assert_eq!(names(&record.current()), ["a"]);

    bucket.delete(&revisions::object_name(1)).await.unwrap();
    InstallationRecord::open(&connect(&bucket, &disk)).await.refresh().await.unwrap();
    assert_eq!(names(&InstallationRecord::open(&bucket).await.refresh().await.unwrap()), ["a"]);
}

#[tokio::test]
async fn a_damaged_revision_is_passed_over() {
    let bucket = Bucket::memory();
    bucket.put(&revisions::object_name(1), GOLDEN.into()).await.unwrap();
    bucket.put(&revisions::object_name(2), GOLDEN[..GOLDEN.len() - 1].into()).await.unwrap();
    let changed = add(&*InstallationRecord::open(&bucket).await, "b").await.unwrap();
    assert_eq!((changed.number, names(&changed)), (3, vec!["a", "b"]));
}

#[test]
fn the_golden_note_stays_readable() {
    let note = DiskNote::decode(include_bytes!("installation-note-1.txt")).unwrap();
    assert_eq!(note, DiskNote { ids: vec!["00ff".to_owned()], is_new: true, owned: None });
}

#[tokio::test]
async fn nothing_is_written_without_the_id_and_another_id_begins_anew() {
    let bucket = Bucket::memory();
    bucket.put(&revisions::object_name(1), GOLDEN.into()).await.unwrap();
    for (id, expected) in
        [(None, None), (Some("00ff"), Some(vec!["a", "b"])), (Some("1234"), Some(vec!["b"]))]
    {
        let record = InstallationRecord::open(&bucket).await;
        record.require_id(Arc::new(move || id.map(str::to_owned)));
        assert_eq!(add(&record, "b").await.ok().as_deref().map(names), expected);
    }
}

#[tokio::test]
async fn a_restored_retention_passes_to_the_first_id_only() {
    let bucket = Bucket::memory();
    let restore = |description: &mut Description| description.stored_retention = Some("30d".into());
    InstallationRecord::open(&bucket).await.change(&restore).await.unwrap();
    for (id, has_retention) in [("00ff", true), ("1234", false)] {
        let record = InstallationRecord::open(&bucket).await;
        record.require_id(Arc::new(move || Some(id.to_owned())));
        assert_eq!(record.refresh().await.unwrap().description.stored_retention.is_some(), has_retention);
    }
}
