//! Parts of a row that a pipeline needs. The store reads and decodes only these.

use super::field_uses::with_uses;
use super::parser_hints::{LabelNeeds, ParserHints, with_error_labels, with_unsuffixed};
use super::series_labels::SeriesLabels;
use super::stage::{CompiledStage, Condition, Operator};
use super::unwrap::SampleExtractor;
use super::{PipelineOutput, SampleValue};
use crate::reserved_labels::ERROR_LABEL;
use logql_syntax::ast::Grouping;
use logql_syntax::properties::{Input, LabelEffect};
use model::fields::LineFormat;
use model::{FieldProjection, Projection, Reduction};

/// Parts of a row that a pipeline needs.
#[derive(Debug)]
pub(super) struct Requirements {
    /// Columns that are needed.
    pub(super) projection: Projection,
    /// A row reduction that leaves the samples unchanged, or `None` if whole rows are needed.
    pub(super) reduction: Option<Reduction>,
    /// A row reduction that is sufficient to tell which lines are dropped, or `None` if that needs whole lines.
    pub(super) prefilter_reduction: Option<Reduction>,
}

impl Requirements {
    pub(super) fn new(
        stages: &[CompiledStage<'_>],
        output: PipelineOutput<'_>,
        hints: &ParserHints,
        series: &SeriesLabels,
        extractor: Option<&SampleExtractor>,
    ) -> Self {
        let runs = |stage: &&CompiledStage<'_>| {
            !(hints.needs_nothing() && stage.properties.labels == LabelEffect::Extracted)
        };
        let reads_text = |stage: &CompiledStage<'_>| stage.properties.input != Input::Labels;
        let is_line_filter = |stage: &CompiledStage<'_>| stage.properties.is_line_filter();
        let has_lines = matches!(output, PipelineOutput::Lines);
        let projection = Projection {
            body: has_lines || stages.iter().filter(runs).any(reads_text),
            metadata: extractor.is_some()
                || !series.is_empty()
                || !stages.iter().filter(runs).all(is_line_filter),
        };
        let (reduction, prefilter_reduction) = match output {
            PipelineOutput::Lines => (None, prefilter_reduction(stages)),
            // Sums of bytes need the length of the whole text.
            PipelineOutput::Samples { value: SampleValue::Bytes, .. } => (None, None),
            PipelineOutput::Samples { grouping, .. } => {
                (sample_reduction(stages, hints, projection, extractor, grouping), None)
            }
        };
        Self { projection, reduction, prefilter_reduction }
    }
}

