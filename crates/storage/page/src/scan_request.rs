//! A request to scan pages, prepared once for all pages.
//!
//! The predicates are compiled into `Condition`s, which test rows, and `FilterProbe`s, which rule out whole
//! pages by their filters. Clones share both. The `with_*`, `without_*` and `for_*` methods derive variants
//! of a request. The other methods tell a scan which parts of a page it must read, and which shortcuts it may
//! take.

use crate::condition::{Condition, FilterProbe, Filters};
use crate::hidden_rows::HiddenRows;
use crate::key_hash::WantedKeys;
use crate::line::{FieldTester, RangeFilter};
use crate::required_bytes::RequiredBytes;
use crate::section::Tag;
use crate::template_query::TemplateQuery;
use model::{Direction, FieldProjection, Predicate, Projection, Reduction, SpanFields, TimeGrid, TimeRange};
use std::ops::Range;
use std::sync::{Arc, OnceLock};

/// Request for rows of pages. Cheap to clone.
#[derive(Clone, Debug)]
pub struct ScanRequest {
    /// Time range of the rows.
    pub range: TimeRange,
    /// Parts of rows that are returned.
    pub projection: Projection,
    /// A hint that the caller needs only part of each row, or only counts.
    reduction: Option<Arc<Reduction>>,
    /// One tester for each field that the reduction tests but does not return. All pages share the testers.
    testers: Arc<[FieldTester]>,
    /// Empty until [`ScanRequest::with_range_filters`] is called.
    range_filters: Arc<[RangeFilter]>,
    /// The read direction and the maximum number of rows needed.
    row_limit: Option<(Direction, usize)>,
    /// Whether the row limit must keep together the rows that have the same stream and timestamp.
    keeps_ties: bool,
    prepared: Arc<PreparedPredicates>,
    /// Rows to skip. Set only on a request for a single page.
    hidden: Option<Arc<HiddenRows>>,
}

#[derive(Debug)]
struct PreparedPredicates {
    conditions: Vec<Condition>,
    filter_probes: Vec<FilterProbe>,
    /// Computed for the first page with a summary, because a request may have a million keys.
    wanted_keys: OnceLock<Vec<WantedKeys>>,
    /// The template query, and whether it is worth reading a template index for it. Computed at the first block that has such an index.
    template_query: OnceLock<(TemplateQuery, bool)>,
}

impl PreparedPredicates {
    fn new(conditions: Vec<Condition>, filter_probes: Vec<FilterProbe>) -> Self {
        Self { conditions, filter_probes, wanted_keys: OnceLock::new(), template_query: OnceLock::new() }
    }

    fn template_query(&self) -> &(TemplateQuery, bool) {
        self.template_query.get_or_init(|| {
            let texts = self.conditions.iter().filter(|condition| matches!(condition, Condition::Text(_)));
            // An id occurs in few pages, and the id filters already find those.
            let has_id = texts.filter_map(Condition::filter_probe).any(|probe| probe.has_ids());
            let query = TemplateQuery::new(&self.conditions);
            let is_useful = query.is_useful() && !has_id;
            (query, is_useful)
        })
    }
}

impl ScanRequest {
    /// Request for the rows in `range` that match all `predicates`.
    pub fn new(range: TimeRange, predicates: &[Predicate], projection: Projection) -> Self {
        let conditions: Vec<Condition> = predicates.iter().map(Condition::new).collect();
        let filter_probes = conditions.iter().filter_map(Condition::filter_probe).collect();
        Self {
            range,
            projection,
            reduction: None,
            testers: Arc::default(),
            range_filters: Arc::default(),
            row_limit: None,
            keeps_ties: false,
            prepared: Arc::new(PreparedPredicates::new(conditions, filter_probes)),
            hidden: None,
        }
    }

    /// Request for all rows, complete.
    pub fn all() -> Self {
        Self::new(TimeRange::ALL, &[], Projection::ALL)
    }

