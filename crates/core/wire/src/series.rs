//! Series of a request to write metrics, common to remote write and OTLP.
//!
//! A decoder passes each [`Series`] to a [`SeriesVisitor`] as soon as it is complete and then reuses its memory. So
//! decoding takes no more memory than the largest series.

use model::sample::Histogram;
use std::hash::Hasher as _;

/// Label that holds the name of the metric.
pub const METRIC_NAME: &[u8] = model::sample::METRIC_NAME.as_bytes();

/// Maximum age of a counter for which its start time is kept. Senders repeat the start time with every sample, but only the first
/// samples need it.
pub const START_AGE_MAX_MS: i64 = 5 * 60_000;

/// Name and value of a label. They may not be UTF-8; admission checks that.
pub type Label<'a> = (&'a [u8], &'a [u8]);

/// Shortens a label value that exceeds `bytes_max`. It then ends with `…` and a hash of the whole value, so that values stay distinct.
/// Returns `None` if the value fits, or if the limit is too small for that suffix.
pub fn shorten_value(value: &[u8], bytes_max: usize) -> Option<String> {
    if value.len() <= bytes_max {
        return None;
    }
    let mut hasher = fnv::FnvHasher::default();
    hasher.write(value);
    let mark = format!("…{:016x}", hasher.finish());
    let room = bytes_max.checked_sub(mark.len())?;
    let text = String::from_utf8_lossy(value);
    Some([&text[..text.floor_char_boundary(room)], &mark].concat())
}

/// A series with the samples that a request has for it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Series<'a> {
    /// Labels in the order of the request. Names may repeat; admission checks that.
    pub labels: Vec<Label<'a>>,
    /// Float samples: Unix milliseconds and value.
    pub floats: Vec<(i64, f64)>,
    /// Whether the samples have delta temporality: each counts only what happened since the previous one.
    pub is_delta: bool,
    /// Start times of the counter, at which its value was 0, in ascending Unix milliseconds.
    pub starts_ms: Vec<i64>,
    /// Native histograms: Unix milliseconds and histogram.
    pub histograms: Vec<(i64, Histogram)>,
    /// Exemplars.
    pub exemplars: Vec<Exemplar<'a>>,
}

/// A series with one float sample. Its labels are valid UTF-8 and sorted by name, and none is empty or repeated.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct SimpleSeries<'a> {
    /// Labels in the encoding of [`model::Labels`].
    pub labels: &'a [u8],
    /// Number of labels.
    pub label_count: usize,
    /// Bytes of the longest name.
    pub name_len_max: usize,
    /// Bytes of the longest value.
    pub value_len_max: usize,
    /// Whether one of the labels is [`METRIC_NAME`].
    pub has_metric_name: bool,
    /// Unix milliseconds of the sample.
    pub ts_ms: i64,
    /// Value of the sample.
    pub value: f64,
}

/// An exemplar: one observation, usually with the id of its trace.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Exemplar<'a> {
    /// Unix milliseconds.
    pub ts_ms: i64,
    /// The observed value.
    pub value: f64,
    /// Labels of the exemplar in the order of the request.
    pub labels: Vec<Label<'a>>,
}

/// Type, help and unit of a metric.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct MetricMetadata<'a> {
    /// Name of the metric. For histograms and summaries without suffixes such as `_bucket`.
    pub name: &'a [u8],
    /// Type of the metric.
    pub kind: MetricType,
    /// Description.
    pub help: &'a [u8],
    /// Unit.
    pub unit: &'a [u8],
}

/// Owned [`MetricMetadata`].
#[derive(Clone, Debug, Default, PartialEq)]
pub struct MetricDescription {
    /// Name of the metric. For histograms and summaries without suffixes such as `_bucket`.
    pub name: String,
    /// Type of the metric.
    pub kind: MetricType,
    /// Description.
    pub help: String,
    /// Unit.
    pub unit: String,
}

