//! Sorts the samples of a body into metric families, and adds the grouping key to their labels.

use crate::key::{GroupingKey, without_empty};
use base::{Error, Result};
use model::Labels;
use std::collections::{BTreeMap, HashMap};
use wire::WireError;
use wire::exposition::labels::{is_legacy_name, series_labels};
use wire::exposition::text::{Decoder, Dialect};
use wire::exposition::{Description, ExpositionVisitor, HistogramForm, Sample, SampleValue, protobuf};
use wire::series::MetricType;

/// Largest size of the series of one push. Each repeats the grouping key, so they can be much larger than the body.
const DECODED_BYTES_MAX: usize = 32 << 20;

/// Memory of a series and of a family, besides their texts.
const SERIES_BYTES: usize = 96;
const FAMILY_BYTES: usize = 384;

/// Takes further bytes from the memory budget of a request.
pub type Reserve<'a> = &'a mut dyn FnMut(u64) -> Result<()>;

/// The content of a body.
#[derive(Debug, Default)]
pub struct PushedMetrics {
    /// Families by their names.
    pub families: BTreeMap<String, PushedFamily>,
    /// The reason to reject the push, if it was decoded but is invalid.
    pub problem: Option<String>,
}

/// The series of one metric. A histogram or a summary has series with several names, such as `_sum` and
/// `_count`.
#[derive(Debug, Default)]
pub struct PushedFamily {
    pub kind: MetricType,
    pub help: String,
    pub series: HashMap<Labels, SampleValue>,
}

/// Decodes `body`, as protobuf if `protobuf` is set, and as text otherwise. `protobuf` also gives the form in
/// which histograms are decoded.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a damaged body, [`base::ErrorKind::Limit`] for too many series, and the errors of `reserve`.
pub fn decode(
    key: &GroupingKey,
    body: &[u8],
    protobuf: Option<HistogramForm>,
    reserve: Reserve<'_>,
) -> Result<PushedMetrics> {
    let mut visitor = Visitor { key, reserve, metrics: PushedMetrics::default(), bytes: 0, error: None };
    let decoded = match protobuf {
        Some(form) => protobuf::decode(body, form, &mut visitor),
        None => visitor.text(body),
    };
    match visitor.error {
        Some(error) => Err(error),
        None => Ok(decoded.map(|()| visitor.metrics)?),
    }
}

struct Visitor<'a, 'r> {
    key: &'a GroupingKey,
    reserve: Reserve<'r>,
    metrics: PushedMetrics,
    bytes: usize,
    /// The first error that could not be returned through the decoders' interface.
    error: Option<Error>,
}

impl Visitor<'_, '_> {
    fn text(&mut self, body: &[u8]) -> Result<(), WireError> {
        let text = std::str::from_utf8(body).map_err(|_| WireError::invalid("the text is not UTF-8"))?;
        let mut decoder = Decoder::new(Dialect::Prometheus);
        // Heredocs in shell scripts are often indented.
        text.lines().try_for_each(|line| decoder.decode_line(line.trim_ascii_start(), self))?;
        let mut families = std::mem::take(&mut self.metrics.families);
        families.retain(|_, family| !family.series.is_empty());
        for (name, family) in families.iter_mut().filter(|(_, family)| !suffixes(family.kind).is_empty()) {
            self.complete(name, family)?;
        }
        self.metrics.families = families;
        Ok(())
    }

    /// Adds the `_sum`, `_count` and last bucket series if the text format omitted them, as the Pushgateway does.
    fn complete(&mut self, name: &str, family: &mut PushedFamily) -> Result<(), WireError> {
        let is_histogram = family.kind != MetricType::Summary;
        let bound = if is_histogram { "le" } else { "quantile" };
        let names = ["_sum", "_count", "_bucket"].map(|suffix| format!("{name}{suffix}"));
        for labels in family.series.keys().cloned().collect::<Vec<_>>() {
            // Adds a sibling series unless it exists, and returns its value. An empty `value_of_bound`
            // removes the `le` or `quantile` label.
            let mut add = |name: &str, value_of_bound: &str, value: SampleValue| {
                let labels = without_empty(
                    labels.iter().chain([("__name__", name), (bound, value_of_bound)]).collect(),
                );
                if !family.series.contains_key(&labels) {
                    self.grow(SERIES_BYTES + labels.bytes().len())?;
                }
                Ok::<_, WireError>(family.series.entry(labels).or_insert(value).clone())
            };
            add(&names[0], "", SampleValue::Float(0.0))?;
            let count = add(&names[1], "", SampleValue::Float(0.0))?;
            if is_histogram {
                add(&names[2], "+Inf", count)?;
            }
        }
        Ok(())
    }

