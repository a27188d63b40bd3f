use super::*;
use crate::segment::{HEADER_BYTES, RECORD_HEADER_BYTES};
use crate::writer::Operation;
use base::ErrorKind;
use base::metrics::Registry;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

mod disk;
mod losses;
mod reader;
mod twin;

/// Options with small segments, so that a few records fill several.
fn options(sync: Sync) -> Options {
    Options {
        segment_bytes: 300,
        queue_bytes: 4096,
        sync,
        name: "log",
        version: 1,
        registry: Registry::default(),
    }
}

fn payload(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

fn drain(replay: Replay) -> Vec<(Position, Bytes)> {
    replay.map(|record| record.map(|r| (r.position, r.payload)).unwrap()).collect()
}

fn segments(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let mut found: Vec<_> = entries.filter(|path| path.extension().is_some_and(|e| e == "wal")).collect();
    found.sort();
    found
}

fn metric(registry: &Registry, name: &str) -> f64 {
    let text = registry.render();
    let line = text.lines().find(|line| line.starts_with(&format!("{name}{{log=\"log\"}} ")));
    line.and_then(|line| line.rsplit(' ').next()).map_or(0.0, |value| value.parse().unwrap())
}

#[tokio::test]
async fn records_are_read_again_while_the_log_is_open() {
    let dir = tempfile::tempdir().unwrap();
    let (wal, _) = Wal::open(dir.path(), options(Sync::Always)).unwrap();
    let mut kept = Vec::new();
    for number in 0..40 {
        let record = payload(&format!("record {number}"));
        let (written, position) = oneshot::channel();
        kept.push((wal.append_noting(record.clone(), Some(written)).await.unwrap(), record));
        assert_eq!(position.await.unwrap(), kept.last().unwrap().0);
        if number % 7 == 0 {
            assert_eq!(drain(wal.read_again().await.unwrap()), kept);
        }
    }
    wal.truncate_before(kept[20].0).await.unwrap();
    let rest = drain(wal.read_again().await.unwrap());
    assert!(rest.len() < 40 && kept.ends_with(&rest));
}

#[tokio::test]
async fn a_closed_log_leaves_the_files_to_the_next_one() {
    let dir = tempfile::tempdir().unwrap();
    let (closed, _) = Wal::open(dir.path(), options(Sync::Always)).unwrap();
    let mut kept = Vec::new();
    for number in 0..40 {
        let record = payload(&format!("record {number}"));
        kept.push((closed.append(record.clone()).await.unwrap(), record));
    }
    closed.close().await;
    let (_next, replay) = Wal::open(dir.path(), options(Sync::Always)).unwrap();
    assert_eq!(closed.truncate_before(kept[39].0).await.unwrap_err().kind(), ErrorKind::Unavailable);
    let rewritten = closed.rewrite_segment(kept[0].0.segment, |_| Bytes::new());
    assert_eq!(rewritten.unwrap_err().kind(), ErrorKind::Unavailable);
    assert_eq!(drain(replay), kept);
}

#[tokio::test]
async fn appended_records_are_replayed_in_order() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path().join("made/by/the/log");
    let mut kept = Vec::new();
    for round in 0..3 {
        let (wal, replay) = Wal::open(&dir, options(Sync::Always)).unwrap();
        let total = replay.progress().total_bytes;
        assert_eq!(total, wal.usage().bytes);
        assert_eq!(drain(replay), kept);
        for number in 0..20 {
            let record = payload(&format!("round {round} record {number}"));
            kept.push((wal.append(record.clone()).await.unwrap(), record));
        }
        wal.close().await;
    }
    assert!(kept.is_sorted_by(|a, b| a.0 < b.0), "positions grow");
    assert!(segments(&dir).len() > 3, "segments are closed when they are full");
    let (_wal, mut replay) = Wal::open(&dir, options(Sync::Always)).unwrap();
    while replay.next().is_some() {}
    let progress = replay.progress();
    assert_eq!((progress.done_bytes, replay.damage()), (progress.total_bytes, Damage::default()));
}

