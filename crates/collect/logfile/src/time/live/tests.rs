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
    let mut times = LiveTimes::default();
    times.learn(sample, &settings);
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
    assert_eq!(times(&lines), expected);
}

#[test]
fn text_without_times_has_that_of_reading() {
    assert_eq!(times(&[("a", 5), ("a", 5), ("b", 7)]), [5 * SECOND_NS, 5 * SECOND_NS + 1, 7 * SECOND_NS]);
}

/// 2026-12-20T10:00:00Z
const TEN: i64 = 1_797_760_800;

#[test]
fn a_time_ahead_of_the_clock_is_replaced_by_that_of_reading() {
    let lines =
        [("2026-12-20 09:45:00 a", TEN), ("2026-12-20 11:00:00 b", TEN), ("2026-12-20 11:00:25 c", TEN + 25)];
    assert_eq!(times(&lines), [TEN - 900, TEN, TEN + 25].map(|seconds| seconds * SECOND_NS));
}

#[test]
fn only_lines_that_arrive_with_a_time_inherit_it() {
    let mut lines = vec![("2026-12-20 09:00:00 done", TEN)];
    lines.extend((0..5).map(|seconds| (["a", "b", "c", "d", "e"][seconds as usize], TEN + seconds)));
    let expected = [TEN - 3600, TEN - 3600, TEN - 3600, TEN + 2, TEN + 3, TEN + 4];
    assert_eq!(times(&lines), expected.map(|seconds| seconds * SECOND_NS));
}

#[test]
fn a_date_that_a_message_mentions_dates_no_line() {
    for texts in [
        &["shop 1.4.2 (built 2026-05-01T10:00:00Z)", "listening"][..],
        &["start", "Last backup: 2026-12-01 03:00:00", "ERROR", "Last backup: 2026-12-02 03:00:00"],
    ] {
        let lines: Vec<_> = texts.iter().map(|text| (*text, TEN)).collect();
        assert!(times(&lines).iter().all(|ts_ns| ts_ns / SECOND_NS == TEN), "{texts:?}");
    }
    for first in ["error: 2026-12-20 09:00:00 failed", "[main] 2026-12-20 09:00:00 failed"] {
        let lines = [(first, TEN), ("Traceback (most recent call last):", TEN), ("KeyError", TEN)];
        assert_eq!(times(&lines), [(TEN - 3600) * SECOND_NS; 3], "{first}");
    }
}