impl MetricDescription {
    /// The description as it is sent.
    pub fn as_metadata(&self) -> MetricMetadata<'_> {
        MetricMetadata {
            name: self.name.as_bytes(),
            kind: self.kind,
            help: self.help.as_bytes(),
            unit: self.unit.as_bytes(),
        }
    }
}

/// Type of a metric, numbered as in remote write.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[repr(u8)]
pub enum MetricType {
    /// The sender does not know the type.
    #[default]
    Unknown = 0,
    /// A count that only grows or restarts at zero.
    Counter = 1,
    /// A value that grows and shrinks.
    Gauge = 2,
    /// Cumulative counts in buckets.
    Histogram = 3,
    /// Current counts in buckets, which may shrink.
    GaugeHistogram = 4,
    /// Quantiles that the sender computed.
    Summary = 5,
    /// Constant 1 with informative labels.
    Info = 6,
    /// One series per state, 1 for the current states and 0 for the others.
    StateSet = 7,
}

impl MetricType {
    const ALL: [Self; 8] = [
        Self::Unknown,
        Self::Counter,
        Self::Gauge,
        Self::Histogram,
        Self::GaugeHistogram,
        Self::Summary,
        Self::Info,
        Self::StateSet,
    ];

    /// The type with this number. Numbers that later versions of the protocol add are [`MetricType::Unknown`].
    pub fn from_number(number: u64) -> Self {
        Self::ALL.into_iter().find(|kind| *kind as u64 == number).unwrap_or_default()
    }

    /// The type with this name, see [`MetricType::name`].
    pub fn from_name(name: &str) -> Self {
        Self::ALL.into_iter().find(|kind| kind.name() == name).unwrap_or_default()
    }

    /// Name of the type in Prometheus' HTTP API.
    pub fn name(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Counter => "counter",
            Self::Gauge => "gauge",
            Self::Histogram => "histogram",
            Self::GaugeHistogram => "gaugehistogram",
            Self::Summary => "summary",
            Self::Info => "info",
            Self::StateSet => "stateset",
        }
    }
}

/// Receives the content of a request from a decoder.
pub trait SeriesVisitor {
    /// Receives a series.
    ///
    /// # Errors
    /// An error ends the decoding: the request is too large.
    fn visit_series(&mut self, series: &Series<'_>) -> Result<(), crate::WireError>;

    /// Receives a [`SimpleSeries`], which is the common case. Returns false, and has no effect, if the receiver needs it as [`Series`].
    ///
    /// # Errors
    /// See [`SeriesVisitor::visit_series`].
    fn visit_simple_series(&mut self, _: &SimpleSeries<'_>) -> Result<bool, crate::WireError> {
        Ok(false)
    }

    /// Receives the metadata of a metric.
    fn visit_metadata(&mut self, metadata: MetricMetadata<'_>);
}

impl<'a> Series<'a> {
    /// Value of the label `name`; the first one when the name repeats.
    pub fn label(&self, name: &[u8]) -> Option<&'a [u8]> {
        self.labels.iter().find(|(other, _)| *other == name).map(|(_, value)| *value)
    }

    /// Whether the series has no samples and no exemplars.
    pub fn is_empty(&self) -> bool {
        self.floats.is_empty() && self.histograms.is_empty() && self.exemplars.is_empty()
    }

    /// Adds the time at which the counter of the sample at `ts_ms` began; 0 when the sender does not know it.
    pub(crate) fn add_start(&mut self, start_ms: i64, ts_ms: i64) {
        let is_recent = start_ms > 0 && (1..=START_AGE_MAX_MS).contains(&ts_ms.saturating_sub(start_ms));
        if is_recent && self.starts_ms.last() != Some(&start_ms) {
            self.starts_ms.push(start_ms);
        }
    }

    /// Removes everything and keeps the allocated memory for the next series.
    pub fn clear(&mut self) {
        self.labels.clear();
        self.floats.clear();
        self.is_delta = false;
        self.starts_ms.clear();
        self.histograms.clear();
        self.exemplars.clear();
    }
}
