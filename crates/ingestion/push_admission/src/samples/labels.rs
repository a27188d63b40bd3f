//! Checks of a series' labels.

use crate::samples::rejections::{SampleRejectReason, SampleRejection};
use limits::Limits;
use model::labels::GoQuoted;
use model::varint;
use std::borrow::Cow;
use std::fmt;
use wire::series::{Label, METRIC_NAME, SimpleSeries, shorten_value};

/// A name with its value, which is a copy if it has been shortened.
type ShortLabel<'a> = (&'a [u8], Cow<'a, [u8]>);

/// An error quotes at most this many bytes from the labels.
const SHOWN_BYTES_MAX: usize = 1024;

/// Labels sorted by name, without those that have an empty value, as in Prometheus.
pub(super) struct SeriesLabels<'l, 'a>(Cow<'l, [Label<'a>]>);

/// Whether the labels of `series` would pass [`SeriesLabels::check`].
#[inline]
pub(super) fn is_within(series: &SimpleSeries<'_>, limits: &Limits) -> bool {
    let count_max = limits.max_label_names_per_metric_series.min(limits.max_label_names_per_info_series);
    series.has_metric_name
        && series.label_count <= count_max
        && series.name_len_max <= limits.max_label_name_length
        && series.value_len_max <= limits.label_value_bytes_max()
}

