//! Blocks of Prometheus' storage, which Mimir and Thanos have, too: `meta.json`, `index`, `chunks/` and `tombstones` in a directory.

mod chunk_files;
mod index;

use crate::metric_files::bytes::Reader;
use crate::metric_files::file::unreadable;
use crate::metric_files::series::{SeriesPart, Visit};
use base::{Error, Result};
use chunk_files::ChunkFiles;
use hashbrown::HashMap;
use index::{Index, IndexedSeries};
use model::LabelsBuilder;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use wire::prometheus::chunk::{ChunkSamples, checksum, decode};

/// First bytes of a file with tombstones.
const TOMBSTONES_BEGIN: u32 = 0x0130_ba30;

/// Content of `meta.json`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BlockMeta {
    /// Name of the block.
    #[serde(default)]
    pub ulid: String,
    /// First time, Unix milliseconds.
    #[serde(rename = "minTime")]
    pub min_time_ms: i64,
    /// End of the time range, Unix milliseconds.
    #[serde(rename = "maxTime")]
    pub max_time_ms: i64,
    #[serde(default)]
    compaction: Compaction,
    #[serde(default)]
    thanos: ThanosMeta,
}

#[derive(Clone, Debug, Default, Deserialize)]
struct Compaction {
    /// Hints that mark a block with only some of the samples in its time range, such as `from-out-of-order`.
    #[serde(default)]
    hints: Vec<String>,
}

#[derive(Clone, Debug, Default, Deserialize)]
struct ThanosMeta {
    /// Labels of the Prometheus that has written the block.
    #[serde(default)]
    labels: BTreeMap<String, String>,
    /// Component of Thanos or Mimir that has uploaded the block.
    #[serde(default)]
    source: String,
    #[serde(default)]
    downsample: Downsample,
}

#[derive(Clone, Copy, Debug, Default, Deserialize)]
struct Downsample {
    /// Milliseconds between two samples; 0 for raw samples.
    #[serde(default)]
    resolution: i64,
}

impl BlockMeta {
    /// Reads the file in `directory`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] if it cannot be read, [`base::ErrorKind::Corrupt`] for another content.
    pub fn read(directory: &Path) -> Result<Self> {
        let path = directory.join("meta.json");
        let text = std::fs::read(&path).map_err(|error| unreadable(&path, error))?;
        serde_json::from_slice(&text)
            .map_err(|error| Error::corrupt(format!("{} is damaged", path.display())).with_source(error))
    }

    /// Whether the block has only some samples of its time range, such as the late ones. The others may still be in the WAL.
    pub fn is_partial(&self) -> bool {
        !self.compaction.hints.is_empty()
    }

    /// The tenant that Cortex and older versions of Mimir record in a block.
    pub fn tenant(&self) -> Option<&str> {
        self.thanos.labels.get("__org_id__").map(String::as_str)
    }

    /// Whether the block comes from a bucket of Mimir or Cortex, whose directories are tenants. Such a block
    /// was uploaded, but has only internal labels, whereas Thanos requires external labels.
    pub fn is_from_tenant_directory(&self) -> bool {
        !self.thanos.source.is_empty() && self.thanos.labels.keys().all(|name| name.starts_with("__"))
    }

    /// Whether Thanos has downsampled the block, so that it holds aggregates instead of raw samples.
    pub fn is_downsampled(&self) -> bool {
        self.thanos.downsample.resolution > 0
    }
}

pub struct Block {
    directory: PathBuf,
    meta: BlockMeta,
    index: Index,
    chunks: ChunkFiles,
    /// Deleted time ranges in Unix milliseconds, with both ends included, by series id.
    tombstones: HashMap<u64, Vec<(i64, i64)>>,
}

impl Block {
    /// Opens the block in `directory`.
    ///
    /// # Errors
    /// A file that is missing or damaged, or of an unknown version.
    pub fn open(directory: &Path) -> Result<Self> {
        Ok(Self {
            directory: directory.to_owned(),
            meta: BlockMeta::read(directory)?,
            index: Index::open(&directory.join("index"))?,
            chunks: ChunkFiles::open(&directory.join("chunks"))?,
            tombstones: tombstones(&directory.join("tombstones"))?,
        })
    }

    /// Passes on all series from `position` on, which is 0 for all.
    ///
    /// # Errors
    /// Damaged files, and the errors of `visit`.
    pub fn read(&mut self, position: u64, visit: &mut Visit<'_>) -> Result<()> {
        let Self { directory, meta, index, chunks, tombstones } = self;
        let damaged = |error: Error| match error.kind() {
            base::ErrorKind::Corrupt => {
                Error::corrupt(format!("the block {} is damaged", directory.display())).with_source(error)
            }
            _ => error,
        };
        let mut cursor = index.series_from(position)?;
        while let Some(IndexedSeries { id, mut labels, chunks: references, next }) =
            cursor.advance().map_err(damaged)?
        {
            add_labels(&mut labels, &meta.thanos.labels);
            let mut part = SeriesPart { labels: labels.build(), ..SeriesPart::default() };
            for reference in references {
                let (encoding, data) = chunks.read(reference).map_err(damaged)?;
                match decode(encoding, data).map_err(|error| damaged(Error::corrupt(error.to_string())))? {
                    ChunkSamples::Floats(floats) => part.floats.extend(floats),
                    ChunkSamples::Histograms(histograms) => part.histograms.extend(histograms),
                }
            }
            let deleted = tombstones.get(&id).map(Vec::as_slice).unwrap_or_default();
            let is_kept = |ts_ms: i64| !deleted.iter().any(|(from, to)| (*from..=*to).contains(&ts_ms));
            part.floats.retain(|(ts_ms, _)| is_kept(*ts_ms));
            part.histograms.retain(|(ts_ms, _)| is_kept(*ts_ms));
            // Even an empty part reports the read position.
            visit(part, next)?;
        }
        Ok(())
    }

    /// Position after the last series.
    pub fn end(&self) -> u64 {
        self.index.end()
    }
}

/// Adds the external labels that the series does not have yet. Labels that begin with `__` are Mimir's internal metadata and are skipped.
fn add_labels(labels: &mut LabelsBuilder, external: &BTreeMap<String, String>) {
    for (name, value) in external {
        if !name.starts_with("__") && labels.get(name).is_none() {
            labels.set(name, value);
        }
    }
}

fn tombstones(path: &Path) -> Result<HashMap<u64, Vec<(i64, i64)>>> {
    let mut found = HashMap::<u64, Vec<(i64, i64)>>::new();
    // Blocks in a bucket have no such file.
    let Ok(bytes) = std::fs::read(path) else { return Ok(found) };
    let damaged = || Error::corrupt(format!("{} is damaged", path.display()));
    let (bytes, sum) = bytes.split_last_chunk::<4>().ok_or_else(damaged)?;
    let mut reader = Reader::new(bytes);
    if reader.u32()? != TOMBSTONES_BEGIN
        || reader.byte()? != 1
        || checksum(reader.rest) != u32::from_be_bytes(*sum)
    {
        return Err(damaged());
    }
    while !reader.rest.is_empty() {
        let series = reader.varint()?;
        found.entry(series).or_default().push((reader.signed_varint()?, reader.signed_varint()?));
    }
    Ok(found)
}
