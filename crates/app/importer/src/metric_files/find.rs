//! Finds the sources of metrics at a path.

use crate::metric_files::block::{Block, BlockMeta};
use crate::metric_files::file::unreadable;
use crate::metric_files::series::Visit;
use crate::metric_files::{log, text, victoria};
use base::{Error, Result};
use model::path_pattern::{entries, file_name};
use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read as _;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// Depth up to which directories are searched for blocks: a bucket has them below the tenants.
const DEPTH_MAX: usize = 4;

/// Subdirectories of Prometheus' data directory that are not searched. Snapshots and the uploads of a Thanos sidecar are copies
/// of blocks, and can hold series that were deleted since. Trefoil's own data is in the last one.
const SKIPPED_BESIDE_WAL: [&str; 3] = ["snapshots", "thanos", "trefoil"];

/// Length of a ULID, which is the name of a block's directory.
const ULID_CHARS: usize = 26;

/// Maximum number of tenants that an error lists.
const NAMES_MAX: usize = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SourceKind {
    /// Block of Prometheus, Mimir or Thanos.
    Block,
    /// A Prometheus write-ahead log. Samples before `from_ms` (Unix milliseconds) are already in blocks.
    Log {
        /// First time that is read.
        from_ms: i64,
    },
    /// OpenMetrics or Prometheus' text format.
    Text,
    /// Native export of VictoriaMetrics.
    VictoriaNative,
    /// JSON lines of VictoriaMetrics.
    VictoriaJson,
}

/// A file or directory with samples that is read as one unit.
#[derive(Clone, Debug, PartialEq)]
pub struct Source {
    /// File or directory.
    pub path: PathBuf,
    /// Kind of its content.
    pub kind: SourceKind,
    /// Size on the disk.
    pub bytes: u64,
}

impl Source {
    /// Passes on the series from `position` on. Logs and texts begin again from their start.
    ///
    /// # Errors
    /// Files that cannot be read or are damaged, and the errors of `visit`.
    pub fn read(&self, position: u64, visit: &mut Visit<'_>) -> Result<()> {
        match self.kind {
            SourceKind::Block => Block::open(&self.path)?.read(position, visit),
            SourceKind::Log { from_ms } => log::read(&self.path, from_ms, visit),
            SourceKind::Text => text::read(&self.path, visit),
            SourceKind::VictoriaNative => victoria::read_native(&self.path, position, visit),
            SourceKind::VictoriaJson => victoria::read_json(&self.path, position, visit),
        }
    }

    /// Returns the position at the end of the source; `None` if it is known only after reading.
    ///
    /// # Errors
    /// A block that cannot be read.
    pub fn end(&self) -> Result<Option<u64>> {
        Ok(match self.kind {
            SourceKind::Block => Some(Block::open(&self.path)?.end()),
            SourceKind::VictoriaNative | SourceKind::VictoriaJson => Some(self.bytes),
            SourceKind::Log { .. } | SourceKind::Text => None,
        })
    }
}

/// The sources at `path`, in the order of their times: a file, a block, or a directory with blocks and a log.
///
/// # Errors
/// A path that does not exist, holds no metrics, or holds those of several tenants.
pub fn find(path: &Path) -> Result<Vec<Source>> {
    let metadata = std::fs::metadata(path).map_err(|error| unreadable(path, error))?;
    if !metadata.is_dir() {
        return Ok(vec![Source { path: path.to_owned(), kind: kind_of_file(path)?, bytes: metadata.len() }]);
    }
    let mut blocks = Vec::new();
    let mut logs = Vec::new();
    search(path, 0, &mut blocks, &mut logs)?;
    check_single_tenant(path, &blocks)?;
    blocks
        .sort_unstable_by_key(|(meta, source): &(BlockMeta, Source)| (meta.min_time_ms, source.path.clone()));
    let mut sources: Vec<_> = blocks.into_iter().map(|(_, source)| source).collect();
    sources.append(&mut logs);
    if sources.is_empty() {
        Err(Error::invalid(format!(
            "{} has neither blocks nor a log of Prometheus; name its data directory, such as /var/lib/prometheus",
            path.display()
        )))
    } else {
        Ok(sources)
    }
}

/// Returns the sources that a Prometheus with the data `directory` reads, newest first. Each comes with the
/// time range that it may cover, in Unix milliseconds.
///
/// # Errors
/// A directory that cannot be listed. A damaged block covers all times, and reading it reports the damage.
pub fn find_own(directory: &Path) -> Result<Vec<(Source, Range<i64>)>> {
    let is_finished_block = |path: &PathBuf| !file_name(path).contains(".tmp") && is_block(path);
    let paths = entries(directory)?.into_iter().filter(is_finished_block);
    let mut blocks = Vec::from_iter(paths.map(|path| (BlockMeta::read(&path).ok(), path)));
    blocks.sort_by_key(|(meta, _)| std::cmp::Reverse(meta.as_ref().map(|meta| meta.max_time_ms)));
    let mut logs = Vec::new();
    add_logs(directory, blocks.iter().filter_map(|(meta, _)| meta.as_ref()), &mut logs)?;
    let logs = logs.into_iter().map(|log| match log.kind {
        SourceKind::Log { from_ms } => (log, from_ms..i64::MAX),
        _ => (log, i64::MIN..i64::MAX),
    });
    let blocks = blocks.iter().map(|(meta, path)| {
        let range_ms = meta.as_ref().map_or(i64::MIN..i64::MAX, |meta| meta.min_time_ms..meta.max_time_ms);
        (source(path, SourceKind::Block), range_ms)
    });
    Ok(logs.chain(blocks).collect())
}

