//! Context of one query: its store, limits, budget and cost. Selections for the store are built here.

use super::attempts::Attempt;
use super::limits;
use super::series_limit::SeriesLimit;
use super::{PartialResults, QueryOutcome};
use crate::plan::pushdown::Pushdown;
use crate::plan::search::SearchCondition;
use crate::reserved_labels::METRIC_NAME_LABEL;
use crate::run::LogEngine;
use crate::volume::index_stats;
use ::limits::Limits;
use base::{ByteBudget, Error, ErrorKind, Lease, Pool, Result};
use futures_util::future::{Either, select};
use model::tenant_label::{labels_with_tenant, tenant_matchers};
use model::{
    Estimate, FieldValue, Labels, LineFilter, MatchOp, Matcher, Needle, Predicate, QueryResult, ResultLine,
    ResultStream, ScanCounts, ScanStats, Select, Selection, Signal, Stream, StreamQuery, Tenant, TimeRange,
};
use parking_lot::Mutex;
use query_shared::engine::QueryStats;
use query_shared::eval::series::matrix_bytes;
use query_shared::join::Joins;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

/// Minimum length of a field value that is looked up with a text search.
const ID_BYTES_MIN: usize = 6;

/// Store, limits, budget and cost of one query.
pub(super) struct QueryContext<'a> {
    pub store: &'a dyn Select,
    pub pool: &'a Pool,
    pub joins: &'a Joins,
    pub limits: &'a Limits,
    pub series_limit: SeriesLimit,
    /// See [`LogEngine::with_row_order`].
    pub has_row_order: bool,
    pub tenants: &'a [Tenant],
    pub partial: Option<PartialResults>,
    /// Reasons why the answer is partial.
    pub warnings: Mutex<Vec<String>>,
    pub attempt: Attempt,
    pub budget: ByteBudget,
    /// Leases on lines that were read and wait for the end of the query.
    pub read_lines: Mutex<Vec<Lease>>,
    pub scan: Arc<ScanStats>,
    pub cost: Arc<QueryCost>,
}

/// Cost of a query in the engine, counted while it runs. [`ScanStats`] holds that of the store.
#[derive(Debug, Default)]
pub(super) struct QueryCost {
    pub selections: AtomicU64,
    pub runs: AtomicU64,
    pub compute_ns: AtomicU64,
    /// Lines that passed the pipeline.
    pub lines_passed: AtomicU64,
}

impl<'a> QueryContext<'a> {
    /// A context without cost so far.
    pub fn new(
        engine: &'a LogEngine,
        limits: &'a Limits,
        tenants: &'a [Tenant],
        partial: Option<PartialResults>,
    ) -> Self {
        Self {
            store: &*engine.select,
            pool: &engine.pool,
            joins: &engine.joins,
            limits,
            series_limit: SeriesLimit { max_series: limits.max_query_series, excess: engine.excess_series },
            has_row_order: engine.has_row_order,
            tenants,
            partial,
            warnings: Mutex::default(),
            read_lines: Mutex::default(),
            attempt: Attempt::ONLY,
            budget: engine.memory(limits),
            scan: engine.joins.scan_stats(),
            cost: Arc::default(),
        }
    }

    /// Selections of the lines in `range` that match `matchers` and the pushed-down filters.
    ///
    /// The result has one selection per tenant. Each label that a pushed-down label filter names doubles that
    /// number, as does each ID search, and a filter on an ID-like field value triples it. The selections ask
    /// for whole rows, oldest first; callers narrow that down.
    pub fn selections(&self, matchers: &[Matcher], pushdown: &Pushdown, range: TimeRange) -> Vec<Selection> {
        split_by_id(&self.ordered_selections(matchers, pushdown, range))
    }

    /// Like [`QueryContext::selections`], with all lines of a stream in one selection, so that they keep their order.
    pub fn ordered_selections(
        &self,
        matchers: &[Matcher],
        pushdown: &Pushdown,
        range: TimeRange,
    ) -> Vec<Selection> {
        let filtered = |selection| Selection {
            predicates: pushdown.predicates.clone(),
            fields: pushdown.fields.clone(),
            ..selection
        };
        let mut selections: Vec<Selection> =
            self.unfiltered_selections(matchers, range).into_iter().map(filtered).collect();
        let mut label_matchers: Vec<&Matcher> = pushdown.label_matchers.iter().collect();
        label_matchers.sort_by(|a, b| a.name.cmp(&b.name));
        for same_label in label_matchers.chunk_by(|a, b| a.name == b.name) {
            selections =
                selections.into_iter().flat_map(|selection| split_by_label(selection, same_label)).collect();
        }
        for search in &pushdown.label_searches {
            selections =
                selections.into_iter().flat_map(|selection| split_by_search(selection, search)).collect();
        }
        selections
    }

    /// Returns one selection for each tenant, with all lines in `range` from the streams that match
    /// `matchers`.
    pub fn unfiltered_selections(&self, matchers: &[Matcher], range: TimeRange) -> Vec<Selection> {
        let selection = |(tenant, matchers): (&Tenant, Vec<Matcher>)| Selection {
            matchers,
            stats: self.scan.clone(),
            ..Selection::new(tenant.clone(), Signal::Line, range, self.budget.clone())
        };
        self.matching_tenants(matchers).map(selection).collect()
    }

