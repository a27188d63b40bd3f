//! Finds the fields of which a pipeline needs less than their values: those that only filters test, and the one that only
//! `unwrap` reads. The store then gives fewer distinct lines, and the pipeline runs once for each of them.

use super::stage::{CompiledStage, Condition, Operator};
use super::unwrap::SampleExtractor;
use crate::reserved_labels::EXTRACTED_SUFFIX;
use model::FieldProjection;
use model::fields::{LineFormat, TestedField};
use std::sync::Arc;

/// Most conditions on a tested field: each has a bit of the outcome.
const CONDITIONS_MAX: usize = u8::BITS as usize;

/// Everything that reads labels in a pipeline whose parsers need only fields.
#[derive(Default)]
struct LabelUses<'a> {
    /// Conditions on single labels.
    conditions: Vec<&'a Condition>,
    /// Labels whose values are needed as they are.
    exact: Vec<&'a str>,
    /// Label that `unwrap` reads as a plain number.
    number: Option<&'a str>,
    /// Label of each projected field, if the parser names its labels.
    labels: Option<Vec<&'a str>>,
}

/// Adds to `fields` how they are used. `series_labels` are the only labels that the result shows.
pub(super) fn with_uses(
    mut fields: FieldProjection,
    stages: &[CompiledStage<'_>],
    extractor: Option<&SampleExtractor>,
    series_labels: &[String],
) -> FieldProjection {
    let Some(uses) = LabelUses::new(stages, extractor, series_labels) else { return fields };
    let is_traced = fields.format.has_keys();
    // Names that begin with `__` are also those of errors.
    for (at, field) in fields.names.iter().enumerate().filter(|(_, field)| !field.starts_with("__")) {
        let reads = |label: &str| uses.may_come_from(label, field, &fields.names);
        if fields.names[..at].contains(field) || uses.exact.iter().any(|label| reads(label)) {
            continue;
        }
        let conditions =
            uses.conditions.iter().filter(|condition| condition.single_label().is_some_and(reads));
        let conditions: Vec<Condition> = conditions.map(|condition| (*condition).clone()).collect();
        match (uses.number.is_some_and(reads), conditions.len()) {
            // The store may take any capture for the number, so no stage may read the others.
            (true, 0) if is_traced || stages.len() == 1 && uses.conditions.is_empty() => {
                fields.number.get_or_insert_with(|| field.clone());
            }
            (false, 1..=CONDITIONS_MAX) if is_traced => {
                fields.tested.push(tested_field(field, conditions, fields.format != LineFormat::Json));
            }
            _ => {}
        }
    }
    fields
}

impl<'a> LabelUses<'a> {
    /// `None` if a stage may read any label.
    fn new(
        stages: &'a [CompiledStage<'_>],
        extractor: Option<&'a SampleExtractor>,
        series_labels: &'a [String],
    ) -> Option<Self> {
        let mut uses = Self { exact: series_labels.iter().map(String::as_str).collect(), ..Self::default() };
        for stage in stages {
            match &stage.operator {
                Operator::LabelFilter(condition) => condition.single_conditions(&mut uses.conditions),
                Operator::Drop(selection) | Operator::Keep(selection) => {
                    uses.exact.extend(selection.matched_labels());
                }
                Operator::JsonExtractions(parser) => uses.labels = Some(parser.label_names()),
                Operator::LogfmtExtractions(_, parser) => uses.labels = Some(parser.label_names()),
                Operator::Json | Operator::Logfmt(_) | Operator::Pattern(_) | Operator::Regexp(_) => {}
                _ => return None,
            }
        }
        if let Some(extractor) = extractor {
            extractor.filters.iter().for_each(|filter| filter.single_conditions(&mut uses.conditions));
            let label = extractor.label.get().text();
            if extractor.reads_plain_numbers() { uses.number = Some(label) } else { uses.exact.push(label) }
        }
        Some(uses)
    }

    /// Whether `label` may have the value of `field`, which is one of the projected `fields`.
    fn may_come_from(&self, label: &str, field: &str, fields: &[String]) -> bool {
        let is_label = |name: &str| label == name || label.strip_suffix(EXTRACTED_SUFFIX) == Some(name);
        match &self.labels {
            Some(labels) => labels.iter().zip(fields).any(|(name, source)| source == field && is_label(name)),
            None => is_label(field),
        }
    }
}

fn tested_field(name: &str, conditions: Vec<Condition>, may_be_logfmt: bool) -> TestedField {
    let description = conditions.iter().map(Condition::describe_test).collect::<Vec<_>>().join(", ");
    let outcome = move |value: &str| {
        // Parsers change or skip such values, so the label would be another text.
        let is_special =
            |c: char| matches!(c, '\\' | char::REPLACEMENT_CHARACTER) || may_be_logfmt && c == '=';
        if value.is_empty() || value.contains(is_special) {
            return None;
        }
        conditions
            .iter()
            .try_fold(0, |bits, condition| Some(bits << 1 | u8::from(condition.holds_for(value)?)))
    };
    TestedField { name: name.to_owned(), description, outcome: Arc::new(outcome) }
}
