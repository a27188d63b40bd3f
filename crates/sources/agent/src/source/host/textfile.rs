//! Metrics that other programs have written to files, in Prometheus' text format.

use super::{Host, Samples};
use crate::source::samples;
use base::{Error, Result};
use std::path::Path;
use std::time::UNIX_EPOCH;
use wire::WireError;
use wire::exposition::labels::series_labels;
use wire::exposition::{
    Description, ExpositionFormat, ExpositionVisitor, HistogramForm, Sample, SampleValue,
};

/// Maximum size of a file. A larger file is reported as an error.
const FILE_BYTES_MAX: u64 = 16 << 20;

/// Adds the metrics of all `*.prom` files in the configured folder. A damaged file adds no samples, and sets
/// `node_textfile_scrape_error`.
pub fn add_all(samples: &mut Samples, host: &Host) {
    let folder = &host.textfile_directory;
    let entries = std::fs::read_dir(folder);
    let mut has_error = entries.is_err() && !folder.is_empty();
    let mut files: Vec<_> = entries.into_iter().flatten().flatten().map(|entry| entry.path()).collect();
    files.retain(|file| file.extension().is_some_and(|extension| extension == "prom"));
    files.sort_unstable();
    for file in files {
        let name = file.to_string_lossy();
        match read(&file) {
            Ok((found, modified)) => {
                samples.0.extend(found.0);
                samples.add("node_textfile_mtime_seconds", &[("file", &name)], modified);
            }
            Err(error) => {
                tracing::warn!(file = %name, %error, "the metrics of a file are left out");
                has_error = true;
            }
        }
    }
    samples.add("node_textfile_scrape_error", &[], f64::from(u8::from(has_error)));
}

/// The metrics of a file, and the Unix time of its last change.
fn read(file: &Path) -> Result<(Samples, f64)> {
    let metadata = std::fs::metadata(file).map_err(|error| Error::invalid(error.to_string()))?;
    if metadata.len() > FILE_BYTES_MAX {
        return Err(Error::invalid(format!(
            "it has {} bytes, and may have {FILE_BYTES_MAX}",
            metadata.len()
        )));
    }
    let text = std::fs::read(file).map_err(|error| Error::invalid(error.to_string()))?;
    let mut samples = Samples::default();
    let decoded = ExpositionFormat::Text.decode(&text, HistogramForm::Classic, &mut samples);
    decoded.map_err(|error| Error::invalid(error.to_string()))?;
    let modified = metadata.modified().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    Ok((samples, modified.unwrap_or_default().as_secs_f64()))
}

impl ExpositionVisitor for Samples {
    fn visit_sample(&mut self, sample: Sample<'_>) -> Result<(), WireError> {
        let SampleValue::Float(value) = sample.value else { return Ok(()) };
        let labels = series_labels(sample.series, sample.kind)?;
        let pairs: Vec<(String, String)> =
            labels.into_iter().map(|(name, value)| (name.into(), value.into())).collect();
        let (names, labels): (Vec<_>, Vec<_>) = pairs.into_iter().partition(|(name, _)| name == "__name__");
        let name = names.into_iter().next().map(|(_, name)| name).unwrap_or_default();
        self.0.push(samples::Sample { name, labels, value });
        Ok(())
    }

    fn visit_description(&mut self, _: &str, _: Description<'_>) {}
}
