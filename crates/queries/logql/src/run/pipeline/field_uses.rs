//! Finds the fields whose exact values a pipeline does not need: fields that only filters test, and the field
//! that only `unwrap` reads. The store can then return fewer distinct lines, and the pipeline runs once per
//! distinct line.
//!
//! `LabelUses::new` collects everything that reads labels, and `LabelUses::use_of` classifies each field. For
//! example, in `sum(count_over_time({app="a"} | json | status >= 500 [1m]))`, all that matters about `status`
//! is whether it passes the filter, so `tested_field` gives the store a function that computes this outcome.

use super::stage::{CompiledStage, Condition, Operator};
use super::unwrap::SampleExtractor;
use crate::reserved_labels::EXTRACTED_SUFFIX;
use model::FieldProjection;
use model::fields::{Comparisons, LineFormat, TestedField};
use std::ops::RangeInclusive;
use std::sync::Arc;

/// Maximum number of conditions on a tested field, because each condition takes one bit of a `u8` result.
const CONDITIONS_MAX: usize = u8::BITS as usize;

/// Everything that reads labels in a pipeline whose parsers need only fields.
#[derive(Default)]
struct LabelUses<'a> {
    /// Conditions on single labels.
    conditions: Vec<&'a Condition>,
    /// Conditions that every line must meet to pass the pipeline.
    required: Vec<&'a Condition>,
    /// Labels whose values are needed as they are.
    exact: Vec<&'a str>,
    /// Label that `unwrap` reads as a number.
    number: Option<&'a str>,
    /// Label of each projected field, if the parser names its labels.
    labels: Option<Vec<&'a str>>,
}

/// The way in which a pipeline uses one field.
enum FieldUse {
    /// Its value is needed as it is, or nothing reads it.
    Value,
    /// Only `unwrap` reads it, as a number.
    Number,
    /// Only these conditions read it.
    Tests(Vec<Condition>),
}

