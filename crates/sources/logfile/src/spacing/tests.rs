use super::*;

#[test]
fn equal_lines_of_a_time_move_apart_and_keep_their_order() {
    let mut spacer = DuplicateSpacer::default();
    let mut place = |ts_ns, text: &str| spacer.next(ts_ns, text.as_bytes());
    assert_eq!(
        [place(10, "a"), place(10, "b"), place(10, "a"), place(10, "b"), place(10, "b")],
        [10, 10, 11, 11, 12]
    );
    assert_eq!([place(20, "a"), place(10, "c"), place(20, "a"), place(20, "d")], [20, 12, 21, 21]);
}

#[test]
fn the_result_depends_only_on_the_lines() {
    let place = || {
        let mut spacer = DuplicateSpacer::default();
        (0..2000i64).map(|n| spacer.next(n * n % 50, format!("{}", n % 7).as_bytes())).collect::<Vec<_>>()
    };
    assert_eq!(place(), place());
}

#[test]
fn only_times_that_may_recur_are_moved_after_a_mark() {
    let mut spacer =
        DuplicateSpacer::of_log(Some(SpacingMark { newest_ns: 100 * SECOND_NS, free_offset_ns: 7 }));
    let times = [50 * SECOND_NS, 95 * SECOND_NS, 95 * SECOND_NS + 500, 100 * SECOND_NS, 101 * SECOND_NS];
    assert_eq!(times.map(|ts_ns| spacer.next(ts_ns, b"a") - ts_ns), [0, 7, 0, 7, 0]);
    assert!((102..200).all(|second| spacer.next(second * SECOND_NS, b"a") == second * SECOND_NS));
}

#[test]
fn no_two_lines_of_a_file_become_equal_in_any_order() {
    for generation_lines in [1, 7, 100, GENERATION_LINES] {
        let mut spacer = FileSpacer { generation_lines, ..FileSpacer::default() };
        let mut stored = HashSet::new();
        for number in 0..5000i64 {
            let ts_ns = number * number % 211 * SECOND_NS / 10;
            let text = [(number % 3) as u8];
            let spaced_ns = spacer.next(ts_ns, &text);
            assert!(
                stored.insert((spaced_ns, text)) && (0..=number).contains(&(spaced_ns - ts_ns)),
                "{number}"
            );
        }
        let mut later_ns = (300..900).map(|tenth| tenth * SECOND_NS / 10);
        assert!(later_ns.all(|ts_ns| spacer.next(ts_ns, b"a") == ts_ns));
    }
}
