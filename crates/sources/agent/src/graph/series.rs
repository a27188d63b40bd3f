//! Series in the agent's graph: their conversion from scrapes, remote write and OTLP, their relabelling, and their encoding for
//! remote write.

mod exporter;

use crate::client::naming::{self, Conventions, Naming};
use crate::outbox::{Protocol, SignalRequest};
use base::{Error, Result};
use config::alerting::RelabelConfig;
use config::keys::Keys;
use exporter::SeriesExporter;
use forward::{compressed, decompressed, family_names};
use model::sample::{Histogram, Sample};
use model::{Batch, Labels, LabelsBuilder, Tenant};
use parking_lot::Mutex;
use relabel::Relabeling;
use serde_json::Value;
use std::collections::HashMap;
use std::sync::Arc;
use wire::WireError;
use wire::otlp::metrics::proto;
use wire::otlp::metrics::translate::{TranslationOptions, to_series};
use wire::otlp::value::KeyValue;
use wire::prometheus::encode::write_request;
use wire::prometheus::write_v1;
use wire::series::{Exemplar, MetricDescription, MetricMetadata, Series, SeriesVisitor};

/// Maximum number of cached relabelling results. The cache is cleared when it is full.
const RESULTS_MAX: usize = 100_000;

/// Maximum number of series in one request. Servers reject much larger ones.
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
    /// Type, help text and unit of the metric, if they are known.
    pub description: Option<Arc<MetricDescription>>,
    /// Discovered labels of the target, if the series was scraped.
    pub target: Option<Arc<Labels>>,
}

/// The series of a scrape of `target`.
pub fn of_batch(batch: &Batch, target: Labels, descriptions: Vec<MetricDescription>) -> Vec<SeriesRow> {
    let descriptions: Vec<_> = descriptions.into_iter().map(Arc::new).collect();
    let by_name: HashMap<&str, _> = descriptions.iter().map(|known| (known.name.as_str(), known)).collect();
    let target = Some(Arc::new(target));
    let mut rows = Vec::new();
    for stream in batch.streams() {
        let labels = stream.labels.to_owned();
        let name = labels.get("__name__").unwrap_or_default();
        let description = family_names(name).find_map(|name| by_name.get(name).copied()).cloned();
        let mut row = SeriesRow { labels, description, target: target.clone(), ..SeriesRow::default() };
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
    let message = decompressed(body)?;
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
        // The descriptions of scraped series are used only for the conversion to OTLP.
        let described = rows.iter().filter(|row| row.target.is_none()).flat_map(|row| &row.description);
        let mut metadata: Vec<_> = described.map(|description| description.as_metadata()).collect();
        metadata.dedup_by_key(|metadata| metadata.name);
        let body = compressed(&write_request(&series, &metadata))?;
        Ok(SignalRequest { protocol: Protocol::RemoteWrite, tenant: tenant.cloned(), body })
    };
    rows.chunks(SERIES_MAX).map(request).collect()
}

impl SeriesRow {
    /// The row of a series. Exemplars are left out, because Trefoil's own metrics have none.
    pub fn new(series: &Series<'_>) -> Self {
        let floats = series.floats.clone();
        let histograms = series.histograms.clone();
        Self { labels: labels(&series.labels), floats, histograms, ..Self::default() }
    }

    /// Name of the series.
    pub fn name(&self) -> &str {
        self.labels.get("__name__").unwrap_or_default()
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
    /// Number of samples with delta temporality, which Prometheus cannot represent.
    deltas: usize,
}

fn labels(pairs: &[(&[u8], &[u8])]) -> Labels {
    let mut builder = LabelsBuilder::default();
    for (name, value) in pairs {
        builder.set(&String::from_utf8_lossy(name), &String::from_utf8_lossy(value));
    }
    builder.build()
}

impl Rows {
    fn add(&mut self, series: &Series<'_>, own: Labels, description: Option<Arc<MetricDescription>>) {
        if series.is_delta {
            self.deltas += series.floats.len() + series.histograms.len();
            return;
        }
        let exemplars = series.exemplars.iter();
        self.rows.push(SeriesRow {
            labels: own,
            floats: series.floats.clone(),
            histograms: series.histograms.clone(),
            exemplars: exemplars
                .map(|exemplar| (exemplar.ts_ms, exemplar.value, labels(&exemplar.labels)))
                .collect(),
            description,
            target: None,
        });
    }
}

impl SeriesVisitor for Rows {
    fn visit_series(&mut self, series: &Series<'_>) -> std::result::Result<(), WireError> {
        self.add(series, labels(&series.labels), None);
        Ok(())
    }

