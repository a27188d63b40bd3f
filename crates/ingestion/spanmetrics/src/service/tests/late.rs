//! Every span counts once and at its own time, in counters that never fall, however its sender and the store behave.

use super::*;
use model::attribute::Value;
use model::sample::decode_float;
use std::future::ready;
use std::sync::atomic::AtomicBool;

const INTERVAL_NS: i64 = 15 * SECOND_NS;
const START_NS: i64 = 1_000_000 * SECOND_NS;

/// Keeps the samples of each series by their time. While it is down, it stores batches without confirming them.
#[derive(Default)]
struct Store {
    series: Mutex<BTreeMap<String, BTreeMap<i64, f64>>>,
    is_down: AtomicBool,
}

impl Append for Store {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        let mut series = self.series.lock();
        for stream in batch.streams() {
            let samples = series.entry(stream.labels.to_string()).or_default();
            for (ts_ns, value) in stream.rows().filter_map(|row| Some((row.ts_ns, decode_float(row.body)?))) {
                assert!(
                    value.is_nan() || *samples.entry(ts_ns).or_insert(value) == value,
                    "{}",
                    stream.labels
                );
            }
        }
        let is_down = self.is_down.load(Ordering::Relaxed);
        Box::pin(ready(if is_down { Err(Error::unavailable("down")) } else { Ok(Ack::default()) }))
    }
}

impl Store {
    /// The increases of the late series with all `parts` in their labels, by time, and the number of these series.
    fn increases(&self, parts: &[&str]) -> (BTreeMap<i64, f64>, usize) {
        let all = self.series.lock();
        let mut increases = BTreeMap::new();
        let is_wanted =
            |labels: &str| labels.contains("late-") && parts.iter().all(|part| labels.contains(part));
        let wanted: Vec<_> = all.iter().filter(|(labels, _)| is_wanted(labels)).collect();
        for (labels, samples) in &wanted {
            assert_eq!(samples.values().next(), Some(&0.0), "{labels}");
            for ((before_ns, before), (ts_ns, value)) in samples.iter().zip(samples.iter().skip(1)) {
                if value != before {
                    assert!(value > before && ts_ns - before_ns == INTERVAL_NS, "{labels} at {ts_ns}");
                    *increases.entry(*ts_ns).or_default() += value - before;
                }
            }
        }
        (increases, wanted.len())
    }
}

/// A span of the service `shop` that ends at `end_ns`.
fn span_at(id: u64, kind: u8, end_ns: i64) -> Batch {
    let text = |name: &str, value: &str| vec![(name.to_owned(), Value::String(value.to_owned()))];
    let attributes = text("peer.service", "bank");
    let span = Span { trace_id: [1; 16], span_id: id.to_le_bytes(), kind, attributes, ..Span::default() };
    let mut body = Vec::new();
    let mut origin = Origin::default();
    span.encode_body(&mut body);
    origin.resource.attributes = text("service.name", "shop");
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Span, 0);
    batch.add_row(RowRef { ts_ns: end_ns, body: &body, metadata: span.metadata().as_ref() });
    batch.end_stream(origin.labels().as_ref());
    batch.build()
}

fn start(limits: TenantLimits) -> (SpanMetrics, Arc<Store>, Clock) {
    let store = Arc::<Store>::default();
    let clock = Clock::manual(START_NS);
    let metrics = SpanMetrics::new(store.clone(), limits, clock.clone(), Registry::default(), None);
    metrics.set_slos([(&Tenant::single(), "shop", None)].into_iter());
    (metrics, store, clock)
}

