//! Reads stored metrics and packs their samples into remote write requests.
//!
//! Each `Batch` has a request and the `Position` from which its source can be resumed once the server has
//! stored that request.

use crate::Retention;
use crate::metric_files::{SeriesPart, Source};
use base::unit::MS_NS;
use base::{Error, Result};
use model::{Labels, LabelsBuilder, LabelsRef};
use tokio::sync::mpsc::Sender;
use wire::series::Series;

/// The size of each push request before compression. Larger requests cost the server less per sample.
const REQUEST_BYTES: usize = 1 << 20;

/// Maximum number of samples of a series in a request.
const SERIES_SAMPLES_MAX: usize = 20_000;

/// Maximum number of errors that are kept.
const ERRORS_MAX: usize = 20;

/// The position in a source up to which the server has received the samples.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Position {
    /// See [`Source::read`].
    pub offset: u64,
    /// Whether the time range or the retention has excluded samples before `offset`.
    pub is_filtered: bool,
}

/// The samples that retention and pins keep. The default keeps all.
#[derive(Default)]
pub struct KeptSamples {
    pub retention: Retention,
    pub pinned_ranges_ms: Vec<(i64, i64)>,
    /// The settings as text. While they stay the same, a sample that has expired remains expired.
    pub settings: String,
}

impl KeptSamples {
    /// Returns a test of whether the server keeps the sample of a series at a time in Unix milliseconds. A pin counts for all series.
    pub fn of_series<'a>(&'a self, labels: LabelsRef<'_>) -> impl Fn(i64) -> bool + use<'a> {
        let oldest_ns = self.retention.oldest_ns_of(labels);
        move |ts_ms: i64| {
            ts_ms.saturating_mul(MS_NS) >= oldest_ns
                || self
                    .pinned_ranges_ms
                    .iter()
                    .any(|&(first_ms, last_ms)| (first_ms..=last_ms).contains(&ts_ms))
        }
    }
}

/// Samples of one or several series.
pub struct Batch {
    /// The compressed request; empty if the batch only advances the position.
    pub body: Vec<u8>,
    /// Number of samples in the request.
    pub samples: u64,
    /// The index of the source.
    pub source: usize,
    /// The position in the source after these samples.
    pub position: Position,
    /// The number of bytes read, for the progress display.
    pub bytes: u64,
}

/// The options that select and label the imported samples.
pub struct ReadOptions {
    /// Labels that all series get.
    pub labels: Labels,
    /// First time, Unix milliseconds.
    pub from_ms: i64,
    /// Last time, Unix milliseconds.
    pub to_ms: i64,
    /// Samples that the server would not delete at once.
    pub kept: KeptSamples,
}

/// Result of reading.
#[derive(Debug, Default)]
pub struct ReadSummary {
    /// Time of the first and last sample, Unix milliseconds.
    pub range_ms: Option<(i64, i64)>,
    /// Number of samples outside of the time range.
    pub samples_outside: u64,
    /// Number of samples in the time range that the server would delete at once.
    pub samples_too_old: u64,
    /// Number of sources that an earlier run has imported.
    pub known_sources: u64,
    /// Errors of damaged sources.
    pub errors: Vec<String>,
}

impl ReadSummary {
    fn excluded_samples(&self) -> u64 {
        self.samples_outside + self.samples_too_old
    }
}

/// Reads each source from its position in `starts` on. Damaged sources are noted, and the others still read.
pub fn read_all(
    sources: &[Source],
    starts: &[Position],
    options: &ReadOptions,
    sender: &Sender<Batch>,
) -> ReadSummary {
    let mut summary = ReadSummary::default();
    let mut done_bytes = 0;
    for (number, (source, start)) in sources.iter().zip(starts).enumerate() {
        let result = read_source(source, number, *start, done_bytes, options, sender, &mut summary);
        done_bytes += source.bytes;
        match result {
            Ok(()) => {}
            // The import has ended.
            Err(_) if sender.is_closed() => return summary,
            Err(error) if summary.errors.len() < ERRORS_MAX => {
                let path = source.path.display().to_string();
                let error = error.to_string();
                summary.errors.push(if error.contains(&path) { error } else { format!("{path}: {error}") });
            }
            Err(_) => {}
        }
    }
    summary
}

