//! Decides which parts of a selection the store may evaluate on unmasked data.
//!
//! The reader's filters must behave as if they saw only masked values. `ReadPlan::new` pushes a predicate
//! down to the store if `stored_predicate` finds an equivalent for stored rows. Every other predicate is
//! tested after masking, and `prefilter` may derive a weaker filter from it, with which the store can still
//! skip lines. The projection and the reduction are then widened to include the data that masking and those
//! later tests need.

use super::matchers::{StreamMatchers, is_exact};
use super::tested_fields::stored_tests;
use crate::masker::{LabelScope, Masker};
use crate::{MASK, renaming, text};
use model::{
    FieldProjection, LineFilter, Matcher, Needle, Predicate, Projection, RecordFilter, Reduction, Selection,
};
use std::sync::Arc;

/// A selection, divided between the store and the wrapper.
pub struct ReadPlan {
    pub masker: Masker,
    pub matchers: StreamMatchers,
    /// The reader's selection.
    pub wanted: Selection,
    /// The selection that is sent to the store. It has separate statistics, which the reader does not see
    /// directly.
    pub stored: Selection,
    /// Filters that the store uses to skip lines. A line that passes only because of a hidden value must not count in the statistics.
    pub prefilters: Vec<Predicate>,
    /// Predicates that are tested on masked rows.
    pub predicates: Vec<Predicate>,
}

impl ReadPlan {
    pub fn new(masker: Masker, matchers: StreamMatchers, wanted: Selection) -> Self {
        let mut pushed = Vec::new();
        let mut prefilters = Vec::new();
        let mut predicates = Vec::new();
        for predicate in &wanted.predicates {
            match stored_predicate(&masker, predicate) {
                Some(stored) => pushed.push(stored),
                None => {
                    prefilters.extend(prefilter(&masker, predicate));
                    predicates.push(predicate.clone());
                }
            }
        }
        pushed.extend(prefilters.iter().cloned());
        let tests_records = predicates.iter().any(|one| matches!(one, Predicate::Record(_)));
        // A reader without a reduction may sum the lengths of bodies, which masks change.
        let needs_lengths = wanted.reduction.is_none() && !wanted.signal.has_floats();
        let body = wanted.projection.body || needs_lengths || !predicates.is_empty();
        let projection = Projection {
            body,
            metadata: wanted.projection.metadata
                || (body && masker.may_hide_lines())
                || tests_records
                || predicates.iter().any(|one| matches!(one, Predicate::Metadata(_))),
        };
        let keeps_all_rows = predicates.is_empty() && matchers.masked.is_empty();
        let may_reduce = predicates.is_empty() || wanted.signal.has_text_bodies() && !tests_records;
        let reduction = wanted.reduction.as_ref().filter(|_| may_reduce);
        // Every field is listed explicitly, so that adding a new kind of pushdown forces a decision here.
        let stored = Selection {
            tenant: wanted.tenant.clone(),
            signal: wanted.signal,
            range: wanted.range,
            matchers: matchers.stored.clone(),
            // This hint is not passed on, because the rows that a store returns in spite of it would reveal which words their
            // page contains.
            fields: Vec::new(),
            projection,
            reduction: reduction.map(|wanted| {
                Arc::new(stored_reduction(&masker, &matchers, wanted, projection, !predicates.is_empty()))
            }),
            direction: wanted.direction,
            limit_hint: wanted.limit_hint,
            // Other nodes receive no hints, so they would count rows that fail a hint towards the limit.
            row_limit: wanted.row_limit.filter(|_| keeps_all_rows && !pushed.iter().any(Predicate::is_hint)),
            shard: wanted.shard,
            running_at_ns: wanted.running_at_ns,
            predicates: pushed,
            budget: wanted.budget.clone(),
            stats: Arc::default(),
            completeness: wanted.completeness.clone(),
        };
        Self { masker, matchers, wanted, stored, prefilters, predicates }
    }
}

/// Returns a predicate that accepts exactly the stored rows whose masked forms pass `predicate`. Returns
/// `None` if `predicate` has to be tested after masking.
fn stored_predicate(masker: &Masker, predicate: &Predicate) -> Option<Predicate> {
    match predicate {
        Predicate::Times(_) => Some(predicate.clone()),
        Predicate::Key(_) | Predicate::Keys(_) => {
            (!masker.signal.has_text_bodies()).then(|| predicate.clone())
        }
        Predicate::Line(_) | Predicate::Record(_) => None,
        Predicate::Metadata(matcher) if is_exact(masker, LabelScope::Row, matcher) => Some(predicate.clone()),
        Predicate::Metadata(matcher) => {
            // A masked number becomes a string, so masking can add this string label to a span that lacked
            // it. The store cannot decide a matcher that treats the mask and a missing label differently.
            if !masker.typed_labels(&matcher.name).is_empty()
                && matcher.matches(MASK) != matcher.matches_empty()
            {
                return None;
            }
            let masker = masker.clone();
            let test = matcher.clone();
            Some(Predicate::Metadata(Matcher::hint(&matcher.name, move |values, results| {
                for (result, value) in results.iter_mut().zip(values) {
                    *result = test.matches(&masker.visible_value(LabelScope::Row, &test.name, value));
                }
            })))
        }
    }
}

