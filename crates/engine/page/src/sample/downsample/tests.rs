use super::*;
use model::sample::{STALE_BITS, float_body};
use model::{Labels, RowRef};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

const SECOND_NS: i64 = 1_000_000_000;
const INTERVAL_NS: i64 = 300 * SECOND_NS;
const HOUR_NS: i64 = 3600 * SECOND_NS;

/// Names of a gauge. The second one ends like that of a counter.
const GAUGE_NAMES: [&str; 2] = ["replicas", "replica_count"];

/// Samples every 15 seconds, as (seconds, value).
fn every_15_seconds(values: &[f64]) -> Vec<(i64, f64)> {
    (0..).step_by(15).zip(values.iter().copied()).collect()
}

/// Samples that remain of a series called `name`.
fn thinned(name: &str, samples: &[(i64, f64)]) -> Vec<(i64, f64)> {
    downsampled(name, samples, INTERVAL_NS)
}

/// Samples that remain of a series called `name` with intervals of `interval_ns`.
fn downsampled(name: &str, samples: &[(i64, f64)], interval_ns: i64) -> Vec<(i64, f64)> {
    let bodies: Vec<_> = samples.iter().map(|(_, value)| float_body(*value)).collect();
    let rows = samples.iter().zip(&bodies).map(|((seconds, _), body)| RowRef {
        ts_ns: seconds * SECOND_NS,
        body,
        metadata: LabelsRef::EMPTY,
    });
    let labels = Labels::from_pairs([("__name__", name)]);
    match downsample(labels.as_ref(), &RowColumns::from_rows(rows), interval_ns) {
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

/// Largest distance of one of `samples` from the line through `kept`, which is what queries see.
fn largest_error(samples: &[(i64, f64)], kept: &[(i64, f64)]) -> f64 {
    let error = |(seconds, value): &(i64, f64)| {
        let next = kept.partition_point(|sample| sample.0 < *seconds).max(1);
        let (start, end) = (kept[next - 1], kept[next]);
        let part = (seconds - start.0) as f64 / (end.0 - start.0) as f64;
        (start.1 + (end.1 - start.1) * part - value).abs()
    };
    samples.iter().map(error).fold(0.0, f64::max)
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

#[test]
fn an_outage_of_a_minute_stays_one() {
    let samples: Vec<_> = (0..960).map(|at| (3 + 15 * at, f64::from(!(243..247).contains(&at)))).collect();
    let kept = downsampled("up", &samples, HOUR_NS);
    let outage = [(3633, 1.0), (3648, 0.0), (3693, 0.0), (3708, 1.0)];
    assert_eq!(kept[2..6], outage);
    assert_eq!(kept.len(), outage.len() + 5);
}

#[test]
fn a_step_out_of_noise_keeps_both_sides() {
    for name in GAUGE_NAMES {
        for (before, after) in [(10.0, 100.0), (100.0, 10.0)] {
            let value = |at: i32| if at < 100 { before } else { after } + f64::from(at * 7919 % 101) / 100.0;
            let samples = every_15_seconds(&(0..240).map(value).collect::<Vec<_>>());
            let error = largest_error(&samples, &downsampled(name, &samples, HOUR_NS));
            assert!(error <= 1.0, "{name} from {before} to {after} is wrong by {error}");
        }
    }
}

#[test]
fn a_gauge_with_too_many_steps_keeps_its_average() {
    let values: Vec<f64> = (0..960).map(|at| f64::from(at % 12 >= 2)).collect();
    let samples = every_15_seconds(&values);
    for name in GAUGE_NAMES {
        let (before, after) = (average(&samples), average(&downsampled(name, &samples, HOUR_NS)));
        assert!((before - after).abs() < 0.01, "{name}: {before} became {after}");
    }
    assert!(downsampled("up", &samples, HOUR_NS).len() <= 1 + 4 * 5);
}

#[test]
fn a_long_outage_stays_among_too_many_single_failures() {
    for outage in [160..200, 85..235] {
        for beside in [vec![], vec![outage.start - 3], vec![outage.start - 3, outage.end + 2]] {
            let is_down =
                |at| (10..80).contains(&at) && at % 10 == 0 || beside.contains(&at) || outage.contains(&at);
            let samples =
                every_15_seconds(&(0..240_usize).map(|at| f64::from(!is_down(at))).collect::<Vec<_>>());
            let kept = downsampled("up", &samples, HOUR_NS);
            for at in [outage.start - 1, outage.start, outage.end - 1, outage.end] {
                assert!(kept.contains(&samples[at]), "sample {at} is not in {kept:?}");
            }
            assert!((average(&samples) - average(&kept)).abs() < 0.02, "{kept:?}");
        }
    }
}

#[test]
fn a_gauge_that_never_falls_keeps_its_average() {
    let values: Vec<f64> = (0..240).map(|at| f64::from(at).powi(2)).collect();
    let samples = every_15_seconds(&values);
    for name in GAUGE_NAMES {
        let (before, after) = (average(&samples), average(&downsampled(name, &samples, HOUR_NS)));
        assert!((before - after).abs() < before * 0.1, "{name}: {before} became {after}");
    }
}

#[test]
fn a_counter_with_many_steps_keeps_one_sample_of_each_interval() {
    let values: Vec<f64> = (0..960).map(|at| f64::from(1000 + at / 5)).collect();
    for name in ["requests_total", "requests"] {
        assert_eq!(downsampled(name, &every_15_seconds(&values), HOUR_NS).len(), 1 + 4, "{name}");
    }
}

/// Four hours of a gauge that takes another level up to four times in each hour, also in consecutive samples.
fn step_series() -> impl Strategy<Value = Vec<(i64, f64)>> {
    let hour =
        prop::collection::btree_map(prop_oneof![0..240usize, 0..4usize, 236..240usize], -3..10i32, 0..=4);
    prop::collection::vec(hour, 4).prop_map(|hours| {
        let mut level = 1;
        let values = (0..960).map(|at| {
            level = hours[at / 240].get(&(at % 240)).copied().unwrap_or(level);
            f64::from(level)
        });
        every_15_seconds(&values.collect::<Vec<_>>())
    })
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn steps_of_gauges_stay_exact(samples in step_series(), name in prop::sample::select(&GAUGE_NAMES[..])) {
        // A second rule finds only the samples that the first one has left.
        for intervals_ns in [&[INTERVAL_NS][..], &[HOUR_NS], &[INTERVAL_NS, HOUR_NS]] {
            let kept = intervals_ns.iter().fold(samples.clone(), |kept, ns| downsampled(name, &kept, *ns));
            prop_assert_eq!(largest_error(&samples, &kept), 0.0);
            prop_assert_eq!(average(&kept), average(&samples));
            prop_assert_eq!(increase(&kept), increase(&samples));
            let intervals = (4 * HOUR_NS / intervals_ns[intervals_ns.len() - 1]) as usize;
            let steps = samples.windows(2).filter(|pair| pair[0].1 != pair[1].1).count();
            prop_assert!(kept.len() <= 1 + intervals + 2 * steps);
        }
    }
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
