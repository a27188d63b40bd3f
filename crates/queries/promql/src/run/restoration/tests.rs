use super::*;
use crate::plan::Windows;
use crate::run::sample::sparse::line_average;
use base::ByteBudget;
use base::unit::{DAY_NS, HOUR_NS, MINUTE_NS};
use model::sample::STALE_BITS;
use query_shared::eval::window::Steps;

/// A scan with one window of `range_ns` at the end of each of `days`.
fn scan(days: i64, range_ns: i64, need: Need) -> SeriesScan {
    let steps = Steps { start_ns: DAY_NS, end_ns: days * DAY_NS, step_ns: DAY_NS };
    let windows = vec![Windows { steps, shift_ns: 0, range_ns, need }];
    SeriesScan {
        matchers: Vec::new(),
        range: TimeRange::new(0, days * DAY_NS + 1),
        window_ns: range_ns,
        windows,
    }
}

fn restored(
    restoration: &Restoration,
    name: &str,
    floats: Vec<(i64, f64)>,
    segments: &[Segment],
    bytes: u64,
) -> Result<Samples> {
    let labels = Labels::from_pairs([(METRIC_NAME, name)]);
    let mut samples = Samples { floats, ..Samples::default() };
    restoration.restore(&labels, &mut samples, segments, &mut ByteBudget::new("test", bytes).lease(0)?)?;
    Ok(samples)
}

/// A series without segments after points were added for windows of 20 minutes, as (minute, value).
fn with_points(name: &str, minutes: &[(i64, f64)], until_minute: i64) -> Vec<(i64, f64)> {
    let time = SparseTime { interval_ns: 5 * MINUTE_NS, until_ns: until_minute * MINUTE_NS };
    let restoration = Restoration::new(&scan(1, 20 * MINUTE_NS, Need::All), Some(time));
    let floats = minutes.iter().map(|(minute, value)| (minute * MINUTE_NS, *value)).collect();
    let samples = restored(&restoration, name, floats, &[], u64::MAX).unwrap();
    samples.floats.into_iter().map(|(ts_ns, value)| (ts_ns / MINUTE_NS, value)).collect()
}

#[test]
fn a_gauge_is_a_line_and_the_reset_of_a_counter_a_step_however_often_they_fall() {
    let gauge = [(0, 0.0), (1, 1.0), (2, 2.0), (3, 3.0), (4, 2.0), (5, 1.0), (6, 0.0)];
    assert_eq!(with_points("x", &[(0, 0.0), (3, 3.0), (6, 0.0)], 100), gauge);
    assert_eq!(with_points("x", &[(0, 0.0), (1, 1.0), (2, 2.0), (3, 3.0), (6, 0.0)], 100), gauge);
    let counter = [(0, 0.0), (1, 1.0), (2, 2.0), (4, 4.0), (7, 1.0)];
    let expected = [(0, 0.0), (1, 1.0), (2, 2.0), (3, 3.0), (4, 4.0), (5, 4.0), (6, 4.0), (7, 1.0)];
    assert_eq!(with_points("x_total", &counter, 100), expected);
    assert_eq!(with_points("x_total", &counter[3..], 100), expected[4..]);
}

#[test]
fn gaps_ends_and_recent_samples_stay() {
    for (samples, until) in [
        (vec![(0, 0.0), (11, 1.0)], 100),
        (vec![(0, 0.0), (5, f64::from_bits(STALE_BITS))], 100),
        (vec![(0, 0.0), (5, 1.0)], 4),
    ] {
        assert_eq!(with_points("x", &samples, until).len(), samples.len(), "{samples:?}");
    }
}

#[test]
fn long_windows_need_no_points_and_too_many_are_refused() {
    let time = SparseTime { interval_ns: 5 * MINUTE_NS, until_ns: i64::MAX };
    let without_memory = |window_ns| {
        let restoration = Restoration::new(&scan(1, window_ns, Need::All), Some(time));
        restored(&restoration, "x", vec![(0, 0.0), (5 * MINUTE_NS, 5.0)], &[], 1)
    };
    assert!(without_memory(100 * MINUTE_NS).is_ok() && without_memory(MINUTE_NS).is_err());
}

#[test]
fn a_year_gets_a_few_samples_for_each_step() {
    let hours = 365 * 24;
    let floats: Vec<(i64, f64)> = (0..=hours).map(|hour| (hour * HOUR_NS, hour as f64)).collect();
    let segment = |hour: i64| Segment::new(hour * HOUR_NS, (hour + 1) * HOUR_NS, 239, HOUR_NS).unwrap();
    let time = SparseTime { interval_ns: HOUR_NS, until_ns: i64::MAX };
    for (segments, legacy) in [((0..hours).map(segment).collect(), None), (Vec::new(), Some(time))] {
        let restoration = Restoration::new(&scan(365, 5 * MINUTE_NS, Need::Resets), legacy);
        let samples = restored(&restoration, "x", floats.clone(), &segments, 365 * 100).unwrap();
        assert_eq!(samples.window(DAY_NS - 5 * MINUTE_NS, DAY_NS).count(), 20);
    }
}

#[test]
fn an_average_weighs_the_time() {
    assert_eq!(line_average(&[(0, 0.0), (10, 10.0), (100, 10.0)]), Some(9.5));
    assert_eq!(line_average(&[(5, 7.0)]), Some(7.0));
    assert_eq!(line_average(&[]), None);
}
