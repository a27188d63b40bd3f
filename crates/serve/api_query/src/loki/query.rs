//! `/loki/api/v1/query_range` and `/loki/api/v1/query`.

use crate::QueryRequest;
use crate::loki::query_log::{LoggedQuery, QueryLogRecord, response_stats};
use crate::loki::{escaped_names, missing_parser, pagination, sort_keys};
use crate::trefoil::detail;
use api_common::error::HttpResult;
use api_common::response::json_response;
use model::{QueryResult, TimeRange};
use query::logql::run::{InstantQuery, LogEngine, QueryOutcome, RangeQuery};
use wire::response::result::ResponseMetadata;

/// Runs a query over a range of time.
pub async fn range(request: QueryRequest) -> HttpResult {
    let query = range_query(&request)?;
    let categorize = query.categorize;
    let text = query.query.clone();
    let range = TimeRange::new(query.start_ns, query.end_ns);
    let mut outcome = run_range(&request, query).await?;
    outcome.warnings.extend(detail::ask_for_query(&request, &text, range).await);
    if finds_nothing(&outcome.answer) {
        missing_parser::explain(&request, range).await;
    }
    response(&request, outcome, categorize).await
}

/// Runs a query at one point in time.
pub async fn instant(request: QueryRequest) -> HttpResult {
    let query = instant_query(&request)?;
    let range = TimeRange::new(query.time_ns, query.time_ns);
    let outcome = run_instant(&request, query).await?;
    if finds_nothing(&outcome.answer) {
        missing_parser::explain(&request, range).await;
    }
    let categorize = request.has_categorized_labels();
    response(&request, outcome, categorize).await
}

/// Reads the instant query in the parameters of `request`.
pub(crate) fn instant_query(request: &QueryRequest) -> HttpResult<InstantQuery> {
    let params = &request.params;
    // Loki checks `limit` and `direction` although instant queries do not use them.
    params.limit()?;
    let time_ns = params.time_ns(request.now_ns)?;
    params.direction()?;
    Ok(InstantQuery {
        tenants: request.tenants.all().to_vec(),
        query: params.get("query").to_owned(),
        time_ns,
        partial: pagination::partial(request)?,
        now_ns: request.now_ns,
    })
}

/// Reads the range query in the parameters of `request`.
pub(crate) fn range_query(request: &QueryRequest) -> HttpResult<RangeQuery> {
    let range = request.params.forward_range(request.now_ns)?;
    range_query_in(request, range, request.params.limit()?)
}

/// Reads the range query in the parameters of `request`, except for its range and limit.
pub(crate) fn range_query_in(
    request: &QueryRequest,
    range: TimeRange,
    limit: usize,
) -> HttpResult<RangeQuery> {
    let params = &request.params;
    let direction = params.direction()?;
    let step_ns = params.step_ns(range)?;
    let interval_ns = params.interval_ns()?;
    Ok(RangeQuery {
        tenants: request.tenants.all().to_vec(),
        query: params.get("query").to_owned(),
        start_ns: range.start_ns,
        end_ns: range.end_ns,
        step_ns,
        interval_ns,
        limit,
        direction,
        categorize: request.has_categorized_labels(),
        align: request.context.config().query_range.align_queries_with_step,
        cursor: pagination::cursor(request)?,
        partial: pagination::partial(request)?,
        now_ns: request.now_ns,
    })
}

/// Runs `query` and writes its record to the query log.
pub(crate) async fn run_instant(request: &QueryRequest, query: InstantQuery) -> HttpResult<QueryOutcome> {
    let logged = LoggedQuery {
        query: query.query.clone(),
        range_type: "instant",
        range: TimeRange::new(query.time_ns, query.time_ns),
        step_ns: 0,
        limit: request.params.limit()?,
    };
    let record = QueryLogRecord::start(request, logged);
    let outcome = record.finish(engine(request).instant(query, &request.limits()).await)?;
    Ok(shown(request, outcome))
}

