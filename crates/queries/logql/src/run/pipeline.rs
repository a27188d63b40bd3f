//! The log pipeline: takes rows and returns lines with labels, or samples.
//!
//! A [`Pipeline`] is compiled once per query and shared between threads. [`Pipeline::for_stream`] binds it to
//! the labels of a stream. Each thread has a [`Scratch`] with the buffers for a line, so most lines need no
//! allocation.
//!
//! The labels of a line have three categories, which an answer can list separately: labels of the stream,
//! structured metadata, and labels made by the pipeline.

mod field_uses;
mod labels;
mod name_list;
mod numbers;
mod parser_hints;
mod requirements;
mod row;
mod scratch;
mod series_labels;
mod stage;
mod unwrap;

pub use scratch::Scratch;
pub use stage::json_path_of_label;

use crate::reserved_labels::{ERROR_LABEL, EXTRACTED_SUFFIX, PRESERVE_ERROR_LABEL};
use base::Result;
use labels::{Category, LabelSet, Name, StreamLabels};
use logql_syntax::ast::{Grouping, Stage, Unwrap};
use logql_syntax::properties::{Input, TextEffect};
use model::{Labels, LabelsRef, NumberTemplate, Projection, Reduction, RowRef};
use parser_hints::ParserHints;
use requirements::{Requirements, parser_hints};
use row::Row;
use series_labels::SeriesLabels;
use stage::{CompiledStage, Operator, Outcome};
use std::sync::Arc;
use unwrap::SampleExtractor;

/// Output of a pipeline. It decides which labels parsers look for, and so also which errors they meet.
#[derive(Clone, Copy, Debug)]
pub enum PipelineOutput<'a> {
    /// Lines with all their labels.
    Lines,
    /// A number per line, with the labels of its series.
    Samples {
        /// Source of the number.
        value: SampleValue<'a>,
        /// Labels of the series: all if `None`, none for `by ()`. This is the grouping of the range
        /// aggregation, or of the vector aggregation around it if that gives the same answer.
        grouping: Option<&'a Grouping>,
    },
}

/// Source of the number of a sample.
#[derive(Clone, Copy, Debug)]
pub enum SampleValue<'a> {
    /// 1 per line.
    Count,
    /// Length of the text after the pipeline, in bytes.
    Bytes,
    /// Value of a label. Lines without the label have no sample.
    Unwrap(&'a Unwrap),
}

/// A compiled pipeline; cheap to clone.
#[derive(Clone, Debug)]
pub struct Pipeline {
    compiled: Arc<CompiledPipeline>,
}

#[derive(Debug)]
struct CompiledPipeline {
    operators: Vec<Operator>,
    hints: ParserHints,
    series: SeriesLabels,
    extractor: Option<SampleExtractor>,
    /// Whether the number of a sample is the length of its text.
    counts_bytes: bool,
    requirements: Requirements,
}

/// A pipeline bound to the labels of a stream.
#[derive(Clone, Debug)]
pub struct StreamPipeline {
    compiled: Arc<CompiledPipeline>,
    stream: StreamLabels,
    /// Series labels of lines that have only the labels of the stream.
    unchanged_series: Labels,
}

impl CompiledPipeline {
    fn value_of(&self, number: f64) -> f64 {
        self.extractor.as_ref().map_or(number, |extractor| extractor.value_of(number))
    }
}

impl Pipeline {
    /// Compiles `stages`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with Loki's message, such as `parse error : stage '…' : …`.
    pub fn compile(stages: &[Stage], output: PipelineOutput<'_>) -> Result<Self> {
        let mut stages = execution_order(stages).map(CompiledStage::new).collect::<Result<Vec<_>>>()?;
        let (value, grouping) = match output {
            PipelineOutput::Lines => (None, None),
            PipelineOutput::Samples { value, grouping } => (Some(value), grouping),
        };
        let extractor = match value {
            Some(SampleValue::Unwrap(unwrap)) => Some(SampleExtractor::compile(unwrap)?),
            _ => None,
        };
        if matches!(value, Some(SampleValue::Count | SampleValue::Unwrap(_))) {
            remove_unread_formats(&mut stages, extractor.as_ref(), grouping);
        }
        let hints = parser_hints(&stages, output, extractor.as_ref());
        let series = SeriesLabels::new(grouping, extractor.as_ref().map(|extractor| &extractor.label));
        let requirements = Requirements::new(&stages, output, &hints, &series, extractor.as_ref());
        let compiled = CompiledPipeline {
            operators: stages.into_iter().map(|stage| stage.operator).collect(),
            hints,
            series,
            extractor,
            counts_bytes: matches!(value, Some(SampleValue::Bytes)),
            requirements,
        };
        Ok(Self { compiled: Arc::new(compiled) })
    }

