use super::*;
use model::{Labels, LabelsRef, RowRef};
use wire::loki::encode::push_body;

/// A push with a line for each of the times of each stream.
fn body(streams: &[(&str, &[i64])]) -> Vec<u8> {
    let labels: Vec<Labels> = streams.iter().map(|(app, _)| Labels::from_pairs([("app", *app)])).collect();
    let row = |ts_ns: &i64| RowRef { ts_ns: *ts_ns, body: b"line", metadata: LabelsRef::EMPTY };
    let rows = streams.iter().map(|(_, times)| times.iter().map(row).collect());
    push_body(&labels.iter().map(Labels::as_ref).zip(rows).collect::<Vec<_>>())
}

#[test]
fn pushes_are_halved_between_streams_and_then_between_lines() {
    let a = ("a", &[1, 2, 3][..]);
    let b = ("b", &[4][..]);
    assert_eq!(halves(&body(&[a, b])), Some([body(&[a]), body(&[b])]));
    assert_eq!(halves(&body(&[a])), Some([body(&[("a", &[1])]), body(&[("a", &[2, 3])])]));
    assert_eq!(halves(&body(&[b])), None);
}
