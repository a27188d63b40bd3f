//! `GET /trefoil/api/v1/deployments`: when services began to run another version. Spans, lines and metrics say it by the version
//! in their labels, whose times the indexes know. Others report it to the same path (`crate::push::deployment`).

use crate::error::HttpResult;
use crate::query::loki::query::{range_query_in, run_range};
use crate::query::{QueryRequest, json_text};
use base::unit::{DAY_NS, HOUR_NS, MS_NS};
use model::{Direction, QueryResult, TimeRange};
use query::logql::run::RangeQuery;
use rules::service::deployments::{EVENT, EVENT_LABEL, SOURCES, VERSION_LABEL};
use rules::service::versions::{PAUSE_NS, VersionHistory};
use serde::Serialize;

/// Most deployments in a response. The newest ones stay.
const DEPLOYMENTS_MAX: usize = 500;

/// Time before the range in which earlier versions are looked for: as long as the range, within these bounds.
const LOOKBACK_NS: (i64, i64) = (HOUR_NS, DAY_NS);

/// A service that began to run a version.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
struct Deployment {
    service: String,
    version: String,
    /// Version that ran before; empty if it is unknown.
    previous: String,
    time_ms: i64,
    /// Text of the report; empty if the deployment was only observed.
    text: String,
}

/// Body of the response.
#[derive(Serialize)]
struct DeploymentList {
    deployments: Vec<Deployment>,
}

/// Returns the deployments in a range, oldest first.
pub async fn list(request: QueryRequest) -> HttpResult {
    let range = request.params.forward_range(request.now_ns)?;
    let lookback_ns = range.length_ns().clamp(LOOKBACK_NS.0, LOOKBACK_NS.1);
    let known = TimeRange::new(range.start_ns.saturating_sub(lookback_ns), range.end_ns);
    let mut history = VersionHistory::default();
    for source in &SOURCES {
        for stats in request.streams(source.signal, known, &source.matchers()?).await?.iter() {
            source.add(stats, &mut history);
        }
    }
    let mut deployments = reported(&request, range).await?;
    for change in history.changes(range.start_ns) {
        let is_reported = |known: &&mut Deployment| {
            (&known.service, &known.version) == (&change.service, &change.version)
                && (known.time_ms - change.at_ns / MS_NS).abs() < PAUSE_NS / MS_NS
        };
        match deployments.iter_mut().find(is_reported) {
            Some(known) => known.previous = change.previous,
            None => deployments.push(Deployment {
                service: change.service,
                version: change.version,
                previous: change.previous,
                time_ms: change.at_ns / MS_NS,
                text: String::new(),
            }),
        }
    }
    deployments.sort_by(|a, b| (a.time_ms, &a.service).cmp(&(b.time_ms, &b.service)));
    deployments.drain(..deployments.len().saturating_sub(DEPLOYMENTS_MAX));
    request.json_with_warnings(json_text(&DeploymentList { deployments })?)
}

/// Deployments that were reported in `range`.
async fn reported(request: &QueryRequest, range: TimeRange) -> HttpResult<Vec<Deployment>> {
    let query = RangeQuery {
        query: format!("{{{EVENT_LABEL}=\"{EVENT}\"}}"),
        direction: Direction::Backward,
        cursor: None,
        ..range_query_in(request, range, DEPLOYMENTS_MAX)?
    };
    let QueryResult::Streams(streams) = run_range(request, query).await?.answer else {
        return Ok(Vec::new());
    };
    let deployments = streams.iter().flat_map(|stream| {
        let label = |name: &str| stream.labels.get(name).unwrap_or_default().to_owned();
        stream.lines.iter().map(move |line| Deployment {
            service: label("service_name"),
            version: label(VERSION_LABEL),
            previous: String::new(),
            time_ms: line.ts_ns / MS_NS,
            text: String::from_utf8_lossy(&line.text).into_owned(),
        })
    });
    Ok(deployments.collect())
}

#[cfg(test)]
mod tests;