    fn visit_metadata(&mut self, _: MetricMetadata<'_>) {}
}

/// Options for the conversion of OTLP metrics to series.
#[derive(Debug, Default)]
pub struct SeriesOptions {
    options: TranslationOptions,
    /// All attributes of resources become labels.
    promotes_all: bool,
    leaves_out_targets: bool,
    /// If set, this exporter's conversion rules apply instead of the server's.
    exporter: Option<Box<SeriesExporter>>,
}

impl SeriesOptions {
    /// Reads the settings, whose keys are those of Alloy's `otelcol.exporter.prometheus`. With `conventions`,
    /// Alloy's or the Collector's conversion rules apply instead of the server's.
    ///
    /// # Errors
    /// A setting that the agent does not have.
    pub fn new(settings: &Value) -> Result<Self> {
        let keys = Keys::new("", settings);
        keys.allow(&[("gc_frequency", "the step keeps no series")]);
        let is_on = |name: &str, default: bool| keys.flag(name).unwrap_or(default);
        let strategy = keys.text("translation_strategy").unwrap_or_default();
        let options = TranslationOptions {
            has_suffixes: naming::has_suffixes(&strategy, is_on("add_metric_suffixes", true))?,
            keeps_utf8: false,
            promoted_attributes: Vec::new(),
            has_identifying_attributes: is_on("keep_identifying_resource_attributes", false),
            has_scope_labels: is_on("include_scope_labels", true),
            ..TranslationOptions::default()
        };
        let promotes_all = is_on("resource_to_telemetry_conversion", false);
        let has_target_info = is_on("include_target_info", true);
        let honors_metadata = is_on("honor_metadata", false);
        let conventions = match keys.text("conventions").as_deref() {
            None => None,
            Some("alloy") => Some(Conventions::Alloy),
            Some("collector") => Some(Conventions::RemoteWrite),
            Some(other) => {
                return Err(Error::invalid(format!("conventions must be alloy or collector, not {other:?}")));
            }
        };
        let exporter = conventions.map(|conventions| SeriesExporter {
            naming: Naming {
                conventions,
                namespace: keys.text("namespace").unwrap_or_default(),
                has_suffixes: options.has_suffixes,
                // Alloy sets no scope labels by default, although its documentation says that it does.
                has_scope_labels: is_on("include_scope_labels", conventions != Conventions::Alloy),
                promotes_resource: promotes_all,
                excludes_service: is_on("exclude_service_attributes", false),
                constant_labels: keys.read("external_labels").unwrap_or_default(),
            },
            has_target_info,
            has_scope_info: is_on("include_scope_info", false),
            keeps_identifying: options.has_identifying_attributes,
            sends_metadata: is_on("send_metadata", honors_metadata),
        });
        if exporter.is_none() {
            keys.only("include_scope_info", &false.into(), "otel_scope_info needs `conventions: alloy`");
        }
        for key in ["convert_classic_histograms_to_nhcb", "start_timestamp_zero_ingestion"] {
            keys.only(key, &false.into(), "the agent does not have this conversion; remove the key");
        }
        keys.finish()?;
        Ok(Self {
            options,
            promotes_all,
            leaves_out_targets: !has_target_info,
            exporter: exporter.map(Box::new),
        })
    }

    /// The series of an encoded request that arrives at `now_ns`.
    pub fn rows(&self, body: &[u8], now_ns: i64) -> Vec<SeriesRow> {
        let mut rows = Rows::default();
        let translated = proto::metrics(body).and_then(|mut metrics| {
            if let Some(exporter) = &self.exporter {
                return exporter.translate(metrics, now_ns, &mut rows);
            }
            // The synthetic scope of scraped series is removed, so that they keep their original labels after
            // passing a processor.
            let mut options = TranslationOptions { keeps_series_apart: true, ..self.options.clone() };
            let scopes = metrics.resources.iter_mut().flat_map(|resource| &mut resource.scopes);
            for own in scopes.filter(|own| own.scope.name == super::metrics::SCRAPE_SCOPE.as_bytes()) {
                own.scope = Default::default();
                options.keeps_series_apart = false;
            }
            options.name_processes(&mut metrics);
            if self.promotes_all {
                let attributes = metrics.resources.iter().flat_map(|resource| &resource.attributes);
                let name = |pair: &KeyValue<'_>| String::from_utf8_lossy(&pair.key).into_owned();
                options.promoted_attributes = attributes.map(name).collect();
            }
            to_series(&metrics, &options, &mut rows)
        });
        match translated {
            Ok(rejected) if rejected.count > 0 => {
                tracing::warn!(
                    points = rejected.count, reason = ?rejected.reasons.first(),
                    "metrics cannot be represented in Prometheus, and are lost"
                );
            }
            Ok(_) => {}
            Err(error) => tracing::error!(%error, "metrics cannot be converted to series, and are lost"),
        }
        if rows.deltas > 0 {
            tracing::warn!(
                samples = rows.deltas,
                "remote write has no delta temporality, so these samples are lost; add the processor deltatocumulative"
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
    /// Cache from original labels to the relabelled ones; `None` if the series is dropped.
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

    /// Applies the rules, and returns the remaining series with their new labels.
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
