use super::*;
use model::{Signal, Tenant};
use proptest::prelude::*;

const FULL: u64 = 1000;

/// Block with `raw_bytes` of rows in these seconds, received when the last row was written.
fn block(number: usize, raw_bytes: u64, start_s: i64, end_s: i64) -> Arc<BlockMeta> {
    let second = 1_000_000_000;
    Arc::new(BlockMeta {
        name: format!("fake/logs/1970-01-01/{number}.block"),
        tenant: Tenant::single(),
        signal: Signal::Line,
        min_ns: start_s * second,
        max_ns: end_s * second,
        received_min_ns: start_s * second,
        received_max_ns: end_s * second,
        rows: 1,
        streams: 1,
        raw_bytes,
        size_bytes: raw_bytes,
        tail_bytes: 1,
        downsampled: None,
        is_dense: false,
        late: Vec::new(),
    })
}

/// Blocks of these sizes, ten seconds each, one after the other.
fn row_of(bytes: &[u64]) -> Vec<Arc<BlockMeta>> {
    let block = |(at, bytes): (usize, &u64)| block(at, *bytes, 10 * at as i64, 10 * at as i64 + 9);
    bytes.iter().enumerate().map(block).collect()
}

/// Policy at `after_s` seconds after the Unix epoch.
fn policy(after_s: i64) -> CompactionPolicy<'static> {
    CompactionPolicy {
        block_bytes: FULL,
        memory_bytes: u64::MAX,
        now_ns: after_s * 1_000_000_000,
        fresh_ns: 0,
        is_forced: false,
        separation_times: &[],
    }
}

fn chosen(blocks: &[Arc<BlockMeta>], policy: CompactionPolicy<'_>) -> Vec<usize> {
    let chosen = plan_merge(blocks, &HashSet::new(), policy).unwrap_or_default();
    chosen.iter().map(|meta| blocks.iter().position(|known| known == meta).unwrap()).collect()
}

#[test]
fn four_equal_blocks_are_merged_and_three_are_not() {
    assert_eq!(chosen(&row_of(&[10, 10, 10]), policy(100)), [0; 0]);
    assert_eq!(chosen(&row_of(&[10, 10, 10, 10]), policy(100)), [0, 1, 2, 3]);
    assert_eq!(chosen(&row_of(&[100, 10, 10, 10, 10]), policy(100)), [1, 2, 3, 4], "not the large one yet");
    assert_eq!(chosen(&row_of(&[30, 10, 10, 10, 10]), policy(100)), [0, 1, 2, 3, 4]);
}

#[test]
fn full_blocks_are_not_merged_and_a_merge_has_a_maximum_size() {
    assert_eq!(chosen(&row_of(&[500, 10, 10, 600, 10, 10]), policy(100)), [1, 2, 4, 5]);
    assert_eq!(chosen(&row_of(&[400; 20]), policy(1000)).len(), 10, "four full blocks");
    assert_eq!(chosen(&row_of(&[1; 50]), policy(1000)).len(), INPUTS_MAX);
}

#[test]
fn blocks_on_both_sides_of_a_deletion_stay_apart() {
    let blocks = row_of(&[10; 8]);
    assert_eq!(chosen(&blocks, policy(100)), [0, 1, 2, 3, 4, 5, 6, 7]);
    // Block 3 has rows that were received until then, and some of a node whose clock is ahead.
    let times = [38_000_000_000];
    let separate = CompactionPolicy { separation_times: &times, ..policy(100) };
    assert_eq!(chosen(&blocks, separate), [0, 1, 2, 3]);
    assert_eq!(chosen(&blocks[4..], separate), [0, 1, 2, 3]);
    // Here it has rows of both sides.
    let times = [35_000_000_000];
    let separate = CompactionPolicy { separation_times: &times, ..policy(100) };
    assert_eq!(chosen(&blocks, separate), [4, 5, 6, 7]);
}

#[test]
fn recently_written_blocks_are_not_merged() {
    let fresh = CompactionPolicy { fresh_ns: 25_000_000_000, ..policy(60) };
    let blocks = row_of(&[10; 6]);
    assert_eq!(chosen(&blocks, fresh), [0; 0], "three are old enough");
    assert_eq!(chosen(&blocks, CompactionPolicy { now_ns: 70_000_000_000, ..fresh }), [0, 1, 2, 3]);
    assert_eq!(chosen(&blocks, CompactionPolicy { is_forced: true, ..fresh }), [0, 1, 2, 3, 4, 5]);
}

