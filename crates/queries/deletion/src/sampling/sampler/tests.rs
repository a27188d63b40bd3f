use super::*;
use model::memory_store::MemoryStore;
use model::span::{Origin, Span};
use model::{Append as _, BatchBuilder, BoxFuture, Labels, PinnedRows, PinnedSelection, Predicate};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use tenant_state::{Documents, StateKind};

/// Time at which a window begins.
const START_NS: i64 = 100 * WINDOW_NS;

/// A store that remembers deletions instead of doing them.
#[derive(Default)]
struct Deletions(Mutex<Vec<Arc<dyn Deletion>>>);

impl Operate for Deletions {
    fn flush(&self, _: Option<Tenant>) -> BoxFuture<'_, Result<()>> {
        Box::pin(std::future::ready(Ok(())))
    }

    fn delete(&self, deletion: Arc<dyn Deletion>) -> BoxFuture<'_, Result<u64>> {
        self.0.lock().push(deletion);
        Box::pin(std::future::ready(Ok(0)))
    }

    fn ready(&self) -> Result<()> {
        Ok(())
    }
}

/// A pin of the trace 17.
struct PinnedTrace;

impl ReadPins for PinnedTrace {
    fn pinned_rows<'a>(&'a self, _: &'a Tenant, _: Signal, _: i64) -> BoxFuture<'a, Result<PinnedRows>> {
        let predicate = Some(Predicate::Key(17u128.to_be_bytes()));
        let selection = PinnedSelection { hash: 1, range: TimeRange::ALL, matchers: Vec::new(), predicate };
        Box::pin(std::future::ready(Ok(PinnedRows(vec![Arc::new(selection)]))))
    }
}

fn span(trace: u64, name: &str, minute: i64, status: u8) -> Span {
    Span {
        trace_id: u128::from(trace).to_be_bytes(),
        span_id: [1; 8],
        start_ns: START_NS + minute * MINUTE_NS,
        duration_ns: 1000,
        name: name.to_owned(),
        status,
        ..Span::default()
    }
}

fn rows(spans: &[Span]) -> RowColumns {
    let encoded = |span: &Span| {
        let mut body = Vec::new();
        span.encode_body(&mut body);
        (span.start_ns, body)
    };
    let bodies: Vec<_> = spans.iter().map(encoded).collect();
    RowColumns::from_rows(bodies.iter().map(|(ts_ns, body)| RowRef {
        ts_ns: *ts_ns,
        body,
        metadata: LabelsRef::EMPTY,
    }))
}

