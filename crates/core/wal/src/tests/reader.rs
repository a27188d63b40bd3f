//! A reader behind the writer, and segments that are made smaller.

use super::*;

/// All records that the reader can read now.
fn read_all(reader: &mut Reader) -> Vec<(Position, Bytes)> {
    std::iter::from_fn(|| reader.next_record().unwrap()).map(|r| (r.position, r.payload)).collect()
}

#[tokio::test]
async fn a_reader_follows_the_writer_over_segments_and_restarts() {
    let dir = tempfile::tempdir().unwrap();
    let start = Position { segment: 0, sequence: 0 };
    let mut kept = Vec::new();
    let mut read = Vec::new();
    let mut next = start;
    for round in 0..3 {
        let (wal, _) = Wal::open(dir.path(), options(Sync::Interval(Duration::from_secs(1)))).unwrap();
        let mut reader = wal.reader(next);
        for number in 0..50 {
            let record = payload(&format!("round {round} record {number}"));
            kept.push((wal.append(record.clone()).await.unwrap(), record));
            if number % 3 == 0 {
                read.extend(read_all(&mut reader));
                assert_eq!(read, kept, "round {round}, record {number}");
                // Files of removed segments are written again, and must not be read as new records.
                wal.truncate_before(reader.position()).await.unwrap();
            }
        }
        next = reader.position();
        wal.close().await;
    }
    let (wal, _) = Wal::open(dir.path(), options(Sync::Always)).unwrap();
    read.extend(read_all(&mut wal.reader(next)));
    assert_eq!(read, kept);
}

#[tokio::test]
async fn records_keep_their_positions_when_a_segment_is_rewritten() {
    let dir = tempfile::tempdir().unwrap();
    let (wal, _) = Wal::open(dir.path(), options(Sync::Always)).unwrap();
    let mut kept = Vec::new();
    for number in 0..40 {
        let record = payload(&format!("record {number} with a long text"));
        kept.push((wal.append(record.clone()).await.unwrap(), record));
    }
    let first = kept[0].0.segment;
    let mut reader = wal.reader(kept[2].0);
    assert_eq!(reader.next_record().unwrap().unwrap().payload, kept[2].1);
    let before = wal.usage().bytes;
    wal.rewrite_segment(first, |payload| payload.slice(..6)).unwrap();
    assert!(wal.usage().bytes < before, "{} of {before} bytes", wal.usage().bytes);
    for record in kept.iter_mut().filter(|record| record.0.segment == first) {
        record.1 = record.1.slice(..6);
    }
    assert_eq!(read_all(&mut wal.reader(kept[0].0)), kept);
    let newest = kept.last().unwrap().0.segment;
    assert_eq!(wal.rewrite_segment(newest, |payload| payload).unwrap_err().kind(), ErrorKind::Invalid);
    wal.close().await;
    let (_wal, replay) = Wal::open(dir.path(), options(Sync::Always)).unwrap();
    assert_eq!(drain(replay), kept);
}
