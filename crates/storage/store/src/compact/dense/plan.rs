//! Divides the old blocks of each day into groups that become one block each.

use crate::block::BlockMeta;
use crate::compact::plan::{compatible_blocks, joinable_blocks};
use base::unit::DAY_NS;
use std::sync::Arc;

/// Smallest group that is rewritten. The requests for a smaller one would cost more than storing the saved bytes for years.
const SIZE_BYTES_MIN: u64 = 128 << 10;
/// A group's stored size is at most `GroupPolicy::block_bytes` divided by this number, which is 32 MiB for
/// blocks of 128 MiB. The limit exists because a rewrite holds the object in memory.
const SIZE_SHARE: u64 = 4;
/// A group holds at most as many row bytes as this many full blocks, which is 1 GiB for blocks of 128 MiB.
/// The limit exists because a deletion must encode all these rows again.
const FULL_BLOCKS_MAX: u64 = 8;
/// The blocks of a group were received at most this long after its first one, so that late rows do not keep it waiting for ever.
const RECEIVED_SPAN_NS_MAX: i64 = DAY_NS;

/// Neighbouring blocks of one day, in the order of the catalogue.
pub type Group = Vec<Arc<BlockMeta>>;

/// Settings and time for the choice.
#[derive(Debug)]
pub struct GroupPolicy {
    /// Bytes of rows in a full block.
    pub block_bytes: u64,
    /// Memory for the blocks of one merge.
    pub memory_bytes: u64,
    /// A group is due if all its rows were received until this time.
    pub due_ns: i64,
    /// See [`CompactionPolicy::separation_times`](crate::compact::plan::CompactionPolicy::separation_times).
    pub separation_times: Vec<i64>,
}

/// Returns the groups among a tenant's `blocks` that are due for a rewrite, in the order of the catalogue.
/// `candidates` says for each block whether it may join a group.
///
/// Groups are formed regardless of age, and a group is due only when all its blocks are old. Otherwise each
/// block would be rewritten alone as soon as it became old.
pub fn due_groups(blocks: &[Arc<BlockMeta>], candidates: &[bool], policy: &GroupPolicy) -> Vec<Group> {
    let mut groups = Vec::new();
    for mut day in compatible_blocks(blocks, &policy.separation_times) {
        day.retain(|at| candidates[*at]);
        let mut start = 0;
        while let Some(first) = day.get(start).map(|at| &blocks[*at]) {
            let mut size_bytes = first.size_bytes;
            let mut raw_bytes = first.raw_bytes;
            let fits = |meta: &&Arc<BlockMeta>| {
                size_bytes = size_bytes.saturating_add(meta.size_bytes);
                raw_bytes = raw_bytes.saturating_add(meta.raw_bytes);
                size_bytes <= policy.block_bytes / SIZE_SHARE
                    && raw_bytes <= policy.block_bytes.saturating_mul(FULL_BLOCKS_MAX)
                    && meta.received_max_ns.saturating_sub(first.received_max_ns) <= RECEIVED_SPAN_NS_MAX
            };
            let others = joinable_blocks(blocks, &day, start, policy.memory_bytes).skip(1).take_while(fits);
            let group: Group = std::iter::once(first).chain(others).cloned().collect();
            start += group.len();
            let is_old = group.iter().all(|meta| meta.received_max_ns <= policy.due_ns);
            if is_old && group.iter().map(|meta| meta.size_bytes).sum::<u64>() >= SIZE_BYTES_MIN {
                groups.push(group);
            }
        }
    }
    groups
}

#[cfg(test)]
mod tests;
