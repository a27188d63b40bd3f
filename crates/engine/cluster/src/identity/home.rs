//! The cluster that a data directory belongs to. Without this note, a node that is started with another bucket would answer as if there
//! never had been any blocks.

use super::MOVE;
use base::{Error, ErrorKind, Result};
use serde::{Deserialize, Serialize};
use std::io;
use std::path::{Path, PathBuf};

/// Name of the file in the data directory.
const FILE: &str = "cluster.json";

/// The note, and what it says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Home {
    path: PathBuf,
    note: Option<Note>,
}

/// Content of the file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Note {
    version: u32,
    /// Id of the cluster.
    id: String,
    /// Address of its bucket, for messages.
    bucket: String,
}

impl Home {
    /// Reads the note in `directory`. One that cannot be read counts as missing.
    pub fn open(directory: &Path) -> Self {
        let path = directory.join(FILE);
        let note = std::fs::read(&path).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
        Self { path, note }
    }

    /// Checks that the bucket at `address`, whose id is `id`, is that of the cluster.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] with the way to go.
    pub fn check(&self, id: Option<&str>, address: &str) -> Result<()> {
        let Some(note) = self.note.as_ref().filter(|note| id != Some(&note.id)) else { return Ok(()) };
        let text = format!(
            "this node belongs to a cluster with blocks in {}, but common.storage is {address}, which has not got them; {MOVE}; if they \
             were restored there, or to begin without them, delete {}",
            note.bucket,
            self.path.display()
        );
        Err(Error::new(ErrorKind::Conflict, text))
    }

    /// Notes the cluster with this `id`, whose bucket is at `address`.
    pub fn note(&mut self, id: &str, address: &str) {
        let note = Note { version: 1, id: id.to_owned(), bucket: address.to_owned() };
        if self.note.as_ref() == Some(&note) {
            return;
        }
        if let Err(error) = write(&self.path, &note) {
            // A full disk must not keep a node from starting.
            tracing::warn!(%error, "cannot write {}", self.path.display());
        }
        self.note = Some(note);
    }
}

/// Writes the file atomically.
fn write(path: &Path, note: &Note) -> io::Result<()> {
    let draft = path.with_extension("draft");
    let bytes = serde_json::to_vec(note)?;
    let written = std::fs::write(&draft, bytes).and_then(|()| std::fs::rename(&draft, path));
    if written.is_err() {
        let _ = std::fs::remove_file(&draft);
    }
    written
}
