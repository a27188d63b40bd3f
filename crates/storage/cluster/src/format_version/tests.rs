use super::*;
use crate::member::{Member, Role};
use base::Clock;
use base::unit::{DAY_NS, HOUR_NS, SECOND_NS};
use bucket::Connection;
use bucket::formats::{Signature, StoredFormat};

const GOLDEN_OBJECT: &[u8] = include_bytes!("format-version-1.txt");
const GOLDEN_NOTE: &[u8] = include_bytes!("format-note-1.txt");
/// A format of a later release.
const NEXT_FORMAT: StoredFormat =
    StoredFormat { version: 5, name: "examples", signature: Signature::Embedded };

fn member(name: &str, reads: u32) -> Member {
    let record = FormatRecord { release: format!("0.{reads}.0"), reads, stored: None, wait: Wait::default() };
    Member {
        format: Some(record),
        state: crate::member::State::Active,
        ..Member::new(name, "", vec![Role::Ruler])
    }
}

fn status_of(member: Member, is_healthy: bool) -> MemberStatus {
    MemberStatus { member: Arc::new(member), is_healthy, heard_ns: 0, is_released: false }
}

#[test]
fn the_first_version_is_the_newest_that_all_members_read() {
    for (reads, expected) in [([5, 5], 5), ([5, 4], 4), ([5, 2], 4)] {
        let members = reads.map(|reads| status_of(member("a", reads), false));
        assert_eq!(first_version(&members), expected, "{reads:?}");
    }
}

#[test]
fn the_wait_counts_the_time_without_an_older_member() {
    let after = |hours, wait: Wait| (0..hours).fold(wait, |wait, _| wait.advanced(HOUR_NS, 3, &[], 0));
    let peer = |reads, wait| {
        let mut peer = member("b", reads);
        peer.format.as_mut().unwrap().wait = wait;
        vec![status_of(peer, true)]
    };
    let start = Wait::default();
    let restarted = Wait::default().restarted(0);
    // Each row begins after ten hours, and has the time of the step, the members and the hours that are left.
    let rows = [
        ("alone", HOUR_NS, vec![], 13),
        ("a suspended host", 30 * DAY_NS, vec![], 13),
        ("an older member", HOUR_NS, peer(2, start), 24),
        ("an older member that is down", HOUR_NS, vec![status_of(member("b", 2), false)], 24),
        ("a new node", HOUR_NS, peer(3, start), 13),
        ("a node that has waited longer", HOUR_NS, peer(3, after(20, start)), 4),
        ("a node that has met an older one", HOUR_NS, peer(3, after(2, restarted)), 22),
        ("a node that waits for a later version", HOUR_NS, peer(4, after(20, restarted)), 13),
    ];
    for (case, elapsed_ns, members, hours) in rows {
        for now_ns in [0, 900 * DAY_NS] {
            let wait = after(10, start).advanced(elapsed_ns, 3, &members, now_ns);
            assert_eq!(wait.left_ns(), hours * HOUR_NS, "{case}");
        }
    }
    let ahead = after(20, start.restarted(900 * DAY_NS));
    assert!(ahead.restarted(0) > ahead, "a clock that was ahead does not protect its wait");

    let mut waits = [start; 2];
    for second in 1..=3 * 3600 {
        let own = second % 2;
        let other = waits[1 - second % 2].in_whole_minutes();
        waits[own] = waits[own].advanced(2 * SECOND_NS, 3, &peer(3, other), 0);
    }
    assert_eq!(waits.map(Wait::left_ns), [21 * HOUR_NS; 2], "nodes do not speed each other up");
}

/// A node with a connection and a data directory of its own.
struct Node {
    name: &'static str,
    bucket: Bucket,
    directory: tempfile::TempDir,
}

impl Node {
    fn new(name: &'static str, bucket: &Bucket) -> Self {
        let bucket = bucket.reconnect();
        bucket.set_clock(Clock::manual(DAY_NS));
        Self { name, bucket, directory: tempfile::tempdir().unwrap() }
    }

    async fn start(&self, reads: u32) -> Result<Arc<FormatVersion>> {
        let members = Members::new(member(self.name, reads), self.bucket.clock().clone());
        FormatVersion::open(&self.bucket, &members, self.directory.path(), &Registry::default()).await
    }

    async fn restart(&self, reads: u32) -> Arc<FormatVersion> {
        self.start(reads).await.unwrap()
    }
}

async fn pass_hours(format: &FormatVersion, hours: u32) -> u32 {
    for _ in 0..hours {
        format.bucket.clock().advance(HOUR_NS);
        tokio::time::advance(Duration::from_secs(3600)).await;
        format.look().await.unwrap();
    }
    format.status().version
}

