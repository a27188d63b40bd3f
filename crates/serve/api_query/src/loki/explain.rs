//! `/loki/api/v1/explain`: the plan of a query and, with `run=true`, the statistics of its execution.

use crate::QueryRequest;
use crate::loki::query::{engine, instant_query, range_query, run_instant, run_range};
use api_common::error::{HttpError, HttpResult};
use api_common::response::json_text;
use model::QueryResult;
use query::logql::run::QueryOutcome;
use query::logql::run::explain::Explanation;
use query::shared::engine::QueryStats;
use query::shared::eval::window::Steps;
use serde::Serialize;

/// Body of the response.
#[derive(Serialize)]
struct ExplainResponse<'a> {
    status: &'static str,
    data: Data<'a>,
}

#[derive(Serialize)]
struct Data<'a> {
    #[serde(flatten)]
    explanation: &'a Explanation,
    /// `None` without `run=true`.
    actual: Option<Execution<'a>>,
}

/// Statistics of the execution.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Execution<'a> {
    #[serde(flatten)]
    stats: &'a QueryStats,
    /// Number of streams or series in the result.
    series_returned: usize,
    warnings: &'a [String],
}

/// Explains the range query in the parameters. With `time` and without a range it explains the instant query.
/// A query in PromQL or TraceQL is explained if it joins others, and cannot be run.
pub async fn explain(request: QueryRequest) -> HttpResult {
    let params = &request.params;
    let is_instant =
        !params.get("time").is_empty() && params.get("start").is_empty() && params.get("end").is_empty();
    let run = match params.get("run") {
        "" | "false" => false,
        "true" => true,
        other => return Err(HttpError::bad_request(format!("run is {other:?}, must be true or false"))),
    };
    let limits = request.limits();
    let stores = request.stores();
    let tenants = request.tenants.all();
    let steps = if is_instant {
        Steps::instant(params.time_ns(request.now_ns)?)
    } else {
        let range = params.forward_range(request.now_ns)?;
        Steps { start_ns: range.start_ns, end_ns: range.end_ns, step_ns: params.step_ns(range)? }
    };
    if let Some(explanation) = stores.explain_other(params.get("query"), steps, tenants, &limits).await? {
        if run {
            return Err(HttpError::bad_request("only LogQL is run for an explanation; leave run out"));
        }
        let data = Data { explanation: &explanation, actual: None };
        return request.json_with_warnings(json_text(&ExplainResponse { status: "success", data })?);
    }
    let (mut explanation, outcome) = if is_instant {
        let query = instant_query(&request)?;
        let explanation = engine(&request).explain_instant(&query, &limits).await?;
        let outcome = if run { Some(run_instant(&request, query).await?) } else { None };
        (explanation, outcome)
    } else {
        let query = range_query(&request)?;
        let explanation = engine(&request).explain_range(&query, &limits).await?;
        let outcome = if run { Some(run_range(&request, query).await?) } else { None };
        (explanation, outcome)
    };
    stores.explain_joins(&mut explanation, tenants, &limits).await?;
    let data = Data { explanation: &explanation, actual: outcome.as_ref().map(execution) };
    request.json_with_warnings(json_text(&ExplainResponse { status: "success", data })?)
}

fn execution(outcome: &QueryOutcome) -> Execution<'_> {
    let series_returned = match &outcome.answer {
        QueryResult::Streams(streams) => streams.len(),
        QueryResult::Matrix(series) => series.len(),
        QueryResult::Vector(series) => series.len(),
        QueryResult::Scalar { .. } => 1,
    };
    Execution { stats: &outcome.stats, series_returned, warnings: &outcome.warnings }
}
