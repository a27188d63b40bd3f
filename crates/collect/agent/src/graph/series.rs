//! Series on their way: samples of other programs, and of metrics in OTLP.

use crate::outbox::{Protocol, SignalRequest};
use base::{Error, Result};
use bytes::Bytes;
use config::alerting::RelabelConfig;
use discovery::relabel::Relabeling;
use model::sample::{Histogram, Sample};
use model::{Batch, Labels, LabelsBuilder, Tenant};
use parking_lot::Mutex;
use serde_json::Value;
use std::collections::HashMap;
use wire::WireError;
use wire::otlp::metrics::proto;
use wire::otlp::metrics::translate::{TranslationOptions, to_series};
use wire::otlp::value::KeyValue;
use wire::prometheus::encode::write_request;
use wire::prometheus::write_v1;
use wire::series::{Exemplar, MetricMetadata, MetricType, Series, SeriesVisitor};

/// Results of rules that are remembered.
const RESULTS_MAX: usize = 100_000;
/// Longest request after decompression.
const MESSAGE_BYTES_MAX: u64 = 128 << 20;

/// Series in one request. Servers refuse much larger ones.
pub const SERIES_MAX: usize = 10_000;

/// A series with its samples.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SeriesRow {
    /// Labels with the name of the metric.
    pub labels: Labels,
    /// Unix milliseconds and values.
    pub floats: Vec<(i64, f64)>,
    /// Unix milliseconds and native histograms.
    pub histograms: Vec<(i64, Histogram)>,
    /// Unix milliseconds, values, and labels.
    pub exemplars: Vec<(i64, f64, Labels)>,
    /// Type of the metric, if it is known.
    pub kind: MetricType,
}

/// The series of a scrape. `kind` gives the type of a metric.
pub fn of_batch(batch: &Batch, kind: impl Fn(&str) -> MetricType) -> Vec<SeriesRow> {
    let mut rows = Vec::new();
    for stream in batch.streams() {
        let labels = stream.labels.to_owned();
        let kind = kind(labels.get("__name__").unwrap_or_default());
        let mut row = SeriesRow { labels, kind, ..SeriesRow::default() };
        for sample in stream.rows() {
            let ts_ms = sample.ts_ns / 1_000_000;
            match Sample::decode(sample.body) {
                Some(Sample::Float(value)) => row.floats.push((ts_ms, value)),
                Some(Sample::Histogram(histogram)) => row.histograms.push((ts_ms, *histogram)),
                Some(Sample::Exemplar(value)) => {
                    row.exemplars.push((ts_ms, value, sample.metadata.to_owned()));
                }
                None => {}
            }
        }
        rows.push(row);
    }
    rows
}

/// The series in the body of remote write 1.0.
///
/// # Errors
/// [`WireError`] for a damaged body.
pub fn of_request(body: &[u8]) -> std::result::Result<Vec<SeriesRow>, WireError> {
    let length = snap::raw::decompress_len(body).unwrap_or(usize::MAX);
    if length as u64 > MESSAGE_BYTES_MAX {
        return Err(WireError::too_large("the samples are too many for one request"));
    }
    let message = snap::raw::Decoder::new().decompress_vec(body);
    let message = message.map_err(|error| WireError::invalid(error.to_string()))?;
    let mut rows = Rows::default();
    write_v1::decode(&message, &mut rows)?;
    Ok(rows.rows)
}

/// The requests of remote write for series.
///
/// # Errors
/// [`base::ErrorKind::Limit`] for more than 4 GiB.
pub fn requests(rows: &[SeriesRow], tenant: Option<&Tenant>) -> Result<Vec<SignalRequest>> {
    let request = |rows: &[SeriesRow]| {
        let series: Vec<Series<'_>> = rows.iter().map(SeriesRow::as_series).collect();
        let body = compressed(&write_request(&series, &[]))?;
        Ok(SignalRequest { protocol: Protocol::RemoteWrite, tenant: tenant.cloned(), body })
    };
    rows.chunks(SERIES_MAX).map(request).collect()
}

/// The body of remote write for `request`.
///
/// # Errors
/// [`base::ErrorKind::Limit`] for more than 4 GiB.
pub fn compressed(request: &[u8]) -> Result<Bytes> {
    let body = snap::raw::Encoder::new().compress_vec(request);
    body.map(Bytes::from).map_err(|error| Error::limit("too many samples at once").with_source(error))
}

impl SeriesRow {
    /// The row of a series. Exemplars are left out, which metrics of this program do not have.
    pub fn new(series: &Series<'_>) -> Self {
        let (floats, histograms) = (series.floats.clone(), series.histograms.clone());
        Self { labels: labels(&series.labels), floats, histograms, ..Self::default() }
    }

    fn as_series(&self) -> Series<'_> {
        let mut series = Series {
            labels: self.labels.as_ref().pairs().collect(),
            floats: self.floats.clone(),
            histograms: self.histograms.clone(),
            ..Series::default()
        };
        for (ts_ms, value, labels) in &self.exemplars {
            let labels = labels.as_ref().pairs().collect();
            series.exemplars.push(Exemplar { ts_ms: *ts_ms, value: *value, labels });
        }
        series
    }
}

/// Collects series that are decoded.
#[derive(Default)]
struct Rows {
    rows: Vec<SeriesRow>,
    /// Samples that count since the one before, which have no meaning for Prometheus.
    deltas: usize,
}

fn labels(pairs: &[(&[u8], &[u8])]) -> Labels {
    let mut builder = LabelsBuilder::default();
    for (name, value) in pairs {
        builder.set(&String::from_utf8_lossy(name), &String::from_utf8_lossy(value));
    }
    builder.build()
}

