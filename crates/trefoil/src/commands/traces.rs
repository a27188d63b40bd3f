//! `trefoil traces`: lists traces that a TraceQL query finds.

use super::client::Client;
use super::row_limit::RowLimit;
use super::{csv, language, metric_result};
use crate::args::{Language, OutputFormat, TracesOptions};
use crate::terminal::{local_time_text, print_table};
use anyhow::Result;
use base::unit::{DAY_NS, SECOND_NS};
use query::traceql::parse::ast::{Expr, Stage};
use serde_json::Value;
use std::collections::HashSet;

/// Longest range of one request of a search; Tempo's default of `max_search_duration`.
const SEARCH_RANGE_NS: i64 = 7 * DAY_NS;
/// Columns of the table.
const HEADING: [&str; 5] = ["start", "duration", "service", "name", "trace"];
const CSV_HEADING: [&str; 5] = ["start", "duration_ms", "service", "name", "trace"];
/// Limits with which `--limit 0` searches, because searches have no pages. The second is used if the first is reached; it is the
/// default of `search_max_result_limit`, which some servers have lowered.
const ALL_TRACES_LIMITS: [usize; 2] = [10_000, 262_144];

pub struct TraceSearch<'a> {
    /// Query in TraceQL.
    pub query: &'a str,
    /// Maximum number of traces.
    pub limit: RowLimit,
    /// Format of the list.
    pub output: OutputFormat,
}

/// Runs `trefoil traces`.
pub async fn run(options: TracesOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let range_ns = options.time_range.resolve(base::Clock::System.now_ns())?;
    let limit = RowLimit::new(options.limit, options.output);
    let search = TraceSearch { query: &options.query, limit, output: options.output };
    let result = search.run(&client, range_ns).await;
    let printed = result.map_err(|error| language::with_example(error, Language::Traceql, &options.query))?;
    limit.report(printed, "traces");
    if limit.is_all() {
        client.require_complete("the output may be incomplete")?;
    }
    Ok(())
}

impl TraceSearch<'_> {
    /// Prints the newest traces in `range_ns`, and returns their number.
    pub async fn run(&self, client: &Client, range_ns: (i64, i64)) -> Result<usize> {
        let traces = match self.limit.count {
            0 => self.find_all(client, range_ns).await?,
            limit => self.find(client, range_ns, limit).await?,
        };
        let fields = selected_fields(self.query);
        let heading =
            |own: [&'static str; 5]| Vec::from_iter(own.into_iter().chain(fields.iter().map(String::as_str)));
        let selected = |trace: &Value| {
            Vec::from_iter(fields.iter().map(|field| selected_cell(trace, field))).into_iter()
        };
        match self.output {
            OutputFormat::Jsonl => traces.iter().for_each(|trace| println!("{trace}")),
            OutputFormat::Raw => {
                traces.iter().for_each(|trace| println!("{}", trace["traceID"].as_str().unwrap_or_default()));
            }
            OutputFormat::Default => {
                let cells = |trace| selected(trace).map(|cell: String| cell.replace(char::is_control, " "));
                let rows = traces.iter().map(|trace| row(trace).into_iter().chain(cells(trace)).collect());
                print_table(&heading(HEADING), rows.collect());
            }
            OutputFormat::Csv => {
                csv::print_row(heading(CSV_HEADING));
                traces
                    .iter()
                    .for_each(|trace| csv::print_row(csv_row(trace).into_iter().chain(selected(trace))));
            }
        }
        Ok(traces.len())
    }

    /// Finds as many traces as the server returns, and reports missing data if there may be more.
    async fn find_all(&self, client: &Client, range_ns: (i64, i64)) -> Result<Vec<Value>> {
        let mut traces = Vec::new();
        for limit in ALL_TRACES_LIMITS {
            match self.find(client, range_ns, limit).await {
                Ok(found) if found.len() < limit => return Ok(found),
                Ok(found) => traces = found,
                Err(error) if traces.is_empty() => return Err(error),
                Err(error) => client.warn(&format!("the search for more traces failed: {error:#}")),
            }
        }
        client.report_missing(&format!(
            "the result may be cut off after {} traces; choose a shorter time range, or save the spans with `trefoil export`",
            traces.len()
        ));
        Ok(traces)
    }

    async fn find(&self, client: &Client, range_ns: (i64, i64), limit: usize) -> Result<Vec<Value>> {
        let (start_ns, mut end_ns) = range_ns;
        let (mut traces, mut ids): (Vec<Value>, HashSet<String>) = Default::default();
        while end_ns > start_ns && traces.len() < limit {
            let part_ns = start_ns.max(end_ns.saturating_sub(SEARCH_RANGE_NS));
            let params = [
                ("q", self.query.to_owned()),
                ("start", part_ns.to_string()),
                ("end", end_ns.to_string()),
                // Known traces may come again, so a request for only the missing number could return too few.
                ("limit", limit.to_string()),
            ];
            let mut response = client.get("/tempo/api/search", &params).await?;
            let found = response.get_mut("traces").and_then(Value::as_array_mut).map(std::mem::take);
            // A trace can reach into two parts of the range.
            let new = found.unwrap_or_default().into_iter();
            traces.extend(new.filter(|trace| ids.insert(trace["traceID"].to_string())));
            end_ns = part_ns;
        }
        traces.truncate(limit);
        Ok(traces)
    }
}

