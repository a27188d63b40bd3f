//! Converts Prometheus native histograms to OTLP exponential histograms, or to plain histograms if they have
//! custom buckets.

use super::{
    CUMULATIVE, HISTOGRAM, MetricOptions, NO_VALUE, SeriesRow, exemplars, fixed, own_labels, packed, point,
};
use model::sample::{Buckets, CUSTOM_SCHEMA, Histogram, STALE_BITS};
use model::varint::{self, zigzag};
use otel_processors::data::{FieldContent, METRIC, Record};
use std::collections::BTreeMap;
use wire::protobuf::{put_bytes, put_varint};

/// Field with the points of an exponential histogram.
const EXPONENTIAL: u32 = 10;
/// Maximum number of buckets of one sign. It includes the empty buckets in between, which Prometheus omits
/// but OTLP stores.
const BUCKETS_MAX: i64 = 100_000;

/// The metrics with native histograms among `rows`.
pub fn metrics(rows: &[&SeriesRow], options: MetricOptions) -> Vec<Record<'static>> {
    let mut points: BTreeMap<(&str, u32), Vec<Record<'static>>> = BTreeMap::new();
    let mut lost = 0;
    for row in rows {
        let name = row.labels.get("__name__").unwrap_or_default();
        for (ts_ms, histogram) in &row.histograms {
            let is_custom = histogram.schema == CUSTOM_SCHEMA;
            let (number, form) = if is_custom { (HISTOGRAM, 1) } else { (EXPONENTIAL, 2) };
            let mut point = point(form, own_labels(&row.labels), *ts_ms);
            exemplars(row).for_each(|exemplar| point.add_field(if is_custom { 8 } else { 11 }, exemplar));
            let is_complete = match (histogram.sum.to_bits() == STALE_BITS, is_custom) {
                (true, _) => {
                    point.set_field(10, Some(FieldContent::Varint(NO_VALUE)));
                    Some(())
                }
                (_, true) => set_custom(&mut point, histogram),
                (_, false) => set_exponential(&mut point, histogram),
            };
            match is_complete {
                Some(()) => points.entry((name, number)).or_default().push(point),
                None => lost += 1,
            }
        }
    }
    if lost > 0 {
        tracing::warn!(lost, "native histograms have too many buckets for OTLP, and are lost");
    }
    let metric = |((name, number), points): ((&str, u32), Vec<Record<'static>>)| {
        let mut metric = Record::new(&METRIC);
        if let Some(row) = rows.iter().find(|row| !row.histograms.is_empty() && row.name() == name) {
            options.describe(&mut metric, row);
        }
        metric.set_field(1, Some(FieldContent::Bytes(name.as_bytes().to_vec().into())));
        metric.set_inner_number(number);
        metric.set_inner_field(2, CUMULATIVE);
        metric.put_inner(points, true);
        metric
    };
    points.into_iter().map(metric).collect()
}

/// Expands sparse buckets. Returns the index of the first bucket and all counts from there on; `None` if
/// there are too many.
fn dense(buckets: &Buckets) -> Option<(i64, Vec<u64>)> {
    let mut counts = Vec::new();
    let mut left = buckets.counts.iter();
    let mut first = 0;
    // The first span's distance is the index of its first bucket. A later span's is the gap after the
    // previous span.
    for (at, (distance, length)) in buckets.spans.iter().enumerate() {
        if at == 0 {
            first = i64::from(*distance);
        } else {
            let end = counts.len() as i64 + i64::from(*distance);
            counts.resize(usize::try_from(end).ok().filter(|_| end <= BUCKETS_MAX)?, 0);
        }
        if counts.len() as i64 + i64::from(*length) > BUCKETS_MAX {
            return None;
        }
        counts.extend(left.by_ref().take(*length as usize).map(|count| *count as u64));
    }
    Some((first, counts))
}

