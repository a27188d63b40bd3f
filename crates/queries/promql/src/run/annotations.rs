//! Annotations of a result: warnings and infos with Prometheus's wording, each with its position in the query.

use super::sample::{Annotation, HistogramOperation};
use base::unit::Period;
use model::labels::GoQuoted;
use model::time::rfc3339;
use model::{ScanStats, SparseTime};
use promql_syntax::ast::BinaryOp;
use promql_syntax::span::Span;
use std::collections::BTreeSet;

/// Warnings and infos without duplicates.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Annotations {
    /// Reasons why the result may be wrong.
    pub warnings: BTreeSet<String>,
    /// Reasons why the query may not be what its author meant.
    pub infos: BTreeSet<String>,
}

/// Maximum number of warnings, and of infos. Without a limit a query over many series could return one for each.
const ANNOTATIONS_MAX: usize = 10;

impl Annotations {
    /// Adds the annotations of another part of the same query.
    pub(super) fn extend(&mut self, other: Self) {
        other.warnings.into_iter().for_each(|warning| insert(&mut self.warnings, warning));
        other.infos.into_iter().for_each(|info| insert(&mut self.infos, info));
    }

    /// Says that the result is approximate, if the query has read downsampled or aggregated blocks.
    pub(super) fn inform_of_sparse_blocks(&mut self, stats: &ScanStats) {
        for SparseTime { interval_ns, until_ns } in
            stats.sparse.get().into_iter().chain(stats.legacy_sparse.get())
        {
            let until = rfc3339(until_ns);
            let interval = Period(interval_ns);
            let message = format!(
                "PromQL info: samples until {until} may be downsampled or aggregated to an interval of {interval}, so results for that \
                 time are approximate"
            );
            insert(&mut self.infos, message);
        }
    }

    /// Adds a warning about `span` of the query `text`.
    pub(super) fn warn(&mut self, text: &str, span: Span, message: &str) {
        insert(&mut self.warnings, format!("PromQL warning: {message} ({})", span.position(text)));
    }

    /// Adds an info about `span` of the query `text`.
    pub(super) fn inform(&mut self, text: &str, span: Span, message: &str) {
        insert(&mut self.infos, format!("PromQL info: {message} ({})", span.position(text)));
    }

    /// Adds the annotation of a function over the metric `name`.
    pub(super) fn add(&mut self, text: &str, span: Span, name: Option<&str>, annotation: Annotation) {
        let for_metric = name.map_or(String::new(), |name| format!(" for metric name {}", GoQuoted(name)));
        let name = GoQuoted(name.unwrap_or_default());
        match annotation {
            Annotation::MixedKinds => {
                self.warn(text, span, &format!("encountered a mix of histograms and floats{for_metric}"));
            }
            Annotation::HistogramsIgnored => {
                let message = "ignored histograms in a range containing both floats and histograms";
                self.inform(text, span, &format!("{message}{for_metric}"));
            }
            Annotation::MixedSchemas => {
                let message =
                    "vector contains a mix of histograms with exponential and custom buckets schemas";
                self.warn(text, span, &format!("{message}{for_metric}"));
            }
            Annotation::BoundsReconciled(operation) => self.bounds_reconciled(text, span, name_of(operation)),
            Annotation::NotCounter => {
                let message = "this native histogram metric is not a counter:";
                self.warn(text, span, &format!("{message} {name}"));
            }
            Annotation::NotGauge => {
                self.warn(text, span, &format!("this native histogram metric is not a gauge: {name}"));
            }
            Annotation::ResetConflict(operation) => self.reset_conflict(text, span, name_of(operation)),
            Annotation::QuantileIsNan | Annotation::QuantileIsSkewed | Annotation::FractionWithoutNan => {
                let (function, effect) = match annotation {
                    Annotation::QuantileIsNan => ("histogram_quantile", "result is NaN"),
                    Annotation::QuantileIsSkewed => ("histogram_quantile", "result is skewed higher"),
                    _ => ("histogram_fraction", "which are excluded from all fractions"),
                };
                self.inform(
                    text,
                    span,
                    &format!("input to {function} has NaN observations, {effect}{for_metric}"),
                );
            }
            Annotation::IncompatibleKinds { .. } => {}
        }
    }

    pub(super) fn add_for_aggregation(&mut self, text: &str, span: Span, annotation: Annotation) {
        match annotation {
            Annotation::MixedKinds => {
                self.warn(text, span, "encountered a mix of histograms and floats for aggregation");
            }
            other => self.add(text, span, None, other),
        }
    }

    fn bounds_reconciled(&mut self, text: &str, span: Span, operation: &str) {
        self.inform(text, span, &format!("mismatched custom buckets were reconciled during {operation}"));
    }

    fn reset_conflict(&mut self, text: &str, span: Span, operation: &str) {
        self.warn(text, span, &format!("conflicting counter resets during histogram {operation}"));
    }

    /// Adds the annotation of a binary operator.
    pub(super) fn add_for_operator(&mut self, text: &str, span: Span, op: BinaryOp, annotation: Annotation) {
        let Annotation::IncompatibleKinds { left, right } = annotation else {
            return self.add(text, span, None, annotation);
        };
        let kind = |is_histogram| if is_histogram { "histogram" } else { "float" };
        let message = "incompatible sample types encountered for binary operator";
        let op = GoQuoted(op.text());
        let left = kind(left);
        let right = kind(right);
        self.inform(text, span, &format!("{message} {op}: {left} {} {right}", op.0));
    }
}

fn name_of(operation: HistogramOperation) -> &'static str {
    match operation {
        HistogramOperation::Addition => "addition",
        HistogramOperation::Subtraction => "subtraction",
        HistogramOperation::Aggregation => "aggregation",
    }
}

fn insert(annotations: &mut BTreeSet<String>, message: String) {
    if annotations.len() < ANNOTATIONS_MAX {
        annotations.insert(message);
    } else if !annotations.contains(&message) {
        annotations.insert(format!("only the first {ANNOTATIONS_MAX} annotations of this kind are listed"));
    }
}