/// Returns a filter on stored lines that keeps every line whose masked form passes `predicate`. The filter contains only literals that do
/// not look like hidden values, because a query's duration leaks whether the store found them.
fn prefilter(masker: &Masker, predicate: &Predicate) -> Option<Predicate> {
    let is_visible = |(name, id)| masker.visible_value(LabelScope::Row, name, id) == id;
    match predicate {
        Predicate::Line(filter) => text_prefilter(masker, filter).map(Predicate::Line),
        // A test of an attribute by name may be a guess at its hidden value.
        Predicate::Record(filter) if filter.attributes.is_empty() && filter.id_pairs().all(is_visible) => {
            let text = text_prefilter(masker, &filter.text)?;
            Some(Predicate::Record(Arc::new(RecordFilter { text, ..RecordFilter::clone(filter) })))
        }
        _ => None,
    }
}

/// Reduces each needle of `filter` to a literal that the stored line must contain. Returns `None` if the
/// filter is negated, or if any needle has no such literal or looks like a guess at a hidden value.
fn text_prefilter(masker: &Masker, filter: &LineFilter) -> Option<LineFilter> {
    let LineFilter { negated, any } = filter;
    if *negated || !masker.signal.has_text_bodies() {
        return None;
    }
    let mut literals: Vec<&[u8]> = Vec::new();
    for needle in any {
        match needle {
            Needle::Text(text) => literals.push(text.bytes()),
            Needle::Regex(regex) => match regex.exact_literals() {
                Some(all) if !all.is_empty() => literals.extend(all.iter().map(Vec::as_slice)),
                _ => literals.push(regex.required_literal()?),
            },
        }
    }
    let needle = |literal| {
        let part = text::stored_part(literal);
        let is_guess = text::mask(&masker.rules, part).is_some()
            || masker.rules.iter().flat_map(|rule| &rule.kinds).any(|kind| kind.resembles(part));
        (!part.is_empty() && !is_guess).then(|| Needle::text(part))
    };
    Some(LineFilter { negated: false, any: literals.into_iter().map(needle).collect::<Option<_>>()? })
}

/// Adapts the reduction `wanted` for the store, so that it keeps the labels that masking and the later tests
/// need. `is_filtered` means that predicates are tested after masking, in which case lines cannot be reduced
/// to fields.
fn stored_reduction(
    masker: &Masker,
    matchers: &StreamMatchers,
    wanted: &Reduction,
    projection: Projection,
    is_filtered: bool,
) -> Reduction {
    let names = wanted.names.clone().map(|mut names| {
        // The store must not merge streams that a later test tells apart.
        names.extend(matchers.masked.iter().map(|matcher| matcher.name.clone()));
        names.extend(names.iter().flat_map(|name| masker.typed_labels(name)).collect::<Vec<_>>());
        names.extend((projection.body && masker.may_hide_lines()).then(|| renaming::RECORD.to_owned()));
        names.sort_unstable();
        names.dedup();
        names
    });
    let fields =
        wanted.fields.as_ref().filter(|_| !is_filtered).and_then(|fields| stored_fields(masker, fields));
    Reduction {
        grid: wanted.grid.filter(|_| !projection.body || fields.is_some()),
        fields,
        names,
        can_use_floats: wanted.can_use_floats,
        spans: wanted.spans,
        tolerates_duplicates: false,
    }
}

/// Returns the projection for the store, with tests that never see a hidden value. Returns `None` if masking needs whole lines.
fn stored_fields(masker: &Masker, wanted: &FieldProjection) -> Option<FieldProjection> {
    // A requested name that contains the mask, or `___` as in a label name, may come from a masked key. The
    // store would not find it among the unmasked keys.
    let has_masked_key = wanted.names.iter().any(|name| name.contains("___") || name.contains(MASK));
    let is_safe = !has_masked_key && masker.rules.iter().all(|rule| rule.masks_fields_alone(&wanted.format));
    is_safe.then(|| FieldProjection {
        format: wanted.format.clone(),
        names: wanted.names.clone(),
        tested: wanted.tested.iter().filter_map(|field| stored_tests(masker, field)).collect(),
        number: wanted.number.clone(),
        // Masks apply to values as they were written.
        number_reader: None,
    })
}