/// Fills an exponential histogram point: count (field 4), sum (5), scale (6), zero count (7), positive and
/// negative buckets (8 and 9) and zero threshold (14). Returns `None` if there are too many buckets.
fn set_exponential(point: &mut Record<'static>, histogram: &Histogram) -> Option<()> {
    for (number, buckets) in [(8, &histogram.positive), (9, &histogram.negative)] {
        let (first, counts) = dense(buckets)?;
        if counts.is_empty() {
            continue;
        }
        let mut message = Vec::new();
        let mut packed = Vec::new();
        // A bucket index refers to the lower bound in OTLP, but to the upper bound in Prometheus.
        put_varint(&mut message, 1, zigzag(first - 1));
        counts.iter().for_each(|count| varint::put(&mut packed, *count));
        put_bytes(&mut message, 2, &packed);
        point.set_field(number, Some(FieldContent::Bytes(message.into())));
    }
    point.set_field(4, Some(FieldContent::Fixed64(histogram.count as u64)));
    point.set_field(5, fixed(histogram.sum));
    point.set_field(6, Some(FieldContent::Varint(zigzag(i64::from(histogram.schema)))));
    point.set_field(7, Some(FieldContent::Fixed64(histogram.zero_count as u64)));
    point.set_field(14, fixed(histogram.zero_threshold));
    Some(())
}

/// Fills a histogram point with explicit bounds: count (field 4), sum (5), bucket counts (6) and bounds (7).
/// Returns `None` if there are too many buckets, or a bucket lies outside the bounds.
fn set_custom(point: &mut Record<'static>, histogram: &Histogram) -> Option<()> {
    let (first, found) = dense(&histogram.positive)?;
    let mut counts = vec![0; histogram.custom_values.len() + 1];
    for (at, count) in (first..).zip(found) {
        *counts.get_mut(usize::try_from(at).ok()?)? = count;
    }
    point.set_field(4, Some(FieldContent::Fixed64(histogram.count as u64)));
    point.set_field(5, fixed(histogram.sum));
    point.set_field(6, packed(counts.into_iter()));
    point.set_field(7, packed(histogram.custom_values.iter().map(|bound| bound.to_bits())));
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::graph::metrics::of_series;
    use crate::graph::series::SeriesOptions;
    use model::Labels;

    /// Histograms that went through OTLP and back.
    fn there_and_back(histogram: &Histogram) -> Vec<Histogram> {
        let labels = Labels::from_pairs([("__name__", "h"), ("job", "a"), ("le_x", "1")]);
        let row = SeriesRow { labels, histograms: vec![(5, histogram.clone())], ..SeriesRow::default() };
        let rows = SeriesOptions::default().rows(&of_series(&[row], MetricOptions::default()).encode(), 0);
        rows.into_iter().flat_map(|row| row.histograms).map(|(_, histogram)| histogram).collect()
    }

    #[test]
    fn native_histograms_keep_their_buckets() {
        let histogram = Histogram {
            schema: 3,
            is_integer: true,
            zero_threshold: 0.001,
            zero_count: 2.0,
            count: 12.0,
            sum: 18.5,
            positive: Buckets { spans: vec![(-2, 2), (3, 1)], counts: vec![1.0, 2.0, 3.0] },
            negative: Buckets { spans: vec![(0, 1)], counts: vec![4.0] },
            ..Histogram::default()
        };
        assert_eq!(there_and_back(&histogram), std::slice::from_ref(&histogram));
        let mut far = histogram;
        far.positive.spans = vec![(0, 2), (i32::MAX, 1)];
        assert!(there_and_back(&far).is_empty(), "the gap would take too much memory");
    }

    #[test]
    fn bounds_of_histograms_are_kept() {
        let histogram = Histogram {
            schema: CUSTOM_SCHEMA,
            count: 6.0,
            positive: Buckets { spans: vec![(0, 1), (1, 1)], counts: vec![2.0, 4.0] },
            custom_values: vec![1.0, 5.0],
            ..Histogram::default()
        };
        let mut point = point(1, own_labels(&Labels::default()), 5);
        set_custom(&mut point, &histogram).unwrap();
        assert_eq!(point.field(6), packed([2, 0, 4].into_iter()).as_ref());
        assert_eq!(point.field(7), packed([1.0f64, 5.0].map(f64::to_bits).into_iter()).as_ref());
    }
}
