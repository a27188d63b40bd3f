//! Samples that were not stored: their number by reason, and the error texts for the client. Each text ends with the id of
//! the error in Mimir, which users search for.

use base::metrics::{Metric, Registry};
use model::{Ack, RejectReason, Tenant};
use std::collections::BTreeMap;

/// Reason why samples were not stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SampleRejectReason {
    /// The series has no label `__name__`.
    MissingMetricName,
    /// The metric name is not UTF-8.
    MetricNameInvalid,
    /// The series has too many labels.
    MaxLabelNames,
    /// A label name is empty or not UTF-8.
    LabelInvalid,
    /// A label value is not UTF-8.
    LabelValueInvalid,
    /// A label name is longer than `max_label_name_length`.
    LabelNameTooLong,
    /// A label value is longer than `max_label_value_length`.
    LabelValueTooLong,
    /// The series has a label name twice.
    DuplicateLabelNames,
    /// The series has no samples, which remote write 2.0 forbids.
    Empty,
    /// The sample is further in the future than `creation_grace_period`.
    TooFarInFuture,
    /// The sample is further in the past than `past_grace_period`.
    TooFarInPast,
    /// The request has another value of the series at the same time.
    DuplicateTimestamp,
    /// The delta is more than a day older than the last sample of its series.
    DeltaTooLate,
    /// `native_histograms_ingestion_enabled` is off.
    HistogramDisabled,
    /// The histogram has an unknown schema.
    HistogramSchema,
    /// A span of buckets has a negative offset.
    HistogramOffset,
    /// Spans or bounds do not match the buckets.
    HistogramSpans,
    /// A count is negative or NaN.
    HistogramNegative,
    /// The buckets do not add up to the count.
    HistogramCount,
    /// The buckets of a histogram with NaN observations hold more than the count.
    HistogramCountTooSmall,
    /// The histogram has more than `max_native_histogram_buckets`.
    HistogramBuckets,
    /// The histogram has too many buckets even with the coarsest schema.
    HistogramNotReducible,
    /// The data point of OTLP has no equivalent in Prometheus, such as the delta of a sum that can fall.
    Untranslatable,
    /// The request exceeds the tenant's rate limit.
    RateLimited,
    /// The tenant has too many series.
    MaxSeries,
    /// The metric has too many series.
    MaxSeriesOfMetric,
    /// The tenant has too many pairs of Prometheus servers.
    TooManyHaClusters,
}

impl SampleRejectReason {
    /// Reason for the samples of a series that the store has rejected.
    pub fn of_series(reason: &RejectReason) -> Self {
        match reason {
            RejectReason::OwnerLimit { .. } => Self::MaxSeriesOfMetric,
            RejectReason::StreamLimit { .. } | RejectReason::StreamRate { .. } => Self::MaxSeries,
            RejectReason::LateDeltas { .. } => Self::DeltaTooLate,
        }
    }

    /// Divides the series that the store has rejected by their reason.
    pub fn divide(ack: &Ack) -> BTreeMap<Self, Ack> {
        let mut parts = BTreeMap::<Self, Ack>::new();
        for rejected in &ack.rejected {
            parts.entry(Self::of_series(&rejected.reason)).or_default().rejected.push(rejected.clone());
        }
        parts
    }