    /// Columns that the pipeline needs besides time. [`SampleValue::Bytes`] alone does not need the text,
    /// only its length.
    pub fn projection(&self) -> Projection {
        self.compiled.requirements.projection
    }

    /// Converts a number from [`model::NumberBodies`] to a sample value.
    pub fn value_of(&self, number: f64) -> f64 {
        self.compiled.value_of(number)
    }

    /// Returns a row reduction that leaves the samples unchanged, or `None` if whole rows are needed. The sample of a reduced row does not
    /// depend on its timestamp.
    pub fn reduction(&self) -> Option<&Reduction> {
        self.compiled.requirements.reduction.as_ref()
    }

    /// Takes over the reduction of `grouped`, which has the same stages, for a caller that applies that grouping itself. It has no
    /// effect once the pipeline was cloned.
    pub(super) fn reduce_like(&mut self, grouped: &Self) {
        if let Some(compiled) = Arc::get_mut(&mut self.compiled) {
            compiled.requirements.reduction = grouped.reduction().cloned();
        }
    }

    /// Reduced rows that are enough to find lines that cannot pass. `None` if the pipeline returns samples or
    /// has no filter on fields of the text.
    pub fn prefilter_reduction(&self) -> Option<&Reduction> {
        self.compiled.requirements.prefilter_reduction.as_ref()
    }

    /// Binds the pipeline to the labels of a stream.
    pub fn for_stream(&self, labels: &Labels) -> StreamPipeline {
        let mut pipeline = StreamPipeline {
            compiled: self.compiled.clone(),
            stream: StreamLabels::new(labels),
            unchanged_series: Labels::default(),
        };
        let mut series = Vec::new();
        self.compiled.series.write(&pipeline.row(&mut LabelSet::default(), 0), &mut series);
        pipeline.unchanged_series = LabelsRef::from_canonical(&series).to_owned();
        pipeline
    }
}

/// Stages in the order of execution. As in Loki, line filters move to the front, but not past a stage whose
/// new text they must see.
fn execution_order(stages: &[Stage]) -> impl Iterator<Item = &Stage> {
    let changes_text = |stage: &Stage| stage.properties().text == TextEffect::Changed;
    stages.split_inclusive(changes_text).flat_map(|part| {
        let is_line_filter = |stage: &&Stage| stage.properties().is_line_filter();
        part.iter().filter(is_line_filter).chain(part.iter().filter(move |stage| !is_line_filter(stage)))
    })
}

/// Removes `line_format` stages whose text and error are never read, if the samples do not depend on the text. Grafana's log volume chart
/// counts the lines of arbitrary queries. As in Loki, such a template cannot fail the query.
fn remove_unread_formats(
    stages: &mut Vec<CompiledStage<'_>>,
    extractor: Option<&SampleExtractor>,
    grouping: Option<&Grouping>,
) {
    let has_error = |names: &[&str]| names.iter().any(|name| name.starts_with("__error"));
    let mut names: Vec<&str> =
        grouping.iter().flat_map(|grouping| &grouping.labels).map(String::as_str).collect();
    extractor
        .iter()
        .flat_map(|extractor| &extractor.filters)
        .for_each(|filter| filter.label_names(&mut names));
    if has_error(&names) {
        return;
    }
    let is_format = |stage: &CompiledStage<'_>| matches!(stage.operator, Operator::LineFormat(_));
    let is_reader = |stage: &CompiledStage<'_>| {
        let mut names = Vec::new();
        stage.operator.needed_labels(&mut names);
        !is_format(stage) && (stage.properties.input != Input::Labels || has_error(&names))
    };
    // No stage after the last reader looks at the text or at errors, so the formats there can be removed.
    let unread = stages.split_off(stages.iter().rposition(is_reader).map_or(0, |at| at + 1));
    stages.extend(unread.into_iter().filter(|stage| !is_format(stage)));
}