fn hear(format: &FormatVersion, other: &Members) {
    let name = other.own().name.clone();
    format.members.merge(other.read(|membership, now_ns| membership.news_of(&[name], now_ns))).unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_future_version_rises_after_a_day_of_running_and_then_refuses_this_release() {
    let bucket = Bucket::memory();
    let node = Node::new("a", &bucket);
    assert_eq!(node.restart(4).await.status().version, 4);
    assert_eq!(pass_hours(&*node.restart(5).await, 20).await, 4);
    // The rollback works, and the wait begins again after it.
    assert_eq!(pass_hours(&*node.restart(4).await, 30).await, 4);
    assert_eq!(pass_hours(&*node.restart(5).await, 12).await, 4);
    node.bucket.clock().advance(30 * DAY_NS);
    let format = node.restart(5).await;
    assert_eq!(pass_hours(&format, 11).await, 4, "the time in which the server was off does not count");
    assert_eq!(format.status().rises_in_ns, Some(HOUR_NS));
    assert_eq!(pass_hours(&format, 1).await, 5);

    let expected = "the cluster has format version 5, but this release, 0.4.0, reads only up to version 4; install 0.5.0 or later.";
    let error = Node::new("b", &bucket).start(4).await.err().unwrap().to_string();
    assert!(error.starts_with(expected), "{error}");
    node.bucket.set_connection(Connection::Hangs);
    let error = node.start(4).await.err().unwrap().to_string();
    assert!(error.contains("has format version 5"), "the note stands in for the bucket: {error}");
}

#[tokio::test(start_paused = true)]
async fn the_command_waits_only_for_older_nodes_that_run() {
    let bucket = Bucket::memory();
    let old = Node::new("old", &bucket).restart(4).await;
    let new = Node::new("new", &bucket).restart(5).await;
    hear(&new, &old.members);
    let error = new.raise().await.unwrap_err();
    assert!(
        error.to_string().starts_with("an older release runs on old, and cannot read format version 5"),
        "{error}"
    );
    assert_eq!(admit(&new.members.view(), "old", 4).ok(), Some(()));

    assert_eq!(pass_hours(&new, 30).await, 4, "it is down, but still a member");
    assert!(new.status().outlook.contains("an older release is on old;"));
    assert_eq!(new.raise().await.unwrap(), 5);
    let error = admit(&new.members.view(), "old", 4).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Conflict);
    assert!(
        error.to_string().ends_with("reads only up to version 4; upgrade this node to 0.5.0 or later"),
        "{error}"
    );

    old.bucket.set_connection(Connection::Hangs);
    hear(&old, &new.members);
    assert!(old.run().await.to_string().contains("has format version 5"), "a running node stops");
}

#[tokio::test(start_paused = true)]
async fn a_member_that_cannot_read_the_version_gets_no_work_and_is_a_problem() {
    let node = Node::new("a", &Bucket::memory());
    let format = node.restart(5).await;
    hear(&format, &Members::new(member("same", 5), Clock::System));
    assert_eq!((format.members.with_role(Role::Ruler).len(), format.status().problem), (2, None));
    hear(&format, &Members::new(member("older", 4), Clock::System));
    assert_eq!(format.members.with_role(Role::Ruler).len(), 2);
    assert!(format.status().problem.unwrap().starts_with("an older release runs on older,"));
}

#[tokio::test(start_paused = true)]
async fn the_first_start_raises_a_lower_version_at_once_but_only_to_the_oldest_that_it_writes() {
    for (version, reads) in [(1, 4), (3, 4), (3, 5)] {
        let bucket = Bucket::memory();
        stored::write(&bucket, version, "0.1.0").await.unwrap();
        let format = Node::new("a", &bucket).restart(reads).await;
        assert_eq!(format.status().version, 4);
        assert_eq!(stored::read(&bucket).await.unwrap(), Some(4));
        assert_eq!(format.members.own().format.as_ref().unwrap().stored, Some(4), "the members learn it");
    }
}

#[tokio::test(start_paused = true)]
async fn a_lower_version_is_raised_when_the_bucket_returns() {
    let bucket = Bucket::memory();
    stored::write(&bucket, 3, "0.1.0").await.unwrap();
    let node = Node::new("a", &bucket);
    let note = Note { bucket: place(&node.bucket), stored: Some(3), reads: 4, wait: Wait::default() };
    note.write(&node.directory.path().join(NOTE_FILE)).unwrap();
    node.bucket.set_connection(Connection::Hangs);
    let format = node.restart(4).await;
    assert_eq!(format.status().version, 4);
    assert!(!format.is_stored());

    node.bucket.set_connection(Connection::Works);
    assert_eq!(pass_hours(&format, 3).await, 4);
    assert!(format.is_stored());
    assert_eq!(stored::read(&bucket).await.unwrap(), Some(4));
    assert!(node.bucket.repairs().is_empty());
}

