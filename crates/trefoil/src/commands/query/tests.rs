use super::*;

#[test]
fn long_ranges_are_split_at_steps() {
    let hour_ns = 3600 * SECOND_NS;
    let parts = |language, days: i64| parts(language, (0, days * DAY_NS), hour_ns);
    assert_eq!(parts(Language::Promql, 365), [(0, 365 * DAY_NS)]);
    assert_eq!(parts(Language::Logql, 1), [(0, DAY_NS)]);
    let logql = parts(Language::Logql, 365);
    assert!(logql.iter().all(|(start, end)| end - start <= 30 * DAY_NS));
    assert!(logql.windows(2).all(|pair| pair[1].0 == pair[0].1 && pair[1].0 % hour_ns == 0));
    assert_eq!((logql[0].0, logql.last().unwrap().1), (0, 365 * DAY_NS));
    assert_eq!(parts(Language::Traceql, 2), [(0, DAY_NS), (DAY_NS, 2 * DAY_NS)]);
}

#[test]
fn steps_longer_than_a_request_are_requested_singly() {
    let times = [0, 40 * DAY_NS, 80 * DAY_NS];
    assert_eq!(parts(Language::Logql, (0, 90 * DAY_NS), 40 * DAY_NS), times.map(|at_ns| (at_ns, at_ns)));
}

#[test]
fn no_part_of_a_traceql_range_is_empty() {
    for step_ns in [6 * MINUTE_NS, 7 * MINUTE_NS, DAY_NS, 7 * DAY_NS] {
        for length_ns in [0, MINUTE_NS, DAY_NS, DAY_NS + MINUTE_NS, 30 * DAY_NS] {
            let start_ns = 100 * DAY_NS + MINUTE_NS;
            let end_ns = 100 * DAY_NS + MINUTE_NS + length_ns;
            let parts = parts(Language::Traceql, (start_ns, end_ns), step_ns);
            assert!(parts.iter().all(|(start, end)| start < end), "{parts:?}");
            assert!(parts[0].0 <= start_ns && parts.last().unwrap().1 == end_ns, "{parts:?}");
        }
    }
}

#[test]
fn steps_and_times_are_short_texts() {
    assert_eq!(default_step_ns(3600 * SECOND_NS), 15 * SECOND_NS);
    assert_eq!(default_step_ns(SECOND_NS), SECOND_NS);
    assert_eq!(seconds_text(1_500_000_000), "1.500");
}
