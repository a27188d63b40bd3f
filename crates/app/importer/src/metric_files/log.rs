//! Reads Prometheus' write-ahead log (WAL), which has the samples of the newest hours that are not in blocks
//! yet. The WAL consists of numbered segments and a checkpoint, which holds the records that are still needed
//! from removed segments.
//!
//! `read` makes two passes: the first collects the labels and tombstones of the series, and the second
//! decodes the samples.

mod record;
mod segment;

use crate::metric_files::series::{SeriesBuffer, Visit};
use base::Result;
use hashbrown::HashMap;
use model::Labels;
use record::Record;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

/// The prefix of checkpoint names. It is followed by the number of the last segment that the checkpoint replaces.
const CHECKPOINT: &str = "checkpoint.";

/// The directory of the log with out-of-order samples. Their series are defined only in the main WAL.
pub const LATE: &str = "wbl";
/// The directory of the main WAL.
pub const MAIN: &str = "wal";

/// The series of a log and their deletions. It is read first, because a tombstone follows the samples that it deletes.
#[derive(Default)]
struct SeriesIndex {
    labels: HashMap<u64, Labels>,
    /// Deleted ranges in Unix milliseconds. The key is the label set, because a series can have several ids.
    deleted: HashMap<Labels, Vec<RangeInclusive<i64>>>,
}

impl SeriesIndex {
    fn read(directory: &Path) -> Result<Self> {
        let mut index = Self::default();
        for path in segments(directory)? {
            segment::read(&path, &mut |bytes| {
                match record::decode_without_samples(bytes)? {
                    Record::Series(found) => index.labels.extend(found),
                    Record::Tombstones(found) => {
                        for (id, range_ms) in found {
                            if let Some(labels) = index.labels.get(&id) {
                                index.deleted.entry(labels.clone()).or_default().push(range_ms);
                            }
                        }
                    }
                    _ => {}
                }
                Ok(())
            })?;
        }
        Ok(index)
    }

    fn labels_unless_deleted(&self, id: u64, ts_ms: i64) -> Option<&Labels> {
        let labels = self.labels.get(&id)?;
        let deleted = self.deleted.get(labels).map(Vec::as_slice).unwrap_or_default();
        (!deleted.iter().any(|range_ms| range_ms.contains(&ts_ms))).then_some(labels)
    }
}

/// Passes on the samples of the WAL in `directory` that are neither deleted nor older than `from_ms`. A WAL is always read as a
/// whole, so the position, which is the number of finished segments, is reported only after the last segment.
///
/// # Errors
/// Files that cannot be read, and the errors of `visit`. A damaged end is left out: the process may write it right now.
pub fn read(directory: &Path, from_ms: i64, visit: &mut Visit<'_>) -> Result<()> {
    let is_late = model::path_pattern::file_name(directory) == LATE;
    let main = if is_late { directory.with_file_name(MAIN) } else { directory.to_owned() };
    let mut index = SeriesIndex::read(&main)?;
    let mut buffer = SeriesBuffer::default();
    let segments = segments(directory)?;
    for path in &segments {
        segment::read(path, &mut |bytes| {
            match record::decode(bytes)? {
                // A running Prometheus may have added series since the index was read.
                Record::Series(found) => index.labels.extend(found),
                Record::Floats(samples) => {
                    for (id, ts_ms, value) in samples {
                        if let Some(labels) =
                            index.labels_unless_deleted(id, ts_ms).filter(|_| ts_ms >= from_ms)
                        {
                            buffer.add_float(labels, ts_ms, value);
                        }
                    }
                }
                Record::Histograms(samples) => {
                    for (id, ts_ms, histogram) in samples {
                        if let Some(labels) =
                            index.labels_unless_deleted(id, ts_ms).filter(|_| ts_ms >= from_ms)
                        {
                            buffer.add_histogram(labels, ts_ms, histogram);
                        }
                    }
                }
                Record::Tombstones(_) | Record::Other => {}
            }
            buffer.flush_if_full(0, visit)
        })?;
    }
    buffer.flush(segments.len() as u64, visit)
}

/// Reads the WAL in `directory`, and returns the newest float sample for each series that `is_wanted`
/// accepts, with its time in Unix milliseconds. It is much quicker than [`read`], and keeps only those series
/// in memory.
///
/// # Errors
/// Files that cannot be read.
pub fn last_floats(directory: &Path, is_wanted: &dyn Fn(&Labels) -> bool) -> Result<Vec<(Labels, i64, f64)>> {
    let mut series = HashMap::<u64, (Labels, Option<(i64, f64)>)>::new();
    for path in segments(directory)? {
        segment::read(&path, &mut |bytes| {
            match record::decode(bytes)? {
                Record::Series(found) => {
                    for (id, labels) in found.into_iter().filter(|(_, labels)| is_wanted(labels)) {
                        series.entry(id).or_insert((labels, None));
                    }
                }
                Record::Floats(samples) => {
                    for (id, ts_ms, value) in samples {
                        if let Some((_, last)) = series.get_mut(&id) {
                            *last = Some((ts_ms, value));
                        }
                    }
                }
                _ => {}
            }
            Ok(())
        })?;
    }
    let with_sample =
        |(labels, last): (Labels, Option<(i64, f64)>)| last.map(|(ts_ms, value)| (labels, ts_ms, value));
    Ok(series.into_values().filter_map(with_sample).collect())
}

/// Returns the WAL files in write order: the files of the newest checkpoint, then the later segments.
pub fn segments(directory: &Path) -> Result<Vec<PathBuf>> {
    let entries = model::path_pattern::entries(directory)?;
    let number_of = |path: &PathBuf, prefix: &str| {
        model::path_pattern::file_name(path).strip_prefix(prefix)?.parse::<u64>().ok()
    };
    let checkpoints = entries.iter().filter_map(|path| Some((number_of(path, CHECKPOINT)?, path)));
    let checkpoint = checkpoints.max_by_key(|(number, _)| *number);
    let mut files = match checkpoint {
        Some((_, path)) => model::path_pattern::entries(path)?,
        None => Vec::new(),
    };
    let is_behind = |number: u64| checkpoint.is_none_or(|(last, _)| number > last);
    let mut segments: Vec<_> = entries.iter().filter_map(|path| Some((number_of(path, "")?, path))).collect();
    segments.sort_unstable();
    files.extend(segments.into_iter().filter(|(number, _)| is_behind(*number)).map(|(_, path)| path.clone()));
    Ok(files)
}

#[cfg(test)]
mod tests;
