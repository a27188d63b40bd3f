use super::*;
use model::sample::STALE_BITS;

const MINUTE_NS: i64 = 60_000_000_000;

fn samples(minutes: &[(i64, f64)]) -> Samples {
    let floats = minutes.iter().map(|(minute, value)| (minute * MINUTE_NS, *value)).collect();
    Samples { floats, ..Samples::default() }
}

/// The series after points were added for windows of 20 minutes, as (minute, value).
fn with_points(minutes: &[(i64, f64)], until_minute: i64) -> Vec<(i64, f64)> {
    let time = SparseTime { interval_ns: 5 * MINUTE_NS, until_ns: until_minute * MINUTE_NS };
    let mut samples = samples(minutes);
    samples.add_line_points(LinePoints::new(time, 20 * MINUTE_NS), |_| Ok(())).unwrap();
    samples.floats.into_iter().map(|(ts_ns, value)| (ts_ns / MINUTE_NS, value)).collect()
}

#[test]
fn a_gauge_is_a_line_and_the_reset_of_a_counter_a_step() {
    let gauge = [(0, 0.0), (1, 1.0), (2, 2.0), (3, 3.0), (4, 2.0), (5, 1.0), (6, 0.0)];
    assert_eq!(with_points(&[(0, 0.0), (3, 3.0), (6, 0.0)], 100), gauge);
    let counter = [(0, 0.0), (1, 1.0), (2, 2.0), (4, 4.0), (7, 1.0)];
    let expected = [(0, 0.0), (1, 1.0), (2, 2.0), (3, 3.0), (4, 4.0), (5, 4.0), (6, 4.0), (7, 1.0)];
    assert_eq!(with_points(&counter, 100), expected);
}

#[test]
fn gaps_ends_and_recent_samples_stay() {
    for (samples, until) in [
        (vec![(0, 0.0), (11, 1.0)], 100),
        (vec![(0, 0.0), (5, f64::from_bits(STALE_BITS))], 100),
        (vec![(0, 0.0), (5, 1.0)], 4),
    ] {
        assert_eq!(with_points(&samples, until).len(), samples.len(), "{samples:?}");
    }
}

#[test]
fn long_windows_need_no_points_and_too_many_are_refused() {
    let time = SparseTime { interval_ns: 5 * MINUTE_NS, until_ns: i64::MAX };
    let mut series = samples(&[(0, 0.0), (5, 5.0)]);
    series.add_line_points(LinePoints::new(time, 100 * MINUTE_NS), |_| panic!("nothing is added")).unwrap();
    let refuse = |_| Err(base::Error::limit("too many"));
    assert!(series.add_line_points(LinePoints::new(time, MINUTE_NS), refuse).is_err());
}

#[test]
fn an_average_weighs_the_time() {
    assert_eq!(line_average(&[(0, 0.0), (10, 10.0), (100, 10.0)]), Some(9.5));
    assert_eq!(line_average(&[(5, 7.0)]), Some(7.0));
    assert_eq!(line_average(&[]), None);
}
