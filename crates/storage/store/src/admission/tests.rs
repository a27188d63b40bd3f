use super::*;
use base::unit::{ByteSize, SECOND_NS};
use model::append::UsedBy;
use model::{BatchBuilder, Labels, LabelsRef, RowRef, Signal, Tenant};

fn batch(streams: &[(&str, usize)]) -> Batch {
    batch_of(Signal::Line, streams)
}

fn batch_of(signal: Signal, streams: &[(&str, usize)]) -> Batch {
    let mut batch = BatchBuilder::new(Tenant::single(), signal, 0);
    for (app, bytes) in streams {
        let text = vec![b'x'; *bytes];
        let row = RowRef { ts_ns: 1, body: &text, metadata: LabelsRef::EMPTY };
        batch.add_rows(Labels::from_pairs([("app", *app)]).as_ref(), [row]);
    }
    batch.build()
}

fn limits(streams: u64, rate: u64, burst: u64) -> Limits {
    Limits {
        max_global_streams_per_user: streams,
        per_stream_rate_limit: ByteSize(rate),
        per_stream_rate_limit_burst: ByteSize(burst),
        ..Limits::default()
    }
}

#[test]
fn new_streams_above_the_limit_are_rejected() {
    let admission = Admission::default();
    let limits = limits(2, 1000, 1000);
    let admitted =
        admission.admit(&batch(&[("a", 1), ("b", 1), ("c", 1), ("a", 1)]), &limits, &Default::default(), 0);
    assert_eq!(admitted.created, 2);
    assert_eq!(
        admitted.refused,
        [RejectedStream { stream: 2, reason: RejectReason::StreamLimit { limit: 2, used_by: UsedBy::All } }]
    );
    assert_eq!(admission.admit(&batch(&[("b", 1)]), &limits, &Default::default(), 1).refused, []);
    assert_eq!(admission.remove_idle(1), 1);
    assert_eq!(admission.admit(&batch(&[("c", 1)]), &limits, &Default::default(), 2).refused, []);
}

#[test]
fn streams_that_come_after_a_search_for_idle_ones_become_idle() {
    let admission = Admission::default();
    let policies = Default::default();
    let admit =
        |name, now_ns| admission.admit(&batch(&[(name, 1)]), &limits(9, 1000, 1000), &policies, now_ns);
    admit("a", 10);
    admit("b", 20);
    assert_eq!([10, 11, 20, 21].map(|since_ns| admission.remove_idle(since_ns)), [0, 1, 0, 1]);
    admit("after a step of the clock", 15);
    assert_eq!([15, 16].map(|since_ns| admission.remove_idle(since_ns)), [0, 1]);
    admission.register(&batch(&[("replayed", 1)]), &policies);
    assert_eq!(admission.remove_idle(1), 1);
}

#[test]
fn nodes_divide_the_global_limit() {
    let admission = Admission::default();
    let batch = batch(&[("a", 1), ("b", 1), ("c", 1)]).with_leaders(4);
    let refused = admission.admit(&batch, &limits(8, 1000, 1000), &Default::default(), 0).refused;
    assert_eq!(
        refused,
        [RejectedStream { stream: 2, reason: RejectReason::StreamLimit { limit: 8, used_by: UsedBy::All } }]
    );
    let local = Limits { max_streams_per_user: 3, max_global_streams_per_user: 0, ..Limits::default() };
    assert_eq!(Admission::default().admit(&batch, &local, &Default::default(), 0).refused, []);
}

#[test]
fn streams_that_move_to_other_nodes_leave_room_for_new_ones() {
    let admission = Admission::default();
    let limits = limits(8, 1000, 1000);
    let admit = |names: &[&str], leaders, now_ns| {
        let streams: Vec<(&str, usize)> = names.iter().map(|name| (*name, 1)).collect();
        admission
            .admit(&batch(&streams).with_leaders(leaders), &limits, &Default::default(), now_ns)
            .refused
            .len()
    };
    assert_eq!(admit(&["a", "b", "c", "d", "e", "f"], 1, 0), 0);
    // The other node has taken three of the six streams, so four may be here.
    assert_eq!(admit(&["a", "b", "c", "g"], 2, 10), 0);
    assert_eq!(admit(&["h"], 2, 10), 1);
    assert_eq!(admission.remove_idle(10), 3);
    assert_eq!(admit(&["h"], 2, 20), 0);
    assert_eq!(admission.remove_idle(11), 4);
    assert_eq!(admit(&["i", "j", "k", "l"], 2, 30), 1);
}