    /// The same request with a reduction.
    #[must_use]
    pub fn with_reduction(self, reduction: Option<Arc<Reduction>>) -> Self {
        let fields = reduction.as_ref().and_then(|reduction| reduction.fields.as_ref());
        let testers = fields.iter().flat_map(|fields| &fields.tested).map(FieldTester::new).collect();
        Self { reduction, testers, ..self }
    }

    /// Returns a copy of the request that also skips lines by [the numbers in their fields](model::fields::Comparisons::required), or
    /// `None` if it has no such comparison. `is_label` must return true for every label name of the scanned streams.
    pub fn with_range_filters(&self, is_label: impl Fn(&str) -> bool) -> Option<Self> {
        let filters = RangeFilter::all_of(self.fields().filter(|_| self.reads_metadata())?);
        let range_filters: Arc<[_]> = filters.filter(|filter| !is_label(&filter.field.name)).collect();
        (!range_filters.is_empty()).then(|| Self { range_filters, ..self.clone() })
    }

    /// The numeric range filters. A filter does not apply to a row that has metadata with the same name as the filter's field.
    pub(crate) fn range_filters(&self) -> &[RangeFilter] {
        &self.range_filters
    }

    /// Limits the request to the first `rows` rows in `direction`. This is a hint: a page may return more.
    #[must_use]
    pub fn with_row_limit(self, direction: Direction, rows: Option<usize>) -> Self {
        Self { row_limit: rows.map(|rows| (direction, rows)), ..self }
    }

    /// Returns a copy of the request that skips the `hidden` rows. The copy is valid only for the page that has these rows.
    #[must_use]
    pub fn without_rows(&self, hidden: Arc<HiddenRows>) -> Self {
        Self { hidden: Some(hidden), ..self.clone() }
    }

    /// Rows that are left out.
    pub(crate) fn hidden_rows(&self) -> Option<&HiddenRows> {
        self.hidden.as_deref()
    }

    /// If the request asks for the attribute names of all spans in a page, changes it to ask for the attributes of the returned
    /// spans instead.
    #[must_use]
    pub fn with_own_attribute_names(self) -> Self {
        let Some(reduction) = self.reduction() else { return self };
        let Some(spans) = reduction.spans.filter(|spans| spans.attribute_names) else { return self };
        let spans = Some(SpanFields { attribute_names: false, ..spans });
        let reduction = Some(Arc::new(Reduction { names: None, spans, ..reduction.clone() }));
        Self { reduction, projection: Projection { metadata: true, ..self.projection }, ..self }
    }

    /// The same request for all times.
    #[must_use]
    pub fn with_all_times(&self) -> Self {
        Self { range: TimeRange::ALL, ..self.clone() }
    }

    /// Returns the request to apply to rows that another node has already filtered. Only hints and key sets remain to be tested: the other
    /// node receives no hints, and it searches for a key set as plain text, if at all.
    #[must_use]
    pub fn for_rows_of_others(&self) -> Self {
        // A condition is open if the other node may not have applied it exactly.
        let is_open = |condition: &&Condition| match condition {
            Condition::Metadata(matcher) => matcher.is_hint(),
            condition => matches!(condition, Condition::Keys(_)),
        };
        let conditions = self.conditions().iter().filter(is_open).cloned().collect();
        let prepared = PreparedPredicates::new(conditions, Vec::new());
        Self { prepared: Arc::new(prepared), ..self.clone() }
    }

    /// The same request for rows that are known to match its conditions on texts.
    #[must_use]
    pub fn without_text_conditions(&self) -> Self {
        let others = self.conditions().iter().filter(|condition| !matches!(condition, Condition::Text(_)));
        Self {
            prepared: Arc::new(PreparedPredicates::new(others.cloned().collect(), Vec::new())),
            ..self.clone()
        }
    }

    /// The same request with another projection and without a reduction.
    #[must_use]
    pub fn with_projection(&self, projection: Projection) -> Self {
        Self { projection, reduction: None, ..self.clone() }
    }

    /// Returns a copy of the request for rows that will be merged with rows from another source. Deduplication compares all columns, and
    /// preserves the order of first arrival only if all rows with the same timestamp are returned.
    #[must_use]
    pub fn for_merging(&self) -> Self {
        Self { keeps_ties: true, ..self.with_projection(Projection::ALL) }
    }

