//! Checks native histograms and reduces their resolution where they are too fine.

use crate::samples::rejections::{SampleRejectReason, SampleRejection};
use limits::Limits;
use model::sample::{Buckets, CUSTOM_SCHEMA, Histogram, is_stale};
use wire::histogram::{SCHEMA_MAX, SCHEMA_MIN, bucket_count, reduce_resolution, reduce_to};

/// Finest schema that clients may send. Schemas finer than [`SCHEMA_MAX`] are reduced to it.
const INPUT_SCHEMA_MAX: i32 = 52;

/// Checks `histogram` and brings it into the form that is stored.
///
/// # Errors
/// Reason and text of the first failed check. The text continues "the native histogram of …".
pub(super) fn normalize(histogram: &mut Histogram, limits: &Limits) -> Result<(), SampleRejection> {
    let is_known =
        (SCHEMA_MIN..=INPUT_SCHEMA_MAX).contains(&histogram.schema) || histogram.schema == CUSTOM_SCHEMA;
    if !is_known {
        let problem = format!(
            "has schema {}, it may be {SCHEMA_MIN} to {SCHEMA_MAX} or {CUSTOM_SCHEMA}",
            histogram.schema
        );
        return Err((SampleRejectReason::HistogramSchema, problem));
    }
    for (side, name) in [(&histogram.positive, "positive"), (&histogram.negative, "negative")] {
        check_buckets(side, name)?;
    }
    check_custom_buckets(histogram)?;
    check_count(histogram)?;
    if histogram.schema != CUSTOM_SCHEMA {
        reduce_resolution(histogram, SCHEMA_MAX);
    }
    reduce_buckets(histogram, limits)
}

fn check_buckets(side: &Buckets, name: &str) -> Result<(), SampleRejection> {
    if let Some((offset, _)) = side.spans.iter().skip(1).find(|(offset, _)| *offset < 0) {
        return Err((
            SampleRejectReason::HistogramOffset,
            format!("has a {name} span that goes back by {offset}"),
        ));
    }
    let spanned: u64 = side.spans.iter().map(|(_, length)| u64::from(*length)).sum();
    if spanned != side.counts.len() as u64 {
        let problem = format!("has {} {name} buckets in spans of {spanned}", side.counts.len());
        return Err((SampleRejectReason::HistogramSpans, problem));
    }
    match side.counts.iter().find(|count| is_invalid_count(**count)) {
        Some(count) => Err((
            SampleRejectReason::HistogramNegative,
            format!("has a {name} bucket of {count} observations"),
        )),
        None => Ok(()),
    }
}

fn is_invalid_count(count: f64) -> bool {
    count.is_nan() || count < 0.0
}

/// Checks that custom buckets have ascending bounds, and that other histograms have no bounds.
fn check_custom_buckets(histogram: &Histogram) -> Result<(), SampleRejection> {
    let bounds = &histogram.custom_values;
    if histogram.schema != CUSTOM_SCHEMA {
        return match bounds.len() {
            0 => Ok(()),
            count => Err((
                SampleRejectReason::HistogramSpans,
                format!("has {count} custom bounds, but schema {}", histogram.schema),
            )),
        };
    }
    let is_ascending = bounds.windows(2).all(|pair| pair[0] < pair[1]);
    if !is_ascending || bounds.iter().any(|bound| bound.is_nan() || *bound == f64::INFINITY) {
        return Err((SampleRejectReason::HistogramSpans, "has custom bounds that do not ascend".to_owned()));
    }
    // Each span's offset is relative to the end of the previous span, so their sum is the index after the
    // last bucket. There is one more bucket than bounds, for `+Inf`.
    let ends =
        histogram.positive.spans.iter().map(|(offset, length)| i64::from(*offset) + i64::from(*length));
    let from_zero = histogram.positive.spans.first().is_none_or(|(offset, _)| *offset >= 0);
    if !from_zero || ends.sum::<i64>() > bounds.len() as i64 + 1 {
        return Err((
            SampleRejectReason::HistogramSpans,
            format!("has buckets beyond its {} custom bounds", bounds.len()),
        ));
    }
    if histogram.zero_count != 0.0 || histogram.zero_threshold != 0.0 || !histogram.negative.counts.is_empty()
    {
        return Err((
            SampleRejectReason::HistogramSpans,
            "has custom buckets and a zero bucket or negative ones".to_owned(),
        ));
    }
    Ok(())
}

/// Checks that the buckets hold `count` observations. They hold fewer when observations are NaN. Histograms with
/// fractional counts are not checked, because their sum is not exact.
fn check_count(histogram: &Histogram) -> Result<(), SampleRejection> {
    for count in [histogram.count, histogram.zero_count] {
        if is_invalid_count(count) {
            return Err((SampleRejectReason::HistogramNegative, format!("has a count of {count}")));
        }
    }
    if !histogram.is_integer || is_stale(histogram.sum) {
        return Ok(());
    }
    let sides = [&histogram.positive, &histogram.negative];
    let in_buckets = sides.iter().flat_map(|side| &side.counts).sum::<f64>() + histogram.zero_count;
    let problem = || format!("counts {} observations, its buckets hold {in_buckets}", histogram.count);
    match histogram.sum.is_nan() {
        true if in_buckets > histogram.count => Err((SampleRejectReason::HistogramCountTooSmall, problem())),
        false if in_buckets != histogram.count => Err((SampleRejectReason::HistogramCount, problem())),
        _ => Ok(()),
    }
}

/// Merges buckets until there are at most `max_native_histogram_buckets`.
fn reduce_buckets(histogram: &mut Histogram, limits: &Limits) -> Result<(), SampleRejection> {
    let buckets_max = limits.max_native_histogram_buckets;
    if buckets_max == 0 || bucket_count(histogram) <= buckets_max {
        return Ok(());
    }
    let problem = format!("has {} buckets, limit {buckets_max}", bucket_count(histogram));
    if !limits.reduce_native_histogram_over_max_buckets {
        return Err((SampleRejectReason::HistogramBuckets, problem));
    }
    if !reduce_to(histogram, buckets_max) {
        return Err((SampleRejectReason::HistogramNotReducible, problem));
    }
    Ok(())
}
