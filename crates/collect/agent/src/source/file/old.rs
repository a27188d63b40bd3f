//! Positions that other agents have left.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

/// Offsets up to which other agents have read files.
#[derive(Debug, Default, PartialEq)]
pub struct OldPositions {
    /// Offsets by path.
    pub by_path: BTreeMap<PathBuf, u64>,
    /// Offsets of files that begin with these bytes, the longest first.
    pub by_head: Vec<(Vec<u8>, u64)>,
}

impl OldPositions {
    /// Offset of the file at `path`; `None` if no agent has read it, or if it is shorter and therefore another one.
    pub fn offset(&self, path: &Path) -> Option<u64> {
        let offset = self.by_path.get(path).copied().or_else(|| self.offset_by_head(path))?;
        (std::fs::metadata(path).ok()?.len() >= offset).then_some(offset)
    }

    fn offset_by_head(&self, path: &Path) -> Option<u64> {
        let longest = self.by_head.first()?.0.len();
        let mut head = Vec::new();
        File::open(path).ok()?.take(longest as u64).read_to_end(&mut head).ok()?;
        self.by_head.iter().find(|(known, _)| head.starts_with(known)).map(|(_, offset)| *offset)
    }
}
