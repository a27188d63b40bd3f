//! Decides which filters of a pipeline the store evaluates while it reads.
//!
//! `Pushdown::new` walks the stages in order, tracks whether the text and the labels are still the stored
//! ones, and gives each stage a `Placement`. In `|= "error" | json | status="500"`, the store evaluates the
//! line filter, and the engine runs the other two stages. `required_fields` also passes `status="500"` to the
//! store as a required field value.

use super::search::SearchCondition;
use crate::reserved_labels::EXTRACTED_SUFFIX;
use base::{Error, Result};
use logql_syntax::ast::{LabelFilter, LineFilter, LineOp, LineOperand, NameOrMatcher, Search, Stage};
use logql_syntax::capture::{Piece, pieces};
use logql_syntax::properties::{Evaluation, LabelEffect, TextEffect};
use model::filter::TimeSet;
use model::go_regex::GoRegex;
use model::{FieldValue, MatchOp, Matcher, Needle, Predicate};
use query_shared::join::{Join, trace_id};
use std::sync::Arc;

/// Maximum number of labels that pushed-down label filters may name. Each label doubles the number of selections, because streams
/// that have the label and streams that lack it are read separately.
const FILTERED_LABELS_MAX: usize = 2;

/// Maximum number of selections into which the labels of searches may divide a selection.
const SEARCH_SELECTIONS_MAX: usize = 16;

/// A pipeline divided between store and engine.
#[derive(Debug)]
pub struct Pushdown {
    /// Conditions on the text of rows.
    pub predicates: Vec<Predicate>,
    /// Conditions on labels. Where a stream lacks the label, they apply to the metadata of its rows.
    pub label_matchers: Vec<Matcher>,
    /// Conditions of searches that the labels of a stream can satisfy too.
    pub label_searches: Vec<SearchCondition>,
    /// Field values that label filters after a parser require.
    pub fields: Vec<FieldValue>,
    /// Stages for the engine. They rely on the store having applied all conditions above.
    pub remaining_stages: Vec<Stage>,
    /// Where each stage is evaluated, in query order.
    pub placements: Vec<Placement>,
}

/// Place where a stage is evaluated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Placement {
    /// The store evaluates the whole stage.
    Store,
    /// The store drops rows that cannot pass, and the engine evaluates the stage on the rest.
    StoreAndEngine,
    /// The engine evaluates the stage.
    Engine,
}

impl Pushdown {
    /// Divides `stages`.
    ///
    /// Line filters are pushed down to the store as long as no earlier stage has changed the text. Label filters are pushed down only if
    /// all earlier stages are filters, because a label is then either a stream label, structured metadata, or empty.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a line filter that does not compile.
    pub fn new(stages: &[Stage]) -> Result<Self> {
        let mut pushdown = Self {
            predicates: Vec::new(),
            label_matchers: Vec::new(),
            label_searches: Vec::new(),
            fields: required_fields(stages),
            remaining_stages: Vec::new(),
            placements: Vec::with_capacity(stages.len()),
        };
        let mut is_stored_text = true;
        let mut follows_only_filters = true;
        let mut keeps_labels = true;
        for stage in stages {
            let properties = stage.properties();
            let placement = match properties.evaluation {
                Evaluation::LineFilter(filter) if is_stored_text => pushdown
                    .push_line_filter(filter)
                    .map_err(|reason| Error::invalid(format!("parse error : stage '{stage}' : {reason}")))?,
                Evaluation::LabelFilter(filter) if follows_only_filters => pushdown.push_label_filter(filter),
                Evaluation::Search(search) => pushdown.push_search(search)?,
                Evaluation::Join(stage) if stage.join.passes_nothing() => {
                    pushdown.predicates.push(Predicate::Times(TimeSet::new(Vec::new())));
                    Placement::StoreAndEngine
                }
                Evaluation::Join(stage)
                    if follows_only_filters || keeps_labels && stage.join.query.is_by_trace =>
                {
                    pushdown.push_join(&stage.join, follows_only_filters)
                }
                Evaluation::LineFilter(_)
                | Evaluation::Join(_)
                | Evaluation::LabelFilter(_)
                | Evaluation::Engine { .. }
                | Evaluation::WholeResult(_) => Placement::Engine,
            };
            if placement != Placement::Store {
                pushdown.remaining_stages.push(stage.clone());
            }
            pushdown.placements.push(placement);
            is_stored_text &= properties.text != TextEffect::Changed;
            keeps_labels &= matches!(properties.labels, LabelEffect::Unchanged | LabelEffect::Extracted);
            follows_only_filters &= properties.is_filter();
        }
        Ok(pushdown)
    }

