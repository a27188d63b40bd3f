//! `/loki/api/v1/detected_labels`, `/loki/api/v1/detected_fields` and `/loki/api/v1/detected_field/{name}/values`: labels and
//! fields that are useful in queries.

use crate::loki::query::{range_query_in, run_range};
use crate::loki::selector;
use crate::{QueryRequest, limits, reader};
use api_common::error::{HttpError, HttpResult};
use axum::extract::Path;
use base::Lease;
use model::{QueryResult, ResultStream, Signal};
use query::logql::detect::{self, Parser};
use query::logql::parse::ast::Expr;
use std::collections::{BTreeMap, BTreeSet};
use wire::response::detected as encode;

/// Default of `limit`: the maximum number of fields or values in the response.
const FIELDS_DEFAULT: usize = 1000;

/// Default of `line_limit`: the maximum number of lines that are searched for fields.
const LINES_DEFAULT: usize = 100;

/// Labels that are included even if their values look like ids.
const ALWAYS_INCLUDED: [&str; 4] = ["cluster", "namespace", "instance", "pod"];

/// Returns labels with the number of their values, without labels whose values are all ids.
pub async fn labels(request: QueryRequest) -> HttpResult {
    let range = request.params.forward_range(request.now_ns)?;
    let matchers = match request.params.get("query") {
        "" => Vec::new(),
        query => selector::matchers_or_all(query)?,
    };
    let range = limits::clamp_range(range, &request.limits(), request.now_ns)?;
    let streams = request.streams(Signal::Line, range, &matchers).await?;
    let reply = request.encode_streams(streams, |streams| {
        let mut values: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for (name, value) in streams.iter().flat_map(|stats| stats.stream.labels.iter()) {
            values.entry(name).or_default().insert(value);
        }
        let is_useful = |(name, values): &(&str, BTreeSet<&str>)| {
            ALWAYS_INCLUDED.contains(name) || !values.iter().all(|value| detect::is_uuid(value))
        };
        let labels = values.into_iter().filter(is_useful).map(|(name, values)| encode::DetectedLabel {
            label: name.to_owned(),
            cardinality: values.len() as u64,
        });
        encode::detected_labels(&labels.collect::<Vec<_>>())
    });
    request.json_with_warnings(reply.await?)
}

/// Returns the fields in the newest lines of a query.
pub async fn fields(request: QueryRequest) -> HttpResult {
    let (lines, limit) = newest_lines(&request).await?;
    let memory = request.resources.memory.clone();
    let find = move || detect::fields(&lines.streams, lines.parsers, limit, &memory);
    let fields = request.resources.pool.run(find).await??;
    let fields = fields.into_iter().map(|field| encode::DetectedField {
        label: field.label,
        kind: field.field_type.text(),
        cardinality: field.cardinality,
        parsers: field.parsers.into_iter().map(Parser::text).collect(),
        json_path: field.json_path,
    });
    request.json_with_warnings(encode::detected_fields(&fields.collect::<Vec<_>>(), limit as u64))
}

/// Returns the values of one field in the newest lines of a query.
pub async fn values(Path(name): Path<String>, request: QueryRequest) -> HttpResult {
    let (lines, limit) = newest_lines(&request).await?;
    let memory = request.resources.memory.clone();
    let values = move || detect::field_values(&lines.streams, lines.parsers, &name, limit, &memory);
    let values = request.resources.pool.run(values).await??;
    request.json_with_warnings(encode::detected_field_values(&values, limit as u64))
}

/// Lines to search, with the lease on their memory.
struct NewestLines {
    streams: Vec<ResultStream>,
    parsers: &'static [Parser],
    _memory: Lease,
}

/// The parsers whose fields the client gets. By default only Grafana gets those of `| parse`, except for Logs
/// Drilldown. Loki clients expect only `json` and `logfmt` as parsers. Logs Drilldown cannot put other
/// parsers into its queries, so its filters on such a field would find nothing.
fn parsers(request: &QueryRequest) -> HttpResult<&'static [Parser]> {
    let wants_formats = match request.params.get("formats") {
        "" => reader::is_grafana(&request.headers) && !request.is_logs_drilldown(),
        "true" => true,
        "false" => false,
        other => return Err(HttpError::bad_request(format!("formats is {other:?}, must be true or false"))),
    };
    Ok(if wants_formats { &[Parser::Parse] } else { Parser::OF_LOKI })
}

/// Fetches the lines to search, with categorized labels. Also returns the maximum number of fields or values for the response.
async fn newest_lines(request: &QueryRequest) -> HttpResult<(NewestLines, usize)> {
    let params = &request.params;
    let range = params.forward_range(request.now_ns)?;
    let limit = params.count("line_limit", LINES_DEFAULT)?;
    let mut query = range_query_in(request, range, limit)?;
    let limit = match params.get("limit") {
        "" => params.count("field_limit", FIELDS_DEFAULT)?,
        _ => params.limit()?,
    };
    if !matches!(query::logql::parse(&query.query)?, Expr::Log(_)) {
        return Err(HttpError::bad_request("only log selector is supported"));
    }
    let parsers = parsers(request)?;
    query.categorize = true;
    let outcome = run_range(request, query).await?;
    match outcome.answer {
        QueryResult::Streams(streams) => {
            Ok((NewestLines { streams, parsers, _memory: outcome.memory }, limit))
        }
        _ => Err(HttpError::bad_request("only log selector is supported")),
    }
}
