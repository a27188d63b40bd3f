use super::*;

fn span(name: &str, duration_ns: i64, status: u8) -> SpanHead<'_> {
    let trace_id = [1; 16];
    let id = [1; 8];
    SpanHead {
        trace_id,
        span_id: id,
        parent_id: id,
        duration_ns,
        kind: 2,
        status,
        name,
        status_message: "",
        trace_state: "",
    }
}

#[test]
fn errors_slow_spans_and_rare_operations_are_special() {
    let mut survey = Survey::default();
    for at in 0..1000 {
        survey.add("shop", &span("get", if at % 200 == 0 { 900_000 } else { 1000 + at }, 0));
    }
    (0..50).for_each(|_| survey.add("shop", &span("refund", 1000, 0)));
    survey.finish();
    for (name, duration_ns, status, is_special) in [
        ("get", 1000, 0, false),
        ("get", 1999, 0, false),
        ("get", 900_000, 0, true),
        ("get", 1000, 2, true),
        ("refund", 1000, 0, true),
        ("unknown", 1000, 0, true),
    ] {
        assert_eq!(
            survey.is_special("shop", &span(name, duration_ns, status)),
            is_special,
            "{name} {duration_ns}"
        );
    }
}

#[test]
fn operations_of_equal_durations_have_no_slow_spans() {
    let mut survey = Survey::default();
    (0..1000).for_each(|_| survey.add("shop", &span("get", 1000, 0)));
    survey.finish();
    assert!(!survey.is_special("shop", &span("get", 1000, 0)));
}

#[test]
fn names_with_ids_do_not_fill_the_memory() {
    let mut survey = Survey::default();
    for at in 0..OPERATIONS_MAX + 5000 {
        survey.add("shop", &span(&format!("get {at}"), 1000, 0));
    }
    survey.finish();
    assert!(survey.operations.len() <= OPERATIONS_MAX + 1);
    assert!(!survey.is_special("shop", &span("get 24999", 1000, 0)), "it is one of many");
}

#[test]
fn the_share_of_kept_traces_is_right_also_for_ids_that_count_up() {
    let kept = KeptTraces::default();
    let count = (0..10_000u128).filter(|id| kept.has(&id.to_be_bytes(), 0.1)).count();
    assert!((900..1100).contains(&count), "{count}");
    assert!((0..100u128).all(|id| kept.has(&id.to_be_bytes(), 1.0) && !kept.has(&id.to_be_bytes(), 0.0)));
}

#[test]
fn a_trace_is_in_the_same_share_in_every_release() {
    let ids = [1u128, 0x4bf9_2f35_77b3_4da6_a3ce_929d_0e0e_4736];
    assert_eq!(ids.map(|id| hash(&id.to_be_bytes())), [0x7c17_043a_a4de_989b, 0x2731_4dc7_719f_0a9b]);
}

#[test]
fn ids_that_differ_only_in_their_first_half_are_different_traces() {
    let mut kept = KeptTraces::default();
    let id = |number: u128| (number << 64).to_be_bytes();
    let count = (0..10_000).filter(|number| kept.has(&id(*number), 0.1)).count();
    assert!((900..1100).contains(&count), "{count}");
    assert!(kept.add(&id(1)));
    assert_eq!([1, 2].map(|number| kept.has(&id(number), 0.0)), [true, false]);
    assert_eq!(
        [(1, 0.5), (2, 0.5), (2, 1.0)].map(|(number, share)| kept.draw(&id(number), share).is_some()),
        [false, true, false]
    );
}

#[test]
fn an_operation_is_rare_below_100_spans_and_at_most_1_percent_of_it_is_slow() {
    for (fast, slow, expected) in
        [(99, 0, [true, true]), (100, 0, [false, true]), (198, 2, [false, true]), (197, 3, [false, false])]
    {
        let mut survey = Survey::default();
        let spans = [span("get", 0, 0), span("get", i64::MAX, 0)];
        (0..fast + slow).for_each(|at| survey.add("shop", &spans[usize::from(at >= fast)]));
        (0..500).for_each(|_| survey.add("other", &spans[1]));
        survey.finish();
        assert_eq!(spans.map(|span| survey.is_special("shop", &span)), expected, "{fast} {slow}");
    }
}