#[test]
fn the_smaller_stream_limit_applies_and_zero_disables_it() {
    let both = |global, local| {
        let limits =
            Limits { max_global_streams_per_user: global, max_streams_per_user: local, ..Limits::default() };
        limits.max_streams(Signal::Line, 1)
    };
    assert_eq!([both(5, 3), both(5, 0), both(0, 3), both(0, 0)], [3, 5, 3, 0]);
}

#[test]
fn old_lines_that_are_loaded_have_no_rate() {
    let admission = Admission::default();
    let limits = limits(1, 10, 10);
    for _ in 0..3 {
        assert_eq!(
            admission.admit(&batch(&[("a", 100)]).into_backfill(), &limits, &Default::default(), 0).refused,
            []
        );
    }
    assert_eq!(
        admission.admit(&batch(&[("b", 1)]).into_backfill(), &limits, &Default::default(), 0).refused.len(),
        1
    );
    assert_eq!(admission.admit(&batch(&[("a", 100)]), &limits, &Default::default(), 0).refused.len(), 1);
}

#[test]
fn series_are_limited_and_spans_are_not() {
    let limits = Limits { max_global_series_per_user: 2, ..limits(1, 1, 1) };
    let admission = Admission::default();
    let three = [("a", 100), ("b", 100), ("c", 100)];
    let admitted = admission.admit(&batch_of(Signal::Sample, &three), &limits, &Default::default(), 0);
    assert_eq!(
        admitted.refused,
        [RejectedStream { stream: 2, reason: RejectReason::StreamLimit { limit: 2, used_by: UsedBy::All } }]
    );
    assert_eq!((admitted.created, admission.len()), (2, 2));
    assert_eq!(admission.remove_idle(1), 2);
    let admitted = admission.admit(&batch_of(Signal::Span, &three), &limits, &Default::default(), 0);
    assert_eq!((admitted.refused, admission.len()), (Vec::new(), 0));
}

#[test]
fn a_stream_gets_its_burst_and_then_its_rate() {
    let admission = Admission::default();
    let limits = limits(0, 100, 300);
    let refused = |bytes: usize, now_ns: i64| {
        let admitted = admission.admit(&batch(&[("a", bytes)]), &limits, &Default::default(), now_ns);
        admitted.refused.first().map(|refused| refused.reason.clone())
    };
    let rate =
        |asked_bytes| Some(RejectReason::StreamRate { limit_bytes: 100, requested_bytes: asked_bytes });
    assert_eq!(refused(301, 0), rate(301), "more than the burst never goes");
    assert_eq!(refused(300, 0), None);
    assert_eq!(refused(1, 0), rate(1));
    assert_eq!(refused(100, SECOND_NS), None);
    assert_eq!(refused(1, SECOND_NS), rate(1));
    assert_eq!(refused(300, 100 * SECOND_NS), None, "tokens do not grow beyond the burst");
    assert_eq!(refused(1, 100 * SECOND_NS), rate(1));
}

#[test]
fn replayed_streams_are_not_limited() {
    let admission = Admission::default();
    assert_eq!(admission.register(&batch(&[("a", 1), ("b", 1)]), &Default::default()), 2);
    assert_eq!(admission.register(&batch(&[("a", 1)]), &Default::default()), 0);
    assert_eq!(admission.len(), 2);
    let limits = limits(1, 10, 10);
    let admitted = admission.admit(&batch(&[("a", 1), ("c", 1)]), &limits, &Default::default(), 0);
    assert_eq!(
        admitted.refused,
        [RejectedStream { stream: 1, reason: RejectReason::StreamLimit { limit: 1, used_by: UsedBy::All } }]
    );
}

#[test]
fn a_service_that_has_used_up_the_limit_does_not_stop_others() {
    let admission = Admission::default();
    let limits = limits(100, 1000, 1000);
    let admit = |service: &str, names: std::ops::Range<u32>, now_ns| {
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
        for name in names {
            let labels = Labels::from_pairs([("app", service), ("user", &name.to_string())]);
            batch.add_rows(labels.as_ref(), [RowRef { ts_ns: 1, body: b"x", metadata: LabelsRef::EMPTY }]);
        }
        admission.admit(&batch.build(), &limits, &Default::default(), now_ns).refused
    };
    let refused = admit("shop", 0..150, 0);
    let used_by = UsedBy::Holder(100);
    assert_eq!((refused.len(), &refused[0].reason), (50, &RejectReason::StreamLimit { limit: 100, used_by }));
    assert_eq!(admit("bank", 0..5, 1).len(), 0);
    assert_eq!(admit("shop", 0..100, 1).len(), 0, "known streams go on");

    // The rows of 20 streams are deleted; three of them have got another one since.
    admit("shop", 0..3, 5);
    let labels = |name: u32| Labels::from_pairs([("app", "shop"), ("user", &name.to_string())]);
    let deleted: Vec<u64> = (0..20).map(|name| model::Stream::new(labels(name)).fingerprint).collect();
    assert_eq!(admission.remove(&deleted, 4), 17);
    assert_eq!(admission.remove(&deleted, 4), 0);
    assert_eq!(admit("shop", 200..250, 6).len(), 50 - 12);
    assert_eq!(admission.remove_idle(100), 100);
    assert_eq!(admit("shop", 0..150, 100).len(), 50);
}

