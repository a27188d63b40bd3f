//! Re-applies a tenant's limits to data that rules have changed. Errors never quote values, because a later rule might have masked them.

use base::{Error, Result};
use limits::Limits;
use model::OwnStream;
use model::time::rfc3339;
use model::{Batch, DETECTED_LEVEL, LabelsRef, RowRef, Signal};
use push_admission::lines::is_free_record;
use wire::otlp::translate::SERVICE_NAME;

/// Labels or lines larger than this are not passed to the next step. Otherwise, steps that each double a text could exhaust memory.
pub const STEP_BYTES_MAX: usize = 1 << 20;

fn at_most(subject: &str, size: usize, setting: &str, limit: usize) -> Result<()> {
    if size <= limit {
        Ok(())
    } else {
        Err(Error::limit(format!("{subject} is {size}, and {setting} is {limit}")))
    }
}

/// Converts a limit for which 0 means unlimited.
fn optional(limit: u64) -> usize {
    if limit == 0 { usize::MAX } else { limit as usize }
}

/// The properties of labels that limits apply to. Plans keep them, because a series is checked with each of its samples.
#[derive(Clone, Copy)]
pub struct LabelMeasures {
    /// The number of labels, and the bytes of the longest name and of the longest value.
    sizes: [usize; 3],
    /// Whether the metric name ends in `_info`; `None` without a metric name.
    is_info_metric: Option<bool>,
}

impl LabelMeasures {
    pub fn new(signal: Signal, labels: LabelsRef<'_>) -> Self {
        let sizes =
            labels.pairs().fold([0; 3], |[count, name_bytes, value_bytes]: [usize; 3], (name, value)| {
                let is_counted = !signal.has_detected_labels() || name != SERVICE_NAME.as_bytes();
                [count + usize::from(is_counted), name_bytes.max(name.len()), value_bytes.max(value.len())]
            });
        Self { sizes, is_info_metric: labels.get("__name__").map(|name| name.ends_with("_info")) }
    }
}

/// Checks the `new` labels and their `measures` against `limits`. A count or length above its limit is
/// rejected only if it is also larger than in the `old` labels, because scrapes have limits of their own.
pub fn labels(
    signal: Signal,
    limits: &Limits,
    old: LabelsRef<'_>,
    new: LabelsRef<'_>,
    measures: LabelMeasures,
) -> Result<()> {
    let (setting, count_max) = match signal {
        Signal::Span => return Ok(()),
        Signal::Line => {
            log_labels(limits, old, new)?;
            ("max_label_names_per_series", limits.stream_labels_max())
        }
        Signal::Sample => match measures.is_info_metric {
            None => return Err(Error::invalid("a series has no label __name__")),
            Some(true) => ("max_label_names_per_info_series", limits.max_label_names_per_info_series),
            Some(false) => ("max_label_names_per_metric_series", limits.max_label_names_per_metric_series),
        },
    };
    let value_bytes_max = match signal {
        Signal::Line => limits.stream_value_bytes_max(),
        Signal::Sample | Signal::Span => limits.label_value_bytes_max(),
    };
    let bounds = [
        ("the number of labels", setting, count_max),
        ("the length of a label name", "max_label_name_length", limits.max_label_name_length),
        ("the length of a label value", "max_label_value_length", value_bytes_max),
    ];
    for (at, (size, (subject, setting, limit))) in measures.sizes.into_iter().zip(bounds).enumerate() {
        if size > limit && size > LabelMeasures::new(signal, old).sizes[at] {
            return at_most(subject, size, setting, limit);
        }
    }
    at_most("the size of the labels", new.bytes().len(), "the maximum", STEP_BYTES_MAX)
}

fn log_labels(limits: &Limits, old: LabelsRef<'_>, new: LabelsRef<'_>) -> Result<()> {
    let is_invalid =
        |name: &&str| old.get(name).is_none() && (name.is_empty() || stages::label_name(name) != *name);
    let is_removed = |name: &&String| old.get(name).is_some() && new.get(name).is_none();
    let problem = if new.is_empty() {
        "a stream has no labels".to_owned()
    } else if let Some(own) = OwnStream::of(Signal::Line, new) {
        format!("the label job={:?} is reserved for the logs that the server writes itself", own.job())
    } else if let Some(name) = new.iter().map(|(name, _)| name).find(is_invalid) {
        format!("\"{name:.100}\" is no valid label name")
    } else if let Some(name) = limits.enforced_labels.iter().find(is_removed) {
        format!("the label {name} of enforced_labels is missing")
    } else {
        return Ok(());
    };
    Err(Error::invalid(problem))
}

/// Checks a row of `batch` that rules have changed from `old` to `new`.
pub fn row(batch: &Batch, limits: &Limits, old: RowRef<'_>, new: RowRef<'_>) -> Result<()> {
    match batch.signal() {
        Signal::Sample => Ok(()),
        Signal::Span => {
            let bytes = new.body.len() + new.metadata.bytes().len();
            at_most(
                "the size of a span",
                bytes,
                "max_bytes_per_trace",
                optional(limits.max_bytes_per_trace.0),
            )
        }
        Signal::Line => {
            if new.ts_ns != old.ts_ns {
                line_time(batch, limits, new.ts_ns)?;
            }
            if new.metadata != old.metadata {
                line_metadata(limits, new.metadata)?;
            }
            at_most("the size of a line", new.body.len(), "max_line_size", optional(limits.max_line_size.0))
        }
    }
}

fn line_time(batch: &Batch, limits: &Limits, ts_ns: i64) -> Result<()> {
    let age_ns = batch.received_ns().saturating_sub(ts_ns);
    let oldest_ns = if batch.is_backfill() { 0 } else { limits.oldest_line_ns(batch.received_ns()) };
    let (setting, limit) = if ts_ns < oldest_ns {
        ("reject_old_samples_max_age", limits.reject_old_samples_max_age)
    } else if age_ns < -limits.creation_grace_period.ns() {
        ("creation_grace_period", limits.creation_grace_period)
    } else {
        return Ok(());
    };
    Err(Error::limit(format!("the time of a line is {}, and {setting} is {limit}", rfc3339(ts_ns))))
}

fn line_metadata(limits: &Limits, metadata: LabelsRef<'_>) -> Result<()> {
    let counted = metadata
        .pairs()
        .filter(|(name, value)| *name != DETECTED_LEVEL.as_bytes() && !is_free_record(name, value));
    let (count, bytes) =
        counted.fold((0, 0), |(count, bytes), (name, value)| (count + 1, bytes + name.len() + value.len()));
    if count > 0 && !limits.allow_structured_metadata {
        return Err(Error::limit("a line has structured metadata, and allow_structured_metadata is false"));
    }
    let count_max = optional(limits.max_structured_metadata_entries_count as u64);
    at_most("the number of metadata entries", count, "max_structured_metadata_entries_count", count_max)?;
    let bytes_max = optional(limits.max_structured_metadata_size.0);
    at_most("the size of a line's metadata", bytes, "max_structured_metadata_size", bytes_max)
}
