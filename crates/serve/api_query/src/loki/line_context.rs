//! `/loki/api/v1/context`: the lines before and after a given time.

use crate::QueryRequest;
use crate::loki::query::{range_query_in, response, run_in_row_order};
use api_common::error::{HttpError, HttpResult};
use base::unit::HOUR_NS;
use model::time::rfc3339;
use model::{Direction, Labels, QueryResult, ResultLine, ResultStream, TimeRange};
use query::logql::run::{QueryOutcome, RangeQuery};
use std::collections::BTreeMap;

/// Default of `before` and `after`, the maximum number of lines on each side.
const LINES_DEFAULT: usize = 10;

/// Default of `since`, the longest distance of a line from `time`, in nanoseconds.
const SINCE_DEFAULT_NS: i64 = HOUR_NS;

/// Maximum number of returned lines whose timestamp is exactly `time`, unless `after` is higher.
const SIMULTANEOUS_LINES_MAX: usize = 1000;

/// Returns `before` lines older than `time` and `after` lines from `time` on, which match `query`. Oldest lines first.
///
/// Many log formats have timestamps in whole seconds, so several lines can have exactly `time`, and it is
/// unknown which one the caller means. All of them are returned, and together they count as one line of
/// `after`.
pub async fn context(request: QueryRequest) -> HttpResult {
    let params = &request.params;
    if params.get("time").is_empty() {
        return Err(HttpError::bad_request("time is missing: send the time of the line in Unix nanoseconds"));
    }
    let time_ns = params.time_ns(request.now_ns)?;
    let count = |name: &str| match params.get(name) {
        "0" => Ok(0),
        _ => params.count(name, LINES_DEFAULT),
    };
    let since_ns = match params.get("since") {
        "" => SINCE_DEFAULT_NS,
        text => api_common::params::duration_ns(text)?,
    };
    let before = count("before")?;
    let after = count("after")?;
    let mut outcomes = Vec::new();
    if before > 0 {
        let older = TimeRange::new(time_ns.saturating_sub(since_ns), time_ns);
        outcomes.push(lines_in(&request, older, before, Direction::Backward).await?);
    }
    if after > 0 {
        let own = lines_at(&request, time_ns, after).await?;
        let limit = after - usize::from(line_count(&own) > 0);
        outcomes.push(own);
        let start_ns = time_ns.saturating_add(1);
        let end_ns = time_ns.saturating_add(since_ns);
        if limit > 0 && start_ns < end_ns {
            outcomes
                .push(lines_in(&request, TimeRange::new(start_ns, end_ns), limit, Direction::Forward).await?);
        }
    }
    let Some(outcome) = merge(outcomes)? else {
        return Err(HttpError::bad_request(
            "before and after are both 0; at least one of them must be positive",
        ));
    };
    let categorize = request.has_categorized_labels();
    response(&request, outcome, categorize).await
}

async fn lines_in(
    request: &QueryRequest,
    range: TimeRange,
    limit: usize,
    direction: Direction,
) -> HttpResult<QueryOutcome> {
    let query = RangeQuery { direction, cursor: None, ..range_query_in(request, range, limit)? };
    Ok(run_in_row_order(request, query).await?)
}

/// Returns the lines whose timestamp is exactly `time_ns`, with a warning if they reach their limit.
async fn lines_at(request: &QueryRequest, time_ns: i64, after: usize) -> HttpResult<QueryOutcome> {
    let limit = match request.limits().max_entries_limit_per_query {
        0 => SIMULTANEOUS_LINES_MAX,
        allowed => SIMULTANEOUS_LINES_MAX.min(allowed),
    };
    let limit = limit.max(after);
    let range = TimeRange::new(time_ns, time_ns.saturating_add(1));
    let mut outcome = lines_in(request, range, limit, Direction::Forward).await?;
    if line_count(&outcome) >= limit {
        outcome.warnings.push(format!(
            "only the first {limit} lines with this timestamp are shown, and there may be more; add a filter, or read them all \
             with trefoil query --from {} --to {} --forward --limit 0",
            rfc3339(range.start_ns),
            rfc3339(range.end_ns)
        ));
    }
    Ok(outcome)
}

fn line_count(outcome: &QueryOutcome) -> usize {
    let QueryResult::Streams(streams) = &outcome.answer else { return 0 };
    streams.iter().map(|stream| stream.lines.len()).sum()
}

/// Merges the lines and warnings of `outcomes`, oldest lines first. The statistics are those of the last one.
fn merge(outcomes: Vec<QueryOutcome>) -> HttpResult<Option<QueryOutcome>> {
    let mut lines_by_labels: BTreeMap<Labels, Vec<ResultLine>> = BTreeMap::new();
    let mut warnings = Vec::new();
    let mut last = None;
    for mut outcome in outcomes {
        let QueryResult::Streams(streams) =
            std::mem::replace(&mut outcome.answer, QueryResult::Streams(Vec::new()))
        else {
            return Err(HttpError::bad_request("query must be a log query, not a metric query"));
        };
        for stream in streams {
            lines_by_labels.entry(stream.labels).or_default().extend(stream.lines);
        }
        outcome.warnings.retain(|warning| !warnings.contains(warning));
        warnings.append(&mut outcome.warnings);
        last = Some(outcome);
    }
    let mut streams: Vec<ResultStream> =
        lines_by_labels.into_iter().map(|(labels, lines)| ResultStream { labels, lines }).collect();
    streams.sort_by_cached_key(|stream| stream.labels.to_string());
    Ok(last.map(|outcome| QueryOutcome { answer: QueryResult::Streams(streams), warnings, ..outcome }))
}