#[test]
fn series_of_one_metric_have_a_limit_of_their_own() {
    let limits =
        Limits { max_global_series_per_metric: 4, max_global_series_per_user: 0, ..Limits::default() };
    let admit = |admission: &Admission, metric: &str, jobs: std::ops::Range<u32>, leaders| {
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, 0);
        for job in jobs {
            let labels = Labels::from_pairs([("__name__", metric), ("job", &job.to_string())]);
            let body = model::float_body(1.0);
            batch.add_rows(labels.as_ref(), [RowRef { ts_ns: 1, body: &body, metadata: LabelsRef::EMPTY }]);
        }
        admission.admit(&batch.build().with_leaders(leaders), &limits, &Default::default(), 0).refused
    };
    let admission = Admission::default();
    let refused = admit(&admission, "orders", 0..6, 1);
    assert_eq!((refused.len(), &refused[0].reason), (2, &RejectReason::OwnerLimit { limit: 4 }));
    assert_eq!(admit(&Admission::default(), "visits", 0..4, 2).len(), 2, "a node has its part");
    assert_eq!(
        admit(&admission, "visits", 0..6, 2).len(),
        2,
        "a node that counts the series of others has the whole limit"
    );
}

proptest::proptest! {
    #[test]
    fn backfilled_series_neither_lock_out_live_ones_nor_evade_the_limit(
        pushes in proptest::collection::vec((0..30u32, 1..15u32, proptest::bool::ANY), 1..8),
        (of_tenant, of_metric, most) in proptest::sample::select(vec![(8, 0, 8), (10, 0, 12), (0, 9, 9)]),
    ) {
        let limits = Limits {
            max_global_series_per_user: of_tenant,
            max_global_series_per_metric: of_metric,
            ..Limits::default()
        };
        let admit = |admission: &Admission, jobs: std::ops::Range<u32>, is_backfill| {
            let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, 0);
            let body = model::float_body(1.0);
            for job in jobs {
                let labels = Labels::from_pairs([("__name__", "up"), ("job", &job.to_string())]);
                batch.add_rows(labels.as_ref(), [RowRef { ts_ns: 1, body: &body, metadata: LabelsRef::EMPTY }]);
            }
            let batch = if is_backfill { batch.build().into_backfill() } else { batch.build() };
            admission.admit(&batch, &limits, &Default::default(), 0).refused
        };
        let admission = Admission::default();
        let only_live = Admission::default();
        for (first, count, is_backfill) in pushes {
            let refused = admit(&admission, first..first + count, is_backfill);
            if !is_backfill {
                proptest::prop_assert_eq!(refused, admit(&only_live, first..first + count, false));
            }
        }
        proptest::prop_assert_eq!(50 - admit(&admission, 0..50, true).len(), most);
        proptest::prop_assert_eq!((admission.len(), admission.remove_idle(1)), (most, most as u64));
    }
}

#[test]
fn logs_that_lose_their_label_with_ids_are_admitted_while_the_old_streams_fill_the_limit() {
    let admission = Admission::default();
    let limits = limits(100, 1000, 1000);
    let is_admitted = |labels: &[(&str, &str)]| {
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
        let row = RowRef { ts_ns: 1, body: b"x", metadata: LabelsRef::EMPTY };
        batch.add_rows(Labels::from_pairs(labels.iter().copied()).as_ref(), [row]);
        admission.admit(&batch.build(), &limits, &Default::default(), 0).refused.is_empty()
    };
    let with_ids = (0..500).filter(|id| is_admitted(&[("app", "shop"), ("order_id", &id.to_string())]));
    assert_eq!(with_ids.count(), 100);
    assert!(is_admitted(&[("app", "shop")]));
}
