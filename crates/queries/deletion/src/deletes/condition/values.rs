//! Finds the values that a delete request names in derived state, such as the labels and texts of alerts.
//!
//! Derived state does not record which rows it comes from, so only values that a query spells out count. Wildcards and
//! negations name no value.

use super::RowDeletion;
use super::escapes::any_form;
use super::label_test::{LabelTest, METRIC_NAME, is_source_label};
use base::Result;
use logql::reserved_labels::ERROR_LABEL;
use logql::run::pipeline::{Pipeline, PipelineOutput, Scratch};
use logql_syntax::ast::Stage;
use model::{Labels, LabelsRef, Matcher, OwnStream, RowRef};
use tenant_state::DeletedValues;
pub use tenant_state::alert_texts::{DELETED, word_starts};
use traceql::parse::ast as spans;

/// An arbitrary value that no real query names. A condition that accepts it is a wildcard.
pub(super) const UNRELATED: &str = "qzxjqvzwkq";

/// The values that a query names.
#[derive(Clone, Debug)]
pub struct NamedValues {
    labels: LabelTest,
    /// A pipeline that matches the texts that the query names.
    texts: Option<Pipeline>,
    /// The selector before the filters. Filters that name plain words apply only where the labels confirm this selector,
    /// because a word such as "error" occurs everywhere.
    text_scope: LabelTest,
    /// The selector of a request for samples. A whole series must match it, because no label was aggregated away.
    series: Vec<Matcher>,
}

impl NamedValues {
    pub(super) fn none() -> Self {
        Self::of_labels(LabelTest::Other)
    }

    fn of_labels(labels: LabelTest) -> Self {
        Self { labels, texts: None, text_scope: LabelTest::Other, series: Vec::new() }
    }

    /// The values of a selector without filters.
    pub(super) fn of_streams(selector: &[Matcher]) -> Self {
        Self::of_labels(LabelTest::All(selector.iter().map(LabelTest::of_matcher).collect()))
    }

    pub(super) fn of_series(selector: &[Matcher]) -> Self {
        Self { series: selector.to_vec(), ..Self::of_streams(selector) }
    }

    pub(super) fn of_spans(filter: &spans::Pipeline) -> Self {
        match filter.stages.as_slice() {
            [spans::Stage::Spansets(spans::SpansetExpr::Filter(filter))] => {
                Self::of_labels(LabelTest::of_span_filter(filter))
            }
            _ => Self::none(),
        }
    }

    /// The values of a query for lines. `pipeline` is made of its `stages`.
    pub(super) fn of_lines(selector: &[Matcher], stages: &[Stage], pipeline: &Pipeline) -> Result<Self> {
        let filter = |stage: &Stage| match stage {
            Stage::LabelFilter(filter) => Some(LabelTest::of_label_filter(filter)),
            Stage::LineFilter(_) | Stage::Join(_) => Some(LabelTest::Other),
            _ => None,
        };
        let mut tests: Vec<_> = stages.iter().filter_map(filter).collect();
        if tests.is_empty() {
            return Ok(Self::of_streams(selector));
        }
        let line_filters: Vec<_> =
            stages.iter().filter(|stage| matches!(stage, Stage::LineFilter(_))).cloned().collect();
        // Next to a label filter such as `| user="7"`, a line filter only narrows the request. Otherwise it identifies text to erase, which
        // need not be a whole line with fields.
        let texts = if line_filters.len() == stages.len() || tests.iter().any(LabelTest::names_subject) {
            pipeline.clone()
        } else {
            Pipeline::compile(&line_filters, PipelineOutput::Lines)?
        };
        let is_wildcard = passes_text(&texts, "") || passes_text(&texts, UNRELATED);
        // The labels on the server's own streams do not describe the alerts in these streams.
        let selector = if OwnStream::are_named_by(selector) { &[] } else { selector };
        tests.extend(selector.iter().map(LabelTest::restriction));
        // An id or an email address means the same wherever it appears, even in an alert whose aggregation has removed the selector's
        // labels.
        let is_identifier =
            |stage: &Stage| stage.to_string().contains(|c: char| c.is_ascii_digit() || c == '@');
        let scope_of =
            if stages.iter().any(is_identifier) { LabelTest::restriction } else { LabelTest::of_matcher };
        let text_scope = LabelTest::All(selector.iter().map(scope_of).collect());
        Ok(Self {
            texts: (!is_wildcard).then_some(texts),
            text_scope,
            ..Self::of_labels(LabelTest::All(tests))
        })
    }

