//! The release of a node and the format versions that it knows, as it publishes them.

use serde::{Deserialize, Serialize};

/// The part of a member's record about formats.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormatRecord {
    /// Version and commit of its program.
    pub release: String,
    /// Newest format version that the node can read.
    pub reads: u32,
    /// Highest format version that the node knows to have been stored in the bucket.
    pub stored: Option<u32>,
    /// How long the node has waited to raise the format version to `reads`.
    pub wait: Wait,
}

/// The time for which no older release has run. Waits are ordered by attempt first and the greatest counts,
/// so a new attempt supersedes a longer wait.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Wait {
    pub(crate) attempt: i64,
    /// Measured with monotonic clocks.
    pub(crate) waited_ns: i64,
}