#[tokio::test]
async fn no_byte_of_removed_segments_stays() {
    let dir = tempfile::tempdir().unwrap();
    let (wal, _) = Wal::open(dir.path(), options(Sync::Always)).unwrap();
    for number in 0..40 {
        wal.append(payload(&format!("secret {number}"))).await.unwrap();
    }
    let holds_secret = || {
        let mut files = fs::read_dir(dir.path()).unwrap().map(|entry| entry.unwrap().path());
        files.any(|path| String::from_utf8_lossy(&fs::read(path).unwrap()).contains("secret"))
    };
    let start = wal.rotate().await.unwrap();
    assert!(holds_secret());
    wal.truncate_before(start).await.unwrap();
    assert!(!holds_secret());
    wal.append(payload("new")).await.unwrap();
    assert_eq!(drain(wal.read_again().await.unwrap()).len(), 1);
}

#[tokio::test]
async fn queued_records_share_a_sync() {
    let dir = tempfile::tempdir().unwrap();
    let options = Options { segment_bytes: 1 << 20, queue_bytes: 1 << 20, ..options(Sync::Always) };
    let registry = options.registry.clone();
    let (wal, _) = Wal::open(dir.path(), options).unwrap();
    let appends: Vec<_> = (0..500)
        .map(|number| {
            let wal = wal.clone();
            tokio::spawn(async move { wal.append(payload(&number.to_string())).await.unwrap() })
        })
        .collect();
    let mut positions = Vec::new();
    for append in appends {
        positions.push(append.await.unwrap());
    }
    positions.sort();
    positions.dedup();
    assert_eq!(positions.len(), 500, "every record has its own position");
    assert_eq!(metric(&registry, "trefoil_wal_records_total"), 500.0);
    let syncs = metric(&registry, "trefoil_wal_sync_seconds_count");
    assert!((1.0..500.0).contains(&syncs), "{syncs} syncs for 500 records");
}

#[tokio::test]
async fn rotating_separates_old_records_from_new_ones_and_truncating_keeps_the_new_ones() {
    let dir = tempfile::tempdir().unwrap();
    let (wal, _) = Wal::open(dir.path(), options(Sync::Always)).unwrap();
    let empty = wal.rotate().await.unwrap();
    let before = wal.append(payload("before")).await.unwrap();
    let start = wal.rotate().await.unwrap();
    assert_eq!(wal.rotate().await.unwrap(), start, "rotating an empty segment keeps it");
    let after = wal.append(payload("after")).await.unwrap();
    assert!(empty <= before && before < start && start <= after);
    // A position inside a segment keeps the segment.
    assert_eq!(wal.truncate_before(Position { sequence: 1, ..before }).await.unwrap(), 0);
    assert_eq!(wal.truncate_before(start).await.unwrap(), 1);
    assert_eq!(wal.truncate_before(start).await.unwrap(), 0);
    wal.close().await;
    let (_, replay) = Wal::open(dir.path(), options(Sync::Always)).unwrap();
    assert_eq!(drain(replay), [(after, payload("after"))]);
}

#[tokio::test]
async fn segment_numbers_are_not_reused_after_truncating() {
    let dir = tempfile::tempdir().unwrap();
    let (wal, _) = Wal::open(dir.path(), options(Sync::Always)).unwrap();
    let first = wal.append(payload("first")).await.unwrap();
    let start = wal.rotate().await.unwrap();
    wal.truncate_before(start).await.unwrap();
    assert_eq!(wal.usage().bytes, HEADER_BYTES as u64);
    wal.close().await;
    let (wal, replay) = Wal::open(dir.path(), options(Sync::Always)).unwrap();
    assert_eq!(drain(replay), []);
    assert!(wal.append(payload("second")).await.unwrap().segment > first.segment);
    // The next truncation removes the emptied segment.
    let start = wal.rotate().await.unwrap();
    wal.truncate_before(start).await.unwrap();
    assert_eq!(wal.usage().segments, 1);
}

#[tokio::test]
async fn a_log_can_only_be_opened_by_one_process() {
    let dir = tempfile::tempdir().unwrap();
    let (wal, _) = Wal::open(dir.path(), options(Sync::Off)).unwrap();
    let refused = Wal::open(dir.path(), options(Sync::Off)).unwrap_err();
    assert_eq!(refused.kind(), ErrorKind::Unavailable);
    assert!(refused.message().contains("in use by another process"), "{refused}");
    wal.close().await;
    assert_eq!(wal.append(payload("late")).await.unwrap_err().kind(), ErrorKind::Unavailable);
    assert_eq!(wal.rotate().await.unwrap_err().kind(), ErrorKind::Unavailable);
    Wal::open(dir.path(), options(Sync::Off)).unwrap();
}

