//! Settings that refer to this host: its files and its cloud profiles. Only operators may set them.
//!
//! The YAML deserializer recognises `LocalPath` by its serde name, so
//! [`crate::yaml::Tree::remove_local_values`] finds every field of that type.

use serde::{Deserialize, Serialize, Serializer};
use std::fmt;
use std::ops::Deref;

/// Path of a file of this host, or the name of an entry in such a file. Empty if it is not set.
#[derive(Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(rename = "$config::LocalPath")]
pub struct LocalPath(String);

impl LocalPath {
    /// The name by which the type asks a deserializer for its value.
    pub const TYPE_NAME: &str = "$config::LocalPath";

    /// The path as a text.
    pub fn into_string(self) -> String {
        self.0
    }
}

impl From<String> for LocalPath {
    fn from(path: String) -> Self {
        Self(path)
    }
}

impl Deref for LocalPath {
    type Target = String;

    fn deref(&self) -> &String {
        &self.0
    }
}

impl fmt::Debug for LocalPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.0, f)
    }
}

impl fmt::Display for LocalPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Serialize for LocalPath {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.0)
    }
}
