//! Decodes the rows of a series into points, and finds the breaks across which values must not be interpolated.

use super::Resolution;
use crate::MetricType;
use crate::value::{Layout, Value};
use model::RowColumns;
use model::sample::{Histogram, ResetHint, Sample, is_stale};
use model::segment::{Segment, locate};

/// At this magnitude and above, the difference of two floats or the sum of many may overflow.
const INTERPOLATED_MAX: f64 = 1e290;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Float,
    /// A native histogram, which carries its type.
    Histogram(MetricType),
}

/// A stored sample.
#[derive(Clone, Copy, Debug)]
pub struct Point {
    /// Position among the rows.
    pub row: usize,
    pub ts_ns: i64,
    /// The float, or the count of the histogram.
    pub value: f64,
    pub kind: Kind,
    /// Index of this sample among all samples, including those that segments represent. If the index is unknown, the timestamp is used.
    pub position: i64,
    /// Whether values may be interpolated between the previous sample and this one.
    pub continues: bool,
    /// The stored segment that leads to this sample, if it stays as it is.
    pub segment: Option<Segment>,
}

/// The rows of a series.
pub struct Points {
    /// Floats, histograms and staleness markers with ascending times.
    pub samples: Vec<Point>,
    /// Time, value and row of each exemplar.
    pub exemplars: Vec<(i64, f64, usize)>,
    /// For each row, whether it must be kept regardless of downsampling.
    pub keeps: Vec<bool>,
}

/// The properties of a sample that decide whether values may be interpolated from it.
enum Content {
    Float(f64),
    Histogram(Layout, i32, Value),
    /// A staleness marker, a histogram that is not finite, or several samples at one time.
    Isolated,
}

impl Content {
    fn of_histogram(histogram: &Histogram) -> Self {
        let value = Value::histogram(histogram);
        if value.is_finite() {
            Self::Histogram(Layout::of(histogram), histogram.schema, value)
        } else {
            Self::Isolated
        }
    }

    /// Whether values may be interpolated between this sample and `next`, whose kind is `kind`.
    fn leads_to(&self, next: &Self, kind: Kind) -> bool {
        match (self, next) {
            (Self::Float(one), Self::Float(next)) => {
                one.to_bits() == next.to_bits()
                    || one.abs() < INTERPOLATED_MAX && next.abs() < INTERPOLATED_MAX
            }
            (Self::Histogram(layout, schema, value), Self::Histogram(next_layout, next_schema, next)) => {
                // A reset may show in a single bucket.
                (layout, schema) == (next_layout, next_schema)
                    && (kind == Kind::Histogram(MetricType::Gauge) || next.increase_since(value).is_some())
            }
            _ => false,
        }
    }
}

impl Points {
    pub fn read(rows: &RowColumns, resolution: Resolution) -> Self {
        let mut points = Self { samples: Vec::new(), exemplars: Vec::new(), keeps: vec![false; rows.len()] };
        let mut before = Content::Isolated;
        for (row, stored) in rows.rows().enumerate() {
            let (value, kind, content, is_reset) = match Sample::decode(stored.body) {
                Some(Sample::Float(value)) if is_stale(value) => {
                    (value, Kind::Float, Content::Isolated, false)
                }
                Some(Sample::Float(value)) => (value, Kind::Float, Content::Float(value), false),
                Some(Sample::Histogram(histogram)) => {
                    let hint = histogram.reset_hint;
                    let own = if hint == ResetHint::Gauge { MetricType::Gauge } else { MetricType::Counter };
                    (
                        histogram.count,
                        Kind::Histogram(own),
                        Content::of_histogram(&histogram),
                        hint == ResetHint::Reset,
                    )
                }
                Some(Sample::Exemplar(value)) => {
                    points.exemplars.push((stored.ts_ns, value, row));
                    continue;
                }
                None => {
                    points.keeps[row] = true;
                    continue;
                }
            };
            match points.samples.last_mut().filter(|last| last.ts_ns == stored.ts_ns) {
                // A copy of the original data has the same sample without its segment.
                Some(last)
                    if rows.row(last.row).body == stored.body && !matches!(before, Content::Isolated) =>
                {
                    last.row = if stored.metadata.is_empty() { last.row } else { row };
                }
                // Different samples share this time. The row is kept, and nothing is interpolated to or from
                // it.
                Some(last) => (last.continues, points.keeps[row], before) = (false, true, Content::Isolated),
                None => {
                    let continues = !is_reset && before.leads_to(&content, kind);
                    let ts_ns = stored.ts_ns;
                    let position = stored.ts_ns;
                    points.samples.push(Point {
                        row,
                        ts_ns,
                        value,
                        kind,
                        position,
                        continues,
                        segment: None,
                    });
                    before = content;
                }
            }
        }
        if !resolution.is_legacy {
            points.count_samples(rows, resolution.interval_ns);
        }
        points
    }

    /// Numbers the samples, counting also those that stored segments represent, and marks the segments that
    /// stay unchanged.
    ///
    /// A segment whose interval is at least `interval_ns` stays, so that a rule downsamples each sample only
    /// once. A segment with `may_hide_reset` instead stays exactly if the value decreases across it.
    fn count_samples(&mut self, rows: &RowColumns, interval_ns: i64) {
        let segments: Vec<Segment> = rows.rows().filter_map(|row| Segment::of_row(&row)).collect();
        let times_ns: Vec<i64> = self.samples.iter().map(|point| point.ts_ns).collect();
        let mut position = 0;
        let mut before = f64::NAN;
        for (point, segment) in self.samples.iter_mut().zip(locate(&segments, &times_ns)) {
            position += 1 + segment.map_or(0, |segment| i64::from(segment.count));
            let stays = |segment: &Segment| {
                segment.interval_ns >= interval_ns && !segment.may_hide_reset
                    || segment.may_hide_reset && point.value < before
            };
            point.segment = segment.filter(stays);
            point.continues &= point.segment.is_none();
            (point.position, before) = (position, point.value);
        }
    }
}
