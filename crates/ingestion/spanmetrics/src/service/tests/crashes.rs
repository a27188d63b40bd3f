//! Every acknowledged span counts once, whenever the process crashes and however the store fails.

use super::*;
use model::attribute::Value;
use model::sample::decode_float;
use std::future::ready;
use std::path::Path;
use std::sync::atomic::AtomicU8;

/// How the store treats a batch.
const WORKS: u8 = 0;
const LOSES_BATCH: u8 = 1;
const LOSES_ANSWER: u8 = 2;

/// Keeps the samples of each series by their time.
#[derive(Default)]
struct Store {
    series: Mutex<BTreeMap<String, BTreeMap<i64, f64>>>,
    state: AtomicU8,
}

impl Append for Store {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        let mut series = self.series.lock();
        let state = self.state.load(Ordering::Relaxed);
        for stream in batch.streams().filter(|_| state != LOSES_BATCH) {
            let samples = series.entry(stream.labels.to_string()).or_default();
            let floats = stream.rows().filter(|row| row.metadata.is_empty());
            for (ts_ns, value) in floats.filter_map(|row| Some((row.ts_ns, decode_float(row.body)?))) {
                assert!(
                    value.is_nan() || *samples.entry(ts_ns).or_insert(value) == value,
                    "{}",
                    stream.labels
                );
            }
        }
        Box::pin(ready(if state == WORKS { Ok(Ack::default()) } else { Err(Error::unavailable("down")) }))
    }
}

impl Store {
    /// The sum of all increases of the series with `part` in their labels. A value that falls has begun again at 0.
    fn increase(&self, part: &str) -> f64 {
        let all = self.series.lock();
        let wanted = all.iter().filter(|(labels, _)| labels.contains(part));
        let steps = wanted.flat_map(|(_, samples)| samples.values().zip(samples.values().skip(1)));
        steps.map(|(before, value)| if value < before { *value } else { value - before }).sum()
    }
}

/// A root span of the service `shop`, or a client's span that waits for its server.
fn span_at(id: u64, name: &str, is_client: bool, end_ns: i64) -> Batch {
    let span_id = id.to_le_bytes();
    let kind = if is_client { 3 } else { 2 };
    let span = Span { trace_id: [1; 16], span_id, kind, name: name.to_owned(), ..Span::default() };
    let mut body = Vec::new();
    let mut origin = Origin::default();
    span.encode_body(&mut body);
    origin.resource.attributes = vec![("service.name".to_owned(), Value::String("shop".to_owned()))];
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Span, 0);
    batch.add_row(RowRef { ts_ns: end_ns, body: &body, metadata: span.metadata().as_ref() });
    batch.end_stream(origin.labels().as_ref());
    batch.build()
}

fn start(store: &Arc<Store>, clock: &Clock, data: &Path) -> SpanMetrics {
    clock.advance(SECOND_NS);
    let metrics =
        SpanMetrics::new(store.clone(), Limits::default().fixed(), clock.clone(), Registry::default(), None);
    metrics.set_slos([(&Tenant::single(), "shop", None)].into_iter());
    metrics.with_data_directory(data)
}

async fn push(metrics: &SpanMetrics, batch: &Batch) {
    metrics.observe(batch);
    metrics.keep_counts(batch.tenant()).await;
}

fn journal_bytes(data: &Path) -> Vec<u8> {
    let files = std::fs::read_dir(data.join("span-metrics")).unwrap();
    files.flat_map(|file| std::fs::read(file.unwrap().path()).unwrap()).collect()
}

#[tokio::test]
async fn acknowledged_spans_count_once_after_crashes() {
    for seed in 0..8u64 {
        let store = Arc::default();
        let clock = Clock::manual(SECOND_NS);
        let data = tempfile::tempdir().unwrap();
        let mut metrics = start(&store, &clock, data.path());
        let mut draws = seed << 32;
        let mut below = |limit: u64| {
            draws += 1;
            fingerprint(&draws.to_le_bytes()) % limit
        };
        for id in 1..=200 {
            clock.advance(1 + below(6 * SECOND_NS as u64) as i64);
            push(&metrics, &span_at(id, &format!("route {}", below(5)), false, clock.now_ns())).await;
            if below(6) == 0 {
                store
                    .state
                    .store([WORKS, WORKS, LOSES_BATCH, LOSES_ANSWER][below(4) as usize], Ordering::Relaxed);
            }
            clock.advance(2 * SECOND_NS);
            metrics.collect(TenantMetrics::is_due).await;
            match below(12) {
                0 => metrics = start(&store, &clock, data.path()),
                1 => {
                    metrics.shutdown().await;
                    metrics = start(&store, &clock, data.path());
                }
                _ => assert_eq!(metrics.registry.warnings().passing_texts().len(), 0),
            }
        }
        store.state.store(WORKS, Ordering::Relaxed);
        clock.advance(SECOND_NS);
        metrics.shutdown().await;
        for part in
            ["spanmetrics_calls_total", "spanmetrics_latency_count", "slo_requests", "graph_request_total"]
        {
            assert_eq!(store.increase(part), 200.0, "{part} with seed {seed}");
        }
        assert_eq!(journal_bytes(data.path()), [0u8; 0]);
    }
}

#[tokio::test]
async fn a_start_warns_only_of_what_is_lost() {
    for (is_client, has_rebooted, expected) in [
        (false, false, None),
        (true, false, Some("while spans waited")),
        (false, true, Some("failure of the machine")),
    ] {
        let store = Arc::default();
        let clock = Clock::manual(0);
        let data = tempfile::tempdir().unwrap();
        push(&start(&store, &clock, data.path()), &span_at(1, "route", is_client, clock.now_ns())).await;
        if has_rebooted {
            std::fs::write(data.path().join("counting-spans"), "another boot").unwrap();
        }
        let metrics = start(&store, &clock, data.path());
        let warnings = Vec::from_iter(metrics.registry.warnings().passing_texts());
        assert_eq!(warnings.len(), usize::from(expected.is_some()));
        assert!(expected.iter().all(|part| warnings[0].contains(part)), "{warnings:?}");
        metrics.shutdown().await;
        assert_eq!(store.increase("spanmetrics_calls_total"), 1.0);
        assert_eq!(start(&store, &clock, data.path()).registry.warnings().passing_texts().len(), 0);
    }
}

#[tokio::test]
async fn a_journal_stays_small_without_collections_and_goes_with_its_tenant() {
    let store = Arc::default();
    let clock = Clock::manual(0);
    let data = tempfile::tempdir().unwrap();
    let metrics = start(&store, &clock, data.path());
    push(&metrics, &span_at(0, "only once", false, clock.now_ns())).await;
    for id in 1..15_000 {
        push(&metrics, &span_at(id, "route", false, clock.now_ns())).await;
    }
    assert!(journal_bytes(data.path()).len() < 4 << 20);
    let metrics = start(&store, &clock, data.path());
    metrics.flush().await;
    assert_eq!(store.increase("spanmetrics_calls_total"), 15_000.0);
    push(&metrics, &span_at(0, "route", false, clock.now_ns())).await;
    metrics.forget_tenant(&Tenant::single()).await;
    assert_eq!(journal_bytes(data.path()), [0u8; 0]);
}