#[tokio::test]
async fn dropping_the_last_clone_writes_queued_records() {
    let dir = tempfile::tempdir().unwrap();
    let (wal, _) = Wal::open(dir.path(), options(Sync::Off)).unwrap();
    let mut ended = wal.0.ended.clone();
    let other = wal.clone();
    let append = tokio::spawn(async move { other.append(payload("kept")).await });
    let position = append.await.unwrap().unwrap();
    drop(wal);
    assert!(ended.changed().await.is_err(), "the writer ends");
    let (_, replay) = Wal::open(dir.path(), options(Sync::Off)).unwrap();
    assert_eq!(drain(replay), [(position, payload("kept"))]);
}

#[tokio::test]
async fn records_are_synced_after_the_interval() {
    let dir = tempfile::tempdir().unwrap();
    let options = options(Sync::Interval(Duration::from_millis(5)));
    let registry = options.registry.clone();
    let (wal, _) = Wal::open(dir.path(), options).unwrap();
    wal.append(payload("soon")).await.unwrap();
    let synced = async {
        while metric(&registry, "trefoil_wal_sync_seconds_count") == 0.0 {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(30), synced).await.unwrap();
}

#[tokio::test]
async fn a_record_may_be_longer_than_queue_and_segment() {
    let dir = tempfile::tempdir().unwrap();
    let (wal, _) = Wal::open(dir.path(), options(Sync::Off)).unwrap();
    let long = Bytes::from(vec![7; 10_000]);
    let position = wal.append(long.clone()).await.unwrap();
    wal.close().await;
    let (_, replay) = Wal::open(dir.path(), options(Sync::Off)).unwrap();
    assert_eq!(drain(replay), [(position, long)]);
}

#[tokio::test]
async fn a_newer_log_is_not_opened() {
    let dir = tempfile::tempdir().unwrap();
    let mut header = segment::Header { segment: 1, mark: 1, version: 1 }.encode();
    header[8] = 9;
    let checksum = segment::payload_checksum(&header[..32]);
    header[32..].copy_from_slice(&checksum.to_le_bytes());
    fs::write(dir.path().join("00000000000000000001.wal"), header).unwrap();
    let refused = Wal::open(dir.path(), options(Sync::Off)).unwrap_err();
    assert_eq!(refused.kind(), ErrorKind::Invalid);
    assert!(refused.to_string().contains("version 9"), "{refused}");
}

#[tokio::test]
async fn files_that_an_earlier_release_has_reused_or_kept_are_cleaned() {
    let dir = tempfile::tempdir().unwrap();
    let (wal, _) = Wal::open(dir.path(), options(Sync::Always)).unwrap();
    wal.append(Bytes::from(vec![7; 5000])).await.unwrap();
    wal.append(payload("kept")).await.unwrap();
    wal.close().await;
    let [old, newest] = segments(dir.path()).try_into().unwrap();
    let old_bytes = fs::read(&old).unwrap();
    let new_bytes = fs::read(&newest).unwrap();
    fs::write(&newest, [&new_bytes[..], &old_bytes[new_bytes.len()..]].concat()).unwrap();
    let spare = old.with_extension("spare");
    fs::rename(&old, &spare).unwrap();

    let (_, mut replay) = Wal::open(dir.path(), options(Sync::Always)).unwrap();
    assert_eq!(replay.by_ref().map(|r| r.unwrap().payload).collect::<Vec<_>>(), [payload("kept")]);
    assert_eq!(replay.damage(), Damage::default());
    assert_eq!(fs::read(&newest).unwrap(), new_bytes);
    assert!(!spare.exists());
}

#[tokio::test]
async fn a_log_that_is_opened_with_a_higher_version_keeps_its_older_segments() {
    let dir = tempfile::tempdir().unwrap();
    let mut kept = Vec::new();
    for version in [1, 3] {
        let (wal, _) = Wal::open(dir.path(), Options { version, ..options(Sync::Always) }).unwrap();
        kept.push((wal.append(payload("a")).await.unwrap(), payload("a")));
        assert_eq!(drain(wal.read_again().await.unwrap()), kept);
        wal.close().await;
    }
    let version_of = |path: &PathBuf| segment::Header::decode(&fs::read(path).unwrap()).unwrap().version;
    assert_eq!(segments(dir.path()).iter().map(version_of).collect::<Vec<_>>(), [1, 3]);
}

#[tokio::test]
async fn the_setting_decides_whether_an_append_waits_for_a_sync_and_closing_always_syncs() {
    for (sync, syncs_before, syncs_after) in
        [(Sync::Always, 2.0, 2.0), (Sync::Off, 0.0, 1.0), (Sync::Interval(Duration::MAX), 0.0, 1.0)]
    {
        let dir = tempfile::tempdir().unwrap();
        let options = options(sync);
        let registry = options.registry.clone();
        let (wal, _) = Wal::open(dir.path(), options).unwrap();
        for text in ["one", "three"] {
            wal.append(payload(text)).await.unwrap();
        }
        assert_eq!(metric(&registry, "trefoil_wal_sync_seconds_count"), syncs_before, "{sync:?}");
        wal.close().await;
        assert_eq!(metric(&registry, "trefoil_wal_sync_seconds_count"), syncs_after, "{sync:?}");
        let bytes = 2 * RECORD_HEADER_BYTES + 8;
        assert_eq!(metric(&registry, "trefoil_wal_written_bytes_total"), bytes as f64);
        assert_eq!(wal.segment_sizes(), [(1, (HEADER_BYTES + bytes) as u64)].into());
        assert!(wal.free_bytes().is_some_and(|bytes| bytes > 4096));
    }
}

#[tokio::test]
async fn a_failed_sync_keeps_records_that_were_acknowledged_before_it() {
    let dir = tempfile::tempdir().unwrap();
    let options = options(Sync::Off);
    let (wal, _) = Wal::open(dir.path(), options.clone()).unwrap();
    let first = wal.append(payload("first")).await.unwrap();
    wal.0.faults.arm(Operation::Sync);
    assert_eq!(wal.rotate().await.unwrap_err().kind(), ErrorKind::Unavailable);
    let second = wal.append(payload("second")).await.unwrap();
    assert!(second.segment > first.segment);
    assert_eq!(
        drain(wal.read_again().await.unwrap()),
        [(first, payload("first")), (second, payload("second"))]
    );
    assert_eq!(metric(&options.registry, "trefoil_wal_disk_full_failures_total"), 0.0);
}

mod directory {
    use super::*;
    use crate::segment::Header;
    use std::fs::File;
    use std::io::{self, Write as _};

    const LOCK_FILE: &str = "LOCK";

    const SEGMENT_BYTES: u64 = HEADER_BYTES as u64 + 10;

    fn header(segment: u64) -> Header {
        Header { segment, mark: 1, version: 1 }
    }

    fn file_of(directory: &Directory, segment: u64, extension: &str) -> PathBuf {
        directory.path().join(format!("{segment:020}.{extension}"))
    }

    /// A directory with the segments 1 to 3, and its lock.
    fn filled(path: &Path) -> (Directory, File) {
        let (directory, lock) = Directory::open(path).unwrap();
        for segment in 1..=3 {
            directory.create(&header(segment)).unwrap().write_all(&[7; 10]).unwrap();
            directory.set_size(segment, SEGMENT_BYTES);
        }
        (directory, lock)
    }

    /// The sizes that `directory` knows, which must be those on the disk.
    fn checked_sizes(directory: &Directory) -> Vec<(u64, u64)> {
        let known =
            directory.sizes().into_iter().map(|(segment, bytes)| (file_of(directory, segment, "wal"), bytes));
        let stored = segments(directory.path())
            .into_iter()
            .map(|path| (path.clone(), fs::metadata(path).unwrap().len()));
        assert_eq!(Vec::from_iter(known), Vec::from_iter(stored));
        directory.sizes().into_iter().collect()
    }

    #[test]
    fn an_unlocked_directory_rejects_changes_and_holds_no_lock() {
        let dir = tempfile::tempdir().unwrap();
        let (directory, _lock) = filled(dir.path());
        fs::remove_file(dir.path().join(LOCK_FILE)).unwrap();
        assert!(!directory.while_locked(Directory::accept_losses).unwrap());
        assert!(
            File::open(dir.path().join(LOCK_FILE)).unwrap().try_lock().is_err(),
            "the new lock file is locked"
        );
        directory.unlock();
        directory.while_locked(|directory| directory.remove_before(3)).unwrap_err();
        assert_eq!(Directory::open(dir.path()).unwrap().0.sizes().len(), 3);
    }

    #[test]
    fn segments_stay_if_the_inventory_cannot_note_their_removal() {
        let dir = tempfile::tempdir().unwrap();
        let (directory, _lock) = filled(dir.path());
        let lock_file = dir.path().join(LOCK_FILE);
        fs::remove_file(&lock_file).unwrap();
        fs::create_dir(&lock_file).unwrap();
        directory.remove_before(3).unwrap_err();
        assert_eq!(checked_sizes(&directory).len(), 3);
        fs::remove_dir(&lock_file).unwrap();
        assert_eq!(directory.remove_before(3).unwrap(), 2, "a missing inventory cannot become outdated");
    }

    #[test]
    fn old_segments_are_removed_and_the_newest_one_is_only_emptied() {
        let full = SEGMENT_BYTES;
        let empty = HEADER_BYTES as u64;
        for (before, removed, left) in [
            (1, 0, vec![(1, full), (2, full), (3, full)]),
            (2, 1, vec![(2, full), (3, full)]),
            (3, 2, vec![(3, full)]),
            (4, 3, vec![(3, empty)]),
            (u64::MAX, 3, vec![(3, empty)]),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let (directory, lock) = filled(dir.path());
            assert_eq!([(); 2].map(|()| directory.remove_before(before).unwrap()), [removed, 0], "{before}");
            assert_eq!(checked_sizes(&directory), left, "{before}");
            drop(lock);
            let (directory, _lock) = Directory::open(dir.path()).unwrap();
            assert_eq!((directory.lacks_segments(), directory.next_segment()), (false, 4), "{before}");
        }
    }

    #[test]
    fn a_segment_is_lost_if_its_file_is_shorter_than_what_was_written() {
        for (bytes, is_lost) in
            [(SEGMENT_BYTES - 1, true), (SEGMENT_BYTES, false), (SEGMENT_BYTES + 1, false)]
        {
            let dir = tempfile::tempdir().unwrap();
            let (directory, _lock) = filled(dir.path());
            fs::write(file_of(&directory, 1, "wal"), vec![0; bytes as usize]).unwrap();
            assert_eq!((directory.has_lost_files(), directory.accept_losses().unwrap()), (is_lost, is_lost));
            assert!(!directory.has_lost_files());
            assert_eq!(directory.sizes()[&1], bytes.min(SEGMENT_BYTES));
        }
    }

    #[test]
    fn a_failed_replacement_or_creation_leaves_no_trace() {
        let dir = tempfile::tempdir().unwrap();
        let (directory, _lock) = filled(dir.path());
        let before = directory.sizes();
        directory.replace(2, |_| Err(io::ErrorKind::StorageFull.into())).unwrap_err();
        fs::create_dir(file_of(&directory, 4, "wal")).unwrap();
        directory.create(&header(4)).unwrap_err();
        fs::remove_dir(file_of(&directory, 4, "wal")).unwrap();
        assert!([2, 4].iter().all(|segment| !file_of(&directory, *segment, "tmp").exists()));
        assert_eq!(checked_sizes(&directory), Vec::from_iter(before));
    }

    #[test]
    fn opening_removes_drafts_and_leaves_foreign_files_alone() {
        let dir = tempfile::tempdir().unwrap();
        let files = [
            ("00000000000000000007.wal", true),
            ("00000000000000000008.tmp", false),
            ("00000000000000000006.spare", false),
            ("00000000000000000005.bak", true),
            ("+0000000000000000004.wal", true),
            ("99999999999999999999.wal", true),
            ("3.wal", true),
            ("notes.tmp", true),
        ];
        files.iter().for_each(|(name, _)| fs::write(dir.path().join(name), "abc").unwrap());
        let (directory, _lock) = Directory::open(dir.path()).unwrap();
        assert_eq!(directory.sizes(), [(7, 3)].into());
        assert_eq!([0, 7, 8].map(|from| directory.first_from(from)), [Some(7), Some(7), None]);
        assert_eq!((directory.size_of_newest(), directory.next_segment()), (Some((7, 3)), 8));
        for (name, stays) in files {
            assert_eq!(dir.path().join(name).exists(), stays, "{name}");
        }
    }

    #[test]
    fn the_reach_tells_a_new_directory_from_a_used_one_and_never_decreases() {
        let dir = tempfile::tempdir().unwrap();
        let reach_at_open = || Directory::open(dir.path()).unwrap().0.reach().segment;
        assert_eq!([reach_at_open(), reach_at_open()], [0, 1]);
        let (directory, _lock) = Directory::open(dir.path()).unwrap();
        let far = Position { segment: 2, sequence: 1 };
        directory.advance_reach(far);
        directory.advance_reach(Position { segment: 1, sequence: 9 });
        assert_eq!(directory.reach(), far);
    }
}

mod replay {
    use super::*;
    use crate::segment::{Header, RecordHeader, payload_checksum};

    const PAYLOAD: &[u8] = b"a record";
    const RECORD_BYTES: usize = RECORD_HEADER_BYTES + PAYLOAD.len();
    const SEGMENT_BYTES: usize = HEADER_BYTES + 3 * RECORD_BYTES;

    /// The bytes of a segment with three records.
    fn segment(segment: u64) -> Vec<u8> {
        let mark = 0x0123_4567_89ab_cdef;
        let mut bytes = Header { segment, mark, version: 1 }.encode().to_vec();
        for sequence in 0..3 {
            let payload_checksum = payload_checksum(PAYLOAD);
            let length = PAYLOAD.len() as u32;
            bytes.extend(RecordHeader { mark, sequence, payload_checksum, length }.encode());
            bytes.extend(PAYLOAD);
        }
        bytes
    }

    fn open(dir: &Path, segments: &[&[u8]]) -> Replay {
        for (number, bytes) in (1..).zip(segments) {
            fs::write(dir.join(format!("{number:020}.wal")), bytes).unwrap();
        }
        let directory = Arc::new(Directory::open(dir).unwrap().0);
        Replay::open(directory, Metrics::new(&Registry::default(), "log")).unwrap()
    }

    fn positions(replay: &mut Replay) -> Vec<String> {
        replay.map(|record| record.unwrap().position.to_string()).collect()
    }

    #[test]
    fn a_torn_tail_is_truncated_and_counted_apart_from_damage() {
        for (records, torn_bytes) in
            [(0, 0), (0, 5), (1, 0), (1, RECORD_HEADER_BYTES), (2, RECORD_BYTES - 1), (3, 0)]
        {
            let dir = tempfile::tempdir().unwrap();
            let valid_bytes = HEADER_BYTES + records * RECORD_BYTES;
            let mut replay = open(dir.path(), &[&segment(1)[..valid_bytes + torn_bytes]]);
            assert_eq!((replay.torn_bytes(), positions(&mut replay).len()), (torn_bytes as u64, records));
            assert_eq!(replay.damage(), Damage::default());
            assert_eq!(open(dir.path(), &[]).progress().total_bytes, valid_bytes as u64);
        }
    }

    #[test]
    fn damage_before_the_last_record_is_skipped_and_summed_up() {
        let dir = tempfile::tempdir().unwrap();
        let mut newest = segment(2);
        newest[HEADER_BYTES + 2 * RECORD_BYTES - 1] ^= 1;
        let mut replay = open(dir.path(), &[&segment(1)[..SEGMENT_BYTES - 1], &newest]);
        assert_eq!(positions(&mut replay), ["1/0", "1/1", "2/0", "2/2"]);
        assert_eq!(replay.damage(), Damage { places: 2, bytes: 2 * RECORD_BYTES as u64 - 1 });
        assert_eq!(replay.torn_bytes(), 0);
    }

    #[test]
    fn a_newest_segment_without_anything_valid_is_damage_and_stays() {
        let dir = tempfile::tempdir().unwrap();
        let mut replay = open(dir.path(), &[&[7; 100]]);
        assert!(positions(&mut replay).is_empty());
        assert_eq!((replay.damage(), replay.torn_bytes()), (Damage { places: 1, bytes: 100 }, 0));
    }

    #[test]
    fn progress_counts_the_bytes_up_to_the_last_record_that_was_read() {
        let dir = tempfile::tempdir().unwrap();
        let mut replay = open(dir.path(), &[&segment(1), &segment(2)]);
        let total_bytes = 2 * SEGMENT_BYTES as u64;
        assert_eq!(replay.progress(), Progress { done_bytes: 0, total_bytes });
        for record in 0..6 {
            replay.next().unwrap().unwrap();
            let done_bytes = ((record / 3 + 1) * HEADER_BYTES + (record + 1) * RECORD_BYTES) as u64;
            assert_eq!(replay.progress(), Progress { done_bytes, total_bytes });
        }
        let directory = Arc::new(Directory::open(dir.path()).unwrap().0);
        let mut closed = Replay::of_segments_before(2, directory, Metrics::new(&Registry::default(), "log"));
        assert_eq!(positions(&mut closed), ["1/0", "1/1", "1/2"]);
        assert_eq!(closed.progress().total_bytes, SEGMENT_BYTES as u64);
    }

    #[test]
    fn an_unreadable_segment_ends_the_replay_with_an_error() {
        let dir = tempfile::tempdir().unwrap();
        let mut replay = open(dir.path(), &[&segment(1), &segment(2), &segment(3)]);
        fs::remove_file(dir.path().join(format!("{:020}.wal", 2))).unwrap();
        let error = replay.nth(3).unwrap().unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Unavailable);
        assert!(error.message().contains("segment 2"), "{error}");
        assert!(replay.next().is_none());
    }
}

