use super::{ListedBlock, Position};
use crate::block::BlockMeta;
use crate::catalogue::{Change, State, Tombstone};
use model::{Signal, Tenant, TimeRange};
use proptest::prelude::*;

/// A block of one of four days. Some reach into the next ones.
fn meta(number: i64, rows: u64) -> BlockMeta {
    let min_ns = number % 4 * 100 + number;
    BlockMeta {
        name: format!("fake/logs/{}/{number}.block", number % 4),
        tenant: Tenant::single(),
        signal: Signal::Line,
        min_ns,
        max_ns: min_ns + number * 7 % 150,
        received_min_ns: 0,
        received_max_ns: 0,
        rows,
        streams: 1,
        raw_bytes: 1,
        size_bytes: 1,
        tail_bytes: 1,
        downsampled: None,
        is_dense: false,
        late: Vec::new(),
    }
}

/// The rules of the format, on a plain list.
fn apply(list: &mut Vec<BlockMeta>, change: &Change) {
    let is_removed = |meta: &BlockMeta| change.removed.iter().any(|tombstone| tombstone.name == meta.name);
    for meta in &change.added {
        match list.iter().position(|known| known.name == meta.name) {
            Some(at) => list[at] = meta.clone(),
            None => list.insert(list.iter().position(is_removed).unwrap_or(list.len()), meta.clone()),
        }
    }
    list.retain(|meta| !is_removed(meta));
}

#[test]
fn a_day_with_several_tables_is_listed_as_a_plain_list() {
    let count = super::SHARDED_BLOCKS as i64 + 100;
    let mut state = State::default();
    let mut list = Vec::from_iter((0..count).map(|number| meta(4 * number, 0)));
    state.apply(1, &Change { added: list.clone(), ..Change::default() });
    let before = state.clone();
    let listed_before = list.clone();
    let tombstone = |number| Tombstone { tenant: Tenant::single(), name: meta(number, 0).name, at_ns: 0 };
    let added = vec![meta(4 * count, 1), meta(8, 1)];
    let removed = [40, 4 * count - 4].map(tombstone).to_vec();
    let change = Change { added, removed, ..Change::default() };
    state.apply(2, &change);
    apply(&mut list, &change);
    for (state, list) in [(before, listed_before), (state, list)] {
        assert!(state.all_blocks().map(|meta| &**meta).eq(&list));
        assert_eq!(state.block_count(), list.len());
        assert!(list.iter().all(|meta| state.has(&meta.tenant, &meta.name)));
    }
}

fn listed(position: u64, number: i64) -> ListedBlock {
    ListedBlock::placed(Position(position, Box::default()), meta(number, 0).into()).unwrap()
}

#[test]
fn a_block_lies_only_in_ranges_with_all_of_its_rows() {
    let block = listed(0, 4);
    let min_ns = block.meta.min_ns;
    let max_ns = block.meta.max_ns;
    for (start_ns, end_ns, overlaps, lies_in) in [
        (min_ns, max_ns + 1, true, true),
        (min_ns + 1, max_ns + 1, true, false),
        (min_ns, max_ns, true, false),
        (max_ns + 1, max_ns + 2, false, false),
        (min_ns - 1, min_ns, false, false),
    ] {
        let range = TimeRange::new(start_ns, end_ns);
        assert_eq!((block.overlaps(range), block.lies_in(range)), (overlaps, lies_in), "{range:?}");
    }
}

#[test]
fn sorting_removes_repeated_blocks_and_keeps_others_with_the_same_position() {
    let blocks = [listed(2, 8), listed(1, 4), listed(2, 12), listed(1, 4)];
    let mut sorted: Vec<i64> = ListedBlock::in_order(blocks.iter()).map(|meta| meta.min_ns).collect();
    sorted[1..].sort_unstable();
    assert_eq!(sorted, [4, 8, 12]);
}

proptest! {
    #[test]
    fn blocks_are_listed_as_in_a_plain_list(
        changes in prop::collection::vec((prop::collection::vec(0..30i64, 0..4), prop::collection::vec(0..30i64, 0..3)), 1..40),
        start_ns in 0..500i64,
    ) {
        let mut state = State::default();
        let mut list = Vec::new();
        let tenant = Tenant::single();
        for (sequence, (added, removed)) in (1..).zip(changes) {
            let removed = removed.iter().filter(|number| !added.contains(number));
            let tombstone = |number: &i64| Tombstone { tenant: tenant.clone(), name: meta(*number, 0).name, at_ns: 0 };
            let change = Change {
                removed: removed.map(tombstone).collect(),
                added: added.iter().map(|number| meta(*number, sequence)).collect(),
                ..Change::default()
            };
            let before = state.clone();
            let listed_before = list.clone();
            state.apply(sequence, &change);
            apply(&mut list, &change);
            prop_assert!(before.all_blocks().map(|meta| &**meta).eq(&listed_before));
            prop_assert!(state.all_blocks().map(|meta| &**meta).eq(&list));
            prop_assert_eq!(state.block_count(), list.len());
            let range = TimeRange::new(start_ns, start_ns + 50);
            let expected = list.iter().filter(|meta| meta.overlaps(range));
            prop_assert!(state.blocks(&tenant, range).iter().map(|meta| &**meta).eq(expected));
            for name in (0..30).map(|number| meta(number, 0).name) {
                prop_assert_eq!(state.has(&tenant, &name), list.iter().any(|meta| meta.name == name));
            }
        }
    }
}