#[tokio::test]
async fn late_spans_count_once_at_their_own_time() {
    for seed in 0..6u64 {
        let (metrics, store, clock) = start(Limits::default().fixed());
        let mut expected = BTreeMap::<i64, f64>::new();
        let mut sent = Vec::new();
        let mut draws = seed << 32;
        let mut below = |limit: i64| {
            draws += 1;
            (fingerprint(&draws.to_le_bytes()) % limit as u64) as i64
        };
        // Three senders deliver their queues side by side, each at its own speed.
        let mut positions_ns = [0; 3].map(|_| START_NS - (7000 + below(3000)) * SECOND_NS);
        for id in 1..=400 {
            let position_ns = &mut positions_ns[below(3) as usize];
            *position_ns += below(40 * SECOND_NS);
            // With odd seeds, some spans are out of any order.
            let end_ns =
                *position_ns - if seed % 2 == 1 && below(20) == 0 { below(50_000 * SECOND_NS) } else { 0 };
            *expected.entry((end_ns + INTERVAL_NS - 1) / INTERVAL_NS * INTERVAL_NS).or_default() += 1.0;
            sent.push(span_at(id, 2, end_ns));
            for push in [sent.len() - 1, below(sent.len() as i64) as usize] {
                metrics.observe(&sent[push]);
            }
            clock.advance(below(8 * SECOND_NS));
            store.is_down.store(below(4) == 0, Ordering::Relaxed);
            metrics.collect(TenantMetrics::is_due).await;
        }
        store.is_down.store(false, Ordering::Relaxed);
        if seed < 3 {
            metrics.finish().await;
        }
        for _ in 0..if seed < 3 { 0 } else { 200 } {
            clock.advance(INTERVAL_NS);
            metrics.collect(TenantMetrics::is_due).await;
        }
        let every_bucket = ["latency_bucket", r#"le="+Inf""#];
        for parts in [&["calls_total"][..], &["latency_count"], &every_bucket, &["traces_slo_requests_total"]]
        {
            let (increases, series) = store.increases(parts);
            assert_eq!(increases, expected, "seed {seed}, {parts:?}");
            assert!(series <= 8, "seed {seed}: {series} lanes");
        }
        assert!(metrics.tenants.lock().is_empty(), "seed {seed}");
        assert!(
            metrics.registry.warnings().passing_texts().iter().any(|text| text.contains("error budgets"))
        );
        clock.advance(HOUR_NS);
        metrics.flush().await;
        assert!(metrics.registry.warnings().passing_texts().is_empty());
    }
}

#[tokio::test]
async fn late_counts_survive_new_settings_but_not_a_deletion() {
    for is_deleted in [false, true] {
        let limits = Arc::new(Mutex::new(Arc::new(Limits::default())));
        let current = limits.clone();
        let (metrics, store, _) = start(Arc::new(move |_: &Tenant| current.lock().clone()));
        let end_ns = (START_NS / INTERVAL_NS - 100) * INTERVAL_NS;
        metrics.observe(&span_at(1, 2, end_ns));
        let buckets = vec![1.0];
        *limits.lock() = Arc::new(Limits {
            metrics_generator_processor_span_metrics_histogram_buckets: buckets,
            ..Limits::default()
        });
        metrics.observe(&span_at(2, 2, end_ns));
        if is_deleted {
            metrics
                .erase(&Erasure::of_streams(Tenant::single(), Signal::Sample, Vec::new(), START_NS))
                .await
                .unwrap();
        }
        metrics.finish().await;
        let expected = BTreeMap::from_iter((!is_deleted).then_some((end_ns, 2.0)));
        assert_eq!(store.increases(&["calls_total"]).0, expected);
    }
}

#[tokio::test]
async fn late_spans_beyond_the_memory_are_reported() {
    let interval = base::unit::Period::seconds(1);
    let limits = Limits {
        metrics_generator_max_active_series: 100,
        metrics_generator_collection_interval: interval,
        ..Limits::default()
    };
    let (metrics, _, _) = start(limits.fixed());
    for id in 0..20_000 {
        metrics.observe(&span_at(id, 2, START_NS - (200 + id as i64) * SECOND_NS));
    }
    let tenant = metrics.tenants().remove(0).1;
    assert!(tenant.lock().is_urgent());
    let late = tenant.lock().collect(&Tenant::single(), START_NS).1.late_spans;
    assert!(late.uncounted > 0 && late.uncounted + late.not_in_graph == 20_000, "{late:?}");
}

#[tokio::test]
async fn a_stop_counts_waiting_requests_and_writes_nothing_twice() {
    let (metrics, store, clock) = start(Limits::default().fixed());
    metrics.observe(&span_at(1, 3, START_NS));
    clock.advance(SECOND_NS);
    metrics.finish().await;
    let stored = store.series.lock().clone();
    let requests = stored.iter().find(|(labels, _)| labels.contains("traces_service_graph_request_total"));
    assert_eq!(Vec::from_iter(requests.unwrap().1.values().copied()), [0.0, 1.0]);
    clock.advance(SECOND_NS);
    metrics.shutdown().await;
    assert_eq!(*store.series.lock(), stored);
}
