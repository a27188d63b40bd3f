//! The cluster that a data directory belongs to. Without this note, a node that is started with another bucket would answer as if there
//! never had been any blocks.

use super::place::Place;
use super::{MOVE, RESET, StoredSecret};
use serde::{Deserialize, Serialize};
use std::fs::File;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

/// Name of the file in the data directory.
const FILE: &str = "cluster.json";

/// The path and content of the note `cluster.json` in the data directory.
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
    #[serde(flatten)]
    place: Place,
    /// Addresses of some other members, for a start at which the list of members cannot be read.
    #[serde(default)]
    members: Vec<String>,
    /// The secret in the bucket, for a start at which the bucket does not answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    secret: Option<StoredSecret>,
}

impl Home {
    /// Reads the note in `directory`. One that cannot be read counts as missing.
    pub fn open(directory: &Path) -> Self {
        let path = directory.join(FILE);
        let note = std::fs::read(&path).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
        Self { path, note }
    }

    /// Whether the directory belongs to a cluster.
    pub fn is_noted(&self) -> bool {
        self.note.is_some()
    }

    /// Whether the note has the prefix of the bucket.
    pub fn knows_prefix(&self) -> bool {
        self.note.as_ref().is_some_and(|note| note.place.prefix.is_some())
    }

    /// Id of the cluster.
    pub fn id(&self) -> Option<&str> {
        self.note.as_ref().map(|note| note.id.as_str())
    }

    /// The secret that the cluster keeps in its bucket.
    pub fn secret(&self) -> Option<&StoredSecret> {
        self.note.as_ref()?.secret.as_ref()
    }

    /// Id of the cluster, if its bucket was at `place`.
    pub fn id_at(&self, place: &Place) -> Option<&str> {
        self.note_at(place).map(|note| note.id.as_str())
    }

    /// Addresses of other members, if their bucket was at `place`.
    pub fn addresses_at(&self, place: &Place) -> &[String] {
        self.note_at(place).map_or(&[], |note| &note.members)
    }

    fn note_at(&self, place: &Place) -> Option<&Note> {
        self.note.as_ref().filter(|note| note.place.may_be(place))
    }

    /// Tells the operator that the bucket at `place` is not that of the noted cluster. `has_id` is true if it has an id.
    pub fn mismatch(&self, place: &Place, has_id: bool) -> Option<String> {
        let note = self.note.as_ref()?;
        let cause = match (note.place.may_be(place), has_id) {
            (true, true) => format!("{place}, which has the id of another cluster now; {RESET}"),
            (true, false) => format!("{place}, which is empty now; check its volume and its prefix"),
            (false, _) => format!("{}, but common.storage is {place}, which does not have them", note.place),
        };
        Some(format!(
            "this node belongs to a cluster with blocks in {cause}; {MOVE}; to begin without these blocks, or with \
             a backup of an earlier release, delete {}",
            self.path.display()
        ))
    }

    /// Notes the cluster with this `id` and `secret`, whose bucket is at `place`.
    pub fn note(&mut self, id: &str, place: &Place, secret: Option<StoredSecret>) {
        let members = self.addresses_at(place).to_vec();
        self.replace(Note { version: 1, id: id.to_owned(), place: place.clone(), members, secret });
    }

    /// Notes the addresses of other `members` of the noted cluster.
    pub fn note_addresses(&mut self, members: Vec<String>) {
        if let Some(note) = self.note.clone() {
            self.replace(Note { members, ..note });
        }
    }

    fn replace(&mut self, note: Note) {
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
    let written = File::create(&draft).and_then(|mut file| {
        file.write_all(&bytes)?;
        // Otherwise a power failure after a change of the members could leave an empty file, and the id would be gone.
        file.sync_data()?;
        std::fs::rename(&draft, path)
    });
    if written.is_err() {
        let _ = std::fs::remove_file(&draft);
    }
    written
}