/// Returns the reduction to the smallest rows that still give the same samples, or `None` if the whole text is needed.
fn sample_reduction(
    stages: &[CompiledStage<'_>],
    hints: &ParserHints,
    projection: Projection,
    extractor: Option<&SampleExtractor>,
    grouping: Option<&Grouping>,
) -> Option<Reduction> {
    // If the only stage is a join that searches whole texts for IDs, the text is kept, but the metadata can
    // still be reduced to the labels with these IDs.
    let has_fields =
        projection.body && !matches!(stages, [CompiledStage { operator: Operator::Join(_), .. }]);
    let fields = if has_fields { Some(needed_fields(stages, hints.needed_labels())?) } else { None };
    let fields = match grouping.filter(|grouping| !grouping.without && !hints.may_show_all_labels()) {
        Some(by) => fields.map(|fields| with_uses(fields, stages, extractor, &by.labels)),
        None => fields,
    };
    Some(Reduction { fields, names: hints.used_labels(), ..Reduction::default() })
}

/// Returns the reduction to the smallest rows that still show which lines the label filters drop. It keeps the fields needed by the stages
/// up to the last label filter. Later stages see incomplete lines, but they never drop a line.
fn prefilter_reduction(stages: &[CompiledStage<'_>]) -> Option<Reduction> {
    let is_join = |stage: &CompiledStage<'_>| matches!(stage.operator, Operator::Join(_));
    let last = stages
        .iter()
        .rposition(|stage| is_join(stage) || matches!(stage.operator, Operator::LabelFilter(_)))?;
    let (filtering, rest) = stages.split_at(last + 1);
    if rest.iter().any(|stage| stage.properties.is_filter()) {
        return None;
    }
    let mut names = Vec::new();
    filtering.iter().for_each(|stage| stage.operator.needed_labels(&mut names));
    let names = with_unsuffixed(names);
    // A join passes few lines as a rule, so it pays to read only the metadata first.
    let needs_no_text = filtering.iter().any(is_join)
        && filtering.iter().all(|stage| stage.properties.input == Input::Labels);
    let fields = if needs_no_text { None } else { Some(needed_fields(filtering, Some(names.clone()))?) };
    let fields = fields.map(|fields| with_uses(fields, filtering, None, &[]));
    Some(Reduction { fields, names: Some(with_error_labels(names)), ..Reduction::default() })
}

/// Returns the fields that can replace the full text. This is possible if the text is read by a single parser, or by `| json` and
/// `| logfmt` without parameters.
fn needed_fields(
    stages: &[CompiledStage<'_>],
    needed_labels: Option<Vec<String>>,
) -> Option<FieldProjection> {
    let mut readers = stages.iter().filter(|stage| stage.properties.input != Input::Labels);
    match [readers.next(), readers.next(), readers.next()].map(|stage| stage.map(|stage| &stage.operator)) {
        [Some(reader), None, _] => reader.needed_fields(needed_labels),
        [Some(Operator::Json), Some(Operator::Logfmt(flags)), None]
        | [Some(Operator::Logfmt(flags)), Some(Operator::Json), None]
            if !flags.strict && !flags.keep_empty =>
        {
            Some(FieldProjection::new(LineFormat::JsonAndLogfmt, needed_labels?))
        }
        _ => None,
    }
}

/// Hints for the parsers of a pipeline.
pub(super) fn parser_hints(
    stages: &[CompiledStage<'_>],
    output: PipelineOutput<'_>,
    extractor: Option<&SampleExtractor>,
) -> ParserHints {
    let conditions = conditions(stages, extractor);
    let PipelineOutput::Samples { grouping, .. } = output else { return ParserHints::all(conditions) };
    let mut names = Vec::new();
    stages.iter().for_each(|stage| stage.operator.needed_labels(&mut names));
    extractor
        .iter()
        .flat_map(|extractor| &extractor.filters)
        .for_each(|filter| filter.label_names(&mut names));
    ParserHints::for_samples(LabelNeeds {
        stage_labels: names,
        grouping,
        unwrapped_label: extractor.map(|extractor| extractor.label.get().text()),
        conditions,
        last_condition: extractor.and_then(|extractor| extractor.filters.last()),
    })
}

/// Whether a filter between the stages `before` and `after` sees its label with the value that a parser gave
/// it. This holds if no earlier stage can remove or change the label, and no parser follows the filter.
fn sees_parsed_value(
    condition: &Condition,
    before: &[CompiledStage<'_>],
    after: &[CompiledStage<'_>],
) -> bool {
    let Some(label) = condition.single_label().filter(|label| *label != ERROR_LABEL) else { return true };
    let may_change = |stage: &CompiledStage<'_>| match &stage.operator {
        Operator::Drop(labels) => labels.has_name(label),
        operator => matches!(operator, Operator::Keep(_) | Operator::LabelFormat(_)),
    };
    !before.iter().any(may_change)
        && after.iter().all(|stage| stage.properties.labels != LabelEffect::Extracted)
}

/// Conditions that parsers may test as soon as they find the label.
fn conditions(stages: &[CompiledStage<'_>], extractor: Option<&SampleExtractor>) -> Vec<Condition> {
    let of_stages = stages.iter().enumerate().filter_map(|(at, stage)| {
        let Operator::LabelFilter(condition) = &stage.operator else { return None };
        sees_parsed_value(condition, &stages[..at], &stages[at + 1..]).then(|| condition.clone())
    });
    // Loki combines several filters after `unwrap` into one, and does not test combinations early.
    let after_unwrap = extractor.and_then(|extractor| match &*extractor.filters {
        [filter] if sees_parsed_value(filter, stages, &[]) => Some(filter.clone()),
        _ => None,
    });
    // A filter does not see the error of a parser if `drop` removes it, as in the queries of Logs Drilldown.
    let clears_errors = stages
        .iter()
        .any(|stage| matches!(&stage.operator, Operator::Drop(labels) if labels.has_name(ERROR_LABEL)));
    let may_be_early =
        |condition: &Condition| !clears_errors || condition.single_label() != Some(ERROR_LABEL);
    of_stages.chain(after_unwrap).filter(may_be_early).collect()
}