/// Annotates `fields` with how the pipeline uses each field. `series_labels` are the only labels that appear in the result.
pub(super) fn with_uses(
    mut fields: FieldProjection,
    stages: &[CompiledStage<'_>],
    extractor: Option<&SampleExtractor>,
    series_labels: &[String],
) -> FieldProjection {
    let Some(uses) = LabelUses::new(stages, extractor, series_labels) else { return fields };
    let has_keys = fields.format.has_keys();
    // In a format without keys, the store may treat any capture as the number, so no other stage may read the
    // captures.
    let is_parser_alone = stages.len() == 1 && uses.conditions.is_empty();
    let may_be_logfmt = fields.format != LineFormat::Json;
    for (at, field) in fields.names.iter().enumerate() {
        let may_be_error_label = field.starts_with("__");
        let is_repeated = fields.names[..at].contains(field);
        if may_be_error_label || is_repeated {
            continue;
        }
        match uses.use_of(field, &fields.names) {
            FieldUse::Number if has_keys || is_parser_alone => {
                fields.number.get_or_insert_with(|| field.clone());
                // Where a capture ends depends on the bytes of its value, so these must not change.
                fields.number_reader =
                    extractor.and_then(SampleExtractor::number_reader).filter(|_| has_keys);
            }
            FieldUse::Tests(conditions) if has_keys && conditions.len() <= CONDITIONS_MAX => {
                fields.tested.push(tested_field(
                    field,
                    conditions,
                    uses.required_range(field),
                    may_be_logfmt,
                ));
            }
            _ => {}
        }
    }
    fields
}

impl<'a> LabelUses<'a> {
    /// Returns `None` if a stage may read any label.
    fn new(
        stages: &'a [CompiledStage<'_>],
        extractor: Option<&'a SampleExtractor>,
        series_labels: &'a [String],
    ) -> Option<Self> {
        let mut uses = Self { exact: series_labels.iter().map(String::as_str).collect(), ..Self::default() };
        for stage in stages {
            match &stage.operator {
                Operator::LabelFilter(condition) => {
                    condition.single_conditions(&mut uses.conditions);
                    condition.conjuncts(&mut uses.required);
                }
                Operator::Drop(selection) | Operator::Keep(selection) => {
                    uses.exact.extend(selection.matched_labels());
                }
                Operator::JsonExtractions(parser) => uses.labels = Some(parser.label_names()),
                Operator::LogfmtExtractions(_, parser) => uses.labels = Some(parser.label_names()),
                Operator::Json
                | Operator::Logfmt(_)
                | Operator::Pattern(_)
                | Operator::Regexp(_)
                | Operator::Parse => {}
                _ => return None,
            }
        }
        if let Some(extractor) = extractor {
            extractor.filters.iter().for_each(|filter| filter.single_conditions(&mut uses.conditions));
            let label = extractor.label.get().text();
            if extractor.number_reader().is_some() {
                uses.number = Some(label)
            } else {
                uses.exact.push(label)
            }
        }
        Some(uses)
    }

    /// Classifies `field`, which is one of the projected `fields`.
    fn use_of(&self, field: &str, fields: &[String]) -> FieldUse {
        let comes_from_field = |label: &str| self.may_come_from(label, field, fields);
        if self.exact.iter().copied().any(comes_from_field) {
            return FieldUse::Value;
        }
        let tests_field = |condition: &&Condition| condition.single_label().is_some_and(comes_from_field);
        let conditions: Vec<Condition> =
            self.conditions.iter().copied().filter(tests_field).cloned().collect();
        let is_unwrapped = self.number.is_some_and(comes_from_field);
        let is_tested = !conditions.is_empty();
        if is_unwrapped && !is_tested {
            FieldUse::Number
        } else if is_tested && !is_unwrapped {
            FieldUse::Tests(conditions)
        } else {
            FieldUse::Value
        }
    }

    /// Returns the range in which the number in `field` must lie to pass all filters; see
    /// [`Comparisons::required`].
    fn required_range(&self, field: &str) -> Option<RangeInclusive<f64>> {
        // Parsers and queries over several tenants rename labels, so a label with such a name can exist without the field.
        if self.labels.is_some() || field.ends_with(EXTRACTED_SUFFIX) || field.ends_with("__") {
            return None;
        }
        let conditions = self.required.iter().filter(|condition| condition.single_label() == Some(field));
        let ranges = conditions.filter_map(|condition| condition.comparisons()?.required);
        ranges.reduce(|a, b| a.start().max(*b.start())..=a.end().min(*b.end()))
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

/// Builds the store's test for the field `name`. Its outcome has one bit per condition, or is `None` if the
/// exact value is needed.
fn tested_field(
    name: &str,
    conditions: Vec<Condition>,
    required: Option<RangeInclusive<f64>>,
    may_be_logfmt: bool,
) -> TestedField {
    let tests = conditions.iter().map(Condition::describe_test);
    let description =
        Vec::from_iter(tests.chain(required.iter().map(|range| format!("in {range:?}")))).join(", ");
    let comparisons = common_comparisons(&conditions, required);
    let outcome = move |value: &str| {
        // Parsers change or skip such values, so the label's text could differ from `value`.
        let is_special =
            |c: char| matches!(c, '\\' | char::REPLACEMENT_CHARACTER) || (may_be_logfmt && c == '=');
        if value.is_empty() || value.contains(is_special) {
            return None;
        }
        let mut outcome_bits = 0_u8;
        for condition in &conditions {
            outcome_bits = (outcome_bits << 1) | u8::from(condition.holds_for(value)?);
        }
        Some(outcome_bits)
    };
    TestedField { name: name.to_owned(), description, outcome: Arc::new(outcome), comparisons }
}

/// The comparisons of all `conditions`, if each compares numbers of the same kind.
fn common_comparisons(
    conditions: &[Condition],
    required: Option<RangeInclusive<f64>>,
) -> Option<Comparisons> {
    let (first, others) = conditions.split_first()?;
    let mut all = Comparisons { required, ..first.comparisons()? };
    for condition in others {
        all.thresholds.extend(condition.comparisons().filter(|other| other.reader == all.reader)?.thresholds);
    }
    Some(all)
}