/// Two numbers with which [`StreamPipeline::evaluate_template`] tests a pipeline.
const TEST_NUMBERS: [u32; 2] = [7, 123_456_789];

/// The pipeline's result for all bodies that share one template and differ only in their number.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum TemplateResult<S> {
    /// The pipeline drops each body.
    Dropped,
    /// The number of each body is a sample of this series.
    Samples(S),
    /// The pipeline must run on each body.
    Unknown,
}

impl StreamPipeline {
    /// Evaluates the pipeline for all bodies that are `template` with some number, in rows without metadata. Only for pipelines
    /// whose reduction names a number.
    ///
    /// Two test numbers are enough. In such a pipeline only `unwrap` reads the number, and the JSON and
    /// logfmt parsers treat all digits alike. Patterns and regular expressions might not, but a page offers a
    /// template for them only if it has proved that they do. So if the unwrapped label equals the number in
    /// both tests, it does so in all bodies.
    pub fn evaluate_template(
        &self,
        scratch: &mut Scratch,
        template: &NumberTemplate,
    ) -> TemplateResult<Labels> {
        let [first, second] = TEST_NUMBERS.map(|number| {
            let text = template.with(number.into());
            let row = RowRef { ts_ns: 0, body: &text, metadata: LabelsRef::EMPTY };
            match self.sample(scratch, row, text.len()) {
                None => TemplateResult::Dropped,
                Some(sample) if sample.has_error || sample.value != self.compiled.value_of(number.into()) => {
                    TemplateResult::Unknown
                }
                Some(sample) => TemplateResult::Samples(sample.labels.to_owned()),
            }
        });
        if first == second { first } else { TemplateResult::Unknown }
    }

    /// Evaluates the pipeline on a row; `None` if a stage drops it. Only for [`PipelineOutput::Lines`].
    pub fn line<'s>(&'s self, scratch: &'s mut Scratch, row: RowRef<'s>) -> Option<ProcessedLine<'s>> {
        let has_new_text = self.run(scratch, &row)?;
        let Scratch { labels, text, label_bytes, .. } = scratch;
        let text = if has_new_text { &*text } else { row.body };
        Some(ProcessedLine { text, labels, stream: &self.stream, label_bytes })
    }

    /// Evaluates the pipeline on a row and returns its sample; `None` if a stage drops the row or it has no
    /// value. Only for [`PipelineOutput::Samples`]. `body_bytes` is the length of the body, which may be
    /// missing in `row` itself (see [`Pipeline::projection`]).
    pub fn sample<'s>(
        &'s self,
        scratch: &'s mut Scratch,
        row: RowRef<'s>,
        body_bytes: usize,
    ) -> Option<Sample<'s>> {
        let has_new_text = self.run(scratch, &row)?;
        let Scratch { labels, text, label_bytes, .. } = scratch;
        let value = match &self.compiled.extractor {
            Some(extractor) => extractor.value(&mut self.row(labels, row.ts_ns))?,
            None if !self.compiled.counts_bytes => 1.0,
            None if has_new_text => text.len() as f64,
            None => body_bytes as f64,
        };
        if labels.is_unchanged() {
            return Some(Sample { value, labels: self.unchanged_series.as_ref(), has_error: false });
        }
        label_bytes.clear();
        self.compiled.series.write(&self.row(labels, row.ts_ns), label_bytes);
        let series = LabelsRef::from_canonical(label_bytes);
        Some(Sample { value, labels: series, has_error: has_error(labels, series) })
    }

    fn row<'a>(&'a self, labels: &'a mut LabelSet, ts_ns: i64) -> Row<'a> {
        Row { stream: &self.stream, labels, hints: &self.compiled.hints, ts_ns }
    }

    /// Runs all stages. Returns whether the line has a new text in [`Scratch::text`], or `None` if it is
    /// dropped.
    fn run(&self, scratch: &mut Scratch, row: &RowRef<'_>) -> Option<bool> {
        let Scratch { labels, text, next_text, buffers, .. } = scratch;
        labels.clear();
        for (name, value) in row.metadata.iter().filter(|(name, _)| *name != model::RENAMED_FIELDS) {
            add_metadata(labels, &self.stream, name, value, &mut buffers.suffixed);
        }
        let mut current = self.row(labels, row.ts_ns);
        let mut has_new_text = false;
        for operator in &self.compiled.operators {
            let input = if has_new_text { &**text } else { row.body };
            match operator.run((row, input), &mut current, buffers, next_text) {
                Outcome::Drop => return None,
                Outcome::Pass => {}
                Outcome::NewText => {
                    std::mem::swap(text, next_text);
                    has_new_text = true;
                }
            }
        }
        Some(has_new_text)
    }
}

