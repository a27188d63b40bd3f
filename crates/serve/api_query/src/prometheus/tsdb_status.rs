//! `status/tsdb`: the metrics, labels and values with the most series. Only series of the last hour count.

use crate::QueryRequest;
use api_common::error::HttpResult;
use api_common::params::prometheus as params;
use base::unit::HOUR_NS;
use hashbrown::{HashMap, HashSet};
use model::{Signal, StreamStats, TimeRange};
use serde_json::{Value, json};
use std::cmp::Reverse;

/// Entries of a list without the parameter `limit`.
const LIMIT_DEFAULT: usize = 10;

/// Maximum number of entries of a list.
const LIMIT_MAX: usize = 10_000;

/// Returns the statistics.
pub async fn tsdb(request: QueryRequest) -> HttpResult {
    let limit = params::limit(&request.params)?.unwrap_or(LIMIT_DEFAULT).min(LIMIT_MAX);
    let range = TimeRange::new(request.now_ns.saturating_sub(HOUR_NS), request.now_ns);
    let series = request.streams(Signal::Sample, range, &[]).await?;
    let reply = request.encode_streams(series, move |series| {
        let data = statistics(series, limit);
        json!({"status": "success", "data": data}).to_string().into_bytes()
    });
    request.json_with_warnings(reply.await?)
}

fn statistics(series: &[StreamStats], limit: usize) -> Value {
    let mut metrics = HashMap::<&str, u64>::new();
    let mut pairs = HashMap::<(&str, &str), u64>::new();
    for (name, value) in series.iter().flat_map(|stats| stats.stream.labels.iter()) {
        *pairs.entry((name, value)).or_default() += 1;
        if name == "__name__" {
            *metrics.entry(value).or_default() += 1;
        }
    }
    let mut values = HashMap::<&str, u64>::new();
    let mut bytes = HashMap::<&str, u64>::new();
    for ((name, value), _) in &pairs {
        *values.entry(name).or_default() += 1;
        *bytes.entry(name).or_default() += value.len() as u64;
    }
    let runs = || series.iter().flat_map(|stats| &stats.runs);
    json!({
        "headStats": {
            "numSeries": series.iter().map(|stats| stats.stream.labels.bytes()).collect::<HashSet<_>>().len(),
            "numLabelPairs": pairs.len(),
            "chunkCount": runs().count(),
            "minTime": runs().map(|run| run.min_ns).min().unwrap_or(0) / 1_000_000,
            "maxTime": runs().map(|run| run.max_ns).max().unwrap_or(0) / 1_000_000,
        },
        "seriesCountByMetricName": largest(metrics.into_iter().map(|(name, count)| (name.to_owned(), count)), limit),
        "labelValueCountByLabelName": largest(values.into_iter().map(|(name, count)| (name.to_owned(), count)), limit),
        "memoryInBytesByLabelName": largest(bytes.into_iter().map(|(name, count)| (name.to_owned(), count)), limit),
        "seriesCountByLabelValuePair":
            largest(pairs.into_iter().map(|((name, value), count)| (format!("{name}={value}"), count)), limit),
    })
}

/// Returns the `limit` entries with the largest counts. Ties are ordered by name.
fn largest(counts: impl Iterator<Item = (String, u64)>, limit: usize) -> Vec<Value> {
    let mut counts: Vec<_> = counts.collect();
    counts.sort_by(|a, b| Reverse(a.1).cmp(&Reverse(b.1)).then_with(|| a.0.cmp(&b.0)));
    counts.into_iter().take(limit).map(|(name, value)| json!({"name": name, "value": value})).collect()
}