    /// Tenants that match `matchers`, each with the matchers for its streams. A matcher on `__tenant_id__`
    /// selects tenants if the query has several.
    fn matching_tenants(&self, matchers: &[Matcher]) -> impl Iterator<Item = (&Tenant, Vec<Matcher>)> {
        let matchers: Vec<_> =
            matchers.iter().filter(|matcher| matcher.name != METRIC_NAME_LABEL).cloned().collect();
        self.tenants
            .iter()
            .filter_map(move |tenant| Some((tenant, tenant_matchers(self.tenants, tenant, &matchers)?)))
    }

    /// Estimates how much `selections` would read, without reading rows.
    ///
    /// # Errors
    /// Errors of the store.
    pub async fn estimate(&self, selections: Vec<Selection>) -> Result<Estimate> {
        let mut estimate = Estimate::default();
        let mut last_tenant = None;
        for selection in selections {
            let tenant = selection.tenant.clone();
            let part = self.store.estimate(selection).await?;
            // Selections of one tenant read the same blocks.
            let shares_blocks = last_tenant.as_ref() == Some(&tenant);
            estimate.add(&part, shares_blocks);
            last_tenant = Some(tenant);
        }
        Ok(estimate)
    }

    /// Labels of a stream in this query: with several tenants they name the tenant.
    pub fn stream_labels(&self, tenant: &Tenant, stream: &Stream) -> Labels {
        labels_with_tenant(self.tenants, tenant, &stream.labels)
    }

    /// Rejects the query if the matching streams hold more bytes in `range` than `max_query_bytes_read`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`], and errors of the store.
    pub async fn check_bytes_to_read(&self, matchers: &[Matcher], range: TimeRange) -> Result<()> {
        if self.limits.max_query_bytes_read.0 == 0 {
            return Ok(());
        }
        let mut bytes = 0;
        for (tenant, matchers) in self.matching_tenants(matchers) {
            for slice in self.attempt.slices(range) {
                let query = self.stream_query(tenant, slice, matchers.clone());
                bytes += index_stats(&self.store.streams(query).await?, slice).bytes;
            }
        }
        limits::check_bytes_to_read(self.limits, bytes)
    }

    fn stream_query(&self, tenant: &Tenant, range: TimeRange, matchers: Vec<Matcher>) -> StreamQuery {
        StreamQuery { matchers, ..StreamQuery::new(tenant.clone(), Signal::Line, range, self.budget.clone()) }
    }

    /// Drops the error of stages that do not compile if no stream matches. Loki compiles a pipeline for each
    /// stream that it finds, so such a query has an empty answer there. `None` stands for this empty answer.
    ///
    /// # Errors
    /// The error in `compiled` if a stream matches, and errors of the store.
    pub async fn ignore_error_without_streams<T>(
        &self,
        compiled: Result<T>,
        matchers: &[Matcher],
        range: TimeRange,
    ) -> Result<Option<T>> {
        let Err(error) = compiled else { return compiled.map(Some) };
        for (tenant, matchers) in self.matching_tenants(matchers) {
            let query = self.stream_query(tenant, range, matchers);
            if !self.store.streams(query).await?.is_empty() {
                return Err(error);
            }
        }
        Ok(None)
    }

    /// Ends a query that may be partial at its deadline, which lies before the deadline of the request.
    pub fn check_deadline(&self) -> Result<()> {
        match self.partial {
            Some(partial) if Instant::now() >= partial.deadline => Err(deadline_error()),
            _ => Ok(()),
        }
    }

    /// Awaits `work`. If the query may be partial, `work` is dropped at the deadline.
    pub async fn until_deadline(&self, work: impl Future<Output = Result<()>>) -> Result<()> {
        let deadline = match self.partial {
            Some(partial) => Either::Left((partial.sleep_until)(partial.deadline)),
            None => Either::Right(std::future::pending()),
        };
        match select(std::pin::pin!(work), deadline).await {
            Either::Left((result, _)) => result,
            Either::Right(_) => Err(deadline_error()),
        }
    }

    /// Adds a warning to the answer, unless it has the same one.
    pub fn warn(&self, warning: String) {
        let mut warnings = self.warnings.lock();
        if !warnings.contains(&warning) {
            warnings.push(warning);
        }
    }

    /// Adds warnings and cost to the answer of a query that `started` at the given time.
    ///
    /// # Errors
    /// The answer does not fit into the memory of the query.
    pub fn outcome(&self, answer: QueryResult, started: Instant) -> Result<QueryOutcome> {
        self.read_lines.lock().clear();
        let memory = self.budget.lease(answer_bytes(&answer))?;
        let cost = &self.cost;
        let entries = match &answer {
            QueryResult::Streams(streams) => streams.iter().map(|stream| stream.lines.len()).sum(),
            QueryResult::Matrix(matrix) => matrix.iter().map(|series| series.points.len()).sum(),
            QueryResult::Vector(vector) => vector.len(),
            QueryResult::Scalar { .. } => 1,
        };
        let stats = QueryStats {
            exec_seconds: started.elapsed().as_secs_f64(),
            compute_seconds: cost.compute_ns.load(Ordering::Relaxed) as f64 / 1e9,
            selections: cost.selections.load(Ordering::Relaxed),
            runs: cost.runs.load(Ordering::Relaxed),
            entries_returned: entries as u64,
            lines_passed: cost.lines_passed.load(Ordering::Relaxed),
            peak_memory_bytes: self.budget.peak_bytes(),
            scan: ScanCounts::from(&*self.scan),
        };
        let warnings = self.warnings.lock().clone();
        Ok(QueryOutcome { answer, warnings, next_cursor: None, columns: None, stats, memory })
    }
}