/// Reads the source with the index `number` from `start` on, and sends its batches. `done_bytes` is the size
/// of the earlier sources, for the progress display.
///
/// A source without a known end cannot be resumed in the middle: the offset 0 means unfinished, and any other
/// offset means finished.
fn read_source(
    source: &Source,
    number: usize,
    start: Position,
    done_bytes: u64,
    options: &ReadOptions,
    sender: &Sender<Batch>,
    summary: &mut ReadSummary,
) -> Result<()> {
    let end = source.end()?;
    if end.is_some_and(|end| start.offset >= end) || (end.is_none() && start.offset > 0) {
        summary.known_sources += 1;
        return Ok(());
    }
    let bytes_at = |position: u64| match end {
        Some(end) => done_bytes + (source.bytes as f64 * (position as f64 / end.max(1) as f64)) as u64,
        None => done_bytes,
    };
    let mut request = Request::default();
    let mut position = start;
    let excluded_before = summary.excluded_samples();
    let result = source.read(start.offset, &mut |part, next| {
        let parts = prepare(part, options, summary);
        position.is_filtered |= summary.excluded_samples() > excluded_before;
        for part in parts {
            request.add(&part);
            if request.message.len() >= REQUEST_BYTES {
                // The position advances only once the whole series is stored.
                request.send(sender, number, position, bytes_at(position.offset))?;
            }
        }
        position.offset = position.offset.max(next);
        Ok(())
    });
    if result.is_ok() {
        // Deleted series may follow the last series that has samples.
        position.offset = end.unwrap_or(position.offset.max(1));
    }
    // Samples that were read before an error are still sent.
    request.send(sender, number, position, done_bytes + source.bytes)?;
    result
}

/// Adds the labels, removes samples that are expired or outside of the time range, and splits long series.
fn prepare(mut part: SeriesPart, options: &ReadOptions, summary: &mut ReadSummary) -> Vec<SeriesPart> {
    if !options.labels.is_empty() {
        let mut labels = LabelsBuilder::from(part.labels.as_ref());
        for (name, value) in options.labels.iter() {
            labels.set(name, value);
        }
        part.labels = labels.build();
    }
    let count = part.len();
    part.retain_range(options.from_ms, options.to_ms);
    let count_in_range = part.len();
    let is_kept = options.kept.of_series(part.labels.as_ref());
    part.floats.retain(|(ts_ms, _)| is_kept(*ts_ms));
    part.histograms.retain(|(ts_ms, _)| is_kept(*ts_ms));
    summary.samples_outside += (count - count_in_range) as u64;
    summary.samples_too_old += (count_in_range - part.len()) as u64;
    let times =
        part.floats.iter().map(|(ts_ms, _)| *ts_ms).chain(part.histograms.iter().map(|(ts_ms, _)| *ts_ms));
    for ts_ms in times {
        let (first, last) = summary.range_ms.unwrap_or((ts_ms, ts_ms));
        summary.range_ms = Some((first.min(ts_ms), last.max(ts_ms)));
    }
    let mut parts = Vec::new();
    for floats in part.floats.chunks(SERIES_SAMPLES_MAX) {
        parts.push(SeriesPart {
            labels: part.labels.clone(),
            floats: floats.to_vec(),
            histograms: Vec::new(),
        });
    }
    for histograms in part.histograms.chunks(SERIES_SAMPLES_MAX / 20) {
        let histograms = histograms.to_vec();
        parts.push(SeriesPart { labels: part.labels.clone(), floats: Vec::new(), histograms });
    }
    parts
}

/// A request that is being built. Remote write messages can be concatenated.
#[derive(Default)]
struct Request {
    message: Vec<u8>,
    samples: u64,
}

impl Request {
    fn add(&mut self, part: &SeriesPart) {
        self.samples += part.len() as u64;
        let labels = part.labels.iter().map(|(name, value)| (name.as_bytes(), value.as_bytes())).collect();
        let series = Series {
            labels,
            floats: part.floats.clone(),
            histograms: part.histograms.clone(),
            ..Series::default()
        };
        self.message.extend(wire::prometheus::encode::write_request(&[series], &[]));
    }

    fn send(&mut self, sender: &Sender<Batch>, source: usize, position: Position, bytes: u64) -> Result<()> {
        let Self { message, samples } = std::mem::take(self);
        let body = if message.is_empty() {
            Vec::new()
        } else {
            snap::raw::Encoder::new()
                .compress_vec(&message)
                .map_err(|error| Error::bug("cannot compress a request").with_source(error))?
        };
        let batch = Batch { body, samples, source, position, bytes };
        sender.blocking_send(batch).map_err(|_| Error::invalid("the import has ended"))
    }
}

#[cfg(test)]
mod tests;
