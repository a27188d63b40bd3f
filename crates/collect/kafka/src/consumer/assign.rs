//! Shares partitions among the members of a group, which the leader of the group does for all.

use crate::protocol::PartitionId;
use crate::protocol::group::Assignment;
use base::{Error, Result};
use std::collections::BTreeMap;

/// Number of partitions by topic.
pub type Sizes = BTreeMap<String, usize>;

/// A group needs one name that all members offer. With these, members can replace those of Promtail, Alloy and the Collector one by one.
/// The sticky ones are served as `roundrobin`: a member has no state that would make a partition worth keeping.
const NAMES: [&str; 4] = ["roundrobin", "range", "sticky", "cooperative-sticky"];

/// Names of the assignors, `preferred` first.
pub fn offered(preferred: &str) -> Result<Vec<&'static str>> {
    if !NAMES.contains(&preferred) {
        return Err(Error::invalid(format!("assignor is one of {}, not {preferred:?}", NAMES.join(", "))));
    }
    let mut names = NAMES.to_vec();
    names.sort_by_key(|name| *name != preferred);
    Ok(names)
}

/// Gives each partition to one of the `members` that read its topic.
pub fn assign(
    assignor: &str,
    mut members: Vec<(String, Vec<String>)>,
    sizes: &Sizes,
) -> Vec<(String, Assignment)> {
    members.sort_unstable();
    let mut shares = vec![Assignment::new(); members.len()];
    for (topic, size) in sizes {
        let readers: Vec<usize> = (0..members.len()).filter(|at| members[*at].1.contains(topic)).collect();
        for index in 0..*size {
            let reader = match assignor {
                "range" => readers.get(index * readers.len() / size),
                _ => readers.iter().min_by_key(|at| shares[**at].len()),
            };
            if let Some(at) = reader {
                shares[*at].push((PartitionId { topic: topic.clone(), index: index as i32 }, ()));
            }
        }
    }
    members.into_iter().map(|(id, _)| id).zip(shares).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_partition_goes_to_one_member_that_reads_its_topic() {
        let sizes = Sizes::from([("a".to_owned(), 5), ("b".to_owned(), 1), ("unread".to_owned(), 2)]);
        let member =
            |id: &str, topics: &[&str]| (id.to_owned(), topics.iter().map(|name| name.to_string()).collect());
        for (assignor, expected) in
            [("range", ["a0 a1 a2", "a3 a4 b0"]), ("sticky", ["a0 a2 a4", "a1 a3 b0"])]
        {
            let shares = assign(assignor, vec![member("2", &["a", "b"]), member("1", &["a"])], &sizes);
            let text = |(_, share): &(String, Assignment)| {
                share.iter().map(|(id, ())| format!("{}{}", id.topic, id.index)).collect::<Vec<_>>().join(" ")
            };
            assert_eq!(shares.iter().map(text).collect::<Vec<_>>(), expected);
        }
    }
}
