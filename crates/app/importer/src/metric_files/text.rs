//! Text files with samples and their times: OpenMetrics as `promtool` writes it, and Prometheus' text format.

use crate::metric_files::file::{LineReader, unreadable};
use crate::metric_files::series::{SeriesBuffer, Visit};
use base::{Error, Result};
use flate2::bufread::MultiGzDecoder;
use hashbrown::HashMap;
use model::Labels;
use std::fs::File;
use std::io::{BufRead, BufReader, Read, Seek as _, SeekFrom};
use std::path::Path;
use wire::WireError;
use wire::exposition::labels::series_labels;
use wire::exposition::text::{Decoder, Dialect};
use wire::exposition::{Description, ExpositionVisitor, Sample, SampleValue};

/// The gzip magic number. A file that begins with it is decompressed and read as OpenMetrics.
const GZIP_BEGIN: [u8; 2] = [0x1f, 0x8b];

/// Longest line.
const LINE_BYTES_MAX: u64 = 16 << 20;

/// Maximum number of series whose labels are cached.
const SERIES_MAX: usize = 1_000_000;

/// Passes on the samples of the file at `path`.
///
/// # Errors
/// A file that cannot be read, a line without a time or with another error, and the errors of `visit`.
pub fn read(path: &Path, visit: &mut Visit<'_>) -> Result<()> {
    let named = |error: WireError| Error::invalid(format!("{}: {error}", path.display()));
    let (reader, dialect) = open(path)?;
    let mut lines =
        LineReader { path, reader, bytes_max: LINE_BYTES_MAX, remedy: "write a sample on each line" };
    let mut decoder = Decoder::new(dialect);
    let mut collector = Collector::default();
    let mut line = Vec::new();
    let mut position = 0;
    loop {
        let length = lines.next(&mut line)?;
        if length == 0 {
            break;
        }
        position += length;
        if line.last() == Some(&b'\n') {
            line.pop();
        }
        let text = std::str::from_utf8(&line);
        let text = text.map_err(|_| Error::invalid(format!("{} is not UTF-8", path.display())))?;
        decoder.decode_line(text.trim_end_matches('\r'), &mut collector).map_err(named)?;
        collector.buffer.flush_if_full(0, visit)?;
    }
    collector.buffer.flush(position, visit)
}

/// Opens a text file, which may be compressed. A file that ends with `# EOF` is OpenMetrics, and a compressed file is assumed to be too.
fn open(path: &Path) -> Result<(Box<dyn BufRead>, Dialect)> {
    let mut file = File::open(path).map_err(|error| unreadable(path, error))?;
    let mut magic = [0; 2];
    let length = file.read(&mut magic).map_err(|error| unreadable(path, error))?;
    if length == 2 && magic == GZIP_BEGIN {
        file.seek(SeekFrom::Start(0)).map_err(|error| unreadable(path, error))?;
        let decoder = MultiGzDecoder::new(BufReader::new(file));
        return Ok((Box::new(BufReader::new(decoder)), Dialect::OpenMetrics));
    }
    let bytes = file.metadata().map_err(|error| unreadable(path, error))?.len();
    file.seek(SeekFrom::Start(bytes.saturating_sub(16))).map_err(|error| unreadable(path, error))?;
    let mut last = Vec::new();
    file.read_to_end(&mut last).map_err(|error| unreadable(path, error))?;
    file.seek(SeekFrom::Start(0)).map_err(|error| unreadable(path, error))?;
    let dialect =
        if last.trim_ascii_end().ends_with(b"# EOF") { Dialect::OpenMetrics } else { Dialect::Prometheus };
    Ok((Box::new(BufReader::with_capacity(1 << 20, file)), dialect))
}

/// Collects the samples of a text.
#[derive(Default)]
struct Collector {
    buffer: SeriesBuffer,
    /// Labels by the text of their series.
    labels: HashMap<String, Labels>,
}

impl ExpositionVisitor for Collector {
    fn visit_sample(&mut self, sample: Sample<'_>) -> Result<(), WireError> {
        let Some(ts_ms) = sample.ts_ms else {
            return Err(WireError::invalid(format!("the sample of {} has no time", sample.series)));
        };
        if !self.labels.contains_key(sample.series) {
            if self.labels.len() >= SERIES_MAX {
                self.labels.clear();
            }
            let pairs = series_labels(sample.series, sample.kind)?;
            let pairs = pairs.iter().filter(|(_, value)| !value.is_empty());
            let labels = Labels::from_pairs(pairs.map(|(name, value)| (name.as_ref(), value.as_ref())));
            self.labels.insert(sample.series.to_owned(), labels);
        }
        if let (Some(labels), SampleValue::Float(value)) = (self.labels.get(sample.series), sample.value) {
            self.buffer.add_float(labels, ts_ms, value);
        }
        Ok(())
    }

    fn visit_description(&mut self, _: &str, _: Description<'_>) {}
}

#[cfg(test)]
mod tests;
