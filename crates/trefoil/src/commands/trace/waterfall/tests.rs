use super::*;
use model::span::{Event, Span};

const MS_NS: i64 = 1_000_000;

fn span(own: u8, parent: u8, name: &str, start_ms: i64, ms: i64) -> Span {
    Span {
        trace_id: [1; 16],
        span_id: [own; 8],
        parent_id: [parent; 8],
        start_ns: start_ms * MS_NS,
        duration_ns: ms * MS_NS,
        name: name.to_owned(),
        ..Span::default()
    }
}

fn scope(service: &str, spans: Vec<Span>) -> ScopeSpans {
    let mut origin = Origin::default();
    origin.resource.attributes = vec![("service.name".to_owned(), Value::String(service.to_owned()))];
    ScopeSpans { origin, spans }
}

fn layout(spans_max: usize, is_verbose: bool) -> Layout {
    Layout { width: 60, spans_max, is_verbose, colors: Colors::none() }
}

#[test]
fn spans_stand_below_their_parents_with_their_times_beside_them() {
    let mut failed = span(3, 1, "charge\n", 50, 50);
    (failed.status, failed.status_message) = (2, "no money".to_owned());
    let scopes = [
        scope("bank", vec![failed]),
        scope("shop", vec![span(1, 0, "pay", 0, 100), span(2, 1, "check", 0, 25)]),
    ];
    let lines = draw(&scopes, &layout(100, false));
    assert_eq!(lines[0], "shop pay  100 ms  3 spans, 2 services, 1 error");
    // 4 characters for the service, 11 for the operation, 34 for the bar and 8 for the duration.
    let row = |names: &str, [start, length]: [usize; 2], duration: &str| {
        let before = " ".repeat(start);
        let bar = "█".repeat(length);
        let after = " ".repeat(34 - start - length);
        format!("{names:<16} {before}{bar}{after} {duration:>8}")
    };
    let failed = row("bank └ charge  ✗", [17, 17], "50 ms") + "  no money";
    let expected = [row("shop pay", [0, 34], "100 ms"), row("shop └ check", [0, 9], "25 ms"), failed];
    assert_eq!(lines[3..], expected);
}

#[test]
fn attributes_and_events_are_shown_on_demand() {
    let mut one = span(1, 0, "pay", 0, 1000);
    one.attributes = vec![("user".to_owned(), Value::Int(7))];
    one.details.events = vec![Event { ts_ns: 2 * MS_NS, name: "retry".to_owned(), ..Event::default() }];
    let lines = draw(&[scope("shop", vec![one])], &layout(100, true));
    let details: Vec<_> = lines[4..].iter().map(|line| line.trim()).collect();
    assert_eq!(details, ["user = 7", "2 ms after its start: retry"]);
}

#[test]
fn of_many_spans_the_slowest_are_shown() {
    let mut spans = vec![span(1, 0, "root", 0, 100), span(2, 1, "slow", 0, 90), span(3, 2, "slower", 0, 95)];
    spans.extend((4..200).map(|id| span(id, 1, "quick", 5, 1)));
    let lines = draw(&[scope("shop", spans)], &layout(2, false));
    let shown: Vec<_> =
        lines[3..].iter().map(|line| line.split_whitespace().take(4).collect::<Vec<_>>().join(" ")).collect();
    assert!(shown[0].starts_with("shop root") && shown[2].starts_with("shop └ slow"), "{shown:?}");
    assert_eq!((shown[1].as_str(), shown.len()), ("… 196 spans more", 4));
}

#[test]
fn damaged_traces_are_drawn() {
    let spans = vec![span(1, 2, "a", 5, -3), span(2, 1, "b", 0, 0), span(3, 3, "c", i64::MAX / MS_NS, 1)];
    let lines = draw(&[scope("", spans)], &layout(1, true));
    assert!(lines.iter().any(|line| line.contains('c')), "{lines:?}");
    assert_eq!(draw(&[], &layout(1, true)), ["the trace has no spans"]);
}
