//! Checks of a log stream's labels.

use crate::lines::rejections::{LineRejectReason, LineRejection};
use limits::Limits;
use model::OwnStream;
use model::labels::GoQuoted;
use model::{LabelsRef, Tenant, varint};
use std::borrow::Cow;
use std::fmt::Write as _;
use std::ops::Range;
use wire::otlp::translate::{SERVICE_NAME, UNKNOWN_SERVICE};
use wire::push::LabelPairs;

/// Labels that mark streams which Loki's own components push. Such streams keep their labels unchanged.
pub const INTERNAL_LABELS: [&str; 2] = ["__aggregated_metric__", "__pattern__"];

/// Labels of a stream as they will be stored, sorted by name.
pub struct StreamLabels<'p> {
    pairs: Vec<(Cow<'p, str>, Cow<'p, str>)>,
    is_internal: bool,
}

impl<'p> StreamLabels<'p> {
    /// Creates the labels from `pushed`. A missing `service_name` gets the value of the first of
    /// `service_labels` that the stream has, or else `UNKNOWN_SERVICE`. It is not added to internal streams,
    /// or if `service_labels` is empty.
    pub fn new(pushed: &'p LabelPairs<'_>, service_labels: &'p [String]) -> Self {
        let borrowed = pushed.iter().map(|(name, value)| (Cow::Borrowed(&**name), Cow::Borrowed(&**value)));
        let mut labels = Self { pairs: borrowed.collect(), is_internal: false };
        labels.is_internal = INTERNAL_LABELS.iter().any(|name| labels.get(name).is_some());
        if !service_labels.is_empty() && !labels.is_internal && labels.get(SERVICE_NAME).is_none() {
            let service = service_labels.iter().find_map(|name| labels.get(name));
            let value = service.map_or(Cow::Borrowed(UNKNOWN_SERVICE), |value| Cow::Owned(value.to_owned()));
            let at = labels.pairs.partition_point(|(name, _)| name.as_ref() < SERVICE_NAME);
            labels.pairs.insert(at, (Cow::Borrowed(SERVICE_NAME), value));
        }
        labels
    }

    /// The value of the label `name`.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.pairs.iter().find(|(label, _)| label == name).map(|(_, value)| value.as_ref())
    }

    /// Appends the labels in the encoding of [`model::Labels`]. Returns the position of the value of `level_label` in
    /// `out`.
    pub fn write(&self, out: &mut Vec<u8>, level_label: Option<&str>) -> Option<Range<usize>> {
        let mut level = None;
        for (name, value) in &self.pairs {
            varint::put_bytes(out, name.as_bytes());
            varint::put_bytes(out, value.as_bytes());
            if level_label == Some(name.as_ref()) {
                level = Some(out.len() - value.len()..out.len());
            }
        }
        level
    }

    /// Formats the labels as `{a="b", c="d"}`, including any duplicate names.
    pub fn text(&self) -> String {
        let mut text = String::from("{");
        for (at, (name, value)) in self.pairs.iter().enumerate() {
            let comma = if at == 0 { "" } else { ", " };
            let _ = write!(text, "{comma}{name}={}", GoQuoted(value));
        }
        text + "}"
    }

    /// Checks the labels against `limits`.
    ///
    /// # Errors
    /// Reason and text of the first failed check. The texts match Loki's.
    pub fn check(&self, limits: &Limits) -> Result<(), LineRejection> {
        self.check_pairs(limits)?;
        if self.get(OwnStream::LABEL).and_then(OwnStream::with_job).is_some() {
            let text = format!(
                "stream '{}' is reserved for the logs that the server writes itself; give the label job another value",
                self.text()
            );
            return Err((LineRejectReason::ReservedStream, text));
        }
        Ok(())
    }

    fn check_pairs(&self, limits: &Limits) -> Result<(), LineRejection> {
        if self.pairs.is_empty() {
            let text = "error at least one label pair is required per stream";
            return Err((LineRejectReason::MissingLabels, text.to_owned()));
        }
        if self.is_internal {
            // Duplicate names have no canonical encoding, so not even internal streams may have them.
            return match self.pairs.windows(2).find(|pair| pair[0].0 == pair[1].0) {
                Some(pair) => Err(self.duplicate_name(&pair[0].0)),
                None => Ok(()),
            };
        }
        // `service_name` does not count, because it may have been added above.
        let count = self.pairs.len() - usize::from(self.get(SERVICE_NAME).is_some());
        let max = limits.stream_labels_max();
        if count > max {
            let text = format!("entry for stream '{}' has {count} label names; limit {max}", self.text());
            return Err((LineRejectReason::MaxLabelNames, text));
        }
        let mut previous = "";
        for (name, value) in &self.pairs {
            if name.len() > limits.max_label_name_length {
                return Err(self.error(LineRejectReason::LabelNameTooLong, "label name too long", name));
            }
            if value.len() > limits.stream_value_bytes_max() {
                return Err(self.error(LineRejectReason::LabelValueTooLong, "label value too long", value));
            }
            if name.as_ref() == previous {
                return Err(self.duplicate_name(name));
            }
            previous = name;
        }
        Ok(())
    }

    fn duplicate_name(&self, name: &str) -> LineRejection {
        self.error(LineRejectReason::DuplicateLabelNames, "duplicate label name", name)
    }

    fn error(&self, reason: LineRejectReason, problem: &str, text: &str) -> LineRejection {
        (reason, format!("stream '{}' has {problem}: '{text}'", self.text()))
    }
}

/// Checks that a stream of the ingestion policy `policy` has all enforced labels.
///
/// # Errors
/// Reason and text, which names the missing labels.
pub fn check_enforced(
    labels: LabelsRef<'_>,
    policy: &str,
    limits: &Limits,
    tenant: &Tenant,
) -> Result<(), LineRejection> {
    let of_policies = ["*", policy].into_iter().filter_map(|name| limits.policy_enforced_labels.get(name));
    let mut missing = Vec::new();
    for name in limits.enforced_labels.iter().chain(of_policies.flatten()).map(String::as_str) {
        if labels.get(name).is_none() && !missing.contains(&name) {
            missing.push(name);
        }
    }
    if missing.is_empty() || INTERNAL_LABELS.iter().any(|name| labels.get(name).is_some()) {
        return Ok(());
    }
    let text = format!(
        "missing required labels '{}' for user '{tenant}' for stream '{labels}' (policy: '{policy}')",
        missing.join(",")
    );
    Err((LineRejectReason::MissingEnforcedLabels, text))
}
