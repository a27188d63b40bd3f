//! The address of a bucket in the settings of a node. Two addresses may lead to one bucket, and one address
//! to two buckets, as with a local path on two hosts.

use bucket::Bucket;
use serde::{Deserialize, Serialize};
use std::fmt;

/// Address and prefix of a bucket.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Place {
    bucket: String,
    /// `None` in a stored note or record that does not name it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prefix: Option<String>,
    /// The bucket from which the node's cluster is moving, and which other nodes may still have in their
    /// settings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    previous: Option<Box<Self>>,
}

impl Place {
    /// The place of `bucket`.
    pub fn of(bucket: &Bucket) -> Self {
        let previous = bucket.previous().map(|previous| Box::new(Self::of(previous)));
        Self { bucket: bucket.address().to_owned(), prefix: Some(bucket.prefix().to_owned()), previous }
    }

    /// Whether both may name the same bucket. An unknown prefix matches any prefix, and the previous bucket
    /// of a move matches too.
    pub fn may_be(&self, other: &Self) -> bool {
        let is_same = self.bucket == other.bucket
            && self.prefix.as_ref().zip(other.prefix.as_ref()).is_none_or(|(a, b)| a == b);
        let moves_from = |a: &Self, b: &Self| a.previous.as_ref().is_some_and(|previous| previous.may_be(b));
        is_same || moves_from(self, other) || moves_from(other, self)
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.prefix.as_deref() {
            None | Some("") => f.write_str(&self.bucket),
            Some(prefix) => write!(f, "{} with the prefix {prefix}", self.bucket),
        }
    }
}