#[tokio::test]
async fn ordinary_traces_are_removed_from_old_windows() {
    let store = MemoryStore::new();
    let deletions = Arc::new(Deletions::default());
    let clock = Clock::manual(START_NS + 2 * HOUR_NS);
    let limits = Limits {
        trace_sampling_after: base::unit::Period(2 * HOUR_NS),
        trace_sampling_share: 0.0,
        ..Limits::default()
    };
    let sampler = Sampler::new(SamplerParts {
        stores: PerSignal::new(|_| Arc::new(store.clone()) as Arc<dyn Select>),
        operate: deletions.clone(),
        pins: Arc::new(PinnedTrace),
        documents: Documents::in_memory(StateKind::SamplingProgress),
        limits: limits.fixed(),
        clock: clock.clone(),
        interval: Duration::from_mins(10),
        tenants: Box::new(|| vec![Tenant::single()]),
        is_active: Box::new(|| true),
    });
    let mut spans: Vec<Span> = (0..500).map(|trace| span(trace, "get", 5, 0)).collect();
    // Trace 7 fails, trace 8 does something rare, and trace 9 goes on after the window.
    spans.extend([span(7, "get", 5, 2), span(8, "refund", 6, 0), span(9, "get", 4 * 60 + 10, 0)]);
    let rows = rows(&spans);
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Span, 0);
    batch.add_rows(Origin::default().labels().as_ref(), rows.rows());
    store.append(batch.build()).await.unwrap();
    let id = |trace: u8| format!("{trace:032x}");
    let exemplar = model::sample::exemplar_body(0.5);
    let alert = format!(r#"{{"evidence":"{} a\n{} b"}}"#, id(15), id(16));
    let level = ("detected_level", "info");
    let error = ("detected_level", "error");
    let named = format!("no trace_id={}", id(13));
    type Row<'a> = (Signal, (&'a str, &'a str), &'a [u8], &'a [(&'a str, &'a str)]);
    let pointing: [Row<'_>; 6] = [
        (Signal::Sample, ("__name__", "latency_bucket"), &exemplar, &[("traceID", &id(10))]),
        (Signal::Sample, ("__name__", "calls_total"), &exemplar, &[("trace_id", "b")]),
        (Signal::Line, ("app", "a"), b"failed", &[error, ("trace_id", &id(12))]),
        (Signal::Line, ("app", "b"), named.as_bytes(), &[error]),
        (Signal::Line, ("app", "c"), b"an ordinary line keeps no trace", &[level, ("trace_id", &id(14))]),
        (Signal::Line, ("job", "trefoil/alerts"), alert.as_bytes(), &[]),
    ];
    for (signal, label, body, metadata) in pointing {
        let mut batch = BatchBuilder::new(Tenant::single(), signal, 0);
        let metadata = Labels::from_pairs(metadata.iter().copied());
        let row = RowRef { ts_ns: START_NS + 6 * MINUTE_NS, body, metadata: metadata.as_ref() };
        batch.add_rows(Labels::from_pairs([label]).as_ref(), [row]);
        store.append(batch.build()).await.unwrap();
    }
    sampler.sample_all().await;
    assert!(deletions.0.lock().is_empty(), "the first call begins now");
    clock.advance(WINDOW_NS - MINUTE_NS);
    sampler.sample_all().await;
    assert!(deletions.0.lock().is_empty(), "the window is not old enough");
    clock.advance(MINUTE_NS);
    sampler.sample_all().await;
    sampler.sample_all().await;
    let stored = sampler.parts.documents.versions("").await.unwrap();
    clock.advance(WINDOW_NS);
    sampler.sample_all().await;
    assert_ne!(sampler.parts.documents.versions("").await.unwrap(), stored, "trace 9 is in this window");
    deletions.0.lock().truncate(1);
    let stored = sampler.parts.documents.versions("").await.unwrap();
    clock.advance(10 * WINDOW_NS);
    sampler.sample_all().await;
    assert_eq!(sampler.parts.documents.versions("").await.unwrap(), stored, "empty windows need no write");
    let done = deletions.0.lock();
    let [deletion] = done.as_slice() else { panic!("{} deletions", done.len()) };
    assert_eq!(deletion.range(), TimeRange::new(START_NS, START_NS + WINDOW_NS));
    let remaining = deletion.apply(LabelsRef::EMPTY, &rows).unwrap();
    let traces: BTreeSet<_> = remaining.rows().map(|row| trace_id_of(row.body).unwrap()[15]).collect();
    assert_eq!((traces, remaining.len()), ([7, 8, 9, 10, 11, 12, 13, 15, 16, 17].into(), 13));
}

#[test]
fn the_weights_of_the_remaining_spans_add_up_to_all_requests() {
    let weights = SpanWeights { reads_trace_state: true, attribute: Some("ratio".to_owned()) };
    let mut kept = KeptTraces::default();
    kept.add(&span(0, "get", 5, 2).trace_id);
    let range = TimeRange::new(START_NS, START_NS + WINDOW_NS);
    let deletion =
        TraceDeletion { tenant: Tenant::single(), range, kept, share: 0.25, weights: weights.clone() };
    let by_attribute = Labels::from_pairs([("resource.ratio", "0.5")]);
    for (labels, trace_state, earlier) in
        [(LabelsRef::EMPTY, "", 1.0), (LabelsRef::EMPTY, "ot=th:8", 2.0), (by_attribute.as_ref(), "", 2.0)]
    {
        let mut spans: Vec<Span> = (0..4000).map(|trace| span(trace, "get", 5, 0)).collect();
        spans.iter_mut().for_each(|span| span.details.trace_state = trace_state.to_owned());
        let remaining = deletion.apply(labels, &rows(&spans)).unwrap();
        let weight =
            |row: RowRef<'_>| weights.of_row(labels, &SpanHead::read(row.body).unwrap(), row.metadata);
        let found: Vec<f64> = remaining.rows().map(weight).collect();
        assert_eq!((found[0], found[1]), (earlier, 4.0 * earlier), "the first trace is kept for a reason");
        assert!((found.iter().sum::<f64>() / earlier / 4000.0 - 1.0).abs() < 0.08, "{} spans", found.len());
        assert!(deletion.apply(labels, &remaining).is_none(), "a second pass changes nothing");
    }
}