mod queue {
    use super::*;
    use crate::queue::WriterTask;
    use futures_util::FutureExt as _;
    use std::time::Instant;

    /// Appends a record of `bytes`; `None` if the queue has no room for it.
    fn try_append(queue: &Queue, bytes: usize) -> Option<Result<()>> {
        queue.append(vec![0; bytes].into(), 0, oneshot::channel().0, None).now_or_never()
    }

    /// Describes the next task, without waiting for one.
    fn next(queue: &Queue) -> String {
        match queue.next_task(Some(Instant::now())) {
            WriterTask::Write(group) => {
                format!("{:?}", Vec::from_iter(group.iter().map(|record| record.payload.len())))
            }
            WriterTask::Rotate(_) => "rotate".to_owned(),
            WriterTask::Sync => "sync".to_owned(),
            WriterTask::Closed => "closed".to_owned(),
        }
    }

    #[test]
    fn groups_keep_their_order_and_end_at_a_rotation() {
        let queue = Queue::new(1 << 20);
        assert_eq!(next(&queue), "sync");
        for bytes in [1, 2] {
            try_append(&queue, bytes).unwrap().unwrap();
        }
        queue.rotate(oneshot::channel().0).unwrap();
        try_append(&queue, 3).unwrap().unwrap();
        queue.close();
        try_append(&queue, 4).unwrap().unwrap_err();
        queue.rotate(oneshot::channel().0).unwrap_err();
        assert_eq!([(); 4].map(|()| next(&queue)), ["[1, 2]", "rotate", "[3]", "closed"]);
    }

