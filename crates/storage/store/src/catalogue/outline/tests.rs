use super::super::tests::{NOW_NS, add, block, open, tenant};
use super::super::{Change, Tombstone};
use super::*;
use crate::block::BlockMeta;
use base::Clock;
use bucket::Bucket;
use model::TimeRange;

const BLOCKS: i64 = 2 * OUTLINE_BLOCKS as i64;

/// A catalogue with an outline and six entries behind it. Only the blocks that [`add`] has made, which are the newest, exist.
async fn large() -> (Bucket, Clock, Catalogue) {
    let bucket = Bucket::memory();
    let clock = Clock::manual(NOW_NS);
    let (real, _) = block(0);
    let catalogue = open(&bucket, "a", &clock);
    let meta = |at| BlockMeta {
        name: format!("t/logs/{}/{at}.block", at / 100),
        min_ns: at - 5,
        max_ns: at,
        ..real.clone()
    };
    catalogue.commit(&Change { added: (0..BLOCKS).map(meta).collect(), ..Change::default() }).await.unwrap();
    for number in 2..=OUTLINE_ENTRIES as i64 + 6 {
        add(&catalogue, BLOCKS + number).await;
    }
    (bucket, clock, catalogue)
}

async fn started(bucket: &Bucket, clock: &Clock) -> Catalogue {
    let catalogue = open(bucket, "b", clock);
    catalogue.open_recent().await.unwrap();
    catalogue
}

#[tokio::test]
async fn a_start_reads_the_newest_blocks_and_a_question_about_older_ones_the_others() {
    let (bucket, clock, writer) = large().await;
    for start_ns in [BLOCKS, BLOCKS / 2 + 63, BLOCKS / 2 + 62, 0] {
        let catalogue = started(&bucket, &clock).await;
        let range = TimeRange::new(start_ns, NOW_NS);
        assert_eq!(catalogue.state().block_count(), OUTLINE_BLOCKS + 6);
        assert_eq!(catalogue.state().checkpoints(), writer.state().checkpoints());
        let state = catalogue.state_of(&tenant(), range).await.unwrap();
        assert_eq!(state.blocks(&tenant(), range), writer.state().blocks(&tenant(), range));
        assert_eq!(state.is_complete(), start_ns < BLOCKS / 2 + 63, "{start_ns}");
    }
}

#[tokio::test]
async fn commits_before_the_state_is_complete_lose_no_block() {
    let (bucket, clock, writer) = large().await;
    let catalogue = started(&bucket, &clock).await;
    let removed = vec![Tombstone { tenant: tenant(), name: "t/logs/0/7.block".to_owned(), at_ns: 0 }];
    writer.commit(&Change { removed, ..Change::default() }).await.unwrap();
    // Enough for a snapshot and an outline, which would lack the older blocks.
    for number in 0..200 {
        add(&catalogue, 2 * BLOCKS + number).await;
    }
    let (state, _) = tokio::join!(catalogue.complete_state(), add(&catalogue, 3 * BLOCKS));
    assert!(state.unwrap().is_complete());
    let fresh = started(&bucket, &clock).await.complete_state().await.unwrap();
    assert_eq!((fresh.block_count() as i64, &fresh), (BLOCKS + 69 - 1 + 201, &catalogue.state()));
}

#[tokio::test]
async fn a_damaged_outline_and_one_that_the_log_has_left_behind_are_not_used() {
    for is_damaged in [true, false] {
        let (bucket, clock, writer) = large().await;
        let name = bucket.list(&writer.outline_prefix()).await.unwrap().remove(0).name;
        let outline = bucket.get(&name).await.unwrap();
        if !is_damaged {
            for number in 0..600 {
                clock.advance(60 * base::unit::SECOND_NS);
                add(&writer, 2 * BLOCKS + number).await;
            }
        }
        let outlines = bucket.list(&writer.outline_prefix()).await.unwrap();
        assert_eq!(outlines.len(), if is_damaged { 1 } else { 2 });
        for object in outlines {
            bucket.delete(&object.name).await.unwrap();
        }
        bucket.put(&name, outline.slice(usize::from(is_damaged)..)).await.unwrap();
        assert_eq!(started(&bucket, &clock).await.state(), writer.state());
    }
}

#[tokio::test]
async fn an_object_with_another_header_is_no_outline() {
    let (bucket, clock, writer) = large().await;
    let name = writer.outline_name(OUTLINE_ENTRIES);
    let outline = bucket.get(&name).await.unwrap();
    let changes: [fn(&mut Header); 4] = [
        |_| {},
        |header| header.kind = ObjectKind::Entry,
        |header| header.signal = model::Signal::Span,
        |header| header.sequence += 1,
    ];
    for (at, change_header) in changes.into_iter().enumerate() {
        let (mut header, change) = decode(&outline).unwrap();
        change_header(&mut header);
        bucket.delete(&name).await.unwrap();
        bucket.put(&name, encode(&header, &change).unwrap()).await.unwrap();
        assert_eq!(started(&bucket, &clock).await.state().is_complete(), at > 0, "{at}");
    }
}

#[tokio::test]
async fn damage_before_the_outline_is_repaired_when_the_older_blocks_are_read() {
    let (bucket, clock, writer) = large().await;
    for (sequence, kind) in [(3, ObjectKind::Entry), (OUTLINE_ENTRIES, ObjectKind::Snapshot)] {
        bucket.delete(&object_name(writer.signal, sequence, kind)).await.unwrap();
    }
    let catalogue = started(&bucket, &clock).await;
    assert!(!catalogue.state().is_complete());
    let state = catalogue.complete_state().await.unwrap();
    // The blocks of the outline that have no objects stay listed as lost.
    let expected = (OUTLINE_BLOCKS + 6, writer.state().checkpoints());
    assert_eq!((state.all_blocks().count(), state.checkpoints()), expected);
    assert_eq!(state.all_blocks().filter(|meta| meta.min_ns > BLOCKS).count(), 69);
}

#[tokio::test]
async fn a_start_keeps_its_own_flush_whose_entry_was_lost_and_whose_number_was_used_again() {
    let (bucket, clock, writer) = large().await;
    let disk = Bucket::memory();
    let start = async || {
        let connection = bucket.reconnect();
        connection.set_local_copy(disk.clone());
        let catalogue = open(&connection, "b", &clock);
        assert!(catalogue.open_local().await);
        catalogue.open_recent().await.unwrap();
        catalogue
    };
    let before = start().await;
    let own = add(&before, 2 * BLOCKS).await;
    bucket.delete(&object_name(writer.signal, before.state().sequence, ObjectKind::Entry)).await.unwrap();
    let other = add(&writer, 3 * BLOCKS).await;
    assert_eq!(writer.state().sequence, before.state().sequence);
    let state = start().await.state();
    assert_eq!([own, other].map(|meta| state.has(&tenant(), &meta.name)), [true; 2]);
    assert_eq!(state.checkpoint("b", &tenant()), before.state().checkpoint("b", &tenant()));
}
