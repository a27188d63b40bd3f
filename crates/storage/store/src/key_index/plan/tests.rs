use super::*;
use base::unit::{DAY_NS, MINUTE_NS};

/// Bytes of the keys of a block of 128 MiB, and the memory for the inputs of a merge in a process with 16 GB.
const BLOCK_KEY_BYTES: u64 = 2_400_000;
const POLICY: MergePolicy = MergePolicy { memory_bytes: 530 << 20, is_forced: false };

fn index(bytes: u64, blocks: usize) -> IndexSize {
    IndexSize { bytes, blocks, part_bytes: bytes.min(PART_BYTES_MAX), age_ns: 0 }
}

/// Adds indexes of eight blocks for `days`, and merges after each `round_ns`. Returns how often a byte is merged in the mean, the
/// highest number of indexes after a round, and the indexes at the end.
fn simulate(blocks_per_day: i64, days: i64, round_ns: i64) -> (f64, usize, Vec<IndexSize>) {
    let mut indexes = Vec::<IndexSize>::new();
    let mut added = 0;
    let mut merged_bytes = 0;
    let mut count_max = 0;
    let rounds_per_day = DAY_NS / round_ns;
    for round in 1..=days * rounds_per_day {
        indexes.iter_mut().for_each(|index| index.age_ns += round_ns);
        while added + 8 <= round * blocks_per_day / rounds_per_day {
            indexes.push(IndexSize { age_ns: round_ns / 2, ..index(8 * BLOCK_KEY_BYTES, 8) });
            added += 8;
        }
        loop {
            let mut planned = plan_merge(&indexes, POLICY);
            if planned.is_empty() {
                break;
            }
            planned.sort_unstable();
            let inputs: Vec<_> = planned.into_iter().rev().map(|at| indexes.swap_remove(at)).collect();
            assert!(inputs.iter().map(|input| input.part_bytes).sum::<u64>() <= POLICY.memory_bytes);
            let output = index(
                inputs.iter().map(|input| input.bytes).sum(),
                inputs.iter().map(|input| input.blocks).sum(),
            );
            assert!(inputs.len() >= 2 && output.blocks <= BLOCKS_MAX);
            merged_bytes += output.bytes;
            indexes.push(output);
        }
        count_max = count_max.max(indexes.len());
    }
    (merged_bytes as f64 / (added as u64 * BLOCK_KEY_BYTES) as f64, count_max, indexes)
}

#[test]
fn merges_stay_few_when_blocks_come_fast_and_indexes_when_they_come_slowly() {
    // Blocks a day, days, minutes between rounds; most merges of a byte, and most indexes.
    for (blocks, days, minutes, passes_max, count_max) in
        [(75, 30, 10, 9.0, 4), (7500, 30, 10, 10.0, 8), (75_000, 3, 1, 5.0, 30), (750_000, 3, 1, 3.1, 60)]
    {
        let (passes, count, indexes) = simulate(blocks, days, minutes * MINUTE_NS);
        println!(
            "{blocks} blocks a day: {passes:.1} passes, at most {count} indexes, {} at the end",
            indexes.len()
        );
        assert!(passes <= passes_max && count <= count_max, "{blocks}: {passes}, {count}");
    }
}

#[test]
fn a_large_index_rests_before_it_is_merged_with_a_smaller_one() {
    let large = index(1 << 30, 400);
    let small = index(300 << 20, 120);
    assert_eq!(plan_merge(&[large, small], POLICY), [0; 0]);
    assert_eq!(plan_merge(&[IndexSize { age_ns: 40 * MINUTE_NS, ..large }, small], POLICY), [1, 0]);
    assert_eq!(plan_merge(&[large, small], MergePolicy { is_forced: true, ..POLICY }), [1, 0]);
    assert_eq!(plan_merge(&[index(1 << 10, FULL_BLOCKS), index(1 << 10, 10)], POLICY), [0; 0]);
}

#[test]
fn small_indexes_beside_the_largest_become_one() {
    let indexes = [index(60 << 20, 200), index(6 << 20, 20), index(1 << 20, 4)];
    assert_eq!(plan_merge(&indexes, POLICY), [2, 1]);
    assert_eq!(plan_merge(&indexes[1..], POLICY), [0; 0]);
}
