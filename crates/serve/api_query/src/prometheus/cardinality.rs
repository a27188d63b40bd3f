//! Mimir's `cardinality/…` endpoints: the number of values per label, the number of series per value, and the active series. Only series
//! from the last hour are counted.

use crate::{QueryRequest, StreamList};
use api_common::error::{HttpError, HttpResult};
use api_common::params::prometheus as params;
use base::unit::HOUR_NS;
use hashbrown::HashMap;
use model::{Signal, StreamStats, TimeRange};
use serde_json::{Value, json};
use std::cmp::Reverse;

/// Entries of a list without the parameter `limit`.
const LIMIT_DEFAULT: usize = 20;

/// Maximum number of entries of a list.
const LIMIT_MAX: usize = 500;

/// Number of series by value, for each label.
type SeriesByValue<'a> = HashMap<&'a str, HashMap<&'a str, u64>>;

/// Returns labels with their number of values, most values first.
pub async fn label_names(request: QueryRequest) -> HttpResult {
    let (series, limit) = read(&request).await?;
    let reply = request.encode_streams(series, move |series| {
        let labels = count(series);
        let total: usize = labels.values().map(HashMap::len).sum();
        let counts = labels.iter().map(|(name, values)| (*name, values.len() as u64)).collect();
        let cardinality: Vec<Value> = largest(counts, limit)
            .map(|(name, values)| json!({"label_name": name, "label_values_count": values}))
            .collect();
        let answer = json!({
            "label_values_count_total": total,
            "label_names_count": labels.len(),
            "cardinality": cardinality,
        });
        answer.to_string().into_bytes()
    });
    request.json_with_warnings(reply.await?)
}

/// Returns the values of the labels in `label_names[]` with their number of series, most series first.
pub async fn label_values(request: QueryRequest) -> HttpResult {
    let names: Vec<String> = request.params.all("label_names[]").map(str::to_owned).collect();
    if names.is_empty() {
        return Err(HttpError::bad_request("'label_names[]' param is required"));
    }
    let (series, limit) = read(&request).await?;
    let reply = request.encode_streams(series, move |series| {
        let mut counted = count(series);
        let labels = names.iter().map(|name| {
            let values = counted.remove(name.as_str()).unwrap_or_default();
            let values_count = values.len();
            let series_count = values.values().sum::<u64>();
            let cardinality: Vec<Value> = largest(values.into_iter().collect(), limit)
                .map(|(value, series)| json!({"label_value": value, "series_count": series}))
                .collect();
            json!({
                "label_name": name,
                "label_values_count": values_count,
                "series_count": series_count,
                "cardinality": cardinality,
            })
        });
        let labels: Vec<Value> = labels.collect();
        json!({"series_count_total": series.len(), "labels": labels}).to_string().into_bytes()
    });
    request.json_with_warnings(reply.await?)
}

/// Returns the label sets of all series.
pub async fn active_series(request: QueryRequest) -> HttpResult {
    let (series, _) = read(&request).await?;
    let reply = request.encode_streams(series, |series| {
        let labels = series.iter().map(|stats| {
            let labels = stats.stream.labels.iter().map(|(name, value)| (name.to_owned(), value.into()));
            Value::Object(labels.collect())
        });
        json!({"data": labels.collect::<Vec<_>>()}).to_string().into_bytes()
    });
    request.json_with_warnings(reply.await?)
}

/// Reads the series that the parameter `selector` matches, and the parameter `limit`.
async fn read(request: &QueryRequest) -> HttpResult<(StreamList, usize)> {
    let limit = params::limit(&request.params)?.unwrap_or(LIMIT_DEFAULT).min(LIMIT_MAX);
    let matchers = match request.params.get("selector") {
        "" => Vec::new(),
        text => query::promql::parse_selector(text).map_err(|error| params::invalid("selector", error))?,
    };
    let range = TimeRange::new(request.now_ns.saturating_sub(HOUR_NS), request.now_ns);
    Ok((request.streams(Signal::Sample, range, &matchers).await?, limit))
}

fn count(series: &[StreamStats]) -> SeriesByValue<'_> {
    let mut labels = SeriesByValue::default();
    for (name, value) in series.iter().flat_map(|stats| stats.stream.labels.iter()) {
        *labels.entry(name).or_default().entry(value).or_default() += 1;
    }
    labels
}

/// Returns the `limit` entries with the largest counts. Ties are ordered by name.
fn largest(mut counts: Vec<(&str, u64)>, limit: usize) -> impl Iterator<Item = (&str, u64)> {
    counts.sort_by_key(|(name, count)| (Reverse(*count), *name));
    counts.into_iter().take(limit)
}