    #[test]
    fn a_group_is_bounded_in_bytes_unless_it_has_one_record() {
        let queue = Queue::new(u32::MAX);
        let max = 8usize << 20;
        let groups = [vec![max - 3, 1, 2], vec![1], vec![max + 1], vec![0]];
        groups.iter().flatten().for_each(|bytes| try_append(&queue, *bytes).unwrap().unwrap());
        for group in groups {
            assert_eq!(next(&queue), format!("{group:?}"));
        }
    }

    #[test]
    fn appends_wait_for_room_even_if_their_records_are_empty() {
        for (bytes, fitting) in [(0, 4), (256, 2), (257, 1), (100_000, 1)] {
            let queue = Queue::new(1024);
            for _ in 0..2 {
                assert_eq!((0..10).filter_map(|_| try_append(&queue, bytes)).count(), fitting, "{bytes}");
                next(&queue);
            }
        }
    }

    #[test]
    fn no_caller_waits_for_a_writer_that_has_stopped() {
        let queue = Queue::new(1);
        let (reply, mut queued) = oneshot::channel();
        queue.append(Bytes::new(), 0, reply, None).now_or_never().unwrap().unwrap();
        let mut waiting = Box::pin(queue.append(Bytes::new(), 0, oneshot::channel().0, None));
        assert!(waiting.as_mut().now_or_never().is_none());
        queue.close_and_clear();
        waiting.now_or_never().unwrap().unwrap_err();
        assert_eq!(queued.try_recv().unwrap_err(), oneshot::error::TryRecvError::Closed);
    }
}