impl<'l, 'a> SeriesLabels<'l, 'a> {
    /// Sorts `labels` and drops those with empty values. Most senders need neither, and their labels are only borrowed.
    pub(super) fn new(labels: &'l [Label<'a>]) -> Self {
        let is_clean =
            labels.is_sorted_by(|a, b| a.0 <= b.0) && labels.iter().all(|(_, value)| !value.is_empty());
        if is_clean {
            return Self(Cow::Borrowed(labels));
        }
        let mut labels: Vec<_> = labels.iter().copied().filter(|(_, value)| !value.is_empty()).collect();
        labels.sort_by(|a, b| a.0.cmp(b.0));
        Self(Cow::Owned(labels))
    }

    /// Value of the label `name`.
    pub(super) fn get(&self, name: &[u8]) -> Option<&'a [u8]> {
        self.0.iter().find(|(other, _)| *other == name).map(|(_, value)| *value)
    }

    /// Removes the label `name`.
    pub(super) fn remove(&mut self, name: &[u8]) {
        self.0.to_mut().retain(|(other, _)| *other != name);
    }

    /// The labels with their long values shortened; `None` if they have none, or if `limits` reject long values.
    pub(super) fn shorten(&self, limits: &Limits) -> Option<Vec<ShortLabel<'a>>> {
        let bytes_max = limits.label_value_bytes_max();
        let has_long_value = self.0.iter().any(|(_, value)| value.len() > bytes_max);
        if !has_long_value || !limits.accepts_long_values() {
            return None;
        }
        let fit = |value: &'a [u8]| match shorten_value(value, bytes_max) {
            Some(short) => Cow::Owned(short.into_bytes()),
            None => Cow::Borrowed(value),
        };
        Some(self.0.iter().map(|&(name, value)| (name, fit(value))).collect())
    }

    /// Appends the labels in the encoding of [`model::Labels`]. It is valid if they pass [`SeriesLabels::check_pairs`].
    pub(super) fn write(&self, out: &mut Vec<u8>) {
        for (name, value) in self.0.iter() {
            varint::put_bytes(out, name);
            varint::put_bytes(out, value);
        }
    }

    /// Checks the labels of a series. With `is_text` it is known that all names and values are UTF-8.
    ///
    /// # Errors
    /// Reason and text of the first failed check.
    pub(super) fn check(&self, limits: &Limits, is_text: bool) -> Result<(), SampleRejection> {
        let Some((_, metric)) = self.0.iter().find(|(name, _)| *name == METRIC_NAME) else {
            return Err((
                SampleRejectReason::MissingMetricName,
                format!("series {self} has no label __name__"),
            ));
        };
        if !is_text && std::str::from_utf8(metric).is_err() {
            let text = format!("series {self} has a metric name that is not UTF-8");
            return Err((SampleRejectReason::MetricNameInvalid, text));
        }
        let is_info = metric.ends_with(b"_info");
        let (count_max, setting) = if is_info {
            (limits.max_label_names_per_info_series, "max_label_names_per_info_series")
        } else {
            (limits.max_label_names_per_metric_series, "max_label_names_per_metric_series")
        };
        if self.0.len() > count_max {
            let text =
                format!("series {self} has {} labels, {setting} is {count_max}; drop some", self.0.len());
            return Err((SampleRejectReason::MaxLabelNames, text));
        }
        self.check_lengths(limits)?;
        self.check_pairs(is_text)
    }

    fn check_lengths(&self, limits: &Limits) -> Result<(), SampleRejection> {
        let name_max = limits.max_label_name_length;
        let value_max = limits.label_value_bytes_max();
        for (name, value) in self.0.iter() {
            if name.len() > name_max {
                let text =
                    format!("series {self} has a label name of {} bytes, limit {name_max}", name.len());
                return Err((SampleRejectReason::LabelNameTooLong, text));
            }
            if value.len() > value_max {
                let name = String::from_utf8_lossy(name);
                let text = format!(
                    "series {self} has a value of {} bytes for label {name:?}, limit {value_max}",
                    value.len()
                );
                return Err((SampleRejectReason::LabelValueTooLong, text));
            }
        }
        Ok(())
    }

    /// Checks that no name is empty or duplicated, and that names and values are UTF-8. `is_text` says that
    /// they are known to be UTF-8, which skips that check.
    ///
    /// # Errors
    /// Reason and text of the first failed check.
    pub(super) fn check_pairs(&self, is_text: bool) -> Result<(), SampleRejection> {
        for (name, value) in self.0.iter() {
            if name.is_empty() || (!is_text && std::str::from_utf8(name).is_err()) {
                let text = format!("series {self} has a label name that is empty or not UTF-8");
                return Err((SampleRejectReason::LabelInvalid, text));
            }
            if !is_text && std::str::from_utf8(value).is_err() {
                let name = String::from_utf8_lossy(name);
                return Err((
                    SampleRejectReason::LabelValueInvalid,
                    format!("series {self}: label {name:?} is not UTF-8"),
                ));
            }
        }
        match self.0.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            Some(pair) => {
                let name = String::from_utf8_lossy(pair[0].0);
                Err((
                    SampleRejectReason::DuplicateLabelNames,
                    format!("series {self} has label {name:?} twice"),
                ))
            }
            None => Ok(()),
        }
    }
}

/// The labels as `up{job="a"}`, truncated to [`SHOWN_BYTES_MAX`].
impl fmt::Display for SeriesLabels<'_, '_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let metric =
            self.0.iter().find(|(name, _)| *name == METRIC_NAME).map_or(&b""[..], |(_, value)| value);
        let mut out = String::from_utf8_lossy(metric).into_owned();
        out.push('{');
        for (name, value) in self.0.iter().filter(|(name, _)| *name != METRIC_NAME) {
            if out.len() > SHOWN_BYTES_MAX {
                break;
            }
            let comma = if out.ends_with('{') { "" } else { ", " };
            let value = value.get(..SHOWN_BYTES_MAX).unwrap_or(value);
            let name = name.get(..SHOWN_BYTES_MAX).unwrap_or(name);
            let name = String::from_utf8_lossy(name);
            let value = String::from_utf8_lossy(value);
            out.push_str(&format!("{comma}{name}={}", GoQuoted(&value)));
        }
        let cut = out.floor_char_boundary(SHOWN_BYTES_MAX);
        if cut < out.len() { write!(f, "{}…}}", &out[..cut]) } else { write!(f, "{out}}}") }
    }
}