    /// Direction and number of the row limit.
    pub(crate) fn row_limit(&self) -> Option<(Direction, usize)> {
        self.row_limit
    }

    /// Given that `rows` rows of a run match, returns the positions among them that are within the row limit.
    pub(crate) fn limit_rows(&self, rows: usize) -> Range<usize> {
        match self.row_limit.filter(|_| !self.keeps_ties) {
            Some((Direction::Backward, limit)) => rows.saturating_sub(limit)..rows,
            Some((Direction::Forward, limit)) => 0..rows.min(limit),
            None => 0..rows,
        }
    }

    /// A hint that the caller needs only part of each row, or only counts.
    pub(crate) fn reduction(&self) -> Option<&Reduction> {
        self.reduction.as_deref()
    }

    /// Returns one tester for each tested field in [`ScanRequest::fields`].
    pub(crate) fn testers(&self) -> &[FieldTester] {
        &self.testers
    }

    /// Whether samples may be returned as decoded floats. This requires that they are filtered by time only.
    pub fn returns_floats(&self) -> bool {
        let Projection { body, metadata } = self.projection;
        let permits =
            |reduction: &Reduction| reduction.can_use_floats && (!metadata || reduction.names_segments());
        self.reduction().is_some_and(permits)
            && body
            && self.conditions().is_empty()
            && self.row_limit.is_none()
    }

    /// The fields to extract from bodies, or `None` if bodies are not returned or are needed whole.
    pub(crate) fn fields(&self) -> Option<&FieldProjection> {
        self.reduction().filter(|_| self.projection.body)?.fields.as_ref()
    }

    /// Whether spans may be returned in columns, and are not merged.
    pub fn returns_spans(&self) -> bool {
        self.reduction().is_some_and(|reduction| reduction.spans.is_some())
    }

    /// Fields of spans that are needed, if spans may be returned in columns and all conditions can be tested there.
    pub fn span_fields(&self) -> Option<SpanFields> {
        let has_texts = self.conditions().iter().any(|condition| matches!(condition, Condition::Text(_)));
        self.reduction().filter(|_| !has_texts)?.spans
    }

    /// Whether rows in the time range may be left out, by conditions or because they are hidden.
    pub(crate) fn filters_rows(&self) -> bool {
        !self.conditions().is_empty() || self.hidden.is_some()
    }

    /// Prepared predicates, all of which must match.
    pub(crate) fn conditions(&self) -> &[Condition] {
        &self.prepared.conditions
    }

    /// Whether rows with times from `min_ns` to `max_ns` may match.
    pub fn may_match_times(&self, min_ns: i64, max_ns: i64) -> bool {
        let may_match = |condition: &Condition| match condition {
            Condition::Times(times) => times.overlaps(min_ns, max_ns),
            _ => true,
        };
        self.range.overlaps(min_ns, max_ns) && self.conditions().iter().all(may_match)
    }

