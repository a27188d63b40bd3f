use super::*;
use crate::{DeclaredTypes, evident_type};
use model::sample::{Buckets, Histogram, STALE_BITS, Sample, decode_float, float_body};
use model::{Labels, LabelsRef};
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
    floats(&apply(name, rows_of(samples), interval_ns))
}

/// Rows one second after `samples`, so that an interval begins with the sample at its start.
fn rows_of(samples: &[(i64, f64)]) -> RowColumns {
    let bodies: Vec<_> = samples.iter().map(|(_, value)| float_body(*value)).collect();
    RowColumns::from_rows(samples.iter().zip(&bodies).map(|((seconds, _), body)| RowRef {
        ts_ns: (seconds + 1) * SECOND_NS,
        body,
        metadata: LabelsRef::EMPTY,
    }))
}

fn floats(rows: &RowColumns) -> Vec<(i64, f64)> {
    rows.rows().map(|row| (row.ts_ns / SECOND_NS - 1, decode_float(row.body).unwrap())).collect()
}

/// Rows that remain of a series without metadata.
fn apply(name: &str, rows: RowColumns, interval_ns: i64) -> RowColumns {
    let labels = Labels::from_pairs([("__name__", name)]);
    let evident = evident_type(labels.as_ref(), &DeclaredTypes::new(), &|_| false);
    downsample(name, evident, &rows, Resolution { interval_ns, is_legacy: false }).unwrap_or(rows)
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
        let start = kept[next - 1];
        let end = kept[next];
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
    let before = average(&samples);
    let after = average(&kept);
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
fn a_state_that_changes_often_stays_exact() {
    for states in [2, 3] {
        let values: Vec<f64> = (0..960).map(|at| f64::from(at / 5 % states)).collect();
        let samples = every_15_seconds(&values);
        let kept = downsampled("up", &samples, HOUR_NS);
        assert!(largest_error(&samples, &kept) == 0.0 && kept.len() < samples.len() / 2, "{kept:?}");
    }
}

#[test]
fn a_gauge_with_too_many_steps_keeps_its_average() {
    // Several heights keep the series from being a state.
    let height = |at: i32| 1.0 + f64::from(at / 12 % 4) / 1000.0;
    let values: Vec<f64> = (0..960).map(|at| f64::from(at % 12 >= 2) * height(at)).collect();
    let samples = every_15_seconds(&values);
    for name in GAUGE_NAMES {
        let before = average(&samples);
        let after = average(&downsampled(name, &samples, HOUR_NS));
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
            // Several depths keep the series from being a state.
            let depth = |at: usize| if at < 80 { at as f64 / 10_000.0 } else { 0.0 };
            let values = (0..240_usize).map(|at| if is_down(at) { depth(at) } else { 1.0 });
            let samples = every_15_seconds(&values.collect::<Vec<_>>());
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
        let before = average(&samples);
        let after = average(&downsampled(name, &samples, HOUR_NS));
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

#[test]
fn a_series_of_unknown_type_keeps_all_its_resets() {
    let samples = every_15_seconds(&(0..240).map(|at| f64::from(at % 8)).collect::<Vec<_>>());
    assert_eq!(increase(&downsampled("connections", &samples, HOUR_NS)), increase(&samples));
}

#[test]
fn a_histogram_keeps_a_reset_that_only_a_bucket_shows() {
    let mut rows = RowColumnsBuilder::default();
    for at in 0..20 {
        let count = f64::from(10 * at + 10);
        let slow = f64::from(at % 10);
        let positive = Buckets { spans: vec![(1, 2)], counts: vec![count - slow, slow] };
        let mut body = Vec::new();
        Sample::Histogram(Box::new(Histogram { count, positive, ..Histogram::default() })).encode(&mut body);
        rows.push(RowRef { ts_ns: i64::from(at + 1) * SECOND_NS, body: &body, metadata: LabelsRef::EMPTY });
    }
    assert_eq!(
        apply("latency", rows.build(), INTERVAL_NS).ts_ns,
        [1, 10, 11, 20].map(|second| second * SECOND_NS)
    );
}

#[test]
fn rows_that_were_downsampled_without_segments_get_none() {
    let rows = rows_of(&[(0, 0.0), (290, 1.0), (590, 2.0), (890, 3.0), (3590, 12.0)]);
    let resolution = Resolution { interval_ns: HOUR_NS, is_legacy: true };
    let rows = downsample("requests_total", Some(MetricType::Counter), &rows, resolution).unwrap();
    assert_eq!(floats(&rows), [(0, 0.0), (3590, 12.0)]);
    assert!(rows.rows().all(|row| row.metadata.is_empty()));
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
            let kept = floats(&intervals_ns.iter().fold(rows_of(&samples), |kept, ns| apply(name, kept, *ns)));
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
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn segments_stand_for_the_removed_samples_and_no_others(
        distances in prop::collection::vec(prop_oneof![30 => Just(15i64), 5 => 14..=16i64, 1 => 1..4000i64], 2..600),
    ) {
        let seconds = distances.iter().scan(86_000i64, |second, distance| Some(std::mem::replace(second, *second + distance)));
        let sent = rows_of(&seconds.map(|second| (second, 1.0)).collect::<Vec<_>>());
        let mut rows = sent.clone();
        for (rules, interval_ns) in [(1, INTERVAL_NS), (2, HOUR_NS)] {
            rows = apply("up", rows, interval_ns);
            let mut restored = Vec::new();
            for row in rows.rows() {
                if let Some(segment) = Segment::of_row(&row) {
                    prop_assert!(is_same_period(segment.start_ns, segment.end_ns, DAY_NS));
                    let shift_ns = rules * segment.spacing_ns() / 5;
                    restored.extend((1..=segment.count).map(|number| (segment.time_ns(number), shift_ns)));
                }
                restored.push((row.ts_ns, 0));
            }
            prop_assert_eq!(restored.len(), sent.len());
            prop_assert!(restored.iter().zip(&sent.ts_ns).all(|((ts_ns, shift_ns), sent_ns)| (ts_ns - sent_ns).abs() <= *shift_ns));
        }
    }

    #[test]
    fn a_rule_changes_a_gauge_once_and_its_average_by_at_most_a_hundredth(
        roots in prop::collection::vec(-1.0..3.0f64, 241),
        power in 1..8i32,
    ) {
        let values: Vec<f64> = roots.iter().map(|root| root.powi(power)).collect();
        let line = &every_15_seconds(&values)[..240];
        let magnitude = values[..240].iter().map(|value| value.abs()).sum::<f64>();
        let rows = apply("up", rows_of(line), HOUR_NS);
        prop_assert!((average(&floats(&rows)) - average(line)).abs() * 239.0 <= magnitude / 100.0);
        prop_assert_eq!(floats(&apply("up", rows.clone(), HOUR_NS)), floats(&rows));
    }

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
        prop_assert!(kept.len() <= 2 + samples.len().div_ceil(20) * 6);
        for number in 0..=samples[samples.len() - 1].0 / 300 {
            let extremes = |samples: &[(i64, f64)]| {
                let values = until(samples, number).iter().map(|sample| sample.1);
                (values.clone().fold(f64::MAX, f64::min), values.fold(f64::MIN, f64::max))
            };
            prop_assert_eq!(extremes(&kept), extremes(&samples));
        }
    }
}

/// The rows of both in one series, as compaction merges them.
fn merged(one: &RowColumns, other: &RowColumns) -> RowColumns {
    let mut rows: Vec<_> = one.rows().chain(other.rows()).collect();
    rows.sort_by_key(|row| (row.ts_ns, row.metadata.bytes()));
    rows.dedup();
    RowColumns::from_rows(rows)
}

/// The number of samples that queries see.
fn count(rows: &RowColumns) -> usize {
    let segments = Vec::from_iter(rows.rows().filter_map(|row| Segment::of_row(&row)));
    let mut times_ns = rows.ts_ns.clone();
    times_ns.dedup();
    let restored = model::segment::locate(&segments, &times_ns).into_iter().flatten();
    times_ns.len() + restored.map(|segment| segment.count as usize).sum::<usize>()
}

proptest! {
    /// The log of a node that was down, or a restore, brings back a part of the samples, which is then downsampled by itself.
    #[test]
    fn repeated_samples_change_no_count(
        changes in prop::collection::vec(0..20u32, 720),
        parts in prop::collection::vec((0..700usize, 1..70usize, 2..200usize, any::<bool>()), 1..4),
        name in prop::sample::select(vec!["replicas", "requests_total"]),
    ) {
        let value = |at: usize| if name == "replicas" { changes[at] } else { changes[..=at].iter().sum() };
        let samples = every_15_seconds(&Vec::from_iter((0..changes.len()).map(value).map(f64::from)));
        let mut rows = apply(name, rows_of(&samples), INTERVAL_NS);
        for (first, step, length, is_downsampled) in parts {
            let part = rows_of(&Vec::from_iter(samples[first..].iter().copied().step_by(step).take(length)));
            rows = merged(&rows, &if is_downsampled { apply(name, part, INTERVAL_NS) } else { part });
            prop_assert_eq!(count(&rows), samples.len());
        }
        for interval_ns in [INTERVAL_NS, HOUR_NS] {
            rows = apply(name, rows, interval_ns);
            prop_assert_eq!(count(&rows), samples.len());
        }
    }
}
