//! Responses of Loki's `query` and `query_range`, and of `index/volume`, which returns vectors and matrices.

use crate::json_text::{put_integer, put_sample_time, put_sample_value, put_string};
use crate::response::stats::Stats;
use crate::response::{put_array, put_key, put_labels, put_strings};
use model::{Labels, LabelsRef, QueryResult, ResultLine, TableColumns};

/// Returns the JSON for the `description` of a line, given the labels of its stream.
pub type Describe = fn(&Labels, &ResultLine) -> Vec<u8>;

/// Fields of a response besides the result.
#[derive(Clone, Debug, Default)]
pub struct ResponseMetadata {
    /// Whether the client requested `categorize-labels`. Lines then have their structured metadata and parsed labels apart from
    /// the labels of the stream.
    pub is_categorized: bool,
    /// The source of the lines' descriptions, if the client requested them.
    pub describe: Option<Describe>,
    /// Warnings about the result.
    pub warnings: Vec<String>,
    /// Position at which the next page begins, for clients that read page by page.
    pub cursor: Option<String>,
    /// Columns, if the result is a table.
    pub columns: Option<TableColumns>,
    /// Statistics of the query.
    pub stats: Stats,
}

/// Encodes a response: `{"status":"success","data":{"resultType":…,"result":…,"stats":…}}` and a newline.
pub fn query(result: &QueryResult, metadata: &ResponseMetadata) -> Vec<u8> {
    let mut out = Vec::with_capacity(estimated_len(result));
    out.extend_from_slice(b"{\"status\":\"success\"");
    if !metadata.warnings.is_empty() {
        put_key(&mut out, "warnings");
        put_strings(&mut out, &metadata.warnings);
    }
    put_key(&mut out, "data");
    out.push(b'{');
    put_key(&mut out, "resultType");
    put_string(&mut out, result_type(result).as_bytes());
    if metadata.is_categorized {
        out.extend_from_slice(b",\"encodingFlags\":[\"categorize-labels\"]");
    }
    put_key(&mut out, "result");
    put_result(&mut out, result, metadata);
    if let Some(cursor) = &metadata.cursor {
        put_key(&mut out, "cursor");
        put_string(&mut out, cursor.as_bytes());
    }
    if let Some(columns) = &metadata.columns {
        out.extend_from_slice(b",\"columns\":{\"by\":");
        put_strings(&mut out, &columns.by);
        put_key(&mut out, "statistics");
        put_strings(&mut out, &columns.statistics);
        out.push(b'}');
    }
    put_key(&mut out, "stats");
    metadata.stats.put(&mut out);
    out.extend_from_slice(b"}}\n");
    out
}

fn result_type(result: &QueryResult) -> &'static str {
    match result {
        QueryResult::Streams(_) => "streams",
        QueryResult::Matrix(_) => "matrix",
        QueryResult::Vector(_) => "vector",
        QueryResult::Scalar { .. } => "scalar",
    }
}

/// Approximate length of the response, to allocate the buffer once.
fn estimated_len(result: &QueryResult) -> usize {
    const STATS_LEN: usize = 4096;
    let result_len = match result {
        QueryResult::Streams(streams) => {
            streams.iter().flat_map(|s| &s.lines).map(|line| line.text.len() + 48).sum()
        }
        QueryResult::Matrix(series) => series.iter().map(|s| s.points.len() * 24 + 128).sum(),
        QueryResult::Vector(points) => points.len() * 128,
        QueryResult::Scalar { .. } => 32,
    };
    STATS_LEN + result_len
}

fn put_result(out: &mut Vec<u8>, result: &QueryResult, metadata: &ResponseMetadata) {
    match result {
        QueryResult::Streams(streams) => put_array(out, streams, |out, stream| {
            out.extend_from_slice(b"{\"stream\":");
            put_labels(out, stream.labels.as_ref());
            out.extend_from_slice(b",\"values\":");
            put_array(out, &stream.lines, |out, line| {
                let description = metadata.describe.map(|describe| describe(&stream.labels, line));
                put_line(out, line, metadata.is_categorized, description.as_deref());
            });
            out.push(b'}');
        }),
        QueryResult::Matrix(series) => put_array(out, series, |out, series| {
            put_metric(out, series.labels.as_ref());
            out.extend_from_slice(b",\"values\":");
            put_array(out, &series.points, |out, (ts_ns, value)| put_sample(out, *ts_ns, *value));
            out.push(b'}');
        }),
        QueryResult::Vector(points) => put_array(out, points, |out, point| {
            put_metric(out, point.labels.as_ref());
            out.extend_from_slice(b",\"value\":");
            put_sample(out, point.ts_ns, point.value);
            out.push(b'}');
        }),
        QueryResult::Scalar { ts_ns, value } => put_scalar(out, *ts_ns, *value),
    }
}

/// Appends `["<ns>","<text>"]`, with structured metadata and parsed labels as a third element if `is_categorized`. A `description` is in
/// that element too.
pub(super) fn put_line(
    out: &mut Vec<u8>,
    line: &ResultLine,
    is_categorized: bool,
    description: Option<&[u8]>,
) {
    out.extend_from_slice(b"[\"");
    put_integer(out, line.ts_ns);
    out.extend_from_slice(b"\",");
    put_string(out, &line.text);
    if is_categorized || description.is_some() {
        out.extend_from_slice(b",{");
        for (key, labels) in [("structuredMetadata", &line.metadata), ("parsed", &line.parsed)] {
            if !labels.is_empty() {
                put_key(out, key);
                put_labels(out, labels.as_ref());
            }
        }
        if let Some(description) = description {
            put_key(out, "description");
            out.extend_from_slice(description);
        }
        out.push(b'}');
    }
    out.push(b']');
}

fn put_metric(out: &mut Vec<u8>, labels: LabelsRef<'_>) {
    out.extend_from_slice(b"{\"metric\":");
    put_labels(out, labels);
}

/// Appends a scalar. Its timestamp is in milliseconds, unlike that of all other samples, as in Loki.
fn put_scalar(out: &mut Vec<u8>, ts_ns: i64, value: f64) {
    out.push(b'[');
    put_integer(out, ts_ns.div_euclid(1_000_000));
    out.extend_from_slice(b",\"");
    put_sample_value(out, value);
    out.extend_from_slice(b"\"]");
}

fn put_sample(out: &mut Vec<u8>, ts_ns: i64, value: f64) {
    out.push(b'[');
    put_sample_time(out, ts_ns);
    out.extend_from_slice(b",\"");
    put_sample_value(out, value);
    out.extend_from_slice(b"\"]");
}
