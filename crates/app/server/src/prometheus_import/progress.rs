//! The file in which a data directory records the import of Prometheus' history, as `docs/internals/format/last-run.md` describes it.

use base::Result;
use cluster::checked_json;
use importer::metric_files::{Source, SourceKind};
use model::path_pattern::file_name;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

const FILE: &str = "prometheus-import";
const MAGIC: &str = "trefoil-prometheus-import";

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// Time of this server's first start after Prometheus last wrote to its WAL.
    pub switch_ns: i64,
    /// The key of that WAL.
    wal: Option<String>,
    /// Whether everything that was found since then has been imported.
    pub is_complete: bool,
    /// Keys of the sources that are stored.
    pub done: BTreeSet<String>,
    /// Offsets up to which partly imported blocks are stored, by key.
    pub positions: BTreeMap<String, u64>,
}

/// Returns a key that identifies the samples of `source`. A block never changes, but a WAL does if Prometheus
/// runs again after a rollback, so its key includes its last segment and its size.
pub fn key(source: &Source) -> String {
    let name = file_name(&source.path);
    if source.kind == SourceKind::Block {
        return name;
    }
    let last =
        importer::metric_files::log::segments(&source.path).unwrap_or_default().pop().unwrap_or_default();
    format!("{name}/{} {}", file_name(&last), source.bytes)
}

impl Progress {
    /// Reads the file in `data`. Without a usable one, the import begins at `now_ns`.
    pub fn read(data: &Path, now_ns: i64) -> Self {
        let path = data.join(FILE);
        let decode = |bytes: Vec<u8>| {
            let failed =
                |error: &base::Error| tracing::warn!(%error, "Prometheus' history is imported again");
            checked_json::decode(MAGIC, &path.display().to_string(), &bytes).inspect_err(failed).ok()
        };
        std::fs::read(&path).ok().and_then(decode).unwrap_or(Self { switch_ns: now_ns, ..Self::default() })
    }

    pub fn write(&self, data: &Path) -> Result<()> {
        base::replace_file(&data.join(FILE), &checked_json::encode(MAGIC, self)?)
    }

    /// Sets the switch time to `now_ns` if the WAL among `sources` has changed, which means that Prometheus
    /// has run again.
    pub fn follow<'a>(&mut self, mut sources: impl Iterator<Item = &'a Source>, now_ns: i64) {
        let Some(wal) =
            sources.find(|source| source.path.ends_with(importer::metric_files::log::MAIN)).map(key)
        else {
            return;
        };
        if self.wal.replace(wal.clone()).is_some_and(|earlier| earlier != wal) {
            (self.switch_ns, self.is_complete) = (now_ns, false);
        }
    }

    pub fn finish(&mut self, key: &str) {
        self.positions.remove(key);
        self.done.insert(key.to_owned());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOLDEN: &str = include_str!("golden-1");

    #[test]
    fn the_golden_file_is_written_and_read_and_a_damaged_one_begins_anew() {
        let data = tempfile::tempdir().unwrap();
        let path = data.path().join(FILE);
        let data = data.path();
        let mut progress = Progress { wal: Some("wal/00000007 32768".to_owned()), ..Progress::read(data, 5) };
        progress.finish("wal/00000007 32768");
        progress.positions.insert("01MA9HADNZEQH1MSQ81SNX4611".to_owned(), 160);
        progress.write(data).unwrap();
        assert_eq!(std::fs::read_to_string(&path).unwrap(), GOLDEN);
        assert_eq!(Progress::read(data, 9), progress);
        for length in 0..GOLDEN.len() {
            std::fs::write(&path, &GOLDEN[..length]).unwrap();
            assert_eq!(Progress::read(data, 9), Progress { switch_ns: 9, ..Progress::default() });
        }
    }
}
