//! Weights of sampled spans: the number of original spans that each stored span represents.

use crate::attribute::{TextType, Value};
use crate::labels::LabelsRef;
use crate::span::sampling::{SamplingState, UNSAMPLED_ENTRY, has_entry};
use crate::span::{Origin, RESOURCE, SpanHead};
use crate::span_columns::SpanRef;
use std::ops::RangeInclusive;

/// Range of sampling probabilities that are trusted. SDKs copy the trace state from their callers, so it may
/// hold any value. After adding one huge weight, a float counter would lose all further increments to
/// rounding.
const PROBABILITIES: RangeInclusive<f64> = 1e-5..=1.0;

/// Where the sampling probability of spans is found. The default gives every span the weight 1.
///
/// A weight is at least 1, or 0 for a span that the weights of other spans already account for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SpanWeights {
    /// Whether the trace state is read. Its threshold takes precedence over the attribute.
    pub reads_trace_state: bool,
    /// Attribute of the span, or else of its resource, that has the probability.
    pub attribute: Option<String>,
}

impl SpanWeights {
    /// Creates the settings. An empty `attribute` means that no attribute is read.
    pub fn new(reads_trace_state: bool, attribute: &str) -> Self {
        Self { reads_trace_state, attribute: (!attribute.is_empty()).then(|| attribute.to_owned()) }
    }

    /// Weight of a span in a stream with `labels`, whose row has `metadata`.
    pub fn of_row(&self, labels: LabelsRef<'_>, span: &SpanHead<'_>, metadata: LabelsRef<'_>) -> f64 {
        self.weight(span.trace_state, |name| {
            let find = |labels: LabelsRef<'_>, prefix: &str| {
                let is_named = |label: &str| {
                    label.strip_prefix(prefix).is_some_and(|own| TextType::of_label(own).0 == name)
                };
                labels.iter().find(|(label, _)| is_named(label)).and_then(|(_, text)| probability(text))
            };
            find(metadata, "").or_else(|| find(labels, RESOURCE))
        })
    }

    /// Returns the weight of a span in columnar form. The columns must include the trace states and the
    /// attribute.
    #[inline]
    pub fn of_span(&self, origin: &Origin, span: SpanRef<'_>) -> f64 {
        self.weight(span.details().map_or("", |details| &details.trace_state), |name| {
            let of_resource = || {
                let (_, value): &(_, Value) =
                    origin.resource.attributes.iter().find(|(own, _)| own == name)?;
                probability(&value.to_label(name).1)
            };
            span.attribute(name).and_then(|value| probability(value.text)).or_else(of_resource)
        })
    }

    #[inline]
    fn weight(&self, trace_state: &str, of_attribute: impl FnOnce(&str) -> Option<f64>) -> f64 {
        if self.reads_trace_state && !trace_state.is_empty() {
            if has_entry(trace_state, UNSAMPLED_ENTRY) {
                return 0.0;
            }
            if let Some(probability) = SamplingState::read(trace_state).probability()
                && PROBABILITIES.contains(&probability)
            {
                return 1.0 / probability;
            }
        }
        self.attribute.as_deref().and_then(of_attribute).map_or(1.0, |probability| 1.0 / probability)
    }
}

fn probability(text: &str) -> Option<f64> {
    text.parse().ok().filter(|value| PROBABILITIES.contains(value))
}

#[cfg(test)]
mod tests;
