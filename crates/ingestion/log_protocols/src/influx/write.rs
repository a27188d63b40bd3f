//! A write request, divided into samples and log lines.

use crate::influx::point::{self, Point};
use crate::influx::{Precision, log_line};
use base::unit::MS_NS;
use model::{LabelsBuilder, LabelsRef};
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use wire::WireError;
use wire::push::{Push, PushBuilder};
use wire::series::{METRIC_NAME, Series, SeriesVisitor};

/// The tag in which Fluent Bit numbers its records. As a label, it would create one series per record.
const SEQUENCE_TAG: &str = "_seq";
/// Memory of an interned text or a log line, apart from the text.
const ENTRY_BYTES: usize = 96;
/// Bytes of points whose log lines are built at once.
const PART_BYTES: usize = 64 << 10;
/// An error quotes at most this many bytes from an invalid line.
const QUOTED_BYTES_MAX: usize = 200;

/// Parameters and limits of a request.
#[derive(Clone, Debug, Default)]
pub struct Options {
    pub precision: Precision,
    /// Value of the label `db` for points without that tag. Empty: none.
    pub database: String,
    /// Tags that become labels of log streams. Empty: a few usual ones.
    pub stream_tags: BTreeSet<String>,
    /// Time of points without a timestamp, in Unix nanoseconds.
    pub received_ns: i64,
    /// Maximum number of pairs of structured metadata in a log line.
    pub metadata_count_max: usize,
    /// Maximum number of bytes of structured metadata in a log line.
    pub metadata_bytes_max: usize,
    /// Maximum memory of the decoded request.
    pub bytes_max: usize,
}

#[derive(Debug, Default)]
struct Interner {
    ids: HashMap<Arc<[u8]>, u32>,
    texts: Vec<Arc<[u8]>>,
    bytes: usize,
}

impl Interner {
    fn id(&mut self, text: &[u8]) -> u32 {
        if let Some(id) = self.ids.get(text) {
            return *id;
        }
        let id = self.texts.len() as u32;
        let text = Arc::<[u8]>::from(text);
        self.bytes += text.len() + ENTRY_BYTES;
        self.ids.insert(text.clone(), id);
        self.texts.push(text);
        id
    }
}

#[derive(Clone, Copy, Debug)]
struct Sample {
    /// Ids of the encoded tags and of the metric name.
    series: [u32; 2],
    ts_ns: i64,
    value: f64,
    /// Offset of the point in the message.
    offset: usize,
}

impl Sample {
    fn ts_ms(&self) -> i64 {
        self.ts_ns.div_euclid(MS_NS)
    }
}

/// A decoded request.
#[derive(Debug, Default)]
pub struct Write {
    options: Options,
    interner: Interner,
    /// Samples by series and time, at most one for each millisecond.
    samples: Vec<Sample>,
    /// Ascending offsets of the points that become log lines.
    logged: Vec<usize>,
    invalid_lines: u64,
    first_problem: Option<String>,
}

impl Write {
    /// Decodes `message`. Invalid lines are left out, and [`Write::problem`] reports them.
    ///
    /// # Errors
    /// The points need more memory than the options allow.
    pub fn decode(message: &[u8], options: Options) -> Result<Self, WireError> {
        let mut write = Self { options, ..Self::default() };
        let mut labels = LabelsBuilder::default();
        let mut buffer = Vec::new();
        for (offset, line) in point::lines(message) {
            match Point::parse(line, &write.options) {
                Ok(point) => write.add(&point, offset, &mut labels, &mut buffer)?,
                Err(problem) => {
                    write.invalid_lines += 1;
                    write.first_problem.get_or_insert_with(|| {
                        let number = message[..offset].split(|byte| *byte == b'\n').count();
                        let line = String::from_utf8_lossy(&line[..line.len().min(QUOTED_BYTES_MAX)]);
                        format!("unable to parse '{line}' in line {number}: {problem}")
                    });
                }
            }
        }
        write.keep_last_of_each_millisecond();
        write.check_size()?;
        Ok(write)
    }