#[tokio::test(start_paused = true)]
async fn the_version_outlasts_an_outage_and_the_loss_of_its_object() {
    let bucket = Bucket::memory();
    let node = Node::new("a", &bucket);
    node.restart(4).await;
    let format = node.restart(5).await;
    assert!(!node.bucket.may_write(NEXT_FORMAT));
    format.raise().await.unwrap();
    assert!(node.bucket.may_write(NEXT_FORMAT));

    let stranger = Node::new("b", &bucket);
    stranger.bucket.set_connection(Connection::Hangs);
    let told = stranger.restart(5).await;
    assert!(!stranger.bucket.may_write(NEXT_FORMAT));
    hear(&told, &format.members);
    told.look().await.unwrap();
    assert!(stranger.bucket.may_write(NEXT_FORMAT));

    bucket.delete(&stored::object_name(5)).await.unwrap();
    assert_eq!(pass_hours(&format, 1).await, 5);
    assert_eq!((stored::read(&bucket).await.unwrap(), node.bucket.repairs().len()), (Some(5), 1));
}

async fn bucket_with(version: Option<u32>) -> Bucket {
    let bucket = Bucket::memory();
    if let Some(version) = version {
        stored::write(&bucket, version, "0.1.0").await.unwrap();
    }
    bucket
}

#[tokio::test]
async fn copies_take_the_version_along() {
    let rows = [
        // The versions of source and target, and that of the target afterwards.
        (None, None, Ok(None)),
        (Some(1), None, Ok(Some(1))),
        (Some(2), Some(1), Ok(Some(2))),
        (Some(1), Some(2), Ok(Some(2))),
        (Some(900), None, Err("use a newer release")),
        (Some(2), Some(900), Err("use a newer release")),
    ];
    for (source, target, expected) in rows {
        let from = bucket_with(source).await;
        let to = bucket_with(target).await;
        let copied = copy_version(&from, &to).await;
        match expected {
            Ok(version) => {
                assert_eq!(copied.and(stored::read(&to).await).unwrap(), version, "{source:?} {target:?}");
            }
            Err(text) => assert!(copied.unwrap_err().to_string().contains(text), "{source:?} {target:?}"),
        }
    }
}

#[tokio::test]
async fn a_restore_needs_at_least_the_oldest_version_that_this_release_writes() {
    let rows = [
        // The versions of backup and storage, the storage's version afterwards, and the refusal.
        (None, None, Some(4), None),
        (Some(2), None, Some(4), None),
        (Some(2), Some(4), Some(4), None),
        (Some(2), Some(3), Some(3), Some("the restore needs format version 4")),
        (None, Some(1), Some(1), Some("the restore needs format version 4")),
        (Some(900), None, None, Some("use a newer release")),
        (Some(4), Some(900), Some(900), Some("use a newer release")),
    ];
    for (of_backup, of_storage, afterwards, refusal) in rows {
        let backup = bucket_with(of_backup).await;
        let storage = bucket_with(of_storage).await;
        let prepared = prepare_restore(&backup, &storage, "0.4.0").await;
        match refusal {
            None => prepared.unwrap(),
            Some(text) => assert!(prepared.unwrap_err().to_string().contains(text), "{text}"),
        }
        assert_eq!(stored::read(&storage).await.unwrap(), afterwards, "{of_backup:?} {of_storage:?}");
    }
}

#[tokio::test]
async fn golden_files_stay_readable() {
    let bucket = Bucket::memory();
    bucket.put("cluster/format/0000000002", GOLDEN_OBJECT.into()).await.unwrap();
    bucket.put("cluster/format/0000000003", GOLDEN_OBJECT[1..].into()).await.unwrap();
    bucket.put("cluster/format/4.tmp", GOLDEN_OBJECT.into()).await.unwrap();
    assert_eq!(stored::release_of(&bucket, 2).await.as_deref(), Some("0.1.0 (commit c51ccbb41063)"));
    assert_eq!(stored::release_of(&bucket, 3).await, None);
    assert_eq!(
        stored::read(&bucket).await.unwrap(),
        Some(3),
        "a damaged object counts, and a foreign one does not"
    );

    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), GOLDEN_NOTE).unwrap();
    let note = Note::read(file.path()).unwrap();
    assert_eq!((note.stored, note.reads, note.wait.left_ns()), (Some(1), 2, 23 * HOUR_NS));
}