/// Bytes of memory of an answer.
fn answer_bytes(answer: &QueryResult) -> u64 {
    let label_bytes = |labels: &Labels| size_of::<ResultStream>() + labels.bytes().len();
    let line_bytes = |line: &ResultLine| {
        size_of::<ResultLine>() + line.text.len() + line.metadata.bytes().len() + line.parsed.bytes().len()
    };
    let stream_bytes = |stream: &ResultStream| {
        label_bytes(&stream.labels) + stream.lines.iter().map(line_bytes).sum::<usize>()
    };
    match answer {
        QueryResult::Streams(streams) => streams.iter().map(stream_bytes).sum::<usize>() as u64,
        QueryResult::Matrix(matrix) => matrix_bytes(matrix),
        QueryResult::Vector(vector) => {
            vector.iter().map(|point| label_bytes(&point.labels)).sum::<usize>() as u64
        }
        QueryResult::Scalar { .. } => 0,
    }
}

/// Splits a selection by whether streams have the label of `conditions`, which all name the same one. Streams
/// that have it match by the label, the others by the metadata of their rows.
fn split_by_label(selection: Selection, conditions: &[&Matcher]) -> [Selection; 2] {
    let name = conditions.first().map_or("", |matcher| &matcher.name);
    let compare_to_empty = |op| Matcher::new(name, op, "").ok();
    let conditions = conditions.iter().copied().cloned();
    let mut with_label = selection.clone();
    with_label.matchers.extend(compare_to_empty(MatchOp::NotEqual));
    with_label.matchers.extend(conditions.clone().filter(|matcher| !matcher.is_hint()));
    let mut without_label = selection;
    without_label.matchers.extend(compare_to_empty(MatchOp::Equal));
    without_label.predicates.extend(conditions.map(Predicate::Metadata));
    [with_label, without_label]
}

/// Splits a selection by the first label of `search` that a stream has. The lines of streams without any are tested.
fn split_by_search(mut selection: Selection, search: &SearchCondition) -> Vec<Selection> {
    let mut parts = Vec::new();
    for label in &search.labels {
        if !search.is_negated() {
            let mut hits = selection.clone();
            hits.matchers.push(label.hits.clone());
            parts.push(hits);
        }
        selection.matchers.push(label.others.clone());
    }
    selection.predicates.push(Predicate::Record(search.filter.clone()));
    parts.push(selection);
    parts
}

/// Splits each selection that filters on an id-like field value, so that the store can find the value with a text search. Lines with the
/// same stream and timestamp may end up in different selections.
pub(super) fn split_by_id(selections: &[Selection]) -> Vec<Selection> {
    let split =
        |selection: &Selection| match selection.fields.iter().find(|field| is_searched_as_text(&field.value))
        {
            Some(field) => split_by_field(selection, field).into(),
            None => vec![selection.clone()],
        };
    selections.iter().flat_map(split).collect()
}

/// Whether the value of a field looks like an id. Few lines contain such a value, so a text search is faster than parsing every line.
fn is_searched_as_text(value: &str) -> bool {
    let is_plain = value.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte));
    is_plain && value.len() >= ID_BYTES_MIN && value.bytes().any(|byte| byte.is_ascii_digit())
}

/// Divides `selection` by where its rows may have `field`: in a label of the stream, in metadata, or else in their text.
fn split_by_field(selection: &Selection, field: &FieldValue) -> [Selection; 3] {
    let compare_to_empty = |op| Matcher::new(&field.name, op, "").ok();
    let [in_label, mut in_text] = [MatchOp::NotEqual, MatchOp::Equal].map(|op| {
        let mut part = selection.clone();
        part.matchers.extend(compare_to_empty(op));
        part
    });
    let mut in_metadata = in_text.clone();
    in_metadata.predicates.extend(compare_to_empty(MatchOp::NotEqual).map(Predicate::Metadata));
    in_text.predicates.extend(compare_to_empty(MatchOp::Equal).map(Predicate::Metadata));
    // JSON and logfmt may encode any byte of the value as a `\u00XX` escape, so lines with such escapes must be kept too.
    let any = vec![Needle::text(field.value.as_bytes()), Needle::text(b"\\u00")];
    in_text.predicates.push(Predicate::Line(LineFilter { negated: false, any }));
    [in_label, in_metadata, in_text]
}

fn deadline_error() -> Error {
    Error::new(ErrorKind::Cancelled, "the time for the query is over")
}
