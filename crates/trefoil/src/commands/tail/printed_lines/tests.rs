use super::*;
use model::Labels;

fn line(ts_ns: i64, text: &str) -> Line {
    Line { ts_ns, labels: Labels::default(), metadata: vec![], parsed: vec![], text: text.to_owned() }
}

#[test]
fn lines_are_printed_once() {
    let mut printed = PrintedLines::new(0, 0);
    assert!(printed.add(&line(1, "a")) && printed.add(&line(1, "b")) && printed.add(&line(2, "a")));
    assert!(!printed.add(&line(1, "a")) && !printed.add(&line(2, "a")));
}

#[test]
fn a_new_connection_returns_late_lines_but_none_before_the_first() {
    let mut printed = PrintedLines::new(100 * SECOND_NS, 2);
    assert_eq!(printed.resume_ns(), 100 * SECOND_NS);
    assert_eq!(printed.unprinted_ns(), 100 * SECOND_NS);
    for seconds in [90, 95, 101] {
        printed.add(&line(seconds * SECOND_NS, "x"));
    }
    assert_eq!(printed.resume_ns(), 90 * SECOND_NS);
    printed.add(&line(200 * SECOND_NS, "x"));
    assert_eq!(printed.resume_ns(), 170 * SECOND_NS);
    assert_eq!(printed.unprinted_ns(), 200 * SECOND_NS + 1);
}
