//! Tests of spans that are returned in columns.

use super::*;
use hashbrown::HashMap;
use model::span::{Span, SpanId};
use model::{Reduction, RunRows, SpanFields, SpanRows};

/// Number of times that each span is sent, with a greater duration each time.
const VERSIONS: i64 = 7;
const SPANS: u8 = 40;

async fn push(store: &Store, version: i64) {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Span, NOW_NS + version);
    for id in 0..SPANS {
        let start_ns = i64::from(id / 2);
        let span = Span { span_id: [id; 8], start_ns, duration_ns: version, ..Span::default() };
        let mut body = Vec::new();
        span.encode_body(&mut body);
        batch.add_row(RowRef { ts_ns: start_ns, body: &body, metadata: LabelsRef::EMPTY });
    }
    batch.end_stream(Labels::from_pairs([("resource.service.name", "a")]).as_ref());
    assert_eq!(store.append(batch.build()).await.unwrap().rejected, []);
}

async fn read(store: &Store) -> Vec<SpanRows> {
    let fields = SpanFields { durations: true, ..SpanFields::default() };
    let reduction = Some(Reduction { spans: Some(fields), ..Reduction::default() }.into());
    let selection =
        Selection { signal: Signal::Span, matchers: Vec::new(), reduction, ..selection(Direction::Backward) };
    let spans = runs(store, selection).await.into_iter().map(|run| match run.rows {
        RunRows::Spans(spans) => spans,
        _ => panic!("rows instead of columns"),
    });
    spans.collect()
}

/// Checks that the last version of each span has the greatest arrival, and that runs with versions of a span know of each other.
fn check(runs: &[SpanRows]) {
    let mut versions: HashMap<SpanId, Vec<(u64, usize, usize, i64)>> = HashMap::new();
    for (at, run) in runs.iter().enumerate() {
        for span in run.spans() {
            let version = (run.arrival, at, span.row(), span.duration_ns());
            versions.entry(span.id()).or_default().push(version);
        }
    }
    assert_eq!(versions.len(), usize::from(SPANS));
    for (id, versions) in versions {
        assert_eq!(versions.iter().max().map(|last| last.3), Some(VERSIONS - 1), "{id:?}: {versions:?}");
        let start_ns = i64::from(id[0] / 2);
        let is_shared = |(_, at, ..): &(u64, usize, usize, i64)| {
            runs[*at].shared_ns.is_some_and(|(first_ns, last_ns)| (first_ns..=last_ns).contains(&start_ns))
        };
        let first_run = versions[0].1;
        if versions.iter().any(|(_, at, ..)| *at != first_run) {
            assert!(versions.iter().all(is_shared), "{id:?}: {versions:?}");
        }
    }
}

#[tokio::test]
async fn versions_of_a_span_are_in_the_order_of_their_arrival() {
    let setup = TestSetup::new();
    let store = Store::open(Signal::Span, setup.shared()).await.unwrap();
    store.started().await.unwrap();
    for version in 0..VERSIONS {
        push(&store, version).await;
        if [1, 2, 4].contains(&version) {
            store.flush(None).await.unwrap();
        }
    }
    check(&read(&store).await);
    store.flush(None).await.unwrap();
    check(&read(&store).await);
    store.compact().await.unwrap();
    let runs = read(&store).await;
    check(&runs);
    assert!(runs.iter().all(|run| run.shared_ns.is_none()), "a single block has all versions");
}

/// Each of six pushes has the spans of one minute, and may send a span of its own or of the minute before again with another start.
#[tokio::test]
async fn only_spans_without_versions_are_declared_to_have_none() {
    const SECOND_NS: i64 = base::unit::SECOND_NS;
    let mut declared = 0;
    for seed in 0..12u8 {
        let setup = TestSetup::new();
        let store = Store::open(Signal::Span, setup.shared()).await.unwrap();
        store.started().await.unwrap();
        let mut resent = Vec::new();
        for minute in 1..7u8 {
            let random = |salt: u8, below: u64| model::stream::fingerprint(&[seed, minute, salt]) % below;
            let mut spans = Vec::from_iter((3 * minute..3 * minute + 3).map(|id| (id, 20 * i64::from(id))));
            if random(0, 3) == 0 {
                let id = 3 * minute - 1 + 2 * random(1, 2) as u8;
                spans.push((id, 20 * i64::from(id) + 5 * random(2, 3) as i64));
                resent.extend((id >= 3).then_some(id));
            }
            let mut batch = BatchBuilder::new(Tenant::single(), Signal::Span, NOW_NS + i64::from(minute));
            for (duration_ns, (id, start_s)) in (0..).zip(spans) {
                let mut body = Vec::new();
                let start_ns = start_s * SECOND_NS;
                Span { span_id: [id; 8], start_ns, duration_ns, ..Span::default() }.encode_body(&mut body);
                batch.add_row(RowRef { ts_ns: start_ns, body: &body, metadata: LabelsRef::EMPTY });
                batch.end_stream(Labels::from_pairs([("resource.service.name", &*id.to_string())]).as_ref());
            }
            assert_eq!(store.append(batch.build()).await.unwrap().rejected, []);
            if random(3, 3) > 0 {
                store.flush(None).await.unwrap();
            }
        }
        for _ in 0..2 {
            for run in read(&store).await.iter().filter(|run| run.has_no_versions) {
                assert!(run.spans().all(|span| !resent.contains(&span.id()[0])), "seed {seed}");
                declared += run.len();
            }
            store.compact().await.unwrap();
        }
    }
    assert!(declared > 100, "{declared}");
}
