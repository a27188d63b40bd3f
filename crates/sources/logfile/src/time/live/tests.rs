use super::*;

/// Seconds of the times of live `lines`, which are read at the seconds beside them.
fn times(lines: &[(&str, i64)]) -> Vec<i64> {
    let mut times = LiveTimes::new(TimeZone::UTC, lines[0].1 * SECOND_NS);
    lines
        .iter()
        .map(|(line, now)| times.of_live_line(line.as_bytes(), now * SECOND_NS).0 / SECOND_NS)
        .collect()
}

/// 2026-12-20T10:00:00Z
const TEN: i64 = 1_797_760_800;

#[test]
fn a_date_without_a_year_is_in_the_nearest_year() {
    // 2026-12-31T23:59:50Z
    let now = 1_798_761_590;
    let lines =
        [("Dec 31 23:59:40 a", now), ("Dec 31 23:59:58 b", now + 12), ("Jan  1 00:00:05 c", now + 20)];
    assert_eq!(times(&lines), [now - 10, now + 8, now + 15]);
}

#[test]
fn a_date_of_three_numbers_is_read_in_the_nearest_order() {
    for line in
        ["20/12/2026 09:59:50 a", "12/20/2026 09:59:50 a", "26/12/20 09:59:50 a", "20.12.26 09:59:50 a"]
    {
        assert_eq!(times(&[(line, TEN)]), [TEN - 10], "{line}");
    }
}

#[test]
fn a_time_ahead_of_the_clock_is_replaced_by_that_of_reading() {
    let lines =
        [("2026-12-20 09:45:00 a", TEN), ("2026-12-20 11:00:00 b", TEN), ("2026-12-20 11:00:25 c", TEN + 25)];
    assert_eq!(times(&lines), [TEN - 900, TEN, TEN + 25]);
}

#[test]
fn an_old_time_is_kept_unless_it_is_now_in_another_zone() {
    for (line, age) in [
        ("2026-12-20 07:59:58 a", 0),
        ("2026-12-20 04:15:00 a", 0),
        ("2026-12-20 07:59:58Z a", 7202),
        ("2026-12-20 07:58:00 a", 7320),
        ("2026-12-18 10:00:00 a", 172_800),
    ] {
        assert_eq!(times(&[(line, TEN)]), [TEN - age], "{line}");
    }
}

#[test]
fn a_log_of_another_zone_stays_recognised_after_a_stall() {
    let lines = [(0, 0), (1, 1), (2, 40), (3, 40), (4, 40), (40, 40), (41, 41)];
    let lines = lines.map(|(written, read)| (format!("2026-12-20 05:00:{written:02} a"), TEN + read));
    let lines = Vec::from_iter(lines.iter().map(|(line, read)| (line.as_str(), *read)));
    assert_eq!(times(&lines), Vec::from_iter(lines.iter().map(|(_, read)| *read)));
}

#[test]
fn a_doubtful_time_counts_only_if_it_is_now() {
    for form in ["error: 2026-12-20 TIME failed", "[main] 2026-12-20 TIME failed", "TIME elapsed"] {
        let recent = form.replace("TIME", "09:59:50");
        let old = form.replace("TIME", "09:10:00");
        assert_eq!(times(&[(&recent, TEN), (&old, TEN)]), [TEN - 10, TEN], "{form}");
    }
}

#[test]
fn a_date_that_a_message_mentions_dates_no_line() {
    for line in ["shop 1.4.2 (built 2026-12-20T09:59:50Z)", "Last backup: 2026-12-20 09:59:50"] {
        assert_eq!(times(&[(line, TEN)]), [TEN], "{line}");
    }
}