    /// Id of the error in Mimir, without the prefix `err-mimir-`.
    pub fn id(self) -> &'static str {
        match self {
            Self::MissingMetricName => "missing-metric-name",
            Self::MetricNameInvalid => "metric-name-invalid",
            Self::MaxLabelNames => "max-label-names-per-series",
            Self::LabelInvalid => "label-invalid",
            Self::LabelValueInvalid => "label-value-invalid",
            Self::LabelNameTooLong => "label-name-too-long",
            Self::LabelValueTooLong => "label-value-too-long",
            Self::DuplicateLabelNames => "duplicate-label-names",
            Self::Empty => "series-without-samples",
            Self::TooFarInFuture => "too-far-in-future",
            Self::TooFarInPast => "too-far-in-past",
            Self::DuplicateTimestamp => "sample-duplicate-timestamp",
            Self::DeltaTooLate => "sample-out-of-order",
            Self::HistogramDisabled => "native-histograms-disabled",
            Self::HistogramSchema => "invalid-native-histogram-schema",
            Self::HistogramOffset => "native-histogram-span-negative-offset",
            Self::HistogramSpans => "native-histogram-spans-buckets-mismatch",
            Self::HistogramNegative => "native-histogram-negative-bucket-count",
            Self::HistogramCount => "native-histogram-count-mismatch",
            Self::HistogramCountTooSmall => "native-histogram-count-not-big-enough",
            Self::HistogramBuckets => "max-native-histogram-buckets",
            Self::HistogramNotReducible => "not-reducible-native-histogram",
            Self::Untranslatable => "otlp-parse-error",
            Self::RateLimited => "tenant-max-ingestion-rate",
            Self::MaxSeries => "max-series-per-user",
            Self::MaxSeriesOfMetric => "max-series-per-metric",
            Self::TooManyHaClusters => "tenant-too-many-ha-clusters",
        }
    }
}

impl SampleRejectReason {
    /// Value of the label `reason`.
    pub fn label(self) -> String {
        self.id().replace('-', "_")
    }
}

static DISCARDED: Metric =
    Metric::counter("cortex_discarded_samples_total", "Samples that were not stored.", &["reason", "user"]);

/// Counts samples that were not stored in the metrics of the process.
pub fn count_discarded(registry: &Registry, tenant: &Tenant, reason: SampleRejectReason, samples: u64) {
    if samples > 0 {
        registry.counter(&DISCARDED, &[&reason.label(), tenant.as_str()]).add(samples as f64);
    }
}

/// Reason and error text of a rejected series or sample.
pub type SampleRejection = (SampleRejectReason, String);

/// Rejected samples of one write request. Keeps the first text of each reason.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SampleRejections {
    reasons: BTreeMap<SampleRejectReason, ReasonSummary>,
    /// Time of a sample that lies too far in the future, Unix nanoseconds.
    pub future_ns: Option<i64>,
}

/// Rejections for one reason.
#[derive(Clone, Debug, Default, PartialEq)]
struct ReasonSummary {
    /// Text of the first rejection.
    text: String,
    rejections: u64,
    samples: u64,
}

impl SampleRejections {
    /// Rejects `samples`. `text` is called only for the first rejection of a reason.
    pub fn add(&mut self, reason: SampleRejectReason, samples: u64, text: impl FnOnce() -> String) {
        let new = || ReasonSummary { text: text(), rejections: 0, samples: 0 };
        let summary = self.reasons.entry(reason).or_insert_with(new);
        summary.rejections += 1;
        summary.samples += samples;
    }

    /// Number of rejected samples by reason.
    pub fn samples(&self) -> impl Iterator<Item = (SampleRejectReason, u64)> {
        self.reasons.iter().map(|(reason, summary)| (*reason, summary.samples))
    }

    /// Text of the first rejection for `reason`.
    pub fn example(&self, reason: SampleRejectReason) -> &str {
        self.reasons.get(&reason).map_or("", |summary| &summary.text)
    }

    /// Number of rejected samples.
    pub fn sample_count(&self) -> u64 {
        self.reasons.values().map(|summary| summary.samples).sum()
    }

    /// Text of the response; `None` when nothing was rejected.
    pub fn text(&self) -> Option<String> {
        let texts = self.reasons.iter().map(|(reason, summary)| {
            let more = match summary.rejections {
                0 | 1 => String::new(),
                count => format!(", and {} more like it", count - 1),
            };
            format!("{}{more} (err-mimir-{})", summary.text, reason.id())
        });
        let texts: Vec<_> = texts.collect();
        (!texts.is_empty()).then(|| texts.join("\n"))
    }
}