    fn push_line_filter(&mut self, filter: &LineFilter) -> Result<Placement> {
        if let Some(exact) = store_filter(filter)? {
            self.predicates.push(Predicate::Line(exact));
            return Ok(Placement::Store);
        }
        let Some(necessary) = necessary_literal(filter) else { return Ok(Placement::Engine) };
        self.predicates.push(Predicate::Line(necessary));
        Ok(Placement::StoreAndEngine)
    }

    fn push_search(&mut self, search: &Search) -> Result<Placement> {
        let conditions = SearchCondition::all_of(search)?;
        let condition_count = conditions.len();
        let mut pushed_count = 0;
        for condition in conditions {
            let selections: usize =
                self.label_searches.iter().map(SearchCondition::selection_count).product();
            if selections * condition.selection_count() > SEARCH_SELECTIONS_MAX {
                continue;
            }
            pushed_count += 1;
            if condition.labels.is_empty() {
                self.predicates.push(Predicate::Record(condition.filter));
            } else {
                self.label_searches.push(condition);
            }
        }
        Ok(match pushed_count {
            count if count == condition_count => Placement::Store,
            0 => Placement::Engine,
            _ => Placement::StoreAndEngine,
        })
    }

    /// Lets the store drop the rows whose metadata fails `join`. A row that lacks the label is kept if the
    /// join is negated, or if the row may still get a value from its text.
    fn push_join(&mut self, join: &Join, follows_only_filters: bool) -> Placement {
        let is_any_label = join.label == trace_id::ANY_LABEL;
        let name = if is_any_label { trace_id::OTLP_LABEL } else { &join.label };
        let is_possible = is_stored_label(name) && self.label_count([name]) <= FILTERED_LABELS_MAX;
        let Some(keys) = join.keys.clone().filter(|_| is_possible) else { return Placement::Engine };
        let is_negated = join.is_negated;
        let passes_missing = is_negated || is_any_label || !follows_only_filters;
        self.label_matchers.push(Matcher::hint(name, move |values, results| {
            keys.contains_each(values, results);
            for (result, value) in results.iter_mut().zip(values) {
                *result = if value.is_empty() { passes_missing } else { *result != is_negated };
            }
        }));
        Placement::StoreAndEngine
    }

    /// Number of distinct labels that the store would test if the labels in `more` were added.
    fn label_count<'n>(&'n self, more: impl IntoIterator<Item = &'n str>) -> usize {
        let mut names: Vec<&str> =
            self.label_matchers.iter().map(|matcher| &*matcher.name).chain(more).collect();
        names.sort_unstable();
        names.dedup();
        names.len()
    }

    /// Pushes a label filter down if the store can evaluate all of it.
    fn push_label_filter(&mut self, filter: &LabelFilter) -> Placement {
        let mut matchers = Vec::new();
        if !collect_matchers(filter, &mut matchers) || !matchers.iter().all(|m| is_stored_label(&m.name)) {
            return Placement::Engine;
        }
        if self.label_count(matchers.iter().map(|matcher| &*matcher.name)) > FILTERED_LABELS_MAX {
            return Placement::Engine;
        }
        self.label_matchers.extend(matchers.into_iter().cloned());
        Placement::Store
    }
}

