//! How far earlier runs of `trefoil import` have come, in a file of the user.

use metricfile::{Source, SourceKind};
use std::collections::BTreeMap;
use std::path::PathBuf;

/// Positions in sources for one server and tenant.
pub struct Positions {
    /// `None` if the user has no home directory.
    path: Option<PathBuf>,
    /// Start of the keys.
    target: String,
    /// Positions by server, tenant and source.
    known: BTreeMap<String, u64>,
    is_frozen: bool,
}

impl Positions {
    /// The positions for `target`. With `again` it begins anew.
    pub fn open(target: &str, again: bool) -> Self {
        Self::at(state_directory().map(|directory| directory.join("import.json")), target, again)
    }

    fn at(path: Option<PathBuf>, target: &str, again: bool) -> Self {
        let text = path.as_ref().and_then(|path| std::fs::read(path).ok()).unwrap_or_default();
        // A damaged file costs only the time of another import.
        let mut known: BTreeMap<String, u64> = serde_json::from_slice(&text).unwrap_or_default();
        if again {
            known.retain(|key, _| !key.starts_with(target));
        }
        Self { path, target: target.to_owned(), known, is_frozen: false }
    }

    /// Position up to which the server has the samples of `source`.
    pub fn get(&self, source: &Source) -> u64 {
        self.known.get(&self.key(source)).copied().unwrap_or(0)
    }

    /// Notes that the server has the samples of `source` up to `position`.
    pub fn set(&mut self, source: &Source, position: u64) {
        // No position is saved for a write-ahead log, because Prometheus may still be appending to it.
        if !self.is_frozen && position > 0 && !matches!(source.kind, SourceKind::Log { .. }) {
            self.known.insert(self.key(source), position);
        }
    }

    /// Ignores further positions.
    pub fn freeze(&mut self) {
        self.is_frozen = true;
    }

    /// Writes the file. Without it the next run begins anew, so errors are no reason to stop.
    pub fn save(&self) {
        let (Some(path), Ok(text)) = (&self.path, serde_json::to_vec_pretty(&self.known)) else { return };
        let _ = path.parent().map(std::fs::create_dir_all);
        let _ = base::replace_file(path, &text);
    }

    fn key(&self, source: &Source) -> String {
        let path = source.path.canonicalize().unwrap_or_else(|_| source.path.clone());
        format!("{} {} {}", self.target, path.display(), source.bytes)
    }
}

/// Returns the directory in which imports keep their progress.
pub fn state_directory() -> Option<PathBuf> {
    let directory = |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let state = directory("XDG_STATE_HOME").or_else(|| Some(directory("HOME")?.join(".local/state")))?;
    Some(state.join("trefoil"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_are_kept_for_each_server() {
        let directory = tempfile::tempdir().unwrap();
        let path = Some(directory.path().join("new/import.json"));
        let block = Source { path: "/a".into(), kind: SourceKind::Block, bytes: 5 };
        let log = Source { path: "/wal".into(), kind: SourceKind::Log { from_ms: 0 }, bytes: 5 };
        let mut positions = Positions::at(path.clone(), "server", false);
        positions.set(&block, 7);
        positions.set(&log, 7);
        positions.freeze();
        positions.set(&block, 8);
        positions.save();
        let positions = Positions::at(path.clone(), "server", false);
        assert_eq!((positions.get(&block), positions.get(&log)), (7, 0));
        assert_eq!(positions.get(&Source { bytes: 6, ..block.clone() }), 0);
        assert_eq!(Positions::at(path.clone(), "other", false).get(&block), 0);
        assert_eq!(Positions::at(path, "server", true).get(&block), 0);
    }
}
