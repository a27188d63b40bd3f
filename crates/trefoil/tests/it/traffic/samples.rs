//! Samples of metrics, pushed by Prometheus' remote write 1.0 and queried series by series. The value of a
//! sample is the number of its row.

use super::QueryTarget;
use super::rows::{Request, Row, Traffic, streams};
use base::unit::{HOUR_NS, SECOND_NS};
use std::collections::{BTreeSet, HashMap};
use wire::protobuf::{put_bytes, put_varint};

/// Traffic of samples.
#[derive(Clone, Copy)]
pub struct Samples;

impl Traffic for Samples {
    fn push(self, rows: &[Row], begin_ns: i64) -> Request {
        request(rows.iter().map(|row| {
            let writer = row.writer.to_string();
            let stream = row.stream().to_string();
            let labels = [("__name__", "crash_rows"), ("stream", &stream), ("writer", &writer)];
            series(&labels, row.number as f64, row.ts_ns(begin_ns))
        }))
    }

    async fn find(
        self,
        server: &impl QueryTarget,
        expected: &BTreeSet<Row>,
        begin_ns: i64,
    ) -> HashMap<Row, u32> {
        let mut found = HashMap::new();
        for (writer, stream) in streams(expected) {
            let query = format!("crash_rows{{writer=\"{writer}\",stream=\"{stream}\"}}[4h]");
            let end_s = (begin_ns + 3 * HOUR_NS) / SECOND_NS;
            let params = [("query", query), ("time", end_s.to_string())];
            let answer = server.get("/prometheus/api/v1/query", &params).await.unwrap();
            let series = answer["data"]["result"].as_array().unwrap();
            for value in series.iter().flat_map(|series| series["values"].as_array().unwrap()) {
                let row = Row { writer, number: value[1].as_str().unwrap().parse().unwrap() };
                *found.entry(row).or_insert(0) += 1;
            }
        }
        found
    }
}

/// The request that pushes the results of [`series`].
pub fn request(series: impl IntoIterator<Item = Vec<u8>>) -> Request {
    let mut message = Vec::new();
    for series in series {
        put_bytes(&mut message, 1, &series);
    }
    let headers = &[
        ("content-type", "application/x-protobuf"),
        ("content-encoding", "snappy"),
        ("x-prometheus-remote-write-version", "0.1.0"),
    ];
    let body = snap::raw::Encoder::new().compress_vec(&message).unwrap();
    Request { path: "/api/v1/push", headers, body }
}

/// Encodes a `prometheus.TimeSeries` with one sample.
pub fn series(labels: &[(&str, &str)], value: f64, ts_ns: i64) -> Vec<u8> {
    let mut out = Vec::new();
    for (name, value) in labels {
        let mut label = Vec::new();
        put_bytes(&mut label, 1, name.as_bytes());
        put_bytes(&mut label, 2, value.as_bytes());
        put_bytes(&mut out, 1, &label);
    }
    // The value is field 1, a double with wire type 1.
    let mut sample = vec![1 << 3 | 1];
    sample.extend(value.to_le_bytes());
    put_varint(&mut sample, 2, (ts_ns / 1_000_000) as u64);
    put_bytes(&mut out, 2, &sample);
    out
}
