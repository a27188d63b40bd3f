//! Content of the record of an installation.

use crate::member::{Member, Role};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Fields of later releases. A writer keeps them, so that a new field needs no new version of the format.
type UnknownFields = BTreeMap<String, serde_json::Value>;

/// The facts that an installation keeps about itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Description {
    /// Id of the installation, as in the object `cluster/id`. It is empty until a server has read that object.
    pub id: String,
    /// Written as `true`, and never read. The previous release raises health alerts by default only if it is `true`.
    pub is_new: Option<bool>,
    /// The result of the store's check, once the store has passed it.
    pub store_check: Option<String>,
    /// The members that should be running, by their names.
    pub members: BTreeMap<Arc<str>, ExpectedMember>,
    /// The settings that delete data, keyed by the digests in the members' entries. The server defines their
    /// format.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub retention: BTreeMap<Arc<str>, Arc<serde_json::Value>>,
    /// The retention that the installation stores. The server defines its format.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stored_retention: Option<serde_json::Value>,
    /// Ids of the disks that were running when an operator last confirmed them as owners.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub confirmed_disks: Vec<Arc<str>>,
    #[serde(flatten)]
    unknown: UnknownFields,
}

/// The members in the record, by their names.
pub type Roster = BTreeMap<Arc<str>, ExpectedMember>;

/// A member that has joined, and has been neither replaced nor forgotten.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ExpectedMember {
    /// [`Member::incarnation`] of its last process.
    pub incarnation: u64,
    /// Names of its configured roles, which a later release may extend.
    pub roles: Vec<String>,
    /// Availability zone; empty where there are none.
    pub zone: String,
    /// [`Member::retention`] of its last process.
    pub retention: Option<Arc<str>>,
    /// Whether the member still runs its first process, and has not replaced another member.
    pub is_new: bool,
    /// Whether the member has left gracefully. Only its retention settings still count then, because it may
    /// just be restarting.
    pub has_left: bool,
    #[serde(flatten)]
    unknown: UnknownFields,
}

impl ExpectedMember {
    /// The entry of `member`, which follows the entry `before` of the same name.
    pub(crate) fn of(member: &Member, before: Option<&Self>) -> Self {
        Self {
            incarnation: member.incarnation,
            roles: member.configured_roles().iter().map(|role| role.name().to_owned()).collect(),
            zone: member.zone.clone(),
            retention: member.retention.clone(),
            is_new: before.is_none_or(|before| before.is_new && before.incarnation == member.incarnation),
            has_left: false,
            unknown: before.map(|before| before.unknown.clone()).unwrap_or_default(),
        }
    }

    /// Whether it is configured with `role`.
    pub fn has_role(&self, role: Role) -> bool {
        self.roles.iter().any(|name| name == role.name())
    }
}
