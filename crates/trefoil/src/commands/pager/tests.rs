use super::*;
use crate::args::{Args, Command};
use base::unit::DAY_NS;
use clap::Parser;

fn options(flags: &[&str]) -> QueryOptions {
    let args = ["trefoil", "query", "{a=\"b\"}"].iter().chain(flags);
    match Args::parse_from(args).command {
        Some(Command::Query(options)) => options,
        other => panic!("{other:?}"),
    }
}

/// The response of a server that stores `lines` to the next request of `pager`.
fn response(lines: &[Line], pager: &Pager) -> Vec<Line> {
    let (start_ns, end_ns) = pager.request_range_ns();
    assert!(end_ns - start_ns <= REQUEST_RANGE_NS);
    let is_in_range = |line: &&Line| start_ns <= line.ts_ns && line.ts_ns < end_ns;
    let mut page: Vec<Line> = lines.iter().filter(is_in_range).cloned().collect();
    page.sort_by_key(|line| if pager.is_forward { line.ts_ns } else { -line.ts_ns });
    page.truncate(pager.limit());
    page
}

fn line(ts_ns: i64, number: usize) -> Line {
    let labels = model::Labels::from_pairs([("a", "b")]);
    Line { ts_ns, labels, metadata: vec![], parsed: vec![], text: number.to_string() }
}

#[test]
fn every_line_is_returned_once_even_with_equal_timestamps() {
    // Five lines share each timestamp, but a page has three.
    let lines: Vec<Line> = (0..25).map(|n| line(100 + n as i64 / 5, n)).collect();
    for direction in [&["--forward"][..], &[]] {
        let flags: Vec<&str> = direction.iter().copied().chain(["--limit", "0", "--batch", "3"]).collect();
        let mut pager = Pager::new(&options(&flags), 0, 1000);
        let mut returned = Vec::new();
        for _ in 0..200 {
            let page = response(&lines, &pager);
            returned.extend(pager.add_page(page));
            if pager.is_finished() {
                break;
            }
        }
        assert!(pager.is_finished(), "paging must end");
        let distinct: HashSet<&Line> = returned.iter().collect();
        assert_eq!((returned.len(), distinct.len()), (25, 25), "{direction:?}");
    }
}

#[test]
fn the_limit_applies_to_all_pages_together() {
    let lines: Vec<Line> = (0..25).map(|n| line(n as i64, n)).collect();
    let mut pager = Pager::new(&options(&["--limit", "7", "--batch", "3"]), 0, 1000);
    let mut returned = Vec::new();
    while !pager.is_finished() {
        let page = response(&lines, &pager);
        returned.extend(pager.add_page(page));
    }
    let expected: Vec<Line> = (18..25).rev().map(|n| line(n as i64, n)).collect();
    assert_eq!(returned, expected);
}

#[test]
fn years_are_read_in_parts() {
    let lines: Vec<Line> = (0..25).map(|n| line(n as i64 * 40 * DAY_NS, n)).collect();
    for direction in [&["--forward"][..], &[]] {
        let flags: Vec<&str> = direction.iter().copied().chain(["--limit", "0"]).collect();
        let mut pager = Pager::new(&options(&flags), 0, 1000 * DAY_NS);
        let mut returned = Vec::new();
        while !pager.is_finished() {
            let page = response(&lines, &pager);
            returned.extend(pager.add_page(page));
        }
        if direction.is_empty() {
            returned.reverse();
        }
        assert_eq!(returned, lines);
    }
}

#[test]
fn pages_grow_only_up_to_the_limit_of_the_server() {
    for (crowd, is_complete, expected) in [(9, true, 11), (12, false, 12)] {
        let lines: Vec<Line> = (0..crowd).map(|n| line(100, n)).chain([line(50, 0), line(200, 0)]).collect();
        for direction in [&["--forward"][..], &[]] {
            let flags: Vec<&str> =
                direction.iter().copied().chain(["--limit", "0", "--batch", "4"]).collect();
            let mut pager = Pager::new(&options(&flags), 0, 1000);
            for _ in 0..20 {
                if pager.limit() > 10 {
                    assert!(pager.lower_limit(Some(10)));
                } else if !pager.is_finished() {
                    pager.add_page(response(&lines, &pager));
                }
            }
            let result = (pager.is_finished(), pager.require_complete().is_ok(), pager.line_count());
            assert_eq!(result, (true, is_complete, expected), "{crowd} {direction:?}");
        }
    }
}