    /// Whether the query names neither a label value nor a text.
    pub fn is_empty(&self) -> bool {
        self.texts.is_none() && !self.labels.names_values()
    }

    /// Returns the pairs in `labels` whose values the query names.
    pub fn named_labels<'a>(&self, labels: LabelsRef<'a>) -> Vec<(&'a str, &'a str)> {
        let is_series = labels.get(METRIC_NAME).is_some();
        if is_series && !self.series.iter().all(|matcher| matcher.matches_labels(labels)) {
            return Vec::new();
        }
        // A request that names a metric is about that metric alone. A label set without a metric name may
        // come from any other data, so it is left alone.
        let names_metric = self.series.iter().any(|one| one.name == METRIC_NAME && !one.matches(UNRELATED));
        if names_metric && !is_series {
            return Vec::new();
        }
        let names = self.labels.named_labels(labels);
        let filters_apply = self.filters_apply_to(labels);
        let is_filtered = |name: &str, value: &str| {
            filters_apply
                && !is_source_label(name)
                && (self.names_text(value) || self.names_field(name, value))
        };
        let is_named = |(name, value): &(&str, &str)| {
            *value != DELETED && (names.contains(name) || is_filtered(name, value))
        };
        labels.iter().filter(is_named).collect()
    }

    /// See [`DeletedValues::filters_apply_to`].
    pub fn filters_apply_to(&self, labels: LabelsRef<'_>) -> bool {
        self.texts.is_some() && self.text_scope.is_confirmed_by(labels)
    }

    /// Whether the filters match `text` or one of its lines, either literally or after unescaping.
    pub fn names_text(&self, text: &str) -> bool {
        let Some(texts) = &self.texts else { return false };
        any_form(text, |form| {
            passes_text(texts, form)
                || (form.contains('\n') && form.lines().any(|line| passes_text(texts, line)))
        })
    }

    /// Whether a line filter such as `|= "user=7"` matches this label when it is written as a field, but would not match with a different
    /// value.
    fn names_field(&self, name: &str, value: &str) -> bool {
        // If there is a label filter on a non-source label, only that filter decides, because the other labels may contradict it.
        let Some(texts) = self.texts.as_ref().filter(|_| !self.labels.names_subject()) else { return false };
        let passes_field = |value: &str| {
            passes_text(
                texts,
                &format!(r#"{name}={value} {name}="{value}" "{name}":"{value}" "{name}":{value},"#),
            )
        };
        passes_field(value) && !passes_field(UNRELATED)
    }
}

impl DeletedValues for RowDeletion {
    fn covers_labels(&self, labels: LabelsRef<'_>) -> bool {
        !self.values.named_labels(labels).is_empty()
    }

    fn covers_text(&self, text: &str) -> bool {
        self.values.names_text(text)
    }

    fn filters_apply_to(&self, labels: LabelsRef<'_>) -> bool {
        self.values.filters_apply_to(labels)
    }
}

/// Whether `text` contains `word`, either literally or after unescaping.
pub fn has_word(text: &str, word: &str) -> bool {
    any_form(text, |form| word_starts(form, word).next().is_some())
}

fn passes_text(pipeline: &Pipeline, text: &str) -> bool {
    passes(
        pipeline,
        &Labels::default(),
        RowRef { ts_ns: 0, body: text.as_bytes(), metadata: LabelsRef::EMPTY },
    )
}

/// Whether a row of the stream with `labels` passes `pipeline` without an error.
pub(super) fn passes(pipeline: &Pipeline, labels: &Labels, row: RowRef<'_>) -> bool {
    let pipeline = pipeline.for_stream(labels);
    let mut scratch = Scratch::default();
    let line = pipeline.line(&mut scratch, row);
    line.is_some_and(|mut line| line.labels().get(ERROR_LABEL).is_none())
}

#[cfg(test)]
mod tests;
