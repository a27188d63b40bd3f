use super::*;
use base::Clock;

#[tokio::test]
async fn a_gap_lasts_from_the_backup_to_its_restore_until_it_is_filled_or_confirmed() {
    let storage = Bucket::memory();
    storage.set_clock(Clock::manual(100));
    for (until_ns, is_copy, expected_ns) in [
        (10, false, None),
        (10, true, Some((10, 100))),
        (5, false, Some((10, 100))),
        (50, false, Some((50, 100))),
        (100, false, None),
        (20, true, Some((20, 100))),
    ] {
        record(&storage, Some(until_ns), is_copy).await.unwrap();
        let gap = read(&storage).await.unwrap();
        assert_eq!(gap.map(|gap| (gap.start_ns, gap.end_ns)), expected_ns, "{until_ns} {is_copy}");
    }
    assert!(confirm(&storage).await.unwrap());
    assert!(!confirm(&storage).await.unwrap());
}

#[test]
fn only_reads_of_the_gap_are_warned() {
    let warns =
        |start_ns, end_ns| warning(TimeRange::new(10, 20), TimeRange::new(start_ns, end_ns)).is_some();
    assert!(warns(0, 11) && warns(19, 30) && warns(12, 13));
    assert!(!warns(0, 10) && !warns(20, 30));
}