/// A sampler that keeps no ordinary trace of `store` for longer than `after_ns`.
fn sampler(
    store: &MemoryStore,
    deletions: &Arc<Deletions>,
    documents: &Documents,
    clock: &Clock,
    after_ns: i64,
) -> Sampler {
    let trace_sampling_after = base::unit::Period(after_ns);
    Sampler::new(SamplerParts {
        stores: PerSignal::new(|_| Arc::new(store.clone()) as Arc<dyn Select>),
        operate: deletions.clone(),
        pins: Arc::new(PinnedTrace),
        documents: documents.clone(),
        limits: Limits { trace_sampling_after, trace_sampling_share: 0.0, ..Limits::default() }.fixed(),
        clock: clock.clone(),
        interval: Duration::from_mins(10),
        tenants: Box::new(|| vec![Tenant::single()]),
        is_active: Box::new(|| true),
    })
}

#[tokio::test]
async fn stored_progress_never_goes_back() {
    let documents = Documents::in_memory(StateKind::SamplingProgress);
    let tenant = Tenant::single();
    let sampler =
        sampler(&MemoryStore::new(), &Arc::default(), &documents, &Clock::manual(START_NS), HOUR_NS);
    for (until_ns, stored_ns, version) in [(10, 10, 1), (9, 10, 1), (10, 10, 1), (11, 11, 2)] {
        assert_eq!(sampler.advance(&tenant, until_ns).await.unwrap(), stored_ns);
        assert_eq!(sampler.stored_until_ns(&tenant).await.unwrap(), Some(stored_ns));
        assert_eq!(documents.read(tenant.as_str()).await.unwrap().unwrap().version, version);
    }
}

#[tokio::test]
async fn one_of_two_processes_samples_each_window_of_four_hours_once_it_is_an_hour_old() {
    for is_enabled in [true, false] {
        let store = MemoryStore::new();
        let deletions = Arc::default();
        let clock = Clock::manual(401 * HOUR_NS);
        let spans = [399, 400, 405].map(|hour| Span { start_ns: hour * HOUR_NS, ..span(1, "get", 0, 0) });
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Span, 0);
        batch.add_rows(Origin::default().labels().as_ref(), rows(&spans).rows());
        store.append(batch.build()).await.unwrap();
        let documents = Documents::in_memory(StateKind::SamplingProgress);
        let samplers = [(); 2].map(|()| sampler(&store, &deletions, &documents, &clock, is_enabled.into()));
        let windows =
            [(400, 404), (404, 408)].map(|(start, end)| TimeRange::new(start * HOUR_NS, end * HOUR_NS));
        for (later_ns, count) in [(0, 0), (4 * HOUR_NS - 1, 0), (1, 1), (24 * HOUR_NS, 2)] {
            clock.advance(later_ns);
            for sampler in &samplers {
                sampler.sample_all().await;
            }
            let sampled = Vec::from_iter(deletions.0.lock().iter().map(|deletion| deletion.range()));
            assert_eq!(sampled, windows[..if is_enabled { count } else { 0 }]);
        }
    }
}

/// A pin of all spans of the service `shop`.
struct PinnedService;

impl ReadPins for PinnedService {
    fn pinned_rows<'a>(&'a self, _: &'a Tenant, _: Signal, _: i64) -> BoxFuture<'a, Result<PinnedRows>> {
        let matchers = vec![Matcher::new("resource.service.name", model::MatchOp::Equal, "shop").unwrap()];
        let selection = PinnedSelection { hash: 1, range: TimeRange::ALL, matchers, predicate: None };
        Box::pin(std::future::ready(Ok(PinnedRows(vec![Arc::new(selection)]))))
    }
}

#[tokio::test]
async fn a_pin_of_one_service_keeps_no_trace_of_another() {
    let store = MemoryStore::new();
    let deletions = Arc::default();
    let services = [("shop", 0..500), ("web", 500..1000)].map(|(service, traces)| {
        let spans: Vec<Span> = traces.map(|trace| span(trace, "get", 5, 0)).collect();
        (Labels::from_pairs([("resource.service.name", service)]), rows(&spans))
    });
    for (labels, rows) in &services {
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Span, 0);
        batch.add_rows(labels.as_ref(), rows.rows());
        store.append(batch.build()).await.unwrap();
    }
    let documents = Documents::in_memory(StateKind::SamplingProgress);
    let mut sampler = sampler(&store, &deletions, &documents, &Clock::manual(START_NS), HOUR_NS);
    sampler.parts.pins = Arc::new(PinnedService);
    let limits = Limits { trace_sampling_share: 0.0, ..Limits::default() };
    sampler.sample(&Tenant::single(), TimeRange::new(START_NS, START_NS + WINDOW_NS), &limits).await.unwrap();
    let deletion = deletions.0.lock().remove(0);
    let remaining =
        services.map(|(labels, rows)| deletion.apply(labels.as_ref(), &rows).unwrap_or(rows).len());
    assert_eq!(remaining, [500, 0]);
}
