//! `trefoil traces`: lists traces that a TraceQL query finds.

use super::client::Client;
use super::language;
use crate::args::{Language, OutputFormat, TracesOptions};
use crate::terminal::{local_time_text, print_table};
use anyhow::Result;
use base::unit::{DAY_NS, SECOND_NS};
use serde_json::Value;
use std::collections::HashSet;

/// Longest range of one request of a search; Tempo's default of `max_search_duration`.
const SEARCH_RANGE_NS: i64 = 7 * DAY_NS;
/// Columns of the table.
const HEADING: [&str; 5] = ["start", "duration", "service", "name", "trace"];
/// Limits with which `--limit 0` searches, because searches have no pages. The second is used if the first is reached; it is the
/// default of `search_max_result_limit`, which some servers have lowered.
const ALL_TRACES_LIMITS: [usize; 2] = [10_000, 262_144];

pub struct TraceSearch<'a> {
    /// Query in TraceQL.
    pub query: &'a str,
    /// Maximum number of traces; 0 means all.
    pub limit: usize,
    /// Format of the list.
    pub output: OutputFormat,
}

/// Runs `trefoil traces`.
pub async fn run(options: TracesOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let range_ns = options.time_range.resolve(base::Clock::System.now_ns())?;
    let search = TraceSearch { query: &options.query, limit: options.limit, output: options.output };
    let result = search.run(&client, range_ns).await;
    result.map_err(|error| language::with_example(error, Language::Traceql, &options.query))?;
    if options.limit == 0 {
        client.require_complete("the output may be incomplete")?;
    }
    Ok(())
}

impl TraceSearch<'_> {
    /// Prints the newest traces in `range_ns`.
    pub async fn run(&self, client: &Client, range_ns: (i64, i64)) -> Result<()> {
        let traces = match self.limit {
            0 => self.find_all(client, range_ns).await?,
            limit => self.find(client, range_ns, limit).await?,
        };
        match self.output {
            OutputFormat::Jsonl => traces.iter().for_each(|trace| println!("{trace}")),
            OutputFormat::Raw => {
                traces.iter().for_each(|trace| println!("{}", trace["traceID"].as_str().unwrap_or_default()));
            }
            OutputFormat::Default => print_table(&HEADING, traces.iter().map(row).collect()),
        }
        Ok(())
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