/// Rejects blocks from several tenants. Otherwise one tenant could read another's series, and identical series would overwrite each other.
fn check_single_tenant(path: &Path, blocks: &[(BlockMeta, Source)]) -> Result<()> {
    let mut tenants = BTreeSet::new();
    let mut named_directories = BTreeSet::new();
    for (meta, block) in blocks {
        if let Some(tenant) = meta.tenant() {
            tenants.insert(tenant.to_owned());
            named_directories.insert(block.path.parent());
        }
    }
    // Newer blocks of Mimir do not name their tenant, so the directory does.
    for (meta, block) in blocks {
        if meta.is_from_tenant_directory() && !named_directories.contains(&block.path.parent()) {
            tenants.extend(block.path.parent().map(file_name));
        }
    }
    if tenants.len() <= 1 {
        return Ok(());
    }
    let more = if tenants.len() > NAMES_MAX { ", …" } else { "" };
    let names = tenants.into_iter().take(NAMES_MAX).collect::<Vec<String>>().join(", ");
    Err(Error::invalid(format!(
        "{} has metrics of several tenants ({names}{more}), which would be merged; import each tenant's blocks separately, with \
         the tenant in --org-id. To merge them, name each tenant's directory or blocks as a path",
        path.display()
    )))
}

/// Whether `directory` is a block. An incomplete block counts too, so that reading it reports the missing file.
fn is_block(directory: &Path) -> bool {
    let has = |name: &str| directory.join(name).exists();
    let name = file_name(directory);
    let is_ulid = name.len() == ULID_CHARS
        && name.bytes().all(|byte| byte.is_ascii_digit() || byte.is_ascii_uppercase());
    (has("meta.json") && has("index")) || (is_ulid && (has("meta.json") || has("index") || has("chunks")))
}

/// Searches `directory` recursively for blocks and write-ahead logs.
fn search(
    directory: &Path,
    depth: usize,
    blocks: &mut Vec<(BlockMeta, Source)>,
    logs: &mut Vec<Source>,
) -> Result<()> {
    if is_block(directory) {
        // Thanos and Mimir have replaced or deleted a marked block. It is read only if the user names it.
        if depth > 0 && directory.join("deletion-mark.json").exists() {
            return Ok(());
        }
        let has_meta = directory.join("meta.json").exists();
        let meta = if has_meta { BlockMeta::read(directory)? } else { BlockMeta::default() };
        // Thanos' downsampled blocks only repeat the data in the raw blocks.
        if !meta.is_downsampled() {
            blocks.push((meta, source(directory, SourceKind::Block)));
        }
        return Ok(());
    }
    if depth >= DEPTH_MAX {
        return Ok(());
    }
    let known = blocks.len();
    let directories: Vec<_> = entries(directory)?.into_iter().filter(|path| path.is_dir()).collect();
    let has_wal = directory.join(log::MAIN).is_dir();
    // `chunks_head` repeats the log, and temporary directories are unfinished.
    let is_searched = |path: &&PathBuf| {
        let name = file_name(path);
        let is_skipped = [log::MAIN, log::LATE, "chunks_head"].contains(&name.as_str())
            || name.contains(".tmp")
            || (has_wal && SKIPPED_BESIDE_WAL.contains(&name.as_str()));
        !is_skipped
    };
    for path in directories.iter().filter(is_searched) {
        search(path, depth + 1, blocks, logs)?;
    }
    // Blocks in subdirectories do not belong to this WAL.
    let own = blocks[known..].iter().filter(|(_, block)| block.path.parent() == Some(directory));
    add_logs(directory, own.map(|(meta, _)| meta), logs)
}

/// Adds the write-ahead logs in `directory`. The main log is read only from the end of the newest complete
/// block among `blocks`.
fn add_logs<'a>(
    directory: &Path,
    blocks: impl Iterator<Item = &'a BlockMeta>,
    logs: &mut Vec<Source>,
) -> Result<()> {
    let complete = blocks.filter(|meta| !meta.is_partial());
    let from_ms = complete.map(|meta| meta.max_time_ms).max().unwrap_or(i64::MIN);
    for (name, from_ms) in [(log::MAIN, from_ms), (log::LATE, i64::MIN)] {
        let path = directory.join(name);
        if path.is_dir() && log::segments(&path)?.iter().any(|file| file.is_file()) {
            logs.push(source(&path, SourceKind::Log { from_ms }));
        }
    }
    Ok(())
}

fn source(path: &Path, kind: SourceKind) -> Source {
    Source { path: path.to_owned(), kind, bytes: bytes_below(path) }
}

/// Size of all files below `path`.
fn bytes_below(path: &Path) -> u64 {
    match std::fs::metadata(path) {
        Ok(metadata) if metadata.is_dir() => {
            entries(path).unwrap_or_default().iter().map(|entry| bytes_below(entry)).sum()
        }
        Ok(metadata) => metadata.len(),
        Err(_) => 0,
    }
}

/// Kind of a file by its first bytes.
fn kind_of_file(path: &Path) -> Result<SourceKind> {
    let mut start = [0; 64];
    let length = File::open(path).and_then(|mut file| file.read(&mut start));
    let start = &start[..length.map_err(|error| unreadable(path, error))?];
    Ok(match start {
        // A native export begins with a big-endian 64-bit timestamp.
        [0, 0, ..] => SourceKind::VictoriaNative,
        _ if start.starts_with(b"{\"metric\"") => SourceKind::VictoriaJson,
        _ => SourceKind::Text,
    })
}

#[cfg(test)]
mod tests;