fn row(trace: &Value) -> Vec<String> {
    let text = |name: &str| trace[name].as_str().unwrap_or_default().to_owned();
    let start_ns: i64 = text("startTimeUnixNano").parse().unwrap_or(0);
    let start = local_time_text(start_ns / SECOND_NS * SECOND_NS);
    let duration = match trace["durationMs"].as_u64() {
        Some(ms) if ms > 0 => format!("{ms} ms"),
        _ => "< 1 ms".to_owned(),
    };
    vec![start, duration, text("rootServiceName"), text("rootTraceName"), text("traceID")]
}

fn csv_row(trace: &Value) -> Vec<String> {
    let text = |name: &str| trace[name].as_str().unwrap_or_default().to_owned();
    let start = model::time::rfc3339(text("startTimeUnixNano").parse().unwrap_or(0));
    let duration = trace["durationMs"].as_u64().unwrap_or(0).to_string();
    vec![start, duration, text("rootServiceName"), text("rootTraceName"), text("traceID")]
}

/// The fields that `select(…)` names in `query`, without those that have a column anyway.
fn selected_fields(query: &str) -> Vec<String> {
    const OF_TRACE: [&str; 4] = ["rootName", "rootServiceName", "traceDuration", "trace:id"];
    let Ok(Expr::Spans(pipeline)) = query::traceql::parse(query).map(|query| query.expr) else {
        return Vec::new();
    };
    let fields = pipeline.stages.iter().flat_map(|stage| match stage {
        Stage::Select(fields) => fields.as_slice(),
        _ => &[],
    });
    fields.map(ToString::to_string).filter(|field| !OF_TRACE.contains(&field.as_str())).collect()
}

/// The distinct values of `field` in the spans that the response lists for `trace`, and an ellipsis if more spans match.
fn selected_cell(trace: &Value, field: &str) -> String {
    let mut values = Vec::new();
    let mut has_more = false;
    for spanset in trace["spanSets"].as_array().into_iter().flatten() {
        let spans = spanset["spans"].as_array().map_or(&[][..], Vec::as_slice);
        has_more |= spanset["matched"].as_u64().is_some_and(|matched| matched > spans.len() as u64);
        for value in spans.iter().filter_map(|span| span_value(span, field)) {
            if !values.contains(&value) {
                values.push(value);
            }
        }
    }
    values.extend(has_more.then(|| "…".to_owned()));
    values.join(", ")
}

/// Reads `field` from a span in a search response. The response names attributes without their scope, and has dedicated fields for some
/// intrinsics.
fn span_value(span: &Value, field: &str) -> Option<String> {
    let name = field.split_once('.').map_or(field, |(_, name)| name.trim_matches('"'));
    let mut attributes = span["attributes"].as_array().into_iter().flatten();
    match (field, attributes.find(|pair| pair["key"] == name)) {
        (_, Some(pair)) => pair["value"].as_object()?.values().next().map(metric_result::text),
        ("name", _) => span["name"].as_str().map(str::to_owned),
        ("span:id", _) => span["spanID"].as_str().map(str::to_owned),
        ("duration", _) => span["durationNanos"].as_str()?.parse().ok().map(base::unit::go_duration_text),
        _ => None,
    }
}
