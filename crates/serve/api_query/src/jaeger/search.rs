//! `/api/traces` and `/api/traces/{id}`: whole traces, found by a search or by their ids.

use crate::QueryRequest;
use crate::span_search::{SpanSearch, Traces};
use crate::tempo::path;
use api_common::error::{HttpError, HttpResult};
use axum::extract::Path;
use base::unit::{HOUR_NS, Period, SECOND_NS};
use model::TimeRange;
use query::traceql::run::SpanIds;
use std::collections::BTreeMap;
use wire::jaeger::response;

/// Default of `limit`, the maximum number of traces in the response.
const LIMIT_DEFAULT: usize = 100;

/// Length of a range without `start`.
const SINCE_DEFAULT_NS: i64 = HOUR_NS;

/// Timestamps from this value on (April 1970) are in microseconds. Smaller ones are in milliseconds, which Grafana sends when it fetches a
/// trace by id.
const MICROSECONDS_MIN: i64 = 9_000_000_000_000;

/// `/api/traces/{id}`
pub async fn trace(Path(id): Path<String>, request: QueryRequest) -> HttpResult {
    let mut traces = Traces::new(SpanIds::Unique);
    traces.add(&request, path::trace_id(&id)?, range(&request)?).await?;
    respond(&request, traces.or_not_found()?).await
}

/// `/api/traces`
pub async fn search(request: QueryRequest) -> HttpResult {
    let ids = request.params.all("traceID").map(path::trace_id).collect::<HttpResult<Vec<_>>>()?;
    let traces = if ids.is_empty() {
        let range = range(&request)?
            .unwrap_or_else(|| TimeRange::new(request.now_ns - SINCE_DEFAULT_NS, request.now_ns + SECOND_NS));
        let found = span_search(&request)?.find(&request, range, limit(&request, "limit")?).await?;
        Traces::read(&request, &found, SpanIds::Unique).await?
    } else {
        let mut traces = Traces::new(SpanIds::Unique);
        for id in ids {
            traces.add(&request, id, None).await?;
        }
        traces
    };
    respond(&request, traces).await
}

async fn respond(request: &QueryRequest, traces: Traces) -> HttpResult {
    let missing = request.missing.tell();
    traces.response(request, move |traces| response::traces(traces, &missing)).await
}

/// The number of traces in the parameter `name`.
pub fn limit(request: &QueryRequest, name: &str) -> HttpResult<usize> {
    match request.params.get(name) {
        "" => Ok(LIMIT_DEFAULT),
        text => match text.parse::<usize>() {
            Ok(limit @ 1..) => Ok(limit),
            _ => Err(HttpError::bad_request(format!("unable to parse param '{name}': {text:?}"))),
        },
    }
}

/// Parses `start` and `end`, which are in Unix microseconds or milliseconds; `None` if both are missing.
fn range(request: &QueryRequest) -> HttpResult<Option<TimeRange>> {
    let time = |name: &str| match request.params.get(name) {
        "" => Ok(None),
        text => match text.parse::<i64>() {
            Ok(time_ms @ 0..MICROSECONDS_MIN) => Ok(Some(time_ms.saturating_mul(1_000_000))),
            Ok(time_us) => Ok(Some(time_us.saturating_mul(1000))),
            Err(_) => Err(HttpError::bad_request(format!("unable to parse param '{name}': {text:?}"))),
        },
    };
    let start_ns = time("start")?;
    let end_ns = time("end")?;
    if start_ns.is_none() && end_ns.is_none() {
        return Ok(None);
    }
    let end_ns = end_ns.unwrap_or(request.now_ns);
    let start_ns = start_ns.unwrap_or(end_ns.saturating_sub(SINCE_DEFAULT_NS));
    if start_ns > end_ns {
        return Err(HttpError::bad_request("'start' must not lie after 'end'"));
    }
    Ok(Some(TimeRange::new(start_ns, end_ns.saturating_add(1))))
}

/// Builds the span search from the request parameters.
fn span_search(request: &QueryRequest) -> HttpResult<SpanSearch> {
    let params = &request.params;
    let service = params.get("service");
    if service.is_empty() {
        return Err(HttpError::bad_request("parameter 'service' is required"));
    }
    let durations = [duration(request, "minDuration")?, duration(request, "maxDuration")?];
    let search = SpanSearch::default()
        .service(service)
        .name(params.get("operation"))
        .duration(durations[0], durations[1]);
    let search = params.all("tags").try_fold(search, |search, tags| with_tags(search, "tags", tags))?;
    params.all("tag").try_fold(search, |search, tag| match tag.split_once(':') {
        Some((name, value)) => Ok(search.jaeger_tag(name, value)),
        None => {
            let text = format!("malformed 'tag' parameter, expecting key:value, received: {tag}");
            Err(HttpError::bad_request(text))
        }
    })
}

/// Adds the tags in the JSON object `tags`, the value of a parameter.
pub fn with_tags(search: SpanSearch, parameter: &str, tags: &str) -> HttpResult<SpanSearch> {
    let tags: BTreeMap<String, serde_json::Value> = serde_json::from_str(tags).map_err(|error| {
        HttpError::bad_request(format!("malformed '{parameter}' parameter, cannot unmarshal JSON: {error}"))
    })?;
    Ok(tags.iter().fold(search, |search, (name, value)| match value {
        serde_json::Value::String(text) => search.jaeger_tag(name, text),
        other => search.jaeger_tag(name, &other.to_string()),
    }))
}

/// The duration in the parameter `name`, in nanoseconds; `None` without one.
pub fn duration(request: &QueryRequest, name: &str) -> HttpResult<Option<i64>> {
    match request.params.get(name) {
        "" => Ok(None),
        text => match text.parse::<Period>() {
            Ok(duration) => Ok(Some(duration.ns())),
            Err(_) => Err(HttpError::bad_request(format!("unable to parse param '{name}': {text:?}"))),
        },
    }
}
