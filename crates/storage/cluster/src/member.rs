//! The record that a node publishes about itself.

pub mod unfitness;

use crate::disks::{CopySet, Disk};
use crate::format_record::{FormatRecord, UNSTORED_VERSION};
use crate::reach::Reach;
use bucket::formats::OLDEST_VERSION;
pub use config::Role;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use unfitness::Unfitness;

/// Version of the protocol between nodes that this program speaks. Version 2 has
/// [`crate::distribute::APPEND_PART`], version 3 [`crate::report::REPORT`] and the fields of [`Member`] about
/// disks. From version 4, nodes announce their changes to documents; from version 5, they read documents that
/// are journals; from version 6, they report how far their disks reach; from version 7, they apply access
/// policies; and from version 8, they read version 2 blocks. From version 9, rulers share the alert state.
/// Later stored formats do not change it: they have a format version.
pub const PROTOCOL: u32 = 9;
/// First version of the protocol in which nodes read the formats of [`UNSTORED_VERSION`].
const FORMATS_PROTOCOL: u32 = 8;
/// First version of the protocol in which nodes pass on catalogue entries and cached blocks.
const OUTAGE_PROTOCOL: u32 = 6;
/// First version of the protocol in which nodes report the reach of disks, and leave a mark for each disk
/// that they release.
const REACH_PROTOCOL: u32 = 6;
/// First version of the protocol in which rulers exchange the state of alerts.
const ALERT_STATE_PROTOCOL: u32 = 9;
/// First version of the protocol in which nodes call [`bucket::Bucket::announce_change`].
const ANNOUNCE_PROTOCOL: u32 = 4;
/// First version of the protocol in which nodes report on their rows.
const REPORT_PROTOCOL: u32 = 3;

/// One node of the cluster, as it describes itself. Other nodes copy records and never change them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// Name: `common.ring.instance_id`, else the host name. It decides which tokens an ingester gets.
    pub name: Arc<str>,
    /// Start time of the process in Unix nanoseconds, and at least one more than at the previous start. If
    /// two processes have the same name, the one with the higher incarnation is the member.
    pub incarnation: u64,
    /// Grows with each change of the record within an incarnation.
    pub version: u64,
    /// Host and port on which other nodes reach this one.
    pub address: String,
    /// Availability zone; empty where there are none.
    #[serde(default)]
    pub zone: String,
    /// The roles that the node performs now. An unfit node leaves out the roles that it has given up.
    #[serde(deserialize_with = "known_roles")]
    pub roles: Vec<Role>,
    /// Lifecycle phase of the node.
    pub state: State,
    /// Whether the node rejects new rows although it is active, because its disk is full or slow.
    #[serde(default)]
    pub read_only: bool,
    /// Time of joining in Unix nanoseconds.
    #[serde(default)]
    pub registered_ns: i64,
    /// The newest protocol version that this node speaks. For as long as older nodes need it, it also accepts
    /// their version.
    #[serde(default)]
    pub protocol: u32,
    /// The node's release and the format versions that it knows. Nodes of an older release do not report
    /// them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub format: Option<FormatRecord>,
    /// Id of the disk with its write-ahead logs; empty for nodes of an older release.
    #[serde(default)]
    pub disk: Arc<str>,
    /// The node's announcement: the sets of disks that hold copies of its unflushed rows.
    #[serde(default)]
    pub copies: Vec<CopySet>,
    /// Number of this announcement, as in [`crate::disks::Disk`].
    #[serde(default)]
    pub copies_number: u64,
    /// Whether this announcement is also stored in the bucket's list of disks.
    #[serde(default)]
    pub is_listed: bool,
    /// Write progress (reach) of the node's own disk, and of the disks whose copies are needed.
    #[serde(default)]
    pub reaches: Vec<Reach>,
    /// Disks that the node has recently removed from the list of disks, each with the number of the last
    /// announcement that the removal covers.
    #[serde(default)]
    pub released: BTreeMap<Arc<str>, u64>,
    /// Whether the node has stopped accepting rows and has flushed all of them to blocks.
    #[serde(default)]
    pub has_written_all: bool,
    /// Whether the node is ready to serve clients. Nodes of an older release do not report this.
    #[serde(default)]
    pub is_ready: bool,
    /// Whether the node has found presence records of running nodes that it cannot reach, as in a network
    /// partition. Only the keeper reads these records.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sees_other_side: bool,
    /// The reason why the node is unfit compared with its peers; `None` if it is fit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unfitness: Option<Unfitness>,
    /// The node's data sources, and which of them have stopped. The server defines the format and bounds the
    /// size.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub sources: Value,
    /// Number of changes that this process has made in the bucket, by folder. Nodes of an older release do
    /// not count changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub changes: Option<BTreeMap<String, u64>>,
    /// The newest revision of the installation's record that this member has read. Nodes that know an older
    /// revision read the record again.
    #[serde(default)]
    pub record_revision: u64,
    /// Digest of the node's settings that delete data, if it is a compactor. Nodes of an older release do not
    /// report it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retention: Option<Arc<str>>,
    /// Fields that only newer releases know. This node passes them on unchanged.
    #[serde(flatten)]
    pub unknown: BTreeMap<String, Value>,
}