    fn grow(&mut self, bytes: usize) -> Result<(), WireError> {
        self.bytes += bytes;
        if self.error.is_none() {
            self.error = match self.bytes {
                ..=DECODED_BYTES_MAX => (self.reserve)(bytes as u64).err(),
                _ => Some(Error::limit(format!(
                    "the series of the push take more than {DECODED_BYTES_MAX} bytes with their labels; divide them among several groups"
                ))),
            };
        }
        self.error.as_ref().map_or(Ok(()), |error| Err(WireError::too_large(error.message())))
    }

    fn family(&mut self, name: &str) -> Result<&mut PushedFamily, WireError> {
        if !self.metrics.families.contains_key(name) {
            self.grow(FAMILY_BYTES + name.len())?;
        }
        Ok(self.metrics.families.entry(name.to_owned()).or_default())
    }

    /// The name of the family to which the series `name` belongs. For example, `x_sum` belongs to `x` if that
    /// is a histogram or a summary. The lines of a family need not be adjacent.
    fn family_name<'n>(&self, name: &'n str) -> &'n str {
        let families = &self.metrics.families;
        let (stem, suffix) = name.rsplit_once('_').unwrap_or((name, ""));
        let is_part = families.get(stem).is_some_and(|family| suffixes(family.kind).contains(&suffix));
        if is_part && !families.contains_key(name) { stem } else { name }
    }
}

fn suffixes(kind: MetricType) -> &'static [&'static str] {
    match kind {
        MetricType::Histogram | MetricType::GaugeHistogram => &["bucket", "sum", "count"],
        MetricType::Summary => &["sum", "count"],
        _ => &[],
    }
}

impl ExpositionVisitor for Visitor<'_, '_> {
    fn visit_sample(&mut self, sample: Sample<'_>) -> Result<(), WireError> {
        let mut pairs = series_labels(sample.series, MetricType::Unknown)?;
        let name = pairs
            .iter()
            .find(|(name, _)| name == "__name__")
            .map(|(_, name)| name.clone())
            .unwrap_or_default();
        if name.is_empty() || !(sample.series.starts_with('{') || is_legacy_name(&name, true)) {
            return Err(WireError::invalid(format!("invalid metric name \"{name:.100}\"")));
        }
        let family_name = self.family_name(&name);
        let kind = self.family(family_name)?.kind;
        if !suffixes(kind).is_empty() {
            pairs = series_labels(sample.series, kind)?;
        }
        let mut labels: BTreeMap<&str, &str> =
            pairs.iter().map(|(name, value)| (&**name, &**value)).collect();
        if labels.len() < pairs.len() {
            return Err(WireError::invalid(format!("a series of {name:.100} has a label twice")));
        }
        let has_reserved = labels.keys().any(|name| name.starts_with("__") && *name != "__name__");
        labels.extend(self.key.pairs());
        let labels = without_empty(labels);
        let value_bytes = match &sample.value {
            SampleValue::Float(_) => 0,
            SampleValue::Histogram(histogram) => {
                let parts = |side: &model::sample::Buckets| side.spans.len() + side.counts.len();
                size_of_val(&**histogram) + 8 * (parts(&histogram.positive) + parts(&histogram.negative))
            }
        };
        self.grow(SERIES_BYTES + labels.bytes().len() + value_bytes)?;
        let problem = match self.family(family_name)?.series.insert(labels, sample.value) {
            _ if sample.ts_ms.is_some() => "has a timestamp; pushed metrics must not have timestamps",
            _ if has_reserved => "has a label whose name begins with __; rename the label",
            Some(_) => "is in the push twice after the grouping key is added; send each series once",
            None => return Ok(()),
        };
        self.metrics.problem.get_or_insert_with(|| format!("the series {:.300} {problem}", sample.series));
        Ok(())
    }

    fn visit_description(&mut self, metric: &str, description: Description<'_>) {
        // `self.error` has the cause of a failure.
        let Ok(family) = self.family(metric) else { return };
        match description {
            Description::Kind(kind) if family.series.is_empty() && family.kind == MetricType::Unknown => {
                family.kind = kind;
            }
            Description::Kind(_) => {
                let text =
                    format!("the metric {metric:.100} has a second TYPE line, or one after its samples");
                self.error.get_or_insert(Error::invalid(text));
            }
            Description::Help(help) => family.help = help.into_owned(),
            Description::Unit(_) => {}
        }
    }
}
