//! Saves the progress of `trefoil import` in a per-user state file, so that later runs can resume.

use importer::metric_files::{Source, SourceKind};
use importer::samples::Position;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::UNIX_EPOCH;

/// A position in the file.
#[derive(Deserialize, Serialize)]
struct SavedPosition {
    offset: u64,
    /// The filter that has excluded samples. A run with another filter may need them, so it reads the source again.
    filter: Option<String>,
}

/// Positions in sources for one server and tenant.
pub struct Positions {
    /// `None` if the user has no home directory.
    path: Option<PathBuf>,
    /// Key prefix that identifies the server and tenant.
    target: String,
    /// Describes the time range and the retention of this run.
    filter: String,
    /// Positions by server, tenant and source.
    known: BTreeMap<String, SavedPosition>,
    is_frozen: bool,
}

impl Positions {
    /// Loads the saved positions for `target`. `filter` describes this run's time range and retention. If `again` is set, the saved
    /// positions are discarded.
    pub fn open(target: &str, filter: &str, again: bool) -> Self {
        Self::at(state_directory().map(|directory| directory.join("import.json")), target, filter, again)
    }

    fn at(path: Option<PathBuf>, target: &str, filter: &str, again: bool) -> Self {
        let text = path.as_ref().and_then(|path| std::fs::read(path).ok()).unwrap_or_default();
        // A damaged file costs only the time of another import.
        let mut known: BTreeMap<String, SavedPosition> = serde_json::from_slice(&text).unwrap_or_default();
        if again {
            known.retain(|key, _| !key.starts_with(target));
        }
        Self { path, target: target.to_owned(), filter: filter.to_owned(), known, is_frozen: false }
    }

    /// Position up to which the server has the samples of `source`.
    pub fn get(&self, source: &Source) -> Position {
        let saved = self.known.get(&self.key(source));
        saved
            .filter(|saved| saved.filter.as_ref().is_none_or(|filter| *filter == self.filter))
            .map(|saved| Position { offset: saved.offset, is_filtered: saved.filter.is_some() })
            .unwrap_or_default()
    }

    /// Notes that the server has the samples of `source` up to `position`.
    pub fn set(&mut self, source: &Source, position: Position) {
        // No position is saved for a write-ahead log, because Prometheus may still be appending to it.
        if !self.is_frozen && position.offset > 0 && !matches!(source.kind, SourceKind::Log { .. }) {
            let filter = position.is_filtered.then(|| self.filter.clone());
            self.known.insert(self.key(source), SavedPosition { offset: position.offset, filter });
        }
    }

    /// Ignores further positions.
    pub fn freeze(&mut self) {
        self.is_frozen = true;
    }

    /// Writes the file. Errors are ignored, because without the file the next run merely starts from the
    /// beginning.
    pub fn save(&self) {
        let (Some(path), Ok(text)) = (&self.path, serde_json::to_vec_pretty(&self.known)) else { return };
        let _ = path.parent().map(std::fs::create_dir_all);
        let _ = base::replace_file(path, &text);
    }

    fn key(&self, source: &Source) -> String {
        let path = source.path.canonicalize().unwrap_or_else(|_| source.path.clone());
        // A file can be rewritten with the same size, but the samples of a block never change.
        let file = std::fs::metadata(&path).ok().filter(std::fs::Metadata::is_file);
        let modified = file.and_then(|file| file.modified().ok()?.duration_since(UNIX_EPOCH).ok());
        format!(
            "{} {} {} {}",
            self.target,
            path.display(),
            source.bytes,
            modified.unwrap_or_default().as_nanos()
        )
    }
}

/// Returns the directory in which imports keep their progress.
pub fn state_directory() -> Option<PathBuf> {
    let directory = |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let state = directory("XDG_STATE_HOME").or_else(|| Some(directory("HOME")?.join(".local/state")))?;
    Some(state.join("trefoil"))
}

#[cfg(test)]
mod tests;
