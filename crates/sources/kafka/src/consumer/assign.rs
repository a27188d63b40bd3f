//! Assigns partitions to the members of a consumer group. The group's leader does this for all members.
//!
//! `range` gives each member a contiguous range of each topic's partitions. The other assignors give each
//! partition to the subscriber that has the fewest (`balance`). `cooperative-sticky` starts from the current
//! owners, so that few partitions move.

use crate::protocol::PartitionId;
use crate::protocol::group::{Assignment, Subscription};
use base::{Error, Result};
use std::collections::BTreeMap;

/// Number of partitions by topic.
pub type Sizes = BTreeMap<String, usize>;

/// Names of the assignors. A group needs one assignor that all members offer, and these let agents replace Promtail, Alloy and
/// the Collector one member at a time. `sticky` is implemented as `roundrobin`, because its members give up all partitions before
/// they join.
const NAMES: [&str; 4] = ["roundrobin", "range", "sticky", COOPERATIVE];
const COOPERATIVE: &str = "cooperative-sticky";

/// Names of the assignors, `preferred` first.
pub fn offered(preferred: &str) -> Result<Vec<&'static str>> {
    if !NAMES.contains(&preferred) {
        return Err(Error::invalid(format!("assignor is one of {}, not {preferred:?}", NAMES.join(", "))));
    }
    let mut names = NAMES.to_vec();
    names.sort_by_key(|name| *name != preferred);
    Ok(names)
}

/// A partition that is being assigned. The numbers are indexes of members.
struct Slot<'r> {
    id: PartitionId,
    /// Members that subscribe to its topic.
    readers: &'r [usize],
    /// Members that still read it.
    owners: Vec<usize>,
    /// The member that should get it.
    target: Option<usize>,
}

/// Assigns each partition to one of the `members` that subscribe to its topic. In a cooperative group, a
/// partition that must move is left unassigned. Its owner then commits its offset and rejoins, and the next
/// round assigns it.
pub fn assign(assignor: &str, mut members: Vec<Subscription>, sizes: &Sizes) -> Vec<(String, Assignment)> {
    members.sort_unstable_by(|a, b| a.member_id.cmp(&b.member_id));
    let mut owners: BTreeMap<PartitionId, Vec<usize>> = BTreeMap::new();
    for (at, member) in members.iter().enumerate().filter(|_| assignor == COOPERATIVE) {
        member.owned.iter().for_each(|(id, ())| owners.entry(id.clone()).or_default().push(at));
    }
    let readers_of =
        |topic: &String| (0..members.len()).filter(|at| members[*at].topics.contains(topic)).collect();
    let readers: Vec<Vec<usize>> = sizes.keys().map(readers_of).collect();
    let mut slots = Vec::new();
    for ((topic, size), readers) in sizes.iter().zip(&readers) {
        for index in 0..*size {
            let id = PartitionId { topic: topic.clone(), index: index as i32 };
            let owners = owners.remove(&id).unwrap_or_default();
            let target = match assignor {
                "range" => readers.get(index * readers.len() / size).copied(),
                _ => owners.iter().copied().find(|owner| readers.contains(owner)),
            };
            slots.push(Slot { id, readers, owners, target });
        }
    }
    if assignor != "range" {
        balance(&mut slots, members.len());
    }
    let mut shares = vec![Assignment::new(); members.len()];
    for slot in slots {
        if let Some(at) = slot.target.filter(|at| slot.owners.iter().all(|owner| owner == at)) {
            shares[at].push((slot.id, ()));
        }
    }
    members.into_iter().map(|member| member.member_id).zip(shares).collect()
}

/// Moves each partition to its least loaded subscriber, until no move makes the loads more even. Partitions
/// without an owner are moved first.
fn balance(slots: &mut [Slot<'_>], members: usize) {
    let mut loads = vec![0usize; members];
    slots.iter().filter_map(|slot| slot.target).for_each(|at| loads[at] += 1);
    let mut pass = |moves_owned: bool| {
        let mut has_moved = false;
        for slot in slots.iter_mut().filter(|slot| moves_owned || slot.owners.is_empty()) {
            let Some(least) = slot.readers.iter().copied().min_by_key(|at| loads[*at]) else { continue };
            if slot.target.is_none_or(|at| loads[at] > loads[least] + 1) {
                if let Some(former) = slot.target.replace(least) {
                    loads[former] -= 1;
                }
                loads[least] += 1;
                has_moved = true;
            }
        }
        has_moved
    };
    while pass(false) || pass(true) {}
}

#[cfg(test)]
mod tests;
