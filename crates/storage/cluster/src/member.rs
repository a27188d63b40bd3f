//! The record that a node publishes about itself.

pub mod unfitness;

use crate::disks::{CopySet, Disk};
use crate::format_record::{FormatRecord, Wait};
use crate::reach::Reach;
use bucket::formats::{NEWEST_VERSION, OLDEST_VERSION};
pub use config::Role;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use unfitness::Unfitness;

/// Version of the protocol between nodes. Nodes of 0.3.0 leave out features for a member that names a lower one.
const PROTOCOL: u32 = 9;
/// Major and minor version of the oldest release that can be in one cluster with this one. It is the previous release.
pub(crate) const OLDEST_PEER_RELEASE: [u32; 2] = [0, 3];

/// One node of the cluster, as it describes itself. Other nodes copy records and never change them.
///
/// Most fields have a default, so that the record of an outdated node can be read, and that node be refused by name.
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
    /// The version of the protocol that the node speaks.
    #[serde(default)]
    pub protocol: u32,
    /// The node's release and the format versions that it knows. Only an outdated node names none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub format: Option<FormatRecord>,
    /// Id of the disk with its write-ahead logs.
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
    /// Whether the node is ready to serve clients.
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
    /// Number of changes that this process has made in the bucket, by folder.
    #[serde(default)]
    pub changes: BTreeMap<String, u64>,
    /// The newest revision of the installation's record that this member has read. Nodes that know an older
    /// revision read the record again.
    #[serde(default)]
    pub record_revision: u64,
    /// Digest of the node's settings that delete data, if it is a compactor.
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
    /// Creates the record of a joining node that has `roles` and runs this release. Its disk is named after the node.
    pub fn new(name: &str, address: &str, roles: Vec<Role>) -> Self {
        let release = env!("CARGO_PKG_VERSION").to_owned();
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
            format: Some(FormatRecord {
                release,
                reads: NEWEST_VERSION,
                stored: None,
                wait: Wait::default(),
            }),
            disk: format!("disk of {name}").into(),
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
            changes: BTreeMap::new(),
            record_revision: 0,
            retention: None,
            unknown: BTreeMap::new(),
        }
    }

    /// Whether this record replaces `other`, which has the same name.
    pub fn is_newer_than(&self, other: &Self) -> bool {
        (self.incarnation, self.version) > (other.incarnation, other.version)
    }

    /// Id of the disk.
    pub fn disk_id(&self) -> Arc<str> {
        self.disk.clone()
    }

    /// Whether `disk` is this node's disk.
    pub fn has_disk(&self, disk: &Disk) -> bool {
        self.disk == disk.id
    }

    /// Returns the disk as this process has announced it; `None` before the first announcement.
    pub fn announced_disk(&self) -> Option<Disk> {
        let id = self.disk_id();
        let node = self.name.clone();
        let number = self.copies_number;
        (number > 0).then(|| Disk { id, node, number, copies: self.copies.clone() })
    }

    /// Whether the node's release is too old to be in one cluster with this one. The protocol version cannot tell, because 0.2.0 and
    /// 0.3.0 name the same.
    pub fn is_outdated(&self) -> bool {
        let Some(format) = &self.format else { return true };
        major_and_minor(&format.release).is_some_and(|version| version < OLDEST_PEER_RELEASE)
    }

    /// Returns the newest format version that the node can read.
    pub fn reads_format(&self) -> u32 {
        self.format.as_ref().map_or(OLDEST_VERSION, |record| record.reads)
    }

    /// Whether this node is an active ingester. Such a node may lead streams unless it is read-only.
    pub fn is_active_ingester(&self) -> bool {
        self.state == State::Active && self.roles.contains(&Role::Ingester)
    }
}

/// Reads the first two numbers of a release such as `0.3.0 (commit 6c974bc)`.
fn major_and_minor(release: &str) -> Option<[u32; 2]> {
    let mut numbers = release.split('.');
    let major = numbers.next()?.parse().ok()?;
    let minor = numbers.next()?.parse().ok()?;
    Some([major, minor])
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

    #[test]
    fn releases_before_the_previous_one_are_outdated() {
        let first =
            r#"{"name":"a","incarnation":1,"version":1,"address":"a:9095","roles":[],"state":"ACTIVE"}"#;
        let mut member: Member = serde_json::from_str(first).unwrap();
        assert!(member.is_outdated());
        for (release, is_outdated) in [
            ("0.1.0 (commit 2a21d7c)", true),
            ("0.2.0 (commit d831690)", true),
            ("0.3.0 (commit 6c974bc)", false),
            ("0.10.0", false),
            ("1.0.0", false),
        ] {
            let release = release.to_owned();
            member.format = Some(FormatRecord { release, reads: 4, stored: None, wait: Wait::default() });
            assert_eq!(member.is_outdated(), is_outdated, "{:?}", member.format);
        }
    }

    #[test]
    fn a_record_has_what_the_previous_release_asks_for() {
        let record = serde_json::to_value(Member::new("a", "a:9095", Vec::new())).unwrap();
        assert_eq!(record["protocol"], 9);
        assert_eq!(record["changes"], serde_json::json!({}));
    }
}