/// Returns the field values that a line must have to pass `stages`. They come from `=` filters after `json` or `logfmt`, up to the next
/// stage that changes labels or text. `parse` gives none: indexes have whole words, and its values can be parts of words or be computed.
fn required_fields(stages: &[Stage]) -> Vec<FieldValue> {
    let is_parser = |stage: &&Stage| matches!(stage, Stage::Json(_) | Stage::Logfmt { .. });
    let plain = stages
        .iter()
        .take_while(|stage| is_parser(stage) || stage.properties().is_filter() || drops_only_errors(stage));
    let mut matchers = Vec::new();
    for stage in plain.skip_while(|stage| !is_parser(stage)) {
        if let Stage::LabelFilter(filter) = stage {
            // The collected matchers must hold, whatever else the filter has.
            collect_matchers(filter, &mut matchers);
        }
    }
    matchers.retain(|matcher| {
        matcher.op == MatchOp::Equal && !matcher.value.is_empty() && is_stored_label(&matcher.name)
    });
    matchers.iter().map(|m| FieldValue { name: m.name.to_string(), value: m.value.to_string() }).collect()
}

/// Whether `stage` drops only labels that the engine generates, such as `__error__`. Logs Drilldown puts such
/// a stage after its parsers.
fn drops_only_errors(stage: &Stage) -> bool {
    let is_reserved =
        |item: &NameOrMatcher| matches!(item, NameOrMatcher::Name(name) if name.starts_with("__"));
    matches!(stage, Stage::Drop(items) if items.iter().all(is_reserved))
}

/// Collects the matchers of `filter`. Returns false if the filter is not a plain conjunction of matchers.
fn collect_matchers<'f>(filter: &'f LabelFilter, matchers: &mut Vec<&'f Matcher>) -> bool {
    match filter {
        LabelFilter::Text(matcher) => {
            matchers.push(matcher);
            true
        }
        LabelFilter::And(left, right) => {
            collect_matchers(left, matchers) && collect_matchers(right, matchers)
        }
        LabelFilter::Or(..)
        | LabelFilter::Number { .. }
        | LabelFilter::Duration { .. }
        | LabelFilter::Bytes { .. }
        | LabelFilter::Ip { .. } => false,
    }
}

/// Whether the store knows a label by this name. The engine makes labels such as `__error__`, and renames
/// metadata that has the name of a stream label.
fn is_stored_label(name: &str) -> bool {
    !name.starts_with("__") && !name.ends_with(EXTRACTED_SUFFIX)
}

/// Converts `filter` to the store's form. Returns `None` for pattern filters and `ip()` filters, which the
/// store cannot evaluate.
fn store_filter(filter: &LineFilter) -> Result<Option<model::LineFilter>> {
    let negated = match filter.op {
        LineOp::Contains | LineOp::Regex => false,
        LineOp::NotContains | LineOp::NotRegex => true,
        LineOp::Pattern | LineOp::NotPattern => return Ok(None),
    };
    let mut any: Vec<Needle> = Vec::with_capacity(filter.any.len());
    for operand in &filter.any {
        let LineOperand::Text(text) = operand else { return Ok(None) };
        any.push(needle(filter.op, text)?);
    }
    Ok(Some(model::LineFilter { negated, any }))
}

/// The longest text between the captures of a pattern filter. Each line that passes the filter contains it.
fn necessary_literal(filter: &LineFilter) -> Option<model::LineFilter> {
    let (LineOp::Pattern, [LineOperand::Text(pattern)]) = (filter.op, &*filter.any) else { return None };
    let literals = pieces(pattern).into_iter().filter_map(|piece| match piece {
        Piece::Literal(text) => Some(text),
        Piece::Capture(_) => None,
    });
    let longest = literals.max_by_key(|text| text.len())?;
    Some(model::LineFilter { negated: false, any: vec![Needle::text(longest.as_bytes())] })
}

/// Compiles an operand of `|=`, `!=`, `|~` or `!~`.
///
/// # Errors
/// The message of Go's parser for an invalid regular expression.
pub fn needle(op: LineOp, text: &str) -> Result<Needle> {
    if !matches!(op, LineOp::Regex | LineOp::NotRegex) {
        return Ok(Needle::text(text.as_bytes()));
    }
    let regex = GoRegex::new(text)?;
    // Plain search is much faster than a regular expression that can only match one text.
    match regex.exact_literals() {
        Some([literal]) => Ok(Needle::text(literal)),
        _ => Ok(Needle::Regex(Arc::new(regex))),
    }
}

#[cfg(test)]
mod tests;