    /// Returns the longest byte string that some condition requires in every matching row, or `None` if no condition requires one.
    pub fn required_bytes(&self) -> Option<RequiredBytes<'_>> {
        self.conditions().iter().filter_map(RequiredBytes::new).max_by_key(RequiredBytes::len)
    }

    /// Whether filters can rule out pages.
    pub fn can_use_filters(&self) -> bool {
        !self.prepared.filter_probes.is_empty()
    }

    /// Whether a page's filters can rule it out. `has_body_keys` says whether these filters contain the keys
    /// of bodies.
    pub(crate) fn can_use_filters_of(&self, has_body_keys: bool) -> bool {
        self.prepared.filter_probes.iter().any(|probe| has_body_keys || !probe.has_body_keys)
    }

    /// Whether a template index can rule out pages that their filters cannot.
    pub fn can_use_templates(&self) -> bool {
        self.prepared.template_query().1
    }

    /// The conditions on texts, prepared for a template index.
    pub(crate) fn template_query(&self) -> &TemplateQuery {
        &self.prepared.template_query().0
    }

    /// The requested keys of each condition on body keys.
    pub(crate) fn wanted_keys(&self) -> &[WantedKeys] {
        self.prepared
            .wanted_keys
            .get_or_init(|| self.conditions().iter().filter_map(WantedKeys::of).collect())
    }

    /// Whether the filter in section `tag` can rule out pages.
    pub(crate) fn can_use_filter(&self, tag: Tag) -> bool {
        self.prepared.filter_probes.iter().any(|probe| match tag {
            Tag::FILTER => probe.has_ids(),
            Tag::WORD_FILTER => probe.has_words(),
            _ => false,
        })
    }

    /// Whether the id filters are useless for this request. Skipping them matters, because they are much larger than the word filters.
    pub fn needs_only_word_filters(&self) -> bool {
        !self.can_use_filter(Tag::FILTER)
    }

    /// Whether a page with these filters may have a matching row.
    pub(crate) fn may_match(&self, filters: &Filters<'_>) -> bool {
        self.prepared.filter_probes.iter().all(|probe| probe.may_match(filters))
    }

    /// Time grid in which rows are counted, if the request needs nothing but row counts by metadata.
    pub(crate) fn count_grid(&self) -> Option<TimeGrid> {
        let is_on_metadata = |condition: &Condition| matches!(condition, Condition::Metadata(_));
        let is_count =
            !self.projection.body && self.row_limit.is_none() && self.conditions().iter().all(is_on_metadata);
        self.reduction().filter(|_| is_count)?.grid
    }

    /// Whether rows are only counted. Then the row counts of a page may be enough.
    pub fn is_count_only(&self) -> bool {
        self.count_grid().is_some()
    }

    /// Labels that streams must have in common for their rows to be merged. `None` if rows of different streams must not be
    /// merged.
    pub fn merge_labels(&self) -> Option<&[String]> {
        self.reduction().filter(|reduction| reduction.grid.is_some())?.names.as_deref()
    }

    /// Whether complete bodies are read, because they are returned or searched for texts.
    pub(crate) fn reads_texts(&self) -> bool {
        self.projection.body
            || self.conditions().iter().any(|c| matches!(c, Condition::Text(_) | Condition::Keys(_)))
    }

    /// Whether bodies are read, because they are returned or searched.
    pub(crate) fn reads_bodies(&self) -> bool {
        self.projection.body || self.searches_bodies()
    }

    /// Whether a condition depends on bodies.
    pub(crate) fn searches_bodies(&self) -> bool {
        self.conditions()
            .iter()
            .any(|c| matches!(c, Condition::Text(_) | Condition::Key(_) | Condition::Keys(_)))
    }

    /// Whether the scan may skip the lengths of bodies when it does not read the bodies themselves.
    pub(crate) fn ignores_lengths(&self) -> bool {
        self.reduction.is_some()
    }

    /// Names of the metadata that is returned; `None` for all names.
    pub(crate) fn metadata_names(&self) -> Option<&[String]> {
        match self.reduction() {
            _ if !self.projection.metadata => Some(&[]),
            Some(reduction) => reduction.names.as_deref(),
            None => None,
        }
    }

    /// Whether metadata with this name is returned.
    pub(crate) fn returns_metadata(&self, name: &str) -> bool {
        self.metadata_names().is_none_or(|names| names.iter().any(|returned| returned == name))
    }

    /// Whether a condition depends on metadata with this name.
    pub(crate) fn tests_metadata(&self, name: &str) -> bool {
        self.conditions().iter().any(|condition| match condition {
            Condition::Metadata(matcher) => matcher.name == name,
            other => other.record().is_some_and(|record| record.tests(name.as_bytes())),
        })
    }

    /// Whether metadata is read, because it is returned or tested.
    pub(crate) fn reads_metadata(&self) -> bool {
        let returns_any = self.metadata_names().is_none_or(|names| !names.is_empty());
        returns_any
            || self.conditions().iter().any(|c| matches!(c, Condition::Metadata(_)) || c.record().is_some())
    }
}