/// Runs `query` and writes its record to the query log.
pub(crate) async fn run_range(request: &QueryRequest, query: RangeQuery) -> base::Result<QueryOutcome> {
    run_range_on(engine(request), request, query).await
}

/// Like [`run_range`], with the lines in the order of [`LogEngine::with_row_order`].
pub(crate) async fn run_in_row_order(
    request: &QueryRequest,
    query: RangeQuery,
) -> base::Result<QueryOutcome> {
    run_range_on(engine(request).with_row_order(), request, query).await
}

async fn run_range_on(
    engine: LogEngine,
    request: &QueryRequest,
    query: RangeQuery,
) -> base::Result<QueryOutcome> {
    let logged = LoggedQuery {
        query: query.query.clone(),
        range_type: "range",
        range: TimeRange::new(query.start_ns, query.end_ns),
        step_ns: query.step_ns,
        limit: query.limit,
    };
    let record = QueryLogRecord::start(request, logged);
    record.finish(engine.range(query, &request.limits()).await).map(|outcome| shown(request, outcome))
}

/// Removes the statistics from which a reader with hidden fields could infer whether a hidden field contains the text of a
/// filter.
fn shown(request: &QueryRequest, mut outcome: QueryOutcome) -> QueryOutcome {
    if request.tenants.all().iter().any(|tenant| !request.tenants.policy(tenant).hidden().is_empty()) {
        let stats = &mut outcome.stats;
        (stats.peak_memory_bytes, stats.compute_seconds, stats.exec_seconds) = (0, 0.0, 0.0);
    }
    outcome
}

/// Query engine over the store of log lines.
pub(crate) fn engine(request: &QueryRequest) -> LogEngine {
    request
        .stores()
        .logs()
        .with_memory(request.resources.memory.clone())
        .with_excess_series(request.excess_series())
}

/// A table without `by` has a row even if it counts no line.
fn finds_nothing(answer: &QueryResult) -> bool {
    let has_only_zeros =
        matches!(answer, QueryResult::Vector(points) if points.iter().all(|point| point.value == 0.0));
    has_only_zeros || is_empty(answer)
}

fn is_empty(answer: &QueryResult) -> bool {
    match answer {
        QueryResult::Streams(streams) => streams.is_empty(),
        QueryResult::Matrix(series) => series.is_empty(),
        QueryResult::Vector(points) => points.is_empty(),
        QueryResult::Scalar { .. } => false,
    }
}

/// Response with the result of a query and its statistics.
pub(crate) async fn response(
    request: &QueryRequest,
    mut outcome: QueryOutcome,
    categorize: bool,
) -> HttpResult {
    if is_empty(&outcome.answer) {
        outcome.warnings.extend(escaped_names::warnings(request.params.get("query")));
    }
    if let QueryResult::Streams(streams) = &outcome.answer {
        outcome.warnings.extend(sort_keys::warnings(request.params.get("query"), streams));
    }
    let stats = response_stats(&outcome.stats, request.resources.queue_time);
    let metadata = ResponseMetadata {
        is_categorized: categorize,
        describe: super::description::requested(request)?,
        warnings: [outcome.warnings, request.notes.warnings(), request.missing.tell()].concat(),
        cursor: outcome.next_cursor.map(pagination::cursor_text),
        columns: outcome.columns,
        stats,
    };
    let growth = if metadata.describe.is_some() { super::description::GROWTH_FACTOR } else { 1 };
    let answer_bytes = growth * outcome.memory.bytes();
    let infos = request.notes.infos();
    let encode = move || {
        let mut body = wire::response::result::query(&outcome.answer, &metadata);
        if !infos.is_empty() {
            // The field takes the place of the closing brace.
            body.truncate(body.trim_ascii_end().len().saturating_sub(1));
            body.extend(format!(",\"infos\":{}}}\n", serde_json::Value::from(infos)).bytes());
        }
        body
    };
    Ok(json_response(request.encode(answer_bytes, encode).await?))
}
