use super::*;
use base::unit::SECOND_NS;
use jiff::tz::TimeZone;

/// Times of `lines`, read at the seconds `now`.
fn times(lines: &[(&str, i64)]) -> Vec<i64> {
    let settings = TimeSettings {
        zone: TimeZone::UTC,
        order: None,
        first_year: None,
        latest_ns: lines[0].1 * SECOND_NS,
    };
    let sample = lines.iter().map(|(line, _)| line.as_bytes());
    let mut times = LiveTimes::learn(sample, &settings);
    lines.iter().map(|(line, now)| times.next(line.as_bytes(), now * SECOND_NS)).collect()
}

#[test]
fn lines_have_their_own_times() {
    // 2026-12-31T23:59:50Z
    let now = 1_798_761_590;
    let lines = [
        ("Dec 31 23:59:40 a", now),
        ("  more of a", now),
        ("Dec 31 23:59:40 b", now),
        ("Dec 31 23:59:40 b", now),
        ("Jan  1 00:00:05 c", now + 20),
    ];
    let expected = [now - 10, now - 10, now - 10, now - 10, now + 15].map(|seconds| seconds * SECOND_NS);
    let mut times = times(&lines);
    assert_eq!(times[3], expected[3] + 1);
    times[3] -= 1;
    assert_eq!(times, expected);
}

#[test]
fn text_without_times_has_that_of_reading() {
    assert_eq!(times(&[("a", 5), ("a", 5), ("b", 7)]), [5 * SECOND_NS, 5 * SECOND_NS + 1, 7 * SECOND_NS]);
}
