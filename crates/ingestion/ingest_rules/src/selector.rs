//! The selector of a rule: conditions on streams, and a filter for their rows.

use base::{Error, Result};
use logql::run::pipeline::{Pipeline, PipelineOutput, Scratch};
use logql_syntax::ast::{Expr, Stage};
use model::batch::BatchStream;
use model::{DETECTED_LEVEL, LabelsRef, Matcher, RowColumns, Signal};
use traceql::SpanFilter;

#[derive(Default)]
pub struct Selector {
    pub streams: Vec<Matcher>,
    rows: Option<RowFilter>,
}

enum RowFilter {
    Lines(Pipeline),
    Spans(SpanFilter),
}

impl Selector {
    /// Parses the selector of a rule. If the rule `removes_rows`, lines that a parser cannot read are not selected.
    pub fn parse(signal: Signal, text: &str, removes_rows: bool) -> Result<Self> {
        match (text.split_whitespace().collect::<String>().as_str(), signal) {
            ("", _) => Err(Error::invalid("it is empty; write '{}' to select everything")),
            ("{}", _) => Ok(Self::default()),
            (_, Signal::Line) => Self::of_lines(text, removes_rows),
            (_, Signal::Sample) => Ok(Self { streams: promql_syntax::parse_selector(text)?, rows: None }),
            (_, Signal::Span) => {
                let filter = SpanFilter::parse(text)?;
                Ok(match filter.whole_streams() {
                    Some(streams) => Self { streams: streams.to_vec(), rows: None },
                    None => {
                        Self { streams: filter.matchers().to_vec(), rows: Some(RowFilter::Spans(filter)) }
                    }
                })
            }
        }
    }

    fn of_lines(text: &str, removes_rows: bool) -> Result<Self> {
        let Expr::Log(selector) = stages::parse_selector(text)? else {
            return Err(Error::invalid("it must select lines, not count them"));
        };
        if selector.matchers.iter().any(|matcher| matcher.name == DETECTED_LEVEL) {
            return Err(Error::invalid(format!(
                "{DETECTED_LEVEL} is no label of a stream; write it behind the braces, as in {{}} | {DETECTED_LEVEL}=\"debug\""
            )));
        }
        let is_unsuitable = |stage: &&Stage| {
            matches!(
                stage,
                Stage::Join(_)
                    | Stage::Distinct(_)
                    | Stage::Sort(_)
                    | Stage::LineFormat(_)
                    | Stage::LabelFormat(_)
            )
        };
        if let Some(stage) = selector.stages.iter().find(is_unsuitable) {
            return Err(Error::invalid(format!(
                "it can only have parsers and filters of single lines; remove `{stage}`"
            )));
        }
        // In LogQL, a line on which a parser or a comparison fails still passes a filter such as `| status <
        // 400`. Add a filter on `__error__`, so that the rule does not remove such lines.
        let can_fail = selector.stages.iter().any(|stage| !matches!(stage, Stage::LineFilter(_)));
        if removes_rows && can_fail && !text.contains("__error__") {
            return Self::of_lines(&format!("{text}\n| __error__=\"\""), false);
        }
        let rows = match selector.stages.as_slice() {
            [] => None,
            stages => Some(RowFilter::Lines(Pipeline::compile(stages, PipelineOutput::Lines)?)),
        };
        Ok(Self { streams: selector.matchers, rows })
    }

    pub fn matches_stream(&self, labels: LabelsRef<'_>) -> bool {
        self.streams.iter().all(|matcher| matcher.matches_labels(labels))
    }

    pub fn reads_rows(&self) -> bool {
        self.rows.is_some()
    }

    /// Returns, for each row of a matching stream, whether it is selected. `labels` are the stream's labels
    /// after the earlier rules.
    pub fn select_rows(&self, labels: LabelsRef<'_>, stream: &BatchStream<'_>) -> Vec<bool> {
        match &self.rows {
            None => vec![true; stream.row_count as usize],
            Some(RowFilter::Lines(pipeline)) => {
                let pipeline = pipeline.for_stream(&labels.to_owned());
                let mut scratch = Scratch::default();
                stream.rows().map(|row| pipeline.line(&mut scratch, row).is_some()).collect()
            }
            Some(RowFilter::Spans(filter)) => filter.matches(labels, &RowColumns::from_rows(stream.rows())),
        }
    }
}
