use super::*;
use model::sample::{STALE_BITS, float_body};
use model::{Labels, RowRef};
use proptest::prelude::*;

const SECOND_NS: i64 = 1_000_000_000;
const INTERVAL_NS: i64 = 300 * SECOND_NS;

/// Samples every 15 seconds, as (seconds, value).
fn every_15_seconds(values: &[f64]) -> Vec<(i64, f64)> {
    (0..).step_by(15).zip(values.iter().copied()).collect()
}

/// Samples that remain of a series called `name`.
fn thinned(name: &str, samples: &[(i64, f64)]) -> Vec<(i64, f64)> {
    let bodies: Vec<_> = samples.iter().map(|(_, value)| float_body(*value)).collect();
    let rows = samples.iter().zip(&bodies).map(|((seconds, _), body)| RowRef {
        ts_ns: seconds * SECOND_NS,
        body,
        metadata: LabelsRef::EMPTY,
    });
    let labels = Labels::from_pairs([("__name__", name)]);
    match downsample(labels.as_ref(), &RowColumns::from_rows(rows), INTERVAL_NS) {
        None => samples.to_vec(),
        Some(rows) => {
            rows.rows().map(|row| (row.ts_ns / SECOND_NS, decode_float(row.body).unwrap())).collect()
        }
    }
}

/// Increase of a counter, resets included.
fn increase(samples: &[(i64, f64)]) -> f64 {
    let step = |pair: &[(i64, f64)]| if pair[1].1 < pair[0].1 { pair[1].1 } else { pair[1].1 - pair[0].1 };
    samples.windows(2).map(step).sum()
}

/// Average of the line through the samples.
fn average(samples: &[(i64, f64)]) -> f64 {
    let seconds = (samples[samples.len() - 1].0 - samples[0].0) as f64;
    let area = |pair: &[(i64, f64)]| (pair[0].1 + pair[1].1) / 2.0 * (pair[1].0 - pair[0].0) as f64;
    samples.windows(2).map(area).sum::<f64>() / seconds
}

/// The samples up to the last one of the interval `number`.
fn until(samples: &[(i64, f64)], number: i64) -> &[(i64, f64)] {
    &samples[..samples.partition_point(|(seconds, _)| seconds / 300 <= number)]
}

#[test]
fn a_counter_keeps_the_last_sample_of_each_interval_and_its_resets() {
    let mut values: Vec<f64> = (0..60).map(f64::from).collect();
    values[30..].iter_mut().for_each(|value| *value -= 30.0);
    let kept = thinned("requests_total", &every_15_seconds(&values));
    assert_eq!(kept, [(0, 0.0), (285, 19.0), (435, 29.0), (450, 0.0), (585, 9.0), (885, 29.0)]);
}

#[test]
fn ends_of_series_stay() {
    let mut values = vec![1.0; 60];
    values[25] = f64::from_bits(STALE_BITS);
    let kept = thinned("up", &every_15_seconds(&values));
    let seconds: Vec<i64> = kept.iter().map(|(seconds, _)| *seconds).collect();
    assert_eq!(seconds, [0, 285, 360, 375, 390, 585, 885]);
    assert_eq!(thinned("up", &kept).len(), kept.len());
}

#[test]
fn a_peak_stays_what_it_was() {
    let mut values = vec![0.0; 40];
    values[30] = 100.0;
    let samples = every_15_seconds(&values);
    let kept = thinned("queue_length", &samples);
    assert!(kept.contains(&(450, 100.0)) && kept.contains(&(465, 0.0)), "{kept:?}");
}

#[test]
fn the_average_stays_where_it_is_far_from_the_middle() {
    // Many small values and some large ones.
    let values: Vec<f64> = (0..2000).map(|at| f64::from(at * 7919 % 1009).powi(4) / 1e9).collect();
    let samples = every_15_seconds(&values);
    let kept = thinned("queue_length", &samples);
    let (before, after) = (average(&samples), average(&kept));
    assert!((before - after).abs() < before * 0.05, "{before} became {after}");
}

proptest! {
    #[test]
    fn counters_increase_as_before(steps in prop::collection::vec(prop_oneof![9 => 0..100i32, 1 => Just(-1)], 2..400)) {
        let mut value = 0.0;
        let values: Vec<f64> = steps.iter().map(|step| {
            value = if *step < 0 { 3.0 } else { value + f64::from(*step) };
            value
        }).collect();
        let samples = every_15_seconds(&values);
        let kept = thinned("requests_total", &samples);
        for number in 0..=samples[samples.len() - 1].0 / 300 {
            prop_assert_eq!(increase(until(&kept, number)), increase(until(&samples, number)));
            prop_assert_eq!(until(&kept, number).last(), until(&samples, number).last());
        }
    }

    #[test]
    fn gauges_keep_their_extremes(values in prop::collection::vec(0.0..1.0f64, 100..400)) {
        let samples = every_15_seconds(&values);
        let kept = thinned("queue_length", &samples);
        prop_assert!(kept.len() <= 2 + samples.len().div_ceil(20) * 5);
        for number in 0..=samples[samples.len() - 1].0 / 300 {
            let extremes = |samples: &[(i64, f64)]| {
                let values = until(samples, number).iter().map(|sample| sample.1);
                (values.clone().fold(f64::MAX, f64::min), values.fold(f64::MIN, f64::max))
            };
            prop_assert_eq!(extremes(&kept), extremes(&samples));
        }
    }
}
