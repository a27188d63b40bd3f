//! The installations to which a data directory has belonged. Unlike the local copy, this note outlasts a change of the bucket.
//! `docs/internals/format/cluster.md` has the format.

use crate::checked_json;
use base::Result;
use serde::{Deserialize, Serialize};
use std::path::Path;

/// Name of the file in the data directory.
const FILE: &str = "installation";
const MAGIC: &str = "trefoil installation note";
/// Maximum number of ids. Each move to another bucket can add one.
const IDS_MAX: usize = 16;

/// Content of the note.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct DiskNote {
    /// Ids of the installations that a server on this disk has been part of or has replaced, oldest first.
    pub ids: Vec<String>,
    /// Written as `true`, and never read. The previous release copies it into [`super::Description::is_new`].
    pub is_new: bool,
    /// Ids of the installations in which this disk may delete by its own retention. `None` stands for all of `ids`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owned: Option<Vec<String>>,
}

impl DiskNote {
    /// Reads the note in `directory`. One that cannot be read counts as missing. Does blocking disk I/O.
    pub fn read(directory: &Path) -> Option<Self> {
        let decoded = Self::decode(&std::fs::read(directory.join(FILE)).ok()?);
        decoded.inspect_err(|error| tracing::warn!(%error, "the note of the installation is ignored")).ok()
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self> {
        checked_json::decode(MAGIC, "the file `installation` in the data directory", bytes)
    }

    /// Replaces the note in `directory`. Does blocking disk I/O.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk is full or fails.
    pub fn write(&self, directory: &Path) -> Result<()> {
        base::file::replace_file(&directory.join(FILE), &checked_json::encode(MAGIC, self)?)
    }

    /// Whether `id` is among the ids.
    pub fn has(&self, id: &str) -> bool {
        self.ids.iter().any(|known| known == id)
    }

    /// Adds `id` unless it is known.
    pub fn add(&mut self, id: &str) {
        add_to(&mut self.ids, id);
    }

    /// Notes that this disk owns the installation `id`.
    pub fn own(&mut self, id: &str) {
        add_to(self.owned.get_or_insert_default(), id);
    }
}

fn add_to(ids: &mut Vec<String>, id: &str) {
    if !ids.iter().any(|known| known == id) {
        ids.push(id.to_owned());
        ids.drain(..ids.len().saturating_sub(IDS_MAX));
    }
}
