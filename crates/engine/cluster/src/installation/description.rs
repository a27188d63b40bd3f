//! Content of the record of an installation.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Fields of later releases. A writer keeps them, so that a new field needs no new version of the format.
type UnknownFields = BTreeMap<String, serde_json::Value>;

/// What an installation knows about itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Description {
    /// Id of the installation, as in the object `cluster/id`. It is empty until a server has read that object.
    pub id: String,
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
