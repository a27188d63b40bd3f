//! Recognizes the values of a deletion outside of its rows.

use super::{Condition, RowDeletion};
use logql::reserved_labels::ERROR_LABEL;
use logql::run::pipeline::{Pipeline, Scratch};
use model::{Labels, LabelsRef, Matcher, RowRef};
use tenant_state::DeletedValues;

const METRIC_NAME: &str = "__name__";

impl DeletedValues for RowDeletion {
    fn covers_labels(&self, labels: LabelsRef<'_>) -> bool {
        match &self.condition {
            Condition::None => {
                // An alert has the labels of its series, but not the name.
                let counts =
                    |matcher: &&Matcher| matcher.name != METRIC_NAME || labels.get(METRIC_NAME).is_some();
                let matchers: Vec<_> = self.matchers.iter().filter(counts).collect();
                matchers.iter().any(|matcher| !matcher.matches_empty())
                    && matchers.iter().all(|matcher| matcher.matches_labels(labels))
            }
            Condition::Lines(pipeline) => {
                chooses(pipeline, &labels.to_owned(), "")
                    || labels.iter().any(|(_, value)| self.covers_text(value))
            }
            Condition::Spans(_) => false,
        }
    }

    fn covers_text(&self, text: &str) -> bool {
        matches!(&self.condition, Condition::Lines(pipeline) if chooses(pipeline, &Labels::default(), text))
    }
}

/// Whether `pipeline` passes a line because of `labels` or `text`. A pipeline that only excludes lines names no value.
fn chooses(pipeline: &Pipeline, labels: &Labels, text: &str) -> bool {
    passes(pipeline, labels, text) && !passes(pipeline, &Labels::default(), "")
}

fn passes(pipeline: &Pipeline, labels: &Labels, text: &str) -> bool {
    let (pipeline, mut scratch) = (pipeline.for_stream(labels), Scratch::default());
    let line =
        pipeline.line(&mut scratch, RowRef { ts_ns: 0, body: text.as_bytes(), metadata: LabelsRef::EMPTY });
    line.is_some_and(|mut line| line.labels().get(ERROR_LABEL).is_none())
}
