use super::*;
use crate::block::BlockMeta;
use base::unit::DAY_NS;
use index::keys::IndexedBlock;
use proptest::prelude::*;
use std::collections::BTreeSet;

/// A block of two hours. Eight begin on each day.
fn meta(number: i64) -> BlockMeta {
    let min_ns = number * 3 * HOUR_NS;
    BlockMeta {
        name: format!("{}/{number}", min_ns / DAY_NS),
        tenant: Tenant::single(),
        signal: Signal::Line,
        min_ns,
        max_ns: min_ns + 2 * HOUR_NS,
        received_min_ns: 0,
        received_max_ns: 0,
        rows: 1,
        streams: 1,
        raw_bytes: 1,
        size_bytes: 1,
        tail_bytes: 1,
        downsampled: None,
        is_dense: false,
        late: Vec::new(),
    }
}

fn index_of(numbers: std::ops::Range<i64>) -> Arc<KeyIndex> {
    let indexed = |BlockMeta { name, min_ns, max_ns, .. }| IndexedBlock {
        name: name.as_str().into(),
        min_ns,
        max_ns,
        missing_classes: 0,
    };
    let manifest = Manifest { blocks: numbers.map(meta).map(indexed).collect(), ..Manifest::default() };
    Arc::new(KeyIndex::encode("keys/logs/a_1_2/manifests", manifest).0)
}

proptest! {
    /// Queries have other ranges and indexes than those whose results are remembered, and blocks arrive in between.
    #[test]
    fn unindexed_blocks_are_those_that_the_given_indexes_lack(
        indexed in prop::collection::vec((0..24i64, 1..12i64), 4),
        queries in prop::collection::vec((0..72i64, 1..72i64, any::<[bool; 4]>(), 0..60i64), 1..12),
    ) {
        let all: Vec<_> = indexed.into_iter().map(|(start, len)| index_of(start..start + len)).collect();
        let slot = TenantIndexes::default();
        let mut blocks = TenantBlocks::default();
        (0..20).for_each(|number| blocks.add(&[&meta(number)], std::iter::empty()));
        for (start, hours, are_given, added) in queries {
            if added < 24 {
                blocks.add(&[&meta(added)], std::iter::empty());
            }
            let range = TimeRange::new(start * HOUR_NS, (start + hours) * HOUR_NS);
            let given: Vec<_> = all.iter().zip(are_given).filter(|(_, is_given)| *is_given).map(|(index, _)| index.clone()).collect();
            let is_lacking = |name: &String| given.iter().all(|index| index.number_of(name).is_none());
            let names = blocks.overlapping(range).map(|block| block.meta.name.clone());
            let found = slot.unindexed(&blocks, range, &given).into_iter().map(|block| block.meta.name.clone());
            prop_assert_eq!(found.collect::<BTreeSet<_>>(), names.filter(is_lacking).collect::<BTreeSet<_>>());
        }
    }
}

#[test]
fn a_name_tells_the_times_of_its_index_or_nothing() {
    let index = index_of(-3..2);
    assert_eq!(times_in_name(&index.name), Some((-9 * HOUR_NS, 5 * HOUR_NS)));
    let names = vec![index.name.clone(), "keys/logs/1_2_3/manifests/0a.manifest".to_owned()];
    let set = TenantIndexes::default().set_listing(names, 0);
    let later = TimeRange::new(6 * HOUR_NS, DAY_NS);
    assert!(set[0].may_overlap(TimeRange::ALL) && !set[0].may_overlap(later) && set[1].may_overlap(later));
}

#[test]
fn large_manifests_leave_the_memory_when_they_are_not_used() {
    let slot = TenantIndexes::default();
    let small = index_of(0..3);
    slot.set_listing(Vec::new(), 0);
    for index in [&small, &index_of(0..KEPT_BLOCKS_MAX as i64 + 1)] {
        slot.replace(&[], Some(index), 0);
    }
    slot.free_memory(UNUSED_MANIFEST_NS - 1);
    assert_eq!(slot.loaded().len(), 2);
    slot.free_memory(UNUSED_MANIFEST_NS);
    assert_eq!(slot.loaded().iter().map(|index| &index.name).collect::<Vec<_>>(), [&small.name]);
    assert_eq!(slot.listed.lock().as_ref().unwrap().0.len(), 2);
}
