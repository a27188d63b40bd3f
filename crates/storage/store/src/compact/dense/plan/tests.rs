use super::*;
use base::unit::HOUR_NS;
use model::{Signal, Tenant};

const MIB: u64 = 1 << 20;

/// A full block of `size_bytes` with the rows of one hour, which were received at once.
fn block(hour: i64, size_bytes: u64) -> BlockMeta {
    let min_ns = hour * HOUR_NS;
    let max_ns = (hour + 1) * HOUR_NS - 1;
    BlockMeta {
        name: format!("fake/logs/1970-01-01/{hour}.block"),
        tenant: Tenant::single(),
        signal: Signal::Line,
        min_ns,
        max_ns,
        received_min_ns: min_ns,
        received_max_ns: max_ns,
        rows: 1,
        streams: 1,
        raw_bytes: 128 * MIB,
        size_bytes,
        tail_bytes: 1,
        downsampled: None,
        is_dense: false,
        late: Vec::new(),
    }
}

fn policy(due_hour: i64) -> GroupPolicy {
    let due_ns = due_hour * HOUR_NS;
    GroupPolicy { block_bytes: 128 * MIB, memory_bytes: u64::MAX, due_ns, separation_times: Vec::new() }
}

/// The first hours of the blocks of each group.
fn hours(blocks: impl IntoIterator<Item = BlockMeta>, policy: &GroupPolicy) -> Vec<Vec<i64>> {
    let blocks: Vec<_> = blocks.into_iter().map(Arc::new).collect();
    let candidates: Vec<bool> = blocks.iter().map(|meta| !meta.is_dense).collect();
    let hours = |group: &Group| group.iter().map(|meta| meta.min_ns / HOUR_NS).collect();
    due_groups(&blocks, &candidates, policy).iter().map(hours).collect()
}

#[test]
fn a_group_ends_at_a_stored_size_at_a_raw_size_and_with_its_day() {
    let of =
        |range: std::ops::Range<i64>, size_bytes| hours(range.map(|at| block(at, size_bytes)), &policy(99));
    assert_eq!(of(0..4, 10 * MIB), [vec![0, 1, 2], vec![3]]);
    assert_eq!(of(0..2, 100 * MIB), [[0], [1]]);
    assert_eq!(of(0..9, MIB), [Vec::from_iter(0..8), vec![8]]);
    assert_eq!(of(22..26, MIB), [[22, 23], [24, 25]]);
    assert_eq!(of(0..2, SIZE_BYTES_MIN / 2), [[0, 1]]);
    assert!(of(0..2, SIZE_BYTES_MIN / 2 - 1).is_empty());
}

#[test]
fn a_group_waits_for_its_youngest_block_but_not_for_late_rows() {
    let blocks = || (0..5).map(|hour| block(hour, 10 * MIB));
    assert!(hours(blocks(), &policy(2)).is_empty());
    assert_eq!(hours(blocks(), &policy(4)), [[0, 1, 2]]);
    let late = BlockMeta { received_max_ns: 26 * HOUR_NS, ..block(1, MIB) };
    assert_eq!(hours([block(0, MIB), late], &policy(2)), [[0]]);
}

#[test]
fn a_group_crosses_neither_a_delete_request_nor_an_overlapping_block() {
    let separate = GroupPolicy { separation_times: vec![2 * HOUR_NS - 1], ..policy(99) };
    assert_eq!(hours((0..4).map(|hour| block(hour, MIB)), &separate), [[0, 1], [2, 3]]);
    for (max_ns, expected) in [(2 * HOUR_NS - 1, vec![vec![0, 2]]), (2 * HOUR_NS, vec![vec![0], vec![2]])] {
        let done = BlockMeta { is_dense: true, max_ns, ..block(1, MIB) };
        assert_eq!(hours([block(0, MIB), done, block(2, MIB)], &policy(99)), expected);
    }
}
