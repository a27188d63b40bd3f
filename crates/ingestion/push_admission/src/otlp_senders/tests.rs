use super::*;
use wire::otlp::Scope;
use wire::otlp::metrics::{
    CUMULATIVE, DataPoints, Metric, MetricData, NumberDataPoint, PointHeader, ResourceMetrics, ScopeMetrics,
    Sum,
};
use wire::otlp::value::{AnyValue, KeyValue};

const SECOND_NS: u64 = 1_000_000_000;

fn pair(key: &'static str, value: i64) -> KeyValue<'static> {
    KeyValue { key: key.as_bytes().into(), value: AnyValue::Int(value) }
}

/// An export of the process `pid` with a counter for each of `statuses`.
fn export(pid: i64, (start_s, time_s): (u64, u64), statuses: &[i64]) -> ResourceMetrics<'static> {
    let point = |status: &i64| {
        let start_ns = start_s * SECOND_NS;
        let time_ns = time_s * SECOND_NS;
        let header = PointHeader { attributes: vec![pair("status", *status)], start_ns, time_ns, flags: 0 };
        NumberDataPoint { header, value: 5.0, exemplars: Vec::new() }
    };
    let points = DataPoints { points: statuses.iter().map(point).collect(), temporality: CUMULATIVE };
    let data = MetricData::Sum(Sum { points, is_monotonic: true });
    let metrics = vec![Metric { name: b"requests"[..].into(), data, ..Metric::default() }];
    let scopes = vec![ScopeMetrics { metrics, ..ScopeMetrics::default() }];
    ResourceMetrics { attributes: vec![pair("process.pid", pid)], scopes }
}

/// Stores a request with the translation of Prometheus. Returns the seconds of its zeros, and its effect on the warning.
fn push(
    senders: &OtlpSenders,
    resources: Vec<ResourceMetrics<'_>>,
    now_ns: i64,
) -> (Vec<i64>, Option<ConflictChange>) {
    let tenant = Tenant::single();
    let metrics = MetricsData { resources };
    let (exports, zeros) = senders.compare(&tenant, &metrics, &TranslationOptions::default(), now_ns);
    let resources = zeros.stated.resources.iter().chain(&zeros.inferred.resources);
    let headers = resources.flat_map(|resource| resource.scopes[0].metrics[0].data.headers());
    (headers.map(|header| header.ts_ms() / 1000).collect(), senders.remember(&tenant, &exports, now_ns))
}

#[test]
fn a_counter_gets_one_zero_for_each_start() {
    let senders = OtlpSenders::default();
    for (times_s, statuses, zeros_s) in [
        ((100, 160), &[200][..], &[100][..]),
        ((100, 220), &[200], &[]),
        ((100, 2000), &[200], &[]),
        ((100, 2060), &[500, 200], &[2000]),
        ((100, 2060), &[500, 200], &[]),
        // The sender restarts, and exports rarely.
        ((2100, 2700), &[200], &[2100]),
        // The start is unknown.
        ((2800, 2800), &[200], &[]),
        ((2800, 2860), &[200], &[]),
    ] {
        assert_eq!(
            push(&senders, vec![export(1, times_s, statuses)], 0),
            (zeros_s.to_vec(), None),
            "{times_s:?}"
        );
    }
}

#[test]
fn a_known_sender_is_still_followed_when_the_memory_is_full() {
    let senders = OtlpSenders::default();
    push(&senders, vec![export(1, (100, 160), &[200])], 0);
    senders.known.lock().bytes = BYTES_MAX;
    // The sender has restarted.
    assert_eq!(push(&senders, vec![export(1, (200, 260), &[200])], 0).0, [200]);
    assert!(push(&senders, vec![export(1, (200, 320), &[200])], 0).0.is_empty());
}

#[test]
fn the_exports_of_one_batch_are_compared_with_each_other() {
    let batch = [(1000, &[200][..]), (1060, &[200]), (1120, &[200, 500]), (1180, &[200, 500])];
    let batch = batch.map(|(time_s, statuses)| export(1, (1, time_s), statuses));
    assert_eq!(push(&OtlpSenders::default(), batch.into(), 0).0, [1060]);
}

#[test]
fn the_retry_of_a_failed_push_has_its_zeros() {
    let senders = OtlpSenders::default();
    let metrics = MetricsData { resources: vec![export(1, (1, 2), &[200])] };
    drop(senders.compare(&Tenant::single(), &metrics, &TranslationOptions::default(), 0));
    assert_eq!(push(&senders, metrics.resources, 0).0, [1]);
}

#[test]
fn counters_that_another_program_keeps_get_no_zero() {
    let mut of_database = export(1, (1, 2), &[200]);
    let mut of_kernel = export(2, (1, 2), &[200]);
    let name = b"github.com/open-telemetry/opentelemetry-collector-contrib/receiver/postgresqlreceiver";
    of_database.scopes[0].scope = Scope { name: name[..].into(), ..Scope::default() };
    of_kernel.scopes[0].metrics[0].name = b"system.network.io"[..].into();
    assert!(push(&OtlpSenders::default(), vec![of_database, of_kernel], 0).0.is_empty());
}

#[test]
fn senders_conflict_if_they_take_turns_at_one_series() {
    let began = Some(ConflictChange::Began);
    // The process, its start and its status in three exports.
    for (exports, expected) in [
        ([(1, 1, 200), (2, 1, 200), (1, 1, 200)], began),
        ([(1, 1, 200), (1, 2, 200), (1, 1, 200)], began),
        ([(1, 1, 200), (2, 1, 500), (1, 1, 200)], None),
        ([(1, 1, 200), (2, 2, 200), (2, 2, 200)], None),
        ([(1, 1, 200), (1, 2, 200), (1, 2, 200)], None),
    ] {
        let senders = OtlpSenders::default();
        let changes = (10..).zip(exports).map(|(time_s, (pid, start_s, status))| {
            push(&senders, vec![export(pid, (start_s, time_s), &[status])], 0).1
        });
        assert_eq!(changes.collect::<Vec<_>>(), [None, None, expected], "{exports:?}");
        let later = push(&senders, vec![export(3, (1, 20), &[200])], CONFLICT_NS + 1).1;
        assert_eq!(later, expected.map(|_| ConflictChange::Ended));
    }
}

#[test]
fn silent_senders_are_forgotten() {
    let senders = OtlpSenders::default();
    push(&senders, (0..100).map(|pid| export(pid, (1, 2), &[200])).collect(), 0);
    push(&senders, Vec::new(), MEMORY_NS + 1);
    let known = senders.known.lock();
    assert_eq!((known.bytes, known.exports.by_resource.len(), known.exports.by_labels.len()), (0, 0, 0));
}
