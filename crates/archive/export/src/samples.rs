//! Samples, exemplars and staleness markers as rows of a table. Only floats have a `value`, so that aggregates of that column need no
//! filter.

use crate::columns::Columns;
use crate::table::Table;
use base::Result;
use model::sample::{ResetHint, Sample, is_stale};
use model::{FLOAT_BODY_BYTES, LabelsRef, Run};
use query::promql::run::sample::Samples;
use query::promql::run::sample::histogram::Histogram;

const METRIC_NAME: &str = "__name__";

/// The optional columns of a row. A staleness marker has none.
#[derive(Default)]
struct Content<'a> {
    value: Option<f64>,
    histogram: Option<&'a Histogram>,
    exemplar: Option<(f64, LabelsRef<'a>)>,
}

/// Adds the samples of `run`. Of several samples with one time, it adds the one that PromQL uses.
pub fn add(table: &mut Table, run: &Run) -> Result<()> {
    let name = run.stream.labels.get(METRIC_NAME).unwrap_or_default();
    let labels: Vec<_> = run.stream.labels.iter().filter(|(label, _)| *label != METRIC_NAME).collect();
    let mut add = |ts_ns: i64, kind: &str, content: Content<'_>| {
        table.row(|row| {
            row.integer(ts_ns);
            row.text(name);
            row.map(labels.iter().copied());
            row.text(kind);
            row.optional(1, content.value, Columns::float);
            row.optional(8, content.histogram, fill_histogram);
            row.optional(3, content.exemplar, |row, (value, labels)| {
                row.float(value);
                row.labels(labels);
            });
        })
    };
    let mut samples = Samples::read(run.rows.as_ref())?;
    samples.sort_and_dedup();
    for (ts_ns, value) in samples.floats {
        if is_stale(value) {
            add(ts_ns, "stale", Content::default())?;
        } else {
            add(ts_ns, "float", Content { value: Some(value), ..Content::default() })?;
        }
    }
    for (ts_ns, histogram) in samples.histograms {
        if is_stale(histogram.sum) {
            add(ts_ns, "stale", Content::default())?;
        } else {
            add(ts_ns, "histogram", Content { histogram: Some(&histogram), ..Content::default() })?;
        }
    }
    for row in run.rows.rows().filter(|row| row.body.len() == FLOAT_BODY_BYTES) {
        if let Some(Sample::Exemplar(value)) = Sample::decode(row.body) {
            add(
                row.ts_ns,
                "exemplar",
                Content { exemplar: Some((value, row.metadata)), ..Content::default() },
            )?;
        }
    }
    Ok(())
}

fn fill_histogram(row: &mut Columns, histogram: &Histogram) {
    row.float(histogram.count);
    row.float(histogram.sum);
    row.integer(histogram.schema);
    row.float(histogram.zero_threshold);
    row.text(match histogram.hint {
        ResetHint::Unknown => "unknown",
        ResetHint::Reset => "reset",
        ResetHint::NotReset => "not_reset",
        ResetHint::Gauge => "gauge",
    });
    row.list(3, histogram.buckets(), |row, bucket| {
        row.float(bucket.lower);
        row.float(bucket.upper);
        row.float(bucket.count);
    });
}
