//! Content of the record of an installation.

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
    /// Whether the installation began on an empty storage with a release that has this record. `None` until `id` is known.
    pub is_new: Option<bool>,
    /// The result of the store's check, once the store has passed it.
    pub store_check: Option<String>,
    /// The members that should be running, by their names.
    pub members: BTreeMap<Arc<str>, ExpectedMember>,
    #[serde(flatten)]
    unknown: UnknownFields,
}

/// A member that has joined, and has neither left nor been forgotten.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ExpectedMember {
    #[serde(flatten)]
    unknown: UnknownFields,
}
