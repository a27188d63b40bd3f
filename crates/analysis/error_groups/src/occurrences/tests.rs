use super::*;
use crate::pairing::ENTRIES_MAX;

#[test]
fn a_repeated_exception_is_recognised_however_many_came_before() {
    let Occurrences(mut pairing) = Occurrences::default();
    let fields = pairing.fields_of(&Context::default());
    let own = Tally { group: 1, ts_ns: 0, is_counted: true, stack_bytes: 0, fields };
    (0..ENTRIES_MAX).for_each(|_| pairing.add_line(2, 0, &Context::default()));
    let keys = EventKeys { trace: [1; 16], group: 1, text_hash: None, ts_ns: 0 };
    let recording = Recording::of_decoded(&Span::default(), "refused");
    assert!(pairing.add_event(&keys, recording, &own).1.is_none());
    assert!(pairing.add_event(&keys, recording, &own).1.is_some());
}