/// Lifecycle phase of a node. Health is not a phase: each node decides for itself that a silent peer is
/// unhealthy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum State {
    /// The node reads the catalogue and replays its WAL. It has no tokens yet.
    Joining,
    /// The node performs all its roles.
    Active,
    /// The node hands over its data and accepts no new rows.
    Leaving,
}

impl Member {
    /// Creates the record of a joining node that has `roles` and speaks the current protocol version.
    pub fn new(name: &str, address: &str, roles: Vec<Role>) -> Self {
        Self {
            name: name.into(),
            incarnation: 1,
            version: 1,
            address: address.to_owned(),
            zone: String::new(),
            roles,
            state: State::Joining,
            read_only: false,
            registered_ns: 0,
            protocol: PROTOCOL,
            format: None,
            disk: "".into(),
            copies: Vec::new(),
            copies_number: 0,
            is_listed: false,
            reaches: Vec::new(),
            released: BTreeMap::new(),
            has_written_all: false,
            is_ready: false,
            sees_other_side: false,
            unfitness: None,
            sources: Value::Null,
            changes: None,
            record_revision: 0,
            retention: None,
            unknown: BTreeMap::new(),
        }
    }

    /// Whether this record replaces `other`, which has the same name. Nodes of an older release drop the disk from the records
    /// that they pass on. Such a record never replaces a complete record of the same process, because the process would seem to
    /// have lost its disk. The newest complete record arrives through other nodes.
    pub fn is_newer_than(&self, other: &Self) -> bool {
        let is_cut = self.disk.is_empty() && !other.disk.is_empty() && self.incarnation == other.incarnation;
        if is_cut {
            return false;
        }
        let order = |member: &Self| (member.incarnation, member.version, !member.disk.is_empty());
        order(self) > order(other)
    }

    /// Id of the disk. If the record has none, the id is derived from the name.
    pub fn disk_id(&self) -> Arc<str> {
        if self.disk.is_empty() { unknown_disk_of(&self.name) } else { self.disk.clone() }
    }

    /// Whether `disk` is this node's disk. If the record has no disk id, the node is assumed to still have the disk that was
    /// announced under its name.
    pub fn has_disk(&self, disk: &Disk) -> bool {
        if self.disk.is_empty() { self.name == disk.node } else { self.disk == disk.id }
    }

    /// Returns the disk as this process has announced it; `None` before the first announcement.
    pub fn announced_disk(&self) -> Option<Disk> {
        let (id, node, number) = (self.disk_id(), self.name.clone(), self.copies_number);
        (number > 0).then(|| Disk { id, node, number, copies: self.copies.clone() })
    }

    /// Whether the node reports the reach of disks, and leaves a mark for each disk that it releases.
    pub fn tells_reach(&self) -> bool {
        self.protocol >= REACH_PROTOCOL
    }

    /// Whether the node's protocol version has reports about disks and copies.
    pub fn reports(&self) -> bool {
        self.protocol >= REPORT_PROTOCOL
    }

    /// Whether the node announces its changes to documents in the bucket.
    pub fn announces_changes(&self) -> bool {
        self.protocol >= ANNOUNCE_PROTOCOL
    }

    /// Whether the node shares catalogue entries and cached blocks with its peers.
    pub fn shares_reads(&self) -> bool {
        self.protocol >= OUTAGE_PROTOCOL
    }

    /// Whether the node exchanges alert state when it runs as a ruler.
    pub fn shares_alert_state(&self) -> bool {
        self.protocol >= ALERT_STATE_PROTOCOL
    }

    /// Returns the newest format version that the node can read.
    pub fn reads_format(&self) -> u32 {
        match &self.format {
            Some(record) => record.reads,
            None if self.protocol >= FORMATS_PROTOCOL => UNSTORED_VERSION,
            None => OLDEST_VERSION,
        }
    }

    /// Whether this node is an active ingester. Such a node may lead streams unless it is read-only.
    pub fn is_active_ingester(&self) -> bool {
        self.state == State::Active && self.roles.contains(&Role::Ingester)
    }
}

/// Returns a placeholder id for the disk of the node `name`, for use while the real id is unknown.
pub fn unknown_disk_of(name: &str) -> Arc<str> {
    format!("disk of {name}").into()
}

/// Reads the roles, and skips any that only newer releases know.
fn known_roles<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Role>, D::Error> {
    let names = Vec::<String>::deserialize(deserializer)?;
    Ok(Role::ALL.iter().copied().filter(|role| names.iter().any(|name| name == role.name())).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_of_newer_programs_are_passed_on() {
        let mut record = serde_json::to_value(Member::new("a", "a:9095", vec![Role::Ingester])).unwrap();
        record["colour"] = "green".into();
        let known: Member = serde_json::from_value(record.clone()).unwrap();
        assert_eq!(serde_json::to_value(known).unwrap(), record);
    }
}
