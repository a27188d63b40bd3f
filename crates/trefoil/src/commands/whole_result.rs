//! Results of LogQL that cannot be read in pages: tables, and lines after `sort by` or `distinct`.

use super::client::{Client, Rejection};
use super::row_limit::RowLimit;
use crate::args::QueryOptions;
use anyhow::Result;
use query::logql::parse::ast::{Expr, Stage};
use serde_json::Value;

/// Limit of a request for all rows, because the API has no value that means all.
pub const ALL_ROWS: usize = i32::MAX as usize;

/// Whether `text` is a log query with a stage that works on the whole result, such as a sort.
pub fn has_result_stage(text: &str) -> bool {
    matches!(query::logql::parse(text), Ok(Expr::Log(log)) if log.stages.iter().any(Stage::is_result_stage))
}

/// Requests the rows that `options` ask for, or as many as the server allows, and returns the `data` of the
/// response. Reports missing data if the result reaches the server's limit. `count_rows` counts the rows in
/// `data`.
pub async fn fetch(
    client: &Client,
    options: &QueryOptions,
    range_ns: (i64, i64),
    count_rows: fn(&Value) -> usize,
) -> Result<Value> {
    let limit = RowLimit::of_query(options);
    let wanted = if limit.is_all() { ALL_ROWS } else { limit.count };
    let error = match request(client, options, range_ns, wanted).await {
        Ok(data) => return Ok(data),
        Err(error) => error,
    };
    // If the query's own `| limit` is too high, the retry fails with the same error.
    let Some(allowed) = allowed_rows(client, &error).await.filter(|allowed| (1..wanted).contains(allowed))
    else {
        return Err(error);
    };
    let data = request(client, options, range_ns, allowed).await?;
    if count_rows(&data) >= allowed {
        client.report_missing(&format!(
            "the result may be cut off: the server returns at most {allowed} rows for sort by, distinct and stats; narrow the \
             query, raise limits_config.max_entries_limit_per_query, or save the lines without these stages with `trefoil export`"
        ));
    }
    Ok(data)
}

async fn request(
    client: &Client,
    options: &QueryOptions,
    (start_ns, end_ns): (i64, i64),
    limit: usize,
) -> Result<Value> {
    let direction = if options.forward { "forward" } else { "backward" };
    let mut params = vec![
        ("query", options.query.clone()),
        ("start", start_ns.to_string()),
        ("end", end_ns.to_string()),
        ("limit", limit.to_string()),
        ("direction", direction.to_owned()),
    ];
    params.extend(options.partial.then(|| ("partial", "true".to_owned())));
    let mut response = client.get("/loki/api/v1/query_range", &params).await?;
    Ok(response.get_mut("data").map(Value::take).unwrap_or_default())
}

/// Returns the server's `max_entries_limit_per_query` if `error` may mean that a request asked for more rows
/// than that.
pub async fn allowed_rows(client: &Client, error: &anyhow::Error) -> Option<usize> {
    let rejection = error.downcast_ref::<Rejection>().filter(|rejection| rejection.status == 400)?;
    let answer = client.get("/loki/api/v1/drilldown-limits", &[]).await.unwrap_or_default();
    if let Some(limit) = answer["limits"]["max_entries_limit_per_query"].as_u64() {
        return usize::try_from(limit).ok();
    }
    // Older versions of Loki name the limit only in the error.
    let (_, rest) = rejection.text.split_once("max entries limit")?;
    rest.rsplit_once(" > ")?.1.split(')').next()?.parse().ok()
}
