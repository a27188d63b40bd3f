//! `/loki/api/v1/index/volume` and `/loki/api/v1/index/volume_range`: bytes of streams, grouped by labels.

use crate::loki::{selector, sizes};
use crate::{QueryRequest, limits};
use api_common::error::{HttpError, HttpResult};
use api_common::response::json_response;
use base::unit::MS_NS;
use http::StatusCode;
use model::{MatchOp, Matcher, Point, QueryResult, Series, Signal, TimeRange};
use query::logql::volume::{GroupBy, Volume, aligned_ranges, volumes};
use wire::response::result::ResponseMetadata;

/// Default of `limit`: the maximum number of groups in the response.
const GROUPS_DEFAULT: usize = 100;

/// Returns the bytes of each group in the whole range.
pub async fn volume(request: QueryRequest) -> HttpResult {
    let query = VolumeQuery::new(&request)?;
    let (volumes, warnings) = query.run(&request, &[query.range]).await?;
    response(&request, &to_vector(&volumes, query.range.end_ns), warnings)
}

/// Returns the bytes of each group in each step of the range.
pub async fn volume_range(request: QueryRequest) -> HttpResult {
    let query = VolumeQuery::new(&request)?;
    let step_ns = request.params.step_ns(query.range)?;
    api_common::params::check_steps(query.range, step_ns)?;
    let steps = aligned_ranges(query.range, step_ns);
    let (volumes, warnings) = query.run(&request, &steps).await?;
    if volumes.iter().all(|volume| volume.bytes.len() <= 1) {
        return response(&request, &to_vector(&volumes, query.range.end_ns), warnings);
    }
    let series = volumes.into_iter().map(|volume| Series {
        labels: volume.labels,
        points: volume.bytes.iter().map(|(at, bytes)| (point_time_ns(&steps, *at), bytes.round())).collect(),
    });
    let mut series: Vec<_> = series.collect();
    series.sort_by(|a, b| a.labels.cmp(&b.labels));
    response(&request, &QueryResult::Matrix(series), warnings)
}

/// Time of the point for step `at`: its last millisecond, and for the last step the end of the range.
fn point_time_ns(steps: &[TimeRange], at: usize) -> i64 {
    let end_ns = steps.get(at).map_or(0, |step| step.end_ns);
    if at + 1 == steps.len() { end_ns } else { end_ns - MS_NS }
}

fn to_vector(volumes: &[Volume], ts_ns: i64) -> QueryResult {
    let point =
        |volume: &Volume| Point { labels: volume.labels.clone(), ts_ns, value: volume.total().round() };
    QueryResult::Vector(volumes.iter().map(point).collect())
}

fn response(request: &QueryRequest, answer: &QueryResult, warnings: Vec<String>) -> HttpResult {
    let warnings = [warnings, request.missing.tell()].concat();
    Ok(json_response(wire::response::result::query(
        answer,
        &ResponseMetadata { warnings, ..ResponseMetadata::default() },
    )))
}

/// Parameters of both endpoints.
struct VolumeQuery {
    range: TimeRange,
    matchers: Vec<Matcher>,
    group_by: GroupBy,
    limit: usize,
    /// Maximum number of groups, whatever `limit` is.
    groups_max: usize,
}

impl VolumeQuery {
    fn new(request: &QueryRequest) -> HttpResult<Self> {
        let params = &request.params;
        let range = params.forward_range(request.now_ns)?;
        let limit = if params.get("limit") == "0" { GROUPS_DEFAULT } else { params.limit()? };
        let mut matchers = selector::matchers_or_all(params.get("query"))?;
        let target_labels = params.get("targetLabels").split(',').filter(|name| !name.is_empty());
        let target_labels: Vec<_> = target_labels.map(str::to_owned).collect();
        let by_name = match params.get("aggregateBy") {
            "" | "series" => false,
            "labels" => true,
            _ => return Err(HttpError::bad_request("invalid aggregation option")),
        };
        let group_by = group_by(by_name, &target_labels, &matchers);
        require_labels(&target_labels, &mut matchers)?;
        let limits = request.limits();
        if !limits.volume_enabled {
            return Err(HttpError::new(StatusCode::NOT_FOUND, "not found"));
        }
        let range = limits::clamp_range(range, &limits, request.now_ns)?;
        Ok(Self { range, matchers, group_by, limit, groups_max: limits.volume_max_series })
    }

    /// Volumes of the groups in each of `ranges`, the largest first, and warnings if they are estimates or the limit on series has
    /// removed some.
    async fn run(
        &self,
        request: &QueryRequest,
        ranges: &[TimeRange],
    ) -> HttpResult<(Vec<Volume>, Vec<String>)> {
        let streams = request.streams(Signal::Line, self.range, &self.matchers).await?;
        let (streams, estimate) = sizes::make_exact(request, streams, ranges, &self.matchers).await?;
        let ranges = ranges.to_vec();
        let group_by = self.group_by.clone();
        let mut lease = request.resources.memory.lease(0)?;
        let volumes = request.resources.pool.run(move || volumes(&streams, &ranges, &group_by, &mut lease));
        let mut volumes = volumes.await??;
        volumes.truncate(self.limit);
        let warning = (volumes.len() > self.groups_max).then(|| {
            format!(
                "maximum number of series ({}) reached for volume_max_series; returning the largest",
                self.groups_max
            )
        });
        volumes.truncate(self.groups_max);
        Ok((volumes, warning.into_iter().chain(estimate).collect()))
    }
}

/// Groups by the target labels if there are any, otherwise by the labels in the selector, and otherwise by all labels.
fn group_by(by_name: bool, target_labels: &[String], matchers: &[Matcher]) -> GroupBy {
    if by_name {
        return GroupBy::Names(target_labels.to_vec());
    }
    if !target_labels.is_empty() {
        return GroupBy::Series(target_labels.to_vec());
    }
    if matchers.is_empty() {
        return GroupBy::Stream;
    }
    GroupBy::Series(matchers.iter().map(|matcher| matcher.name.clone()).collect())
}

/// Restricts `matchers` to streams that have all `labels`.
fn require_labels(labels: &[String], matchers: &mut Vec<Matcher>) -> HttpResult<()> {
    for name in labels {
        if !matchers.iter().any(|matcher| matcher.name == *name) {
            matchers.push(Matcher::new(name, MatchOp::Regex, ".+")?);
        }
    }
    Ok(())
}
