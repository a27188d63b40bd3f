//! Answers of Prometheus' HTTP API.

use super::Kind::{self, *};
use super::messages;

const LABELS: Kind = Map(&Text);
/// Time in seconds and value.
const SAMPLE: Kind = Tuple(&[Double, NumberText]);
const HISTOGRAM: Kind = Tuple(&[Double, Message(histogram)]);
/// Which bounds belong to the bucket, its bounds, and its count.
const BUCKET: Kind = Tuple(&[Uint32, NumberText, NumberText, NumberText]);

messages! {
    histogram {
        0 count: NumberText,
        0 sum: NumberText,
        0 buckets: List(&BUCKET),
    }
    vector_series {
        0 metric: LABELS,
        0 value: SAMPLE,
        0 histogram: HISTOGRAM,
    }
    matrix_series {
        0 metric: LABELS,
        0 values: List(&SAMPLE),
        0 histograms: List(&HISTOGRAM),
    }
    vector_data {
        0 resultType: Enum(&["vector"]),
        0 result: List(&Message(vector_series)),
    }
    matrix_data {
        0 resultType: Enum(&["matrix"]),
        0 result: List(&Message(matrix_series)),
    }
    scalar_data {
        0 resultType: Enum(&["scalar"]),
        0 result: SAMPLE,
    }
    /// `query` with a vector.
    vector {
        0 status: Enum(&["success"]),
        0 data: Message(vector_data),
        0 warnings: List(&Text),
        0 infos: List(&Text),
    }
    /// `query_range`
    matrix {
        0 status: Enum(&["success"]),
        0 data: Message(matrix_data),
        0 warnings: List(&Text),
        0 infos: List(&Text),
    }
    /// `query` with a number.
    scalar {
        0 status: Enum(&["success"]),
        0 data: Message(scalar_data),
        0 warnings: List(&Text),
        0 infos: List(&Text),
    }
    /// `labels` and `label/{name}/values`
    names {
        0 status: Enum(&["success"]),
        0 data: List(&Text),
        0 warnings: List(&Text),
    }
    /// `series`
    series {
        0 status: Enum(&["success"]),
        0 data: List(&LABELS),
        0 warnings: List(&Text),
    }
    exemplar {
        0 labels: LABELS,
        0 value: NumberText,
        0 timestamp: Double,
    }
    exemplar_series {
        0 seriesLabels: LABELS,
        0 exemplars: List(&Message(exemplar)),
    }
    /// `query_exemplars`
    exemplars {
        0 status: Enum(&["success"]),
        0 data: List(&Message(exemplar_series)),
    }
    metric_metadata {
        0 type: Text,
        0 help: Text,
        0 unit: Text,
    }
    /// `metadata`
    metadata {
        0 status: Enum(&["success"]),
        0 data: Map(&List(&Message(metric_metadata))),
    }
    /// Errors of all endpoints.
    error {
        0 status: Enum(&["error"]),
        0 errorType: Enum(&["bad_data", "execution", "timeout", "canceled", "unavailable", "internal", "not_found"]),
        0 error: Text,
    }
}