impl SeriesVisitor for Rows {
    fn visit_series(&mut self, series: &Series<'_>) -> std::result::Result<(), WireError> {
        if series.is_delta {
            self.deltas += series.floats.len() + series.histograms.len();
            return Ok(());
        }
        let exemplars = series.exemplars.iter();
        self.rows.push(SeriesRow {
            labels: labels(&series.labels),
            floats: series.floats.clone(),
            histograms: series.histograms.clone(),
            exemplars: exemplars
                .map(|exemplar| (exemplar.ts_ms, exemplar.value, labels(&exemplar.labels)))
                .collect(),
            kind: MetricType::Unknown,
        });
        Ok(())
    }

    fn visit_metadata(&mut self, _: MetricMetadata<'_>) {}
}

/// How series are made of metrics in OTLP.
#[derive(Debug, Default)]
pub struct SeriesOptions {
    options: TranslationOptions,
    /// All attributes of resources become labels.
    promotes_all: bool,
    leaves_out_targets: bool,
}

impl SeriesOptions {
    /// Reads the settings, whose keys are those of Alloy's `otelcol.exporter.prometheus`.
    ///
    /// # Errors
    /// A setting that the agent does not have.
    pub fn new(settings: &Value) -> Result<Self> {
        const KNOWN: [&str; 8] = [
            "add_metric_suffixes",
            "gc_frequency",
            "honor_metadata",
            "include_scope_info",
            "include_scope_labels",
            "include_target_info",
            "keep_identifying_resource_attributes",
            "resource_to_telemetry_conversion",
        ];
        let is_on =
            |name: &str, default: bool| settings.get(name).and_then(Value::as_bool).unwrap_or(default);
        let mut keys = settings.as_object().into_iter().flatten();
        if let Some((key, _)) = keys.find(|(key, value)| !KNOWN.contains(&key.as_str()) && **value != false) {
            return Err(Error::invalid(format!("the agent does not have the key {key:?}")));
        }
        if is_on("include_scope_info", false) {
            return Err(Error::invalid("the agent makes no otel_scope_info; remove include_scope_info"));
        }
        Ok(Self {
            options: TranslationOptions {
                has_suffixes: is_on("add_metric_suffixes", true),
                promoted_attributes: Vec::new(),
                has_identifying_attributes: is_on("keep_identifying_resource_attributes", false),
                has_scope_labels: is_on("include_scope_labels", true),
            },
            promotes_all: is_on("resource_to_telemetry_conversion", false),
            leaves_out_targets: !is_on("include_target_info", true),
        })
    }

    /// The series of an encoded request.
    pub fn rows(&self, body: &[u8]) -> Vec<SeriesRow> {
        let mut rows = Rows::default();
        let translated = proto::metrics(body).and_then(|metrics| {
            let mut options = self.options.clone();
            if self.promotes_all {
                let attributes = metrics.resources.iter().flat_map(|resource| &resource.attributes);
                let name = |pair: &KeyValue<'_>| String::from_utf8_lossy(&pair.key).into_owned();
                options.promoted_attributes = attributes.map(name).collect();
            }
            to_series(&metrics, &options, &mut rows)
        });
        match translated {
            Ok(rejected) if rejected.count > 0 => {
                tracing::warn!(points = rejected.count, reason = ?rejected.reasons.first(), "metrics have no form in Prometheus, and are lost");
            }
            Ok(_) => {}
            Err(error) => tracing::error!(%error, "metrics cannot be made series, and are lost"),
        }
        if rows.deltas > 0 {
            tracing::warn!(
                samples = rows.deltas,
                "samples that count since the one before are lost on the way to remote write; let programs send cumulative ones, or \
                 send these metrics in OTLP"
            );
        }
        if self.leaves_out_targets {
            rows.rows.retain(|row| row.labels.get("__name__") != Some("target_info"));
        }
        rows.rows
    }
}

/// Rules that change and drop series.
#[derive(Debug)]
pub struct SeriesRules {
    rules: Vec<Relabeling>,
    results: Mutex<HashMap<Labels, Option<Labels>>>,
}

impl SeriesRules {
    /// Reads a list of rules.
    ///
    /// # Errors
    /// A wrong rule.
    pub fn new(settings: &Value) -> Result<Self> {
        let rules: Vec<RelabelConfig> = match settings {
            Value::Null => Vec::new(),
            rules => config::yaml::read(rules.clone()).map_err(|error| Error::invalid(error.to_string()))?,
        };
        let rules = Relabeling::parse_all(&rules)?;
        Ok(Self { rules, results: Mutex::default() })
    }

    /// The series that are left, with their new labels.
    pub fn apply(&self, mut rows: Vec<SeriesRow>) -> Vec<SeriesRow> {
        let mut results = self.results.lock();
        rows.retain_mut(|row| {
            if let Some(known) = results.get(&row.labels) {
                return known.as_ref().is_some_and(|labels| {
                    row.labels = labels.clone();
                    true
                });
            }
            let mut labels = LabelsBuilder::from(row.labels.as_ref());
            let is_kept = Relabeling::apply_to(&self.rules, &mut labels) && !labels.is_empty();
            let result = is_kept.then(|| labels.build());
            if results.len() >= RESULTS_MAX {
                results.clear();
            }
            results.insert(row.labels.clone(), result.clone());
            result.is_some_and(|labels| {
                row.labels = labels;
                true
            })
        });
        rows
    }
}