    fn add(
        &mut self,
        point: &Point<'_>,
        offset: usize,
        labels: &mut LabelsBuilder,
        buffer: &mut Vec<u8>,
    ) -> Result<(), WireError> {
        let mut tags = None;
        for (key, value) in point.fields.iter().filter_map(|(key, value)| Some((key, value.number()?))) {
            let tags = *tags.get_or_insert_with(|| self.intern_tags(point, labels, buffer));
            buffer.clear();
            [&*point.measurement, "_", key].iter().for_each(|part| buffer.extend_from_slice(part.as_bytes()));
            self.samples.push(Sample {
                series: [tags, self.interner.id(buffer)],
                ts_ns: point.ts_ns,
                value,
                offset,
            });
            self.check_size()?;
        }
        if point.fields.iter().any(|(_, value)| value.number().is_none()) {
            self.logged.push(offset);
        }
        self.check_size()
    }

    fn intern_tags(&mut self, point: &Point<'_>, labels: &mut LabelsBuilder, buffer: &mut Vec<u8>) -> u32 {
        labels.clear();
        if !self.options.database.is_empty() {
            labels.set("db", &self.options.database);
        }
        for (key, value) in point.tags.iter().filter(|(key, _)| key != SEQUENCE_TAG) {
            labels.set(key, value);
        }
        buffer.clear();
        labels.write(buffer);
        self.interner.id(buffer)
    }

    /// Sorts the samples, and keeps only the last one of each series in each millisecond. The point of a
    /// replaced sample becomes a log line.
    fn keep_last_of_each_millisecond(&mut self) {
        self.samples.sort_by_key(|sample| (sample.series, sample.ts_ns));
        self.samples.dedup_by(|later, kept| {
            let replaces = (later.series, later.ts_ms()) == (kept.series, kept.ts_ms());
            if replaces {
                self.logged.push(kept.offset);
                *kept = *later;
            }
            replaces
        });
        self.logged.sort_unstable();
        self.logged.dedup();
    }

    fn check_size(&self) -> Result<(), WireError> {
        let bytes_max = self.options.bytes_max;
        if self.bytes() > bytes_max {
            return Err(WireError::too_large(format!(
                "the points of the request need more than {bytes_max} bytes of memory; send smaller batches"
            )));
        }
        Ok(())
    }

    /// Returns the memory that the request needs beside its message.
    pub fn bytes(&self) -> usize {
        let line_bytes = self.logged.len() * (ENTRY_BYTES + self.options.database.len());
        self.interner.bytes + self.samples.capacity() * size_of::<Sample>() + line_bytes
    }

    pub fn sample_count(&self) -> usize {
        self.samples.len()
    }

    pub fn has_log_lines(&self) -> bool {
        !self.logged.is_empty()
    }

    /// Describes the invalid lines, if there are any.
    pub fn problem(&self) -> Option<String> {
        self.first_problem.as_ref().map(|first| format!("{first} (invalid lines: {})", self.invalid_lines))
    }

    /// Passes each series to `visitor`.
    ///
    /// # Errors
    /// The errors of `visitor`.
    pub fn visit_samples(&self, visitor: &mut dyn SeriesVisitor) -> Result<(), WireError> {
        let mut series = Series::default();
        for samples in self.samples.chunk_by(|a, b| a.series == b.series) {
            let [tags, name] = samples[0].series.map(|id| &*self.interner.texts[id as usize]);
            series.clear();
            series.labels.push((METRIC_NAME, name));
            series.labels.extend(LabelsRef::from_canonical(tags).pairs());
            series.floats.extend(samples.iter().map(|sample| (sample.ts_ms(), sample.value)));
            visitor.visit_series(&series)?;
        }
        Ok(())
    }

    /// Passes the log lines to `visit`, in several parts. `message` must be the one that was decoded.
    ///
    /// # Errors
    /// The errors of `visit`.
    pub fn visit_log_lines(
        &self,
        message: &[u8],
        visit: &mut dyn FnMut(&Push<'_>) -> Result<(), WireError>,
    ) -> Result<(), WireError> {
        let mut push = PushBuilder::default();
        let mut bytes = 0;
        for offset in &self.logged {
            let line = point::first_line(message.get(*offset..).unwrap_or_default()).trim_ascii_end();
            let point = Point::parse(line, &self.options).map_err(WireError::invalid)?;
            log_line::add(&point, &self.options, &mut push);
            bytes += line.len() + ENTRY_BYTES;
            if bytes >= PART_BYTES {
                visit(&std::mem::take(&mut push).build())?;
                bytes = 0;
            }
        }
        visit(&push.build())
    }
}
