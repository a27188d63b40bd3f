//! Commands about streams and their labels: `trefoil labels`, `series`, `fields`, `stats` and `volume`.
//!
//! Long time ranges are requested in parts, whose answers are joined here.

use super::client::Client;
use super::lines::labels_text;
use super::row_limit::RowLimit;
use super::time::request_ranges;
use super::whole_result::ALL_ROWS;
use crate::args::{
    LabelsOptions, OutputFormat, SelectorOptions, SeriesOptions, TimeRangeOptions, VolumeOptions,
};
use crate::terminal::{Colors, bytes_text, print_table};
use anyhow::Result;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Responses to `path` with `params`, one for each part of the time range.
async fn get_parts(
    client: &Client,
    path: &str,
    params: &[(&str, String)],
    time_range: &TimeRangeOptions,
) -> Result<Vec<Value>> {
    let mut responses = Vec::new();
    for (start, end) in request_ranges(time_range.resolve(base::Clock::System.now_ns())?) {
        let range = [("start", start.to_string()), ("end", end.to_string())];
        responses.push(client.get(path, &[params, &range[..]].concat()).await?);
    }
    Ok(responses)
}

/// Items of the lists in `data` of all responses.
fn data_items(responses: &[Value]) -> impl Iterator<Item = &Value> {
    responses.iter().flat_map(|response| response["data"].as_array().into_iter().flatten())
}

/// Runs `trefoil labels`.
pub async fn labels(options: LabelsOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let path = match &options.name {
        Some(name) => format!("/loki/api/v1/label/{name}/values"),
        None => "/loki/api/v1/labels".to_owned(),
    };
    let responses = get_parts(&client, &path, &[], &options.time_range).await?;
    let names: BTreeSet<&str> = data_items(&responses).filter_map(Value::as_str).collect();
    names.iter().for_each(|name| println!("{name}"));
    Ok(())
}

/// Label sets of the streams that `selector` finds, by their text.
async fn find_streams(
    client: &Client,
    selector: &str,
    time_range: &TimeRangeOptions,
) -> Result<BTreeMap<String, Value>> {
    let params = [("match[]", selector.to_owned())];
    let responses = get_parts(client, "/loki/api/v1/series", &params, time_range).await?;
    Ok(data_items(&responses).map(|labels| (labels_text(labels), labels.clone())).collect())
}

/// Runs `trefoil series`.
pub async fn series(options: SeriesOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let streams = find_streams(&client, &options.selector, &options.time_range).await?;
    if options.analyze_labels {
        print_label_counts(&streams.values().collect::<Vec<_>>());
        return Ok(());
    }
    for text in streams.keys() {
        println!("{}", Colors::stdout().stream(text));
    }
    Ok(())
}

/// Prints the number of values and streams of each label.
fn print_label_counts(streams: &[&Value]) {
    let mut labels: BTreeMap<&str, (usize, BTreeSet<&str>)> = BTreeMap::new();
    for (name, value) in streams.iter().filter_map(|labels| labels.as_object()).flatten() {
        let (count, values) = labels.entry(name).or_default();
        *count += 1;
        values.insert(value.as_str().unwrap_or_default());
    }
    println!("{} streams, {} labels", streams.len(), labels.len());
    let mut rows: Vec<_> = labels.into_iter().collect();
    rows.sort_by_key(|(_, (_, values))| std::cmp::Reverse(values.len()));
    let cells = rows
        .iter()
        .map(|(name, (count, values))| vec![(*name).to_owned(), values.len().to_string(), count.to_string()]);
    print_table(&["label", "values", "streams"], cells.collect());
}

/// Runs `trefoil fields`. The fields come from the newest lines.
pub async fn fields(options: SelectorOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let params =
        [("query", options.selector), ("formats", "true".to_owned()), ("line_limit", "1000".to_owned())];
    let parts = get_parts(&client, "/loki/api/v1/detected_fields", &params, &options.time_range).await?;
    let mut fields = BTreeMap::new();
    for field in parts.iter().flat_map(|part| part["fields"].as_array().into_iter().flatten()) {
        let parsers = field["parsers"].as_array().into_iter().flatten().filter_map(Value::as_str);
        let stages: Vec<_> = parsers.map(|parser| format!("| {parser}")).collect();
        let [name, kind] = ["label", "type"].map(|key| field[key].as_str().unwrap_or_default().to_owned());
        fields.insert(name.clone(), vec![name, kind, field["cardinality"].to_string(), stages.join(" ")]);
    }
    print_table(&["field", "type", "values", "stages"], fields.into_values().collect());
    Ok(())
}

/// Runs `trefoil stats`.
pub async fn stats(options: SelectorOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let params = [("query", options.selector.clone())];
    let parts = get_parts(&client, "/loki/api/v1/index/stats", &params, &options.time_range).await?;
    let sum = |name: &str| parts.iter().filter_map(|part| part[name].as_u64()).sum::<u64>();
    // A stream can have lines in several parts.
    let streams = match parts.len() {
        ..=1 => sum("streams"),
        _ => find_streams(&client, &options.selector, &options.time_range).await?.len() as u64,
    };
    let rows = vec![
        vec!["streams".to_owned(), streams.to_string()],
        vec!["chunks".to_owned(), sum("chunks").to_string()],
        vec!["entries".to_owned(), sum("entries").to_string()],
        vec!["bytes".to_owned(), format!("{} ({})", sum("bytes"), bytes_text(sum("bytes")))],
    ];
    print_table(&["", "count"], rows);
    Ok(())
}

/// Runs `trefoil volume`.
pub async fn volume(options: VolumeOptions) -> Result<()> {
    /// Width of the longest bar.
    const BAR_WIDTH: u64 = 30;
    let client = Client::new(&options.connection)?;
    let limit = RowLimit::new(options.limit, OutputFormat::Default);
    let wanted = if limit.is_all() { ALL_ROWS } else { limit.count };
    let mut params = vec![("query", options.selector.clone()), ("limit", wanted.to_string())];
    params.extend(options.by.clone().map(|by| ("targetLabels", by)));
    let parts = get_parts(&client, "/loki/api/v1/index/volume", &params, &options.time_range).await?;
    let mut volumes: Vec<(String, u64)> = Vec::new();
    for row in parts.iter().flat_map(|part| part["data"]["result"].as_array().into_iter().flatten()) {
        let series = labels_text(&row["metric"]);
        let bytes = row["value"][1].as_str().and_then(|bytes| bytes.parse().ok()).unwrap_or(0);
        match volumes.iter_mut().find(|(known, _)| *known == series) {
            Some((_, sum)) => *sum += bytes,
            None => volumes.push((series, bytes)),
        }
    }
    volumes.sort_by_key(|(_, bytes)| std::cmp::Reverse(*bytes));
    volumes.truncate(wanted);
    let printed = volumes.len();
    let max = volumes.iter().map(|(_, bytes)| *bytes).max().unwrap_or(0).max(1);
    let rows = volumes.into_iter().map(|(series, bytes)| {
        let bar = "█".repeat((bytes * BAR_WIDTH / max) as usize);
        vec![series, bytes_text(bytes), bar]
    });
    print_table(&["series", "bytes", ""], rows.collect());
    limit.report(printed, "series");
    Ok(())
}