/// Whether a sample fails the query. A field called `__error__` does that too.
fn has_error(labels: &LabelSet, series: LabelsRef<'_>) -> bool {
    let may_have_error = labels.error().is_some() || labels.was_extracted(Name::new(ERROR_LABEL));
    may_have_error
        && series.get(ERROR_LABEL).is_some_and(|error| !error.is_empty())
        && series.get(PRESERVE_ERROR_LABEL) != Some("true")
}

/// Adds a pair of structured metadata. A name that the stream has too gets a suffix; a pair without a value
/// is left out.
fn add_metadata(
    labels: &mut LabelSet,
    stream: &StreamLabels,
    name: &str,
    value: &str,
    suffixed: &mut String,
) {
    if value.is_empty() {
        return;
    }
    let mut name = Name::new(name);
    if stream.get(name).is_some() {
        suffixed.clear();
        suffixed.push_str(name.text());
        suffixed.push_str(EXTRACTED_SUFFIX);
        name = Name::new(suffixed);
    }
    labels.set(Category::Metadata, name, value);
}

/// A line that passed the pipeline.
#[derive(Debug)]
pub struct ProcessedLine<'s> {
    text: &'s [u8],
    labels: &'s LabelSet,
    stream: &'s StreamLabels,
    /// Buffer for the label set of the last method call.
    label_bytes: &'s mut Vec<u8>,
}

impl<'s> ProcessedLine<'s> {
    /// Text of the line. It borrows from the row if no stage changed it.
    pub fn text(&self) -> &'s [u8] {
        self.text
    }

    /// Returns all labels, including error labels.
    pub fn labels(&mut self) -> LabelsRef<'_> {
        if self.labels.is_unchanged() {
            return self.stream.as_ref();
        }
        self.write_labels(|_| true)
    }

    /// Labels of the stream, without those that a stage removed or replaced.
    pub fn stream_labels(&mut self) -> LabelsRef<'_> {
        if self.labels.is_unchanged() {
            return self.stream.as_ref();
        }
        self.write_labels(|category| category == Category::Stream)
    }

    /// Structured metadata.
    pub fn metadata_labels(&mut self) -> LabelsRef<'_> {
        self.write_labels(|category| category == Category::Metadata)
    }

    /// Returns the labels that the pipeline has created, including error labels.
    pub fn parsed_labels(&mut self) -> LabelsRef<'_> {
        self.write_labels(|category| category == Category::Parsed)
    }

    fn write_labels(&mut self, includes: impl Fn(Category) -> bool) -> LabelsRef<'_> {
        self.label_bytes.clear();
        self.labels.write(self.stream, self.label_bytes, |_, category| includes(category));
        LabelsRef::from_canonical(self.label_bytes)
    }
}

/// A number with the labels of its series.
#[derive(Clone, Copy, Debug)]
pub struct Sample<'s> {
    /// The number.
    pub value: f64,
    /// Labels of the series. If the line has an error, these are all its labels, whatever the grouping.
    pub labels: LabelsRef<'s>,
    /// Whether the sample fails the query: it has an error, and the query does not group by errors.
    pub has_error: bool,
}

#[cfg(test)]
mod tests;
