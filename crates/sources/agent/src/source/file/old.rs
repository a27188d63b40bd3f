//! Looks up the read positions that Promtail, Alloy or the Collector have left behind.

use super::names;
use super::position::FilePosition;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs::File;
use std::io::Read as _;
use std::path::{Component, Path, PathBuf};

/// Offsets up to which other agents have read files.
#[derive(Debug, Default, PartialEq)]
pub struct OldPositions {
    /// Entries of Promtail and Alloy by their keys: the path of a file, or `cursor-ID` for a container.
    pub by_path: BTreeMap<PathBuf, Vec<OldPosition>>,
    /// Cursors of the journal, by the name of their job.
    pub journal_cursors: BTreeMap<String, String>,
    /// The Collector's entries: the first bytes of a file, and the offset in it. The longest prefixes come
    /// first.
    pub by_head: Vec<(Vec<u8>, u64)>,
    /// Names of the Collector's storage files that have positions.
    pub storages: BTreeSet<String>,
}

/// An entry in a positions file of Promtail or Alloy.
#[derive(Debug, Default, PartialEq)]
pub struct OldPosition {
    /// Bytes of a plain file, lines of a compressed file, or Unix seconds for a container.
    pub value: u64,
    /// Time at which the positions file was written, Unix nanoseconds.
    pub written_ns: i64,
    /// Name of Alloy's component; empty for Promtail.
    pub component: String,
    /// Labels of Alloy's target, as in `{job="shop"}`; empty for Promtail.
    pub labels: String,
}

impl OldPositions {
    /// Returns the position of `job` in the file at `path`, whose targets have `labels`.
    pub fn of_file(&self, path: &Path, job: &str, labels: &[String]) -> Option<&OldPosition> {
        self.select(&absolute(path), job, labels).or_else(|| self.select(path, job, labels))
    }

    /// Returns the Unix second in which the last line of the container `id` was read.
    pub fn cursor_seconds(&self, id: &str, job: &str) -> Option<i64> {
        i64::try_from(self.select(Path::new(&format!("cursor-{id}")), job, &[])?.value).ok()
    }

    /// Selects among the entries for `key`. Alloy keeps those of former components and labels, so the job's own are preferred.
    /// The lowest remaining position is used, so that no line is skipped.
    fn select(&self, key: &Path, job: &str, labels: &[String]) -> Option<&OldPosition> {
        let mut entries: Vec<&OldPosition> = self.by_path.get(key)?.iter().collect();
        prefer(&mut entries, |entry| component_label(&entry.component) == component_label(job));
        prefer(&mut entries, |entry| labels.contains(&entry.labels));
        // Alloy converts a `legacy_positions_file` into entries without labels, and never updates them.
        prefer(&mut entries, |entry| entry.labels != "{}");
        let lowest = entries.iter().copied().min_by_key(|entry| entry.value)?;
        if entries.iter().any(|entry| entry.value != lowest.value) {
            tracing::warn!(
                source = %key.display(),
                "the previous collector left several positions; the lowest is used, so lines may be sent again"
            );
        }
        Some(lowest)
    }

    /// Returns the Collector's offset in the file at `path`, which is recognised by its first bytes.
    pub fn offset_by_head(&self, path: &Path) -> Option<u64> {
        let longest = self.by_head.first()?.0.len();
        let file = File::open(path).ok()?;
        let length = file.metadata().ok()?.len();
        let mut head = Vec::new();
        file.take(longest as u64).read_to_end(&mut head).ok()?;
        let offset = self.by_head.iter().find(|(known, _)| head.starts_with(known))?.1;
        (offset <= length).then_some(offset)
    }

    /// Whether the Collector has stored positions for the receiver that became `job`.
    pub fn has_storage_of(&self, job: &str) -> bool {
        ["filelog", "file_log"].into_iter().any(|kind| {
            let name = job.strip_prefix(kind).map_or(job, |name| name.trim_start_matches('/'));
            let mut file = format!("receiver_{kind}_");
            for c in name.chars() {
                // The extension `file_storage` escapes all other characters.
                if c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_') {
                    file.push(c);
                } else {
                    _ = write!(file, "~{:04X}", u32::from(c));
                }
            }
            self.storages.contains(&file)
        })
    }
}

impl FilePosition {
    /// Returns the key of this position in Promtail's file. A partly read compressed file has none, because
    /// Promtail would interpret the byte offset as a number of lines and skip too many.
    pub fn promtail_key(&self) -> Option<PathBuf> {
        (self.is_complete || !names::is_packed(&self.path)).then(|| absolute(&self.path))
    }
}

/// Keeps only the preferred entries, if there are any.
fn prefer(entries: &mut Vec<&OldPosition>, is_preferred: impl Fn(&OldPosition) -> bool) {
    if entries.iter().copied().any(&is_preferred) {
        entries.retain(|&entry| is_preferred(entry));
    }
}

/// Returns `app` for the component `loki.source.file.app`, and for its jobs such as `loki.source.file.module/x/app 2`.
fn component_label(name: &str) -> &str {
    name.rsplit(['.', '/']).next().and_then(|label| label.split(' ').next()).unwrap_or(name)
}

/// Makes `path` absolute as Promtail and Alloy do, which resolve `..` without following links.
fn absolute(path: &Path) -> PathBuf {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let mut clean = PathBuf::new();
    for part in path.components() {
        if part == Component::ParentDir {
            clean.pop();
        } else {
            clean.push(part);
        }
    }
    clean
}
