//! A search for one of many values, as Grafana's search form writes it, and the comparison of Traces Drilldown.

use crate::contest::Contest;
use anyhow::{Result, ensure};
use bench::queries::elements;
use bench::server::Server;
use serde_json::Value;
use std::collections::BTreeSet;

const VALUES: usize = 50;
/// Spans in the time range of the search.
const SEARCH_SPANS: usize = 200_000;
/// Spans in the time range of the comparison.
const COMPARE_SPANS: usize = 20_000;
const COMPARE: &str = "{ true } | compare({ status = error }, 10)";
/// No plain query counts the values of all attributes. This one counts the same spans by one field.
const COUNT: &str = "{ true } | count_over_time() by (name)";

/// Measures the forms over the newest part of `range_seconds`, which has `spans`.
pub async fn measure_traces(contest: &Contest<'_>, (start, end): (i64, i64), spans: usize) -> Result<()> {
    let parameters = |text: &str, wanted_spans: usize, option: (&'static str, &str)| {
        let minutes = ((end - start) as usize / 60 * wanted_spans.min(spans)).div_ceil(spans) as i64;
        let start = (end - 60 * minutes).to_string();
        let end = end.to_string();
        [("q", text.to_owned()), ("start", start), ("end", end), (option.0, option.1.to_owned())]
    };

    let tickets: Vec<_> = (0..VALUES).map(|at| format!("T-{}", 1 + at * 9973)).collect();
    let conditions: Vec<_> =
        tickets.iter().map(|ticket| format!("span.customer.ticket={ticket:?}")).collect();
    let form = format!("{{({})}}", conditions.join(" || "));
    let plain = format!("{{span.customer.ticket=~{:?}}}", tickets.join("|"));
    let trace_ids = async |server: &Server, text: &str| {
        let found =
            server.get_json("tempo/api/search", &parameters(text, SEARCH_SPANS, ("limit", "1000"))).await?;
        let ids: BTreeSet<_> = elements(&found["traces"]).map(|trace| trace["traceID"].to_string()).collect();
        ensure!(!ids.is_empty(), "{text} finds nothing");
        Ok(ids)
    };
    let name = format!("Drilldown: {VALUES} values joined by `||`, beside a regular expression");
    contest.measure_form(&name, [&form, &plain], trace_ids).await?;

    let span_count = async |server: &Server, text: &str| {
        let parameters = parameters(text, COMPARE_SPANS, ("step", "60s"));
        let found = server.get_json("tempo/api/metrics/query_range", &parameters).await?;
        let series = elements(&found["series"]).filter(|series| text == COUNT || is_total_of_names(series));
        let samples = series.flat_map(|series| elements(&series["samples"]));
        let count = samples.filter_map(|sample| sample["value"].as_f64()).sum::<f64>() as usize;
        ensure!(count > 0, "{text} counts no span");
        Ok(count)
    };
    contest
        .measure_form("Drilldown: `compare()`, beside a count by one field", [COMPARE, COUNT], span_count)
        .await
}

/// Whether a series of `compare()` counts all spans of the selection, or all others. Every span has a name.
fn is_total_of_names(series: &Value) -> bool {
    let label = |key: &str| elements(&series["labels"]).find(|label| label["key"] == key);
    let meta_type = label("__meta_type").and_then(|label| label["value"]["stringValue"].as_str());
    label("name").is_some() && meta_type.is_some_and(|name| name.ends_with("_total"))
}
