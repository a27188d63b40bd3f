//! Results of metric queries in all languages: as tables, plots or JSON.

use super::csv::{self, LabelColumns};
use super::lines::labels;
use super::plot::TimeAxis;
use crate::terminal::print_table;
use model::{Labels, LabelsBuilder};
use serde_json::{Value, json};

/// Width of a plot in characters.
const PLOT_WIDTH: usize = 60;

#[derive(Clone, Debug, PartialEq)]
pub struct ResultSeries {
    pub labels: Labels,
    /// Time in Unix nanoseconds and value, as the server sent it.
    pub points: Vec<(i64, Value)>,
}

/// Reads the `data` of a response of Loki or Prometheus. A scalar becomes a series without labels.
pub fn parse_data(data: &Value) -> Vec<ResultSeries> {
    let point = |point: &Value| {
        // Loki reports the time of a scalar in milliseconds, and all other times in seconds.
        const SECONDS_MAX: f64 = 1e11;
        let time = point[0].as_f64().unwrap_or(0.0);
        let ms = if time < SECONDS_MAX { time * 1000.0 } else { time };
        ((ms.round() as i64).saturating_mul(1_000_000), point[1].clone())
    };
    if matches!(data["resultType"].as_str(), Some("scalar" | "string")) {
        return vec![ResultSeries { labels: Labels::default(), points: vec![point(&data["result"])] }];
    }
    let series = data["result"].as_array().into_iter().flatten().map(|series| {
        let lists =
            ["values", "histograms"].iter().flat_map(|name| series[*name].as_array().into_iter().flatten());
        let single =
            ["value", "histogram"].iter().map(|name| &series[*name]).filter(|value| value.is_array());
        let mut points: Vec<_> = lists.chain(single).map(point).collect();
        points.sort_by_key(|(ts_ns, _)| *ts_ns);
        ResultSeries { labels: labels(&series["metric"]), points }
    });
    series.collect()
}

/// Reads a response of Tempo's metrics. An instant query gives values without a time; they get `time_ns`.
pub fn parse_tempo(response: &Value, time_ns: i64) -> Vec<ResultSeries> {
    let series = response["series"].as_array().into_iter().flatten().map(|series| {
        let mut builder = LabelsBuilder::default();
        for label in series["labels"].as_array().into_iter().flatten() {
            let value = label["value"].as_object().and_then(|value| value.values().next());
            let text =
                value.map_or(String::new(), |value| value.as_str().map_or(value.to_string(), str::to_owned));
            builder.set(label["key"].as_str().unwrap_or_default(), &text);
        }
        let samples = series["samples"].as_array().into_iter().flatten().map(|sample| {
            let ms = sample["timestampMs"].as_str().and_then(|text| text.parse::<i64>().ok()).unwrap_or(0);
            (ms.saturating_mul(1_000_000), sample["value"].clone())
        });
        let single = series.get("value").map(|value| (time_ns, value.clone()));
        ResultSeries { labels: builder.build(), points: samples.chain(single).collect() }
    });
    series.collect()
}

/// Adds the points of a later time range to the series of an earlier one. Where the ranges overlap, the earlier points stay.
pub fn join(all: &mut Vec<ResultSeries>, later: Vec<ResultSeries>) {
    for series in later {
        match all.iter_mut().find(|known| known.labels == series.labels) {
            Some(known) => {
                let last_ns = known.points.last().map_or(i64::MIN, |(ts_ns, _)| *ts_ns);
                known.points.extend(series.points.into_iter().filter(|(ts_ns, _)| *ts_ns > last_ns));
            }
            None => all.push(series),
        }
    }
}

/// The value as a number, if it is one.
pub fn number(value: &Value) -> Option<f64> {
    value.as_f64().or_else(|| value.as_str()?.parse().ok())
}

pub fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Prints the last value of each series as table, and a series without labels as number.
pub fn print_values(series: &[ResultSeries]) {
    let value = |series: &ResultSeries| series.points.last().map_or(String::new(), |(_, value)| text(value));
    if let [single] = series
        && single.labels.is_empty()
    {
        println!("{}", value(single));
        return;
    }
    let rows = series.iter().map(|series| vec![series.labels.to_string(), value(series)]);
    print_table(&["series", "value"], rows.collect());
}

/// Prints each series as a plot over the whole time range.
pub fn print_plot(series: &[ResultSeries], range_ns: (i64, i64), step_ns: i64) {
    let axis = TimeAxis { start_ns: range_ns.0, end_ns: range_ns.1, step_ns, width: PLOT_WIDTH };
    let rows = series.iter().map(|series| plot_row(series, &axis));
    let labels = axis.labels(&jiff::tz::TimeZone::system());
    print_table(&["series", &labels, "min", "max", "last"], rows.collect());
}

/// The name, plot, minimum, maximum and last value of a series. Native histograms are shown as their counts.
fn plot_row(series: &ResultSeries, axis: &TimeAxis) -> Vec<String> {
    let plotted = |value: &Value| number(value.get("count").unwrap_or(value));
    let points: Vec<(i64, f64)> =
        series.points.iter().filter_map(|(ts_ns, value)| Some((*ts_ns, plotted(value)?))).collect();
    let numbers = || points.iter().map(|(_, value)| *value);
    let min = numbers().reduce(f64::min);
    let max = numbers().reduce(f64::max);
    let [min, max, last] =
        [min, max, numbers().next_back()].map(|value| value.map(short).unwrap_or_default());
    let has_histograms = series.points.iter().any(|(_, value)| value.is_object());
    let remark = if has_histograms { " (count of the histogram)" } else { "" };
    vec![format!("{}{remark}", series.labels), axis.draw(&points), min, max, last]
}

/// Rounds a number for a table: to five significant digits, but to at least two decimals, so that sums of money keep their cents.
pub fn short(value: f64) -> String {
    if !value.is_finite() || value == value.trunc() {
        return value.to_string();
    }
    let digits = (4 - value.abs().log10().floor() as i32).clamp(2, 12) as usize;
    let text = format!("{value:.digits$}");
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

/// Prints each point as a JSON object.
pub fn print_json(series: &[ResultSeries]) {
    for ResultSeries { labels, points } in series {
        let labels: serde_json::Map<String, Value> =
            labels.iter().map(|(name, value)| (name.to_owned(), Value::from(value))).collect();
        for (ts_ns, value) in points {
            // NaN and infinity are no numbers in JSON.
            let value =
                number(value).filter(|number| number.is_finite()).map_or_else(|| value.clone(), Value::from);
            let row = json!({"timestamp": model::time::rfc3339(*ts_ns), "labels": labels, "value": value});
            println!("{row}");
        }
    }
}

/// Prints each point as a record of CSV.
pub fn print_csv(series: &[ResultSeries]) {
    const OWN_TITLES: [&str; 2] = ["time", "value"];
    let columns = LabelColumns::of(series.iter().map(|series| &series.labels));
    csv::print_row(OWN_TITLES.map(str::to_owned).into_iter().chain(columns.titles(&OWN_TITLES)));
    for ResultSeries { labels, points } in series {
        for (ts_ns, value) in points {
            // Protobuf's JSON leaves zeros out.
            let value = if value.is_null() { "0".to_owned() } else { text(value) };
            let own = [model::time::rfc3339(*ts_ns), value];
            csv::print_row(own.iter().map(String::as_str).chain(columns.cells(labels)));
        }
    }
}

#[cfg(test)]
mod tests;
