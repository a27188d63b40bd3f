//! Reports in the formats of other programs: Prometheus' text format, and VictoriaMetrics' statistics of metric names.

use crate::report::{Report, Row};
use model::go_regex::GoRegex;
use serde_json::{Value, json};

/// Writes reports of one hour as gauges.
pub fn metrics(reports: &[Report]) -> String {
    let rows =
        reports.iter().flat_map(|report| report.rows.iter().map(move |row| (labels(report, row), row)));
    let rows = Vec::from_iter(rows);
    let mut text = String::new();
    let mut gauge = |name: &str, help: &str, series: Vec<(String, u64)>| {
        text += &format!("# HELP {name} {help}\n# TYPE {name} gauge\n");
        text.extend(series.iter().map(|(labels, value)| format!("{name}{{{labels}}} {value}\n")));
    };
    let of_rows =
        |value: fn(&Row) -> u64| rows.iter().map(|(labels, row)| (labels.clone(), value(row))).collect();
    gauge(
        "trefoil_usage_hourly_bytes",
        "Uncompressed bytes of the last hour.",
        of_rows(|row| row.volume.bytes),
    );
    gauge(
        "trefoil_usage_hourly_rows",
        "Lines, samples or spans of the last hour.",
        of_rows(|row| row.volume.rows),
    );
    gauge("trefoil_usage_series", "Streams or series of the last hour.", of_rows(|row| row.volume.series));
    let mut reads = Vec::new();
    for (labels, Row { last_read: last, .. }) in &rows {
        for (reader, time_ms) in
            [("query", last.query_ms), ("dashboard", last.dashboard_ms), ("rule", last.rule_ms)]
        {
            reads.extend(time_ms.map(|time_ms| (format!("{labels},reader=\"{reader}\""), seconds(time_ms))));
        }
    }
    gauge("trefoil_usage_last_read_timestamp_seconds", "Time of the last read.", reads);
    let of_reports = |value: fn(&Report) -> Option<u64>| {
        reports
            .iter()
            .filter_map(|one| Some((format!("signal=\"{}\"", one.signal.name()), value(one)?)))
            .collect()
    };
    let since = of_reports(|report| report.reads_since_ms.map(seconds));
    gauge("trefoil_usage_reads_since_timestamp_seconds", "Time since which reads are recorded.", since);
    let omitted = of_reports(|report| {
        Some(report.total.bytes.saturating_sub(report.rows.iter().map(|row| row.volume.bytes).sum()))
    });
    gauge(
        "trefoil_usage_omitted_hourly_bytes",
        "Bytes of the last hour in groups beyond the limit.",
        omitted,
    );
    text
}

fn seconds(time_ms: i64) -> u64 {
    time_ms.max(0) as u64 / 1000
}

fn labels(report: &Report, row: &Row) -> String {
    let escape = |value: &str| value.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n");
    let service =
        row.service.as_ref().map(|name| format!("service=\"{}\",", escape(name))).unwrap_or_default();
    format!("signal=\"{}\",{service}{}=\"{}\"", report.signal.name(), report.by.name(), escape(&row.name))
}

/// Returns the answer of `/api/v1/status/metric_names_stats`, with the names that match and have at most `reads_max` reads.
pub fn metric_names_stats(mut report: Report, pattern: &GoRegex, reads_max: u64, limit: usize) -> Value {
    if report.reads_since_ms.is_none() {
        // Without recorded reads, clients would conclude that every metric is unused.
        report.rows.clear();
        report.warnings.push("Reads are not recorded; turn on trefoil.usage_record_reads.".to_owned());
    }
    let record = |Row { name, last_read, .. }: &Row| {
        let last = last_read.last_ms().map_or(0, seconds);
        json!({"metricName": name, "queryRequestsCount": last_read.count, "lastRequestTimestamp": last})
    };
    let is_wanted = |row: &&Row| row.last_read.count <= reads_max && pattern.is_match(row.name.as_bytes());
    let mut answer = json!({
        "status": "success",
        "statsCollectedSince": report.reads_since_ms.map_or(0, seconds),
        "statsCollectedRecordsTotal": report.rows.len(),
        "records": Value::from_iter(report.rows.iter().filter(is_wanted).take(limit).map(record)),
    });
    if !report.warnings.is_empty() {
        answer["warnings"] = report.warnings.into();
    }
    answer
}
