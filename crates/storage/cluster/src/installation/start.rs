//! Decides whose bucket and disk a process has, for a single server as for a node of a cluster.
//!
//! [`decide`] is a function of [`Facts`] alone. `docs/internals/design/start.md` has its table, with the same numbers.

use super::Description;

/// The facts about the bucket, the disk and the other members.
#[derive(Clone, Debug, Default)]
pub(crate) struct Facts {
    /// Whether other processes must agree with this one. A single server takes any id and label.
    pub is_node: bool,
    /// The id in the bucket.
    pub stored_id: Option<String>,
    /// Whether the bucket and the node both have a `memberlist.cluster_label`, and these differ.
    pub has_other_label: bool,
    pub content: Content,
    /// The id that the disk has noted for this bucket, or that a member has reported.
    pub known_id: Option<String>,
    /// The id of the cluster that the disk belongs to, whatever its bucket was.
    pub home_id: Option<String>,
    /// Whether a backup of that cluster was restored into the bucket.
    pub is_restored_home: bool,
    /// Whether the bucket has the name that the disk has noted, but may be another place: a directory whose volume
    /// is not mounted, or a bucket whose prefix is not noted.
    pub may_be_other_place: bool,
    pub disk: DiskFacts,
}

/// The objects in a bucket.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Content {
    Empty,
    /// There are objects, but no catalogue of blocks.
    NoBlocks,
    /// This is also assumed of a bucket that was not listed.
    #[default]
    Blocks,
}

/// The state of the data directory when the process began.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DiskFacts {
    /// Whether no server has run in it.
    pub is_new: bool,
    /// Ids of the installations that it owns. `None` if it owns whichever it finds, because the bucket is part of it, or
    /// because it was used without a note of them.
    pub owned: Option<Vec<String>>,
}

impl DiskFacts {
    pub(crate) fn owns(&self, id: &str) -> bool {
        self.owned.as_ref().is_none_or(|owned| owned.iter().any(|known| known == id))
    }
}

/// The way in which a process starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// It does not start.
    Refuse(Refusal),
    /// It takes the id in the bucket.
    Join(Standing),
    /// It gives the id of its cluster to a bucket into which a backup was restored.
    FollowRestore(Standing),
    /// It puts back the id that the bucket has lost.
    PutBack(Standing),
    /// It begins an installation on a new disk and a bucket without blocks. It creates the id, unless another node or an
    /// interrupted start has.
    First,
    /// It creates an id for data that has none.
    Adopt,
}

/// The reason why a node does not start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The bucket has another label.
    OtherLabel,
    /// The bucket has another id than the disk.
    OtherThanDisk,
    /// The bucket has another id than the members.
    OtherThanMembers,
    /// The place of the cluster's bucket is empty.
    Emptied,
    /// The cluster's bucket is elsewhere. A member can still show that both addresses lead to one bucket.
    Elsewhere,
}

/// Says whether a process may delete by its own retention.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Standing {
    /// The bucket has not answered yet, or a clone of the disk may be running. The limit of a guest applies.
    #[default]
    Undecided,
    /// It deletes no more than the retention that the bucket stores, until somebody confirms its disk.
    Guest,
    /// It deletes by its own retention, and stores that in the bucket.
    Owner,
}

impl Start {
    /// The way in which a server with `disk` starts on a bucket that has blocks and the id `id`.
    pub fn on_blocks(id: &str, disk: DiskFacts) -> Self {
        decide(&Facts { stored_id: Some(id.to_owned()), content: Content::Blocks, disk, ..Facts::default() })
    }

    /// The standing of the disk `disk_id` in the installation `id`, whose `record` may have confirmed it.
    pub fn standing_in(self, id: &str, record: &Description, disk_id: &str) -> Standing {
        let is_confirmed = record.id == id && record.confirmed_disks.iter().any(|disk| **disk == *disk_id);
        if is_confirmed { Standing::Owner } else { self.standing() }
    }

    /// The standing with which the process begins.
    pub fn standing(self) -> Standing {
        match self {
            Self::Refuse(_) => Standing::Undecided,
            Self::Join(standing) | Self::FollowRestore(standing) | Self::PutBack(standing) => standing,
            Self::First | Self::Adopt => Standing::Owner,
        }
    }
}

/// Returns the outcome of the first case that applies.
pub(crate) fn decide(facts: &Facts) -> Start {
    let has_blocks = facts.content == Content::Blocks;
    let is_empty = facts.content == Content::Empty;
    let is_unused = facts.disk.is_new && !has_blocks;
    let standing =
        |id: &str| if has_blocks && !facts.disk.owns(id) { Standing::Guest } else { Standing::Owner };
    match (&facts.stored_id, &facts.home_id, &facts.known_id) {
        // 1 to 4: the bucket has an id.
        (Some(_), _, _) if facts.is_node && facts.has_other_label => Start::Refuse(Refusal::OtherLabel),
        (Some(stored), Some(home), _) if home != stored => Start::Refuse(Refusal::OtherThanDisk),
        (Some(stored), _, Some(known)) if facts.is_node && known != stored => {
            Start::Refuse(Refusal::OtherThanMembers)
        }
        (Some(_), _, _) if is_unused => Start::First,
        (Some(stored), _, _) => Start::Join(standing(stored)),
        // 5 to 7: it has none, and the disk belongs to a cluster.
        (None, Some(home), _) if facts.is_restored_home => Start::FollowRestore(standing(home)),
        (None, Some(_), _) if facts.may_be_other_place && is_empty => Start::Refuse(Refusal::Emptied),
        (None, Some(home), known) if known.as_ref() != Some(home) => Start::Refuse(Refusal::Elsewhere),
        // 8 to 10: nothing speaks against giving it one.
        (None, _, Some(known)) => Start::PutBack(standing(known)),
        (None, _, None) if is_unused => Start::First,
        (None, _, None) => Start::Adopt,
    }
}

#[cfg(test)]
mod tests;
