use super::*;
use crate::sample::{exemplar_body, float_body};
use base::unit::SECOND_NS;

/// A description of the first release with segments, which must stay readable.
const GOLDEN: &str = "1 19 300000000000 3600000000000";

fn segment(start_s: i64, end_s: i64, count: u32) -> Segment {
    Segment::new(start_s * SECOND_NS, end_s * SECOND_NS, count, 3600 * SECOND_NS).unwrap()
}

#[test]
fn the_golden_description_is_read_and_written_but_not_in_exemplars() {
    let metadata = segment(100, 400, 19).metadata();
    assert_eq!(metadata.get(SEGMENT_NAME), Some(GOLDEN));
    let read =
        |body: &[u8]| Segment::of_row(&RowRef { ts_ns: 400 * SECOND_NS, body, metadata: metadata.as_ref() });
    assert_eq!((read(&float_body(1.0)), read(&exemplar_body(1.0))), (Some(segment(100, 400, 19)), None));
}

#[test]
fn other_versions_and_damaged_descriptions_are_rejected() {
    for text in [
        "",
        "2 19 300000000000 1",
        "1 0 300000000000 1",
        "1 10001 300000000000 1",
        "1 19 19 1",
        "1 19 -9223372036854775808 1",
        "1 19 86400000000001 1",
    ] {
        assert_eq!(Segment::decode(text, 0), None, "{text}");
    }
}

#[test]
fn samples_are_counted_by_their_times() {
    let segment = Segment::new(2, 100 * MS_NS - 1, 30, 0).unwrap();
    for ts_ns in (-2..=204).map(|half_ms| half_ms * MS_NS / 2) {
        let naive = (1..=30).filter(|number| segment.time_ns(*number) <= ts_ns).count();
        assert_eq!(segment.count_until(ts_ns) as usize, naive, "{ts_ns}");
    }
}

#[test]
fn a_segment_needs_both_ends_and_gives_way_to_stored_samples() {
    let counts = |seconds: &[i64]| -> Vec<u32> {
        let times_ns: Vec<i64> = seconds.iter().map(|second| second * SECOND_NS).collect();
        let located = locate(&[segment(0, 60, 3), segment(60, 120, 3)], &times_ns);
        located.iter().map(|segment| segment.map_or(0, |segment| segment.count)).collect()
    };
    assert_eq!(counts(&[0, 60, 120]), [0, 3, 3]);
    assert_eq!(counts(&[0, 120]), [0, 0]);
    assert_eq!(counts(&[0, 15, 60, 75, 90, 105, 120]), [0, 0, 2, 0, 0, 0, 0]);
}