#[test]
fn a_cold_day_is_merged_into_few_blocks() {
    let cold = policy(3 * 3600);
    assert_eq!(chosen(&row_of(&[10, 10]), cold), [0, 1]);
    assert_eq!(chosen(&row_of(&[40, 10]), cold), [0, 1]);
    assert_eq!(chosen(&row_of(&[41, 10]), cold), [0; 0], "not worth it");
    let next_day = block(2, 10, 86_400, 86_401);
    let blocks = [row_of(&[10]), vec![next_day]].concat();
    assert_eq!(chosen(&blocks, policy(200_000)), [0; 0], "days are not mixed");
}

#[test]
fn blocks_are_not_merged_across_an_overlapping_one() {
    let order = |middle: Arc<BlockMeta>| {
        let forced = CompactionPolicy { is_forced: true, ..policy(100) };
        chosen(&[block(0, 10, 0, 9), middle, block(2, 10, 10, 19)], forced)
    };
    assert_eq!(order(block(1, 900, 30, 39)), [0, 2]);
    assert_eq!(order(block(1, 900, 0, 9)), [0, 2], "it stays behind the first one");
    assert_eq!(order(block(1, 900, 15, 30)), [0; 0], "it would come behind the last one's rows");
}

#[test]
fn unmergeable_blocks_are_not_chosen() {
    let blocks = row_of(&[10; 6]);
    let unmergeable = HashSet::from_iter([blocks[1].name.clone()]);
    let chosen = plan_merge(&blocks, &unmergeable, policy(100)).unwrap();
    assert_eq!(chosen.len(), 5);
    assert!(chosen.iter().all(|meta| meta.name != blocks[1].name));
}

proptest! {
    /// Repeated compaction ends with few blocks and rewrites each byte only a few times.
    #[test]
    fn repeated_merging_ends_with_few_blocks(sizes in prop::collection::vec(1u64..600, 1..300)) {
        let mut blocks: Vec<Arc<BlockMeta>> = Vec::new();
        let mut written = 0u64;
        let mut rewritten = 0u64;
        let mut next = sizes.len();
        for (at, bytes) in sizes.iter().enumerate() {
            blocks.push(block(at, *bytes, at as i64, at as i64));
            written += bytes;
            while let Some(inputs) = plan_merge(&blocks, &HashSet::new(), policy(300)) {
                let sum: u64 = inputs.iter().map(|meta| meta.raw_bytes).sum();
                rewritten += sum;
                let first = blocks.iter().position(|meta| *meta == inputs[0]).unwrap();
                let last = &inputs[inputs.len() - 1];
                let outputs = (0..sum.div_ceil(FULL)).map(|part| {
                    next += 1;
                    let bytes = (sum - part * FULL).min(FULL);
                    block(next, bytes, inputs[0].min_ns / 1_000_000_000, last.max_ns / 1_000_000_000)
                });
                let outputs: Vec<_> = outputs.collect();
                prop_assert!(outputs.len() < inputs.len());
                blocks.retain(|meta| !inputs.contains(meta));
                blocks.splice(first..first, outputs);
            }
        }
        prop_assert!(rewritten <= written * 8, "{rewritten} of {written}");
        let small = blocks.iter().filter(|meta| meta.raw_bytes < FULL / 2).count() as u64;
        prop_assert!(small <= 40, "{small} small blocks");
    }
}

#[test]
fn a_merge_takes_as_many_blocks_as_fit_into_its_memory() {
    let blocks = row_of(&[10; 12]);
    let count = |memory_bytes| chosen(&blocks, CompactionPolicy { memory_bytes, ..policy(200) }).len();
    assert_eq!(count(u64::MAX), 12);
    assert_eq!(count(7 * (INPUT_BYTES + STREAM_BYTES)), 7);
    assert_eq!(count(0), INPUTS_MIN, "small blocks are merged in any case");
}

#[test]
fn a_merge_passes_only_as_many_rows_as_a_query_can_hold() {
    let blocks = row_of(&[10, 10, 600, 10, 10, 600, 10]);
    let with =
        |memory_bytes| chosen(&blocks, CompactionPolicy { memory_bytes, is_forced: true, ..policy(200) });
    assert_eq!(with(1199), [0, 1]);
    assert_eq!(with(1200), [0, 1, 3, 4]);
    assert_eq!(with(u64::MAX), [0, 1, 3, 4, 6]);
}

#[test]
fn rows_that_hardly_compress_fill_a_block_earlier_in_little_memory() {
    let blocks = row_of(&[30 << 20; 4]);
    let with_memory = |memory_bytes| CompactionPolicy { block_bytes: 128 << 20, memory_bytes, ..policy(100) };
    assert_eq!(chosen(&blocks, with_memory(100 << 20)), [0, 1, 2, 3]);
    assert!(chosen(&blocks, with_memory(50 << 20)).is_empty());
}
